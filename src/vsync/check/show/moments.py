"""Assigns each event of a trace to a step of the viewer, by giving it a number: its moment.

If one program has recorded the whole run, as a simulator does, the moments follow the lines. Otherwise they are logical
time. The moment of an event is then greater than that of the previous event of the process and, for a delivery,
greater than that of the multicast. Time stamps are ignored. All installs of a view share one moment, because virtual
synchrony makes them appear simultaneous. If a wrong trace makes that impossible, as a message would go back in time,
the installs get separate moments. Views follow each other in order where possible, and multicasts and states come as
late as possible. If the events form a cycle, one of its events comes before its multicast.

Paper: 2.4; Lamport, Time, Clocks, and the Ordering of Events, 1978.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Hashable, Sequence

from vsync.traces.format import Delivered, Installed, Multicasted, ServiceEvent, Stated, ToldSafe
from vsync.traces.groups import key_of
from vsync.traces.merge import merge
from vsync.traces.record import Record

_Node = int
"""An event, by its line; or all installs of a view, by the negated line of the first."""


def moments_by_line(events: Sequence[ServiceEvent], breaks: Sequence[int] = ()) -> dict[int, int]:
    """Returns the moment of each event, from 0, in the order of the lines.

    Installs of one view that follow each other share a moment, and so do deliveries of one message, unless one of the
    ascending lines `breaks` lies between them.
    """
    found: dict[int, int] = {}
    moment, present = -1, set[str]()
    shared: Hashable = None
    for event in events:
        what: Hashable = event.line
        if isinstance(event, Installed):
            what = "install", event.group, event.view
        elif isinstance(event, Delivered):
            what = "deliver", key_of(event)
        what = what, bisect_left(breaks, event.line)
        if what != shared or event.process in present:
            moment, present, shared = moment + 1, set(), what
        present.add(event.process)
        found[event.line] = moment
    return found


def moments(
    record: Record, events: Sequence[ServiceEvent], restarts: Collection[tuple[int, int]] = ()
) -> dict[int, int]:
    """Returns the moment of each event in logical time, from 0, by the line of the event.

    Each of the `restarts` is the last line of one incarnation and the first line of the next, which keep that order.
    """
    # While the constraints form a cycle, they are given up in this order.
    in_succession = True  # whether each view, and each incarnation, comes after the one before
    separate: set[tuple[str, int]] = set()  # by group and number: the views whose installs need not share a moment
    unconstrained: set[int] = set()  # the lines of the events that may come before their multicasts
    while True:
        nodes = _nodes(events, separate)
        before = _before(record, events, nodes, unconstrained)
        if in_succession:
            _succeed(before, events, nodes)
            for last, first in restarts:
                before[nodes[first]].add(nodes[last])
        found, left = _levels(before)
        if not left:
            _delay(found, before, {nodes[event.line] for event in events if isinstance(event, (Multicasted, Stated))})
            return {event.line: found[nodes[event.line]] for event in events}
        if in_succession:
            in_succession = False
            continue
        blocked = [event for event in events if nodes[event.line] in left]
        views = {_view(event) for event in blocked if isinstance(event, Installed)} - separate
        if views:
            separate |= views
        else:
            unconstrained = _premature(record, events)


def _premature(record: Record, events: Sequence[ServiceEvent]) -> set[int]:
    """Returns the lines of the events that come before their multicasts in the checkers' order, which has no cycle."""
    lines: set[int] = set()
    to_come = {event.line for event in events}
    for event in merge(events):
        to_come.discard(event.line)
        causes = record.multicasts.get(key_of(event)) if isinstance(event, Delivered | ToldSafe) else None
        if causes and causes[0].line in to_come:
            lines.add(event.line)
    return lines


def _view(event: Installed) -> tuple[str, int]:
    return event.group, event.view.id


def _nodes(events: Sequence[ServiceEvent], separate: set[tuple[str, int]]) -> dict[int, _Node]:
    """Returns the node of each event, by its line: the event alone, or all installs of its view."""
    first: dict[tuple[str, int], int] = {}
    nodes: dict[int, _Node] = {}
    seen: set[tuple[str, tuple[str, int]]] = set()
    for event in events:
        nodes[event.line] = event.line
        if isinstance(event, Installed) and _view(event) not in separate and (event.process, _view(event)) not in seen:
            seen.add((event.process, _view(event)))
            nodes[event.line] = -first.setdefault(_view(event), event.line)
    return nodes


def _before(
    record: Record, events: Sequence[ServiceEvent], nodes: dict[int, _Node], unconstrained: set[int]
) -> dict[_Node, set[_Node]]:
    """Returns for each node its direct predecessors."""
    before: dict[_Node, set[_Node]] = {node: set() for node in nodes.values()}
    last: dict[str, ServiceEvent] = {}
    for event in events:
        node = nodes[event.line]
        if event.process in last:
            before[node].add(nodes[last[event.process].line])
        last[event.process] = event
        if isinstance(event, (Delivered, ToldSafe)) and event.line not in unconstrained:
            causes = record.multicasts.get(key_of(event))
            if causes and causes[0].line in nodes:
                before[node].add(nodes[causes[0].line])
    return before


def _succeed(before: dict[_Node, set[_Node]], events: Sequence[ServiceEvent], nodes: dict[int, _Node]) -> None:
    """Puts each view after the previous one, even if no process has installed both."""
    views = {_view(event): nodes[event.line] for event in events if isinstance(event, Installed)}
    for (group, number), node in views.items():
        earlier = views.get((group, number - 1))
        if earlier is not None and earlier != node:
            before[node].add(earlier)


def _delay(level: dict[_Node, int], before: dict[_Node, set[_Node]], nodes: set[_Node]) -> None:
    """Moves nodes as late as possible, so that arrows are short."""
    soonest: dict[_Node, int] = {}
    for node in sorted(level, key=lambda node: -level[node]):
        if node in nodes and node in soonest:
            level[node] = soonest[node] - 1
        for earlier in before[node]:
            soonest[earlier] = min(level[node], soonest.get(earlier, level[node]))


def _levels(before: dict[_Node, set[_Node]]) -> tuple[dict[_Node, int], set[_Node]]:
    """Returns the length of the longest path to each node, and the nodes that are on or behind a cycle."""
    after: defaultdict[_Node, list[_Node]] = defaultdict(list)
    awaited = {node: len(earlier) for node, earlier in before.items()}
    for node, earlier in before.items():
        for each in earlier:
            after[each].append(node)
    level = {node: 0 for node, count in awaited.items() if count == 0}
    ready = list(level)
    for node in ready:
        for following in after[node]:
            level[following] = max(level.get(following, 0), level[node] + 1)
            awaited[following] -= 1
            if awaited[following] == 0:
                ready.append(following)
    done = set(ready)
    return {node: level[node] for node in ready}, set(before) - done
