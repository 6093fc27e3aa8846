"""Draws the figures of the README and the manual from real runs: ``python -m vsync_dev.manual.figure``."""

from __future__ import annotations

from typing import Final

from vsync.check.show.steps import Sending
from vsync.check.show.svg import as_file
from vsync.learn.mistakes import right
from vsync.learn.run import Setting
from vsync.learn.schedules import played
from vsync_dev.checkout import checkout_tests
from vsync_dev.manual import restart_figure, twenty_figure
from vsync_dev.manual.chapter_figures import FIGURES, picture_of, plain_model

PATH: Final = "docs/images/virtual-synchrony.svg"
TITLE: Final = "A crashes, and its update has reached only B. B hands it to C before the next view."
MOVES: Final = ("A multicasts update", "arrive A>B", "crash A", "lose A>C", "settle")


def figure() -> str:
    """Return the picture of the README. Its stage shows the moment in which B's `Flush` is on its way to C."""
    model = plain_model(played(Setting(shows=("flushes",)), right, MOVES, recording=True))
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
    others = {PATH: figure(), "docs/images/twenty-questions.svg": twenty_figure.picture()}
    return others | {f"docs/images/how/{name}.svg": text for name, text in chapter.items()}


if __name__ == "__main__":
    for path, text in figures().items():
        (checkout_tests().resolve().parent / path).write_text(text, encoding="utf-8")
