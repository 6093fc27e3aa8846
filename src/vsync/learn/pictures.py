"""The picture of a lesson's run: the part of the mechanism that the lesson is about, with clocks and values."""

from __future__ import annotations

import operator
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from string import digits
from typing import Final, NamedTuple

import attrs

from vsync.check.explanations.explain import Explanation, explanations
from vsync.check.show.mechanism import Entry, Inside, Mechanism, Note, Packet
from vsync.check.show.model import Model
from vsync.check.show.selection import as_it_ends
from vsync.errors import InputError
from vsync.learn.facts import record_of, views_of
from vsync.learn.one_order import plain_explanations
from vsync.learn.run import FAST, FIRST_LINE, SLOW, LessonRun
from vsync.traces.format import CBCAST, Header, Installed, Multicasted, ServiceEvent

SHOWN: Final = ("messages", "packets", "votes", "flushes", "numbers", "counters", "vectors")
"""What a lesson can ask for: packets that bring a message, which are always drawn; all packets; those of the voting
on a view; the packets and steps of the flush; and one kind of stamps."""
EXCLUDED: Final = "it is excluded"
CHANGE: Final = re.compile(r"(\w+) ([-+*])(\d{1,9})")
_WORDS: Final = {"voting": "votes", "flush": "flushes"}
"""The word of `SHOWN` that asks for the rounds of a topic."""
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


def model_of(run: LessonRun, coming: Sequence[str] = ()) -> tuple[Model, tuple[Explanation, ...]]:
    """The run as the viewer takes it, and why it is wrong, if it is. The run must have been recording.

    The writes among the `coming` moves are drawn on their way to the disk, since a question is about to ask of them.
    """
    record, mechanism = record_of(run), mechanism_of(run)
    found = tuple(map(citing_events, explanations_of(run)))
    marked = [event.line for event in found[0].events] if found else []
    stops = {line for line, details in mechanism.details.items() if details == (EXCLUDED,)}
    events = [
        e
        for e in as_it_ends(record, Header(), marked, stops).events
        if getattr(e, "state", "") != "{}" or e.line in marked
    ]
    if writes := [move.split() for move in coming if " writes " in move]:
        mechanism = run.disk.awaiting([(who, text, run.token_of(who)) for who, _, text in writes], mechanism)
    return Model(record, events, marked=marked, mechanism=mechanism), found


def explanations_of(run: LessonRun) -> Sequence[Explanation]:
    """Return why a run is wrong, if it is. The sentences cite its events by their lines."""
    found = explanations(record_of(run, as_checked=True), run.checker.result()) if run.violations else ()
    return tuple(plain_explanations(found))


def citing_events(found: Explanation) -> Explanation:
    """Return an explanation that cites its events by their numbers in its list, in place of their lines in the log."""
    numbers = {str(event.line): str(number) for number, event in enumerate(found.events, start=1)}

    def renumbered(citation: re.Match[str]) -> str:
        if any(line not in numbers for line in re.findall(r"\d+", citation[0])):
            return citation[0]  # an event that is not listed has only its line
        return re.sub(r"\d+", lambda line: numbers[line[0]], citation[0]).replace("line", "event")

    def cited(sentence: str) -> str:
        return re.sub(r"\blines? \d+(?:(?:, | and )\d+)*", renumbered, sentence)

    return attrs.evolve(found, because=tuple(map(cited, found.because)), however=cited(found.however))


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


def mechanism_of(run: LessonRun) -> Mechanism:
    """The packets, notes and states that the picture of a run shows, with its clocks and values."""
    assert run.narrator is not None, "only a run that records can be drawn"
    whole, shows, clocks = run.narrator.mechanism, run.setting.shows, clocks_of(run)
    senders = {event["message"]: event["process"] for event in run.events if event["event"] == "multicast"}
    stamps = {name: _reading(clocks.stamps[name], who, clocks, shows) for name, who in senders.items()}

    def drawn(entry: Entry) -> Entry:
        if isinstance(entry, Note) and entry.text.startswith("suspects"):  # in `settle`, each site notices each crash
            return entry if f"{entry.process} {entry.text}" in run.made else attrs.evolve(entry, label="")
        if not isinstance(entry, Packet):
            return entry
        # One symbol stands for the voting on a view, unless the lesson shows it or has made the result wait.
        is_late = entry.topic == "decision" and entry in run.delayed
        is_unfolded = is_late or (entry.topic in ("voting", "decision") and bool({"packets", "votes"} & {*shows}))
        label = f"{entry.label} {stamps.get(entry.label, '')}".strip()
        return attrs.evolve(entry, label=label, topic="agreement" if is_unfolded else entry.topic)

    notable = {*_notable_packets(run, whole.entries)}
    entries = [each if each in notable or _is_shown(each, shows) else None for each in _links_together(whole.entries)]
    # The student decides when each packet arrives, so none that is in flight may be hidden.
    entries += [attrs.evolve(packet, is_acknowledgement=False) for _, packet in run.narrator.in_flight()]
    moves = [
        attrs.evolve(move, insides={name: _shown_of(inside, shows) for name, inside in move.insides.items()})
        for move in whole.moves
    ]
    facts = _values(run)
    for line, event in enumerate(run.events, start=FIRST_LINE):
        if {"vectors", "counters"}.intersection(shows):
            reading = _reading(clocks.after[line], event["process"], clocks, shows)
            facts[line]["clock"] = f"{reading} for {', '.join(clocks.last)}" if "vectors" in shows else reading
    return Mechanism(
        entries=[*map(drawn, entries)],
        moves=moves,
        details=dict(_reasons(run)),
        facts=facts,
        stamps=stamps,
        hosts={name: name.rstrip(digits) for name in run.names() if name[-1] in digits},
    )


def _reading(clock: Clock, who: str, clocks: Clocks, shows: tuple[str, ...]) -> str:
    """Return a clock of this process in the form that the lesson is about, if any."""
    if "vectors" in shows:
        return f"[{','.join(str(clock.vector[name]) for name in clocks.last)}]"
    if "counters" in shows:
        return f"[{clock.counter}]"
    return f"#{clock.vector[who]}" if "numbers" in shows else ""


def _notable_packets(run: LessonRun, entries: list[Entry]) -> Iterator[Packet]:
    """Yield the packets that every picture has: they bring a message or a state, or were held for a live receiver."""
    known, members = set[tuple[str, str]](), run.members()
    for packet in (each for each in entries if isinstance(each, Packet)):
        brought = {(packet.to, message) for message in packet.messages}
        passes_on_known = brought and brought <= known and packet.label not in packet.messages  # a Flush, or a Close
        is_late = packet in run.delayed and (packet.fate != "lost" or packet.to in members)
        if is_late or (packet.has_message and not passes_on_known):
            yield packet
        if packet.has_message and packet.fate == "arrived":
            known |= brought | {(packet.source, message) for message in packet.messages}


def _is_shown(entry: Entry, shows: tuple[str, ...]) -> bool:
    match entry:
        case Note(topic="flush"):
            return "flushes" in shows
        case Packet(topic="flush" | "decision") if "flushes" in shows:
            return True
        case Packet(topic="voting" | "decision") if "votes" in shows:
            return True
        case Packet() | Note(topic="agreement"):
            return "packets" in shows
    return True


def _shown_of(inside: Inside, shows: tuple[str, ...]) -> Inside:
    """Return a state without the parts whose packets the lesson does not show."""
    has_flushes = "flushes" in shows or "packets" in shows
    return attrs.evolve(
        inside,
        rounds=tuple(each for each in inside.rounds if "packets" in shows or _WORDS.get(each.topic) in shows),
        flushes_for=inside.flushes_for if has_flushes else 0,
        unstable=inside.unstable if "flushes" in shows else (),
    )


def _links_together(entries: list[Entry]) -> list[Entry]:
    """Return the entries with one note for the links of a process that are held, or released, in a row."""
    merged, firsts = [*entries], dict[tuple[str, str], int]()
    receivers = defaultdict[int, list[str]](list)
    for index, entry in enumerate(entries):
        if not (isinstance(entry, Note) and entry.text.startswith((SLOW, FAST))):
            firsts.clear()
            continue
        words, _, to = entry.text.rpartition(" ")
        firsts.pop((entry.process, FAST if words == SLOW else SLOW), None)
        first = firsts.setdefault((entry.process, words), index)
        receivers[first].append(to)
        names = ", ".join(receivers[first])
        predicate = f"has a {SLOW} {names}" if words == SLOW else f"reaches {names} again"
        merged[index] = None
        merged[first] = Note(process=entry.process, text=f"{words} {names}", predicate=predicate)
    return merged


def _reasons(run: LessonRun) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Yield the line of each event that the picture explains, with short notes on why the event could happen.

    A delivery gets its ABCAST's number, a view gets "has every Ready", and a crash may be marked as an exclusion.
    """
    assert run.narrator is not None
    narrator, shows, arrived = run.narrator, run.setting.shows, set[tuple[str, str, str]]()
    senders = {event["message"]: event["process"] for event in run.events if event["event"] == "multicast"}
    for step in run.narrator.mechanism.entries:
        if isinstance(step, Packet) and step.fate == "arrived":
            arrived.add((step.source, step.to, step.label))
        if not isinstance(step, int):
            continue
        match run.events[step - FIRST_LINE]:
            case {"event": "deliver", "message": message, "process": who} if "packets" in shows:
                # A number may have died with its sender, and then explains nothing at the survivors.
                unknown = {name for site, name in narrator.without_number if site == who.rstrip(digits)}
                numbers = {name: number for name, number in narrator.numbers.items() if name not in unknown}
                if message not in numbers:
                    continue
                tied = sorted({senders[other] for other in senders if numbers.get(other) == numbers[message]})
                tie = [f"tie: {' before '.join(tied)}"] if tied[1:] and senders[message] == tied[0] else []
                yield step, (f"number {numbers[message]}", *tie)
            case {"event": "install", "process": who, "view": view} if "flushes" in shows:
                others = {*view["members"]} - {who}
                if others and all((other, who, f"Ready for view {view['id']}") in arrived for other in others):
                    yield step, ("has every Ready",)
            case {"event": "crash", "process": who} if not {f"crash {who.rstrip(digits)}", f"kill {who}"} & {*run.made}:
                yield step, (EXCLUDED,)


def _values(run: LessonRun) -> defaultdict[int, dict[str, str]]:
    """The value of each first member's copy, after each event that installs a view or changes it."""
    facts = defaultdict[int, dict[str, str]](dict)
    if not run.setting.value:
        return facts
    name, first = run.setting.value[0].split()
    changes = {found[1]: found for each in run.setting.value[1:] if (found := CHANGE.fullmatch(each))}
    values = {who: int(first) for who, views in views_of(run).items() if views[0][0] == 1}
    for line, event in enumerate(run.events, start=FIRST_LINE):
        who, change = event["process"], changes.get(event["message"]) if event["event"] == "deliver" else None
        if who in values and change:
            values[who] = _OPERATORS[change[2]](values[who], int(change[3]))
        if who in values and (change or event["event"] == "install"):
            facts[line][name] = str(values[who])
    return facts


def step_with(label: str, model: Model) -> int:
    """The last step with the event or note that the key `look` names. Raises ``InputError`` if there is none."""
    steps: dict[str, int] = {}
    members: set[str] = set()
    for index, step in enumerate(model.steps):
        for item in step.items:
            match item:
                case Note():
                    steps[item.text] = index
                case Installed():
                    joins = item.view.id > 1 and item.process not in members
                    steps[f"view {item.view.id}{', joins' * joins}"] = index
                    members.add(item.process)
                case Multicasted() if item.primitive != CBCAST:
                    steps[f"{item.primitive} {item.message}"] = index
                case _ if isinstance(item, ServiceEvent):
                    steps[f"{item.kind} {getattr(item, 'message', getattr(item, 'state', ''))}".strip()] = index
    if label not in steps:
        raise InputError(f"the picture has no event {label!r}: choose from {'; '.join(sorted(steps))}")
    return steps[label]
