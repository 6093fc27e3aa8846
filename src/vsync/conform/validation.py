"""Uses TLC to check the actions that a program reports against the user's TLA+ trace module.

The hundred runs of a batch are validated together once they have passed, so that runs with equal constants share one
loading of the module. The shortest rejected run is reported, and is not shrunk. In `vsync replay`, that run fails if
the program takes the same steps up to the rejected one, and is undecided if the program takes other steps. A run with a
step that cannot be checked is saved too.

All runs that were made are validated, even after the time limit. A signal stops the validation, and the last message
then says how many runs were validated.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Self

import attrs

from vsync.conform.evidence import TRACE, save
from vsync.conform.protocol import OF_HARNESS
from vsync.conform.results import FIRST_EVENT_LINE, SPECIFICATION_RULE, Failure, RunResult
from vsync.errors import InputError
from vsync.modelcheck.validation.own.steps import Counts, Run
from vsync.modelcheck.validation.own.trace_module import trace_module_in
from vsync.modelcheck.validation.own.validator import Validator


class Validation:
    """Checks the runs of one test against the user's TLA+ trace module. Use it in a `with` statement.

    ``folder`` is where a failing run is saved. Raises InputError if ``spec_directory`` has no usable trace module.

    Attributes:
        module: The name of the trace module.
        counts: Statistics of the steps that the module has accepted so far.
        on_progress: Called whenever TLC has accepted more steps.
    """

    def __init__(self, spec_directory: Path, folder: Path) -> None:
        if not spec_directory.exists():
            raise InputError(f"{spec_directory}: no such folder: name the one with your trace module")
        module = trace_module_in(spec_directory)
        if module is None:
            raise InputError(f"{spec_directory} has no trace module: put a TraceX.tla and its TraceX.cfg into it")
        self.module = module.name
        self.counts = Counts()
        self.on_progress: Callable[[], object] = lambda: None
        self._validator = Validator(module, on_accepted=lambda steps: self.on_progress())
        self._folder = folder

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self._validator.close()

    @property
    def warnings(self) -> tuple[str, ...]:
        """TLC's warnings so far."""
        return tuple(sorted(self._validator.warnings))

    def require_steps(self, first_runs: Sequence[RunResult]) -> None:
        """Raise InputError if the program has reported no TLA+ action in the test's first runs.

        These runs exercise a little of everything, so a program without actions in them would leave nothing to
        validate.
        """
        names = (each.action.action for result in first_runs for each in result.actions)
        if all(name.startswith(OF_HARNESS) for name in names):
            raise InputError(
                f"the program has written no steps in its first runs, so {self.module} has nothing to check: write "
                '{"type": "action", "action": NAME} to c1 for each step, or leave out --spec-directory'
            )

    def shortest_rejected(self, passed: Sequence[RunResult]) -> RunResult | None:
        """Return the shortest of these runs that the trace module rejects, with its failure; None if there is none.

        Raises InputError if a run cannot be checked. That run is then saved, so that the error can name its line.
        """
        results = [attrs.evolve(result, has_actions_in_trace=True) for result in passed if result.actions]
        runs = [Run(each.constants, enumerate(each.lines(), FIRST_EVENT_LINE)) for each in results]
        found = self._validator.shortest_failing(runs)
        if found is None:
            self.counts = sum((run.counts for run in runs), self.counts)
            return None
        index, verdict = found
        result, file = results[index], str(self._folder / TRACE)
        if verdict.problem:
            save(result, self._folder)
            raise InputError(verdict.error(file))
        headline, *details = verdict.told(file)
        failure = Failure(
            kind="validation",
            rule=SPECIFICATION_RULE,
            sentence=headline,
            details=tuple(details),
            step=result.actions[verdict.steps_before].step,
        )
        return attrs.evolve(result, failure=failure, exercised=(), rejected_line=verdict.line)
