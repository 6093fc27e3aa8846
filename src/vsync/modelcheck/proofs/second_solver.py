"""Asks cvc5 again what z3 has answered, so that a proof does not rest on one solver.

cvc5 gets the same formulas as SMT-LIB text. Its work is bounded by its own count of steps, as that of z3 is. It is
optional: the extra `proofs` installs it.

Barbosa and others, *cvc5: A Versatile and Industrial-Strength SMT Solver*, 2022.
"""

import enum
from collections.abc import Mapping, Sequence
from importlib import import_module
from importlib.util import find_spec

import z3

from vsync.jobs.interrupts import deliver_deferred
from vsync.modelcheck.proofs.language import Formula

__all__ = ["Opinion", "is_installed", "second_opinion"]

ATTEMPTS: Sequence[tuple[Mapping[str, str], int]] = (
    ({"full-saturate-quant": "true"}, 100_000),
    ({"mbqi": "true"}, 300_000),
    ({"full-saturate-quant": "true", "multi-trigger-when-single": "true"}, 1_000_000),
)
"""The options and the step limit of each attempt of cvc5. The first attempt is enough for nearly all questions.

Unlike z3, cvc5 does not take the same steps each time, so it sometimes leaves a hard question undecided. If that
happens, list all invariants that the question needs in `Invariant.because` and `Invariant.also`. cvc5 then gets only
those invariants.
"""


class Opinion(enum.StrEnum):
    """What cvc5 says about z3's answer."""

    CONFIRMED = "confirmed"
    UNDECIDED = "undecided"
    CONTRADICTED = "contradicted"


def is_installed() -> bool:
    """Returns whether cvc5 can be imported."""
    return find_spec("cvc5") is not None


def second_opinion(
    formulas: Sequence[Formula], *, satisfiable: bool, has_integers: bool = False, effort: int = 1
) -> Opinion:
    """Ask cvc5 whether the formulas are satisfiable, and return whether it confirms z3's answer, `satisfiable`.

    Pass `has_integers` if the formulas are nonlinear arithmetic without quantifiers. Otherwise they must have no
    numbers. `effort` multiplies the limit on cvc5's steps.
    """
    cvc5 = import_module("cvc5")
    printer = z3.Solver()
    printer.add(*formulas)
    text = printer.sexpr()
    for options, limit in ATTEMPTS:
        deliver_deferred()
        solver = cvc5.Solver(cvc5.TermManager())
        for name, value in {**options, "rlimit-per": str(limit * effort)}.items():
            solver.setOption(name, value)
        solver.setLogic("QF_NIA" if has_integers else "UF")
        parser = cvc5.InputParser(solver)
        parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, text, "question")
        while not (command := parser.nextCommand()).isNull():
            command.invoke(solver, parser.getSymbolManager())
        result = solver.checkSat()
        if not result.isUnknown():
            return Opinion.CONFIRMED if result.isSat() == satisfiable else Opinion.CONTRADICTED
    return Opinion.UNDECIDED
