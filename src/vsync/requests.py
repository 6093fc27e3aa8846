"""The requests of processes to their site.

A site carries out the requests of each process in order. It begins a request when the previous one has been done or
refused, and the protocols below are ready for a multicast.

Credentials are never revealed. Sites store and send only a digest of them.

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
    """Return the digest that sites store, send and record in place of a group's credentials, or "" if there are none.

    The group's address is the salt. So equal credentials can be recognised, but only within one group. A process that
    reads the digest cannot use it in place of the credentials.
    """
    if not credentials:
        return ""
    return hashlib.blake2b(credentials.encode(), digest_size=16, salt=bytes(group)).hexdigest()


def checked(request: R) -> R:
    """Check that each field of a request has its declared type, so that other sites can decode it, and return the
    request.

    Raises ``LocalProtocolError`` for a wrong type. Call this before anything else, so that a refused call changes
    nothing. A part of a request, such as a change of a group, can be checked too.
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
    """Return whether a multicast is so simple that it is certainly valid, and the slower ``checked`` can be skipped.

    Most multicasts are. They go to one group or process, and their payload encodes to at most ``bytes_max`` bytes and
    has no system fields, addresses or nested tables.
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
    """Return a msgspec class with the same fields as the class ``request``.

    msgspec validates a value only when it converts the value to another class.
    """
    return msgspec.defstruct(request.__name__, list(get_type_hints(request, include_extras=True).items()))


def _itself(kind: type, value: object) -> object:
    """msgspec's hook for types that it does not know: return ``value`` if it has the type ``kind`` and can be
    encoded.
    """
    if type(value) is kind and getattr(value, "names_something", True):
        return value
    raise TypeError(f"Expected `{kind.__name__}`, got `{type(value).__name__}`")
