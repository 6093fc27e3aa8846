"""Writes the transition system of a proof as a TLA+ module, so that TLC can compare it with the specification.

In the module, relations are variables with sets of tuples; rigid relations and functions are constant operators. The
axioms are in `Axioms`, what earlier proofs establish is in `Assumed`, and the actions have their own names. The module
is written from the formulas that z3 gets, so TLC checks the specification against exactly what was proved.
`spec/checks/proofs/PR*.tla` are these modules; a test compares them.

Spec: `spec/checks/proofs/`, where `MCProve*.tla` define each relation in terms of the specification.
"""

import itertools
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import z3

from vsync.modelcheck.proofs.language import (
    Action,
    Change,
    Formula,
    Function,
    Invariant,
    Proof,
    Relation,
    Sort,
    Term,
    symbols,
)

__all__ = ["module_name", "write"]

WIDTH = 76


def module_name(proof: Proof) -> str:
    """Returns the name of the module of a proof."""
    return f"PR{proof.module}"


def write(proof: Proof) -> str:
    """Returns the text of the module."""
    return "\n".join(_Writer(proof).lines()) + "\n"


class _Writer:
    """Writes the module of one proof."""

    def __init__(self, proof: Proof) -> None:
        self._proof = proof
        self._state = proof.state()
        self._variables = [relation.name for relation in proof.variables]
        rigid: list[Relation | Function] = [*(r for r in proof.relations if r.rigid), *proof.functions]
        self._operators = {each.name: each for each in rigid}

    def lines(self) -> list[str]:
        """Returns all lines of the module."""
        proof = self._proof
        head = f" MODULE {module_name(proof)} "
        lines = [head.center(78, "-"), *self._comment(), "CONSTANTS"]
        constants = [(_sort(sort.name), "") for sort in proof.sorts]
        constants += [(c.name, c.meaning) for c in proof.constants]
        constants += [(f"{r.name}({', '.join('_' * len(r.sorts))})", r.meaning) for r in self._operators.values()]
        lines += _listed(constants)
        lines += ["", "VARIABLES", *_listed([(r.name, r.meaning) for r in proof.variables])]
        lines += ["", f"variables == <<{', '.join(self._variables)}>>", ""]
        lines += ["(* The axioms about the constant relations.                                 *)", "Axioms =="]
        for name, axiom in proof.axioms.items():
            lines += [f"    /\\ \\* {name}", f"       {self._text(axiom, {})}"]
        lines += [] if proof.axioms else ["    TRUE"]
        lines += ["", *self._assumed(), "Init ==", *self._initial(), ""]
        for action in proof.actions:
            lines += [*self._action(action), ""]
        steps = [f"\\/ {action.operator}" for action in proof.actions]
        if proof.assumes:
            steps = ["/\\ Assumed", f"/\\ {steps[0]}", *(f"   {each}" for each in steps[1:]), "/\\ Assumed'"]
        lines += ["Next ==", *(f"    {each}" for each in steps), "", "Spec == Init /\\ [][Next]_variables", ""]
        for each in (*proof.invariants, *proof.lemmas, *proof.guarantees):
            lines += self._formula(each)
        return [*lines, "=" * 78]

    def _formula(self, each: Invariant, remark: str = "") -> list[str]:
        text = self._text(each.formula(self._state), {})
        return [f"(* {each.sentence}{remark} *)", f"{each.name}Inv ==", f"    {text}", ""]

    def _assumed(self) -> list[str]:
        """Returns the formulas that the proof assumes, and their conjunction."""
        assumes = self._proof.assumes
        lines = [line for each in assumes for line in self._formula(each.invariant, f" (proved by {each.by.name})")]
        return [*lines, "Assumed ==", *(f"    /\\ {each.name}Inv" for each in assumes), ""] if assumes else []

    def _comment(self) -> list[str]:
        proof = self._proof
        projection = f"It is a projection of {module_name(proof.system)}. " if proof.system else ""
        text = (
            f"The transition system `{proof.name}` of src/vsync/modelcheck/proofs, "
            f"which proves {proof.proves}. {projection}"
            f"It leaves out: {proof.abstracts}. Written by `vsync dev prove --write`."
        )
        lines, line = [], ""
        for word in text.split():
            if len(line) + len(word) > 70:
                lines.append(line)
                line = ""
            line = f"{line} {word}".strip()
        bar = "(" + "*" * 76 + ")"
        return [bar, *(f"(* {each.ljust(72)} *)" for each in [*lines, line]), bar]

    def _initial(self) -> list[str]:
        lines = []
        for relation in self._proof.variables:
            holds = self._proof.initially.get(relation.name)
            value = "{}" if holds is None else self._set(relation.sorts, holds, {})
            lines.append(f"    /\\ {relation.name} = {value}")
        return lines

    def _action(self, action: Action) -> list[str]:
        """Returns an action, with parameters bound as late, and guards and changes as early, as possible.

        TLC knows both states when it checks a step, so it then tries only few values of the parameters.
        """
        step = action.step(self._state, *action.arguments().values())
        kept = [name for name in self._variables if name not in {c.relation for c in step.changes}]
        lines = [f"(* {action.sentence} *)", f"{action.operator} ==", f"    /\\ UNCHANGED <<{', '.join(kept)}>>"]
        domains = {name: _domain(sort) for name, sort in action.parameters.items()}
        parameters = {name: name for name in (*domains, *(each.name for each in step.definitions))}
        for each in step.definitions:
            domains[each.name] = f"{{{self._set(each.sorts, each.holds, parameters)}}}"
        parts = [(symbols(guard), self._text(guard, parameters)) for guard in step.guards]
        parts += [(self._symbols_of(change), self._change(change, parameters)) for change in step.changes]
        unbound, indent = set(domains), 4
        for name, domain in domains.items():
            lines.append(f"{' ' * indent}/\\ \\E {name} \\in {domain} :")
            indent += 4
            unbound.remove(name)
            due = [text for words, text in parts if not words & unbound]
            parts = [(words, text) for words, text in parts if words & unbound]
            lines += [f"{' ' * indent}/\\ {text}" for text in due]
        return lines

    def _symbols_of(self, change: Change) -> frozenset[str]:
        relation = next(r for r in self._proof.relations if r.name == change.relation)
        return symbols(change.holds(*(sort.variable(f"{sort.letter}#") for sort in relation.sorts)))

    def _change(self, change: Change, bound: Mapping[str, str]) -> str:
        relation = next(r for r in self._proof.relations if r.name == change.relation)
        value = self._set(relation.sorts, change.holds, bound)
        return f"{change.relation}' = " + (f"{change.relation} \\cup {value}" if change.grows else value)

    def _set(self, sorts: Sequence[Sort], holds: Callable[..., Formula], bound: Mapping[str, str]) -> str:
        """Returns the set of elements for which a formula holds, without a search for those that an equation fixes."""
        elements = [sort.variable(f"{sort.letter}#{i}") for i, sort in enumerate(sorts)]
        each = _unused("e", {*bound.values(), *self._variables}, 1)
        names = {**bound, **{str(x): f"{each}[{i + 1}]" if len(sorts) > 1 else each for i, x in enumerate(elements)}}
        names[each] = each  # so that no quantifier takes this name
        fixed: dict[int, str] = {}
        rest = []
        for part in _conjuncts(holds(*elements)):
            place = _pinned(part, elements)
            if place is None or place[0] in fixed:
                rest.append(part)
            else:
                fixed[place[0]] = self._text(place[1], names)
        if len(fixed) == len(sorts) and not rest:
            return f"{{{_tuple([fixed[i] for i in range(len(sorts))])}}}"
        product = " \\X ".join(f"{{{fixed[i]}}}" if i in fixed else _sort(sort.name) for i, sort in enumerate(sorts))
        return f"{{{each} \\in {product} : {self._text(rest[0] if len(rest) == 1 else z3.And(*rest), names)}}}"

    # ---------------------------------------------------------------------------------------------- formulas

    def _text(self, f: Formula, names: Mapping[str, str]) -> str:
        """Returns a formula or a term as TLA+."""
        if z3.is_quantifier(f):
            return self._quantified(f, names)
        if z3.is_true(f) or z3.is_false(f):
            return "TRUE" if z3.is_true(f) else "FALSE"
        children = [self._text(child, names) for child in f.children()]
        if z3.is_and(f) or z3.is_or(f):
            word = " /\\ " if z3.is_and(f) else " \\/ "
            return f"({word.join(children)})" if children else ("TRUE" if z3.is_and(f) else "FALSE")
        if z3.is_not(f):
            return f"~ {children[0]}" if children[0].startswith("(") else f"~ ({children[0]})"
        if z3.is_implies(f):
            return f"({children[0]} => {children[1]})"
        if z3.is_eq(f):
            return f"({children[0]} <=> {children[1]})" if z3.is_bool(f.arg(0)) else f"{children[0]} = {children[1]}"
        if z3.is_distinct(f):
            return f"{children[0]} # {children[1]}"
        return self._applied(f, children, names)

    def _applied(self, f: Formula, children: list[str], names: Mapping[str, str]) -> str:
        name = f.decl().name()
        if not children:
            return names.get(name, name)
        return f"{name}({', '.join(children)})" if name in self._operators else f"{_tuple(children)} \\in {name}"

    def _quantified(self, f: Formula, names: Mapping[str, str]) -> str:
        """Returns a quantified formula. A condition on a sparse relation becomes a quantifier over its tuples."""
        fresh = [z3.Const(f"{f.var_name(i)}@{next(_places)}", f.var_sort(i)) for i in range(f.num_vars())]
        body = z3.substitute_vars(f.body(), *reversed(fresh))
        conditions, conclusion = _conditions(body, universal=f.is_forall())
        inner, unbound = dict(names), {str(variable): variable for variable in fresh}
        bindings, equations, others = [], [], []
        for condition in conditions:
            if not (self._is_sparse(condition) and any(str(each) in unbound for each in condition.children())):
                others.append(condition)
                continue
            row = _unused("row", {*inner.values(), *self._variables}, 1)
            inner[row] = row  # so that no other quantifier takes this name
            bindings.append(f"{row} \\in {condition.decl().name()}")
            for place, argument in enumerate(condition.children(), 1):
                if unbound.pop(str(argument), None) is None:
                    equations.append((f"{row}[{place}]", argument))
                else:
                    inner[str(argument)] = f"{row}[{place}]"
        for name, variable in unbound.items():
            inner[name] = _unused(re.split("[!@]", name)[0], {*inner.values(), *self._variables}, 1)
            bindings.append(f"{inner[name]} \\in {_sort(variable.sort().name())}")
        if len(others) == len(conditions):
            text = self._text(body, inner)
        else:
            parts = [f"{column} = {self._text(argument, inner)}" for column, argument in equations]
            parts += [self._text(each, inner) for each in others]
            text = "(" + (" /\\ ".join(parts) or "TRUE") + ")"
            if conclusion is not None:
                text = f"({text} => {self._text(conclusion, inner)})" if parts else self._text(conclusion, inner)
        return f"(\\{'A' if f.is_forall() else 'E'} {', '.join(bindings)} : {text})"

    def _is_sparse(self, f: Formula) -> bool:
        return bool(z3.is_app(f)) and any(r.sparse and r.name == f.decl().name() for r in self._proof.variables)


def _conditions(body: Formula, *, universal: bool) -> tuple[list[Formula], Formula | None]:
    """Returns the conditions to which the body restricts a quantifier, and what a universal one then concludes."""
    if not universal:
        return _conjuncts(body), None
    return (_conjuncts(body.arg(0)), body.arg(1)) if z3.is_implies(body) else ([], body)


_places = itertools.count()


def _listed(entries: Sequence[tuple[str, str]]) -> list[str]:
    width = max(len(name) for name, _ in entries) + 2
    lines = []
    for i, (name, meaning) in enumerate(entries):
        comma = "," if i < len(entries) - 1 else ""
        comment = f"\\* {meaning}" if meaning else ""
        lines.append(f"    {(name + comma).ljust(width)}{comment}".rstrip())
    return lines


def _sort(name: str) -> str:
    """Returns the name of the set of all elements of a sort, which no module of the specification uses."""
    return f"{name}Sort"


def _domain(sort: Sort | tuple[Sort, ...]) -> str:
    if isinstance(sort, Sort):
        return _sort(sort.name)
    product = " \\X ".join(_sort(part.name) for part in sort)
    return f"SUBSET {product}" if len(sort) == 1 else f"SUBSET ({product})"


def _tuple(parts: Sequence[str]) -> str:
    return parts[0] if len(parts) == 1 else f"<<{', '.join(parts)}>>"


def _unused(name: str, used: set[str], number: int) -> str:
    """Returns an unused name."""
    candidates = itertools.chain([name], (f"{name}{i}" for i in itertools.count(number)))
    return next(candidate for candidate in candidates if candidate not in used)


def _conjuncts(formula: Formula) -> list[Formula]:
    if z3.is_and(formula):
        return [part for child in formula.children() for part in _conjuncts(child)]
    return [formula]


def _pinned(part: Formula, elements: Sequence[Term]) -> tuple[int, Any] | None:
    """Returns the index and the value of the element that this equation determines, if any."""
    if not z3.is_eq(part):
        return None
    left, right = part.children()
    for variable, value in ((left, right), (right, left)):
        for i, element in enumerate(elements):
            if variable.eq(element) and not symbols(value) & {each.sexpr() for each in elements}:
                return i, value
    return None
