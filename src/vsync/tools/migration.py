"""Migration: a new process takes the place of a member, with its rank, in one event.

The successor announces itself, and joins with the state; it is not yet in ``Service.members``. A GBCAST then puts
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
from vsync.tools.service import Service
from vsync.tools.states import AttributeState
from vsync.types import Address


class Roster(Struct):
    """The member at each rank (``places``), the announced successors, and the view of the group."""

    places: list[Address] = field(default_factory=list)
    successors: dict[Address, Address] = field(default_factory=dict)
    view: tuple[Address, ...] = ()

    def announce(self, old: Address, new: Address) -> None:
        """Record a successor, or raise ``Refused``. It replaces one that has not joined, and succeeds nobody else."""
        if old not in self.places or new in self.view or self.successors.get(old) in self.view:
            raise Refused(f"{new} cannot succeed {old}: that takes a non-member, and a member without a successor")
        self.successors = {of: each for of, each in self.successors.items() if each != new} | {old: new}

    def hand_over(self, old: Address) -> None:
        """Give a place to the successor, if that has joined."""
        if (new := self.successors.pop(old, None)) in self.view:
            assert new is not None
            self.places[self.places.index(old)] = new

    def ranked(self, view: tuple[Address, ...]) -> tuple[Address, ...]:
        """The places in this view."""
        joined = [each for each in view if each not in self.view and each not in self.successors.values()]
        self.view = view
        for old in [old for old in self.successors if old not in view]:
            self.hand_over(old)
        self.places = [each for each in self.places if each in view] + joined
        return tuple(self.places)


class Migration:
    """Lets a new process take over the rank of a member in one event: each request goes to exactly one of the two.

    All members of the service need this tool. With ``Recovery``, the successor must be at another node.

    Args:
        service: The service, which must not have joined yet.

    Raises:
        Refused: The service has joined.
    """

    def __init__(self, service: Service) -> None:
        self.service = service
        self._roster = Roster()
        self._send_hand_over = service._member.add_member_entry("hand over", self._hand_over, "gbcast")
        service.entry(self._announce, name="migrate", requires="gbcast")
        service.states["migration"] = AttributeState(self, "_roster", Roster)
        service._member.rollout.guard("migration", "migrate")
        service._member.ranked = self._ranked
        self._old: Address | None = None  # whom this process is to succeed

    @contextlib.asynccontextmanager
    async def replacing(self, old: Address) -> AsyncIterator[Service]:
        """Join as the successor of a member, and serve for the duration of an ``async with`` block.

        Use this instead of ``async with service``. The old member finishes its tasks, and then its ``serve`` returns.

        Args:
            old: The member to replace.

        Yields:
            The service, with the state and the rank of the old member.

        Raises:
            CallFailed: ``old`` is not a member, or already has a successor.
            Refused: Another process has become its successor meanwhile.
            StateLost: All members with the state failed.
            Excluded: This process has failed.
        """
        await self.service.ask("migrate", old)
        self._old = self.service._member.predecessor = old
        async with self.service as service:
            if self._has_lost_the_state():
                raise StateLost(f"all members with the state of {service.name!r} have failed: start the service again")
            if old in service.group.view.members and self._roster.successors.get(old) != service.me:
                raise Refused(f"another process is already succeeding {old}")
            for warm_up in service._member.warm_ups:
                await warm_up()
            self._send_hand_over(old)
            await service.caught_up()
            yield service

    def _has_lost_the_state(self) -> bool:
        """Whether the roster lacks the announcement: all who could have given it have failed."""
        is_unannounced = self._old in self._roster.places and self._old not in self._roster.successors
        return is_unannounced or (self._old is not None and self.service.group.brought_state)

    def _ranked(self, view: tuple[Address, ...]) -> tuple[Address, ...]:
        places = self._roster.ranked(view)
        return tuple(each for each in places if each != self.service.me) if self._has_lost_the_state() else places

    def _announce(self, request: Request[Address]) -> None:
        self._roster.announce(request.body, request.sender)

    def _hand_over(self, request: Request[Address]) -> None:
        if self._roster.successors.get(request.body) == request.sender:
            self._roster.hand_over(request.body)
            self.service._member.update_ranks()
            if request.body == self.service.me:
                self.service.stop()
