"""What a checker concludes from a history."""

from __future__ import annotations

import contextlib
from collections.abc import Hashable, Iterable, Iterator
from contextvars import ContextVar
from typing import Final, Literal

from attrs import frozen

from vsync.check.histories.history import Operation, is_in_flight

ACTIONS_SHOWN_MAX: Final = 5
_EVIDENCE: Final[ContextVar[Evidence | None]] = ContextVar("evidence", default=None)
"""The ``Evidence`` of the enclosing ``with evidence_optional()`` block, or None outside such a block."""


@frozen(kw_only=True)
class Verdict:
    """The result of a check. It is true only if the property holds, so ``assert check_...(history)`` works.

    A history that has no evidence either way is undecided. That is so if the history is empty, if every call has failed
    or timed out, or if it lacks an action that the checker needs, such as a read.

    While a call is in flight in a running simulation, a history without evidence holds for now. Check the history once
    more after the run, when that call counts as timed out.

    In one run of ``search`` or of a ``NodesMachine``, a history without evidence holds too, because faults can cut off
    every call of a correct application. The whole search, or the ``with`` block of a machine, is undecided if no run
    has had a success.

    Attributes:
        property: What was checked, such as ``"linearizability"``.
        status: ``"holds"``, ``"violated"``, or ``"undecided"`` if the checker ran out of its budget or the history has
            no evidence either way.
        reason: Why the property does not hold.
        operations: For a violation, the few operations that contradict each other, in the order of their starts.
        unexplained: For a violation of linearizability, the operation whose result no order explains.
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
    """Raised when a check cannot decide whether a history has a property, or whether a tested program is correct."""


def violated(name: str, reason: str, operations: Iterable[Operation]) -> Verdict:
    """Return the verdict that these operations violate a property."""
    ordered = sorted(set(operations), key=lambda operation: operation.invoked)
    return Verdict(property=name, status="violated", reason=reason, operations=tuple(ordered))


def unless_vacuous(verdict: Verdict, operations: Iterable[Operation], *actions: str) -> Verdict:
    """Return ``verdict``, but change "holds" to "undecided" if no relevant operation has succeeded.

    ``actions`` are the actions without which the property cannot be violated, such as ``deliver``. If none are given,
    every operation is relevant.
    """
    operations = list(operations)
    return unless_lacking(verdict, operations, lack_of_success(operations, *actions))


def unless_lacking(verdict: Verdict, operations: Iterable[Operation], lack: str) -> Verdict:
    """Return ``verdict``, but change "holds" to "undecided" if the history never put the property to the test.

    For example, mutual exclusion holds trivially if nobody ever acquired the lock. ``lack`` says what the history is
    missing, and is empty if nothing is missing.

    While an operation is in flight in a simulation, the verdict stays unchanged, because the operation may still
    succeed.

    A caller that checks many runs together can use ``with evidence_optional()``. Inside that block, the verdict stays
    unchanged too, and ``lack`` is only recorded for that caller.
    """
    if evidence := _EVIDENCE.get():
        evidence.note(verdict.property, lack)
    elif verdict and lack and not any(map(is_in_flight, operations)):
        return Verdict(property=verdict.property, status="undecided", reason=lack)
    return verdict


def lack_of_success(operations: list[Operation], *actions: str) -> str:
    """Return a message that explains why a history has no evidence, or an empty text if the history has some.

    The evidence is a successful operation with one of the ``actions``, or with any action if none are given. The
    message also tells the user what to do.
    """
    tried = [each for each in operations if not actions or each.action in actions]
    if any(each.outcome == "ok" for each in tried):
        return ""
    wanted = " or ".join(map(repr, actions))
    if tried:
        which = wanted if any(each.outcome == "ok" for each in operations) else "operation"
        return f"the history has no {which} that succeeded: record each result with ok(), or give the calls more time"
    if not operations:
        return "the history is empty: record each call with invoke(), or give the calls more time"
    found = ", ".join(map(repr, sorted({each.action for each in operations})[:ACTIONS_SHOWN_MAX]))
    return f"the history has the actions {found}, which are not enough for this checker: record {wanted}"


class Evidence:
    """Tracks, over several runs, whether each checked property has had at least one history with evidence."""

    def __init__(self) -> None:
        self._lacks: dict[str, str] = {}  # by property: why its latest history had no evidence, or "" once any had some

    def note(self, name: str, lack: str) -> None:
        """Record that the property ``name`` was checked. ``lack`` says why the history had no evidence, or is empty."""
        if self._lacks.get(name) != "":
            self._lacks[name] = lack

    @property
    def has_success(self) -> bool:
        """Whether an operation has succeeded in any history."""
        return "" in self._lacks.values()

    def doubts(self) -> list[str]:
        """Return a sentence for each property for which no history has had a successful operation."""
        return [f"no run has checked {name}, since {lack}" for name, lack in self._lacks.items() if lack]


@contextlib.contextmanager
def evidence_optional() -> Iterator[Evidence]:
    """Make the checkers in this ``with`` block return "holds" instead of "undecided" for a history without evidence.

    This is for a caller that looks for evidence elsewhere. For example, a ``NodesMachine`` generates some runs in which
    the majority crashes before any call, which is no fault of the application. The machine asks the yielded
    ``Evidence`` whether any of its runs had evidence.
    """
    evidence = Evidence()
    token = _EVIDENCE.set(evidence)
    try:
        yield evidence
    finally:
        _EVIDENCE.reset(token)


def require_no_doubts(doubts: Iterable[str]) -> None:
    """Raise ``Undecided`` with these reasons, if there are any."""
    __tracebackhide__ = True
    if text := "\n".join(doubts):
        raise Undecided(text)


def by_key(history: Iterable[Operation], *actions: str) -> dict[Hashable, list[Operation]]:
    """Group the operations by key, and sort each group by start.

    If ``actions`` are given, include only those actions.
    """
    parts: dict[Hashable, list[Operation]] = {}
    for operation in sorted(history, key=lambda operation: operation.invoked):
        if not actions or operation.action in actions:
            parts.setdefault(operation.key, []).append(operation)
    return parts
