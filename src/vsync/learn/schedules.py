"""Schedules, which are lists of moves: played, drawn at random from a seed, and shrunk."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from random import Random
from typing import Final

from vsync.check.explanations.minimise import reduced
from vsync.learn.mistakes import planted
from vsync.learn.one_order import plain_name
from vsync.learn.run import SENDS, LessonRun, Setting
from vsync.sim.mutants.planting import Patch

#: How often a search takes each kind of move; others count 1.
WEIGHTS: Final = {"arrive": 5, "hold": 4, "settle": 3, "lose": 3, "suspects": 2, "crash": 2} | dict.fromkeys(SENDS, 5)


def play(run: LessonRun, schedule: Iterable[str]) -> LessonRun:
    """Make those of these moves that can be made."""
    for move in schedule:
        if run.allows(move):
            run.make(move)
    return run


def played(setting: Setting, protocol: Patch, schedule: Iterable[str], *, recording: bool = False) -> LessonRun:
    """Play a schedule from the start, with this protocol."""
    run = LessonRun(setting, recording=recording)
    with planted(protocol):
        return play(run, schedule)


def random_run(setting: Setting, protocol: Patch, seed: int, start: Sequence[str] = ()) -> LessonRun:
    """A run with the moves that a student has, chosen at random. In the end everything arrives."""
    run, chance = LessonRun(setting), Random(seed)
    with planted(protocol):
        play(run, start)
        for _ in range(chance.randint(4, 18)):
            kinds = defaultdict(list)
            for move in run.offers():
                kinds[move.split()[move[0].isupper()]].append(move)
            (kind,) = chance.choices([*kinds], [WEIGHTS.get(kind, 1) for kind in kinds])
            run.make(chance.choice(kinds[kind]))
            if run.violations:
                return run
        run.make("settle")
        if not run.violations:
            run.finish()
    return run


def violated_in(run: LessonRun) -> list[str]:
    """The guarantees that a run violates, without those that only follow."""
    violations = run.checker.result().violations if run.violations else ()
    return [*dict.fromkeys(plain_name(each.guarantee) for each in violations)]


def shrunk(schedule: Sequence[str], fails: Callable[[list[str]], object]) -> list[str]:
    """A part of a schedule that fails, too, and from which no one or two moves can be left out."""
    kept = reduced(range(len(schedule)), lambda places: bool(fails([schedule[place] for place in places])))
    return [schedule[place] for place in kept]
