"""Builds the *playback* of a run: the pictures of all steps as JSON, which `viewer.js` only has to display.

The steps are grouped into *chunks*. A chunk has its part of the space-time diagram, the whole stage for its first step,
and only the changed layers for its other steps. So the viewer can jump to any step by reading one chunk. The chunks of
a long run are compressed, and the viewer unpacks each only when it needs it.
"""

import base64
import zlib
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

from vsync.check.show.captions import caption_of, row_of
from vsync.check.show.history import History, history_of
from vsync.check.show.mechanism import Packet
from vsync.check.show.model import Model, as_json, source_text
from vsync.check.show.seating import NARROW, WIDE
from vsync.check.show.selection import SHORT_STEPS, opening_step
from vsync.check.show.stage import Stage
from vsync.check.show.steps import Exclusion, Sending, Step
from vsync.traces.format import Crashed, Installed
from vsync.traces.writer import event_fields

HEIGHT: Final = 580
"""The height that the stage and the history share on a laptop's screen, at the width `WIDE`."""
CHUNK_STEPS: Final = 100
WINDOW_MARGIN: Final = 1200
"""How many pixels of the diagram a chunk includes on each side of its steps, so that it fills a wide screen."""
NARROW_STEPS_MAX: Final = 2000
"""A run with more steps gets no separate layout for narrow screens, which would double the time to draw the stage."""
LANDMARKS_MAX: Final = 200


def playback_of(
    model: Model, steps: range | None = None, *, is_for_file: bool = False, card_height: int = 0
) -> dict[str, Any]:
    """Returns the JSON data from which the viewer shows a run: the range `steps`, or all steps if that is None.

    With `is_for_file`, the data includes the trace's line for each event, and is compressed unless the run is very
    short. `card_height` is a minimum height for the cards, which leaves room for later steps if the run is still going
    on.
    """
    playback, chunks = playback_in_pieces(model, steps, is_for_file=is_for_file, card_height=card_height)
    return playback | {"chunks": [*chunks]}


def playback_in_pieces(
    model: Model, steps: range | None, *, is_for_file: bool, card_height: int = 0
) -> tuple[dict[str, Any], Iterator[dict[str, Any] | str]]:
    """Returns the same data as `playback_of`, but in two parts: the general fields, and an iterator over the chunks.

    Each chunk of steps is drawn only when the iterator reaches it.
    """
    steps = steps or range(len(model.steps))
    widths = {"wide": WIDE, "narrow": NARROW} if len(steps) <= NARROW_STEPS_MAX else {"wide": WIDE}
    stages = {name: Stage(model, width, steps, card_height) for name, width in widths.items()}
    history = history_of(model, steps, HEIGHT - stages["wide"].seating.height)
    chunks = _chunks(_steps(model, steps, history, stages, with_sources=is_for_file), history)
    is_plain = len(steps) <= SHORT_STEPS or not is_for_file
    packets = (item.packet for step in model.steps for item in step.items if isinstance(item, Sending))
    playback = {
        "count": len(steps),
        "first": model.places[steps[0]],
        "last_number": model.steps[steps[-1]].number,
        "opens_at": opening_step(model, steps) - steps[0],
        "stages": {name: [stage.seating.width, stage.seating.height] for name, stage in stages.items()},
        "history": {
            "height": history.height,
            "width": history.margin + history.width,
            "margin": history.margin,
            "is_fitted": history.is_fitted,
        },
        "has_acknowledgements": any(packet.is_acknowledgement for packet in packets),
        "landmarks": _landmarks(model, steps),
        "marked": {
            line: model.step_of[line] - steps[0] for line in model.marks if model.step_of.get(line, -1) in steps
        },
        "chunk_steps": CHUNK_STEPS,
    }
    return playback, chunks if is_plain else map(_compressed, chunks)


def _steps(
    model: Model, steps: range, history: History, stages: dict[str, Stage], *, with_sources: bool
) -> Iterator[dict[str, Any]]:
    """Yields the viewer's JSON data for each step: its x position in the diagram, its caption, and what it changes.

    The changes cover the layers of each stage, the names in the diagram's margin, and the rows of the table of
    processes.
    """
    names: dict[int, str] = {}
    all_layers = zip(*(stage.changes() for stage in stages.values()), strict=True)
    for index, (step, processes), layers in zip(steps, model.changes_in(steps), all_layers, strict=True):
        changes: dict[str, Any] = dict(zip(stages, layers, strict=True)) | {"names": {}, "rows": {}}
        for seat, state in processes.items():
            changes["rows"][seat] = row_of(state, model)
            if names.get(seat) != state.name:
                names[seat], changes["names"][seat] = state.name, history.name_of(seat, state.name)
        yield {
            "time": history.times[index],
            "number": step.number,
            "caption": caption_of(step, model),
            "is_minor": step.is_only_acknowledgements and model.has_trace,
            "sources": _sources(model, step) if with_sources and model.has_trace else [],
            "changes": changes,
        }


def _sources(model: Model, step: Step) -> list[tuple[int, str]]:
    known, fields = model.sources, model.record.fields
    return [(e.line, known.get(e.line) or source_text(fields.get(e.line) or event_fields(e))) for e in step.events]


def _chunks(steps: Iterator[dict[str, Any]], history: History) -> Iterator[dict[str, Any]]:
    whole: dict[str, dict[Any, Any]] = {}  # all changes so far, merged; each chunk begins with a copy
    while chunk := [*islice(steps, CHUNK_STEPS)]:
        for step in chunk:
            for part, layers in step["changes"].items():
                whole.setdefault(part, {}).update(layers)
            if step is chunk[0]:
                step["changes"] = {part: {**layers} for part, layers in whole.items()}
        left = max(0, chunk[0]["time"] - WINDOW_MARGIN)
        right = min(history.width, chunk[-1]["time"] + WINDOW_MARGIN)
        below, above = history.window(left, right)
        yield {"left": left, "right": right, "below": below, "above": above, "steps": chunk}


def _compressed(chunk: dict[str, Any]) -> str:
    return base64.b64encode(zlib.compress(as_json(chunk), 1)).decode()


def _landmarks(model: Model, steps: range) -> list[tuple[int, str, str]]:
    """Returns the notable steps to flag above the viewer's slider: new views, failures and the events of a violation.

    Each result has the step's index within `steps`, its kind, and a short description.
    """
    found: dict[str, list[tuple[int, str, str]]] = {"view": [], "failure": [], "violation": []}
    views = set()
    for index in steps:
        for item in model.steps[index].items:
            if type(item) in (Packet, Sending):
                continue
            place = index - steps[0]
            if isinstance(item, Installed) and model.is_drawn_group(item) and (item.group, item.view) not in views:
                views.add((item.group, item.view))
                found["view"].append((place, "view", f"{item.group} view {item.view.id}".strip()))
            elif isinstance(item, (Crashed, Exclusion)):
                verb = "crashes" if isinstance(item, Crashed) else "is excluded"
                found["failure"].append((place, "failure", f"{item.process} {verb}"))
            if number := model.marks.get(getattr(item, "line", 0)):
                found["violation"].append((place, "violation", f"event {number} of those that break the guarantee"))
    return [each for of_kind in found.values() for each in of_kind[:: 1 + len(of_kind) // LANDMARKS_MAX]]
