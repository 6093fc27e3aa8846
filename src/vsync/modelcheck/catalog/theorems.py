"""Makes sure that a model with `theorem = N` really checks the Nth unnamed THEOREM of its module under test.

TLC ignores a THEOREM. Most models also replace the module's next-state relation by a bounded one of their own, so they
would not notice a wrong step in the original. The model of a theorem explores the specification that the theorem names,
and lists each conjunct of the theorem's conclusion. If the model and the theorem no longer agree, we report an error
instead of checking the model.

Spec: `spec/checks/theorems/`.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from vsync.errors import InputError
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.tla.tla_source import UNNAMED_THEOREM, Module, resolve

_BRACKETED: Final = re.compile(r"[(\[{][^()\[\]{}]*[)\]}]|<<(?:(?!<<).)*?>>", re.DOTALL)
_OPEN_ENDED: Final = re.compile(r"\\(?:AA?|EE?|forall|exists)\b|\b(?:IF|CASE|LET|CHOOSE)\b")
"""Matches a keyword, such as a quantifier or IF, whose formula extends as far to the right as possible."""
_CONTINUED: Final = re.compile(r"\n\s*(?=/\\|\\/|\\l(?:and|or)\b|=>|~>)")
"""The line breaks before an infix operator. A theorem continues there, even after an empty line."""
_WEAKER_THAN_AND: Final = re.compile(r"=>|~>|-\+->|\\/|\\(?:lor|equiv)\b")


def theorems_in(module: Module) -> list[str]:
    """Returns the text of each unnamed theorem of a module, on one line."""
    return [" ".join(text.split()) for text in UNNAMED_THEOREM.findall(_CONTINUED.sub(" ", module.plain))]


def refuse_other_theorem(model: Model, modules: Mapping[str, Module]) -> None:
    """Raises InputError unless a model really checks the THEOREM that its key `theorem` refers to.

    The model must explore the specification in the theorem's hypothesis, and list each conjunct of the conclusion as an
    invariant or a property.
    """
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
        checked.add(name)
        if definition := resolve(modules, model.module.stem, name):
            column = len(modules[definition.module].plain[: definition.start].rpartition("\n")[2])
            checked.update(_conjuncts(" " * column + definition.body))
    hypothesis, _, conclusion = theorem.removeprefix("THEOREM").rpartition("PROVE")[2].partition("=>")
    if specification not in _conjuncts(hypothesis):
        raise InputError(
            f"the THEOREM of {model.checks} is about {hypothesis.strip()}, which {model.name} does not explore: "
            f"correct its SPECIFICATION in {model.configured_in}"
        )
    # The conclusion is on one line, so no column shows where a conjunct ends. It ends where a checked formula does.
    unchecked: list[str] = []
    for piece in _normalized(conclusion).removeprefix("/\\").split("/\\"):
        unchecked.append(piece)
        if "/\\".join(unchecked) in checked:
            unchecked.clear()
    if unchecked:
        raise InputError(
            f"the THEOREM of {model.checks} claims {unchecked[0]}, which {model.name} does not check: "
            f"add it to its INVARIANTS or PROPERTIES in {model.configured_in}"
        )


def numbering_warnings(model: Model, modules: Sequence[Module]) -> Iterator[str]:
    """Yields a warning if a model's key `theorem` may refer to a different theorem than its author intended.

    The key counts only unnamed theorems that are not indented. So we warn if any other theorem precedes the chosen one.
    """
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
    r"""Splits a formula into its top-level conjuncts, and returns each in the form of `_normalized`.

    An implication such as `A => B /\ C` is a single conjunct, because checking it does not show that C holds.
    """
    if items := _bulleted(formula):
        return [conjunct for item in items for conjunct in _conjuncts(item)]
    outer = _OPEN_ENDED.split(_without_brackets(formula))[0]
    if _WEAKER_THAN_AND.search(outer):
        return [_normalized(formula)]
    first = outer.find("/\\")
    if first >= 0:
        return [*_conjuncts(formula[:first]), *_conjuncts(formula[first + 2 :])]
    text = _normalized(formula)
    return text.split("/\\") if re.fullmatch(r"\[\]\w+(?:/\\\[\]\w+)*", text) else [text]


def _bulleted(formula: str) -> list[str]:
    """Splits a bulleted list of conjuncts into its items. Returns an empty list for any other formula.

    Each item retains its indentation, because columns have a meaning in TLA+.
    """
    lines = [line for line in formula.splitlines() if line.strip()]
    if not lines or not lines[0].lstrip().startswith("/\\"):
        return []
    column = lines[0].index("/\\")
    items: list[str] = []
    for line in lines:
        if line.startswith(" " * column + "/\\"):
            items.append(line.replace("/\\", "  ", 1))
        elif items and line[: column + 1].isspace():
            items[-1] += f"\n{line}"
        else:
            return []
    return items


def _without_brackets(formula: str) -> str:
    """Returns a formula with spaces in place of all that is in brackets."""
    while _BRACKETED.search(formula):
        formula = _BRACKETED.sub(lambda found: " " * len(found[0]), formula)
    return formula


def _normalized(formula: str) -> str:
    """Returns a formula without spaces, and with `[]` distributed over a conjunction of names."""
    text = "".join(formula.split())
    # TLC does not accept an instance with a parameter in a property, so a model has the same instance without one.
    text = re.sub(r"\bAsService\((?:lists|\{\})\)!", "Service!", text)
    return re.sub(r"\[\]\((\w+(?:/\\\w+)*)\)", lambda names: "[]" + names[1].replace("/\\", "/\\[]"), text)
