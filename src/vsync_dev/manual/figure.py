"""Draws the figures of the README and the manual from real runs: ``python -m vsync_dev.manual.figure``."""

from __future__ import annotations

from typing import Final

import attrs

from vsync.check.show.model import Model
from vsync.check.show.steps import Sending
from vsync.check.show.svg import as_file
from vsync.learn.facts import record_of
from vsync.learn.mistakes import right
from vsync.learn.pictures import mechanism_of
from vsync.learn.run import Setting
from vsync.learn.schedules import played
from vsync_dev.checkout import checkout_tests
from vsync_dev.manual import restart_figure
from vsync_dev.manual.chapter_figures import FIGURES, is_about_agreement, picture_of

PATH: Final = "docs/images/virtual-synchrony.svg"
TITLE: Final = "A crashes, and its update has reached only B. B hands it to C before the next view."
MOVES: Final = ("A multicasts update", "arrive A>B", "crash A", "lose A>C", "B suspects A", "settle")


def figure() -> str:
    """Return the picture of the README. Its stage shows the moment in which B's `Flush` is on its way to C."""
    run = played(Setting(shows=("flushes",)), right, MOVES, recording=True)
    mechanism = mechanism_of(run)
    # How the survivors come to agree on the view is another story.
    entries = [None if is_about_agreement(entry) else entry for entry in mechanism.entries]
    record = record_of(run)
    model = Model(record, record.events, mechanism=attrs.evolve(mechanism, entries=entries))
    flushing = [
        index
        for index, step in enumerate(model.steps)
        if any(isinstance(item, Sending) and item.packet.label.startswith("Flush") for item in step.items)
    ]
    # A front page may cut the picture off after its upper half, and the history tells the whole story.
    return as_file(model, TITLE, step=flushing[0], history_first=True)


def figures() -> dict[str, str]:
    """Return all pictures, by their paths in the checkout."""
    chapter = {name: picture_of(each) for name, each in FIGURES.items()} | {"stale-restart": restart_figure.picture()}
    return {PATH: figure()} | {f"docs/images/how/{name}.svg": text for name, text in chapter.items()}


if __name__ == "__main__":
    for path, text in figures().items():
        (checkout_tests().resolve().parent / path).write_text(text, encoding="utf-8")
