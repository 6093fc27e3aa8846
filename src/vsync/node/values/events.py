"""What an application receives: the events of its groups, and the errors that its calls raise.

Spec: the events of GroupService.
Paper: Birman and Joseph 1987, sections 3.2 and 3.3.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Iterator
from typing import TYPE_CHECKING, Any, Generic, Protocol, TypeAlias, TypeVar

from msgspec import Struct

from vsync.errors import ON_CALL_ERROR, Refused, VsyncError
from vsync.types import Address

if TYPE_CHECKING:  # `typing.TypeVar` has no defaults before Python 3.13, and only type checkers need them
    import typing_extensions

    T = typing_extensions.TypeVar("T", default=Any)
    T_co = typing_extensions.TypeVar("T_co", covariant=True, default=Any)
else:
    T = TypeVar("T")
    T_co = TypeVar("T_co", covariant=True)


class View(Struct, frozen=True):
    """A new membership of a group. It is the first event of every member.

    Attributes:
        members: The addresses of the members, oldest first.
        rank: The index of this member in ``members``. Rank 0 is the oldest member.
        number: The number of the view. It increases with each view of the group.
    """

    members: tuple[Address, ...]
    rank: int
    number: int


class Message(Struct, Generic[T_co], frozen=True, gc=False):
    """A delivered multicast. ``Message[T]`` has a body of type ``T``; a bare ``Message`` has any body.

    Attributes:
        body: The content, decoded as the type that was passed as ``messages``.
        sender: The address of the process that sent it. Members also receive their own multicasts.
    """

    body: T_co
    sender: Address


class Unreadable(Struct, frozen=True):
    """A delivered multicast whose body does not have the type that was passed as ``messages``.

    Attributes:
        reason: The decoder's error message.
        sender: The address of the process that sent it.
    """

    reason: str
    sender: Address


class Configured(Struct, frozen=True):
    """A member has set a key of the group's configuration with ``Group.configure``, perhaps to the same value.

    Attributes:
        key: The key that was set.
        value: Its value from now on.
    """

    key: str
    value: str


class Majority(Struct, frozen=True):
    """The node has lost or regained its lease from the majority of its view. See ``Node.monitor_majority``.

    The view shrinks when failed nodes are evicted, so this can be less than half of the configured cluster.

    Attributes:
        present: True if the node holds a lease again, false if it has lost it.
    """

    present: bool


Event: TypeAlias = View | Message[T] | Unreadable | Configured
"""What ``async for event in group`` yields. ``Event[T]`` is an event of a ``Group[T]``."""


class State(Protocol):
    """The replicated state of a group: any object with ``save`` and ``load``. Both methods may be ``async``.

    Pass it to ``Node.join``. The oldest member saves its state at the view in which a process joins, and the joiner
    loads it before its ``async with`` block begins.
    """

    def save(self) -> bytes | Awaitable[bytes] | Iterator[bytes] | AsyncIterator[bytes]:
        """Serialize the state. The member receives no events until this has finished.

        Returns:
            The state as bytes. To stream a large state, write ``save`` as a generator that yields chunks of bytes.
        """
        ...

    def load(self, data: Any, /) -> object:
        """Replace the whole state with one that another member has saved.

        Args:
            data: The bytes that ``save`` returned. If ``save`` is a generator or returns an iterator, an ``async``
                ``load`` gets an async iterator over the same chunks, and a plain one gets a list of them.
        """
        ...


class StateLost(Refused):
    """All members that had the group's state are gone, and the join had ``create=False``.

    The joiner has left again. If ``load`` had begun, its state object is partial.
    """


class NoGroup(Refused):
    """The call names a group that does not exist."""


class WrongCredentials(Refused):
    """The group does not accept the credentials of this process."""


class Excluded(VsyncError):
    """The other members consider this process failed, and have removed it from all its groups.

    Its last multicasts may be lost, and every further call on those groups raises this error. The application can join
    again with a fresh state; ``vsync.run`` does that by calling a member's ``main`` again.
    """

    def __init__(self, *args: object, **keywords: object) -> None:
        super().__init__(*args, **keywords)
        ON_CALL_ERROR.get()(self)


class StateIncomplete(StateLost, Excluded):
    """The group's state was lost while the joiner was loading it. Its state object is partial: join with a new one."""


OWN = "vsync."
"""The prefix of the tags, handler names and group names that are reserved for ``vsync.tools``."""
LOBBY = OWN + "lobby "
"""The prefix of the name of a group in which members wait to restart another group from their logs."""


def group_title(name: str) -> str | None:
    """Return the name under which a group is shown to users, or None for an internal group of the tools."""
    if name.startswith((f"{OWN}election ", f"{OWN}news ")):
        return name.removeprefix(OWN)
    return None if name.startswith(OWN) else name


PRESENCE = OWN + "presence "
"""The prefix of the name of a session's group, whose only member is the process that holds the session."""
TIMED_OUT = OWN + "timed out "
"""The prefix of the name of a marker group, which shows that a frozen process was removed from another group.

The rest of the name is the name of that other group.
"""
TOO_FEW = OWN + "too few for "
"""The prefix of the name of a group that exists while a logged service has too few members to acknowledge updates."""
NO_SPACE_FOR = OWN + "no space for "
"""The prefix of the name of a group by which members of a logged service show that their disks are nearly full."""

REMOVED = "has been removed from the cluster"
NOT_OPEN = "the node is not open: make this call inside `async with Node(...) as node`"


def state_lost(name: str) -> str:
    """Return the message for a join with ``create=False`` whose group has lost its state."""
    return f"the state of {name!r} is lost, since all members that had it are gone: create=True accepts a new one"


def no_group(name: str) -> str:
    """Return the message for a call that names a group which does not exist."""
    return f"there is no group {name!r}: check the name, or start a member first"
