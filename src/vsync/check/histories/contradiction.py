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
"""Limits the operations in the contradiction of a lock to ``sqrt(budget)`` divided by this number: 31 by default."""


def smallest_contradiction(
    history: Iterable[Operation], model: Model, verdict: Verdict, budget: int
) -> list[Operation] | None:
    """Reduce a violation of linearizability to a minimal set of operations that contradict each other.

    The set is minimal because leaving out any one operation ends the contradiction. ``model`` is a built-in model, and
    ``verdict`` is the violation that ``check_linearizable`` has found with that model.

    Return None if no such set is found within ``budget`` steps.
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
            return None  # only the order of one call's substeps is wrong, and `contradict` ignores that order
        # Invariant: `needed` and all the candidates together are a contradiction. Find the shortest prefix of the
        # candidates for which that is still true. The last operation of this prefix is necessary.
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
    """One possibility during the sweep: a state of the model, and the running operations that have already taken
    effect.

    The operations are stored as bit masks, in which each running operation has a bit of its own. When an operation
    ends, its bit is cleared in all configurations, and can be reused.
    """

    state: Any
    required: int  # the required operations that have taken effect
    optional: int  # the optional operations that have taken effect


class _Test:
    """Tests whether subsets of one key's operations contradict each other. All tests share one budget of steps."""

    def __init__(self, operations: Sequence[Operation], model: Model, budget: int) -> None:
        self._operations, self._model, self._budget = operations, model, budget

    def contradict(self, required: Sequence[Operation]) -> bool:
        """Return whether the ``required`` operations have no linearization, even if all other operations are
        optional.
        """
        if not required:
            return False
        end = max(each.completed for each in required)
        used = [each for each in self._relevant_operations(required) if each.invoked < end]
        model, must = projected(self._model, used, required), {*required}
        events: list[tuple[float, Operation]] = [(each.invoked, each) for each in used]
        events += [(each.completed, each) for each in used if each.completed <= end]
        running: dict[Operation, int] = {}  # the bit of each running operation
        possible = [_Configuration(model.initial, 0, 0)]
        fresh: list[Operation] = []  # the operations that have started since `possible` was last extended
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

    def _relevant_operations(self, required: Sequence[Operation]) -> list[Operation]:
        """Return the ``required`` operations, and the optional operations that could help to linearize them.

        An optional read cannot help, since it changes nothing. Nor can an optional enqueue of an element that no
        required dequeue returns.
        """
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
        """Return all configurations that can be reached from ``possible`` by applying running operations to the model.

        ``fresh`` has the operations that have started since the last call. The other running operations have already
        been tried on ``possible``. ``running`` gives the bit of each running operation, and ``must`` has the required
        operations.
        """
        # The configurations found so far, by their state and their required operations. Within one list, no
        # configuration's optional operations are a subset of another's.
        known: dict[tuple[Hashable, int], list[_Configuration]] = {}

        def is_new(one: _Configuration) -> bool:
            """Add a configuration to ``known`` unless it is redundant, and return whether it was added.

            A configuration is redundant if a known one has the same state and required operations, and has used only a
            subset of its optional operations.
            """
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
