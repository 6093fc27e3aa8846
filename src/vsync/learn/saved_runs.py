"""Runs that were saved on the pages of the lessons: their header has the moves, so they can be made again."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from vsync.errors import InputError
from vsync.learn.answers import MOVES_MAX
from vsync.learn.lesson import lessons_in
from vsync.learn.mistakes import protocol
from vsync.learn.pages import setting_of_any_moves
from vsync.learn.run import LessonRun, Setting
from vsync.learn.schedules import played
from vsync.traces.format import Header, open_trace


def is_saved_run(header: Header) -> bool:
    """Whether a trace was saved on the pages."""
    return header.source == "vsync learn" and "protocol" in header.configuration


def repeated(path: Path | str) -> LessonRun | None:
    """Make the moves of a saved run again. Return None if they cannot be read, or give other events than it has."""
    with open_trace(path) as reader:
        saved, events = reader.header.configuration, [fields for _, fields in reader.objects()]
    try:
        setting = Setting(**saved["setting"]) if "setting" in saved else _setting_at(saved["place"])
        run = played(setting, protocol(saved["protocol"]), saved["moves"][:MOVES_MAX], recording=True)
    except (InputError, AttributeError, LookupError, TypeError, ValueError):
        return None
    return run if events in (run.events, run.checked_events) else None  # releases up to 0.6.0 saved the latter


def _setting_at(place: Any) -> Setting:
    """Files of release 0.1.0 have no setting, but name their step in the bundled lessons."""
    if place == "free":
        return Setting()
    number, step = map(int, place.split("."))
    lesson = lessons_in()[number - 1]
    return setting_of_any_moves(lesson, lesson.steps[step - 1])
