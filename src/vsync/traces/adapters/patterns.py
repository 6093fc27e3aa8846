"""Maps the lines of any system's logs to events by the rules of a pattern file.

A wrong rule would make a correct system look faulty. So the import fails on any of these sure signs of a wrong rule:

- A process logs a view that does not list it, and the process's name was only inferred from its file or stream.
- No delivered message has the name of a multicast message.
- No sender of a delivered message has the name of a process.
"""

from __future__ import annotations

import contextlib
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Any, Final

from vsync.errors import InputError
from vsync.jobs.time_limit import TimedOut, time_limit
from vsync.traces.adapters.envelopes import LogLine, log_lines
from vsync.traces.adapters.group_name import in_one_group
from vsync.traces.adapters.line_order import LineOrder
from vsync.traces.adapters.lines import Fields, Skipped
from vsync.traces.adapters.members import names_in
from vsync.traces.adapters.pattern_file import PLACEHOLDER, Patterns, Rule
from vsync.traces.adapters.processes import Processes, gap_of, logged_name, with_gaps_placed
from vsync.traces.adapters.restarts import with_restarts
from vsync.traces.adapters.rotation import LogFile, series_of, unrotated
from vsync.traces.adapters.view_lines import ViewLines

BATCH_LINES: Final = 100
BATCH_SECONDS_MAX = 2.0
"""The processor time that the patterns may take for `BATCH_LINES` lines."""
BATCH_CHARACTERS_MAX: Final = 1 << 20
SAMPLED_NAMES: Final = 100_000
_LISTS: Final = ("members", "came_with", "to")


class PatternImport:
    """Reads logs by the rules of a pattern file.

    Attributes:
        matches: How many lines each rule has matched.
        skipped: The non-blank lines that no rule has matched. They are not counted if the file has `must_match`.
    """

    def __init__(self, patterns: Patterns) -> None:
        self.patterns = patterns
        self.matches = Counter[Rule]()
        self.skipped = Skipped()
        self._processes = Processes()
        self._has_starts = any(rule.event == "start" for rule in patterns.rules)
        self._in_log: dict[str, bool] = {}
        """The processes of the current log, and whether each is still running."""
        self._names: dict[str, dict[str, None]] = {"multicast": {}, "deliver": {}}
        self._senders: dict[str, None] = {}
        self._known: set[str] = set()
        """The names that certainly denote processes: members of views, and those with events outside `_guessed`."""
        self._guessed: dict[str, str] = {}
        """For each process whose name a gap or a crash only took from its file or stream: the origin of that line."""
        self._extracted: dict[str, str] = {}
        """What `process_name` has found in the name of each stream or file."""
        self._order = LineOrder()
        self._views = ViewLines()
        self._members: set[str] = set()
        """The processes that have installed a view which lists them."""

    def events_of(self, logs: Sequence[str], *, plain: bool = False) -> Iterator[Fields]:
        """Returns the events in these logs. Raises InputError, with the file and line, for what cannot be read."""
        events = self._events_as_logged(logs, plain=plain)
        return with_restarts(events, self._processes) if self._has_starts else events

    def _events_as_logged(self, logs: Sequence[str], *, plain: bool) -> Iterator[Fields]:
        has_destinations = any("group" in rule.fields or "to" in rule.fields for rule in self.patterns.rules)
        for files in series_of(logs):
            events = with_gaps_placed(self._events_in(files, plain=plain))
            yield from events if has_destinations else in_one_group(events)
        self._order.refuse_reversed()
        self._refuse_unrelated_names()

    def _events_in(self, files: Sequence[LogFile], *, plain: bool) -> Iterator[Fields]:
        """Yields the events in the files of one log."""
        self._processes.next_log()
        self._in_log.clear()
        lines, log = log_lines(files, plain=plain, matters=self._matters), unrotated(files[-1].path)
        name = log if self.patterns.process_name else Path(log).stem
        gap: LogLine | None = None
        # Until a process's own event appears, this may be a supervisor's log. Such a log goes on after a crash, so its
        # gaps also affect crashed processes.
        is_of_supervisor = True
        while batch := [*_batch(lines)]:
            for line, found in zip(batch, self._search(batch), strict=True):
                known = len(self._in_log)
                if not (found or self.patterns.must_match) and line.text and not line.text.isspace():
                    self.skipped.add(line.origin)
                if line.text is None:
                    gap = line
                    self._processes.note_gap(line)
                    yield from (gap_of(each, line) for each, runs in self._in_log.items() if runs or is_of_supervisor)
                elif found and (event := self._event(line, *found, name)):
                    if gap and len(self._in_log) > known:  # a new process, whose first events may lie in the gap
                        yield gap_of(event["process"], gap)
                    if event["event"] not in ("crash", "mark"):  # a supervisor may log these
                        is_of_supervisor = False
                        self._order.add(event, log)
                    yield event
        if not self._in_log:
            raise InputError(f"{files[-1].path}: no line is an event by the rules of {self.patterns.path}")

    def _refuse_unrelated_names(self) -> None:
        sent, delivered = self._names["multicast"], self._names["deliver"]
        if sent and delivered and sent.keys().isdisjoint(delivered) and max(len(sent), len(delivered)) < SAMPLED_NAMES:
            raise InputError(
                f"{self.patterns.path}: no delivery has the name of a multicast (compare {next(iter(delivered))!r} "
                f'with {next(iter(sent))!r}): build both names alike, as in message = "{{sender}}:{{number}}"'
            )
        if sent and 0 < len(self._senders) < SAMPLED_NAMES and self._known.isdisjoint(self._senders):
            raise InputError(
                f"{self.patterns.path}: no sender has the name of a process (compare {next(iter(self._senders))!r:.60} "
                f"with {min(self._known)!r:.60}): capture the name as views list it"
            )

    def notes(self) -> Iterator[str]:
        """Yields warnings for the user after an import, such as that a rule matched no line, or that no messages were
        found.
        """
        if unused := [rule.name for rule in self.patterns.rules if not self.matches[rule]]:
            yield f"No line matches {', '.join(unused)}."
        if stray := next((process for process in self._guessed if process not in self._known), None):
            yield (
                f"{self._guessed[stray]}: this line is taken to be about {stray!r}, because that is the name of its "
                "file or stream, but no view lists that process. If the line is about another process, capture "
                "(?P<process>...) in its rule."
            )
        yield from self._views.notes(self.patterns.path)
        if self._members and not any(self._names.values()):
            yield "The logs have views, but no messages: a check cannot tell whether any were lost or reordered."

    def _matters(self, line: LogLine) -> bool:
        (found,) = self._search([line])
        return found is not None and found[0].event != "ignore"

    def _search(self, batch: Sequence[LogLine]) -> list[tuple[Rule, re.Match[str]] | None]:
        """Returns, for each line of `batch`, the first matching rule with its match, or None.

        Raises InputError if the patterns take too long, or if a line matches `must_match` but no rule.
        """
        found: list[tuple[Rule, re.Match[str]] | None] = []
        must_match, line, trying = self.patterns.must_match, batch[0], ""
        try:
            with time_limit(BATCH_SECONDS_MAX, of_processor=True):
                for line in batch:
                    found.append(None)
                    if not line.text or line.text.isspace():
                        continue
                    for rule in self.patterns.rules:
                        trying = rule.name
                        if match := rule.pattern.search(line.text):
                            if "message" in rule.fields:
                                _refuse_second_event(line, rule, match)
                            found[-1] = rule, match
                            break
                    else:
                        trying = "must_match"
                        if must_match and must_match.search(line.text):
                            raise InputError(
                                f"{line.origin}: no rule of {self.patterns.path} matches {line.text!r:.100}, although "
                                'must_match does: correct a rule, or add one with event = "ignore"'
                            )
        except TimedOut:
            raise InputError(
                f"{line.origin}: {trying} of {self.patterns.path} takes more than {BATCH_SECONDS_MAX:g} s: "
                "remove nested repetitions such as (a+)+, and any .* at the beginning of the pattern"
            ) from None
        return found

    def _event(self, line: LogLine, rule: Rule, match: re.Match[str], log_name: str) -> Fields | None:
        self.matches[rule] += 1
        if rule.event == "ignore":
            return None
        groups = {name: text for name, text in match.groupdict().items() if text}
        named = _filled(rule.fields.get("process", ""), groups)
        if rule.event == "start" and named:
            self._in_log |= {earlier: False for earlier in self._in_log if logged_name(earlier) == named}
            self._in_log[self._processes.start(named, line)] = True
            return None
        if named:
            process = self._processes.called(named, line, has_run=rule.event != "gap")
        else:
            process = self._inferred_process(line, rule, log_name)
        filled = {key: _filled(text, groups | {"process": logged_name(process)}) for key, text in rule.fields.items()}
        fields: dict[str, Any] = {key: self._value(key, text, line, rule) for key, text in filled.items() if text}
        event = {"time": line.time} if line.time else {}
        event = event | fields | {"event": rule.event, "process": process, "origin": line.origin}
        self._in_log[process] = rule.event != "crash"
        if rule.event in ("gap", "crash") and not named and not self._has_starts:
            self._guessed.setdefault(process, line.origin)
        else:
            self._known.update([logged_name(process)], event.get("members", ()))
        if "sender" in event and len(self._senders) < SAMPLED_NAMES:
            self._senders[event["sender"]] = None
        if rule.event == "install":
            self._make_view(event, line, rule, is_named=bool(named or self._has_starts))
        elif "message" in event and len(names := self._names.get(rule.event, {})) < SAMPLED_NAMES:
            names[event["message"]] = None
        if self.patterns.skip_repeated_views and self._views.repeats(event):
            return None
        self._views.add(event)
        if not named:
            self._processes.refuse_misattributed(event, line)
        return gap_of(process, line) if rule.event == "gap" else event

    def _inferred_process(self, line: LogLine, rule: Rule, log_name: str) -> str:
        if "process" in rule.fields:
            raise InputError(f"{line.origin}: {rule.name} captures no process in this line: correct its pattern")
        if not self._has_starts:
            return self._process_in(line.stream or log_name, line)
        if (process := self._processes.running.get(line.stream)) is None:
            raise InputError(
                f"{line.origin}: no process has started before this line: name the older files of the log, too, "
                "or capture (?P<process>...) in each rule"
            )
        return process

    def _process_in(self, name: str, line: LogLine) -> str:
        """Returns the name of the process whose stream or file is called `name`, by applying the setting
        `process_name`.
        """
        if (pattern := self.patterns.process_name) is None:
            return name
        if name not in self._extracted:
            match = None
            with contextlib.suppress(TimedOut), time_limit(BATCH_SECONDS_MAX, of_processor=True):
                match = pattern.search(name)
            if not match or not match[1]:
                raise InputError(
                    f"{line.origin}: process_name of {self.patterns.path} finds no name in {name!r:.100}: correct it"
                )
            self._extracted[name] = match[1]
        return self._extracted[name]

    def _value(self, key: str, text: str, line: LogLine, rule: Rule) -> Any:
        if key in _LISTS:
            if (names := names_in(text)) is None:
                raise InputError(
                    f"{line.origin}: {rule.name}: {text!r:.60} is not a list of names: change the pattern so that "
                    "it captures only the list"
                )
            return names
        if key != "view":
            return text
        if re.fullmatch(r"0x[0-9a-fA-F]{1,24}", text):
            text = str(int(text, 16))
        if not re.fullmatch(r"-?[0-9]{1,30}", text):
            raise InputError(
                f"{line.origin}: {rule.name}: the view {text!r:.60} is not a number: capture only its digits. "
                'If they are hexadecimal, add view = "0x{view}" to the rule. If there are none, capture no view'
            )
        if int(text) < self.patterns.first_view:
            raise InputError(
                f"{line.origin}: view {text} is below first_view: set first_view = {text} in {self.patterns.path}"
            )
        return int(text) + 1 - self.patterns.first_view

    def _make_view(self, event: Fields, line: LogLine, rule: Rule, *, is_named: bool) -> None:
        members = event.pop("members", [])
        event["view"] = {"members": members} | ({"id": event["view"]} if "view" in event else {})
        process = logged_name(event["process"])
        if process in members:
            self._members.add(process)
        elif members and not is_named:
            raise InputError(f"{line.origin}: {self._why_no_member(process, members, line, rule)}")

    def _why_no_member(self, process: str, members: list[str], line: LogLine, rule: Rule) -> str:
        listed = f"{', '.join(members):.100}"
        if process in self._members:
            return (
                f"{process!r} logs a view without itself ({listed}). If it has left the group, end its log before this "
                'line, or match the line by an earlier rule with event = "leave". If the log is that of several '
                "processes, capture (?P<process>...) in each rule"
            )
        plain = ", and pass --plain" if line.stream else ""
        return (
            f"the process is taken to be {process!r}, because that is the name of its file or stream, but the view has "
            f"{listed}: name each file after its member, as in {members[0]:.60}.log{plain}. Or set process_name, "
            f'capture (?P<process>...) in {rule.name} and the others, or add a rule with event = "start"'
        )


def _refuse_second_event(line: LogLine, rule: Rule, match: re.Match[str]) -> None:
    if (second := rule.pattern.search(match.string, match.end())) and second[0]:
        raise InputError(
            f"{line.origin}: {rule.name} is found twice in this line: split the line if it has two events, "
            "or else end the pattern with .*"
        )


def _batch(lines: Iterator[LogLine]) -> Iterator[LogLine]:
    characters = 0
    for line in islice(lines, BATCH_LINES):
        yield line
        if (characters := characters + len(line.text or "")) > BATCH_CHARACTERS_MAX:
            return


def _filled(text: str, groups: dict[str, str]) -> str:
    """Fills the placeholders in a field's template from the captured `groups`.

    Returns "" if a needed group is missing.
    """
    try:
        return PLACEHOLDER.sub(lambda name: groups[name[1]], text).strip()
    except KeyError:
        return ""
