"""Finds the files of an author's directory that a check of the whole directory has not read.

Without this, an edit of a module that only slow models use would pass with the quick ones, and a configuration that
has no table would never be checked.
"""

import os
import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path

from vsync.errors import EngineError, InputError
from vsync.files.folders import environments_below, files_below
from vsync.files.locate import PACKAGE, module_folders, spec_directory
from vsync.files.text_files import read_text
from vsync.modelcheck.catalog.export import exported_config
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.running import modules_of
from vsync.modelcheck.tla.configurations import Configuration, text_of
from vsync.modelcheck.tla.older_copies import edited as edited
from vsync.modelcheck.tla.older_copies import is_released
from vsync.modelcheck.tla.sources import Sources, bundled_modules
from vsync.modelcheck.tla.tla_source import read_module, reading_once
from vsync.modelcheck.tlc.pluscal import stale_translations
from vsync.modelcheck.tlc.reached import watched_modules
from vsync.modelcheck.tlc.tlc import sany


def edited_checkout(start: Path) -> Path | None:
    """Returns the folder `spec` in or above `start`, if that folder is an edited copy of the specification.

    Returns None if there is no such folder, or if its files equal the bundled ones.
    """
    bundled = spec_directory()
    usual = [path.relative_to(bundled) for path in bundled.glob("*/*.tla")]
    for spec in (folder / "spec" for folder in (start, *start.parents)):
        if os.path.isdir(spec) and any(os.path.isfile(spec / path) for path in usual):
            with suppress(InputError):  # if a folder cannot be read, assume that it differs
                if spec.resolve() == bundled or _written_files(spec) == _written_files(bundled):
                    return None
            return spec
    return None


def _written_files(spec: Path) -> dict[Path, list[bytes]]:
    paths = (path for pattern in ("*.tla", "*.cfg", "models.toml") for path in files_below(spec, pattern))
    return {path.relative_to(spec): path.read_bytes().splitlines() for path in paths if os.access(path, os.R_OK)}


def tables_in_environments(directory: Path) -> dict[Path, Path]:
    """Finds the user's lists of models that lie inside a virtual environment, where the search for models skips them.

    The result maps each such environment below `directory` to one `models.toml` or `apalache.toml` in the environment.
    """
    found = {}
    for environment in environments_below(directory):
        lists = (path for path in environment.rglob("*.toml") if path.name in ("models.toml", "apalache.toml"))
        # An installed vsync has such lists too, and may be of any release.
        own = sorted(path for path in lists if "site-packages" not in path.relative_to(environment).parts)
        if own:
            found[environment] = own[0]
    return found


def unlisted_configurations(models: Sequence[Model], directory: Path | None = None) -> list[Path]:
    """Returns the user's `.cfg` files that belong to none of the models, and so would never be checked.

    We look in the folders of the models, and also below `directory` if it is given.
    """
    listed = {path.resolve() for path in {model.configured_in for model in models}}
    beside = {path for folder in {model.folder for model in models} for path in folder.glob("*.cfg")}
    elsewhere = set(_files_below(directory, "*.cfg")) - beside if directory else set()
    for_tlc = {path for path in elsewhere if Configuration.read(path).text()}  # unlike a setup.cfg
    unlisted = (path for path in sorted(beside | for_tlc) if path.resolve() not in listed)
    return edited(path for path in unlisted if not _is_export(path, models) and not _is_for_traces(path))


def _is_for_traces(file: Path) -> bool:
    """Returns whether a file is a module for trace validation, or such a module's configuration.

    These files are for `vsync check`. They are not models, so it is no mistake that no model reads them.
    """
    module, config = file.with_suffix(".tla"), file.with_suffix(".cfg")
    if not (file.name.startswith("Trace") and module.is_file() and config.is_file()):
        return False
    is_model = Configuration.read(config).sections.keys() & {"SPECIFICATION", "INVARIANTS", "PROPERTIES"}
    return "Step" in read_module(module).definitions and not is_model


def _is_export(config: Path, models: Sequence[Model]) -> bool:
    """Returns whether a `.cfg` file is exactly what `--export` writes for one of the models.

    Such a file needs no table of its own, because that model already checks everything in the file.
    """
    with suppress(InputError):  # such a model cannot be exported
        return any(text_of(config) == exported_config(model) for model in models if model.name == config.stem)
    return False


def unused_modules(models: Sequence[Model], directory: Path) -> list[Path]:
    """Returns the author's new TLA+ modules in a directory that nothing uses.

    A module is in use if another module, one of `models`, or an `apalache.toml` refers to it.
    """
    modules = _files_below(directory, "*.tla")
    used = {name for path in modules for name in read_module(path).uses}
    used.update(model.module.stem for model in models)
    for path in _files_below(directory, "apalache.toml"):
        used.update(re.findall(r"\w+", read_text(path)))
    new = edited(path for path in modules if path.stem not in used and path.stem not in bundled_modules())
    with_cases = smallest_readers(new, models)  # a model finds the module of its `reaches` without naming it
    return [path for path in new if path not in with_cases and not _is_for_traces(path)]


def _files_below(directory: Path, pattern: str) -> list[Path]:
    """Returns the files below a directory that match a glob pattern, except those that the TLA+ Toolbox generates."""

    def is_written(path: Path) -> bool:
        return not any(name.endswith(".toolbox") for name in path.relative_to(directory).parts)

    return [path for path in files_below(directory, pattern) if is_written(path) and path.is_file()]


@reading_once()
def look_at_unchanged(models: Sequence[Model]) -> list[str]:
    """Checks the edited modules of models that are skipped because their digests have not changed. Returns warnings.

    A digest covers neither comments (which may contain PlusCal), nor the order of definitions, nor unused definitions.
    So an edit can break a module without changing a digest. We therefore parse these modules, and warn of outdated
    translations of PlusCal. Raises InputError if a module does not parse.
    """
    library = module_folders()
    files: dict[tuple[Path, Sources], set[Path]] = {}
    for model in {(model.module, model.reaches): model for model in models}.values():
        for root in watched_modules(model.module, model.reaches, model.sources.search_path(library)):
            files[root, model.sources] = {each.path for each in model.sources.modules(root, library).values()}
    new = [path for path in set().union(*files.values()) if not is_released(path)]
    # In a checkout, the bundled specification is the one that is edited.
    written = set(edited(new) if spec_directory().is_relative_to(PACKAGE) else new)
    by_folder: dict[tuple[Path, Sources], list[Path]] = defaultdict(list)
    for (root, sources), used in files.items():
        if used & written:
            by_folder[root.parent, sources].append(root)
    warnings = list(stale_translations(map(read_module, sorted(written))))
    for (folder, sources), roots in by_folder.items():
        try:
            parsed = sany(*roots, library=sources.search_path(library), timeout_seconds=None)
        except EngineError as error:  # the record can be read without Java
            return [*warnings, f"The edited modules were not parsed: {error}"]
        if not parsed.ok:
            raise InputError(f"a module in {folder}, or one that it uses, does not parse: {parsed.message}")
    return warnings


def unread_edits(directory: Path, read: Collection[Path]) -> list[Path]:
    """Returns the modules in a directory that the author has edited, but that the check has not read.

    Only copies of bundled modules are considered. `read` has the files that the check has read.
    """
    done = {path.resolve() for path in read}
    copies = (path for path in _files_below(directory, "*.tla") if path.stem in bundled_modules())
    return edited(path for path in copies if path.resolve() not in done)


@reading_once()
def smallest_readers(modules: Collection[Path], models: Sequence[Model]) -> dict[Path, Model]:
    """Returns, for each of the modules, the cheapest model that uses the module. Unused modules are left out.

    We prefer a model that is expected to hold, and among those the model with the fewest states.
    """
    library, resolved = module_folders(), cache(Path.resolve)
    wanted = {resolved(path): path for path in modules}
    readers: dict[Path, Model] = {}
    searched = set()
    for model in sorted(models, key=lambda each: (each.verdict != "holds", not each.states, each.states or 0)):
        if not wanted or (model.module, model.reaches) in searched:
            continue
        searched.add((model.module, model.reaches))
        with suppress(InputError):  # the error is reported when this model is checked
            for path in wanted.keys() & {resolved(each.path) for each in modules_of(model, library)}:
                readers[wanted.pop(path)] = model
    return readers
