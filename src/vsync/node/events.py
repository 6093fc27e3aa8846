"""What an application is told: the events of its groups, and the errors of its calls.

Spec: the events of VirtualSynchrony.
Paper: Birman and Joseph 1987, sections 3.2 and 3.3.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Iterator
from typing import Any, Protocol

from msgspec import Struct

from vsync.errors import VsyncError
from vsync.types import Address


class View(Struct, frozen=True):
    """The members of a group from now on, oldest first; ``rank`` is the place of this one among them, from 0."""

    members: tuple[Address, ...]
    rank: int
    number: int


class Message(Struct, frozen=True, gc=False):
    """A multicast: its content, and the process that has sent it."""

    body: Any
    sender: Address


class Unreadable(Struct, frozen=True):
    """A multicast whose content does not have the expected type: why not, and who has sent it."""

    reason: str
    sender: Address


class Configured(Struct, frozen=True):
    """A part of the group's configuration has a new value."""

    key: str
    value: str


class Majority(Struct, frozen=True):
    """The node has lost its lease from the majority of the cluster, or the majority is ``present`` again."""

    present: bool


Event = View | Message | Unreadable | Configured


class State(Protocol):
    """What each member of a group keeps, and a new member gets. Both methods may be ``async``.

    ``save`` returns bytes, and ``load`` gets them. Or ``save`` is a generator of chunks of bytes: then an ``async``
    ``load`` gets an async iterator of the same chunks, and a plain one a list. ``load`` replaces all that was there.
    """

    def save(self) -> bytes | Awaitable[bytes] | Iterator[bytes] | AsyncIterator[bytes]: ...

    def load(self, data: Any, /) -> object: ...


class Refused(VsyncError):
    """A call was refused, and has changed nothing."""


class StateLost(Refused):
    """No member is left that could give a joiner the state of the group. The joiner has left it again."""


class NoGroup(Refused):
    """There is no group of this name."""


class WrongCredentials(Refused):
    """The group does not admit this process."""


class Excluded(VsyncError):
    """The process has failed for the others, and is in none of its groups any more. It may join them anew."""


class StateIncomplete(StateLost, Excluded):
    """The state was lost while the joiner was loading it, and its object holds a part. Join again with a fresh one."""


OWN = "vsync."
"""The beginning of the tags, and of the names of entries and groups that the tools have for themselves."""
LOBBY = OWN + "lobby "
"""The beginning of the name of a group in which members wait to restart another group from their logs."""

NOT_OPEN = "expected a node that is open: make this call inside `async with Node(...) as node`"


def state_lost(name: str) -> str:
    """Why a join is refused that may not create its group."""
    return f"the state of {name!r} is lost, since all members that had it are gone: create=True accepts a new one"


def no_group(name: str) -> str:
    """Why a call that names a group is refused."""
    return f"expected the name of a group, but there is no group {name!r}: somebody has to join it first"
