"""A whole trace in memory, indexed so that the view, the multicast and the causal past of each event can be looked up.

Explaining, minimising and drawing a trace need a `Record`.

Spec: VSProperties, "Histories". Paper: 2.4; Lamport, Time, Clocks, and the Ordering of Events, 1978.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from functools import cached_property
from operator import attrgetter
from pathlib import Path
from typing import Any, TypeVar

from vsync.traces.format import (
    Crashed,
    Delivered,
    Header,
    Installed,
    Left,
    Moved,
    Multicasted,
    ServiceEvent,
    Stepped,
    ToldSafe,
    open_trace,
)
from vsync.traces.groups import AboutMessage, MessageKey, key_of
from vsync.traces.merge import merge

E = TypeVar("E")
K = TypeVar("K")


class Record:
    """The service events of one trace in the order of the file, indexed by line, process and message.

    `fields` has the JSON object of each line, by line number, where it is known. If the checker has normalized the
    events (adjusted them for gaps and the profile), `original` may have the events as they were recorded.
    """

    def __init__(
        self,
        events: Iterable[ServiceEvent],
        fields: dict[int, dict[str, Any]] | None = None,
        original: "Record | None" = None,
    ) -> None:
        self.original = original
        self.events = tuple(sorted(events, key=lambda event: event.line))
        self.fields = fields or {}

    # A picture needs only a few of these indexes, and each takes time and memory for every event.

    @cached_property
    def at_line(self) -> dict[int, ServiceEvent]:
        """The event on each line."""
        return {event.line: event for event in self.events}

    @cached_property
    def of_process(self) -> defaultdict[str, list[ServiceEvent]]:
        """The events of each process."""
        return _grouped(self.events, attrgetter("process"))

    @cached_property
    def multicasts(self) -> defaultdict[MessageKey, list[Multicasted]]:
        """The multicasts of each message."""
        return _grouped((event for event in self.events if isinstance(event, Multicasted)), key_of)

    @cached_property
    def deliveries(self) -> defaultdict[MessageKey, list[Delivered]]:
        """The deliveries of each message."""
        return _grouped((event for event in self.events if isinstance(event, Delivered)), key_of)

    @cached_property
    def _place(self) -> dict[int, int]:
        return {event.line: place for own in self.of_process.values() for place, event in enumerate(own)}

    @cached_property
    def _view_changes(self) -> defaultdict[tuple[str, str], list[Installed | Left]]:
        return _grouped((e for e in self.events if isinstance(e, Installed | Left)), attrgetter("process", "group"))

    def place(self, event: ServiceEvent) -> int:
        """Returns the position of an event among those of its process, from 0."""
        return self._place[event.line]

    def last_view_change(self, event: ServiceEvent, group: str) -> Installed | Left | None:
        """Returns the last install or leave in a group by the event's process before this event, if there is one."""
        changes = self._view_changes.get((event.process, group), [])
        place = bisect_left(changes, event.line, key=lambda change: change.line)
        return changes[place - 1] if place else None

    def only(self, lines: Collection[int]) -> list[ServiceEvent]:
        """Returns the events on these lines, in the order of the file."""
        return [self.at_line[line] for line in sorted(lines)]

    def cone(self, lines: Iterable[int]) -> list[int]:
        """Returns the lines of the events on `lines`, and of all events that happened before them (their causal past).

        An event happened before another if it came earlier at the same process, if it is the multicast and the other a
        delivery of the same message, or if a chain of such steps leads from one to the other.
        """
        reached: defaultdict[str, int] = defaultdict(int)
        waiting = [self.at_line[line] for line in lines]
        while waiting:
            event = waiting.pop()
            own, until = self.of_process[event.process], self.place(event) + 1
            for earlier in own[reached[event.process] : until]:
                if isinstance(earlier, Delivered | ToldSafe):
                    waiting += self.multicasts.get(key_of(earlier), [])
            reached[event.process] = max(reached[event.process], until)
        return sorted(event.line for name, until in reached.items() for event in self.of_process[name][:until])

    def around(self, lines: Iterable[int]) -> list[int]:
        """Returns `lines`, plus the lines of the events that give them their context.

        For the processes of the given events, the context is all installs, leaves and crashes, and all deliveries and
        `safe` events of the given events' messages. It also includes the multicasts of these messages, each with the
        same kinds of events of its sender up to that multicast.

        So the selection cannot mislead: if it shows a process passing through a view without delivering one of these
        messages, the same is true in the whole trace.
        """
        given = self.only(set(lines))
        processes = {event.process for event in given}
        keys = {key_of(event) for event in given if isinstance(event, AboutMessage)}
        kept = {event.line for event in given}
        ends = {name: len(self.of_process[name]) for name in processes}
        for multicast in (each for key in keys for each in self.multicasts.get(key, ())):
            kept.add(multicast.line)
            ends[multicast.process] = max(ends.get(multicast.process, 0), self.place(multicast))
        for name, end in ends.items():
            for event in self.of_process[name][:end]:
                is_membership = isinstance(event, Installed | Left | Crashed)
                if is_membership or (isinstance(event, Delivered | ToldSafe) and key_of(event) in keys):
                    kept.add(event.line)
        return sorted(kept)


def _grouped(events: Iterable[E], key: Callable[[E], K]) -> defaultdict[K, list[E]]:
    groups: defaultdict[K, list[E]] = defaultdict(list)
    for event in events:
        groups[key(event)].append(event)
    return groups


def record_of(path: Path | str) -> tuple[Header, Record]:
    """Reads the header and the service events of the trace in the file `path`; "-" is standard input.

    Raises InputError if the trace is not valid.
    """
    events: list[ServiceEvent] = []
    kept: dict[int, dict[str, Any]] = {}
    with open_trace(path) as reader:
        for line, fields in reader.objects():
            event = reader.event(line, fields)
            if event is not None and not isinstance(event, Stepped | Moved):
                events.append(event)
                kept[line] = fields
        return reader.header, Record(events, kept)


def causally_sorted(events: Sequence[ServiceEvent]) -> list[ServiceEvent]:
    """Returns the events in the order in which the checkers read them: merged by causality."""
    return list(merge(events))
