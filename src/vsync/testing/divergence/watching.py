"""Records the state of each member after each event, and compares the members."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Callable
from typing import Any

from vsync.node.client.group import Group
from vsync.node.client.state import transferable
from vsync.node.node import Node
from vsync.node.values.events import Event, Message, State, View
from vsync.testing.service_states import comparable, described_request, differing_part, name_of
from vsync.testing.states import States, Trail, brief, compare
from vsync.tools.members.states import ServiceState, ToolStates
from vsync.tools.rpc.envelopes import Ask


class Comparison:
    """Compares the members of all nodes. A difference goes to ``on_difference``, so no application can swallow it."""

    def __init__(self, on_difference: Callable[[Exception], object]) -> None:
        self.on_difference = on_difference
        self.states = States()
        self.members: dict[_WatchedGroup, None] = {}
        self.left: list[_WatchedGroup] = []  # those that have ended their ``join`` block without an error
        self.has_compared = False

    def attach(self, node: Node) -> Node:
        """Watch the members of a process, and of all that it spawns."""
        watched: dict[Group, _WatchedGroup] = {}

        @contextlib.asynccontextmanager
        async def join(name: str, *, state: State | None = None, **options: Any) -> AsyncIterator[Group]:
            async with Node.join(node, name, state=state, **options) as group:
                if state is None:
                    yield group
                    return
                watched[group] = member = _WatchedGroup(group, state, self)
                self.members[member] = None
                try:
                    yield member
                    await member.note()
                    self.left.append(member)
                finally:
                    del self.members[member], watched[group]

        vars(node).update(
            join=join,
            events=lambda messages=Any: _WatchedEvents(Node.events(node, messages), watched),
            spawn=lambda: self.attach(Node.spawn(node)),
        )
        return node

    def at_rest(self) -> None:
        """Compare the members that have read the same events in their last view, in whichever order."""
        first: dict[object, Trail] = {}
        for member in (*self.members, *self.left):
            if not member.current_event and member.has_read:
                point = member.address, member.view.number, member.read_in_view, member in self.members
                compare(first.setdefault(point, member.trail), member.trail)


class _WatchedEvents:
    """The iterator of ``Node.events``, which reads the groups of a process without their own iterators."""

    def __init__(self, events: AsyncIterator[tuple[Group | None, Event]], watched: dict[Group, _WatchedGroup]) -> None:
        self._events, self._watched = events, watched

    def __aiter__(self) -> _WatchedEvents:
        return self

    async def __anext__(self) -> tuple[Group | None, Event]:
        for each in list(self._watched.values()):
            if each.is_merged:  # any other may be amid an event, in its own task
                await each.note()
        group, event = await anext(self._events)
        if group is None or (member := self._watched.get(group)) is None:
            return group, event
        member.is_merged = True
        member.observe(event)
        return member, event  # the application knows its group by this object


class _WatchedGroup(Group):
    """A member whose state is recorded whenever it asks for the next event, as a joiner would get it."""

    def __init__(self, group: Group, state: State, comparison: Comparison) -> None:
        vars(self).update(vars(group))
        self._state, self._comparison = transferable(state, group.name), comparison
        has_parts = isinstance(self._state, ServiceState)  # not if the service has its own ``save``
        self._service = state.member if isinstance(state, ToolStates) and has_parts else None
        self.trail = Trail(name_of(self.me), [], differing_part if self._service else None)
        self.current_event = "joins"
        self.has_read = False
        self.is_merged = False  # whether its last event was read through ``Node.events``
        self.read_in_view = 0  # a sum of hashes, which stands for the events
        self._has_own_state = self._membership.brought_state

    def __aiter__(self) -> _WatchedGroup:
        return self

    async def note(self) -> None:
        """Record the state after the last event."""
        if self.current_event:
            saved = await self._state.save_whole()
            self.trail.add(self.current_event, comparable(self._service, saved) if self._service else saved)
            self.current_event = ""

    async def __anext__(self) -> Event:
        await self.note()
        event = await super().__anext__()
        self.is_merged = False
        self.observe(event)
        return event

    def observe(self, event: Event) -> None:
        """Note the event that the application is about to get. At a view, compare the state that it has reached."""
        self.has_read = self._comparison.has_compared = True
        if isinstance(event, View):
            try:
                if not self._has_own_state and self.trail.steps:  # ``Node.events`` notes none before the first view
                    self._comparison.states.at_view(self.address, event.number, self.trail)
            except AssertionError as error:
                self._comparison.on_difference(error)
            self.trail = self.trail._replace(steps=[])
            self.read_in_view, self.current_event = 0, f"reads view {event.number}"
            self._has_own_state &= event.rank > 0
        elif isinstance(event, Message) and isinstance(event.body, Ask):
            self.current_event = f"{described_request(event.body)} from {name_of(event.sender)}"
            self.read_in_view += hash(f"request {event.body.number} of {event.sender}")
        elif isinstance(event, Message):
            self.current_event = f"reads {brief(event.body)} of {name_of(event.sender)}"
            self.read_in_view += hash(f"{brief(event.body)} of {event.sender}")
        else:
            self.current_event = brief(event)
            self.read_in_view += hash(self.current_event)
