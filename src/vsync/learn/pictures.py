"""The picture of a lesson's run: the part of the mechanism that the lesson is about, with clocks and values."""

from __future__ import annotations

import operator
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import groupby
from string import digits
from typing import Final, NamedTuple

import attrs

from vsync.check.explanations.explain import Explanation, explanations
from vsync.check.show.diagram import Diagram
from vsync.check.show.layout import laid_out
from vsync.check.show.mechanism import Mechanism, Note, Packet, Step
from vsync.learn.facts import causes_in, record_of, views_of
from vsync.learn.run import FAST, FIRST_LINE, SLOW, LessonRun
from vsync.sim.environment.network import Channel
from vsync.traces.format import Multicasted
from vsync.traces.record import Record

SHOWN: Final = ("messages", "packets", "flushes", "numbers", "counters", "vectors")
"""What a lesson can ask for: packets that bring a message, which are always drawn; all packets; the packets and steps
of the flush; and one kind of stamps."""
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
    if run.setting.one_order:  # the checker is told that they are uniform, but they are plain ABCASTs
        events = [
            attrs.evolve(e, primitive="abcast") if isinstance(e, Multicasted) and e.primitive == "uniform" else e
            for e in events
        ]
    return record, laid_out(record, events, marked=marked, mechanism=mechanism_of(run), width=width), found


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


def in_flight(run: LessonRun) -> Iterator[tuple[Channel, list[Packet], bool]]:
    """Yield each link with its packets, and whether the first stands for all, as many follow that bring no message."""
    assert run.narrator is not None, "only a run that records can be drawn"
    for channel, own in groupby(run.narrator.in_flight(), lambda each: each[0]):
        packets = [packet for _, packet in own]
        yield channel, packets, len(packets) > 2 and not any(each.has_message for each in packets[1:])


def mechanism_of(run: LessonRun) -> Mechanism:
    """The packets and notes that the picture of a run shows, and the clocks and values beside its events."""
    assert run.narrator is not None, "only a run that records can be drawn"
    shows, clocks = run.setting.shows, clocks_of(run)
    senders = {event["message"]: event["process"] for event in run.events if event["event"] == "multicast"}

    def reading(clock: Clock, who: str) -> str:
        if "vectors" in shows:
            return f"[{','.join(str(clock.vector[name]) for name in clocks.last)}]"
        return f"[{clock.counter}]" if "counters" in shows else f"#{clock.vector[who]}" if "numbers" in shows else ""

    def stamped(packet: Packet) -> Packet:
        stamp = reading(clocks.stamps[packet.label], senders[packet.label]) if packet.label in senders else ""
        return attrs.evolve(packet, label=f"{packet.label} {stamp}".strip())

    steps = _links_together(run.narrator.mechanism.steps)
    steps = [step if step in run.delayed or _is_shown(step, shows) else None for step in steps]
    steps = [stamped(step) if isinstance(step, Packet) else step for step in steps]
    for index, note, missing in _missing_causes(run, steps) if {"vectors", "numbers"} & {*shows} else ():
        stamp, sender = clocks.stamps[note.held_back], senders[note.held_back]
        needed = reading(stamp._replace(vector=stamp.vector - Counter([sender])), sender)
        steps[index] = attrs.evolve(note, details=(f"needs {needed}", f"waits for {', '.join(missing)}"))
    for channel, packets, is_one in in_flight(run):
        for packet in map(stamped, packets[: 1 if is_one else None]):
            label = f"{packet.label} (+{len(packets) - 1} more)" if is_one else packet.label
            steps.append(attrs.evolve(packet, label=label, fate="held" if channel in run.held else "in flight"))
    details = _values(run)
    for line, reasons in _reasons(run):
        details[line] = (*reasons, *details[line])
    for line, event in enumerate(run.events, start=FIRST_LINE):
        kind, who = event["event"], event["process"]
        is_news = kind == "deliver" and senders[event["message"]] != who
        if (text := reading(clocks.after[line], who)) and kind == "multicast":
            details[line] += (text if "numbers" in shows else f"stamp {text}",)
        elif text and "numbers" not in shows and (is_news or (kind == "install" and event["view"]["id"] == 1)):
            details[line] += (f"clock {text}",)
    return attrs.evolve(run.narrator.mechanism, steps=steps, details=details)


def _is_shown(step: Step, shows: tuple[str, ...]) -> bool:
    match step:
        case Note(topic="flush"):
            return "flushes" in shows
        case Note(topic="agreement"):
            return "packets" in shows
        case Packet(topic="flush") if "flushes" in shows:
            return True
        case Packet():
            return "packets" in shows or (step.has_message and not step.is_redundant)
    return True


def _links_together(steps: list[Step]) -> list[Step]:
    """Return the steps with one note for the links of a process that are held, or released, in a row."""
    merged, firsts = [*steps], dict[tuple[str, str], int]()
    for index, step in enumerate(steps):
        if not (isinstance(step, Note) and step.text.startswith((SLOW, FAST))):
            firsts.clear()
            continue
        words, _, to = step.text.rpartition(" ")
        firsts.pop((step.process, FAST if words == SLOW else SLOW), None)
        if (first := firsts.setdefault((step.process, words), index)) != index:
            note = merged[first]
            assert isinstance(note, Note)
            merged[first], merged[index] = attrs.evolve(note, text=f"{note.text}, {to}"), None
    return merged


def _missing_causes(run: LessonRun, steps: list[Step]) -> Iterator[tuple[int, Note, list[str]]]:
    """Yield each note on a message that waits for its causes: with its index, and those that are not delivered yet."""
    causes, delivered = causes_in(run), {who: set[str]() for who, views in views_of(run).items() if views[0][0] == 1}
    for index, step in enumerate(steps):
        if isinstance(step, int) and (event := run.events[step - FIRST_LINE])["event"] == "deliver":
            delivered.get(event["process"], set()).add(event["message"])
        elif isinstance(step, Note) and step.held_back in causes and step.process in delivered and not step.details:
            missing = sorted(causes[step.held_back] - delivered[step.process])
            yield from [(index, step, missing)] if missing else []


def _reasons(run: LessonRun) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Yield the lines of events with what lets them happen: an ABCAST's number, each `Ready`, or an exclusion."""
    assert run.narrator is not None
    numbers, shows, arrived = run.narrator.numbers, run.setting.shows, set[tuple[str, str, str]]()
    senders = {event["message"]: event["process"] for event in run.events if event["event"] == "multicast"}
    for step in run.narrator.mechanism.steps:
        if isinstance(step, Packet) and step.fate == "arrived":
            arrived.add((step.source, step.to, step.label))
        if not isinstance(step, int):
            continue
        match run.events[step - FIRST_LINE]:
            case {"event": "deliver", "message": message} if message in numbers and "packets" in shows:
                tied = sorted({senders[other] for other in senders if numbers.get(other) == numbers[message]})
                tie = [f"tie: {' before '.join(tied)}"] if tied[1:] and senders[message] == tied[0] else []
                yield step, (f"number {numbers[message]}", *tie)
            case {"event": "install", "process": who, "view": view} if "flushes" in shows:
                others = {*view["members"]} - {who}
                if others and all((other, who, f"Ready {view['id']}") in arrived for other in others):
                    yield step, ("has every Ready",)
            case {"event": "crash", "process": who} if not {f"crash {who.rstrip(digits)}", f"kill {who}"} & {*run.made}:
                yield step, ("is excluded, so it stops",)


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
