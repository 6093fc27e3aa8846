"""The search of a ``NodesMachine``: Hypothesis draws runs until one fails, and then its recorded calls are shrunk.

Hypothesis creates the machines itself, and has no hook between two runs. So each machine finds the search that it
belongs to in ``CURRENT``, and tells it when its run begins and how it ends.
"""

from __future__ import annotations

import contextlib
import random
from collections import Counter
from collections.abc import Callable, Sequence
from contextvars import ContextVar
from functools import partial
from typing import Any, Final

import hypothesis
from attrs import evolve
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, run_state_machine_as_test

from vsync.check.histories.verdict import Undecided, evidence_optional, require_no_doubts
from vsync.jobs.progress import SearchProgress
from vsync.testing import programs
from vsync.testing.failed_runs import FailedRun, FailureReport
from vsync.testing.failures import kinds, without_warnings
from vsync.testing.hypothesis_internals import NotAllowed, filtered_output, rules_of
from vsync.testing.programs import Step

CURRENT: Final[ContextVar[MachineSearch | None]] = ContextVar("search", default=None)


class _EnoughRuns(BaseException):
    """Ends Hypothesis's work. It would take an Exception for a failure."""


class MachineSearch:
    """One search. The arguments are those of ``NodesMachine.search``, and the ``rules`` that must have run.

    Attributes:
        has_found: Whether Hypothesis has found a failing run, and all further runs are for shrinking it.
        calls: How many calls of ``NodesMachine.call`` all runs have made, by whether ``at_end`` made them.
        calls_returned: How many of those have returned.
        has_checked: Whether the machine has checks of its own, or ``main`` has returned in a run.
    """

    def __init__(
        self,
        machine: type[RuleBasedStateMachine],
        settings: hypothesis.settings,
        time_limit: float | None,
        rules: Sequence[Any],
        *,
        is_shown: bool,
    ) -> None:
        self.has_found = self.has_checked = False
        self.calls, self.calls_returned = Counter[bool](), Counter[bool]()
        self._never_run = {id(rule): rule for rule in rules}
        self._machine = machine
        self._settings = hypothesis.settings(
            settings,
            phases=[phase for phase in settings.phases if phase.name not in ("shrink", "explain")],
            deadline=None,
            report_multiple_bugs=False,
            suppress_health_check=[*hypothesis.HealthCheck],
        )
        self._shrinks = hypothesis.Phase.shrink in settings.phases
        self._recorder = programs.Recorder()
        self._progress = SearchProgress(machine.__name__, settings.max_examples, time_limit, is_shown=is_shown)
        self._report = FailureReport(machine, self._progress)
        self._found_steps: list[Step] = []
        self._last_failed: FailedRun | None = None
        self._random_at_start = random.getstate()
        self._uses_random = False

    def run(self) -> None:
        """Search and shrink, and raise the error of the smallest failing run, or ``Undecided``."""
        __tracebackhide__ = True
        token = CURRENT.set(self)
        try:
            with without_warnings(), evidence_optional() as evidence, filtered_output(self._is_shown), self._progress:
                self._search()
                if self._report.run:
                    self.has_found = True
                    simpler = programs.without_one_argument if self._shrinks else None
                    self._report.shrink(self._found_steps, self._failed_run, simpler, "steps")
        finally:
            CURRENT.reset(token)
        self._report.end_search()
        require_no_doubts(evidence.doubts())
        if self.calls and not self.calls_returned and not evidence.has_success:
            remedy = "pass a larger seconds= to call(), or let at_end start the nodes and make a call"
            raise Undecided(f"no call has returned in any run, so no result was checked: {remedy}")
        if self.calls[True] and not self.calls_returned[True]:
            remedy = "let at_end start the node that it calls"
            raise Undecided(f"no call of at_end has returned in any run, so its checks have never run: {remedy}")
        if names := sorted({rule.function.__name__ for rule in self._never_run.values()}):
            remedy = "make more runs, correct a precondition that never holds, or fill the bundle that it needs"
            raise Undecided(f"no run has called {', '.join(names)}, so the checks there have never run: {remedy}")
        if not self.has_checked:
            remedy = "add a rule that uses call, an invariant or at_end; or compare states with vsync.testing.search"
            raise Undecided(f"the machine checked nothing: it has only faults, and main has never returned: {remedy}")

    def run_begins(self, state: RuleBasedStateMachine) -> None:
        """End Hypothesis's part if a run has failed, or if the time is over."""
        if not self.has_found and (self._report.run or (self._progress.runs and self._progress.must_stop())):
            raise _EnoughRuns
        self._recorder.begin()
        for rule in self._never_run.values():  # the recorder does not see a rule that at_end or another rule calls
            if method := getattr(state, name := rule.function.__name__, None):
                setattr(state, name, partial(self._call_rule, rule, method))
        self._random_at_start = random.getstate()

    def step_begins(self) -> None:
        """End the search if a signal has arrived while Hypothesis drew the step."""
        self._progress.raise_if_interrupted()

    def run_passed(self) -> None:
        """Count a run."""
        if not self.has_found:
            self._progress.count_runs()
        for step in self._recorder.steps:
            self._never_run.pop(id(step.rule), None)

    def run_failed(self, run: FailedRun) -> None:
        """Note a failing run. The first is saved at once."""
        self._progress.raise_if_interrupted()
        self._last_failed = run
        self._uses_random = random.getstate() != self._random_at_start
        if not self.has_found:
            self._progress.count_runs()
            steps = self._found_steps = self._recorder.steps
            self._report.keep(self._with_program(run, steps), f"steps: {len(steps)}", will_shrink=self._shrinks)

    def steps(self) -> list[str]:
        """Return the calls that Hypothesis has made in the latest run."""
        return [*map(str, self._recorder.steps)]

    def _call_rule(self, rule: Any, method: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
        self._never_run.pop(id(rule), None)
        return method(*arguments, **keywords)

    def _with_program(self, run: FailedRun, steps: Sequence[Step]) -> FailedRun:
        return evolve(run, how_to_repeat=programs.program_text(self._machine, steps, uses_random=self._uses_random))

    def _is_shown(self, output: object) -> bool:
        """Return whether a message of Hypothesis should be printed.

        When we end the search early, Hypothesis takes that for an error, and offers a seed that reproduces it. That
        offer is hidden.
        """
        return "@seed(" not in str(output) or not (self._progress.stopped_by or self._report.run)

    def _search(self) -> None:
        __tracebackhide__ = True
        try:
            with contextlib.suppress(_EnoughRuns), self._recorder.attached_to(self._machine):
                run_state_machine_as_test(self._machine, settings=self._settings)
        except kinds() as error:
            self._progress.raise_if_interrupted()
            # Hypothesis may turn `_EnoughRuns` into a complaint that the run has drawn too little.
            if not (self._progress.stopped_by or self._report.run):
                error.add_note("No run was shrunk, because this is no failure of a rule, an invariant or at_end.")
                raise

    def _failed_run(self, steps: Sequence[Step]) -> FailedRun | None:
        """Make these calls again, and return their run if it fails."""
        if self._initializers(steps) != self._initializers(self._found_steps):
            return None
        self._last_failed = None
        made: list[Step] = []

        # Only inside a test can rules call `assume` and `note`, and is the module `random` seeded as in the search.
        @hypothesis.settings(self._settings, database=None, phases=[hypothesis.Phase.generate], backend="hypothesis")
        @hypothesis.given(st.none())
        def make_calls(nothing: None) -> None:
            state = self._machine()
            with contextlib.suppress(NotAllowed, *kinds()):  # `teardown` reports a failure
                try:
                    programs.execute(state, steps, made)
                finally:
                    state.teardown()

        make_calls()
        return self._last_failed and self._with_program(self._last_failed, made)

    def _initializers(self, steps: Sequence[Step]) -> int:
        """Count the calls of initializers among ``steps``. A run that lacks one is not a valid run of this machine.

        ``reseed`` is not counted, because any seed will do, including the default.
        """
        initializers, _, _ = rules_of(self._machine)
        rules = [rule for rule in initializers if rule.function.__name__ != "reseed"]
        return sum(step.rule is rule for step in steps for rule in rules)
