"""Presents the result of `vsync conform` as text, as JSON and as JUnit XML."""

import re
import textwrap
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

import attrs
import msgspec
from rich.table import Table
from rich.text import Text

from vsync.check.narration import sentence_of
from vsync.cli.layout import Hanging, counted
from vsync.cli.terminal import Terminal
from vsync.cli.traces.explain import render_explanation
from vsync.cli.traces.junit import TestCase, junit_text
from vsync.cli.traces.own_steps import accepted_steps
from vsync.conform.application import RULES
from vsync.conform.cost import cost_nodes
from vsync.conform.evidence import explained, told_moves
from vsync.conform.extent import SITUATIONS
from vsync.conform.levels import ALL_LEVELS, LOG, LOG_RULES
from vsync.conform.protocol import shown
from vsync.conform.repeatability import RUNS_VARY
from vsync.conform.results import ASSERTION_RULE, PROTOCOL_RULE, RunResult
from vsync.conform.search import OUT_OF_BUDGET, Report
from vsync.traces.format import PRIMITIVES

if TYPE_CHECKING:
    from vsync.conform.validation import Validation

EVENTS_SHOWN_MAX = 24
_REQUEST_FOR = {"added node": "add_node", "removed node": "remove_node"}
_LABEL = re.compile(r"( +(\w+  +)?)?")
"""What a line of details begins with, and its continuation lines are indented by."""


def show_report(report: Report, tried: str, terminal: Terminal, validation: "Validation | None" = None) -> None:
    """Print the verdict, followed by the failing run, or else by what the runs exercised and what they cost.

    `tried` says how many runs were made. It is printed if the search ended early without a failure.
    """
    level = f"Level {report.settings.level} ({ALL_LEVELS[report.settings.level]})"
    if report.failed and report.failed.rejected_line and validation:
        terminal.show(Text(f"{level}: failed within {counted(report.runs + report.aimed_runs, 'run')}.", "bold red"))
        terminal.show(Text(f"This is the shortest run that {validation.module} has rejected. It is not shrunk."))
        show_failure(report.failed, terminal)
    elif report.failed:
        failure = report.failed.failure
        is_leak = failure and failure.needs_earlier_runs
        number = report.runs + report.aimed_runs
        when = f"when an earlier run was repeated after run {number}" if is_leak else f"in run {number}"
        terminal.show(Text(f"{level}: failed {when}.", style="bold red"))
        if failure and failure.is_costly and not is_leak:
            terminal.show(Text("This run is not shrunk, because each try would take long."))
        if report.moves_found > len(report.failed.made):
            terminal.show(Text(f"Shrunk from {counted(report.moves_found, 'move')} to {len(report.failed.made)}."))
        if report.stopped_by:
            terminal.show(Text(f"The shrinking was ended by {report.stopped_by}, so a smaller run may fail too."))
        elif report.is_out_of_budget:
            terminal.show(Text(OUT_OF_BUDGET))
        if report.repeats:
            terminal.show(Text(f"It fails again in {report.recurrences} of {counted(report.repeats, 'repeat')}."))
        elif report.stopped_by:
            terminal.show(Text("No time was left to repeat it, so it is unknown how reliably it recurs."))
        show_failure(report.failed, terminal)
    else:
        aimed = f" and {counted(report.aimed_runs, 'aimed run')}" if report.aimed_runs else ""
        size = f"{counted(report.runs, 'run')}{aimed} with {report.steps:,} steps, in {report.seconds:.1f} s"
        idle = sum(not runs for runs in report.exercised.values())
        but = f" Not exercised: {idle} of {len(report.exercised)} guarantees." if idle else ""
        if report.seldom_exercised:
            but += f" Seldom exercised: {', '.join(report.seldom_exercised)}."
        terminal.show(Text.assemble((f"{level}: passed {size}.", "green"), (but, "yellow")))
        if validation:
            terminal.show(*accepted_steps(validation.module, validation.counts))
            terminal.show(*(Text(f"TLC warns: {warning}", style="yellow") for warning in validation.warnings))
        if report.stopped_by:
            terminal.show(Text(f"The search was ended by {report.stopped_by}, after {tried}.", style="yellow"))
        terminal.show(*(Text(sentence, style="yellow") for sentence in _never_successful(report)), Text())
        terminal.show(*_coverage(report, terminal.columns))
        if report.settings.level != LOG:
            terminal.show(Text(), _costs(report))
    if report.nondeterminism:
        terminal.show(Text(), Text(RUNS_VARY))
    elif report.failed and report.settings.real_time:
        terminal.show(Text(), Text("In real time a run is not shrunk, and may turn out otherwise when repeated."))


def show_failure(result: RunResult, terminal: Terminal) -> None:
    """Print the moves of a failing run, and why it fails."""
    failure = result.failure
    assert failure is not None
    size = f"{counted(result.scenario.nodes, 'node')}, {counted(len(result.steps), 'step')}"
    if result.steps_left_out:
        size += f"; {result.steps_left_out} more do not lead to the failure"
    terminal.show(Text(), Text(f"The run ({size}):" if result.made else f"The run ({size}) has no moves."))
    terminal.show(*(Hanging(line[:10], Text(line[10:])) for line in told_moves(result)), Text())
    if (failure.kind in ("safety", "accuracy") or failure.rule == ASSERTION_RULE) and failure.step >= 0:
        step = result.steps[failure.step]
        terminal.show(Text(f"It breaks at step {_step_number(result)}, at {step.at_ms} ms, in {step.node}."))
    if failure.kind == "validation":
        terminal.show(Text(f"{failure.sentence[0].upper()}{failure.sentence[1:]}", style="bold red"))
        terminal.show(*map(Text, failure.details))
    elif found := explained(result):
        terminal.show(render_explanation(found[0]))
        terminal.show(*(Text(line, no_wrap=True) for line in failure.details))
    elif failure.kind == "protocol":
        blame = (
            "A node has failed an assertion, or panicked"
            if failure.rule == ASSERTION_RULE
            else "The protocol is broken"
        )
        terminal.show(Text(f"{blame}: {failure.sentence}.", style="bold red"))
        terminal.show(*(Text(line, no_wrap=True) for line in failure.details))
    else:
        rule = (RULES | LOG_RULES)[failure.rule]
        terminal.show(Hanging("", Text.assemble((failure.rule, "bold red"), f" is broken. {rule}")))
        if result.settings.level != LOG:
            terminal.show(*(Hanging(f"  {node}  ", Text(history)) for node, history in _histories(result)))
        terminal.show(Text(f"However, {failure.sentence}.", style="bold"))
        if failure.details:
            terminal.show(Text(), *map(_hanging, failure.details))
    if result.settings.level == LOG and failure.kind == "safety":  # the report of a stall has these lines already
        terminal.show(*_last_errors(result))


def _step_number(result: RunResult) -> int:
    """Return the number of the step at which the run failed, counting only the steps that had an input.

    In real time, a node also acts without an input.
    """
    assert result.failure is not None
    return sum(bool(each.line) for each in result.steps[: result.failure.step + 1])


def _last_errors(result: RunResult) -> Iterator[Text]:
    """Yield how each node's standard error ends. A library may swallow an exception, and only log it."""
    for node, logged in result.stderr.items():
        if lines := logged.strip().splitlines():
            yield Text(f"{node} has written {counted(len(lines), 'line')} to stderr. The last is: {shown(lines[-1])}")


def _hanging(line: str) -> Hanging:
    label = _LABEL.match(line)
    assert label is not None
    return Hanging(label[0], Text(line[label.end() :]))


def report_as_json(report: Report, files: Mapping[str, Path]) -> dict[str, Any]:
    """Return the fields of the command's JSON object."""
    settings, failure = report.settings, None
    if report.failed:
        search = {"moves_found": report.moves_found, "shrink_runs": report.shrink_runs}
        search |= {"out_of_budget": report.is_out_of_budget}
        search |= {"repeats": report.repeats, "recurrences": report.recurrences}
        failure = failure_as_json(report.failed) | search | {"files": {kind: str(p) for kind, p in files.items()}}
    return {
        "level": settings.level,
        "profile": settings.profile,
        "faults": settings.possible_faults(report.features),
        "features": report.features,
        "runs": report.runs,
        "runs_planned": report.runs_planned,
        "aimed_runs": report.aimed_runs,
        "stopped_by": report.stopped_by or None,
        "steps": report.steps,
        "seconds": round(report.seconds, 3),
        "exercised": dict(report.exercised),
        "seldom_exercised": () if report.failed else report.seldom_exercised,
        "tried": dict(report.tried),
        "requests": report.requests,
        "refusals": report.refusals,
        "next_seed": report.next_seed,
        "longest_fault_ms": report.extent.fault_ms,
        "most_messages": report.extent.messages,
        "most_nodes": report.extent.nodes,
        "absent_faults": report.extent.absent_faults,
        "situations": sorted(report.extent.situations),
        "costs": [attrs.asdict(cost) for cost in report.costs],
        "deterministic": None if settings.real_time else not report.nondeterminism,
        "nondeterminism": report.nondeterminism or None,
        "failure": failure,
    }


def validation_as_json(validation: "Validation | None") -> dict[str, Any] | None:
    """Return what a trace module has accepted as JSON."""
    if validation is None:
        return None
    return {"module": validation.module, **validation.counts.as_json(), "warnings": validation.warnings}


def failure_as_json(result: RunResult) -> dict[str, Any]:
    """Return a failing run as JSON."""
    assert result.failure is not None
    return attrs.asdict(
        result.failure, filter=lambda field, _: field.name not in ("is_costly", "needs_earlier_runs", "step")
    ) | {
        "step": _step_number(result) or None,
        "nodes": result.scenario.nodes,
        "moves": [msgspec.to_builtins(made.move) for made in result.made],
        "steps": len(result.steps),
        "steps_left_out": result.steps_left_out,
        "explanations": [attrs.asdict(each) for each in explained(result)],
    }


def junit_of(report: Report, program: str) -> str:
    """Return the report as JUnit XML: one suite, with a test for the protocol and for each guarantee and rule."""
    return junit_text("vsync conform", [(f"{program}: {report.settings.level}", _test_cases(report))])


def junit_of_error(error: str, level: str, program: str) -> str:
    """Return JUnit XML which says why there is no result."""
    return junit_text("vsync conform", [(f"{program}: {level}", [(PROTOCOL_RULE, "error", error.splitlines())])])


def _test_cases(report: Report) -> Iterator[TestCase]:
    failure = report.failed.failure if report.failed else None
    for name, runs in {PROTOCOL_RULE: report.runs, **report.exercised}.items():
        if report.failed and failure and name == failure.rule:
            yield name, "failure", [failure.sentence, *failure.details, *told_moves(report.failed)]
        elif failure:
            yield name, "skipped", [f"not checked to the end: the search stopped at {failure.rule}"]
        else:
            yield (name, "", []) if runs else (name, "skipped", ["not checked: no run exercised it"])


def _coverage(report: Report, columns: int) -> Iterator[Text]:
    advice = "" if report.settings.real_time else '; with "reset", the processes would be reused, which is faster'
    parts = {
        "Faults allowed": report.settings.possible_faults(report.features) or ["none"],
        "Features": report.features or [f"none{advice}"],
        "Exercised (runs)": [f"{name}\N{NO-BREAK SPACE}({runs})" for name, runs in report.exercised.items() if runs],
        "Not exercised": [name for name, runs in report.exercised.items() if not runs],
        "Tried (runs)": [f"{name}\N{NO-BREAK SPACE}({runs})" for name, runs in report.tried.items()],
        "Not tried": _not_tried(report),
        "Requests": [
            _outcomes(kind, counts).replace(" ", "\N{NO-BREAK SPACE}") for kind, counts in report.requests.items()
        ],
        "For new runs": [f"--seed {report.next_seed}"],
        "Turned off": [*report.settings.without, *(p for p in PRIMITIVES if p not in report.settings.primitives)],
    }
    for heading, names in parts.items():
        lines = textwrap.wrap(
            ", ".join(names), columns, initial_indent=f"{heading + ':':18}", subsequent_indent=" " * 18
        )
        yield from (Text(line.replace("\N{NO-BREAK SPACE}", " ")) for line in lines)


def _outcomes(kind: str, counts: Mapping[str, int]) -> str:
    return f"{kind} ({', '.join(f'{count:,} {outcome}' for outcome, count in counts.items())})"


def _never_successful(report: Report) -> Iterator[str]:
    """Yield a warning for each kind of request that never succeeded.

    A node may refuse any request. So an adapter that refuses all requests of one kind would pass without being tested.
    """
    for kind, counts in report.requests.items():
        if "ok" not in counts:
            reason = f' The last reason was "{report.refusals[kind]}".' if kind in report.refusals else ""
            yield f"Never successful: {_outcomes(kind, counts)}.{reason}"


def _not_tried(report: Report) -> list[str]:
    extent, is_log = report.extent, report.settings.level == LOG
    longer = [f"faults longer than {extent.fault_ms:,} ms"] if extent.fault_ms else []
    messages = counted(extent.messages, "proposal" if is_log else "multicast")
    more = [f"more than {messages} in a run", f"more than {extent.nodes} nodes"]
    if not is_log:
        return [*longer, *more, *extent.absent_faults]
    absent = [name for name in extent.absent_faults if name != "suspicion"]
    absent += [] if "read" in report.features else ["reads"]
    tried = extent.situations | {name for name, kind in _REQUEST_FOR.items() if kind in report.requests}
    return [*longer, *more, *absent, *(name for name in SITUATIONS if name not in tried)]


def _costs(report: Report) -> Table:
    table = Table(box=None, pad_edge=False)
    table.add_column(f"Cost with {cost_nodes(report.settings)} nodes")
    for heading in ("packets", "reference", "delays", "reference"):
        table.add_column(heading, justify="right")
    for cost in report.costs:
        figures = (cost.packets, cost.reference_packets, cost.delays, cost.reference_delays)
        table.add_row(cost.operation, *map(str, figures))
    return table


def _histories(result: RunResult) -> Iterator[tuple[str, str]]:
    """Yield each node with the last of its events, in a few words each."""
    histories: dict[str, list[str]] = {}
    for event in result.events:
        history = histories.setdefault(event["process"], [])
        if event["event"] not in ("safe", "state"):
            # The harness records a crash also for a node that it stops after an exclusion, so neither is called one.
            sentence = sentence_of(event | {"is_orderly": True})
            history.append(f"{sentence.verb} {sentence.rest}".rstrip())
    for node, history in histories.items():
        yield node, "; ".join(["..."] * (len(history) > EVENTS_SHOWN_MAX) + history[-EVENTS_SHOWN_MAX:])
