"""A request, as an entry gets it, and the ways to answer it.

Spec: GroupRpc (Serve); CoordinatorCohort (Reply, PassOver, Decline).
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Final, Generic, Literal

from msgspec import Raw

from vsync.errors import Refused
from vsync.node.client.outbox import Route
from vsync.node.client.process import Process, validated_route
from vsync.node.values.events import T
from vsync.tools.rpc.envelopes import Answer, Ask, ErrorAnswer, raw
from vsync.tools.rpc.refusal_codes import Code
from vsync.types import Address

NOBODY: Final = Address(0, 1)
"""The successor that a member names when it declines a request. It is no member, since no site has the number 0."""


class Request(Generic[T]):
    """A request, as the service passes it to an entry. ``Request[T]`` has a body that was decoded as ``T``.

    An entry usually answers by returning a value. Each member answers once; further answers are dropped, as is the
    answer of a member that has left the service since it got the request, even if it has joined again.

    Attributes:
        body: The argument of the call.
        entry: The name of the entry.
        sender: The calling process. The site sets it, so it cannot be forged.
        members: The members of the service when the request was delivered; the same at all of them.
        rank: The index of this member in ``members``.
        wants_replies: Whether the caller waits for replies.
        is_answered: Whether this member has answered.
    """

    body: T
    _instead_of: Address | None = None  # the migrating member that has passed this request on to this one
    # Set by a handler whose reply counts even if this member is a successor in a migration, and has no rank yet.
    _answers_at_any_rank = False
    _stands_by = False  # whether this member is a cohort, which answers only if it takes over
    _sends_result = True  # whether what the handler returns is the reply
    _cohorts: tuple[Address, ...] = ()  # the members that are next in line if this member fails
    _seconds: float | None = None  # the timeout of its task
    _outcome: Raw | BaseException | None = None  # the result or error of an update, once a replica has applied it

    def __init__(
        self, ask: Ask, sender: Address, members: tuple[Address, ...], process: Process, service: str = ""
    ) -> None:
        self.entry = ask.entry
        self.sender = sender
        self.members = members
        self.rank = members.index(process.address) if process.address in members else len(members)
        self.wants_replies = ask.wants_replies
        self.is_answered = self._is_deferred = self._is_last = False
        self._ask = ask
        self._service = "" if ask.single is None else service  # named in the answer if the request went to a list
        self._quorum = 0
        self._copies: tuple[Address, ...] = ()  # who else gets the answer
        self._is_update = False  # whether it must succeed at all members or at none
        self._process = process
        self._post: Callable[[Route, object], None] = process.post  # sends the answer
        self._is_void: Callable[[], bool] = bool  # whether the membership to which it was delivered has ended

    @property
    def id(self) -> str:
        """An idempotency key: the same at all members, and never used for another request, even after a restart."""
        return f"{self.sender}#{self._ask.number}"

    def reply(self, body: object, *, cc: Iterable[Address] = ()) -> None:
        """Send this member's reply.

        Args:
            body: The reply. Unlike a return value of the entry, it may be None.
            cc: Processes and groups that get a copy in the same multicast, as an ``Answer``. Listing the caller has no
                effect: it gets only the reply that it has asked for.

        Raises:
            Refused: Nobody wants a reply, or the body cannot be encoded.
        """
        cc = validated_route(tuple(cc), "cbcast")[0]
        if not (self.wants_replies or self._copies or cc):
            raise Refused(f"{self.sender} wants no reply: check request.wants_replies first")
        rank = 0 if self._answers_at_any_rank else self.rank
        if rank < min(self._quorum or len(self.members), len(self.members)):
            self._answer("reply", body, cc)
        self.skip()

    def skip(self) -> None:
        """Send a null reply, so that the caller does not wait for this member."""
        self._answer("null", None)

    def refuse(self, reason: str) -> None:
        """Answer with an error, which the caller gets as ``EntryFailed``.

        Args:
            reason: The message; it is cut to 1,000 characters.
        """
        self._refuse(reason, Code.OTHER)

    def defer(self) -> None:
        """Do not answer when the entry returns. The caller waits until ``reply``, ``skip`` or ``refuse`` is called.

        The members are not told if the caller gives up. So answer each deferred request in the end, if only with
        ``skip``.
        """
        self._is_deferred = True

    @property
    def _is_single(self) -> bool:
        """Whether the request was addressed to this member alone, rather than to all members of the service."""
        return self._ask.single is not None and self._ask.single.get(self._process.address) == self._service

    def _answer_for_group(self, group: Address) -> None:
        """Make this member's answer the final one for the whole group, so that the caller waits for no other member.

        The group gets a copy of the answer.
        """
        self._copies, self._is_last = (group,), True

    def _inherit(self, predecessor: Address, rank: int) -> None:
        """Make this member answer on behalf of ``predecessor``, a migrating member that has passed the request on.

        ``rank`` is the rank that the predecessor had for this request.
        """
        self._instead_of, self.rank = predecessor, rank

    def _refuse(self, reason: str, code: Code) -> None:
        """Answer with an error message and a refusal code, by which the caller's tool can recognize the cause."""
        self._answer("error", reason[:1000].encode(errors="replace").decode(), code=code)

    def _decline(self) -> None:
        """Notify the caller, and any members that stand by, that this member will never begin the request.

        A plain null reply would not do: if the members divide the work by rank, it would hide that this member's share
        is missing. So the answer passes the request on to ``NOBODY``, an address that is no member. The caller then
        counts this member as having left.

        Spec: CoordinatorCohort!Decline.
        """
        self._is_last = False
        self._answer("null", None, heir=NOBODY if self.rank < len(self.members) else None)

    def _finish(self, result: Any) -> None:
        """Answer the request with the value that its handler has returned. None becomes a null reply."""
        if result is not None and self._sends_result and (self.wants_replies or self._copies):
            self.reply(result)
        self.skip()

    def _answer(
        self,
        what: Literal["reply", "null", "error"],
        body: object,
        cc: tuple[Address, ...] = (),
        heir: Address | None = None,
        code: Code | None = None,
    ) -> None:
        """Send this member's answer, unless nobody wants it or one has been sent.  Spec: GroupRpc!Serve."""
        to = (self.sender, *self._copies, *cc) if self.wants_replies else (*self._copies, *cc)
        if to and not self.is_answered and not self._is_void():
            number, quorum, instead_of = self._ask.number, self._quorum, self._instead_of
            fields = self.sender, number, what, raw(body), quorum, self._is_last, heir, instead_of, self._service
            answer = Answer(*fields) if code is None else ErrorAnswer(*fields, code.value)
            self._post((tuple(dict.fromkeys(to)), "cbcast"), answer)
        self.is_answered = True
