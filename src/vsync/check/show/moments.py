"""Assigns each event of a trace to a step of the viewer, by giving the event a number: its *moment*.

If one program has recorded the whole run, as a simulator does, the moments follow the order of the lines.

Otherwise the moments are logical time, and timestamps are ignored. An event's moment is greater than that of the
previous event of its process. A delivery's moment is also greater than that of the multicast. All installs of a view
share one moment, because virtual synchrony makes them appear simultaneous. Views follow each other in order where
possible. Multicasts and recorded states come as late as possible.

A faulty trace can make these constraints contradict each other. If a shared moment would make a message go back in
time, the installs of that view get separate moments. If the events themselves form a cycle, one delivery comes before
its multicast.

Paper: 2.4; Lamport, Time, Clocks, and the Ordering of Events, 1978.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Hashable, Sequence
from typing import Final

from vsync.check.show.parts.outline import DELIVERED, NO_LINE, RARE, SENT, Outline
from vsync.traces.format import Installed, Stated

NOT_DRAWN: Final = -1
"""The moment of a line whose event is not in the outline, or that has no event. It constrains no other moment."""
_UNKNOWN: Final = -2
_NEVER: Final = 2**31 - 1

_View = tuple[str, int]
"""A group, and the number of one of its views."""


def moments_by_line(outline: Outline, breaks: Sequence[int] = ()) -> array[int]:
    """Numbers the events of a trace in the order of their lines, and returns the number (moment) for each line.

    The moments count from 0. Consecutive installs of one view share a moment, and so do consecutive deliveries of one
    message. `breaks` has lines, in ascending order, across which no moment is shared.
    """
    kinds, owners, messages = outline.kinds, outline.owners, outline.messages
    found = array("i", [NOT_DRAWN]) * len(kinds)
    moment, present, next_break = -1, set[int](), -1
    shared: Hashable = None
    for line in outline.lines:
        what: Hashable = None
        if kinds[line] == DELIVERED:
            what = messages[line]
        elif kinds[line] == RARE and isinstance(event := outline.rare[line], Installed):
            what = event.group, event.view
        if line > next_break:
            place = bisect_left(breaks, line)
            next_break, shared = breaks[place] if place < len(breaks) else _NEVER, None
        if what is None or what != shared or owners[line] in present:
            moment, present, shared = moment + 1, set(), what
        present.add(owners[line])
        found[line] = moment
    return found


def moments(outline: Outline, restarts: Collection[tuple[int, int]] = ()) -> array[int]:
    """Numbers the events of a trace in logical time, and returns the number (moment) for each line.

    The moments count from 0. Each pair in `restarts` has the last line of one incarnation of a process and the first
    line of the next incarnation, which gets a later moment.
    """
    rare = map(outline.rare.__getitem__, outline.of_kind(RARE, outline.lines))
    installs = [event for event in rare if isinstance(event, Installed)]
    # While the constraints form a cycle, they are given up in this order.
    in_succession = True  # whether each view, and each incarnation, comes after the one before
    separate: set[_View] = set()  # the views whose installs need not share a moment
    unconstrained: set[int] = set()  # the lines of the events that may come before their multicasts
    while True:
        order = [*_succession(installs), *restarts] if in_succession else []
        clock = _Clock(outline, _simultaneous(installs, separate), order, unconstrained)
        if clock.run():
            clock.delay()
            return clock.moment
        if in_succession:
            in_succession = False
        elif views := {_view(event) for event in installs if clock.moment[event.line] == _UNKNOWN} - separate:
            separate |= views
        else:
            unconstrained = outline.premature()


def _view(event: Installed) -> _View:
    return event.group, event.view.id


def _simultaneous(installs: Sequence[Installed], separate: set[_View]) -> dict[int, list[int]]:
    """Groups the installs that must share a moment: each process's first install of the same view.

    Returns a dict from the line of each such install to the lines of its whole group. The views in `separate` are left
    out.
    """
    firsts: defaultdict[_View, dict[str, int]] = defaultdict(dict)
    for event in installs:
        if _view(event) not in separate:
            firsts[_view(event)].setdefault(event.process, event.line)
    together = ([*by_process.values()] for by_process in firsts.values())
    return {line: lines for lines in together for line in lines}


def _succession(installs: Sequence[Installed]) -> list[tuple[int, int]]:
    """Returns pairs (earlier line, later line) that order an install of each view after an install of the previous
    view.

    This orders consecutive views even if no process has installed both.
    """
    last = {_view(event): event.line for event in installs}
    return [(last[group, number - 1], line) for (group, number), line in last.items() if (group, number - 1) in last]


class _Clock:
    """Computes logical time: gives each event the least moment that is greater than the moments of its predecessors.

    The log of each process is traversed until an event depends on an event of another process that has no moment yet.
    The traversal of that log resumes once the moment is known.

    Args:
        outline: The events.
        simultaneous: For each line that must share its moment with other lines, all these lines.
        order: Additional constraints, as pairs of an earlier and a later line.
        unconstrained: The lines of deliveries that need not come after their multicasts.
    """

    def __init__(
        self,
        outline: Outline,
        simultaneous: dict[int, list[int]],
        order: Collection[tuple[int, int]],
        unconstrained: set[int],
    ) -> None:
        self._outline, self._simultaneous, self._unconstrained = outline, simultaneous, unconstrained
        self.moment = moment = array("i", [NOT_DRAWN]) * len(outline.kinds)
        for line in outline.lines:
            moment[line] = _UNKNOWN
        self._before: defaultdict[int, list[int]] = defaultdict(list)
        self._after: defaultdict[int, list[int]] = defaultdict(list)
        for earlier, later in order:
            self._before[later].append(earlier)
            self._after[earlier].append(later)
        self._logs = [*outline.logs.values()]
        self._places = [0] * len(self._logs)  # by process: the index in its log at which to resume
        self._ready = [*range(len(self._logs))]
        self._waiting: dict[int, list[int]] = {}  # by line: the processes that need its moment
        # For each group of simultaneous lines, by its first line: the least possible moment of each line reached so far
        self._arrived: defaultdict[int, dict[int, int]] = defaultdict(dict)
        self._soonest = array("i", [_NEVER]) * len(moment)  # by multicast: the moment of its first delivery
        self._delayed = array("i")  # the multicasts and states as they get their moments, each with the next line

    def run(self) -> bool:
        """Assigns moments to the events, and returns whether all have one.

        A cycle of constraints leaves some without.
        """
        outline, moment, soonest, waiting = self._outline, self.moment, self._soonest, self._waiting
        kinds, messages, sent_at = outline.kinds, outline.messages, outline.sent_at
        unusual = {*self._before, *self._unconstrained}
        while self._ready:
            process = self._ready.pop()
            lines, start = self._logs[process], self._places[process]
            now = moment[lines[start - 1]] if start else -1
            for place in range(start, len(lines)):
                line = lines[place]
                kind, now = kinds[line], now + 1
                cause = sent_at[messages[line]] if kind >= DELIVERED else NO_LINE
                if kind == RARE or line in unusual:
                    cause = NO_LINE if line in self._unconstrained else cause
                    if moment[cause] != _UNKNOWN and (now := self._constrained_moment(process, line, now)) == _UNKNOWN:
                        break
                caused_at = moment[cause]
                if caused_at >= now:
                    now = caused_at + 1
                elif caused_at == _UNKNOWN:
                    waiting.setdefault(cause, []).append(process)
                    break
                moment[line] = now
                if now < soonest[cause]:
                    soonest[cause] = now
                if kind == SENT or (kind == RARE and isinstance(outline.rare[line], Stated)):
                    self._delayed.extend((line, lines[place + 1] if place + 1 < len(lines) else NO_LINE))
                if line in waiting:
                    self._ready += waiting.pop(line)
            else:
                place = len(lines)
            self._places[process] = place
        return self._places == [*map(len, self._logs)]

    def delay(self) -> None:
        """Moves multicasts and states as late as possible, so that arrows are short."""
        moment, soonest, after = self.moment, self._soonest, self._after
        for line, following in zip(self._delayed[-2::-2], self._delayed[::-2], strict=True):
            latest = soonest[line]
            if following != NO_LINE and moment[following] < latest:
                latest = moment[following]
            if line in after:
                latest = min(latest, *(moment[each] for each in after[line]))
            if latest != _NEVER:
                moment[line] = latest - 1

    def _constrained_moment(self, process: int, line: int, least: int) -> int:
        """Returns the moment of an event that may have additional constraints, such as an install that shares its
        moment.

        `least` is the earliest moment that the event's own process allows. If the moment depends on events that have
        none yet, this suspends the traversal of `process`, and returns `_UNKNOWN`.
        """
        moment = self.moment
        if moment[line] != _UNKNOWN:  # the last process to reach this shared moment has already assigned it
            return moment[line]
        for earlier in self._before.get(line, ()):
            if moment[earlier] == _UNKNOWN:
                self._waiting.setdefault(earlier, []).append(process)
                return _UNKNOWN
            least = max(least, moment[earlier] + 1)
        if (together := self._simultaneous.get(line)) is None:
            return least
        arrived = self._arrived[together[0]]
        arrived[line] = least
        if len(arrived) < len(together):
            self._waiting.setdefault(line, []).append(process)
            return _UNKNOWN
        shared = max(self._arrived.pop(together[0]).values())
        for each in together:
            moment[each] = shared
            self._ready += self._waiting.pop(each, ())
        return shared
