"""Decides where two members are compared at the end of a run: where they had last read the same events.

A member has *finished* an event when it asks for the next one. Until then, we cannot know whether it has applied the
event: its handler may still be waiting, or may have left the loop early. So a difference after an unfinished event
fails a run only if both members have left their ``join`` block with the same events. Otherwise the search is undecided.

The search is also undecided if two members differ while they are still reading, and the group's state has been seen to
change between events. For example, a sender may apply its own update early. It is then ahead of what it has read, and
may well agree with the others once everything is delivered.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import combinations
from typing import Final, NamedTuple

from attrs import evolve, frozen

from vsync.testing.divergence.comparing import AT_LAST_MEETING, AT_REST
from vsync.testing.divergence.fields import are_equal
from vsync.testing.divergence.locating import numbered
from vsync.testing.divergence.trails import Digest, Step, Trail
from vsync.types import Address

STOPPED_SECONDS: Final = 0.5
"""A member that has not finished its event for this long may have stopped reading."""


@frozen(kw_only=True)
class Ending:
    """What a member of a ``group`` has read by the end of a run.

    Attributes:
        trails: Its finished steps, by view.
        last: Its unfinished event with its present state, if it has left, or may have stopped reading.
        has_left: Whether it has ended its ``join`` block.
        is_resting: Whether it has finished all events that it has read.
    """

    group: Address
    trails: dict[int, Trail]
    last: Step | None = None
    has_left: bool = False
    is_resting: bool = True

    @property
    def has_changed_between_events(self) -> bool:
        """Whether the member's state has been seen to change between two events, rather than while handling one."""
        return any(step.before is not None for trail in self.trails.values() for step in trail.steps)

    def whole(self) -> Trail:
        """Return the member's trail in its last view, including the unfinished event in ``last``."""
        trail = self.trails[max(self.trails)]
        return evolve(trail, steps=[*trail.steps, self.last]) if self.last else trail

    def applied(self, view: int) -> Trail:
        """Return the member's trail in a view. The unfinished event is included only if it has changed the state."""
        finished, whole = self.trails[view], self.whole()
        has_changed = whole.view == view and finished.steps and not are_equal(finished.state, whole.state)
        return whole if has_changed else finished


class Meeting(NamedTuple):
    """Two trails, cut at a point where both members have read the same events. ``when`` names that point in errors."""

    one: Trail
    other: Trail
    when: str


def last_meetings(endings: Iterable[Ending]) -> Iterator[Meeting]:
    """Yield the point at which each two members have to agree."""
    endings = [*endings]
    unsteady = {each.group for each in endings if each.has_changed_between_events}
    for one, other, view in _pairs(endings):
        are_done = (one.has_left and other.has_left) or (one.is_resting and other.is_resting)
        if are_done and (ends := _common_end(one, other)):
            yield Meeting(*ends, AT_REST)
        elif one.group not in unsteady and (ends := _last_meeting(one.trails[view], other.trails[view])):
            yield Meeting(*ends, AT_LAST_MEETING)


def doubts(endings: Iterable[Ending]) -> Iterator[tuple[Trail, Trail]]:
    """Yield the trails of each pair of members whose states differ if their unfinished events are included."""
    for one, other, view in _pairs(endings):
        ends = _common_end(one, other) if one.last and other.last else None
        # A member that stops before the other, with its state unchanged, has probably dropped its last event.
        ends = ends or _last_meeting(one.applied(view), other.applied(view))
        if ends and not are_equal(ends[0].state, ends[1].state):
            yield ends


def _pairs(endings: Iterable[Ending]) -> Iterator[tuple[Ending, Ending, int]]:
    """Yield each two members of a group with the last view that both have read. Earlier ones are compared at views."""
    for one, other in combinations(endings, 2):
        if one.group == other.group and (common := one.trails.keys() & other.trails.keys()):
            yield one, other, max(common)


def _common_end(one: Ending, other: Ending) -> tuple[Trail, Trail] | None:
    """Return the whole trails of two members if they end in the same view with the same events."""
    left, right = one.whole(), other.whole()
    are_same = left.view == right.view and set(_events(left)[0]) == set(_events(right)[0])
    return (left, right) if are_same and left.steps else None


def _last_meeting(one: Trail, other: Trail) -> tuple[Trail, Trail] | None:
    """Return both trails up to the last point with the same events, in any order, whose states were kept."""
    (left, left_ends), (right, right_ends) = _events(one), _events(other)
    by_only_one: set[object] = set()
    last = 0
    for count, (in_left, in_right) in enumerate(zip(left, right, strict=False), 1):
        by_only_one ^= {in_left} ^ {in_right}
        if not by_only_one and count in left_ends and count in right_ends:
            last = count
    if not last:
        return None
    return evolve(one, steps=one.steps[: left_ends[last]]), evolve(other, steps=other.steps[: right_ends[last]])


def _events(trail: Trail) -> tuple[list[tuple[object, int]], dict[int, int]]:
    """Return the events of a trail, and for each number of events after which it has a state, the number of steps.

    A service applies several messages in one step, and each member may divide them differently.
    """
    events: list[object] = []
    ends = {}
    for count, step in enumerate(trail.steps, 1):
        events += step.reads or [step.what]
        if not isinstance(step.state, Digest):
            ends[len(events)] = count
    return numbered(events), ends
