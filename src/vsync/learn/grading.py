"""Grades a student's function: by the schedules that break mutants, by a campaign, and with the smallest failing run.

A function in a protocol is wrong if a guarantee is violated. It is wrong, too, if the members get less far than with
the right protocol after the same moves: a protocol that never does anything is safe, and useless.

Spec: VSProperties.
"""

from __future__ import annotations

import contextlib
import io
import traceback
from collections.abc import Iterator
from functools import partial
from itertools import count
from typing import Any, Final

import attrs

from vsync.dev.mutants.planting import Patch
from vsync.errors import InputError
from vsync.learn.exercises import EXERCISES, Exercise, Function
from vsync.learn.facts import delivered_by, views_of
from vsync.learn.frames import frame_of
from vsync.learn.lesson import lessons_in
from vsync.learn.mistakes import planted, protocol, right
from vsync.learn.runs import broken_in, drawn, play, played, shortest
from vsync.learn.stage import SENDS, Setting, Stage

FILE: Final = "your code"
PRINTED_MAX: Final = 2000


def graded(name: str, code: str) -> dict[str, Any]:
    """A ``verdict``, a ``sentence``, the ``frame`` of a failing run, and what the code has ``printed``."""
    if name not in EXERCISES:
        raise InputError(f"expected one of the exercises {', '.join(EXERCISES)}; {name!r} came")
    exercise, names = EXERCISES[name], dict[str, Any](__name__=name)
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        try:
            exec(compile(code, FILE, "exec"), names)
            if not callable(names.get(exercise.function)):
                raise NameError(f"expected a function called {exercise.function}, but there is none")
            result = _campaign(exercise, names[exercise.function])
        except (Exception, SystemExit) as error:
            lines = [each.lineno for each in traceback.extract_tb(error.__traceback__) if each.filename == FILE]
            where = f"Line {lines[-1]}: " if lines else ""
            result = {"verdict": "not judged", "sentence": f"{where}{type(error).__name__}: {error}"}
    return {"frame": None, "printed": printed.getvalue()[:PRINTED_MAX]} | result


def _campaign(exercise: Exercise, function: Function) -> dict[str, Any]:
    missed, runs = list[str](), 0
    for setting, mutant, schedule in _schedules(exercise):
        runs += 1
        tried = partial(_tried, exercise, function, setting, mutant)
        if not (wrong := tried(schedule)[0]):
            continue
        if exercise.errs and mutant is not right:
            missed.append(mutant.__name__)
            if len(missed) <= exercise.may_miss:
                continue
        small = _renamed(shortest(schedule, lambda some: tried(some)[0]))  # noqa: B023
        wrong, stage = _tried(exercise, function, attrs.evolve(setting, sends=Setting().sends), mutant, small)
        wrong += f" It misses {' and '.join(missed)}." if len(missed) > exercise.may_miss else ""
        return {"verdict": "violated", "sentence": wrong, "frame": frame_of(stage)}
    but = f", but for that of the mutant {missed[0]}" if missed else ""
    return {"verdict": "holds", "sentence": f"It is right in all {runs:,} runs{but}."}


def _renamed(schedule: list[str]) -> list[str]:
    """The same with the messages m1, m2, ...: a search may have sent "answer" before "question"."""
    names = (f"m{number}" for number in count(1))
    return [
        f"{w[0]} {w[1]} {next(names)}" if w[2:] and w[1] in SENDS else " ".join(w) for w in map(str.split, schedule)
    ]


def _schedules(exercise: Exercise) -> Iterator[tuple[Setting, Patch, list[str]]]:
    lessons = lessons_in()
    for lab in (lessons[number - 1].lab for number in exercise.labs):
        schedule = drawn(lab.setting, protocol(lab.mutant), lab.seed, lab.start).made
        yield lab.setting, right, schedule
        if exercise.errs:
            yield lab.setting, protocol(lab.mutant), schedule
    for written in exercise.schedules:
        yield exercise.setting, right, written.split(", ")
    for seed in range(exercise.runs):
        yield exercise.setting, right, drawn(exercise.setting, right, seed).made


def _tried(
    exercise: Exercise, function: Function, setting: Setting, mutant: Patch, schedule: list[str]
) -> tuple[str, Stage]:
    """What is wrong with the function in one run, if anything, and that run."""
    if exercise.errs:
        return exercise.errs(function, stage := played(setting, mutant, schedule)), stage
    assert exercise.plant is not None
    stage = Stage(setting)
    with planted(partial(exercise.plant, function)):
        for move in (*schedule, ""):
            if move:
                play(stage, [move])
            else:
                stage.finish()
            if broken := [name for name in broken_in(stage) if name not in exercise.spared]:
                return f"The judge says: violated: {broken[0]}.", stage
    if stuck := _unfinished(stage):
        (same := played(setting, right, schedule)).finish()
        return "" if _unfinished(same) else f"Everything has arrived, but {stuck}.", stage
    return "", stage


def _unfinished(stage: Stage) -> str:
    members, views = stage.members(), views_of(stage)
    sent = [e["message"] for e in stage.events if e["event"] == "multicast" and e["process"] in members]
    for name in members:
        if gone := sorted({*views[name][-1][1]} - {*members}):
            return f"{name} never installs a view without {gone[0]}"
        if lacking := sorted({*sent} - {*delivered_by(stage, name)}):
            return f"{name} never delivers {lacking[0]}"
    return ""
