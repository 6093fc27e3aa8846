"""Finds the cases in which TLC's verdict says less than the configuration suggests, and TLC does not warn."""

import re
from collections.abc import Mapping, Sequence
from functools import cache, lru_cache
from pathlib import Path
from typing import Final, NamedTuple

import attrs

from vsync.locate import module_folders, spec_directory
from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.older_copies import edited
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.tla.tla_source import (
    Module,
    definitions_behind,
    extended,
    modules_used,
    resolve,
    up_to_end,
    without_lets,
)
from vsync.modelcheck.tlc.reached import without_reports
from vsync.modelcheck.tlc.tlc_output import TlcResult, TlcVerdict, checks_temporal_properties

_TEMPORAL: Final = re.compile(r"\[\]|(?<!<)<>(?!>)|~>|-\+->|\b[WS]F_|[□◇↝⇝⇸]")
_ARM_OF_CASE: Final = re.compile(r"\[\](?=(?:(?!\[\]|\bCASE\b).)*?(?<![|+])->)", re.DOTALL)
"""The `[]` between two arms of a CASE, which does not mean "always"."""
_STRING: Final = re.compile(r'"(?:[^"\\]|\\.)*"')
_NOT_REPEATABLE: Final = re.compile(r"\b(?:TLCGet|JavaTime|Random(?:Element|Subset|SubsetSet|SetOfSubsets))\b")
"""The standard operators that may have another value when they are evaluated again."""
_DEFINED: Final = re.compile(r"(?m)^[ \t]*(?:LOCAL\s+)?(\w+)\s*(?:\[(?:[^\[\]]|\[[^\[\]]*\])*\]\s*)?==(?!=)")
"""The head of a definition that has no parameters, or that defines a function."""
_DEFINED_WITHIN: Final = re.compile(r"\b(\w+)\s*(?:\[(?:[^\[\]]|\[[^\[\]]*\])*\]\s*)?==(?!=)")
"""The same head in the body of another definition, and so in a LET."""
_WITH_PARENTHESES: Final = re.compile(r"(?<![\w!])(\w+)\s*\((?=((?:[^()]|\([^()]*\))*\)\s*==)?)")
"""An operator with its parameters, if the second group matches, or else with its arguments."""


def with_caveats(
    result: TlcResult, module: Path, configuration: Configuration, library: Sequence[Path], *, is_random: bool
) -> TlcResult:
    """Returns the result of a model, with a warning for each way in which its properties were only partly checked."""
    properties = configuration.listed.properties
    if result.verdict is TlcVerdict.TEMPORAL and "VIEW" in configuration.sections and not is_random:
        doubt = "Liveness may seem violated only because the VIEW merges different states. Check it without the VIEW."
        return attrs.evolve(result, warnings=(*result.warnings, doubt))
    if result.verdict is not TlcVerdict.HOLDS or not properties:
        return result
    modules = modules_used(module, library)
    defined = [name for name in properties if resolve(modules, module.stem, name)]
    initial_only = tuple(name for name in defined if not is_temporal(name, modules, configuration.replacements))
    warnings = [
        f"The property {name} has no temporal operator, so it is only about the initial states. "
        "To check it in all states, list it under INVARIANT."
        for name in initial_only
    ]
    if checks_temporal_properties(result.output):
        if is_random:
            warnings.append("Random runs are finite, so they do not show liveness. Check that in a full search.")
        elif configuration.constraints or configuration.action_constraints:
            warnings.append(
                "Liveness may hold only because a constraint cuts off the runs that violate it. "
                "Bound the model by conditions in its actions instead."
            )
        if "VIEW" in configuration.sections and not is_random:
            warnings.append(
                "Liveness may hold only because the VIEW merges different states. Check it without the VIEW."
            )
    return attrs.evolve(result, initial_only=initial_only, warnings=(*result.warnings, *warnings))


def with_start(runs: TlcResult, start: TlcResult, *, is_random: bool) -> TlcResult:
    """Returns the result of random runs or a distributed search, with what the check of their start has said."""
    warnings = [*start.warnings, *runs.warnings]
    printed_again = set(runs.printed)  # both have computed the initial states
    printed = [value for value in without_reports(start.printed) if value not in printed_again]
    if is_random and runs.verdict is TlcVerdict.HOLDS and runs.generated == start.generated:
        warnings.append(
            "No random run has taken a step. Look at the constraints, and at the conditions of the actions."
        )
    return attrs.evolve(runs, printed=(*printed, *runs.printed), warnings=tuple(dict.fromkeys(warnings)))


def without_constraint_warning(result: TlcResult, configuration: Configuration) -> TlcResult:
    """Returns a result without TLC's warning about constraints, if the only ones are those that vsync has added."""
    if configuration.constraints or configuration.action_constraints:
        return result
    warnings = (each for each in result.warnings if not each.startswith("Declaring state or action constraints"))
    return attrs.evolve(result, warnings=tuple(warnings))


def is_repeatable(configuration: Configuration, definitions: str) -> bool:
    """Whether a run of a model with these definitions must look the same when it is evaluated again.

    Under a VIEW, TLC may join the pieces of several runs. TLCGet or a random choice may give another value.
    """
    formulas = _STRING.sub('""', " ".join([definitions, *configuration.constants.values()]))
    return "VIEW" not in configuration.sections and not _NOT_REPEATABLE.search(formulas)


def shadowed_definitions(root: str, modules: Mapping[str, Module]) -> list[tuple[str, str]]:
    """Returns the module and the name of each definition in whose place TLC may read a variable of the model.

    TLA+ allows the same name for both if the definition is LOCAL, in a LET, or in an instantiated module. Before
    version 1.8.0, TLC looks for such a name in the state first (tlaplus issue 362). It does not for an operator that is
    only passed to another one. For a LET without parameters, see `shadowed_lets`.
    """
    variables = _variables_of(root, modules)
    names = {name: _names_in(module) for name, module in modules.items()}
    applied = {name for each in names.values() for name in each.applied}
    return [
        (module, name)
        for module, each in names.items()
        for name in sorted(variables & (each.values | (each.operators & applied)))
    ]


def shadowed_lets(root: str, modules: Mapping[str, Module], configuration: Configuration) -> list[tuple[str, str]]:
    """Returns the same for the LETs without parameters.

    TLC binds these rightly where it computes a value, as in an invariant. It does not where it takes a formula apart:
    in the initial predicate, in an action, and in a temporal formula. So a LET counts if the specification may use it,
    or if its definition is temporal. Those that the bundled modules have among themselves all stand around values.
    """
    lets = _lets_named_like_variables(root, modules)
    if not lets:
        return []
    for name in modules.keys() & bundled_modules().keys():
        lets -= _bundled_lets(name)
    sections, replacements = configuration.sections, configuration.replacements
    names = (name for section in ("SPECIFICATION", "INIT", "NEXT") for name in sections.get(section, ()))
    specifying = {body for name in names for body in definitions_behind(name, modules, replacements)}
    return [
        (let.module, let.name)
        for let in sorted(lets)
        if modules[let.module].bodies[let.within] in specifying or is_temporal(let.within, modules, replacements)
    ]


class _Let(NamedTuple):
    """A name that a LET defines without parameters, `within` a definition of a module."""

    module: str
    within: str
    name: str


def _lets_named_like_variables(root: str, modules: Mapping[str, Module]) -> set[_Let]:
    variables = _variables_of(root, modules)
    return {let for module in modules.values() for let in _lets_in(module) if let.name in variables}


@cache
def _bundled_lets(root: str) -> frozenset[_Let]:
    modules = modules_used(bundled_modules()[root], module_folders(spec_directory()))
    return frozenset(_lets_named_like_variables(root, modules))


@lru_cache(maxsize=512)
def _lets_in(module: Module) -> tuple[_Let, ...]:
    return tuple(
        _Let(module.path.stem, within, name)
        for within, body in module.bodies.items()
        for name in _DEFINED_WITHIN.findall(body)
    )


def _variables_of(root: str, modules: Mapping[str, Module]) -> set[str]:
    return {name for module in extended(root, modules).values() for name in module.variables}


class _Names(NamedTuple):
    """What a module defines without parameters outside any LET, what it defines with some, and what it applies."""

    values: frozenset[str]
    operators: frozenset[str]
    applied: frozenset[str]


@lru_cache(maxsize=512)
def _names_in(module: Module) -> _Names:
    text = up_to_end(module.plain)
    found = _WITH_PARENTHESES.findall(text)
    return _Names(
        values=frozenset(_DEFINED.findall(without_lets(text))),
        operators=frozenset(name for name, is_defined in found if is_defined),
        applied=frozenset(name for name, is_defined in found if not is_defined),
    )


def shadowing_warnings(root: str, modules: Sequence[Module], configuration: Configuration) -> list[str]:
    """Returns a warning for each shadowed definition or LET. Those among the bundled modules alone are harmless."""
    by_name = {module.path.stem: module for module in modules}
    shadowed = dict.fromkeys([*shadowed_definitions(root, by_name), *shadowed_lets(root, by_name, configuration)])
    if not shadowed or not edited(module.path for module in modules):
        return []
    return [
        f"The variable {name} has the name of a definition in the module {module}. A TLC before 1.8.0 can read the "
        "variable in place of the definition, and then gives a wrong verdict. Rename one of them."
        for module, name in shadowed
    ]


def is_temporal(name: str, modules: Mapping[str, Module], replacements: Mapping[str, str]) -> bool:
    """Whether a definition may use a temporal operator, directly or not."""
    for body in definitions_behind(name, modules, replacements):
        before_case, _, after_case = body.partition("CASE")
        if _TEMPORAL.search(before_case + _ARM_OF_CASE.sub("", after_case)):
            return True
    return False
