"""Writes the steps of failure detectors for TraceFailureDetector, which checks each site separately.

Steps of the environment are added between the recorded ones: time passes, a packet arrives, a site pauses. They are
derived from ``at_ms`` and ``source`` in the moves of the trace, and the recorded variables must agree with them. The
oldest site of a large view vouches for others. The trace does not say for whom, so the detector's record is trusted.

Spec: TraceFailureDetector.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import Names, SiteNames
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    record,
    set_of,
    truth,
    what_is_wrong,
)
from vsync.protocols.failure_detector import Pace
from vsync.protocols.heartbeats import FEW
from vsync.site.linked_site import of_link

_PACE: Final = Pace()
_ATTENDING: Final = ("Hear", "Trust", "Discard")
_ACTIONS: Final = ("Watch", "Beat", "Suspect", "Doubt", "Blame", *_ATTENDING)
_COUNTED: Final = ("silence", "waited", "longest", "timeout", "withdrawn")
#: The moves that can bring a view, but do not let their site read its clock.
_WITHOUT_TIME: Final = ("change_nodes", "restrict", "count_on")
#: Larger than any time in a trace.
_INFINITY: Final = 1_000_000_000


class _Observer:
    """Collects the steps of one site's failure detector, and adds the passing of time between them.

    ``now_ms`` is when the site last read its clock. ``due_ms`` is when its next heartbeat is due, if any.
    ``slow_until_ms`` is when the site's simulated overload ends.
    """

    def __init__(self, site: str) -> None:
        self.names = SiteNames()
        self.own_number = self.names(site)
        self.steps: list[tuple[int, str]] = []
        self.now_ms = 0
        self.due_ms: int | None = None
        self.slow_until_ms = 0
        self.crashed = False

    def add(self, number: int, action: str, **fields: Any) -> None:
        """Add a step for the line ``number``.

        If ``fields`` has no recorded variables, it is a step of the environment.
        """
        self.steps.append((number, record({"action": f'"{action}"', "s": self.own_number, "shown": "FALSE"} | fields)))

    def wait(self, number: int, until_ms: int) -> None:
        """Add the steps that advance the site's clock to ``until_ms``. ``number`` is the line to which they belong.

        If the site has missed the time for its heartbeat without taking any step, the delay is written as a pause.
        """
        late_ms = 0 if self.due_ms is None else until_ms - max(self.due_ms, self.now_ms)
        slow = truth(self.now_ms < self.slow_until_ms)
        if late_ms > _PACE.slack_ms:
            self.wait(number, until_ms - late_ms)
            self.add(number, "pause", n=late_ms, slow=slow)
        if until_ms > self.now_ms:
            self.add(number, "pass", n=until_ms - self.now_ms, slow=slow)
            self.now_ms = until_ms

    def take(self, number: int, line: Line) -> None:
        """Translate the failure detector's recorded step in ``line``, and add it. ``number`` is the line's number."""
        action = line["action"].partition("!")[2]
        if action not in _ACTIONS:
            raise ValueError(line["action"])
        arguments = dict(_arguments(line["arguments"], self.names))
        self.add(number, line["action"], **arguments, **_variables(line["variables"], self.names))
        if action == "Beat" or (action == "Watch" and self.due_ms is None):
            self.due_ms = self.now_ms + _PACE.period_ms


class _Observers:
    """Collects the failure detectors' steps of all sites, while the lines of a simulated trace are read in order.

    ``move`` is the simulator's latest move. If that move delivers a packet for which no site has taken a step yet,
    ``untaken`` is the move's line number.
    """

    def __init__(self) -> None:
        self.sites: dict[str, _Observer] = {}
        self.move: Line = {}
        self.untaken: int | None = None
        self.damaged: set[int] = set()  # the damaged datagrams, which receivers ignore
        self.damaged_copies: Counter[tuple[str, str]] = Counter()  # by channel, since a trace does not number a copy
        self.link_has_acted = False  # since the last move
        self.slow_until_ms: dict[str, int] = {}  # the end of the overload of each site

    def read(self, number: int, line: Line) -> None:
        """Process the next line of the trace, and add any steps that it implies for a site's failure detector."""
        action = str(line.get("action", ""))
        self.link_has_acted |= action.startswith("Link!")
        if "move" in line:
            self.finish_arrival()
            self._moved(number, line)
        elif line.get("event") == "crash" and line["process"] in self.sites:
            self.sites[line["process"]].add(number, "crash")
            self.sites[line["process"]].crashed = True
        elif action == "Link!Discard":
            self.untaken = None
        elif action.startswith("FailureDetector!"):
            site = self.sites.setdefault(line["site"], _Observer(line["site"]))
            if self.move["move"] not in _WITHOUT_TIME:
                self._advance_clock(number, line["site"])
            if action.endswith(_ATTENDING) and "source" in self.move:
                site.add(number, "come", t=site.names(self._heard(line)))
                self.untaken = None
            site.take(number, line)

    def _heard(self, line: Line) -> str:
        """Return the site that the latest packet shows to be alive.

        That is normally the packet's sender. In a large view, the oldest site's packets also vouch for other sites.
        """
        source, view = self.move["source"], line["variables"]["view"]
        vouches = self.untaken is None and "datagram" in self.move and len(view) > FEW and view[0] == source
        return str(line["arguments"]["t"] if vouches else source)

    def _moved(self, number: int, move: Line) -> None:
        self.move, self.link_has_acted = move, False
        match move["move"]:
            case "damage_datagram":
                self.damaged.add(move["datagram"])
            case "duplicate_datagram":
                channel = move["source"], move["destination"]
                self.damaged_copies[channel] += move["datagram"] in self.damaged or self.damaged_copies[channel] > 0
            case "arrive" | "arrive_datagram" if move.get("datagram") not in self.damaged:
                self.untaken = number
            case "overload":
                self.slow_until_ms[move["site"]] = int(move["at_ms"]) + int(move["lasts_ms"])
            case "fire" if not of_link(move["timer"]):
                self._advance_clock(number, move["owner"])
            case "suspect":
                self._advance_clock(number, move["site"])

    def _advance_clock(self, number: int, who: str) -> None:
        """Advance the clock of a site to the time of the last move."""
        site = self.sites.get(who)
        if site and not site.crashed:
            site.slow_until_ms = self.slow_until_ms.get(who, 0)
            site.wait(number, int(self.move["at_ms"]))

    def finish_arrival(self) -> None:
        """Add a step for the arrival of the latest move's packet, if the receiver's failure detector has recorded none.

        Call this before the next move. No step is added if the packet was a copy of a damaged datagram.
        """
        site = self.sites.get(str(self.move.get("destination")))
        channel = str(self.move.get("source")), str(self.move.get("destination"))
        if self.untaken and not self.link_has_acted and self.damaged_copies[channel]:
            self.damaged_copies[channel] -= 1
        elif self.untaken and site and not site.crashed:
            self._advance_clock(self.untaken, self.move["destination"])
            site.add(self.untaken, "come", t=site.names(self.move["source"]))
        self.untaken = None


def _detector_steps(trace: Sequence[Line]) -> list[Steps]:
    """Translates the failure detectors' steps in `trace` into TLA+, and returns a separate part for each site."""
    observers = _Observers()
    for number, line in enumerate(trace, start=2):
        try:
            observers.read(number, line)
        except (AttributeError, KeyError, TypeError, ValueError) as error:
            raise InputError(
                f"line {number} is not a valid step of a failure detector: {what_is_wrong(error)}"
            ) from error
    return [
        Steps(prologue=f"site |-> {number}", names=site.names.numbers, steps=site.steps)
        for number, site in enumerate(observers.sites.values(), start=1)
    ]


def _arguments(arguments: Mapping[str, Any], names: Names) -> Iterator[tuple[str, Any]]:
    if "t" in arguments:
        yield "t", names(arguments["t"])
    if "Q" in arguments:
        yield "sites", names.set(arguments["Q"])


def _variables(variables: Mapping[str, Any], names: Names) -> dict[str, Any]:
    """Returns the TLA+ fields for the recorded variables of a site's failure detector after a step."""
    counted = {
        name: set_of(f"<<{names(t)}, {int(value)}>>" for t, value in variables[name].items()) for name in _COUNTED
    }
    shown = {"shown": "TRUE", "view": names.set(variables["view"]), "suspected": names.set(variables["suspected"])}
    shown["blamed"] = names.set(variables["blamed"])
    return shown | counted


TRACE_FAILURE_DETECTOR: Final = Writer(
    module="TraceFailureDetector",
    steps=_detector_steps,
    constants={"Site": "RecordedProcesses"},
    values={
        "Period": _PACE.period_ms + _PACE.slack_ms,
        "Slack": _PACE.slack_ms,
        "Floor": _PACE.floor_ms,
        "Cap": _PACE.cap_ms,
        "Margin": 1,
        "Apart": 2 * _PACE.period_ms,
        "MaxDelay": 0,
        "MaxPause": _INFINITY,
    },
    replaced={"BeatDue": "BeatDueHere", "Targets": "AwayFromHere", "TimeOuts": "ChosenHere", "Idle": "IdleHere"},
    view="Position",
)
