"""Samples: random packets and datagrams, from a generator that the caller has seeded.

Values follow from the types of the fields. They are biased towards the edge cases of the format: the boundaries between
the sizes of numbers, and empty lists.
"""

from __future__ import annotations

import itertools
from functools import cache
from random import Random
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin, get_type_hints

from msgspec.structs import replace

from vsync.symbol_table import Field, FieldType, SymbolTable
from vsync.types import Address, Group, Kind, ListedNode, MessageId, NodeList, Ordinal, SiteView, View, WireStruct
from vsync.wire import codec, link_format
from vsync.wire.link_format import Fragment, LinkPacket
from vsync.wire.rules import broken_rule

NATURALS = tuple(near for bits in (1, 5, 7, 8, 16, 32, 62) for near in (2**bits - 1, 2**bits) if near < 2**62)
INTEGERS = (0, 1, -1, -32, -33, 2**63 - 1, -(2**63))
FLOATS = (0.0, -0.0, 1.5, float("inf"), float("-inf"), float("nan"), 5e-324)
CHARACTERS = "aZ$ \x00\x7fé\u07ffࠀ\uffff😀"
TRIES = 1000
"""How many random packets are tried before giving up on finding a valid one."""

_TABLE_DEPTH = 3  # of a random table
_ONE_ITEM = 0.4  # the fraction of lists with one item


@cache
def fields_of(python: type) -> dict[str, Any]:
    """The fields of a wire struct, each with its type."""
    return get_type_hints(python, include_extras=True)


class Sampler:
    """Generates random values of the types that are sent between sites."""

    def __init__(self, chance: Random) -> None:
        self.chance = chance
        self._depth = 0

    def value(self, kind: Any) -> Any:
        """A random value of the type of a field."""
        chance = self.chance
        arguments = get_args(kind)
        match get_origin(kind):
            case origin if origin is Union or origin is UnionType:
                return self.value(chance.choice([each for each in arguments if each is not str]))  # no text as content
            case origin if origin is Annotated:
                least = 1 if kind == Ordinal else 0
                return chance.choice(NATURALS) if chance.random() < 0.3 else chance.randrange(least, 20)
            case origin if origin is Literal:
                return chance.choice(arguments)
            case origin if origin is frozenset:
                return frozenset(self.value(arguments[0]) for _ in range(self._length()))
            case origin if origin is tuple and arguments[1:] == (...,):
                return tuple(self.value(arguments[0]) for _ in range(self._length()))
            case origin if origin is tuple:
                return tuple(map(self.value, arguments))
        if issubclass(kind, WireStruct):
            return self.record(kind)
        return self._plain(kind)

    def _plain(self, kind: type) -> Any:
        chance = self.chance
        if kind is NoneType:
            return None
        if kind is bool:
            return chance.random() < 0.5
        if kind is str:
            return "".join(chance.choices(CHARACTERS, k=self._length()))
        if kind is bytes:
            return chance.randbytes(self._length())
        if kind is Address:
            return self.address(chance.choice(tuple(Kind)))
        if kind is MessageId:
            return MessageId(self.address(chance.choice((Kind.SITE, Kind.PROCESS))), chance.choice(NATURALS))
        assert kind is SymbolTable, f"no samples of {kind}"
        return self.table()

    def record(self, python: type[WireStruct]) -> Any:
        """A random value of a class."""
        if python is SiteView:
            return self.site_view()
        values = {name: self.value(kind) for name, kind in fields_of(python).items()}
        if python is View:
            values["members"] = self._members()
        if python is Group:
            values["address"] = self.address(Kind.GROUP)
        if "change" in values and "nodes" in values:
            values["nodes"] = self.node_list(self.site_view().sites) if values["change"] == "relist" else None
        if "views" in values:
            values["views"] = self.views()
        return python(**values)

    def packet(self, kind: Any = None) -> Any:
        """A random valid packet, of this class if one is given."""
        kind = kind or self.chance.choice(get_args(codec.Packets))
        for _ in range(TRIES):
            packet = self.record(kind)
            if broken_rule(packet) is None:
                return packet
        raise AssertionError(f"no valid {kind.__name__} in {TRIES} tries")

    def address(self, kind: Kind) -> Address:
        """A random address of this kind, often a small one."""
        top = 3 if self.chance.random() < 0.8 else 0xFFFF
        site, incarnation, number = (self.chance.randint(1, top) for _ in range(3))
        incarnation <<= 24 * (self.chance.random() > 0.95)
        return Address(site, incarnation, 0 if kind is Kind.SITE else number, kind)

    def site_view(self) -> SiteView:
        """A random view of sites and of a group at those sites."""
        sites = tuple({self.address(Kind.SITE): None for _ in range(self.chance.randint(1, 5))})
        members = tuple({self.chance.choice(sites).process(self.chance.randint(1, 3)): None for _ in sites})
        return SiteView(
            id=self.chance.randint(1, 100),
            sites=sites,
            group=self.chance.randint(0, 100),
            members=members if self.chance.random() < 0.8 else (),
            nodes=None if self.chance.random() < 0.7 else self.node_list(sites),
        )

    def node_list(self, sites: tuple[Address, ...]) -> NodeList:
        """A random list of nodes, in which those of these sites vote."""
        numbers = sorted({site.site for site in sites})
        nodes = [ListedNode(number=number, address=self.value(str), machine=self.value(str)) for number in numbers]
        return NodeList(version=self.chance.randint(1, 100), nodes=tuple(nodes))

    def views(self) -> tuple[SiteView, ...]:
        """Some random views, numbered consecutively."""
        ids = itertools.count(self.chance.randint(1, 80))
        views = [self.site_view() for _ in range(self.chance.randint(1, 3))]
        return tuple(replace(view, id=next(ids)) for view in views)

    def table(self) -> SymbolTable:
        """A random symbol table."""
        self._depth += 1
        fields = {}
        for _ in range(self._length()):
            name = "".join(self.chance.choices("abcé😀", k=self.chance.choice((1, 1, 1, 2, 8, 60))))
            kinds = [kind for kind in FieldType if self._depth < _TABLE_DEPTH or kind.item is not FieldType.TABLE]
            fields[name] = self._field(name, self.chance.choice(kinds))
        self._depth -= 1
        return SymbolTable(tuple(fields[name] for name in sorted(fields)))

    def _field(self, name: str, kind: FieldType) -> Field:
        if kind.is_list:
            return Field(name, kind, tuple(self._item(kind.item) for _ in range(self._length())))
        return Field(name, kind, self._item(kind))

    def _item(self, kind: FieldType) -> Any:
        chance = self.chance
        match kind:
            case FieldType.INTEGER:
                return chance.choice(INTEGERS) if chance.random() < 0.5 else chance.getrandbits(64) - 2**63
            case FieldType.FLOAT:
                return chance.choice(FLOATS) if chance.random() < 0.5 else chance.gauss(0, 1000)
            case _:
                return self._plain(_PYTHON[kind])

    def _members(self) -> tuple[Address, ...]:
        return tuple({self.address(Kind.PROCESS): None for _ in range(self.chance.randint(1, 3))})

    def _length(self) -> int:
        if self.chance.random() < _ONE_ITEM:
            return 1
        return self.chance.choice((0, 2, 3, 5))


_PYTHON: dict[FieldType, type] = {
    FieldType.BOOLEAN: bool,
    FieldType.TEXT: str,
    FieldType.BYTES: bytes,
    FieldType.ADDRESS: Address,
    FieldType.TABLE: SymbolTable,
}


def packet(chance: Random) -> bytes:
    """The encoding of a random packet between sites."""
    return codec.encode(Sampler(chance).packet())


def datagram(chance: Random) -> bytes:
    """The encoding of a random datagram of a link."""
    sampler = Sampler(chance)
    source, to = sampler.address(Kind.SITE), sampler.address(Kind.SITE)
    while to.site == source.site:
        to = sampler.address(Kind.SITE)
    fragment = None
    if chance.random() < 0.7:
        last = chance.random() < 0.8
        size = chance.randrange(200) if last else link_format.FRAGMENT_BYTES_MAX
        fragment = Fragment(part=chance.randbytes(size), last=last)
    number = chance.choice(NATURALS[1:]) if fragment else 0
    return link_format.encode(
        LinkPacket(source=source, to=to, number=number, fragment=fragment, acknowledgement=chance.choice(NATURALS))
    )
