"""Grades a student's function: on the schedules that break mutants and on random ones. A failing run is shrunk.

A function in a protocol is wrong if a guarantee is violated. It is wrong, too, if the members get less far than with
the right protocol after the same moves: a protocol that never does anything is safe, and useless.

Spec: VSProperties.
"""

from __future__ import annotations

import contextlib
import io
import traceback
from collections.abc import Callable, Iterator
from functools import partial
from itertools import count
from typing import Any, Final

import attrs

from vsync.errors import InputError
from vsync.learn.exercises import EXERCISES, Exercise, Function
from vsync.learn.facts import delivered_by, views_of
from vsync.learn.frames import frame_of
from vsync.learn.lesson import Lab, lessons_in
from vsync.learn.loop_limit import EndlessLoop, limited_function
from vsync.learn.mistakes import planted, protocol, right
from vsync.learn.pictures import explanations_of
from vsync.learn.run import SENDS, LessonRun, Setting
from vsync.learn.schedules import play, played, random_run, shrunk, violated_in
from vsync.sim.mutants.planting import Patch

FILE: Final = "your code"
PRINTED_MAX: Final = 2000
PRINTED_LINES_MAX: Final = 30
SEEDS_MAX: Final = 20_000
VIOLATES: Final = "It violates"
Attempt = Callable[[Setting, Patch, list[str], bool], tuple[str, LessonRun]]
"""Plays a schedule with the student's function, with or without recording. Gives what is wrong, and the run."""


class _Printed(io.TextIOBase):
    """Keeps the end of what the code prints, to either stream: while it is loaded, and in each run."""

    at_load = ""
    in_run = ""
    in_earlier_run = ""  # the last one that has printed anything

    def write(self, text: str) -> int:
        self.in_run += text
        if len(self.in_run) > PRINTED_MAX:
            self.in_run = f"…{self.in_run[1 - PRINTED_MAX :]}"
        return len(text)

    def end_loading(self) -> None:
        self.at_load, self.in_run = self.in_run, ""

    def begin_run(self) -> None:
        self.in_earlier_run = self.in_run or self.in_earlier_run
        self.in_run = ""

    def shown(self, *, is_right: bool) -> str:
        """Return the output to show with the verdict: what the code printed while it was loaded, and in the latest run.

        If the function is right and printed nothing in the latest run, the output of an earlier run is used.
        """
        in_run = self.in_earlier_run if is_right and not self.in_run else self.in_run
        return _last_lines(self.at_load) + _last_lines(in_run)


def _last_lines(text: str) -> str:
    lines = text.splitlines()
    if len(lines) > PRINTED_LINES_MAX:
        lines = ["…", *lines[-PRINTED_LINES_MAX:]]
    return "".join(f"{line}\n" for line in lines)


def graded(name: str, code: str, on_run: Callable[[], object] = lambda: None) -> dict[str, Any]:
    """A ``verdict``, a ``sentence``, the ``frame`` of a failing run, and what the code has ``printed``.

    The ``argument`` says why that run is wrong. Unlike the one in the frame, it cites the events by their lines.
    ``on_run`` is called before each run.
    """
    if name not in EXERCISES:
        raise InputError(f"unknown exercise {name!r}: choose from {', '.join(EXERCISES)}")
    exercise, printed = EXERCISES[name], _Printed()

    def attempt(setting: Setting, mutant: Patch, schedule: list[str], recording: bool) -> tuple[str, LessonRun]:
        on_run()
        printed.begin_run()
        return _try_schedule(exercise, function, setting, mutant, schedule, recording=recording)

    with contextlib.redirect_stdout(printed), contextlib.redirect_stderr(printed):
        try:
            on_run()
            function = limited_function(code, FILE, exercise.function)
            printed.end_loading()
            result = _grade(exercise, attempt)
        except (Exception, SystemExit, EndlessLoop) as error:
            lines = [each.lineno for each in traceback.extract_tb(error.__traceback__) if each.filename == FILE]
            where = f"Line {lines[-1]}: " if lines else ""
            calls = "".join(f" {note}" for note in getattr(error, "__notes__", ()))
            result = {"verdict": "not judged", "sentence": f"{where}{type(error).__name__}: {error}{calls}"}
    shown = printed.shown(is_right=result["verdict"] == "holds")
    return {"frame": None, "argument": [], "printed": shown} | result


def winning_run(lab: Lab) -> LessonRun | None:
    """Return the first random run, from the lab's seed on, that violates its guarantee and no other."""
    mutant = protocol(lab.mutant)
    runs = (random_run(lab.setting, mutant, seed, lab.start) for seed in range(lab.seed, lab.seed + SEEDS_MAX))
    return next((run for run in runs if violated_in(run) == [lab.guarantee]), None)


def _grade(exercise: Exercise, attempt: Attempt) -> dict[str, Any]:
    missed, runs = list[str](), 0
    for setting, mutant, schedule, lesson in _schedules(exercise):
        runs += 1
        if not (wrong := attempt(setting, mutant, schedule, False)[0]):
            continue
        if exercise.find_error and mutant is not right:
            missed.append(f"lesson {lesson}")
            if len(missed) <= exercise.may_miss:
                continue
        wrong, run = _shortest(attempt, setting, mutant, schedule, wrong)
        if len(missed) > exercise.may_miss:
            wrong += f" It misses what goes wrong in the lab of {' and in that of '.join(missed)}."
        return {"verdict": "violated", "sentence": wrong, "frame": frame_of(run), "argument": _argument(run)}
    if exercise.find_waste:
        written, find_waste = exercise.find_waste
        _, run = attempt(exercise.setting, right, written.split(", "), True)
        if waste := find_waste(run):
            return {"verdict": "violated", "sentence": f"It keeps all guarantees, but {waste}.", "frame": frame_of(run)}
    but = f", except that of the lab of {missed[0]}" if missed else ""
    return {"verdict": "holds", "sentence": f"It is right in all {runs:,} runs{but}."}


def _shortest(
    attempt: Attempt, setting: Setting, mutant: Patch, schedule: list[str], wrong: str
) -> tuple[str, LessonRun]:
    """Shrink a failing schedule, and record its run. One that violates a guarantee goes on violating that one."""
    free = attrs.evolve(setting, sends=Setting().sends)

    def fails(setting: Setting, moves: list[str]) -> bool:
        found = attempt(setting, mutant, moves, False)[0]
        return found == wrong if wrong.startswith(VIOLATES) else bool(found)

    small = shrunk(schedule, partial(fails, setting))
    renamed = _renamed(small)  # the function may see the names, and depend on them
    return attempt(free, mutant, renamed if fails(free, renamed) else small, True)


def _argument(run: LessonRun) -> list[str]:
    """Return the sentences on the first guarantee that a run violates, if any."""
    found = explanations_of(run)
    return [f"{step}." for step in (*found[0].because, f"However, {found[0].however}")] if found else []


def _renamed(schedule: list[str]) -> list[str]:
    """Rename the messages to m1, m2, ...: a search may have sent "answer" before "question"."""
    names = (f"m{number}" for number in count(1))
    return [
        f"{w[0]} {w[1]} {next(names)}" if w[2:] and w[1] in SENDS else " ".join(w) for w in map(str.split, schedule)
    ]


def _schedules(exercise: Exercise) -> Iterator[tuple[Setting, Patch, list[str], int | None]]:
    """Yield each schedule with its setting and protocol, and with the number of the lesson whose lab it wins."""
    lessons = lessons_in()
    for number in exercise.labs:
        lab = lessons[number - 1].lab
        won = winning_run(lab)
        assert won is not None, f"no run wins the lab of {lab.mutant}"
        yield lab.setting, right, won.made, number
        if exercise.find_error:
            yield lab.setting, protocol(lab.mutant), won.made, number
    for written in exercise.schedules:
        yield exercise.setting, right, written.split(", "), None
    for written in exercise.five_site_schedules:
        yield attrs.evolve(exercise.setting, sites=5), right, written.split(", "), None
    for seed in range(exercise.runs):
        yield exercise.setting, right, random_run(exercise.setting, right, seed).made, None


def _try_schedule(
    exercise: Exercise,
    function: Function,
    setting: Setting,
    mutant: Patch,
    schedule: list[str],
    *,
    recording: bool = False,
) -> tuple[str, LessonRun]:
    """What is wrong with the function in one run, if anything, and that run."""
    if exercise.find_error:
        return exercise.find_error(function, run := played(setting, mutant, schedule, recording=recording)), run
    assert exercise.plant is not None
    run = LessonRun(setting, recording=recording)
    with planted(partial(exercise.plant, function)):
        for move in (*schedule, ""):
            if move:
                play(run, [move])
            else:
                run.finish()
            if broken := [name for name in violated_in(run) if name not in exercise.exempt]:
                return f"{VIOLATES} {broken[0]}.", run
    if stuck := _unfinished(run):
        (same := played(setting, right, schedule)).finish()
        return "" if _unfinished(same) else f"Everything has arrived, but {stuck}.", run
    return "", run


def _unfinished(run: LessonRun) -> str:
    members, views = run.members(), views_of(run)
    sent = [e["message"] for e in run.events if e["event"] == "multicast" and e["process"] in members]
    for name in members:
        if gone := sorted({*views[name][-1][1]} - {*members}):
            return f"{name} never installs a view without {gone[0]}"
        if lacking := sorted({*sent} - {*delivered_by(run, name)}):
            return f"{name} never delivers {lacking[0]}"
    return ""
