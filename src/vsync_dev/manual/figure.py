"""Draws the figure of the README from a run of the real protocols: ``python -m vsync_dev.manual.figure``."""

from __future__ import annotations

from typing import Final

import attrs

from vsync.check.show.mechanism import Note, Packet
from vsync.check.show.model import Model
from vsync.check.show.steps import Sending
from vsync.check.show.svg import as_file
from vsync.learn.facts import record_of
from vsync.learn.mistakes import right
from vsync.learn.pictures import mechanism_of
from vsync.learn.run import Setting
from vsync.learn.schedules import played
from vsync_dev.checkout import checkout_tests

PATH: Final = "docs/images/virtual-synchrony.svg"
TITLE: Final = "A crashes, and its update has reached only B. B hands it to C before the next view."
MOVES: Final = ("A multicasts update", "arrive A>B", "crash A", "lose A>C", "B suspects A", "settle")


def figure() -> str:
    """Return the picture. Its stage shows the moment in which B's `Flush` is on its way to C."""
    run = played(Setting(shows=("flushes",)), right, MOVES, recording=True)
    mechanism = mechanism_of(run)
    # How the survivors come to agree on the view is another story.
    entries = [None if _is_about_agreement(entry) else entry for entry in mechanism.entries]
    record = record_of(run)
    model = Model(record, record.events, mechanism=attrs.evolve(mechanism, entries=entries))
    flushing = [
        index
        for index, step in enumerate(model.steps)
        if any(isinstance(item, Sending) and item.packet.label.startswith("Flush") for item in step.items)
    ]
    # A front page may cut the picture off after its upper half, and the history tells the whole story.
    return as_file(model, TITLE, step=flushing[0], history_first=True)


def _is_about_agreement(entry: object) -> bool:
    if isinstance(entry, Note):
        return entry.text.startswith("suspects")
    return isinstance(entry, Packet) and entry.label == "Commit"


if __name__ == "__main__":
    (checkout_tests().resolve().parent / PATH).write_text(figure(), encoding="utf-8")
