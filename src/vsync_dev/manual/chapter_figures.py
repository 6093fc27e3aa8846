"""Draws the figures of "How virtual synchrony works", each from a run of the real protocols.

A figure of an obvious attempt is a run with a planted mistake. The checker must find the violation that the chapter
describes, so a figure cannot go on showing a failure that no longer happens.
"""

from __future__ import annotations

from typing import Final

import attrs

from vsync.check.show.mechanism import Packet
from vsync.check.show.model import Model
from vsync.check.show.svg import as_file
from vsync.learn.mistakes import planted, protocol
from vsync.learn.pictures import model_of
from vsync.learn.run import LessonRun, Setting
from vsync.learn.schedules import play, violated_in

PARTITION: Final = "hold A>C, hold C>A, hold B>C, hold C>B"


@attrs.frozen(kw_only=True)
class Figure:
    """A run of the lessons' simulator. ``violates`` is the guarantee that the ``mistake`` breaks in it.

    A mistake that acts outside the protocols leaves no mark in the picture. ``notes`` say what it does: they map a move
    to a process, and to the words that are written at that process after the move.
    """

    title: str
    moves: str
    mistake: str = "right"
    violates: str = ""
    sites: int = 3
    shows: tuple[str, ...] = ("messages",)
    notes: dict[str, tuple[str, str]] = attrs.field(factory=dict)


FIGURES: Final = {
    "views-by-timeout": Figure(
        title="Wrong: each side excludes those that it cannot hear",
        moves=f"{PARTITION}, A suspects C, C suspects A, C suspects B, settle",
        mistake="believes_every_time_out",
        violates="PrimaryComponentMembership",
    ),
    "no-flush": Figure(
        title="Wrong: the survivors pass nothing on",
        moves="A multicasts sale, arrive A>B, crash A, lose A>C, settle",
        mistake="forwards_nothing",
        violates="VirtualSynchrony",
    ),
    "flush": Figure(
        title="The flush: B passes the sale on, and both wait for Ready",
        moves="A multicasts sale, arrive A>B, crash A, lose A>C, settle",
        shows=("flushes",),
    ),
    "flush-in-one-round": Figure(
        title="Wrong: a view is installed as soon as every Flush has come",
        moves="A multicasts sale, arrive A>D, crash A, lose A>B, lose A>C, hold D>C, hold C>D, settle, "
        "crash D, lose D>C, settle",
        mistake="installs_after_flush",
        violates="VirtualSynchrony",
        sites=4,
    ),
    "no-causal-order": Figure(
        title="Wrong: a message is delivered as soon as it arrives",
        moves="A multicasts question, arrive A>B, B multicasts answer, arrive B>A, arrive B>C, arrive A>C",
        mistake="delivers_what_arrives",
        violates="Causal",
    ),
    "cbcast": Figure(
        title="CBCAST: the answer waits for its cause",
        moves="A multicasts question, arrive A>B, B multicasts answer, arrive B>A, arrive B>C, arrive A>C",
        shows=("vectors",),
    ),
    "crossing-updates": Figure(
        title="Causal order is not enough: two concurrent CBCASTs cross",
        moves="A multicasts add, B multicasts double, settle",
        sites=2,
    ),
    "abcast": Figure(
        title="ABCAST: each message gets the highest number that was proposed for it",
        moves="A abcasts add, B abcasts double, arrive A>B, arrive B>A, settle",
        sites=2,
        shows=("packets",),
    ),
    "abcast-beside-cbcast": Figure(
        title="ABCAST is not enough: double is an ABCAST, and add is a CBCAST",
        moves="hold B>C, B multicasts add, A abcasts double, settle, release B>C, settle",
    ),
    "early-state": Figure(
        title="Wrong: the joiner gets the state of the moment at which it asked",
        moves="join B, A multicasts sale, settle",
        mistake="takes_the_state_too_early",
        violates="StateAtJoin",
        sites=2,
        notes={"join B": ("A", "copies {}")},
    ),
}


def picture_of(figure: Figure) -> str:
    """Return the history of a figure's run as an SVG file."""
    run = LessonRun(Setting(sites=figure.sites, shows=figure.shows), recording=True)
    assert run.narrator is not None
    with planted(protocol(figure.mistake)):
        for move in figure.moves.split(", "):
            play(run, [move])
            if move in figure.notes:
                run.narrator.note(*figure.notes[move])
    assert violated_in(run)[:1] == ([figure.violates] if figure.violates else []), violated_in(run)
    return as_file(plain_model(run), figure.title, with_stage=False)


def plain_model(run: LessonRun) -> Model:
    """Return a run without the decisions on views, the packets that never arrive, and the marks of a violation."""
    model, _ = model_of(run)
    entries = [
        None if isinstance(entry, Packet) and (entry.fate == "in flight" or entry.label == "Commit") else entry
        for entry in model.mechanism.entries
    ]
    events = [event for step in model.steps for event in step.events]
    return Model(model.record, events, mechanism=attrs.evolve(model.mechanism, entries=entries))
