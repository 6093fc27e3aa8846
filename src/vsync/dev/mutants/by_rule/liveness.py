"""Checks the temporal properties of a model on one run, with the formulas into which TLC translates them.

TLC negates the properties, adds the fairness conditions, and splits the result into cases. A case without a tableau
only says what holds infinitely often, and what holds forever from some point on. So it is evaluated here, on each way
in which the run can end: by stuttering in one of its states, or by repeating its loop. TLC 2.15 has a checker for
single runs, ``LiveCheck1``, but in these cases it labels each state with the predicates of the state before it, and
reports violations that do not exist. It gets only the cases with a tableau.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from typing import Any

import jpype


class Liveness:
    """The temporal properties of the model that TLC's ``tool`` has loaded."""

    def __init__(self, tool: Any) -> None:
        self._tool = tool
        self._checker = jpype.JClass("tlc2.tool.liveness.LiveCheck1")(tool)
        field = _field(self._checker, "solutions")
        cases = list(field.get(self._checker))
        with_tableau = [case for case in cases if case.hasTableau()]
        field.set(self._checker, jpype.JArray(jpype.JClass("tlc2.tool.liveness.OrderOfSolution"))(with_tableau))
        self._without_tableau = [
            (case, [_conditions(error) for error in case.getPems()]) for case in cases if not case.hasTableau()
        ]

    def is_violated(self, run: Sequence[Any]) -> bool:
        """Whether a fair behaviour violates them that follows this run, and then stutters or repeats its loop."""
        keys = [state.fingerPrint() for state in run]
        endings = [[state, state] for state in reversed(run)]
        if (start := keys.index(keys[-1])) < len(run) - 1:
            endings.append(list(run[start:]))
        if any(self._violates(*case, list(pairwise(ending))) for case in self._without_tableau for ending in endings):
            return True
        states = jpype.JClass("tlc2.tool.StateVec")(len(run))
        for state in run:
            states.addElement(state)
        try:
            self._checker.checkTrace(self._tool, states)
        except jpype.JClass("tlc2.tool.liveness.LiveException"):
            return True
        return False

    def _violates(self, case: Any, errors: Sequence[list[list[int]]], loop: Sequence[tuple[Any, Any]]) -> bool:
        of_states = [case.checkState(self._tool, state) for state, _ in loop]
        of_steps = [case.checkAction(self._tool, *step) for step in loop]
        return any(
            all(any(holds[index] for holds in of_states) for index in often_in_states)
            and all(any(holds[index] for holds in of_steps) for index in often_in_steps)
            and all(holds[index] for holds in of_steps for index in forever)
            for often_in_states, often_in_steps, forever in errors
        )


def _conditions(error: Any) -> list[list[int]]:
    """The predicates of a violation: those that hold in infinitely many states, or steps, and those that stay true."""
    return [list(_field(error, name).get(error)) for name in ("AEState", "AEAction", "EAAction")]


def _field(instance: Any, name: str) -> Any:
    field = instance.getClass().getDeclaredField(name)
    field.setAccessible(True)
    return field
