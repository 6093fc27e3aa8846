"""What the evaluator's process is given and what it answers. All of it is pickled."""

from collections.abc import Mapping
from pathlib import Path
from typing import Final, Literal, NamedTuple

import attrs

from vsync.errors import EngineTimeout, InputError
from vsync.modelcheck.evaluator.packed_values import Named, Packed, sequence
from vsync.modelcheck.tla.tla_source import Module

ROOT: Final = "VsyncRoot"
GENERATED: Final = (ROOT, "VsyncValues", "VsyncGiven")
"""The modules that are written around the user's. Except for `Given`, all their names begin with `Vsync_`."""
STATES_MAX: Final = 5_000
"""In how many states a run may leave the specification."""
BRANCHES_MAX: Final = 1_000
"""In how many ways TLC may take a line of a log from one state. More would take about a second for each line."""

State = int
"""The caller knows a state by its fingerprint, which `constraints` may have shifted."""
Lineage = tuple[str, ...]
"""The definitions that choose an action, and then the action: `("Next", "Receive", "Vote")`."""
Edge = tuple[State, State, tuple[Lineage, ...]]
"""A step from one state to another, and what it counts as. In `(A \\/ B) /\\ (C \\/ D)`, that is two actions."""


class Step(NamedTuple):
    """All that an action can do from some states.

    Attributes:
        states: Those that it leads to, also with unrecorded actions after it, sorted.
        edges: Its own steps.
        unrecorded: The steps of those further actions.
        broken: One of the states in which an invariant is false.
    """

    states: tuple[State, ...]
    edges: tuple[Edge, ...]
    unrecorded: tuple[tuple[State, State], ...]
    broken: State | None


@attrs.frozen(kw_only=True)
class ModelSource:
    """A module with its constants.

    Attributes:
        name: The name of the module.
        modules: Itself and all that it uses, except the standard ones.
        folders: Where TLC looks for anything else, such as the classes that override a module.
        configuration: The text of a `.cfg`.
        constants: Values for further constants, or in place of definitions.
        given: The value of `Given` in the module `VsyncGiven`.
        model_values: The strings that stand for model values of the configuration.
        fields: The names that the modules use for the fields of records.
    """

    name: str
    modules: Mapping[str, Module]
    folders: tuple[Path, ...]
    configuration: str
    constants: Named = ()
    given: Packed = attrs.field(default=sequence(()))
    model_values: frozenset[str] = frozenset()
    fields: frozenset[str] = frozenset()


@attrs.frozen(kw_only=True)
class Stop:
    """Why a log does not hold.

    Attributes:
        kind: What has happened.

            - "rejected": the specification does not allow the step;
            - "start": there is no initial state;
            - "error": TLC cannot evaluate the step, for the reason in `details`;
            - "incomparable": it cannot compare a recorded variable, for the reason in `details`;
            - "uncompared": a recorded variable is none of the fields of `After`, which are in `details`;
            - "crowded", "branching": there are more than `STATES_MAX` states, or `BRANCHES_MAX` ways;
            - "outside": the step is none of a next-state relation that the user has not named;
            - "unknown": that relation does not exist, or cannot be evaluated, for the reason in `details`.
        index: How many steps come before it.
        details: For "rejected" and "outside", the lines of the explanation.
        passes_step: Whether `Step` allows a step that is rejected.
    """

    kind: Literal[
        "rejected", "start", "error", "incomparable", "uncompared", "crowded", "branching", "outside", "unknown"
    ]
    index: int
    details: tuple[str, ...] = ()
    passes_step: bool = False


class Unparsable(InputError):
    """The modules have a mistake that no constants would cure."""


class CannotEvaluate(InputError):
    """TLC has no value for an expression."""


class TooSlow(EngineTimeout):
    """One evaluation took too long, and the process has ended. In a log, `index` steps come before that one."""

    index = 0
