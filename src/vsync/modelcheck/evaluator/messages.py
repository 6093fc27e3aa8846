"""The types of the requests and replies that pass between the evaluator's two processes. All of them are pickled."""

from collections.abc import Mapping
from pathlib import Path
from typing import Final, Literal, NamedTuple

import attrs

from vsync.errors import EngineTimeout, InputError
from vsync.modelcheck.evaluator.packed_values import Named, Packed, sequence
from vsync.modelcheck.tla.tla_source import Module

ROOT: Final = "VsyncRoot"
GENERATED: Final = (ROOT, "VsyncValues", "VsyncGiven")
"""The modules that we generate around the user's module. Except for `Given`, all names in them begin with `Vsync_`."""
STATES_MAX: Final = 5_000
"""The most states in which the specification may possibly be at one point of a run or a log."""
BRANCHES_MAX: Final = 1_000
"""The most evaluation paths by which TLC may take one line of a log from one state.

More would take about a second for each line.
"""

State = int
"""The number that identifies a state to the caller: its fingerprint, plus an offset that `constraints` may add."""
Lineage = tuple[str, ...]
"""The definitions that choose an action, and then the action: `("Next", "Receive", "Vote")`."""
Edge = tuple[State, State, tuple[Lineage, ...]]
r"""A step: the state before it, the state after it, and the actions under which it is counted.

A step of `(A \/ B) /\ (C \/ D)` is counted under two actions.
"""


class Step(NamedTuple):
    """The result of taking an action from a set of possible states.

    Attributes:
        states: The states that can follow, sorted. They include those that unrecorded actions can reach afterwards.
        edges: The steps of the action itself.
        unrecorded: The steps of the unrecorded actions that can follow it.
        broken: One of the resulting states in which an invariant is false, or None.
    """

    states: tuple[State, ...]
    edges: tuple[Edge, ...]
    unrecorded: tuple[tuple[State, State], ...]
    broken: State | None


@attrs.frozen(kw_only=True)
class ModelSource:
    """All that the child process needs to load a model: a TLA+ module, its configuration and its constants.

    Attributes:
        name: The name of the module.
        modules: The module and all modules that it uses, except the standard ones.
        folders: Where TLC looks for anything else, such as the classes that override a module.
        configuration: The text of a `.cfg` file.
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
    """The reason why a log was not accepted, and the step at which that happened.

    Attributes:
        kind: What has happened.

            - "rejected": the specification does not allow the step;
            - "start": there is no initial state;
            - "error": TLC cannot evaluate the step, for the reason in `details`;
            - "incomparable": TLC cannot compare a recorded variable, for the reason in `details`;
            - "uncompared": a recorded variable is none of the fields of `After`, which are in `details`;
            - "crowded", "branching": there are more than `STATES_MAX` states, or `BRANCHES_MAX` evaluation paths;
            - "outside": `Next` forbids the step, but the user has not named it as the next-state relation;
            - "unknown": the relation does not exist, or cannot be evaluated, for the reason in `details`.
        index: How many steps of the log come before the step in question.
        details: For "rejected" and "outside", the lines of the explanation.
        passes_step: Whether the trace module's `Step` allowed the rejected step, so that a later check rejected it.
    """

    kind: Literal[
        "rejected", "start", "error", "incomparable", "uncompared", "crowded", "branching", "outside", "unknown"
    ]
    index: int
    details: tuple[str, ...] = ()
    passes_step: bool = False


class Unparsable(InputError):
    """The TLA+ modules cannot be loaded whatever the constants are, because one is missing or does not parse."""


class CannotEvaluate(InputError):
    """TLC has failed to evaluate an expression."""


class TooSlow(EngineTimeout):
    """One evaluation took too long, so the child process has ended.

    If a log was being checked, `index` is the number of steps before the slow step.
    """

    index = 0
