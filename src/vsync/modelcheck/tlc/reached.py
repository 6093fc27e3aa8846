"""Watches whether a run of TLC reaches the cases that a model is meant to cover.

A model that holds proves little if nothing happens in it. So `models.toml` lists, for each model, formulas that say
"this never happens", and the run must reach a state or a step in which each is false. TLC would stop there if they were
invariants. Instead, it runs a module that extends the model, and prints the name of each formula when it is first
false.

A name that ends with `Inv` is a formula about a state, one that ends with `Step` about a step. They are defined in the
module of the model, in one that it extends, or in one that extends these and whose name ends with `_Reached`.

A case counts only within the model's constraints, since TLC explores nothing after a state or step that breaks one.
TLC does evaluate invariants there, so the watch of a state repeats the constraints. It evaluates the action constraints
in their order until one is false, and only if the constraints hold, so the watch of a step just has to come last.

The premises of the model's guarantees are watched in the same way. TLC orders strings by their first mention, and that
order decides each CHOOSE and each random run. So their formulas stand in a module that is parsed last, as an instance.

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
"""The name of the module that TLC runs."""

NO_STATE: Final = "VsyncNoState"
"""A constraint in that module which no state satisfies. With it, TLC ends when it has checked the initial states."""

NO_FAIR_RUN: Final = "VsyncNoFairRun"
"""A property in that module which no run satisfies. So it holds only of a model without any fair run."""

HISTORY_PREMISES: Final = "HistoryPremises"
"""A module that the formulas of premises can use under this name."""

_SECTIONS: Final = {"Inv": "INVARIANT", "Step": "ACTION_CONSTRAINT"}
_PREFIX: Final = "vsync: reached "
_AT_START: Final = " at the start"
FIRST_REGISTER: Final = 20_001
"""Each watch has a register of TLCSet. The low numbers are left to the model."""


@attrs.frozen(kw_only=True)
class Premise:
    """A situation without which some guarantees hold trivially. The formula is about a step if it has a prime."""

    name: str
    formula: str
    guarantees: tuple[str, ...]

    @property
    def label(self) -> str:
        """The name of the formula that says "this never happens"."""
        return f"VsyncNever{self.name}" + ("Step" if "'" in self.formula else "Inv")


def kind_of(name: str) -> str | None:
    """Returns the section of a configuration for this formula; None if its name has neither ending."""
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
    """Returns the text of a module that watches these formulas in `module`, and what its configuration needs for that.

    `library` names further directories of modules. Without `once`, a formula is reported again in each random run:
    the workers of TLC's simulation mode do not see what an ASSUME puts into the registers that remember a report, so
    these are cleared when a run starts. Then, or with `premises`, the module needs those of `premise_modules`.
    `configuration` has the constraints of the model.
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
    """Returns the section and the formula of a watch that ignores what the constraints exclude."""
    if section != "INVARIANT" or configuration is None:
        return section, formula
    if configuration.action_constraints:  # an invariant cannot tell by which step its state was reached
        return "ACTION_CONSTRAINT", f"({formula} /\\ ({formula})')"
    return section, " \\/ ".join([formula, *(f"(~ {name})" for name in configuration.constraints)])


def premise_modules(module: Path, premises: Sequence[Premise]) -> dict[str, str]:
    """Returns the texts of the modules with the formulas of some premises, by name."""
    needs_histories = any(f"{HISTORY_PREMISES}!" in each.formula for each in premises)
    units = [f"{HISTORY_PREMISES} == INSTANCE {HISTORY_PREMISES}"] * needs_histories
    # without a parameter, TLC would evaluate it only once; and the model need not have the operators of Naturals
    units += ["VsyncTLC == INSTANCE TLC", 'VsyncAtStart(vsyncAny) == VsyncTLC!TLCGet("level") \\in {0, 1, 2}']
    units += [f"{each.label} == ~ (\n{each.formula}\n)" for each in premises]
    bodies = {"VsyncPremises": "\n".join(units), "VsyncLast": "VsyncPremises == INSTANCE VsyncPremises"}
    return {name: f"---- MODULE {name} ----\nEXTENDS {module.stem}\n{body}\n====\n" for name, body in bodies.items()}


def watched_modules(module: Path, reaches: Sequence[str], library: Sequence[Path]) -> tuple[Path, ...]:
    """Returns the module of a model, and those that define the formulas which it has to reach."""
    return tuple(dict.fromkeys([module, *(_defining(name, module, (module.parent, *library)) for name in reaches)]))


def reached_in(printed: Sequence[str]) -> Iterator[str]:
    """Yields the formulas that a run has reported as false somewhere."""
    for value in printed:
        if value.strip('"').startswith(_PREFIX):
            yield value.strip('"').removeprefix(_PREFIX).removesuffix(_AT_START)


def without_reports(printed: Sequence[str]) -> list[str]:
    """Returns the values that the model itself has printed."""
    return [value for value in printed if not value.strip('"').startswith(_PREFIX)]


def runs_reaching(name: str, printed: Sequence[str]) -> int:
    """Returns in how many random runs a formula was false, at least.

    Reports from the start of a run do not count. The registers are cleared there, so one run may report many times.
    """
    return sum(value.strip('"') == f"{_PREFIX}{name}" for value in printed)


def _defining(name: str, module: Path, folders: Sequence[Path]) -> Path:
    """Returns the module to extend for a formula: that of the model, unless only one that is about it has the name.

    Protocols use the same names, so a `_Reached` module counts only if the model extends all that it extends.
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
