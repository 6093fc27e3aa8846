"""A real ``Recovery`` with a real log, whose node, group and disk are played by the test.

A cluster reaches a race, such as a new view while the watermark is raised, only by luck. Here the test holds one call,
lets the event happen, and releases the call. The member is at node "a"; the cluster also has "b" and "c".
"""

import asyncio
import contextlib
import inspect
import logging
from collections import defaultdict
from types import SimpleNamespace

from support.virtual_time import virtual_within
from vsync.node.client.conduct import Conduct
from vsync.node.client.state import paced
from vsync.node.durability.marks import Mark, position
from vsync.node.storage.disk_space import DiskSpace
from vsync.node.storage.headroom import Budget
from vsync.node.values.watermark_names import STARTS, VIEW
from vsync.tools.durability import health, lobby, log_space, recovery
from vsync.tools.logs import log
from vsync.tools.logs.log import Batch, LogFile
from vsync.tools.logs.log_copies import log_path, write_log
from vsync.tools.members.interface import MemberInterface
from vsync.tools.members.interface.level import LOWEST
from vsync.tools.members.rollout import RECOVERY
from vsync.tools.members.states import ToolStates
from vsync.tools.rpc.envelopes import LOGGED, WRITTEN
from vsync.tools.rpc.replies import Replies, Reply
from vsync.types import Address

A, B, C = map(Address.of_site, (1, 2, 3))
NODES = ("a", "b", "c")
GROUP = Mark(1, 4, 2, nodes=("b", "c"), starter="b", holders=NODES)
"""The mark of the running group. Its item "x" has had the updates 1 and 2, and its item "y" none."""
AMPLE = Budget(size=1 << 30, free=1 << 30)


def replies(bodies: dict, **others) -> Replies:
    """The answers of these members. ``others`` are further attributes, such as ``failed``."""
    made = Replies()
    made += [Reply(body, sender) for sender, body in bodies.items()]
    made.members = (*bodies, *others.get("failed", ()), *others.get("skipped", ()))
    vars(made).update(others)
    return made


def failing(error: Exception, times: int = 1, then=None):
    """An answer that raises an error so many times, and then is the one that is given."""
    errors = [error] * times

    def answer(*arguments):
        if errors:
            raise errors.pop()
        return then(*arguments) if then else None

    return answer


class Request(SimpleNamespace):
    """A request to an entry. ``answers`` has what a deferred one was finished with."""

    _answers_at_any_rank = False

    def __init__(self, body=None, sender: Address = B) -> None:
        super().__init__(body=body, sender=sender, is_answered=False, is_deferred=False, answers=[])

    def defer(self) -> None:
        self.is_deferred = True

    def _finish(self, answer) -> None:
        self.answers.append(answer)

    reply = _finish


class Item:
    """A replica whose data is the list of its changes."""

    has_checkpoint = False  # so that a stop leaves the log as the test has made it

    def __init__(self, world, name: str, is_snapshot: bool) -> None:
        self.world, self.name, self.is_snapshot = world, name, is_snapshot
        self.data, self.checks, self.copy, self.on_update = [], [], None, None

    async def checkpoint(self):
        async def chunks(taken):
            await self.world.call(f"chunks of {self.name}", self.world.is_paused)
            async for chunk in paced(taken):
                yield chunk

        return chunks([b"head", *self.data]), self.is_snapshot

    async def load_chunks(self, chunks, changes) -> None:
        await self.world.call("load")
        self.data = [chunk async for chunk in chunks][1:] + list(changes)


class Disk:
    """Does each piece of work after ``seconds``, and none while the test holds "disk"."""

    def __init__(self, world) -> None:
        self.world, self.seconds, self._turns, self._tasks = world, 0, defaultdict(asyncio.Lock), []

    def submit(self, owner, work, done) -> None:
        async def do() -> None:
            async with self._turns[owner]:
                await self.world.call("disk")
                await asyncio.sleep(seconds := self.seconds)
                work(seconds)

        self._tasks.append(asyncio.create_task(do()))

    def space(self) -> DiskSpace:
        return DiskSpace(AMPLE.size, AMPLE.free)

    def close_files_of_dead(self) -> None:
        pass

    def opened(self, close) -> None:
        pass

    def check_room(self, database, size: int) -> None:
        self.world.note("append")

    def committing(self, database, sql):
        self.world.note("transaction")
        return contextlib.nullcontext()


class World:
    """All that surrounds the member.

    Each call to the outside has a name. ``calls[name]`` lists its arguments so far, ``answers[name]`` is the function
    that answers it, and it does not return while the test holds it.
    """

    def __init__(self, directory, patch) -> None:
        self.calls, self.answers, self._held = defaultdict(list), {}, {}
        self.path, self.disk, self.task = log_path(directory, "s"), Disk(self), None
        self.group_mark, self.is_running, self.waiting = GROUP, True, {B: Mark(), C: Mark()}
        self.first_view, self.running_at, self.recovery = (B, C, A), [B], None
        self.watermarks = {VIEW + "s": position(GROUP), STARTS + "s": 1}
        self.budget, self.fits, self.is_paused, self.is_serving = AMPLE, True, False, False
        self.status, self.entries, self.shown, self.unanswered, self.replied = {}, {}, [], [], []
        self.items = {"x": Item(self, "x", is_snapshot=True), "y": Item(self, "y", is_snapshot=False)}
        self._woken, self._stopped, self._on_view = asyncio.Event(), asyncio.Event(), []
        self.answers[LOGGED] = lambda body: replies(dict.fromkeys(self.group.view.members, WRITTEN))
        self._make_node(directory)
        self._make_member()
        patch.setattr(asyncio.get_running_loop(), "disk", lambda: self.disk)
        patch.setattr(recovery, "checked_client", lambda service: None)
        patch.setattr(lobby, "Service", lambda node, name: _Lobby(self))
        patch.setattr(health, "Caller", SimpleNamespace(of=lambda process: self.member.caller))
        patch.setattr(log, "has_room_to_stage", lambda size, free, staged: self.note("stage") or self.fits)
        patch.setattr(log_space, "measure", lambda directory, own: self.note("measure", own[1]) or self.budget)

    # -- For tests --------------------------------------------------------------------------------

    def hold(self, name: str) -> None:
        self._held[name] = asyncio.Event()

    async def release(self, name: str) -> None:
        self._held.pop(name).set()
        await self.settle()

    async def settle(self, seconds: float = 0.01) -> None:
        await asyncio.sleep(seconds)

    def has_log(self, mark: Mark, *changes: bytes) -> None:
        """Let the member come with a log that has these changes of "x"."""
        write_log(self.path, Batch(mark, {"x": [b"head"], "y": [b"head"]}, [("x", change) for change in changes]))

    async def start(self, **options) -> None:
        """Enter the service, as far as that goes at once. The first call makes the ``recovery``."""

        async def serve() -> None:
            async with self.member.recovery.serving():
                self.is_serving = True
                await self._stopped.wait()

        self.recovery = self.recovery or recovery.Recovery(self.service, **options)
        self.is_serving = False
        self._stopped.clear()
        self.task = asyncio.create_task(serve())
        await self.settle()

    async def stop(self) -> None:
        self._stopped.set()
        await self.settle()

    def error(self) -> BaseException | None:
        """The error with which the block of the service has ended, if it has."""
        if not self.task.done():
            return None
        task, self.task = self.task, None
        return task.exception()

    def install(self, *members: Address) -> None:
        self.group.view = view = SimpleNamespace(number=self.group.view.number + 1, members=members)
        for callback in (*self.member.hooks.on_views, *self._on_view):
            callback(view)

    def relist(self, **status) -> None:
        self.status.update(status)
        for callback in self.member.process.on_list:
            callback()

    def update(self, change: bytes, item: str = "x", kind: str = "abcast", sender: Address = B) -> None:
        """Apply an update. It is in ``replied`` once its reply has gone."""
        assert self.items[item].on_update
        self.items[item].data.append(change)
        self.unanswered.append(change)
        self.items[item].on_update(item, [change], SimpleNamespace(kind=kind), sender)

    def log(self, path=None) -> Batch:
        if self.task and not self.task.done() and not path:
            return self.recovery._writer.checkpoints._file.read()
        with contextlib.closing(LogFile(path or self.path)) as file:
            return file.read()

    def logged(self, item: str = "x") -> list[bytes]:
        """The data that a restart from the log would give an item."""
        batch = self.log()
        return (batch.checkpoint or {}).get(item, [])[1:] + [change for name, change in batch.changes if name == item]

    def warnings(self, part: str = "") -> list[dict]:
        """The fields of the warnings whose events have this text."""
        return [fields for event, fields in self.calls["warning"] if part in event]

    def note(self, name: str, *arguments):
        self.calls[name].append(arguments)
        return self.answers[name](*arguments) if name in self.answers else None

    async def call(self, name: str, *arguments):
        self.calls[name].append(arguments)
        answer = self.answers[name](*arguments) if name in self.answers else None
        if name in self._held:
            await self._held[name].wait()
        return await answer if inspect.isawaitable(answer) else answer

    # -- For the member ---------------------------------------------------------------------------

    def _make_node(self, directory) -> None:
        async def lookup(name: str) -> list:
            return self.running_at if self.is_running else []

        async def process():
            return self.member.process

        @contextlib.asynccontextmanager
        async def join(name: str):
            self.note("show", name)
            self.shown.append(name)
            try:
                yield
            finally:
                self.shown.remove(name)

        self.node = SimpleNamespace(
            number=1,
            address="a",
            cluster=list(NODES),
            settings=SimpleNamespace(directory=directory, socket="", failure_seconds=1, disk_seconds_max=None),
            address_of=lambda member: NODES[member.site - 1],
            status=lambda: {"sites": dict(enumerate(NODES)), **self.status},
            lookup=lookup,
            _lookup=lookup,
            _conduct=Conduct(),
            _directory=directory,
            join=join,
            _running=process,
            _sending_process=process,
            _about=SimpleNamespace(status=self.status),
            _step_recorder=SimpleNamespace(record_step=lambda step: self.note("step", step)),
        )

    def noting(self, name: str):
        return lambda *arguments, **named: self.note(name, *arguments)

    def calling(self, name: str):
        return lambda *arguments, **named: self.call(name, *arguments)

    def _make_member(self) -> None:
        view = SimpleNamespace(number=GROUP.view, members=(B, C))
        self.group = SimpleNamespace(me=A, view=view, brought_state=False, flush=self.calling("flush"))
        self.service = SimpleNamespace(
            name="s",
            node=self.node,
            me=A,
            group=self.group,
            states={},
            credentials="",
            until=self._until,
            call=self.calling("call"),
            on_view=self._on_view.append,
            entry=lambda handler, name, **options: self.entries.update({name: handler}),
        )
        self.member = self.service._member = ScriptedMember(self)

    async def _until(self, is_so) -> None:
        while not is_so():
            await self._woken.wait()

    def _wake(self) -> None:
        self.note("wake")
        self._woken.set()
        self._woken = asyncio.Event()

    async def _raise_watermark(self, name: str, value: int, holders=(), named_nodes=()):
        if value:
            await self.call("raise", name, value)
            self.watermarks[name] = max(value, self.watermarks.get(name, 0))
        return SimpleNamespace(value=self.watermarks.get(name, 0), clock=1000)

    async def _between_events(self, name: str, take) -> None:
        await self.call("between events")
        self.is_paused = True
        try:
            await take(lambda: self.note("progress"))
        finally:
            self.is_paused = False

    @contextlib.asynccontextmanager
    async def _serving(self, create: bool):
        await self.call("join", create)
        self.group.brought_state = create
        self.recovery._writer.mark = Mark()  # as the service does when it resets its states
        if create:
            self.install(A)
        else:
            self.items["x"].data = [b"1", b"2"]
            if self.member.is_logged:
                assert RECOVERY in self.service.states
                self.recovery._writer.mark = self.group_mark
            self.install(*self.first_view)
        try:
            yield
        finally:
            self.note("leave")


class ScriptedMember(MemberInterface):
    """Passes what a tool asks of its member to a ``World``. Its hooks, its status and ``share`` are the real ones."""

    is_logged = True

    def __init__(self, world: World) -> None:
        super().__init__(world.service)
        noting, calling = world.noting, world.calling
        self._world, self.group, self.watch = world, world.group, None
        self.states = _ScriptedStates(self, world)
        self.dispatcher = SimpleNamespace(applied=0)
        self.level = SimpleNamespace(value=LOWEST, adopt=noting("level"))
        self.log = SimpleNamespace(
            warning=lambda event, **fields: world.note("warning", event, fields),
            info=noting("info"),
            write=lambda level, event, **fields: world.note(logging.getLevelName(level).lower(), event, fields),
        )
        self.waiters = SimpleNamespace(wake=world._wake)
        self.entries = SimpleNamespace(required={}, filters=[])
        self.doubts = SimpleNamespace(
            settled=calling("doubts"), settlement=lambda: calling("doubts"), post=noting("post"), was_recalled=False
        )
        self.replies = SimpleNamespace(
            take=self._take_replies, add=lambda each, _: world.unanswered.append(each), send=world.replied.extend
        )
        self.rollout = SimpleNamespace(guard=noting("guard"), pending=set(), starts={}, usable_entries=dict)
        self.rollout.first_values = SimpleNamespace()
        self.caller = SimpleNamespace(
            ask=self._ask,
            post=lambda watch, entry, body, *more, **named: world.note(entry, body),
            watches=SimpleNamespace(of=calling("watch")),
        )
        self.process = SimpleNamespace(
            system="system",
            address=A,
            on_list=[],
            has_majority=True,
            raise_watermark=world._raise_watermark,
            report_admission=lambda name, is_pending: world.note("admission is pending", is_pending),
            between_events=world._between_events,
            post=noting("post to"),
            raise_if_ended=noting("check process"),
            outbox=SimpleNamespace(send=noting("send")),
        )

    def add_entry(self, name, entry, requires) -> None:
        self._world.entries[name] = entry.handler

    def add_member_entry(self, name, routine, kind="abcast"):
        self._world.entries[name] = routine
        return self._world.noting(name)

    def serving(self, *, create=True):
        return self._world._serving(create)

    def exclude(self, reason) -> None:
        self._world.note("exclude", reason)

    def start_over(self) -> None:
        self._world.note("start over")

    async def until(self, condition, *, topic=None, queue=None) -> None:
        await self._world._until(condition)

    async def until_even_if_away(self, condition, *, topic=None) -> None:
        await self._world._until(condition)

    async def drained(self) -> None:
        await self._world.call("drained")

    async def caught_up(self) -> None:
        await self._world.call("caught up")

    def _take_replies(self) -> list:
        taken, self._world.unanswered = self._world.unanswered, []
        return taken

    async def _ask(self, watch, entry: str, body, kind: str, wants, returns=None, among=None):
        self._world.among, self._world.wants = among, wants
        answer = await self._world.call(entry, body)
        return Replies() if answer is None else answer


class _ScriptedStates(ToolStates):
    """Its replicas are the items of the world."""

    replicas = replicas_in_use = transferable = None  # so that they can be assigned

    def __init__(self, member: ScriptedMember, world: World) -> None:
        super().__init__(member)
        self.replicas = self.replicas_in_use = world.items
        self.transferable = SimpleNamespace(save_whole=world.calling("save"), load_whole=world.calling("reset"))
        self.begin_era = world.noting("begin era")


class _Lobby(contextlib.AbstractAsyncContextManager):
    """The group in which the member waits with those in ``World.waiting``."""

    def __init__(self, world: World) -> None:
        self._world, self._member, self._entries = world, world.member, {}
        world.note("lobby")

    async def __aexit__(self, *error) -> None:
        pass

    @property
    def members(self) -> list[Address]:
        return [A, *self._world.waiting]

    def entry(self, handler, name: str) -> None:
        self._entries[name] = handler

    async def ask(self, name: str, returns) -> Replies:
        assert name in self._entries, "the member does not answer"
        own = self._entries[name](None)
        return self._world.note(name, own) or replies({A: own, **self._world.waiting})


@contextlib.asynccontextmanager
async def _world(directory, patch):
    world = World(directory, patch)
    try:
        yield world
        if world.task and (error := world.error()):
            raise error
    finally:
        for event in world._held.values():
            event.set()
        if world.task:
            world.task.cancel()
            await asyncio.wait([world.task], timeout=20)


scripted = virtual_within(_world)
"""Gives an async test a ``World``."""
