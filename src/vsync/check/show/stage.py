"""The stage: the present state of a run, with a card for each process and the packets that travel between them.

The picture of a step consists of *layers*, pieces of SVG that are joined in the order of their names: the links, the
frame and the rows of each card, and the packets on each link. For each step, only the layers that it changes are
drawn. So a page needs no drawing code of its own, and even the page of a long run is small and quick to write.
"""

from collections.abc import Iterator

from vsync.check.show.cards import Content, content_of, frame, frame_key
from vsync.check.show.markup import quoteattr
from vsync.check.show.model import Model, ProcessState
from vsync.check.show.network import Layers, Network
from vsync.check.show.seating import Box, Seating, card_width


class Stage:
    """Draws the cards of the processes and the packets between them, for each step in the range `steps`.

    `width` is `WIDE` or `NARROW`. `card_height` is the minimum height of a card.
    """

    def __init__(self, model: Model, width: int, steps: range, card_height: int = 0) -> None:
        self._model, self._steps, self._changes = model, steps, model.changes_in(steps)
        self._width, self._contents = card_width(model.seat_count, width), dict[object, Content]()
        # The heights of the cards decide where they stand, so their rows have to be drawn first.
        heights = [card_height] * model.seat_count
        self._rows: list[list[str]] = []
        for change in self._changes:
            self._rows.append(rows := [])
            for seat, state in change.processes.items():
                svg, height = self._content(state)
                rows.append(svg)
                if height > heights[seat]:
                    heights[seat] = height
        self.seating = Seating(heights, width)

    def changes(self) -> Iterator[Layers]:
        """Yields, for each step, the SVG of the layers that the step changes. The first step has all layers."""
        network, processes, frames = Network(self._model, self.seating), dict[int, ProcessState](), dict[int, object]()
        all_queues = self._model.queues_in(self._steps)
        for change, queues, all_rows in zip(self._changes, all_queues, self._rows, strict=True):
            processes |= change.processes
            layers = network.layers_of(change.step, queues, processes)
            for (seat, state), rows in zip(change.processes.items(), all_rows, strict=True):
                if (key := frame_key(state)) != frames.get(seat):
                    frames[seat] = key
                    layers[str(seat)] = self._frame(seat, state)
                    if state.name in self._model.mechanism.hosts:
                        layers["!hosts"] = self._hosts(processes)
                layers[f"{seat} rows"] = rows
            yield layers

    def _content(self, state: ProcessState) -> Content:
        """Returns the SVG of a card's rows, and its height.

        The result is cached, since members often have equal rows.
        """
        host = self._model.mechanism.hosts.get(state.name)
        # The model keeps each `inside`, so its identity can stand for it.
        key = host, state.status, state.delivered, state.deliveries, state.given, state.facts, id(state.inside)
        if (content := self._contents.get(key)) is None:
            svg, height = content_of(self._model, self._width, state, host)
            content = self._contents[key] = f"{svg}</g>", height
        return content

    def _frame(self, seat: int, state: ProcessState) -> str:
        """Returns the SVG that opens a card's `<g>` element and draws its frame.

        The SVG of the card's rows closes the element.
        """
        box = self.seating.boxes[seat]
        return (
            f'<g class="process" data-process={quoteattr(state.name)} transform="translate({box.left} {box.top})">'
            + frame(state, self._model, box.right - box.left, box.bottom - box.top)
        )

    def _hosts(self, processes: dict[int, ProcessState]) -> str:
        """Returns the SVG of a background panel around the cards of the processes that share a computer.

        A panel is left out if it would overlap the card of another process.
        """
        seats, boxes, shared = self._model.seats, self.seating.boxes, dict[str, list[Box]]()
        for seat, state in processes.items():
            if (host := self._model.mechanism.hosts.get(state.name, "")) in seats:
                shared.setdefault(host, [boxes[seats[host]]]).append(boxes[seat])
        panels = ""
        for own in shared.values():
            lefts, tops, rights, bottoms = zip(*own, strict=True)
            panel = Box(min(lefts) - 7, min(tops) - 7, max(rights) + 7, max(bottoms) + 7)
            if not any(panel.meets(box) for box in boxes if box not in own):
                size = f'width="{panel.right - panel.left}" height="{panel.bottom - panel.top}"'
                panels += f'<rect class="host" x="{panel.left}" y="{panel.top}" {size} rx="18"/>'
        return panels
