"""The outbox: what an application multicasts in one turn of the loop, in a row and alike, goes in one parcel.

For the site, a parcel is one message. So a body costs little more than its encoding. An application that has
multicast a single body in its last turn will probably do so again: its next one does not wait for the end of the turn.

The bodies of a parcel are delivered together and in their order, or not at all.
"""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Final

from vsync.messages import Primitive
from vsync.node import calls
from vsync.node.bodies import BODY_BYTES_MAX, UNENCODABLE, encoded, parcel_of
from vsync.node.client.stream import TURN_SECONDS, clock
from vsync.node.events import Refused
from vsync.types import Address

PARCEL: Final = -1
"""The id of each call with a parcel: they are answered in their order."""
PARCEL_BYTES: Final = 250_000
BODY_BYTES: Final = 32
"""What a body counts besides its bytes."""
UNANSWERED_BYTES_MAX: Final = 1 << 17

Route = tuple[tuple[Address, ...], Primitive]


def encode_body(body: object) -> bytes:
    """Encode the body of a multicast, or raise ``Refused``."""
    try:
        return encoded(body)
    except UNENCODABLE as error:
        raise unencodable(error) from None


def unencodable(error: Exception) -> Refused:
    """Return the error for a body that the encoder has rejected."""
    return Refused(f"this message cannot be sent: {error}")


def too_large(data: bytes) -> Refused:
    """Return the error for a body of more than ``BODY_BYTES_MAX``."""
    return Refused(f"the body has {len(data)} bytes, but may have at most {BODY_BYTES_MAX} bytes: send it in parts")


class Outbox:
    """The open parcel, and those that the site has not taken yet. ``parcels`` counts all that were begun."""

    def __init__(self, line: calls.Line) -> None:
        self.parcels = 0
        self.expects_more = False  # whether the open parcel waits for one more turn
        self._turn_ends = 0.0  # when the application has to let the site work
        self._line = line
        self._route: Route | None = None
        self._bodies: list[bytes] = []
        self._size = self._unanswered_bytes = 0
        self._unanswered: deque[int] = deque()
        self._loop = asyncio.get_running_loop()
        self._time = clock()
        self._will_send = False
        self._in_turn = 0  # how many bodies have gone in this turn
        self._was_alone = False  # whether that was one in the last turn with any

    def has_room(self) -> bool:
        """Whether a parcel may be begun."""
        return self._unanswered_bytes < UNANSWERED_BYTES_MAX

    def has_had_its_turn(self) -> bool:
        """Whether the application has multicast for long, and has not let the loop go on."""
        return self._will_send and self._time() >= self._turn_ends

    def try_append(self, route: Route, data: bytes) -> bool:
        """Add an encoded body to the open batch, and return whether that was possible."""
        size = self._size + len(data) + BODY_BYTES
        if size <= PARCEL_BYTES and route == self._route and self._time() < self._turn_ends:
            self._size = size
            self._bodies.append(data)
            return True
        return False

    def begin(self, route: Route, data: bytes, *, may_go_alone: bool = False) -> None:
        """Begin the next parcel. It goes at the end of this turn; or now, if it may, and no company is expected."""
        if self._route:
            self.send()
        self.parcels += 1
        self._route, self._bodies, self._size = route, [data], len(data) + BODY_BYTES
        if not self._will_send:
            self._will_send, self._turn_ends = True, self._time() + TURN_SECONDS
            self._loop.call_soon(self._turn_over)
            if may_go_alone and self._was_alone and not self.expects_more:
                self.send(at_once=True)

    def send(self, *, at_once: bool = False) -> None:
        """Hand the open parcel to the site, if there is one."""
        if self._route:
            call = calls.Multicast(*self._route, parcel_of(self._bodies), id=PARCEL)
            self._in_turn += len(self._bodies)
            self._route, self._bodies = None, []
            self._unanswered.append(self._size)
            self._unanswered_bytes += self._size
            self._line.take(call, at_once=at_once)

    def taken(self) -> None:
        """Note that the site has taken the oldest parcel."""
        self._unanswered_bytes -= self._unanswered.popleft()

    def drop(self) -> None:
        """Forget the open parcel: the process has failed."""
        self._route = None

    def _turn_over(self) -> None:
        waits, self.expects_more = self.expects_more, False
        if waits and not self.has_had_its_turn():
            self._loop.call_soon(self._turn_over)
            return
        self._will_send = False
        self.send(at_once=True)
        self._was_alone, self._in_turn = self._in_turn == 1, 0
