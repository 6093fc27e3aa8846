"""Adds warnings for the cases in which TLC has checked less than the configuration suggests, and does not say so."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.tla_source import Module, definitions_behind, modules_used, names_in, resolve
from vsync.modelcheck.tlc.reached import without_reports
from vsync.modelcheck.tlc.tlc_output import TlcResult, TlcVerdict

_TEMPORAL: Final = re.compile(r"\[\]|(?<!<)<>(?!>)|~>|-\+->|\b[WS]F_|[□◇↝⇝⇸]")
_ARM_OF_CASE: Final = re.compile(r"\[\](?=(?:(?!\[\]|\bCASE\b).)*?(?<![|+])->)", re.DOTALL)
"""The `[]` between two arms of a CASE, which does not mean "always"."""
_ASSUMPTION: Final = re.compile(r"^[ \t]*ASSUM(?:E|PTION)\b.*(?:\n[ \t].*)*", re.MULTILINE)
_DRAWING: Final = frozenset({"RandomElement", "RandomSubset", "RandomSetOfSubsets", "RandomSubsetSet"})
"""The operators of the standard modules TLC and Randomization that draw a value."""


def with_caveats(result: TlcResult, module: Path, configuration: Configuration, library: Sequence[Path]) -> TlcResult:
    """Returns `result` with a warning for each PROPERTY that has no temporal operator.

    TLC checks such a property only in the initial states, so its author probably meant it to be an invariant. A
    violation or an error is returned unchanged.
    """
    properties = configuration.listed.properties
    if result.verdict not in (TlcVerdict.HOLDS, TlcVerdict.UNDECIDED) or not properties:
        return result
    modules = modules_used(module, library)
    defined = [name for name in properties if resolve(modules, module.stem, name)]
    initial_only = tuple(name for name in defined if not is_temporal(name, modules, configuration.replacements))
    warnings = [
        f"The property {name} has no temporal operator, so it is only about the initial states. "
        "To check it in all states, list it under INVARIANT."
        for name in initial_only
    ]
    return attrs.evolve(result, initial_only=initial_only, warnings=(*result.warnings, *warnings))


def with_draws(result: TlcResult, modules: Sequence[Module], configuration: Configuration) -> TlcResult:
    """Returns `result` with a warning if the model uses a random operator, such as RandomElement.

    TLC tries only the values that it happens to draw, so a success does not cover all values. The warning comes with
    `has_draws=True`. A violation or an error is returned unchanged.
    """
    drawing = {name for name in _DRAWING if any(name in module.plain for module in modules)}
    # A model's own definition of such a name is not random, unless it is in a copy of one of these standard modules.
    own = [module for module in modules if module.path.stem not in ("TLC", "Randomization")]
    drawing -= {*configuration.replacements, *(name for module in own for name in module.bodies)}
    if not drawing or result.verdict not in (TlcVerdict.HOLDS, TlcVerdict.UNDECIDED):
        return result
    by_name = {module.path.stem: module for module in modules}
    assumed = [each for module in modules for each in _ASSUMPTION.findall(module.plain)]
    roots = names_in(" ".join([configuration.text(), *assumed]))
    bodies = [body for root in roots for body in definitions_behind(root, by_name, configuration.replacements)]
    used = drawing & (roots | names_in(" ".join(bodies)))
    if not used:
        return result
    warning = f"TLC has tried only the values drawn by {' and '.join(sorted(used))}. To try all, choose with \\E."
    return attrs.evolve(result, has_draws=True, warnings=(*result.warnings, warning))


def with_start(runs: TlcResult, start: TlcResult, *, is_random: bool) -> TlcResult:
    """Adds the warnings and printed values of `check_start` to the result of the main check.

    Random runs and the distributed mode skip the assumptions, so a separate check of the assumptions and initial states
    precedes them. `start` is the result of that check, and `runs` is the result of the main check. Random runs also get
    a warning if none of them has taken a step.
    """
    warnings = [*start.warnings, *runs.warnings]
    printed_again = set(runs.printed)  # both have computed the initial states
    printed = [value for value in without_reports(start.printed) if value not in printed_again]
    if is_random and runs.verdict is TlcVerdict.HOLDS and runs.generated == start.generated:
        warnings.append(
            "No random run has taken a step. Look at the constraints, and at the conditions of the actions."
        )
    return attrs.evolve(runs, printed=(*printed, *runs.printed), warnings=tuple(dict.fromkeys(warnings)))


def without_constraint_warning(result: TlcResult, configuration: Configuration) -> TlcResult:
    """Removes TLC's warning about constraints from `result` if the model's own configuration has no constraint.

    In that case, the warning can only be about the constraints that vsync has added.
    """
    if configuration.constraints or configuration.action_constraints:
        return result
    warnings = (each for each in result.warnings if not each.startswith("Declaring state or action constraints"))
    return attrs.evolve(result, warnings=tuple(warnings))


def is_temporal(name: str, modules: Mapping[str, Module], replacements: Mapping[str, str]) -> bool:
    """Returns whether the definition `name` may use a temporal operator, directly or through other definitions."""
    for body in definitions_behind(name, modules, replacements):
        before_case, _, after_case = body.partition("CASE")
        if _TEMPORAL.search(before_case + _ARM_OF_CASE.sub("", after_case)):
            return True
    return False
