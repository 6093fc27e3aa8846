"""Draws packets in flight below the last events of a diagram, each as a label on a dashed arrow.

Spec: Network.
"""

from collections.abc import Sequence
from typing import Final

import attrs

from vsync.show.layout import LEFT, Diagram, Packet

ROW_HEIGHT: Final = 26
LETTERS_MAX: Final = 20


def with_packets(diagram: Diagram, packets: Sequence[tuple[str, str, str, bool]]) -> Diagram:
    """Returns the diagram with packets added, each given as source, destination, label and whether it is held.

    The lines of running processes are extended to make space for them.
    """
    x = {line.process: line.x for line in diagram.lines}
    bottom, drawn = diagram.height - LEFT, list[Packet]()
    for number, (source, to, text, is_held) in enumerate(packets):
        if source in x and to in x:
            label = text if len(text) <= LETTERS_MAX else text[: LETTERS_MAX - 1] + "…"
            y = bottom + ROW_HEIGHT * len(drawn) + ROW_HEIGHT // 2
            drawn.append(Packet(number=number, start=x[source], end=x[to], y=y, label=label, is_held=is_held))
    more = ROW_HEIGHT * len(drawn)
    lines = [line if line.ends else attrs.evolve(line, bottom=bottom + more) for line in diagram.lines]
    return attrs.evolve(diagram, lines=tuple(lines), height=diagram.height + more, packets=tuple(drawn))
