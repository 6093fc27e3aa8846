"""Symbol tables: adding and finding fields, and why processes cannot forge system fields."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from support.wire_values import names, tables
from vsync.errors import LocalProtocolError, VsyncError
from vsync.symbol_table import (
    DEPTH_MAX,
    PRIMITIVE,
    SENDER,
    SESSION,
    SYSTEM_FIELDS,
    TO,
    Field,
    FieldType,
    SymbolTable,
    as_message,
    stamped,
)
from vsync.types import Address
from vsync.wire.codec import encode

ADA = Address.of_site(1).process(1)
EVE = Address.of_site(2).process(1)
ORDER = SymbolTable.of({"amount": 3, "buyer": ADA, "items": ["tea", "milk"], "paid": False})
RECEIVED = stamped(ORDER, {SENDER: EVE, SESSION: 7, PRIMITIVE: "cbcast", TO: (ADA,)})


def test_an_added_field_can_be_looked_up() -> None:
    """A field has the name, value and type with which it was added."""
    assert ORDER["amount"] == ORDER.look_up("amount", int) == 3
    assert ORDER.look_up("buyer", Address) == ADA
    assert ORDER.look_up_list("items", str) == ("tea", "milk")
    assert ORDER.look_up("paid", bool) is False
    assert "amount" in ORDER
    assert "price" not in ORDER
    assert [each.name for each in ORDER] == ["amount", "buyer", "items", "paid"]
    assert len(ORDER) == 4


def test_a_table_never_changes() -> None:
    """Adding, replacing and removing fields return new tables."""
    more = ORDER.with_field("price", 1.5)
    assert "price" in more
    assert "price" not in ORDER
    assert more.without("price") == ORDER
    assert more.with_replaced("price", "a lot").look_up("price", str) == "a lot"
    assert more.look_up("price", float) == 1.5


@given(tables, names, st.integers(0, 9))
def test_removing_a_field_undoes_adding_it(table: SymbolTable, name: str, value: int) -> None:
    """Adding a field and removing it again gives an equal table."""
    if name in table:
        table = table.without(name)
    assert table.with_field(name, value).without(name) == table


@given(st.dictionaries(names, st.integers(0, 9), max_size=6), st.randoms(use_true_random=False))
def test_the_order_of_insertion_does_not_matter(values: dict[str, int], chance: Any) -> None:
    """Tables with equal fields are equal, in whatever order they were built."""
    shuffled = list(values.items())
    chance.shuffle(shuffled)
    built = SymbolTable()
    for name, value in shuffled:
        built = built.with_field(name, value)
    assert built == SymbolTable.of(values)
    assert hash(built) == hash(SymbolTable.of(values))


@pytest.mark.parametrize(("a", "b"), [(1, True), (1, 1.0), (0.0, -0.0), ("a", b"a"), ([1], [True]), ([0.0], [-0.0])])
def test_values_of_different_types_are_different(a: Any, b: Any) -> None:
    """1, 1.0 and True are different values, and floats are compared by their bits."""
    assert SymbolTable.of({"x": a}) != SymbolTable.of({"x": b})
    nested = (SymbolTable.of({"t": SymbolTable.of({"x": each})}) for each in (a, b))
    assert len(set(nested)) == 2


def test_not_a_number_equals_itself() -> None:
    """A message with a NaN equals itself, as every message does."""
    assert SymbolTable.of({"x": float("nan")}) == SymbolTable.of({"x": -float("nan")})


def test_a_list_without_items_has_a_type() -> None:
    """An empty list needs the type of its items."""
    empty = SymbolTable().with_field("names", [], str)
    assert empty.look_up_list("names", str) == ()
    assert empty != SymbolTable().with_field("names", [], bytes)
    with pytest.raises(LocalProtocolError, match="pass items="):
        SymbolTable.of({"names": []})


REFUSED: dict[str, tuple[Any, str]] = {
    "a name that is there": (lambda: ORDER.with_field("paid", True), "field 'paid' already exists: use with_replaced"),
    "a name that is not there": (lambda: ORDER.with_replaced("price", 1), "no field 'price'; the table has"),
    "nothing to take out": (lambda: SymbolTable().without("price"), "the table has no fields"),
    "nothing to look up": (lambda: ORDER["price"], "'amount', 'buyer', 'items', 'paid'$"),
    "another type": (lambda: ORDER.look_up("paid", int), "field 'paid' holds boolean, not integer"),
    "a list as one": (lambda: ORDER.look_up("items", str), "field 'items' holds texts, not text"),
    "one as a list": (lambda: ORDER.look_up_list("amount", int), "field 'amount' holds integer, not integers"),
    "a list of others": (lambda: ORDER.look_up_list("items", int), "field 'items' holds texts, not integers"),
    "an empty name": (lambda: SymbolTable.of({"": 1}), "a non-empty str, not ''"),
    "a long name": (lambda: SymbolTable.of({"é" * 128: 1}), "256 bytes of UTF-8, but the limit is 255"),
    "half a character": (lambda: SymbolTable.of({"x": "\ud800"}), "a lone surrogate"),
    "half a character in a name": (lambda: SymbolTable.of({"\ud800": 1}), "a lone surrogate"),
    "65 bits": (lambda: SymbolTable.of({"x": 2**63}), "signed 64-bit integer: send it as text or bytes"),
    "none": (lambda: SymbolTable.of({"x": None}), "'x' cannot hold a NoneType"),  # type: ignore[dict-item]
    "a dictionary": (lambda: SymbolTable.of({"x": {}}), "'x' cannot hold a dict"),  # type: ignore[dict-item]
    "a list of lists": (lambda: SymbolTable.of({"x": [[1]]}), "'x' cannot hold a list"),  # type: ignore[list-item]
    "a mixed list": (lambda: SymbolTable.of({"x": [1, True]}), "field 'x' must hold integer, not True"),
    "a field of another type": (lambda: Field("x", FieldType.TEXT, 1), "field 'x' must hold text, not 1"),
    "a list that is none": (lambda: Field("x", FieldType.TEXTS, "a"), "needs a tuple, not 'a'"),
    "fields in no order": (lambda: SymbolTable((Field.of("b", 1), Field.of("a", 1))), "'a' follows 'b'"),
    "a field twice": (lambda: SymbolTable((Field.of("a", 1), Field.of("a", 1))), "'a' follows 'a'"),
    "a system field": (lambda: ORDER.with_field(SENDER, EVE), r"\$sender' begins with .*: choose another name"),
    "a system field at once": (lambda: SymbolTable.of({SENDER: EVE}), "only sites set system fields"),
    "a system field in a multicast": (
        lambda: as_message(RECEIVED),
        r"has \$primitive, \$sender, .*: call without_system_fields",
    ),
    "an unknown system field": (lambda: stamped(ORDER, {"$x": 1}), r"unknown system field \$x; there are \$sender"),
    "a system field of another type": (
        lambda: stamped(ORDER, {SENDER: "eve"}),
        r"'\$sender' must hold address, not 'eve'",
    ),
    "a stamp that is none": (lambda: stamped(ORDER, {"sender": ADA}), "unknown system field sender;"),
}


@pytest.mark.parametrize(("build", "words"), REFUSED.values(), ids=REFUSED.keys())
def test_invalid_names_and_values_are_rejected(build: Any, words: str) -> None:
    """Invalid names and values are refused, with a message that names the problem."""
    with pytest.raises(LocalProtocolError, match=words):
        build()


def test_the_nesting_of_tables_is_limited() -> None:
    """Tables can be nested sixteen levels deep."""
    table = SymbolTable()
    for _ in range(DEPTH_MAX - 1):
        table = SymbolTable.of({"inside": [table]})
    assert table.depth == DEPTH_MAX
    with pytest.raises(LocalProtocolError, match="nested 17 deep"):
        SymbolTable.of({"inside": table})


# -- System fields ----------------------------------------------------------------------------------------


@given(tables)
def test_the_site_replaces_all_system_fields(table: SymbolTable) -> None:
    """The site replaces all system fields of a message, and keeps the application's fields."""
    message = stamped(table, {SENDER: ADA, SESSION: 7})
    assert {each.name: each.value for each in message if each.is_system} == {SENDER: ADA, SESSION: 7}
    assert message.without_system_fields() == table
    assert stamped(message, {SENDER: EVE}) == stamped(table, {SENDER: EVE})


@pytest.mark.parametrize("name", SYSTEM_FIELDS)
def test_an_application_cannot_change_system_fields(name: str) -> None:
    """An application cannot add, replace or remove system fields."""
    value = RECEIVED[name]
    forgeries: list[Callable[[], SymbolTable]] = [
        lambda: RECEIVED.with_field(name, value),
        lambda: RECEIVED.with_replaced(name, value),
        lambda: RECEIVED.without(name),
    ]
    for forge in forgeries:
        with pytest.raises(LocalProtocolError, match="only sites set system fields"):
            forge()


def test_a_received_message_is_forwarded_without_its_system_fields() -> None:
    """Nested tables have no system fields, so a forwarded message cannot carry an unchecked sender."""
    with pytest.raises(LocalProtocolError, match=r"call without_system_fields\(\)"):
        SymbolTable.of({"forwarded": RECEIVED})
    forwarded = SymbolTable.of({"forwarded": RECEIVED.without_system_fields()})
    assert forwarded.look_up("forwarded", SymbolTable) == ORDER
    assert as_message(RECEIVED.without_system_fields()) == ORDER


# -- As text, and in a trace ------------------------------------------------------------------------------


def test_a_string_is_sent_as_a_table() -> None:
    """A text is sent as a table with the field "text"."""
    assert as_message("hello") == SymbolTable.of({"text": "hello"})
    assert as_message("hello").as_json() == "hello"
    assert as_message(ORDER) == ORDER


@given(tables)
def test_a_table_round_trips_through_json(table: SymbolTable) -> None:
    """A table that is written into a trace is read with the same values and types."""
    written = json.dumps(table.as_json(), allow_nan=False)
    assert SymbolTable.from_json(json.loads(written)) == table


def test_a_trace_can_be_read_by_people() -> None:
    """Each field is written with its name and its type."""
    assert ORDER.as_json() == {
        "amount:integer": 3,
        "buyer:address": "1.1.1",
        "items:texts": ["tea", "milk"],
        "paid:boolean": False,
    }


@pytest.mark.parametrize(
    "value",
    [3, None, ["a"], {"a": 1}, {"a:number": 1}, {"a:integer": "1"}, {"a:bytes": "x"}, {"$sender:address": "1.1.1"}],
)
def test_invalid_json_is_rejected(value: Any) -> None:
    """A field without a type, with a wrong type, or with the name of a system field is refused."""
    with pytest.raises((VsyncError, TypeError, ValueError)):
        SymbolTable.from_json(value)


@given(st.binary() | st.text())
def test_a_table_of_one_value_is_the_same_however_it_is_made(value) -> None:
    """It is equal, and has the same encoding and weight."""
    is_text = isinstance(value, str)
    quick = SymbolTable.of_text(value) if is_text else SymbolTable.of_bytes(value)
    plain = SymbolTable.of({"text" if is_text else "data": value})
    assert (encode(quick), quick.weight, quick.as_json()) == (encode(plain), plain.weight, plain.as_json())
    assert (quick, hash(quick)) == (plain, hash(plain))
