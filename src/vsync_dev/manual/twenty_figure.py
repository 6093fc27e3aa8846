"""Draws the figure of twenty questions with updates by CBCAST, from the rows that the members had in a run."""

from __future__ import annotations

from typing import Any, Final

from vsync.learn.examples.twenty import races, step5
from vsync.learn.examples.twenty.relation import read_file
from vsync.learn.mistakes import planted
from vsync.sim.mutants.planting import Planting
from vsync.tools import Replicated
from vsync_dev.manual.restart_figure import Event, picture_of_events

TITLE: Final = "Wrong: the query and the updates are both CBCASTs, and cross"


def updates_by_cbcast(plant: Planting) -> None:
    """The word that the tutorial changes."""

    def replicated(*given: Any, updates: str) -> Any:
        return Replicated(*given, updates="cbcast")

    plant.setattr(step5, "Replicated", replicated)


def picture() -> str:
    """Return the history of the two clients and the members A and B as an SVG file."""
    with planted(updates_by_cbcast):
        observations, _ = races.observe(races.UPDATE, step5.Server)
    assert observations[0].rows < observations[1].rows, "the messages have not crossed"
    view = {"id": 1, "members": ["A", "B"]}
    events: list[Event] = [{"process": member, "event": "install", "view": view} for member in "AB"]
    for client, message in ("updater", "2 pink cars"), ("asker", "query"):
        events.append({"process": client, "event": "multicast", "message": message})
    late: list[Event] = []
    for each in observations[:2]:
        update = {"process": each.member, "event": "deliver", "message": "2 pink cars"}
        (events if each.rows > len(read_file()) else late).append(update)
        events.append({"process": each.member, "event": "deliver", "message": "query"})
        events.append({"process": each.member, "event": "mark", "label": f"{each.rows} rows: {each.answer}"})
    return picture_of_events(events + late, TITLE)
