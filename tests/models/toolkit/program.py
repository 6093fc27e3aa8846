"""The application under the model's control: a member of one service, or of none, and a client of the others."""

from __future__ import annotations

import asyncio
import contextlib

from attrs import frozen

import vsync
from vsync import tools

from .history import NEVER, SESSION_SECONDS, Call, Span

SECRET = "secret"  # the credentials of each service


@frozen(kw_only=True)
class Design:
    """How the programs of a run are written."""

    services: str  # a letter each
    logs: bool
    sessions: bool  # all calls are in one, and members rejoin
    daemons: bool
    looks: bool  # all members read their replica whenever a call returns
    variant: int  # for the choices that concern one tool


class Program:
    """A program at a node. It starts again whenever it ends, unless it is held back."""

    def __init__(self, system, node, serves=None):
        self.system, self.node, self.serves = system, node, serves
        self.life: Life | None = None  # the latest
        self.may_start = asyncio.Event()
        self.may_start.set()
        self.succeeds: Life | None = None  # whom its next life replaces
        self.load_seconds = 0  # how long it takes to load a state, as a successor
        self.entrance = None  # how it enters the blocks of locks and elections; see `Tool.entered`

    @property
    def is_running(self):
        return self.life is not None and self.life.is_running

    async def run(self, parent):
        while True:
            with contextlib.suppress(vsync.Excluded):
                async with parent.spawn() as node:
                    await self._run_until_failure(node)

    async def _run_until_failure(self, node):
        """After a stop, the same process joins again, so it must have forgotten its last membership."""
        while True:
            await self.may_start.wait()
            await node.acknowledge_exclusion()
            self.life, self.succeeds = Life(self, node, self.succeeds), None
            await self.life.run()
            if self.life.error or self.life.killed < NEVER:
                return


class SlowState:
    """The application's own state only says who has created it. A successor may take long to load it."""

    def __init__(self, life):
        self.life = life
        self.creator = repr(life).encode()

    def save(self):
        return self.creator

    def load(self, data):
        self.creator, life = data, self.life
        if life.predecessor and life.began == NEVER and life.program.load_seconds:
            life.loading = life.history.now()
            return asyncio.sleep(life.program.load_seconds)
        return None


class Life:
    """One run of a program, with one `Service` and one `Session` at most."""

    def __init__(self, program, node, predecessor):
        self.program, self.node, self.predecessor, self.serves = program, node, predecessor, program.serves
        self.system, self.history, design = program.system, program.system.history, program.system.design
        self.created = self.history.now()
        self.loading = self.began = self.stopped = self.killed = self.ended = self.left = NEVER
        self.is_terminated = False
        self.error = self.session = self.service = None
        self.tasks: dict[Call, asyncio.Task] = {}
        self.outlasting: set[Call] = set()  # those that go on while it leaves
        self.meets_rejections = False
        self.has_rejected = asyncio.Event()
        self._shared = {}
        self._stopping = asyncio.Event()
        self._requests = asyncio.Queue()
        self._scope = asyncio.timeout(None)
        self.history.lives.append(self)

        self.clients = {name: tools.Client(node, name, wait=True) for name in design.services}
        if self.serves:
            self.state = SlowState(self)
            options = {"state": self.state, "credentials": SECRET, "rejoin": design.sessions}
            self.service = tools.Service(node, self.serves, in_memory=True, **options)
            self.clients[self.serves] = self.service
            self.migration = tools.Migration(self.service)
        self.handles = {tool: tool.attach(self, self.clients[tool.service]) for tool in self.system.tools.values()}
        if self.serves and design.logs:
            tools.Recovery(self.service, log_bytes=2**20 if design.variant % 2 else 200)
        if design.sessions:
            self.session = tools.Session(node, timeout=SESSION_SECONDS, expire_if_frozen=design.daemons)

    def __repr__(self):
        earlier = [life for life in self.history.lives if life.program is self.program].index(self)
        return f"{'member' if self.serves else 'client'} {self.system.programs.index(self.program)}" + "'" * earlier

    def shared(self, kind, client, **options):
        """Return the tool of a kind that a service has only once."""
        if (kind, client) not in self._shared:
            self._shared[kind, client] = kind(client, **options)
        return self._shared[kind, client]

    async def prepare_to_answer(self):
        """After an update has raised, a member holds back its answers for a round trip. That may be now."""
        if self.meets_rejections:
            self.has_rejected.clear()
            self.system.programs[4].life.begin(self.system.tools[f"members of {self.serves}"], "be_rejected")
            with contextlib.suppress(TimeoutError):  # the client may be down, or be refused
                async with asyncio.timeout(0.05):
                    await self.has_rejected.wait()

    # -- What has happened to it ----------------------------------------------------------------

    @property
    def is_running(self):
        return self.began < NEVER and self.ended == self.killed == NEVER

    @property
    def died(self):
        """When it was killed without a chance to give anything back."""
        return NEVER if self.is_terminated else self.killed

    def isolations(self, span):
        return [fault for fault in self.history.faults_in(span) if self.program.node in fault.isolated]

    def is_hit(self, span):
        """Whether the others may have taken it for dead."""
        return self.killed < span.ended or bool(self.isolations(span))

    def is_gone(self, span):
        """Whether it has ended by the end of a span of time, or may have been taken for dead."""
        return self.ended < span.ended or self.is_hit(span)

    def is_frozen(self, span):
        return any(fault.is_freeze for fault in self.isolations(span))

    def may_lose_session(self, span):
        if any(fault.is_loss and fault.began < span.ended for fault in self.history.faults):
            return True
        long_ago = span.ended - SESSION_SECONDS / 2  # the holder counts from its last renewal, which was earlier
        return self.killed < span.ended or any(each.is_long and each.began < long_ago for each in self.isolations(span))

    # -- Its membership and its session ---------------------------------------------------------

    async def run(self):
        try:
            async with self._scope, self._membership(), self.session or contextlib.nullcontext():
                await self._serve()
        except (vsync.VsyncError, TimeoutError) as error:
            self.error = None if self._scope.expired() else error
        else:
            await asyncio.sleep(0.1 * bool(self.outlasting))
        finally:
            await self._cancel_calls()
            self.left = self.history.now()
        assert not self.error or self._may_fail(), f"{self} is healthy, but ends with {self.error!r}"

    def _may_fail(self):
        end = Span(began=min(self.ended, self.left), ended=self.left)
        if self.began == NEVER and self.predecessor and self.predecessor.is_hit(end):
            return isinstance(self.error, tools.CallFailed)
        if self.killed == NEVER and not isinstance(self.error, vsync.Excluded):
            return False
        return self.may_lose_session(end) if self.session and self.began < NEVER else self.is_hit(end)

    def _membership(self):
        if self.predecessor:
            return self.migration.replacing(self.predecessor.service.me)
        return self.service or contextlib.nullcontext()

    async def _serve(self):
        self.began = self.history.now()
        starter = asyncio.create_task(self._start_calls())
        try:
            for tool in self.handles:
                tool.greet(self)
            await (self.service.serve() if self.service else self._stopping.wait())
        finally:
            self.ended = self.history.now()
            starter.cancel()
            # Otherwise the session closes under its calls.
            if self.service or self.is_terminated or self.system.design.variant % 2:
                await self._cancel_calls(but=self.outlasting)

    async def _cancel_calls(self, but=()):
        tasks = [task for call, task in self.tasks.items() if call not in but]
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks)

    def stop(self):
        self.stopped = self.history.now()
        if self.service:
            self.service.stop()
        self._stopping.set()

    def cancel(self):
        if self.left == NEVER and not self._scope.expired():
            self._scope.reschedule(0)

    def terminate(self):
        """As at SIGTERM, its work is cancelled, and its process then closes. It may lose what a dead one would."""
        self.killed, self.is_terminated = self.history.now(), True
        self.cancel()

    def abort(self):
        """The process dies, and its node lives on. If this life is over, the process may have begun its next."""
        latest = self.program.life if self.program.life.node is self.node else self
        self.killed = latest.killed = self.history.now()
        self.node.abort()
        latest.cancel()

    # -- Its calls ------------------------------------------------------------------------------

    def begin(self, tool, name, /, **arguments):
        """Have a rule of a tool run in a task of this program, unless that is down."""
        if self.is_running:
            self._requests.put_nowait((tool, name, arguments))

    async def _start_calls(self):
        while True:
            tool, name, arguments = await self._requests.get()
            rule, timeout = getattr(tool, name), arguments.pop("timeout", None)
            arguments = {name: values[0] for name, values in rule.choices.items()} | arguments
            number, now = len(self.history.calls), self.history.now()
            call = Call(began=now, id=number, life=self, tool=tool.name, name=name, kind=rule.kind, arguments=arguments)
            self.history.calls.append(call)
            self.tasks[call] = asyncio.create_task(self._call(tool, call, timeout))
            self.tasks[call].add_done_callback(lambda task, tool=tool, call=call: self._note_end(tool, call, task))

    async def _call(self, tool, call, timeout):
        async with asyncio.timeout(timeout):
            call.result = await getattr(tool, call.name)(call, self.handles[tool], **call.arguments)

    def _note_end(self, tool, call, task):
        call.ended = self.history.now()
        call.error = asyncio.CancelledError() if task.cancelled() else task.exception()
        del self.tasks[call]
        tool.follow(call)
