"""An application that is attached to the daemon of its machine. It connects anew for each of its processes.

Spec: none.
Paper: Birman and Joseph 1987, section 4.
"""

from __future__ import annotations

import asyncio
from typing import Final

from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node import calls
from vsync.node.events import NOT_OPEN, Refused
from vsync.node.log import Log
from vsync.node.network import Network, in_words
from vsync.node.peers import REDIAL_SECONDS
from vsync.node.unix import UnixConnection, UnixNetwork
from vsync.node.waiters import Waiters

OPEN_SECONDS = 5
"""How long an application waits for a daemon that is started at the same time."""
LOOK_SECONDS: Final = 0.01


class Attached:
    """The ``Access`` to the daemon with this socket."""

    def __init__(self, path: str, network: Network | None = None) -> None:
        self._path = path
        self._network = network or UnixNetwork()
        self._line: SocketLine | None = None
        self._is_open = False
        self._trouble = ""

    def about(self) -> calls.About:
        """What the daemon has said last: it is asked once a second.  Errors: ``Refused`` before it has been reached."""
        if self._line is None or (about := self._line.about) is None:
            raise Refused(NOT_OPEN)
        gone = {"ready": False, "waits_for": f"the daemon at {self._path}"} if self._line.ended else {}
        return replace(about, status=about.status | gone)

    async def open(self) -> None:
        """Connect.  Errors: ``InputError`` if there is no daemon."""
        self._is_open = True
        try:
            async with asyncio.timeout(OPEN_SECONDS):
                await self._connect()
        except TimeoutError:
            self._is_open = False
            reason = self._trouble or "it does not answer"
            raise InputError(f"expected a daemon at {self._path}, but: {reason}: start one with `vsync node`") from None

    async def start(self, hearer: calls.Hearer) -> calls.Line:
        """Wait until the daemon is there, and has started a process."""
        while True:
            line = self._line if self._line and not self._line.ended else await self._connect()
            if await line.serves(hearer):
                return line

    def another(self) -> calls.Access:
        """The access for a further connection."""
        return Attached(self._path, self._network)

    async def stay_while_needed(self) -> None:
        """The daemon stays."""

    async def close(self) -> None:
        """Hang up."""
        self.abort()

    def abort(self) -> None:
        """Hang up."""
        self._is_open = False
        if self._line:
            self._line.fail("the node is closed")

    async def _connect(self) -> SocketLine:
        while self._is_open:
            line = SocketLine()
            try:
                await self._network.dial(self._path, line.connection)
                if await line.opens() and self._is_open:
                    self._line, self._trouble = line, ""
                    return line
                trouble = line.ended
            except OSError as error:
                trouble = in_words(error)
            finally:
                if self._line is not line:
                    line.connection.close()
            if trouble != self._trouble and self._line:
                Log(self._path).warning("no daemon", reason=trouble)
            self._trouble = trouble
            await asyncio.sleep(REDIAL_SECONDS)
        raise Refused(NOT_OPEN)


class SocketLine:
    """The connection of one process. It is always read: what the application has not read waits in its streams."""

    def __init__(self) -> None:
        self.about: calls.About | None = None
        self.ended = ""
        self.connection = UnixConnection(self._received, calls.Notice)
        self.connection.closed.add_done_callback(lambda closed: self.fail(closed.result() or "the daemon has hung up"))
        self._hearer: calls.Hearer | None = None
        self._early: list[calls.Notice] = []
        self._is_behind = self._will_look = False
        self._waiters = Waiters()
        self._loop = asyncio.get_running_loop()

    async def opens(self) -> bool:
        """Whether the other end answers as a daemon does."""
        self.take(calls.Open(calls.VERSION))
        await self._waiters.until(lambda: self.about or self.ended)
        self.connection.allow_states()
        self._loop.call_later(1, self._second_over)
        return not self.ended

    async def serves(self, hearer: calls.Hearer) -> bool:
        """Wait until the process has started, and let this one hear all from then on; false if it has ended."""
        await self._waiters.until(lambda: self._early or self.ended)
        if not self.ended:
            self._hearer = hearer
            while self._early:
                hearer.told(self._early.pop(0))
        return not self.ended

    def take(self, call: calls.Call, *, at_once: bool = False) -> None:
        """Send a call."""
        self.connection.send_soon(call)
        if at_once:
            self.connection.send_now()

    def fail(self, reason: str) -> None:
        """End the process."""
        if not self.ended:
            self.ended = reason
            self.connection.close()
            self._waiters.wake()
            if self._hearer:
                self._hearer.told(calls.Excluded(reason))

    def _received(self, connection: object, notice: calls.Notice) -> None:
        if type(notice) is calls.About:
            self.about = notice
        elif type(notice) is calls.Excluded:
            self.fail(notice.reason)
        elif self._hearer:
            self._hearer.told(notice)
            if not self._will_look:
                self._will_look = True
                self._loop.call_soon(self._look, self._hearer)
        else:
            self._early.append(notice)
        self._waiters.wake()

    def _look(self, hearer: calls.Hearer) -> None:
        """Tell the daemon when the application falls behind, and when it has caught up."""
        before, self._is_behind = self._is_behind, hearer.is_behind()
        if before != self._is_behind:
            self.take(calls.Reading(hearer.unread(), self._is_behind), at_once=True)
        self._will_look = self._is_behind and not self.ended
        if self._will_look:
            self._loop.call_later(LOOK_SECONDS, self._look, hearer)

    def _second_over(self) -> None:
        if not self.ended:
            self.take(calls.Reading(self._hearer.unread() if self._hearer else 0, self._is_behind))
            self.take(calls.Status())
            self._loop.call_later(1, self._second_over)
