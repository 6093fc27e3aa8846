"""Replay: an application is told again what a journal has, alone, in virtual time.

Each notice comes at its time, and not before the calls that came before it. So an answer never comes before its
question. An application that has been mended may multicast otherwise, but has to make its other calls as it did.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Final, TypeVar

from msgspec.structs import replace

from vsync.errors import InputError, VsyncError
from vsync.node import calls
from vsync.node.bodies import count_of
from vsync.node.client.journal import Entry, as_noted, entries_of
from vsync.node.client.outbox import PARCEL
from vsync.node.node import Node
from vsync.node.running import Main, served
from vsync.node.settings import Settings
from vsync.node.waiters import Waiters
from vsync.testing.virtual_loop import VirtualLoop

PATIENCE_SECONDS: Final = 60
"""How much later than in the journal the application may make a call, or come to its end."""

MOMENT_SECONDS: Final = 0.1
"""The same for what a mended application may do without: multicasts, lookups and flushes."""

UNANSWERED: Final = calls.State | calls.Unmonitor | calls.Give | calls.Loaded | calls.Stalled
"""The calls on which no notice of the journal depends."""

T = TypeVar("T")


class Diverged(VsyncError):
    """The application does not make a call that the journal has."""


def replay(main: Main[T], journal: str | os.PathLike[str]) -> T | None:
    """Run an application on what a node has noted. Return its result; None if it outlives the journal.

    No time passes while a debugger holds the run.
    Errors: whatever the application raises; ``Diverged``; ``InputError`` for a file that is no journal.
    """

    async def run() -> T | None:
        async def noted(node: Node) -> None:
            results.append(await main(node))

        results: list[T] = []
        player = _Player(entries_of(Path(journal)))
        application = asyncio.create_task(served(noted, Node(Settings(socket=os.fspath(journal)), player)))
        playing = asyncio.create_task(player.play())
        await asyncio.wait((application, playing), return_when=asyncio.FIRST_COMPLETED)
        (application if application.done() else playing).result()
        return results[0] if results else None

    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(run())


class _Player:
    """The ``Access`` of the application, and the ``Line`` of each of its processes."""

    def __init__(self, entries: Iterator[Entry]) -> None:
        _, about = next(entries, (0, None))
        if not isinstance(about, calls.About):
            raise InputError("expected a journal that begins with its node, but it is cut off: take another one")
        self._about = about
        self._entries = entries
        self._hearer: calls.NoticeListener | None = None
        self._starting: calls.NoticeListener | None = None
        self._made: list[calls.Call] = []  # what the application has called, and the journal has not come to
        self._ids: dict[int, int] = {0: 0}  # for those of the journal, those of now
        self._owed = 0  # how many more bodies the journal has multicast than the application
        self._looking: dict[int, str] = {}
        self._found: dict[str | None, calls.Done] = {}
        self._waiters = Waiters()
        self._loop = asyncio.get_running_loop()

    def about(self) -> calls.About:
        return self._about

    async def open(self) -> None:
        pass

    stay_while_needed = close = open

    def another(self) -> calls.Access:
        raise Diverged("expected one process, for a journal has no others; the application spawns one")

    def abort(self) -> None:
        pass

    def fail(self, reason: str) -> None:
        pass  # the journal says when a process fails

    @property
    def version(self) -> int:
        return self._about.version

    async def has_lease(self) -> bool:
        return True  # if not, the journal has told the process so

    def check_lease(self) -> None:
        pass

    def watch_lease(self, is_watched: bool) -> None:
        pass

    async def start(self, hearer: calls.NoticeListener) -> calls.Line:
        self._starting = hearer
        self._waiters.wake()
        await self._waiters.until(lambda: self._hearer is hearer)
        return self

    def take(self, call: calls.Call, *, at_once: bool = False) -> None:
        if isinstance(call, calls.Multicast) and self._hearer:
            self._owed -= count_of(call.bodies)
            ahead_seconds = 0 if self._owed >= 0 else 0.1  # so time passes while an application floods
            self._loop.call_later(ahead_seconds, self._hearer.told, calls.Done(PARCEL))
        elif not isinstance(call, UNANSWERED):
            self._made.append(as_noted(call))
            if isinstance(call, calls.Lookup | calls.Flush):
                self._loop.call_later(MOMENT_SECONDS, self._answer_extra, call)
        self._waiters.wake()

    async def play(self) -> None:
        """Go through the journal, and give the application time to finish."""
        for seconds, said in self._entries:
            if seconds > self._loop.time():
                await asyncio.sleep(seconds - self._loop.time())
            if isinstance(said, calls.Ready):
                await self._begin(said)
            elif isinstance(said, calls.Multicast):
                self._owed += count_of(said.bodies)
                if not await self._comes(lambda: self._owed <= 0, MOMENT_SECONDS):
                    self._owed = 0
            elif isinstance(said, calls.Notice):
                await self._tell(said)
            elif not isinstance(said, UNANSWERED):
                await self._await(said, seconds)
        await asyncio.sleep(PATIENCE_SECONDS)

    async def _begin(self, ready: calls.Ready) -> None:
        if not await self._comes(lambda: self._starting is not self._hearer):
            raise Diverged(f"expected the application to go on as the process {ready.process}, but it makes no call")
        self._hearer, self._made, self._ids, self._owed = self._starting, [], {0: 0}, 0
        await self._tell(ready)
        self._waiters.wake()

    async def _await(self, call: calls.Call, seconds: float) -> None:
        """Wait for a call of the journal. A leave or a flush may have come of the failure that has been mended."""

        def made() -> list[calls.Call]:
            return [each for each in self._made if replace(each, id=call.id) == call]

        if isinstance(call, calls.Lookup):
            self._looking[call.id] = call.group
        is_needed = not isinstance(call, calls.Leave | calls.Flush | calls.Lookup)
        if await self._comes(made, PATIENCE_SECONDS if is_needed else MOMENT_SECONDS):
            self._ids[call.id] = made()[0].id
            self._made.remove(made()[0])
        elif is_needed:
            instead = ", ".join(map(str, self._made)) or "none"
            raise Diverged(f"expected the call {call}, as in the journal after {seconds:.3f} s; {instead} came")

    def _answer_extra(self, call: calls.Lookup | calls.Flush) -> None:
        """Answer a call that the journal does not have; a lookup as the last one was."""
        if call in self._made and self._hearer:
            self._made.remove(call)
            self._hearer.told(replace(self._found.get(getattr(call, "group", None), calls.Done(0)), id=call.id))

    async def _tell(self, notice: Any) -> None:
        if isinstance(notice, calls.About):
            self._about = notice
        elif isinstance(notice, calls.Done) and notice.id in self._looking:
            self._found[self._looking.pop(notice.id)] = notice
        field = "monitor" if isinstance(notice, calls.Happened) else "id"
        if hasattr(notice, field):
            if getattr(notice, field) not in self._ids:
                return
            notice = replace(notice, **{field: self._ids[getattr(notice, field)]})
        if self._hearer:
            self._hearer.told(notice)
        await asyncio.sleep(0)

    async def _comes(self, is_so: Callable[[], object], seconds: float = PATIENCE_SECONDS) -> bool:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._waiters.until(is_so)
        return bool(is_so())
