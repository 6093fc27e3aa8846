"""Describes a run of a log to the user: each move, followed by what the clients saw before the next move."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby

from vsync.conform import moves
from vsync.conform.log.events import Event, listed, predicate
from vsync.conform.run import Made

_REQUESTS = ("propose", "read", "add_node", "remove_node")
_ENDS_SHOWN = 6
"""How many lines are shown at each end of a long check of progress."""


def timeline(made: Sequence[Made], events: Sequence[Event]) -> Iterator[str]:
    """Yield a readable timeline of a log's run, in which each move is followed by the events up to the next move."""
    ends = [each.first_event for each in made[1:]] + [len(events)]
    effective = _effective_requests(events)
    yield from _lines(events[: made[0].first_event] if made else events)
    for number, (each, end) in enumerate(zip(made, ends, strict=False), 1):
        following = [*events[each.first_event : end]]
        heading = f"{each.at_ms:>5} ms  {_words(each.move, following)}"
        if isinstance(each.move, moves.Commit | moves.Settle):  # most of their tries come to nothing
            idle = {event["id"] for event in following if event["log"] in _REQUESTS} - effective
            following = [event for event in following if event.get("id") not in idle]
        elif isinstance(each.move, moves.LogRequest):
            following = [event for event in following if event["log"] not in (*_REQUESTS, "start")]
        elif (isinstance(each.move, moves.Crash | moves.Restart) and each.move.when == "now") or isinstance(
            each.move, moves.Redeliver
        ):
            following = following[1:]
        if isinstance(each.move, moves.Settle):
            yield from _settling(each, following)
            continue
        yield heading
        yield from _lines(following)
        has_timed_out = isinstance(each.move, moves.Commit) and not any(event["log"] == "ok" for event in following)
        if has_timed_out and number < len(made):  # the last may have been cut short by the failure
            yield f"{made[number].at_ms:>5} ms    (none was acknowledged in that time)"


def _settling(settle: Made, following: Sequence[Event]) -> Iterator[str]:
    """Yield the timeline of a `Settle` move: first the wait for the faults to end, and then the check of progress."""
    calm_ms = next((at_ms for at_ms, _ in settle.reactions), None)  # None if the run has failed before
    if calm_ms != settle.at_ms:
        yield f"{settle.at_ms:>5} ms  time passes until the faults have ended"
    if calm_ms is None:
        yield from _lines(following)
        return
    yield from _lines([event for event in following if event["at_ms"] < calm_ms])
    yield f"{calm_ms:>5} ms  no fault is in effect; clients propose until all members have applied a new entry"
    lines = [*_lines([event for event in following if event["at_ms"] >= calm_ms])]
    # A cluster that leaves one node behind commits dozens of proposals, which would bury the rest of the report.
    if (hidden := len(lines) - 2 * _ENDS_SHOWN) > 1:
        lines[_ENDS_SHOWN:-_ENDS_SHOWN] = [f"{'':12}({hidden} lines are left out)"]
    yield from lines


def _effective_requests(events: Sequence[Event]) -> set[str]:
    """Return the requests that have succeeded, and the proposals that any node has applied."""
    names = {event["id"] for event in events if event["log"] == "ok"}
    names |= {event["entry"] for event in events if event["log"] == "apply"}
    return names | {entry for event in events for entry in event.get("entries", ())}


def _words(move: moves.Move, following: Sequence[Event]) -> str:
    match move:
        case moves.Propose(node=node) if following:
            return f"a client proposes {following[0]['id']} at {node}"
        case moves.Read(node=node) if following:
            return f"a client begins the read {following[0]['id']} at {node}"
        case moves.AddNode(node=node) if following:
            return f"{following[0]['process']} starts, and {node} is asked to add it"
        case moves.Partition(side=side, ms=ms, suspected=True):
            return f"a partition separates {', '.join(side)} for {ms} ms, and its connections are closed"
        case _:
            return str(move).replace("delivers", "applies an entry").replace("installs", "installs a snapshot")


def _lines(events: Sequence[Event]) -> Iterator[str]:
    """Yield the lines of the timeline for some events.

    Each event normally gets one line. The entries that a node applies in one step share a line, and so do nodes that do
    the same thing at the same time.
    """
    told: list[tuple[int, str, str]] = []
    for (node, _, is_apply), group in groupby(events, lambda e: (e["process"], e["step"], e["log"] == "apply")):
        same = [*group]
        if is_apply and len(same) > 1:
            entries = listed([each["entry"] for each in same])
            told.append((same[0]["at_ms"], node, f"applies {entries} at {same[0]['index']} to {same[-1]['index']}"))
        else:
            told += [(each["at_ms"], node, predicate(each)) for each in same]
    for (at_ms, label), alike in groupby(_without_repeats(told), lambda each: (each[0], each[2])):
        first, *others = (node for _, node, _ in alike)
        likewise = f", and so {'do' if others[1:] else 'does'} {', '.join(others)}" if others else ""
        yield f"{at_ms:>5} ms    ({first} {label}{likewise})"


def _without_repeats(told: Sequence[tuple[int, str, str]]) -> Iterator[tuple[int, str, str]]:
    """Merge consecutive identical lines of one node, as in a livelock, into a single line with a count.

    Each item is a time, a node and a description. The merged line takes the position of the last repetition, because
    the end of a long timeline is always shown.
    """
    streaks: dict[tuple[str, int], tuple[str, list[int]]] = {}  # by node and number, the latest last
    numbers: dict[str, int] = {}
    for number, (at_ms, node, label) in enumerate(told):
        before = (node, numbers.get(node, -1))
        times = streaks.pop(before)[1] if before in streaks and streaks[before][0] == label else []
        times.append(at_ms)
        streaks[node, number], numbers[node] = (label, times), number
    for (node, _), (label, times) in streaks.items():
        yield times[-1], node, f"{label}, {len(times):,} times since {times[0]} ms" if times[1:] else label
