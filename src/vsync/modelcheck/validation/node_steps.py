"""Merges the steps that real nodes recorded into one run that TLC can follow.

Each line has the value of a logical clock, so the lines of all logs can be sorted. No site records its own crash: it
counts as crashed after its last step, or from the beginning if it has taken none.

Spec: SiteViews (Crash).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

from vsync.actions import SENDING
from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.writing import Line, site_of_line
from vsync.modelcheck.validation.restarts import orders_across_restarts
from vsync.traces.calls import GETS_REPLY

Numbered = tuple[int, Line]
_ASSUMED: Final = "assumed"
"""The key that flags a crash as added by this module, and not recorded in a log."""


class MissingSite(InputError):
    """Raised when a site has received a packet from another site whose log is missing.

    `before` is the number of lines of the run that precede that packet's arrival. `rest` counts the remaining steps by
    their TLA+ modules.
    """

    def __init__(self, whose: str, lines: Sequence[Line], before: int) -> None:
        super().__init__(f"the log of {whose} is missing")
        self.before = before
        self.rest = Counter(str(line["action"]).partition("!")[0] for line in lines[before:] if "action" in line)


def as_one_run(lines: Sequence[Numbered], prefix: int | None = None) -> list[Numbered]:
    """Merges the lines of several nodes' logs into one run, by their logical clocks, and adds the sites' crashes.

    If the steps have no clocks, the lines stay in their order. With `prefix`, the run ends after that many lines, as if
    all nodes had been killed at that moment.

    Raises MissingSite if a site has received packets from a site whose log is missing.
    """
    return next(possible_runs(lines, prefix))


def possible_runs(lines: Sequence[Numbered], prefix: int | None = None) -> Iterator[list[Numbered]]:
    """Merges the lines of several nodes' logs into a run, and yields one such run for each possible order of restarts.

    The logs do not always show in which order the runs of a restarted node took place. The first result is what
    `as_one_run` returns, and the arguments and errors are the same.
    """
    if not any("action" in fields and "clock" in fields for _, fields in lines):
        yield list(lines[:prefix])
        return
    try:
        by_clock = _by_clock(lines)
        for order in orders_across_restarts([fields for _, fields in by_clock]):
            run = [by_clock[place] for place in order][:prefix]
            _require_senders([fields for _, fields in run])
            stops = _assumed_crashes([fields for _, fields in run])
            yield [(number, each) for place, (number, line) in enumerate(run) for each in (line, *stops.get(place, ()))]
    except MissingSite:
        raise
    except (KeyError, IndexError, TypeError, ValueError, AttributeError) as error:
        raise InputError(f"{error} is missing or invalid in a log: record steps at all nodes") from None


def may_depend_on(line: Line, site: str) -> bool:
    """Returns whether TLC may have rejected `line` only because the end of another log is missing.

    `site` is the site that wrote the truncated log, or an empty string if no site wrote that log.
    """
    module, _, action = str(line.get("action", "")).partition("!")
    if module == "Durability":
        return action in ("Restart", "Claim", "Raise")  # the steps that are compared with those of other members
    if module == "TraceAnnouncements":
        return False
    if not site or module == "StateTransfer":
        return True
    if line.get("label") == GETS_REPLY:
        return _site_of(str(line.get("of"))) == site
    if action == "ReturnFlush":  # no step takes the packets that confirm deliveries
        return site in line["variables"]["sites"]["members"]
    arguments = line.get("arguments")
    return isinstance(arguments, dict) and site in arguments.values()  # it takes a packet of that site


def is_recorded_step(line: Line) -> bool:
    """Returns whether `line` is a protocol step from a log, and not a service event or a crash that was added later."""
    return "action" in line and _ASSUMED not in line


def _by_clock(lines: Sequence[Numbered]) -> list[Numbered]:
    """Sorts lines by their logical clocks, but never reorders the lines of one process."""
    latest: dict[str, int] = {}
    clocks = []
    for _, line in lines:
        if "clock" not in line and "process" in line:
            raise InputError(f"the log of {line['process']} has no clocks: record steps at all nodes")
        clock, who = int(line["clock"]), str(line.get("process"))
        if who != _site_of(who) and "node" not in line:
            clock = latest[who] = max(clock, latest.get(who, clock))
        clocks.append(clock)
    return [lines[place] for place in sorted(range(len(lines)), key=clocks.__getitem__)]


def _require_senders(lines: Sequence[Line]) -> None:
    """Raises MissingSite if a step receives a packet from a site that has no line in the run.

    The same applies to a packet from a witness, which answers on behalf of a node's earlier site.
    """
    witnesses = {line["site"] for line in lines if line.get("action") == "SiteViews!Testify"}
    sites = {site_of_line(line) for line in lines if line.get("action") != "SiteViews!Testify"}
    summoned = set()
    for place, line in enumerate(lines):
        module, _, action = str(line.get("action")).partition("!")
        if module not in SENDING or "site" not in line:
            continue
        q = line.get("arguments", {}).get("q")
        if action == "Summon":
            summoned.add(q)
        elif (
            q and q not in sites and q not in summoned and action not in ("Dismiss", "TellStability")
        ):  # these two send to q
            raise MissingSite(q, lines, place)
        elif q in summoned - witnesses and action in ("ReceiveResponse", "ReceiveAcknowledgement"):
            raise MissingSite(f"the witness of {q}", lines, place)


def _assumed_crashes(lines: list[Line]) -> dict[int, list[Line]]:
    """Returns a crash for each site and process whose end is not recorded.

    Each key is the index of the line after which to insert its crashes, which is the last line of their site.
    """
    last: dict[str, int] = {}
    named: set[str] = set()
    running: dict[str, bool] = {}
    for place, line in enumerate(lines):
        action, arguments, who = (
            line.get("action", ""),
            line.get("arguments", {}),
            line.get("site") or line.get("process"),
        )
        named.update(line.get("sites", ()), arguments["c"][1:2] if action == "SiteViews!Ask" else ())
        if who and action != "SiteViews!Testify" and "node" not in line:
            last[_site_of(who)] = place
            running[who] = running.get(who, True) and action != "SiteViews!Cease" and line.get("event") != "crash"
    stops: dict[int, list[Line]] = {}
    for who in sorted(each for each in named | running.keys() if running.get(each, True)):
        crash: Line = {"action": "SiteViews!Crash", "site": who, "arguments": {}, "variables": {}}
        stop = crash if who == _site_of(who) else {"event": "crash", "process": who}
        stops.setdefault(last.get(_site_of(who), 0), []).append({**stop, _ASSUMED: True})
    return stops


def _site_of(who: str) -> str:
    return ".".join(who.split(".")[:2])
