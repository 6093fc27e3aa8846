"""Reads a module and its configuration, as far as a test uses them."""

from __future__ import annotations

import difflib
import re
import warnings
from collections.abc import Iterable, Mapping
from pathlib import Path

from vsync.errors import InputError
from vsync.files.locate import module_folders
from vsync.modelcheck.evaluator.messages import ModelSource
from vsync.modelcheck.evaluator.values import NULL, Named
from vsync.modelcheck.tla.configurations import Configuration, refuse_ignored
from vsync.modelcheck.tla.settable import settable_names
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tla.tla_source import Module
from vsync.modelcheck.tla.values import STRING
from vsync.modelcheck.tlc.pluscal import stale_translations


def read_source(module: Path, config: Path | None, given: Named) -> tuple[ModelSource, str]:
    """Reads the files. Returns the model, and the name of its relation unless a SPECIFICATION has that."""
    if not module.is_file():
        raise InputError(f"{module}: no such file: name a .tla file, as with Path(__file__).with_name(...)")
    sources, library = Sources.beside(module), module_folders()
    modules = sources.modules(module, library)
    configuration = _configuration(module, config)
    for warning in (*stale_translations(modules.values()), *_unchecked(configuration, module.stem)):
        warnings.warn(warning, stacklevel=1)

    constants = {name: value for name, value in configuration.constants.items() if name not in dict(given)}
    sections, relation = _used_sections(configuration)
    _refuse_unknown(dict(given), modules, module.stem)
    source = ModelSource(
        name=module.stem,
        modules=modules,
        folders=sources.search_path(library),
        configuration=Configuration(constants=constants, sections=sections).text(),
        constants=given,
        model_values=_model_values(constants.values(), modules.values()),
    )
    return source, relation


def _configuration(module: Path, config: Path | None) -> Configuration:
    if config is None and not module.with_suffix(".cfg").exists():
        return Configuration(constants={}, sections={})
    config = config or module.with_suffix(".cfg")
    refuse_ignored(config)
    return Configuration.read(config)


def _used_sections(configuration: Configuration) -> tuple[dict[str, tuple[str, ...]], str]:
    """Returns the sections that TLC gets, and the name of the relation unless a SPECIFICATION has that.

    A SYMMETRY or a VIEW would give different states one fingerprint.
    """
    given = configuration.sections
    sections = {name: given[name] for name in ("SPECIFICATION", "INVARIANTS") if name in given}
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
            near = difflib.get_close_matches(name, settable, n=1)
            hint = f"did you mean {near[0]}?" if near else "correct or remove it"
            raise InputError(f"`constants` sets {name}, but {root} has no such constant: {hint}")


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
