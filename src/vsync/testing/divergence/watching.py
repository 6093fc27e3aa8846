"""Records the state of each member after each event, and compares the members."""

from __future__ import annotations

import contextlib
import inspect
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable, Iterator
from itertools import permutations
from typing import Any

from attrs import evolve

from vsync.node.client.group import Group
from vsync.node.client.state import transferable
from vsync.node.node import Node
from vsync.node.values.events import Event, State, View
from vsync.testing.divergence.comparing import AT_REST, before_view, cause_at, compare, difference
from vsync.testing.divergence.locating import locate
from vsync.testing.divergence.reading import watch_reads
from vsync.testing.divergence.trails import Step, Trail
from vsync.testing.service_states import comparable, different_results, differing_part, name_of
from vsync.testing.states import SHOWN_BYTES, Read, ReplicasDiffer, brief
from vsync.tools.members.states import ServiceState, ToolStates
from vsync.tools.request_text import body_text, value_text
from vsync.tools.rpc.updates import ON_DIFFERENT_RESULTS, DifferentResults
from vsync.types import Address


class Comparison:
    """Compares the members of all nodes. A difference goes to ``on_difference``, so no application can swallow it."""

    def __init__(self, on_difference: Callable[[ReplicasDiffer], object]) -> None:
        self.on_difference = on_difference
        self._arrivals: defaultdict[tuple[int, Address], list[Trail]] = defaultdict(list)  # by view and group
        self.members: dict[_WatchedGroup, None] = {}
        self.left: list[_WatchedGroup] = []  # those that have ended their ``join`` block without an error
        self.has_compared = False

    def attach(self, node: Node, is_over: Callable[[], bool] = lambda: False) -> Node:
        """Watch the members of a process, and of all that it spawns. Call this in the task of its application.

        A replay shuts down one node before it runs the next. Once it ``is_over``, the members stay as they were.
        """
        self.watch_results()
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
                    if not is_over():
                        await member.note()
                        self.left.append(member)
                finally:
                    del watched[group]
                    if not is_over():
                        del self.members[member]

        vars(node).update(
            join=join,
            events=lambda messages=Any: _WatchedEvents(Node.events(node, messages), watched),
            spawn=lambda: self.attach(Node.spawn(node), is_over),
        )
        return node

    def watch_results(self) -> None:
        """Compare the results of the updates that the running task makes, and the tasks that it starts."""
        ON_DIFFERENT_RESULTS.set(self._compare_results)

    def at_view(self, group: Address, view: int, trail: Trail) -> None:
        """Compare a member that reaches a view with the first that did."""
        trails = self._arrivals[view, group]
        trails.append(trail)
        if error := difference(trails[0], trail, before_view(view)):
            self.on_difference(error)

    def at_rest(self) -> None:
        """Raise ``ReplicasDiffer`` unless the members that have read the same events agree."""
        for first, *others in self.resting():
            for other in others:
                compare(first, other)

    def resting(self) -> list[list[Trail]]:
        """Return the trails of each set of members that have read the same events in their last view, in any order."""
        trails: defaultdict[object, list[Trail]] = defaultdict(list)
        for member in (*self.members, *self.left):
            if not member.current_event and member.has_read:
                events = frozenset(member.read_in_view.items())
                trails[member.address, member.view.number, events, member in self.members].append(member.trail)
        return [*trails.values()]

    def differences(self) -> Iterator[ReplicasDiffer]:
        """Yield the error for each two members that differ, from the earliest view on."""
        points = [(before_view(view), trails) for (view, _), trails in sorted(self._arrivals.items())]
        for when, trails in (*points, *((AT_REST, trails) for trails in self.resting())):
            # A joiner may only have been given the state of a member that differs, so it comes last.
            for one, other in sorted(permutations(trails, 2), key=lambda pair: not (pair[0].view and pair[1].view)):
                if error := difference(one, other, when):
                    yield error

    def trace_back(self, error: ReplicasDiffer) -> None:
        """If the members that have given different results have different states, blame what has caused those."""
        if error._cause is None or error._cause.update is None:
            return
        members = error._cause.members
        for one, other in permutations((each.trail for each in self.members), 2):
            is_pair = (one.address, other.address) == members and (one.group, one.view) == (other.group, other.view)
            if is_pair and (location := locate(one, other)):
                error._cause = cause_at(location, one, other)

    def _compare_results(self, update: DifferentResults) -> None:
        if error := different_results(update):
            self.trace_back(error)
            self.on_difference(error)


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
        self.trail = Trail(name_of(self.me), [], differing_part if self._service else None, self.me, self.name)
        self.current_event = f"calls join({value_text(self.name)})"
        self.has_read = False
        self.is_merged = False  # whether its last event was read through ``Node.events``
        self.read_in_view: Counter[object] = Counter()
        self._has_own_state = self._membership.brought_state
        self._reads: list[Read] = []  # the messages of the current event
        self._before: bytes | None = None
        # Saving before an event too must not take time, or it would delay the application.
        is_plain = not (
            isinstance(state, ToolStates) or self._state.has_chunks or inspect.iscoroutinefunction(state.save)
        )
        self._save_at_once = state.save if is_plain else None
        watch_reads(self._membership, self._count_message)

    def __aiter__(self) -> _WatchedGroup:
        return self

    async def note(self) -> None:
        """Record the state after the last event."""
        if self.current_event:
            saved = await self._state.save_whole()
            state = comparable(self._service, saved) if self._service else saved
            more = f" and {len(self._reads) - 1} more" if self._reads[1:] else ""
            self.trail.add(Step(self.current_event + more, state, tuple(self._reads), self._before))
            self.current_event, self._reads, self._before = "", [], None

    async def __anext__(self) -> Event:
        await self.note()
        event = await super().__anext__()
        self.is_merged = False
        self.observe(event)
        return event

    def observe(self, event: Event) -> None:
        """Note the event that the application is about to get. At a view, compare the state that it has reached."""
        self.has_read = self._comparison.has_compared = True
        if self._save_at_once and self.trail.steps:
            saved = self._save_at_once()
            self._before = saved if isinstance(saved, bytes) and saved != self.trail.state else None
        if isinstance(event, View):
            if not self._has_own_state and self.trail.steps:  # ``Node.events`` notes none before the first view
                self._comparison.at_view(self.address, event.number, self.trail)
            self.trail = evolve(self.trail, steps=[], view=event.number)
            self.read_in_view, self.current_event = Counter(), f"installs view {event.number}"
            self._has_own_state &= event.rank > 0
        elif self._reads:
            # These are the words of the timeline, so that a user can search for them there.
            sender, text, _ = self._reads[-1]
            self.current_event = (
                f"delivers {text[:SHOWN_BYTES]}{'...' * (len(text) > SHOWN_BYTES)} from {name_of(sender)}"
            )
        else:
            self.current_event = brief(event)
            self.read_in_view[self.current_event] += 1

    def _count_message(self, event: Any, body: bytes | None) -> None:
        if body is not None:
            key = event.sender, body_text(body)
            self.read_in_view[key] += 1
            self._reads.append(Read(*key, self.read_in_view[key]))
