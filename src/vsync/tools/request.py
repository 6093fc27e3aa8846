"""A request, as an entry gets it, and the ways to answer it.

Spec: CoordinatorCohort (Reply, PassOver).
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Generic, Literal, TypeVar

from vsync.node.client.outbox import Route
from vsync.node.client.process import Process, fitting_route
from vsync.node.events import Refused
from vsync.tools.envelopes import Answer, Ask, raw
from vsync.types import Address

T = TypeVar("T")


class Request(Generic[T]):
    """``members`` are those of the service when it came, the same at all; ``rank`` is the place of this one.

    Each member answers once; further answers are dropped.
    """

    body: T

    def __init__(self, ask: Ask, sender: Address, members: tuple[Address, ...], process: Process) -> None:
        self.entry = ask.entry
        self.sender = sender
        self.members = members
        self.rank = members.index(process.address) if process.address in members else len(members)
        self.wants_replies = ask.wants_replies
        self.is_answered = self.is_deferred = self._is_last = False
        self.ask = ask
        self.quorum = 0
        self.copies: tuple[Address, ...] = ()  # who else gets the answer
        self.is_update = False  # whether all members have to succeed with it, or all to fail
        self.process = process
        self.post: Callable[[Route, object], None] = process.post  # sends the answer

    @property
    def id(self) -> str:
        """A name that all members have for this request, and for no other one, even after a restart."""
        return f"{self.sender}#{self.ask.number}"

    def reply(self, body: object, *, cc: Iterable[Address] = ()) -> None:
        """Reply; the same multicast takes copies to the processes and groups ``cc``.  Errors: ``Refused``."""
        cc = fitting_route(tuple(cc), "cbcast")[0]
        if not (self.wants_replies or self.copies or cc):
            raise Refused(f"expected somebody to reply to, but {self.sender} wants no reply: see wants_replies")
        if self.rank < min(self.quorum or len(self.members), len(self.members)):
            self._answer("reply", body, cc)
        self.pass_over()

    def pass_over(self) -> None:
        """Send a null reply: the caller is not to wait for this member."""
        self._answer("null", None)

    def refuse(self, reason: str) -> None:
        """Answer with an error."""
        self._answer("error", reason[:1000].encode(errors="replace").decode())

    def defer(self) -> None:
        """Answer later, not when the entry returns. The caller waits until then."""
        self.is_deferred = True

    def speak_for(self, group: Address) -> None:
        """For tools: the answer of this member is that of all, and they get a copy."""
        self.copies, self._is_last = (group,), True

    def finish(self, result: Any) -> None:
        """Answer with what an entry has returned: None is a null reply."""
        if result is not None and (self.wants_replies or self.copies):
            self.reply(result)
        self.pass_over()

    def _answer(self, what: Literal["reply", "null", "error"], body: object, cc: tuple[Address, ...] = ()) -> None:
        to = (self.sender, *self.copies, *cc) if self.wants_replies else (*self.copies, *cc)
        if to and not self.is_answered:
            answer = Answer(self.sender, self.ask.number, what, raw(body), self.quorum, self._is_last)
            self.post((tuple(dict.fromkeys(to)), "cbcast"), answer)
        self.is_answered = True
