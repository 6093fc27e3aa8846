"""Finds out whether TLC reaches the cases that a model is meant to cover.

A model that holds proves little if nothing happens in it. So `models.toml` lists, for each model, formulas that say
"this never happens", and TLC must reach a state or a step in which each is false. If the formulas were invariants, TLC
would stop there. Instead, TLC runs a generated module that extends the model, and that has a *watch* for each formula.
A watch is always true, but prints the formula's name when the formula is first false.

A name that ends with `Inv` is a formula about a state, and a name that ends with `Step` is about a step. The formula is
defined in the model's module, in a module that the model extends, or in a companion module whose name ends with
`_Reached`.

A case counts only within the model's constraints, since TLC explores nothing after a state or step that breaks a
constraint. TLC still evaluates invariants in such a state, so the watch of a state repeats the constraints. The watch
of a step just has to be the last action constraint. TLC evaluates action constraints only if the state constraints
hold, and stops at the first false one.

The premises of the model's guarantees are watched in the same way. Their formulas are in a module that is parsed last,
as an instance. The reason is that TLC orders strings by their first mention, and that order decides each CHOOSE and
each random run.

Spec: the modules `MC..._Reached`, and `spec/checks/premises/`.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.tla_source import modules_used, read_module, resolve
from vsync.modelcheck.tlc import assertions

WATCH: Final = "VsyncWatches"
"""The name of the generated module that extends the model with watches. TLC runs it instead of the model's module."""

NO_STATE: Final = "VsyncNoState"
"""The name of a constraint that no state satisfies. With this constraint, TLC checks only the initial states."""

NO_FAIR_RUN: Final = "VsyncNoFairRun"
"""The name of a property that no run satisfies. So the property holds only if the model has no fair run at all."""

HISTORY_PREMISES: Final = "HistoryPremises"
"""The name of a module of helpers, which the formulas of premises can use as an instance of the same name."""

_SECTIONS: Final = {"Inv": "INVARIANT", "Step": "ACTION_CONSTRAINT"}
_PREFIX: Final = "vsync: reached "
_AT_START: Final = " at the start"
FIRST_REGISTER: Final = 20_001
"""The first of the TLCSet registers in which the watches note that they have reported. Lower ones are the model's."""


@attrs.frozen(kw_only=True)
class Premise:
    """A situation that a model must reach, because some guarantees would hold trivially without it.

    `formula` describes the situation in TLA+. It is about a step if it has a prime, and otherwise about a state.
    """

    name: str
    formula: str
    guarantees: tuple[str, ...]

    @property
    def label(self) -> str:
        """The name of the generated TLA+ definition that negates the premise, and so says "this never happens"."""
        return f"VsyncNever{self.name}" + ("Step" if "'" in self.formula else "Inv")


def kind_of(name: str) -> str | None:
    """Returns the section of a configuration in which the formula `name` is watched.

    That is INVARIANT for a name that ends with `Inv`, ACTION_CONSTRAINT for `Step`, and None for any other name.
    """
    return next((section for ending, section in _SECTIONS.items() if name.endswith(ending)), None)


def watching(
    module: Path,
    reaches: Sequence[str],
    library: Sequence[Path] = (),
    *,
    once: bool = True,
    premises: Sequence[Premise] = (),
    configuration: Configuration | None = None,
) -> tuple[str, str]:
    """Generates a module that extends `module`, and prints a report when one of the given formulas becomes false.

    Returns the text of that module, and the lines to add to the model's configuration. `reaches` names the formulas,
    and each of the `premises` adds another. `library` has further directories of modules. `configuration` supplies the
    model's constraints, outside which no case counts.

    Normally each formula is reported once. For random runs, pass `once=False`, which reports a formula again in each
    run. The workers of the simulation mode do not see how an ASSUME initializes the registers that remember a report,
    so the registers are cleared at the start of each run.

    With `once=False` or with `premises`, the module also needs the modules from `premise_modules`.
    """
    extended = [path.stem for path in watched_modules(module, reaches, library)]
    if premises or not once:
        extended.append("VsyncLast")
    formulas = {name: name for name in reaches} | {each.label: f"VsyncPremises!{each.label}" for each in premises}
    lines = [f"---- MODULE {WATCH} ----", f"EXTENDS {', '.join(extended)}", "VsyncTLC == INSTANCE TLC"]
    lines.append(f"{NO_STATE} == ~ ENABLED TRUE")  # TLC refuses a constraint that is the constant FALSE
    lines.append(f"{NO_FAIR_RUN} == <>[]{NO_STATE}")
    lines.append(assertions.DEFINITION)
    config = []
    for number, (name, formula) in enumerate(formulas.items(), FIRST_REGISTER):
        text = f'"{_PREFIX}{name}"'
        reported = f"VsyncTLC!TLCGet({number})"
        if not once:
            cleared = f"~ VsyncTLC!TLCSet({number}, FALSE)"
            reported = f"(IF VsyncPremises!VsyncAtStart(0) THEN {cleared} ELSE {reported})"
            text = f'IF VsyncPremises!VsyncAtStart(0) THEN "{_PREFIX}{name}{_AT_START}" ELSE {text}'
        report = f"VsyncTLC!PrintT({text}) /\\ VsyncTLC!TLCSet({number}, TRUE)"
        section, not_reached = _within_constraints(kind_of(name), formula, configuration)
        lines.append(f"ASSUME VsyncTLC!TLCSet({number}, FALSE)")
        lines.append(f"VsyncWatch{number} == {reported} \\/ {not_reached} \\/ ({report})")
        config.append(f"{section} VsyncWatch{number}")
    return "\n".join([*lines, "====", ""]), "\n".join(["", *config, ""])


def _within_constraints(
    section: str | None, formula: str, configuration: Configuration | None
) -> tuple[str | None, str]:
    """Adapts a watched formula, so that a state outside the model's constraints does not count as reaching its case.

    Returns the section of the configuration in which to list the watch, and the adapted formula.
    """
    if section != "INVARIANT" or configuration is None:
        return section, formula
    if configuration.action_constraints:  # an invariant cannot tell by which step its state was reached
        return "ACTION_CONSTRAINT", f"({formula} /\\ ({formula})')"
    return section, " \\/ ".join([formula, *(f"(~ {name})" for name in configuration.constraints)])


def premise_modules(module: Path, premises: Sequence[Premise]) -> dict[str, str]:
    """Generates the TLA+ modules that define the formulas of `premises`, and returns their texts by module name."""
    needs_histories = any(f"{HISTORY_PREMISES}!" in each.formula for each in premises)
    units = [f"{HISTORY_PREMISES} == INSTANCE {HISTORY_PREMISES}"] * needs_histories
    # without a parameter, TLC would evaluate it only once; and the model need not have the operators of Naturals
    units += ["VsyncTLC == INSTANCE TLC", 'VsyncAtStart(vsyncAny) == VsyncTLC!TLCGet("level") \\in {0, 1, 2}']
    units += [f"{each.label} == ~ (\n{each.formula}\n)" for each in premises]
    bodies = {"VsyncPremises": "\n".join(units), "VsyncLast": "VsyncPremises == INSTANCE VsyncPremises"}
    return {name: f"---- MODULE {name} ----\nEXTENDS {module.stem}\n{body}\n====\n" for name, body in bodies.items()}


def watched_modules(module: Path, reaches: Sequence[str], library: Sequence[Path]) -> tuple[Path, ...]:
    """Returns the model's `module`, followed by any other modules that define the formulas named in `reaches`."""
    return tuple(dict.fromkeys([module, *(_defining(name, module, (module.parent, *library)) for name in reaches)]))


def reached_in(printed: Sequence[str]) -> Iterator[str]:
    """Yields the name of each watched formula that TLC has reported as false, which means that its case was reached.

    `printed` has the values that TLC printed during the check.
    """
    for value in printed:
        if value.strip('"').startswith(_PREFIX):
            yield value.strip('"').removeprefix(_PREFIX).removesuffix(_AT_START)


def without_reports(printed: Sequence[str]) -> list[str]:
    """Returns the values in `printed` that the model itself has printed, without vsync's reports of reached cases."""
    return [value for value in printed if not value.strip('"').startswith(_PREFIX)]


def runs_reaching(name: str, printed: Sequence[str]) -> int:
    """Returns a lower bound on the number of random runs in which the watched formula `name` was false.

    `printed` has the values that TLC printed. Reports from the first states of a run do not count, because duplicates
    are not suppressed there.
    """
    return sum(value.strip('"') == f"{_PREFIX}{name}" for value in printed)


def _defining(name: str, module: Path, folders: Sequence[Path]) -> Path:
    """Returns the module that defines the watched formula `name`.

    That is the model's `module`, unless only a companion module named `..._Reached` has the definition. Different
    protocols use the same names, so a companion counts only if the model extends every module that the companion
    extends.
    """
    modules = modules_used(module, folders)
    if resolve(modules, module.stem, name):
        return module
    for each in (extended := [module.stem]):
        if each in modules:
            extended += [other for other in modules[each].extends if other not in extended]
    for path in (path for folder in folders for path in sorted(folder.glob("*_Reached.tla"))):
        reached = read_module(path)
        if name in reached.definitions and set(reached.extends) <= set(extended):
            return path
    return module
