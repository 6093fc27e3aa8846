"""Decides at which steps of a journal `--until` stops the application."""

import re
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Final

from vsync.check.narration.names import node_name
from vsync.check.narration.steps import ToldStep
from vsync.cli.simulation.journal_contents import Contents
from vsync.cli.simulation.journal_replicas import ROUNDING_SECONDS
from vsync.cli.simulation.replay_navigation import Target

_STEP: Final = re.compile(r"step (\d+)(:.*)?")


class JournalTarget(Target):
    """The point in a journal at which `--until` stops the replay: a time, a step number, or an event with some words.

    `words` is the argument of `--until`. `recorded` returns the numbered steps of all journals, and the faults of their
    run.
    """

    def __init__(self, words: str, recorded: Callable[[], Iterable[ToldStep]]) -> None:
        super().__init__(words)
        self._recorded = recorded
        self._is_call = False
        self._is_numbered = False
        self._step: ToldStep | None = None
        self._twins = 0  # how many steps that look the same are to be passed before it
        if named := _STEP.fullmatch(words.strip()):
            self._is_numbered = True
            self._find(int(named[1]), recorded())

    def concerns(self, node: int) -> bool:
        """Return whether the journals of a node may have the target."""
        return not self._is_numbered or (self._step is not None and self._step.source.order[1] == node)

    def begin_journal(self, recorded: Iterable[ToldStep]) -> None:
        """Look through a journal's steps before its replay, to see whether the words of `--until` match one of its
        calls.

        If they do, the replay stops only at a call, and not at the delivery of a similar call by another process.
        """
        self._is_call = any(step.source.is_call and self.matches(step.sentences[0]) for step in recorded)

    def is_at(self, step: ToldStep, seconds: float) -> bool:
        """Return whether the replay should stop at `step`, which happens `seconds` after the journal began."""
        if self._is_numbered:
            is_like = self._step is not None and _look_of(step) == _look_of(self._step)
            self._twins -= is_like
            return is_like and self._twins == -1
        if self.at_ms is not None:
            return bool(step.source.is_call) and seconds >= self.at_ms / 1000
        return (step.source.is_call or not self._is_call) and self.matches(step.sentences[0])

    def is_end_of(self, journal: Contents) -> bool:
        """Return whether the target is any crash, or the one that has ended this journal, as in `n2 crashes`."""
        if self.words == "crash":
            return journal.end != "closed"
        if not re.search("crash|power", self.words):
            return False
        faults = [step for step in self._recorded() if step.source.kind == "fault"] if journal.is_simulated else []
        if not faults:  # only a failing search saves them
            sites = (process.rpartition(".")[0] for process in journal.processes)
            names = {node_name(journal.node), *journal.processes, *sites}
            return journal.end != "closed" and self.words.partition(" crashes")[0] in names
        ended = (journal.began or 0) + journal.seconds
        crash = {"event": "crash", "process": node_name(journal.node)}
        at_the_end = (step for step in faults if abs(step.source.order[0] - ended) <= ROUNDING_SECONDS)
        return any(crash in told.drawn and self.matches(told) for step in at_the_end for told in step.sentences)

    def why_not_found(self) -> str:
        """Return the error for replays that have all ended without a stop."""
        if self._is_numbered:
            return f"no application takes {self.words}: --step shows the numbers of the calls and deliveries"
        if self.at_ms is not None:
            return f"no call is made at {self.words} or later: --step shows the times of the calls"
        if self.words == "crash":
            return "nothing crashes in these journals: each application ends by itself"
        return f"no call contains {self.words!r}, nor any event: --step --bodies shows how they are written"

    def _find(self, number: int, steps: Iterable[ToldStep]) -> None:
        """Find the step with this number, and count the earlier steps that look the same.

        The numbers run across all journals, but a replay takes one journal after the other, so it does not know them.
        The replay recognizes the step by its content and by this count instead.
        """
        looks = Counter[object]()
        for step in steps:
            if step.number == number:
                self._step, self._twins = step, looks[_look_of(step)]
                return
            looks[_look_of(step)] += 1


def _look_of(step: ToldStep) -> object:
    return step.source.process, step.sentences[0].text
