"""Takes the steps of a model by the names of their actions, for `vsync.tla`.

The caller names an action and some of its arguments. An omitted argument may have any value that the action allows, so
a step leads from a set of states to a set of states. The states stay in the child process, and the caller refers to
them by number. No reply depends on earlier calls, so the caller may cache all replies.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import Any

from jpype import JClass

from vsync.errors import InputError
from vsync.modelcheck.evaluator.branches import Branch, Branches
from vsync.modelcheck.evaluator.constraints import Constraints, count_different, is_checked
from vsync.modelcheck.evaluator.explanations import Explanation
from vsync.modelcheck.evaluator.java_values import are_equal
from vsync.modelcheck.evaluator.messages import STATES_MAX, Lineage, State, Step
from vsync.modelcheck.evaluator.model import Formula, Model, is_definition
from vsync.modelcheck.evaluator.outline import operator, plain
from vsync.modelcheck.evaluator.packed_values import Named, Packed, rank
from vsync.modelcheck.evaluator.ways import Walk, Way, Ways
from vsync.modelcheck.tlc.embedded.expressions import STATE_LEVEL, is_a

States = tuple[State, ...]


class Stepper:
    """Takes the steps of a specification on behalf of a test, by the names of their actions.

    `relation` names the next-state relation. If it is empty, the relation comes from the configuration's SPECIFICATION.
    The actions in `unrecorded` may happen before and after any step, without the test reporting them.

    All methods raise InputError for an unknown name, and for a formula that TLC cannot evaluate.
    """

    def __init__(self, model: Model, relation: str, unrecorded: Sequence[str]) -> None:
        self.model = model
        self._branches = Branches(model, *_relation_of(model, relation))
        self._cached_ways = Ways(model, self._branches)
        self._unrecorded = [branch for action in unrecorded for branch in self._branches_to(action, ())]
        self._unrecorded_steps: dict[State, set[State]] = {}
        self._invariants = dict(zip(map(str, model.tool.getInvNames()), model.tool.getInvariants(), strict=True))
        self._constraints = Constraints(model)
        self._states: dict[State, Any] = {}
        self._broken: dict[State, str] = {}  # the first invariant that is false in a state
        self._reader = cache(self._find_reader)

    # -- The outline

    def lineages(self) -> list[Lineage]:
        """Returns the actions that a test must cover.

        Each action is given as the chain of definitions that leads to it, such as `("Next", "Receive", "Vote")`.
        """
        return self._branches.counting.required

    def actions_among(self, names: Iterable[str]) -> list[str]:
        """Returns the given names that are actions of the specification.

        Raises InputError if such an action is defined, but cannot be taken through the next-state relation.
        """
        found = [name for name in names if self._branches.knows(name)]
        for name in found:
            self._branches_to(name, ())
        return found

    def places_of(self, action: str) -> set[Lineage]:
        """Returns the chain of definitions that leads to each use of an action.

        An example of such a chain is `("Next", "Receive", "Vote")`.
        """
        return self._branches.places_of(action)

    # -- Steps

    def initial_values(self, names: Sequence[str]) -> list[Named]:
        """Returns each combination of values that the named variables have in some initial state."""
        states, packed = self.model.initial_states.values(), self.model.values.packed
        return _sorted({tuple((name, packed(self._reader(name)(each))) for name in names) for each in states})

    def start(self, chosen: Named) -> tuple[States, State | None]:
        """Returns the states in which a run can begin, and one of them that violates an invariant (None if none does).

        These are the initial states whose variables have the values in `chosen`, and all states that unrecorded actions
        can reach from there.
        """
        fitting = (each for each in self.model.initial_states.values() if not self._differences(each, chosen))
        states = self._with_unrecorded([self._store_state(each) for each in fitting])
        return tuple(sorted(states)), self._first_broken(states)

    def step(self, states: States, action: str, arguments: Named) -> Step:
        """Takes an action with the given arguments from each of the possible states, and returns all outcomes."""
        _refuse_too_many_states(states)
        given = dict(arguments)
        branches = self._branches.of(action, frozenset(given), True)
        edges = {
            (before, after, way.lineages)
            for before in self._with_unrecorded(states)
            for way in self._ways(branches, before, given)
            for after in self._after(way, before)
        }
        reached = self._with_unrecorded(after for _, after, _ in edges)
        unrecorded = [(before, after) for before in reached for after in self._unrecorded_steps.get(before, ())]
        return Step(tuple(sorted(reached)), tuple(edges), tuple(unrecorded), self._first_broken(reached))

    def matching(self, states: States, variables: Named) -> States:
        """Returns the given states in which the named variables or definitions have the given values."""
        matching = tuple(each for each in states if not self._differences(self._states[each], variables))
        _refuse_too_many_states(matching)
        return matching

    def offers(self, states: States, action: str, names: tuple[str, ...]) -> tuple[Named, ...]:
        """Returns the argument values with which an action is enabled in every one of the states.

        `names` says which of the action's arguments to include. The result has each possible combination of their
        values, sorted.
        """
        common = self._enabled(states[0], action, names)
        for each in states[1:]:
            common = common and common & self._enabled(each, action, names)
        return tuple(_sorted(common))

    def may_take(self, states: States, action: str) -> bool:
        """Whether an action is enabled in at least one of the states."""
        return any(self._enabled(each, action, ()) for each in states)

    def varying(self, states: States) -> list[str]:
        """Returns the variables in which the states differ."""
        first, *others = (self._states[each] for each in states)
        names = (variable.getName() for variable in first.getVars())
        return sorted(
            str(name) for name in names if not all(are_equal(first.lookup(name), each.lookup(name)) for each in others)
        )

    def keep_only(self, states: Iterable[State]) -> None:
        """Forgets all stored states except the given ones, to free memory."""
        self._states = {each: self._states[each] for each in states if each in self._states}
        self._unrecorded_steps.clear()
        self._cached_ways.forget()
        self._broken = {each: name for each, name in self._broken.items() if each in self._states}

    # -- Explanations, as lines

    def why_disabled(self, states: States, action: str, arguments: Named) -> list[str]:
        """Returns lines that explain why an action with these arguments is enabled in none of the states."""
        explanation = Explanation(self.model, [value for _, value in arguments])
        given = dict(arguments)
        for state in explanation.some_of(self._with_unrecorded(states)):
            self._ways(self._branches_to(action, given), state, given, explanation)
        return explanation.false_conditions()

    def why_different(self, states: States, variables: Named, has_stepped: bool) -> list[str]:
        """Returns lines that explain why none of the states has the values in `variables`.

        The lines show how the closest state differs. `has_stepped` says whether the text should add "after the step".
        """
        differences = [self._differences(self._states[each], variables) for each in states]
        return Explanation(self.model).nearest_state(differences, "the code", " after the step" * has_stepped)

    def why_broken(self, state: State) -> tuple[str, list[str]]:
        """Returns the name of the invariant that is false in a state, and lines that explain why."""
        explanation, invariant = Explanation(self.model), self._invariants[self._broken[state]]
        explanation.follow([Formula(invariant.pred, invariant.con)], self._states[state])
        return self._broken[state], explanation.false_conditions()

    # -- Helpers

    def _branches_to(self, action: str, names: Iterable[str]) -> list[Branch]:
        """Returns a `Branch` for each use of an action, for steps that are not counted for coverage.

        Such branches leave more of the formula to TLC. `names` are the arguments that the caller gives or asks for.
        """
        return self._branches.of(action, frozenset(names), False)

    def _ways(
        self, branches: list[Branch], state: State, given: Mapping[str, Packed], explanation: Explanation | None = None
    ) -> list[Way]:
        return Walk(self._cached_ways, self._states[state], given, explanation).through(branches)

    def _after(self, way: Way, state: State) -> list[State]:
        return [self._store_state(each, state) for each in self.model.next_states(way.action, self._states[state])]

    def _enabled(self, state: State, action: str, names: tuple[str, ...]) -> set[Named]:
        before, packed = self._states[state], self.model.values.packed
        return {
            tuple((name, packed(way.named[name])) for name in names)
            for way in self._ways(self._branches_to(action, names), state, {})
            if self.model.is_enabled(way.action, before)
        }

    def _with_unrecorded(self, states: Iterable[State]) -> list[State]:
        """Returns the given states, and all states reachable from them by actions that the test does not report."""
        reached = list(dict.fromkeys(states))
        seen = set(reached)
        for state in reached if self._unrecorded else ():
            if state not in self._unrecorded_steps:
                ways = self._ways(self._unrecorded, state, {})
                self._unrecorded_steps[state] = {after for way in ways for after in self._after(way, state)}
            new = self._unrecorded_steps[state] - seen
            reached += sorted(new)
            seen |= new
            _refuse_too_many_states(reached)
        return reached

    def _store_state(self, state: Any, before: State = 0) -> State:
        """Stores one of TLC's states, and returns the number that identifies it.

        `before` is the number of the previous state. If the state is new, this also checks its invariants, unless the
        run has already left the constraints.
        """
        known_as = self._constraints.number(state, self._states.get(before), before)
        if known_as not in self._states:
            for name, invariant in self._invariants.items() if is_checked(known_as) else ():
                if not self.model.call("isValid", invariant, state):
                    self._broken[known_as] = name
                    break
            self._states[known_as] = state
        return known_as

    def _first_broken(self, states: Iterable[State]) -> State | None:
        return min((each for each in states if each in self._broken), default=None)

    def _differences(self, state: Any, variables: Named) -> list[tuple[str, Any, Any]]:
        """Compares a state with the values in `variables`.

        Returns the name of each variable that differs, its value in the state, and the given value.
        """
        both = ((name, self._reader(name)(state), self.model.values.of(value)) for name, value in variables)
        return [(name, right, given) for name, right, given in both if not are_equal(right, given)]

    def _find_reader(self, name: str) -> Callable[[Any], Any]:
        """Returns the function that reads a variable, or a definition without parameters, in a state."""
        variables = [str(each.getName()) for each in JClass("tlc2.tool.TLCState").Empty.getVars()]
        if name in variables:
            unique = JClass("util.UniqueString").uniqueStringOf(name)
            return lambda state: state.lookup(unique)
        defined = self.model.definition(name)
        if defined is not None and not is_definition(defined):
            return lambda state: defined
        if defined is None or defined.getArity() or defined.getLevel() > STATE_LEVEL:
            raise InputError(
                f"{name} is neither a variable nor a definition about one state: use one of {', '.join(variables)}, "
                "or define it without parameters"
            )
        formula = self.model.applied(defined)
        return lambda state: self.model.call("eval", *formula, state)


def _relation_of(model: Model, name: str) -> tuple[Formula, str]:
    """Returns the formula of the next-state relation, and its name."""
    if not name:
        action = model.tool.getNextStateSpec()
        if action is None:
            raise InputError("the SPECIFICATION has no part [][Next]_vars: configure INIT and NEXT instead")
        node, context = action.pred, action.con
        while is_a(node, "SubstInNode"):  # TLC has made these for a SPECIFICATION from an instance, without a level
            node, context = node.getBody(), model.substituted(node, context)
        # Under that name, the module may have another definition than the one of an instance.
        defined: Any = model.tool.lookup(node.getOperator(), context, False) if operator(node) else None
        if not is_definition(defined) or defined.getArity():
            return Formula(node, context), "the next-state relation"
        return Formula(defined.getBody(), context), plain(operator(node))
    defined = model.definition(name)
    if not is_definition(defined) or defined.getArity():
        raise InputError(f"there is no next-state relation {name}: define it, or name another with NEXT in a .cfg")
    return model.applied(defined), name


def _sorted(choices: Iterable[Named]) -> list[Named]:
    return sorted(choices, key=lambda named: [rank(value) for _, value in named])


def _refuse_too_many_states(states: Sequence[State]) -> None:
    if len(states) > STATES_MAX and count_different(states) > STATES_MAX:
        raise InputError(
            f"the specification can be in more than {STATES_MAX:,} states: give more arguments or variables"
        )
