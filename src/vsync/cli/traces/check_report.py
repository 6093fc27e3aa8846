"""The report of `vsync check`: a summary that fits a screen, and the tables of `--all` and `--views`.

The summary has the verdict, then the explanation of `vsync explain`, then commands to run next. Of several violations,
those with the fewest events are explained, as many as fit. Of several files, each failing one gets a line.
"""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice

from rich.console import RenderableType
from rich.table import Column, Table
from rich.text import Text

from vsync.check.gap_notes import gap_notes
from vsync.check.guarantees.properties import GUARANTEES, Violation
from vsync.check.narration import Names
from vsync.check.profiles import PRIMARY
from vsync.check.results import CheckResult, Finding
from vsync.check.show.naming import named
from vsync.check.statuses import Status
from vsync.check.summary import ViewSummary
from vsync.check.unused import CUT_OFF
from vsync.check.verdict import VIOLATIONS_MAX
from vsync.cli.layout import ROWS_MAX, command, counted, rows, suggested
from vsync.cli.outcome import STYLES, Exit
from vsync.cli.traces.conflicts import render_conflicts
from vsync.cli.traces.file_result import FileResult
from vsync.cli.traces.unused import SKIPPED_LINES
from vsync.traces.files import opened
from vsync.traces.format import KINDS

EXPLAINED_EVENTS_MAX = 100_000
"""With more events than this, an explanation takes too long."""
SNIFFED_LINES = 1000
"""The number of lines that are searched for protocol events."""
GAP_NOTES_MAX = 3
"""For how many of several traces the summary says how gaps affect them."""
LOGGING_HINTS = {
    "RankByAge": "If views do not list their members by age, add --without RankByAge.",
    "RankAgreement": "If the order of members means nothing, add --without RankAgreement --without RankByAge.",
    "AgreementOnSuccessors": (
        "If a process keeps its name when it restarts, import its log with a rule for its starts, or give it a new "
        "name at each. "
        "Or add --profile same-view, which also allows a split brain."
    ),
}
STATUS_STYLES = {Status.HELD: "green", Status.VIOLATED: "bold red", Status.FOLLOWS: "red", Status.NOT_CHECKED: "dim"}


# --------------------------------------------------------------------------------------------------- one file


def report_one(each: FileResult, columns: int, covered: Sequence[Text] = ()) -> Iterator[RenderableType]:
    """Yield the summary for a single file. `covered` says what TLC has checked."""
    head: list[RenderableType] = [Text.assemble(f"{each.file}: ", (each.headline, STYLES[each.exit]))]
    head += [*_rejected_step(each), *_notes(each), *covered]
    yield from head
    if each.check_result is None:
        return
    all_explained = True
    if not each.check_result.accepted:
        reserved = (*head, Text(), Text(), *_next_commands(each, columns, all_explained=False))
        explanations, all_explained = _explain(each, columns, ROWS_MAX - _height(reserved, columns))
        yield from (Text(), *explanations)
    elif each.check_result.conflicts:
        yield from (Text(), *render_conflicts(each.check_result, each.names))
    elif not each.check_result.counts.events and not (
        each.own_steps or each.error or (each.spec and each.spec.protocol)
    ):
        kinds = ", ".join(sorted(KINDS))
        yield Text(f"There are no events of the kinds that the guarantees are about: {kinds}.", style="dim")
    if commands := _next_commands(each, columns, all_explained=all_explained):
        yield from (Text(), *commands)


def _notes(each: FileResult) -> Iterator[Text]:
    """Yield the counts of violations, and what was skipped."""
    result = each.check_result
    if result is None:
        return
    times = Counter[str]()
    for finding in result.findings:
        times[finding.guarantee] += finding.times if finding.status is Status.VIOLATED else 0
    if max(times.values(), default=0) > 1:
        yield Text(f"Violations: {', '.join(f'{count:,} of {name}' for name, count in (+times).most_common())}.")
    if result.notes and not each.is_supplement:
        yield Text(" ".join(result.notes), style="yellow")
    if result.profile == PRIMARY and (times["PrimaryComponentMembership"] or times["AgreementOnSuccessors"]):
        yield Text("If the system is partitionable, say so with --profile.", style="dim")
    yield from (Text(hint, style="dim") for hint in _hints_on_logging(each, times))
    if each.first_lines and (result.violations or result.conflicts):
        starts = ", ".join(f"{name} at {line}" for name, line in _logs_involved(each, result))
        yield Text(f"Lines are counted through all files: {starts}.")
    if (lost := result.unused.get(CUT_OFF)) and lost not in each.verdict:
        yield Text(f"Not all input was used: {lost}.", style="yellow")
    unknown = dict(result.unknown)
    if unknown.pop(SKIPPED_LINES, 0):
        yield Text("The import has skipped lines of the logs: repeat it, and follow its advice.", style="yellow")
    if unknown:
        names = ", ".join(f"{name} ({count})" for name, count in sorted(unknown.items()))
        advice = f" If one of yours means {each.missing_event}, rename it." if each.missing_event else ""
        if each.own_steps:
            advice = f' If one is a step for {each.own_steps.module}, write "action" in place of "event".'
        yield Text(
            f"Skipped events of unknown kinds: {names}. The known kinds are {', '.join(sorted(KINDS))}.{advice}",
            style="yellow",
        )
    if each.has_only_own_guarantees and each.spec is not None:
        yield Text("TLC does not check custom guarantees.", style="dim")
    if each.error:
        yield Text(each.error, style="yellow")


def _hints_on_logging(each: FileResult, times: Counter[str]) -> list[str]:
    """Return the remedies for violations that may be due only to the way in which another system logs."""
    hints = [hint for guarantee, hint in LOGGING_HINTS.items() if times[guarantee]]
    return hints if hints and not (each.loaded().header.source or "").startswith("vsync") else []


def _logs_involved(each: FileResult, result: CheckResult) -> list[tuple[str, int]]:
    """Return the logs that have lines of the first violations, with the line at which each begins."""
    logs = list(each.first_lines.items())
    lines = [line for violation in (result.violations or result.conflicts)[:VIOLATIONS_MAX] for line in violation.lines]
    indexes = {bisect_right(logs, line, key=lambda log: log[1]) - 1 for line in lines}
    return [logs[index] for index in sorted(indexes)]


def _rejected_step(each: FileResult) -> list[Text]:
    """Return the report of the step that TLC has rejected, if any, without a headline that the verdict already has."""
    headline, *report = each.rejection or [""]
    return [*([] if headline in each.verdict else [Text(f"Also, {headline}.")]), *map(Text, report)]


def _explain(each: FileResult, columns: int, height: int) -> tuple[list[RenderableType], bool]:
    """Return as many explanations as fit `height` rows, and whether all violations are fully explained."""
    from vsync.check.explanations.explain import explanation
    from vsync.cli.traces.explain import render_explanation

    assert each.check_result is not None, "an unreadable file has no violations"
    violations = sorted(each.check_result.violations, key=lambda violation: len(violation.lines))
    if len((loaded := each.loaded()).events) > EXPLAINED_EVENTS_MAX:
        forms = _short_forms(violations[0], each.names)
        return [_first_that_fits(columns, height, *forms), *_also(violations[1:])], False
    record = loaded.record()
    found = [
        (explanation(record, one, events_max=EXPLAINED_EVENTS_MAX // 2), one) for one in violations[:VIOLATIONS_MAX]
    ]
    found.sort(key=lambda pair: len(pair[0].events))
    shown: list[RenderableType] = []
    for unnamed, violation in found:
        one = named(unnamed, each.names)
        left = height - _height((*shown, *_also(violations)), columns)
        full, short = render_explanation(one), Text.assemble((f"{one.guarantee}: ", "bold red"), one.short)
        form = _first_that_fits(columns, left, full, short, *_short_forms(violation, each.names))
        if shown and form is not full:
            break
        shown.append(form)
        violations.remove(violation)
        if form is not full:
            return [*shown, *_also(violations)], False
    return [*shown, *_also(violations)], not violations


def _height(renderables: Iterable[RenderableType], columns: int) -> int:
    return sum(rows(each, columns) for each in renderables)


def _first_that_fits(columns: int, height: int, *forms: RenderableType) -> RenderableType:
    """Return the first form that fits, or else the last."""
    return next((form for form in forms if rows(form, columns) <= height), forms[-1])


def _short_forms(violation: Violation, names: Names) -> tuple[Text, Text]:
    """Return two short texts about a violation; the second is short however long the names in the trace are."""
    name = (f"{violation.guarantee}: ", "bold red")
    sentence = names.substituted(violation.sentence)
    return Text.assemble(name, f"{sentence}."), Text.assemble(name, f"see {_at_lines(violation.lines)}.")


def _also(violations: Sequence[Violation]) -> list[Text]:
    """Return a line about the violations that are not explained, if there are any."""
    if not violations:
        return []
    names = [f"{violation.guarantee} (line {violation.line})" for violation in violations[:VIOLATIONS_MAX]]
    more = f" and {len(violations) - len(names)} more" if len(violations) > len(names) else ""
    return [Text(f"Also violated: {', '.join(names)}{more}.", style="bold red")]


def _next_commands(each: FileResult, columns: int, *, all_explained: bool) -> list[Text]:
    """Return commands to run next; none if other commands cannot read the file."""
    if each.check_result is None or not each.is_file:
        return []
    commands = {}
    if not all_explained:
        commands[command("vsync", "explain", each.file, *each.verdict_flags)] = "says why, event by event"
    if each.check_result.counts.events:
        commands[command("vsync", "show", each.file, *each.flags)] = "draws it"
        if each.check_result.accepted:
            commands[command("vsync", "check", "--all", each.file, *each.verdict_flags)] = (
                "lists every guarantee with its verdict"
            )
    if each.check_result.accepted and _has_unchecked_steps(each):
        commands[command("vsync", "check", "--spec", each.file, *each.verdict_flags)] = (
            "also checks the protocol events"
        )
    return [suggested(commands, columns)] if commands else []


def _has_unchecked_steps(each: FileResult) -> bool:
    """Return whether the first lines of a trace have protocol events, and TLC has not run to check them."""
    if each.spec or each.own_steps:
        return False
    with opened(each.path, may_be_cut=True) as file:
        return any(b'"action":' in line.replace(b" ", b"") for line in islice(file, SNIFFED_LINES))


# ------------------------------------------------------------------------------------------------ several files


def report_many(
    results: Sequence[FileResult], columns: int, covered: Sequence[Text] = (), *, complete: bool
) -> Iterator[Text]:
    """Yield the summary for several files: a line for each failing one, or unless `complete` for as many as fit."""
    noun = "file" if all(each.is_file for each in results) else "trace"
    yield (totals := totals_of([each.exit for each in results], noun))
    failing = [each for each in results if each.exit]
    lines = [Text.assemble(f"  {each.file}: ", (each.verdict, STYLES[each.exit])) for each in failing]
    tail = [*_notes_on_many(results), *covered, *_explain_first(failing, columns)]
    left = ROWS_MAX - _height((totals, *tail), columns) - 1
    for index, line in enumerate(lines):
        if not complete and (left := left - rows(line, columns)) < 0:
            yield Text(f"  and {len(lines) - index} more, which --all lists, too", style="bold red")
            break
        yield line
    yield from tail
    if complete and len(lines) > ROWS_MAX:
        yield totals


def totals_of(results: Sequence[Exit], noun: str) -> Text:
    """Return how many files hold, and how many do not."""
    exits = Counter(results)
    verbs = {
        Exit.HOLDS: ("holds", "hold"),
        Exit.VIOLATED: ("does not hold", "do not hold"),
        Exit.NOT_CHECKED: ("was not checked", "were not checked"),
    }
    counts = ", ".join(f"{number} {verbs[exit][number != 1]}" for exit, number in sorted(exits.items()))
    return Text(f"{counted(len(results), noun)}: {counts}.", style=STYLES[Exit.worst(exits)])


def _notes_on_many(results: Sequence[FileResult]) -> Iterator[Text]:
    """Yield what was skipped, and why TLC did not run: one line for each reason."""
    notes: dict[str, list[str]] = defaultdict(list)
    for each in results:
        if each.check_result is None:
            continue
        if each.check_result.truncated:
            notes["has an incomplete last line, which was ignored"].append(each.file)
        elif each.check_result.ends_early:
            notes["may lack later events"] += [each.file] if each.is_file else each.check_result.ends_early
        if each.check_result.unknown:
            notes["has events of unknown kinds, which were skipped"].append(each.file)
        if not each.check_result.counts.events and _has_unchecked_steps(each):
            notes["has only protocol events, which --spec checks"].append(each.file)
    for note, files in notes.items():
        more = f", like {len(files) - 1} more," if files[1:] else ""
        yield Text(f"{files[0]}{more} {note}.", style="yellow")
    sentences: dict[str, list[str]] = defaultdict(list)
    for each in results:
        if each.ignored:
            sentences[each.ignored].append(each.file)
    about_gaps = {each.file: own for each in results if each.check_result and (own := gap_notes(each.check_result))}
    for file, of_file in islice(about_gaps.items(), GAP_NOTES_MAX):
        sentences[" ".join(of_file)].append(file)
    for note, files in sentences.items():
        more = f" and {len(files) - 1} more" if files[1:] else ""
        yield Text(f"{files[0]}{more}: {note}", style="yellow")
    if others := [*about_gaps][GAP_NOTES_MAX:]:
        yield Text(
            f"Gaps affect {counted(len(others), 'more trace')}, such as {others[0]}: check each alone.", "yellow"
        )
    errors = (each.error for each in results if each.error and each.check_result is not None)
    yield from (Text(error, style="yellow") for error in dict.fromkeys(errors))


def _explain_first(failing: Sequence[FileResult], columns: int) -> list[Text]:
    """Return the command that explains the first file with a violation, or why TLC rejects it."""
    for each in failing:
        if (result := each.check_result) and (result.violations or result.conflicts or result.failure) and each.is_file:
            explain = command("vsync", "explain", each.file, *each.verdict_flags)
            return [Text(), suggested({explain: "says why"}, columns)]
        if why := _rejected_step(each):
            return [Text(), Text(f"Why TLC rejects {each.file}:"), *why]
    return []


# ------------------------------------------------------------------------------------------------------ tables


def guarantees_table(result: CheckResult, names: Names) -> Table:
    """Return a table of the verdicts on all guarantees. Groups with the same verdict share a row."""
    several_groups = result.counts.groups > 1
    order = {name: index for index, name in enumerate(GUARANTEES)}
    merged: dict[tuple[int, Status, str], list[Finding]] = defaultdict(list)
    for finding in result.findings:
        merged[order[finding.guarantee], finding.status, names.substituted(_details(finding))].append(finding)
    groups_column = ["Groups"] if several_groups else []
    table = Table(
        Column("Guarantee", no_wrap=True), *groups_column, "Verdict", Column("Cases", justify="right"), "Details"
    )
    for (_, status, details), findings in sorted(merged.items(), key=lambda item: item[0][0]):
        name = findings[0].guarantee
        groups = "all" if GUARANTEES[name].across_groups else ", ".join(names.of(each.group) for each in findings)
        cases = sum(finding.cases for finding in findings)
        cells = (name, *([groups] if several_groups else []), status.label, str(cases or ""), details)
        table.add_row(*(Text(cell, style=STATUS_STYLES[status]) for cell in cells))
    return table


def views_table(views: Sequence[ViewSummary], names: Names, title: str | None) -> Table:
    """Return a table with a row for each view. Deliveries are listed in the order of the members."""
    table = Table("View", "Line", "Members", "Multicasts", "Deliveries", "Violations", title=title and Text(title))
    for each in views:
        deliveries = " ".join(str(each.deliveries.get(name, "-")) for name in each.members)
        violations = ", ".join(f"{count} of {name}" for name, count in each.violations.items())
        view = f"{names.of(each.group)} {each.view}".strip()
        cells = (view, each.line, " ".join(each.members), each.multicasts, deliveries)
        table.add_row(*(Text(str(cell)) for cell in (*cells, violations)), style="red" if violations else "")
    return table


def _details(finding: Finding) -> str:
    """Return the violation with its lines, the reason why the guarantee was not checked, or its rule."""
    if finding.status is Status.VIOLATED and finding.violation is not None:
        return f"{_at_lines(finding.violation.lines)}: {finding.violation.sentence}"
    if finding.reason:
        return finding.reason
    return " ".join((GUARANTEES[finding.guarantee].__doc__ or "").partition("\n\n")[0].split())


def _at_lines(numbers: Iterable[int]) -> str:
    lines = [str(number) for number in numbers]
    return f"line {lines[0]}" if len(lines) == 1 else f"lines {', '.join(lines[:-1])} and {lines[-1]}"
