"""Turns a counterexample into an HTML page that plays the run.

The packets and notes that the page draws are derived from the changes between the counterexample's states.

Spec: Flush, Abcast, Gbcast and SiteViews (their variable `net`, and those that the notes name).
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import accumulate, pairwise
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.check.checker import check_file
from vsync.check.explanations.explain import explanations
from vsync.check.narration import Names
from vsync.check.show.mechanism import Entry, Inside, Mechanism, Move, Note, Packet, Round, Waiting
from vsync.check.show.model import Model
from vsync.check.show.page import Sheet, as_page
from vsync.modelcheck.stories.conclusion import in_steps
from vsync.modelcheck.stories.story import Counterexample, Story
from vsync.modelcheck.tla.changes import describe
from vsync.traces.record import record_of

State = Mapping[str, Any]
Events = Sequence[Sequence[Mapping[str, Any]]]
"""The multicasts, deliveries and other service events that are new in each state of a run."""

FIRST_LINE: Final = 2
"""The line of the first event in a trace."""
_LABELS: Final = {"interrogation": "Take-over", "response": "Promise", "settle": "Settled"}


def page_of(
    run: Counterexample, story: Story, trace: Path, title: str, introduction: str = "", bounds: str = ""
) -> str:
    """Returns the HTML of a page that plays a counterexample, with the sentences of its `story` as captions.

    `trace` is a file with the run's events. `introduction` is a sentence such as one that names the planted bug, and
    `bounds` states the model's bounds.
    """
    try:
        mechanism = _with_held_back(mechanism_of(run.states, run.events), run)
    except (AttributeError, LookupError, TypeError, ValueError):
        # A user's model may give other shapes to variables such as `net`. Its events can be drawn all the same.
        ends = [*accumulate(map(len, run.events))]
        lines: list[Entry] = [*range(FIRST_LINE, FIRST_LINE + ends[-1])]
        mechanism = Mechanism(entries=lines, moves=[Move(end=end) for end in ends])
    # The story of an infinite run has one more step than the run has states.
    moves = [attrs.evolve(move, caption=step.told) for move, step in zip(mechanism.moves, story.steps, strict=False)]
    entries = [_renamed(entry, run.names) for entry in mechanism.entries]
    record, conclusion = record_of(trace)[1], story.conclusion
    found = sorted(explanations(record, check_file(trace)), key=lambda each: each.rule != conclusion.rule)[:1]
    marked = [event.line for each in found for event in each.events]
    drawn = Mechanism(entries=entries, moves=moves)
    model = Model(record, record.events, group=None, marked=marked, mechanism=drawn, has_trace=False)
    cited = partial(in_steps, steps={line: index + 1 for line, index in model.step_of.items()})
    found = [attrs.evolve(e, because=tuple(map(cited, e.because)), however=cited(e.however)) for e in found]
    argument = () if found else (conclusion.stated, *conclusion.argument)
    note = " ".join((*argument, bounds)).strip()
    planted = next((step.state for step in story.steps if step.forbidden), None)
    sheet = Sheet(name=title, model=model, note=note, opens_at_end=True, linked_step=planted)
    return as_page([sheet], title, f"{introduction} {conclusion.finding} {story.cause}".strip(), found)


def _with_held_back(mechanism: Mechanism, run: Counterexample) -> Mechanism:
    """Returns a copy of the data for drawing a run, which also shows the undelivered multicasts.

    For each step, it lists the multicasts that each process has received, but not yet delivered.
    """
    multicast: set[str] = set()
    delivered: set[tuple[str, str]] = set()
    moves = []
    for move, state, events in zip(mechanism.moves, run.states, run.events, strict=True):
        multicast |= {run.names.of(e["message"]) for e in events if e["event"] == "multicast"}
        delivered |= {(e["process"], run.names.of(e["message"])) for e in events if e["event"] == "deliver"}
        insides = dict(move.insides)
        for p in insides if "received" in state else ():
            # A process also holds the messages that are only for others, so that it can forward them in a flush.
            for_it = (m for m in state["received"][p] if "to" not in m or p in m["to"])
            received = multicast & {*map(run.names.of, _multicasts(for_it))}
            waiting = tuple(Waiting(message=name) for name in sorted(received) if (p, name) not in delivered)
            insides[p] = attrs.evolve(insides[p], waiting=waiting)
        moves.append(attrs.evolve(move, insides=insides))
    return attrs.evolve(mechanism, moves=moves)


def _renamed(entry: Entry, names: Names) -> Entry:
    """Replaces message identifiers such as "p1-1" in a packet or a note by the short names of the story, such as m1."""

    def renamed(text: str) -> str:
        return re.sub(r"\w+-\d+", lambda found: names.of(found[0]), text)

    if isinstance(entry, Packet):
        return attrs.evolve(entry, label=renamed(entry.label), messages=tuple(map(renamed, entry.messages)))
    return attrs.evolve(entry, text=renamed(entry.text)) if isinstance(entry, Note) else entry


def mechanism_of(states: Sequence[State], events: Events) -> Mechanism:
    """Derives the packets, notes and flushes to draw from the states of a run.

    The result has one `Move` for each state, which is one step of the page's player.
    """
    line = FIRST_LINE + len(events[0])
    mechanism = Mechanism(entries=[*range(FIRST_LINE, line)], moves=[Move(end=len(events[0]))])
    entries, in_flight = mechanism.entries, defaultdict[tuple[str, str, Any], list[Packet]](list)
    for (before, after), own_events in zip(pairwise(states), events[1:], strict=True):
        old, new, first = _packets_in(before), _packets_in(after), len(entries)
        ended = [in_flight[key].pop(0) for key in (old - new).elements() if in_flight[key]]
        is_loss = before.get("crashed") != after.get("crashed") or {**before, "net": 0} == {**after, "net": 0}
        for packet in ended:
            is_lost = is_loss and {packet.source, packet.to} & {*map(str, after.get("crashed", ()))}
            packet.fate = "lost" if is_lost else "arrived"
        entries += [packet for packet in ended if packet.fate == "arrived"]
        for event in own_events:
            entries.append(line)
            mechanism.details[line] = tuple(_reasons(event, before))
            line += 1
        entries += [packet for packet in ended if packet.fate == "lost"]
        notes = [*_notes(before, after)]
        entries += notes
        if len(entries) == first:
            entries.append(None)  # the packets that this step sends need a place in it
        for source, to, body in (new - old).elements():
            carried = _multicasts(body.get("messages", ()))
            sent = first if own_events and not notes else len(entries) - 1
            packet = Packet(source=source, to=to, label=_label(body), sent=sent, messages=carried)
            packet.has_message = bool(carried)
            in_flight[source, to, body].append(packet)
        mechanism.moves.append(Move(end=len(entries), insides=dict(_flushes(after))))
    entries += [packet for packets in in_flight.values() for packet in packets]
    return mechanism


def _flushes(state: State) -> Iterator[tuple[str, Inside]]:
    """Yields each process with the progress of its flush in a state.

    The progress consists of the view for which the process flushes, and the processes from which it has received
    `Flush` and `Ready`. Nothing is yielded if the model lacks the variables of the flush protocol.
    """
    if not {"flushes", "readies", "known", "current"} <= state.keys():
        return
    for p, known in state["known"].items():
        rounds = []
        if is_flushing := 0 < state["current"][p] < known:
            for name, variable in (("Flush", "flushes"), ("Ready", "readies")):
                heard = sorted(str(q) for q, view in state[variable][p] if view == known)
                rounds += [Round(name=name, answers=tuple((q, True) for q in heard))] if heard else []
        yield str(p), Inside(flushes_for=known if is_flushing else 0, rounds=tuple(rounds))


def _packets_in(state: State) -> Counter[tuple[str, str, Any]]:
    return Counter(
        (str(source), str(to), packet)
        for source, channels in state.get("net", {}).items()
        for to, packets in channels.items()
        for packet in packets
        if source != to
    )


def _label(packet: Any) -> str:
    carried = ", ".join(_multicasts(packet.get("messages", ())))
    match dict(packet):
        case {"type": "data"} if carried:
            stamps = [m["time"] for m in packet["messages"] if isinstance(m.get("time"), tuple) and m["time"]]
            return " ".join([carried, *(f"[{','.join(map(str, stamp))}]" for stamp in stamps[:1])])
        case {"type": "flush", "view": view}:
            return f"Flush for view {view}: {carried or 'empty'}"
        case {"type": "ready", "view": view}:
            return f"Ready for view {view}"
        case {"type": "proposal" | "order" as kind, "time": (message, number, *_)}:
            return f"{'final' if kind == 'order' else 'propose'} {number} for {_name(message)}"
        case {"type": "proposal", "proposal": proposal}:
            return f"Propose {describe(proposal['view'])}"
        case {"type": "acknowledgement", "ballot": _}:
            return "Vote"
    return f"{_LABELS.get(packet['type'], packet['type'].capitalize())}: {carried}".removesuffix(": ")


def _notes(before: State, after: State) -> Iterator[Note]:
    """Yields a note to draw for each decision that a process takes in a step, such as "flushes for view 2"."""

    def gained(variable: str) -> list[tuple[Any, Any]]:
        return [(p, new) for p, own in after.get(variable, {}).items() for new in own - before[variable][p]]

    for p, (q, view) in gained("flushes"):
        if p == q:
            yield Note(process=str(p), text=f"flushes for view {view}")
    for p, (q, view) in gained("readies"):
        if p == q:
            yield Note(
                process=str(p),
                text=f"says Ready for view {view}",
                details=_heard("Flush", after["flushes"][p], p, view),
            )
    for p, change in gained("wanted"):
        verb = "suspects" if change["change"] == "fail" else f"wants {change['change']} of"
        yield Note(process=str(p), text=f"{verb} {change['who']}")
    for source, body in dict.fromkeys((key[0], key[2]) for key in _packets_in(after) - _packets_in(before)):
        if body["type"] == "order":
            yield Note(process=source, text=f"{_name(body['time'][0])} gets {body['time'][1]}")
        elif body["type"] == "commit" and before["decided"] != after["decided"]:
            voters = ", ".join(sorted(map(str, after["replies"][source])))
            yield Note(process=source, text=f"decides {describe(body['views'][-1])}", details=(f"{voters} voted",))


def _reasons(event: Mapping[str, Any], before: State) -> Iterator[str]:
    """Yields phrases that say why a process could install a view, or deliver an ABCAST.

    `before` is the state before that event.
    """
    p = event["process"]
    if event["event"] == "install" and "readies" in before:
        yield from _heard("Ready", before["readies"][p], p, event["view"]["id"])
    if event["event"] == "deliver" and "proposals" in before:
        final = {_name(m["id"]): m["time"]["number"] for m in before["received"][p]}
        if number := final.get(event["message"]):
            yield f"number {number}"
            own = sorted((_name(x["id"]), x["number"]) for x in before["proposals"][p] if x["by"] == p)
            yield from (f"{name} waits with proposal {n}" for name, n in own if final.get(name) == 0)


def _heard(kind: str, marks: Iterable[tuple[Any, int]], p: str, view: int) -> tuple[str]:
    others = ", ".join(sorted(str(q) for q, k in marks if k == view and q != p))
    return (f"it has received {kind} from {others}" if others else f"it has received no {kind}",)


def _multicasts(messages: Iterable[Mapping[str, Any]]) -> tuple[str, ...]:
    """Returns the sorted names, such as "p1-1", of the multicasts among some message records of the flush protocol.

    The protocols that build on the flush also send records of their own through it. Those have no `id`, and are
    skipped.
    """
    return tuple(sorted(_name(m["id"]) for m in messages if "id" in m))


def _name(message: tuple[Any, int]) -> str:
    return f"{message[0]}-{message[1]}"
