"""Checks the temporal properties of a model on one run, with the formulas into which TLC translates them.

TLC negates the properties, adds the fairness conditions, and splits the result into cases. A case says what holds
infinitely often, and what holds forever from some point on; it may also have a tableau, an automaton that must accept
the behaviour (Manna and Pnueli 1995, chapter 5). The cases are evaluated here, on each way in which the run can end: by
stuttering in one of its states, or by repeating its loop.

TLC 2.15 has a checker for single runs, ``LiveCheck1``. But it evaluates every fairness condition in every state, which
takes seconds for a long run, and in a case without a tableau it labels each state with the predicates of the state
before it, and reports violations that do not exist. It only provides the cases.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from itertools import pairwise
from typing import Any

import jpype

_Condition = tuple[Callable[[Iterable[bool]], bool], Any]
"""``any`` or ``all``, and the predicate that must hold in that many steps of a loop."""
_Place = tuple[int, int]
"""An index into a run, and a node of a tableau."""


class Liveness:
    """The temporal properties of the model that TLC's ``tool`` has loaded."""

    def __init__(self, tool: Any) -> None:
        self._tool = tool
        cases = _field(jpype.JClass("tlc2.tool.liveness.LiveCheck1")(tool), "solutions")
        self._cases = [
            (_Tableau(case) if case.hasTableau() else None, [_conditions(case, error) for error in case.getPems()])
            for case in cases
        ]

    def is_violated(self, run: Sequence[Any]) -> bool:
        """Whether a fair behaviour violates them that follows this run, and then stutters or repeats its loop."""
        keys = [state.fingerPrint() for state in run]
        loops = [[index] for index in reversed(range(len(run)))]
        if (start := keys.index(keys[-1])) < len(run) - 1:
            loops.append(list(range(start, len(run) - 1)))
        return any(
            self._meets(conditions, [run[index] for index in (*loop, loop[0])])
            for tableau, violations in self._cases
            for loop in (tableau.accepted(self._tool, run, loops) if tableau else loops)
            for conditions in violations or [[]]
        )

    def _meets(self, conditions: list[_Condition], loop: Sequence[Any]) -> bool:
        """Whether a loop meets all conditions. One that fails moves to the front: it will probably fail again."""
        for index, (enough, predicate) in enumerate(conditions):
            if not enough(predicate.eval(self._tool, *step) for step in pairwise(loop)):
                conditions.insert(0, conditions.pop(index))
                return False
        return True


class _Tableau:
    """Accepts a behaviour if a path of nodes is consistent with its states, and keeps each promise infinitely often."""

    def __init__(self, case: Any) -> None:
        graph = case.getTableau()
        nodes = self._nodes = [graph.getNode(index) for index in range(graph.size())]
        self._initial = set(range(graph.getInitCnt()))
        self._next = [{int(node.nextAt(index).getIndex()) for index in range(node.nextSize())} for node in nodes]
        self._keeping = [
            {index for index, node in enumerate(nodes) if node.getPar().isFulfilling(promise)}
            for promise in case.getPromises()
        ] or [set(range(len(nodes)))]

    def accepted(self, tool: Any, run: Sequence[Any], loops: Iterable[list[int]]) -> Iterable[list[int]]:
        """The loops, as indexes into the run, with which the run may end."""

        @cache
        def consistent(index: int, node: int) -> bool:
            return bool(self._nodes[node].isConsistent(run[index], tool))

        reached, candidates = list[set[int]](), self._initial
        for index in range(len(run)):
            reached.append({node for node in candidates if consistent(index, node)})
            candidates = set().union(*(self._next[node] for node in reached[-1]))
        for loop in loops:
            following = dict(pairwise((*loop, loop[0])))
            edges: dict[_Place, set[_Place]] = {}
            for index, node in (places := [(loop[0], node) for node in reached[loop[0]]]):
                if (index, node) not in edges:
                    after = following[index]
                    edges[index, node] = {(after, each) for each in self._next[node] if consistent(after, each)}
                    places += edges[index, node]
            if self._has_cycle(edges):
                yield loop

    def _has_cycle(self, edges: Mapping[_Place, set[_Place]]) -> bool:
        """Whether some cycle keeps all promises (Emerson and Lei 1986)."""
        left, before = set(edges), set[_Place]()
        while left and left != before:
            before = left
            for keeping in self._keeping:
                goals, leading = {place for place in left if place[1] in keeping}, set[_Place]()
                while more := {place for place in left - leading if not edges[place].isdisjoint(goals)}:
                    leading |= more
                    goals |= more
                left = leading
        return bool(left)


def _conditions(case: Any, error: Any) -> list[_Condition]:
    """The predicates of a violation: those that stay true, and those that hold in infinitely many states, or steps."""
    of_states, of_steps = case.getCheckState(), case.getCheckAction()
    return [
        *((all, of_steps[index]) for index in _field(error, "EAAction")),
        *((any, of_states[index]) for index in _field(error, "AEState")),
        *((any, of_steps[index]) for index in _field(error, "AEAction")),
    ]


def _field(instance: Any, name: str) -> Any:
    field = instance.getClass().getDeclaredField(name)
    field.setAccessible(True)
    return field.get(instance)
