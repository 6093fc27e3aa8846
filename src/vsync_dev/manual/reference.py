"""The generated parts that list what a node has: settings, metrics, guarantees, packets and field types."""

from __future__ import annotations

import inspect
import re
from types import NoneType
from typing import Annotated, Any, Literal, get_args, get_origin, get_type_hints

import msgspec

from vsync import Settings
from vsync.check.guarantees.properties import GUARANTEES
from vsync.node.host.metrics import COUNTERS, GAUGES, HISTOGRAMS, LABELLED_GAUGES
from vsync.symbol_table import FieldType, SymbolTable
from vsync.testing.campaign.progress import PROGRESS
from vsync.types import WireStruct
from vsync.wire.codec import Packets
from vsync_dev.manual.markdown import first_paragraph, table


def settings() -> str:
    """The settings of a node, from the docstring and the fields of `Settings`."""
    section = inspect.cleandoc(Settings.__doc__ or "").partition("Attributes:\n")[2].partition("\n\n")[0]
    meanings = dict(re.findall(r"^    (\w+): (.*(?:\n        .*)*)", section, re.MULTILINE))
    return table(
        ["Setting", "Default", "Meaning"],
        (
            (f"`{field.name}`", _default(field.default), meanings[field.name].replace("``", "`"))
            for field in msgspec.structs.fields(Settings)
        ),
    )


def _default(value: object) -> str:
    return "" if value in ("", (), None) else f"`{str(value).lower()}`"


def metrics() -> str:
    """The metrics of a node."""
    gauges = [(f"`vsync_{name}`", "gauge", text) for name, text in (GAUGES | LABELLED_GAUGES).items()]
    counters = [(f"`vsync_{name}_total`", "counter", text) for name, text in COUNTERS.items()]
    histograms = [(f"`vsync_{name}`", "histogram", text) for name, text in HISTOGRAMS.items()]
    return table(["Metric", "Type", "Meaning"], gauges + counters + histograms)


def guarantees() -> str:
    """The safety guarantees, from their checkers."""
    return table(
        ["Guarantee", "Rule", "Needs", "Not exercised if"],
        (
            (name, first_paragraph(each.__doc__), ", ".join(each.needs), each.unexercised)
            for name, each in GUARANTEES.items()
        ),
    )


def liveness() -> str:
    """The liveness guarantees, from their checker."""
    return table(["Guarantee", "Rule", "Holds if"], ((name, g.says, g.holds_if) for name, g in PROGRESS.items()))


def packets() -> str:
    """Every class that a packet may contain, by tag and name."""
    found, work = set(), list(get_args(Packets))
    while work:
        kind = work.pop()
        work += [each for each in get_args(kind) if each is not ...]
        if isinstance(kind, type) and issubclass(kind, WireStruct) and kind not in found:
            found.add(kind)
            work += get_type_hints(kind).values()
    rows = []
    for kind in sorted(found, key=lambda each: (each.__struct_config__.tag or 0, each.__qualname__)):
        tag, hints = kind.__struct_config__.tag, get_type_hints(kind, include_extras=True)
        fields = "; ".join(f"`{name}` {_wire_type(hint)}" for name, hint in hints.items())
        rows.append((f"`{tag:#04x}`" if tag else "", f"`{kind.__qualname__}`", fields or "none"))
    return table(["Tag", "Class", "Fields"], rows)


def _wire_type(kind: Any) -> str:
    words = {int: "integer", bool: "boolean", str: "text", bytes: "bytes", SymbolTable: "table", NoneType: "nothing"}
    origin, arguments = get_origin(kind), get_args(kind)
    if origin is Annotated:
        return f"number from {arguments[1].ge}"
    if origin is Literal:
        return "one of " + ", ".join(arguments)
    if origin is frozenset:
        return f"set of {_wire_type(arguments[0])}"
    if origin is tuple and arguments[-1] is ...:
        return f"list of {_wire_type(arguments[0])}"
    if origin is tuple:
        return f"({', '.join(map(_wire_type, arguments))})"
    if arguments:  # a union; its `str` is only for machines that run on their own, and is never sent
        return " or ".join(_wire_type(each) for each in arguments if each is not str)
    return words.get(kind) or kind.__qualname__


def field_types() -> str:
    """The types of the fields of a symbol table."""
    return table(["Type", "Holds"], ((f"`{int(kind):#04x}`", kind) for kind in FieldType))
