"""Writes the steps of the tools for TraceTools. They are recorded in the shape of the specification.

Spec: TraceTools.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    record,
    truth,
    what_is_wrong,
    word,
)

MODULES: Final = (
    "CoordinatorCohort", "Semaphores", "Transactions", "Migration", "GracePeriod", "SessionWrites", "Watermarks",
    "GivingWay", "Replacement", "TraceClaims", "TraceTools",
)  # fmt: skip


def steps_of_tools(trace: Sequence[Line]) -> Steps:
    """Return the steps of the tools in a trace, as TLA+ text."""
    steps = []
    for number, line in actions(trace, MODULES, "process"):
        try:
            steps.append((number, _value({key: line[key] for key in ("action", "arguments", "before", "variables")})))
        except (KeyError, TypeError, ValueError) as error:
            raise InputError(f"line {number} is not a valid step of a tool: {what_is_wrong(error)}") from error
    return Steps(prologue='of |-> "tools"', processes=1, steps=steps)


def _value(value: Any) -> str:
    match value:
        case bool():
            return truth(value)
        case int() if abs(value) < 1 << 31:
            return str(value) if value >= 0 else f"(0 - {-value})"  # Naturals has no unary minus
        case str():
            return f'"{"!".join(map(word, value.split("!")))}"'
        case list() | tuple():
            return f"<<{', '.join(map(_value, value))}>>"
        case dict() if value:
            return record({word(key): _value(each) for key, each in value.items()})
    raise ValueError(value)


TRACE_TOOLS: Final = Writer(
    module="TraceTools", steps=steps_of_tools, constants={}, view="Position", counter="place", counts_per_line=2
)
