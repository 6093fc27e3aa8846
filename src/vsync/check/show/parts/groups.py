"""Divides an outline into its groups, by the rules of `vsync.traces.groups`.

Those rules take one event at a time. But they treat alike all that a process delivers by one route, at least until it
joins or leaves a group. So they get only the first of each such run of events, and decide for the others too.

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
        """The groups, the one with the most events first. Events whose group is unknown come last."""
        if len(self._named) == 1 and not self._has_lists:
            return [*map(str, self._named)]
        sizes = Counter({group: sum(map(len, runs)) for group, runs in self._placed.items()})
        return sorted(sizes, key=lambda group: (self.is_unknown(group), -sizes[group]))

    def is_unknown(self, group: str | None) -> bool:
        """Returns whether this only stands in for the groups that the events do not name.

        A node's delivery of a message to a list names none. The multicast does, but may be in another node's log.
        """
        if group != DEFAULT_GROUP:
            return False
        with_views = {event.group for event in self.whole.rare.values() if isinstance(event, Installed)}
        return bool(with_views) and group not in with_views

    def of(self, group: str | None) -> Outline:
        """Returns the events of a group, with multicasts to it from outside; all if it is None or the only one."""
        whole = self.whole
        if group is None or len(self.names) <= 1:
            return whole
        lines = [*self.lines_of(group)]
        marks = (line for line, event in whole.rare.items() if isinstance(event, Marked) and event.group == group)
        return whole.only(whole.multicasts_of(lines).union(lines, marks))

    def lines_of(self, group: str) -> Iterator[int]:
        """Returns the lines of a group's own events, in no order. That is much faster than `of`."""
        return chain.from_iterable(self._placed.get(group, ()))

    @cached_property
    def _placed(self) -> dict[str, list[array[int]]]:
        """The lines of each group, in runs. The groups are in the order of their first events."""
        whole, placed = self.whole, defaultdict(list)
        # By message: a number that those share which have one route, and are queued or not.
        alike = array("I", [2 * number + (m in whole.queued) for m, number in enumerate(whole.route)])
        # A list counts only from its multicast on, and a repeated multicast has its own. So those stand alone.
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
        """Returns the runs of events that belong to the same groups, by their first lines."""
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
