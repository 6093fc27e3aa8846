r"""Evaluates a branch of the next-state relation in a state, to find the steps that an action can take.

A *way* is one evaluation path through the branch: a choice among its disjuncts, and of a value for each `\E`. A way
that passes its guards ends with a list of conjuncts, from which TLC computes the next states. Like TLC, we go from left
to right, and do not evaluate a conjunct after an earlier one is false.

Each call into Java takes microseconds, and most calls would only bind names and build formulas. The results depend on
the choices, but not on the state. So a way is extended only once for each choice, and is cached for all later states.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from contextlib import suppress
from itertools import product
from typing import Any, Final, NamedTuple

import attrs
from jpype import JException

from vsync.errors import InputError
from vsync.modelcheck.evaluator.branches import Branch, Branches
from vsync.modelcheck.evaluator.explanations import Explanation
from vsync.modelcheck.evaluator.java_values import are_equal, elements_of
from vsync.modelcheck.evaluator.messages import CannotEvaluate, Lineage
from vsync.modelcheck.evaluator.model import Formula, Model
from vsync.modelcheck.evaluator.outline import Binder, Part, Variable
from vsync.modelcheck.evaluator.packed_values import Packed, sequence
from vsync.modelcheck.tlc.embedded.expressions import is_a

WAYS_MAX: Final = 20_000
"""The number of cached ways at which the cache is emptied. Each way takes about a kilobyte."""
LISTED_MAX: Final = 64
"""The most sets whose lists of elements are cached. Most quantifiers in a state range over the same few sets."""
_SEED: Final = 0x5DEECE66D
"""The seed for the fingerprints of values. It must not be 0, or leading zeros would not affect a fingerprint."""


class _Element(NamedTuple):
    """An element of a set. `known_as` is its fingerprint, or None if TLC cannot compute one."""

    known_as: int | None
    value: Any


@attrs.define(eq=False)
class Way:
    """A partial evaluation path through a branch.

    It stops at the branch's end, or at the next part that needs the state.

    Attributes:
        waiting: The conjuncts that remain to be evaluated.
        contexts: TLC's contexts, by the part that has created each.
        named: The values of the named arguments.
        conjuncts: The formulas collected so far, from which TLC will compute the next states.
        lineages: The action names under which the path's steps are counted.
        entered: The calls of definitions that the path has entered.
        passed: How many conditions and choices the path has passed.
        has_arguments: Whether the expressions that are passed to the action have been evaluated.
        failure: The error from evaluating one of those expressions. It matters only if the path leads to a step.
        action: TLC's object for `conjuncts`. If there are none, it is TLC's object for the next guard.
        further: The cached continuations of the path, by the choice that was made in the first waiting part.
    """

    branch: Branch
    waiting: tuple[Part, ...]
    contexts: Mapping[Part | None, Any]
    named: Mapping[str, Any] = attrs.Factory(dict)
    conjuncts: tuple[Formula, ...] = ()
    lineages: tuple[Lineage, ...] = ()
    entered: tuple[Formula, ...] = ()
    passed: int = 0
    has_arguments: bool = False
    failure: CannotEvaluate | None = None
    action: Any = attrs.field(default=None, init=False)
    further: dict[Hashable, Way] = attrs.field(factory=dict, init=False)

    @property
    def needs_arguments(self) -> bool:
        """Whether the path's next task is to evaluate the expressions that are passed to the action."""
        return self.waiting[0] is self.branch.action and bool(self.branch.computed) and not self.has_arguments


class Ways:
    """Creates and caches the evaluation paths (`Way` objects) of one next-state relation."""

    def __init__(self, model: Model, branches: Branches) -> None:
        self.model, self._branches = model, branches
        self._first: dict[Branch, Way] = {}
        self._listed: dict[int, list[_Element]] = {}  # by the fingerprint of the set
        self._count = 0

    def forget(self) -> None:
        """Empties the caches, which frees the evaluation paths and the values that they refer to."""
        self._first.clear()
        self._listed.clear()
        self._count = 0

    def first(self, branch: Branch) -> Way:
        """Returns the initial evaluation path of a branch, before any choice has been made or any guard evaluated."""
        if self._count > WAYS_MAX:
            self.forget()
        if branch not in self._first:
            self._first[branch] = self._advanced(Way(branch, (self._branches.root,), {None: self._branches.context}))
        return self._first[branch]

    def extend(self, way: Way, decision: tuple[Hashable, ...], parts: Sequence[Part], **changes: Any) -> Way:
        """Returns the continuation of an evaluation path after a choice.

        `parts` replace the first part that remains to be evaluated, and `changes` sets further attributes of the new
        path. `decision` identifies the choice. The result is cached in `way.further` under that key, unless the key
        contains None.
        """
        further = self._advanced(attrs.evolve(way, waiting=(*parts, *way.waiting[1:]), **changes))
        if None not in decision:
            way.further[decision] = further
            self._count += 1
        return further

    def listed(self, elements: Any) -> list[_Element]:
        """Returns the elements of a TLC set with their fingerprints, from a cache if possible.

        Raises JException if TLC cannot enumerate the set.
        """
        # The fingerprint of a set that TLC has only as a formula, such as SUBSET S, would make it store all elements.
        known_as = _fingerprint(elements) if is_a(elements, "SetEnumValue", "IntervalValue") else None
        if known_as in self._listed:
            return self._listed[known_as]
        listed = [_Element(_fingerprint(each), each) for each in elements_of(elements)]
        if len(self._listed) >= LISTED_MAX:
            self._listed.clear()
        if known_as is not None:
            self._listed[known_as] = listed
        return listed

    def _advanced(self, way: Way) -> Way:
        """Advances a new evaluation path, in place, up to the next choice or guard that needs the state.

        Returns the path.
        """
        branch = way.branch
        while way.waiting:
            part = way.waiting[0]
            formula = Formula(part.node, way.contexts[part.scope])
            if part in branch.lineages:
                way.lineages = _with_lineage(way.lineages, branch.lineages[part])
            if way.needs_arguments or (part in branch.opened and part.kind in ("one", "choose")):
                break
            if part in branch.opened:
                self._enter(way, part, formula)
            elif part.has_primes or way.conjuncts:  # a guard may be defined only if the earlier conjuncts hold
                if part.kind in ("unchanged", "changed"):
                    formula = self.model.subscript(formula, changes=part.kind == "changed")
                way.conjuncts = (*way.conjuncts, formula)
                way.waiting = way.waiting[1:]
            else:
                way.action = self.model.action([formula])
                break
        if way.conjuncts:
            way.action = self.model.action(way.conjuncts)
        return way

    def _enter(self, way: Way, part: Part, formula: Formula) -> None:
        way.waiting = (*part.parts, *way.waiting[1:])
        if part.kind == "call":  # with TLC's cache, so that a random argument is drawn once
            inside = self.model.tool.getOpContext(part.definition, part.node.getArgs(), formula.context, True)
            way.contexts = {**way.contexts, part: inside}
            way.entered = (*way.entered, formula)
        elif part.kind != "all":
            bind = self.model.with_draws if part.kind == "let" else self.model.substituted
            way.contexts = {**way.contexts, part: bind(*formula)}


class Walk:
    """Finds the evaluation paths by which an action can be taken in one state.

    `given` has the values that the caller has fixed for some of the action's arguments. If there is an `explanation`,
    it is notified of the condition at which each path ends.
    """

    def __init__(
        self, ways: Ways, state: Any, given: Mapping[str, Packed], explanation: Explanation | None = None
    ) -> None:
        self._ways, self._model, self._state, self._given = ways, ways.model, state, given
        self._explanation = explanation
        self._found: list[Way] = []

    def through(self, branches: Sequence[Branch]) -> list[Way]:
        """Returns the evaluation paths through the given branches whose guards are all true in this state."""
        for branch in branches:
            self._follow(self._ways.first(branch))
        return self._found

    def _follow(self, way: Way) -> None:
        if not way.waiting:
            self._finish(way)
        elif way.needs_arguments:
            self._through_arguments(way)
        elif way.waiting[0] not in way.branch.opened:
            self._through_guard(way)
        # Check the conjuncts so far before the next choice, whose set or condition may be undefined if they are false.
        elif way.conjuncts and not self._model.is_enabled(way.action, self._state):
            self._ends(way, way.conjuncts)
        elif way.waiting[0].kind == "choose":
            for each in self._choices(way):
                self._follow(each)
        elif way.waiting[0].conditions:
            self._through_arms(way)
        else:
            for part in way.branch.opened[way.waiting[0]]:
                self._follow(way.further.get((part,)) or self._ways.extend(way, (part,), [part]))

    def _finish(self, way: Way) -> None:
        self._ends(way, way.conjuncts)
        if way.conjuncts and way.failure is None:
            self._found.append(way)
        elif way.conjuncts and way.failure and self._model.is_enabled(way.action, self._state):
            raise way.failure

    def _through_guard(self, way: Way) -> None:
        part = way.waiting[0]
        if self._model.call("isValid", way.action, self._state):
            self._follow(way.further.get(()) or self._ways.extend(way, (), [], passed=way.passed + 1))
        else:
            self._ends(way, [Formula(part.node, way.contexts[part.scope])])

    def _through_arms(self, way: Way) -> None:
        """Follows the first arm of an IF or a CASE that applies, as TLC does."""
        part = way.waiting[0]
        wanted = way.branch.opened[part]
        for index, arm in enumerate(part.parts[: part.parts.index(wanted[-1]) + 1]):
            condition = Formula(part.conditions[index], way.contexts[part.scope])
            passed = way.passed + index
            if condition.node is None or self._value(*condition).val:
                if self._explanation and arm is not wanted[-1]:
                    self._explanation.note_true(condition, self._state, way.entered, passed)
                if arm in wanted:
                    self._follow(way.further.get((arm,)) or self._ways.extend(way, (arm,), [arm], passed=passed + 1))
                return
            if self._explanation and arm in wanted:
                self._explanation.follow([condition], self._state, way.entered, passed)

    def _through_arguments(self, way: Way) -> None:
        """Evaluates the expressions that are passed to the action, and continues along the evaluation path.

        The path ends here if the caller has fixed a different value for one of these arguments.
        """
        part, computed, failure = way.waiting[0], {}, None
        for name, node in way.branch.computed.items():
            formula = Formula(node, way.contexts[part.scope])
            try:
                computed[name] = self._value(*formula)
            except CannotEvaluate as error:  # TLC computes it only when it is used, after the action's guards
                failure = error
                continue
            given = self._model.values.of(self._given[name]) if name in self._given else None
            if given is not None and not are_equal(computed[name], given):
                self._note_argument(way, name, given, "=", formula)
                return
        decision = (None,) if failure else tuple(map(_fingerprint, computed.values()))
        self._follow(
            way.further.get(decision)
            or self._ways.extend(
                way, decision, [part], named={**way.named, **computed}, has_arguments=True, failure=failure
            )
        )

    # -- Quantifiers

    def _choices(self, way: Way) -> list[Way]:
        r"""Returns a continuation of an evaluation path for each choice of values that its next `\E` can make."""
        part = way.waiting[0]
        context = way.contexts[part.scope]
        candidates = []
        for binder in part.binders:
            names = [way.branch.chosen.get(Variable(part, name), "") for name in binder.names]
            candidates.append(self._candidates(binder, names, self._value(binder.elements, context)))
            if not candidates[-1]:
                self._ends_outside(way, binder, names, context)
                return []
        decisions = product(*([each.known_as for each in elements] for elements in candidates))
        choices = zip(decisions, product(*candidates), strict=True)
        return [way.further.get(decision) or self._with_choice(way, decision, each) for decision, each in choices]

    def _with_choice(self, way: Way, decision: tuple[Hashable, ...], elements: Sequence[_Element]) -> Way:
        part, named = way.waiting[0], dict(way.named)
        context = way.contexts[part.scope]
        for binder, element in zip(part.binders, elements, strict=True):
            values = _components(binder, element.value)
            for symbol, name, value in zip(binder.symbols, binder.names, values, strict=True):
                context = context.cons(symbol, value)
                if Variable(part, name) in way.branch.chosen:
                    named[way.branch.chosen[Variable(part, name)]] = value
        contexts, passed = {**way.contexts, part: context}, way.passed + len(elements)
        return self._ways.extend(way, decision, part.parts, contexts=contexts, named=named, passed=passed)

    def _candidates(self, binder: Binder, names: Sequence[str], elements: Any) -> list[_Element]:
        """Returns the elements of a quantifier's set that agree with the arguments that the caller has fixed.

        `names` has the caller's name for each variable of the binder. If the caller has fixed them all, we only test
        for membership, so the set may be infinite. Raises InputError if the set would have to be enumerated, but cannot
        be.
        """
        element = self._given_element(binder, names)
        if element is not None:
            with suppress(JException):  # TLC has met an incomparable element, but a later one may be equal
                return [_Element(_fingerprint(element), element)] if elements.member(element) else []
        try:
            candidates = self._ways.listed(elements)
        except (JException, AttributeError):
            if element is not None:
                raise InputError(
                    f"TLC cannot tell whether {_pattern(binder, names)} = {element} is in its set, which has values of "
                    "another kind or cannot be computed: correct the argument, or the set"
                ) from None
            raise InputError(
                f"TLC cannot try each {_pattern(binder, binder.names)} in {elements}: let a rule of the test choose "
                "it, and pass it to `step`, or replace the set through `constants`"
            ) from None
        for index, name in enumerate(names):
            if name in self._given:
                given = self._model.values.of(self._given[name])
                candidates = [each for each in candidates if are_equal(_components(binder, each.value)[index], given)]
        return candidates

    def _given_element(self, binder: Binder, names: Sequence[str]) -> Any:
        """Returns the value, or tuple of values, that the caller has fixed for a quantifier's variables.

        `names` has the caller's name for each variable. Returns None unless the caller has fixed all of them.
        """
        if not all(name in self._given for name in names):
            return None
        given = [self._given[name] for name in names]
        return self._model.values.of(sequence(given) if binder.is_tuple else given[0])

    def _value(self, node: Any, context: Any) -> Any:
        return self._model.call("eval", node, context, self._state)

    # -- Explanations

    def _ends(self, way: Way, conjuncts: Sequence[Formula]) -> None:
        if self._explanation:
            self._explanation.follow(conjuncts, self._state, way.entered, way.passed)

    def _ends_outside(self, way: Way, binder: Binder, names: Sequence[str], context: Any) -> None:
        if self._explanation:
            called = _pattern(binder, [name or own for name, own in zip(names, binder.names, strict=True)])
            given = self._given_element(binder, names)
            self._note_argument(way, called, given, "\\in", Formula(binder.elements, context))

    def _note_argument(self, way: Way, name: str, given: Any, sign: str, allowed: Formula) -> None:
        if self._explanation:
            self._explanation.note_argument(name, given, sign, allowed, self._state, way.entered, way.passed)


def _fingerprint(value: Any) -> int | None:
    """Returns TLC's 64-bit hash of a value, or None if TLC cannot compute one, as for Nat."""
    try:
        return int(value.fingerPrint(_SEED))
    except JException:
        return None


def _with_lineage(lineages: tuple[Lineage, ...], lineage: Lineage) -> tuple[Lineage, ...]:
    """Appends `lineage` to `lineages`. If the last of `lineages` is a prefix of the new one, it is replaced instead."""
    continues = bool(lineages) and lineage[: len(lineages[-1])] == lineages[-1]
    return (*(lineages[:-1] if continues else lineages), lineage)


def _components(binder: Binder, element: Any) -> Sequence[Any]:
    r"""Returns the values that an element of a quantifier's set gives to the quantifier's variables.

    For `<<x, y>> \in S`, these are the element's components. For `x \in S`, there is only the element itself.
    """
    if not binder.is_tuple:
        return (element,)
    items = element.toTuple()
    if items is None or len(items.elems) != len(binder.names):
        raise CannotEvaluate(f"{_pattern(binder, binder.names)} cannot stand for the element {element} of its set")
    return list(items.elems)


def _pattern(binder: Binder, names: Sequence[str]) -> str:
    return f"<<{', '.join(names)}>>" if binder.is_tuple else names[0]
