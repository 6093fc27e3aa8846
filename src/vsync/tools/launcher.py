"""Remote execution: a node starts programs for others, but only those that it has registered. It also restarts them.

Paper: Birman and Joseph 1987, sections 3.8 and 4.
"""

from __future__ import annotations

import asyncio
import contextlib
import traceback
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Final

from vsync.node import Node, Refused
from vsync.tools.background import Work
from vsync.tools.client import Client
from vsync.tools.envelopes import OWN
from vsync.tools.request import Request
from vsync.tools.service import Service
from vsync.types import Address

NAME: Final = OWN + "launchers"
BACKOFF_SECONDS: Final = (0.1, 10)
"""The pause before a restart doubles from the first to the second, while a program fails soon after its start."""
TERMINATE_SECONDS: Final = 5


class Launcher(Service):
    """A supervisor that starts registered programs at its node for ``launch``, and restarts some when they fail.

    Use it as any ``Service``. Its programs end with its block; commands survive a launcher that is killed.

    Args:
        node: An open node.
        programs: The programs by name. Each is an ``async`` function, which gets a process of its own at this site, or
            the words of a command. Commands do not run in a simulation.
        always: The programs that start with the launcher, and are restarted with backoff whenever they fail.
        limit: The most programs that run for ``launch`` at a time.

    Attributes:
        processes: The ``Node`` of each function that is running.

    Raises:
        Refused: ``always`` names a program that is not registered.
    """

    def __init__(
        self,
        node: Node,
        programs: Mapping[str, Callable[[Node], Awaitable[object]] | Sequence[str]],
        *,
        always: Iterable[str] = (),
        limit: int = 64,
    ) -> None:
        super().__init__(node, NAME)
        self.programs = dict(programs)
        self.processes: list[Node] = []
        self._limit = limit
        self._launched = 0  # how many programs are running for ``launch``
        self._member.background += [partial(self._supervise, self._known(name)) for name in always]
        self.entry(self._load, name="load")
        self.entry(self._start, name="start", seconds=None)

    def _known(self, name: str) -> str:
        if name not in self.programs:
            raise Refused(f"the program {name!r} is not registered. The programs are: {', '.join(self.programs)}")
        return name

    def _load(self, request: Request[str]) -> int | None:
        return self._launched if request.body in self.programs else None

    async def _start(self, request: Request[tuple[Address, str]]) -> None:
        launcher, name = request.body
        if launcher == self.me:
            if self._launched >= self._limit:
                raise Refused(f"the launcher has reached its limit of {self._limit} programs")
            self._launched += 1
            try:
                await self._run(self._known(name), request)
            finally:
                self._launched -= 1

    async def _supervise(self, name: str) -> None:
        time, backoff = asyncio.get_running_loop().time, 0.0
        while True:
            started = time()
            try:
                return await self._run(name)
            except Exception:
                self._member.log.warning("a program failed", program=name, traceback=traceback.format_exc())
            backoff = BACKOFF_SECONDS[0] if time() - started > BACKOFF_SECONDS[1] else 2 * backoff or BACKOFF_SECONDS[0]
            await asyncio.sleep(min(backoff, BACKOFF_SECONDS[1]))

    async def _run(self, name: str, request: Request | None = None) -> None:
        """Start a program, reply, and wait for its end."""
        program = self.programs[name]
        async with contextlib.AsyncExitStack() as running:
            if callable(program):
                self.processes.append(node := await running.enter_async_context(self.node.spawn()))
                running.callback(self.processes.remove, node)
                work: Work = partial(program, node)
            else:
                child = await asyncio.create_subprocess_exec(*program, stdin=asyncio.subprocess.DEVNULL)
                running.push_async_callback(_terminate, child)
                work = partial(_wait_for, child)
            if request:
                request._finish(self.node.address)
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
        CallFailed: No launcher runs, it reached its limit or failed, or the program could not start.
    """
    launchers = Client(node, NAME)
    loads = [
        each for each in await launchers.ask("load", program, returns=int) if at in ("", node.address_of(each.sender))
    ]
    if not loads:
        raise Refused(f"the program {program!r} is not registered at {at or 'any node'}")
    return await launchers.call("start", (min(loads).sender, program), returns=str)


async def _wait_for(child: asyncio.subprocess.Process) -> None:
    if code := await child.wait():
        raise ChildProcessError(f"the command exited with code {code}")


async def _terminate(child: asyncio.subprocess.Process) -> None:
    try:
        with contextlib.suppress(ProcessLookupError, TimeoutError):
            child.terminate()
            await asyncio.wait_for(child.wait(), TERMINATE_SECONDS)
    finally:
        with contextlib.suppress(ProcessLookupError):
            child.kill()
