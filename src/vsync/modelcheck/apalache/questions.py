r"""Validates a table of `apalache.toml`, and turns the table into *questions*, each of which is one run of Apalache.

A bounded model is one question. An inductive model asks whether the invariant holds initially, whether it holds after
each step from a state of `start`, and whether `start` implies the property. A property with a prime is about the steps
from `start`, so its question takes one step. Without a step, Apalache would find nothing to check, and report success.

Apalache normally checks a formula with a prime only on the transitions that change one of the formula's variables. It
checks all transitions only if its invariant filter has excluded the previous step. So we check such a formula on the
odd steps alone, and then in a second run on the even steps, if there are any.

Those answers prove nothing about the states outside `start`. If `start` contains `x \in 0..5`, then `x # 7` seems
inductive for a counter that begins at 0. So two more questions ask whether every run stays within `start`. They come
last, and only if the model is expected to hold, because a counterexample to an earlier question is valid without them.

Spec: `spec/checks/apalache/apalache.toml`. The rule is that of Apalache's manual ("Checking an inductive invariant").
"""

import re
from collections.abc import Mapping
from typing import Any

from vsync.errors import InputError
from vsync.modelcheck.apalache.apalache import NO_DEADLOCK, Question
from vsync.modelcheck.catalog.table_keys import TableKeys
from vsync.modelcheck.tla.pruned import OVERRIDE
from vsync.modelcheck.tla.tla_source import Module, definitions_behind

KINDS = ("bounded", "inductive")
VERDICTS = ("holds", "violated")
BOUNDED, AT_FIRST, STEP, IMPLIES = "bounded", "at first", "step", "implies"
START_AT_FIRST, START_STEP = "start at first", "start step"

_REQUIRED = ("checks", "kind", "constants", "init", "next", "invariant", "verdict", "note")
_OPTIONAL = ("module", "tlc", "apalache", "digest", "assumed", "start", "implies", "fails")
_KEYS = TableKeys(
    types={**dict.fromkeys((*_REQUIRED, *_OPTIONAL), (str,)), "length": (int,), "deadlock": (bool,)},
    required=_REQUIRED,
    choices={"kind": KINDS, "verdict": VERDICTS},
)
_NEEDED_BY_KIND = {"bounded": "length", "inductive": "start"}
_REFUSED_BY_KIND = {"bounded": ("start", "implies", "fails"), "inductive": ("length",)}
_ODD_STEPS, _EVEN_STEPS = (
    f"--tuning-options=search.invariantFilter=.*[{digits}]->action.*|.*->state.*" for digits in ("13579", "02468")
)
_STRING_OR_ACTION = re.compile(r""""(?:[^"\\]|\\.)*"|('|\bUNCHANGED\b|\]_|>>_)""")
"""Matches and captures what makes a formula refer to the next state, such as a prime. Strings are only skipped."""


def questions_of(table: Mapping[str, Any], modules: Mapping[str, Module]) -> tuple[Question, ...]:
    """Returns the runs of Apalache that check the invariant of the model in a table of `apalache.toml`.

    `modules` are the model's TLA+ modules, which show whether a formula refers to the next state.
    """
    init, invariant, options = table["init"], table["invariant"], _options(table)
    each_step = (_ODD_STEPS,) if _is_about_a_step(invariant, modules) else ()
    if table["kind"] == "bounded":
        whole = Question(BOUNDED, init, invariant, table["length"], (*options, *each_step))
        if not each_step or whole.length < 2:
            return (whole,)
        # A deadlock must not end the first search before the second has looked at the steps that lead to it.
        return (whole._replace(options=(NO_DEADLOCK, _ODD_STEPS)), whole._replace(options=(*options, _EVEN_STEPS)))
    start, implies = table["start"], table.get("implies")
    induction = (Question(AT_FIRST, init, invariant, 0), Question(STEP, start, invariant, 1, (*options, *each_step)))
    if implies is None:
        return induction
    if _is_about_a_step(implies, modules):
        return (*induction, Question(IMPLIES, start, implies, 1, (*options, _ODD_STEPS)))
    return (*induction, Question(IMPLIES, start, implies, 0))


def _is_about_a_step(name: str, modules: Mapping[str, Module]) -> bool:
    """Whether a definition may refer to the next state, directly or not."""
    names = (each for module in modules.values() for each in module.bodies)
    overrides = {each.removeprefix(OVERRIDE): each for each in names if each.startswith(OVERRIDE)}
    return any(any(_STRING_OR_ACTION.findall(body)) for body in definitions_behind(name, modules, overrides))


def start_questions_of(table: Mapping[str, Any]) -> tuple[Question, ...]:
    """Returns the runs of Apalache which show that a model's induction covers all reachable states.

    The inductive step begins from the states that satisfy the formula `start`, so these runs check that `start` always
    holds. There are no such runs if the model is bounded, is expected to be violated, or uses the invariant itself as
    `start`.
    """
    if table["kind"] != "inductive" or table["verdict"] != "holds" or table["start"] == table["invariant"]:
        return ()
    start = table["start"]
    return (Question(START_AT_FIRST, table["init"], start, 0), Question(START_STEP, start, start, 1, _options(table)))


def _options(table: Mapping[str, Any]) -> tuple[str, ...]:
    """Returns the option that turns off Apalache's check for deadlocks, if a model's table has `deadlock = false`.

    Only runs with steps need the option. A run of length 0 reports a deadlock only if there is no initial state.
    """
    return () if table.get("deadlock", True) else (NO_DEADLOCK,)


def check_keys(name: str, table: dict[str, Any]) -> None:
    """Validates a table of `apalache.toml`. Raises InputError for an unknown or missing key, or an invalid value."""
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
