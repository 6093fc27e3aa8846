"""Plays a lesson from end to end, as `vsync learn --check` does.

Spec: VSProperties.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from vsync.learn.grading import SEEDS_MAX, winning_run
from vsync.learn.lesson import Lesson, sections_of
from vsync.learn.mistakes import right
from vsync.learn.one_order import plain_name
from vsync.learn.pages import steps_of, written_run
from vsync.learn.schedules import played, random_run, violated_in
from vsync.sim.quiescence import unsettled

RIGHT_RUNS: Final = 200


def faults_of(lesson: Lesson, runs: int = RIGHT_RUNS) -> Iterator[str]:
    """Yield what is wrong with the lab of a lesson. Raises ``InputError`` for a step that cannot be played."""
    steps_of(lesson)
    if not lesson.has_lab:
        return
    lab, teacher = lesson.lab, lesson.folder / "teacher.md"
    if (won := winning_run(lab)) is None:
        yield f"no search of {SEEDS_MAX:,} runs lets {lab.mutant} violate just {lab.guarantee}"
        return
    schedules = [won.made]
    for section in sections_of(teacher) if teacher.exists() else ():
        for key, expected in (("win", [lab.guarantee]), ("lose", [])):
            if moves := section.located(key):
                run, _ = written_run(lab.setting, lab.mutant, [*((section.place, move) for move in lab.start), *moves])
                schedules.append(run.made)
                if violated_in(run) != expected:
                    yield f"{moves[0][0]}: these moves should {key}, but they violate {violated_in(run) or 'nothing'}"
    runs_to_check = (played(lab.setting, right, schedule) for schedule in schedules)
    for run in (*runs_to_check, *(random_run(lab.setting, right, each, lab.start) for each in range(runs))):
        conflicts = () if unsettled(run.world) else run.checker.result().conflicts  # its logs are complete by then
        if broken := [*violated_in(run), *(plain_name(each.guarantee) for each in conflicts)]:
            yield f"the right protocol violates {broken[0]} after: {', '.join(run.made)}"
            return
