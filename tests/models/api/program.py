"""The application under the model's control. It uses only the public API, and records all that it asks for and reads.

What a program can check by itself, such as the bytes of a body, it asserts on the spot.
"""

from __future__ import annotations

import asyncio
import contextlib
import re
import sys

import msgspec
from attrs import frozen

import vsync

from .data import Body, Replica, StateError, body_of
from .history import INBOX, NEVER, Call, History, Member, Monitor, Multicast, Period, Process

SECRET = "secret"  # the credentials of every group
POLL_SECONDS = 0.01

#: Most mistakes need two things at once, such as a kill while a flush is open. Two rules rarely meet like that. But
#: what the programs of a run do by habit meets each of its rules.
HABITS = (
    "sends before",  # each call that a rule asks for
    "flushes before",
    "sends after",
    "greets views",
    "answers messages",
    "sends by name",  # with the methods of `Node`, even as a member
    "monitors all",
    "reads slowly",
    "cancels reads",  # before each call, and during each save and load
    "lingers",  # in the block of a group that it has left, until it joins again
    "fails to save",  # the first time
    "fails twice",  # after each exclusion, before it asks whether multicasts are lost
    "calls sys.exit",  # in the block of its node
)


WRONG_CALLS = {
    "a body without an encoding": lambda node: node.abcast("a", [1, object()]),
    "a number as its destination": lambda node: node.cbcast(["a", 1.5], 0),
    "an unknown group among its destinations": lambda node: node.cbcast(["a", "c"], 0),
    "a number as its credentials": lambda node: node.join("b", credentials=1).__aenter__(),
    "a state without methods": lambda node: node.join("b", state=[]).__aenter__(),
}


@frozen
class Design:
    """How the programs of a run are written."""

    groups: tuple[str, ...]  # those that they join at each start
    replica: type[Replica]
    state_bytes: int
    habits: frozenset[str]
    usual_kind: str  # of the multicasts that they make by habit


@frozen
class Block:
    """What a program has in hand while it is a member."""

    member: Member
    group: vsync.Group
    replica: Replica | None
    scope: asyncio.Timeout  # ends the block


class Program:
    """A program at a node. It starts again whenever it ends, so a rule can always use it."""

    def __init__(self, history: History, design: Design, node: int, *, one_stream: bool):
        self.history, self.design, self.node, self.one_stream = history, design, node, one_stream
        self.life: Life | None = None  # the latest

    @property
    def process(self):
        return self.life and self.life.process

    @property
    def is_running(self):
        return self.life is not None and self.life.process.ended == NEVER

    def begin(self, work, *arguments, **options):
        """Begin a method of `Life`, unless the program is down."""
        if self.is_running:
            self.life.begin_with_habits(work, *arguments, **options)

    async def run(self, parent: vsync.Node):
        while True:
            with contextlib.suppress(SystemExit):
                async with parent.spawn() as node:
                    await self._run_until_exit(node)
                    if "calls sys.exit" in self.design.habits:
                        sys.exit()
            self.life.process.has_exited = not self.life.is_aborted

    async def _run_until_exit(self, node):
        while True:
            await node.acknowledge_exclusion()
            process = Process(await node.ready(), self.node, self.one_stream, self.history.now())
            self.history.processes.append(process)
            self.life = Life(self.history, self.design, node, process)
            await self.life.run()
            if not process.exclusion:
                return
            if "fails twice" in self.design.habits:
                with contextlib.suppress(vsync.Excluded):
                    async with node.join(f"of {process}") as group:
                        await group.kill()
            with contextlib.suppress(vsync.Excluded):  # raised if multicasts may be lost
                await node.flush()
                process.flushed = process.ended


class Life:
    """The tasks of one process. Each public coroutine is something that a rule can ask it to do."""

    def __init__(self, history: History, design: Design, node: vsync.Node, process: Process):
        self.history, self.design, self.node, self.process = history, design, node, process
        self.blocks: dict[str, Block] = {}  # the latest of each name, even if it has ended
        self.is_aborted = False
        self.pauses = 0  # of its reading
        self.ignored: set[str] = set()  # the groups, or the inbox, that it does not read
        self._has_saved = self._has_called = False
        self._lingering: dict[str, tuple[asyncio.Event, asyncio.Task]] = {}
        self._reads: list[asyncio.Timeout] = []
        self._requests = asyncio.Queue()
        self._blocks_by_group: dict[vsync.Group, Block] = {}

    async def run(self):
        """Return when the process exits, or has been excluded."""
        for work in (Life._watch_majority, Life._read_node, Life._await_addition):
            self.begin(work)
        self._by_habit("monitors all", Life.monitor, None, asyncio.Event())
        for name in self.design.groups:
            self.begin(Life.join, name)
        tasks = []
        try:
            async with asyncio.TaskGroup() as group:
                try:
                    while request := await self._requests.get():
                        tasks.append(group.create_task(self._do(*request)))
                finally:
                    self.process.ended = self.history.now()
                for task in tasks:
                    task.cancel()
        except* vsync.Excluded as errors:
            self.process.exclusion = "" if self.is_aborted else str(errors.exceptions[0])

    def begin(self, work, *arguments, **options):
        """Have a method called in a task of its own."""
        self._requests.put_nowait((work, arguments, options))

    def begin_with_habits(self, work, *arguments, **options):
        self._by_habit("cancels reads", Life.stop_reading, 0)
        self._by_habit("sends before", Life.chat, self.design.groups[0])
        self._by_habit("flushes before", Life.flush)
        self.begin(work, *arguments, **options)
        self._by_habit("sends after", Life.chat, self.design.groups[-1])

    def _by_habit(self, habit, work, *arguments):
        if habit in self.design.habits:
            self.begin(work, *arguments)

    async def _do(self, work, arguments, options):
        with contextlib.suppress(
            TimeoutError, vsync.Refused, vsync.StateIncomplete, StateError
        ):  # `_call` has recorded it
            await self._require_same_process()
            await work(self, *arguments, **options)

    async def _require_same_process(self):
        """After an exclusion, a `Node` makes its calls as a new process. They must not be recorded as this one's."""
        if await self.node.ready() != self.process.address:
            if not self._has_called:  # so no other task will be told
                raise vsync.Excluded("it was excluded before its first call")
            await asyncio.Event().wait()
        self._has_called = True

    @contextlib.asynccontextmanager
    async def _call(self, method, names=(), timeout=None, *, block=None, **arguments):
        """Record a call and its outcome, and cancel it after the timeout."""
        groups = {name: block.group.address if block else self.history.known_groups.get(name) for name in names}
        call = Call(self.process, method, groups, arguments, self.history.now())
        self.history.calls.append(call)
        try:
            async with asyncio.timeout(timeout):
                yield call
        except BaseException as error:
            call.error = error
            raise
        finally:
            call.ended = self.history.now()

    # -- Multicasts -----------------------------------------------------------------------------

    async def multicast(self, posts, *, timeout=None, then="go on"):
        """Make multicasts without yielding in between, so that batches form. Each post has arguments for `_send`."""
        for post in posts:
            with contextlib.suppress(TimeoutError, vsync.Refused):
                await self._send(timeout=timeout, **post)
        if "flush" in then:
            await self.flush()
        if "exit" in then or "abort" in then:
            await self.exit(abort="abort" in then)

    async def chat(self, *names, timeout=None, **options):
        """Make a multicast that nobody answers."""
        await self._send(names, self.design.usual_kind, timeout, is_question=False, **options)

    async def _send(self, names, kind, timeout, *, receiver=None, size=0, times=1, is_readable=True, is_question=True):
        await self._require_same_process()
        block = self.blocks.get(names[0]) if len(names) == 1 and not receiver else None
        if block and block.member.leaving < NEVER:
            block = None
        method, options = ("abcast", {"uniform": True}) if kind == "uniform" else (kind, {})
        to = [*names, receiver.address] if receiver else names
        number = len(self.history.multicasts)
        async with self._call(kind, names, timeout, block=block, number=number, receiver=receiver, size=size) as call:
            call.arguments |= {} if is_readable else {"is_readable": False}
            body = body_of(number, is_readable, size)
            multicast = Multicast(number, call, body, times, frozenset(self.process.past), is_question)
            self.history.multicasts.append(multicast)
            for _ in range(times):
                if block and "sends by name" not in self.design.habits:
                    await getattr(block.group, method)(multicast.body, **options)
                else:
                    await getattr(self.node, method)(to[0] if len(to) == 1 else to, multicast.body, **options)
                multicast.sent += 1
        self.process.past.add(multicast)

    async def flush(self, timeout=None):
        await self._require_same_process()
        async with self._call("flush", timeout=timeout) as call:
            await (self.blocks["b"].group if "b" in self.blocks else self.node).flush()
        self.process.flushed = max(self.process.flushed, call.began)

    # -- Groups ---------------------------------------------------------------------------------

    async def join(self, name, *, with_state=True, create=True, credentials=SECRET, load_fails=False, timeout=None):
        def disturb(method):
            self._by_habit("cancels reads", Life.stop_reading, 0)
            had_saved, self._has_saved = self._has_saved, self._has_saved or method == "save"
            if load_fails if method == "load" else "fails to save" in self.design.habits and not had_saved:
                raise StateError(method)

        if name in self._lingering:
            release, task = self._lingering[name]
            release.set()
            await asyncio.wait([task])
            await self._require_same_process()
        origin = self.history.now()
        replica = self.design.replica(origin, self.design.state_bytes, disturb) if with_state else None
        options = {"create": create, "credentials": credentials}
        async with contextlib.AsyncExitStack() as stack:
            async with self._call("join", [name], timeout, with_state=with_state, **options) as call:
                group = await stack.enter_async_context(self.node.join(name, state=replica, messages=Body, **options))
            if replica:
                assert not replica.is_partial, f"{call} returns with a part of a state"
                assert create or not group.brought_state, f"{call} returns without the group's state"
                assert group.brought_state == (replica.origin == origin), f"brought_state is wrong after {call}"
            await self._stay(group, call, replica, stack)

    async def _await_addition(self):
        async with contextlib.AsyncExitStack() as stack:
            group = await stack.enter_async_context(self.node.added(Body))
            self.begin(Life._await_addition)
            await self._stay(group, None, None, stack)

    async def _stay(self, group, join, replica, stack):
        """Be a member until `leave`, and then end the block, which is on the stack."""
        assert group.me == self.process.address
        member = Member(self.process, group.name, group.address, join, replica and replica.origin, self.history.now())
        self.history.members.append(member)
        self._by_habit("monitors all", Life.monitor, group.name, asyncio.Event())
        try:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(None) as scope:
                    self.blocks[group.name] = block = Block(member, group, replica, scope)
                    self._blocks_by_group[group] = block
                    if self.process.reads_one_stream:
                        await asyncio.Event().wait()
                    while event := await self._read(group.name, lambda: anext(group, None)):
                        self._note(block, event)
                    assert member.leaving < NEVER, f"the events of {member} end, though it has not left"
                    member.has_read_to_the_end, member.left = True, self.history.now()
        finally:
            member.ended = self.history.now()
        if "lingers" in self.design.habits and member.has_read_to_the_end:
            self._lingering[group.name] = (release := asyncio.Event()), asyncio.current_task()
            await release.wait()
        async with self._call("end of block", [group.name], block=block):
            await stack.aclose()
        member.left = min(member.left, self.history.now())

    async def leave(self, name, *, reads_on, returns, timeout=None):
        """Leave with `Group.leave`, and read the last events; or else just end the block."""
        block = self.blocks.get(name)
        if block is None or block.member not in self.history.present():
            return
        block.member.leaving = self.history.now()
        if reads_on:
            with contextlib.suppress(TimeoutError):
                async with self._call("leave", [name], timeout, block=block):
                    await block.group.leave()
        if not reads_on or self.process.reads_one_stream:  # in which the end of a group does not show
            block.scope.reschedule(0)
        async with self._call("last read", [name], block=block):
            while block.member.ended == NEVER:
                await asyncio.sleep(POLL_SECONDS)
        if returns:
            self.begin(Life.join, name)

    async def call_wrongly(self, name):
        with contextlib.suppress(vsync.Refused):
            await WRONG_CALLS[name](self.node)
            raise AssertionError(f"a call with {name} is not refused")

    async def lookup(self, name):
        async with self._call("lookup", [name]) as call:
            members = await self.node.lookup(name)
        if any(member.process is self.process for member in self.history.witnesses(call)):
            assert self.process.address in members or not members, f"{call} lacks its caller: {members}"

    async def configure(self, name, key, value, timeout):
        if block := self.blocks.get(name):
            async with self._call("configure", [name], timeout, block=block, by=block.member, key=key, value=value):
                await block.group.configure(key, value)

    async def add(self, name, other: Process | None, timeout):
        if other and (block := self.blocks.get(name)):
            async with self._call("add", [name], timeout, block=block, by=block.member, other=other):
                await block.group.add(other.address)

    async def kill(self, name, credentials, timeout):
        """Kill a group with credentials, or else as its member."""
        if credentials:
            async with self._call("kill", [name], timeout, credentials=credentials):
                await self.node.kill(name, credentials=credentials)
        elif block := self.blocks.get(name):
            async with self._call("kill", [name], timeout, block=block, by=block.member):
                await block.group.kill()

    async def monitor(self, name, closing: asyncio.Event):
        async def read():
            async for event in events:
                monitor.events.append(event)
            monitor.is_exhausted = True

        async with asyncio.TaskGroup() as tasks, contextlib.AsyncExitStack() as stack:
            with contextlib.suppress(vsync.Refused):
                async with self._call("monitor", [name] if name else []) as call:
                    events = await stack.enter_async_context(self.node.monitor(name))
                self.history.monitors.append(monitor := Monitor(call))
                tasks.create_task(read())
                await closing.wait()
                monitor.is_closed = True

    async def exit(self, *, abort):
        self.is_aborted |= abort
        self._requests.put_nowait(None)
        if abort:
            self.node.abort()

    # -- Reading --------------------------------------------------------------------------------

    async def stop_reading(self, seconds):
        """Cancel the reads that are waiting, and begin no others for a while."""
        self.pauses += 1
        for read in self._reads:
            if not read.expired():
                read.reschedule(0)
        await asyncio.sleep(seconds)
        self.pauses -= 1

    async def _read(self, place, next_event):
        if "reads slowly" in self.design.habits:
            await asyncio.sleep(POLL_SECONDS)
        while True:
            while self.pauses or place in self.ignored:
                await asyncio.sleep(POLL_SECONDS)
            with contextlib.suppress(TimeoutError, StateError):
                async with asyncio.timeout(None) as read:
                    self._reads.append(read)
                    try:
                        return await next_event()
                    finally:
                        self._reads.remove(read)
                        self.history.now()  # the system is not at rest

    async def _read_node(self):
        events = self.node.events(Body)
        while True:
            if self.process.reads_one_stream:
                group, event = await self._read(INBOX, lambda: anext(events))
            else:
                group, event = None, await self._read(INBOX, lambda: self.node.receive(Body))
            if group:
                self._note(self._blocks_by_group[group], event)
            else:
                self._note_message(event, INBOX)

    async def _watch_majority(self):
        async with self.node.monitor_majority() as events:
            async for event in events:
                self.process.majority.append(event.present)

    def _note(self, block, event):
        member, group, replica = block.member, block.group, block.replica
        if isinstance(event, vsync.View):
            member.periods.append(Period(event, replica and replica.counts.copy(), dict(group.configuration)))
            self._by_habit("greets views", Life.chat, group.name)
        assert member.periods, f"the first event of {member} is no view"
        period = member.periods[-1]
        if isinstance(event, vsync.Configured):
            period.events.append(event)
        elif not isinstance(event, vsync.View):
            period.events.append(multicast := self._note_message(event, member))
            if replica:
                replica.counts[multicast.number] += 1
        changes = {each.key: each.value for each in member.events if isinstance(each, vsync.Configured)}
        assert group.view == period.view, f"Group.view of {member} is not the last view that it has read"
        assert group.configuration == member.periods[0].configuration | changes, (
            f"Group.configuration of {member} is {dict(group.configuration)}, after it has read {changes}"
        )

    def _note_message(self, event, place):
        if isinstance(event, vsync.Unreadable):
            multicast = self.history.multicasts[int(re.search(r"\d+", event.reason)[0])]
        else:
            multicast = self.history.multicasts[event.body.number]
            assert msgspec.structs.astuple(event.body) == multicast.body, f"the body of {multicast.call} has changed"
        assert event.sender == multicast.call.process.address, f"{multicast.call} seems to come from {event.sender}"
        self.process.read.append((multicast, place))
        self.process.past |= multicast.causes
        if self.process.read.count((multicast, place)) == multicast.times:
            self.process.past.add(multicast)
            if multicast.is_question and event.sender != self.process.address:
                multicast.is_question = False
                self._by_habit("answers messages", Life.chat, self.design.groups[-1])
        return multicast
