"""Plays a scenario against a program, and checks the run."""

from __future__ import annotations

import contextlib
import functools
import heapq
import io
import math
import re
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from itertools import combinations
from pathlib import Path
from typing import Any, Final, Literal

import attrs
import msgspec

from vsync.check.checker import check_file
from vsync.check.profiles import PRIMARY, CheckOptions, plan_for
from vsync.check.results import CheckResult, Ending
from vsync.check.statuses import Status
from vsync.check.trace_checker import check_without
from vsync.conform.extent import Extent
from vsync.conform.levels import LOG, Settings
from vsync.conform.log.rules import first_violation
from vsync.conform.log.run import LogRun, RealTimeLogRun
from vsync.conform.log.stalls import stall_of_log
from vsync.conform.moves import Move, Scenario, node_names
from vsync.conform.processes import LAST_LINES, Nodes, Processes
from vsync.conform.protocol import Misbehaviour, shown
from vsync.conform.run import TOO_BUSY, BadNode, Engine, Made, RealTimeRun, Run, Step
from vsync.conform.run.steps import Taken
from vsync.conform.stalls import stall_of_group
from vsync.traces.format import CONFORM, Header, TraceReader
from vsync.traces.writer import encoded, header_fields

PROTOCOL_RULE: Final = "Protocol"
ASSERTION_RULE: Final = "Assertion"
"""The rule that a node of a log breaks by exiting with an error, as libraries do when an invariant fails."""
SPECIFICATION_RULE: Final = "Specification"
"""The rule that a run breaks if the user's TLA+ trace module rejects one of its actions."""
PROCESS_RULES: Final = {
    PROTOCOL_RULE: "A node must not exit, hang, or write an invalid line.",
    ASSERTION_RULE: "A node must not fail an assertion, panic or throw.",
    SPECIFICATION_RULE: "A node must take only steps that its trace module allows.",
}
SAVED_VERSION: Final = 3
"""The version of the format of saved runs. Versions 1 and 2 were the same numbers as the protocol's versions."""
LAST_INPUTS: Final = 4
FIRST_EVENT_LINE: Final = 2
"""The header of a trace is its first line."""
_PANIC: Final = re.compile(rb"panic: |fatal error: |thread .* panicked at|Exception in thread ")
"""Matches the first line of a panic or an uncaught exception in Go, Rust and Java. A long stack trace may follow."""


@attrs.frozen(kw_only=True)
class Failure:
    """Why a run has failed.

    Attributes:
        kind: `"safety"` for a guarantee of the trace or of a log, `"accuracy"` and `"progress"` for a rule of the
            harness, `"validation"` if a trace module rejects a step, and `"protocol"` if the program crashed, hung or
            wrote something invalid.
        rule: The name of the guarantee or rule. For "protocol" it is `"Protocol"`, or `"Assertion"` if a node of a
            log has exited with an error.
        sentence: What happened.
        details: For "protocol", the node's last input and its last lines. For a lack of progress, when the
            faults ended, what each node did afterwards, and the usual causes. For a safety rule of a log, the last
            inputs of the node that broke it.
        is_costly: Whether repeating the run takes long, as after a hang or a flood.
        needs_earlier_runs: Whether it occurs only in reused processes, so that a replay cannot show it.
        step: The index of the step in which it happened; -1 for the kind `"progress"`.
    """

    kind: Literal["safety", "accuracy", "progress", "validation", "protocol"]
    rule: str
    sentence: str
    details: tuple[str, ...] = ()
    is_costly: bool = False
    needs_earlier_runs: bool = False
    step: int = -1


@attrs.frozen(kw_only=True)
class RunResult:
    """The record of one run of a program: its moves, steps and events, and its failure if it has failed.

    Attributes:
        settings: What it was tested for.
        scenario: What the harness was to do.
        made: The moves that applied.
        skipped: The moves without effect, such as a multicast of a crashed node, or a fault that met no packet.
        extent: How far the run went.
        steps: The inputs and outputs of the nodes.
        events: The service events, as lines of a trace.
        features: What the program declared.
        stderr: What each node wrote to standard error.
        check_result: The checker's result for the events.
        exercised: The guarantees and rules that the run put to use, and that held.
        failure: Why it has failed, if it has.
        packets: How many packets had arrived by the last delivery or install.
        delays: The longest chain of packets before a delivery or an install.
        steps_left_out: How many more steps were played. A report has only those on which its failure depends.
        varies: Whether the program is known not to repeat its runs exactly.
        seconds: About how long it takes to play it again, without the overtime of a log that makes no progress.
        steps_played: How many steps it took to reach the verdict, including those that `steps` leaves out.
        requests: For each kind of request and each outcome, how many there were.
        actions: The steps of the program's own specification, with those that the harness has added.
        has_actions_in_trace: Whether its trace has them, as it does once they were given to a trace module.
        rejected_line: The line of that trace which the trace module has rejected, if any.
    """

    settings: Settings
    scenario: Scenario
    made: list[Made]
    steps: list[Step]
    events: list[dict[str, Any]]
    features: tuple[str, ...]
    stderr: dict[str, bytes]
    check_result: CheckResult
    exercised: tuple[str, ...]
    failure: Failure | None
    packets: int
    delays: int
    steps_left_out: int = 0
    skipped: tuple[Move, ...] = ()
    extent: Extent = attrs.field(factory=Extent)
    varies: bool = False
    seconds: float = attrs.field(default=0.0, eq=False)
    steps_played: int = attrs.field(default=0, eq=False)
    requests: Mapping[tuple[str, str], int] = attrs.field(factory=dict, eq=False)
    actions: list[Taken] = attrs.field(factory=list, eq=False)
    has_actions_in_trace: bool = False
    rejected_line: int | None = None

    @property
    def constants(self) -> dict[str, list[str]]:
        """The constants for the user's TLA+ trace module: all nodes of the run, and the members of its first view."""
        return {"nodes": list(node_names(self.extent.nodes)), "members": list(node_names(self.scenario.nodes))}

    def lines(self) -> list[dict[str, Any]]:
        """Return the lines of the run's trace, without the header."""
        if not self.has_actions_in_trace:
            return self.events
        actions = ((taken.events_before, taken.as_line()) for taken in self.actions)
        return [line for _, line in heapq.merge(actions, enumerate(self.events), key=lambda each: each[0])]

    def trace(self) -> bytes:
        """Return the trace of the run. Its header has all that is needed to repeat it, except the program."""
        more: dict[str, object] = {"failure": self.failure.rule} if self.failure else {}
        more |= {"varies": True} if self.varies else {}
        more |= {"rejected_line": self.rejected_line} if self.rejected_line else {}
        constants = self.constants if self.has_actions_in_trace else None
        return _trace(self.settings, self.scenario, self.features, self.lines(), more, constants)


class TooLong(Exception):
    """A run was abandoned, because it had more steps than its caller allows."""


def play(
    nodes: Nodes,
    settings: Settings,
    scenario: Scenario,
    continue_run: Callable[[Any], object] | None = None,
    *,
    has_overtime: bool = True,
    wait_steps: float = math.inf,
    steps_max: float = math.inf,
    busy_steps: float = math.inf,
    before_step: Callable[[], object] = lambda: None,
) -> RunResult:
    """Play a scenario against the program, check the run, and return the result.

    In virtual time, the processes of a program with the feature `reset` are left running for the next run.

    Args:
        nodes: The copies of the program.
        settings: What the program is tested for.
        scenario: The moves to make.
        continue_run: Called after the moves of the scenario, and may make more. The result's scenario includes them.
        has_overtime: If False, a log that makes no progress after the last move fails as soon as `patience_ms` has
            passed, without the usual extra wait.
        wait_steps: The most steps for which a log's last wait for progress may last.
        steps_max: After this many steps, the run is abandoned with `TooLong`.
        busy_steps: After this many steps, the run fails as too busy, unless it has already violated a guarantee.
        before_step: Called before each step. It may raise an exception to abandon the run.
    """

    def check_step() -> None:
        before_step()
        if len(run.steps) > steps_max:
            raise TooLong
        if len(run.steps) > busy_steps:
            raise BadNode(run.steps[-1].node, b"", Misbehaviour(TOO_BUSY, is_costly=True))

    is_real = settings.real_time and isinstance(nodes, Processes)
    in_virtual_time, in_real_time = (LogRun, RealTimeLogRun) if settings.level == LOG else (Run, RealTimeRun)
    run: Run | LogRun = (in_real_time if is_real else in_virtual_time)(nodes, settings, scenario)  # type: ignore[arg-type]
    run.before_step = check_step
    if isinstance(run, LogRun):
        run.has_overtime, run.wait_steps = has_overtime, wait_steps
    bad, broken, began = None, "", time.monotonic()
    try:
        run.play(continue_run or (lambda run: None))
    except BadNode as error:
        bad, broken = _protocol_failure(run, error), error.node
    finally:
        stderr = {name: bytes(node.stderr) for name, node in run.nodes.items()}
        nodes.end_run(keep="reset" in run.features and not is_real, broken=broken)
    seconds, steps_played = time.monotonic() - began, len(run.steps)
    if isinstance(run, LogRun):
        check_result = _nothing_checked(settings, run.features)
        failure = _log_violation(run) or bad or _log_stuck(run)
        exercised = [name for name in run.exercised() if name not in settings.without]
    else:
        check_result = checked(settings, scenario, run.features, run.events)
        # If a node has ended the run early, what is missing at the end is no violation.
        if bad and not (check_result.violations and not check_result.violations[0].unless):
            check_result = _nothing_checked(settings, run.features)
        failure = _violation(run, check_result, is_unfinished=bool(bad or run.stuck)) or bad or _stuck(run)
        exercised = [*check_result.with_status(Status.HELD), *_exercised_rules(run)]
    if failure and bad and bad.is_costly:
        failure = attrs.evolve(failure, is_costly=True)
    if failure and failure.kind == "progress":
        seconds *= len(run.steps) / steps_played
    if continue_run:
        scenario = Scenario(scenario.nodes, tuple(made.move for made in run.made), scenario.seed)
    return RunResult(
        settings=settings,
        scenario=scenario,
        made=run.made,
        extent=run.extent(),
        skipped=tuple(run.skipped),
        steps=run.steps,
        events=run.events,
        actions=run.actions,
        features=run.features,
        stderr=stderr,
        check_result=check_result,
        exercised=() if failure else tuple(dict.fromkeys(exercised)),
        failure=failure,
        packets=run.packets,
        delays=run.delays,
        seconds=seconds,
        steps_played=steps_played,
        requests=Counter(run.outcomes() if isinstance(run, LogRun) else run.application.outcomes()),
    )


def checked(settings: Settings, scenario: Scenario, features: tuple[str, ...], events: list[Any]) -> CheckResult:
    """Check the events of a run against the guarantees, and return the checker's result.

    Unless the profile changes the events, they go to the checker directly, which takes half as long as through a file.
    That is possible because a run has no gaps. If there is a violation, the events are checked again as a file, so that
    the result is exactly what `vsync check` reports.
    """
    reader = TraceReader(io.BytesIO(_bare_header(settings, features)), "the run")
    plan = plan_for(reader.header, CheckOptions())
    if plan.profile == PRIMARY:
        parsed: list[Any] = [reader.event(line, fields) for line, fields in enumerate(events, FIRST_EVENT_LINE)]
        if (result := check_without(parsed, plan.excluded, Ending(complete=True, unpromised=plan.unpromised))).holds:
            return result
    with trace_file(_trace(settings, scenario, features, events, {})) as path:
        return check_file(path)


@functools.lru_cache(maxsize=1)
def _nothing_checked(settings: Settings, features: tuple[str, ...]) -> CheckResult:
    return checked(settings, Scenario(2, ()), features, [])


@functools.lru_cache(maxsize=1)
def _bare_header(settings: Settings, features: tuple[str, ...]) -> bytes:
    return _trace(settings, Scenario(2, ()), features, [], {})


@contextlib.contextmanager
def trace_file(trace: bytes) -> Iterator[Path]:
    """Write a trace to a temporary file, and yield its path.

    A file is needed because only the checker of files applies profiles.
    """
    with tempfile.NamedTemporaryFile(prefix="vsync-", suffix=".jsonl", buffering=0) as file:
        file.write(trace)
        yield Path(file.name)


def _trace(
    settings: Settings,
    scenario: Scenario,
    features: tuple[str, ...],
    events: list[Any],
    more: dict[str, object],
    constants: Mapping[str, Any] | None = None,
) -> bytes:
    run = {"version": SAVED_VERSION, "settings": attrs.asdict(settings), "scenario": msgspec.to_builtins(scenario)}
    header = Header(
        source="vsync conform",
        configuration={CONFORM: run | more},
        profile=settings.profile,
        complete=True,
        constants=constants,
        guarantees=settings.guarantees(features),
    )
    return encoded(header_fields(header)) + _ENCODER.encode_lines(events)


_ENCODER: Final = msgspec.json.Encoder()


def step_of(event: int, steps: list[Step]) -> int:
    """Return the index of the step in which an event happened. ``event`` is the event's index.

    A crash between two steps belongs to the earlier step.
    """
    return max((number for number, step in enumerate(steps) if step.first_event <= event), default=-1)


def _violation(run: Run, check_result: CheckResult, *, is_unfinished: bool) -> Failure | None:
    for violation in check_result.violations:
        step = step_of(violation.line - FIRST_EVENT_LINE, run.steps)
        return Failure(kind="safety", rule=violation.guarantee, sentence=violation.sentence, step=step)
    for breach in run.application.breaches:
        return Failure(kind="accuracy", rule=breach.rule, sentence=breach.sentence, step=run.steps_without_breach)
    is_ordered = run.settings.profile == PRIMARY and "WeakTotalOrder" in run.settings.guarantees(run.features)
    if is_unfinished and is_ordered and (found := run.application.diverging_orders()):
        event, breach = found
        return Failure(kind="safety", rule=breach.rule, sentence=breach.sentence, step=step_of(event, run.steps))
    return None


def _stuck(run: Run) -> Failure | None:
    if run.stuck is None:
        return None
    waited = f"{run.settings.patience_ms / 1000:g} s after the last fault, request and delivery"
    sentence = f"{run.stuck.sentence}, even {waited}"
    return Failure(kind="progress", rule=run.stuck.rule, sentence=sentence, details=tuple(stall_of_group(run)))


def _log_violation(run: LogRun) -> Failure | None:
    """Return the first safety violation of a log's run, or None.

    The run is truncated after the step of the violation.
    """
    violation = first_violation(run.events, run.settings.without)
    if violation is None:
        return None
    last = violation.events[-1]
    number = step_of(last, run.steps)
    del run.events[run.steps[number].events.stop :], run.steps[number + 1 :]
    run.made = [made for made in run.made if made.first_event <= last]
    for made in run.made:
        made.reactions[:] = [each for each in made.reactions if each[0] <= run.steps[number].at_ms]
    # Of two nodes that disagree, either may be the one that is wrong.
    suspects = violation.events[-2:] if violation.rule == "Agreement" else [last]
    details = [line for event in suspects for line in _last_inputs(run.steps[: step_of(event, run.steps) + 1])]
    return Failure(kind="safety", rule=violation.rule, sentence=violation.sentence, details=tuple(details), step=number)


def _last_inputs(steps: list[Step]) -> Iterator[str]:
    """Yield the lines of a report that list the latest inputs of the node which takes the last step in ``steps``."""
    node = steps[-1].node
    with_input = [step for step in steps if step.line]  # in real time, a node also acts by itself
    yield f"The inputs of {node} up to step {len(with_input)}:"
    for number, step in [each for each in enumerate(with_input, 1) if each[1].node == node][-LAST_INPUTS:]:
        source, body = step.source_and_body
        yield f"  step {number}, at {step.at_ms} ms, from {source}: {shown(body)}"


def _log_stuck(run: LogRun) -> Failure | None:
    """Return the failure of a log that has made no progress, or None if it was not stuck.

    This also removes the extra wait after the timeout (the overtime) from the run, because it shows nothing new.
    """
    if run.stuck is None or run.stall is None:
        return None
    del run.events[run.stall.events :], run.steps[run.stall.steps :]
    sentence = (
        f"{run.stuck.sentence}, although the clients try for {run.settings.patience_ms / 1000:g} s without faults"
    )
    if overtime_ms := run.now_ms - run.stall.ended_ms:
        sentence += f". Another {overtime_ms / 1000:g} s, which this report leaves out, do not help"
    return Failure(kind="progress", rule=run.stuck.rule, sentence=sentence, details=tuple(stall_of_log(run)))


def _protocol_failure(run: Engine, error: BadNode) -> Failure:
    node = run.nodes[error.node]
    details = [f"Its last input: {shown(error.line)}"] if error.line else []
    errors = [line for line in bytes(node.stderr).splitlines() if line.strip()]
    panic = max((number for number, line in enumerate(errors) if _PANIC.match(line)), default=None)
    quoted = {"The last lines of its standard output:": [*node.last_lines]}
    if panic is not None and error.has_died:
        quoted["Its standard error, from the panic on:"] = errors[panic : panic + 3 * LAST_LINES]
    else:
        quoted["The last lines of its standard error:"] = errors[-3 * LAST_LINES :]
    for heading, lines in quoted.items():
        if lines:
            details += [heading, *(f"  {shown(line)}" for line in lines)]
    return Failure(
        kind="protocol",
        rule=ASSERTION_RULE if error.has_died and run.settings.level == LOG else PROTOCOL_RULE,
        sentence=str(error),
        details=tuple(details),
        is_costly=error.is_costly,
        step=len(run.steps) - 1,
    )


def _exercised_rules(run: Run) -> Iterator[str]:
    group = run.application.in_group()
    has_changed = any(member.view and member.view.id > 1 for member in group)
    abcasts = {event["message"] for event in run.application.events if event.get("primitive") == "abcast"}
    if any(len(abcasts & one.delivered & other.delivered) > 1 for one, other in combinations(group, 2)):
        yield "WeakTotalOrder"  # the checker compares the survivors of a complete trace, but counts only view changes
    if has_changed:
        yield "MembershipAccuracy"
    if any(member.first_view > 1 for member in group):
        yield "StatePreserved"
    if run.was_progress_due:
        yield from ["MulticastLiveness"] * any(member.sent for member in group)
        yield from ["MembershipPrecision"] * has_changed
        yield from ["SafeLiveness"] * any(member.flushed for member in group)
