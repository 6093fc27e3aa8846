"""Linearizability (Herlihy and Wing 1990): each operation takes effect at one instant between its start and its end.

The search is that of Wing and Gong (1993), with Lowe's (2017) cache of visited configurations. It extends an order by
one operation at a time; the candidates are those that no remaining operation precedes. Keys are searched separately,
because linearizability is a local property.

Operations with an unknown outcome stay candidates forever, and would make the search exponential in their number. So
they are tried last, in ever longer runs; and a configuration is dropped if another one has reached the same state with
only some of its unknown operations. A read of a value that nobody wrote needs no search (`unwritten`).
"""

from __future__ import annotations

import contextlib
import copy
import heapq
import itertools
from collections.abc import Callable, Hashable, Iterable, Iterator
from typing import Any, Final, NamedTuple

import attrs

from vsync.check.histories.history import Operation, Substep
from vsync.check.histories.models import MODELS, Model, reading_actions
from vsync.check.histories.progress import PERIOD, note
from vsync.check.histories.projections import projected
from vsync.check.histories.unwritten import read_of_nothing
from vsync.check.histories.values import describes, hashable, hashable_in_order, recorded, same, shorten
from vsync.check.histories.verdict import Verdict, by_key, unless_vacuous, violated

NAME: Final = "linearizability"
BUDGET: Final = 1_000_000
_BLAME_STEPS: Final = 2_000
"""The budget for finding out whether one wrong result accounts for a violation."""
_EXPLAINING_STEPS: Final = 10
"""The budget for each operation, if the search is only to explain a violation that is already certain."""


def check_linearizable(history: Iterable[Operation], model: Model, *, budget: int = BUDGET) -> Verdict:
    """Check that the operations of each key have an order that respects real time and that the model accepts.

    Failed operations are left out. One with an unknown outcome may take effect at any time after its start, or never.

    With the built-in register, map and queue, a read of a value that nobody wrote is a violation whatever the budget.
    Nobody can tell which actions of your own model read, so there, one success of any action is enough for a verdict.

    Args:
        history: A ``History``, or any of its operations.
        model: The sequential specification: ``REGISTER``, ``COUNTER``, ``KEY_VALUE``, or your own.
        budget: The most steps of the search for each key.

    Returns:
        The verdict; undecided if the budget ran out, or if no operation succeeded. With a built-in model, one must
        have succeeded whose result depends on the state, such as a ``read``, since any writes are linearizable.

    Raises:
        ValueError: A built-in model does not have an action of the history. Errors of your own model pass through.
    """
    operations = list(history)
    verdict = _search_each_key(operations, with_recorded_initial(model), budget)
    return unless_vacuous(verdict, operations, *reading_actions(model))


def with_recorded_initial(model: Model) -> Model:
    """Give the initial value of a built-in model the form that it has in a history, in which a read returns it."""
    if _is_built_in(model):
        with contextlib.suppress(TypeError):  # then no read can have returned it
            return Model(recorded(model.initial), model.step)
    return model


def _search_each_key(history: Iterable[Operation], model: Model, budget: int) -> Verdict:
    undecided = by_key(history)
    if _is_built_in(model):  # the search may never reach a misspelt action
        for each in {each.action: each for each in itertools.chain(*undecided.values())}.values():
            model.step(model.initial, each.action, each.argument)
        for operations in undecided.values():
            if read := read_of_nothing(operations, model):
                return _violated_by(read, operations, model, budget)
    # A hard key must not delay an easy violation in another.
    for steps in (budget // 1000, budget // 100, budget // 10, budget):
        for key, operations in list(undecided.items()):
            search = _Search(operations, model)
            found = search.run(steps if len(undecided) > 1 else budget)
            if found is False and not _is_built_in(model):
                # Taking equal dicts for one state saves many steps, and an order that is found so is right. But one
                # may be missed, if the model depends on the order of a dict's keys.
                merged, search = search, _Search(operations, model, hashable_in_order)
                found = search.run(budget)
                if found is None:
                    return _violated_unless_ordered(merged.explain())
            if found:
                del undecided[key]
            elif found is not None:
                return search.explain()
            elif len(undecided) == 1:
                return _out_of_budget(key, budget)
    return _out_of_budget([*undecided][-1], budget) if undecided else Verdict(property=NAME, status="holds")


def _violated_by(read: Operation, operations: list[Operation], model: Model, budget: int) -> Verdict:
    """Return the verdict on a key with a read of a value that nobody wrote. A short search may say more about it."""
    search = _Search(operations, model)
    if search.run(min(budget, _EXPLAINING_STEPS * len(operations) + _BLAME_STEPS)) is False:
        return search.explain()
    reason = f"no order explains {read}, since no operation has written that value"
    return attrs.evolve(violated(NAME, reason, [read]), unexplained=read)


def _is_built_in(model: Model) -> bool:
    return any(model.step is each.step for each in MODELS.values())


def _violated_unless_ordered(verdict: Verdict) -> Verdict:
    doubt = "That is a violation unless the model depends on the order of a dict: sort its keys, or raise the budget"
    return attrs.evolve(verdict, status="undecided", reason=f"{verdict.reason}. {doubt}", unexplained=None)


def _out_of_budget(key: object, budget: int) -> Verdict:
    which = "the search" if key is None else f"the search for key {key!r}"
    reason = f"{which} needs more than {budget:,} steps: raise the budget, or use more keys"
    return Verdict(property=NAME, status="undecided", reason=reason)


class _Prefix(NamedTuple):
    """The beginning of a linearization.

    It has all known operations before `first`, so bit 0 of `later` is never set. That keeps `later` short in a long
    history, and gives each set of operations one form, as the cache of visited configurations needs.
    """

    first: int  # the first of the known operations, by their ends, that it lacks
    later: int  # bit i: it has the known operation first + i
    unknown: int  # bit i: it has the unknown operation i
    state: Any  # the state of the model after it
    last: Operation | None  # its last operation; None if it is empty
    before: _Prefix | None  # the prefix without that operation


class _Change(NamedTuple):
    """An operation of the longest order that has changed the state."""

    operation: Operation
    fits: bool  # whether the unexplained result would be right directly after it


class _Search:
    """The search for a linearization of one key's operations. A *known* operation is one that has returned a result."""

    def __init__(
        self, operations: list[Operation], model: Model, identity: Callable[[Any], Hashable] = hashable
    ) -> None:
        self._identity = identity  # equal for the states, and for the arguments, that are interchangeable
        self._exact = model
        self._known = sorted((each for each in operations if each.outcome == "ok"), key=lambda each: each.completed)
        self._unknown = [each for each in operations if each.outcome == "unknown"]
        self._model = projected(model, operations, self._known)
        self._fits = same if _is_built_in(model) else describes
        self._running = _running_at_each_end(self._known)
        # By `first`, `later` and state: the sets of unknown operations with which prefixes have come there. A prefix
        # that has spent a superset of one of them has no choice left that the earlier one lacks.
        self._visited: dict[tuple[int, int, Hashable], list[int]] = {}
        self._longest = _Prefix(0, 0, 0, model.initial, None, None)
        self._steps = 0
        self._goal = len(self._known)  # how many of the known operations an order must have
        self._excused: Operation | None = None  # it may have any result

    def run(self, budget: int) -> bool | None:
        """Return whether there is a linearization; None if the budget does not suffice to tell."""
        order = itertools.count()
        # A min-heap of the prefixes that are still to be extended. Its entries are plain tuples, since there is one
        # for each step of the search:
        #   run         how many unknown operations in a row it spends, so that such detours come last
        #   depth       minus the number of its known operations, so that the search goes deep first
        #   order       a tie-breaker, without which prefixes would be compared
        #   by_unknown  whether to extend it by an unknown operation, or by a known one
        #   prefix      the prefix itself
        queue = [(0, 0, next(order), False, self._longest)]
        self._is_new(self._longest)
        next_note = self._steps
        while queue:
            if self._steps >= next_note:
                next_note = self._steps + PERIOD
                self._note_progress()
            run, depth, _, by_unknown, prefix = heapq.heappop(queue)
            if prefix.first >= self._goal:
                self._longest = prefix
                return True
            if self._steps > budget:
                return None
            if by_unknown:
                for longer in self._with_unknown(prefix):
                    heapq.heappush(queue, (run, depth, next(order), False, longer))
                continue
            if prefix.first > self._longest.first:
                self._longest = prefix
            for longer in self._with_known(prefix):
                heapq.heappush(queue, (0, depth - 1, next(order), False, longer))
            if self._unknown:
                heapq.heappush(queue, (run + 1, depth, next(order), True, prefix))
        return False

    def _note_progress(self) -> None:
        key = self._known[0].key if self._known else None
        of_key = "" if key is None else f" of key {shorten(key)}"
        note(f"ordered {self._longest.first:,} of {len(self._known):,} operations{of_key}")

    def explain(self) -> Verdict:
        """Name the operation with the wrong result, and the operations that set the state which it met."""
        first = self._known[self._longest.first]
        stuck, prefix = self._wrong_result() or (first, self._longest)
        self._model = self._exact
        prefix = self._repeated(prefix)
        previous = prefix.last or stuck
        _, expected = self._step(prefix.state, stuck)
        changes: list[_Change] = []  # the latest first
        while prefix.last and prefix.before:
            if not same(prefix.state, prefix.before.state):
                _, result = self._step(prefix.state, stuck)
                changes.append(_Change(prefix.last, self._fits(result, stuck.result)))
            prefix = prefix.before
        shown = [change.operation for change in changes[:1]]
        fitting = next((index for index, change in enumerate(changes) if change.fits), None)
        if fitting is not None:
            shown += [changes[fitting].operation, changes[fitting - 1].operation]  # it would fit between these two
        reason = f"no order explains {stuck}; after the longest order, the model returns {shorten(expected)}"
        return attrs.evolve(violated(NAME, reason, [*shown, previous, first, stuck]), unexplained=stuck)

    def _repeated(self, prefix: _Prefix) -> _Prefix:
        """Return the same prefix with its exact states. The search may have used a model that merges some."""
        order = []
        while prefix.last and prefix.before:
            order.append(prefix.last)
            prefix = prefix.before
        for operation in reversed(order):
            state, _ = self._step(prefix.state, operation)
            prefix = prefix._replace(state=state, last=operation, before=prefix)
        return prefix

    def _wrong_result(self) -> tuple[Operation, _Prefix] | None:
        """Return an operation whose result alone keeps the longest order from continuing, and the order before it.

        The first operation that no order gets past may be right: it may have seen the effect of a concurrent one that
        returns later, and with a wrong result.
        """
        running = self._running[self._longest.first]
        for index in running:
            search = copy.copy(self)
            search._visited, search._steps = {}, 0
            search._goal, search._excused = running[-1] + 1, self._known[index]
            if search.run(_BLAME_STEPS):
                prefix = search._longest
                while prefix.before and prefix.last is not search._excused:
                    prefix = prefix.before
                return self._known[index], prefix.before or prefix
        return None

    def _with_known(self, prefix: _Prefix) -> Iterator[_Prefix]:
        """Yield the new prefixes that are one known operation longer."""
        for index in self._running[prefix.first]:
            bit, operation = 1 << (index - prefix.first), self._known[index]
            if prefix.later & bit:
                continue
            if isinstance(operation, Substep):
                earlier = range(max(prefix.first, index - operation.follows), index)
                if not all(prefix.later >> (each - prefix.first) & 1 for each in earlier):
                    continue
            state, result = self._step(prefix.state, operation)
            if self._fits(result, operation.result) or operation is self._excused:
                later = prefix.later | bit
                done = (~later & (later + 1)).bit_length() - 1  # the number of ones at its low end
                longer = _Prefix(prefix.first + done, later >> done, prefix.unknown, state, operation, prefix)
                if self._is_new(longer):
                    yield longer

    def _with_unknown(self, prefix: _Prefix) -> Iterator[_Prefix]:
        """Yield the new prefixes that are one unknown operation longer."""
        deadline, tried = self._known[prefix.first].completed, set()
        for index, operation in enumerate(self._unknown):
            if operation.invoked > deadline:
                break
            call = operation.action, self._identity(operation.argument)
            if prefix.unknown >> index & 1 or call in tried:  # equal calls are interchangeable once they have started
                continue
            tried.add(call)
            state, _ = self._step(prefix.state, operation)
            longer = _Prefix(prefix.first, prefix.later, prefix.unknown | 1 << index, state, operation, prefix)
            if self._is_new(longer):
                yield longer

    def _step(self, state: Any, operation: Operation) -> tuple[Any, Any]:
        self._steps += 1
        return self._model.step(state, operation.action, operation.argument)

    def _is_new(self, prefix: _Prefix) -> bool:
        """Return whether no earlier prefix is as good as this one, and remember it in that case."""
        spent = self._visited.setdefault((prefix.first, prefix.later, self._identity(prefix.state)), [])
        self._steps += len(spent) // 16  # long lists take time too, which the budget must limit
        if any(other & prefix.unknown == other for other in spent):
            return False
        spent.append(prefix.unknown)
        return True


def _running_at_each_end(known: list[Operation]) -> list[list[int]]:
    """Return for each operation, by their ends, itself and those that start before its end and end after it."""
    starts = sorted(range(len(known)), key=lambda index: known[index].invoked, reverse=True)
    running: set[int] = set()
    lists = []
    for index, operation in enumerate(known):
        while starts and known[starts[-1]].invoked < operation.completed:
            running.add(starts.pop())
        lists.append(sorted(running))
        running.remove(index)
    return lists
