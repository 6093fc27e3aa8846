"""A run as one still picture: an SVG file without scripts or fonts, for documents, slides and notebooks.

It has the stage at one step, and the history below it. A long history continues on further lines, like a musical score.
"""

from collections.abc import Collection, Iterator
from typing import Final

from vsync.check.explanations.explain import Explanation
from vsync.check.show.captions import caption_of, sentence_of
from vsync.check.show.history import History, history_of
from vsync.check.show.labels import LARGE, NORMAL, text_at, wrapped
from vsync.check.show.markup import quoteattr
from vsync.check.show.model import Model
from vsync.check.show.seating import WIDE
from vsync.check.show.selection import opening_step
from vsync.check.show.stage import Stage
from vsync.check.show.style import LIGHT, rules
from vsync.traces.format import Marked

MARGIN: Final = 16
WIDTH_MAX: Final = 1400
LINE_HEIGHT: Final = 22


def as_file(
    model: Model,
    title: str,
    explanation: Explanation | None = None,
    *,
    shown: Collection[int] | None = None,
    step: int | None = None,
    history_first: bool = False,
    with_stage: bool = True,
) -> str:
    """Returns the text of an SVG file with a still picture of a run.

    Args:
        model: The run.
        title: The heading.
        explanation: The violation that the picture is to explain.
        shown: The steps to draw in the space-time diagram (the history); by default all.
        step: The step that the stage shows; by default the one at which a page opens.
        history_first: Whether the history stands above the stage.
        with_stage: If false, the picture has only the history.
    """
    steps = range(len(model.steps)) if shown is None else shown
    step = opening_step(model, steps) if step is None else step
    history, stage = history_of(model, shown), Stage(model, WIDE, range(step, step + 1))
    sheet = _Sheet(max(stage.seating.width, min(WIDTH_MAX, history.margin + history.width)) + 2 * MARGIN)
    sheet.write(title, "large bold", LARGE)
    caption, now = caption_of(model.steps[step], model), history.times[step] if step < max(steps) else None
    if not with_stage:
        sheet.add_history(history, model, None)
    elif history_first:
        sheet.add_history(history, model, now)
        sheet.write(f"Now: {caption}", "", NORMAL)
        sheet.add_stage(stage)
    else:
        sheet.add_stage(stage)
        sheet.write(caption, "", NORMAL)
        sheet.add_history(history, model, now)
    for text, classes in (*_changes(model, steps), *_explanation_lines(explanation)):
        sheet.write(text, classes, NORMAL)
    width, height = sheet.width, sheet.y + MARGIN
    return (
        f'<svg class="vsync" xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
        f'viewBox="0 0 {width} {height}" role="img" aria-label={quoteattr(title)}>'
        f"<style>{rules(LIGHT, '.vsync')}.vsync .ack {{ display: none; }}</style>"
        f'<rect class="paper" width="{width}" height="{height}"/>\n{"".join(sheet.parts)}</svg>\n'
    )


class _Sheet:
    """Stacks the parts of a still picture from top to bottom. `y` is the height used so far."""

    def __init__(self, width: int) -> None:
        self.width, self.y = width, MARGIN - 6
        self.parts: list[str] = []

    def write(self, text: str, classes: str, size: int) -> None:
        for line in wrapped(text, self.width - 2 * MARGIN, size, bold="bold" in classes):
            self.y += LINE_HEIGHT
            self.parts.append(text_at(MARGIN, self.y, line, f"words {classes}".strip()) + "\n")

    def add_stage(self, stage: Stage) -> None:
        top, height, layers = self.y + 12, stage.seating.height + 12, next(stage.changes())
        self.parts += (
            f'<rect class="floor" x="{MARGIN}" y="{top}" width="{self.width - 2 * MARGIN}" height="{height}" rx="14"/>',
            f'<g class="stage" transform="translate({(self.width - stage.seating.width) // 2} {top + 6})">',
            f"{''.join(layers[name] for name in sorted(layers))}</g>\n",
        )
        self.y = top + height + 4

    def add_history(self, history: History, model: Model, now: int | None) -> None:
        room = self.width - 2 * MARGIN - history.margin
        for left in range(0, history.width, room):
            self.y += 14
            below, above = history.window(left, left + room)
            if now is not None and left <= now < left + room:
                below += f'<path class="now" d="M{now + 11} 22V{history.height}"/>'
            # Of the processes that share a seat, the margin names the first on this line. The history names the others.
            names: dict[int, str] = {}
            for name, seat in model.seats.items():
                if history.begins.get(name, 0) < (left if seat in names else left + room):
                    names[seat] = name
            self.parts += (
                f'<g transform="translate({MARGIN} {self.y})">',
                *(history.name_of(seat, name) for seat, name in names.items()),
                f'</g><svg class="history" x="{MARGIN + history.margin}" y="{self.y}" width="{room}" '
                f'height="{history.height}" viewBox="{left} 0 {room} {history.height}">{below}{above}</svg>\n',
            )
            self.y += history.height


def _changes(model: Model, steps: Collection[int]) -> Iterator[tuple[str, str]]:
    """Yields a sentence for each step of a TLA+ counterexample that says which variables it changes, with CSS classes.

    A still picture lists these sentences, because it cannot show a caption for each step.
    """
    for step in sorted(steps):
        for event in model.steps[step].events:
            if isinstance(event, Marked) and isinstance(event.label, list) and event.label[1:]:
                yield str(sentence_of(event, model)), ""


def _explanation_lines(explanation: Explanation | None) -> Iterator[tuple[str, str]]:
    if explanation:
        yield f"{explanation.guarantee} is broken. {explanation.rule}", "bold bad"
        yield from ((f"{step}.", "") for step in explanation.because)
        yield f"However, {explanation.however}.", "bold"
