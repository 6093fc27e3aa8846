"""Makes one list of the steps of several journals. It numbers them, prints them, and draws them."""

import argparse
import heapq
import re
from collections.abc import Iterable
from pathlib import Path

import attrs
from rich.text import Text

from vsync.check.narration import Sentence
from vsync.check.narration.steps import Told, ToldStep
from vsync.cli.simulation.journal_timeline import Moment
from vsync.cli.simulation.replay_navigation import narrowed
from vsync.cli.simulation.replay_page import draw_steps
from vsync.cli.simulation.replay_steps import text_of
from vsync.cli.terminal import Terminal
from vsync.testing.failed_runs import FAILURE_TRACE
from vsync.traces.format import Crashed, Marked, failure_of, open_trace


class JournalSteps:
    """The steps so far. If the journals are those of a failing simulation, it has its faults, and its `error`."""

    def __init__(self, arguments: argparse.Namespace, terminal: Terminal) -> None:
        self._arguments, self._terminal = arguments, terminal
        self._number = 0
        self._for_page: list[ToldStep] = []
        self.error, self._faults = "", list[ToldStep]()
        if (trace := Path(arguments.file, FAILURE_TRACE)).is_file():
            with open_trace(trace) as reader:
                if failure := failure_of(reader.header):
                    self.error, self._faults = failure.error, [_fault(*each) for each in failure.faults]

    def show(self, step: ToldStep) -> None:
        """Take the next step."""
        self._number += 1
        step = attrs.evolve(step, number=self._number)
        if self._arguments.page:
            self._for_page.append(step)
        if self._arguments.step and is_selected(step, self._arguments.only):
            self._terminal.show(text_of(step))

    def show_merged(self, journals: Iterable[Iterable[ToldStep]]) -> None:
        """Take the steps of all journals, in the order of time. What follows a failure is only the shutdown."""
        self._terminal.show(*[Text()] * self._arguments.step)
        for step in heapq.merge(*journals, self._faults, key=lambda step: step.source.clock):
            self.show(step)
            if self._faults and step is self._faults[-1]:
                break

    def draw(self) -> None:
        """Write the page, if the user has asked for one."""
        if self._arguments.page:
            verdict = f"The application fails. {self.error}" if self.error else "What the application did and saw."
            draw_steps(self._for_page, verdict, self._arguments, self._terminal, fails=bool(self.error))


def is_selected(step: ToldStep, only: list[str] | None) -> bool:
    """Return whether a step has the words of `--only`. A fault always has."""
    return not step.events or not next(narrowed([step], only)).is_hidden


def _fault(seconds: float, subjects: tuple[str, ...], verb: str, rest: str) -> ToldStep:
    nodes, does = [each for each in subjects if re.fullmatch(r"n\d+", each)], f"{verb} {rest}".strip()
    is_crash = does in ("crashes", "loses power")
    drawn = (Crashed(line=0, process=n) if is_crash else Marked(line=0, process=n, label=does) for n in nodes)
    told = Told(str(Sentence(subjects, verb, rest)), drawn=tuple(drawn))
    return ToldStep(sentences=(told,), time=f"{seconds:.3f} s", source=Moment(seconds, seconds))
