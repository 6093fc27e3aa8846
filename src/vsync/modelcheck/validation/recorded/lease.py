"""Translates the steps of leases into TLA+ for TraceLease, for each site separately.

A site's votes on new views are included between its steps of Lease.

Spec: TraceLease.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import SiteNames
from vsync.modelcheck.validation.recorded.packed import Packed
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    by_name,
    recipients,
    record,
    truth,
    voters_of,
    what_is_wrong,
)

VOTES: Final = ("SiteViews!Propose", "SiteViews!Acknowledge")

_Grant = tuple[str, str, int, int, int]


def _grant(by: str, m: Mapping[str, Any]) -> _Grant:
    return by, m["site"], m["view"], m["asked_ms"], m["lease_ms"]


def _steps(trace: Sequence[Line]) -> list[Steps]:
    recording = dict.fromkeys(str(line["site"]) for _, line in actions(trace, ("Lease",), "site"))
    granted: dict[str, set[_Grant]] = {site: set() for site in recording}
    sites = {site: _Site(site, granted) for site in recording}
    for number, line in actions(trace, ("Lease", "SiteViews"), "site"):
        try:
            if site := sites.get(str(line["site"])):
                site.take(number, line)
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            raise InputError(f"line {number} is not a valid step of a lease: {what_is_wrong(error)}") from error
    return [
        Steps(prologue='of |-> "lease"', names=s.names.numbers, initial=[s.names(who)], steps=s.steps)
        for who, s in sites.items()
    ]


class _Site:
    """Collects the steps of Lease and the votes of one site, in TLA+.

    ``granted`` is shared between the sites. For each site that records its steps, it has the leases granted so far.
    """

    def __init__(self, who: str, granted: Mapping[str, set[_Grant]]) -> None:
        self.names = SiteNames()
        self.names(who)
        self.steps: Packed[tuple[int, str]] = Packed()
        self._who, self._granted = who, granted
        self._views: dict[int, int] = {}  # each view's position in TraceLease's views, of which the first is empty
        self._voters = "{}"
        self._voted_in = 0
        self._now_ms: int | None = None

    def take(self, number: int, line: Line) -> None:
        action, variables = line["action"], line["variables"]
        if action in VOTES:
            self._voted_in, kept = variables["known"]["id"], variables["accepted"]["view"]["sites"]
            self._vote(number, [site for site in variables["known"]["sites"] if site not in kept])
        elif action.startswith("Lease!"):
            now_ms = int(variables["now"])
            elapsed, self._now_ms = 0 if self._now_ms is None else now_ms - self._now_ms, now_ms
            if elapsed < 0:
                raise ValueError("the time goes back")
            fields = {"action": f'"{action}"', "elapsed": elapsed} | self._arguments(action, line["arguments"], now_ms)
            fields |= {name: self._by_site(variables[name]) for name in ("promises", "grants")}
            fields |= recipients(line, self.names)
            self.steps.append((number, record(fields | {"lease": int(variables["lease"])})))
            if action == "Lease!Install" and line["arguments"]["view"]["id"] == self._voted_in:
                self._vote(number, [])  # the site voted in this view before Lease had installed the view

    def _vote(self, number: int, out: Sequence[str]) -> None:
        view = self._views.get(self._voted_in, 0)
        self.steps.append(
            (number, record({"action": '"vote"', "elapsed": 0, "view": view, "out": self.names.set(out)}))
        )

    def _arguments(self, action: str, arguments: Mapping[str, Any], now_ms: int) -> dict[str, Any]:
        names = self.names
        match action:
            case "Lease!Install":
                view = arguments["view"]
                self._views[view["id"]], self._voters = len(self._views) + 2, names.set(voters_of(view))
                return {"sites": names.set(view["sites"]), "lengths": self._by_site(arguments["lengths_ms"])}
            case "Lease!Request":
                return self._packet(m := arguments["m"]) | {"length": int(m["lease_ms"])}
            case "Lease!Grant":
                self._granted[self._who].add(_grant(self._who, m := arguments["m"]))
                return self._packet(m) | {"lengths": self._by_site({m["site"]: m["lease_ms"]})}
            case "Lease!ReceiveGrant":
                by, m = arguments["by"], arguments["m"]
                return self._packet(m) | {
                    "by": names(by),
                    "left": max(0, int(m["asked_ms"] + m["lease_ms"]) - now_ms),
                    "sent": truth(by not in self._granted or _grant(by, m) in self._granted[by]),
                    "voters": self._voters,
                    "votersMin": int(arguments["voters_min"]),
                }
            case "Lease!Release":
                return {"a": names(arguments["a"])}
            case "Lease!Tick":
                return {"out": names.set(arguments["excludable"])}
        raise ValueError(action)

    def _packet(self, m: Mapping[str, Any]) -> dict[str, Any]:
        return {"a": self.names(m["site"]), "view": self._views.get(m["view"], 0)}

    def _by_site(self, recorded: Mapping[str, int]) -> str:
        return by_name(recorded, self.names)


TRACE_LEASE: Final = Writer(
    module="TraceLease",
    steps=_steps,
    constants={
        "Site": "RecordedProcesses",
        "Asker": "RecordedProcesses",
        "NonVoters": "Nobody",
        "Firewalled": "Nobody",
        "TrustRefusals": "Never",
    },
    replaced={
        "LeaseOf": "RecordedLease",
        "PromiseTo": "RecordedPromise",
        "Voters": "RecordedVoters",
        "VotersMin": "RecordedVotersMin",
    },
    values={"LeaseTime": 0, "Drift": 0},
    view="Position",
    counter="place",
    counts_per_line=3,
    ended="Ended",
)
