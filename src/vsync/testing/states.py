"""Compares the states of members, and shows where two of them diverged.

Spec: VSProperties (StateAtJoin). Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from itertools import zip_longest
from typing import Final, NamedTuple

KEPT_MAX: Final = 500
ROWS_MAX: Final = 8
SHOWN_BYTES: Final = 60


class ReplicasDiffer(AssertionError):
    """Two members have different states at the same view, or after all messages were delivered.

    Also raised if an update of a ``tools.Replicated`` item gives different results at two members.

    Attributes:
        table: Rows of two cells, one for each member: first their names, then each event with the resulting state.
    """

    def __init__(self, sentence: str = "", table: tuple[tuple[str, str], ...] = ()) -> None:
        width = max((len(left) for left, _ in table), default=0)
        super().__init__("\n".join([sentence, *(f"  {left:{width}} | {right}".rstrip() for left, right in table)]))
        self.table = table


class Trail(NamedTuple):
    """The events that a member has processed in its current view, each with the resulting state.

    If the state has parts, ``differing_part`` takes two states, and returns the name of a part in which they differ and
    a function that shows that part of a state.
    """

    process: str
    steps: list[tuple[str, bytes]]
    differing_part: Callable[[bytes, bytes], tuple[str, Callable[[bytes], str]]] | None = None

    def add(self, what: str, state: bytes) -> None:
        """Record a step. Of very many, only the first ones and the last are kept."""
        if len(self.steps) > KEPT_MAX:
            self.steps[-1] = f"... and finally {what}", state
        else:
            self.steps.append((what, state))

    @property
    def state(self) -> bytes:
        """The last state."""
        return self.steps[-1][1]


class States:
    """The trail of the first member that reached each view."""

    def __init__(self) -> None:
        self._first: dict[Hashable, Trail] = {}

    def at_view(self, group: Hashable, view: int, trail: Trail) -> None:
        """Raise ``ReplicasDiffer`` unless a member reaches a view with the same state as the first that did."""
        first = self._first.setdefault((group, view), trail)
        compare(first, trail, f"at view {view}, before anything is delivered there,")


def compare(one: Trail, other: Trail, when: str = "after all messages were delivered,") -> None:
    """Raise ``ReplicasDiffer`` unless two trails end with the same state."""
    if one.state == other.state:
        return
    part, project = one.differing_part(one.state, other.state) if one.differing_part else ("", bytes)
    excerpt = _excerpts(project(one.state), project(other.state))

    def shown(state: bytes) -> str:
        return excerpt(project(state))

    if part:
        ends = (f"  {trail.process} has {shown(trail.state)}" for trail in (one, other))
        sentence = "\n".join([f"{when} {one.process} and {other.process} differ in {part}:", *ends, "Their events:"])
    else:
        sentence = (
            f"{when} {one.process} has the state {shown(one.state)}, and {other.process} has {shown(other.state)}"
        )
    done: set[str] = set()  # what only one of the two has done so far
    same = 0
    for place, (left, right) in enumerate(zip(one.steps, other.steps, strict=False)):
        done ^= {left[0]} ^ {right[0]} if place else set()
        same = place if left[1] == right[1] and not done else same
    columns = [
        [trail.process, *(f"{what} -> {shown(state)}" for what, state in trail.steps[same : same + ROWS_MAX])]
        + ["..."] * (len(trail.steps) > same + ROWS_MAX)
        for trail in (one, other)
    ]
    raise ReplicasDiffer(sentence, tuple(zip_longest(columns[0], columns[1], fillvalue="")))


def _excerpts(one: bytes | str, other: bytes | str) -> Callable[[bytes | str], str]:
    """Return a function that shows a state around the place at which these two first differ."""
    shared = next((place for place, (a, b) in enumerate(zip_longest(one, other)) if a != b), 0)
    begin = max(0, shared - SHOWN_BYTES // 2) if max(len(one), len(other)) > SHOWN_BYTES else 0

    def excerpt(state: bytes | str) -> str:
        middle = state[begin : begin + SHOWN_BYTES]
        text = middle if isinstance(middle, str) else repr(middle)
        return f"{'...' * bool(begin)}{text}{'...' * (len(state) > begin + SHOWN_BYTES)}"

    return excerpt


def brief(value: object, length: int = SHOWN_BYTES) -> str:
    """A short ``repr`` of a message or a call."""
    text = repr(value)
    return text if len(text) <= length else text[: length - 3] + "..."
