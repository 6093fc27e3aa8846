"""Decides which groups an event belongs to.

A process may be in several groups, each with its own views. A guarantee about views concerns one group, and is checked
on the events of that group. A guarantee about messages alone is checked on all groups together.

Normally a message is addressed to one group, and identified by that group and its name.

A message may instead have a list of destinations, and is then identified by its name alone. If its sender is a client,
outside all these groups, the multicast belongs to no group. A delivery belongs to the listed groups of which the
process is a member at that moment. If the process is in none of them, and is not listed itself, the delivery is an
error. Such a delivery counts in all listed groups, as a delivery outside any view. If the list names only processes,
the delivery is called *misdelivered* instead.

A name in a list denotes a group if any event of the trace, even a later one, names that group. It denotes a process if
that process has an event, or is a member of a view. So the verdict does not depend on the order of the logs. A checker
that sees the events as they happen knows only the names so far. Any other name may be a group whose views are not
recorded.

The Python checker uses this module, and so does the code that writes a trace as TLA+ for TLC. The specification has its
own definition of the same rules.

Spec: VSGroups. Paper: Birman and Joseph 1987, sections 3.1 and 4 (destination lists).
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Self

import attrs

from vsync.traces.format import (
    CBCAST,
    Crashed,
    Delivered,
    Installed,
    JoinAsked,
    Left,
    Marked,
    Multicasted,
    Queued,
    ServiceEvent,
    Stated,
    ToldSafe,
)

MessageKey = tuple[str, str]
"""Identifies a message: the group that its events name, and its name."""

AboutMessage = Multicasted | Delivered | ToldSafe
"""The kinds of events that concern a message."""


def key_of(event: AboutMessage) -> MessageKey:
    """Returns the key that identifies the event's message."""
    return event.group, event.message


@attrs.define(kw_only=True)
class Placed:
    """An event, and the groups to which it belongs.

    For an event about a message, the other fields describe the message, as far as its multicast is known.

    Attributes:
        primitive: The kind of the multicast.
        listed: Whether the message was sent to a list of destinations, and not to one group.
        to: The known groups to which the message is addressed, plus the event's own process if the list names it. If
            the list names only processes, this is the whole list.
        misdelivered: Whether the event is a delivery at a process that is missing from such a list of processes.
    """

    event: ServiceEvent
    groups: tuple[str, ...]
    primitive: str = CBCAST
    listed: bool = False
    to: tuple[str, ...] = ()
    misdelivered: bool = False


def named_groups(events: Iterable[ServiceEvent]) -> tuple[str, ...]:
    """Returns the names of the groups that occur in a whole trace's events, in the order of their first occurrence."""
    events = list(events)
    listed = {key_of(event) for event in events if isinstance(event, Multicasted) and event.to is not None}
    naming = [
        event
        for event in events
        if isinstance(event, Installed | Left | Stated)
        or (isinstance(event, AboutMessage) and key_of(event) not in listed)
    ]
    return tuple(dict.fromkeys(event.group for event in naming))


def _named_processes(event: ServiceEvent) -> tuple[str, ...]:
    """Returns the names that an event proves to be processes: its own process, and the members of an installed view.

    A `mark` event or a request to join proves nothing, because no guarantee considers these events.
    """
    if isinstance(event, Installed):
        return event.process, *event.view.members
    return () if isinstance(event, (Marked, JoinAsked)) else (event.process,)


class Groups:
    """Assigns the events of a trace to their groups, one event at a time, by tracking memberships and destinations.

    `known` names the groups that are known before the first event.
    """

    def __init__(self, known: Iterable[str] = ()) -> None:
        self.known: dict[str, None] = dict.fromkeys(known)
        """The groups that events name, in the order of these events."""
        self._within: defaultdict[str, set[str]] = defaultdict(set)
        """By process: the groups in which it has a view."""
        self._seen_by: defaultdict[str, dict[str, None]] = defaultdict(dict)
        """By process: the groups in which it has had events, or of which a view has it."""
        self._first: dict[MessageKey, Multicasted] = {}
        self._processes: set[str] = set()

    @classmethod
    def of_trace(cls, events: Sequence[ServiceEvent]) -> Self:
        """Returns an instance that knows the groups and processes of a whole trace before its first event."""
        groups = cls(named_groups(events))
        groups._processes.update(name for event in events for name in _named_processes(event))
        return groups

    def place(self, event: ServiceEvent) -> Placed:
        """Processes the next event, and returns it with the groups that it belongs to.

        Requests to join and `mark` events have none.
        """
        self._processes.update(_named_processes(event))
        placed = self._placed(event)
        for group in placed.groups:
            self._seen_by[event.process].setdefault(group)
        return placed

    def _placed(self, event: ServiceEvent) -> Placed:
        match event:
            case Installed():
                self._within[event.process].add(event.group)
                for member in event.view.members:
                    self._seen_by[member].setdefault(event.group)
                return self._named(event, event.group)
            case Left():
                self._within[event.process].discard(event.group)
                return self._named(event, event.group)
            case Stated():
                return self._named(event, event.group)
            case Multicasted():
                self._first.setdefault(key_of(event), event)
                placed = self._addressed(event, event)
                return attrs.evolve(placed, groups=(), to=()) if isinstance(event, Queued) else placed
            case Delivered() | ToldSafe():
                return self._addressed(event, self._first.get(key_of(event)))
            case Crashed():
                return Placed(event=event, groups=tuple(self._seen_by[event.process]))
            case _:
                return Placed(event=event, groups=())

    def _named(self, event: ServiceEvent, group: str, primitive: str = CBCAST) -> Placed:
        self.known.setdefault(group)
        return Placed(event=event, groups=(group,), primitive=primitive, to=(group,))

    def _addressed(self, event: AboutMessage, multicast: Multicasted | None) -> Placed:
        if multicast is None:
            return self._named(event, event.group)
        if multicast.to is None:
            return self._named(event, event.group, multicast.primitive)
        process = event.process
        groups = tuple(name for name in multicast.to if name in self.known)
        own = tuple(group for group in groups if group in self._within[process])
        named = process in multicast.to
        only_processes = not groups and self._processes.issuperset(multicast.to)
        if not own and not named and not isinstance(event, Multicasted):
            own = groups
        return Placed(
            event=event,
            groups=own,
            primitive=multicast.primitive,
            listed=True,
            to=multicast.to if only_processes else (*groups, process) if named else groups,
            misdelivered=only_processes and not named and isinstance(event, Delivered),
        )
