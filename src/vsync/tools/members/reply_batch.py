"""A member's half of batched calls: it answers consecutive updates of one caller in one message.

`vsync.tools.rpc.batches` has the caller's half, and the rules.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Final

from msgspec import Raw

from vsync.node.client.outbox import Route
from vsync.node.values.events import Excluded
from vsync.tools.rpc.envelopes import Answers, Ask
from vsync.tools.rpc.request import Request
from vsync.types import Address

if TYPE_CHECKING:
    from vsync.tools.members.member import Member

ANSWERS_BYTES_MAX: Final = 1 << 16

Held = list[Answers | Callable[[], None]]


class ReplyBatch:
    """A member's replies to updates. They are sent after the events in hand; with a log, when its writer says so."""

    def __init__(self, member: Member) -> None:
        self._member = member
        self._held: Held = []
        self._open: Answers | None = None
        self._next = self._size = 0  # the number of the request that continues the open answers, and their bytes

    def add(self, request: Request, result: Raw) -> None:
        """Hold the reply to a request."""
        is_ranked = request.rank < len(request.members)
        if not (request._ask.takes_batches and is_ranked and self.add_all(request.sender, [request._ask], [result])):
            self._add_single(request, result)

    def add_all(self, caller: Address, asks: list[Ask], results: list[Raw]) -> bool:
        """Hold the replies to requests that take batches; or return False if they do not fit into one ``Answers``."""
        size = sum(map(len, results))
        if not asks or size > ANSWERS_BYTES_MAX or asks[-1].number - asks[0].number != len(asks) - 1:
            return False
        answers = self._open
        if not (
            answers and answers.caller == caller and asks[0].number == self._next and self._size < ANSWERS_BYTES_MAX
        ):
            self._open, self._size = (answers := Answers(caller, asks[0].number, [])), 0
            self._hold(answers)
        answers.bodies.extend(results)
        self._next, self._size = asks[-1].number + 1, self._size + size
        return True

    def _add_single(self, request: Request, result: object) -> None:
        """Hold a reply that is a message of its own."""
        self._hold(partial(self._member.entries.run, lambda request: result, request, None))

    def post(self, route: Route, answer: object) -> None:
        """Send the error of an update. With a log it is held like a reply, since it can show earlier updates."""
        if self._member.is_logged:
            self._hold(partial(self._member.doubts.post, route, answer))
        else:
            self._member.doubts.post(route, answer)

    def is_empty(self) -> bool:
        """Whether no reply is held."""
        return not self._held

    def take(self) -> Held:
        """Remove the replies so far, to ``send`` them later."""
        held, self._held, self._open = self._held, [], None
        return held

    def send(self, held: Held) -> None:
        """Send replies, unless this member has failed."""
        with contextlib.suppress(Excluded):
            for each in held:
                if not isinstance(each, Answers):
                    each()
                elif each.caller == self._member.process.address and self._member.doubts.are_none():
                    self._member.process.raise_if_ended()
                    self._member.caller.batches.answered(each.caller, each)  # its own reply needs no multicast
                else:
                    self._member.doubts.post(((each.caller,), "cbcast"), each)

    def flush(self) -> None:
        """Send the replies so far, unless they wait for a log."""
        if self._held and not self._member.is_logged:
            self.send(self.take())

    def _hold(self, reply: Answers | Callable[[], None]) -> None:
        if not self._held and not self._member.is_logged:
            asyncio.get_running_loop().call_soon(self.flush)
        self._held.append(reply)
