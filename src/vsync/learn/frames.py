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
from vsync.check.explain_words import told
from vsync.learn.facts import delivered_by, record_of, trace_of, views_of
from vsync.learn.group import name_of
from vsync.learn.stage import Stage, link
from vsync.show.in_flight import with_packets
from vsync.show.layout import Diagram, laid_out
from vsync.show.svg import drawn
from vsync.traces.record import Record

COLUMN_WIDTH: Final = 164
_ADDRESS: Final = re.compile(r"(?<![\w.])\d\.\d+(?:\.\d+)?")
_CALLED: Final[dict[type, str]] = {
    packets.Report: "Report", packets.Propounded: "Proposal", packets.Commitment: "Commit",
    packets.Interrogation: "Take-over", packets.Delivered: "Receipt", packets.GroupChanges: "Change",
}  # fmt: skip


def frame_of(stage: Stage) -> dict[str, Any]:
    """The picture and its words, what is under way, what can be done, and the verdict."""
    record, diagram, found = picture_of(stage)
    return {
        "picture": drawn(diagram, record, "The run. Time goes down; the list Events says the same in words."),
        "events": [told(event) for event in record.events],
        "packets": _under_way(stage),
        "processes": _processes(stage),
        "clocks": _clocks(stage),
        "offers": [*stage.offers()],
        "moves": [*stage.made],
        "actions": [[name_of(line.get("site") or line["process"]), line["action"]] for line in stage.actions],
        "violations": [attrs.asdict(each) for each in found],
        "violated": [each.guarantee for each in stage.violations],
        "trace": trace_of(stage).decode(),
    }


def picture_of(stage: Stage) -> tuple[Record, Diagram, tuple[Explanation, ...]]:
    """The run, its diagram with the packets under way, and why it is wrong, if it is."""
    record = record_of(stage)
    found = explanations(record, stage.judge.result()) if stage.violations else ()
    marked = [event.line for event in found[0].events] if found else []
    events = [e for e in record.events if getattr(e, "state", "") != "{}" or e.line in marked]
    diagram = laid_out(record, events, in_time=True, marked=marked, column_width=COLUMN_WIDTH)
    under_way = [(each["from"], each["to"], each["text"], each["is_held"]) for each in _under_way(stage)]
    return record, with_packets(diagram, under_way), found


def _under_way(stage: Stage) -> list[dict[str, Any]]:
    texts = {m.id: _texts([m]) for site in stage.world.sites.values() for m in site.multicasts.received.values()}
    return [
        {
            "from": name_of(channel[0]),
            "to": name_of(channel[1]),
            "text": _called(packet, texts),
            "move": f"arrive {link(channel)}" + (f" {place + 1}" if place else ""),
            "is_held": channel in stage.held,
            "is_last": place == stage.world.network.waiting(*channel) - 1,
        }
        for channel in stage.world.network.arriving()
        for place, packet in enumerate(stage.world.network.channels[channel])
    ]


def _called(packet: object, texts: dict[Any, list[str]]) -> str:
    match packet:
        case packets.Data(message=m):
            return ", ".join(_texts([m])) or _called(m.payload, texts)
        case packets.Flush(view=view, unstable=unstable):
            return f"Flush {view}: {', '.join(_texts(unstable)) or 'empty'}"
        case packets.Ready(view=view):
            return f"Ready {view}"
        case packets.NumberProposed(id=id, number=number):
            return f"offer {number} for {''.join(texts.get(id, 'it'))}"
        case packets.NumberGiven(id=id, number=number):
            return f"final {number} for {''.join(texts.get(id, 'it'))}"
    return _CALLED.get(type(packet), type(packet).__name__)


def _texts(messages: Iterable[packets.Message]) -> list[str]:
    found: list[Any] = []
    for m in messages:
        found += (
            [m.payload.payload] if isinstance(m.payload, packets.ProcessMessage) else getattr(m.payload, "payloads", ())
        )
    return [getattr(each, "text", each) for each in found]


def _clocks(stage: Stage) -> list[list[str]]:
    """What Lamport's clock and a vector clock show at each process, and on each message."""
    counters, stamps = dict.fromkeys(views_of(stage), 0), dict[str, int]()
    vectors, of_messages = {name: Counter[str]() for name in counters}, dict[str, Counter[str]]()
    for event in stage.events:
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


def _processes(stage: Stage) -> list[dict[str, Any]]:
    rows, members = [], stage.members()
    for name, views in views_of(stage).items():
        row: dict[str, Any] = {"name": name, "view": views[-1][0], "delivered": delivered_by(stage, name)}
        if name in members:
            site = stage.world.sites[members[name].at]
            machine = site.multicasts
            row["waiting"] = [
                text + (f" (final {m.stamp.number})" if m.stamp.number else f" (offered {offer})" if offer else "")
                for m in machine.received.values()
                for offer in [machine.proposed(m.id, site.who)]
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
