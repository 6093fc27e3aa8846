"""The classes that the first release defined with attrs still work with attrs, and with msgspec."""

import importlib
import tomllib
from pathlib import Path

import attrs
import msgspec
import pytest

from vsync.effects import Deliver, ForProcess, SetTimer
from vsync.messages import Message, ProcessMessage, Proposal
from vsync.symbol_table import SymbolTable
from vsync.types import Address, Kind, MessageId, SiteView, View
from vsync.wire.codec import encode

RELEASED = tomllib.loads(Path(__file__).with_name("former_attrs_classes.toml").read_text(encoding="utf-8"))
STRUCTS = [
    (module, name) for module, classes in RELEASED.items() for name in classes if name not in ("Address", "SymbolTable")
]
ADA = Address(1, 1, 3, Kind.PROCESS)


@pytest.mark.parametrize(("module", "name"), STRUCTS)
def test_a_class_has_its_released_fields_and_can_be_evolved(module, name):
    """`has`, `fields`, `asdict` and `evolve` work on each class, and `evolve` agrees with msgspec's `replace`."""
    cls, released = getattr(importlib.import_module(module), name), RELEASED[module][name]
    assert attrs.has(cls)
    assert [each.name for each in attrs.fields(cls)][: len(released)] == released
    values = {field: number for number, field in enumerate(released)}
    value = cls(**values)  # fields that were added later have defaults
    assert values.items() <= attrs.asdict(value, recurse=False).items()
    assert attrs.evolve(value) == value
    for field in released:
        evolved = attrs.evolve(value, **{field: "new"})
        assert getattr(evolved, field) == "new"
        if isinstance(value, msgspec.Struct):
            assert evolved == msgspec.structs.replace(value, **{field: "new"})
    with pytest.raises(TypeError):
        attrs.evolve(value, no_such_field=1)


def test_fields_have_their_defaults():
    """`attrs.fields` tells required fields from optional ones, and keyword-only fields from positional ones."""
    fields = attrs.fields(SiteView)
    assert (fields.id.default, fields.group.default, fields.members.default) == (attrs.NOTHING, 0, ())
    assert fields.id.kw_only
    assert not attrs.fields(MessageId).sender.kw_only
    assert attrs.fields_dict(SetTimer).keys() == {"timer", "min_ms", "max_ms"}


def test_an_address_and_a_symbol_table_can_be_evolved():
    """These two are not structs, but were attrs classes too."""
    assert attrs.has(Address)
    assert attrs.evolve(ADA, number=4) == Address(1, 1, 4, Kind.PROCESS)
    table, other = SymbolTable.of({"a": 1}), SymbolTable.of({"b": 2})
    assert attrs.evolve(table, fields=other.fields) == other
    assert attrs.asdict(table, recurse=False) == {"fields": table.fields, "depth": 1}


def test_asdict_descends_into_nested_values():
    """The result is that of the first release."""
    ada = {"site": 1, "incarnation": 1, "number": 3, "kind": Kind.PROCESS}
    assert attrs.asdict(View(id=2, members=(ADA,))) == {"id": 2, "members": (ada,)}
    message = ProcessMessage(id=MessageId(ADA, 7), kind="cbcast", to=(), payload=SymbolTable())
    delivered = {"id": {"sender": ada, "number": 7}, "kind": "cbcast", "to": (), "payload": {"fields": (), "depth": 1}}
    effect = ForProcess(process=ADA, effect=Deliver(message=message))
    assert attrs.asdict(effect) == {"process": ada, "effect": {"message": delivered}}


def test_msgspec_does_not_take_them_for_attrs_classes():
    """Addresses and tables still go through the hooks of an encoder or decoder, also after attrs has seen them."""
    assert all(map(attrs.fields, (Address, SymbolTable, Message, Proposal)))
    assert encode(ADA) == encode(int(ADA))
    assert msgspec.json.decode('"1.1.3"', type=Address, dec_hook=lambda _, text: Address.parse(text)) == ADA
    assert msgspec.json.decode('"a"', type=SymbolTable, dec_hook=lambda _, text: SymbolTable.of_text(text)).text == "a"
    assert msgspec.to_builtins(View(id=2, members=(ADA,)), enc_hook=str) in ([2, ("1.1.3",)], (2, ("1.1.3",)))


def test_other_structs_are_not_affected():
    """The structs of an application do not become attrs classes."""
    assert not attrs.has(msgspec.defstruct("Order", [("amount", int)]))
