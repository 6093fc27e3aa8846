"""The process behind `vsync.modelcheck.validation.rejection`: finds out where traces stop, and why."""

from collections import deque
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import jpype

from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tlc.embedded.expressions import Run, defined, load
from vsync.modelcheck.tlc.embedded.obstacles import Search, Way
from vsync.modelcheck.tlc.embedded.one_question import answer_and_exit
from vsync.modelcheck.tlc.facts import Obstacle, StuckTraces, TraceNames

_NAMES: Final = TraceNames()


def answer(question: StuckTraces) -> dict[int, list[Obstacle]]:
    """Returns the false conditions that stop the replay of each trace, by the number of the trace."""
    folders = [Path(folder) for folder in question.folders]
    tool = load(question.root, question.folders)
    modules = modules_used(folders[0] / f"{question.root}.tla", folders)
    found = {}
    for trace, states in _last_states(tool, question).items():
        search = Search(_NAMES)
        with suppress(jpype.JException):  # then this trace stays without an explanation
            for state in states:
                run = Run(tool=tool, modules=modules, states=[state, state.createEmpty()], loop=1)
                list(search.ways(defined(run, _NAMES.next, 0), Way(run.states[1])))
            found[trace] = search.obstacles()
            for obstacle in found[trace]:
                obstacle.state = _values(search.path[-1].run.states[0], question.variables)
    return found


def _last_states(tool: Any, question: StuckTraces) -> dict[int, list[Any]]:
    """Explores all replays of the traces, and returns the states in which each trace gets stuck, by its number.

    Of the states without a successor, only those that have replayed the most lines are returned.
    """
    unique = jpype.JClass("util.UniqueString").uniqueStringOf
    queue, seen = deque(_listed(tool.getInitStates())), set()
    ends: dict[int, tuple[int, list[Any]]] = {}
    while queue:
        state = queue.popleft()
        state.deepNormalize()
        fingerprint = int(state.fingerPrint())
        if fingerprint in seen:
            continue
        seen.add(fingerprint)
        successors = [each for action in tool.getActions() for each in _listed(tool.getNextStates(action, state))]
        queue += successors
        if not successors:
            trace, count = (int(state.lookup(unique(name)).val) for name in (_NAMES.trace, question.counter))
            highest, states = ends.get(trace, (-1, []))
            if count > highest:
                ends[trace] = count, [state]
            elif count == highest:
                states.append(state)
    return {trace: states for trace, (_, states) in ends.items()}


def _values(state: Any, variables: tuple[str, ...]) -> dict[str, str]:
    unique = jpype.JClass("util.UniqueString").uniqueStringOf
    return {name: str(state.lookup(unique(name))) for name in variables}


def _listed(states: Any) -> list[Any]:
    return [states.elementAt(index) for index in range(states.size())]


if __name__ == "__main__":
    answer_and_exit(StuckTraces, answer)
