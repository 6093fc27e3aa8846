"""``Service``: a member of a service in a blocking program.

The member is a vsync process of its own, which runs in the thread of the blocking node.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from functools import partial
from typing import Any, Self

from vsync import node as asynchronous
from vsync import tools
from vsync.blocking.calls import Client, Guard, Handle
from vsync.blocking.node import Node
from vsync.blocking.node_thread import awaited
from vsync.blocking.threads import Flag, Outcome, this_process, wait_for_any
from vsync.errors import Refused
from vsync.node.client.user_code import synchronous
from vsync.node.host.tasks import start_task
from vsync.node.running import served
from vsync.node.values.events import Excluded, T
from vsync.tools.members.interface import ENDING
from vsync.tools.members.interface.life import Life
from vsync.tools.members.sessions import NodeSessions
from vsync.tools.rpc.background import in_background
from vsync.tools.rpc.enclosing import until_lost
from vsync.tools.rpc.entries import SECONDS

Create = Callable[[asynchronous.Node], tools.Service]
Setup = Callable[[tools.Service], object]


class _StoppedEarly(Excluded):
    """``stop`` has ended the wait for the first join."""


class Service(Client):
    """A member of a service, like ``vsync.tools.Service``. It keeps a replica of each blocking tool on it.

    Create the tools first. ``with service`` then joins, and serves in the background until the block ends. If excluded,
    it joins again by itself, and the calls of its tools wait meanwhile. In a forked child, it is only a client.

    A forked child needs a daemon. Blocking and asyncio members may share one service.

    Args:
        node: A blocking node.
        name: The name of the service.
        credentials: What the group asks of joiners.
        timeout: How many seconds the first join may take; by default there is no limit.
        in_memory: Accept that the data is lost when all members stop. Without ``Recovery``, a service with data needs
            this if its node or daemon has a data directory.

    Raises:
        TimeoutError: The join has taken longer than ``timeout``, or leaving longer than that of the node.
        Excluded: From entering the block: ``stop`` was called first.
        Refused: From entering the block: a tool was added twice, one that the members have is missing, or the service
            needs ``Recovery`` or ``in_memory``.
        Exception: From the end of the block: the error that has ended the member early, such as ``StorageError``.
    """

    def __init__(
        self, node: Node, name: str, *, credentials: str = "", timeout: float | None = None, in_memory: bool = False
    ) -> None:
        super().__init__(node, name)
        self._create = partial(tools.Service, name=name, credentials=credentials, in_memory=in_memory)
        self._timeout = timeout
        self._setups: list[Setup] = []
        self._member: _Member | None = None
        self._block = contextlib.ExitStack()
        self._is_over, self._stopped = Flag(), Outcome[None]()

    def add(self, setup: Callable[[tools.Service], T]) -> Callable[[tools.Service], T]:
        """Add any entries or tools, as in ``service.add(tools.Recovery)``.

        The code that you add must not call ``sys.exit``, since it runs in the node's thread.

        Args:
            setup: A plain function, which gets the ``vsync.tools.Service`` before each join. It and what it registers
                run in the node's thread, and must not block.

        Returns:
            The function unchanged, so that this can be a decorator.

        Raises:
            Refused: The service has joined, or the function is ``async``.
        """
        if self._member:
            raise Refused(f"this service has joined {self._name!r}: add its tools before `with service`")
        self._setups.append(synchronous(setup, may_start_work=True))
        return setup

    def __enter__(self) -> Self:
        if self._member:
            raise Refused(f"this service has joined {self._name!r} already: make another one for a second member")
        self._member = member = _Member(self._name, self._create, self._setups, self._stopped)
        holding = self._node._holding(member.running, self._timeout, self._stopped)
        try:
            _, self._is_over = self._block.enter_context(holding)
        except BaseException as error:
            self._member, self._stopped = None, Outcome()
            if isinstance(error, TimeoutError):
                raise TimeoutError(f"cannot join {self._name!r} within {self._timeout} s: see `vsync status`") from None
            raise
        return self

    def __exit__(self, *error: Any) -> None:
        member = self._member
        if not member or member.is_inherited:
            return
        self._is_over.set()
        try:
            if member.drained.is_done and isinstance(error[1], Exception | None):
                member.block_ended.set(None)
                wait_for_any([member.finished], None)  # this may take longer than the node's timeout
        finally:
            self._member, self._stopped = None, Outcome()  # only now, since the threads of its tasks use its tools
            self._block.__exit__(*error)

    def serve(self) -> None:
        """Wait until ``stop`` is called and the running tasks have ended, or until an error ends the member.

        Outside a ``with`` block, it joins and leaves, too. It gives up on a task after 60 seconds, with a warning.

        Raises:
            Excluded: This is a forked child of the member, which would wait without serving.
        """
        with contextlib.suppress(_StoppedEarly), contextlib.nullcontext() if self._member else self:
            member = self._member
            if member and member.is_inherited:
                raise Excluded(f"a forked child is no member of {self._name!r}: fork before `with service`")
            if member:  # else another thread has ended the block
                member.threads.append(threading.current_thread())
                wait_for_any([member.drained, self._is_over.outcome], None)

    def stop(self) -> None:
        """Let ``serve`` return, also while it waits to join. Any thread or signal handler may call this.

        To drain the member at SIGTERM, write ``signal.signal(signal.SIGTERM, lambda *_: service.stop())``.
        """
        self._stopped.fail(_StoppedEarly(f"stop() was called before the join of {self._name!r}"))

    def _run(self, work: Callable[[tools.Client], Awaitable[T]]) -> T:
        """Run ``work`` with an asyncio client of the service, and wait for the result.

        Inside ``with service``, the member's own process makes the call, so that the service recognizes it as a
        member's call.
        """
        member = self._member
        if not member or member.is_inherited:
            return super()._run(work)

        async def run(node: asynchronous.Node) -> T:
            async with until_lost(node) if member.is_joining else contextlib.nullcontext():
                await member._is_decided.wait()
            if member._ended:  # the other members may still answer
                return await work(self._client_at(node))
            async with member.calling():
                return await work(member.service)

        return self._node.run(run)

    def _handle(self, make: Callable[[tools.Client], T]) -> Handle[T]:
        index, as_client = len(self._setups), super()._handle(make)
        self.add(make)

        async def at(node: asynchronous.Node) -> tuple[T, Guard]:
            if not (member := self._member):
                raise Refused(f"this service is not a member of {self._name!r}: make this call inside `with service`")
            if member.is_inherited:
                return await as_client(node)
            async with until_lost(node) if member.is_joining else contextlib.nullcontext():
                return (await member.joined())[index], member.guard

        return at


class _Member:
    """The member that runs during one ``with`` block of a blocking ``Service``. It joins again after each exclusion."""

    service: tools.Service  # the asyncio service of the latest join

    def __init__(self, name: str, create: Create, setups: Sequence[Setup], stopped: Outcome[None]) -> None:
        self.drained = Outcome[None]()  # set when the member has been stopped, and has finished its work
        self.block_ended = Outcome[None]()  # set when the ``with`` block ends after ``drained``
        self.finished = Outcome[None]()  # set when the member has also finished the work begun since ``drained``
        self.threads = [threading.current_thread()]  # the thread that entered the block, and those in ``serve``
        self._task: asyncio.Task[None] | None = None  # runs the member's vsync process
        self._is_leaving = False
        self._has_left = asyncio.Event()
        self._calls: set[asyncio.Future[None]] = set()
        self._stopped = stopped
        self._life: Life | None = None  # drains the tasks of the latest membership
        self._name, self._create, self._setups = name, create, setups
        self._process = this_process()
        self._tools: list[Any] = []
        self._ended = ""
        # Set while the process is a member, and once the member has ended. Clear during a join.
        self._is_decided = asyncio.Event()

    @property
    def is_inherited(self) -> bool:
        """Whether this is a forked child's copy of a member that runs in the parent."""
        return self._process != this_process()

    @property
    def is_joining(self) -> bool:
        """Whether the member is still joining, or joining again, so that ``joined`` would wait."""
        return not self._is_decided.is_set()

    async def joined(self) -> list[Any]:
        """Wait until the member has joined, and return the result of each function passed to ``Service.add``.

        Raises ``Excluded`` if the member has ended.
        """
        await self._is_decided.wait()
        if self._ended:
            raise Excluded(f"this member of {self._name!r} has ended: {self._ended}")
        return self._tools

    @contextlib.asynccontextmanager
    async def guard(self) -> AsyncIterator[None]:
        """If a call of a tool fails because the member ends, raise ``Excluded`` with the reason for that."""
        try:
            yield
        except (Refused, tools.CallFailed):
            await self.joined()
            raise
        except Excluded as error:
            if self._ended and not isinstance(error, tools.LockLost):
                await self.joined()
            raise

    @contextlib.asynccontextmanager
    async def calling(self) -> AsyncIterator[None]:
        """Register a call that the member's process makes during this block.

        If the member leaves meanwhile, its process keeps running until the call has ended, because other members may
        still answer.
        """
        ended: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._calls.add(ended)
        try:
            yield
        finally:
            self._calls.remove(ended)
            ended.set_result(None)

    @contextlib.asynccontextmanager
    async def running(self, node: asynchronous.Node) -> AsyncIterator[None]:
        """Join, and be a member for the duration of a block."""
        reason = "its block is over, or its node was closed"
        try:
            async with in_background(lambda: self._keep_serving(node), self._drain_when_stopped):
                await self.joined()
                yield
        except Exception as error:
            reason = f"{type(error).__name__}: {error}"
            raise
        finally:
            self._ended = reason
            self._is_decided.set()
            self.finished.set(None)

    async def _keep_serving(self, node: asynchronous.Node) -> None:
        self._task = task = start_task(served(self._run_process, node.spawn(), lambda: self._is_leaving))
        task.add_done_callback(lambda task: self._has_left.set())
        try:
            await asyncio.shield(task)
        finally:
            self._is_leaving = True
            task.cancel()
            await self._has_left.wait()

    async def _run_process(self, node: asynchronous.Node) -> None:
        try:
            await self._serve(node)
        finally:
            if self._is_leaving and self._calls:  # the other members may still answer them
                await NodeSessions.of(node).close()
                self._has_left.set()
                await asyncio.wait(self._calls)

    async def _drain_when_stopped(self) -> None:
        with contextlib.suppress(_StoppedEarly):
            await awaited(self._stopped)
        if self._life:
            self._life.stop()
            await self._life.drain()
        self.drained.set(None)
        await awaited(self.block_ended)
        if self._life:
            await self._life.finish(None)
        self.finished.set(None)

    async def _serve(self, node: asynchronous.Node) -> None:
        NodeSessions.of(node).restarts_put_keys = False
        service = self.service = self._create(node)
        self._tools = [setup(service) for setup in self._setups]
        self._life = service._member.life
        self._life.drain_seconds = SECONDS
        self._life.runner = lambda: next((each for each in self.threads if each.is_alive()), None)
        if self._stopped.is_done:
            service.stop()
            await self._life.drain()  # it has no work yet, but the end of the block waits only after a drain
        async with service:
            self._is_decided.set()
            try:
                await service._member.until(lambda: service._is_stopped, topic=ENDING)  # an entry may stop it, too
                self._stopped.fail(_StoppedEarly(f"stop() was called during the join of {self._name!r}"))
                await asyncio.Event().wait()
            finally:
                self._is_decided.clear()
