"""Implements `vsync replay` for the saved runs of `vsync conform`. Only the program that the user names is started.

The moves of a run name particular nodes and times, so they reach their bug only if the same nodes win the same
elections. One more random number in the program can change the winners, and the run then passes although the bug is
still there. So before a saved failure counts as fixed, its moves are also replayed with other seeds for the nodes.

A run may also have failed because a trace module (the user's TLA+ module for validating steps) rejected one of its
steps. Such a run fails again if the program takes the same steps, up to the rejected one. If the program takes other
steps, the replay cannot check them. That would need the module, and a trace never names code to run.
"""

import contextlib
import json
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import attrs
from rich.text import Text

from vsync.check.narration import sentence_of
from vsync.check.narration.steps import ToldStep
from vsync.cli.conformance.conform_report import failure_as_json, show_failure
from vsync.cli.conformance.run_steps import told_steps
from vsync.cli.layout import command, counted
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.conform.evidence import STEPS, TRACE, Recorded, model_of, recorded_in, saved_model
from vsync.conform.given_runs import REPLAYS_MAX, replayed, with_other_seeds
from vsync.conform.results import ASSERTION_RULE, PROTOCOL_RULE, RunResult
from vsync.conform.slicing import sliced
from vsync.errors import InputError
from vsync.sim.replaying.comparison import Difference
from vsync.traces.format import CONFORM, TraceReader, open_trace

Event = dict[str, Any]
ShowSteps = Callable[[Iterable[ToldStep]], dict[str, Any]]
"""Shows the steps of a run, or returns them as fields of the JSON object."""


def saved_runs_in(folder: Path) -> list[Path]:
    """Return the runs in and below a folder.

    A damaged one must not be skipped, so each `*.jsonl` counts. But `--output` may name a folder that has other files
    too, so in one with a `run.jsonl`, the others count only if their header is that of a run.
    """
    files = [path for path in sorted(folder.rglob("*.jsonl")) if path.name != STEPS]
    if not any(path.name == TRACE or _is_run(path) for path in files):
        return []
    return [path for path in files if folder / TRACE not in files or path.name == TRACE or _is_run(path)]


def _is_run(path: Path) -> bool:
    with contextlib.suppress(InputError), open_trace(path) as reader:
        return CONFORM in reader.header.configuration
    return False


def replay_against(reader: TraceReader, program: list[str], terminal: Terminal, show: ShowSteps | None) -> Outcome:
    """Repeat a run. What the nodes wrote to standard error goes there, node by node, before the result."""
    recorded = recorded_in(reader.header, reader.name)
    steps_of = partial(told_steps, is_real_time=recorded.settings.real_time)
    if not program:
        if show:
            show(steps_of(saved_model(Path(reader.name), reader.header)))
        typed = command("vsync", "replay", reader.name, "--", "./node")
        raise InputError(f"{reader.name} is a run of vsync conform: name the program to repeat it with, as in: {typed}")
    lines = dict(reader.objects())
    actions = {number: lines.pop(number) for number, line in list(lines.items()) if "action" in line}
    tries = REPLAYS_MAX if recorded.varies else 1
    first = replayed(program, recorded.settings, recorded.scenario, tests_reset=True, tries=tries)
    if recorded.rejected_line and not first.failure:
        shown = show(steps_of(model_of(first))) if show else {}
        outcome = _compare_actions(reader.name, recorded.rejected_line, actions, first, terminal)
        return Outcome(exit=outcome.exit, fields={**outcome.fields, **shown})
    departure = _departure(lines.items(), first.events)
    failed, seeds = None, 0
    if not first.failure and (departure or recorded.failure):
        failed, seeds = with_other_seeds(program, first)
    whole = failed or first
    if whole.failure:
        terminal.note_failure(f"{reader.name}: {whole.failure.rule}: {whole.failure.sentence}")
    result = sliced(whole)
    shown = show(steps_of(model_of(result))) if show else {}
    _show_stderr(whole, terminal)

    rule = result.failure and result.failure.rule
    was_renamed = (recorded.failure, rule) == (PROTOCOL_RULE, ASSERTION_RULE)  # 0.4.0 had one name for both
    is_same = [*lines.values()] in (result.events, whole.events) and (rule == recorded.failure or was_renamed)
    verdict = _verdict(recorded, result, is_same=is_same)
    terminal.show(Text(f"{reader.name}: {verdict}", style="bold red" if result.failure else "green"))
    if departure:
        terminal.show(Text(_departure_text(departure, len(lines) + len(actions) + 1), style="yellow"))
    if result.failure:
        show_failure(result, terminal)
    elif seeds:
        terminal.show(Text(f"The same moves also pass with {counted(seeds, 'other seed')} for the nodes."))
    fields = {
        "file": reader.name,
        "result": "failed" if result.failure else "passed",
        "as_recorded": is_same,
        "departure": attrs.asdict(departure) if departure else None,
        "other_seeds": seeds,
        "failure": failure_as_json(result) if result.failure else None,
    }
    return Outcome(exit=Exit.VIOLATED if result.failure else Exit.HOLDS, fields=fields | shown)


def _show_stderr(result: RunResult, terminal: Terminal) -> None:
    for node, logged in result.stderr.items():
        if logged_lines := logged.decode(errors="replace").splitlines():
            terminal.say("\n".join(f"{node}: {line}" for line in logged_lines))


def _compare_actions(
    name: str, rejected_line: int, actions: dict[int, Event], run: RunResult, terminal: Terminal
) -> Outcome:
    """Say whether a run has the recorded actions, up to the line that a trace module has rejected."""
    if rejected_line not in actions:
        raise InputError(
            f"{name}: line {rejected_line}, which the trace module rejected, is not a step: was the file edited or cut?"
        )
    _show_stderr(run, terminal)
    taken = (each.as_line() for each in run.actions)
    pairs = (
        Difference(line=n, expected=line, came=next(taken, None)) for n, line in actions.items() if n <= rejected_line
    )
    departure = next((each for each in pairs if _unordered(each.expected) != _unordered(each.came)), None)
    if departure is None:
        terminal.show(Text(f"{name}: the run fails, as recorded.", style="bold red"))
        terminal.show(Text(f"The program takes the same steps up to line {rejected_line}, which was rejected:"))
        terminal.show(Text(f"  {_as_json(actions[rejected_line])}"))
        terminal.show(Text("To see why, give this file to `vsync check --spec --spec-directory DIR`."))
    else:
        terminal.show(Text(f"{name}: undecided: the program no longer takes the rejected steps.", style="yellow"))
        terminal.show(Text(f"Line {departure.line} has {_as_json(departure.expected)}"))
        terminal.show(Text(f"The program now has {_as_json(departure.came) if departure.came else 'no further step'}"))
        terminal.show(Text("No guarantee is violated. To validate the new steps, run `vsync conform` again."))
    fields = {
        "file": name,
        "result": "undecided" if departure else "failed",
        "as_recorded": departure is None,
        "departure": attrs.asdict(departure) if departure else None,
        "other_seeds": 0,
        "failure": None,
    }
    return Outcome(exit=Exit.NOT_CHECKED if departure else Exit.VIOLATED, fields=fields)


def _unordered(value: Any) -> Any:
    """Return a value of JSON with its sets and functions sorted. A program may list them in any order."""
    if isinstance(value, list):
        return [*map(_unordered, value)]
    if not isinstance(value, dict):
        return value
    inner = {key: _unordered(each) for key, each in sorted(value.items())}
    for key in ("#set", "#map"):
        if isinstance(inner.get(key), list):
            inner[key].sort(key=_as_json)
    return inner


def _as_json(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False)


def _verdict(recorded: Recorded, result: RunResult, *, is_same: bool) -> str:
    if not result.failure:
        before = f" It failed {recorded.failure} when it was recorded." if recorded.failure else ""
        times = f" {REPLAYS_MAX} times in a row" if recorded.varies else ""
        return f"the run passes{times}.{before}"
    if result.scenario.seed != recorded.scenario.seed:
        return f"the run fails with another seed for the nodes ({result.scenario.seed}), although not with its own."
    if is_same:
        return "the run fails, as recorded."
    if recorded.varies and result.failure.rule == recorded.failure:
        return f"the run fails, and breaks {recorded.failure} as recorded, although some of its events differ."
    return "the run fails, but it differs from the recorded one."


def _departure(lines: Iterable[tuple[int, Event]], events: Sequence[Event]) -> Difference | None:
    """Return the first recorded event that its node does not repeat. A saved run may lack each node's last events."""
    by_node: defaultdict[str, deque[Event]] = defaultdict(deque)
    for event in events:
        by_node[event["process"]].append(event)
    for line, expected in lines:
        left = by_node[str(expected.get("process"))]
        came = left.popleft() if left else None
        if came is None or (came | {"step": 0}) != (expected | {"step": 0}):  # one more packet renumbers the steps
            return Difference(line=line, expected=expected, came=came)
    return None


def _departure_text(departure: Difference, lines: int) -> str:
    def told(event: Event | None) -> str:
        if event is None:
            return "it does not"
        return f"{sentence_of(event)} at {event['at_ms']} ms" if "at_ms" in event else str(sentence_of(event))

    return (
        f"The replay leaves the recorded run at line {departure.line} of {lines}: "
        f"there {told(departure.expected)}, but now {told(departure.came)}."
    )
