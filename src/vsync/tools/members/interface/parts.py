"""The optional parts of a member: recovery, access control and migration.

Most tools only add entries and states, and hear of events through ``hooks``. These three change what a member is: how
it joins, when it replies, and which rank it has. So the member has an attribute for each, which is None until the
application adds that part, and calls it by name. For example, ``Recovery(service)`` sets ``member.recovery``, and the
member then answers a barrier with ``self.recovery.reply_when_logged(request)``.

The protocols are defined here, so that ``members`` need not import the packages that implement them.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import AbstractAsyncContextManager
from typing import Protocol

from vsync.node import Group
from vsync.node.values.sick_members import Hang
from vsync.tools.rpc.request import Request
from vsync.types import Address


class RecoveryPart(Protocol):
    """What a member needs from ``Recovery``, which writes its log and monitors its health.

    ``vsync.tools.durability.recovery`` implements this protocol.
    """

    def serving(self) -> AbstractAsyncContextManager[None]:
        """Return a context manager that joins the group, or restarts it from the log, and then serves requests."""

    def reply_when_logged(self, request: Request) -> None:
        """Answer a barrier when all earlier updates are on disk."""

    def are_enough(self, members: Iterable[Address]) -> bool:
        """Return whether ``members`` alone have enough logs to acknowledge updates."""

    def delay_client(self, request: Request) -> bool:
        """Offer ``Recovery`` a client's request for the table of entries, in case it wants the client to wait.

        Returns True if ``Recovery`` will answer the request later, and False if the member should answer it now.
        """

    def session_renewed(self, process: Address) -> None:
        """Notify ``Recovery`` that ``process`` has renewed a session, which it continues after an exclusion."""

    def hang_reported(self, hang: Hang, daemon: Address) -> None:
        """Handle a daemon's report that a member hangs."""


class AccessPart(Protocol):
    """Decides who may join and get the state. ``vsync.tools.members.protection`` implements it."""

    def check_is_complete(self) -> None:
        """Raise ``Refused`` if the access control has a gap, because any process could evade it by joining the group.

        This is called before each join.
        """

    def join(self, create: bool) -> AbstractAsyncContextManager[Group]:
        """Return a context manager that gets this member admitted, joins the group, and yields the ``Group``.

        If the group does not exist, it is created only if ``create`` is true.
        """

    def is_admitted(self, process: Address) -> bool:
        """Return whether ``process``, which has shown the group's credentials, may also get the state."""


class MigrationPart(Protocol):
    """Lets a successor take the rank of a member. ``vsync.tools.coordination.migration`` implements it."""

    def ranked(self, view: tuple[Address, ...]) -> tuple[Address, ...]:
        """Return the members of ``view`` that have a rank, in the order of their ranks.

        During a migration, only one of the old member and its successor has a rank.
        """
