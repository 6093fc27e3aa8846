"""Gaps in logs: where they are, and of which messages they hide something.

A header or a mark may name a gap. Three kinds are noticed without that:

- A log *ends early*, or is missing: its process is a member of a later view than it has installed, and has not crashed.
- A log *begins late*: it has messages before its first view, and others have the process in an earlier view. If it
  has no view at all, they have the process in two views.
- All logs begin late: the first recorded view is not view 1, and begins with a message that has no multicast.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Sequence
from math import inf

from vsync.traces.format import Header, Left
from vsync.traces.ledger import NOBODY, Ledger
from vsync.traces.stays import Stay, by_view


def note_declared(ledger: Ledger, header: Header) -> None:
    """Enters a gap at the beginning of each log that the header calls incomplete."""
    for name in ledger.logs if header.incomplete is True else header.incomplete or ():
        if name in ledger.logs:
            ledger.logs[name].gaps.insert(0, 0)


def note_late_starts(ledger: Ledger, stays: list[Stay]) -> None:
    """Enters a gap at the beginning of each log that begins late, by the stays in one group."""
    views = by_view(stays)
    outside = [stay for stay in views.pop(0, ()) if not stay.first and not isinstance(stay.end, Left)]
    numbers = [*views]
    member_of: dict[str, list[int]] = defaultdict(list)
    for number, own in views.items() if outside else ():
        for name in own[0].view.members:
            member_of[name].append(number)
    late = []
    for stay in outside:
        its = member_of[stay.log.name]
        shown = stay.next.view.id if stay.next else max(its, default=0)
        if shown and (min(its, default=shown) < shown or shown == numbers[0] > 1):
            late.append(stay)
    if numbers and numbers[0] > 1:
        first = views[numbers[0]]
        late += first if any(ledger.sender[m] == NOBODY for stay in first for m in stay.got[:1]) else ()
    for stay in late:
        if 0 not in stay.log.gaps:
            stay.log.gaps.insert(0, 0)


def ending_early(ledger: Ledger, stays: list[Stay]) -> Iterator[str]:
    """The members of a group whose logs are missing, or end before one of their views."""
    reached = {stay.log.name: stay.view.id or inf for stay in stays}
    for view in {stay.view for stay in stays}:
        for name in view.members:
            if reached.get(name, 0) < view.id and not (name in ledger.logs and ledger.logs[name].has_crashed):
                yield name


class Hidden:
    """What gaps hide: whether a process has delivered these ``messages``, or in which view; and maybe ``installs``."""

    def __init__(self, ledger: Ledger, *, numbered: bool) -> None:
        self.ledger = ledger
        self.numbered = numbered  # only the system's own numbers prove that no view lies between two others
        self.messages: set[int] = set()
        self.installs = False

    def look_at(self, stays: list[Stay]) -> None:
        """Adds what is hidden in one group."""
        views = by_view(stays)
        earliest: dict[str, int] = {}
        for number, own in views.items():
            for name in own[0].view.members:
                earliest.setdefault(name, number)
        previous, latest = None, max(views, default=0)
        for stay in stays if latest else ():
            is_first, previous, log = stay.log is not previous, stay.log, stay.log
            gaps = log.gaps[0 if is_first else bisect_left(log.gaps, stay.first) : bisect_left(log.gaps, stay.last)]
            if not gaps:
                continue
            if gaps[0] < stay.first:
                self.installs |= earliest.get(log.name, inf) < stay.view.id
            within = [gap for gap in gaps if gap >= stay.first]
            following = stay.next.view.id if stay.next and stay.next.view.id else latest + 1
            if within and (not self.numbered or not stay.view.id or following != stay.view.id + 1):
                self.installs |= stay.end is not None
                after = {m for of in (log.got, log.sent, log.safe) for m in of.between(within[0], stay.last)}
                self.messages |= after.intersection((*stay.got, *stay.sent, *stay.safe))
            if stay.view.id and (stay.end or log.got.between(gaps[0], inf)):
                self._lacking(stay, views[stay.view.id], gaps)

    def _lacking(self, stay: Stay, view: list[Stay], gaps: Sequence[int]) -> None:
        """What it lacks may have come in a gap, unless the order of the message's sender puts it elsewhere."""
        ledger, log = self.ledger, stay.log
        lacking = {m for other in view for own in (other.got, other.sent) for m in own}.difference(stay.got)
        lacking.difference_update(log.sent.between(gaps[-1], inf))
        if not lacking:
            return
        place = {m: place for other in view for place, m in enumerate(other.sent)}

        def reached(messages: Sequence[int]) -> dict[tuple[int, int], int]:
            return {(ledger.sender[m], ledger.route[m]): place[m] for m in messages if m in place}

        before = reached(log.got.between(stay.first, gaps[0]))
        after = reached(log.got.between(gaps[-1], stay.last)[::-1])
        for m in lacking:
            stream = ledger.sender[m], ledger.route[m]
            if m not in place or before.get(stream, -1) < place[m] < after.get(stream, inf):
                self.messages.add(m)
