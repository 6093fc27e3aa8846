"""Remote execution: a node starts programs for others, but only those that it has registered. It also restarts them.

Paper: Birman and Joseph 1987, sections 3.8 and 4.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import signal
import traceback
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import partial
from types import EllipsisType
from typing import Final, Self

from attrs import Factory, define

from vsync.node import Node, Refused
from vsync.node.client.user_code import stray_cancellation_as_error
from vsync.node.host.tasks import start_task
from vsync.node.values.events import T
from vsync.tools.coordination import commands
from vsync.tools.members.service import Service
from vsync.tools.rpc.background import Work
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.client import Client
from vsync.tools.rpc.destinations import Destinations
from vsync.tools.rpc.enclosing import inside, until_next_loss
from vsync.tools.rpc.entries import SECONDS
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.lost_errors import REPORTING_ASSERTIONS
from vsync.tools.rpc.refusal_codes import Code, refused
from vsync.tools.rpc.replies import EntryFailed, codes_of
from vsync.tools.rpc.request import Request
from vsync.types import Address

NAME: Final = OWN + "launchers"
BACKOFF_SECONDS: Final = (0.1, 10)
"""The shortest and the longest pause before a restart. The pause doubles while a program keeps failing quickly."""
ENDED_MAX: Final = 1000
"""How many exit statuses a launcher remembers."""
STOPPING_LOAD: Final = 1 << 30
"""What a stopping launcher adds to its load, so that callers try it last."""


@define
class _Run:
    """The state of one run of a launched program. To stop the program, make the timeout ``scope`` expire."""

    is_detached: bool = False  # whether ``launch`` has started it, so that nobody learns how it ends
    scope: asyncio.Timeout | None = None
    child: asyncio.subprocess.Process | None = None
    status: int = 1
    ended: asyncio.Event = Factory(asyncio.Event)


class _Exited(Exception):
    """Raised in place of ``SystemExit`` when a launched function exits with a ``status`` other than 0."""

    def __init__(self, status: int) -> None:
        super().__init__(f"the program has exited with the status {status}")
        self.status = status


async def _without_exit(program: Work) -> None:
    """Run ``program``, and turn its ``sys.exit`` into a normal return, or into ``_Exited`` if the status is not 0.

    ``SystemExit`` would otherwise end the event loop, and with it the launcher and all other programs.
    """
    try:
        await program()
    except SystemExit as error:
        if error.code:
            raise _Exited(error.code if isinstance(error.code, int) else 1) from error


class Launcher(Service):
    """A supervisor that starts registered programs at its node for ``launch``, and restarts some when they fail.

    Use it as any ``Service``. Its programs end with its block; commands survive a launcher that is killed. After
    ``stop``, it leaves new programs to the other launchers, and ``serve`` waits for the launched ones. It
    still starts one for its own process if no other launcher can; the end of its block waits for those.

    Each command leads a session of the operating system. Stopping a running command stops all of that session on Linux,
    the command's process group on other Unix systems, and only the command itself on Windows.

    Since it has its own session, a command can print, but cannot prompt for a password, and is not ended when you close
    the terminal. A child that has left the session, as with ``setsid``, keeps running. So does one that outlives a
    command that has ended by itself.

    Args:
        node: An open node.
        programs: The programs by name. Each is an ``async`` function, which gets a process of its own at this site, or
            the words of a command. Commands do not run in a simulation. A caller may pass arguments only to a function
            that has further parameters, or to a command that has ``...`` in their place.
        always: The programs that start with the launcher, and are restarted with backoff whenever they fail.
        limit: The most programs that run for ``launch`` at a time.
        drain_seconds: How long it waits in all for the launched programs after ``stop``. With None it waits without
            limit, which suits jobs, but not a server that never ends.

    Attributes:
        processes: The ``Node`` of each function that is running.

    Raises:
        Refused: ``always`` names a program that is not registered, or ``drain_seconds`` is not a positive number.
    """

    def __init__(
        self,
        node: Node,
        programs: Mapping[str, Callable[..., Awaitable[object]] | Sequence[str | EllipsisType]],
        *,
        always: Iterable[str] = (),
        limit: int = 64,
        drain_seconds: float | None = SECONDS,
    ) -> None:
        if drain_seconds is not None and not (isinstance(drain_seconds, int | float) and drain_seconds > 0):
            raise Refused(f"drain_seconds is {drain_seconds!r}: pass a positive number, or None for no limit")
        super().__init__(node, NAME)
        self.programs = dict(programs)
        self.processes: list[Node] = []
        self._limit = limit
        self._launched = 0  # how many programs are running for ``launch``
        self._member.entries.cancel_seconds += commands.TERMINATE_SECONDS
        self._member.hooks.background += [partial(self._supervise, self._known(name)) for name in always]
        self.entry(self._load, name="load")
        self._runs: dict[str, _Run] = {}  # by the id of the request
        self.entry(self._start, name="start", seconds=None)
        self.entry(self._start_with_arguments, name="run", seconds=None)
        self.entry(self._wait, name="wait", seconds=None)
        self._member.life.drain_seconds = drain_seconds
        self._member.life.remedy = "pass the Launcher a larger drain_seconds, or None for no limit"
        self._member.entries.always_served |= {"start", "run", "wait"}  # ``_launch`` refuses, and says why

    async def __aenter__(self) -> Self:
        # A ``Service`` skips this call in vsync's own groups, such as an election's.
        self.node._conduct.note_belonging()
        return await super().__aenter__()

    def _known(self, name: str) -> str:
        if name not in self.programs:
            raise Refused(f"the program {name!r} is not registered. The programs are: {', '.join(self.programs)}")
        return name

    def _load(self, request: Request[str]) -> int | None:
        load = self._launched + (STOPPING_LOAD if self._is_stopped else 0)
        return load if request.body in self.programs else None

    async def _start(self, request: Request[tuple[Address, str]]) -> None:
        launcher, name = request.body
        if launcher == self.me:
            await self._launch(name, [], request, lambda: request._finish(self.node.address))

    async def _start_with_arguments(self, request: Request[tuple[str, list[str]]]) -> None:
        if not request._is_single:
            raise Refused("this request must go to one launcher: use start_program()")
        await self._launch(*request.body, request, lambda: request._finish(request.id))

    async def _launch(self, name: str, arguments: list[str], request: Request, on_start: Callable[[], None]) -> None:
        if self._is_stopped and not (request.sender == self.me and self._member.life.accepts(request)):
            raise refused(Code.LAUNCHER_STOPPING, ": start the program at another node")
        if self._launched >= self._limit:
            raise refused(Code.LAUNCHER_FULL, f" of {self._limit} programs")
        self._launched += 1
        self._runs[request.id] = run = _Run(is_detached=request.entry == "start")
        try:
            async with asyncio.timeout(None) as run.scope:
                await self._run(self._known(name), arguments, run, on_start)
            run.status = 0
        except _Exited as exited:
            run.status = exited.status
        except TimeoutError:
            if not (run.scope and run.scope.expired()):
                raise
            run.status = -signal.SIGTERM
        finally:
            self._launched -= 1
            if run.child and run.child.returncode is not None:
                run.status = run.child.returncode
            run.ended.set()
            self._runs[request.id] = self._runs.pop(request.id)  # the last to end is the last to be forgotten
            if len(self._runs) > ENDED_MAX + self._launched:
                del self._runs[next(id for id, each in self._runs.items() if each.ended.is_set())]

    async def _wait(self, request: Request[tuple[str, bool]]) -> int:
        id, stops = request.body
        if not (run := self._runs.get(id)):
            raise Refused(f"the launcher has forgotten this program: it remembers the last {ENDED_MAX} that have ended")
        if stops and run.scope and not run.ended.is_set() and run.scope.when() is None:
            run.scope.reschedule(0)
        await run.ended.wait()
        return run.status

    async def _supervise(self, name: str) -> None:
        time, backoff = asyncio.get_running_loop().time, 0.0
        while True:
            started = time()
            try:
                return await self._run(name, [], _Run(), lambda: None)
            except Exception:
                self._member.log.warning("a program failed", program=name, traceback=traceback.format_exc())
            if self._member.life.is_cut_off():
                return
            backoff = BACKOFF_SECONDS[0] if time() - started > BACKOFF_SECONDS[1] else 2 * backoff or BACKOFF_SECONDS[0]
            await asyncio.sleep(min(backoff, BACKOFF_SECONDS[1]))

    async def _run(self, name: str, arguments: list[str], run: _Run, on_start: Callable[[], None]) -> None:
        """Start a program, and wait for its end."""
        program = self.programs[name]
        if not _takes(program, arguments):
            raise Refused(f"the program {name!r} does not take {len(arguments)} arguments")
        async with contextlib.AsyncExitStack() as running:
            if callable(program):
                self.processes.append(node := await running.enter_async_context(self.node.spawn()))
                running.callback(self.processes.remove, node)
                work: Work = partial(_without_exit, partial(program, node, *arguments))
            else:
                words = [word for each in program for word in (arguments if each is ... else [each])]
                run.child = child = await commands.start(words)
                running.push_async_callback(commands.stop, child)
                work = partial(commands.wait_for, child)
            on_start()
            with stray_cancellation_as_error(), REPORTING_ASSERTIONS if run.is_detached else contextlib.nullcontext():
                await work()


async def launch(node: Node, program: str, *, at: str = "") -> str:
    """Start a registered program at a ``Launcher``, at most once.

    Args:
        node: An open node.
        program: The name of the program.
        at: The address of the node; by default, the one whose launcher runs the fewest programs.

    Returns:
        The address of the node at which it started.

    Raises:
        Refused: The program is not registered there.
        CallFailed: No launcher runs, all are full or stopping, the chosen one failed, or the program could not start.
    """

    async def start(member: Address) -> str:
        return await Client(node, NAME).call("start", (member, program), returns=str)

    return await _at_least_loaded(node, program, at, start)


class Launched:
    """A program that ``start_program`` has started. Its calls raise ``CallFailed`` if its launcher has failed.

    Attributes:
        at: The address of the node at which it runs.
    """

    def __init__(self, launcher: Client, at: str, id: str) -> None:
        self.at = at
        self._launcher, self._id = launcher, id
        self._waiting: asyncio.Task[int] | None = None

    async def wait(self) -> int:
        """Wait until the program has ended.

        Returns:
            The exit status of a command, or minus the number of the signal that ended it. For a function, 0 if it
                returned, 1 if it raised, the status that it passed to ``sys.exit``, and -15 if it was stopped.
        """
        # The launcher keeps a task for each request, so all waits share one: a caller may poll with a timeout.
        if not self._waiting or self._waiting.done():
            with inside(()):  # the next wait may be in another session
                self._waiting = start_task(self._launcher.call("wait", (self._id, False), returns=int))
            # Retrieve any exception, since all waiting callers may have given up.
            self._waiting.add_done_callback(lambda task: task.cancelled() or task.exception())
        waiting = self._waiting
        async with until_next_loss(self._launcher.node):
            await asyncio.wait([waiting])
        return waiting.result()

    async def stop(self) -> int:
        """End the program, and wait for that. A function is cancelled; a command gets SIGTERM, and SIGKILL after 5 s.

        The signals also go to the processes that it has started, within the limits that ``Launcher`` states.

        Returns:
            Its exit status, as for ``wait``.
        """
        return await self._launcher.call("wait", (self._id, True), returns=int)


async def start_program(node: Node, program: str, *arguments: str, at: str = "") -> Launched:
    """Start a registered program with arguments at a ``Launcher``, and return a handle to stop it or wait for it.

    Args:
        node: An open node.
        program: The name of the program.
        *arguments: Its arguments. No shell sees them, but a command may take one for an option.
        at: The address of the node; by default, the one whose launcher runs the fewest programs.

    Returns:
        The handle.

    Raises:
        Refused: The program is not registered there.
        CallFailed: As for ``launch``; or the program does not take these arguments.
    """

    async def start(member: Address) -> Launched:
        launcher, address = Destinations(node, [(NAME, member)]), node.address_of(member)
        return Launched(launcher, address, await launcher.call("run", (program, arguments), returns=str))

    return await _at_least_loaded(node, program, at, start)


def _takes(program: Callable[..., object] | Sequence[object], arguments: list[str]) -> bool:
    if not callable(program):
        return ... in program or not arguments
    try:
        inspect.signature(program).bind(None, *arguments)
    except TypeError:
        return False
    return True


class _StartsInFlight(Counter[Address]):
    """Counts one process's unanswered requests to start a program, by launcher.

    They are added to the loads that the launchers report, which may not include them yet.
    """


async def _at_least_loaded(node: Node, program: str, at: str, start: Callable[[Address], Awaitable[T]]) -> T:
    """Call ``start`` with the least loaded launcher that has ``program``, and return the result.

    If that launcher is full or stopping, the next least loaded one is tried. A nonempty ``at`` restricts the choice to
    the node with that address.
    """
    starting = Caller.of(await node._running()).share(_StartsInFlight)
    replies = await Client(node, NAME).ask("load", program, returns=int)
    loads = {sender: load for load, sender in replies if at in ("", node.address_of(sender))}
    if not loads:
        raise Refused(f"the program {program!r} is not registered at {at or 'any node'}")
    while True:
        member = min(loads, key=lambda each: (loads[each] + starting[each], each))
        del loads[member]
        starting[member] += 1
        try:
            return await start(member)
        except EntryFailed as error:
            # After these two refusals, the program has not started, so another launcher can be tried.
            code = codes_of(error.replies).get(member)
            if not loads or code not in (Code.LAUNCHER_FULL, Code.LAUNCHER_STOPPING):
                raise
        finally:
            starting[member] -= 1
            if not starting[member]:
                del starting[member]
