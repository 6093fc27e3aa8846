r"""Finds the ways from the next-state relation down to an action.

TLC cannot name every step. It splits the relation only under constant sets, so it calls all of
`\E m \in msgs : m.to \in up /\ Receive(m)` just `Next`. To take `Receive` with a given m, that formula is turned into a
*branch*, a list of moves:

    choose m from msgs;  guard m.to \in up;  enter Receive(m);  do its body

So the bounds and guards around an action apply. Whatever has no name that was asked for stays in one piece, a "do", for
TLC to evaluate. The branches are found once for each action, and `actions` follows them in each state.

Not taken apart are `\A`, `\E` with a tuple or over a primed set, recursive definitions, and definitions that are given
an action or an operator as an argument.
"""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final, Literal, NamedTuple

from vsync.modelcheck.evaluator.messages import Lineage
from vsync.modelcheck.evaluator.model import Formula, Model, is_definition
from vsync.modelcheck.tlc.expressions import AND, OR, STEP_LEVEL, is_a

_CONDITIONALS: Final = ("$IfThenElse", "$Case")


class Move(NamedTuple):
    """A move reads the context in its `slot`. Move number i puts the context that it makes into the slot i + 1.

    Attributes:
        kind: What it does with its `node`.

            - "guard", "unless": requires that it is true, or false, in the present state;
            - "choose": binds `symbol` to an element of that set, which is evaluated in the slot `outer`;
            - "enter": binds the parameters of the `definition` that the node applies;
            - "substitute": binds what an INSTANCE substitutes;
            - "do": leaves it to TLC, as a conjunct of the step.
        named: The names under which the caller knows arguments: for "choose" that of the symbol, if any; for "enter"
            those that are computed, each with its expression.
    """

    kind: Literal["guard", "unless", "choose", "enter", "substitute", "do"]
    node: Any
    slot: int
    symbol: Any = None
    outer: int = 0
    definition: Any = None
    named: tuple[tuple[str, Any], ...] = ()


class Branch(NamedTuple):
    """A way to an action, or the beginning of one.

    Attributes:
        lineage: What its steps count as.
        has_chosen: Whether it has taken one of several alternatives since the last name of the lineage.
        has_action: Whether it has reached the action.
        missing: The names of the arguments that it has not met yet.
    """

    moves: tuple[Move, ...]
    lineage: Lineage
    has_chosen: bool
    has_action: bool
    missing: frozenset[str]

    def plus(self, move: Move) -> "Branch":
        """Returns it with a further move."""
        return self._replace(moves=(*self.moves, move))

    def naming(self, index: int, name: str) -> "Branch":
        """Returns it with the choice at this index as the argument `name`."""
        moves = list(self.moves)
        moves[index] = moves[index]._replace(named=((name, None),))
        return self._replace(moves=tuple(moves), missing=self.missing - {name})


class _Place(NamedTuple):
    """Where the walk is.

    Attributes:
        action: The one that it looks for.
        slot: That of the context.
        choices: For each variable of a quantifier, and each parameter that stands for one, the index of its move.
        counts: Whether a definition here would be part of the lineage, and not just a helper of an action.
    """

    action: str
    slot: int
    choices: Mapping[Any, int]
    counts: bool


class Branches:
    """The branches of the relation with this formula and name."""

    def __init__(self, model: Model, relation: Formula, name: str) -> None:
        self._model, self.relation, self.name = model, relation, name
        self.of = cache(self._branches_of)
        self._actions_in = cache(self._find_actions)
        self._choices_in = cache(self._find_choices)

    @property
    def actions(self) -> frozenset[str]:
        """The names of all definitions about a step that can be reached, with that of the relation."""
        return self._actions_in(self.relation.node) | {self.name}

    def _branches_of(self, action: str, names: frozenset[str] = frozenset()) -> list[Branch]:
        """Returns the branches to an action in which all of these names are parameters or variables of an `\\E`."""
        start = Branch((), (self.name,), has_chosen=True, has_action=action == self.name, missing=names)
        found = self._down(self.relation.node, start, _Place(action, 0, {}, counts=True))
        return [each for each in found if each.has_action and not each.missing]

    # -- The walk: each method yields the continuations of a branch through a node

    def _down(self, node: Any, branch: Branch, place: _Place) -> Iterator[Branch]:
        if branch.has_action:
            is_wanted = bool(branch.missing & self._choices_in(node))
        else:
            is_wanted = place.action in self._actions_in(node)
        if not is_wanted and not (
            place.counts and self._leads_to_name(node, branch.has_chosen, len(branch.lineage) == 1)
        ):
            # After a "do", it might read a variable that TLC has given its next value, or need that as its guard.
            is_guard = node.getLevel() < STEP_LEVEL and all(move.kind != "do" for move in branch.moves)
            yield branch.plus(Move("guard" if is_guard else "do", node, place.slot))
        elif operator(node) in AND:
            yield from self._through_all(node, branch, place)
        elif operator(node) in (*OR, *_CONDITIONALS):
            yield from self._through_one(node, branch, place)
        elif operator(node) == "$BoundedExists":
            yield from self._through_quantifier(node, branch, place)
        elif operator(node):
            yield from self._through_definition(node, branch, place)
        elif is_a(node, "SubstInNode"):
            branch = branch.plus(Move("substitute", node, place.slot))
            yield from self._down(node.getBody(), branch, place._replace(slot=len(branch.moves)))
        else:
            yield from self._down(node.getBody(), branch, place)

    def _through_all(self, node: Any, branch: Branch, place: _Place) -> list[Branch]:
        counted = self._counted_conjunct(node, branch.has_chosen, len(branch.lineage) == 1) if place.counts else None
        branches = [branch]
        for index, part in enumerate(node.getArgs()):
            here = place._replace(counts=index == counted)
            branches = [further for each in branches for further in self._down(part, each, here)]
        return branches

    def _through_one(self, node: Any, branch: Branch, place: _Place) -> Iterator[Branch]:
        branch = branch._replace(has_chosen=True)
        takes_any = branch.has_action or place.action not in self._actions_in(node)  # it may be in a later conjunct
        for condition, part in _alternatives(node):
            if takes_any or place.action in self._actions_in(part):
                start = branch if condition is None else branch.plus(Move("guard", condition, place.slot))
                yield from self._down(part, start, place)
            if condition is not None:  # TLC takes the first arm that applies
                branch = branch.plus(Move("unless", condition, place.slot))

    def _through_quantifier(self, node: Any, branch: Branch, place: _Place) -> Iterator[Branch]:
        outer = place.slot
        for symbol, elements in _quantified(node):
            index = len(branch.moves)
            branch = branch.plus(Move("choose", elements, place.slot, symbol=symbol, outer=outer))
            if branch.has_action and (name := str(symbol.getName())) in branch.missing:
                branch = branch.naming(index, name)
            place = place._replace(slot=index + 1, choices={**place.choices, symbol: index})
        return self._down(node.getArgs()[0], branch, place)

    def _through_definition(self, node: Any, branch: Branch, place: _Place) -> Iterator[Branch]:
        definition, choices, computed = self._definition(node), dict(place.choices), []
        is_action = not branch.has_action and operator(node) == place.action
        for parameter, argument in zip(definition.getParams(), node.getArgs(), strict=True):
            index = place.choices.get(argument.getOperator()) if operator(argument) else None
            if index is not None:
                choices[parameter] = index
            if is_action and (name := str(parameter.getName())) in branch.missing:
                # An argument that is chosen directly need only be in its set, which may then be as large as Nat.
                if index is not None and not branch.moves[index].named:
                    branch = branch.naming(index, name)
                else:
                    computed.append((name, argument))
                    branch = branch._replace(missing=branch.missing - {name})
        branch = branch.plus(Move("enter", node, place.slot, definition=definition, named=tuple(computed)))
        branch = branch._replace(has_action=branch.has_action or is_action)
        if place.counts and branch.has_chosen:
            branch = branch._replace(lineage=(*branch.lineage, operator(node)), has_chosen=False)
        return self._down(definition.getBody(), branch, place._replace(slot=len(branch.moves), choices=choices))

    # -- What is below a node

    def _leads_to_name(self, node: Any, has_chosen: bool, is_top: bool) -> bool:
        """Whether it only chooses among actions. In `Ask == Send(m) /\\ UNCHANGED x`, nothing chooses `Send`."""
        if node.getLevel() != STEP_LEVEL:
            return False
        if operator(node) in AND:
            return self._counted_conjunct(node, has_chosen, is_top) is not None
        if has_chosen and self._definition(node):
            return True
        has_chosen = has_chosen or operator(node) in (*OR, *_CONDITIONALS)
        return any(self._leads_to_name(each, has_chosen, is_top) for each in self._parts(node))

    def _counted_conjunct(self, node: Any, has_chosen: bool, is_top: bool) -> int | None:
        """Returns the index of the conjunct that leads to a name. Below the top, no other may have an effect.

        In `Tick /\\ (Send \\/ Receive)`, that is the one with the most actions.
        """
        parts = enumerate(node.getArgs())
        effects = {
            index: part for index, part in parts if part.getLevel() == STEP_LEVEL and operator(part) != "UNCHANGED"
        }
        if len(effects) > 1 and not is_top:
            return None
        leading = [index for index, part in effects.items() if self._leads_to_name(part, has_chosen, is_top)]
        if len(leading) > 1:
            leading.sort(key=lambda index: -len(self._actions_in(effects[index])))
        return leading[0] if leading else None

    def _find_actions(self, node: Any) -> frozenset[str]:
        own = {operator(node)} if node.getLevel() == STEP_LEVEL and self._definition(node) else set()
        return frozenset(own.union(*map(self._actions_in, self._parts(node))))

    def _find_choices(self, node: Any) -> frozenset[str]:
        own = {str(symbol.getName()) for symbol, _ in _quantified(node)} if _is_plain_choice(node) else set()
        return frozenset(own.union(*map(self._choices_in, self._parts(node))))

    def _parts(self, node: Any) -> list[Any]:
        """Returns the formulas into which it can be taken apart."""
        if is_a(node, "LetInNode", "LabelNode", "SubstInNode"):
            return [node.getBody()]
        if operator(node) in AND or _is_plain_choice(node):
            return list(node.getArgs())
        if operator(node) in (*OR, *_CONDITIONALS):
            alternatives = _alternatives(node)
            has_prime = any(each is not None and each.getLevel() >= STEP_LEVEL for each, _ in alternatives)
            return [] if has_prime else [part for _, part in alternatives]
        return [definition.getBody()] if (definition := self._definition(node)) else []

    def _definition(self, node: Any) -> Any:
        """Returns the definition that it applies, if that can be entered."""
        if not operator(node):
            return None
        target = self._model.tool.lookup(node.getOperator(), self._model.empty, False)
        if not is_definition(target) or target.getInRecursive():
            return None
        are_values = all(not is_a(each, "OpArgNode") and each.getLevel() < STEP_LEVEL for each in node.getArgs())
        return target if are_values else None


def operator(node: Any) -> str:
    """Returns the name of the operator that a node applies, without its instance; nothing if it applies none."""
    return str(node.getOperator().getName()).rpartition("!")[2] if is_a(node, "OpApplNode") else ""


def _alternatives(node: Any) -> list[tuple[Any, Any]]:
    """Returns the formulas of a disjunction, an IF or a CASE, each after its condition or None."""
    parts = list(node.getArgs())
    if operator(node) == "$IfThenElse":
        return [(parts[0], parts[1]), (None, parts[2])]
    if operator(node) == "$Case":
        return [(arm.getArgs()[0], arm.getArgs()[1]) for arm in parts]
    return [(None, part) for part in parts]


def _is_plain_choice(node: Any) -> bool:
    if operator(node) != "$BoundedExists" or any(node.isBdedQuantATuple()):
        return False
    return all(each.getLevel() < STEP_LEVEL for each in node.getBdedQuantBounds())


def _quantified(node: Any) -> list[tuple[Any, Any]]:
    """Returns the variables of a quantifier, each with its set."""
    pairs = zip(node.getBdedQuantSymbolLists(), node.getBdedQuantBounds(), strict=True)
    return [(symbol, elements) for symbols, elements in pairs for symbol in symbols]
