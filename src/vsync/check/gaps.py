"""Gaps in logs: where they are, and which messages they affect.

The header or a mark may declare a gap, and the end of a file may show that it ends early (`vsync.traces.ends`). Three
kinds are detected without that:

- A log *ends early*, or is missing: its process is a member of a later view than it has installed, and has not crashed.
- A log *begins late*: it has messages before its first view, and other logs show the process in an earlier view. If it
  has no view at all, they show the process in two views.
- All logs begin late: the first recorded view is not view 1, and begins with a message that has no multicast.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from math import inf

from vsync.traces.compact import NOBODY, CompactTrace, Log
from vsync.traces.ends import EarlyEnd
from vsync.traces.format import DEFAULT_GROUP, Header, Installed, Left, Multicasted
from vsync.traces.rotated import logs_with_gaps
from vsync.traces.spans import Span, by_view


def note_declared(compact: CompactTrace, header: Header) -> None:
    """Adds a gap at the beginning of each log that the header declares incomplete, unless it lacks only its end."""
    names = logs_with_gaps(header) if header.incomplete is True else header.incomplete or ()
    for name in compact.logs if names is None else names:
        if name in compact.logs:
            compact.logs[name].gaps.insert(0, 0)


def cut_short(compact: CompactTrace, ends: Iterable[EarlyEnd]) -> set[str]:
    """Returns the processes whose last events may be missing, because their logs have these ends."""
    names = set[str]()
    for end in ends:
        running = (log.name for log in compact.logs.values() if not log.has_crashed)
        names.update(running if end.processes is None else end.processes)
    return names


def may_go_to_lists(compact: CompactTrace, header: Header, unsent: Iterable[int], *, ends_early: bool) -> set[int]:
    """Returns those of these messages without a multicast that may have been addressed to a list of destinations.

    Only the multicast has the list. The delivery of such a message looks like one in the default group.
    """
    has_lost_lines = ends_early or header.incomplete or compact.with_gaps
    if not records_multicasts(compact, header) and (not has_lost_lines or _omits_multicasts(compact, header)):
        return set()
    # If all recorded multicasts go to groups, the default one among them, the system is taken to have no lists;
    # otherwise the messages of a member whose log is missing could never count as lost. But lines that are declared
    # lost may be just those with the lists.
    used = {compact.routes[route] for route, by in zip(compact.route, compact.sender, strict=True) if by != NOBODY}
    uses_default_group = any(route.group == DEFAULT_GROUP for route in used)
    if uses_default_group and not has_lost_lines and not any(route.to for route in used):
        return set()
    return {m for m in unsent if compact.routes[compact.route[m]].group == DEFAULT_GROUP}


def _omits_multicasts(compact: CompactTrace, header: Header) -> bool:
    """Says whether a trace without multicasts shows that its system logs none, so that they were not merely lost."""
    if header.records:
        return Multicasted.kind not in header.records
    whole = (log for log in compact.logs.values() if not log.gaps)
    return any(compact.reported_sender[m] == log.name for log in whole for m in log.delivered.messages)


def records_multicasts(compact: CompactTrace, header: Header) -> bool:
    """Says whether a missing multicast is missing from a log, or the system records only deliveries."""
    if compact.kinds[Multicasted.kind] or Multicasted.kind in (header.records or ()):
        return True
    # All multicasts may be in the missing parts, unless a sender has delivered its own message without logging one.
    senders = compact.reported_sender
    return all(senders[m] not in (None, log.name) for log in compact.logs.values() for m in log.delivered.messages)


def note_late_starts(compact: CompactTrace, spans: list[Span], ends: Collection[EarlyEnd], *, numbered: bool) -> None:
    """Adds a gap at the beginning of each log that begins late, going by the spans of one group."""
    views = by_view(spans)
    outside = [span for span in views.pop(0, ()) if not span.first and not isinstance(span.end, Left)]
    numbers = [*views]
    member_of: dict[str, list[int]] = defaultdict(list)
    if outside:
        for number, own in views.items():
            for name in own[0].view.members:
                member_of[name].append(number)
    late = []
    for span in outside:
        its_views = member_of[span.log.name]
        # The view at which its log seems to begin: the first that it installs, or else the last that names it.
        shown = span.next.view.id if span.next else max(its_views, default=0)
        if numbered:
            has_earlier_view = min(its_views, default=shown) < shown
        else:  # inferred numbers also order views that no log orders
            has_earlier_view = not _from_view_on(views, shown).issuperset(its_views)
        if shown and (has_earlier_view or shown == numbers[0] > 1):
            late.append(span)
    if numbers and numbers[0] > 1:
        first = views[numbers[0]]
        # The earlier views and the multicast may also be those of a member whose log ends before all of them.
        is_explained = ends and not {*first[0].view.members} <= {span.log.name for span in spans}
        if not is_explained and any(compact.sender[m] == NOBODY for span in first for m in span.delivered[:1]):
            late += first
    for span in late:
        if 0 not in span.log.gaps:
            span.log.gaps.insert(0, 0)


def _from_view_on(views: dict[int, list[Span]], first: int) -> set[int]:
    """Returns the numbers of a view and of those to which processes have moved from there."""
    reached = {first}
    for number, spans in views.items():
        if number in reached:
            reached.update(span.next.view.id for span in spans if span.next)
    return reached


def ending_early(compact: CompactTrace, spans: list[Span]) -> Iterator[str]:
    """Yields the members of a group whose logs are missing, or end before one of their views."""
    # By process: the view in which its log ends. One that has left the group is behind no view.
    reached = {span.log.name: span.view.id or inf for span in spans}
    for view in {span.view for span in spans}:
        for name in view.members:
            if reached.get(name, 0) < view.id and not (name in compact.logs and compact.logs[name].has_crashed):
                yield name


class Hidden:
    """What gaps may hide: whether or in which view a process delivered these `messages`, and possibly `installs`.

    A gap may hide whatever the system is allowed to do. So the more guarantees are `unpromised`, the more it hides.
    """

    def __init__(
        self, compact: CompactTrace, *, numbered: bool, records_installs: bool, unpromised: frozenset[str]
    ) -> None:
        self.keeps_order = "FIFO" not in unpromised
        self.keeps_view = not {"SameViewDelivery", "SendingViewDelivery"} <= unpromised
        self.is_partitionable = "AgreementOnSuccessors" in unpromised
        self.records_installs = records_installs  # then a group without views may have lost them all in gaps
        self.compact = compact
        self.numbered = numbered  # only the system's own numbers prove that no view lies between two others
        self.messages: set[int] = set()
        self.installs = False
        self.moves: set[float] = set()  # the lines of installs that may follow a lost leave or another, lost view

    def look_at(self, spans: list[Span]) -> None:
        """Adds what is hidden in one group."""
        views = by_view(spans)
        latest = max(views, default=0)
        if not latest and not self.records_installs:
            return
        earliest: dict[str, int] = {}  # by process: the first view that has it as a member
        for number, own in views.items():
            for name in own[0].view.members:
                earliest.setdefault(name, number)
        previous = None
        for span in spans:
            log = span.log
            # The first span of a log also answers for the gaps before it.
            first_gap = bisect_left(log.gaps, span.first) if log is previous else 0
            gaps = log.gaps[first_gap : bisect_left(log.gaps, span.last)]
            previous = log
            if not gaps:
                continue
            if gaps[0] < span.first:
                self.installs |= earliest.get(log.name, inf) < span.view.id
            within = [gap for gap in gaps if gap >= span.first]
            following = span.next.view.id if span.next and span.next.view.id else latest + 1
            has_no_view_between = self.numbered and span.view.id and following == span.view.id + 1
            if within and span.view.id and isinstance(span.end, Installed):
                # Only AgreementOnSuccessors keeps a member from leaving, and joining the very next view.
                may_rejoin = self.is_partitionable and {*span.delivered}.isdisjoint(
                    log.delivered.between(within[-1], span.last)
                )
                if may_rejoin or not has_no_view_between:
                    self.moves.add(span.last)
            # If the gap may hide an install, the view of everything after it is unknown.
            if within and not has_no_view_between:
                self.installs |= span.end is not None
                after = {m for of in (log.delivered, log.sent, log.safe) for m in of.between(within[0], span.last)}
                self.messages |= after.intersection((*span.delivered, *span.sent, *span.safe))
                if self.is_partitionable and span.view.id and isinstance(span.end, Installed):
                    # Others may only seem to move on together with it, and then need not have its messages.
                    for other in views[span.view.id]:
                        if other.next and other.next.view.id == following:
                            self.messages |= {*span.delivered}.difference(other.delivered)
            elif within and not isinstance(span.end, Installed):
                self._in_unrecorded_view(span, views[span.view.id], within[0])
            if span.view.id and (span.end or log.delivered.between(gaps[0], inf)):
                self._lacking([span], views[span.view.id], gaps)
        if not self.keeps_view:
            self._lacking_across_views(spans)

    def _in_unrecorded_view(self, span: Span, peers: list[Span], gap: float) -> None:
        """Adds the messages after a gap in the latest recorded view, since the gap may hide a still later one.

        Suppose that q leaves, and p's install of the view without q is lost. Then q seems to lack what p delivers next.
        """
        log = span.log
        after = {*log.delivered.between(gap, span.last), *log.sent.between(gap, span.last)}
        for peer in peers:  # what a process has delivered before any gap is known to be of this view
            until = next((each for each in peer.log.gaps if each >= peer.first), inf)
            after.difference_update(peer.log.delivered.between(peer.first, min(until, peer.last)))
        after.update(log.safe.between(gap, span.last))  # even that may have become stable only in the later view
        self.messages |= after.intersection((*span.delivered, *span.sent, *span.safe))

    def _lacking_across_views(self, spans: list[Span]) -> None:
        """Adds the messages of one view that a process may have delivered in a gap of another."""
        by_log: dict[Log, list[Span]] = defaultdict(list)
        for span in spans:
            if span.log.gaps:
                by_log[span.log].append(span)
        for log, own in by_log.items():
            if own[-1].first > log.gaps[0]:
                installed = {span.view.id for span in own}
                self._lacking(own, [span for span in spans if span.view.id in installed], log.gaps)

    def _lacking(self, own: list[Span], others: list[Span], gaps: Sequence[float]) -> None:
        """Adds the messages of `others` that a process lacks in its `own` spans, and that may be in these gaps."""
        compact, log = self.compact, own[0].log
        lacking = {m for other in others for messages in (other.delivered, other.sent) for m in messages}
        lacking.difference_update(*(span.delivered for span in own))
        lacking.difference_update(log.sent.between(gaps[-1], inf))  # it cannot have delivered these in a gap
        if not lacking or not self.keeps_order:
            self.messages |= lacking
            return
        place = {m: place for place, m in enumerate(m for other in others for m in other.sent)}

        def reached(messages: Sequence[int]) -> dict[tuple[int, int], int]:
            """Returns, by sender and route, the place of the last of these messages among the sender's multicasts."""
            return {(compact.sender[m], compact.route[m]): place[m] for m in messages if m in place}

        before = reached(log.delivered.between(own[0].first, gaps[0]))
        after = reached(log.delivered.between(gaps[-1], own[-1].last)[::-1])
        for m in lacking:
            stream = compact.sender[m], compact.route[m]
            if m not in place or before.get(stream, -1) < place[m] < after.get(stream, inf):
                self.messages.add(m)
