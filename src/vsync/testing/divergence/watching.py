"""Records the state of each member after each event, and compares the members."""

from __future__ import annotations

import asyncio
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
from vsync.testing.divergence.at_end import STOPPED_SECONDS, Ending, Meeting, doubts, last_meetings
from vsync.testing.divergence.comparing import before_view, cause_at, compare, difference
from vsync.testing.divergence.locating import locate
from vsync.testing.divergence.reading import watch_failure, watch_reads
from vsync.testing.divergence.trails import Step, Trail
from vsync.testing.service_states import comparable, different_results, differing_part, name_of
from vsync.testing.states import SHOWN_BYTES, Read, ReplicasDiffer, brief
from vsync.testing.virtual_loop import PROCESS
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
        self.has_compared = False  # whether the states of two members have been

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
                watched[group] = member = _WatchedGroup(group, state, self, is_over)
                self.members[member] = None
                try:
                    yield member
                    if not is_over():
                        await member.note_leaving()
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
        """Compare a member that reaches a view with the first that did, or with the one whose state it has copied."""
        trails = self._arrivals[view, group]
        trails.append(trail)
        self.has_compared |= len(trails) > 1
        first = next((each for each in trails if each.after == trail.state), trails[0])
        if error := difference(first, trail, before_view(view)):
            self.on_difference(error)

    def at_rest(self) -> None:
        """Raise ``ReplicasDiffer`` unless each two members agree where they had last read the same events."""
        for meeting in self.last_meetings():
            self.has_compared = True
            compare(*meeting)

    def last_meetings(self) -> list[Meeting]:
        """Return the points at which ``at_rest`` compares."""
        return [*last_meetings(member.ending() for member in self._survivors())]

    def doubt(self) -> str:
        """Return a sentence about two members whose states differ, but perhaps harmlessly; "" if there are none."""
        endings = [member.ending(may_save=True) for member in self._survivors()]
        for one, other in doubts(endings):
            if any(each.has_changed_between_events and each.whole().group == one.group for each in endings):
                question = "one is only ahead, since the state also changes between events"
                remedy = "change it only where an event is read, or let the members come to rest"
            else:
                question = "both have applied their last event"
                remedy = "let both go on reading, or end their join blocks there"
            return (
                f"{one.process} and {other.process} have read the same events in {one.group!r} and have different "
                f"states, but search cannot tell whether {question}: to have that compared, {remedy}"
            )
        return ""

    def differences(self) -> Iterator[ReplicasDiffer]:
        """Yield the error for each two members that differ, from the earliest view on."""
        points = [(before_view(view), trails) for (view, _), trails in sorted(self._arrivals.items())]
        for when, trails in (*points, *((when, [one, other]) for one, other, when in self.last_meetings())):
            # A joiner may only have been given the state of a member that differs, so it comes last.
            for one, other in sorted(permutations(trails, 2), key=lambda pair: not (pair[0].view and pair[1].view)):
                if error := difference(one, other, when):
                    yield error

    def _survivors(self) -> list[_WatchedGroup]:
        """Return the members that have not failed, including those that have left.

        A failed member is not compared, because it may rightly have delivered its last ABCASTs in another order.
        """
        return [member for member in dict.fromkeys((*self.members, *self.left)) if not member.has_failed]

    def trace_back(self, error: ReplicasDiffer) -> None:
        """Look for the earlier cause of an error in which an update gave different results at two members.

        If the states of those members differ too, the error's cause is replaced by the events that made the states
        differ.
        """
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

    def __init__(self, group: Group, state: State, comparison: Comparison, is_over: Callable[[], bool]) -> None:
        vars(self).update(vars(group))
        self._state, self._comparison = transferable(state, group.name), comparison
        has_parts = isinstance(self._state, ServiceState)  # not if the service has its own ``save``
        self._service = state.member if isinstance(state, ToolStates) and has_parts else None
        self.trail = Trail(name_of(self.me), [], differing_part if self._service else None, self.me, self.name)
        self.current_event = f"calls join({value_text(self.name)})"
        self.is_merged = False  # whether its last event was read through ``Node.events``
        self._is_over = is_over
        self._trails: dict[int, Trail] = {}  # by view
        self._has_left = self._was_excluded = False
        self._simulated = PROCESS.get()  # a replay kills it too, once it ``is_over``
        self._last_step: Step | None = None  # the unfinished one with which it has left
        self._read_at = 0.0  # when it got the current event
        self._copies: Counter[object] = Counter()  # of each message in this view
        self._has_own_state = self._membership.brought_state
        self._reads: list[Read] = []  # the messages of the current event
        self._before: bytes | None = None
        # Saving before an event too must not take time, or it would delay the application.
        is_plain = not (
            isinstance(state, ToolStates) or self._state.has_chunks or inspect.iscoroutinefunction(state.save)
        )
        self._save_at_once = state.save if is_plain else None
        self.trail.shows_changes_between = is_plain
        watch_reads(self._membership, self._count_message)
        watch_failure(self._membership, self._note_failure)

    def __aiter__(self) -> _WatchedGroup:
        return self

    @property
    def has_failed(self) -> bool:
        """Whether its process was excluded or killed while it was a member. Its task may outlast that."""
        is_killed = bool(self._simulated and self._simulated.is_killed and not self._is_over())
        return self._was_excluded or (is_killed and not self._has_left)

    async def note(self) -> None:
        """Record the state after the last event."""
        if self.current_event:
            self.trail.add(await self._end_step())

    async def note_leaving(self) -> None:
        """Record the state with which the member ends its ``join`` block."""
        self._last_step = await self._end_step() if self.current_event else None
        self._has_left = not self.has_failed

    def ending(self, *, may_save: bool = False) -> Ending:
        """Return what this member has read so far, for the comparison at the end of a run.

        With ``may_save``, the member's state is saved now if it has been handling its current event for a long time.
        """
        last = self._last_step
        if may_save and self.current_event and self._save_at_once and _now() - self._read_at >= STOPPED_SECONDS:
            with contextlib.suppress(Exception):  # ``save`` need not work in the middle of an event
                saved = self._save_at_once()
                last = self._step(saved) if isinstance(saved, bytes) else None
        is_resting = not (last or self.current_event)
        return Ending(
            group=self.address, trails=self._trails, last=last, has_left=self._has_left, is_resting=is_resting
        )

    async def _end_step(self) -> Step:
        saved = await self._state.save_whole()
        step = self._step(comparable(self._service, saved) if self._service else saved)
        self.current_event, self._reads, self._before = "", [], None
        return step

    def _step(self, state: bytes) -> Step:
        more = f" and {len(self._reads) - 1} more" if self._reads[1:] else ""
        return Step(self.current_event + more, state, tuple(self._reads), self._before)

    def _note_failure(self) -> None:
        self._was_excluded |= not self._is_over()

    async def __anext__(self) -> Event:
        await self.note()
        event = await super().__anext__()
        self.is_merged = False
        self.observe(event)
        return event

    def observe(self, event: Event) -> None:
        """Note the event that the application is about to get. At a view, compare the state that it has reached."""
        self._read_at = _now()
        if self._save_at_once and self.trail.steps:
            saved = self._save_at_once()
            self._before = saved if isinstance(saved, bytes) and saved != self.trail.state else None
        if isinstance(event, View):
            self.trail.after = self._before
            if not self._has_own_state and self.trail.steps:  # ``Node.events`` notes none before the first view
                self._comparison.at_view(self.address, event.number, self.trail)
            self._trails[event.number] = self.trail = evolve(self.trail, steps=[], view=event.number, after=None)
            self._copies, self.current_event = Counter(), f"installs view {event.number}"
            self._has_own_state &= event.rank > 0
        elif self._reads:
            # These are the words of the timeline, so that a user can search for them there.
            sender, text, _ = self._reads[-1]
            self.current_event = (
                f"delivers {text[:SHOWN_BYTES]}{'...' * (len(text) > SHOWN_BYTES)} from {name_of(sender)}"
            )
        else:
            self.current_event = brief(event)

    def _count_message(self, event: Any, body: bytes | None) -> None:
        if body is not None:
            key = event.sender, body_text(body)
            self._copies[key] += 1
            self._reads.append(Read(*key, self._copies[key]))


def _now() -> float:
    """Read the clock past the hooks of a journal, which would record the reading as one of the application."""
    loop = asyncio.get_running_loop()
    return type(loop).time(loop)
