r"""Reads `premises.toml`: the situations that a model must reach so that a guarantee does not hold vacuously.

Total order holds in any model with one message. So a model counts for a guarantee only if it reaches its premises.

    [Lease]                                     # for the models that check this module
    guarantees.ExclusionInv = ["Lease"]         # the names of its premises
    premises.Lease = '\E x \in Asker : Holds(x)'  # about a state of the model; with a prime, about a step

The table `default` fills gaps in a module's table. The key `"M!Name"` applies only if TLC runs the module `M`.
A premise without a formula is an operator of `HistoryPremises`, and must be true of an element of the set `histories`.

Spec: `spec/checks/premises/`.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Final

import msgspec

from vsync.errors import InputError
from vsync.files.text_files import read_text
from vsync.modelcheck.catalog.claimed_steps import claimed_steps
from vsync.modelcheck.catalog.toml_files import parse_toml
from vsync.modelcheck.tla.configurations import Listed
from vsync.modelcheck.tlc.reached import HISTORY_PREMISES, Premise

FILE: Final = "premises.toml"
_DEFAULT: Final = "default"


class _Table(msgspec.Struct, forbid_unknown_fields=True):
    guarantees: dict[str, list[str]] = {}
    premises: dict[str, str] = {}
    histories: str = ""


class Premises:
    """The contents of the `premises.toml` and `steps.toml` files in some folders.

    Raises InputError if a file is malformed.
    """

    def __init__(self, folders: Sequence[Path]) -> None:
        self._tables: dict[str, _Table] = defaultdict(_Table)
        self._steps = claimed_steps(folders)
        for path in (folder / FILE for folder in reversed(folders) if (folder / FILE).is_file()):
            try:
                tables = msgspec.convert(parse_toml(read_text(path, strict=True)), dict[str, _Table])
            except (OSError, ValueError, msgspec.ValidationError) as error:
                raise InputError(f"cannot read {path} ({error}): correct it") from error
            for module, table in tables.items():  # several folders may have models of one module
                merged = self._tables[module]
                merged.guarantees |= table.guarantees
                merged.premises |= table.premises
                merged.histories = table.histories or merged.histories

    def of(self, checks: str, module: str, listed: Listed, model: str = "") -> tuple[Premise, ...]:
        """Returns the premises of the guarantees that a model checks, followed by the steps that the model must take.

        `checks` names the module under test, and `module` the module that TLC runs. `listed` has the invariants and
        properties of the model's configuration. `model` is the model's name, under which `steps.toml` lists its steps.
        """
        stated = self._tables[_DEFAULT].guarantees | self._tables[checks].guarantees
        needed_by: dict[str, list[str]] = defaultdict(list)
        for guarantee in (*listed.invariants, *listed.properties):
            for name in stated.get(f"{module}!{guarantee}", stated.get(guarantee, ())):
                needed_by[name].append(guarantee)
        premises = [
            Premise(name=name, formula=self._formula(checks, name), guarantees=tuple(guarantees))
            for name, guarantees in sorted(needed_by.items())
        ]
        return (*premises, *self._steps.get(model, ()))

    def refuse_unused(self, models: Sequence[tuple[str, Listed]]) -> None:
        """Raises InputError if `premises.toml` has premises for a guarantee that none of the models checks.

        Each element of `models` has the name of a model's module under test, and the model's invariants and properties.
        """
        for module, table in self._tables.items():
            own = [each for checks, each in models if module in (checks, _DEFAULT)]
            listed = {name for each in own for name in (*each.invariants, *each.properties)}
            if unused := [name for name in table.guarantees if name.rpartition("!")[2] not in listed]:
                raise InputError(
                    f"[{module}] in {FILE} has premises for {unused[0]}, which none of its models lists: "
                    "correct the names, or remove the entry"
                )

    def refuse_unknown_models(self, models: Collection[str]) -> None:
        """Raises InputError if `steps.toml` names a model that is not in `models`.

        Nothing would check the steps of such a model.
        """
        for name in self._steps:
            if name not in models:
                raise InputError(f"steps.toml has steps for {name}, but there is no such model: correct the name")

    def _formula(self, checks: str, name: str) -> str:
        own, default = self._tables[checks], self._tables[_DEFAULT]
        if formula := own.premises.get(name) or default.premises.get(name):
            return formula
        if histories := own.histories or default.histories:
            return f"\\E vsyncHistory \\in {histories} : {HISTORY_PREMISES}!{name}(vsyncHistory)"
        raise InputError(f"the premise {name} has no formula: add premises.{name} to [{checks}] in {FILE}")
