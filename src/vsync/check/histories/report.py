"""The report on a history file: the verdict, with the line numbers of the operations and notes for the user."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from shlex import quote
from typing import Any

import attrs
import msgspec

from vsync.check.histories.contradiction import smallest_contradiction
from vsync.check.histories.history import Operation
from vsync.check.histories.linearizability import check_linearizable, with_recorded_initial
from vsync.check.histories.models import MODELS, Model, reading_actions
from vsync.check.histories.verdict import Verdict, evidence_optional, lack_of_success
from vsync.errors import InputError

MISFITS = (ValueError, TypeError, LookupError, RecursionError)
"""The exceptions that a model or a checker raises if a history's values do not fit it."""


@attrs.frozen(kw_only=True)
class Report:
    """A verdict, and what is needed to present it.

    Attributes:
        verdict: The verdict.
        model: The name of the model or workload; None if the file could not be checked.
        minimal: For a violation of linearizability, a minimal contradiction, if one was found.
        lines: The line at which each operation starts; empty if the file could not be checked.
        notes: Sentences about what was checked, and how that differs from what Jepsen checks.
        ends_early: Whether the last operations of the run may be missing.
        starts_at_zero: Whether the registers were taken to start at 0, although the user has not said so.
    """

    verdict: Verdict
    model: str | None = None
    minimal: Sequence[Operation] = ()
    lines: Mapping[Operation, int] = attrs.field(factory=dict)
    notes: Sequence[str] = ()
    ends_early: bool = False
    starts_at_zero: bool = False

    @property
    def operations(self) -> list[str]:
        """The operations that show the violation, each with its line."""
        return [f"line {self.lines[each]}: {each}" for each in self.minimal or self.verdict.operations]


def model_named(name: str, initial: Any) -> Model:
    """Return a built-in model, with another initial state unless ``initial`` is None."""
    return MODELS[name] if initial is None else Model(initial, MODELS[name].step)


def require_violation(from_zero: Verdict) -> None:
    """Raise InputError if a violation may only be due to the wrong initial value of the registers.

    The caller has found a violation with registers that start as nil. ``from_zero`` is the verdict with registers that
    start at 0. Unless that verdict is a violation too, the error asks the user for the initial value.
    """
    if from_zero.status != "violated":
        other = "holds" if from_zero else "is undecided"
        raise InputError(
            f"the history is violated if the registers start as nil, and {other} if they start at 0, but nothing says "
            "which they do: pass --initial null or --initial 0"
        )


def report_linearizability(
    calls: Sequence[Operation], lines: Mapping[Operation, int], name: str, initial: Any, budget: int
) -> Report:
    """Check ``calls`` for linearizability with the built-in model called ``name``, and return the report.

    A violation is reduced to a minimal contradiction if the budget allows. Raises InputError if the operations do not
    fit the model.
    """
    model = with_recorded_initial(model_named(name, initial))
    try:
        with evidence_optional():  # a watch event is evidence too, but it is only in `lines`, not in `calls`
            verdict = check_linearizable(calls, model, budget=budget)
        smallest = smallest_contradiction(calls, model, verdict, budget) if verdict.unexplained else None
    except MISFITS as error:
        raise InputError(f"the history does not fit the model: {error}") from None
    if verdict and len(calls) == len(lines) and (lack := lack_of_success([*calls], *reading_actions(model))):
        verdict = attrs.evolve(verdict, status="undecided", reason=lack)
    if smallest and len(smallest) == 1 and initial is None and smallest[0].result in ("", 0):
        hint = f"if that is the initial value, pass --initial {quote(msgspec.json.encode(smallest[0].result).decode())}"
        verdict = attrs.evolve(verdict, reason=f"{verdict.reason} ({hint})")
    return Report(verdict=verdict, model=name, minimal=smallest or (), lines=lines)
