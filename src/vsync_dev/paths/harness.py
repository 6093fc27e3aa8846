"""A harness: the state machines of a model, driven one action at a time and compared with the states of a path.

After every step, each variable of the specification is compared with the state machines and the packets in flight. The
harness derives the histories from the effects. In every state, the steps that the state machines offer must also be
those that the specification allows: a path of the specification alone would not reveal a guard that is too weak.

Spec: `spec/checks/paths/Paths*.tla`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Any, ClassVar

from attrs import frozen

from vsync.errors import VsyncError
from vsync.modelcheck.tla.values import Function, Value, as_text
from vsync_dev.paths.graph import Graph, State, Step, Walk

OFFERED = "the steps that can be taken"
TAKEN = "the step itself"


class Harness(ABC):
    """The state machines for one module of the specification."""

    #: The names of the steps that state machines decide to take; the others belong to the environment.
    decisions: ClassVar[frozenset[str]]
    #: The decisions whose last argument the specification leaves open: the state machine offers one of the allowed
    #: values.
    choices: ClassVar[frozenset[str]] = frozenset()

    @abstractmethod
    def take(self, step: Step) -> None:
        """Take exactly this action with these arguments."""

    @abstractmethod
    def offered(self) -> set[Step]:
        """The steps that the state machines would take next."""

    @abstractmethod
    def state(self) -> State:
        """The variables of the specification, with the values of the state machines."""


@frozen(kw_only=True)
class Difference:
    """The first difference between specification and implementation: the step, the variable, and both values.

    ``number`` counts the steps from 1; 0 is the initial state.
    """

    number: int
    step: Step
    variable: str
    specified: str
    implemented: str

    def __str__(self) -> str:
        after = f"step {self.number}, {step_text(self.step)}" if self.number else "the initial state"
        return f"{after}: {self.variable}: specification {self.specified}, implementation {self.implemented}"


def step_text(step: Step) -> str:
    """Returns a step in the notation of the specification."""
    return f"{step[0]}({', '.join(map(as_text, step[1:]))})"


def follow(graph: Graph, walk: Walk, make: Callable[[], Harness], conforming: int = 0) -> Difference | None:
    """Takes the steps of a walk on a new harness, and returns the first difference; None if there is none.

    The first ``conforming`` steps are known to conform: they are taken, but not compared.
    """
    number: int = 0
    step: Step = ("Init",)
    try:
        harness = make()
        different = None if conforming else _compare(graph, walk.start, harness)
        for taken, (then, after) in enumerate(walk.steps, start=1):
            if different is not None:
                break
            number, step = taken, then
            harness.take(step)
            different = None if number <= conforming else _compare(graph, after, harness)
    except (AssertionError, LookupError, TypeError, ValueError, AttributeError, VsyncError) as error:
        words = " ".join(str(error).split())
        different = {"variable": TAKEN, "specified": "is taken", "implemented": f"{type(error).__name__}: {words}"}
    return None if different is None else Difference(number=number, step=step, **different)


def _compare(graph: Graph, at: int, harness: Harness) -> dict[str, str] | None:
    """Returns how the harness differs from a state of the graph: in a variable, or in the possible steps."""
    specified, implemented = graph.states[at], harness.state()
    if specified != implemented:
        return _difference_of_states(specified, implemented)
    allowed = {step for step in graph.steps[at] if step[0] in harness.decisions}
    offered = harness.offered()
    chosen = {step[:-1] for step in allowed & offered if step[0] in harness.choices}
    allowed -= {step for step in allowed - offered if step[:-1] in chosen}
    if allowed != offered:
        less, more = sorted(map(step_text, allowed - offered)), sorted(map(step_text, offered - allowed))
        return {
            "variable": OFFERED,
            "specified": f"also {', '.join(less)}" if less else "no more",
            "implemented": f"also {', '.join(more)}" if more else "no more",
        }
    return None


def _difference_of_states(specified: State, implemented: State) -> dict[str, str]:
    for name in sorted(specified.keys() | implemented.keys()):
        if name not in specified or name not in implemented:
            sides = ["has it" if name in side else "does not have it" for side in (specified, implemented)]
            return {"variable": name, "specified": sides[0], "implemented": sides[1]}
        if specified[name] != implemented[name]:
            path, one, other = _where(name, specified[name], implemented[name])
            return {"variable": path, "specified": as_text(one), "implemented": as_text(other)}
    raise AssertionError("states that differ do so in a variable")


def _where(name: str, one: Value, other: Value) -> tuple[str, Value, Value]:
    """Finds the smallest part in which two values differ, and returns its path and both parts."""
    if isinstance(one, Function) and isinstance(other, Function):
        parts: list[Any] = [key for key in one if one[key] != other[key]] if one.keys() == other.keys() else []
        if len(parts) == 1:
            return _where(f"{name}[{as_text(parts[0])}]", one[parts[0]], other[parts[0]])
    return name, one, other
