"""Ties a model with `theorem = N` to the Nth unnamed THEOREM of the module that it checks.

TLC ignores a THEOREM. Most models also replace the module's next-state relation by a bounded one of their own, so they
would not notice a wrong step in the original. The model of a theorem explores the specification that the theorem
names, and lists each conjunct of its conclusion. If the two no longer say the same, the model is not checked.

Spec: `spec/checks/theorems/`.
"""

import re
from collections.abc import Iterator, Mapping, Sequence

from vsync.errors import InputError
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.tla.tla_source import UNNAMED_THEOREM, Module, resolve


def theorems_in(module: Module) -> list[str]:
    """Returns the text of each unnamed theorem of a module, on one line."""
    return [" ".join(text.split()) for text in UNNAMED_THEOREM.findall(module.plain)]


def refuse_other_theorem(model: Model, modules: Mapping[str, Module]) -> None:
    """Raises InputError unless the model checks all that its theorem claims."""
    theorems = theorems_in(modules[model.checks]) if model.checks in modules else []
    if not model.theorem or len(theorems) < model.theorem:
        raise InputError(
            f"{model.checks} has no THEOREM number {model.theorem} without a name: correct `theorem` in [{model.name}]"
        )
    theorem = theorems[model.theorem - 1]
    configuration = model.configuration
    specification = "".join(configuration.sections.get("SPECIFICATION", ()))
    checked = {f"[]{name}" for name in configuration.listed.invariants}
    for name in configuration.listed.properties:
        definition = resolve(modules, model.module.stem, name)
        checked.update([name, *_conjuncts(definition.body if definition else name)])
    hypothesis, _, conclusion = theorem.removeprefix("THEOREM").rpartition("PROVE")[2].partition("=>")
    if specification not in _conjuncts(hypothesis):
        raise InputError(
            f"the THEOREM of {model.checks} is about {hypothesis.strip()}, which {model.name} does not explore: "
            f"correct its SPECIFICATION in {model.configured_in}"
        )
    for claim in _conjuncts(conclusion):
        if claim not in checked:
            raise InputError(
                f"the THEOREM of {model.checks} claims {claim}, which {model.name} does not check: "
                f"add it to its INVARIANTS or PROPERTIES in {model.configured_in}"
            )


def numbering_warnings(model: Model, modules: Sequence[Module]) -> Iterator[str]:
    """Yields a warning if an author who counts all theorems, also the named ones, would mean another one."""
    if not model.theorem:
        return
    module = next(each for each in modules if each.path.stem == model.checks)
    theorem = list(UNNAMED_THEOREM.finditer(module.plain))[model.theorem - 1]
    earlier = re.findall(r"\bTHEOREM\b", module.plain[: theorem.start()])
    if len(earlier) >= model.theorem:
        yield (
            f"`theorem = {model.theorem}` stands for `{' '.join(theorem[0].split())}`, "
            "because named or indented theorems are not counted."
        )


def _conjuncts(formula: str) -> list[str]:
    """Returns the conjuncts of a formula without spaces, and with `[]` distributed over a conjunction of names."""
    text = "".join(formula.split())
    # TLC does not accept an instance with a parameter in a property, so a model has the same instance without one.
    text = re.sub(r"\bAsService\((?:lists|\{\})\)!", "Service!", text)
    text = re.sub(r"\[\]\((\w+(?:/\\\w+)*)\)", lambda names: "[]" + names[1].replace("/\\", "/\\[]"), text)
    return text.removeprefix("/\\").split("/\\")
