"""Expands the quantifiers of formulas, for states in which each sort has only a few elements.

With finitely many elements, "for all" is a conjunction and "there is" a disjunction. The formulas are then
propositional, so z3 can always decide them.
"""

import functools
import itertools
from collections.abc import Mapping, Sequence

import z3

from vsync.jobs.interrupts import deliver_deferred
from vsync.modelcheck.proofs.language import Formula, Function, Proof, Sort, Term

__all__ = ["Small", "constants_of", "small_sorts"]


class Small:
    """A fixed number of elements for each sort, over which quantifiers can be expanded."""

    def __init__(self, sorts: Sequence[Sort], sizes: Sequence[int]) -> None:
        self.elements: Mapping[str, list[Term]] = {
            sort.name: [sort.variable(f"{sort.letter}!{i}") for i in range(size)]
            for sort, size in zip(sorts, sizes, strict=True)
        }
        self._spelled_out: dict[int, tuple[Formula, Formula]] = {}

    def spelled_out(self, formula: Formula) -> Formula:
        """Return the formula with each quantifier expanded into a conjunction or disjunction over the elements."""
        if formula.get_id() not in self._spelled_out:
            self._spelled_out[formula.get_id()] = (formula, self._spelled(formula))
        return self._spelled_out[formula.get_id()][1]

    def _spelled(self, formula: Formula) -> Formula:
        if z3.is_quantifier(formula):
            return self._instances(formula)
        if _has_quantifier(formula):
            return formula.decl()(*(self._spelled(child) for child in formula.children()))
        return formula

    def _instances(self, formula: Formula) -> Formula:
        """Returns the conjunction or disjunction of all instances of a quantified formula.

        Inner quantifiers are expanded once, before the instances are made.
        """
        deliver_deferred()  # handle Ctrl-C here, since there may be many instances
        sorts = [formula.var_sort(i) for i in range(formula.num_vars())]
        holes = [z3.FreshConst(sort) for sort in sorts]
        body = self._spelled(z3.substitute_vars(formula.body(), *reversed(holes)))
        for hole in holes:
            instances = [z3.substitute(body, (hole, element)) for element in self.elements[hole.sort().name()]]
            body = z3.And(*instances) if formula.is_forall() else z3.Or(*instances)
        return body

    def values(self, function: Function) -> list[Term]:
        """Returns the function applied to each tuple of elements."""
        tuples = itertools.product(*(self.elements[sort.name] for sort in function.sorts))
        return [function.z3(*elements) for elements in tuples]

    def only_these(self, constants: Sequence[Term]) -> list[Formula]:
        """Return the formulas which restrict a state to the fixed elements.

        They say that the elements of each sort are distinct, and that each of `constants` equals one of the elements.
        """
        different = [z3.Distinct(*each) for each in self.elements.values() if len(each) > 1]
        return different + [z3.Or(*(c == e for e in self.elements[c.sort().name()])) for c in constants]


@functools.lru_cache(maxsize=16)
def small_sorts(sorts: tuple[Sort, ...], sizes: tuple[int, ...]) -> Small:
    """Return a `Small` for sorts of the given sizes. It is cached, so that its expanded formulas are reused."""
    return Small(sorts, sizes)


def constants_of(proof: Proof) -> list[Term]:
    """Returns the constants of a proof as terms of z3."""
    return [constant.z3 for constant in proof.constants]


def _has_quantifier(formula: Formula) -> bool:
    text = formula.sexpr()
    return "(forall" in text or "(exists" in text
