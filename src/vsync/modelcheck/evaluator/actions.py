"""Takes the steps of a model by the names of their actions, for `vsync.tla`.

The caller names an action and some of its arguments. What it leaves out may have any value that the action allows, so a
step leads from a set of states to a set of states. The states stay here, and the caller has their fingerprints. No
answer depends on the calls before it, so the caller may cache them all.
"""

import difflib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import Any, NamedTuple

from jpype import JClass, JException

from vsync.errors import InputError
from vsync.modelcheck.evaluator.branches import Branch, Branches, Move, operator
from vsync.modelcheck.evaluator.explanations import Explanation
from vsync.modelcheck.evaluator.java_values import are_equal, elements_of
from vsync.modelcheck.evaluator.messages import STATES_MAX, Edge, Lineage, Offer, State
from vsync.modelcheck.evaluator.model import Formula, Model, fingerprint, is_definition
from vsync.modelcheck.evaluator.values import Named, rank
from vsync.modelcheck.tlc.expressions import STATE_LEVEL, STEP_LEVEL

States = tuple[State, ...]


class Actions:
    """The actions of the definition `relation`, or without one, of the configuration's SPECIFICATION.

    The `unrecorded` ones may happen before and after any step. All methods raise InputError for an unknown name, and
    for what TLC cannot evaluate.
    """

    def __init__(self, model: Model, relation: str, unrecorded: Sequence[str]) -> None:
        self.model = model
        self._branches = Branches(model, *_relation_of(model, relation))
        self._unrecorded = [branch for action in unrecorded for branch in self._branches_to(action, ())]
        self._invariants = dict(zip(map(str, model.tool.getInvNames()), model.tool.getInvariants(), strict=True))
        self._states: dict[State, Any] = {}
        self._broken: dict[State, str] = {}  # the first invariant that is false in a state
        self._reader = cache(self._find_reader)

    # -- The outline

    def lineages(self) -> list[Lineage]:
        """Returns all that a step can count as."""
        return list(dict.fromkeys(each.lineage for each in self._branches.of(self._branches.name)))

    def actions_among(self, names: Iterable[str]) -> list[str]:
        """Returns those of the names that are actions. One that is defined but cannot be reached is refused."""
        found = []
        for name in names:
            defined = self.model.definition(name)
            if name in self._branches.actions or (is_definition(defined) and defined.getLevel() == STEP_LEVEL):
                self._branches_to(name, ())
                found.append(name)
        return found

    def lineages_of(self, action: str) -> set[Lineage]:
        """Returns what the steps of an action can count as."""
        return {each.lineage for each in self._branches_to(action, ())}

    # -- Steps. The second part of a result is a state in which an invariant is false, or None.

    def initial_values(self, names: Sequence[str]) -> list[Named]:
        """Returns the values that these variables can have together at first."""
        states, packed = self.model.initial_states.values(), self.model.values.packed
        return _sorted({tuple((name, packed(self._reader(name)(each))) for name in names) for each in states})

    def start(self, chosen: Named) -> tuple[States, State | None]:
        """Returns the initial states in which some variables have these values."""
        fitting = (each for each in self.model.initial_states.values() if not self._differences(each, chosen))
        states = self._with_unrecorded([self._kept(each) for each in fitting])
        return tuple(sorted(states)), self._first_broken(states)

    def step(self, states: States, action: str, arguments: Named) -> tuple[tuple[Edge, ...], State | None]:
        """Returns the steps of an action from these states."""
        _refuse_crowd(states)
        branches, given = self._branches_to(action, dict(arguments)), self._in_java(arguments)
        edges = set()
        for before in states:
            for between in self._with_unrecorded([before]):
                for branch in branches:
                    after = self._with_unrecorded(self._after(branch, between, given))
                    edges |= {(before, each, branch.lineage) for each in after}
        return tuple(edges), self._first_broken(after for _, after, _ in edges)

    def matching(self, states: States, variables: Named) -> States:
        """Returns those of the states in which variables or definitions have these values."""
        matching = tuple(each for each in states if not self._differences(self._states[each], variables))
        _refuse_crowd(matching)
        return matching

    def offers(self, states: States, signatures: Iterable[tuple[str, tuple[str, ...]]]) -> list[Offer]:
        """Returns the steps that are enabled in all of the states, given some actions and the names to report."""
        offers = []
        for action, names in signatures:
            common = self._enabled(states[0], action, names)
            for each in states[1:]:
                common = common and common & self._enabled(each, action, names)
            if common:
                offers.append((action, tuple(_sorted(common))))
        return offers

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
        """Forgets all other states."""
        self._states = {each: self._states[each] for each in states}
        self._broken = {each: name for each, name in self._broken.items() if each in self._states}

    # -- Explanations, as lines

    def why_disabled(self, states: States, action: str, arguments: Named) -> list[str]:
        """Says why `step` has returned no step."""
        explanation = Explanation(self.model, [value for _, value in arguments])
        states, given = tuple(self._with_unrecorded(states)), self._in_java(arguments)
        for state in explanation.some_of([self._states[each] for each in states]):
            for branch in self._branches_to(action, dict(arguments)):
                list(_Walk(self.model, self._branches.relation, branch, state, given, explanation).ways())
        return explanation.false_conditions()

    def why_different(self, states: States, variables: Named, has_stepped: bool) -> list[str]:
        """Says why `matching` has returned no state."""
        differences = [self._differences(self._states[each], variables) for each in states]
        return Explanation(self.model).nearest_state(differences, "the code", " after the step" * has_stepped)

    def why_broken(self, state: State) -> tuple[str, list[str]]:
        """Returns the invariant that is false in a state, and says why."""
        explanation, invariant = Explanation(self.model), self._invariants[self._broken[state]]
        explanation.follow([Formula(invariant.pred, invariant.con)], self._states[state])
        return self._broken[state], explanation.false_conditions()

    # -- Helpers

    def _branches_to(self, action: str, names: Iterable[str]) -> list[Branch]:
        if found := self._branches.of(action, frozenset(names)):
            return found
        relation = self._branches.name
        if self._branches.of(action):
            unknown = [name for name in names if not self._branches.of(action, frozenset([name]))] or names
            raise InputError(
                f"{action} has neither a parameter nor a choice \\E called {' and '.join(unknown)}: correct the name"
            )
        if is_definition(defined := self.model.definition(action)) and defined.getLevel() == STEP_LEVEL:
            raise InputError(
                f"{relation} does not use {action}, or only in a part that cannot be taken apart: under \\A, under \\E "
                "with a tuple or a primed set, in a recursion, or as an argument. Name the definition around that part"
            )
        nearest = difflib.get_close_matches(action, self._branches.actions, n=3, cutoff=0)
        raise InputError(f"{relation} has no action {action}: its nearest are {', '.join(nearest)}")

    def _after(self, branch: Branch, state: State, given: Mapping[str, Any]) -> list[State]:
        before = self._states[state]
        ways = _Walk(self.model, self._branches.relation, branch, before, given).ways()
        return [self._kept(each) for way in ways for each in self.model.next_states(way.conjuncts, before)]

    def _enabled(self, state: State, action: str, names: tuple[str, ...]) -> set[Named]:
        before, packed = self._states[state], self.model.values.packed
        return {
            tuple((name, packed(way.named[name])) for name in names)
            for branch in self._branches_to(action, names)
            for way in _Walk(self.model, self._branches.relation, branch, before, {}).ways()
            if self.model.is_enabled(way.conjuncts, before)
        }

    def _with_unrecorded(self, states: Iterable[State]) -> list[State]:
        """Returns these states, and all that unrecorded actions lead to."""
        reached = list(dict.fromkeys(states))
        seen = set(reached)
        for state in reached if self._unrecorded else ():
            for branch in self._unrecorded:
                new = [each for each in dict.fromkeys(self._after(branch, state, {})) if each not in seen]
                reached += new
                seen.update(new)
            _refuse_crowd(reached)
        return reached

    def _kept(self, state: Any) -> State:
        """Returns the fingerprint of a state. A new one is stored, and its invariants are checked."""
        known_as = fingerprint(state)
        if known_as not in self._states:
            for name, invariant in self._invariants.items():
                if not self.model.call("isValid", invariant, state):
                    self._broken[known_as] = name
                    break
            self._states[known_as] = state
        return known_as

    def _first_broken(self, states: Iterable[State]) -> State | None:
        return min((each for each in states if each in self._broken), default=None)

    def _in_java(self, named: Named) -> dict[str, Any]:
        return {name: self.model.values.of(value) for name, value in named}

    def _differences(self, state: Any, variables: Named) -> list[tuple[str, Any, Any]]:
        """Returns the name of each variable that differs, with its value in the state and the given one."""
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


class _Way(NamedTuple):
    """The values of the named arguments, and the conjuncts that are left for TLC."""

    named: Mapping[str, Any]
    conjuncts: tuple[Formula, ...]


class _Walk:
    """Follows a branch in a state, with some arguments `given`. It tells an `explanation` where each way ends."""

    def __init__(
        self,
        model: Model,
        relation: Formula,
        branch: Branch,
        state: Any,
        given: Mapping[str, Any],
        explanation: Explanation | None = None,
    ) -> None:
        self._model, self._moves, self._state, self._given = model, branch.moves, state, given
        self._explanation = explanation
        self._contexts = [relation.context] * (len(branch.moves) + 1)

    def ways(self, first: int = 0, way: _Way = _Way({}, ())) -> Iterator[_Way]:  # noqa: B008 (it is never changed)
        """Yields a way for each combination of choices that passes the guards."""
        tool = self._model.tool
        for index in range(first, len(self._moves)):
            move = self._moves[index]
            context = self._contexts[move.slot]
            if move.kind == "do":
                way = _Way(way.named, (*way.conjuncts, Formula(move.node, context)))
            elif move.kind == "choose":
                yield from self._choices(index, way)
                return
            elif move.kind == "enter":
                computed = {name: self._value(argument, context) for name, argument in move.named}
                for name, argument in move.named:
                    if name in self._given and not are_equal(computed[name], self._given[name]):
                        return self._ends_outside(index, name, "=", Formula(argument, context))
                way = _Way({**way.named, **computed}, way.conjuncts)
                self._contexts[index + 1] = tool.getOpContext(move.definition, move.node.getArgs(), context, False)
            elif move.kind == "substitute":
                inner = context
                for each in move.node.getSubsts():
                    inner = inner.cons(each.getOp(), tool.getVal(each.getExpr(), context, False))
                self._contexts[index + 1] = inner
            elif way.conjuncts and not self._model.is_enabled(way.conjuncts, self._state):  # they may protect it
                return self._ends(index, way.conjuncts)
            elif bool(self._value(move.node, context).val) != (move.kind == "guard"):
                return self._ends(index, [Formula(move.node, context)], is_negated=move.kind == "unless")
        self._ends(len(self._moves), way.conjuncts)
        if way.conjuncts:
            yield way

    def _choices(self, index: int, way: _Way) -> Iterator[_Way]:
        if way.conjuncts and not self._model.is_enabled(way.conjuncts, self._state):  # they may protect the set
            return self._ends(index, way.conjuncts)
        move = self._moves[index]
        name, bound = move.named[0][0] if move.named else "", Formula(move.node, self._contexts[move.outer])
        choices = self._candidates(move, name, self._value(*bound))
        if not choices:
            self._ends_outside(index, name, "\\in", bound)
        context = self._contexts[move.slot]
        for choice in choices:
            self._contexts[index + 1] = context.cons(move.symbol, choice)
            yield from self.ways(index + 1, _Way({**way.named, name: choice}, way.conjuncts))

    def _candidates(self, move: Move, name: str, elements: Any) -> list[Any]:
        """Returns the elements to try. A given one need only be in the set, which may then be infinite."""
        given = self._given.get(name)
        if given is not None:
            with suppress(JException):  # it has met an element of another kind, but a later one may be equal
                return [given] if elements.member(given) else []
        try:
            return [each for each in elements_of(elements) if given is None or are_equal(each, given)]
        except (JException, AttributeError):
            if given is not None:
                raise InputError(
                    f"TLC cannot tell whether {name} = {given} is in its set, which has values of another kind or "
                    "cannot be computed: correct the argument, or the set"
                ) from None
            raise InputError(
                f"TLC cannot try each {move.symbol.getName()} in {elements}: let a rule of the test choose it, and "
                "tell it with `step`, or replace the set through `constants`"
            ) from None

    def _value(self, node: Any, context: Any) -> Any:
        return self._model.call("eval", node, context, self._state)

    def _ends(self, index: int, conjuncts: Sequence[Formula], *, is_negated: bool = False) -> None:
        if self._explanation and is_negated:
            self._explanation.note_true(conjuncts[0], self._state, *self._before(index))
        elif self._explanation:
            self._explanation.follow(conjuncts, self._state, *self._before(index))

    def _ends_outside(self, index: int, name: str, sign: str, allowed: Formula) -> None:
        if self._explanation:
            called = name or str(self._moves[index].symbol.getName())
            given = self._given.get(name)
            self._explanation.note_argument(called, given, sign, allowed, self._state, *self._before(index))

    def _before(self, index: int) -> tuple[list[Formula], int]:
        """Returns the definitions that were entered before a move, and how many conditions were passed."""
        moves = self._moves[:index]
        entered = [Formula(move.node, self._contexts[move.slot]) for move in moves if move.kind == "enter"]
        return entered, sum(move.kind in ("guard", "unless", "choose") for move in moves)


def _relation_of(model: Model, name: str) -> tuple[Formula, str]:
    """Returns the formula of the next-state relation, and its name."""
    if not name:
        action = model.tool.getNextStateSpec()
        if action is None:
            raise InputError("the SPECIFICATION has no part [][Next]_vars: configure INIT and NEXT instead")
        name = operator(action.pred)
        # Under that name, the module may have another definition than the one of an instance.
        defined: Any = model.tool.lookup(action.pred.getOperator(), action.con, False) if name else None
        if not is_definition(defined) or defined.getArity():
            return Formula(action.pred, action.con), "the next-state relation"
        return Formula(defined.getBody(), action.con), name
    defined = model.definition(name)
    if not is_definition(defined) or defined.getArity():
        raise InputError(f"there is no next-state relation {name}: define it, or name another with NEXT in a .cfg")
    return model.applied(defined), name


def _sorted(choices: Iterable[Named]) -> list[Named]:
    return sorted(choices, key=lambda named: [rank(value) for _, value in named])


def _refuse_crowd(states: Sequence[State]) -> None:
    if len(states) > STATES_MAX:
        raise InputError(
            f"the specification can be in more than {STATES_MAX:,} states: give more arguments or variables"
        )
