"""The requests of processes to their site.

A site carries out the requests of each process in order: each when the one before has been done or refused, and the
protocols below may begin a multicast.

Credentials are shown to nobody. Sites keep and send a digest of them in their place.

Spec: Groups, the actions of processes.
Paper: Birman and Joseph 1987, sections 3.1 to 3.4.
"""

from __future__ import annotations

import hashlib
from functools import cache
from typing import TypeVar, get_type_hints

import msgspec
from attrs import field, frozen

from vsync.errors import LocalProtocolError
from vsync.messages import Configure, EnrolProcess, LeaveGroup, Primitive
from vsync.symbol_table import SymbolTable
from vsync.types import Address, WireStruct


@frozen(kw_only=True)
class Joining:
    """Join the group of this name; with ``create``, create it if there is none."""

    process: Address
    name: str
    credentials: str = field(repr=False)
    create: bool
    with_state: bool


@frozen(kw_only=True)
class Creating:
    """Create a group."""

    process: Address
    name: str
    credentials: str = field(repr=False)


class Multicasting(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """Multicast a message; ``cached`` has the numbers of the group views that the process knows."""

    process: Address
    to: tuple[Address, ...]
    kind: Primitive
    payload: SymbolTable
    cached: tuple[tuple[Address, int], ...]


@frozen(kw_only=True)
class Flushing:
    """Wait until everything that the process has multicast is stable."""

    process: Address
    ticket: int


@frozen(kw_only=True)
class Changing:
    """Leave a group, add another process to it, or configure it."""

    process: Address
    change: LeaveGroup | EnrolProcess | Configure


@frozen(kw_only=True)
class Killing:
    """Stop all members of a group."""

    process: Address
    group: Address
    credentials: str = field(repr=False)


Request = Joining | Creating | Multicasting | Flushing | Changing | Killing
"""Anything that a process can ask of its site."""
R = TypeVar("R", bound=Request | msgspec.Struct)


def sealed(credentials: str, group: Address) -> str:
    """What stands for the credentials of a group in all that sites keep, send and record; empty if there are none.

    It is a digest with the group's address as salt. So equal ones can be recognised, but only within one group, and a
    process that reads it cannot use it in place of the credentials.
    """
    if not credentials:
        return ""
    return hashlib.blake2b(credentials.encode(), digest_size=16, salt=bytes(group)).hexdigest()


def checked(request: R) -> R:
    """Returns a request, or a part of one, if each field has its type, so that all other sites can read it.

    Raises ``LocalProtocolError`` otherwise. Ask before anything else happens, so that a refused call changes nothing.
    """
    kind: type = type(request)
    expected = _fields_of(kind)
    try:
        msgspec.convert(request, expected, from_attributes=True, dec_hook=_itself)
        for name in expected.__struct_fields__:
            value = getattr(request, name)
            if isinstance(value, str):
                value.encode()
            elif isinstance(value, WireStruct):
                checked(value)
    except (msgspec.ValidationError, UnicodeEncodeError) as error:
        raise LocalProtocolError(f"the arguments of {kind.__name__} do not fit: {error}") from None
    return request


def is_plain(request: Multicasting, bytes_max: int) -> bool:
    """Whether a multicast certainly fits, so that ``checked`` need not look at it: most are plain.

    It has a plain table, of at most ``bytes_max`` bytes when encoded, and goes to one group or process.
    """
    payload, to = request.payload, request.to
    return (
        type(request.process) is Address
        and type(payload) is SymbolTable
        and payload.is_plain
        and payload.weight <= bytes_max
        and type(request.kind) is str
        and request.kind in ("cbcast", "abcast", "uniform", "gbcast")
        and not request.cached
        and len(to) == 1
        and type(to[0]) is Address
        and to[0].names_something
        and request.process.names_something
    )


@cache
def _fields_of(request: type) -> type[msgspec.Struct]:
    """A class with the fields of this one: msgspec checks what is made into another class."""
    return msgspec.defstruct(request.__name__, list(get_type_hints(request, include_extras=True).items()))


def _itself(kind: type, value: object) -> object:
    """A value of a type that msgspec does not know, if it has that type and can be encoded."""
    if type(value) is kind and getattr(value, "names_something", True):
        return value
    raise TypeError(f"Expected `{kind.__name__}`, got `{type(value).__name__}`")
