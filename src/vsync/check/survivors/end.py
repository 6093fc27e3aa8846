"""The state in which logs end: who survives, and what each survivor has yet to deliver.

Spec: Survivors!End.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import attrs

from vsync.check.cycles import CycleFinder, Disputes
from vsync.check.guarantees.past import ABCASTS
from vsync.check.results import Ending
from vsync.traces.compact import Column, Log
from vsync.traces.format import NO_VIEW, PRIMITIVES, UNIFORM, Installed
from vsync.traces.spans import Span, by_view


class Name(NamedTuple):
    """A placeholder in the sentence of a conflict, which is later replaced by the name of the message with this
    number.
    """

    message: int


class Line(NamedTuple):
    """A placeholder in the sentence of a conflict, which is later replaced by the line of the event at this
    position.
    """

    position: float


Words = list[str | Name | Line]


class Conflict(NamedTuple):
    """A state at the end of the logs from which the survivors cannot continue without violating `guarantee`.

    `sentence` describes the state. `unless` says what would excuse it if the logs were incomplete, as in "q has failed
    or left".
    """

    guarantee: str
    group: str
    sentence: Words
    unless: str


@attrs.define(eq=False)
class LastView:
    """A view in which the logs of some processes end."""

    group: str
    spans: list[Span]
    """The spans of all processes that have installed this view."""
    open: list[Span]
    """The spans of the processes that are still in this view at the end of their logs, and have not crashed."""
    alive: list[Span] = attrs.field(factory=list)
    """The open spans of the survivors: the processes that no later view of any group has excluded."""

    def ahead(self, survivors: Iterable[Span]) -> list[Span]:
        """Returns the spans of the processes that went on from this view to a view that includes one of the
        `survivors`.

        Spec: Survivors!Ahead.
        """
        names = {span.log.name for span in survivors}
        return [s for s in self.spans if isinstance(s.end, Installed) and not names.isdisjoint(s.end.view.members)]


class _Peer(NamedTuple):
    """A span, usually of another process, whose messages a survivor may still have to deliver."""

    span: Span
    is_ahead: bool  # whether the span's process went on to a view that includes the survivor


class End:
    """The state at the end of a trace's logs: the last views, their survivors, and the messages still due at each.

    Args:
        logs: The logs. Their "lines" are positions, which need only increase within each log.
        groups: The spans of each group.
        primitives: For each message, its index in `PRIMITIVES`.
        ending: Further facts about the logs, such as whether they are complete, and which processes have crashed.
        in_order: Whether the position of each multicast is before those of its deliveries.
    """

    def __init__(
        self,
        logs: Iterable[Log],
        groups: Mapping[str, list[Span]],
        primitives: bytes,
        ending: Ending,
        *,
        in_order: bool,
    ) -> None:
        self.logs, self.groups, self.primitives = [*logs], groups, primitives
        self.ending, self.in_order = ending, in_order
        self.finder = CycleFinder(len(primitives))
        self.disputes = Disputes(self.finder, self.logs, self.flags(*ABCASTS))
        self.is_ordered = False
        """Whether all deliveries of ABCASTs are known to be in one order, which saves searching for a cycle."""
        self.views = {group: by_view(spans) for group, spans in groups.items()}
        self.numbers = {group: [*views] for group, views in self.views.items()}
        """The numbers of each group's views, in order."""
        self.last_views = [last for group in groups for last in self._last_views(group)]
        excluded = {span.log for group in groups for span in self._excluded(group)}
        for last in self.last_views:
            last.alive = [span for span in last.open if span.log not in excluded]
        self.due: dict[Span, set[int]] = {}
        """By the span of each survivor: the messages that it has yet to deliver, if any. Spec: Survivors!Due."""
        alive = {span for last in self.last_views for span in last.alive}
        self._memberships = {group: _memberships(spans) for group, spans in self.views.items()}
        self._told_safe = {group: [span for span in spans if span.safe] for group, spans in groups.items()}
        for last in self.last_views:
            if last.alive:
                self._note_due(last, alive)

    def flags(self, *primitives: str) -> bytes:
        """Returns one byte for each message number: 1 if the message was multicast with one of `primitives`, and else
        0.
        """
        return self.primitives.translate(bytes(each in primitives for each in PRIMITIVES).ljust(256, b"\0"))

    def _last_views(self, group: str) -> Iterator[LastView]:
        """Yields each view of `group` in which some process still is at the end of its log.

        Two sides of a partition may give their views the same number. Such views are distinguished by their members.
        """
        for number, spans in self.views[group].items():
            if number and any(map(self._is_open, spans)):
                alike: defaultdict[frozenset[str], list[Span]] = defaultdict(list)
                for span in spans:
                    alike[frozenset(span.view.members)].append(span)
                for own in alike.values():
                    if still_in := [*filter(self._is_open, own)]:
                        yield LastView(group, own, still_in)

    def _is_open(self, span: Span) -> bool:
        return span.end is None and span.log.name not in self.ending.crashed

    def _excluded(self, group: str) -> Iterator[Span]:
        """Yields the spans of processes whose logs end in a view of `group`, but which a later view has excluded.

        Spec: Survivors!IsExcluded.
        """
        views, spans = self.views[group], self.groups[group]
        latest = max(views, default=0)
        behind = [s for s in spans if 0 < s.view.id < latest and self._is_open(s)]
        if not behind:
            return
        moved = {span.next for span in spans if span.view is not NO_VIEW}
        # By view number: the processes that joined in that view, and the member sets of the views with that number.
        newcomers = {number: {s.log.name for s in own if s not in moved} for number, own in views.items()}
        members = {number: {frozenset(view.members) for view in {s.view for s in own}} for number, own in views.items()}
        # A later view excludes a process only if one of its companions (a process that shared a view with it) has moved
        # into that view. A view that consists of newcomers is a second primary component instead.
        within: defaultdict[str, list[tuple[int, frozenset[str]]]] = defaultdict(list)  # by process: its views
        # By process: the views it moved into.
        moves: defaultdict[str, list[tuple[int, frozenset[str]]]] = defaultdict(list)
        for number, alike in members.items():
            for each in alike:
                for name in each:
                    within[name].append((number, each))
                    if name not in newcomers[number]:
                        moves[name].append((number, each))
        for span in behind:
            name = span.log.name
            since: dict[str, int] = {}  # by companion: the first view that they share, from the span's on
            for number, each in within[name]:
                if number >= span.view.id:
                    since |= dict.fromkeys(each.difference(since), number)
            later = (each for other in since for number, each in reversed(moves[other]) if number > since[other])
            if any(name not in each for each in later):
                yield span

    def _note_due(self, last: LastView, alive: set[Span]) -> None:
        """Records in `due` which messages each survivor of the view `last` has yet to deliver."""
        number = last.spans[0].view.id
        stable = {m for span in self._told_safe[last.group] if span.view.id >= number for m in span.safe}
        # What a survivor needs depends only on its peers, and most survivors have the same.
        needed: dict[tuple[_Peer, ...], MessageSet] = {}
        for span in last.alive:
            name = span.log.name
            later = (each for each in self._memberships[last.group][name] if each.view.id > number)
            spans = [*last.spans, *later]
            peers = tuple(_Peer(s, isinstance(s.end, Installed) and name in s.end.view.members) for s in spans)
            if peers not in needed:
                needed[peers] = MessageSet(self._needed(peers, alive, stable))
            if due := needed[peers].lacking_at(span):
                self.due[span] = due

    def _needed(self, peers: Iterable[_Peer], alive: set[Span], stable: set[int]) -> Iterator[Sequence[int]]:
        """Yields lists of the messages that a survivor must deliver because of what its `peers` have done.

        If a peer is a survivor, or went on to a view with the survivor, all of the peer's deliveries are required. So
        are the multicasts of every survivor. If a peer has failed, only its uniform ABCASTs and the messages in
        `stable` are required.

        Each rule applies only if the system promises the corresponding guarantee: VirtualSynchrony, UniformAgreement or
        SafeIndication.
        """
        unpromised = self.ending.unpromised
        for span, is_ahead in peers:
            if not self.ending.lossy and (span in alive or is_ahead):
                yield span.delivered
            elif "UniformAgreement" not in unpromised:
                yield [m for m in span.delivered if PRIMITIVES[self.primitives[m]] == UNIFORM]
            if not self.ending.lossy and span in alive:
                yield span.sent
            elif stable and "SafeIndication" not in unpromised:
                yield [*stable.intersection((*span.delivered, *span.sent))]


def _memberships(views: dict[int, list[Span]]) -> defaultdict[str, list[Span]]:
    """Returns, for each process whose log ends in a view, the spans of the later views that list it as a member."""
    behind = {span.log.name: number for number, spans in reversed(views.items()) for span in spans if not span.end}
    found: defaultdict[str, list[Span]] = defaultdict(list)
    for number, spans in views.items():
        for span in spans:
            for name in span.view.members:
                if behind.get(name, number) < number:
                    found[name].append(span)
    return found


class MessageSet:
    """The union of some sequences of message numbers, in far less memory than a `set` takes.

    ``_marks[m - _first]`` is 1 if the set has the message m. The array spans the least to the greatest such m.
    """

    def __init__(self, parts: Iterable[Sequence[int]]) -> None:
        different: list[Sequence[int]] = []
        for part in parts:
            if part and part not in different[-2:]:  # members often deliver the same sequence
                different.append(part)
        self._first = first = min(map(min, different), default=0)
        self._marks = marks = bytearray(max(map(max, different), default=-1) + 1 - first)
        for part in different:
            for m in part:
                marks[m - first] = 1

    def __contains__(self, m: object) -> bool:
        return isinstance(m, int) and 0 <= m - self._first < len(self._marks) and bool(self._marks[m - self._first])

    def lacking_at(self, span: Span) -> set[int]:
        """Returns the messages in this set that the process of `span` has never delivered, in that span or in any
        other.
        """
        marks, first, lacking = self._marks[:], self._first, set[int]()
        size = len(marks)
        if not size:
            return lacking
        for m in span.delivered:
            if 0 <= m - first < size:
                marks[m - first] = 0
        place = marks.find(1)
        while place >= 0:
            lacking.add(place + first)
            place = marks.find(1, place + 1)
        if lacking:
            lacking.difference_update(span.log.delivered.messages)
        return lacking


def mention(column: Column, m: int) -> Words:
    """Returns the words that name the message `m` with the line of its event in `column`, as in "m1 (line 7)"."""
    return [Name(m), " (", Line(column.lines[column.messages.index(m)]), ")"]


def one_has_failed(logs: Iterable[Log]) -> str:
    """Returns the text for `Conflict.unless` that says that one of these processes is gone: "p or q has failed or
    left".
    """
    return f"{enumerated(logs, 'or')} has failed or left"


def enumerated(logs: Iterable[Log], conjunction: str) -> str:
    """Joins the names of the processes of `logs` for use in a sentence, as in "p, q and r"."""
    *others, last = sorted({log.name for log in logs})
    return f"{', '.join(others)} {conjunction} {last}" if others else last
