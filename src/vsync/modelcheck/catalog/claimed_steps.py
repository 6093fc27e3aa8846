r"""Reads `steps.toml`: the steps that models have to take.

A bug in an action goes unnoticed if a model never enables that action. So a model lists the steps that it claims to
take. TLC reports whether they occur, and the result is recorded, just as for the premises of guarantees.

    [[steps]]
    models = { MCFlushService = "Flush" }       # each model, with the module whose actions it takes
    ranges = { p = "Process", k = "DOMAIN views" }
    actions = ["Forward(p)", "Confirm(p, k)"]   # an argument without a range stands for itself
    cases = { LateForward = 'Forward(p) /\ known[p] > 1' }  # further formulas about a step, by name
    instance = "Casts!"                         # optional: what stands before each action
    when = "vars' # vars"                       # the default, so that a step counts only if it changes something

Spec: `spec/checks/premises/steps.toml`.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import msgspec

from vsync.errors import InputError
from vsync.files.text_files import read_text
from vsync.modelcheck.catalog.toml_files import parse_toml
from vsync.modelcheck.tlc.reached import Premise

FILE: Final = "steps.toml"


class _Claim(msgspec.Struct, forbid_unknown_fields=True):
    models: dict[str, str]
    ranges: dict[str, str] = {}
    actions: list[str] = []
    cases: dict[str, str] = {}
    instance: str = ""
    when: str = "vars' # vars"

    def formulas(self) -> Iterator[tuple[str, str]]:
        """Yields the name of each action and case, with a TLA+ formula that is true when a model takes such a step."""
        for call in self.actions:
            yield call.partition("(")[0], self._quantified(self.instance + call)
        for name, formula in self.cases.items():
            yield name, self._quantified(formula)

    def _quantified(self, formula: str) -> str:
        # The last variable comes innermost, because its range may depend on the earlier ones.
        for variable, values in reversed(self.ranges.items()):
            if re.search(rf"(?<![\w.]){re.escape(variable)}\b", formula):
                formula = rf"\E {variable} \in {values} : {formula}"
        return rf"{self.when} /\ {formula}"


class _File(msgspec.Struct, forbid_unknown_fields=True):
    steps: list[_Claim] = []


def claimed_steps(folders: Sequence[Path]) -> dict[str, list[Premise]]:
    """Reads the `steps.toml` files in some folders, and returns the steps that each model must take, by model name.

    Each step is a `Premise` with a name of the form `Module_Action`. Raises InputError for a malformed file.
    """
    claimed: dict[str, list[Premise]] = defaultdict(list)
    for path in [folder / FILE for folder in folders if (folder / FILE).is_file()]:
        try:
            claims = msgspec.convert(parse_toml(read_text(path, strict=True)), _File).steps
        except (OSError, ValueError, msgspec.ValidationError) as error:
            raise InputError(f"cannot read {path} ({error}): correct it") from error
        for claim in claims:
            for name, formula in claim.formulas():
                for model, module in claim.models.items():
                    claimed[model].append(Premise(name=f"{module}_{name}", formula=formula, guarantees=()))
    return {model: list(dict.fromkeys(steps)) for model, steps in claimed.items()}
