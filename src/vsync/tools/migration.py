"""Migration: a new process takes the place of a member, with its rank, in one event.

The successor announces itself, and joins with the state; so far, it is none of ``Service.members``. A GBCAST then puts
it in the place of the old one, which ends its tasks and leaves. If the old one fails before, the successor has its
place from that view on. Whoever is in the group without a place runs the entries, and its replies are null replies.

Spec: Migration.
Paper: Birman and Joseph 1987, section 3.8.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator

from msgspec import Struct, field

from vsync.node import Refused, StateLost
from vsync.tools.request import Request
from vsync.tools.service import Kept, Service
from vsync.types import Address


class Roster(Struct):
    """Who has which place; who is to succeed whom; and the view of the group."""

    places: list[Address] = field(default_factory=list)
    successors: dict[Address, Address] = field(default_factory=dict)
    view: tuple[Address, ...] = ()

    def announce(self, old: Address, new: Address) -> None:
        """Note a successor; it replaces one that has not joined, and succeeds nobody else.  Errors: ``Refused``."""
        if old not in self.places or new in self.view or self.successors.get(old) in self.view:
            raise Refused(f"expected a member that has no successor yet, and a newcomer; {old} and {new} came")
        self.successors = {of: each for of, each in self.successors.items() if each != new} | {old: new}

    def hand_over(self, old: Address) -> None:
        """Give a place to the successor, if that has joined."""
        if (new := self.successors.pop(old, None)) in self.view:
            assert new is not None
            self.places[self.places.index(old)] = new

    def ranked(self, view: tuple[Address, ...]) -> tuple[Address, ...]:
        """The places in this view."""
        come = [each for each in view if each not in self.view and each not in self.successors.values()]
        self.view = view
        for old in [old for old in self.successors if old not in view]:
            self.hand_over(old)
        self.places = [each for each in self.places if each in view] + come
        return tuple(self.places)


class Migration:
    """Lets the members of a service migrate. All of them need it."""

    def __init__(self, service: Service) -> None:
        self.service = service
        self.roster = Roster()
        self._send_hand_over = service.among_members("hand over", self._hand_over, "gbcast")
        service.entry(self._announce, name="migrate", requires="gbcast")
        service.states["migration"] = Kept(self, "roster", Roster)
        service.ranked = self._ranked
        self._old: Address | None = None  # whom this process is to succeed

    @contextlib.asynccontextmanager
    async def replacing(self, old: Address) -> AsyncIterator[Service]:
        """Be a member while the block lasts, in the place of this one, whose ``serve`` returns."""
        await self.service.ask("migrate", old)
        self._old = old
        async with self.service as service:
            if self._has_lost_the_state():
                raise StateLost(
                    f"expected the state of {service.name!r}, but all who had it have failed: start it anew"
                )
            if old in service.group.view.members and self.roster.successors.get(old) != service.me:
                raise Refused(f"expected to succeed {old}, but another process does")
            for warm_up in service.warm_ups:
                await warm_up()
            self._send_hand_over(old)
            await service.caught_up()
            yield service

    def _has_lost_the_state(self) -> bool:
        """Whether the roster lacks the announcement: all who could have given it have failed."""
        is_unannounced = self._old in self.roster.places and self._old not in self.roster.successors
        return is_unannounced or (self._old is not None and self.service.group.brought_state)

    def _ranked(self, view: tuple[Address, ...]) -> tuple[Address, ...]:
        places = self.roster.ranked(view)
        return tuple(each for each in places if each != self.service.me) if self._has_lost_the_state() else places

    def _announce(self, request: Request[Address]) -> None:
        self.roster.announce(request.body, request.sender)

    def _hand_over(self, request: Request[Address]) -> None:
        if self.roster.successors.get(request.body) == request.sender:
            self.roster.hand_over(request.body)
            self.service.rank_anew()
            if request.body == self.service.me:
                self.service.stop()
