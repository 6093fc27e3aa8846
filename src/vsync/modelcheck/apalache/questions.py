"""Checks the keys of a table of `apalache.toml`, and turns the table into questions for Apalache.

A bounded model is one question. An inductive one asks whether the invariant holds at first, whether it holds after each
step from a state of `start`, and whether `start` implies the property.

Those answers prove nothing about the states outside `start`. With `x \\in 0..5` in it, `x # 7` seems inductive for a
counter that begins at 0. So two more questions ask whether every run stays within `start`. They come last, and only if
the model is expected to hold, because a counterexample to an earlier question stands without them.

Spec: `spec/checks/apalache/apalache.toml`. The rule is that of Apalache's manual ("Checking an inductive invariant").
"""

from collections.abc import Mapping
from typing import Any

from vsync.errors import InputError
from vsync.modelcheck.apalache.apalache import NO_DEADLOCK, Question
from vsync.modelcheck.catalog.table_keys import TableKeys

KINDS = ("bounded", "inductive")
VERDICTS = ("holds", "violated")
AT_FIRST, STEP, IMPLIES = "at first", "step", "implies"
START_AT_FIRST, START_STEP = "start at first", "start step"

_REQUIRED = ("checks", "kind", "constants", "init", "next", "invariant", "verdict", "note")
_OPTIONAL = ("module", "tlc", "apalache", "digest", "start", "implies", "fails")
_KEYS = TableKeys(
    types={**dict.fromkeys((*_REQUIRED, *_OPTIONAL), (str,)), "length": (int,), "deadlock": (bool,)},
    required=_REQUIRED,
    choices={"kind": KINDS, "verdict": VERDICTS},
)
_NEEDED_BY_KIND = {"bounded": "length", "inductive": "start"}
_REFUSED_BY_KIND = {"bounded": ("start", "implies", "fails"), "inductive": ("length",)}


def questions_of(table: Mapping[str, Any]) -> tuple[Question, ...]:
    """Returns the questions about the invariant of a model."""
    init, invariant, options = table["init"], table["invariant"], _options(table)
    if table["kind"] == "bounded":
        return (Question("bounded", init, invariant, table["length"], options),)
    start, implies = table["start"], table.get("implies")
    induction = (Question(AT_FIRST, init, invariant, 0), Question(STEP, start, invariant, 1, options))
    return induction if implies is None else (*induction, Question(IMPLIES, start, implies, 0))


def start_questions_of(table: Mapping[str, Any]) -> tuple[Question, ...]:
    """Returns the questions that show that every run stays within `start`; none if the model does not need them."""
    if table["kind"] != "inductive" or table["verdict"] != "holds" or table["start"] == table["invariant"]:
        return ()
    start = table["start"]
    return (Question(START_AT_FIRST, table["init"], start, 0), Question(START_STEP, start, start, 1, _options(table)))


def _options(table: Mapping[str, Any]) -> tuple[str, ...]:
    """Returns the options of a question with steps. One without steps finds a deadlock only if it has no state."""
    return () if table.get("deadlock", True) else (NO_DEADLOCK,)


def check_keys(name: str, table: dict[str, Any]) -> None:
    """Raises InputError for a key that is unknown or missing, or has an invalid value."""
    _KEYS.check(name, table)
    kind = table["kind"]
    if _NEEDED_BY_KIND[kind] not in table:
        raise InputError(f"{name}: the key {_NEEDED_BY_KIND[kind]} is missing: add it")
    for key, value in table.items():
        if key in _REFUSED_BY_KIND[kind]:
            raise InputError(f"{name}: a model of the kind {kind} has no key {key!r}: remove it")
        if value == "":
            raise InputError(f"{name}: {key} is empty: give it a value")
    if table["verdict"] == "holds" and "fails" in table:
        raise InputError(f"{name}: `fails` is not allowed where the verdict is 'holds': remove it")
