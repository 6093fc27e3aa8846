"""Addresses and views: the values that all state machines share.

An address is 8 bytes and names a site, a process or a group. A process lives at a site. A site that comes back after a
crash has a new incarnation number, so none of its addresses occurs twice. A view lists the members of a group, oldest
first. All members agree on this list, so the place in it serves as the member's rank.

Spec: VSTypes.
Paper: Birman and Joseph 1987, sections 2.1, 3.2 (ranks) and 4 (addresses).
"""

from __future__ import annotations

import enum
import functools
import re
import struct
from typing import Annotated, Any, Literal, Self

from msgspec import Meta, Struct

from vsync.errors import InputError

_LAYOUT = struct.Struct(">HHHBB")  # site, incarnation, the lower part of the number, kind, the upper part
#: The greatest number of a site or an incarnation, and that of a process or group within one.
SITE_MAX, NUMBER_MAX = (1 << 16) - 1, (1 << 24) - 1
_TEXT = re.compile(r"(g?)(\d+)\.(\d+)(?:\.(\d+))?")


class Kind(enum.IntEnum):
    """What an address names."""

    SITE = 0
    PROCESS = 1
    GROUP = 2


class Unknown(enum.Enum):
    """The answer of a site that has still to be told. It counts as false, but does not mean that there is none."""

    NOT_KNOWN_YET = "not known yet"

    def __bool__(self) -> Literal[False]:
        return False

    def __repr__(self) -> str:
        return self.value

    __str__ = __repr__


Natural = Annotated[int, Meta(ge=0, le=2**62 - 1)]
"""A count, or a number from 0. A site accepts no larger one from another site, so that it can always count on."""
Ordinal = Annotated[int, Meta(ge=1, le=2**62 - 1)]
"""A number from 1."""


class Travels(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, order=True, gc=False):
    """What sites send each other: a value that never changes, with fields in a fixed order.

    ``vsync.wire.codec`` encodes it by the types of its fields. Where several classes may stand, each has a ``tag``.
    """


class Address(int):
    """The 8-byte name of a site, a process or a group.

    Fields: ``site`` and ``incarnation`` (1 to 65,535), ``number`` within the incarnation (at most 16,777,215; 0 for the
    site itself), ``kind``. No number is used twice. An address is also the integer that its bytes make up: comparisons
    are frequent, and this makes them fast. The order is that of the fields, for numbers up to 65,535.
    Source: Birman and Joseph 1987, section 4; there the eighth byte names an entry point of the process.
    """

    site: int
    incarnation: int
    number: int
    kind: Kind

    def __new__(cls, site: int, incarnation: int, number: int = 0, kind: Kind = Kind.SITE) -> Self:
        if not 0 <= site <= SITE_MAX or not 0 <= incarnation <= SITE_MAX or not 0 <= number <= NUMBER_MAX:
            raise ValueError(
                f"the site and the incarnation of an address go from 0 to {SITE_MAX}, its number to {NUMBER_MAX}; "
                f"{site}.{incarnation}.{number} came"
            )
        if not isinstance(kind, Kind):
            raise TypeError(f"the kind of an address is a Kind; {kind!r} came")
        upper, lower = number >> 16, number & 0xFFFF
        address = super().__new__(cls, site << 48 | incarnation << 32 | lower << 16 | kind << 8 | upper)
        vars(address).update(site=site, incarnation=incarnation, number=number, kind=kind)
        return address

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError("an address does not change; make another one")

    __delattr__ = __setattr__  # type: ignore[assignment]

    def __reduce__(self) -> tuple[type[Self], tuple[int, int, int, Kind]]:
        return type(self), (self.site, self.incarnation, self.number, self.kind)

    @classmethod
    def of_site(cls, site: int, incarnation: int = 1) -> Self:
        """The address of one incarnation of a site."""
        return cls(site, incarnation)

    def process(self, number: int) -> Address:
        """The address of the process with this number (1 to 16,777,215) at this site."""
        return Address(self.site, self.incarnation, number, Kind.PROCESS)

    @functools.cached_property
    def at(self) -> Address:
        """The site where this process lives; for a site, itself."""
        return Address(self.site, self.incarnation)

    @functools.cached_property
    def names_something(self) -> bool:
        """Whether a site, a process or a group can have this address: most numbers begin at 1."""
        return bool(self.site and self.incarnation) and (self.kind is Kind.SITE) == (self.number == 0)

    @functools.cached_property
    def encodable(self) -> int:
        """The plain number that stands for the address in an encoding.  Errors: ``ValueError`` if it names nothing."""
        if not self.names_something:
            raise ValueError(f"expected the address of a site, a process or a group; {self} came")
        return int(self)

    def __bytes__(self) -> bytes:
        return self.to_bytes(8, "big")

    @classmethod
    @functools.lru_cache(maxsize=1 << 8)  # a run uses few addresses, again and again
    def of_bytes(cls, data: bytes) -> Self:
        """Read the 8 bytes that ``bytes(address)`` gives.

        Raises ``InputError`` unless there are 8 bytes that name something of a known kind.
        """
        if len(data) != _LAYOUT.size:
            raise InputError(f"an address has {_LAYOUT.size} bytes; {len(data)} came")
        site, incarnation, lower, kind, upper = _LAYOUT.unpack(data)
        number = upper << 16 | lower
        if kind not in tuple(Kind) or (kind == Kind.SITE) != (number == 0):
            raise InputError(f"these bytes are no address: {data.hex()}")
        return cls(site, incarnation, number, Kind(kind))

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read ``2.1`` (a site), ``2.1.3`` (a process) or ``g2.1.3`` (a group)."""
        if not isinstance(text, str):
            raise _no_address(text)
        return cls._parsed(text)

    @classmethod
    @functools.lru_cache(maxsize=1 << 10)
    def _parsed(cls, text: str) -> Self:
        match = _TEXT.fullmatch(text)
        if match is None or (match[1] and match[4] is None):
            raise _no_address(text)
        kind = Kind.GROUP if match[1] else Kind.SITE if match[4] is None else Kind.PROCESS
        try:
            return cls(int(match[2]), int(match[3]), int(match[4] or 0), kind)
        except ValueError as error:
            raise InputError(f"{error}; write the address of something that exists") from error

    @functools.cached_property
    def _text(self) -> str:
        if self.kind is Kind.SITE:
            return f"{self.site}.{self.incarnation}"
        prefix = "g" if self.kind is Kind.GROUP else ""
        return f"{prefix}{self.site}.{self.incarnation}.{self.number}"

    def __str__(self) -> str:
        return self._text

    __repr__ = __str__


def _no_address(text: object) -> InputError:
    return InputError(f"an address looks like 2.1 (a site) or 2.1.3 (a process); {text!r} came")


class View(Travels, frozen=True, kw_only=True):
    """The members of a group at one point of its history, oldest first, and the number of the view.

    Spec: VSTypes!View.
    """

    id: Ordinal
    members: tuple[Address, ...]

    def as_json(self) -> dict[str, Any]:
        """The view as it appears in a trace."""
        return {"id": self.id, "members": [str(member) for member in self.members]}

    def rank(self, member: Address) -> int:
        """The place of a member by age, from 0.  Spec: VSTypes!Rank (there from 1)."""
        return self.members.index(member)


class Group(Travels, frozen=True, kw_only=True):
    """A process group as the sites know it.

    ``name`` is its symbolic name; ``credentials`` is the digest of what a process needs to join, which only sites see;
    ``view`` lists the members; ``sharing`` are the members that share the group's state; ``configuration`` has pairs of
    key and value, sorted by key.
    Spec: Groups.
    Paper: Birman and Joseph 1987, sections 3.2 and 3.3.
    """

    address: Address
    name: str
    credentials: str
    view: View
    sharing: frozenset[Address] = frozenset()
    configuration: tuple[tuple[str, str], ...] = ()

    def as_json(self) -> dict[str, Any]:
        """The group as it appears in a trace: its address, name and view."""
        return {"group": str(self.address), "name": self.name, "view": self.view.as_json()}


class SiteView(Travels, frozen=True, kw_only=True):
    """One view in the agreed sequence of views of the whole system.

    ``id`` is its number in the sequence; ``sites`` are the operational sites, oldest first. The view contains a view of
    the process group: ``group`` is the number of that view and ``members`` its members, oldest first. If only the sites
    change, the group's view stays the same.

    Spec: SiteViews.
    """

    id: Ordinal
    sites: tuple[Address, ...]
    group: Natural = 0
    members: tuple[Address, ...] = ()

    @property
    def group_view(self) -> View:
        """The view of the process group in this view."""
        return View(id=self.group, members=self.members)

    def as_json(self) -> dict[str, Any]:
        """The view as it appears in a trace."""
        return {
            "id": self.id,
            "sites": [str(site) for site in self.sites],
            "group": self.group,
            "members": [str(member) for member in self.members],
        }


class MessageId(
    Struct, frozen=True, array_like=True, forbid_unknown_fields=True, order=True, cache_hash=True, gc=False
):
    """The identifier of a message: its sender, and its number among the sender's multicasts.

    Identifiers are in the order of their fields, and so are the integers that they stand for. An identifier is no
    ``int`` itself, for that takes much longer to make: write ``int(id)`` to compute with one, or to store it.
    """

    sender: Address
    number: Ordinal

    def __index__(self) -> int:
        return self.sender << 64 | self.number

    def __str__(self) -> str:
        return f"{self.sender._text}:{self.number}"

    __repr__ = __str__
