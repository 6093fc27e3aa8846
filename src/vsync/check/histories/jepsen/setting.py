"""What the checker of a workload knows of a run, besides the operations of one key."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import Any, Final

import attrs

from vsync.check.histories.history import Operation
from vsync.check.histories.verdict import Verdict, violated

UNFINISHED: Final = "the history ends before the run does"


@attrs.frozen(kw_only=True)
class Setting:
    """What a workload's checker knows about a run, with methods that build the three kinds of verdict.

    Attributes:
        property: The name of the property that is being checked.
        initial: The initial value of a counter.
        budget: The greatest number of steps for one key, in checks that can take more than linear time.
        final: The operations that have the flag ``:final?``.
        is_finished: Whether the history reaches the end of the run. If not, the final reads may be missing.
    """

    property: str
    initial: Any
    budget: int
    final: Collection[Operation]
    is_finished: bool

    def holds(self) -> Verdict:
        """Return the verdict that the property holds."""
        return Verdict(property=self.property, status="holds")

    def undecided(self, reason: str) -> Verdict:
        """Return the verdict that the history shows neither that the property holds nor that it is violated."""
        return Verdict(property=self.property, status="undecided", reason=reason)

    def violated(self, reason: str, operations: Iterable[Operation]) -> Verdict:
        """Return the verdict that these operations violate the property."""
        return violated(self.property, reason, operations)


def succeeded(operations: Sequence[Operation], *actions: str) -> list[Operation]:
    """Return the operations with one of these actions that have ended with ``:ok``."""
    return [each for each in operations if each.outcome == "ok" and each.action in actions]


def one_of(count: int, what: str) -> str:
    """Return a suffix such as " (one of 3 lost elements)" for a message about a fault, or "" if it is the only
    fault.
    """
    return f" (one of {count:,} {what})" if count > 1 else ""
