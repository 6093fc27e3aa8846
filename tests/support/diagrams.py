"""Finds what overlaps in a diagram."""

from collections import defaultdict


def collisions(diagram):
    """Return the labels that meet another label, the line of a process or an arrow, or that leave the diagram."""
    parts = [*diagram.spots, *diagram.notes, *diagram.arrows, *diagram.lines]
    labels = [label for part in parts for label in part.labels if label.text]
    boxes = [(each.x, each.y - 10, each.x + each.width, each.y + 3) for each in labels]
    strokes = [(line.x - 4, 30, line.x + 4, diagram.height) for line in diagram.lines]
    for arrow in diagram.arrows:
        (x1, y1), lane, (x2, y2) = arrow.start, arrow.lane, arrow.end
        strokes += [
            (min(x1, lane), y1, max(x1, lane), y1 + 6),
            (lane - 1, min(y1, y2), lane + 1, max(y1, y2)),
            (min(lane, x2), y2 - 1, max(lane, x2), y2 + 1),
        ]
    near = defaultdict(list)
    for box in (*boxes, *strokes):
        for strip in range(box[1] // 50, box[3] // 50 + 1):
            near[strip].append(box)
    return [
        label
        for label, box in zip(labels, boxes, strict=True)
        if box[2] > diagram.width
        or any(_meet(box, other) for y in (box[1], box[3]) for other in near[y // 50] if other is not box)
    ]


def _meet(one, other):
    return one[0] < other[2] and other[0] < one[2] and one[1] < other[3] and other[1] < one[3]
