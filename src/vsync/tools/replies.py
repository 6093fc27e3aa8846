"""The replies to one call of group RPC, and when the call is over. This does no I/O.

Spec: CoordinatorCohort (Answered, Unanswered).
Paper: Birman and Joseph 1987, sections 3.2 and 3.3.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any, Final, Generic, Literal, NamedTuple, TypeVar

from vsync.errors import VsyncError
from vsync.node.bodies import UNREADABLE, decoder_of
from vsync.tools.envelopes import Answer
from vsync.types import Address

ALL: Final = "all"
"""Wait for each member, unless it fails or sends a null reply."""
QUORUM: Final = "quorum"
"""Wait for as many replies as they say."""
Wants = int | Literal["all", "quorum"]

T = TypeVar("T")


class Reply(NamedTuple, Generic[T]):
    """What one member has replied."""

    body: T
    sender: Address


class Replies(list[Reply[T]]):
    """The replies, by the age of their senders; and why no more came from the ``members`` that got the request."""

    def __init__(self) -> None:
        self.members: tuple[Address, ...] = ()
        self.passed: list[Address] = []  # they have sent a null reply
        self.failed: list[Address] = []  # they have failed or left, without an answer
        self.errors: dict[Address, str] = {}

    @property
    def bodies(self) -> list[T]:
        """The replies without their senders."""
        return [each.body for each in self]


class CallFailed(VsyncError):
    """A call has not got the replies that it wants. It may have had its effect; ``replies`` is what has come."""

    def __init__(self, reason: str, replies: Replies[Any] | None = None) -> None:
        super().__init__(reason)
        self.replies = Replies() if replies is None else replies


class Unanswered(CallFailed):
    """There is no such group, or too many of its members have failed or sent null replies."""


class EntryFailed(CallFailed):
    """A member has refused the request, or its entry has raised an error."""


class CallMachine:
    """A call that wants so many replies of this type; only from the members ``among`` these, if they are given."""

    def __init__(self, wants: Wants, returns: Any, among: Collection[Address] | None = None) -> None:
        self.wants = wants
        self._among = among
        self.replies: Replies[Any] = Replies()
        self.awaited: set[Address] | None = None  # known when the request has been delivered
        self._decode = decoder_of(returns)

    @property
    def is_over(self) -> bool:
        """Whether there are enough replies, or no more can come."""
        return len(self.replies) == self.wants or self.awaited == set()

    def delivered(self, members: Iterable[Address]) -> None:
        """Note who has got the request. That is known before any answer."""
        self.replies.members = tuple(members if self._among is None else filter(self._among.__contains__, members))
        self.awaited = set(self.replies.members)

    def answered(self, member: Address, answer: Answer) -> None:
        """Take an answer, unless it is a second one, or too late."""
        if not self._was_awaited(member):
            return
        if answer.is_last:
            self.awaited = set()
        try:
            if answer.what == "null":
                self.replies.passed.append(member)
            elif answer.what == "error":
                self.replies.errors[member] = decoder_of(str)(answer.body)
            else:
                self.replies.append(Reply(self._decode(answer.body), member))
                self.wants = (answer.quorum or ALL) if self.wants == QUORUM else self.wants
        except UNREADABLE as error:
            self.replies.errors[member] = f"its reply has another type: {error}"

    def gone(self, member: Address) -> None:
        """Note that a member has failed or left."""
        if self._was_awaited(member):
            self.replies.failed.append(member)

    def narrow(self) -> None:
        """Wait no more for those that have been taken out of ``among``."""
        for member in self.replies.members:
            if self._among is not None and member not in self._among:
                self.gone(member)

    def result(self, name: str) -> Replies[Any]:
        """The replies, when the call of this entry is over.  Errors: ``EntryFailed``, ``Unanswered``."""
        replies = self.replies
        replies.sort(key=lambda reply: replies.members.index(reply.sender))
        if len(replies) == self.wants or (self.wants == ALL and not replies.errors and (replies or replies.passed)):
            return replies
        for member, reason in replies.errors.items():
            raise EntryFailed(f"{name} at {member}: {reason}", replies)
        advice = "ask again if the request bears that" if replies.failed else "None is no reply; want fewer, or ALL"
        raise Unanswered(
            f"{name} wants {self.wants} of {len(replies.members)} members to reply; {len(replies)} did, "
            f"{len(replies.passed)} passed, {len(replies.failed)} failed: {advice}",
            replies,
        )

    def _was_awaited(self, member: Address) -> bool:
        if not self.awaited or member not in self.awaited or self.is_over:
            return False
        self.awaited.remove(member)
        return True
