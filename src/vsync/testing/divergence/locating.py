"""Finds the events that have made two members differ.

Members deliver concurrent CBCASTs in different orders all the time, and their states rightly differ meanwhile. They
have to agree only at a *meeting*: a point at which both have read the same events. So the cause lies between the last
meeting at which they agree and the next meeting.

Two events have *crossed* if the members have read them in opposite orders. Harmless messages may cross too, such as two
heartbeats beside two bids. So the first suspects are the events that have changed a field in which the states differ.
After those come the events that have crossed a suspect.
"""

from __future__ import annotations

import re
from bisect import bisect
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Final, NamedTuple, TypeVar

from vsync.testing.divergence.fields import Path, are_equal, differing, fields_of
from vsync.testing.divergence.trails import Digest, Trail, digest_of

CULPRITS_MAX: Final = 4

K = TypeVar("K", bound=Hashable)
Places = tuple[int, int]
"""An index into the steps of each of two trails."""


class Location(NamedTuple):
    """Where two trails diverge.

    Attributes:
        agreed: The meeting before it.
        differs: The meeting after it.
        culprits: The events that are to blame, since they have changed what differs. Several have crossed each other.
        partners: If there is one culprit, the events that have crossed it, the likeliest to matter first.
        changed_between: The members that have changed a differing field between two events.
    """

    agreed: Places
    differs: Places
    culprits: Sequence[Places] = ()
    partners: Sequence[Places] = ()
    changed_between: tuple[str, ...] = ()


def locate(one: Trail, other: Trail) -> Location | None:
    """Return where two trails diverge; None if they agree at their last meeting."""
    return _Pair(one, other).location()


def crossings(one: Sequence[K], other: Sequence[K]) -> Iterator[tuple[K, K]]:
    """Yield the pairs that the first sequence has in this order, and the second in the opposite one."""
    places = {key: place for place, key in enumerate(other)}
    seen: list[int] = []
    for key in filter(places.__contains__, one):
        index = bisect(seen, places[key])
        yield from ((other[place], key) for place in seen[index:])
        seen.insert(index, places[key])


def numbered(keys: Sequence[K]) -> list[tuple[K, int]]:
    """Return each key with the count of those like it so far, which makes it unique."""
    counts, unique = Counter[K](), []
    for key in keys:
        counts[key] += 1
        unique.append((key, counts[key]))
    return unique


def _meetings(events: Sequence[Places]) -> Iterator[Places]:
    """Yield the points at which both members have read the same of these events."""
    by_one: set[Places] = set()
    for left, right in zip(sorted(events), sorted(events, key=lambda event: event[1]), strict=True):
        by_one ^= {left} ^ {right}
        if not by_one:
            yield left[0], right[1]


def _since_agreement(meetings: list[Places], agree: Callable[[Places], bool]) -> list[Places]:
    """Return the last meeting at which the members agree, and all later meetings.

    If the members agree at none, all meetings are returned.
    """
    last = next((index for index in reversed(range(len(meetings))) if agree(meetings[index])), 0)
    return meetings[last:]


def _between(events: Sequence[Places], after: Places, until: Places) -> list[Places]:
    return [event for event in events if after[0] < event[0] <= until[0]]


class _Pair:
    """The trails of two members. An event that both have read is identified by its pair of indexes in the trails."""

    def __init__(self, one: Trail, other: Trail) -> None:
        self._trails = one, other
        self._fields = lru_cache(maxsize=16)(fields_of)
        left, right = (numbered([step.reads or step.what for step in trail.steps]) for trail in self._trails)
        places = {key: place for place, key in enumerate(right)}
        self._events = [(place, places[key]) for place, key in enumerate(left) if key in places]

    def location(self) -> Location | None:
        # After an event that only one of them has read, they never meet again.
        counts = {event[0]: count for count, event in enumerate(self._events)}
        meetings = [(left, right) for left, right in _meetings(self._events) if left == right == counts[left]]
        meetings = _since_agreement([(-1, -1), *meetings], self._agree)
        if len(meetings) == 1:
            return None
        # The first difference may be overwritten later. Then it is to blame only if no other race explains the last.
        lasting = self._differing(meetings[-1])
        for agreed, differs in pairwise(meetings) if lasting else ():
            if paths := self._differing(differs) & lasting:
                location = self._blame(agreed, differs, paths)
                if location.culprits[1:] or location.partners:
                    return location
                break
        return self._blame(meetings[0], meetings[1], self._differing(meetings[1]))

    def _blame(self, agreed: Places, differs: Places, paths: set[Path]) -> Location:
        events = _between(self._events, agreed, differs)
        changes = {event: self._changed_by(event) for event in events}
        suspects = [event for event in events if changes[event] & paths]
        # Busy members seldom meet. If only the suspects count, they do so more often.
        meetings = _since_agreement([agreed, *_meetings(suspects)], lambda at: not self._differing(at) & paths)
        if len(meetings) > 1:
            suspects = _between(suspects, meetings[0], meetings[1])
        if suspects:
            events = [event for event in events if changes[event]]
        changers = [
            trail.process
            for trail, end in zip(self._trails, differs, strict=True)
            if self._changes_between_events(trail, end, paths)
        ]
        culprits, partners = self._culprits(events, set(suspects or events))
        return Location(agreed, differs, culprits, () if changers else partners, tuple(changers))

    def _culprits(self, events: list[Places], suspects: set[Places]) -> tuple[list[Places], list[Places]]:
        """Return the events to blame, and the other events that may have interfered with them.

        If some suspects were read in opposite orders by the two members, they are blamed, and the second list is empty.
        Otherwise the first suspect is blamed, and the second list has the events that changed order with it.
        """
        pairs = [*crossings(events, sorted(events, key=lambda event: event[1]))]
        if crossed := dict.fromkeys(event for pair in pairs if suspects.issuperset(pair) for event in pair):
            return [*crossed][:CULPRITS_MAX], []
        first = min(suspects)
        others = [event for pair in pairs if first in pair for event in pair if event != first]
        # A kind of message that is sent all the time has often crossed others, and has done no harm so far.
        kinds = [re.sub(r"\d+", "", step.what) for step in self._trails[0].steps]
        counts = Counter(kinds)
        return [first], sorted(others, key=lambda event: counts[kinds[event[0]]])[:CULPRITS_MAX]

    def _states(self, at: Places) -> tuple[bytes, bytes]:
        if at[0] < 0:
            return b"", b""
        return self._trails[0].steps[at[0]].state, self._trails[1].steps[at[1]].state

    def _agree(self, at: Places) -> bool:
        one, other = self._states(at)
        return digest_of(one) == digest_of(other) if Digest in (type(one), type(other)) else are_equal(one, other)

    def _differing(self, at: Places) -> set[Path]:
        return self._difference(*self._states(at))

    def _difference(self, one: bytes, other: bytes) -> set[Path]:
        if one == other or Digest in (type(one), type(other)):
            return set()
        return differing(self._fields(one), self._fields(other))

    def _changed_by(self, event: Places) -> set[Path]:
        """Return the fields that an event has changed at either member."""
        paths: set[Path] = set()
        for trail, place in zip(self._trails, event, strict=True):
            step, previous = trail.steps[place], trail.steps[max(0, place - 1)]
            paths |= self._difference(step.before or previous.state, step.state)
        return paths

    def _changes_between_events(self, trail: Trail, end: int, paths: set[Path]) -> bool:
        steps = pairwise(trail.steps[: end + 1])
        return any(step.before and self._difference(previous.state, step.before) & paths for previous, step in steps)
