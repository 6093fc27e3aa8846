"""Divides a run into the steps of the viewer's slider.

With a mechanism, a step is one input to one process and all that it causes. Without, it is one moment
(`vsync.check.show.moments`), and a packet is made up for the way from each multicast to each of its deliveries.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Mapping, Sequence

import attrs

from vsync.check.show.flushes import Flush
from vsync.check.show.mechanism import Inside, Link, Mechanism, Move, Note, Packet
from vsync.check.show.moments import moments, moments_by_line
from vsync.traces.format import Crashed, Delivered, Installed, Left, Multicasted, ServiceEvent, View
from vsync.traces.groups import key_of
from vsync.traces.record import Record


@attrs.frozen(eq=False)
class Sending:
    """A packet leaves its sender. The packet itself stands for its arrival or its loss."""

    packet: Packet


@attrs.frozen(kw_only=True, eq=False)
class Exclusion:
    """The end of a process that recorded no crash, at the view that excludes it."""

    process: str
    view: int


Item = ServiceEvent | Note | Sending | Packet | Exclusion


@attrs.define(kw_only=True, eq=False)
class Step:
    """What happens in one step, the processes whose protocol state it changes, and the links that are held then."""

    items: list[Item]
    insides: Mapping[str, Inside] = attrs.field(factory=dict)
    held: frozenset[Link] = frozenset()
    caption: str = ""
    end: int = 0
    """The index after its last entry in the mechanism."""
    flushing: dict[str, bool] = attrs.field(factory=dict)
    """Without a mechanism: the processes that begin to flush (True), and those that end it (False)."""

    @property
    def events(self) -> list[ServiceEvent]:
        """Its service events."""
        return [item for item in self.items if isinstance(item, ServiceEvent)]

    @property
    def is_only_acknowledgements(self) -> bool:
        """Whether nothing is left of it when acknowledgements are hidden."""
        packets = (item.packet if isinstance(item, Sending) else item for item in self.items)
        return bool(self.items) and all(isinstance(each, Packet) and each.is_acknowledgement for each in packets)


def process_of(item: Item) -> str:
    """Returns the process at which something happens."""
    if isinstance(item, Sending):
        return item.packet.source
    return item.to if isinstance(item, Packet) else item.process


def steps_in_real_time(events: Sequence[ServiceEvent], mechanism: Mechanism) -> list[Step]:
    """Returns a step for each move of a mechanism in which something is drawn."""
    by_line, entries = {event.line: event for event in events}, mechanism.entries
    sent_after: defaultdict[int, list[Item]] = defaultdict(list)
    for entry in entries:
        if isinstance(entry, Packet):
            sent_after[max(0, entry.sent)].append(Sending(entry))
    last_held = mechanism.moves[-1].held if mechanism.moves else frozenset()
    steps: list[Step] = []
    start, unseen = 0, dict[str, Inside]()
    for move in (*mechanism.moves, Move(end=len(entries), held=last_held)):
        items: list[Item] = []
        for index in range(start, move.end):
            entry = entries[index]
            item = by_line.get(entry) if isinstance(entry, int) else entry
            if item is not None and not (isinstance(item, Packet) and item.fate == "in flight"):
                items.append(item)
            items += sent_after.get(index, ())
        start = move.end
        if items or move.caption:
            steps.append(Step(items=items, insides={**unseen, **move.insides}, held=move.held, end=move.end))
            steps[-1].caption, unseen = move.caption, {}
        elif steps:  # nothing of this move is drawn, but the state must still be right after the last step
            steps[-1].insides, steps[-1].held = {**steps[-1].insides, **move.insides}, move.held
        else:
            unseen.update(move.insides)
    return steps


def steps_of_events(
    record: Record, events: Sequence[ServiceEvent], group: str | None, flushes: Sequence[Flush], *, in_line_order: bool
) -> list[Step]:
    """Returns a step for each moment of these events, and one between two moments if flushes begin there."""
    moment = moments_by_line(events, [each.begins for each in flushes]) if in_line_order else moments(record, events)
    last_line = {event.process: event.line for event in events}
    at: defaultdict[int, list[Item]] = defaultdict(list)
    sendings: defaultdict[int, list[Item]] = defaultdict(list)
    for event in events:
        if isinstance(event, Delivered):
            for multicast in record.multicasts.get(key_of(event), ())[:1]:
                # In a trace with a cycle, a delivery may come first. No arrow can point there.
                is_earlier = moment.get(multicast.line, moment[event.line]) < moment[event.line]
                if is_earlier and multicast.process != event.process:
                    packet = _way(multicast, event)
                    sendings[moment[multicast.line]].append(Sending(packet))
                    at[moment[event.line]].append(packet)
        at[moment[event.line]].append(event)
    for name, install in _exclusions(events, group).items():
        end = max(moment[install.line], moment[last_line[name]] + 1)
        at[end].append(Exclusion(process=name, view=install.view.id))
    steps: dict[float, Step] = {each: Step(items=[*at[each], *sendings.get(each, ())]) for each in at}
    _add_flushes(steps, flushes, events, moment, in_line_order)
    return [steps[each] for each in sorted(steps)]


def _add_flushes(
    steps: dict[float, Step],
    flushes: Sequence[Flush],
    events: Sequence[ServiceEvent],
    moment: Mapping[int, int],
    in_line_order: bool,
) -> None:
    """Lets each flush begin just before the next event, so that no earlier step shows it.

    In logical time, that is the next event of its own process: the lines of the others say nothing about the order.
    """
    if not flushes:
        return
    lines_of: defaultdict[str, list[int]] = defaultdict(list)
    for event in events:
        lines_of[event.process].append(event.line)
    all_lines, after_all = sorted(moment), max(steps, default=0) + 1

    def next_moment(process: str, line: int) -> float:
        lines = all_lines if in_line_order else lines_of[process]
        index = bisect_left(lines, line)
        return moment[lines[index]] if index < len(lines) else after_all

    for flush in flushes:
        begins = next_moment(flush.process, flush.begins)
        ends = None if flush.ends is None else next_moment(flush.process, flush.ends)
        if begins == ends == after_all:  # it has come and gone after the last event that is drawn
            continue
        step = steps.setdefault(begins - 0.5, Step(items=[]))
        if not step.flushing.get(flush.process):
            step.items.append(Note(process=flush.process, text="begins to flush", label=""))
            step.flushing[flush.process] = True
        if ends is not None:
            step = steps.setdefault(ends, Step(items=[]))
            step.flushing[flush.process] = False
            if ends == after_all:
                step.items.append(Note(process=flush.process, text="has flushed", label=""))


def _way(multicast: Multicasted, delivery: Delivered) -> Packet:
    return Packet(
        source=multicast.process,
        to=delivery.process,
        label=delivery.message,
        sent=multicast.line,
        fate="arrived",
        messages=(delivery.message,),
        has_message=True,
    )


def _exclusions(events: Sequence[ServiceEvent], group: str | None) -> dict[str, Installed]:
    """Returns, for each process that stops without a crash or a leave, the first install of a view that excludes it.

    That is how a killed process appears in a trace. One that has installed a later view on the other side of a
    partition is still running.
    """
    current: dict[tuple[str, str], View] = {}
    dropped: list[tuple[str, View, Installed]] = []
    for event in events:
        if isinstance(event, Installed) and group in (None, event.group):
            if before := current.get((event.process, event.group)):
                dropped += [(name, before, event) for name in before.members if name not in event.view.members]
            current[event.process, event.group] = event.view
        elif isinstance(event, Left):
            current.pop((event.process, event.group), None)
    crashed = {event.process for event in events if isinstance(event, Crashed)}
    found: dict[str, Installed] = {}
    for name, before, install in dropped:
        last = current.get((name, install.group))
        if last is not None and last.id <= before.id and name not in crashed:
            found.setdefault(name, install)
    return found
