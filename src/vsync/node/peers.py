"""Peers: the connections of a node with the other nodes of its cluster.

A node dials each other one, again and again, and sends only on the connections that it has dialled. Links do not rely
on a connection: datagrams are dropped while there is none, or while it is full. A connection on which nothing comes is
replaced, for TCP would take minutes to notice that, or to resume after a cut.

Only the frames of leases go the other way, on accepted connections, so that they never wait behind datagrams.

Spec: Network, with the guarantee "lossy".
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from typing import Final, Protocol

from vsync.errors import RemoteProtocolError
from vsync.node.frames import LEASES_VERSION, Datagrams, Frame, Hello, LeaseFrame, Ping
from vsync.node.log import Log
from vsync.node.network import Connection, Network, in_words
from vsync.node.settings import Settings
from vsync.types import Address

REDIAL_SECONDS: Final = 0.2
FIRST_REDIAL_SECONDS: Final = 0.002
"""A process that dies may still listen for a moment after it has hung up. So the first pauses are short."""
OVERDUE: Final = 2
SILENT_SECONDS_MAX: Final = 4


class Listener(Protocol):
    """Who is told what the peers do."""

    def reconsider(self) -> None: ...

    def nobody_listens(self, number: int) -> None: ...

    def datagrams_received(self, hello: Hello, datagrams: list[bytes]) -> None: ...

    def asked(self, connection: Connection, frame: Frame) -> None: ...

    def lease_frame_received(self, frame: LeaseFrame) -> None: ...


class Peers:
    """``heard`` has what each connected node has said of itself; ``troubles``, why others are not connected.

    ``last`` has what each node has said last, connected or not; ``refused``, the nodes at whose port nobody listens.
    """

    def __init__(self, settings: Settings, network: Network, listener: Listener, hello: Hello, log: Log) -> None:
        self.others = {number: address for number, address in settings.nodes.items() if number != settings.number}
        self.network = network
        self.listener = listener
        self.hello = hello
        self.log = log
        self.heard: dict[int, Hello] = {}
        self.last: dict[int, Hello] = {}
        self.refused: set[int] = set()
        self.troubles: dict[int, str] = {}
        self._dialled: dict[int, Connection] = {}
        self._accepted: dict[Connection, Hello | None] = {}

    def heard_lately(self) -> dict[int, Hello]:
        """``heard``, without the nodes whose ping is overdue."""
        return {
            hello.number: hello for connection, hello in self._accepted.items() if hello and connection.silent < OVERDUE
        }

    def said_by(self, site: Address, system: str) -> Hello | None:
        """What a site of this system has said last, unless its node has since become another."""
        hello = self.last.get(site.site)
        return hello if hello and (hello.system, hello.incarnation) == (system, site.incarnation) else None

    def any_is_old(self, sites: Iterable[Address]) -> bool:
        """Whether the node of one of these sites runs a release without leases."""
        return any(site.site in self.last and self.last[site.site].versions[1] < LEASES_VERSION for site in sites)

    def unreached(self) -> tuple[int, ...]:
        """The nodes with which one of the two connections is missing, or its ping overdue."""
        answering = {number for number, connection in self._dialled.items() if connection.silent < OVERDUE}
        return tuple(sorted(self.others.keys() - answering.intersection(self.heard_lately())))

    def doubt(self) -> None:
        """Let all connections count as overdue until something comes: one of them may be why the node was excluded."""
        for connection in (*self._dialled.values(), *self._accepted):
            connection.silent = max(connection.silent, OVERDUE)

    def tell(self, hello: Hello) -> None:
        """Tell all who this node is, if that has changed."""
        if hello != self.hello:
            self.hello = hello
            for connection in self._dialled.values():
                connection.send(hello)

    def send(self, number: int, frame: Frame) -> None:
        """Send a frame to a node, or drop it."""
        if (connection := self._dialled.get(number)) and connection.room.is_set():
            connection.send(frame)

    def send_back(self, number: int, frame: LeaseFrame) -> None:
        """Send a frame on the connection that a node has dialled, if it knows such frames; or drop it."""
        for connection, hello in self._accepted.items():
            if hello and hello.number == number and hello.versions[1] >= LEASES_VERSION and connection.room.is_set():
                connection.send(frame)

    def second_over(self) -> None:
        """Show that the connections work, and end those that do not."""
        for connection in (*self._dialled.values(), *self._accepted):
            connection.silent += 1
            if connection.silent > SILENT_SECONDS_MAX:
                connection.close("it does not answer")
            elif connection.room.is_set():
                connection.send(Ping())

    def close(self) -> None:
        """End all connections."""
        for connection in (*self._dialled.values(), *self._accepted):
            connection.close()

    # -- Dialled connections --------------------------------------------------------------------

    async def keep_dialling(self, number: int) -> None:
        """Keep a connection to this node, until this is cancelled."""
        pause = REDIAL_SECONDS
        while True:
            has_worked = await self._dial(number, may_be_dying=pause < REDIAL_SECONDS)
            pause = FIRST_REDIAL_SECONDS if has_worked else min(2 * pause, REDIAL_SECONDS)
            await asyncio.sleep(pause)

    async def _dial(self, number: int, *, may_be_dying: bool) -> bool:
        """Connect, and wait for the end of the connection; return whether the node has answered as it should."""
        has_worked = False

        def answered(connection: Connection, frame: Frame) -> None:
            nonlocal has_worked
            if isinstance(frame, Hello):
                self._check(frame)
                if frame.number != number:
                    raise RemoteProtocolError(f"the node there has the address {self.others[frame.number]}")
                has_worked = True
                self.troubles.pop(number, None)
            elif isinstance(frame, LeaseFrame) and has_worked:
                self.listener.lease_frame_received(frame)
            if self.hello.unreached:
                self.listener.reconsider()

        connection = Connection(answered, self.network.clock)
        try:
            await self.network.dial(self.others[number], connection)
            self._dialled[number] = connection
            self.refused.discard(number)
            connection.send(self.hello)
            reason = await connection.ended()
            if reason or not (has_worked or may_be_dying):
                self._trouble(number, reason or "it hangs up: it has another key, or knows a node with this address")
        except OSError as error:
            if not (may_be_dying and isinstance(error, ConnectionResetError)):
                self._trouble(number, in_words(error))
            if isinstance(error, ConnectionRefusedError) and number not in self.heard:
                self.refused.add(number)
                self.listener.nobody_listens(number)
        finally:
            connection.close()
            self._dialled.pop(number, None)
        return has_worked

    def _trouble(self, number: int, reason: str) -> None:
        if self.troubles.get(number) != reason:
            self.troubles[number] = reason
            self.log.warning("no connection", peer=self.others[number], reason=reason)

    # -- Accepted connections -------------------------------------------------------------------

    def accept(self) -> Connection:
        """Take a connection that somebody has dialled."""
        connection = Connection(self._received, self.network.clock)
        self._accepted[connection] = None
        connection.closed.add_done_callback(lambda _: self._ended(connection))
        return connection

    def _received(self, connection: Connection, frame: Frame) -> None:
        before = self._accepted[connection]
        if type(frame) is Datagrams and before:
            self.listener.datagrams_received(before, frame.datagrams)
        elif isinstance(frame, Hello):
            if before is None and not self._admits(connection, frame):
                return
            self._accepted[connection] = self.heard[frame.number] = self.last[frame.number] = frame
            self.refused.discard(frame.number)
            self.listener.reconsider()
        elif not isinstance(frame, Ping):
            self.listener.asked(connection, frame)
        elif self.hello.unreached:
            self.listener.reconsider()

    def _admits(self, connection: Connection, hello: Hello) -> bool:
        """Answer the first frame of a node. If the two do not fit, it sees that, too, and hangs up."""
        try:
            self._check(hello)
        except RemoteProtocolError:
            connection.send(self.hello)
            return False
        if hello.number in self.heard:  # its old connection is dead and will end; or two nodes have one address
            connection.close()
            return False
        connection.send(self.hello)
        return True

    def _ended(self, connection: Connection) -> None:
        if hello := self._accepted.pop(connection):
            self.heard.pop(hello.number, None)
            self.listener.reconsider()

    def _check(self, hello: Hello) -> None:
        """Raise ``RemoteProtocolError`` if that node cannot be in a cluster with this one."""
        (oldest, newest), (its_oldest, its_newest) = self.hello.versions, hello.versions
        if max(oldest, its_oldest) > min(newest, its_newest):
            raise RemoteProtocolError(
                f"it speaks the versions {its_oldest} to {its_newest}, and this node {oldest} to {newest}: "
                f"upgrade {'it' if its_newest < oldest else 'this node'}"
            )
        if hello.cluster != self.hello.cluster:
            raise RemoteProtocolError("it has another list of nodes: give all the same cluster and machines")
        if hello.number not in self.others:
            raise RemoteProtocolError("it has the address of this node: give each its own")
