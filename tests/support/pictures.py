"""Reads pictures and pages as their readers would: their words, and what overlaps."""

import base64
import json
import re
import zlib
from itertools import combinations
from pathlib import Path
from xml.etree import ElementTree


def playbacks_in(page):
    """Return the data of each sheet of a page."""
    text = Path(page).read_text(encoding="utf-8")
    return [*map(json.loads, re.findall(r'<script class="playback"[^>]*>(.*?)</script>', text))]


def chunks_of(playback):
    unpacked = lambda text: json.loads(zlib.decompress(base64.b64decode(text)))  # noqa: E731
    return [unpacked(chunk) if isinstance(chunk, str) else chunk for chunk in playback["chunks"]]


def text_of(page):
    """Return all that a page contains, with its compressed parts unpacked."""
    chunks = [chunks_of(playback) for playback in playbacks_in(page)]
    return Path(page).read_text(encoding="utf-8") + json.dumps(chunks, ensure_ascii=False)


def steps_in(playback):
    return [step for chunk in chunks_of(playback) for step in chunk["steps"]]


def parsed(svg):
    return ElementTree.fromstring(f"<svg>{svg}</svg>")


def history_in(playback):
    """Return the history around the first steps, which is all of a short run."""
    chunk = chunks_of(playback)[0]
    return parsed(chunk["below"] + chunk["above"])


def stage_at(playback, step=-1, layout="wide"):
    steps, layers = steps_in(playback), {}
    for each in steps[: step % len(steps) + 1]:
        layers |= each["changes"][layout]
    return parsed("".join(layers[name] for name in sorted(layers)))


def having(tree, name):
    """Return the elements of this class."""
    return [each for each in tree.iter() if name in each.get("class", "").split()]


def words(tree):
    return " ".join(each.text or "" for each in tree.iter() if each.tag.endswith("text"))


def cards_at(playback, step=-1):
    return {each.get("data-process"): words(each) for each in having(stage_at(playback, step), "process")}


def all_words(playback):
    """Return the captions, and what the history and each stage say."""
    steps = steps_in(playback)
    stages = (words(stage_at(playback, index)) for index in range(len(steps)))
    return " ".join([*(step["caption"] for step in steps), words(history_in(playback)), *stages])


def place_of(group):
    """Return where a card, a packet or a mark stands, or where an arrow begins."""
    x, y = map(int, re.findall(r"-?\d+", group.get("transform", "0 0")))
    return x, y


def tip_of(arrow):
    (x, y), (dx, dy) = place_of(arrow), map(int, arrow[1].get("d").removeprefix("M0 0L").split())
    return x + dx, y + dy


def overlapping(tree):
    """Return the pairs of cards, packets and labels that overlap. Each of them begins with a rectangle."""
    boxes = []
    for group in (*having(tree, "process"), *having(tree, "packet")):
        boxes.append((words(group), _box(group.find("rect"), *place_of(group))))
    for group in tree.iter("g"):
        if group.get("data-step") and (labels := having(group, "label")):
            backing = [*group][[*group].index(labels[0]) - 1]
            boxes.append((labels[0].text, _box(backing, *place_of(group))))
    return [(one, other) for (one, a), (other, b) in combinations(boxes, 2) if _meet(a, b)]


def _box(rectangle, x, y):
    left, top, width, height = (float(rectangle.get(name, 0)) for name in ("x", "y", "width", "height"))
    return x + left, y + top, x + left + width, y + top + height


def _meet(one, other):
    return one[0] < other[2] and other[0] < one[2] and one[1] < other[3] and other[1] < one[3]
