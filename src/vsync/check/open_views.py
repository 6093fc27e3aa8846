"""The open views of one group and their messages: what the judge of regular traces keeps.

A process has left a view when it has installed a later one, left the group or crashed. The other members *stay*: they
may still deliver messages of the view. When all staying members have delivered a message, it is *complete*: a further
delivery would break a guarantee. For each view, the judge keeps the staying members and the incomplete messages, each
with the processes that have delivered it.

Spec: VSProperties. Paper: 2.4.
"""

from collections import Counter
from typing import Final

import attrs

from vsync.check.one_order import Place
from vsync.traces.groups import MessageKey
from vsync.traces.names import Name, Names, Numbers

FIRST_ABCASTS_MAX: Final = 32
"""How many ABCASTs of a process in a view are remembered, to compare them with those of other processes."""


class Irregular(Exception):
    """The trace is irregular here; only the judge that keeps everything can say whether it breaks a guarantee."""


@attrs.define(eq=False)
class FirstAbcasts:
    """The ABCASTs, of all groups, that a process delivers in a view: the first of them, and how many there are."""

    first: set[Place] = attrs.field(factory=set)
    count: int = 0

    def add(self, place: Place) -> None:
        """Adds an ABCAST."""
        self.count += 1
        if len(self.first) < FIRST_ABCASTS_MAX:
            self.first.add(place)

    def two_in_common(self, other: "FirstAbcasts") -> bool | None:
        """Says whether two processes have delivered two of the same ABCASTs; None if that is unknown."""
        if len(self.first & other.first) >= 2:
            return True
        return False if self.count == len(self.first) and other.count == len(other.first) else None


@attrs.define(eq=False)
class Message:
    """A message that a process may still deliver, and its causal past.

    `news` is the part of its past that was not in the past of the sender's message before it.
    """

    key: MessageKey
    name: Name
    sender: str
    number: int
    primitive: str
    to: tuple[str, ...] | None
    news: dict[str, int]
    past: dict[str, int]
    caused: bool
    parts: "dict[str, Part]" = attrs.field(factory=dict)
    """By group: its part in the view in which it was multicast or first delivered."""
    by: set[str] = attrs.field(factory=set)
    """The processes that have delivered it; for a message without a list, the same set as in its only part."""
    place: Place | None = None
    """Its place in the order of ABCASTs."""
    told_safe_in: tuple[str, ...] = ()
    """The groups in which it was reported as stable before it was multicast or delivered there."""


@attrs.define(eq=False)
class Part:
    """A message in a view; `number` counts the messages of the view."""

    message: Message
    view: "OpenView"
    number: int
    sent_here: bool
    """Whether it was multicast in the view."""
    by: set[str]
    """The processes that have delivered it in the view."""
    complete: bool = False
    told_safe: bool = False
    safe_for: set[str] = attrs.field(factory=set)
    """The members of the views in which it was reported as stable."""
    rank: int = 0
    """For a uniform ABCAST: how many others are delivered before it in the view."""
    before: int = 0
    """For a GBCAST: how many messages its first receiver had delivered in the view before it."""
    known: int = 0
    """For a GBCAST: how many messages the view had when it was first delivered."""
    without: frozenset[int] = frozenset()
    """For a GBCAST: the numbers of the kept messages that its first receiver had not delivered."""


@attrs.define(eq=False)
class OpenView:
    """An installed view that some member has not left yet."""

    id: int
    members: tuple[str, ...]
    group: "Group"
    excluding: bool
    """Whether it lacks a member of an earlier view."""
    staying: set[str]
    messages: int = 0
    """How many messages it has had."""
    kept: set[Part] = attrs.field(factory=set)
    """The incomplete messages."""
    complete: Names = attrs.field(factory=Names)
    """The complete messages, without those that a process had not delivered when it went on."""
    told_safe: Names = attrs.field(factory=Names)
    """The complete messages that were reported as stable."""
    first_sent: dict[str, int] = attrs.field(factory=dict)
    """By sender: the number of its first multicast in the view."""
    second_sent: dict[str, int] = attrs.field(factory=dict)
    """By sender: the number of its second multicast in the view."""
    first_caused: dict[str, int] = attrs.field(factory=dict)
    """By sender: the number of its first multicast in the view that has a cause."""
    uniform: int = 0
    """How many uniform ABCASTs have been delivered in it."""
    gone_on: set[str] = attrs.field(factory=set)
    """The processes that have gone on to another view or left the group."""
    stable: int = 0
    """How many messages delivered in it were reported as stable."""
    successor: int = 0
    """The next view of the processes that have gone on from it; 0 if none has."""
    first_mover: str = ""
    first_delivered: int = 0
    """How many messages the first process that went on to another view had delivered in it."""
    abcasts_of_moves: list["FirstAbcasts"] = attrs.field(factory=list)
    """The ABCASTs of the processes that went on to another view."""
    entered: set[str] = attrs.field(factory=set)
    """The processes that have come to it from no view."""
    origin: int = 0
    """The view from which processes have come to it; 0 if none has."""

    def holds(self, message: Message, sent_here: bool) -> Part:
        """Adds a message that is multicast, or delivered for the first time, in the view."""
        by = message.by if message.to is None else set()
        part = Part(message, self, self.messages, sent_here, by)
        self.messages += 1
        self.kept.add(part)
        message.parts[self.group.name] = part
        part.told_safe = self.group.name in message.told_safe_in
        if sent_here:
            sender, number = message.sender, message.number
            if sender not in self.first_sent:
                self.first_sent[sender] = number
            elif sender not in self.second_sent:
                self.second_sent[sender] = number
            if message.caused and sender not in self.first_caused:
                self.first_caused[sender] = number
        return part

    def drop_complete(self, part: Part) -> bool:
        """Forgets a message if all staying members have delivered it; says whether it is complete."""
        if not part.complete and self.staying <= part.by:
            part.complete = True
            self.kept.remove(part)
            self.group.count(part)
            if len(part.by) < len(self.members):
                for member in {*self.members} - part.by - self.gone_on:
                    self.group.missed.setdefault(member, Names()).add(part.message.name)
            if self.gone_on <= part.by:
                self.complete.add(part.message.name)
            else:
                self.group.skipped.add(part.message.name)
            if part.told_safe:
                self.told_safe.add(part.message.name)
        return part.complete


@attrs.define(eq=False)
class Group:
    """A group: its open views, and how often each guarantee was put to the test."""

    name: str
    views: dict[int, OpenView] = attrs.field(factory=dict)
    over: Numbers = attrs.field(factory=Numbers)
    """The forgotten views."""
    skipped: Names = attrs.field(factory=Names)
    """The complete messages that a process had not delivered when it went on from their view."""
    missed: dict[str, Names] = attrs.field(factory=dict)
    """By process: the complete messages of its views that it crashed without."""
    last: Names = attrs.field(factory=Names)
    """The complete messages of views from which no process went on."""
    leaps: set[tuple[int, int]] = attrs.field(factory=set)
    """The pairs of views of which a process went from one to the other, although their numbers do not follow."""
    leapt_to: int = 0
    """The highest number among these views."""
    states: dict[int, str] = attrs.field(factory=dict)
    member_since: dict[str, int] = attrs.field(factory=dict)
    """The first view that had each process as a member."""
    cases: Counter[str] = attrs.field(factory=Counter)
    installs: int = 0
    stated: int = 0
    safe: int = 0
    multicasts: int = 0
    deliveries: int = 0
    """How many deliveries of complete messages there were."""
    deliveries_sent_here: int = 0
    """Those of messages that were multicast in the view."""
    deliveries_repeated: int = 0
    """Those of messages that another process had delivered before."""
    views_ever: int = 0
    doubtful: bool = False
    """Whether there may have been more cases of Weak Total Order than were counted."""

    @property
    def kinds(self) -> set[str]:
        """The kinds of events recorded in the group, as far as guarantees need them."""
        counts = {
            "install": self.installs,
            "multicast": self.multicasts,
            "deliver": self.deliveries,
            "state": self.stated,
            "safe": self.safe,
        }
        return {kind for kind, count in counts.items() if count}

    def count(self, part: Part) -> None:
        """Counts the deliveries of a message."""
        deliveries = len(part.by)
        self.deliveries += deliveries
        self.deliveries_sent_here += deliveries * part.sent_here
        self.deliveries_repeated += max(0, deliveries - 1)

    def count_kept(self) -> None:
        """Counts the deliveries of the kept messages, at the end of the trace."""
        for view in self.views.values():
            for part in view.kept:
                self.count(part)

    def with_kept(self) -> "Group":
        """Returns a copy in which the deliveries of the kept messages are counted, too."""
        other = attrs.evolve(self) if any(view.kept for view in self.views.values()) else self
        other.count_kept()
        return other

    def knows(self, view_id: int) -> bool:
        """Says whether the view has been installed."""
        return view_id in self.views or view_id in self.over

    def goes_past_none(self, source: int, target: int) -> bool:
        """Notes that a process goes from one view to another; says whether nobody has installed one between them."""
        if target == source + 1:
            return True
        self.leaps.add((source, target))
        self.leapt_to = max(self.leapt_to, target)
        return not self.over.any_between(source, target) and not any(source < each < target for each in self.views)

    def is_passed(self, view_id: int) -> bool:
        """Says whether a process has gone past the number of a view."""
        return view_id < self.leapt_to and any(source < view_id < target for source, target in self.leaps)

    def drop_over(self) -> list[OpenView]:
        """Forgets the views that all members have left, and returns them.

        A view is kept until its neighbours are known, because it must share a member with each.
        """
        dropped = [
            view
            for view in self.views.values()
            if not view.staying and self.knows(view.id + 1) and (view.id == 1 or self.knows(view.id - 1))
        ]
        for view in dropped:
            del self.views[view.id]
            self.over.add(view.id)
            self.states.pop(view.id, None)
            if not view.gone_on:
                self.last.update(view.complete)
        return dropped


@attrs.define(eq=False)
class Member:
    """A process in a group: its view, and its deliveries in that view."""

    group: Group
    view: OpenView | None = None
    last_view: int = 0
    delivered: int = 0
    uniform: int = 0
    """How many of these were uniform ABCASTs."""
    abcasts: FirstAbcasts = attrs.field(factory=FirstAbcasts)


@attrs.define(eq=False)
class Process:
    """A process that has not crashed."""

    name: str
    multicasts: int = 0
    deliveries: int = 0
    seen: dict[str, int] = attrs.field(factory=dict)
    """By sender: how many of its messages this process has delivered, or may have caused its deliveries."""
    news: dict[str, int] = attrs.field(factory=dict)
    """What has been added to `seen` since its last multicast."""
    heard: set[str] = attrs.field(factory=set)
    """The senders of the messages that it has delivered."""
    heard_of_forgotten: int = 0
    """How many further senders are forgotten."""
    memberships: dict[str, Member] = attrs.field(factory=dict)
    own: Names = attrs.field(factory=Names)
    """Its multicasts."""
    abcasts: int = 0
    """How many ABCASTs it has delivered."""
    compared: bool = False
    """Whether it has gone on to a next view after two of them."""
    last_abcast: Place | None = None
    by_of_last_uniform: set[str] = attrs.field(factory=set)
    """The processes that have delivered the same uniform ABCAST as this one did last."""

    @property
    def pairs(self) -> int:
        """From how many senders it has delivered messages."""
        return len(self.heard) + self.heard_of_forgotten


def must(holds: bool, guarantees: str) -> None:
    """Raises Irregular if a condition does not hold; these guarantees would follow from it."""
    if not holds:
        raise Irregular(guarantees)
