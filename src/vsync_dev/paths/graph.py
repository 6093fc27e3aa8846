"""State graphs, read from TLC's dumps, and paths that cover them.

A model for paths has a variable `step`: the name and the arguments of the action that led to the state. Here `step`
becomes the label of the edges, and states that differ only in `step` are merged. TLC's own labels would not do: they
name only whole disjuncts of the next-state relation, without arguments.

Spec: `spec/checks/paths/Paths*.tla`.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Callable, Iterator
from pathlib import Path

from attrs import frozen

from vsync.errors import EngineError, InputError
from vsync.modelcheck.tla.values import Value, read_value, texts_of_state

State = dict[str, Value]
Step = tuple[Value, ...]

_NODE = re.compile(r'^(-?\d+) \[label="((?:[^"\\]|\\.)*)"(.*)\]')
_EDGE = re.compile(r"^(-?\d+) -> (-?\d+)\b")
_ESCAPED = re.compile(r"\\(.)")


@frozen(kw_only=True)
class Graph:
    """The states, the initial ones among them, and the steps from each state with the states to which they lead."""

    states: tuple[State, ...]
    initial: tuple[int, ...]
    steps: tuple[dict[Step, int], ...]

    @property
    def edges(self) -> int:
        """The number of steps from all states."""
        return sum(map(len, self.steps))


@frozen(kw_only=True)
class Walk:
    """A schedule: its initial state, and its steps, each with the state to which it leads."""

    start: int
    steps: tuple[tuple[Step, int], ...]


def read_graph(dump: Path, as_held: Callable[[Value], Value] = lambda value: value) -> Graph:
    """Reads a graph that TLC has written with `-dump dot`, and converts each value with `as_held`.

    Raises EngineError if the file is not such a graph, or if a step leads from one state to two.
    """
    reader = _Reader(as_held)
    with dump.open(encoding="utf-8") as lines:
        for line in lines:
            reader.read(line)
    return reader.graph()


def cover(graph: Graph) -> Iterator[Walk]:
    """Yields walks from the initial states that together take every step of the graph.

    Each walk takes a shortest path to a state with an untaken step, the farthest such state first. From there it
    continues through untaken steps as long as there are any.
    """
    predecessors = _shortest_paths(graph)
    open_steps: list[dict[Step, int]] = [dict(steps) for steps in graph.steps]
    for state in reversed(list(predecessors)):
        while open_steps[state]:
            steps = _path_to(state, predecessors)
            at = state
            while open_steps[at]:
                step, after = next(iter(open_steps[at].items()))
                del open_steps[at][step]
                steps.append((step, after))
                at = after
            walk = Walk(start=_start_of(state, predecessors), steps=tuple(steps))
            _close(open_steps, walk)
            yield walk


def _close(open_steps: list[dict[Step, int]], walk: Walk) -> None:
    """Remove the steps of the walk from the open ones."""
    at = walk.start
    for step, after in walk.steps:
        open_steps[at].pop(step, None)
        at = after


_Predecessors = dict[int, tuple[int, Step] | None]


def _shortest_paths(graph: Graph) -> _Predecessors:
    """For each state, its predecessor on a shortest path and the step from there, in order of depth."""
    predecessors: _Predecessors = dict.fromkeys(graph.initial)
    queue = deque(graph.initial)
    while queue:
        state = queue.popleft()
        for step, after in graph.steps[state].items():
            if after not in predecessors:
                predecessors[after] = (state, step)
                queue.append(after)
    return predecessors


def _path_to(state: int, predecessors: _Predecessors) -> list[tuple[Step, int]]:
    path: list[tuple[Step, int]] = []
    while (before := predecessors[state]) is not None:
        path.append((before[1], state))
        state = before[0]
    return path[::-1]


def _start_of(state: int, predecessors: _Predecessors) -> int:
    while (before := predecessors[state]) is not None:
        state = before[0]
    return state


class _Reader:
    """Builds the graph from the lines of nodes and edges."""

    def __init__(self, as_held: Callable[[Value], Value]) -> None:
        self._as_held = as_held
        self._states: list[State] = []
        self._numbers: dict[str, int] = {}  # the numbers of the states, by their text without `step`
        self._values: dict[str, Value] = {}
        self._nodes: dict[str, tuple[int, Step]] = {}
        self._edges: list[tuple[str, str]] = []
        self._initial: dict[int, None] = {}

    def read(self, line: str) -> None:
        if edge := _EDGE.match(line):
            self._edges.append((edge[1], edge[2]))
        elif node := _NODE.match(line):
            text = _ESCAPED.sub(lambda escaped: "\n" if escaped[1] == "n" else escaped[1], node[2])
            self._nodes[node[1]] = self._state(text)
            if "filled" in node[3]:
                self._initial[self._nodes[node[1]][0]] = None

    def graph(self) -> Graph:
        steps: list[dict[Step, int]] = [{} for _ in self._states]
        if not self._initial:
            raise EngineError("the state graph has no initial state: report this, with the dump")
        if missing := {node for edge in self._edges for node in edge} - self._nodes.keys():
            raise EngineError(f"the state graph lacks {len(missing)} of its states: try again")
        for source, target in self._edges:
            (before, _), (after, step) = self._nodes[source], self._nodes[target]
            if steps[before].setdefault(step, after) != after:
                raise EngineError(f"the step {step} leads to two states: give it more arguments")
        return Graph(states=tuple(self._states), initial=tuple(self._initial), steps=tuple(steps))

    def _state(self, text: str) -> tuple[int, Step]:
        texts = texts_of_state(text)
        if "step" not in texts:
            raise EngineError("the model has no variable `step`: see StepsOfFlush.tla")
        step = self._value(texts.pop("step"))
        key = "\n".join(texts.values())
        if key not in self._numbers:
            self._numbers[key] = len(self._states)
            self._states.append({name: self._value(value) for name, value in texts.items()})
        return self._numbers[key], step

    def _value(self, text: str) -> Value:
        if text not in self._values:
            try:
                self._values[text] = self._as_held(read_value(text))
            except InputError as error:
                raise EngineError(f"the state graph is damaged: {error}") from error
        return self._values[text]
