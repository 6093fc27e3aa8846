"""Reads a module and its configuration, as far as a test uses them."""

from __future__ import annotations

import re
import warnings
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final

from vsync.errors import InputError
from vsync.files.locate import module_folders
from vsync.modelcheck.evaluator.messages import ModelSource
from vsync.modelcheck.evaluator.packed_values import NULL, Named
from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.settable import no_such_constant, refuse_unsettable, settable_names
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tla.tla_source import Module
from vsync.modelcheck.tla.values import STRING
from vsync.modelcheck.tlc.pluscal import stale_translations

_FIELD: Final = re.compile(r"[\[,]\s*(\w+)\s*(?:\|->|:(?![>:=]))|(?<!\.)\.(\w+)")
"""The name of a field, in a record, in a set of records, or after a dot."""


def read_source(module: Path, config: Path | None, given: Named) -> tuple[ModelSource, str]:
    """Read a TLA+ module and its configuration. Return the model and the name of its next-state relation.

    The name is empty if the configuration has a SPECIFICATION, which contains the relation. `given` has the constants
    that the test sets.
    """
    if not module.is_file():
        raise InputError(f"{module}: no such file: name a .tla file, as with Path(__file__).with_name(...)")
    sources, library = Sources.beside(module), module_folders()
    modules = sources.modules(module, library)
    configuration = _configuration(module, config)
    for warning in (*stale_translations(modules.values()), *_unchecked(configuration, module.stem)):
        warnings.warn(warning, stacklevel=1)

    constants = {name: value for name, value in configuration.constants.items() if name not in dict(given)}
    sections, relation = _used_sections(configuration)
    used = Configuration(constants=constants, sections=sections)
    refuse_unsettable(used, modules, module.stem)
    _refuse_unknown(dict(given), modules, module.stem)
    source = ModelSource(
        name=module.stem,
        modules=modules,
        folders=sources.search_path(library),
        configuration=used.text(),
        constants=given,
        model_values=_model_values(constants.values(), modules.values()),
        fields=frozenset("".join(found) for each in modules.values() for found in _FIELD.findall(each.plain)),
    )
    return source, relation


def _configuration(module: Path, config: Path | None) -> Configuration:
    if config is None and not module.with_suffix(".cfg").exists():
        return Configuration(constants={}, sections={})
    return Configuration.read_whole(config or module.with_suffix(".cfg"))


def _used_sections(configuration: Configuration) -> tuple[dict[str, tuple[str, ...]], str]:
    """Return the sections of the configuration that TLC gets, and the name of the next-state relation.

    The name is empty if the configuration has a SPECIFICATION. SYMMETRY and VIEW are left out, because they would give
    different states the same fingerprint. Constraints only limit where the invariants are checked.
    """
    given = configuration.sections
    checks = ("INVARIANTS", "CONSTRAINTS", "ACTION_CONSTRAINTS") if "INVARIANTS" in given else ()
    sections = {name: given[name] for name in ("SPECIFICATION", *checks) if name in given}
    if "SPECIFICATION" in sections:
        return sections, ""
    # TLC demands a NEXT. Given the real one, it would enumerate its constant sets at once, however large.
    init = given.get("INIT", ("Init",))
    return sections | {"INIT": init, "NEXT": init}, given.get("NEXT", ("Next",))[0]


def _unchecked(configuration: Configuration, module: str) -> list[str]:
    if properties := ", ".join(configuration.listed.properties):
        return [f"A test checks only the invariants of {module}. Check {properties} with `vsync models`."]
    return []


def _refuse_unknown(constants: Iterable[str], modules: Mapping[str, Module], root: str) -> None:
    """Raises InputError for a constant that TLC would ignore."""
    settable = settable_names(modules, root)
    for name in constants:
        if name not in settable:
            raise InputError(f"`constants` sets {name}, but {no_such_constant(name, modules, root)}")


def _model_values(assignments: Iterable[str], modules: Iterable[Module]) -> frozenset[str]:
    """Returns the model values in a configuration. Raises InputError if a Python string could mean one, or a string."""
    values = " ".join(re.sub(r"^= \[ ?\w+ ?\]", "", each) for each in assignments if each.startswith("="))
    names = frozenset(re.findall(r"\w*[^\W\d]\w*", re.sub(STRING, "", values))) - {"TRUE", "FALSE", NULL[1]}
    for text in (values, *(module.plain for module in modules)):
        for string in re.findall(STRING, text):
            if string[1:-1] in names:
                raise InputError(
                    f"the specification has both the model value {string[1:-1]} and the string {string}, which are "
                    "the same in Python: give the constant with that model value another value, through `constants`"
                )
    return names
