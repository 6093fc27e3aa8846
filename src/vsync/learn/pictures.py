"""The picture of a lesson's run: the part of the mechanism that the lesson is about, with clocks and values."""

from __future__ import annotations

import operator
import re
from collections import Counter, defaultdict
from typing import Final, NamedTuple

import attrs

from vsync.check.explain import Explanation, explanations
from vsync.learn.facts import record_of, views_of
from vsync.learn.run import FIRST_LINE, LessonRun
from vsync.show.diagram import Diagram
from vsync.show.layout import laid_out
from vsync.show.mechanism import Mechanism, Note, Packet, Step
from vsync.traces.record import Record

SHOWN: Final = ("messages", "packets", "numbers", "counters", "vectors")
"""What a lesson can ask for: packets with messages, which are always drawn; all packets; and one kind of stamps."""
CHANGE: Final = re.compile(r"(\w+) ([-+*])(\d{1,9})")
_OPERATORS: Final = {"+": operator.add, "-": operator.sub, "*": operator.mul}


class Clock(NamedTuple):
    """A reading of Lamport's clock, and of a vector clock."""

    counter: int
    vector: Counter[str]


class Clocks(NamedTuple):
    """The stamp of each message, the last clock of each process, and its clock after each event, by line."""

    stamps: dict[str, Clock]
    last: dict[str, Clock]
    after: dict[int, Clock]


def picture_of(run: LessonRun, width: int | None = None) -> tuple[Record, Diagram, tuple[Explanation, ...]]:
    """The run, its diagram, and why it is wrong, if it is. The run must have been recording."""
    record = record_of(run)
    found = explanations(record, run.checker.result()) if run.violations else ()
    marked = [event.line for event in found[0].events] if found else []
    events = [e for e in record.events if getattr(e, "state", "") != "{}" or e.line in marked]
    return record, laid_out(record, events, marked=marked, mechanism=_mechanism_of(run), width=width), found


def clocks_of(run: LessonRun) -> Clocks:
    """What Lamport's clock and a vector clock show in a run. Both count multicasts only."""
    clocks = Clocks({}, dict.fromkeys(views_of(run), start := Clock(0, Counter())), {})
    for line, event in enumerate(run.events, start=FIRST_LINE):
        who, message = event["process"], event.get("message", "")
        counter, vector = clocks.last.get(who, start)
        if event["event"] == "multicast":
            clocks.last[who] = clocks.stamps[message] = Clock(counter + 1, vector + Counter([who]))
        elif event["event"] == "deliver":
            stamp = clocks.stamps[message]
            clocks.last[who] = Clock(max(counter, stamp.counter), vector | stamp.vector)
        clocks.after[line] = clocks.last.get(who, start)
    return clocks


def _mechanism_of(run: LessonRun) -> Mechanism:
    assert run.narrator is not None, "only a run that records can be drawn"
    narrator, shows, clocks = run.narrator, run.setting.shows, clocks_of(run)

    def reading(clock: Clock, who: str) -> str:
        if "vectors" in shows:
            return f"[{','.join(str(clock.vector[name]) for name in clocks.last)}]"
        return f"[{clock.counter}]" if "counters" in shows else f"#{clock.vector[who]}" if "numbers" in shows else ""

    senders = {event["message"]: event["process"] for event in run.events if event["event"] == "multicast"}

    def drawn(step: Step) -> Step:
        if isinstance(step, Packet) and step.label in senders:
            stamp = reading(clocks.stamps[step.label], senders[step.label])
            return attrs.evolve(step, label=f"{step.label} {stamp}".strip())
        is_minor = (isinstance(step, Note) and step.is_minor) or (isinstance(step, Packet) and not step.has_message)
        return None if is_minor and "packets" not in shows else step

    steps = [*map(drawn, narrator.mechanism.steps)]
    for channel, packet in narrator.in_flight():
        shown = drawn(packet) or packet
        assert isinstance(shown, Packet)
        steps.append(attrs.evolve(shown, fate="held" if channel in run.held else "in flight"))
    details = _values(run)
    for line, event in enumerate(run.events, start=FIRST_LINE):
        kind, who = event["event"], event["process"]
        is_news = kind == "deliver" and senders[event["message"]] != who
        if (text := reading(clocks.after[line], who)) and kind == "multicast":
            details[line] += (text if "numbers" in shows else f"stamp {text}",)
        elif text and "numbers" not in shows and (is_news or (kind == "install" and event["view"]["id"] == 1)):
            details[line] += (f"clock {text}",)
    return attrs.evolve(narrator.mechanism, steps=steps, details=details)


def _values(run: LessonRun) -> defaultdict[int, tuple[str, ...]]:
    """The value of each first member's copy, after each event that installs a view or changes it."""
    details = defaultdict[int, tuple[str, ...]](tuple)
    if not run.setting.value:
        return details
    name, first = run.setting.value[0].split()
    changes = {found[1]: found for each in run.setting.value[1:] if (found := CHANGE.fullmatch(each))}
    values = {who: int(first) for who, views in views_of(run).items() if views[0][0] == 1}
    for line, event in enumerate(run.events, start=FIRST_LINE):
        who, change = event["process"], changes.get(event["message"]) if event["event"] == "deliver" else None
        if who in values and change:
            values[who] = _OPERATORS[change[2]](values[who], int(change[3]))
        if who in values and (change or event["event"] == "install"):
            details[line] = (f"{name} {values[who]}",)
    return details
