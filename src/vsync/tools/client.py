"""Group RPC, for who asks. It need not be a member.

Spec: CoordinatorCohort (the caller).
Paper: Birman and Joseph 1987, sections 3.2, 3.3 and 5 (the check of the multicast).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, TypeVar, cast, get_args

from vsync.messages import Primitive
from vsync.node import Node, Refused
from vsync.tools.caller import Caller, Watch
from vsync.tools.envelopes import ENTRIES, OWN
from vsync.tools.replies import ALL, QUORUM, Replies, Wants

SIGNAL: Final = "signal "
ANY: Final = cast(type[Any], Any)

if TYPE_CHECKING:
    import typing_extensions

    T = typing_extensions.TypeVar("T", default=Any)
else:
    T = TypeVar("T")


class Client:
    """Calls the entries of the service with this name. The first call also asks which there are.

    ``by`` is the multicast; without it, the one that the entry requires, or else CBCAST.
    Errors: ``Refused`` for an unknown entry, or a multicast that it does not take; ``Unanswered``; ``EntryFailed``.
    """

    def __init__(self, node: Node, name: str) -> None:
        self.node = node
        self.name = name

    async def ask(
        self,
        entry: str,
        body: object = None,
        *,
        wants: Wants = ALL,
        by: Primitive | None = None,
        returns: type[T] = ANY,
    ) -> Replies[T]:
        """Send a request to all members, and wait for so many replies. If this is cancelled, it may have been sent."""
        if wants not in (ALL, QUORUM) and not (isinstance(wants, int) and wants >= 0):
            raise Refused(f"expected to want a number of replies, ALL or QUORUM; {wants!r} came")
        caller, watch, kind = await self.way_to(entry, by)
        return await caller.ask(watch, entry, body, kind, wants, returns)

    async def call(self, entry: str, body: object = None, *, by: Primitive | None = None, returns: type[T] = ANY) -> T:
        """The first reply."""
        return (await self.ask(entry, body, wants=1, by=by, returns=returns))[0].body

    async def send(self, entry: str, body: object = None, *, by: Primitive | None = None) -> None:
        """Want no reply, and go on at once."""
        await self.ask(entry, body, wants=0, by=by)

    async def signal(self, name: str) -> None:
        """Let all members run their routine for this signal, at the same point of their events."""
        await self.ask(SIGNAL + name)

    async def way_to(self, entry: str, by: Primitive | None = None) -> tuple[Caller, Watch, Primitive]:
        """For tools: the caller, the present group, and the multicast for this entry."""
        caller = await self._caller()
        watch = await caller.watch(self.name)
        if entry not in watch.entries:
            (told,) = await caller.ask(watch, ENTRIES, None, "cbcast", 1, dict[str, Primitive | None])
            watch.entries |= told.body
        kind = by or watch.entries.get(entry) or "cbcast"
        if reason := misfit(watch.entries, entry, kind):
            raise Refused(f"{self.name!r}: {reason}")
        return caller, watch, kind

    async def _caller(self) -> Caller:
        """That of the node's present process."""
        return Caller.of(await self.node.process())


def misfit(entries: dict[str, Primitive | None], entry: str, kind: str) -> str:
    """Why these entries take no such request; empty if they do."""
    if entry not in entries:
        known = ", ".join(repr(name) for name in entries if not name.startswith(OWN))
        return f"expected one of its entries ({known or 'there is none'}); {entry!r} came"
    allowed = (entries[entry],) if entries[entry] else get_args(Primitive)
    return "" if kind in allowed else f"expected {entry!r} by {' or '.join(map(str, allowed))}; {kind} came"
