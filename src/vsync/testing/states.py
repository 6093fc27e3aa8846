"""Compares the states of members, and shows how two have come apart.

Spec: VSProperties (StateAtJoin). Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Hashable
from itertools import zip_longest
from typing import Final, NamedTuple

KEPT_MAX: Final = 500
ROWS_MAX: Final = 8
SHOWN_BYTES: Final = 60


class ReplicasDiffer(AssertionError):
    """Two members have different states at the same view, or after everything was delivered.

    ``table`` has a column for each: its name, then what it has done, and its state after that.
    """

    def __init__(self, sentence: str = "", table: tuple[tuple[str, str], ...] = ()) -> None:
        width = max((len(left) for left, _ in table), default=0)
        super().__init__("\n".join([sentence, *(f"  {left:{width}} | {right}".rstrip() for left, right in table)]))
        self.table = table


class Trail(NamedTuple):
    """What a member has done in its present view, each with its state afterwards."""

    process: str
    steps: list[tuple[str, bytes]]

    def add(self, what: str, state: bytes) -> None:
        """Note a step. Of very many, the first ones are kept, and the last."""
        if len(self.steps) > KEPT_MAX:
            self.steps[-1] = f"... and at last {what}", state
        else:
            self.steps.append((what, state))

    @property
    def state(self) -> bytes:
        """The last state."""
        return self.steps[-1][1]


class States:
    """The first trail that has come to each point, such as a view of a group."""

    def __init__(self) -> None:
        self._first: dict[Hashable, Trail] = {}

    def at_view(self, group: Hashable, view: int, trail: Trail) -> None:
        """Compare a member that comes to a view with the first that did.  Errors: ``ReplicasDiffer``."""
        first = self._first.setdefault((group, view), trail)
        compare(first, trail, f"at view {view}, before anything is delivered there,")


def compare(one: Trail, other: Trail, when: str = "at rest (all is delivered)") -> None:
    """Raise ``ReplicasDiffer`` unless two trails end with the same state."""
    if one.state == other.state:
        return
    shared = next(place for place, (a, b) in enumerate(zip_longest(one.state, other.state)) if a != b)
    begin = max(0, shared - SHOWN_BYTES // 2) if max(len(one.state), len(other.state)) > SHOWN_BYTES else 0

    def shown(state: bytes) -> str:
        return (
            f"{'...' * bool(begin)}{state[begin : begin + SHOWN_BYTES]!r}{'...' * (len(state) > begin + SHOWN_BYTES)}"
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
    raise ReplicasDiffer(
        f"{when} {one.process} has the state {shown(one.state)}, and {other.process} has {shown(other.state)}",
        tuple(zip_longest(columns[0], columns[1], fillvalue="")),
    )


def brief(value: object) -> str:
    """A message or a call in a few characters."""
    text = repr(value)
    return text if len(text) <= SHOWN_BYTES else text[: SHOWN_BYTES - 3] + "..."
