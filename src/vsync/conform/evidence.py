"""Saves a failing run, describes it to the user, and reads a saved run back for a replay."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, Final

import attrs
import msgspec

from vsync.check.explanations.explain import Explanation, explanations
from vsync.check.file_check import FileCheck
from vsync.check.narration import sentence_of
from vsync.check.show.model import Model
from vsync.check.show.page import Section, Sheet, as_page
from vsync.check.show.parts.outline import Outline
from vsync.conform.application import RULES
from vsync.conform.levels import LOG, LOG_RULES, Settings
from vsync.conform.log.rules import first_violation
from vsync.conform.log.timeline import timeline
from vsync.conform.moves import Burst, Join, Multicast, Scenario, Suspect, Until, Wait
from vsync.conform.packets import OtherRun, mechanism_of
from vsync.conform.protocol import LOG_VERSION, PROTOCOL, VERSION, Packet, encode
from vsync.conform.repeatability import output_line
from vsync.conform.results import PROCESS_RULES, SAVED_VERSION, RunResult, trace_file
from vsync.conform.run import Made
from vsync.errors import InputError
from vsync.outputs import beginning_with, check_unnamed, trace_of, write_unnamed
from vsync.traces.format import CONFORM, Header, open_trace

TRACE: Final = "run.jsonl"
PICTURE: Final = "run.html"
STEPS: Final = "steps.jsonl"
_ONE_ORDER: Final = "All nodes deliver the ABCASTs in the same order."
"""The wording of WeakTotalOrder for a group that never changes. The checker's own wording is about view changes."""


@attrs.frozen(kw_only=True)
class Recorded:
    """The settings, scenario and outcome of a saved run, as stored in the header of its trace.

    The header never names the program. `failure` is the name of the violated guarantee or rule. `varies` says that the
    program is not deterministic, so that the failure may not recur in every replay. `rejected_line` is the line of the
    trace that the user's TLA+ trace module has rejected.
    """

    version: int
    settings: Settings
    scenario: Scenario
    failure: str | None = None
    varies: bool = False
    rejected_line: int | None = None


def recorded_in(header: Header, name: str) -> Recorded:
    """Return the run that a trace of `vsync conform` records. Raises InputError if the header is not valid."""
    fields: Any = header.configuration[CONFORM]
    if isinstance(fields, dict) and fields.get("version", VERSION) not in (VERSION, LOG_VERSION, SAVED_VERSION):
        raise InputError(f"{name}: the run is of version {fields['version']} of the protocol: upgrade vsync")
    try:
        return msgspec.convert(fields, Recorded)
    except (msgspec.ValidationError, InputError) as error:
        raise InputError(f"{name}: line 1: the header does not describe a run of vsync conform: {error}") from None


def explained_log(header: Header, path: Path | str) -> tuple[Explanation, ...]:
    """Return the explanation of the first safety violation in a saved run of the level `log`.

    The result is empty if the run has no violation, or if the trace is not from a test of that level.
    """
    match header.configuration.get(CONFORM):
        case {"settings": {"level": level}} if level == LOG:
            without = recorded_in(header, str(path)).settings.without
        case _:
            return ()
    with open_trace(path) as reader:
        events = [fields for _, fields in reader.objects() if "action" not in fields]
    try:
        return _explained_events(events, without)
    except (LookupError, TypeError):
        raise InputError(f"{path}: the events are not as vsync conform writes them: use vsync replay") from None


def _explained_events(events: list[dict[str, Any]], without: tuple[str, ...]) -> tuple[Explanation, ...]:
    violation = first_violation(events, without)
    return (violation.explanation(events),) if violation else ()


def explained(result: RunResult) -> tuple[Explanation, ...]:
    """Return an explanation for each guarantee that a run violates. Line numbers refer to the run's trace."""
    if result.settings.level == LOG:
        return _explained_events(result.events, result.settings.without)
    if result.check_result.accepted:
        return ()
    with trace_file(result.trace()) as path:
        loaded = FileCheck(path)
        found = explanations(loaded.record(), loaded.check_result)
    if result.settings.reaches("views"):
        return found
    return tuple(
        attrs.evolve(each, rule=_ONE_ORDER, because=()) if each.guarantee == "WeakTotalOrder" else each
        for each in found
    )


def told_moves(result: RunResult) -> Iterator[str]:
    """Yield a readable timeline of a run, with one line for each move and for each reaction of the harness."""
    all_made = [*map(_as_it_turned_out, result.made)]
    if result.settings.level == LOG:
        yield from timeline(all_made, result.events)
        return
    for made in all_made:
        match move := made.move:
            case Multicast() | Burst():
                event = {"event": "multicast", "process": move.node, "message": made.created}
                words = str(sentence_of(event | {"primitive": move.primitive}))
            case Join():
                words = f"{made.created} starts, and joins"
            case Suspect() if result.settings.level == "views":
                words = f"{move.node} is wrongly excluded, and runs for {move.ms} ms more"
            case _:
                words = str(move)
        yield f"{made.at_ms:>5} ms  {words}"
        yield from (f"{at_ms:>5} ms    ({sentence})" for at_ms, sentence in made.reactions)


def _as_it_turned_out(made: Made) -> Made:
    """Return a move as the timeline should show it: an `Until` whose step never came becomes a plain `Wait`.

    The description of the `Until` would send the reader looking for a step that does not exist.
    """
    if isinstance(made.move, Until) and made.has_waited_in_vain:
        return attrs.evolve(made, move=Wait(made.move.ms))
    return made


def save(result: RunResult, folder: str | os.PathLike[str]) -> dict[str, Path]:
    """Write the files of a run into a folder, in place of those of an earlier run.

    Args:
        result: The run.
        folder: It is created if it is missing.

    Returns:
        The paths by kind: `trace`, `picture`, `steps`, and the name of each node that wrote to standard error.

    Raises:
        InputError: If a file cannot be written, or would replace one that is not of an earlier run.
    """
    place = Path(folder)
    files = {
        "trace": (TRACE, result.trace()),
        "picture": (PICTURE, _picture(result).encode()),
        "steps": (STEPS, b"".join(_lines_of(result))),
    }
    files |= {node: (f"{node}.stderr", text) for node, text in result.stderr.items() if text}
    _replace_run(place, dict(files.values()))
    return {kind: place / name for kind, (name, _) in files.items()}


def save_trace(result: RunResult, folder: Path) -> Path:
    """Write only the trace of a run into a folder, atomically, and return its path.

    The trace is quick to write, and is enough to replay, explain and draw the run. The other files of an earlier run
    are removed, because they would seem to belong to this run. Raises InputError if the trace cannot be written.
    """
    _replace_run(folder, {TRACE: result.trace()})
    return folder / TRACE


def has_saved_run(folder: Path) -> bool:
    """Return whether a folder contains a run that `vsync conform` has saved, and whose files may thus be replaced.

    This looks at the trace, or at the file of steps if there is no trace.
    """
    if os.path.lexists(folder / TRACE):
        return trace_of("vsync conform")(folder / TRACE)
    return beginning_with(rb'(?s).*"protocol":"%b"' % PROTOCOL.encode())(folder / STEPS)


def _replace_run(folder: Path, files: dict[str, bytes]) -> None:
    is_ours = has_saved_run(folder)
    stale = [path for name in (PICTURE, STEPS, "n[0-9].stderr", "n[0-9][0-9].stderr") for path in folder.glob(name)]
    remedy = "vsync conform did not write it, so name another folder for the failing run"
    check_unnamed(stale, lambda _: is_ours, remedy)  # beside the new trace, they would pass for ours
    write_unnamed({folder / name: content for name, content in files.items()}, lambda _: is_ours, remedy, stale)


def _lines_of(result: RunResult) -> Iterator[bytes]:
    """Yield the lines of `steps.jsonl`: the input of each step, followed by its outputs.

    Each packet gets the extra field `due_ms`, with the times at which it is due to arrive.
    """
    for step in result.steps:
        yield from [step.line] if step.line else []
        arrivals = iter(step.arrivals)
        for output in step.outputs:
            line = output_line(step.node, output)
            if isinstance(output, Packet):
                line = b'%b,"due_ms":%b}\n' % (line[:-2], encode(next(arrivals, ())))
            yield line


def model_of(result: RunResult, *, is_for_picture: bool = False) -> Model:
    """Return the data from which a run is drawn or listed: its events and packets, with the violation highlighted.

    With ``is_for_picture``, repeated packets are left out, because a picture has no room for them.
    """
    with trace_file(result.trace()) as path:
        return _model(FileCheck(path), _lines_of(result), explained(result), is_for_picture=is_for_picture)


def saved_model(trace: Path, header: Header) -> Model:
    """Load a saved run, so that its steps can be printed.

    The resulting `Model` has the run's events and packets, with the violation highlighted.

    Raises InputError unless the run's `steps.jsonl` is in the same folder as the trace.
    """
    loaded, steps = FileCheck(trace), trace.with_name(STEPS)
    found = explained_log(header, trace) or explanations(loaded.record(), loaded.check_result)
    try:
        return _model(loaded, steps.read_bytes().splitlines(), found, is_for_picture=False)
    except (OSError, OtherRun):
        raise InputError(f"{steps} does not have the packets of {trace.name}: name the program after --") from None


def _model(loaded: FileCheck, steps: Iterable[bytes], found: Sequence[Explanation], *, is_for_picture: bool) -> Model:
    record = Outline.of_file(loaded).record()
    marked = [event.line for event in found[0].events] if found else []
    mechanism = mechanism_of(steps, record, is_for_picture=is_for_picture)
    return Model(record, record.events, marked=marked, mechanism=mechanism)


def _picture(result: RunResult) -> str:
    model, found = model_of(result, is_for_picture=True), explained(result)
    verdict = f"{result.failure.rule}: {result.failure.sentence}." if result.failure else "No guarantee is violated."
    sections = []
    if (failure := result.failure) and not found:  # as for a lack of progress, which no event shows
        rule = (RULES | LOG_RULES | PROCESS_RULES).get(failure.rule, "")
        sections.append(Section(f"{failure.rule} is broken", [rule, f"However, {failure.sentence}.", *failure.details]))
    if result.made:
        sections.append(Section("The requests and faults", [line.lstrip() for line in told_moves(result)]))
    sheet = Sheet(name="the group", model=model, opens_at_end=bool(failure))
    return as_page([sheet], TRACE, verdict, found, sections=sections)
