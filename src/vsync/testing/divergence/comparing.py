"""Compares the states of two members, and makes the error if they differ.

Spec: VSProperties (StateAtJoin). Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from itertools import zip_longest
from typing import Final

from vsync.testing.divergence.fields import are_equal, differing, fields_of
from vsync.testing.divergence.locating import Location, locate
from vsync.testing.divergence.trails import Digest, Trail
from vsync.testing.states import SHOWN_BYTES, Cause, ReplicasDiffer

ROWS_MAX: Final = 8
FIELDS_MAX: Final = 3
AT_REST: Final = "after all messages were delivered,"
AT_LAST_MEETING: Final = "where they had last read the same events,"


class States:
    """Remembers the trail of the first member that reached each view, so that later members can be compared with it."""

    def __init__(self) -> None:
        self._first: dict[Hashable, Trail] = {}

    def at_view(self, group: Hashable, view: int, trail: Trail) -> None:
        """Raise ``ReplicasDiffer`` unless a member reaches a view with the same state as the first that did."""
        compare(self._first.setdefault((group, view), trail), trail, before_view(view))


def before_view(view: int) -> str:
    """Return how an error says that the states were compared at this view."""
    return f"at view {view}, before anything is delivered there,"


def compare(one: Trail, other: Trail, when: str = AT_REST) -> None:
    """Raise ``ReplicasDiffer`` unless two trails end with the same state."""
    if error := difference(one, other, when):
        raise error


def difference(one: Trail, other: Trail, when: str) -> ReplicasDiffer | None:
    """Return the error for two trails that end with different states."""
    if are_equal(one.state, other.state):
        return None
    part, shown = _excerpts(one, one.state, other.state)
    if part:
        ends = (f"  {trail.process} has {shown(trail.state)}" for trail in (one, other))
        sentence = "\n".join([f"{when} {one.process} and {other.process} differ in {part}:", *ends, "Their events:"])
    else:
        sentence = (
            f"{when} {one.process} has the state {shown(one.state)}, and {other.process} has {shown(other.state)}"
        )
    last = len(one.steps) - 1, len(other.steps) - 1
    location = locate(one, other) or Location((last[0] - ROWS_MAX + 1, last[1] - ROWS_MAX + 1), last)
    states = one.steps[location.differs[0]].state, other.steps[location.differs[1]].state
    if Digest not in map(type, states):  # what differs first need not be what differs in the end
        _, shown = _excerpts(one, *states)
    left, right = (_column(trail, _rows(location, side), shown) for side, trail in enumerate((one, other)))
    error = ReplicasDiffer(sentence, tuple(zip_longest(left, right, fillvalue="")))
    error._cause = cause_at(location, one, other)
    return error


def cause_at(location: Location, one: Trail, other: Trail) -> Cause | None:
    """Convert a location in two trails to a ``Cause``, which can be looked up among the numbered steps of the run.

    Return None if no event can be blamed. Members that use ``callbacks`` have no such steps, so they also give None.
    """
    if one.address is None or other.address is None:
        return None
    older, newer = (one, other) if one.view else (other, one)
    steps = [one.steps[place] for place, _ in location.culprits]
    if newer.view and not steps:
        return None
    changed_between = location.changed_between
    if not newer.view:  # the joiner may have a true copy of a state that has changed since its last event
        changed_between = (older.process,) if older.after and are_equal(older.after, newer.state) else ()
    return Cause(
        members=(one.address, other.address),
        group=one.group,
        view=older.view,
        reads=tuple(read for step in steps for read in step.reads[:ROWS_MAX]),
        have_crossed=len(steps) > 1,
        partners=tuple(read for place, _ in location.partners for read in one.steps[place].reads[:1]),
        event=steps[0].what if steps else "",
        joiner=None if newer.view else newer.address,
        changed_between=changed_between,
        shows_changes_between=one.shows_changes_between and other.shows_changes_between,
        is_only_order=fields_of(one.state) == fields_of(other.state),
        fields=tuple(_first_fields(one.steps[location.differs[0]].state, other.steps[location.differs[1]].state)),
    )


def _first_fields(one: bytes, other: bytes) -> Iterator[tuple[str, str, str]]:
    if Digest in (type(one), type(other)):
        return
    left, right = fields_of(one), fields_of(other)
    paths = differing(left, right)
    innermost = paths - {path[:-1] for path in paths if path}
    for path in [path for path in left | right if path in innermost][:FIELDS_MAX]:
        yield "state" + "".join(f"[{key}]" for key in path), left.get(path, "absent"), right.get(path, "absent")


def _rows(location: Location, side: int) -> Sequence[int]:
    """Return the indexes of the steps to show for one member, from the last agreement to the first difference.

    ``side`` selects the member. If there are too many steps, only those remain that show the effect of the blamed
    events.
    """
    rows = range(max(0, location.agreed[side]), location.differs[side] + 1)
    if len(rows) <= ROWS_MAX:
        return rows
    culprits = [event[side] for event in (*location.culprits, *location.partners[:1])]
    return sorted({max(0, min(culprits) - 1), *culprits})


def _column(trail: Trail, rows: Sequence[int], shown: Callable[[bytes], str]) -> Iterator[str]:
    yield trail.process
    for row in rows:
        step = trail.steps[row]
        if step.before:
            yield f"changes without an event -> {shown(step.before)}"
        yield step.what if isinstance(step.state, Digest) else f"{step.what} -> {shown(step.state)}"
        if row + 1 not in rows and row + 1 < len(trail.steps):
            yield "..."


def _excerpts(trail: Trail, one: bytes, other: bytes) -> tuple[str, Callable[[bytes], str]]:
    """Return the part in which two states differ, and a function that shows a state around their first difference."""
    project: Callable[[bytes], bytes | str]
    part, project = trail.differing_part(one, other) if trail.differing_part else ("", bytes)
    left, right = project(one), project(other)
    shared = next((place for place, (a, b) in enumerate(zip_longest(left, right)) if a != b), 0)
    begin = max(0, shared - SHOWN_BYTES // 2) if max(len(left), len(right)) > SHOWN_BYTES else 0

    def excerpt(state: bytes) -> str:
        whole = project(state)
        middle = whole[begin : begin + SHOWN_BYTES]
        text = middle if isinstance(middle, str) else repr(middle)
        return f"{'...' * bool(begin)}{text}{'...' * (len(whole) > begin + SHOWN_BYTES)}"

    return part, excerpt
