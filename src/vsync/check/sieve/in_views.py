"""The sieve for the guarantees about the messages of a view.

Nearly all of them ask what a process *lacks*: what others have multicast or delivered in a view, and it has not
delivered there. That is little in any trace that is nearly right.

Spec: VSProperties, "Multicast" and "Order". Paper: 2.4, 3.1.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Sequence
from math import inf

from vsync.check.reading import Reading
from vsync.check.sieve.causes import Causes
from vsync.check.sieve.one_order import OneOrder, only
from vsync.check.sieve.suspects import Suspects
from vsync.traces.format import GBCAST, UNIFORM, Installed, View
from vsync.traces.stays import Stay, by_view

STAYS_MAX = 100
"""Of a view that is installed more often, and again and again, only the first stay of each process is sifted."""


class InViews:
    """Goes through the groups of a reading, view by view.

    Marks in arrays stand for sets of messages. Each view and each stay has a mark of its own, greater than all before.
    """

    def __init__(self, reading: Reading, found: Suspects, causes: Causes, order: OneOrder) -> None:
        self.ledger, self.found, self.causes, self.order = reading.ledger, found, causes, order
        self.is_gbcast = order.flags(GBCAST)
        self.is_ordered = order.flags(GBCAST, UNIFORM)  # within its view
        self.has_ordered = 1 in self.is_ordered
        self.got_in = [0] * len(reading.route)
        self.sent_in, self.got_by, self.safe_in = (array("I", [0]) * len(reading.route) for _ in range(3))
        self.cases: defaultdict[str, int] = defaultdict(int)  # in the present group
        self.mark = self.start = self.view = 0
        self.group = ""
        self.delivered: dict[int, array[int]] = {}  # by the mark of a view

    def sift(self, group: str, stays: list[Stay]) -> None:
        """Finds the suspects of one group."""
        self.group, views = group, by_view(stays)
        busy = [stay for stay in stays if stay.got or stay.sent or stay.safe]
        for kind, name in (("deliver", "got"), ("multicast", "sent"), ("safe", "safe")):
            if sample := next((getattr(stay, name) for stay in busy if getattr(stay, name)), None):
                self.found.kinds[group].add(kind)
                self.found.samples[group].add(sample[0])
        if not any(views):
            return
        self.found.kinds[group].add("install")
        if not busy:
            return
        self.start, self.mark = self.mark + 1, self.mark + len(views)
        self.numbers = dict(enumerate(views, self.start))
        self._mark(views)
        self.strays: set[int] = set()  # the messages that have to do with several views
        members: set[str] = set()
        for mark, number in self.numbers.items():
            self.view = number
            own = views[self.view]
            if not members.issubset(own[0].view.members):
                self.cases["CleanFailure"] += sum(len(stay.got) for stay in own)
            members.update(own[0].view.members)
            self._place(mark, own)
        self.stray_at: dict[tuple[str, int], int] = {}  # by process and stray: the first line of the stay that has it
        for stay in busy if self.strays else ():
            for m in self.strays.intersection(stay.got):
                self.stray_at.setdefault((stay.log.name, m), stay.first)
        self.ended = {stay.first for stay in busy if stay.view.id and stay.end}
        self.told = [stay for stay in busy if stay.safe]
        for mark, number in self.numbers.items():
            self.view = number
            self._sift_view(mark, views[self.view])
        while self.cases:
            guarantee, cases = self.cases.popitem()
            self.found.cases[group, guarantee] += cases

    def _add(self, guarantee: str, messages: Iterable[int]) -> None:
        self.found.add(guarantee, messages, self.group, self.view)

    def _each(self, guarantee: str, messages: Iterable[int]) -> None:
        for m in sorted(messages) if self.found.asks(guarantee) else ():
            self._add(guarantee, [m])

    # -- In which view a message is

    def _mark(self, views: dict[int, list[Stay]]) -> None:
        sent_in, safe_in, start = self.sent_in, self.safe_in, self.start
        for mark, own in enumerate(views.values(), start):
            for stay in own:
                for m in stay.sent:
                    sent_in[m] = mark
                for m in stay.safe:
                    safe_in[m] = start

    def _place(self, mark: int, stays: list[Stay]) -> None:
        sent_in, got_in, start = self.sent_in, self.got_in, self.start
        first = sent = 0
        self.delivered[mark] = delivered = array("I")
        for stay in stays:
            for m in stay.got:
                if got_in[m] == mark:
                    continue
                if got_in[m] < start:
                    first += 1
                else:
                    self.strays.add(m)
                    self._add("SameViewDelivery", [m])
                    self._each("GBCASTOrder", only(self.is_gbcast, [m]))
                got_in[m] = mark
                delivered.append(m)
                if sent_in[m] == mark:
                    sent += 1
                elif sent_in[m] >= start:
                    self.strays.add(m)
                    self._add("SendingViewDelivery", [m])
            if self.strays:
                for m in self.strays.intersection(stay.got):
                    is_late = 0 < self.numbers.get(sent_in[m], 0) < self.view
                    if is_late and self.causes.logs[self.ledger.sender[m]].name not in stay.view.members:
                        self._add("CleanFailure", [m])
        deliveries = sum([len(stay.got) for stay in stays])
        self.cases["InitialViewEvent"] += deliveries + sum([len(stay.sent) for stay in stays])
        self.cases["SameViewDelivery"] += deliveries - first
        self.cases["SendingViewDelivery"] += deliveries if sent == first else sent

    # -- What a process lacks

    def _sift_view(self, mark: int, stays: list[Stay]) -> None:
        if len({stay.log for stay in stays}) < len(stays) and self.view:
            self.found.tangled = "a process installs one view twice"
            stays = [*{stay.log: stay for stay in reversed(stays)}.values()] if len(stays) > STAYS_MAX else stays
        delivered = self.delivered.pop(mark)
        ordered = only(self.is_ordered, delivered) if self.has_ordered else ()
        uniform = only(self.order.is_uniform, ordered)
        if ordered:
            self._sift_order(stays, has_uniform=bool(uniform), has_gbcasts=len(uniform) < len(ordered))
        if not self.view:
            for stay in stays:
                self._each("InitialViewEvent", (*stay.got, *stay.sent))
                if stay.safe:
                    self._told_outside(stay)
            return
        got_in, sent_in, safe_in, start, has_cause = (
            self.got_in,
            self.sent_in,
            self.safe_in,
            self.start,
            self.causes.has_cause,
        )
        undelivered = [m for stay in stays for m in stay.sent if got_in[m] != mark]
        everything = delivered + self._new(delivered, undelivered) if undelivered else delivered
        stable = array("I", [m for m in everything if safe_in[m] == start] if self.told else ())
        lacks = {stay: self._lacking(stay, everything) for stay in stays if stay.end}
        together: dict[object, list[Stay]] = defaultdict(list)
        firsts = {stay.sent[0] for stay in stays if stay.sent}
        for stay, lacking in lacks.items():
            for m in stay.got:
                if m not in firsts and sent_in[m] == mark:
                    self.cases["ReliableFIFO"] += 1
                    break
            for m in stay.got:
                if sent_in[m] == mark and has_cause(m):
                    self.cases["ReliableCausal"] += 1
                    break
            if lacking and (stay.next or not stay.log.gaps) and self.found.asks("ReliableFIFO", "ReliableCausal"):
                self._skipped(mark, stay, lacking)
            if stay.next and everything:
                self._departs(stay, lacking, uniform, stable)
            if isinstance(stay.end, Installed):
                together[stay.end.view.id, frozenset(stay.view.members), frozenset(stay.end.view.members)].append(stay)
        for some in together.values():
            self.cases["VirtualSynchrony"] += len(some) - 1
            sets = [lacks[stay] for stay in some]
            if any(sets):
                self._each("VirtualSynchrony", set.union(*sets) - set.intersection(*sets))
            self.order.sift_together(self.group, some)
        if stable:
            self._crashed_without(stays, stable, {stay.log.name for stay, lacking in lacks.items() if not lacking})

    def _new(self, known: Iterable[int], *others: Sequence[int]) -> array[int]:
        """The messages of the others that are not known, each once."""
        mark = self.mark = self.mark + 1
        got_by, new = self.got_by, array("I")
        for m in known:
            got_by[m] = mark
        for messages in others:
            for m in messages:
                if got_by[m] != mark:
                    got_by[m] = mark
                    new.append(m)
        return new

    def _lacking(self, stay: Stay, everything: Sequence[int]) -> set[int]:
        has_all = len(stay.got) == len(everything) and not self.found.has_doubles
        return set() if has_all else {*self._new(stay.got, everything)}

    def _when(self, stay: Stay, m: int) -> float:
        """Where the stay begins in which the process has delivered a message that it lacks here."""
        return self.stray_at.get((stay.log.name, m), inf)

    def _departs(self, stay: Stay, lacking: set[int], uniform: Sequence[int], stable: Sequence[int]) -> None:
        self.cases["Atomicity"] += bool(stay.sent)
        self.cases["UniformAgreement"] += len(uniform)
        self.cases["SafeIndication"] += len(stable)
        if lacking := lacking and {m for m in lacking if self._when(stay, m) > stay.first}:
            own = lacking.intersection(stay.sent)
            self._each("Atomicity", own)
            if lost := [m for m in own if self._when(stay, m) == inf]:
                self.found.lost.setdefault(self.group, lost[0])
            self._each("UniformAgreement", lacking.intersection(uniform))
            self._each("SafeIndication", lacking.intersection(stable))

    def _skipped(self, mark: int, stay: Stay, lacking: set[int]) -> None:
        """Finds what the process lacks before a message that it has: when it leaves this view, or a later one."""
        sender, depth = self.ledger.sender, self.causes.depth
        times = {m: self._when(stay, m) for m in lacking if self.sent_in[m] == mark}
        had = [m for m in stay.got if self.sent_in[m] == mark]
        for now in sorted({stay.first, *(time for time in times.values() if time > stay.first and time in self.ended)}):
            had += [m for m, time in times.items() if time <= now]
            times = {m: time for m, time in times.items() if time > now}
            if times and had:
                latest = {sender[m]: m for m in sorted(had, key=depth.__getitem__)}
                for m in sorted(times):
                    if depth[m] < depth[latest.get(sender[m], m)]:
                        self._add("ReliableFIFO", [m, latest[sender[m]]])
                for chain in self.causes.among(times, latest.values()) if self.found.asks("ReliableCausal") else ():
                    self._add("ReliableCausal", chain)
            had = []

    def _told_outside(self, stay: Stay) -> None:
        log, told = stay.log, {*stay.safe}
        if self.ledger.in_order and {self.ledger.sender[m] for m in told} == {log.number}:
            return
        safe, last = zip(log.safe.messages, log.safe.lines, strict=True), stay.last
        early = [(m, at) for m, at in safe if m in told and stay.first < at < last]
        for column in (log.sent, log.got):
            if early:
                seen = {m: line for m, line in zip(column.messages[::-1], column.lines[::-1], strict=True) if m in told}
                early = [(m, at) for m, at in early if at < seen.get(m, inf)]
        self._each("SafeIndication", [m for m, _ in early])

    def _crashed_without(self, stays: list[Stay], stable: Sequence[int], have_all: set[str]) -> None:
        """Finds what a member has crashed without, though it was reported as stable in a view with that member."""
        own = {stay.log.name: stay.got for stay in stays}
        views: set[View] = {stay.view for stay in stays}
        for name in sorted({name for view in views for name in view.members} - have_all):
            log = self.ledger.logs.get(name)
            if log is None or not log.has_crashed or log.gaps:
                continue
            if lacking := {m for m in self._new(own.get(name, ()), stable) if (name, m) not in self.stray_at}:
                for stay in self.told:
                    if name in stay.view.members:
                        self._each("SafeIndication", lacking.intersection(stay.safe))

    # -- Order

    def _sift_order(self, stays: list[Stay], *, has_uniform: bool, has_gbcasts: bool) -> None:
        gots = [(stay.got, only(self.is_ordered, stay.got)) for stay in stays if stay.got]
        if has_uniform and self.found.asks("ReliableTotalOrder"):
            uniform = (only(self.order.is_uniform, ordered) if has_gbcasts else ordered for _, ordered in gots)
            *others, longest = sorted(uniform, key=len)
            self.cases["ReliableTotalOrder"] += sum(map(len, others))
            for got in (*others, self._new([], longest)):
                if got != longest[: len(got)]:
                    self._add("ReliableTotalOrder", next(c for c in zip(got, longest, strict=False) if c[0] != c[1]))
            self._each("ReliableTotalOrder", longest[len(got) :][:1])
        firsts: dict[int, tuple[Sequence[int], int, int]] = {}
        for each, ordered in gots if has_gbcasts else ():
            self._before_gbcasts(each, only(self.is_gbcast, ordered) if has_uniform else ordered, firsts)

    def _before_gbcasts(
        self, got: Sequence[int], gbcasts: Sequence[int], firsts: dict[int, tuple[Sequence[int], int, int]]
    ) -> None:
        """Compares what a process has delivered between two GBCASTs with what the first has that delivered them."""
        since, place = 0, -1
        for m in gbcasts:
            place = got.index(m, place + 1)
            other, begin, end = firsts.setdefault(m, (got, since, place))
            if other is not got or end != place:
                self.cases["GBCASTOrder"] += 1
                mine, theirs = got[since:place], other[begin:end]
                differs = place != end or (mine != theirs and {*mine} != {*theirs})
                if differs and (odd := {*got[:place]} ^ {*other[:end]}):
                    self._add("GBCASTOrder", [m, min(odd)])
                    return
            since = place
