"""Finds the trace module in a user's folder: `TraceX.tla`, with `TraceX.cfg` beside it."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.files.folders import files_below
from vsync.files.locate import module_folders
from vsync.modelcheck.evaluator.messages import ModelSource
from vsync.modelcheck.evaluator.packed_values import Packed
from vsync.modelcheck.tla.configurations import Configuration, constants_of
from vsync.modelcheck.tla.settable import refuse_unsettable
from vsync.modelcheck.tla.sources import Sources, bundled_modules
from vsync.modelcheck.tla.tla_source import (
    Definition,
    Module,
    files_named,
    modules_used,
    read_module,
    reading_once,
)

HOW_TO_ADD: Final = "put a trace module TraceX.tla and its TraceX.cfg into that folder"
_AS_CONJUNCT: Final = "make the formula a conjunct of Step, with a prime if it is about a state"
_REMEDIES: Final = {
    "SPECIFICATION": "name the initial predicate with INIT, and the next-state relation with NEXT",
    **dict.fromkeys(("INVARIANTS", "PROPERTIES", "CONSTRAINTS", "ACTION_CONSTRAINTS"), _AS_CONJUNCT),
}


@attrs.frozen(kw_only=True)
class TraceModule:
    """A user's trace module, which connects recorded steps to a specification, as it was read from its files.

    Attributes:
        name: The module's name, such as `TraceTwoPhase`.
        modules: The module itself, and all modules that it uses, except the standard ones.
        library: The folders in which those modules were looked for.
        init: The name of the initial predicate.
        constants: The text of the CONSTANTS sections of the module's configuration.
        relation: The next-state relation that the configuration names, or an empty string.
    """

    name: str
    modules: Mapping[str, Module]
    library: tuple[Path, ...]
    init: str
    constants: str
    relation: str

    @property
    def definitions(self) -> Mapping[str, Definition]:
        """The definitions in the trace module itself.

        Inherited definitions are left out, so that vsync does not mistake an unrelated `After` in the specification for
        the trace module's.
        """
        return self.modules[self.name].definitions

    @property
    def reads_constants(self) -> bool:
        """Whether the trace module uses the `constants` from the header of a trace."""
        return any("VsyncGiven" in module.uses for module in self.modules.values())

    def source(self, given: Packed) -> ModelSource:
        """Returns the modules and the configuration that the evaluator loads to check a trace.

        `given` has the constants from the trace's header.
        """
        configuration = f"{self.constants}\nINIT {self.init}\n"
        return ModelSource(
            name=self.name, modules=self.modules, folders=self.library, configuration=configuration, given=given
        )


def trace_module_in(place: Path) -> TraceModule | None:
    """Finds and reads the user's trace module, or returns None if there is none.

    `place` is a folder to search, or the module's own `.tla` or `.cfg` file. Raises InputError if there are several
    trace modules, or if the module or its configuration cannot work.
    """
    folder = place.parent if place.is_file() else place
    candidates = [place.with_suffix(".tla")] if place.is_file() else sorted(files_below(place, "Trace*.tla"))
    candidates = [path for path in candidates if re.fullmatch(r"Trace\w*", path.stem) and path.is_file()]
    # In a subfolder, a module that merely begins with "Trace" and defines no Step is not meant as a trace module.
    candidates = [path for path in candidates if path.parent == folder or _has_step(path)]
    found = [path for path in candidates if path.with_suffix(".cfg").is_file()]
    if len(found) > 1:
        names = ", ".join(str(path.relative_to(folder)) for path in found)
        raise InputError(f"{place} has several trace modules ({names}): name one, as in --spec-directory {found[0]}")
    if found:
        return _read(found[0], folder)
    for path in candidates:
        if path.stem not in bundled_modules() and _has_step(path):
            raise InputError(
                f"{path} has no configuration: write {path.stem}.cfg beside it, with INIT, NEXT and CONSTANTS"
            )
    return None


@reading_once()
def refuse_unread(place: Path, library: Sequence[Path]) -> None:
    """Raises InputError if the check would not read any module from the folder that the user has named.

    Call this if `place` has no trace module. It must then have a copy of some module that vsync's own trace modules
    use. Those modules are looked up in `library`.
    """
    folder = place.parent if place.is_file() else place
    names = (f"{name}.tla" for name in bundled_modules() if name.startswith("Trace"))
    roots = (path for name in names if (path := next(files_named(name, library), None)))
    read = (module.path for root in roots for module in modules_used(root, library).values())
    if not any(path.resolve().is_relative_to(folder.resolve()) for path in read):
        raise InputError(f"no module in {folder} would be read: {HOW_TO_ADD}, or name a copy of the specification")


def _has_step(path: Path) -> bool:
    return "Step" in read_module(path).definitions


def _read(path: Path, folder: Path) -> TraceModule:
    """Reads the trace module at `path` with its configuration, and raises InputError if either is unusable.

    The modules that it uses are looked up in `folder`, in the same way as `vsync models` does.
    """
    sources = Sources.below(folder)
    modules, library = sources.modules(path, module_folders()), sources.search_path(module_folders())
    definitions = modules[path.stem].definitions
    if "Step" not in definitions:
        raise InputError(f"{path} does not define Step(e), the action for the line e: add it")
    for name, counts in (("Step", (1,)), ("After", (1,)), ("Unrecorded", (0, 1))):
        if name in definitions and len(definitions[name].parameters) not in counts:
            raise InputError(f"{path}: {name} must have one parameter, the line: define it as {name}(e)")
    config = path.with_suffix(".cfg")
    configuration = Configuration.read_whole(config)
    refuse_unsettable(configuration, modules, path.stem)
    sections = configuration.sections
    for section in sections:
        if section not in ("INIT", "NEXT", "CHECK_DEADLOCK"):
            remedy = _REMEDIES.get(section, "remove it")
            raise InputError(f"{config} has a section {section}, which a trace module cannot have: {remedy}")
    if len(sections.get("INIT", ())) != 1:
        raise InputError(f"{config} must name one initial predicate: add a line such as INIT Init")
    if len(sections.get("NEXT", ())) > 1:
        raise InputError(f"{config} names several next-state relations: keep one line NEXT")
    return TraceModule(
        name=path.stem,
        modules=modules,
        library=library,
        init=sections["INIT"][0],
        constants=constants_of(config),
        relation="".join(sections.get("NEXT", ())),
    )
