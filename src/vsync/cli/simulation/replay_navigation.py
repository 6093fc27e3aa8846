"""Moves through the steps of a replay: finds where to stop, and lets a reader at a terminal go back and forth."""

from __future__ import annotations

import re
import sys
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import attrs
from rich.text import Text

from vsync.check.narration.steps import Told, ToldStep, seconds_text
from vsync.cli.simulation.replay_steps import Variables, text_of
from vsync.cli.terminal import Terminal
from vsync.types import Address

PROMPT: Final = "Enter: next step, n/p: next/previous event, ?: help, q: the result > "
HELP: Final = """\
  Enter     the next step
  25        the next 25 steps
  n, p      the next or the previous event that a process sees
  n WORDS   the next event of the process WORDS, or with these words: n n2, n installs view 4, n sold
  n crash   the next crash
  n 1.5s    the first step at this time or later
  p WORDS   the same, backwards
  a         all remaining steps
  q         skip to the result"""
HISTORY_STEPS_MAX: Final = 100_000
"""How far back a reader can go. A recording may have more steps than fit into memory."""

_TIME: Final = re.compile(r"(\d+(?:\.\d*)?|\.\d+) ?(m?s)")
_IDENTIFIER: Final = re.compile(r"g\d+\.\d+\.\d+|\d+\.\d+\.\d+:\d")
"""The address of a group, or the identifier of a message."""
_MARGINS: Final = re.compile(r"^step \d+: |^(\d+ +)?\d+\.\d+ s  |   \((no reply|.* in step \d+)\)$")
"""What a report prints around the words of an event: its number, its time and its reply."""


class Target:
    """Where a user wants to stop: at a time such as ``1.5s``, at a ``crash``, or at an event with some words."""

    def __init__(self, words: str) -> None:
        self.words = words = _MARGINS.sub("", words.strip())
        time = _TIME.fullmatch(words)
        self.at_ms = round(float(time[1]) * (1 if time[2] == "ms" else 1000)) if time else None
        self.is_in_hidden_event = False  # whether an internal event has matched, and was passed
        self._latest_ms: int | None = None  # the time of the latest step so far
        # Whole words only: "view 4" is not in "view 42", nor "2.1" in "2.1.1", nor "job" in "job-7". A dot before a
        # letter does end a word, so that "stock" and "put" are both in "stock.put(...)".
        literal = ", ?".join(re.escape(part.strip()) for part in words.split(","))  # a space after a comma is optional
        literal = re.sub("['\"]", "['\"]", literal)  # and either kind of quote will do
        literal = re.sub(r"(\w+)=", r'(?:\1=|"\1": )', literal)  # lot=3, as Python shows a field, is "lot": 3
        literal = literal.replace(re.escape("..."), ".*")  # what a report has cut off
        before = r"(?<![\w-])(?<!\d[.:+])" if re.match(r"\w", words) else ""
        after = r"(?![\w-]|[.:+]\d)" if re.search(r"\w$", words) else ""
        self._pattern = re.compile(before + literal + after)
        self._names_one_thing = bool(_IDENTIFIER.search(words))

    def is_in(self, text: str) -> bool:
        """Return whether a text has the words."""
        return self._pattern.search(text) is not None

    def reached_by(self, step: ToldStep) -> ToldStep | None:
        """Return the step as it should be shown, if it is a place to stop."""
        if self.at_ms is not None:
            if step.at_ms is None or step.is_hidden:
                return None
            self._latest_ms = max(step.at_ms, self._latest_ms or 0)
            return step if step.at_ms >= self.at_ms else None
        found = [event for event in step.events if self.matches(event)]
        if found and not step.is_hidden and not all(event.is_hidden for event in found):
            return step
        if found and self._names_one_thing:  # whoever gives an address means that thing, internal or not
            return step.revealed()
        self.is_in_hidden_event |= bool(found)
        return None

    def why_not_found(self) -> str:
        """Return the error for a run that has ended, and has not reached the target."""
        if self._latest_ms is not None:
            return f"nothing happens at {self.words} or later: the run ends at {seconds_text(self._latest_ms)}"
        if self.at_ms is not None:
            return "this run has no times: give --until the words of an event"
        if self.is_in_hidden_event:
            return f"only an internal event contains {self.words!r}: add --internal"
        if self.words == "crash":
            return "nothing crashes in this run"
        return f"no event contains {self.words!r}: --step shows how events are written"

    def matches(self, event: Told) -> bool:
        """Return whether an event has the words, in any of its wordings."""
        if self.words == "crash" and event.is_crash:
            return True
        return any(map(self.is_in, (event.text, *event.wordings)))


def nothing_has(wanted: list[str]) -> str:
    """Return the note for words of `--only` that have selected nothing."""
    return f"No event has {' and '.join(map(repr, wanted))}. Leave out --only to see how events are written."


def narrowed(
    steps: Iterable[ToldStep], wanted: list[str] | None, terminal: Terminal | None = None
) -> Iterator[ToldStep]:
    """Yield the steps, and hide each event that does not contain all the words in `wanted`.

    A step is hidden if all its events are. If that leaves nothing to show, a note is printed on `terminal`.
    """
    is_empty = True
    targets = [Target(words) for words in wanted or ()]
    for step in steps:
        if targets:
            unwanted = [event for event in step.events if not all(target.matches(event) for target in targets)]
            sentences = [attrs.evolve(each, is_hidden=True) if each in unwanted else each for each in step.sentences]
            step = attrs.evolve(step, sentences=tuple(sentences))
            step = attrs.evolve(step, is_hidden=step.is_hidden or all(event.is_hidden for event in step.events))
        is_empty &= step.is_hidden
        yield step
    if terminal and wanted and is_empty:
        terminal.say(nothing_has(wanted))


def show_steps(steps: Iterable[ToldStep], terminal: Terminal, *, may_ask: bool) -> None:
    """Show steps, and run through all of them. On a terminal, the reader chooses which to see."""
    steps = iter(steps)
    if may_ask and _is_at_a_terminal():
        _Reader(steps, terminal).converse()
        deque(steps, maxlen=0)  # the result is that of the whole run
        return
    for step in steps:
        show_introduction(step, terminal)
        if not step.is_hidden:
            terminal.show(text_of(step))


def stop_as_json(step: ToldStep, file: str, line: int, held: Mapping[Address, Variables]) -> dict[str, object]:
    """Return the step at which ``--until`` has stopped, with its place in a file, and what its sites hold then."""
    fields = {"file": file, "line": line, "at_ms": step.at_ms, "words": step.words, "events": step.events_as_json()}
    return fields | {"variables": {str(site): variables for site, variables in held.items()}}


def show_introduction(step: ToldStep, terminal: Terminal) -> None:
    """Show the lines that explain a run, if this step has them."""
    if step.introduction:
        terminal.show(*(Text(line, style="dim") for line in step.introduction), Text())


class _Reader:
    """A reader's position among the steps. Going back needs no second replay, because the steps so far are kept."""

    def __init__(self, steps: Iterator[ToldStep], terminal: Terminal) -> None:
        self._steps = steps
        self._terminal = terminal
        self._behind: deque[ToldStep] = deque(maxlen=HISTORY_STEPS_MAX)  # it ends with the current step
        self._ahead: deque[ToldStep] = deque()  # steps that the reader has come back from
        self._processes: set[str] = set()

    def converse(self) -> None:
        """Follow the reader's commands, until they quit or step past the end."""
        is_reading = self._forward(1)
        while is_reading:
            command, _, words = self._ask().partition(" ")
            match command.lower():
                case "":
                    is_reading = self._forward(1)
                case count if count.isdecimal() and len(count) < 10:
                    is_reading = self._forward(int(count))
                case "a":
                    is_reading = self._forward(sys.maxsize)
                case "q":
                    is_reading = False
                case "n":
                    self._find_next(words.strip())
                case "p":
                    self._find_previous(words.strip())
                case _:
                    self._terminal.show(Text(HELP))

    def _ask(self) -> str:
        try:
            return input(PROMPT).strip()
        except EOFError:
            return "q"

    def _forward(self, count: int) -> bool:
        """Show the next steps. Return False if the run ends before that many."""
        for _ in range(count):
            if (step := self._next()) is None:
                return False
            self._behind.append(step)
            self._terminal.show(text_of(step))
        return True

    def _next(self) -> ToldStep | None:
        if self._ahead:
            return self._ahead.popleft()
        for step in self._steps:
            show_introduction(step, self._terminal)
            self._processes.update(event.process for event in step.events)
            if not step.is_hidden:
                return attrs.evolve(step, source=None)
        return None

    def _find_next(self, words: str) -> None:
        target, passed = Target(words), deque[ToldStep](maxlen=HISTORY_STEPS_MAX)
        while (step := self._next()) is not None:
            passed.append(step)
            if self._is_wanted(step, target):
                self._behind += passed
                self._terminal.show(text_of(step))
                return
        self._terminal.show(Text(f"No later step has {_wanted(target)}.", style="yellow"))
        if len(passed) < HISTORY_STEPS_MAX:
            self._ahead = passed  # the reader stays where they were
        else:
            self._behind = passed
            self._terminal.show(Text("That was too far to come back, so you are now at the end.", style="yellow"))

    def _find_previous(self, words: str) -> None:
        target = Target(words)
        earlier = list(self._behind)[:-1]
        places = [place for place, step in enumerate(earlier) if self._is_wanted(step, target)]
        if not places:
            self._terminal.show(Text(f"No earlier step has {_wanted(target)}.", style="yellow"))
            return
        place = places[-1] if target.at_ms is None else places[0]  # every step after a time has reached it, too
        while len(self._behind) > place + 1:
            self._ahead.appendleft(self._behind.pop())
        self._terminal.show(text_of(self._behind[-1]))

    def _is_wanted(self, step: ToldStep, target: Target) -> bool:
        seen = [event.process for event in step.events if not event.is_hidden]
        if not target.words:
            return bool(seen)
        if target.words in self._processes:  # its own events, not each view that lists it
            return target.words in seen
        return target.reached_by(step) is not None


def _is_at_a_terminal() -> bool:
    return sys.stdin.isatty() and sys.stdout.isatty()


def _wanted(target: Target) -> str:
    if target.at_ms is not None:
        return f"a time of {target.words} or later"
    return f"an event with {target.words!r}" if target.words else "an event"
