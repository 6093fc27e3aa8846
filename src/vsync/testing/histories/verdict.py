"""What a checker concludes from a history."""

from __future__ import annotations

import contextlib
from collections.abc import Hashable, Iterable, Iterator
from contextvars import ContextVar
from typing import Final, Literal

from attrs import frozen

from vsync.testing.histories.history import Operation, is_in_flight

_OUTCOMES_SEEN: Final[ContextVar[set[str] | None]] = ContextVar("outcomes seen", default=None)
"""The value of the enclosing ``evidence_optional``, if there is one."""


@frozen(kw_only=True)
class Verdict:
    """The result of a check. It is true only if the property holds, so ``assert check_...(history)`` works.

    Attributes:
        property: What was checked, such as ``"linearizability"``.
        status: ``"holds"``, ``"violated"``, or ``"undecided"`` if the checker ran out of its budget or the history has
            no evidence either way.
        reason: Why it does not hold.
        operations: For a violation, the few operations that contradict each other, in the order of their starts.
        unexplained: For a violation of linearizability, the one among them whose result no order explains.
    """

    property: str
    status: Literal["holds", "violated", "undecided"]
    reason: str = ""
    operations: tuple[Operation, ...] = ()
    unexplained: Operation | None = None

    def require(self) -> None:
        """Raise an error unless the property holds.

        Raises:
            HistoryViolation: The property is violated.
            Undecided: The checker could not tell.
        """
        if self.status != "holds":
            raise (HistoryViolation if self.status == "violated" else Undecided)(str(self))

    def __bool__(self) -> bool:
        return self.status == "holds"

    def __str__(self) -> str:
        headline = f"{self.property} holds" if self else f"{self.property} is {self.status}"
        if self.reason:
            headline += f": {self.reason}"
        return "\n  ".join([headline, *map(str, self.operations)])

    __repr__ = __str__  # what pytest prints for `assert check_...(history)`


class HistoryViolation(AssertionError):
    """A history violates a property. The message names the operations that contradict each other."""


class Undecided(AssertionError):
    """A checker could not tell whether a history has a property."""


def violated(name: str, reason: str, operations: Iterable[Operation]) -> Verdict:
    """Return the verdict that these operations violate a property."""
    ordered = sorted(set(operations), key=lambda operation: operation.invoked)
    return Verdict(property=name, status="violated", reason=reason, operations=tuple(ordered))


def unless_vacuous(verdict: Verdict, operations: Iterable[Operation], *actions: str) -> Verdict:
    """Return undecided in place of "holds" if operations, with these actions if any, were tried and none succeeded.

    While one is in flight in a simulation, it is too early to say that.
    """
    tried = [each for each in operations if not actions or each.action in actions]
    outcomes = {each.outcome for each in tried}
    seen = _OUTCOMES_SEEN.get()
    if seen is not None:
        seen.update(outcomes)
    elif verdict and outcomes and "ok" not in outcomes and not any(map(is_in_flight, tried)):
        reason = "the history has no operation that succeeded"
        return Verdict(property=verdict.property, status="undecided", reason=reason)
    return verdict


@contextlib.contextmanager
def evidence_optional() -> Iterator[set[str]]:
    """Let a history hold in which nothing has succeeded, for a caller to whom that is normal.

    A ``NodesMachine``, for instance, draws runs in which the majority crashes before any call. That is no failure of
    the application.

    The block's value collects the outcomes of the operations that are checked, so that a caller can look for a success
    in all of its runs together.
    """
    seen: set[str] = set()
    token = _OUTCOMES_SEEN.set(seen)
    try:
        yield seen
    finally:
        _OUTCOMES_SEEN.reset(token)


def by_key(history: Iterable[Operation], *actions: str) -> dict[Hashable, list[Operation]]:
    """Return the operations of each key in the order of their starts; only those with these actions, if any."""
    parts: dict[Hashable, list[Operation]] = {}
    for operation in sorted(history, key=lambda operation: operation.invoked):
        if not actions or operation.action in actions:
            parts.setdefault(operation.key, []).append(operation)
    return parts
