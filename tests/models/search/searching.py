"""Runs the state machine of a protocol until a run fails, says so at once, and shrinks that run for a limited time.

The runs are numbered (`numbered_runs`), so `pytest`, `vsync verify` and the search for mutants make the same ones.
"""

from __future__ import annotations

import contextlib
import signal
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from attrs import evolve, frozen
from hypothesis import HealthCheck, Phase, assume, settings
from hypothesis.internal.conjecture import engine
from hypothesis.reporting import with_reporter
from hypothesis.stateful import run_state_machine_as_test

from models.search import reports
from models.search.broken import Broken
from models.search.numbered_runs import BACKEND, NumberedRuns
from models.search.state_machine import Search
from models.search.step_rules import WrongStep
from models.search.wording import History

SHRINK_SECONDS: Final = 40.0
"""Hypothesis then ends its attempt and repeats the best run, so the report comes within a minute."""
RUN_SECONDS_MAX: Final = 10.0
"""A run takes milliseconds. One that has used this much processor time is in an endless loop."""


@frozen(kw_only=True)
class Failure:
    """A failing run of a machine, with its last ``steps`` in words."""

    machine: type[Search]
    run: int
    error: Exception
    steps: Sequence[str]

    @property
    def why(self) -> str:
        """The rule that the run has broken, or the exception."""
        return reports.first_sentence(self.error)

    @property
    def sentence(self) -> str:
        """Which run has failed, why, and by which check."""
        check = f" ({reports.kind_of_check(self.error)})" if isinstance(self.error, Broken) else ""
        return f"run {self.run} of {self.machine.__name__} fails: {self.why}{check}"

    @property
    def program(self) -> str:
        """The Python that repeats the run."""
        return reports.program_in(self.error, self.machine)

    @property
    def report(self) -> str:
        """What is wrong, which check says so, the last steps, and the program."""
        return reports.report(self.error, self.steps, self.program)

    @property
    def is_endless(self) -> bool:
        """Whether the run was ended by the time limit."""
        return isinstance(self.error.__cause__, _EndlessRun)


@frozen(kw_only=True)
class Searched:
    """The first failing run, if any; and for each hard situation, how many runs have reached it."""

    failure: Failure | None
    situations: Counter[str]


class _EndlessRun(BaseException):
    """Hypothesis would repeat and shrink a run that raises an Exception, and wait as long each time."""


def first_failure(machine: type[Search], *, first: int, runs: int) -> Searched:
    """Make the runs from number ``first`` on, until one fails or so many have held."""
    return _run(machine, first, runs, (Phase.generate,))


def shrunk(failure: Failure, seconds: float = SHRINK_SECONDS) -> Failure:
    """Return the shortest variant of a failing run that Hypothesis finds in this time. It breaks the same rule."""
    if failure.is_endless:
        return failure
    rule = _rule_of(failure.error)
    with _shrinking_ends_after(seconds):
        smaller = _run(_failing_only_by(rule, failure.machine), failure.run, 1, (Phase.generate, Phase.shrink)).failure
    if smaller is None or _rule_of(smaller.error) != rule:  # such as an endless run
        return failure
    return evolve(smaller, machine=failure.machine)


def search(
    machine: type[Search], *, first: int, runs: int, say: Callable[[str], None], shrinks: bool = True
) -> Counter[str]:
    """Make these runs, and return how many have reached each hard situation.

    If one fails, tell ``say`` at once, and raise the error of the shrunk run. Its only note is the report.
    """
    __tracebackhide__ = True
    searched = first_failure(machine, first=first, runs=runs)
    failure = searched.failure
    if failure is None:
        return searched.situations
    if shrinks:
        say(f"{failure.sentence}\nShrinking that run, which takes up to a minute.")
        failure = shrunk(failure)
    failure.error.__notes__ = [failure.report]
    raise failure.error


def _rule_of(error: BaseException) -> object:
    """What two errors have in common if one rule has raised them, or one line of the code."""
    name = error.source if isinstance(error, WrongStep) else error.guarantee if isinstance(error, Broken) else ""
    return type(error), name, reports.places_of(error)


def _failing_only_by(rule: object, machine: type[Search]) -> type[Search]:
    """Return the machine, but with each run discarded that fails in another way. Hypothesis would shrink to any."""

    def teardown(state: Search) -> None:
        error = sys.exception()  # Hypothesis calls this in a `finally`
        if error and not isinstance(error, Exception):  # it has given up the run already
            return
        try:
            machine.teardown(state)
        except Exception as at_the_end:
            assume(_rule_of(at_the_end) == rule)
            raise
        assume(error is None or _rule_of(error) == rule)

    return type(machine.__name__, (machine,), {"teardown": teardown})


def _run(machine: type[Search], first: int, runs: int, phases: tuple[Phase, ...]) -> Searched:
    __tracebackhide__ = True
    reached: dict[int, set[str]] = {}
    options = settings(
        backend=BACKEND,
        derandomize=True,
        database=None,
        deadline=None,
        max_examples=runs + 1,  # Hypothesis begins with the simplest run, which has no number
        stateful_step_count=machine.steps,
        phases=phases,
        report_multiple_bugs=False,
        print_blob=False,
        suppress_health_check=list(HealthCheck),
    )
    NumberedRuns.number = first
    failed: Exception | None = None
    history = History()  # of the latest run, which is the failing one in the end
    with _time_limit() as restart_clock:

        def begin_run(state: Search) -> None:
            nonlocal history
            restart_clock()
            machine.__init__(state)
            history = state.history
            reached[NumberedRuns.number] = state.situations

        watched: type[Search] = type(machine.__name__, (machine,), {"__init__": begin_run})
        try:
            run_state_machine_as_test(watched, settings=options)
        except _EndlessRun as endless:
            failed = Broken("Settling", f"the run has not ended after {RUN_SECONDS_MAX:g} s of processor time")
            failed.__cause__ = endless
        except Exception as error:
            failed = error
    reached.pop(first, None)  # the simplest run, which takes no number
    run = max(first, NumberedRuns.number - 1)
    failure = Failure(machine=machine, run=run, error=failed, steps=history.lines()) if failed else None
    return Searched(failure=failure, situations=Counter(name for names in reached.values() for name in names))


@contextlib.contextmanager
def _time_limit() -> Iterator[Callable[[], object]]:
    """Yield a function that starts the clock of a run. Only the main thread, on Unix, can be interrupted."""
    if not hasattr(signal, "setitimer") or threading.current_thread() is not threading.main_thread():
        yield lambda: None
        return

    def interrupt(*_: object) -> None:
        raise _EndlessRun

    handler = signal.signal(signal.SIGVTALRM, interrupt)
    try:
        # The signal is repeated, since the teardown of the run may enter the same loop.
        yield lambda: signal.setitimer(signal.ITIMER_VIRTUAL, RUN_SECONDS_MAX, RUN_SECONDS_MAX / 10)
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, handler)


@contextlib.contextmanager
def _shrinking_ends_after(seconds: float) -> Iterator[None]:
    """Lower Hypothesis's own limit, and drop its warning, which would speak of five minutes."""
    usual, engine.MAX_SHRINKING_SECONDS = engine.MAX_SHRINKING_SECONDS, seconds  # type: ignore[assignment]
    try:
        with with_reporter(lambda output: None):
            yield
    finally:
        engine.MAX_SHRINKING_SECONDS = usual
