"""Plays a lesson from end to end, as `vsync learn --check` does.

Spec: VSProperties.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from vsync.learn.lesson import Lab, Lesson, sections_of
from vsync.learn.mistakes import protocol, right
from vsync.learn.pages import staged, steps_of
from vsync.learn.runs import broken_in, drawn, played

SEEDS_MAX: Final = 20_000
RIGHT_RUNS: Final = 200


def faults_of(lesson: Lesson, runs: int = RIGHT_RUNS) -> Iterator[str]:
    """What is wrong with the lab of a lesson.  Errors: ``InputError`` for a step that cannot be played."""
    steps_of(lesson)
    lab, teacher = lesson.lab, lesson.folder / "teacher.md"
    if (seed := winning_seed(lab)) is None:
        yield f"no search of {SEEDS_MAX:,} runs lets {lab.mutant} violate just {lab.guarantee}"
        return
    schedules = [drawn(lab.setting, protocol(lab.mutant), seed, lab.start).made]
    for section in sections_of(teacher) if teacher.exists() else ():
        for key, expected in (("win", [lab.guarantee]), ("lose", [])):
            if moves := section.placed(key):
                stage, _ = staged(lab.setting, lab.mutant, [*((section.place, move) for move in lab.start), *moves])
                schedules.append(stage.made)
                if broken_in(stage) != expected:
                    yield f"{moves[0][0]}: expected these moves to {key}; they violate {broken_in(stage) or 'nothing'}"
    stages = (played(lab.setting, right, schedule) for schedule in schedules)
    for stage in (*stages, *(drawn(lab.setting, right, each, lab.start) for each in range(runs))):
        if stage.violations:
            yield f"the right protocol violates {broken_in(stage)[0]} after: {', '.join(stage.made)}"
            return


def winning_seed(lab: Lab) -> int | None:
    """The first seed, from that of the lab on, with which a search breaks its guarantee and no other."""
    for seed in range(lab.seed, lab.seed + SEEDS_MAX):
        if broken_in(drawn(lab.setting, protocol(lab.mutant), seed, lab.start)) == [lab.guarantee]:
            return seed
    return None
