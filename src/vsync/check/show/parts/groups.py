"""Divides an outline into its groups, by the rules of `vsync.traces.groups`.

Those rules take one event at a time, which would be slow. But they give the same answer for all messages with the same
destinations (route) that one process delivers, until that process joins or leaves a group. So such events are collected
into a *run*, and the rules are applied only to the first event of each run.

Spec: VSGroups.
"""

from __future__ import annotations

from array import array
from collections import Counter, defaultdict
from collections.abc import Iterator
from functools import cached_property
from itertools import chain

from vsync.check.show.parts.outline import RARE, SAFE, Outline
from vsync.check.show.steps import Stopped
from vsync.traces.format import DEFAULT_GROUP, Crashed, Installed, Left, Marked, ServiceEvent
from vsync.traces.groups import Groups, named_groups


class ByGroup:
    """The groups of a trace, and the events of each."""

    def __init__(self, outline: Outline) -> None:
        self.whole = outline
        routes = [outline.routes[number] for number in {*outline.route}]
        self._has_lists = any(route.to is not None for route in routes)
        named = {getattr(_as_logged(event), "group", None) for event in outline.rare.values()} - {None}
        self._named = named.union(route.group for route in routes)

    @cached_property
    def names(self) -> list[str]:
        """The names of the groups, the one with the most events first.

        The placeholder for unknown groups comes last.
        """
        if len(self._named) == 1 and not self._has_lists:
            return [*map(str, self._named)]
        sizes = Counter({group: sum(map(len, runs)) for group, runs in self._placed.items()})
        return sorted(sizes, key=lambda group: (self.is_unknown(group), -sizes[group]))

    def is_unknown(self, group: str | None) -> bool:
        """Returns whether `group` is not a real group, but the placeholder for events whose group is unknown.

        When a node delivers a message that was multicast to a list of destinations, the event names no group. The
        multicast names the groups, but it may be in another node's log.
        """
        if group != DEFAULT_GROUP:
            return False
        with_views = {event.group for event in self.whole.rare.values() if isinstance(event, Installed)}
        return bool(with_views) and group not in with_views

    def of(self, group: str | None) -> Outline:
        """Returns the outline of one group's events, including the multicasts that non-members sent to the group.

        If `group` is None, or the trace has only one group, the result has all events.
        """
        whole = self.whole
        if group is None or len(self.names) <= 1:
            return whole
        lines = [*self.lines_of(group)]
        marks = (line for line, event in whole.rare.items() if isinstance(event, Marked) and event.group == group)
        return whole.only(whole.multicasts_of(lines).union(lines, marks))

    def lines_of(self, group: str) -> Iterator[int]:
        """Returns the lines of a group's own events, unsorted.

        This is much faster than building an outline with `of`.
        """
        return chain.from_iterable(self._placed.get(group, ()))

    @cached_property
    def _placed(self) -> dict[str, list[array[int]]]:
        """By group: the lines of the group's events, as a list of arrays.

        The groups are ordered by their first events.
        """
        whole, placed = self.whole, defaultdict(list)
        # By message: a number that is equal for messages with the same route and the same `queued` flag.
        alike = array("I", [2 * number + (m in whole.queued) for m, number in enumerate(whole.route)])
        # A list of destinations is known only from its multicast on, and a repeated multicast may have another list. So
        # each event of a message that is delivered before its multicast, or multicast twice, is a run of its own.
        odd = {*whole.sent_again, *(whole.messages[line] for line in whole.premature())} if self._has_lists else set()
        runs = self._runs(alike, odd)
        events = {line: _as_logged(event) for line, event in whole.rare.items()}
        if odd:
            read = whole.events([line for line in runs if line not in events and whole.messages[line] in odd])
            events |= {event.line: event for event in read}
        firsts = [
            events.get(line) or whole.stand_in(line, f"\0{alike[whole.messages[line]]}")  # a name that no trace has
            for line in whole.causally_sorted(runs)
        ]
        places = Groups(named_groups(firsts))
        for event in firsts:
            for group in places.place(event).groups:
                placed[group].append(runs[event.line])
        return placed

    def _runs(self, alike: array[int], odd: set[int]) -> dict[int, array[int]]:
        """Collects each process's events into runs that are certain to belong to the same groups, by each run's first
        line.

        Two events can share a run if they are of the same kind, and their messages have the same number in `alike`.
        Each event of a message in `odd` is a run of its own.
        """
        kinds, messages, runs = self.whole.kinds, self.whole.messages, {}
        for lines in self.whole.logs.values():
            current: dict[int, array[int]] = {}
            for line in lines:
                if kinds[line] == RARE:
                    runs[line] = array("I", [line])
                    if self._has_lists and isinstance(self.whole.rare[line], Installed | Left):
                        current = {}
                    continue
                m = messages[line]
                key = alike[m] * SAFE + kinds[line]
                if m in odd:
                    runs[line] = array("I", [line])
                elif key in current:
                    current[key].append(line)
                else:
                    runs[line] = current[key] = array("I", [line])
        return runs


def _as_logged(event: ServiceEvent) -> ServiceEvent:
    return Crashed(line=event.line, process=event.process) if isinstance(event, Stopped) else event
