"""Converts a counterexample of TLC to plain data that a lesson's folder can store, and to the form that the viewer
plays.

The stored data is the run, not its picture. So a recorded check is drawn in the style of the release that shows it.
"""

from __future__ import annotations

import io
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final
from xml.etree import ElementTree

import attrs
import msgspec

from vsync.check.checker import check_file
from vsync.check.explanations.explain import Explanation, explanations
from vsync.check.show.mechanism import Entry, Mechanism, Move, Note, Packet
from vsync.check.show.model import Model
from vsync.check.show.playback import playback_of
from vsync.learn.one_order import TOTAL_ORDER, as_uniform, plain_explanations
from vsync.learn.pictures import citing_events
from vsync.modelcheck.stories.picture import mechanism_of
from vsync.modelcheck.tla.behaviours import Behaviour, events_by_state
from vsync.traces.format import Header, ServiceEvent, TraceReader
from vsync.traces.record import Record, record_of
from vsync.traces.writer import TraceWriter, encoded, header_fields

State = Mapping[str, Any]
ONE_ORDER: Final = "SteadyTotalOrderInv"
"""The invariant that says WeakTotalOrder of a run in which nobody fails."""


def run_of(states: Sequence[State], violated: str, folder: Path) -> dict[str, Any]:
    """Return a counterexample as plain data, with the keys `run` and `violations`.

    The result is empty if the counterexample has no service events. `folder` is used for the trace that the checker
    reads.
    """
    behaviour = Behaviour(variables=tuple(states[0]), states=tuple(states))
    by_state = [*events_by_state(behaviour, name="the counterexample")] if behaviour.has_histories else []
    if not (events := [event for each in by_state for event in each]):
        return {}
    checked = _written(folder / "checked.jsonl", map(as_uniform, events) if violated == ONE_ORDER else events)
    found = explanations(record_of(checked)[1], check_file(checked))[:1]
    if violated == ONE_ORDER:
        found = plain_explanations(found)
    mechanism, told = mechanism_of(states, by_state), json.dumps([*map(attrs.asdict, found)])
    run = {
        "events": [json.dumps(event) for event in events],
        "marked": [event.line for each in found for event in each.events],
        "entries": [json.dumps(msgspec.to_builtins(entry)) for entry in mechanism.entries],
        "moves": [json.dumps(msgspec.to_builtins(move)) for move in mechanism.moves],
        "details": {str(line): words for line, words in mechanism.details.items() if words},
    }
    return {"run": run, "violations": json.loads(told)}


def with_playback(result: dict[str, Any]) -> dict[str, Any]:
    """Return the result of a check in the words of the page, with a `playback` in place of its run, if it has one."""
    rest = {key: value for key, value in result.items() if key not in ("run", "picture", "narrow_picture")}
    if result["verdict"] != "not judged":  # an error may quote the student's text
        rest["sentence"] = _naming_guarantees(result["sentence"])
    if "violations" in result:
        found = msgspec.convert(result["violations"], list[Explanation])
        rest["violations"] = [attrs.asdict(citing_events(each)) for each in found]
        if found and found[0].guarantee not in rest["sentence"]:
            rest["sentence"] += f" The run also violates {found[0].guarantee}, which the checker explains below."
    if "run" in result:
        run = result["run"]
        mechanism = Mechanism(
            entries=[_entry(json.loads(text)) for text in run["entries"]],
            moves=[msgspec.json.decode(text, type=Move) for text in run["moves"]],
            details={int(line): tuple(words) for line, words in run["details"].items()},
            numbers=[*range(len(run["moves"]))],  # the first move is the initial state, which is no step
        )
        return rest | {"playback": _playback(run["events"], run["marked"], mechanism)}
    if "picture" in result:
        # Version 1 of the recorded checks has a picture, in which each event is written out. Its packets are not.
        shapes = (each for each in ElementTree.fromstring(result["picture"]).iter() if each.get("data-source"))
        events = [each.attrib["data-source"] for each in sorted(shapes, key=lambda each: int(each.attrib["data-line"]))]
        marked = [event["line"] for each in result.get("violations", ()) for event in each["events"]]
        return rest | {"playback": _playback(events, marked, None)}
    return rest


def _naming_guarantees(sentence: str) -> str:
    """Return a sentence with the name of each guarantee, such as GBCASTOrder, in place of that of its invariant."""
    return re.sub(r"\BInv\b", "", sentence.replace(ONE_ORDER, TOTAL_ORDER))


def _entry(fields: Any) -> Entry:
    if isinstance(fields, dict):
        return msgspec.convert(fields, Note) if "text" in fields else msgspec.convert(fields, Packet)
    return None if fields is None else int(fields)


def _playback(events: Sequence[str], marked: Sequence[int], mechanism: Mechanism | None) -> dict[str, Any]:
    trace = encoded(header_fields(Header())) + "".join(f"{event}\n" for event in events).encode()
    record = Record(e for e in TraceReader(io.BytesIO(trace), "the run") if isinstance(e, ServiceEvent))
    return playback_of(Model(record, record.events, marked=marked, mechanism=mechanism))


def _written(path: Path, events: Iterable[dict[str, Any]]) -> Path:
    with TraceWriter(path, Header(source="TLC")) as writer:
        for event in events:
            writer.write(event)
    return path
