"""Reads the output of `spuser`, Spread's own client, for one group.

`spuser` prints what it receives, and not what it sends. So a message is identified by its sender and its text. In a
trace, only a multicast event can say that a message is totally ordered. So we invent these events, and attribute them
all to one client outside the group. The guarantees that depend on real multicast events are not checked. Unreliable
messages are skipped.

Spread's manual page SP_receive(3) says what the parts of a membership message mean.
"""

import re
from collections.abc import Iterator, Sequence
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from typing import Final

from vsync.errors import InputError
from vsync.traces.adapters.envelopes import LogLine, log_lines
from vsync.traces.adapters.lines import OWN_LOGS, Fields, Skipped
from vsync.traces.adapters.rotation import LogFile, series_of
from vsync.traces.format import ABCAST, CBCAST, GAP

OF_MULTICASTS: Final = ("DeliveryIntegrity", "SenderIntegrity", "FIFO", "ReliableFIFO", "Causal", "ReliableCausal")
SENDERS: Final = "(a sender)"
_OUTPUT: Final = re.compile(
    r"Received REGULAR membership for group (?P<group>\S+) with \d+ members, where I am member (?P<rank>\d{1,9}):\n"
    r"(?P<members>(?:[ \t]+#\S+\n)+)grp id is (?P<id>-?\d+ -?\d+ -?\d+)\n"
    r"(?P<due>Due to .*\n(?:(?:LOCAL|OTHER) VS set .*\n(?:[ \t]+#\S+\n)+)*)"
    r"|received (?P<service>\w+) message from (?P<sender>\S+), of type .*\n\(\d+ bytes\): ?(?P<text>.*)\n"
    r"|received (?P<signal>TRANSITIONAL membership for|membership message that left) group"
    r"|(?P<gap>\0\n)"
    r"|(?P<broken>Received REGULAR membership|received \w+ message from)"
)


def events_of(logs: Sequence[str], skipped: Skipped, *, plain: bool = False) -> Iterator[Fields]:
    """Converts the logs of `spuser` into trace events. The views are numbered in an order that agrees with all logs."""
    own = [events for files in series_of(logs) for events in _clients(files, plain, skipped)]
    if len({events[0]["process"] for events in own}) < len(own):
        raise InputError("two logs are from the same private group: give each spuser its own -u")
    views = [[event["view"] for event in events if event["event"] == "install"] for events in own]
    sorter = TopologicalSorter[str]({view["id"]: () for each in views for view in each})
    for one, other in (pair for each in views for pair in pairwise(each)):
        sorter.add(other["id"], one["id"])
    try:
        order = [*sorter.static_order()]
    except CycleError:
        order = sorted({view["id"] for each in views for view in each})  # LocalMonotonicity then names the views
    numbers = {name: number for number, name in enumerate(order, start=1)}
    for view in (view for each in views for view in each):
        view["id"] = numbers[view["id"]]
    sent = set[str]()
    for event in (event for events in own for event in events):
        if (primitive := event.pop("primitive", None)) and event["message"] not in sent:
            sent.add(event["message"])
            yield event | {"event": "multicast", "process": SENDERS, "primitive": primitive}
        yield event


def _clients(files: Sequence[LogFile], plain: bool, skipped: Skipped) -> list[list[Fields]]:
    """Returns the events of each client in one log."""
    streams: dict[str | None, list[LogLine]] = {}
    gap: list[LogLine] = []  # the latest gap that affects all streams, even those that appear later
    for line in log_lines(files, plain=plain):
        gap = [line] if line.stream is None else gap
        for lines in streams.values() if line.stream is None else [streams.setdefault(line.stream, [*gap])]:
            lines.append(line)
    clients = [events for lines in streams.values() if (events := [*_read(lines, skipped)])]
    if not clients:
        raise InputError(
            f'{files[-1].path}: no line says "Received REGULAR membership": let spuser join a group. {OWN_LOGS}'
        )
    return clients


def _read(lines: list[LogLine], skipped: Skipped) -> Iterator[Fields]:
    lines = lines[:-1] if lines[-1].text is None else lines  # the output ends with a prompt
    text = "".join("\0\n" if line.text is None else line.text.rstrip() + "\n" for line in lines)
    me, group, before, line, place = "", "", list[str](), 0, 0
    early_gap: Fields = {}  # a gap before the first view, at which the client's name is still unknown
    for match in _OUTPUT.finditer(text):
        line, place = line + text.count("\n", place, match.start()), match.start()
        here: Fields = {"origin": (origin := lines[line].origin)}
        if match["broken"]:
            if _OUTPUT.search(text, match.end()):
                raise InputError(f"{origin}: part of this message of spuser is missing: record the run again")
            skipped.add(origin)
        elif match["group"]:
            members = match["members"].split()
            if match["group"] != (group := group or match["group"]) or int(match["rank"]) >= len(members):
                raise InputError(
                    f"{origin}: this is not a view of {group} with this client: record one group at a time"
                )
            if me not in ("", members[int(match["rank"])]):
                raise InputError(f"{origin}: {me} has written to this log, too: give each spuser a file of its own")
            me = members[int(match["rank"])]
            if early_gap and not before:
                yield early_gap | {"event": "mark", "process": me, "label": GAP}
            local = re.search(r"LOCAL VS set .*\n((?:[ \t]+#\S+\n)+)", match["due"])
            came = local[1].split() if local else [name for name in members if name in before]
            yield here | {
                "event": "install",
                "process": me,
                "view": {"id": match["id"], "members": members},
                "came_with": came,
            }
            before = members
        elif me and match["gap"]:
            yield here | {"event": "mark", "process": me, "label": GAP}
        elif match["gap"]:
            early_gap = here
        elif me and match["signal"]:
            leaves = match["signal"].endswith("left")
            yield (
                here | {"process": me} | ({"event": "leave"} if leaves else {"event": "mark", "label": "transitional"})
            )
        elif me and match["service"] != "UNRELIABLE":
            primitive = ABCAST if match["service"] in ("AGREED", "SAFE") else CBCAST
            yield here | {
                "event": "deliver",
                "process": me,
                "message": f"{match['sender']}:{match['text']}",
                "primitive": primitive,
            }
        elif match["service"]:
            skipped.add(origin)
