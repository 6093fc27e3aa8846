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
    """The log of a member, and the watch over its health. ``vsync.tools.durability.recovery`` implements it."""

    def serving(self) -> AbstractAsyncContextManager[None]:
        """Decide whether to join the group or to restart it from the log, and then enclose the member's ``serving``."""

    def reply_when_logged(self, request: Request) -> None:
        """Answer a barrier when all earlier updates are on disk."""

    def are_enough(self, members: Iterable[Address]) -> bool:
        """Whether these members could acknowledge updates without the others."""

    def delay_client(self, request: Request) -> bool:
        """Take a client's request for the entries, and return True if it is answered later."""

    def session_renewed(self, process: Address) -> None:
        """Note that this process continues a session."""

    def hang_reported(self, hang: Hang, daemon: Address) -> None:
        """Take a daemon's report that a member hangs."""


class AccessPart(Protocol):
    """Decides who may join and get the state. ``vsync.tools.members.protection`` implements it."""

    def check_is_complete(self) -> None:
        """Raise ``Refused`` if a process could evade the checks by joining. This is called before each membership."""

    def join(self, create: bool) -> AbstractAsyncContextManager[Group]:
        """Get admitted, and enclose the member's own ``join``. It may create the group only if ``create``."""

    def is_admitted(self, process: Address) -> bool:
        """Whether a process that has shown the group's credentials may have the state."""


class MigrationPart(Protocol):
    """Lets a successor take the rank of a member. ``vsync.tools.coordination.migration`` implements it."""

    def ranked(self, view: tuple[Address, ...]) -> tuple[Address, ...]:
        """Take the members of the group's present view, and return those that have a rank, in its order."""
