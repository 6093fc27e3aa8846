"""`vsync check --model --spec`: TLC checks client histories against `Store`, and must agree with the Python checker."""

import argparse
import math
from collections.abc import Mapping, Sequence
from typing import Any

import attrs

from vsync.check.histories import Model, Operation, Verdict, check_linearizable
from vsync.check.histories.files import without_watches
from vsync.check.histories.history import Substep
from vsync.check.histories.linearizability import BUDGET
from vsync.check.histories.values import hashable
from vsync.check.histories.verdict import evidence_optional
from vsync.cli.outcome import Exit
from vsync.errors import EngineError, InputError
from vsync.modelcheck.validation.histories import (
    WATCH,
    KeyTrace,
    StoreVerdict,
    check_with_store,
    traces_of,
    warnings_of_edits,
)


@attrs.frozen(kw_only=True)
class SpecResult:
    """What TLC has found in one history, as an exit code and a sentence."""

    exit: Exit
    sentence: str
    unexplained: str | None = None
    disagreement: str | None = None

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object under the key `spec`."""
        found = {"unexplained": self.unexplained, "disagreement": self.disagreement}
        return {"verdict": self.exit.verdict, "reason": self.sentence, **found}


@attrs.frozen(kw_only=True)
class _Question:
    """What TLC gets of a history, and the verdict of the Python checker on that.

    That checker knows no watches. So if there are any, TLC also gets the `calls` alone, for the comparison.
    """

    lines: Mapping[Operation, int]
    whole: Sequence[KeyTrace]
    calls: Sequence[KeyTrace]
    python: Verdict
    scope: str


def check_by_store(
    histories: Sequence[tuple[Mapping[Operation, int], Verdict]], model: Model, arguments: argparse.Namespace
) -> list[SpecResult]:
    """Return TLC's result for each history, which is given as its operations with their lines, and Python's verdict."""
    results: dict[int, SpecResult] = {}
    questions: dict[int, _Question] = {}
    for index, (lines, verdict) in enumerate(histories):
        try:
            questions[index] = _question(lines, verdict, model, arguments)
        except InputError as error:
            results[index] = _not_checked(str(error))
    try:
        verdicts = iter(check_with_store([each for asked in questions.values() for each in (asked.whole, asked.calls)]))
        results |= {index: _result(asked, next(verdicts), next(verdicts)) for index, asked in questions.items()}
    except EngineError as error:
        results |= dict.fromkeys(questions, _not_checked(str(error)))
    return [results[index] for index in range(len(histories))]


def _question(
    lines: Mapping[Operation, int], verdict: Verdict, model: Model, arguments: argparse.Namespace
) -> _Question:
    scope = "the history"
    if arguments.prefix is not None and max(lines.values()) > arguments.prefix:
        lines, scope = _prefix(lines, arguments.prefix), f"the history up to line {arguments.prefix}"
        with evidence_optional():  # a watch counts too
            verdict = check_linearizable(without_watches(lines), model, budget=arguments.budget or BUDGET)
    if not any(each.outcome == "ok" for each in lines):
        raise InputError(f"{scope} has no operation that succeeded: raise --prefix")
    calls = without_watches(lines)
    return _Question(
        lines=lines,
        whole=traces_of(lines, model.initial, hashable),
        calls=traces_of(calls, model.initial, hashable) if len(calls) < len(lines) else (),
        python=verdict,
        scope=scope,
    )


def _prefix(lines: Mapping[Operation, int], last_line: int) -> dict[Operation, int]:
    """Return the history as it was when the first operation after that line started."""
    end = min(each.invoked for each, line in lines.items() if line > last_line)
    prefix = {}
    for each, line in lines.items():
        if each.completed < end:
            prefix[each] = line
        elif each.invoked < end:  # its result may be due to an operation that is left out
            prefix[attrs.evolve(each, outcome="unknown", result=None, completed=math.inf, end=math.inf)] = line
    return prefix


def _result(asked: _Question, whole: StoreVerdict, calls: StoreVerdict) -> SpecResult:
    has_watches = any(each.action == WATCH for each in asked.lines)
    disagreement = _disagreement(asked.python, calls if has_watches else whole)
    unexplained = next((f"line {n}: {each}" for each, n in asked.lines.items() if each is whole.unexplained), None)
    if unexplained:
        sentence = f"TLC rejects {asked.scope}: no behavior of Store explains {unexplained}"
    elif disagreement and any(isinstance(each, Substep) for each in asked.lines):
        return _not_checked("it does not know the order of the dequeues within a drain")
    elif whole.gave_up and not disagreement:
        return _not_checked("; ".join([whole.gave_up, *warnings_of_edits(whole)]))
    elif whole.gave_up:
        sentence = "TLC has not checked the watches"
    elif has_watches and len(asked.whole) > 1:
        sentence = (
            f"TLC accepts each key of {asked.scope} as a behavior of Store; "
            "it has not checked the order of watch events across keys"
        )
    else:
        sentence = f"TLC accepts {asked.scope} as a behavior of Store"
    sentence = "; ".join([sentence, *warnings_of_edits(whole)])
    return SpecResult(
        exit=Exit.VIOLATED if unexplained or disagreement else Exit.HOLDS,
        sentence=f"{sentence}; {disagreement}" if disagreement else sentence,
        unexplained=unexplained,
        disagreement=disagreement,
    )


def _disagreement(python: Verdict, tlc: StoreVerdict) -> str | None:
    if python.status == "undecided" or tlc.gave_up or bool(python) == (tlc.unexplained is None):
        return None
    return "the Python checker and TLC disagree, so one of them has a bug: please report this"


def _not_checked(reason: str) -> SpecResult:
    return SpecResult(exit=Exit.NOT_CHECKED, sentence=f"not checked by TLC: {reason}")
