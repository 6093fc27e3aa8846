"""`vsync show`: draws a trace, as a self-contained HTML page or SVG file.

A stage shows the state of each process at one step, and a space-time diagram the history. If the trace violates a
guarantee, the events of the violation are marked and explained. A page has the whole run. Of a long one, an SVG file
has only the part around the violation, or else the beginning. `--from`, `--to` and `--around` choose another part.

JSON: `file`, `output`, `group` (the name of the one that is shown first, null for all), `groups` (the names of all that
are drawn), `events` (how many the first diagram has), `explanations` (as in `vsync explain`).

Spec: VSProperties, VSGroups.
"""

import argparse
import contextlib
import json
import os
import re
import sys
import tempfile
from bisect import bisect
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import islice
from pathlib import Path

import attrs
from rich.text import Text

from vsync.check.explanations.explain import Explanation, explanation, explanations
from vsync.check.file_check import FileCheck, without_garbage_collection
from vsync.check.gap_notes import gap_notes
from vsync.check.many_files import one_trace
from vsync.check.narration import Names
from vsync.check.narration.steps import ToldStep
from vsync.check.origins import counterexample_note
from vsync.check.results import CheckResult
from vsync.check.show.applications import model_of_steps, stored_steps
from vsync.check.show.flushes import Flush, flushes_in
from vsync.check.show.mechanism import Mechanism
from vsync.check.show.model import Model, StepIndex
from vsync.check.show.naming import group_names, named, names_in
from vsync.check.show.page import OF_A_TRACE, Section, Sheet, page_in_pieces
from vsync.check.show.parts.excerpt import Excerpt, models_of
from vsync.check.show.parts.groups import ByGroup
from vsync.check.show.parts.outline import Outline
from vsync.check.show.selection import (
    EVENTS_MAX,
    Part,
    as_it_ends,
    first_group,
    group_called,
    groups_for,
    is_in_line_order,
    on_lines_of,
    part_of,
    refuse_too_many,
    still_part_of,
    stops_in,
    with_crashes,
    with_violation,
    without_setup,
)
from vsync.check.show.svg import as_file
from vsync.check.statuses import Status
from vsync.check.verdict import verdict_of
from vsync.cli.guarantee_options import add_check_options, check_options, repeat_options
from vsync.cli.layout import command, suggested
from vsync.cli.options import add_addresses, output_file, positive
from vsync.cli.outcome import STYLES, Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.cli.traces.conflicts import render_conflicts
from vsync.cli.traces.explain import explanations_of_a_log
from vsync.errors import InputError
from vsync.files.whole_files import is_private, whole_file
from vsync.outputs import beginning_with, check_report, check_unnamed, is_page, trace_of
from vsync.traces.files import whole_text
from vsync.traces.format import CONFORM, DEFAULT_GROUP, STANDARD_STREAM, Header, failure_of, open_trace
from vsync.traces.limits import DRAWN_EVENTS_MAX
from vsync.traces.record import Record

DESCRIPTION = (
    "Draw a trace: the state of each process at one step, and the history as a space-time diagram. The events of one "
    "violation are marked and explained. The page is a single file that works offline, and can play the run.\n\n"
    "The page is written whatever the verdict, and the exit code is that of 'vsync check' without --allow. The "
    "page of a model's counterexample names the formula that it violates. An .svg picture has up to 600 events.\n\n"
    "--packets also shows the messages that each process holds back. For a run of 'vsync conform', it needs the "
    "file steps.jsonl beside the trace."
)
ITF_FAILURES = (None, "violation", "failed")
"""The statuses of a counterexample. Apalache writes none, but Quint also writes runs that have passed."""
ITF_BYTES_MAX = 64 << 20
EXIT_CODES = {
    0: "the diagram was written, and the trace holds",
    1: "the diagram was written, but the run violates a guarantee, fails, or is a counterexample",
    2: "the diagram was written, but the trace is undecided; or it is invalid, or the diagram cannot be written",
}
EXAMPLES = ("vsync show run.jsonl", "vsync show run.jsonl --packets", "vsync show run.jsonl -o run.svg --around 120")
ALL_GROUPS, UNKNOWN_GROUPS, UNNAMED_GROUP = "all groups", "unknown groups", "the group"
SHEETS_MAX = 12
"""The maximum number of groups on a page, if no group is chosen."""
ONLY_EVENTS = (
    "Its trace has only the service events, and lacks the other steps of the model; "
    "vsync models --counterexamples writes a page with all."
)
_TRACE_SUFFIX = re.compile(r"(?<=.)\.jsonl?(\.(gz|zst|bz2|xz))?$", re.IGNORECASE)
"""The suffix of a trace, which the name of its page omits. Other suffixes stay, so run.2 and run.3 get a page each."""
_is_of_a_trace = beginning_with(rb"(?s).{0,200}" + re.escape(OF_A_TRACE.encode()))


class NoPackets(InputError):
    """The packets of a trace cannot be found, so only its events can be drawn."""

    def __init__(self, reason: str) -> None:
        super().__init__(f"{reason}. Leave out --packets to draw and play its events.")
        self.reason = reason


@attrs.define
class _Run:
    """A trace, and what else is known of its run. `stops` are the lines at which a process ends without failing."""

    header: Header
    outline: Outline
    names: Names
    flushes: Sequence[Flush]
    told: Sequence[ToldStep] = ()
    mechanism: Mechanism | None = None
    stops: Collection[int] = ()


@attrs.frozen
class _Picture:
    """The model of one group, the steps that are drawn, and a note about that choice."""

    name: str
    model: Model
    steps: Collection[int]
    note: str

    def step_near(self, line: int | None) -> int | None:
        """Return the drawn step that has the event on this line, or else the nearest event. None without a line."""
        if line is None:
            return None
        drawn = sorted((abs(each - line), each, step) for each, step in self.model.step_of.items())
        return next((step for _, _, step in drawn if step in self.steps), None)

    def as_sheet(self, *, opens_at_end: bool, around: int | None) -> Sheet:
        assert isinstance(self.steps, range), "only a still picture has gaps"
        return Sheet(
            name=self.name,
            model=self.model,
            steps=self.steps,
            note=self.note,
            opens_at_end=opens_at_end,
            opens_at=self.step_near(around),
        )


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument(
        "file", metavar="FILE", help="a trace, a folder of logs, or a counterexample of Apalache (.itf.json)"
    )
    parser.add_argument(
        "-o", "--output", metavar="FILE", help="a .html or .svg file (default: ./NAME.html for NAME.jsonl)"
    )
    parser.add_argument("--group", metavar="NAME", help="draw only this group")
    parser.add_argument("--guarantee", metavar="NAME", help="if several guarantees are violated, highlight this one")
    parser.add_argument("--from", dest="first", type=positive, metavar="LINE", help="begin at this line's step")
    parser.add_argument("--to", dest="last", type=positive, metavar="LINE", help="end at this line's step")
    parser.add_argument("--around", type=positive, metavar="LINE", help="draw only the events around this line")
    parser.add_argument(
        "--packets",
        action="store_true",
        help="also draw packets and protocol steps, for a trace from vsync scenario, learn, conform, or "
        "simulate without --nodes or "
        "--service-only",
    )
    add_addresses(parser)
    add_check_options(parser)


@without_garbage_collection()
def run(
    arguments: argparse.Namespace, terminal: Terminal, *, suggests: bool = True, sources: Sequence[Path] = ()
) -> Outcome:
    """Run the command. If it `suggests`, it names the command that explains a failure.

    The page is as private as the trace, or as the `sources` from which a temporary trace was made.
    """
    output, fuller = _output(arguments)
    if output_file(str(output)) == STANDARD_STREAM:
        terminal.results_to_messages()
    requested = [] if arguments.guarantee is None else [arguments.guarantee]
    is_itf = arguments.file.lower().endswith(".itf.json")
    part = Part(first=arguments.first, last=arguments.last, around=arguments.around)
    is_still = str(output).endswith(".svg")
    with _as_trace(arguments.file, is_itf=is_itf) as (path, files, meta, loop):
        if part.around is None and not (is_still and part.whole):
            _count_events(path, part, arguments.group)
        loaded = FileCheck(path, check_options(arguments, None, requested))
        if part.around is not None and part.around > (count := loaded.compact.last_line):
            raise InputError(f"{arguments.file} has only {count:,} lines: give --around one of them")
        check_result, failure = loaded.check_result, failure_of(loaded.header)
        if not check_result.accepted:
            terminal.note_failure(f"{arguments.file}: {check_result.verdict}")
        found = _explanations(loaded.record(), check_result, arguments.guarantee)
        violations, found = found, found or [*explanations_of_a_log(loaded.header, path)]
        shown_run = _read(path, loaded, part, arguments.addresses, with_packets=arguments.packets)
        of_groups = group_names(loaded) if check_result.conflicts else Names()
        by_group = ByGroup(shown_run.outline)
        groups = _groups(_by_interest(by_group, violations, part), arguments.group, violations, shown_run.names)
        marked = [event.line for event in found[0].events] if found else []
        ends = as_it_ends(Record(shown_run.outline.rare.values()), loaded.header, marked, shown_run.stops)
        whole = shown_run.outline = shown_run.outline.with_rare(ends.events)
        if not whole.lines:
            raise InputError(f"{arguments.file}: there are no service events to draw")
        outlines = {group: by_group.of(group).with_rare(ends.events) for group in groups}
        groups = groups_for(part, outlines)[: 1 if is_still else None]
        if is_still and len(whole.lines) > EVENTS_MAX and not arguments.packets:  # its part is chosen by events
            shown_run.told = ()
        is_whole = part.whole and not (found or arguments.group or arguments.addresses)
        if timeline := stored_steps(loaded.header) if is_whole else []:
            model = model_of_steps(timeline, divergence=failure.divergence if failure else None)
            pictures = [_Picture(ALL_GROUPS, model, *_chosen(model.index, model.marks, part, is_still=is_still))]
        else:
            chosen = {group: outlines.get(group, whole) for group in groups}
            pictures = _pictures(shown_run, chosen, part, next(iter(found), None), is_still=is_still)
    explained = [named(each, shown_run.names) for each in found]
    if is_itf:
        explained = _without_trace(pictures, explained)
    rule = _broken_rule(loaded.header)
    of_model = _run_of_a_model(meta) if is_itf else counterexample_note(loaded.header.source)
    code = Exit(verdict_of(check_result).code)
    if rule or (is_itf and meta.get("status") in ITF_FAILURES):
        code = Exit.VIOLATED
    elif is_itf and not check_result.counts.views and code is Exit.NOT_CHECKED:
        code = Exit.HOLDS  # it has only variables, so its status is its verdict
    verdict = f"The application fails. {failure.error}." if failure else _verdict(check_result)
    if arguments.group and not (failure or check_result.accepted):
        verdict = _violations_seen_from(groups[0], check_result, by_group, shown_run.names)
    if rule and check_result.accepted:
        verdict = rule
    if of_model:
        is_told = check_result.accepted and code is not Exit.NOT_CHECKED
        verdict = of_model if is_told or _names_all_violations(of_model, check_result) else f"{of_model} {verdict}"
    if loaded.header.source.startswith("TLC, "):
        verdict += f" {ONLY_EVENTS}"
    if loop is not None:
        verdict += f" The run is infinite: it repeats forever from state {loop} to its last state."
    name, first = _name_of(arguments.file), pictures[0]
    if arguments.group:
        name += f", group {first.name}"
    left_out = len({*by_group.names} - {*groups})
    has_others = by_group.names[1:] and not (timeline or arguments.group)
    others = _other_groups(len(by_group.names), left_out, is_still=is_still) if has_others else ""
    text: Iterable[str]
    if is_still:
        title = f"{name}: {first.note}. {verdict}" if first.note else f"{name}: {verdict}"
        text = [
            as_file(
                first.model, title, next(iter(explained), None), shown=first.steps, step=first.step_near(part.around)
            )
        ]
    else:
        sheets = [
            each.as_sheet(opens_at_end=bool(failure or rule or of_model), around=part.around) for each in pictures
        ]
        heading = f"{verdict} {others.capitalize()}." if others and left_out else verdict
        text = page_in_pieces(
            sheets, name, heading, explained, failure, sections=_moves_of(loaded.header, name), head=OF_A_TRACE
        )
    _write(output, text, sources or files)
    shown = first.model.index.events_in(first.model.places[step] for step in first.steps)
    total = len(first.model.step_of if timeline else whole.lines)
    whose = first.name if first.name in (ALL_GROUPS, UNKNOWN_GROUPS, UNNAMED_GROUP) else Names().of_group(first.name)
    terminal.show(
        Text(f"{output}: {shown} of {total} events drawn{f', those of {whose}; {others}' if others else ''}.")
    )
    if fuller:
        terminal.show(Text(f"{fuller} is kept, since it shows more than its trace has."))
    terminal.show(Text(verdict, style=STYLES[code]))
    if code is Exit.NOT_CHECKED and check_result.conflicts:
        terminal.show(*render_conflicts(check_result, of_groups, has_allow=False))
    terminal.show(*(Text(note, style="yellow") for note in gap_notes(check_result)))
    if loaded.ignored:
        terminal.show(Text(loaded.ignored, style="yellow"))
    if suggests and ((found and not is_itf) or (failure and failure.divergence)):
        verb = "check" if Path(arguments.file).is_dir() else "explain"
        explain = command(
            "vsync", verb, arguments.file, *repeat_options(loaded.options, requested, check_result.profile)
        )
        terminal.show(Text(), suggested({explain: "says why, event by event"}, terminal.columns))
    fields = {
        "file": str(arguments.file),
        "output": str(output),
        "group": groups[0] and shown_run.names.of(groups[0]),
        "groups": [shown_run.names.of(group) for group in groups if group is not None],
        "events": shown,
        "explanations": [attrs.asdict(each) for each in found],
    }
    return Outcome(exit=code, fields=fields)


@contextlib.contextmanager
def _as_trace(file: str, *, is_itf: bool) -> Iterator[tuple[Path, list[Path], dict[str, object], int | None]]:
    """Yield a trace and its source files. A run of a model is converted, and may come with a `#meta` and a loop."""
    if not is_itf:
        with one_trace(file) as (path, files):
            yield path, files, {}, None
        return
    from vsync.modelcheck.apalache.itf import read_itf
    from vsync.modelcheck.tla.behaviours import write_drawing

    text = whole_text(file, ITF_BYTES_MAX, "counterexample", "use a smaller model")
    with tempfile.TemporaryDirectory(prefix="vsync-") as folder:
        behaviour = read_itf(text.encode(), name=str(file))
        write_drawing(behaviour, path := Path(folder) / "run.jsonl", source="Apalache")
        meta = json.loads(text).get("#meta")
        yield path, [Path(file)], meta if isinstance(meta, dict) else {}, behaviour.loop


def _run_of_a_model(meta: dict[str, object]) -> str:
    """Return what the `#meta` of an ITF file says about its run. Only vsync adds the formula."""
    from vsync.modelcheck.apalache.itf import VIOLATES

    if meta.get("status") not in ITF_FAILURES:
        return f"A run of a model, with the status {meta['status']}."
    if VIOLATES in meta:
        return f"A counterexample of a model: it violates {meta[VIOLATES]}."
    return "A counterexample of a model. Its file does not name the formula that it violates."


def _names_all_violations(sentence: str, check_result: CheckResult) -> bool:
    """Return whether the trace has violations, and `sentence` names each violated guarantee or its invariant."""
    words = {word.removesuffix("Inv") for word in re.findall(r"\w+", sentence.rpartition(" violates ")[2])}
    return not check_result.accepted and {each.guarantee for each in check_result.violations} <= words


def _without_trace(pictures: Sequence[_Picture], found: Sequence[Explanation]) -> list[Explanation]:
    """Make the pictures and the explanations refer to steps instead of lines, and return the changed explanations.

    This is for a reader who has no trace file in which to look up a line.
    """
    from vsync.modelcheck.stories.conclusion import in_steps

    for picture in pictures:
        picture.model.has_trace = False
    index = pictures[0].model.index
    steps = {line: step + 1 for line, step in zip(index.lines, index.steps, strict=True)}

    def cited(sentence: str) -> str:
        try:
            return in_steps(sentence, steps)
        except KeyError:  # an event of a group that is not drawn has no step
            return sentence

    return [attrs.evolve(each, because=tuple(map(cited, each.because)), however=cited(each.however)) for each in found]


def _other_groups(count: int, left_out: int, *, is_still: bool) -> str:
    """Return where the other groups are, given how many there are in all, and how many are not drawn."""
    if is_still:
        return "--group draws another"
    if left_out:
        return f"the page lists {count - left_out} of the {count} groups, and --group draws any other"
    return "the page has the others, too"


def _explanations(record: Record, check_result: CheckResult, requested: str | None) -> list[Explanation]:
    """Return the explanations, beginning with that of the requested guarantee."""
    for finding in check_result.findings:  # a violation that follows from another is explained only on request
        if finding.status is Status.FOLLOWS and finding.violation and finding.guarantee == requested:
            return [explanation(record, finding.violation), *explanations(record, check_result)]
    violated = dict.fromkeys(violation.guarantee for violation in check_result.violations)
    if requested is not None and requested not in violated:
        remedy = f"Choose from {', '.join(violated)}." if violated else "It violates none, so leave out --guarantee."
        raise InputError(f"the trace does not violate {requested}. {remedy}")
    return sorted(explanations(record, check_result), key=lambda each: each.guarantee != requested)


def _output(arguments: argparse.Namespace) -> tuple[Path | str, Path | None]:
    """Return the file to write, and the path of an existing page that is kept because it shows more, or None.

    Such a page, as of a counterexample, may have the default name. The output is then called `NAME.trace.html`.
    """
    if arguments.around is not None and (arguments.first is not None or arguments.last is not None):
        raise InputError("--around cannot be combined with --from or --to")
    if arguments.file == STANDARD_STREAM:
        raise InputError("this command cannot read standard input. Save the trace to a file first.")
    output = arguments.output or f"{_TRACE_SUFFIX.sub('', _name_of(arguments.file))}.html"
    if output != STANDARD_STREAM and not str(output).endswith((".html", ".htm", ".svg")):
        raise InputError(f"{output}: the name of the output must end in .html or .svg")
    fuller = None
    if not arguments.output:
        if _has_more_than_its_trace(Path(output)):
            fuller, output = Path(output), f"{output.removesuffix('.html')}.trace.html"
        check_unnamed([Path(output)], is_page, "name the page with --output")
    elif output != STANDARD_STREAM:
        check_report(Path(output))
    return output, fuller


def _name_of(file: str) -> str:
    """Return the last part of a path. That of "." is the name of the current folder."""
    return os.path.basename(os.path.abspath(file))


def _has_more_than_its_trace(page: Path) -> bool:
    """Return whether an existing page shows more than could be drawn again from its trace.

    The page of a model's counterexample has all steps of the model, and a page of `vsync conform` has the packets.
    """
    if not is_page(page) or _is_of_a_trace(page):
        return False
    return any(trace_of(source)(page.with_suffix(".jsonl")) for source in ("TLC, ", "vsync conform"))


def _by_interest(by_group: ByGroup, found: Sequence[Explanation], part: Part) -> list[str]:
    """Return the names of the groups, the most relevant first if there are too many for one page.

    Groups with events in the selected part of the trace come first, and among those the groups with a violation.
    """
    if len(by_group.names) <= SHEETS_MAX:
        return by_group.names
    marked = {event.line for each in found for event in each.events}

    def rank(group: str) -> tuple[bool, bool]:
        lines = sorted(by_group.lines_of(group))
        return not (part.whole or part.among(lines)), marked.isdisjoint(lines)

    return sorted(by_group.names, key=rank)


def _groups(known: list[str], requested: str | None, found: Sequence[Explanation], names: Names) -> list[str | None]:
    """Return the groups to be drawn, the most interesting first; None is all of them together."""
    groups = known or [DEFAULT_GROUP]
    if requested is not None:
        return [group_called(requested, groups, names)]
    if len(groups) == 1:
        return list(groups)
    ordered: list[str | None] = [*groups[:SHEETS_MAX], None]
    first_of_all = first_group(groups, next(iter(found), None))
    return [first_of_all, *(group for group in ordered if group != first_of_all)]


def _count_events(path: Path, part: Part, group: str | None) -> None:
    """Raise InputError if the selected part of a trace has too many events to draw.

    This only counts lines, so the user need not wait for the check of the whole trace to get the error.
    """
    first, last, count = part.first or 0, part.last or sys.maxsize, 0
    if last - first < DRAWN_EVENTS_MAX:
        return
    with open_trace(path) as reader:
        for line, objects in reader.chunks():
            chosen = objects[max(0, first - line) : max(0, last + 1 - line)]
            count += len([1 for each in chosen if "event" in each and (group is None or each.get("group") == group)])
            refuse_too_many(count - 1)  # one may be the end marker


def _read(path: Path, loaded: FileCheck, part: Part, with_addresses: bool, *, with_packets: bool) -> _Run:
    """Return the run of a trace. If that has the moves of the simulator, it has the steps of `vsync replay`."""
    header, outline = loaded.header, Outline.of_file(loaded)
    with open_trace(path) as reader:
        has_moves = any("move" in fields for _, fields in islice(reader.objects(), 1))
    with open_trace(path) as reader:
        flushes = flushes_in(reader) if loaded.compact.has_steps else []
    run = _Run(header, outline, Names() if with_addresses else names_in(header, outline), flushes)
    with open_trace(path) as reader:
        run.stops = {*stops_in(reader.objects() if has_moves else ())}
    if with_packets:
        run.mechanism = _mechanism_beside(path, header, outline)
    why_not = f"{path} has no moves of the simulator"
    if has_moves and not run.mechanism:
        from vsync.sim.replaying.trace_steps import TraceSteps

        with open_trace(path) as reader, contextlib.suppress(InputError):
            steps = TraceSteps(reader, with_setup=not part.whole, with_addresses=with_addresses)
            told = [step for step in steps if not step.is_hidden]
            other = steps.replay.first_different or steps.replay.first_skipped or steps.replay.failed
            if other:
                why_not = f"{path}: line {other.line}: this version of vsync takes other steps than the trace has"
            elif with_packets:
                run.mechanism = steps.mechanism()
            if not (other and steps.replay.is_strict):  # else the replay has stopped there
                run.told, run.names = told, steps.names
    if with_packets and not run.mechanism:
        raise NoPackets(f"{why_not}, so its packets are unknown")
    return run


def _mechanism_beside(path: Path, header: Header, outline: Outline) -> Mechanism | None:
    """Return the packets of a run of `vsync conform`, or of a lesson."""
    from vsync.learn import pictures, saved_runs

    if CONFORM in header.configuration:
        from vsync.conform import evidence, packets

        try:
            with (steps := path.with_name(evidence.STEPS)).open("rb") as lines:
                return packets.mechanism_of(lines, outline.record())
        except OSError as error:
            raise NoPackets(f"{steps} has the packets of this run, but cannot be read ({error.strerror})") from None
        except packets.OtherRun as error:
            raise NoPackets(f"{steps} does not have the steps of {path.name} ({error})") from None
    if saved_runs.is_saved_run(header):
        if (run := saved_runs.repeated(path)) is None:
            raise NoPackets(f"{path}: the moves in its header do not give its events, so its packets are unknown")
        return pictures.mechanism_of(run)
    return None


def _pictures(
    run: _Run, groups: Mapping[str | None, Outline], part: Part, found: Explanation | None, *, is_still: bool
) -> list[_Picture]:
    """Return the picture of each group."""
    unnamed = UNKNOWN_GROUPS if ByGroup(run.outline).is_unknown(DEFAULT_GROUP) else UNNAMED_GROUP
    names = [ALL_GROUPS if group is None else run.names.of(group) or unnamed for group in groups]
    if run.told or run.mechanism:
        record = run.outline.record()
        made = [_replayed(run, record, *each, part, found, is_still=is_still) for each in groups.items()]
        return [_Picture(name, *each) for name, each in zip(names, made, strict=True)]
    marked = [event.line for event in found.events] if found else []
    excerpts, notes = [], []
    for group, outline in groups.items():
        excerpt = Excerpt(
            with_violation(outline, group, found), group=group, marked=marked, flushes=run.flushes,
            in_line_order=is_in_line_order(run.header), names=run.names,
        )  # fmt: skip
        steps, note = _chosen(excerpt.index, marked, part, is_still=is_still)
        excerpt.choose(steps)
        excerpts.append(excerpt)
        notes.append(note)
    models = models_of(excerpts, run.outline)
    return [_Picture(name, *each, note) for name, each, note in zip(names, models, notes, strict=True)]


def _replayed(
    run: _Run,
    record: Record,
    group: str | None,
    outline: Outline,
    part: Part,
    found: Explanation | None,
    *,
    is_still: bool,
) -> tuple[Model, Collection[int], str]:
    """Return the model of a group whose steps are those of a replay, with the steps to draw, and a note."""
    mechanism, setup = run.mechanism, ""
    if mechanism and run.told:
        mechanism = on_lines_of(mechanism, outline.logs, run.names)
    marked = [event.line for event in found.events] if found else []
    events = record.only(with_violation(outline, group, found).lines)
    if mechanism:
        mechanism, setup = without_setup(mechanism, events) if part.whole else (mechanism, "")
        events = with_crashes(events, record, mechanism, run.names)
    model_of = partial(
        Model, record, events, group=group, marked=marked, flushes=run.flushes,
        in_line_order=is_in_line_order(run.header), mechanism=mechanism, names=run.names,
    )  # fmt: skip
    model = model_of(told=run.told if part.whole else ())
    if mechanism or part.whole:
        shown, note = _chosen(model.index, marked, part, is_still=is_still)
        return model, shown, note if is_still else ". ".join(filter(None, (note, setup)))
    # The part is chosen by events, so it may begin or end within a step.
    steps, which = part_of(model.index, part)
    lines = [event.line for step in steps for event in model.steps[step].events]
    starts = [step.line for step in run.told]
    cuts = [attrs.evolve(run.told[bisect(starts, line) - 1], line=line) for line in (lines[0], lines[-1] + 1)]
    model = model_of(told=sorted([*run.told, *cuts], key=lambda step: step.line))
    steps = range(model.step_of[lines[0]], model.step_of[lines[-1]] + 1)
    return model, steps, _note(model.index, steps, which)


def _chosen(index: StepIndex, marked: Iterable[int], part: Part, *, is_still: bool) -> tuple[Collection[int], str]:
    """Return the steps to draw, and a note about the choice. Raises InputError if they have too many events."""
    steps, which = still_part_of(index, marked) if is_still and part.whole else part_of(index, part)
    refuse_too_many(index.events_in(steps))
    return steps, _note(index, steps, which)


def _note(index: StepIndex, steps: Collection[int], which: str) -> str:
    return f"{index.events_in(steps)} of {len(index.lines)} events: {which}" if which else ""


def _broken_rule(header: Header) -> str:
    """Return the rule that a run of `vsync conform` has broken, if it is one that the events alone do not show."""
    if not isinstance(run := header.configuration.get(CONFORM), dict):
        return ""
    from vsync.conform.application import RULES
    from vsync.conform.levels import LOG_RULES
    from vsync.conform.results import PROCESS_RULES

    rules = RULES | LOG_RULES | PROCESS_RULES
    return f"{name} is broken. {rules[name]}" if (name := str(run.get("failure"))) in rules else ""


def _violations_seen_from(group: str | None, check_result: CheckResult, by_group: ByGroup, names: Names) -> str:
    """Return the verdict for the page of one group. It must not blame that group for the violations in others."""
    here: dict[str, None] = {}
    elsewhere: dict[str, None] = {}
    for each in check_result.violations:
        involved = [each.group]
        if not each.group:  # the guarantee spans groups, so we blame the groups of the violating events
            involved = [name for name in by_group.names if not {*each.lines}.isdisjoint(by_group.lines_of(name))]
        if group in involved or not involved:
            here[each.guarantee] = None
        else:
            elsewhere[f"{each.guarantee} in {' and '.join(map(names.of_group, involved))}"] = None
    sentences = [f"Violated: {', '.join(here)}."] if here else []
    sentences += [f"Violated in another group: {', '.join(elsewhere)}."] if elsewhere else []
    return " ".join(sentences)


def _moves_of(header: Header, name: str) -> list[Section]:
    """Return the requests and faults of a run of `vsync conform`, which its events do not show."""
    if CONFORM not in header.configuration:
        return []
    from vsync.conform.evidence import recorded_in

    try:
        moves = recorded_in(header, name).scenario.moves
    except InputError:  # its events can be drawn all the same
        return []
    return [Section("The requests and faults", [*map(str, moves)])] if moves else []


def _verdict(check_result: CheckResult) -> str:
    if not check_result.accepted:
        violated = ", ".join(dict.fromkeys(violation.guarantee for violation in check_result.violations))
        return f"Violated: {violated}."
    if check_result.conflicts:
        return f"Undecided: {'; '.join(f'{c.guarantee}, unless {c.unless}' for c in check_result.conflicts)}."
    if not check_result.holds:
        words = check_result.verdict.replace("--allow", "vsync check --allow", 1)
        return f"{words[0].upper()}{words[1:]}."
    held = len(check_result.with_status(Status.HELD))
    return f"No guarantee is violated, {held} held."


def _write(output: Path | str, text: Iterable[str], sources: Sequence[Path]) -> None:
    if str(output) == STANDARD_STREAM:
        sys.stdout.buffer.writelines(map(str.encode, text))
    else:
        with whole_file(Path(output), private=is_private(sources, Path(output))) as draft, draft.open("wb") as file:
            file.writelines(map(str.encode, text))
