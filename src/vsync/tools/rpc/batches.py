"""Batched calls: consecutive updates of one caller are awaited together, and each member answers them in one message.

Each update is still a request of its own, with its own id, filters and errors. The request only says that its caller
understands ``Answers``. A member may always answer singly: it does so for errors and large results, and one of an older
release knows no other way.

Spec: CoordinatorCohort (Answered, Unanswered).
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from msgspec import Raw

from vsync.node.events import Excluded
from vsync.tools.envelopes import Answer, Answers, Ask
from vsync.tools.replies import ALL, CallMachine
from vsync.tools.request import Request
from vsync.types import Address

if TYPE_CHECKING:
    from vsync.tools.caller import Watch
    from vsync.tools.member import Member

ANSWERS_BYTES_MAX: Final = 1 << 16

Held = list[Answers | Callable[[], None]]


class BatchCall:
    """Requests, numbered from ``first``, that are in one batch of the outbox and want all replies.

    They are delivered together, so the same members get them. When the call is over, ``results`` has the reply to each
    request, unless a member has failed, has answered singly, or differs from the others.
    """

    def __init__(self, watch: Watch, first: int, batch: int) -> None:
        self.watch, self.first, self.batch = watch, first, batch
        self.waiting: list[asyncio.Future[None]] = []  # one for each request
        self.results: list[Any] | None = None
        self._answers: dict[Address, list[Raw | Answer | None]] = {}  # by member, oldest first
        self._missing: dict[Address, int] | None = None  # known when the requests have been delivered
        self._is_plain = True

    @property
    def is_over(self) -> bool:
        """Whether each member has answered all requests, or has failed."""
        return self._missing == {}

    def delivered(self, members: Iterable[Address]) -> None:
        """Record who received the requests. That is known before any answer."""
        if self._missing is None:
            self._answers = {each: [None] * len(self.waiting) for each in members}
            self._missing = dict.fromkeys(self._answers, len(self.waiting))

    def answered(self, member: Address, number: int, answers: list[Raw] | list[Answer]) -> None:
        """Record a member's answers to the requests from this number on. It answers each request once."""
        if self._missing and member in self._missing:
            self._is_plain &= type(answers[0]) is Raw
            self._answers[member][number - self.first : number - self.first + len(answers)] = answers
            self._missing[member] -= len(answers)
            if not self._missing[member]:
                del self._missing[member]

    def gone(self, member: Address) -> None:
        """Note that a member has failed or left."""
        if self._missing and self._missing.pop(member, 0):
            self._is_plain = False

    def finish(self) -> None:
        """Wake those who wait."""
        answers = list(self._answers.values())
        if self.is_over and self._is_plain and answers and answers.count(answers[0]) == len(answers):
            self.results = answers[0]
        for each in self.waiting:
            if not each.done():
                each.set_result(None)

    def single(self, index: int, returns: Any) -> CallMachine:
        """Return the completed call of one request."""
        call = CallMachine(ALL, returns)
        call.delivered(self._answers)
        for member, answers in self._answers.items():
            if (answer := answers[index]) is None:
                call.gone(member)
            else:
                call.answered(member, answer if isinstance(answer, Answer) else Answer(member, 0, "reply", answer))
        return call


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
            self.add_single(request, result)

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

    def add_single(self, request: Request, result: object) -> None:
        """Hold a reply that is a message of its own."""
        self._hold(partial(self._member.entries.run, lambda request: result, request, None))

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
                    self._member.caller._answered(each.caller, each)  # a member's own reply needs no multicast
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
