"""The prefilter for the guarantees about the messages of a view.

Nearly all of them depend on what a process *lacks*: what others have multicast or delivered in a view, and it has not
delivered there. In a trace that is nearly correct, those sets are small.

Spec: VSProperties, "Multicast" and "Order". Paper: 2.4, 3.1.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Sequence
from math import inf
from typing import NamedTuple

from vsync.check.cycles import only
from vsync.check.normalized import NormalizedTrace
from vsync.check.prefilter.causal_order import Causes
from vsync.check.prefilter.suspects import Suspects
from vsync.check.prefilter.total_order import TotalOrder
from vsync.traces.format import GBCAST, UNIFORM, Installed, View
from vsync.traces.spans import Span, by_view

SPANS_MAX = 100
"""If processes install one view repeatedly and it has more spans than this, only the first of each is scanned."""


class _Stretch(NamedTuple):
    """The messages that a process delivers between two GBCASTs of one view.

    `delivered` has all its deliveries in the view. `end` is the index of a GBCAST, and `begin` is the index of the
    previous GBCAST, or 0.
    """

    delivered: Sequence[int]
    begin: int
    end: int


class ViewDelivery:
    """Finds, view by view, the messages that a process lacks, or delivers in the wrong view or order.

    For speed, sets of messages are stored in arrays that have one integer for each message. Each set gets a new,
    greater number, called its *stamp*. A message belongs to a set if its array entry equals the set's stamp. So no
    array ever has to be cleared.
    """

    def __init__(
        self,
        normalized: NormalizedTrace,
        found: Suspects,
        causes: Causes,
        order: TotalOrder,
        *,
        are_whole: bool = False,
    ) -> None:
        self.are_whole = are_whole  # whether no gap affects the spans that it gets
        self.compact, self.found, self.causes, self.order = normalized.compact, found, causes, order
        self.ending, self.gaps_before = normalized.ending, normalized.gaps_before
        self.is_gbcast = order.flags(GBCAST)
        self.is_ordered = order.flags(GBCAST, UNIFORM)  # these messages are ordered within their view
        self.has_ordered = 1 in self.is_ordered
        self.delivered_in = [0] * len(normalized.route)  # by message: the stamp of the last scanned view to deliver it
        # By message: `sent_in` has the stamp of the view in which it was multicast. `stamped` has the stamps of the
        # temporary sets of `_new`. `safe_in` equals `start` if the message was reported as stable in this group.
        self.sent_in, self.stamped, self.safe_in = (array("I", [0]) * len(normalized.route) for _ in range(3))
        self.cases: defaultdict[str, int] = defaultdict(int)  # in the present group
        self.stamp = 0  # the greatest stamp in use
        self.start = 0  # the stamp of this group's first view; a smaller array entry means "not in this group"
        self.group, self.view = "", 0  # the group and the number of the view that are being scanned
        self.in_view: dict[int, array[int]] = {}  # by the stamp of a view: the messages delivered in it, each once

    def scan(self, group: str, spans: list[Span]) -> None:
        """Records in `self.found` the messages of `group` that may violate a guarantee about views.

        `spans` has the events of each process in each view of the group.
        """
        self.group, views = group, by_view(spans)
        busy = [span for span in spans if span.delivered or span.sent or span.safe]
        for kind, name in (("deliver", "delivered"), ("multicast", "sent"), ("safe", "safe")):
            if sample := next((getattr(span, name) for span in busy if getattr(span, name)), None):
                self.found.kinds[group].add(kind)
                self.found.samples[group].add(sample[0])
        recorded = self.ending.recorded_in(group)
        self.found.kinds[group] |= recorded
        if not any(views) and "install" not in recorded:
            return
        self.found.kinds[group].add("install")
        if not busy and "deliver" not in recorded:
            return
        self.start, self.stamp = self.stamp + 1, self.stamp + len(views)
        self.numbers = dict(enumerate(views, self.start))  # the number of each view, by its stamp
        self._stamp_multicasts(views)
        self.strays: set[int] = set()  # the messages that are multicast or delivered in more than one view
        members: set[str] = set()
        for stamp, number in self.numbers.items():
            self.view = number
            own = views[self.view]
            if not members.issubset(own[0].view.members):
                self.cases["CleanFailure"] += sum(len(span.delivered) for span in own)
            members.update(own[0].view.members)
            self._stamp_deliveries(stamp, own)
        # By process and message in `strays`: the first line of the span in which the process delivers the message.
        self.stray_at: dict[tuple[str, int], int] = {}
        if self.strays:
            for span in busy:
                for m in self.strays.intersection(span.delivered):
                    self.stray_at.setdefault((span.log.name, m), span.first)
        # A span is identified by its first line.
        self.ended = {span.first for span in busy if span.view.id and span.end}
        self.with_safe = [span for span in busy if span.safe]
        for stamp, number in self.numbers.items():
            self.view = number
            self._scan_view(stamp, views[self.view])
        while self.cases:
            guarantee, cases = self.cases.popitem()
            self.found.cases[group, guarantee] += cases

    def _add(self, guarantee: str, messages: Iterable[int]) -> None:
        self.found.add(guarantee, messages, self.group, self.view)

    def _each(self, guarantee: str, messages: Iterable[int]) -> None:
        """Records a violation for each of these messages."""
        if self.found.asks(guarantee):
            for m in sorted(messages):
                self._add(guarantee, [m])

    # -- In which view a message is

    def _stamp_multicasts(self, views: dict[int, list[Span]]) -> None:
        """Records, for each message of the current group, the view of its multicast and whether it was reported as
        stable.
        """
        sent_in, safe_in, start = self.sent_in, self.safe_in, self.start
        for stamp, own in enumerate(views.values(), start):
            for span in own:
                for m in span.sent:
                    sent_in[m] = stamp
                for m in span.safe:
                    safe_in[m] = start

    def _stamp_deliveries(self, stamp: int, spans: list[Span]) -> None:
        """Records which messages are delivered in one view, and reports those that were multicast or delivered in
        another view.

        `stamp` is the number that stands for the view in the arrays, and `spans` has the events of each process in the
        view.
        """
        sent_in, delivered_in, start = self.sent_in, self.delivered_in, self.start
        first = 0  # how many of them were delivered in no earlier view
        sent = 0  # how many of them were multicast in this view
        self.in_view[stamp] = in_view = array("I")
        for span in spans:
            for m in span.delivered:
                if delivered_in[m] == stamp:
                    continue
                if delivered_in[m] < start:
                    first += 1
                else:
                    self.strays.add(m)
                    self._add("SameViewDelivery", [m])
                    self._each("GBCASTOrder", only(self.is_gbcast, [m]))
                delivered_in[m] = stamp
                in_view.append(m)
                if sent_in[m] == stamp:
                    sent += 1
                elif sent_in[m] >= start:
                    self.strays.add(m)
                    self._add("SendingViewDelivery", [m])
            if self.strays:
                for m in self.strays.intersection(span.delivered):
                    is_late = 0 < self.numbers.get(sent_in[m], 0) < self.view
                    if is_late and self.causes.logs[self.compact.sender[m]].name not in span.view.members:
                        self._add("CleanFailure", [m])
        deliveries = sum([len(span.delivered) for span in spans])
        self.cases["InitialViewEvent"] += deliveries + sum([len(span.sent) for span in spans])
        self.cases["SameViewDelivery"] += deliveries - first
        self.cases["SendingViewDelivery"] += deliveries if sent == first else sent

    # -- What a process lacks

    def _scan_view(self, stamp: int, spans: list[Span]) -> None:
        """Finds the messages of one view that a process lacks, or delivers in the wrong order.

        `stamp` is the number that stands for the view in the arrays. The deliveries of all views of the group must
        already be recorded.
        """
        if len({span.log for span in spans}) < len(spans) and self.view:
            self.found.inconclusive = "a process installs one view twice"
            if len(spans) > SPANS_MAX:
                first_of_each_log = {span.log: span for span in reversed(spans)}
                spans = [*first_of_each_log.values()]
        in_view = self.in_view.pop(stamp)
        ordered = only(self.is_ordered, in_view) if self.has_ordered else ()
        uniform = only(self.order.is_uniform, ordered)
        if ordered:
            self._scan_order(spans, has_uniform=bool(uniform), has_gbcasts=len(uniform) < len(ordered))
        if not self.view:
            for span in spans:
                self._each("InitialViewEvent", (*span.delivered, *span.sent))
                if span.safe:
                    self._safe_outside_views(span)
            return
        delivered_in, sent_in, safe_in = self.delivered_in, self.sent_in, self.safe_in
        start, has_cause = self.start, self.causes.has_cause
        undelivered = [m for span in spans for m in span.sent if delivered_in[m] != stamp]
        everything = in_view + self._new(in_view, undelivered) if undelivered else in_view
        stable = array("I", [m for m in everything if safe_in[m] == start] if self.with_safe else ())
        lacks = {span: self._lacking(span, everything) for span in spans if span.end}
        together: dict[object, list[Span]] = defaultdict(list)
        firsts = {span.sent[0] for span in spans if span.sent}
        for span, lacking in lacks.items():
            for m in span.delivered:
                if m not in firsts and sent_in[m] == stamp:
                    self.cases["ReliableFIFO"] += 1
                    break
            for m in span.delivered:
                if sent_in[m] == stamp and has_cause(m):
                    self.cases["ReliableCausal"] += 1
                    break
            # Without a next span, the process has crashed. If a gap precedes the crash, we cannot tell what it lacked.
            shows_lack = span.next or self.are_whole or span.log.name not in self.ending.crashed
            if lacking and shows_lack and self.found.asks("ReliableFIFO", "ReliableCausal"):
                self._skipped(stamp, span, lacking)
            if span.next and everything:
                self._departs(span, lacking, uniform, stable)
            if isinstance(span.end, Installed):
                together[span.end.view.id, frozenset(span.view.members), frozenset(span.end.view.members)].append(span)
        for some in together.values():
            self.cases["VirtualSynchrony"] += len(some) - 1
            sets = [lacks[span] for span in some]
            if any(sets):
                self._each("VirtualSynchrony", set.union(*sets) - set.intersection(*sets))
            self.order.scan_together(self.group, some)
        if stable:
            self._crashed_without(spans, stable, {span.log.name for span, lacking in lacks.items() if not lacking})

    def _new(self, known: Iterable[int], *others: Sequence[int]) -> array[int]:
        """Returns the messages of `others` that are not in `known`, each once."""
        stamp = self.stamp = self.stamp + 1
        stamped, new = self.stamped, array("I")
        for m in known:
            stamped[m] = stamp
        for messages in others:
            for m in messages:
                if stamped[m] != stamp:
                    stamped[m] = stamp
                    new.append(m)
        return new

    def _lacking(self, span: Span, everything: Sequence[int]) -> set[int]:
        """Returns the messages in `everything`, which are those of one view, that the process of `span` has not
        delivered there.

        If the trace has no duplicate deliveries, comparing the two counts shows quickly that nothing is lacking.
        """
        has_all = len(span.delivered) == len(everything) and not self.found.has_duplicates
        return set() if has_all else {*self._new(span.delivered, everything)}

    def _delivered_elsewhere_at(self, span: Span, m: int) -> float:
        """Returns when the process of `span` delivered message `m`, which it has not delivered in the view of `span`.

        The result is the first line of the other span in which it did so, or infinity if it never did.
        """
        return self.stray_at.get((span.log.name, m), inf)

    def _departs(self, span: Span, lacking: set[int], uniform: Sequence[int], stable: Sequence[int]) -> None:
        """Reports the messages that a process had to deliver before it left a view, but did not.

        `lacking` are the messages of the view that it has not delivered there. It had to deliver its own multicasts,
        the `uniform` ABCASTs, and the messages that were reported as `stable`.
        """
        self.cases["Atomicity"] += bool(span.sent)
        self.cases["UniformAgreement"] += len(uniform)
        self.cases["SafeIndication"] += len(stable)
        if not lacking:
            return
        # The process may have delivered some of these messages in an earlier view.
        lacking = {m for m in lacking if self._delivered_elsewhere_at(span, m) > span.first}
        if lacking:
            own = lacking.intersection(span.sent)
            self._each("Atomicity", own)
            if lost := [m for m in own if self._delivered_elsewhere_at(span, m) == inf]:
                self.found.lost.setdefault(self.group, lost[0])
            self._each("UniformAgreement", lacking.intersection(uniform))
            self._each("SafeIndication", lacking.intersection(stable))

    def _skipped(self, stamp: int, span: Span, lacking: set[int]) -> None:
        """Reports the messages that a process has skipped, in violation of ReliableFIFO or ReliableCausal.

        `lacking` are the messages of the view that the process has not delivered there. Such a message is skipped if
        the process has delivered a message that depends on it, by the time that it leaves this view or a later one.
        """
        sender, depth = self.compact.sender, self.causes.depth
        times = {m: self._delivered_elsewhere_at(span, m) for m in lacking if self.sent_in[m] == stamp}
        had = [m for m in span.delivered if self.sent_in[m] == stamp]
        # A message of this view that the process delivers in a later view may reveal another skipped message. That
        # counts when the later view ends.
        later_spans = {time for time in times.values() if time > span.first and time in self.ended}
        for now in sorted({span.first, *later_spans}):
            had += [m for m, time in times.items() if time <= now]
            times = {m: time for m, time in times.items() if time > now}
            if times and had:
                latest = {sender[m]: m for m in sorted(had, key=depth.__getitem__)}
                for m in sorted(times):
                    if depth[m] < depth[latest.get(sender[m], m)]:
                        self._add("ReliableFIFO", [m, latest[sender[m]]])
                if self.found.asks("ReliableCausal"):
                    for chain in self.causes.among(times, latest.values()):
                        self._add("ReliableCausal", chain)
            had = []

    def _safe_outside_views(self, span: Span) -> None:
        """Reports the messages that a process outside all views is told are stable, before it has multicast or
        delivered them.
        """
        log, stable = span.log, {*span.safe}
        if self.compact.in_order and {self.compact.sender[m] for m in stable} == {log.number}:
            return
        safe, last = zip(log.safe.messages, log.safe.lines, strict=True), span.last
        early = [(m, at) for m, at in safe if m in stable and span.first < at < last and at not in self.gaps_before]
        for column in (log.sent, log.delivered):
            if early:
                seen = {
                    m: line for m, line in zip(column.messages[::-1], column.lines[::-1], strict=True) if m in stable
                }
                early = [(m, at) for m, at in early if at < seen.get(m, inf)]
        self._each("SafeIndication", [m for m, _ in early])

    def _crashed_without(self, spans: list[Span], stable: Sequence[int], have_all: set[str]) -> None:
        """Finds the messages that were reported as stable in a view, although a member has crashed without delivering
        them.

        `have_all` are the members that are known to have delivered all messages of the view.
        """
        own = {span.log.name: span.delivered for span in spans}
        views: set[View] = {span.view for span in spans}
        for name in sorted({name for view in views for name in view.members} - have_all):
            log = self.compact.logs.get(name)
            if log is None or not log.has_crashed:
                continue
            if name in self.ending.crashed and not (self.are_whole and name in own):
                continue
            if lacking := {m for m in self._new(own.get(name, ()), stable) if (name, m) not in self.stray_at}:
                for span in self.with_safe:
                    if name in span.view.members:
                        self._each("SafeIndication", lacking.intersection(span.safe))

    # -- Order

    def _scan_order(self, spans: list[Span], *, has_uniform: bool, has_gbcasts: bool) -> None:
        """Finds the suspects among the uniform ABCASTs and the GBCASTs of one view."""
        sequences = [(span.delivered, only(self.is_ordered, span.delivered)) for span in spans if span.delivered]
        if has_uniform and self.found.asks("ReliableTotalOrder"):
            self._scan_prefixes(
                only(self.order.is_uniform, ordered) if has_gbcasts else ordered for _, ordered in sequences
            )
        if has_gbcasts:
            firsts: dict[int, _Stretch] = {}  # by GBCAST: the stretch of its first receiver
            for delivered, ordered in sequences:
                self._before_gbcasts(delivered, only(self.is_gbcast, ordered) if has_uniform else ordered, firsts)

    def _scan_prefixes(self, uniform: Iterable[array[int]]) -> None:
        """Finds violations of ReliableTotalOrder among the uniform ABCASTs that each process has delivered in one view.

        Each sequence must be a prefix of the longest sequence, and the longest must have no duplicates.
        """
        *others, longest = sorted(uniform, key=len)
        self.cases["ReliableTotalOrder"] += sum(map(len, others))
        distinct = self._new([], longest)
        for delivered in (*others, distinct):
            if delivered != longest[: len(delivered)]:
                first_difference = next((a, b) for a, b in zip(delivered, longest, strict=False) if a != b)
                self._add("ReliableTotalOrder", first_difference)
        # A duplicate at the very end leaves `distinct` a prefix.
        self._each("ReliableTotalOrder", longest[len(distinct) :][:1])

    def _before_gbcasts(self, delivered: Sequence[int], gbcasts: Sequence[int], firsts: dict[int, _Stretch]) -> None:
        """Checks that a process has delivered the same messages before each GBCAST as the first receiver of that
        GBCAST.

        `delivered` has the process's deliveries in one view, and `gbcasts` has the GBCASTs among them. `firsts` has the
        deliveries of the first receiver of each GBCAST, and is extended here.
        """
        since, place = 0, -1
        for m in gbcasts:
            place = delivered.index(m, place + 1)
            if m not in firsts:
                firsts[m] = _Stretch(delivered, since, place)
            other, begin, end = firsts[m]
            if other is not delivered or end != place:
                self.cases["GBCASTOrder"] += 1
                mine, theirs = delivered[since:place], other[begin:end]
                differs = place != end or (mine != theirs and {*mine} != {*theirs})
                if differs and (odd := {*delivered[:place]} ^ {*other[:end]}):
                    self._add("GBCASTOrder", [m, min(odd)])
                    return
            since = place
