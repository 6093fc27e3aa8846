"""Runs on the stage: played from a schedule, drawn from a seed, and made smaller."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from random import Random
from typing import Final

from vsync.check.minimise import reduced
from vsync.dev.mutants.planting import Patch
from vsync.learn.mistakes import planted
from vsync.learn.stage import SENDS, Setting, Stage

#: How often a search takes each kind of move; others count 1.
WEIGHTS: Final = {"arrive": 5, "hold": 4, "settle": 3, "lose": 3, "suspects": 2, "crash": 2} | dict.fromkeys(SENDS, 5)


def play(stage: Stage, schedule: Iterable[str]) -> Stage:
    """Make those of these moves that can be made."""
    for move in schedule:
        if stage.allows(move):
            stage.make(move)
    return stage


def played(setting: Setting, protocol: Patch, schedule: Iterable[str]) -> Stage:
    """The same from the beginning, with this protocol."""
    stage = Stage(setting)
    with planted(protocol):
        return play(stage, schedule)


def drawn(setting: Setting, protocol: Patch, seed: int, start: Sequence[str] = ()) -> Stage:
    """A run with the moves that a student has, chosen by chance. In the end everything arrives."""
    stage, chance = Stage(setting), Random(seed)
    with planted(protocol):
        play(stage, start)
        for _ in range(chance.randint(4, 18)):
            kinds = defaultdict(list)
            for move in stage.offers():
                kinds[move.split()[move[0].isupper()]].append(move)
            (kind,) = chance.choices([*kinds], [WEIGHTS.get(kind, 1) for kind in kinds])
            stage.make(chance.choice(kinds[kind]))
            if stage.violations:
                return stage
        stage.make("settle")
        if not stage.violations:
            stage.finish()
    return stage


def broken_in(stage: Stage) -> list[str]:
    """The guarantees that a run violates, without those that only follow."""
    return [*dict.fromkeys(each.guarantee for each in stage.judge.result().violations)] if stage.violations else []


def shortest(schedule: Sequence[str], fails: Callable[[list[str]], object]) -> list[str]:
    """A part of a schedule that fails, too, and of which no move and no two can be left out."""
    kept = reduced(range(len(schedule)), lambda places: bool(fails([schedule[place] for place in places])))
    return [schedule[place] for place in kept]
