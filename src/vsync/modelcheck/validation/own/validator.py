"""Has TLC's evaluator replay runs on a user's trace module, and returns a verdict for each run.

All runs share one JVM, into which the module is loaded again whenever the constants differ. But TLC sorts strings by
their first mention, so a CHOOSE in one run may depend on the earlier runs. A rejection therefore counts only after it
has recurred in a fresh JVM, which also explains it.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, Self

from vsync.errors import InputError
from vsync.modelcheck.evaluator.client import Evaluator
from vsync.modelcheck.evaluator.messages import Stop, TooSlow, Unparsable
from vsync.modelcheck.evaluator.packed_values import Packed, function
from vsync.modelcheck.validation.own import report
from vsync.modelcheck.validation.own.steps import HEADER_LINE, Run
from vsync.modelcheck.validation.own.trace_module import TraceModule
from vsync.modelcheck.validation.own.verdict import StepsVerdict

STEPS_AT_ONCE: Final = 250
BYTES_AT_ONCE: Final = 1_000_000
"""The evaluator gets steps in portions of at most about this size, and progress is reported after each portion."""
LOADS_MAX: Final = 200
BYTES_MAX: Final = 50_000_000
"""TLC never frees a string, nor all of a module. So after this many loads, or bytes of steps, the JVM is replaced."""


class Validator:
    """Checks recorded runs against a user's trace module. Use it in a `with` statement.

    Its methods raise InputError if the module has a mistake, and EngineError if TLC fails. `on_accepted` reports
    progress: it is called with the number of newly accepted steps. `warnings` collects TLC's warnings.
    """

    def __init__(self, module: TraceModule, on_accepted: Callable[[int], object] = lambda steps: None) -> None:
        self.module = module
        self.warnings: set[str] = set()
        self._on_accepted = on_accepted
        self._evaluator: Evaluator | None = None
        self._given: Packed | None = None  # the constants with which the module is loaded
        self._loads = self._bytes = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends the JVM. A further validation starts a new one."""
        if self._evaluator:
            self._evaluator.close()
        self._evaluator, self._given = None, None
        self._loads = self._bytes = 0

    def verdicts(
        self, runs: Iterable[Run], on_verdict: Callable[[Run, StepsVerdict], object] = lambda run, verdict: None
    ) -> list[StepsVerdict]:
        """Checks the runs, and returns their verdicts in the same order.

        `on_verdict` is called with each run and its verdict as soon as that verdict is certain.
        """
        runs = list(runs)
        found: dict[Run, StepsVerdict | None] = {}

        def decide(run: Run, *, is_repeated: bool) -> None:
            verdict = self._verdict(run, is_repeated=is_repeated)
            found[run] = verdict
            if verdict:
                on_verdict(run, verdict)

        for run in self._by_constants(runs):
            decide(run, is_repeated=False)
        if unconfirmed := [run for run, verdict in found.items() if verdict is None]:
            self.close()
            for run in unconfirmed:
                decide(run, is_repeated=True)
        return [verdict for run in runs if (verdict := found[run])]

    def shortest_failing(self, runs: Sequence[Run]) -> tuple[int, StepsVerdict] | None:
        """Checks all `runs`, and returns the index and the verdict of the shortest rejected run.

        If no run is rejected, the shortest run that cannot be checked is returned instead. Returns None if all runs are
        accepted.
        """
        found = {run: self._verdict(run) for run in self._by_constants(runs)}
        failing = [run for run, verdict in found.items() if not (verdict and verdict.is_accepted)]
        if not failing:
            return None
        rejected = [run for run, verdict in found.items() if verdict is None or verdict.explanation]
        shortest = min(rejected or failing, key=lambda run: len(run.steps))
        verdict = found[shortest]
        if verdict is None:
            self.close()
            verdict = self._verdict(shortest, is_repeated=True)
        assert verdict is not None, "a repeated run has one"
        return runs.index(shortest), verdict

    def _by_constants(self, runs: Iterable[Run]) -> list[Run]:
        """Returns `runs` reordered so that runs with equal constants are adjacent, which saves reloading the module."""
        alike: dict[Packed, list[Run]] = {}
        for run in runs:
            alike.setdefault(self._constants_of(run), []).append(run)
        return [run for some in alike.values() for run in some]

    def _constants_of(self, run: Run) -> Packed:
        return run.given if self.module.reads_constants else function({})

    def _verdict(self, run: Run, *, is_repeated: bool = False) -> StepsVerdict | None:
        """Checks one run, and returns its verdict.

        Returns None if a JVM that has checked other runs rejects this run. The caller must then confirm the rejection
        in a fresh JVM, with `is_repeated=True`.
        """
        if run.bad_line:
            return self._undecided(run.bad_line.line, f"{run.bad_line}.")
        if not run.steps:
            return self._undecided(HEADER_LINE, report.no_steps(self.module))
        if self._loads >= LOADS_MAX or self._bytes >= BYTES_MAX:
            self.close()
        is_final = is_repeated or self._evaluator is None
        try:
            stop = self._follow(run, explains=is_final, counts=not is_repeated)
        except TooSlow as error:
            self.close()
            return self._undecided(run.steps[error.index][0], report.too_slow(error))
        except Unparsable as error:
            raise InputError(f"TLC cannot use {self.module.name} and its configuration: {error}") from None
        except InputError as error:
            return self._undecided(HEADER_LINE, report.no_start(self.module, str(error)))
        if stop is None and is_repeated:
            return self._undecided(run.steps[0][0], report.NOT_REPEATED)
        if stop is None:
            return StepsVerdict(module=self.module.name, counts=run.counts, warnings=self._new_warnings())
        number, line = run.step(stop.index)
        if stop.kind != "rejected":
            return self._undecided(
                HEADER_LINE if stop.kind == "start" else number, report.problem(self.module, line, stop)
            )
        if not is_final:
            return None
        explanation = tuple(report.rejection(self.module, line, stop))
        return StepsVerdict(
            module=self.module.name,
            line=number,
            explanation=explanation,
            steps_before=stop.index,
            warnings=self._new_warnings(),
        )

    def _follow(self, run: Run, *, explains: bool, counts: bool) -> Stop | None:
        logs = self._loaded(self._constants_of(run)).logs
        stop = logs.begin(explains)
        for steps, size in _portions(run.steps) if stop is None else ():
            self._bytes += size
            if stop := logs.follow(steps):
                break
            self._on_accepted(len(steps) * counts)
        return stop or logs.end()

    def _loaded(self, given: Packed) -> Evaluator:
        if self._evaluator is None:
            self._evaluator = Evaluator(self.module.modules[self.module.name].path)
        if self._given != given:
            self._given, self._loads = None, self._loads + 1
            self._evaluator.server.load_logs(self.module.source(given), self.module.relation)
            self._given = given
        return self._evaluator

    def _undecided(self, line: int, problem: str) -> StepsVerdict:
        return StepsVerdict(module=self.module.name, line=line, problem=problem, warnings=self._new_warnings())

    def _new_warnings(self) -> tuple[str, ...]:
        """Returns the warnings that TLC has given since the last verdict. TLC gives each warning only once."""
        new = self._evaluator.warnings - self.warnings if self._evaluator else set()
        self.warnings |= new
        return tuple(sorted(new))


def _portions(steps: Iterable[tuple[int, bytes]]) -> Iterator[tuple[list[tuple[int, bytes]], int]]:
    """Splits `steps` into portions for the evaluator, and yields each portion with its size in bytes."""
    portion, size = [], 0
    for step in steps:
        portion.append(step)
        size += len(step[1])
        if len(portion) == STEPS_AT_ONCE or size >= BYTES_AT_ONCE:
            yield portion, size
            portion, size = [], 0
    if portion:
        yield portion, size
