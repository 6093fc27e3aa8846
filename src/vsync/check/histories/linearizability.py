"""Linearizability (Herlihy and Wing 1990): each operation takes effect at one instant between its start and its end.

The search is that of Wing and Gong (1993), with Lowe's (2017) cache of visited configurations. It extends an order by
one operation at a time; the candidates are the operations that no remaining operation precedes. Keys are searched
separately, because linearizability is a local property.

A *known* operation has returned a result, and an *unknown* operation has an unknown outcome. Unknown operations stay
candidates forever, and would make the search exponential in their number. Two measures prevent that. First, the search
tries unknown operations last: one in a row, then two in a row, and so on. Second, it drops a configuration if another
one has reached the same state with only a subset of its unknown operations.

A read of a value that nobody wrote needs no search (see `unwritten`).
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
"""The number of steps allowed per operation in a search that only explains a violation that is already certain."""


def check_linearizable(history: Iterable[Operation], model: Model, *, budget: int = BUDGET) -> Verdict:
    """Check that the operations of each key have an order that respects real time and that the model accepts.

    Failed operations are left out. One with an unknown outcome may take effect at any time after its start, or never.

    With the built-in register, map and queue, a read of a value that nobody wrote is a violation whatever the budget.
    With your own model, one successful operation is enough for a verdict, since vsync cannot know which actions read.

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
    """Return the model with its initial value converted as a history converts values, for example a tuple to a list.

    The initial value can then be compared with the recorded result of a read. A user's own model is returned unchanged.
    """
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
                # The first search treats equal dicts as one state, which saves many steps. Any order that it finds is
                # valid. But it may miss an order if the model depends on the order of a dict's keys, so search again.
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
    """Return the verdict "violated" for a key on which ``read`` has returned a value that nobody wrote.

    A short search is tried first, because it may give a fuller explanation.
    """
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
    """The beginning of a linearization, as a node in the search.

    The known operations (those with a result) are numbered in the order of their ends. The prefix contains all known
    operations before number `first`, and lacks that one, so bit 0 of `later` is never set. This keeps `later` short in
    a long history. It also gives each set of operations a single representation, which the cache of visited
    configurations needs.
    """

    first: int  # the number of the first known operation that the prefix lacks
    later: int  # bit i: it has the known operation first + i
    unknown: int  # bit i: it has the unknown operation i
    state: Any  # the state of the model after it
    last: Operation | None  # its last operation; None if it is empty
    before: _Prefix | None  # the prefix without that operation


class _Change(NamedTuple):
    """An operation that changed the model's state, in the longest valid order that the search has found."""

    operation: Operation
    fits: bool  # whether the unexplained result would be right directly after it


class _Search:
    """The search for a linearization of one key's operations. A *known* operation is one that has returned a result."""

    def __init__(
        self, operations: list[Operation], model: Model, identity: Callable[[Any], Hashable] = hashable
    ) -> None:
        self._identity = identity  # maps interchangeable states, or arguments, to equal values
        self._exact = model
        self._known = sorted((each for each in operations if each.outcome == "ok"), key=lambda each: each.completed)
        self._unknown = [each for each in operations if each.outcome == "unknown"]
        self._model = projected(model, operations, self._known)
        self._fits = same if _is_built_in(model) else describes
        self._running = _running_at_each_end(self._known)
        # The cache of visited configurations. For each `first`, `later` and state, it lists the sets of unknown
        # operations that prefixes have used to get there. A prefix that has used a superset of such a set is redundant,
        # because the earlier prefix still has all of its choices.
        self._visited: dict[tuple[int, int, Hashable], list[int]] = {}
        self._longest = _Prefix(0, 0, 0, model.initial, None, None)
        self._steps = 0
        self._goal = len(self._known)  # how many of the known operations an order must have
        self._excused: Operation | None = None  # an operation whose recorded result is ignored, if any

    def run(self, budget: int) -> bool | None:
        """Search for a linearization, and return whether one exists. Return None if ``budget`` steps are not enough."""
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
        """Return the verdict "violated" after a failed search, with the few operations that show the violation.

        The verdict names the operation whose result no order explains, and the operations that produced the state which
        that operation found.
        """
        first = self._known[self._longest.first]
        stuck, prefix = self._wrong_result() or (first, self._longest)
        self._model = self._exact
        prefix = self._replayed(prefix)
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

    def _replayed(self, prefix: _Prefix) -> _Prefix:
        """Replay the operations of ``prefix``, and return an equal prefix that has the model's exact states.

        The search may have used a simplified model, which merges states that no result distinguishes.
        """
        order = []
        while prefix.last and prefix.before:
            order.append(prefix.last)
            prefix = prefix.before
        for operation in reversed(order):
            state, _ = self._step(prefix.state, operation)
            prefix = prefix._replace(state=state, last=operation, before=prefix)
        return prefix

    def _wrong_result(self) -> tuple[Operation, _Prefix] | None:
        """After a failed search, look for one operation whose wrong result is enough to explain the failure.

        Return that operation and the prefix that leads up to it, or None if there is no such operation.

        The operation A at which the search got stuck need not be the wrong one. A may have seen the effect of a
        concurrent operation B, which returns later and has the wrong result. So we repeat the search for each operation
        that overlaps with the end of A, ignoring that operation's result.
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
        """Yield each unvisited prefix that extends ``prefix`` by one operation whose recorded result the model
        confirms.
        """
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
        """Yield each unvisited prefix that extends ``prefix`` by one operation with an unknown outcome."""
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
        """Return whether ``prefix`` is worth exploring, and if so, record it as visited.

        A prefix is redundant if an earlier prefix reached the same state with the same known operations, and used only
        a subset of its unknown operations.
        """
        spent = self._visited.setdefault((prefix.first, prefix.later, self._identity(prefix.state)), [])
        self._steps += len(spent) // 16  # long lists take time too, which the budget must limit
        if any(other & prefix.unknown == other for other in spent):
            return False
        spent.append(prefix.unknown)
        return True


def _running_at_each_end(known: list[Operation]) -> list[list[int]]:
    """Return, for each operation, the indexes of all operations that are running when it ends, including its own index.

    ``known`` must be sorted by the ends of the operations.
    """
    starts = sorted(range(len(known)), key=lambda index: known[index].invoked, reverse=True)
    running: set[int] = set()
    lists = []
    for index, operation in enumerate(known):
        while starts and known[starts[-1]].invoked < operation.completed:
            running.add(starts.pop())
        lists.append(sorted(running))
        running.remove(index)
    return lists
