"""Shrinks the Python program that Hypothesis prints for a failing run of a state machine.

Hypothesis shrinks the choices behind a run, and needs hundreds of attempts. That is too slow when each attempt
simulates a cluster, and leaving out whole steps takes a tenth as many. The steps are the printed lines themselves,
executed as text, so the program that a user gets is one that has been seen to fail. It is a ``with`` block,
at whose end the machine must call its ``teardown``.
"""

from __future__ import annotations

import ast
import contextlib
import inspect
import sys
import textwrap
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from hypothesis.stateful import RuleBasedStateMachine

from vsync.testing.failures import kinds, smallest

MACHINE: Final = "state"
"""What Hypothesis calls the state machine in its programs."""


def steps_in(printed: Sequence[str]) -> list[str]:
    """Return the steps of the program among the lines that Hypothesis has printed, or added to an error."""
    return [line.strip() for line in printed if _method_called(line) not in ("", "teardown")]


def shrink(machine: type[RuleBasedStateMachine], steps: Sequence[str], fails: Callable[[Sequence[str]], bool]) -> None:
    """Try programs with fewer steps and fewer arguments. The last for which ``fails`` holds is the smallest."""
    smallest(steps, fails, lambda step: _without_one_argument(machine, step))


def program_text(machine: type[RuleBasedStateMachine], steps: Sequence[str]) -> str:
    """Return steps as a ``with`` block, indented as in the body of a test."""
    body = textwrap.indent("\n".join(steps or ["pass"]), " " * 8)
    return f"    with {machine.__name__}() as {MACHINE}:\n{body}"


def error_of(machine: type[RuleBasedStateMachine], steps: Sequence[str]) -> BaseException | None:
    """Execute the steps, and return the error, if any. A run that would violate a precondition has none."""
    state = machine()
    names = {**vars(sys.modules[machine.__module__]), MACHINE: state}
    try:
        try:
            for step in steps:
                if not _is_allowed(state, _method_called(step)):
                    raise _NotAllowed
                exec(step, names)
        finally:
            state.teardown()
    except _NotAllowed:
        return None
    except kinds() as error:
        return error
    return None


class _NotAllowed(BaseException):
    """Hypothesis would not have taken this step. An Exception would be reported as a failure of the run."""


def _is_allowed(state: RuleBasedStateMachine, method: str) -> bool:
    guarded = [each.preconditions for each in state.rules if each.function.__name__ == method]
    guarded += [each.preconditions for each in state.invariants if each.function.__name__ == method]
    return all(condition(state) for conditions in guarded for condition in conditions)


def _call_in(statement: ast.AST) -> ast.Call | None:
    """Return the call of a method of the machine in a step such as ``job_0 = state.put(value=1)``."""
    match statement:
        case ast.Module(body=[ast.Expr(value=call) | ast.Assign(value=call), *_]) if isinstance(call, ast.Call):
            is_of_machine = isinstance(call.func, ast.Attribute) and ast.unparse(call.func.value) == MACHINE
            return call if is_of_machine else None
    return None


def _method_called(line: str) -> str:
    """Return the name of the method that a line calls; empty if the line is not a step."""
    with contextlib.suppress(SyntaxError):
        if f"{MACHINE}." in line and (call := _call_in(ast.parse(line.strip()))):
            return ast.unparse(call.func).removeprefix(f"{MACHINE}.")
    return ""


def _without_one_argument(machine: type[RuleBasedStateMachine], step: str) -> Iterator[str]:
    """Yield the step without each argument that has a default."""
    tree = ast.parse(step)
    call = _call_in(tree)
    assert call, "a step calls a method"
    parameters = inspect.signature(getattr(machine, _method_called(step))).parameters
    optional = [name for name, parameter in parameters.items() if parameter.default is not parameter.empty]
    given = call.keywords
    for keyword in given:
        if keyword.arg in optional:
            call.keywords = [each for each in given if each is not keyword]
            yield ast.unparse(tree)
