"""The part of `vsync verify` in which TLC compares the steps of fixed runs with the specification.

The *fixed runs* (`tests/models/runs/fixed_runs`) together take each action of the protocols. They are made first, under
a time limit, since the code may hang. TLC then replays all of them in one JVM. The report lists as "not compared"
whatever is missing from the runs that TLC has accepted.
"""

import json
import pkgutil
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any, Final

import attrs

from vsync import protocols
from vsync.actions import ACTIONS
from vsync.cli.layout import command, counted
from vsync.cli.outcome import Exit
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.locate import model_module
from vsync.jobs.time_limit import TimedOut, time_limit
from vsync.modelcheck.validation.agreement import check_by_spec
from vsync.modelcheck.validation.node_steps import as_one_run
from vsync.modelcheck.validation.protocol import ProtocolResult, check_protocol_with_tlc
from vsync.modelcheck.validation.recorded.writing import Line
from vsync.outputs import is_any_trace, write_unnamed
from vsync.sim.replaying.replay import describe_error

FIXED_RUNS: Final = "models.runs.fixed_runs.catalogue"
EXPLANATIONS: Final = "models.runs.explanations"
RUN_SECONDS_MAX = 10.0
"""The longest run takes under a second. One that has used this much processor time is in an endless loop."""


@attrs.frozen(kw_only=True)
class FixedRun:
    """A run with its `traces`, or else with the `error` that has ended it. `results` are TLC's, one for each trace."""

    name: str
    traces: Sequence[bytes] = ()
    error: str = ""
    hangs: bool = False
    results: Sequence[ProtocolResult] = ()

    @property
    def is_accepted(self) -> bool:
        """Whether TLC has checked it, and allows each step."""
        return bool(self.results) and all(each.accepted for each in self.results)

    @property
    def is_rejected(self) -> bool:
        """Whether TLC has found a step that the specification does not allow."""
        return not all(each.accepted for each in self.results)

    @property
    def steps(self) -> int:
        """How many of its steps TLC has accepted."""
        return sum(each.steps if each.accepted else sum(each.before.values()) for each in self.results)


@attrs.frozen(kw_only=True)
class StepsReport:
    """The fixed runs, and the `actions` of the protocols that their accepted traces take.

    `findings` has a sentence for each problem that the comparison has found; the first rejected step has its report.
    `is_unusable` says that TLC could not evaluate the steps, and that an edit of the specification may be the cause.
    """

    runs: Sequence[FixedRun] = ()
    actions: frozenset[str] = frozenset()
    findings: Sequence[str] = ()
    is_unusable: bool = False

    @property
    def results(self) -> list[ProtocolResult]:
        """TLC's verdicts on all traces."""
        return [result for run in self.runs for result in run.results]

    @property
    def hangs(self) -> bool:
        """Whether a run did not end."""
        return any(run.hangs for run in self.runs)

    @property
    def rejected(self) -> int:
        """How many runs TLC rejects."""
        return sum(run.is_rejected for run in self.runs)

    @property
    def is_accepted(self) -> bool:
        """Whether there are runs, and TLC accepts them all."""
        return bool(self.runs) and all(run.is_accepted for run in self.runs)

    @property
    def problems(self) -> list[str]:
        """A sentence for each problem."""
        return [*(f"fixed run {run.name}: {run.error}" for run in self.runs if run.error), *self.findings]

    @property
    def exit(self) -> Exit:
        """The exit code for this part alone."""
        if self.is_unusable and not any(run.error for run in self.runs):
            return Exit.NOT_CHECKED
        return Exit.VIOLATED if self.problems else Exit.HOLDS

    @property
    def line(self) -> str:
        """The result in words."""
        if self.is_accepted:
            steps = sum(run.steps for run in self.runs)
            actions = f"{len(self.actions)} of the protocols' {len(protocol_actions())} actions"
            return f"accepts the {steps} steps of {counted(len(self.runs), 'run')}, which take {actions}"
        if self.rejected:
            return f"rejects {self.rejected} of {counted(len(self.runs), 'run')}"
        return "FAILED, see below" if self.problems else "checked none of them"

    def not_compared(self) -> dict[str, str]:
        """Return the modules, actions and other things that TLC has not compared here, each with the reason."""
        left = dict.fromkeys(modules_without_actions(), "records no steps")
        compared_modules = {name.partition("!")[0] for name in self.actions}
        excuses = _excuses() if self.is_accepted else {}
        for name in sorted(protocol_actions() - self.actions):
            module = name.partition("!")[0]
            left[name if module in compared_modules else module] = excuses.get(name, "in no run that TLC has accepted")
        # A trace of whole sites names what it lacks. Another trace may have that, so only what all of them name counts.
        omissions = [each.not_compared for each in self.results if each.not_compared]
        for phrase in omissions[0] if omissions else ():
            if all(phrase in each for each in omissions):
                left[phrase] = "no Trace module has them"
        return left

    def as_json(self) -> dict[str, Any]:
        """Return the keys that this part adds to the command's JSON."""
        return {
            "fixed_runs": [
                {"name": run.name, "accepted": run.is_accepted, "steps": run.steps, "error": run.error or None}
                for run in self.runs
            ],
            "not_compared": [{"what": what, "reason": reason} for what, reason in self.not_compared().items()],
        }


def protocol_actions() -> set[str]:
    """Return the actions that the modules of `vsync.protocols` implement."""
    return {name for module in _protocol_modules() for name in _actions_of(module)}


def modules_without_actions() -> list[str]:
    """Return the protocols that record no steps, by the names of their TLA+ modules."""
    return [module.title().replace("_", "") for module in _protocol_modules() if not _actions_of(module)]


def make_runs(terminal: Terminal) -> StepsReport:
    """Make the fixed runs, up to the first that hangs."""
    makers, runs = _fixed_runs(), []
    with terminal.progress("fixed runs", len(makers)) as meter:
        for name, make in makers.items():
            runs.append(_made(name, make))
            for problem in StepsReport(runs=runs[-1:]).problems:
                terminal.note_failure(problem)
            meter.advance()
            if runs[-1].hangs:
                break
    return StepsReport(runs=runs)


def compare(made: StepsReport, terminal: Terminal, *, keep: Path, spec_directory: Path | None) -> StepsReport:
    """Have TLC check the steps of the runs, and save those in `keep` that the report names.

    `spec_directory` is the specification that TLC reads, if it is a copy. Raises EngineError if TLC gives no verdict.
    """
    traces = [_lines_of(trace) for run in made.runs for trace in run.traces]
    if not traces:
        return made
    try:
        with terminal.progress("steps of the fixed runs checked by TLC", sum(map(_count_steps, traces))) as meter:
            results = check_protocol_with_tlc(traces, on_steps=lambda _, accepted: meter.advance(accepted))
    except InputError as error:
        problem = f"the steps of the fixed runs could not be checked: {error}"
        return attrs.evolve(made, findings=[problem], is_unusable=spec_directory is not None)
    in_order = iter(results)
    runs = [attrs.evolve(run, results=[next(in_order) for _ in run.traces]) for run in made.runs]
    report = StepsReport(runs=runs, actions=_compared_actions(traces, results))
    for run in runs:
        if run.is_rejected:  # the full report needs another run of TLC, during which a signal may come
            terminal.note_failure(f"fixed run {run.name}: TLC rejects one of its steps")
    if report.rejected:
        return _with_rejections(report, keep, spec_directory)
    return attrs.evolve(report, findings=[*_untaken(report.actions)]) if report.is_accepted else report


def _fixed_runs() -> Mapping[str, Callable[[], Sequence[bytes]]]:
    return dict(model_module(FIXED_RUNS).fixed_runs())


def _made(name: str, make: Callable[[], Sequence[bytes]]) -> FixedRun:
    began = time.process_time()
    try:
        # An event loop survives an interrupted callback. So the limit is repeated, and the clock tells of a hang.
        # The timer counts whole ticks, and may be ahead of that clock, so it gets a tenth more.
        with time_limit(1.1 * RUN_SECONDS_MAX, of_processor=True, again_seconds=RUN_SECONDS_MAX / 100):
            run = FixedRun(name=name, traces=make())
    except TimeoutError:  # in virtual time
        run = FixedRun(name=name, error="the nodes never reach the state that it waits for")
    except (MemoryError, OSError):
        raise
    except (Exception, TimedOut) as error:
        run = FixedRun(name=name, error=describe_error(error))
        if isinstance(error, TimedOut):
            return _endless(run)
    return _endless(run) if time.process_time() - began >= RUN_SECONDS_MAX else run


def _endless(run: FixedRun) -> FixedRun:
    place = f": {run.error}" if run.error else ""
    error = f"it has not ended after {RUN_SECONDS_MAX:g} s of processor time{place}"
    return FixedRun(name=run.name, error=error, hangs=True)


def _lines_of(trace: bytes) -> list[Line]:
    """Return the lines after the header, with those of several nodes in one order."""
    numbered = [(number, json.loads(line)) for number, line in enumerate(trace.splitlines()[1:], start=2) if line]
    return [line for _, line in as_one_run(numbered)]


def _count_steps(trace: Sequence[Line]) -> int:
    return sum("action" in line for line in trace)


def _compared_actions(traces: Sequence[Sequence[Line]], results: Sequence[ProtocolResult]) -> frozenset[str]:
    """Return the actions of the protocols in the accepted traces, unless a Trace module has left such steps out."""
    compared: set[str] = set()
    for trace, result in zip(traces, results, strict=True):
        taken = {str(line.get("action")) for line in trace} if result.accepted else set()
        compared.update(name for name in taken if name.partition("!")[0] not in result.not_checked)
    return frozenset(compared & protocol_actions())


def _untaken(compared: Collection[str]) -> Iterator[str]:
    """Yield a sentence for each protocol action that no fixed run has taken, unless `coverage.toml` excuses it.

    TLC alone would not notice, because it accepts code that omits a step.
    """
    for name in sorted(protocol_actions().difference(compared, _excuses())):
        yield f"no fixed run takes {name}: check the calls of {ACTIONS[name]}, or add a run to {FIXED_RUNS}"


def _with_rejections(report: StepsReport, keep: Path, spec_directory: Path | None) -> StepsReport:
    """Save the shortest trace that each Trace module rejects, and add what `vsync check --spec` says about it."""
    shortest: dict[str | None, tuple[str, bytes]] = {}
    checked = [(run.name, *pair) for run in report.runs for pair in zip(run.traces, run.results, strict=True)]
    for name, trace, result in sorted(checked, key=lambda each: each[2].steps):
        if not result.accepted:
            shortest.setdefault(result.module, (name, trace))
    paths = [keep / f"{module}-{name.replace('/', '-')}.jsonl" for module, (name, _) in shortest.items()]
    traces = {path: trace for path, (_, trace) in zip(paths, shortest.values(), strict=True)}
    write_unnamed(traces, is_any_trace, "name another folder with --keep")
    where = ("--spec-directory", spec_directory) if spec_directory else ()
    findings: list[str] = []
    for (name, _), path, verdict in zip(shortest.values(), paths, check_by_spec(paths), strict=True):
        headline, *details = verdict.told(str(path)) or [verdict.unusable]
        finding = f"fixed run {name}: {headline}; see vsync check --spec {command(path, *where)}"
        findings.append(finding if findings else "\n".join([finding, *details]))  # the others mostly share its cause
    return attrs.evolve(report, findings=findings)


def _excuses() -> dict[str, str]:
    """Return the reason that `coverage.toml` gives for each action that no run takes."""
    explanations = model_module(EXPLANATIONS).load_explained().explanations
    return {name: each.reason for each in explanations for name in protocol_actions() if each.matches(name)}


def _protocol_modules() -> list[str]:
    return [each.name for each in pkgutil.iter_modules(protocols.__path__)]


def _actions_of(module: str) -> list[str]:
    name = import_module(f"{protocols.__name__}.{module}").__name__  # importing it registers them
    return [action for action, method in ACTIONS.items() if method.startswith(f"{name}.")]
