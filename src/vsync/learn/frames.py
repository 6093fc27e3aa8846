"""A frame: all that the page shows of a run at one moment, as JSON."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable
from typing import Any, Final

import attrs

from vsync import messages as packets
from vsync.check.explain import Explanation, explanations
from vsync.check.wording import told
from vsync.learn.facts import delivered_by, record_of, trace_of, views_of
from vsync.learn.run import LessonRun, link
from vsync.learn.world import name_of
from vsync.show.in_flight import with_packets
from vsync.show.layout import Diagram, laid_out
from vsync.show.svg import drawn
from vsync.traces.record import Record

COLUMN_WIDTH: Final = 164
_ADDRESS: Final = re.compile(r"(?<![\w.])\d\.\d+(?:\.\d+)?")
_LABELS: Final[dict[type, str]] = {
    packets.Report: "Report", packets.ViewProposal: "Proposal", packets.Commitment: "Commit",
    packets.Interrogation: "Take-over", packets.Delivered: "Ack", packets.GroupChanges: "Change",
}  # fmt: skip


def frame_of(run: LessonRun) -> dict[str, Any]:
    """The picture and its words, the packets in flight, the possible moves, and the verdict."""
    record, diagram, found = picture_of(run)
    return {
        "picture": drawn(diagram, record, "The run. Time goes down; the list Events says the same in words."),
        "events": [told(event) for event in record.events],
        "packets": _in_flight(run),
        "processes": _processes(run),
        "clocks": _clocks(run),
        "offers": [*run.offers()],
        "moves": [*run.made],
        "actions": [[name_of(line.get("site") or line["process"]), line["action"]] for line in run.actions],
        "violations": [attrs.asdict(each) for each in found],
        "violated": [each.guarantee for each in run.violations],
        "trace": trace_of(run).decode(),
    }


def picture_of(run: LessonRun) -> tuple[Record, Diagram, tuple[Explanation, ...]]:
    """The run, its diagram with the packets in flight, and why it is wrong, if it is."""
    record = record_of(run)
    found = explanations(record, run.checker.result()) if run.violations else ()
    marked = [event.line for event in found[0].events] if found else []
    events = [e for e in record.events if getattr(e, "state", "") != "{}" or e.line in marked]
    diagram = laid_out(record, events, in_time=True, marked=marked, column_width=COLUMN_WIDTH)
    in_flight = [(each["from"], each["to"], each["text"], each["is_held"]) for each in _in_flight(run)]
    return record, with_packets(diagram, in_flight), found


def _in_flight(run: LessonRun) -> list[dict[str, Any]]:
    texts = {m.id: _texts([m]) for site in run.world.sites.values() for m in site.multicasts.received.values()}
    return [
        {
            "from": name_of(channel[0]),
            "to": name_of(channel[1]),
            "text": _label(packet, texts),
            "move": f"arrive {link(channel)}" + (f" {place + 1}" if place else ""),
            "is_held": channel in run.held,
            "is_last": place == run.world.network.waiting(*channel) - 1,
        }
        for channel in run.world.network.arriving()
        for place, packet in enumerate(run.world.network.channels[channel])
    ]


def _label(packet: object, texts: dict[Any, list[str]]) -> str:
    match packet:
        case packets.Data(message=m):
            return ", ".join(_texts([m])) or _label(m.payload, texts)
        case packets.Flush(view=view, unstable=unstable):
            return f"Flush {view}: {', '.join(_texts(unstable)) or 'empty'}"
        case packets.Ready(view=view):
            return f"Ready {view}"
        case packets.NumberProposed(id=id, number=number):
            return f"propose {number} for {''.join(texts.get(id, 'it'))}"
        case packets.NumberGiven(id=id, number=number):
            return f"final {number} for {''.join(texts.get(id, 'it'))}"
    return _LABELS.get(type(packet), type(packet).__name__)


def _texts(messages: Iterable[packets.Message]) -> list[str]:
    found: list[Any] = []
    for m in messages:
        found += (
            [m.payload.payload] if isinstance(m.payload, packets.ProcessMessage) else getattr(m.payload, "payloads", ())
        )
    return [getattr(each, "text", each) for each in found]


def _clocks(run: LessonRun) -> list[list[str]]:
    """What Lamport's clock and a vector clock show at each process, and on each message."""
    counters, stamps = dict.fromkeys(views_of(run), 0), dict[str, int]()
    vectors, of_messages = {name: Counter[str]() for name in counters}, dict[str, Counter[str]]()
    for event in run.events:
        who, message = event["process"], event.get("message", "")
        if event["event"] == "multicast":
            stamps[message] = counters[who] = counters[who] + 1
            of_messages[message] = vectors[who] = vectors[who] + Counter([who])
        elif event["event"] == "deliver":
            counters[who], vectors[who] = max(counters[who], stamps[message]), vectors[who] | of_messages[message]
    return [
        [f"{where} {name}", str(number), ", ".join(f"{who} {vector[name][who]}" for who in counters)]
        for where, numbers, vector in (("on", stamps, of_messages), ("at", counters, vectors))
        for name, number in numbers.items()
    ]


def _processes(run: LessonRun) -> list[dict[str, Any]]:
    rows, members = [], run.members()
    for name, views in views_of(run).items():
        row: dict[str, Any] = {"name": name, "view": views[-1][0], "delivered": delivered_by(run, name)}
        if name in members:
            site = run.world.sites[members[name].at]
            machine = site.multicasts
            row["waiting"] = [
                text
                + (f" (final {m.stamp.number})" if m.stamp.number else f" (proposed {proposal})" if proposal else "")
                for m in machine.received.values()
                for proposal in [machine.proposed(m.id, site.who)]
                for text in _texts([m])
                if text not in row["delivered"]
            ]
            row["suspects"] = [*map(name_of, site.views.suspects)]
            variables = {**machine.snapshot(), **{f"SiteViews!{key}": v for key, v in site.views.snapshot().items()}}
            row["variables"] = {
                key: _ADDRESS.sub(lambda found: name_of(found[0]), json.dumps(value).replace('"', ""))
                for key, value in variables.items()
            }
        rows.append(row)
    return rows
