"""An index of the events so far, from which each guarantee can be checked event by event.

This is the variable `history` of VSProperties, for one group or for all groups together. For each process it has the
view and the deliveries. For each message it has the multicasts, and the processes that delivered it. The checkers read
the index, which checks nothing itself.

The histories of a group are based on those of all groups together, `whole`. An event is recorded there first, then in
the groups that it belongs to. A group takes from `whole` what does not depend on one group: the causal past of a
multicast, and its number among the multicasts of its sender.

The *causal past* of a multicast is the set of messages that may have caused it. It is stored as a vector clock: for
each sender, how many of its multicasts are in the set. That is exact, because a set that contains a multicast contains
all earlier multicasts of the same sender.

But a wrong trace can contain a delivery of a message that nobody has multicast yet. Such deliveries are counted like
multicasts, in a separate component of the vector for each process that makes them. So a message may have several
positions in the vector, each a component and a count. The code calls them the message's `marks`. A past contains the
message if it reaches one of these positions. In a correct trace, each message has exactly one.

Spec: VSProperties, "Histories"; VSGroups. Paper: 2.4; Birman, Schiper, Stephenson 1991 (vectors as causal pasts).
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

import attrs

from vsync.check.guarantees.after_gap import CrashedAfterGap, gaps_before
from vsync.traces.format import (
    ABCAST,
    CBCAST,
    NO_VIEW,
    UNIFORM,
    Crashed,
    Delivered,
    Installed,
    Left,
    Multicasted,
    ServiceEvent,
    Stated,
    ToldSafe,
    Unsent,
    View,
)
from vsync.traces.groups import MessageKey

ABCASTS = (ABCAST, UNIFORM)

Component = tuple[str, bool]
"""The key of one counter in a vector clock: the name of a process, and a flag.

With False, the counter is for the process's multicasts. With True, it is for the process's deliveries of messages that
nobody had multicast yet. This is a plain tuple, because several are made for each event.
"""

Past = dict[Component, int]
"""A set of messages as a vector clock: for each component, how many of its first messages are in the set."""


class ViewEnd(NamedTuple):
    """An install, a leave or a crash, and its position in the history of its process."""

    place: int
    event: ServiceEvent


@attrs.define(kw_only=True, eq=False)
class Multicast:
    """A recorded multicast, with its causal past: the messages that may have caused it.

    `number` is its position among the multicasts of its sender, and `place` its position among all events of its
    sender. `installed` is the install of its view.

    The past is stored incrementally. `news` has only what was not in the past of `previous`, the sender's preceding
    multicast.
    """

    event: Multicasted
    message: "Message"
    number: int
    place: int
    installed: Installed | None
    news: Past
    previous: "Multicast | None" = None
    whole: "Multicast | None" = None
    """In the histories of a group: the same multicast in the histories of all groups."""

    @property
    def past(self) -> Past:
        """The messages that may have caused this multicast, as a vector clock. Each access computes it again."""
        past: Past = {}
        add_past(past, self)
        return past

    @property
    def caused(self) -> bool:
        """Whether any message may have caused this multicast."""
        return bool(self.news) or self.previous is not None

    @property
    def sender(self) -> str:
        return self.event.process

    @property
    def view(self) -> View:
        return self.installed.view if self.installed else NO_VIEW


@attrs.define(kw_only=True, eq=False)
class Delivery:
    """A recorded delivery of a message.

    `place` is its position among the events of its process, and `installed` is the install of the view in which it
    happens.
    """

    event: Delivered
    message: "Message"
    place: int
    installed: Installed | None
    primitive: str = CBCAST

    @property
    def view(self) -> View:
        return self.installed.view if self.installed else NO_VIEW


@attrs.define(kw_only=True, eq=False)
class Message:
    """A message with its multicasts, of which a correct trace has one, and its deliveries.

    `deliveries` has the first delivery by each process, and `repeated` has any further ones. `marks` has the positions
    of the message in vector clocks, each a component and a count.
    """

    id: str
    key: MessageKey
    multicasts: list[Multicast] = attrs.field(factory=list)
    marks: list[tuple[Component, int]] = attrs.field(factory=list)
    deliveries: dict[str, Delivery] = attrs.field(factory=dict)
    repeated: list[Delivery] = attrs.field(factory=list)

    def within(self, past: Past) -> bool:
        """Says whether `past` contains this message."""
        return any(past.get(component, 0) >= count for component, count in self.marks)

    def is_delivered_by(self, process: str, place: int) -> bool:
        """Returns whether `process` has delivered this message before position `place` among its events."""
        delivery = self.deliveries.get(process)
        return delivery is not None and delivery.place < place


@attrs.frozen(kw_only=True, eq=False)
class Move:
    """The step of one process from one view to another, with what it delivered in the old view.

    `source` is the install of the old view, and `target` is the install of the new view.
    """

    process: str
    source: Installed
    target: Installed
    delivered: dict[MessageKey, Delivery]
    abcasts: list[Delivery]
    """The process's deliveries of ABCASTs during the old view, in order, including ABCASTs to other groups."""

    @property
    def way(self) -> object:
        """A key that is equal for all processes that go from the same old view to the same new view.

        Spec: VSProperties!Way.
        """
        return tuple((each.view.id, frozenset(each.view.members)) for each in (self.source, self.target))


@attrs.define(kw_only=True, eq=False)
class Process:
    """The history of one process: its current view, its multicasts, deliveries and view changes, and its causal
    past.
    """

    name: str
    whole: "Process | None" = None
    """In the histories of a group: the same process in the histories of all groups."""
    installed: Installed | None = None
    place: int = 0
    """The position of its latest event in its history, from 1."""
    multicasts: list[Multicast] = attrs.field(factory=list)
    deliveries: list[Delivery] = attrs.field(factory=list)
    abcasts: list[Delivery] = attrs.field(factory=list)
    """Its deliveries of ABCASTs; only in the histories of all groups."""
    ends: list[ViewEnd] = attrs.field(factory=list)
    """Its installs, its leaves and its crash, in order."""
    past: Past = attrs.field(factory=dict)
    """Everything that may have caused its next multicast; only in the histories of all groups."""
    news: Past = attrs.field(factory=dict)
    """What has been added to `past` since the process's last multicast."""
    unsent: int = 0
    """How many messages it has delivered that nobody had multicast."""
    since_install: int = 0
    """How many deliveries it had made when it installed its view."""
    abcasts_since_install: int = 0
    """How many ABCASTs, of all groups, the process had delivered when it installed its current view."""
    gaps: int = 0
    """How many gaps in the process's log precede its last install or leave."""
    crash_after_gap: CrashedAfterGap | None = None
    """The crash of the process, if it comes after a gap in the log. Such a crash is not in `ends`."""

    def passes_gap(self, event: Installed | Left) -> bool:
        """Notes an install or a leave, and says whether a gap lies between it and the previous one."""
        before, self.gaps = self.gaps, gaps_before(event)
        return before != self.gaps

    @property
    def abcasts_of_all_groups(self) -> list[Delivery]:
        return self.whole.abcasts if self.whole else self.abcasts

    def was_in(self, view_id: int, place: int) -> bool:
        """Returns whether the process had installed view number `view_id` before position `place` among its events.

        The result is false if the process had left the group, or crashed, between that install and `place`.
        """
        for end in reversed(self.ends):
            if end.place >= place:
                continue
            if not isinstance(end.event, Installed):
                return False
            if end.event.view.id == view_id:
                return True
        return False

    def end_after(self, place: int, view_id: int) -> ViewEnd | None:
        """Returns the first install, leave or crash of this process after position `place`, or None if there is none.

        Only an event counts that comes after the process has installed view number `view_id`, with no leave in between.
        """
        return next((end for end in self.ends if end.place > place and self.was_in(view_id, end.place)), None)


@attrs.define(kw_only=True, eq=False)
class Observation:
    """An event as the checkers get it, together with its process, its view and the records that it has created."""

    event: ServiceEvent
    process: Process
    installed: Installed | None = None
    """The install that began the view of the event; for an install, the event itself."""
    multicast: Multicast | None = None
    delivery: Delivery | None = None
    told_safe: Message | None = None
    """The message that the process is told is stable."""
    move: Move | None = None
    ends: bool = False
    """Whether the event ends the process's current view: it is an install, a leave, or a crash that follows no gap."""
    belated: bool = False
    """Whether this is a multicast of a message that was already multicast or delivered."""
    misdelivered: bool = False
    """Whether this is a delivery of a message that is addressed only to other processes."""
    after_gap: bool = False
    """Whether this is an install or a leave of a process whose previous view, if it had one, may be in a gap."""

    @property
    def certain_move(self) -> Move | None:
        """The view change that this event makes, or None if there is none, or if a gap lies between the two
        installs.
        """
        return None if self.after_gap else self.move

    @property
    def view(self) -> View:
        return self.installed.view if self.installed else NO_VIEW


class Histories:
    """An index of the events that have been checked so far, by process and by message.

    There is one index for each group, and one for all groups together. In the index of a single group, the attribute
    `whole` refers to the index for all groups. Otherwise `whole` is None.
    """

    def __init__(self, whole: "Histories | None" = None) -> None:
        self.whole = whole
        self.processes: dict[str, Process] = {}
        self.messages: dict[MessageKey, Message] = {}
        self.sent: defaultdict[int, dict[str, list[Multicast]]] = defaultdict(dict)
        """The multicasts in each view, by sender, in the sender's order."""
        self._irregular: dict[MessageKey, Message] = {}  # filled only in the histories of all groups

    @property
    def irregular(self) -> list[Message]:
        """The messages that have more than one position in the vector clocks.

        Only an incorrect trace has such messages: they were multicast twice, or delivered before they were multicast.
        """
        if self.whole is None:
            return list(self._irregular.values())
        return [self.messages[key] for key in self.whole._irregular if key in self.messages]

    def record(
        self, event: ServiceEvent, primitive: str = CBCAST, in_whole: Observation | None = None
    ) -> Observation | None:
        """Adds one event to the histories, and returns the `Observation` that the checkers get for it.

        The result is None if no guarantee concerns this kind of event.

        `primitive` is the kind of multicast of the event's message. In the histories of a group, `in_whole` is what the
        histories of all groups returned for the event.
        """
        match event:
            case Installed():
                return self._installed(event, self._process(event.process))
            case Multicasted():
                return self._multicasted(event, in_whole)
            case Delivered():
                return self._delivered(event, primitive)
            case ToldSafe():
                process, message = self._process(event.process), self._message(event)
                return Observation(event=event, process=process, installed=process.installed, told_safe=message)
            case Stated():
                process = self._process(event.process)
                return Observation(event=event, process=process, installed=process.installed)
            case CrashedAfterGap():
                process = self._process(event.process)
                process.crash_after_gap = event
                return Observation(event=event, process=process, installed=process.installed)
            case Left() | Crashed():
                return self._ended(event, self._process(event.process))
            case _:
                return None

    def chain(self, cause: Message, effect: Multicast) -> tuple[ServiceEvent, ...]:
        """Returns a chain of events that shows how the message `cause` may have caused the multicast `effect`.

        The chain begins with the multicast of `cause` and ends with `effect`. The sender of each message in the chain
        had delivered or multicast the previous message.
        """
        if self.whole is not None and effect.whole is not None:
            return self.whole.chain(self.whole.messages[cause.key], effect.whole)
        backwards: list[ServiceEvent] = [effect.event]
        passed = {effect}
        while effect.message is not cause:
            earlier = self._earlier_step(cause, effect, passed)
            if earlier is None:
                break
            seen, effect = earlier
            passed.add(effect)
            backwards.append(seen)
            if seen is not effect.event:
                backwards.append(effect.event)
        return tuple(reversed(backwards))

    def _earlier_step(
        self, cause: Message, effect: Multicast, passed: set[Multicast]
    ) -> tuple[ServiceEvent, Multicast] | None:
        """Finds one step backwards along a causal chain from the multicast `effect` to the message `cause`.

        Returns the event by which the sender of `effect` got the previous message of the chain, and the multicast of
        that message. The result is None if there is no such step. The multicasts in `passed` are already in the chain,
        and are skipped.
        """
        process = self.processes[effect.sender]
        own: list[Multicast | Delivery] = [*process.deliveries, *process.multicasts]
        own = sorted((seen for seen in own if seen.place < effect.place), key=lambda seen: seen.place)
        candidates = [(seen, multicast) for seen in own for multicast in seen.message.multicasts]
        candidates = [(seen, multicast) for seen, multicast in candidates if multicast not in passed]
        for seen, multicast in candidates:
            if multicast.message is cause:
                return seen.event, multicast
        for seen, multicast in candidates:
            if cause.within(multicast.past):
                return seen.event, multicast
        return None

    # -- one method for each kind of event

    def _installed(self, event: Installed, process: Process) -> Observation:
        move = None
        if process.installed is not None:
            move = Move(
                process=process.name,
                source=process.installed,
                target=event,
                delivered={d.message.key: d for d in process.deliveries[process.since_install :]},
                abcasts=process.abcasts_of_all_groups[process.abcasts_since_install :],
            )
        process.installed = event
        process.since_install = len(process.deliveries)
        process.abcasts_since_install = len(process.abcasts_of_all_groups)
        process.ends.append(ViewEnd(process.place, event))
        after_gap = process.passes_gap(event)
        return Observation(event=event, process=process, installed=event, move=move, ends=True, after_gap=after_gap)

    def _ended(self, event: Left | Crashed, process: Process) -> Observation:
        observation = Observation(event=event, process=process, installed=process.installed, ends=True)
        process.ends.append(ViewEnd(process.place, event))
        if isinstance(event, Left):
            process.installed = None
            observation.after_gap = process.passes_gap(event)
        return observation

    def _multicasted(self, event: Multicasted, in_whole: Observation | None) -> Observation:
        process, message = self._process(event.process), self._message(event)
        whole = in_whole.multicast if in_whole else None
        belated = in_whole.belated if in_whole else bool(message.marks)
        if whole is not None:
            number, news, previous = whole.number, whole.news, whole.previous
        else:
            number, news = len(process.multicasts) + 1, process.news
            previous = process.multicasts[-1] if process.multicasts else None
        multicast = Multicast(
            event=event,
            message=message,
            number=number,
            place=process.place,
            installed=process.installed,
            news=news,
            previous=previous,
            whole=whole,
        )
        process.multicasts.append(multicast)
        self.sent[multicast.view.id].setdefault(process.name, []).append(multicast)
        message.multicasts.append(multicast)
        if whole is None:
            self._include_own(multicast, process, belated)
        return Observation(
            event=event, process=process, installed=process.installed, multicast=multicast, belated=belated
        )

    def _include_own(self, multicast: Multicast, process: Process, belated: bool) -> None:
        """Adds a multicast to the past of its sender."""
        message = multicast.message
        self._mark(message, (process.name, False), multicast.number)
        process.past[process.name, False] = multicast.number
        # The multicast keeps the old dict, so the process needs a new one.
        process.news = {(process.name, False): multicast.number}
        if belated:
            # The processes that already have the message did not get the causes of this multicast with it.
            for other in self._processes_with(message):
                for each in message.multicasts:
                    _include(other, each)

    def _delivered(self, event: Delivered, primitive: str) -> Observation:
        process, message = self._process(event.process), self._message(event)
        delivery = Delivery(
            event=event, message=message, place=process.place, installed=process.installed, primitive=primitive
        )
        process.deliveries.append(delivery)
        if message.deliveries.setdefault(process.name, delivery) is not delivery:
            message.repeated.append(delivery)
        if self.whole is None:
            self._include_seen(delivery, process)
        return Observation(event=event, process=process, installed=process.installed, delivery=delivery)

    def _include_seen(self, delivery: Delivery, process: Process) -> None:
        """Adds a delivered message, and all its causes, to the past of the process."""
        message = delivery.message
        if delivery.primitive in ABCASTS:
            process.abcasts.append(delivery)
        for multicast in message.multicasts:
            _include(process, multicast)
        if not message.multicasts and not isinstance(delivery.event, Unsent):
            process.unsent += 1
            self._mark(message, (process.name, True), process.unsent)
            process.past[process.name, True] = process.news[process.name, True] = process.unsent

    # -- helpers

    def _process(self, name: str) -> Process:
        """Returns the history of the process `name`, and advances its event counter for the event that is being
        recorded.
        """
        process = self.processes.get(name)
        if process is None:
            whole = self.whole.processes[name] if self.whole else None
            process = self.processes[name] = Process(name=name, whole=whole)
        process.place += 1
        return process

    def _message(self, event: Multicasted | Delivered | ToldSafe) -> Message:
        key = (event.group, event.message)
        message = self.messages.get(key)
        if message is None:
            marks = self.whole.messages[key].marks if self.whole else []
            message = self.messages[key] = Message(id=event.message, key=key, marks=marks)
        return message

    def _mark(self, message: Message, component: Component, count: int) -> None:
        message.marks.append((component, count))
        if len(message.marks) > 1:
            self._irregular[message.key] = message

    def _processes_with(self, message: Message) -> Iterator[Process]:
        """Yields the processes that have multicast or delivered `message`."""
        senders = {multicast.sender for multicast in message.multicasts}
        for name, process in self.processes.items():
            if name in message.deliveries or name in senders:
                yield process


def crash_in(histories: Histories, process: str) -> ServiceEvent | None:
    """Returns the crash event of `process`, or None if it has not crashed.

    The process need never have been in the group of `histories`. A crash that follows a gap in the log is not returned.
    """
    own = (histories.whole or histories).processes.get(process)
    if own and own.ends and isinstance(own.ends[-1].event, Crashed):
        return own.ends[-1].event
    return None


def crash_in_known_view(histories: Histories, process: str) -> ServiceEvent | None:
    """Returns the crash event of `process`, provided that we know in which view of this group it crashed.

    The result is None if the process has not crashed. It is also None if a gap lies between the crash and the process's
    last install or leave in the group of `histories`.
    """
    own = (histories.whole or histories).processes.get(process)
    if own is None or own.crash_after_gap is None:
        return crash_in(histories, process)
    in_group = histories.processes.get(process)
    return own.crash_after_gap if in_group and in_group.gaps == own.crash_after_gap.gaps else None


def add_past(past: Past, multicast: Multicast) -> Past:
    """Adds all messages that may have caused `multicast` to the vector clock `past`, and returns the entries that have
    grown.

    `past` must be a union of the causal pasts of multicasts. If it contains an earlier multicast of the same sender, it
    therefore contains that multicast's past, too. So only the increments since that multicast are added, and an event
    of a long trace costs no more than one of a short trace.
    """
    has = past.get((multicast.sender, False), 0)
    added: Past = {}
    earlier: Multicast | None = multicast
    while earlier is not None:
        for component, count in earlier.news.items():
            if past.get(component, 0) < count:
                past[component] = added[component] = count
        earlier = earlier.previous
        if earlier is not None and earlier.number <= has:
            break
    return added


def _include(process: Process, multicast: Multicast) -> None:
    """Adds a multicast, and everything that may have caused it, to the past of a process."""
    process.news.update(add_past(process.past, multicast))
    own = (multicast.sender, False)
    if process.past.get(own, 0) < multicast.number:
        process.past[own] = process.news[own] = multicast.number
