"""The search of a ``NodesMachine``: Hypothesis draws runs until one fails, and ``programs`` shrinks that run.

Hypothesis creates the machines itself, and has no hook between two runs. So each machine finds the search that it
belongs to in ``CURRENT``, and tells it when its run begins and how it ends.

Hypothesis normally prints the steps of a failing run only when it has repeated that run, and a search that is
interrupted before would have none. So the search asks for Hypothesis's debug output, which has the steps of every run.
"""

from __future__ import annotations

import contextlib
from contextvars import ContextVar
from typing import Final

import hypothesis
from attrs import evolve
from hypothesis.reporting import current_reporter, with_reporter
from hypothesis.stateful import RuleBasedStateMachine, run_state_machine_as_test

from vsync.jobs.progress import SearchProgress
from vsync.testing import programs
from vsync.testing.failed_runs import FailedRun, FailureReport
from vsync.testing.failures import cause_of, kinds, without_warnings

CURRENT: Final[ContextVar[MachineSearch | None]] = ContextVar("search", default=None)


class _TimeIsUp(BaseException):
    """Ends Hypothesis's work. It would take an Exception for a failure."""


class MachineSearch:
    """One search. The arguments are those of ``NodesMachine.search``."""

    def __init__(
        self,
        machine: type[RuleBasedStateMachine],
        settings: hypothesis.settings,
        time_limit: float | None,
        *,
        is_shown: bool,
    ) -> None:
        self._machine = machine
        self._settings = hypothesis.settings(
            settings,
            phases=[phase for phase in settings.phases if phase.name not in ("shrink", "explain")],
            deadline=None,
            report_multiple_bugs=False,
            suppress_health_check=[*hypothesis.HealthCheck],
            verbosity=hypothesis.Verbosity.debug,
        )
        self._shrinks = hypothesis.Phase.shrink in settings.phases
        self._is_verbose = settings.verbosity.name in ("verbose", "debug")
        self._print = current_reporter()
        self._printed: list[str] = []  # by Hypothesis, since the latest run began
        self._progress = SearchProgress(machine.__name__, settings.max_examples, time_limit, is_shown=is_shown)
        self._report = FailureReport(machine, self._progress)
        self._last_failed: FailedRun | None = None

    def run(self) -> None:
        """Search and shrink, and raise the error of the smallest failing run."""
        __tracebackhide__ = True
        token = CURRENT.set(self)
        try:
            with without_warnings(), self._progress:
                if error := self._first_error():
                    self._shrink(error)
        finally:
            CURRENT.reset(token)
        self._report.end_search()

    def run_begins(self) -> None:
        """End the search if its time is over. Hypothesis must still repeat a failing run, or it would call it flaky."""
        self._printed.clear()
        if self._progress.runs and not self._report.run and self._progress.must_stop():
            raise _TimeIsUp

    def step_begins(self) -> None:
        """End the search if a signal has arrived while Hypothesis drew the step."""
        self._progress.raise_if_interrupted()

    def run_passed(self) -> None:
        """Count a run."""
        if not self._report.run:
            self._progress.count_runs()

    def run_failed(self, run: FailedRun) -> None:
        """Note a failing run. The first is saved at once, with the steps that Hypothesis has just printed."""
        self._progress.raise_if_interrupted()
        self._last_failed = run
        if not self._report.run:
            self._progress.count_runs()
            self._keep(run, self.steps())

    def steps(self) -> list[str]:
        """Return the program of the latest run, as far as it has come."""
        return programs.steps_in(self._printed)

    def _keep(self, run: FailedRun, steps: list[str]) -> None:
        program = f"The run, to paste into a test:\n{programs.program_text(self._machine, steps)}"
        self._report.keep(evolve(run, how_to_repeat=program), f"steps: {len(steps)}", will_shrink=self._shrinks)

    def _take_output(self, output: object) -> None:
        """Collect a line of Hypothesis's output, and pass it on if the user would have seen it."""
        self._printed.append(line := str(output))
        is_about_seed = "adding @seed(" in line
        if is_about_seed and self._progress.stopped_by:
            return  # Hypothesis takes an early end for a failure
        if is_about_seed or self._is_verbose:
            self._print(line)

    def _first_error(self) -> BaseException | None:
        """Let Hypothesis search, and return the error, to which it has added the steps as notes."""
        __tracebackhide__ = True
        try:
            with contextlib.suppress(_TimeIsUp), with_reporter(self._take_output):
                run_state_machine_as_test(self._machine, settings=self._settings)
        except kinds() as error:
            self._progress.raise_if_interrupted()
            if self._progress.stopped_by:
                return None  # Hypothesis may turn `_TimeIsUp` into a complaint that the run has drawn too little
            if self._last_failed is None:
                raise  # no run has failed: the machine or a setting is wrong
            return error
        return None

    def _shrink(self, error: BaseException) -> None:
        def fails(steps: list[str]) -> bool:
            """Execute the steps, and keep their run if it fails for the same cause."""
            other = programs.error_of(self._machine, steps)
            self._progress.raise_if_interrupted()
            self._progress.count_shrink_run()
            if other is None or self._last_failed is None or cause_of(other) != cause_of(error):
                return False
            self._keep(evolve(self._last_failed, error=other), steps)
            return True

        found = self._last_failed
        assert found is not None
        if not fails(steps := programs.steps_in(getattr(error, "__notes__", ()))):
            # The printed steps need not fail, as when an argument does not print as Python. Then they are not offered
            # for pasting, and the error has them as Hypothesis's notes.
            self._report.keep(evolve(found, error=error), "as it was found")
        elif self._shrinks:
            programs.shrink(self._machine, steps, lambda some: not self._progress.must_stop() and fails([*some]))
