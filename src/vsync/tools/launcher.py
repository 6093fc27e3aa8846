"""Remote execution: a node starts programs for others, but only those that it has registered. It also restarts them.

Paper: Birman and Joseph 1987, sections 3.8 and 4.
"""

from __future__ import annotations

import asyncio
import contextlib
import traceback
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Final

from vsync.node import Node, Refused
from vsync.node.running import Main
from vsync.tools.beside import Work
from vsync.tools.client import Client
from vsync.tools.envelopes import OWN
from vsync.tools.request import Request
from vsync.tools.service import Service
from vsync.types import Address

NAME: Final = OWN + "launchers"
PAUSE_SECONDS: Final = (0.1, 10)
"""The pause before a restart doubles from the first to the second, while a program fails soon after its start."""
END_SECONDS: Final = 5


class Launcher(Service):
    """The launcher of a node. Its programs end with its block.

    Arguments: each of the ``programs`` is an ``async`` function, which gets a process of its own at this site, or the
    words of a command; those named in ``always`` start with the launcher, and again whenever they fail; at most
    ``limit`` run for others.
    """

    def __init__(
        self,
        node: Node,
        programs: Mapping[str, Main[Any] | Sequence[str]],
        *,
        always: Iterable[str] = (),
        limit: int = 64,
    ) -> None:
        super().__init__(node, NAME)
        self.programs = dict(programs)
        self.processes: list[Node] = []  # those of the functions that run
        self._limit = limit
        self.chores += [partial(self._keep, self._known(name)) for name in always]
        self.entry(self._load, name="load")
        self.entry(self._start, name="start", seconds=None)

    def _known(self, name: str) -> str:
        if name not in self.programs:
            raise Refused(f"expected a registered program ({', '.join(self.programs)}); {name!r} came")
        return name

    def _load(self, request: Request[str]) -> int | None:
        return len(self.entries.tasks) if request.body in self.programs else None

    async def _start(self, request: Request[tuple[Address, str]]) -> None:
        launcher, name = request.body
        if launcher == self.me:
            if len(self.entries.tasks) > self._limit:
                raise Refused(f"it runs {self._limit} programs already")
            await self._run(self._known(name), request)

    async def _keep(self, name: str) -> None:
        time, pause = asyncio.get_running_loop().time, 0.0
        while True:
            began = time()
            try:
                return await self._run(name)
            except Exception:
                self.log.warning("a program has failed", program=name, traceback=traceback.format_exc())
            pause = PAUSE_SECONDS[0] if time() - began > PAUSE_SECONDS[1] else 2 * pause or PAUSE_SECONDS[0]
            await asyncio.sleep(min(pause, PAUSE_SECONDS[1]))

    async def _run(self, name: str, request: Request[Any] | None = None) -> None:
        """Start a program, reply, and wait for its end."""
        program = self.programs[name]
        async with contextlib.AsyncExitStack() as running:
            if callable(program):
                self.processes.append(node := await running.enter_async_context(self.node.spawn()))
                running.callback(self.processes.remove, node)
                work: Work = partial(program, node)
            else:
                child = await asyncio.create_subprocess_exec(*program, stdin=asyncio.subprocess.DEVNULL)
                running.push_async_callback(_end, child)
                work = partial(_wait_for, child)
            if request:
                request.finish(self.node.address)
            await work()


async def launch(node: Node, program: str, *, at: str = "") -> str:
    """Start a program at the node with this address, or where the fewest run; return the address.

    Errors: ``Refused`` if it is not registered there; ``CallFailed``.
    """
    launchers = Client(node, NAME)
    loads = [
        each for each in await launchers.ask("load", program, returns=int) if at in ("", node.address_of(each.sender))
    ]
    if not loads:
        raise Refused(f"expected a program that is registered at {at or 'some node'}; {program!r} came")
    return await launchers.call("start", (min(loads).sender, program), returns=str)


async def _wait_for(child: asyncio.subprocess.Process) -> None:
    if code := await child.wait():
        raise ChildProcessError(f"it has ended with the code {code}")


async def _end(child: asyncio.subprocess.Process) -> None:
    try:
        with contextlib.suppress(ProcessLookupError, TimeoutError):
            child.terminate()
            await asyncio.wait_for(child.wait(), END_SECONDS)
    finally:
        with contextlib.suppress(ProcessLookupError):
            child.kill()
