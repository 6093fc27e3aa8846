"""Listings: what an operator may see of a tool, where its handle has no call that shows it without changing anything.

A tool adds its ``Listing``, and one entry serves them all, page by page. That entry is internal, so no filter knows its
name. Instead, the filters are shown the request by which a client reads or uses the tool. So a service that refuses
that request also refuses the listing, whether its filters name what they allow or what they forbid.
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
"""The place of a row in its listing. It is the same at all members, and the empty one comes before all."""


class Listing(Protocol):
    """What one member shows of one tool."""

    def counts(self) -> dict[str, int]:
        """Return how much the tool holds of each kind."""
        ...

    def rows(self, part: str, after: Position) -> Iterable[tuple[Position, Row]]:
        """Return the rows after a position, in order. The ``part`` is a prefix of their names, or their state."""
        ...


class Query(Struct, frozen=True):
    """Asks one member for a page of rows; or without a ``part``, for the counts."""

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
    """The listings of one member."""

    def __init__(self, member: MemberInterface) -> None:
        self._member = member
        self._tools: dict[str, tuple[Listing, str, object]] = {}
        member.add_entry(LIST, Entry(handler=self._asked, body=Query), None)

    def add(self, tool: str, listing: Listing, entry: str, body: object) -> None:
        """Show a listing to those whose request to this entry, with this body, would pass the filters."""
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
    """Ask one member, preferably at this node. Raises as a call does."""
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
