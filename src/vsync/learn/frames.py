"""A frame: all that the page shows of a run at one moment, as JSON."""

from __future__ import annotations

import json
import re
from typing import Any, Final

import attrs

from vsync import messages as packets
from vsync.check.show.svg import drawn
from vsync.check.wording import told
from vsync.learn.facts import delivered_by, trace_of, views_of
from vsync.learn.pictures import clocks_of, in_flight, picture_of
from vsync.learn.run import LessonRun, link
from vsync.learn.world import name_of
from vsync.messages.content import multicasts_in

NARROW: Final = 384
"""The width of the picture on a telephone, or beside another one."""
WIDE: Final = 620
_ADDRESS: Final = re.compile(r"(?<![\w.])\d\.\d+(?:\.\d+)?")


def frame_of(run: LessonRun) -> dict[str, Any]:
    """The picture and its words, the packets in flight, the possible moves, and the verdict."""
    record, diagram, found = picture_of(run, WIDE)
    title = "The run. Time goes down; the list Events says the same in words."
    return {
        "picture": drawn(diagram, record, title),
        "narrow_picture": drawn(picture_of(run, NARROW)[1], record, title),
        "rows": len(diagram.stops) - sum(packet["is_drawn"] for packet in _in_flight(run)),
        "events": [told(event) for event in record.events],
        "packets": _in_flight(run),
        "processes": _processes(run),
        "clocks": _clocks(run),
        "is_livelocked": run.is_livelocked,
        "offers": [*run.offers()],
        "moves": [*run.made],
        "actions": [[name_of(line.get("site") or line["process"]), line["action"]] for line in run.actions],
        "violations": [attrs.asdict(each) for each in found],
        "violated": [each.guarantee for each in run.violations],
        "trace": trace_of(run).decode(),
    }


def _in_flight(run: LessonRun) -> list[dict[str, Any]]:
    return [
        {
            "from": packet.source,
            "to": packet.to,
            "link": link(channel),
            "text": packet.label,
            "is_drawn": not (is_one and place),
            "move": f"arrive {link(channel)}" + (f" {place + 1}" if place else ""),
            "is_held": channel in run.held,
            "is_last": place == run.world.network.waiting(*channel) - 1,
        }
        for channel, packets, is_one in in_flight(run)
        for place, packet in enumerate(packets)
    ]


def _texts(m: packets.Message) -> list[str]:
    return [each.payload.text for each in multicasts_in(m.payload)]


def _clocks(run: LessonRun) -> list[list[str]]:
    """What Lamport's clock and a vector clock show on each message, and at each process."""
    clocks = clocks_of(run)
    return [
        [f"{where} {name}", str(clock.counter), ", ".join(f"{who} {clock.vector[who]}" for who in clocks.last)]
        for where, readings in (("on", clocks.stamps), ("at", clocks.last))
        for name, clock in readings.items()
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
                for text in _texts(m)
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
