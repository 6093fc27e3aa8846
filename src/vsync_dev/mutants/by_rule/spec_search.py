"""Searches the models for a behaviour of a mutant that violates a property.

To check each model in full for each mutant would take weeks. So the search begins where a mutant first matters:

1. A part of the model's state graph is explored once, without mutants; all of it if it is small. For each state, TLC
   notes which mutants would change the value of some expression there.
2. For a mutant, the successors of some of these states are computed again. Where they are the same, nothing is to find.
3. From states where they differ, the mutant takes a few random steps, and from some it continues until none is left.
   TLC evaluates the invariants and action properties on the way, and the temporal properties on the whole run.
4. If a mutant that weakens a guard violates a rule or progress, the search is repeated with only the stronger kinds of
   property. A guarantee is evaluated without the mutant, so that a change of its own text kills nothing. A rule
   about steps is evaluated with it: such a rule may name the module's own actions, from which every mutant differs.
5. With enough effort, the mutant's own state graph is explored as well, in a model without random runs.

A kill is thus a real behaviour of the mutant from an initial state. Survival proves nothing: the search is a sample,
whose size grows with ``effort``. Its choices are seeded.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import cycle, islice, zip_longest
from pathlib import Path
from random import Random
from typing import Final

from vsync.errors import EngineError
from vsync.files.locate import module_folders
from vsync.modelcheck.catalog.models import DEADLOCK, Model
from vsync.modelcheck.tlc.engine_process import scratch_directory
from vsync_dev.mutants.by_rule.in_process import EvaluationError, InProcessEvaluator, State, in_tlc_thread
from vsync_dev.mutants.by_rule.mutant import RuleMutant
from vsync_dev.mutants.by_rule.properties import Kind, Properties
from vsync_dev.mutants.by_rule.results import Finding, Outcome
from vsync_dev.mutants.by_rule.spec_rules import SWITCHES, extended_by, switchable, switches

STATES: Final = 600
"""How many states of a model are explored without mutants, for each unit of effort."""
COMPARED: Final = 120
"""In how many states a mutant's successors are compared with the original ones, for each unit of effort."""
PROBES: Final = 8
"""From how many states a mutant takes ``STRIDE`` steps, for each unit of effort: most wrong steps show at once."""
WALKS: Final = 2
"""How many whole runs it then makes, for each unit of effort."""
THOROUGH: Final = 3
"""From this effort on, a mutant's own states are explored: as many as those of the model."""
OTHERS: Final = 2
"""In a model of another protocol, a mutant gets this fraction of the comparisons and runs."""
ERRORS_MAX: Final = 10
"""After this many errors, a mutant is given up in a model: they are slow, above all an endless recursion."""
SPEED_MAX: Final = 100.0
STEPS_MAX: Final = 200
"""The length of a run, from the state where the mutant first differs; less if a model's own runs are shorter."""
STRIDE: Final = 4
"""The invariants, which take most of the time, are evaluated once in so many steps, and at the end of a run."""


def search_model(
    model: Model,
    mutants: Mapping[RuleMutant, Sequence[Kind]],
    directory: Path,
    effort: int,
    on_finding: Callable[[RuleMutant, Finding], None],
) -> bool:
    """Try those of the mutants in a model whose modules it extends, and return whether there are any.

    Each mutant comes with the kinds of property to check, the strongest first.
    Raises EngineError if TLC cannot load or explore the model.
    """
    folders = module_folders(directory)
    files = extended_by(model.module, folders)
    numbered = dict(enumerate(mutant for mutant in mutants if mutant.path in files and mutants[mutant]))
    if not numbered:
        return False

    states = STATES * effort * (2 if model.random else 1)  # its runs are longer

    def search() -> None:
        graph = Graph(InProcessEvaluator(model, (scratch, model.module.parent, *folders), numbered), states)
        properties = Properties(directory)
        kinds = {name: properties.kind(model, name) for name in graph.evaluator.names + [DEADLOCK] * model.deadlock}
        for number, mutant in numbered.items():
            own = mutant.protocol.startswith(model.checks)  # SystemLease is checked by the models of System
            sought = mutants[mutant]
            while names := {name: kind for kind in sought for name in kinds if kinds[name] is kind}:
                finding = _Search(graph, number, names, Random(mutant.key)).run(effort, own=own)
                on_finding(mutant, finding)
                stronger = kinds[finding.by].stronger if finding.by and mutant.weakens else ()
                sought = [kind for kind in sought if kind in stronger]

    with scratch_directory("vsync-mutants-") as scratch:
        (scratch / f"{SWITCHES}.tla").write_text(switches(numbered), encoding="utf-8")
        for path in {mutant.path for mutant in numbered.values()}:
            own = {number: mutant for number, mutant in numbered.items() if mutant.path == path}
            (scratch / path.name).write_bytes(switchable(path, own))
        try:
            in_tlc_thread(search)
        except EvaluationError as error:
            raise EngineError(f"TLC cannot evaluate {model.name} even without a mutant: {error}") from error
    return True


def _speeds(evaluator: InProcessEvaluator, chance: Random) -> list[float]:
    """A speed for each action during one run. They differ widely, so that some runs have a slow process or no fault."""
    return [SPEED_MAX ** chance.random() for _ in evaluator.actions]


def _race(speeds: Sequence[float], chance: Random) -> list[int]:
    """The actions in a random order, in which the faster ones tend to come first."""
    return sorted(range(len(speeds)), key=lambda action: chance.expovariate(speeds[action]))


class Graph:
    """A part of a model's state graph, without mutants. States are known by their fingerprints.

    It grows by dives: from a state that is not expanded yet, along new states, as far as there are any. Unlike a
    breadth-first search, this reaches the ends of behaviours early. The first dives are from the initial states, so
    that no script of a scripted model is left out.
    """

    def __init__(self, evaluator: InProcessEvaluator, states_max: int) -> None:
        self.evaluator = evaluator
        self.states: dict[int, State] = evaluator.initial()
        self.parents: dict[int, int] = {}
        self.successors: dict[int, dict[int, tuple[int, ...]]] = {}
        """For each expanded state, its successors by each enabled action."""
        self.affected: dict[int, dict[int, list[int]]] = defaultdict(dict)
        """For each mutant, the states and actions in which it would change the value of an expression."""
        chance, waiting = Random(0), list(self.states)
        with evaluator.watching() as reached:
            while waiting and len(self.successors) < states_max:
                place = int(len(waiting) * chance.random() ** 3)
                state, speeds = waiting.pop(place if waiting[0] in self.parents else 0), _speeds(evaluator, chance)
                while new := self._expand(state, reached):
                    by = self.successors[state]
                    choices = ([each for each in by.get(action, ()) if each in new] for action in _race(speeds, chance))
                    state = chance.choice(next(filter(None, choices)))
                    waiting += [each for each in new if each != state]

    def after(self, state: int) -> set[int]:
        """The successors of a state; none if it is not expanded."""
        return set().union(*self.successors.get(state, {}).values())

    def path_to(self, state: int) -> list[int]:
        """The states from an initial one to this one."""
        path = [state]
        while path[-1] in self.parents:
            path.append(self.parents[path[-1]])
        return path[::-1]

    def _expand(self, state: int, reached: Callable[[], set[int]]) -> list[int]:
        new: dict[int, State] = {}
        self.successors[state] = {}
        for action in self.evaluator.actions:
            if successors := self.evaluator.successors(self.states[state], action, None):
                self.successors[state][action] = tuple(successors)
                new |= {key: each for key, each in successors.items() if key not in self.states}
            for mutant in reached():
                self.affected[mutant].setdefault(state, []).append(action)
        self.states |= new
        self.parents |= dict.fromkeys(new, state)
        return list(new)


class _Search:
    """The search for one mutant in one model."""

    def __init__(self, graph: Graph, mutant: int, kinds: Mapping[str, Kind], chance: Random) -> None:
        self.graph, self.evaluator, self.mutant, self.chance = graph, graph.evaluator, mutant, chance
        self.affected = graph.affected[mutant]
        self.computed: dict[tuple[int, int], dict[int, State]] = {}
        self.errors = 0
        self.names = list(kinds)
        self.unmutated = [name for name in kinds if kinds[name] is not Kind.PROGRESS]
        self.mutated = [name for name in kinds if kinds[name] is not Kind.GUARANTEE]
        self.guarantees = [name for name in kinds if kinds[name] is Kind.GUARANTEE]
        self.walks = WALKS if Kind.RULE in kinds.values() else PROBES
        """A wrong step breaks a rule at once, but a guarantee only later."""
        self.checked: set[int] = set()
        """The states outside the graph in which the invariants are known to hold."""

    def run(self, effort: int, *, own: bool) -> Finding:
        model, starts = self.evaluator.model, list[list[int]]()
        name, share = model.name, 1 if own else OTHERS

        def plan() -> Iterator[tuple[list[int], int]]:
            for start in islice(self._differences(COMPARED * effort // share), PROBES * effort // share):
                starts.append(start)
                yield start, STRIDE
            steps = min(STEPS_MAX, model.random.steps if model.random else (model.depth or STEPS_MAX) + STRIDE)
            yield from ((start, steps) for start in islice(cycle(starts), self.walks * effort // share))

        for start, steps in plan():
            if self.errors > ERRORS_MAX:
                break
            try:
                if violated := self._walk(start, steps):
                    return Finding(outcome=Outcome.KILLED, check=name, by=violated)
            except EvaluationError:
                self.errors += 1
        if starts and effort >= THOROUGH and not model.random and (violated := self._explore(starts, STATES * effort)):
            return Finding(outcome=Outcome.KILLED, check=name, by=violated)
        if self.errors or starts:
            return Finding(outcome=Outcome.ERROR if self.errors else Outcome.SURVIVED, check=name)
        return Finding(outcome=Outcome.NO_EFFECT)

    def _explore(self, starts: Sequence[list[int]], states_max: int) -> str | None:
        """Visit the states that the mutant reaches from these paths, in random order, up to a violated property."""
        states = {key: self.graph.states[key] for path in starts for key in path}
        waiting = list(states)
        while waiting and len(self.checked) < states_max and self.errors <= ERRORS_MAX:
            here = waiting.pop(self.chance.randrange(len(waiting)))
            state, original = states[here], self.graph.after(here)
            after = dict(each for action in self.evaluator.actions for each in self._by(action, here, state).items())
            new = (after[key] for key in after if key not in original)
            by_steps = filter(None, (self._violated_by_step(state, each) for each in new))
            try:
                if found := self._violated_in(here, state) or next(by_steps, None) or self._violated_with_mutant(state):
                    return found
            except EvaluationError:
                self.errors += 1
            waiting += [key for key in after if key not in states]
            states |= after
        return None

    def _differences(self, compared_max: int) -> Iterator[list[int]]:
        """Paths that the mutant can take, to states in which its successors differ from the original ones."""
        for state in islice(self._affected_in_turn(compared_max), compared_max):
            if self.errors > ERRORS_MAX:
                return
            if self._in_graph(state).keys() - {state} != self.graph.after(state) - {state}:
                yield self._as_far_as_possible(self.graph.path_to(state))

    def _affected_in_turn(self, count: int) -> Iterator[int]:
        """Random states that the mutant affects, from each initial state in turn: it may matter in one script only."""
        by_origin: dict[int, list[int]] = defaultdict(list)
        for state in self.affected:
            by_origin[self.graph.path_to(state)[0]].append(state)
        samples = [self.chance.sample(states, min(count, len(states))) for states in by_origin.values()]
        for turn in zip_longest(*samples):
            yield from (state for state in turn if state is not None)

    def _as_far_as_possible(self, path: list[int]) -> list[int]:
        """The path, up to the first step that the mutant cannot take."""
        for index, state in enumerate(path[:-1]):
            original = self.graph.successors[state]
            actions = [action for action in original if path[index + 1] in original[action]]
            if not any(path[index + 1] in self._by(action, state, self.graph.states[state]) for action in actions):
                return path[: index + 1]
        return path

    def _walk(self, path: list[int], steps: int) -> str | None:
        """Continue a path at random, and return the property that the run violates, if any."""
        here, visited = path[-1], set(path)
        speeds = _speeds(self.evaluator, self.chance)
        run = [self.graph.states[state] for state in path]
        if violated := self._violated_with_mutant(run[-1]):
            return violated
        for step in range(steps):
            original = self.graph.after(here)
            successors = self._in_graph(here) if here in self.graph.successors else {}
            if successors.keys() <= original:  # otherwise the mutant has a step of its own, which is taken
                successors = self._some(here, run[-1], visited, speeds)
            if not successors and DEADLOCK in self.names and not self.errors:
                return DEADLOCK
            fresh = [each for each in successors if each not in visited]
            choices = [each for each in fresh if each not in original] or fresh or sorted(successors.keys() - {here})
            if self.errors > ERRORS_MAX:
                return None
            if not choices:
                if violated := self._violated_with_mutant(run[-1]):
                    return violated
                break
            here = self.chance.choice(choices)
            run.append(successors[here])
            if step % STRIDE == 0 and (violated := self._violated_in(here, run[-1])):
                return violated
            if here not in original and (violated := self._violated_by_step(run[-2], run[-1])):
                return violated
            if here in visited:
                break
            visited.add(here)
        if (violated := self._violated_in(here, run[-1])) or steps == STRIDE:
            return violated
        return self._violated_with_mutant(run[-1]) or self.evaluator.violated_by_run(run, self.names, self.mutant)

    def _violated_by_step(self, state: State, successor: State) -> str | None:
        """The action property that a step violates."""
        evaluator = self.evaluator

        def violated(after: State) -> str | None:
            guarantee = evaluator.violated_by_step(state, after, self.guarantees)
            return guarantee or evaluator.violated_by_step(state, after, self.mutated, self.mutant)

        if not violated(successor):
            return None
        # With a symmetry or a view, states share a fingerprint. So this may be a successor of another one, and no step.
        real = (
            each for action in evaluator.actions for each in evaluator.successors(state, action, self.mutant).values()
        )
        return next(filter(None, map(violated, real)), None)

    def _violated_with_mutant(self, state: State) -> str | None:
        """The invariant that a state violates if ENABLED asks about the actions of the mutant."""
        try:
            return self.evaluator.violated_in(state, self.mutated, self.mutant)
        except EvaluationError:
            self.errors += 1
            return None

    def _violated_in(self, key: int, state: State) -> str | None:
        """The invariant that a state violates. The model holds, so its own states need no check."""
        if key not in self.graph.states and key not in self.checked:
            if violated := self.evaluator.violated_in(state, self.unmutated):
                return violated
            self.checked.add(key)
        return None

    def _in_graph(self, key: int) -> dict[int, State]:
        """All successors that an expanded state has for the mutant."""
        actions = sorted({*self.graph.successors[key], *self.affected.get(key, ())})
        return dict(each for action in actions for each in self._by(action, key, self.graph.states[key]).items())

    def _some(self, key: int, state: State, visited: set[int], speeds: Sequence[float]) -> dict[int, State]:
        """The successors by actions in random order, up to the first that leads to a new state."""
        found: dict[int, State] = {}
        for action in _race(speeds, self.chance):
            found |= self._by(action, key, state)
            if not found.keys() <= visited:
                break
        return found

    def _by(self, action: int, key: int, state: State) -> dict[int, State]:
        """The mutant's successors by one action. After an error the search continues: it may still find a violation."""
        if key in self.graph.successors and action not in self.affected.get(key, ()):
            return {each: self.graph.states[each] for each in self.graph.successors[key].get(action, ())}
        if self.errors > ERRORS_MAX:
            return {}
        if (key, action) not in self.computed:
            try:
                self.computed[key, action] = self.evaluator.successors(state, action, self.mutant)
            except EvaluationError:
                self.computed[key, action] = {}
                self.errors += 1
        return self.computed[key, action]
