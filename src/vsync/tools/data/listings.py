"""Lets ``vsync inspect`` list the contents of tools whose handles have no read-only call for that.

Each such tool registers a ``Listing``, and one entry serves all listings, page by page. That entry is internal, so the
service's access filters do not know its name. Instead, the filters are shown the request by which a client would read
or use the tool. A service that refuses that request therefore also refuses the listing, whether its filters name what
they allow or what they forbid.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final, Protocol

from msgspec import Struct

from vsync.node import Refused
from vsync.node.values.bodies import encoded
from vsync.tools.data.hosted import page_of
from vsync.tools.members.interface import MemberInterface
from vsync.tools.rpc.access import passes_filters
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.entries import Entry
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.replies import EntryFailed, Unanswered
from vsync.tools.rpc.request import Request
from vsync.types import Address

LIST: Final = OWN + "list"

Row = dict[str, Any]
Position = tuple[Any, ...]
"""The sort key of a row in a listing. It is the same at all members. The empty tuple comes before every row."""


class Listing(Protocol):
    """A read-only view of one tool's contents at one member, for ``vsync inspect``."""

    def counts(self) -> dict[str, int]:
        """Return the tool's summary figures by name, such as a queue's numbers of waiting and failed jobs."""
        ...

    def rows(self, part: str, after: Position) -> Iterable[tuple[Position, Row]]:
        """Return the rows whose positions come after ``after``, in order, each paired with its position.

        ``part`` selects the rows. Depending on the tool, it is a prefix of their names, or a state such as "failed".
        """
        ...


class Query(Struct, frozen=True):
    """A request to one member for a page of a tool's listing. If ``part`` is None, it asks for the tool's counts."""

    member: Address
    tool: str
    part: str | None
    after: Position


class Page(Struct, frozen=True):
    """The answer to a ``Query``."""

    rows: list[tuple[Position, Row]] = []
    is_last: bool = True
    counts: dict[str, int | bool] = {}


class Listings:
    """The registry of one member's listings, which serves the requests of ``vsync inspect`` for them."""

    def __init__(self, member: MemberInterface) -> None:
        self._member = member
        self._tools: dict[str, tuple[Listing, str, object]] = {}
        member.add_entry(LIST, Entry(handler=self._asked, body=Query), None)

    def add(self, tool: str, listing: Listing, entry: str, body: object) -> None:
        """Register ``listing`` under the name ``tool``.

        A client may see the listing only if the service's access filters would let that client call ``entry`` with
        ``body``.
        """
        self._tools[tool] = listing, entry, body

    def _asked(self, request: Request[Any]) -> Page | None:
        member, query = self._member, request.body
        if query.tool not in self._tools:
            raise Refused(f"this member has no {query.tool}")
        listing, request.entry, request.body = self._tools[query.tool]
        if not passes_filters(member.entries.filters, request) or query.member != member.group.me:
            return None
        request._answers_at_any_rank = True  # a successor has the tools, too
        member.gate.hold(request, max((each.changed_at for each in member.states.replicas.values()), default=0))
        if query.part is None:
            return Page(counts=listing.counts())
        return Page(*page_of(listing.rows(query.part, query.after), lambda row: len(encoded(row))))


async def listed(caller: Caller, service: str, tool: str, part: str | None, after: Position = ()) -> Page:
    """Fetch one page of a tool's listing from a member of ``service``, preferably a member at this node.

    If ``part`` is None, the page has the tool's counts instead of rows. Raises the same errors as any call to a
    service.
    """
    watch = await caller.watches.of(service)
    while watch.members:
        member = min(watch.members, key=lambda each: each.site != caller.process.address.site)
        query = Query(member, tool, part, after)
        try:
            page: Page = (await caller.ask(watch, LIST, query, "cbcast", 1, Page, among=[member]))[0].body
            return page
        except Unanswered:
            if member in watch.members:
                raise
        except EntryFailed as error:
            raise EntryFailed(f"{member} has refused: {error.replies.errors[member]}", error.replies) from None
    raise Unanswered(f"all members of {service!r} have failed or left")
