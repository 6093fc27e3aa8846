"""State streams between nodes: the state of a group goes from its donor to a joiner, piece by piece.

The sites agree on the view at which the state is saved, and tell the joiner only who its donor is. The joiner's node
then opens its own connection to the donor's, so that the state delays no multicast. The joiner grants credit as it
loads, so at most ``WINDOW`` pieces are in flight however large the state is.

Only the donor has saved at that view. If the stream fails, the joiner leaves and joins again, at a new view.

Spec: StateStream.
Paper: Birman and Joseph 1987, section 3.8.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Iterable
from typing import Final, Protocol

from vsync.errors import RemoteProtocolError
from vsync.node.net.network import Connection
from vsync.node.net.peers import REDIAL_SECONDS
from vsync.node.values.calls import Demand, Give, Piece, Save, State
from vsync.node.values.frames import Credit, Fetch, Frame, Ping, StatePiece
from vsync.types import Address, Group

PIECE_BYTES: Final = 1 << 18
PIECE_BYTES_MAX: Final = 1 << 20
WINDOW: Final = 16

Key = tuple[str, int, Address, Address]
"""Identifies a stream: the name of the group, the view, the donor, and the joiner."""


class Dialler(Protocol):
    """How a joiner reaches its donor."""

    async def connect(self, site: Address, on_frame: Callable[[Connection, Frame], None]) -> Connection:
        """Open a connection to the node of a site, or raise ``OSError``."""

    def is_in_view(self, site: Address) -> bool: ...


class Upload:
    """The donor's end of a stream that carries a group's state to one joiner.

    The callback ``demand`` informs the donor process of how many pieces it may send, and when to stop. A process that
    cannot stream passes its whole state to ``give_whole`` instead.
    """

    def __init__(self, group: str, view: int, joiner: Address, demand: Callable[[Demand], None]) -> None:
        self.key = group, view, joiner
        self.is_over = False
        self.is_given = False  # whether the process has supplied the last piece
        self.needs_process = True  # false once the node has the whole state; the stream then survives the donor
        self._demand = demand
        self._connection: Connection | None = None
        self._wants_chunks = False
        self._sent = self._allowed = self._idle_seconds = 0
        self._whole: memoryview | None = None

    def attach(self, connection: Connection, fetch: Fetch) -> None:
        """Begin to send the state over the joiner's connection.

        Raises ``RemoteProtocolError`` if the joiner has connected before, or if the stream is closed.
        """
        if self._connection or self.is_over:
            raise RemoteProtocolError(f"the state for {fetch.joiner} has been fetched already")
        self._connection, self._wants_chunks = connection, fetch.chunks
        connection.on_frame = self._received
        connection.closed.add_done_callback(lambda _: self.close())
        self._allow(WINDOW)

    def give(self, piece: Piece | None) -> None:
        """Send the next piece of the state to the joiner.

        The stream is closed instead if ``piece`` is None, is too large, or exceeds the number that the joiner has
        allowed.
        """
        if not (piece and self._connection) or self._sent >= self._allowed or _size_of(piece) > PIECE_BYTES_MAX:
            self.close()
            return
        self._sent += 1
        self.is_given |= piece.last
        self._connection.send(StatePiece(piece))

    def give_whole(self, data: bytes) -> None:
        """Take a complete state, and send it in pieces as fast as the joiner allows."""
        self._whole, self.is_given, self.needs_process = memoryview(data), True, False
        self._send_whole()

    def tick(self, seconds_max: float) -> None:
        """Close the stream if the joiner has kept it waiting for too long. Called once a second."""
        waits = self._sent >= self._allowed or self.is_given
        self._idle_seconds = self._idle_seconds + 1 if waits else 0
        if self._idle_seconds > seconds_max:
            self.close()

    def close(self) -> None:
        """Close the stream. This is also its normal end, since the joiner disconnects when it has everything."""
        if not self.is_over:
            self.is_over, self._whole = True, None
            if self._connection:
                self._connection.close()
            self._demand(Demand(*self.key, pieces=0))

    def _received(self, connection: Connection, frame: Frame) -> None:
        if type(frame) is Credit and frame.pieces > self._allowed:
            self._allow(frame.pieces)

    def _allow(self, pieces: int) -> None:
        self._allowed, self._idle_seconds = pieces, 0
        self._demand(Demand(*self.key, pieces=pieces, chunks=self._wants_chunks))
        self._send_whole()

    def _send_whole(self) -> None:
        while self._whole is not None and self._sent < self._allowed:
            first, rest = self._whole[:PIECE_BYTES], self._whole[PIECE_BYTES:]
            self._whole = rest or None
            self.give(Piece([bytes(first)], continues=bool(rest), last=not rest, whole=True))


class Uploads:
    """The streams on which one process sends states to joiners.

    Each stream is also registered in ``of_site``, the site's table in which joiners' requests are looked up.
    """

    def __init__(self, donor: Address, of_site: dict[Key, Upload], demand: Callable[[Demand], None]) -> None:
        self._donor = donor
        self._of_site = of_site
        self._demand = demand
        self._uploads: dict[tuple[str, int, Address], Upload] = {}

    def offer(self, group: str, view: int, joiners: Iterable[Address]) -> None:
        """Let these joiners fetch the state of a group at this view."""
        for joiner in joiners:
            upload = Upload(group, view, joiner, self._forward_demand)
            self._uploads[upload.key] = self._of_site[group, view, self._donor, joiner] = upload

    def are_owed(self) -> bool:
        """Return whether the process still has pieces to send."""
        return any(not upload.is_given for upload in self._uploads.values())

    def give(self, call: Give) -> None:
        """Send a piece, if its joiner is still waiting."""
        if upload := self._uploads.get((call.group, call.view, call.joiner)):
            upload.give(call.piece)

    def give_whole(self, call: State) -> None:
        """Send a whole state to all joiners of its view."""
        for (group, view, _), upload in list(self._uploads.items()):
            if (group, view) == (call.group, call.view) and not upload.is_given:
                upload.give_whole(call.data)

    def withdraw(self, group: str) -> None:
        """Close the process's streams for ``group``, except those for which the node already has the whole state."""
        for (name, _, _), upload in list(self._uploads.items()):
            if name == group and upload.needs_process:
                upload.close()

    def drop_departed(self, lookup: Callable[[str], Group | None]) -> None:
        """Close the streams whose joiners are no longer members."""
        for (name, _, joiner), upload in list(self._uploads.items()):
            if not (group := lookup(name)) or joiner not in group.view.members:
                upload.close()

    def report_departed(self, save: Save) -> None:
        """Notify the process of the joiners in ``save`` whose streams have closed already.

        The first notification came before the process was asked to save its state, so it is repeated.
        """
        for joiner in save.joiners:
            if (save.group, save.view, joiner) not in self._uploads:
                self._demand(Demand(save.group, save.view, joiner, pieces=0))

    def _forward_demand(self, demand: Demand) -> None:
        if not demand.pieces:
            del self._uploads[demand.group, demand.view, demand.joiner]
            del self._of_site[demand.group, demand.view, self._donor, demand.joiner]
        self._demand(demand)


class Download:
    """The joiner's end of a stream that carries a group's state.

    The callback ``take`` is called with each piece, or with None if the stream fails.
    """

    def __init__(self, fetch: Fetch, dialler: Dialler, take: Callable[[Piece | None], None]) -> None:
        self._fetch = fetch
        self._dialler = dialler
        self._take = take
        self._connection: Connection | None = None
        self._is_over = False
        self._pieces = 0

    async def run(self) -> None:
        """Connect to the donor's node and receive the state. This gives up if the donor's site is excluded."""
        site = self._fetch.donor.at
        while self._connection is None and not self._is_over and self._dialler.is_in_view(site):
            try:
                self._connection = await self._dialler.connect(site, self._received)
            except OSError:
                await asyncio.sleep(REDIAL_SECONDS)
        if connection := self._connection:
            with contextlib.closing(connection):
                connection.send(self._fetch)
                while not (connection.closed.done() or self._is_over) and self._dialler.is_in_view(site):
                    await asyncio.wait([connection.closed], timeout=REDIAL_SECONDS)
                    connection.send(Ping())
        if not self._is_over:
            self._is_over = True
            self._take(None)

    def loaded(self, pieces: int) -> None:
        """Allow the donor to send more, now that the joiner has loaded ``pieces`` pieces in total."""
        if self._connection:
            self._connection.send(Credit(max(0, min(pieces, self._pieces)) + WINDOW))

    def close(self) -> None:
        """Stop receiving."""
        self._is_over = True
        if self._connection:
            self._connection.close()

    def _received(self, connection: Connection, frame: Frame) -> None:
        if type(frame) is StatePiece and not self._is_over:
            self._pieces += 1
            if frame.piece.last:
                self.close()
            self._take(frame.piece)


class Pipe(Connection):
    """One end of a connection within a node, for a donor and a joiner at the same site."""

    other: Pipe

    @classmethod
    def between(cls, here: Callable[[Connection, Frame], None], there: Callable[[Connection, Frame], None]) -> Pipe:
        """Create an in-memory connection between two frame handlers, and return the end that belongs to ``here``."""
        one, other = cls(here), cls(there)
        one.other, other.other = other, one
        return one

    def send(self, frame: Frame) -> None:
        if not self.closed.done():
            asyncio.get_running_loop().call_soon(self.other._arrive, frame)

    def close(self, reason: str = "") -> None:
        if not self.closed.done():
            super().close(reason)
            asyncio.get_running_loop().call_soon(self.other.close)

    def _arrive(self, frame: Frame) -> None:
        try:
            if not self.closed.done():
                self.on_frame(self, frame)
        except RemoteProtocolError as error:
            self.close(str(error))


def _size_of(piece: Piece) -> int:
    return sum(map(len, piece.chunks)) + 8 * len(piece.chunks)
