"""Generates the configuration of a model from that of its `base`, and the differences that its table lists.

The keys in capitals are the sections of a `.cfg` file. Each value is a string, or a list of strings:

    [MCFlush_ForwardsNothing]
    base = "MCFlush"                     # another model of the directory, or else a bundled one
    CONSTANTS = ["MaxViews = 3", "FlushPacket <- ForwardsNothing"]   # sets these, and keeps the other constants
    SPECIFICATION = "LiveSpec"           # any other section replaces that of the base; [] leaves it out
    add.INVARIANTS = ["GenuineInv"]      # appends to a section of the base
    remove.PROPERTIES = ["Refinement"]   # removes names from one
    remove.CONSTANTS = ["Blocked"]       # removes a value or a replacement; "Lease!Voters" for `Voters <- [Lease] ...`

Only the configuration comes from the base. All other keys, such as `module` and `kind`, are the model's own.

Spec: each `models.toml` below `spec/`.
"""

import atexit
import difflib
import shutil
import tempfile
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.errors import InputError
from vsync.modelcheck.tla.configurations import (
    CONSTANTS,
    SECTIONS,
    Configuration,
    assignments_in,
    refuse_ignored_in,
)
from vsync.modelcheck.tla.tla_source import without_comments
from vsync.modelcheck.tlc.engine_process import disk_needed

KEYS: Final = (*SECTIONS, "add", "remove")
"""The keys with which a model's table states how its configuration differs from that of its base."""

_WRITING: Final = threading.Lock()


@attrs.frozen(kw_only=True)
class GeneratedConfig:
    """A TLC configuration that exists as text in memory, and not as a `.cfg` file of the specification."""

    name: str
    text: str

    def path(self) -> Path:
        """Returns a temporary file with this text, which exists until the process ends."""
        with _WRITING, disk_needed():
            return _written(self)


class Configurations:
    """Finds or generates the TLC configuration of each model in a directory.

    `tables` maps each model's name to its folder and its table in `models.toml`. A table may name a base that is not in
    `tables`. Such a base is looked up in the configurations that `bundled` returns.
    """

    def __init__(
        self,
        tables: Mapping[str, tuple[Path, Mapping[str, Any]]],
        bundled: Callable[[], "Configurations"] | None = None,
    ) -> None:
        self._tables = tables
        self._bundled = bundled
        self._known: dict[str, Configuration] = {}

    def source(self, name: str) -> Path | GeneratedConfig:
        """Returns the path of a model's `.cfg` file, or the configuration that is generated from the model's base.

        Raises InputError if the model has neither a file nor a base.
        """
        if path := self._file(name):
            return path
        origin = f"\\* Generated from the table [{name}] of models.toml, whose base is {self._tables[name][1]['base']}."
        return GeneratedConfig(name=name, text=f"{origin}\n{self.content(name).text()}")

    def content(self, name: str, derived: tuple[str, ...] = ()) -> Configuration:
        """Returns the parsed configuration of a model, and generates it from the model's base if necessary.

        `derived` names the models whose generation has led to this recursive call, so that a cycle of bases is
        detected.
        """
        if name in derived:
            cycle = " -> ".join((*derived[derived.index(name) :], name))
            raise InputError(f"{name}: the bases form a cycle, {cycle}: give one of these models a .cfg file instead")
        if name not in self._known:
            if path := self._file(name):
                self._known[name] = Configuration.read_whole(path)
            else:
                self._known[name] = _changed(self.of_base(name, derived), name, self._tables[name][1])
        return self._known[name]

    def of_base(self, name: str, derived: tuple[str, ...] = ()) -> Configuration:
        """Returns the parsed configuration of a model's base. `derived` is as for `content`."""
        owner, base = self._base(name)
        return owner.content(base, (*derived, name) if owner is self else ())

    def new_constants(self, name: str) -> tuple[str, ...]:
        """Returns the constants that a model's configuration sets, and that its TLA+ module therefore has to declare.

        A constant is left out if the model inherits it from a base that runs a different module. The base's module may
        declare constants that this model's module lacks, and that is no mistake.
        """
        valued, table = self.content(name).valued, self._tables[name][1]
        if "base" not in table:
            return valued
        owner, base = self._base(name)
        inherited = set(owner.content(base).constants)
        if owner._tables[base][1].get("module", base) == table.get("module", name):
            inherited -= set(owner.new_constants(base))
        return tuple(key for key in valued if key not in inherited)

    def _file(self, name: str) -> Path | None:
        """Returns the path of a model's `.cfg` file, or None if its configuration is generated from a base."""
        folder, table = self._tables[name]
        path = folder / f"{name}.cfg"
        if "base" in table:
            if path.is_file():
                raise InputError(f"{name} has both a `base` and the file {path}: remove one of them")
            return None
        if differences := [key for key in table if key in KEYS]:
            raise InputError(f"{name}: `{differences[0]}` states a difference from a base: add `base`, or remove it")
        if not path.is_file():
            raise InputError(f"{name}: there is no {path.name} beside models.toml: add it, or name a `base`")
        return path

    def _base(self, name: str) -> tuple["Configurations", str]:
        """Returns the `Configurations` object that contains a model's base, and the name of the base."""
        base: str = self._tables[name][1]["base"]
        if base in self._tables:
            return self, base
        others = self._bundled() if self._bundled else self
        if base in others._tables:
            return others, base
        near = difflib.get_close_matches(base, {*self._tables, *others._tables} - {name}, n=1)
        hint = f"did you mean {near[0]}?" if near else "name a table of a models.toml in the same directory"
        raise InputError(f"{name}: unknown base {base!r}: {hint}")


def constants_in(entries: Sequence[str], where: str) -> dict[str, str]:
    """Parses CONSTANTS entries such as `N = 3` or `Send <- BadSend`, and returns the assignments by name.

    Raises InputError for a malformed entry. `where` names the source of the entries in the error message.
    """
    constants = {key: given for entry in entries for key, given in _assignments(where, entry).items()}
    refuse_ignored_in("\n".join((CONSTANTS, *entries)), where)
    return constants


def _changed(base: Configuration, name: str, table: Mapping[str, Any]) -> Configuration:
    """Applies the differences in a model's table to the configuration of its base, and returns the result.

    Removals are applied first, then replacements of whole sections, and additions last.
    """
    constants, sections = dict(base.constants), dict(base.sections)
    for section, names in _entries(name, table.get("remove", {}), "remove."):
        present = tuple(constants) if section == CONSTANTS else sections.get(section, ())
        if missing := [each for each in names if each not in present]:
            raise InputError(
                f"{name}: cannot remove {missing[0]}, because the {section} of {table['base']} are "
                f"{', '.join(present) or 'empty'}: correct remove.{section}"
            )
        if section == CONSTANTS:
            constants = {each: given for each, given in constants.items() if each not in names}
        else:
            sections[section] = tuple(each for each in present if each not in names)
    own = {key: value for key, value in table.items() if key in SECTIONS}
    replacing = list(_entries(name, own, ""))
    stated = [*replacing, *_entries(name, table.get("add", {}), "add.")]
    refuse_ignored_in("\n".join(line for section, entries in stated if entries for line in (section, *entries)), name)
    sections |= {section: () for section, _ in replacing}
    for section, entries in stated:
        if section == CONSTANTS:
            constants |= constants_in(entries, name)
        else:
            words = without_comments("\n".join(entries)).split()
            sections[section] = tuple(dict.fromkeys((*sections.get(section, ()), *words)))
    return Configuration(constants=constants, sections={key: names for key, names in sections.items() if names})


def _entries(name: str, keys: object, prefix: str) -> Iterator[tuple[str, list[str]]]:
    """Yields each configuration section that the TOML table `keys` names, with the section's list of entries.

    Raises InputError for an unknown section or a value of the wrong type. The message names the model, `name`, and puts
    `prefix`, such as "add.", before the key.
    """
    if not isinstance(keys, dict):
        raise InputError(
            f'{name}: `{prefix[:-1]}` needs a section: write, for example, {prefix}INVARIANTS = ["TypeOK"]'
        )
    for key, value in keys.items():
        if key not in SECTIONS:
            near = difflib.get_close_matches(key.upper(), SECTIONS, n=1, cutoff=0)
            raise InputError(f"{name}: unknown section in {prefix}{key}: did you mean {prefix}{near[0]}?")
        entries = [value] if isinstance(value, str) else value
        if not isinstance(entries, list) or not all(isinstance(entry, str) for entry in entries):
            raise InputError(f"{name}: {prefix}{key} is {value!r}, but must be a string or a list of strings")
        yield SECTIONS[key], entries


def _assignments(name: str, entry: str) -> dict[str, str]:
    found = assignments_in(entry)
    if not found:
        raise InputError(f"{name}: cannot read {entry!r} in CONSTANTS: write `Name = value` or `Name <- Definition`")
    return found


@cache
def _scratch() -> str:
    """Returns the temporary directory for generated `.cfg` files, which is removed when the process exits."""
    directory = tempfile.mkdtemp(prefix="vsync-configurations-")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    return directory


@cache
def _written(config: GeneratedConfig) -> Path:
    path = Path(tempfile.mkdtemp(dir=_scratch()), f"{config.name}.cfg")
    path.write_text(config.text, encoding="utf-8")
    return path
