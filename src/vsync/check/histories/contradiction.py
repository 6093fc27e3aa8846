"""Reduces a violation of linearizability to a contradiction from which no operation can be left out.

Deleting an operation from a history proves nothing: without its write, every read is wrong. So an operation that is
left out becomes *optional*: it may take effect while it runs, or not at all, and may return anything. That only allows
more orders. Operations *contradict* each other if they have no order even when all others are optional.

The test sweeps through the history with the set of all possible configurations (Lowe 2017, just-in-time
linearization). The reduction adds one necessary operation at a time, and finds each by bisection (Junker 2004).
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections import deque
from collections.abc import Hashable, Iterable, Sequence
from operator import itemgetter
from typing import Any, Final, NamedTuple

from vsync.check.histories.history import Operation, Substep
from vsync.check.histories.models import MODELS, Model
from vsync.check.histories.progress import PERIOD, note
from vsync.check.histories.projections import projected
from vsync.check.histories.values import hashable, same
from vsync.check.histories.verdict import Verdict, by_key

_LOCK_CHAIN_DIVISOR: Final = 32
"""With the default budget, the contradiction of a lock may have 31 operations."""


def smallest_contradiction(
    history: Iterable[Operation], model: Model, verdict: Verdict, budget: int
) -> list[Operation] | None:
    """Return operations that contradict each other, and do not without any one of them; None if out of budget.

    ``model`` is a built-in one, and ``verdict`` the violation that ``check_linearizable`` has found with it.
    """
    stuck = verdict.unexplained
    assert stuck
    operations = [each for each in by_key(history)[stuck.key] if each.outcome != "failed"]
    candidates = [each for each in operations if each.outcome == "ok"]
    candidates.sort(key=lambda each: (each not in verdict.operations, abs(each.completed - stuck.completed)))
    test, needed = _Test(operations, model, budget), list[Operation]()
    try:
        if model.step is MODELS["lock"].step:
            # An optional acquire or release can put a lock into either state. So a contradiction is an unbroken chain
            # of operations, perhaps back to the start, and proving each link necessary takes quadratic time.
            del candidates[math.isqrt(budget) // _LOCK_CHAIN_DIVISOR :]
            if not test.contradict(candidates):
                return None
        if any(isinstance(each, Substep) for each in candidates) and not test.contradict(candidates):
            return None  # only the order within a call is wrong, which the test leaves open
        # `needed` and all candidates together contradict. The last of the fewest candidates that do so is necessary.
        while not test.contradict(needed):
            most = 1
            while most < len(candidates) and not test.contradict(needed + candidates[:most]):
                most *= 2
            sizes = range(most // 2 + 1, min(most, len(candidates)))
            size = sizes.start + bisect_left(sizes, True, key=lambda n: test.contradict(needed + candidates[:n]))
            needed.append(candidates[size - 1])
            del candidates[size - 1 :]
    except _OutOfBudget:
        return None
    return sorted(needed, key=lambda each: each.invoked)


class _OutOfBudget(Exception):
    pass


class _Configuration(NamedTuple):
    """A state, and the running operations that have led to it.

    Each running operation has a bit of its own. The bit is cleared everywhere when it ends, and then used again.
    """

    state: Any
    required: int  # the required operations that have taken effect
    optional: int  # the optional ones that have


class _Test:
    """Tests sets of operations for a contradiction. All tests draw on one budget."""

    def __init__(self, operations: Sequence[Operation], model: Model, budget: int) -> None:
        self._operations, self._model, self._budget = operations, model, budget

    def contradict(self, required: Sequence[Operation]) -> bool:
        """Return whether these operations have no order, whatever the others did."""
        if not required:
            return False
        end = max(each.completed for each in required)
        used = [each for each in self._useful(required) if each.invoked < end]
        model, must = projected(self._model, used, required), {*required}
        events: list[tuple[float, Operation]] = [(each.invoked, each) for each in used]
        events += [(each.completed, each) for each in used if each.completed <= end]
        running: dict[Operation, int] = {}  # the bit of each
        possible = [_Configuration(model.initial, 0, 0)]
        fresh: list[Operation] = []  # those that have started since `possible` was last extended
        for number, (position, operation) in enumerate(sorted(events, key=itemgetter(0))):
            if number % PERIOD == 0:
                note("violated; looking for a minimal contradiction")
            if position == operation.invoked:
                taken = sum(running.values())
                running[operation] = ~taken & (taken + 1)  # the lowest free bit
                fresh.append(operation)
                continue
            if fresh:
                possible, fresh = self._extended(possible, fresh, running, must, model), []
            bit = running.pop(operation)
            self._budget -= len(possible) // 2
            # A required operation must have taken effect by its end.
            possible = [
                _Configuration(each.state, each.required & ~bit, each.optional & ~bit)
                for each in possible
                if each.required & bit or operation not in must
            ]
            if not possible:
                return True
        return False

    def _useful(self, required: Sequence[Operation]) -> list[Operation]:
        """Leave out the optional operations that no order needs: reads, and elements that nobody dequeues."""
        must, results = {*required}, {hashable(each.result) for each in required if each.action == "dequeue"}
        is_queue = self._model.step is MODELS["queue"].step
        return [
            each
            for each in self._operations
            if each in must
            or not (
                each.action in ("read", "get")
                or (is_queue and each.action == "enqueue" and hashable(each.argument) not in results)
            )
        ]

    def _extended(
        self,
        possible: list[_Configuration],
        fresh: list[Operation],
        running: dict[Operation, int],
        must: set[Operation],
        model: Model,
    ) -> list[_Configuration]:
        """Add all that the running operations can lead to. The given ones are complete but for the ``fresh`` ones."""
        # By state and required operations. In each list, no configuration has a subset of another's optional ones.
        known: dict[tuple[Hashable, int], list[_Configuration]] = {}

        def is_new(one: _Configuration) -> bool:
            """Add a configuration, unless another has come as far with only some of its optional operations."""
            alike = known.setdefault((hashable(one.state), one.required), [])
            self._budget -= len(alike) // 16
            if any(other.optional & ~one.optional == 0 for other in alike):
                return False
            alike[:] = [*(other for other in alike if one.optional & ~other.optional), one]
            return True

        queue = deque[tuple[_Configuration, Iterable[Operation]]]((one, fresh) for one in possible if is_new(one))
        while queue:
            one, operations = queue.popleft()
            for operation in operations:
                if (bit := running[operation]) & (one.required | one.optional):
                    continue
                self._budget -= 1
                if self._budget < 0:
                    raise _OutOfBudget
                state, result = model.step(one.state, operation.action, operation.argument)
                if operation in must:
                    is_step = same(result, operation.result)
                    longer = _Configuration(state, one.required | bit, one.optional)
                else:
                    is_step = state is not one.state
                    longer = _Configuration(state, one.required, one.optional | bit)
                if is_step and is_new(longer):
                    queue.append((longer, running))
        return [one for alike in known.values() for one in alike]
