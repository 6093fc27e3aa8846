"""Divides a run into the steps of the viewer's slider.

With a mechanism (the packets and internal steps of a run), a step is one input to one process and all that it causes.
Without a mechanism, a step is one moment (`vsync.check.show.moments`), and a packet is invented to connect each
multicast with each of its deliveries. If `vsync replay` narrates the run, the viewer uses the steps of that narration
(`vsync.check.narration.steps`).
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from itertools import zip_longest
from typing import ClassVar

import attrs

from vsync.check.narration import Names
from vsync.check.narration.steps import ToldStep
from vsync.check.show.flushes import Flush
from vsync.check.show.mechanism import Inside, Link, Mechanism, Move, Note, Packet
from vsync.check.show.moments import moments, moments_by_line
from vsync.check.show.naming import renamed, successors_among
from vsync.check.show.parts.outline import Outline
from vsync.traces.format import Crashed, Delivered, Installed, Left, ServiceEvent, View
from vsync.traces.groups import key_of
from vsync.traces.record import Record


@attrs.frozen(eq=False)
class Sending:
    """The sending of a packet, as an item of a step. A bare `Packet` in a step stands for the arrival or the loss."""

    packet: Packet


@attrs.frozen(kw_only=True, eq=False)
class Exclusion:
    """The end of a process that has recorded no crash, drawn when the view with the number `view` excludes it."""

    process: str
    view: int


@attrs.frozen(kw_only=True)
class Stopped(Left):
    """A process ends without failing. A trace calls that a crash, but it is drawn like leaving a group."""

    kind: ClassVar[str] = "crash"
    is_orderly: bool = True


Item = ServiceEvent | Note | Sending | Packet | Exclusion


@attrs.define(kw_only=True, eq=False)
class Step:
    """One step of the viewer's slider.

    `items` has what happens in the step. `insides` has the new protocol state of each process whose state changes.
    `held` has the links that are paused during the step.
    """

    items: list[Item]
    insides: Mapping[str, Inside] = attrs.field(factory=dict)
    held: frozenset[Link] = frozenset()
    caption: str = ""
    number: int | None = None
    """The number of this step in the narration that `vsync replay` prints, if the run has one."""
    moment: float = 0
    """If the run has no mechanism: the number (moment) by which the steps are sorted in time."""
    end: int = 0
    """If the run has a mechanism: the index in `Mechanism.entries` just after this step's last entry."""
    flushing: dict[str, bool] = attrs.field(factory=dict)
    """Without a mechanism: the processes that begin to flush (True), and those that end it (False)."""

    @property
    def events(self) -> list[ServiceEvent]:
        """The service events of this step, without its packets, notes and exclusions."""
        return [item for item in self.items if not isinstance(item, (Packet, Sending, Note, Exclusion))]

    @property
    def is_only_acknowledgements(self) -> bool:
        """Whether this step would show nothing if acknowledgements were hidden."""
        for item in self.items:
            if not getattr(item.packet if isinstance(item, Sending) else item, "is_acknowledgement", False):
                return False
        return bool(self.items) or self.number is not None


def process_of(item: Item) -> str:
    """Returns the process at which an item of a step happens: for a packet the receiver, and for a `Sending` the
    sender.
    """
    if isinstance(item, Sending):
        return item.packet.source
    return item.to if isinstance(item, Packet) else item.process


def steps_in_real_time(events: Sequence[ServiceEvent], mechanism: Mechanism) -> list[Step]:
    """Divides a run into steps by its mechanism: one step for each move (an input with its effects) that shows
    anything.
    """
    by_line, entries = {event.line: event for event in events}, mechanism.entries
    sent_after: defaultdict[int, list[Item]] = defaultdict(list)
    for entry in entries:
        if isinstance(entry, Packet):
            sent_after[max(0, entry.sent)].append(Sending(entry))
    last_held = mechanism.moves[-1].held if mechanism.moves else frozenset()
    steps: list[Step] = []
    start, unseen = 0, dict[str, Inside]()
    rest = Move(end=len(entries), held=last_held)
    for move, number in zip_longest((*mechanism.moves, rest), mechanism.numbers):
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
            steps[-1].caption, steps[-1].number, unseen = move.caption, number, {}
        elif steps:  # nothing of this move is drawn, but the state must still be right after the last step
            steps[-1].insides, steps[-1].held = {**steps[-1].insides, **move.insides}, move.held
        else:
            unseen.update(move.insides)
    return steps


def without_earlier_views(step: Step) -> Step:
    """Returns a copy of a step with only each process's last install in each group.

    It is used for step 0, which stands for the setup of a scenario, to show only the views in which the scenario
    begins.
    """
    latest = {(item.process, item.group): item for item in step.items if isinstance(item, Installed)}
    items = [item for item in step.items if not isinstance(item, Installed) or item in latest.values()]
    return attrs.evolve(step, items=items)


def moments_of(outline: Outline, flushes: Sequence[Flush], names: Names, *, in_line_order: bool) -> Sequence[int]:
    """Returns, for each line, the number (moment) of its event: by the order of the lines, or else by logical time."""
    if in_line_order:
        return moments_by_line(outline, [each.begins for each in flushes])
    logs = outline.logs
    return moments(outline, [(logs[name][-1], logs[later][0]) for name, later in successors_among(logs, names).items()])


def steps_of_events(
    record: Record,
    events: Sequence[ServiceEvent],
    group: str | None,
    flushes: Sequence[Flush],
    *,
    in_line_order: bool,
    names: Names,
    told: Sequence[ToldStep] = (),
    moments: Sequence[int] | None = None,
) -> list[Step]:
    """Divides the service events of a run into steps, when the run's packets are not known.

    If narrated steps are given in `told`, the events are assigned to these. Otherwise there is one step for each
    moment, and an extra step between two moments where flushes begin.

    If `events` is only an excerpt of a run, `moments` must give the moment that each line has in the whole run.
    """
    steps: dict[float, Step] = {k: Step(items=[], caption=s.caption, number=s.number) for k, s in enumerate(told)}
    starts = [step.line for step in told]

    def step_with(line: int) -> int:
        return max(0, bisect_right(starts, line) - 1)

    first_line = {event.process: event.line for event in reversed(events)}
    last_line = {event.process: event.line for event in events}
    restart_line = {name: first_line[later] for name, later in successors_among(first_line, names).items()}
    if told:
        moment = {event.line: step_with(event.line) for event in events}
    else:
        if moments is None:
            outline = Outline.of_record(record).only(event.line for event in events)
            moments = moments_of(outline, flushes, names, in_line_order=in_line_order)
        moment = {event.line: moments[event.line] for event in events}
    at: defaultdict[int, list[Item]] = defaultdict(list)
    sendings: defaultdict[int, list[Item]] = defaultdict(list)
    for event in events:
        shown = renamed(event, names)
        # If several multicasts have one name, a delivery may be that of any of them.
        multicasts = record.multicasts.get(key_of(event), ()) if isinstance(event, Delivered) else ()
        if isinstance(shown, Delivered) and len(multicasts) == 1:
            # In a trace with a cycle, a delivery may come first. No arrow can point there.
            is_earlier = moment.get(multicasts[0].line, moment[event.line]) < moment[event.line]
            if is_earlier and (sender := names.of(multicasts[0].process)) != shown.process:
                packet = _invented_packet(sender, multicasts[0].line, shown)
                sendings[moment[packet.sent]].append(Sending(packet))
                at[moment[event.line]].append(packet)
        at[moment[event.line]].append(shown)
    for name, install in _exclusions(events, group).items():
        end = max(moment[install.line], moment[last_line[name]] + 1)
        exclusion = Exclusion(process=names.of(name), view=install.view.id)
        if name in restart_line and moment[restart_line[name]] <= end:  # any later, it would end the next incarnation
            at[moment[restart_line[name]]].insert(0, exclusion)
        else:
            at[min(end, len(told) - 1) if told else end].append(exclusion)
    for each, items in at.items():
        steps.setdefault(each, Step(items=[])).items = [*items, *sendings.get(each, ())]
    if flushes:
        _add_flushes(steps, flushes, events, moment, in_line_order, step_with if told else None, names)
    for when, step in steps.items():
        step.moment = when
    return [steps[each] for each in sorted(steps)]


def _add_flushes(
    steps: dict[float, Step],
    flushes: Sequence[Flush],
    events: Sequence[ServiceEvent],
    moment: Mapping[int, int],
    in_line_order: bool,
    step_with: Callable[[int], int] | None,
    names: Names,
) -> None:
    """Adds the beginning and the end of each flush to `steps`.

    In a narrated run, `step_with` gives the step that contains the flush's line. Otherwise the flush begins just before
    the next event. In logical time, that means the next event of the flushing process, because the lines of other
    processes say nothing about the order.
    """
    lines_of: defaultdict[str, list[int]] = defaultdict(list)
    for event in events:
        lines_of[event.process].append(event.line)
    all_lines, after_all = sorted(moment), max(steps, default=0) + 1

    def next_moment(process: str, line: int) -> float:
        if step_with:
            return step_with(line)
        lines = all_lines if in_line_order else lines_of[process]
        index = bisect_left(lines, line)
        return moment[lines[index]] if index < len(lines) else after_all

    for flush in flushes:
        begins, process = next_moment(flush.process, flush.begins), names.of(flush.process)
        ends = None if flush.ends is None else next_moment(flush.process, flush.ends)
        if begins == ends == after_all:  # it has come and gone after the last event that is drawn
            continue
        step = steps.setdefault(begins if step_with else begins - 0.5, Step(items=[]))
        if not step.flushing.get(process):
            step.items.append(Note(process=process, text="begins to flush", label=""))
            step.flushing[process] = True
        if ends is not None:
            step = steps.setdefault(ends, Step(items=[]))
            step.flushing[process] = False
            if ends == after_all:
                step.items.append(Note(process=process, text="has flushed", label=""))


def _invented_packet(sender: str, line: int, delivery: Delivered) -> Packet:
    return Packet(
        source=sender,
        to=delivery.process,
        label=delivery.message,
        sent=line,
        fate="arrived",
        messages=(delivery.message,),
        has_message=True,
    )


def _exclusions(events: Sequence[ServiceEvent], group: str | None) -> dict[str, Installed]:
    """Finds the processes that vanish without a crash or a leave, as a killed process does in a trace.

    Returns, for each such process, the first install of a view that excludes it. A process is not included if it has
    installed a later view itself, since it is still running on the other side of a partition.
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
    crashed = {event.process for event in events if isinstance(event, (Crashed, Stopped))}
    found: dict[str, Installed] = {}
    for name, before, install in dropped:
        last = current.get((name, install.group))
        if last is not None and last.id <= before.id and name not in crashed:
            found.setdefault(name, install)
    return found
