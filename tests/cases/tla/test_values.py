"""A value that Python gives to TLA+ comes back as its annotated type, at every depth."""

import copy
import enum
import pickle
from collections import deque
from dataclasses import dataclass, field
from typing import Annotated, Generic, Literal, NamedTuple, NewType, TypedDict, TypeVar

import attrs
import msgspec
import pytest

from vsync.errors import InputError
from vsync.modelcheck.validation.own.steps import Run
from vsync.tla.values import Record, converted, packed, unpacked

T = TypeVar("T")
Kind = enum.Enum("Kind", "PING PONG")
Corner = enum.Enum("Corner", {"FIRST": (0, 0), "LAST": (7, 7)})
Level = enum.IntEnum("Level", {"LOW": 0, "HIGH": 1})


class Point(NamedTuple):
    x: int
    kind: Kind


@dataclass(frozen=True)
class Ask:
    type: Literal["ask"]
    at: Point


@dataclass(frozen=True)
class Reply:
    type: Literal["reply"]
    at: Point


@dataclass(frozen=True)
class Signed(Reply):
    by: str


@dataclass
class Votes:
    by: dict[int, bool]
    corner: Corner | None = None
    count: int = field(init=False, default=0)


@dataclass
class Box(Generic[T]):
    content: T


@attrs.frozen
class Private:
    _kind: Kind


class Renamed(msgspec.Struct, rename="camel"):
    last_kind: Kind


class Typed(TypedDict):
    kind: Kind


POINT = Point(1, Kind.PONG)


@pytest.mark.parametrize(
    ("value", "kind"),
    [
        (Level.LOW, Level),
        (Ask("ask", POINT), Ask),
        (Reply("reply", POINT), Ask | Reply | None),
        (Signed("reply", POINT, "ada"), Reply | Signed),
        (Votes({}), Votes),
        (Votes({1: True, 2: False}, Corner.LAST), Votes),
        ({POINT}, set[Point]),
        ({Kind.PING: [POINT]}, dict[Kind, list[Point]]),
        ((Kind.PING, POINT), tuple[Kind, Point]),
        ((POINT, POINT), tuple[Point, ...]),
        (deque([POINT]), deque[Point]),
        (Box(Kind.PING), Box[Kind]),
        (Private(Kind.PING), Private),
        (Renamed(Kind.PING), Renamed),
        ({"kind": Kind.PING}, Typed),
        (Kind.PING, Literal[Kind.PING]),
        (POINT, NewType("Place", Point)),
        ([POINT], Annotated[list[Point], msgspec.Meta(max_length=1)]),
    ],
)
def test_a_value_comes_back_as_its_type(value, kind):
    assert repr(converted(unpacked(packed(value)), kind)) == repr(value)


@pytest.mark.parametrize(
    ("value", "kind"),
    [
        ({"x": 1, "kind": "PANG"}, Point),
        ({"x": 1}, Point),
        (Ask("ask", POINT), Reply | None),
        ({"content": 1}, Box[int] | Box[int | None]),
        ([POINT], tuple[Point, Point]),
        ([POINT, POINT], Annotated[list[Point], msgspec.Meta(max_length=1)]),
    ],
)
def test_a_value_that_fits_no_type_or_two_is_refused(value, kind):
    with pytest.raises((msgspec.ValidationError, TypeError)):
        converted(unpacked(packed(value)), kind)


@pytest.mark.parametrize("depth", [51, 52, 5_000])
def test_a_value_may_be_nested_as_deeply_as_in_a_log(depth):
    value = []
    for _ in range(depth - 1):
        value = [value]
    if Run({"top": value[0]}, []).bad_line is None:
        packed(value)
    else:
        with pytest.raises(InputError, match="nested more than 50 deep"):
            packed(value)


@pytest.mark.parametrize("name", ["items", "keys", "values", "get", "copy", "type"])
def test_a_field_hides_the_method_of_its_name(name):
    assert getattr(Record({name: 7}), name) == 7


def test_a_record_with_such_fields_is_still_a_dict():
    fields = {"items": 1, "keys": 2, "values": 3}
    record = Record(fields)
    assert dict(record) == fields
    assert {**record} == fields
    assert record in {Record(fields)}
    assert copy.deepcopy(record).items == 1
    assert pickle.loads(pickle.dumps(record)).items == 1
    assert packed(record) == packed(fields)
    assert converted(record, dict[str, int]) == fields
    assert record.get("items") == 1
