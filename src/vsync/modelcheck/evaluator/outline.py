r"""Turns the next-state relation into a tree, in which the body of each action is inlined where it is used.

TLC cannot name every step. It splits the relation only under quantifiers over constant sets. So it just calls every
step of `\E m \in msgs : m.to \in up /\ Receive(m)` by the name `Next`. In our tree, that formula is a choice of m,
which contains a conjunction of a guard and a call. The tree is built once, so that walking it in a state does not need
to inspect TLC's syntax trees.

Some formulas are not split, and become leaves ("whole" parts):

- `\A`, and `\E` over a set with primes;
- a conditional whose condition has primes;
- definitions that are recursive, receive an operator as an argument, or have no primes;
- all operators that TLC only evaluates, such as `~` and `=`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, Literal, NamedTuple

import attrs

from vsync.modelcheck.evaluator.model import Formula, Model, is_definition
from vsync.modelcheck.tlc.embedded.expressions import AND, OR, STEP_LEVEL, is_a

Kind = Literal["whole", "all", "one", "choose", "call", "let", "substitute", "unchanged", "changed"]

_CONDITIONALS: Final = ("$IfThenElse", "$Case", "=>")
_EXISTS: Final = "$BoundedExists"


class Binder(NamedTuple):
    r"""The `x \in S` or the `<<x, y>> \in S` of a quantifier: its variables, their names, and the node of the set."""

    symbols: tuple[Any, ...]
    names: tuple[str, ...]
    is_tuple: bool
    elements: Any


class Variable(NamedTuple):
    r"""A variable of an `\E`, identified by the quantifier's part in the tree and by the variable's name."""

    part: Part
    name: str


class Argument(NamedTuple):
    r"""The expression that a call passes for one parameter.

    `variable` is set if the expression is simply the variable of an `\E` around the call.
    """

    node: Any
    has_primes: bool
    variable: Variable | None


@attrs.define(eq=False)
class Part:
    r"""A subformula of the next-state relation, as a node of our tree.

    Attributes:
        kind: How the formula is composed of its children, which are in `parts`.
            - "whole": it has no children, and only TLC can evaluate it;
            - "all": their conjunction;
            - "one": their disjunction, or with `conditions` the first child whose condition is true or None;
            - "choose": an `\E` with these `binders`;
            - "call": the body of a `definition`, with `arguments` by the names of its parameters;
            - "let", "substitute": the body of a LET, or of a definition in an INSTANCE;
            - "unchanged", "changed": what `[A]_v` and `<<A>>_v` add to A. The node is v.
        scope: The nearest enclosing part that binds names, or None if there is none.
        name: For a call, the name of the definition, prefixed with its instances, such as `Left!Send`.
        hidden_actions: For a "whole" part, the names of the actions that are used inside it.
        hidden_choices: For a "whole" part, the variables of each `\E` with primes inside it.
    """

    kind: Kind
    node: Any
    scope: Part | None
    has_primes: bool
    parts: list[Part] = attrs.Factory(list)
    conditions: list[Any] = attrs.Factory(list)
    binders: list[Binder] = attrs.Factory(list)
    name: str = ""
    definition: Any = None
    arguments: dict[str, Argument] = attrs.Factory(dict)
    hidden_actions: set[str] = attrs.Factory(set)
    hidden_choices: set[str] = attrs.Factory(set)

    def descendants(self) -> Iterator[Part]:
        """Yields this part's children, their children, and so on."""
        for part in self.parts:
            yield part
            yield from part.descendants()

    def joins(self, one: Part, other: Part) -> bool:
        """Returns whether a single step can pass through both of two descendants, because they are not alternatives."""
        for part in self.parts:
            if {one, other} <= {part, *part.descendants()}:
                return part.joins(one, other)
        return self.kind != "one"


class _Place(NamedTuple):
    r"""What is in scope at a syntax node while the tree is built.

    Attributes:
        context: TLC's context, without the variables of quantifiers. It shows whether a parameter stands for a formula
            with primes.
        instances: The prefix of the names here, such as `Left!`.
        variables: Maps each variable of an `\E`, and each parameter that is bound to such a variable, to its
            `Variable`.
        actions: Maps each parameter that is bound to a formula with primes to that formula's node and `_Place`.
    """

    scope: Part | None
    context: Any
    instances: str
    variables: Mapping[Any, Variable]
    actions: Mapping[Any, tuple[Any, _Place]]


def outline(model: Model, relation: Formula) -> Part:
    """Builds the tree of `Part` objects for a next-state relation, and returns its root."""
    return _Reader(model).part(relation.node, _Place(None, relation.context, "", {}, {}))


def operator(node: Any) -> str:
    """Returns the name of the operator that a syntax node applies, such as `Left!Send`, or "" for other nodes."""
    return str(node.getOperator().getName()) if is_a(node, "OpApplNode") else ""


def plain(name: str) -> str:
    """Strips the instance prefixes from the name of a definition: `Left!Send` becomes `Send`."""
    return name.rpartition("!")[2]


class _Reader:
    """Converts TLC's syntax nodes into a tree of `Part` objects."""

    def __init__(self, model: Model) -> None:
        self._model = model

    def part(self, node: Any, place: _Place) -> Part:
        """Converts a syntax node, with all nodes below it, into a `Part`."""
        if is_a(node, "LabelNode"):
            return self.part(node.getBody(), place)
        if operator(node) and node.getOperator() in place.actions:
            return self.part(*place.actions[node.getOperator()])
        part = Part("whole", node, place.scope, self._has_primes(node, place.context))
        self._take_apart(part, place)
        if part.kind == "whole":
            self._note_hidden(part, node, place.context, place.instances, set())
        return part

    def _take_apart(self, part: Part, place: _Place) -> None:
        node, name = part.node, operator(part.node)
        if is_a(node, "LetInNode"):
            part.kind = "let"
            part.parts = [self.part(node.getBody(), place._replace(scope=part))]
        elif is_a(node, "SubstInNode"):
            part.kind = "substitute"
            inside = place._replace(scope=part, context=self._model.substituted(node, place.context))
            part.parts = [self.part(node.getBody(), inside)]
        elif name in (*AND, *OR):
            part.kind = "all" if name in AND else "one"
            part.parts = [self.part(each, place) for each in node.getArgs()]
        elif name in ("$SquareAct", "$AngleAct"):
            action, subscript = node.getArgs()
            part.kind = "one" if name == "$SquareAct" else "all"
            added = Part("unchanged" if name == "$SquareAct" else "changed", subscript, place.scope, has_primes=True)
            part.parts = [self.part(action, place), added]
        elif name in _CONDITIONALS:
            self._take_conditional(part, place)
        elif name == _EXISTS:
            self._take_quantifier(part, place)
        elif name and part.has_primes:
            self._take_call(part, place)

    def _take_conditional(self, part: Part, place: _Place) -> None:
        operands = list(part.node.getArgs())
        if operator(part.node) == "$Case":
            arms = [tuple(arm.getArgs()) for arm in operands]
        else:
            arms = [(operands[0], operands[1]), *((None, each) for each in operands[2:])]
        if any(each is not None and self._has_primes(each, place.context) for each, _ in arms):
            return
        part.kind = "one"
        part.conditions = [condition for condition, _ in arms]
        part.parts = [self.part(formula, place) for _, formula in arms]
        if operator(part.node) == "=>":  # if its condition is false, it is itself a guard that is true
            part.conditions.append(None)
            part.parts.append(Part("whole", part.node, place.scope, has_primes=False))

    def _take_quantifier(self, part: Part, place: _Place) -> None:
        binders = _binders(part.node)
        if any(self._has_primes(each.elements, place.context) for each in binders):
            return
        part.kind = "choose"
        part.binders = binders
        variables = dict(place.variables)
        for binder in binders:
            variables.update(zip(binder.symbols, (Variable(part, name) for name in binder.names), strict=True))
        part.parts = [self.part(part.node.getArgs()[0], place._replace(scope=part, variables=variables))]

    def _take_call(self, part: Part, place: _Place) -> None:
        tool, operands = self._model.tool, part.node.getArgs()
        definition = tool.lookup(part.node.getOperator(), self._model.empty, False)
        if not is_definition(definition) or definition.getInRecursive():
            return
        if any(is_a(each, "OpArgNode") for each in operands):
            return
        part.kind = "call"
        part.name = place.instances + operator(part.node)
        part.definition = definition
        variables, actions = dict(place.variables), dict(place.actions)
        for parameter, operand in zip(definition.getParams(), operands, strict=True):
            variable = place.variables.get(operand.getOperator()) if operator(operand) else None
            argument = Argument(operand, self._has_primes(operand, place.context), variable)
            part.arguments[str(parameter.getName())] = argument
            variables.pop(parameter, None)  # from a call of the same definition around this one
            actions.pop(parameter, None)
            if variable is not None:
                variables[parameter] = variable
            if argument.has_primes:
                actions[parameter] = operand, place
        context = tool.getOpContext(definition, operands, place.context, False)
        instances = part.name.removesuffix(plain(part.name))
        part.parts = [self.part(definition.getBody(), _Place(part, context, instances, variables, actions))]

    def _note_hidden(self, part: Part, node: Any, context: Any, instances: str, seen: set[tuple[str, Any]]) -> None:
        """Fills in `hidden_actions` and `hidden_choices` of a leaf of the tree, which we do not split any further.

        This searches `node` recursively, including the definitions that it uses. `seen` has the definitions already
        searched.
        """
        is_passed = is_a(node, "OpArgNode")
        if node is None or not (is_passed or self._has_primes(node, context)):
            return
        if is_a(node, "LetInNode", "LabelNode", "SubstInNode"):
            return self._note_hidden(part, node.getBody(), context, instances, seen)
        if not is_passed and not operator(node):  # the @ of an EXCEPT
            return
        if operator(node) == _EXISTS:
            part.hidden_choices.update(name for binder in _binders(node) for name in binder.names)
        for operand in () if is_passed else node.getArgs():
            self._note_hidden(part, operand, context, instances, seen)
        symbol = node.getOp() if is_passed else node.getOperator()
        target = self._model.tool.lookup(symbol, context, False)
        name = instances + str(symbol.getName())
        if is_a(target, "LazyValue"):
            self._note_hidden(part, target.expr, target.con, instances, seen)
        elif is_definition(target) and (name, target) not in seen and self._has_primes(target.getBody(), context):
            seen.add((name, target))
            if plain(name) != "LAMBDA":
                part.hidden_actions.add(name)
            self._note_hidden(part, target.getBody(), context, name.removesuffix(plain(name)), seen)

    def _has_primes(self, node: Any, context: Any) -> bool:
        """Returns whether a formula refers to the next state.

        The level that the parser has computed is not enough, because the parser knows neither the arguments of a call
        nor the configuration's replacements.
        """
        tool = self._model.tool
        return bool(node.getLevel() >= STEP_LEVEL or tool.getLevelBound(node, context, tool.getId()) >= STEP_LEVEL)


def _binders(node: Any) -> list[Binder]:
    binders = []
    bounds = zip(node.getBdedQuantSymbolLists(), node.isBdedQuantATuple(), node.getBdedQuantBounds(), strict=True)
    for symbols, is_tuple, elements in bounds:
        for group in [tuple(symbols)] if is_tuple else [(each,) for each in symbols]:
            binders.append(Binder(group, tuple(str(each.getName()) for each in group), bool(is_tuple), elements))
    return binders
