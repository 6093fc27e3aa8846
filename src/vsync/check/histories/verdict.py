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
"""The value of the enclosing ``evidence_optional``, if there is one."""


@frozen(kw_only=True)
class Verdict:
    """The result of a check. It is true only if the property holds, so ``assert check_...(history)`` works.

    A history has no evidence if it is empty, if every call has failed or timed out, or if it lacks one side of the
    checker's actions, such as the reads of its writes. But while a call is in flight in a running simulation, such a
    history holds for now. Check it once more after the run, when that call counts as timed out.

    It also holds in one run of ``search`` or of a ``NodesMachine``, because faults can cut off every call of a correct
    application. The whole search, or the ``with`` block of a machine, is undecided if no run has had a success.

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
    """A checker could not tell whether a history has a property, or a search or a run whether a program is right."""


def violated(name: str, reason: str, operations: Iterable[Operation]) -> Verdict:
    """Return the verdict that these operations violate a property."""
    ordered = sorted(set(operations), key=lambda operation: operation.invoked)
    return Verdict(property=name, status="violated", reason=reason, operations=tuple(ordered))


def unless_vacuous(verdict: Verdict, operations: Iterable[Operation], *actions: str) -> Verdict:
    """Return undecided in place of "holds" unless an operation has succeeded, with one of these actions if any.

    They are the actions without which nothing can be violated, such as the delivery of a message.
    """
    operations = list(operations)
    return unless_lacking(verdict, operations, lack_of_success(operations, *actions))


def unless_lacking(verdict: Verdict, operations: Iterable[Operation], lack: str) -> Verdict:
    """Return undecided in place of "holds" if there is a ``lack``, which says why the history shows nothing.

    While an operation is in flight in a simulation, it is too early to say that.
    """
    if evidence := _EVIDENCE.get():
        evidence.note(verdict.property, lack)
    elif verdict and lack and not any(map(is_in_flight, operations)):
        return Verdict(property=verdict.property, status="undecided", reason=lack)
    return verdict


def lack_of_success(operations: list[Operation], *actions: str) -> str:
    """Return why a history shows nothing, and what to do; or nothing if one of these actions, or any, has succeeded."""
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
    """Collects whether each property that is checked in several runs has had a successful operation in any of them."""

    def __init__(self) -> None:
        self._lacks: dict[str, str] = {}  # by property: why its latest history shows nothing, or "" once one has

    def note(self, name: str, lack: str) -> None:
        """Note that a property was checked, and why that history shows nothing, if it does not."""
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
    """Let a history hold in which nothing has succeeded, for a caller who looks for a success elsewhere.

    A ``NodesMachine``, for instance, draws runs in which the majority crashes before any call. That is no failure of
    the application. So it asks the block's value whether all of its runs together have shown something.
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
    """Return the operations of each key in the order of their starts; only those with these actions, if any."""
    parts: dict[Hashable, list[Operation]] = {}
    for operation in sorted(history, key=lambda operation: operation.invoked):
        if not actions or operation.action in actions:
            parts.setdefault(operation.key, []).append(operation)
    return parts
