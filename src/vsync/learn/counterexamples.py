"""Draws a counterexample of TLC like a run of a lesson. Packets and notes come from what changes between its states.

Spec: Flush, Abcast, Gbcast and SiteViews (their variable `net`, and those that the notes name).
"""

from __future__ import annotations

import json
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.check.checker import check_file
from vsync.check.explanations.explain import explanations
from vsync.check.show.mechanism import Mechanism, Move, Note, Packet
from vsync.check.show.model import Model
from vsync.check.show.playback import playback_of
from vsync.learn.run import FIRST_LINE
from vsync.modelcheck.tla.behaviours import Behaviour, service_events
from vsync.modelcheck.tla.changes import describe
from vsync.traces.format import Header
from vsync.traces.record import record_of
from vsync.traces.writer import TraceWriter

State = Mapping[str, Any]
ONE_ORDER: Final = "SteadyTotalOrderInv"
"""While nobody fails, ABCASTs have the order that the checker demands of uniform ones."""
_LABELS: Final = {"interrogation": "Take-over", "response": "Promise", "settle": "Settled"}


def pictured(states: Sequence[State], violated: str, folder: Path) -> dict[str, Any]:
    """The `playback` of a run and the checker's `violations`, if it has service events. It writes into the folder."""
    if not (events := _events_in(states)):
        return {}
    uniform = [e | {"primitive": "uniform"} if e.get("primitive") == "abcast" else e for e in events]
    checked = _written(folder / "checked.jsonl", uniform if violated == ONE_ORDER else events)
    found = explanations(record_of(checked)[1], check_file(checked))[:1]
    record, marked = record_of(_written(folder / "run.jsonl", events))[1], [e.line for f in found for e in f.events]
    mechanism, told = _mechanism_of(states), json.dumps([*map(attrs.asdict, found)])
    model = Model(record, record.events, marked=marked, mechanism=mechanism)
    violations = json.loads(told.replace("uniform ", "") if violated == ONE_ORDER else told)
    return {"playback": playback_of(model), "violations": violations}


def _events_in(states: Sequence[State]) -> list[dict[str, Any]]:
    behaviour = Behaviour(variables=tuple(states[0]), states=tuple(states))
    return [*service_events(behaviour, name="the counterexample")] if behaviour.has_histories else []


def _written(path: Path, events: Iterable[dict[str, Any]]) -> Path:
    with TraceWriter(path, Header(source="TLC")) as writer:
        for event in events:
            writer.write(event)
    return path


def _mechanism_of(states: Sequence[State]) -> Mechanism:
    told = len(_events_in(states[:1]))
    mechanism = Mechanism(entries=[*range(FIRST_LINE, FIRST_LINE + told)], moves=[Move(end=told)])
    steps, in_flight = mechanism.entries, defaultdict[tuple[str, str, Any], list[Packet]](list)
    for count, (before, after) in enumerate(pairwise(states), start=2):
        events, old, new, first = _events_in(states[:count])[told:], _packets_in(before), _packets_in(after), len(steps)
        ended = [in_flight[key].pop(0) for key in (old - new).elements() if in_flight[key]]
        is_loss = before.get("crashed") != after.get("crashed") or {**before, "net": 0} == {**after, "net": 0}
        for packet in ended:
            is_lost = is_loss and {packet.source, packet.to} & {*map(str, after.get("crashed", ()))}
            packet.fate = "lost" if is_lost else "arrived"
        steps += [packet for packet in ended if packet.fate == "arrived"]
        for event in events:
            steps.append(FIRST_LINE + told)
            mechanism.details[FIRST_LINE + told] = tuple(_reasons(event, before))
            told += 1
        steps += [packet for packet in ended if packet.fate == "lost"]
        notes = [*_notes(before, after)]
        steps += notes
        for source, to, body in (new - old).elements():
            sent = first if events and not notes else len(steps) - 1
            packet = Packet(source=source, to=to, label=_label(body), sent=sent, has_message=bool(body.get("messages")))
            packet.messages = tuple(sorted(_name(m["id"]) for m in body.get("messages", ())))
            in_flight[source, to, body].append(packet)
        mechanism.moves.append(Move(end=len(steps)))
    steps += [packet for packets in in_flight.values() for packet in packets]
    return mechanism


def _packets_in(state: State) -> Counter[tuple[str, str, Any]]:
    return Counter(
        (str(source), str(to), packet)
        for source, channels in state.get("net", {}).items()
        for to, packets in channels.items()
        for packet in packets
        if source != to
    )


def _label(packet: Any) -> str:
    carried = ", ".join(sorted(_name(m["id"]) for m in packet.get("messages", ())))
    match dict(packet):
        case {"type": "data"}:
            stamps = [m["time"] for m in packet["messages"] if isinstance(m["time"], tuple) and m["time"]]
            return " ".join([carried, *(f"[{','.join(map(str, stamp))}]" for stamp in stamps[:1])])
        case {"type": "flush", "view": view}:
            return f"Flush {view}: {carried or 'empty'}"
        case {"type": "ready", "view": view}:
            return f"Ready {view}"
        case {"type": "proposal" | "order" as kind, "time": (message, number, *_)}:
            return f"{'final' if kind == 'order' else 'propose'} {number} for {_name(message)}"
        case {"type": "proposal", "proposal": proposal}:
            return f"Propose {describe(proposal['view'])}"
        case {"type": "acknowledgement", "ballot": _}:
            return "Vote"
    return f"{_LABELS.get(packet['type'], packet['type'].capitalize())}: {carried}".removesuffix(": ")


def _notes(before: State, after: State) -> Iterator[Note]:
    """Yield the decisions that a step takes, each with what the process knows at that moment."""

    def gained(variable: str) -> list[tuple[Any, Any]]:
        return [(p, new) for p, own in after.get(variable, {}).items() for new in own - before[variable][p]]

    for p, (q, view) in gained("flushes"):
        if p == q:
            yield Note(process=str(p), text=f"flushes for view {view}")
    for p, (q, view) in gained("readies"):
        if p == q:
            yield Note(process=str(p), text=f"says Ready {view}", details=_heard("Flush", after["flushes"][p], p, view))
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
    """Yield what a process knows when it installs a view, or delivers an ABCAST."""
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
    return (f"has {kind} of {others or 'no other'}",)


def _name(message: tuple[Any, int]) -> str:
    return f"{message[0]}-{message[1]}"
