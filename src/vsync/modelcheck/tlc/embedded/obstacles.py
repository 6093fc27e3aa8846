"""Finds the false condition, called the obstacle, that prevents an action from being taken in a state.

In a counterexample the next state is known, so each part of an action can simply be evaluated (see `nearest`). For a
rejected line of a trace, there is no next state. So this module builds the next state as TLC does: it goes through the
conjuncts from left to right, and `x' = e` gives x its value.

Each disjunction and existential quantifier offers choices, so there are many evaluation paths (`Way`). Every path ends
at a false condition. The path that has passed the most conditions is taken to be the intended one, and its last
condition is the obstacle.

A trace module compares variables with their recorded values in a definition `Differing`, and checks invariants in
`Broken`. Both definitions list pairs of a name and a condition, and select the names whose conditions are false. The
search continues into those conditions.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice, pairwise
from typing import Any, Final

import attrs
from jpype import JException

from vsync.modelcheck.tla.values import on_one_line
from vsync.modelcheck.tlc.embedded.expressions import AND, CONSTANT_LEVEL, OR, QUANTIFIERS, Expression, is_a
from vsync.modelcheck.tlc.embedded.nearest import CHOICES_MAX, assignments
from vsync.modelcheck.tlc.facts import Call, Obstacle, Term, TraceNames

TERMS_MAX: Final = 6
DEPTH_MAX: Final = 6
"""How many levels of subexpressions are searched for the values on which a condition depends."""
USED_DEPTH_MAX: Final = 2
"""How many levels of nested definitions are listed in `Obstacle.used`."""
_FILTERS: Final = ("$SubsetOf", "$SetOfAll")


@attrs.frozen
class Way:
    """One evaluation path through an action, with one choice for each disjunction and quantifier so far.

    `following` is the part of the next state that the path has built, and `passed` counts its true conditions.
    """

    following: Any
    passed: int = 0


@attrs.define
class Search:
    """A search for the false condition that prevents an action from being taken.

    The best candidate so far is the condition that was reached after the most true conditions, and `passed` is their
    number. `path` has the nested formulas from the whole action down to that candidate.
    """

    names: TraceNames
    path: tuple[Expression, ...] = ()
    passed: int = -1

    def ways(self, formula: Expression, way: Way, above: tuple[Expression, ...] = ()) -> Iterator[Way]:
        """Evaluates `formula` as the next part of the evaluation path `way`, and yields each path that makes it true.

        A path that meets a false condition ends there, and the condition becomes a candidate for the obstacle. `above`
        has the formulas that enclose `formula`.
        """
        formula = _with_next(formula, way.following)
        path, operator, operands = (*above, formula), formula.operator, formula.operands
        if _value_text(formula) == "TRUE":
            yield Way(way.following, way.passed + 1)
        elif listed := _failing_list(formula, self._lists):
            self._note_dead_end((*path, listed), way)
        elif operator in AND:
            yield from self.through(operands, way, path)
        elif operator == "$BoundedForall":
            yield from self.through([part for part in formula.parts() if _value_text(part) != "TRUE"][:1], way, path)
        elif operator in (*OR, "$BoundedExists") and (parts := list(islice(formula.parts(), CHOICES_MAX))):
            for part in parts:
                yield from self.ways(part, way, path)
            if operator not in OR and len(parts) > 1:
                self._note_dead_end(path, way)  # if no element gets further than the others, none of them is to blame
        elif operator == "=>":
            yield from self.ways(operands[1], way, path)
        elif operator == "=" and operands[1].operator == "TRUE":
            yield from self.ways(operands[0], way, path)
        elif operator == "'":  # an invariant
            yield from self.ways(operands[0].in_next_state, way, path)
        elif formula.meaning is not None and _is_in_sources(formula.meaning):
            yield from self.ways(formula.meaning, way, path)
        elif states := _assigning(formula, way.following):
            yield from (Way(state, way.passed + 1) for state in states)
        else:
            self._note_dead_end(path, way)

    def obstacles(self) -> list[Obstacle]:
        """Returns the result of the search: the false condition at which the most successful evaluation path has ended.

        If that path has ended at `Differing` or `Broken`, there is one obstacle for each differing variable or false
        invariant. The list is empty if no false condition was found.
        """
        if not self.path:
            return []
        last = self.path[-1]
        if last.operator not in self._lists:
            return [_obstacle(self.path)]
        found = []
        for name, condition in _false_pairs(last):
            inner = Search(self.names)
            list(inner.ways(condition, Way(last.run.states[1])))
            found.append(_obstacle(inner.path, variable=name if last.operator == self.names.differing else ""))
        return found

    @property
    def _lists(self) -> tuple[str, str]:
        return self.names.differing, self.names.broken

    def through(self, parts: Sequence[Expression], way: Way, path: tuple[Expression, ...]) -> Iterator[Way]:
        """Evaluates the conjuncts `parts` in order, as the next parts of the evaluation path `way`.

        Yields each continuation of the path that makes all conjuncts true.
        """
        if not parts:
            yield way
            return
        for further in self.ways(parts[0], way, path):
            yield from self.through(parts[1:], further, path)

    def _note_dead_end(self, path: tuple[Expression, ...], way: Way) -> None:
        # Ignore a path for another action than the line's, which ends at a test such as `e.action = "Abcast!Order"`.
        # Also ignore a path for an unrecorded step between two lines.
        is_other_action = path[-1].source.startswith((f"{self.names.line}.action ", f"{self.names.line}.action="))
        is_aside = is_other_action or any(each.operator == "Unrecorded" for each in path)
        if way.passed >= self.passed and not is_aside:
            self.path, self.passed = path, way.passed


def _with_next(formula: Expression, following: Any) -> Expression:
    return attrs.evolve(formula, run=attrs.evolve(formula.run, states=[formula.run.states[0], following]))


def _assigning(formula: Expression, following: Any) -> list[Any]:
    r"""Applies `x' = e`, `x' \in S` or `UNCHANGED x` to the partial next state `following`.

    Returns the next states that can result. The list is empty if `formula` is false.
    """
    if formula.operator == "\\in" and formula.operands[0].operator == "'":
        name = _unassigned(formula.operands[0].operands[0], following)
        values = iter(formula.operands[1].value.elements().nextElement, None) if name else ()
        return [following.copy().bind(name, value) for value in islice(values, CHOICES_MAX)]
    pairs, assigned = list(assignments(formula)), 0
    for variable, right in pairs:
        if name := _unassigned(variable, following):
            following = following.copy().bind(name, right.value)
            assigned += 1
    if pairs and assigned == len(pairs):
        return [following]  # TLC 2.15 cannot compare some functions that an EXCEPT has only just made
    return [following] if _value_text(_with_next(formula, following)) == "TRUE" else []


def _unassigned(variable: Expression, following: Any) -> Any:
    """Returns TLC's name for the state variable that `variable` stands for, if the next state has no value for it yet.

    `following` is the partial next state. Returns None if it has a value, or if the expression is no state variable.
    """
    while variable.meaning is not None:
        variable = variable.meaning
    if not variable.is_declared:
        return None
    name = variable.node.getOperator().getName()
    return name if name.getVarLoc() >= 0 and following.lookup(name) is None else None


def _failing_list(formula: Expression, lists: Sequence[str]) -> Expression | None:
    """Returns the operand of `formula` that applies one of the definitions in `lists` and is not empty, or else None.

    These definitions are `Differing` and `Broken`, the sets of the names of differing variables and false invariants.
    """
    used = formula.operands
    if formula.operator in QUANTIFIERS:
        used = [element for each in formula.sets for element in each.operands]
    return next((each for each in used if each.operator in lists and _value_text(each) not in ("{}", None)), None)


def _false_pairs(names: Expression) -> Iterator[tuple[str, Expression]]:
    """Yields the name and the condition of each pair `<<name, condition>>` whose condition is false.

    `names` is a set expression, such as `Differing`, that is computed from such pairs.
    """
    if names.operator == "$Tuple":
        if not names.operands[1].truth:
            yield str(names.operands[0].value).strip('"'), names.operands[1]
        return
    if names.operator == "$SetOfAll" and names.operands[0].operator == "$Tuple":
        parts = list(names.parts())
    elif names.operator in _FILTERS:
        parts = names.sets
    else:
        parts = [names.meaning] if names.meaning else names.operands
    for part in parts:
        yield from _false_pairs(part)


# ------------------------------------------------------------------------------------------- describing a condition


def _obstacle(path: tuple[Expression, ...], variable: str = "") -> Obstacle:
    condition = compared = path[-1]
    premises = [each.operands[0] for each in path if each.operator == "=>"]
    if variable and condition.operator != "=":
        # In `a # b => Excused`, the two values are in the premise.
        compared = next((each for each in reversed(premises) if each.operator == "/="), condition)
    is_equation = compared.operator == "=" or compared is not condition
    sides = [Term(text=each.source, value=_value_text(each) or "?") for each in compared.operands if is_equation]
    if condition.operator == "UNCHANGED":
        kept = condition.operands[0]
        both = {f"{kept.source}'": kept.in_next_state, kept.source: kept}
        sides = [Term(text=text, value=value) for text, each in both.items() if (value := _value_text(each))]
    terms = {} if sides else {term.text: term for term in _terms(condition, DEPTH_MAX)}
    for each in compared.variables():
        if _value_text(each) and is_a(each.value, "IntValue", "StringValue"):
            terms.setdefault(each.source, Term(text=each.source, value=str(each.value)))
    return Obstacle(
        variable=variable,
        text=condition.source,
        module=condition.module,
        line=int(condition.node.getLocation().beginLine()),
        within=list(dict.fromkeys("!".join(name) for each in path if (name := each.defined_as))),
        sides=sides if len(sides) == 2 else [],
        terms=[term for term in terms.values() if term not in sides][:TERMS_MAX],
        bound=list(_bound(path)),
        operator=condition.operator,
        operands=[
            Term(text=each.source, value=_value_text(each) or "?")
            for each in (condition.sets if condition.operator in QUANTIFIERS else condition.operands)
        ],
        names=_names(compared),
        entered=[_call(*name, each) for each in path if (name := each.defined_as)],
        used=list(_used(condition, USED_DEPTH_MAX)),
        before=_value_text(_with_next(compared, compared.run.states[0]).operands[0]) if variable and sides else None,
    )


def _bound(path: tuple[Expression, ...]) -> Iterator[Term]:
    """Yields the values of the variables that the quantifiers among the nested formulas in `path` have bound."""
    for formula, part in pairwise(path):
        for _, values in formula.bound(part):
            for name, value in values.items():
                if value is not None:  # None if the path continues in the quantifier's set
                    yield Term(text=name, value=on_one_line(str(value)))


def _names(condition: Expression) -> dict[str, str]:
    """Returns the values of the parameters in `condition`, of their fields, and of its named numeric constants.

    The keys are the texts of these expressions, such as `e.p`.
    """
    names = {}
    for each in condition.subexpressions():
        whole = each.operands[0] if each.operator == "$RcdSelect" else each
        is_of_line = whole is not each and whole.operator == "line"
        is_number = each.defined_as and not each.operands and each.level == CONSTANT_LEVEL
        if not (whole.is_variable or is_of_line or is_number) or not (value := _value_text(each)):
            continue
        if not is_number or value.isdecimal():
            names[each.source] = value
    return names


def _call(module: str, name: str, formula: Expression) -> Call:
    arguments = [_value_text(each) or "?" for each in formula.operands if not is_a(each.node, "OpArgNode")]
    parameters = [str(each.getName()) for each in formula.original.getParams()]
    names = dict(zip(parameters, arguments, strict=True)) if len(parameters) == len(arguments) else {}
    return Call(module=module, name=name, arguments=arguments, names=names, within=[])


def _used(formula: Expression, depth: int) -> Iterator[Call]:
    """Yields the definitions that `formula` applies, and then the definitions that those apply, to `depth` levels."""
    applied = [each for each in formula.subexpressions() if each.defined_as] if _is_in_sources(formula) else []
    yield from (_call(each.module, each.operator, each) for each in applied)
    for each in applied if depth > 1 else ():
        with suppress(JException):
            yield from _used(each.meaning, depth - 1) if each.meaning else ()


def _terms(formula: Expression, depth: int) -> Iterator[Term]:
    """Yields the subexpressions on which the condition `formula` depends, with their values, to `depth` levels."""
    if not depth or not is_a(formula.node, "OpApplNode", "LetInNode", "SubstInNode") or not _is_in_sources(formula):
        return
    value = _value_text(formula)
    if formula.operator == "$IfThenElse" and value is not None and formula.meaning is not None:
        yield from (*_terms(formula.operands[0], depth), *_terms(formula.meaning, depth))
        return
    is_truth = value in ("TRUE", "FALSE") and formula.operator not in ("$FcnApply", "$RcdSelect")
    if value is not None and not is_truth and formula.operator:
        if value != formula.source and formula.operator != "$BoundedChoose":
            yield Term(text=formula.source, value=value)
        if value != "{}" or (formula.definition is None and formula.operator not in _FILTERS):
            return  # but of a selection that is empty, one wants to know what there was to select from
    parts = formula.operands
    if formula.operator in (*QUANTIFIERS, *_FILTERS):
        parts = formula.sets if value == "FALSE" else [*formula.sets, *parts]
    elif value is not None and formula.meaning is not None and _is_in_sources(formula.meaning):
        parts = [formula.meaning]
    for part in parts:
        yield from _terms(part, depth - 1)


def _is_in_sources(formula: Expression) -> bool:
    """Returns whether `formula` is in one of the model's modules, and not in a standard module of TLC."""
    return not formula.operator or formula.module in formula.run.modules


def _value_text(expression: Expression) -> str | None:
    """Returns the value of `expression` as text, or None if it has none, as when a variable has no next value yet."""
    with suppress(JException):
        return on_one_line(str(expression.value))
    return None
