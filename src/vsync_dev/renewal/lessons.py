"""Examines what the lessons have recorded of TLC's results, for each quoted rule and each suggested change of it."""

import json
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

from vsync.errors import InputError
from vsync.files.locate import spec_directory
from vsync.learn.lesson import LESSONS, Lesson, lessons_in
from vsync.learn.model_checking import digests_of, recording_of
from vsync.learn.rules import RECORDED, Rule, recorded_in
from vsync.modelcheck.catalog.models import Model, load_models
from vsync_dev.renewal.schedule import Finding, Work, store

CHECK_SECONDS: Final = 12


def recorded_runs(folder: Path = LESSONS) -> Iterator[Finding]:
    """Find the lessons whose rules or models have changed, and those that explain a part of a rule which is gone."""
    models = load_models(spec_directory())
    for lesson in lessons_in(folder):
        try:
            yield from _outdated(lesson, models)
        except InputError as error:
            yield str(error)


def _outdated(lesson: Lesson, models: Sequence[Model]) -> Iterator[Work]:
    rules = [Rule.of(step) for step in lesson.steps if "rule" in step.keys]
    wanted = [(rule.model, text, rule.reach) for rule in rules if rule.model for text in rule.texts]
    if not wanted:
        return
    recorded = [(each["model"], each["text"], each["reach"]) for each in recorded_in(lesson.folder)]
    digests = digests_of([name for name, *_ in wanted], models)
    if recorded != wanted or json.loads((lesson.folder / RECORDED).read_bytes()).get("digests") != digests:
        yield Work(parts=(lesson.folder.name,), seconds=len(wanted) * CHECK_SECONDS, run=partial(_record, lesson))


def _record(lesson: Lesson) -> None:
    """Record a lesson again, unless a verdict changes: the lesson's text explains the old one."""
    recording = recording_of(lesson)
    assert recording is not None
    old, new = _verdicts(recorded_in(lesson.folder)), _verdicts(json.loads(recording)["checks"])
    if old and old != new:
        raise InputError(
            f"TLC has other verdicts on the rule of {lesson.folder.name} and its suggested changes.\n"
            f"  recorded: {old}\n  now:      {new}\nIf they are right, correct the lesson's text, and accept them: "
            f"vsync learn --lessons {os.path.relpath(lesson.folder)} --record"
        )
    store(lesson.folder / RECORDED, recording)


def _verdicts(checks: Iterable[Mapping[str, Any]]) -> str:
    results = [each["result"] for each in checks]
    return ", ".join(f"violates {each['violated']}" if "violated" in each else each["verdict"] for each in results)
