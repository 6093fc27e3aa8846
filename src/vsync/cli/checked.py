"""The answer of `vsync check`: it fits a screen, and has tables only with `--all`.

First comes the verdict, then the explanation of `vsync explain`, then commands to type next. If there are several
violations, those with the fewest events are explained, as far as there is room. If there are several files, each
failing one has a line, as far as there is room.
"""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice
from pathlib import Path

import attrs
from rich.table import Column, Table
from rich.text import Text

from vsync.check.examination import Examination
from vsync.check.explain_words import listed
from vsync.check.profiles import PRIMARY, Terms
from vsync.check.properties import GUARANTEES, Violation
from vsync.check.results import CheckResult, Finding, Status, TlcCheckResult
from vsync.check.summary import ViewSummary
from vsync.cli.layout import ROWS_MAX, command, counted, rows, suggested
from vsync.cli.options import repeat_options
from vsync.cli.outcome import Exit
from vsync.engines.agreement import SpecCheckResult
from vsync.engines.parts import Parts
from vsync.traces.format import KINDS, Delivered, Installed, Multicasted
from vsync.traces.saved import opened

EXPLAINED_MAX = 100_000
"""If the judges have got more events than this, an explanation takes too long."""
VIOLATIONS_MAX = 3
"""The largest number of violations that are explained, and named in the verdict."""
BEGINNING = 1000
"""The number of lines that are searched for protocol events."""
STANDARD_INPUT = "standard input"
STYLES = {Exit.HOLDS: "green", Exit.VIOLATED: "bold red", Exit.NOT_CHECKED: "yellow"}
OF_STATUS = {Status.HELD: "green", Status.VIOLATED: "bold red", Status.FOLLOWS: "red", Status.NOT_JUDGED: "dim"}
UNTESTED, UNASKED, LACKING = "it was not put to the test", "it was not asked for", "no event of this kind is recorded: "
"""The beginnings of the judge's reasons why a guarantee is not judged."""


@attrs.frozen(kw_only=True)
class Checked:
    """The verdicts on one file; `error` is the reason if something could not be judged.

    TLC judges the `parts`, and `prefix` is the streaming judge's verdict on the same. If it judges only the first
    `lines` lines, these are in the file `part`.
    """

    file: str
    path: Path | str
    check_result: CheckResult | None = None
    spec: SpecCheckResult | None = None
    error: str = ""
    terms: Terms = attrs.field(factory=Terms)
    examination: Examination | None = None
    views: Sequence[ViewSummary] = ()
    parts: Parts | None = None
    prefix: CheckResult | TlcCheckResult | None = None
    lines: int | None = None
    part: Path | None = None
    first_lines: Mapping[str, int] = attrs.field(factory=dict)
    """For the logs of one run: where each begins, for the lines are counted through all of them."""
    cut: Sequence[str] = ()
    """Those logs that stop in the middle of a line."""

    def examined(self) -> Examination:
        """The examination of the file. That of one file among many is not kept, and is made again."""
        return self.examination or Examination(self.path, self.terms)

    @property
    def unmet(self) -> dict[str, str]:
        """The guarantees that are required and not judged, each with the reason."""
        own = [f for f in self.check_result.findings if f.guarantee in self.terms.promises] if self.check_result else []
        judged = {finding.guarantee for finding in own if finding.status is not Status.NOT_JUDGED}
        return {finding.guarantee: finding.reason for finding in own if finding.guarantee not in judged}

    @property
    def options(self) -> tuple[str, ...]:
        """The options with which another command judges the file alike."""
        assert self.check_result is not None, "what could not be read has no verdict"
        return repeat_options(
            self.terms, (each.guarantee for each in self.check_result.violations), self.check_result.profile
        )

    @property
    def disagreement(self) -> str:
        """The difference between the two judges; None if they agree, or if only one was asked."""
        check_result = self.prefix or self.check_result
        return self.spec.disagreement(check_result) if self.spec and check_result else ""

    @property
    def missing(self) -> str:
        """The event that those with unknown names may be: one without which little can be judged, and there is none."""
        if self.check_result is None or not self.check_result.unknown:
            return ""
        counts = self.check_result.counts
        kinds = {Installed.kind: counts.views, Multicasted.kind: counts.multicasts, Delivered.kind: counts.deliveries}
        if not counts.multicasts and not counts.deliveries:
            kinds = {Installed.kind: counts.views}  # a log of views alone is one, too
        return next((kind for kind, count in kinds.items() if not count), "")

    @property
    def stays(self) -> bool:
        """Whether other commands can read the file: not standard input, nor one of several traces in a file."""
        return self.file == str(self.path)

    @property
    def exit(self) -> Exit:
        """The exit code for this file alone."""
        if self.check_result is None or (self.error and self.check_result.accepted):
            return Exit.NOT_CHECKED
        if not self.check_result.accepted or (self.spec is not None and (self.spec.rejection or self.disagreement)):
            return Exit.VIOLATED
        if self.missing or self.unmet:
            return Exit.NOT_CHECKED
        return Exit.HOLDS if self.check_result.with_status(Status.HELD) or self._steps else Exit.NOT_CHECKED

    @property
    def _steps(self) -> int:
        return self.spec.protocol.steps if self.spec and self.spec.protocol else 0


# --------------------------------------------------------------------------------------------------- one file


def of_one(each: Checked, columns: int) -> Iterator[Text]:
    """Yields the answer for a single file."""
    yield from (head := [Text.assemble(f"{each.file}: ", (said(each), STYLES[each.exit])), *_notes(each)])
    if each.check_result is None:
        return
    if each.check_result.accepted:
        yield from _silent(each.check_result)
        explained = True
    else:
        after = _next(each, columns, explained=False)
        room = ROWS_MAX - sum(rows(text, columns) for text in (*head, Text(), Text(), *after))
        told, explained = _explained(each, columns, room)
        yield Text()
        yield from told
    if after := _next(each, columns, explained=explained):
        yield Text()
        yield from after


def said(each: Checked) -> str:
    """Returns the verdict on a file, in a line."""
    check_result = each.check_result
    if check_result is None:
        return f"not judged: {each.error.removeprefix(f'{each.file}: ')}"
    amount = f"{counted(check_result.counts.events, 'event')}, {counted(check_result.counts.processes, 'process')}"
    return f"{verdict(each)} ({amount})"


def verdict(each: Checked) -> str:
    """Returns the verdict on a file that could be read."""
    check_result = each.check_result
    assert check_result is not None, "what could not be read has no verdict"
    and_tlc = "; not judged by TLC" if each.error else f"; {each.disagreement}" if each.disagreement else ""
    if not check_result.accepted:
        return f"violated: {_broken(check_result)}{and_tlc}"
    if each.exit is Exit.VIOLATED and each.spec is not None:
        return f"violated: {each.spec.rejection or each.disagreement}"
    if each.unmet:
        return f"not judged: {'; '.join(f'{name} is required, but {why}' for name, why in each.unmet.items())}"
    if each.missing:
        return f"not judged: no event is called {each.missing}{and_tlc}"
    held, silent = len(check_result.with_status(Status.HELD)), sum(map(len, _reasons(check_result).values()))
    if not held and each.exit is Exit.NOT_CHECKED:
        return f"not judged: it puts no guarantee to the test{and_tlc}"
    return f"holds: {counted(held, 'guarantee')} held{f', {silent} not judged' if silent else ''}{and_tlc}"


def _broken(check_result: CheckResult) -> str:
    names = list(dict.fromkeys(violation.guarantee for violation in check_result.violations))
    more = len(names) - VIOLATIONS_MAX
    return ", ".join(names[:VIOLATIONS_MAX]) + (f" and {more} more" if more > 0 else "")


def _notes(each: Checked) -> Iterator[Text]:
    """Yields what was ignored or not judged, and the verdict of TLC."""
    check_result = each.check_result
    if check_result is None:
        return
    times = Counter[str]()
    for finding in check_result.findings:
        times[finding.guarantee] += finding.times * (finding.status is Status.VIOLATED)
    if max(times.values(), default=0) > 1:
        yield Text(f"Violations: {', '.join(f'{count:,} of {name}' for name, count in (+times).most_common())}.")
    if check_result.notes:
        yield Text(" ".join(check_result.notes), style="yellow")
    if check_result.profile == PRIMARY and (times["PrimaryComponentMembership"] or times["AgreementOnSuccessors"]):
        yield Text("If the system may part, say so with --profile.", style="dim")
    if each.first_lines and check_result.violations:
        begin = ", ".join(f"{name} at {line}" for name, line in _concerned(each, check_result))
        yield Text(f"Lines are counted through all files: {begin}.")
    if each.cut:
        yield Text(f"{listed(each.cut)}: the last line stops in its middle: judged up to there.", style="yellow")
    elif check_result.truncated:
        yield Text("The last line stops in its middle: judged up to there.", style="yellow")
    if check_result.unknown:
        names = ", ".join(f"{name} ({count})" for name, count in sorted(check_result.unknown.items()))
        yield Text(
            f"Events that vsync does not know were passed over: {names}. It knows {', '.join(sorted(KINDS))}."
            + (f" If one of yours is {each.missing}, rename it." if each.missing else ""),
            style="yellow",
        )
    judged = [finding for finding in check_result.findings if finding.status is not Status.NOT_JUDGED]
    if judged and all(GUARANTEES[finding.guarantee].own for finding in judged) and each.spec is not None:
        yield Text("TLC does not judge a guarantee of your own.", style="dim")
    elif each.spec is not None and not each.disagreement and not each.error:
        yield _said_by_tlc(each, each.spec)
    if each.error:
        yield Text(each.error, style="yellow")


def _concerned(each: Checked, check_result: CheckResult) -> list[tuple[str, int]]:
    """Returns the logs that have lines of the first violations, with the line at which each begins."""
    logs = list(each.first_lines.items())
    lines = [line for violation in check_result.violations[:VIOLATIONS_MAX] for line in violation.lines]
    places = {bisect_right(logs, line, key=lambda log: log[1]) - 1 for line in lines}
    return [logs[place] for place in sorted(places)]


def _said_by_tlc(each: Checked, spec: SpecCheckResult) -> Text:
    """Returns a line with TLC's verdict, if it agrees."""
    steps = spec.protocol
    told = f"; it accepts {counted(steps.steps, 'protocol event')}" if steps and steps.steps and steps.accepted else ""
    if steps and steps.unjudged:
        told += f"; {steps.unjudged} are of modules that it does not judge"
    if spec.rejection:
        told = f"; {spec.rejection}"
    where = f", judging the first {each.lines} lines" if each.lines else ""
    if each.parts and not each.parts.is_whole:
        where = f", judging {each.parts.events:,} events in {counted(len(each.parts.sequences), 'part')}"
    return Text(f"TLC says the same of the guarantees{where}{told}.", style="green" if spec.accepted else "red")


def _reasons(check_result: CheckResult) -> dict[str, list[str]]:
    """Returns the guarantees that are judged in no group, by reason, without those that were not asked for."""
    judged = {finding.guarantee for finding in check_result.findings if finding.status is not Status.NOT_JUDGED}
    reasons: dict[str, list[str]] = defaultdict(list)
    for name in check_result.with_status(Status.NOT_JUDGED):
        if name not in judged:
            found = sorted(finding.reason for finding in check_result.findings if finding.guarantee == name)
            tested = any(reason.startswith(UNTESTED) for reason in found)
            reasons[UNTESTED if tested else found[0]].append(name)
    reasons.pop(UNASKED, None)
    return reasons


def _silent(check_result: CheckResult) -> Iterator[Text]:
    """Yields a few lines about the guarantees that are not judged, with the reasons."""
    if not check_result.counts.events:
        yield Text(
            f"There are no events of the kinds that guarantees speak of: {', '.join(sorted(KINDS))}.", style="dim"
        )
        return
    reasons = _reasons(check_result)
    missing = {kind: None for reason in reasons if reason.startswith(LACKING) for kind in _kinds(reason)}
    if missing:
        names = [name for reason in list(reasons) if reason.startswith(LACKING) for name in reasons.pop(reason)]
        yield Text(f"Not judged: {', '.join(names)} (no events of the kind {' or '.join(missing)}).", style="dim")
    for reason, names in reasons.items():
        told = "nothing puts them to the test" if reason == UNTESTED else reason
        yield Text(f"Not judged: {', '.join(names)} ({told}).", style="dim")


def _kinds(reason: str) -> list[str]:
    """Returns the kinds of events that are missing."""
    return reason.removeprefix(LACKING).split(", ")


def _explained(each: Checked, columns: int, room: int) -> tuple[list[Text], bool]:
    """Returns explanations of violations, as far as there is room, and whether these are all."""
    assert each.check_result is not None, "only what was judged can be explained"
    violations = sorted(each.check_result.violations, key=lambda violation: len(violation.lines))
    if len((examined := each.examined()).events) > EXPLAINED_MAX:
        return [_fitting(columns, room, *_shorter(violations[0])), *_others(violations[1:])], False

    from vsync.check.explain import explanation
    from vsync.cli.explain import told

    record = examined.record()
    found = [(explanation(record, one, events_max=EXPLAINED_MAX // 2), one) for one in violations[:VIOLATIONS_MAX]]
    found.sort(key=lambda pair: len(pair[0].events))
    texts: list[Text] = []
    for one, violation in found:
        left = room - sum(rows(text, columns) for text in (*texts, *_others(violations)))
        whole, short = told(one), Text.assemble((f"{one.guarantee}: ", "bold red"), one.short)
        text = _fitting(columns, left, whole, short, *_shorter(violation))
        if texts and text is not whole:
            break
        texts.append(text)
        violations.remove(violation)
        if text is not whole:
            return [*texts, *_others(violations)], False
    return [*texts, *_others(violations)], not violations


def _fitting(columns: int, room: int, *texts: Text) -> Text:
    """Returns the first of the texts for which there is room, or the last."""
    return next((text for text in texts if rows(text, columns) <= room), texts[-1])


def _shorter(violation: Violation) -> tuple[Text, Text]:
    """Returns two short texts about a violation; the second is short however long the names in the trace are."""
    name = (f"{violation.guarantee}: ", "bold red")
    return Text.assemble(name, f"{violation.sentence}."), Text.assemble(name, f"see {at_lines(violation.lines)}.")


def _others(violations: Sequence[Violation]) -> list[Text]:
    """Returns a line about the violations that are not explained, if there are any."""
    if not violations:
        return []
    names = [f"{violation.guarantee} (line {violation.line})" for violation in violations[:VIOLATIONS_MAX]]
    more = f" and {len(violations) - len(names)} more" if len(violations) > len(names) else ""
    return [Text(f"Also violated: {', '.join(names)}{more}.", style="bold red")]


def _next(each: Checked, columns: int, *, explained: bool) -> list[Text]:
    """Returns commands to type next; none if other commands cannot read the file."""
    if each.check_result is None or not each.stays:
        return []
    own = each.options
    commands = {} if explained else {command("vsync", "explain", each.file, *own): "says why, event by event"}
    if each.check_result.counts.events:
        commands[command("vsync", "show", each.file, *own)] = "draws it"
        if each.check_result.accepted:
            commands[command("vsync", "check", "--all", each.file, *own)] = "lists all guarantees"
    if each.check_result.accepted and each.spec is None and _has_protocol_events(each.path):
        commands[command("vsync", "check", "--spec", each.file)] = "judges protocol events, too"
    return [suggested(commands, columns)] if commands else []


def _has_protocol_events(path: Path | str) -> bool:
    """Says whether the first lines of a trace have protocol events, which only TLC judges."""
    with opened(path) as file:
        return any(b'"action":' in line.replace(b" ", b"") for line in islice(file, BEGINNING))


# ------------------------------------------------------------------------------------------------ several files


def of_many(checked: Sequence[Checked], columns: int, *, whole: bool) -> Iterator[Text]:
    """Yields the answer for several files: a line for each failing one, or for as many as fit unless `whole`."""
    summary = _summary(checked)
    yield summary
    failing = [each for each in checked if each.exit]
    lines = [Text.assemble(f"  {each.file}: ", (_brief(each), STYLES[each.exit])) for each in failing]
    after = [*_notes_on_many(checked), *_next_of_many(failing, columns)]
    room = ROWS_MAX - sum(rows(text, columns) for text in (summary, *after)) - 1
    shown = len(lines)
    while not whole and shown and sum(rows(line, columns) for line in lines[:shown]) > room:
        shown -= 1
    yield from lines[:shown]
    if shown < len(lines):
        yield Text(f"  and {len(lines) - shown} more, which --all lists, too", style="bold red")
    yield from after
    if shown > ROWS_MAX:
        yield summary


def _summary(checked: Sequence[Checked]) -> Text:
    """Returns how many files hold, and how many do not."""
    ends = [each.exit for each in checked]
    verbs = {
        Exit.HOLDS: ("holds", "hold"),
        Exit.VIOLATED: ("does not hold", "do not hold"),
        Exit.NOT_CHECKED: ("is not judged", "are not judged"),
    }
    numbers = {exit: ends.count(exit) for exit in verbs if exit in ends}
    what = "file" if all(each.stays for each in checked) else "trace"
    counts = ", ".join(f"{number} {verbs[exit][number != 1]}" for exit, number in numbers.items())
    return Text(f"{counted(len(checked), what)}: {counts}.", style=STYLES[Exit.worst(ends)])


def _brief(each: Checked) -> str:
    if each.check_result is None:
        return said(each)
    rejected = each.check_result.accepted and each.spec is not None and each.spec.rejection
    return verdict(each).rpartition(": ")[0] if rejected else verdict(each)


def _notes_on_many(checked: Sequence[Checked]) -> Iterator[Text]:
    """Yields what was ignored, and why TLC has not judged: a line for each reason."""
    notes: dict[str, list[str]] = defaultdict(list)
    for each in checked:
        if each.check_result is None:
            continue
        if each.check_result.truncated:
            notes["stops in the middle of its last line: judged up to there"].append(each.file)
        if each.check_result.unknown:
            notes["has events that vsync does not know, which were passed over"].append(each.file)
        if not each.check_result.counts.events and each.spec is None and _has_protocol_events(each.path):
            notes["has only protocol events, which --spec judges"].append(each.file)
    for note, files in notes.items():
        more = f", like {len(files) - 1} more," if files[1:] else ""
        yield Text(f"{files[0]}{more} {note}.", style="yellow")
    errors = (each.error for each in checked if each.error and each.check_result is not None)
    yield from (Text(error, style="yellow") for error in dict.fromkeys(errors))


def _next_of_many(failing: Sequence[Checked], columns: int) -> list[Text]:
    """Returns commands to type next, for the first file that breaks a guarantee."""
    for each in failing:
        if each.check_result is not None and not each.check_result.accepted and each.stays:
            words = command("vsync", "explain", each.file, *each.options)
            return [Text(), suggested({words: "says why"}, columns)]
    return []


# ------------------------------------------------------------------------------------------------------ tables


def table(check_result: CheckResult) -> Table:
    """Returns a table of the verdicts on all guarantees. Groups with the same verdict share a row."""
    several = check_result.counts.groups > 1
    places = {name: place for place, name in enumerate(GUARANTEES)}
    alike: dict[tuple[int, Status, str], list[Finding]] = defaultdict(list)
    for finding in check_result.findings:
        alike[places[finding.guarantee], finding.status, _sentence(finding)].append(finding)
    result = Table(Column("Guarantee", no_wrap=True), *(["Groups"] if several else []), "Verdict")
    result.add_column("Tests", justify="right")
    result.add_column("What")
    for (_, status, sentence), findings in sorted(alike.items(), key=lambda item: item[0][0]):
        name = findings[0].guarantee
        groups = "all" if GUARANTEES[name].across_groups else ", ".join(finding.group for finding in findings)
        tests = sum(finding.cases for finding in findings)
        cells = (name, *([groups] if several else []), status.value, str(tests or ""), sentence)
        result.add_row(*(Text(cell, style=OF_STATUS[status]) for cell in cells))
    return result


def views_table(views: Sequence[ViewSummary], title: str | None) -> Table:
    """Returns a table with a row for each view. Deliveries stand in the order of the members."""
    result = Table("View", "Line", "Members", "Multicasts", "Deliveries", "Violations", title=title and Text(title))
    for each in views:
        deliveries = " ".join(str(each.deliveries.get(name, "-")) for name in each.members)
        broken = ", ".join(f"{count} of {name}" for name, count in each.violations.items())
        cells = (f"{each.group} {each.view}".strip(), each.line, " ".join(each.members), each.multicasts, deliveries)
        result.add_row(*(Text(str(cell)) for cell in (*cells, broken)), style="red" if broken else "")
    return result


def _sentence(finding: Finding) -> str:
    """Returns the violation with its lines, the reason why the guarantee is not judged, or its rule."""
    if finding.status is Status.VIOLATED and finding.violation is not None:
        return f"{at_lines(finding.violation.lines)}: {finding.violation.sentence}"
    if finding.reason:
        return finding.reason
    return " ".join((GUARANTEES[finding.guarantee].__doc__ or "").partition("\n\n")[0].split())


def at_lines(numbers: Iterable[int]) -> str:
    """Returns lines of a file in words."""
    named = [str(number) for number in numbers]
    return f"line {named[0]}" if len(named) == 1 else f"lines {', '.join(named[:-1])} and {named[-1]}"
