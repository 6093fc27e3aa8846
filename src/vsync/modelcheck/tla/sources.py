"""Decides from which files the modules of a model are read.

An author who has edited a module must never get a verdict on another file of the same name. So:

- The author's folders are searched before the bundled specification. Third-party libraries (see the module `library`)
  are searched last, even if they lie within the author's folder.
- A copy of the specification is used without the bundled one, and a module that the copy lacks is an error. A directory
  is a copy if it has one of the specification's modules in its usual folder, such as `node/Lease.tla`. If the author
  names a subfolder of a copy, the whole copy is used.
- If two files with different text could be meant, the model is not checked.

TLC, Apalache, the digests and the export all take their search path from here.
"""

import glob
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import filterfalse
from pathlib import Path
from typing import Final, Self

import attrs

from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.files.text_files import read_text
from vsync.modelcheck.tla.library import is_library, library_folders, original_of
from vsync.modelcheck.tla.tla_source import Module, files_named, modules_used, read_module

_DEPTH_MAX: Final = 3
"""The greatest depth of a folder below the top of the specification."""


@attrs.frozen(kw_only=True)
class Sources:
    """The folders in which to look for the TLA+ modules of an author's model.

    Attributes:
        folders: The author's folders, in the order in which they are searched.
        copy: The copy of the specification that the folders belong to, or None.
        nearby: Folders that are not searched, but in which the author might expect an edited module to be found. A
            different version of a module there is reported as an error.
        is_named: Whether the author has named the model's file. The model then cannot be confused with a model of the
            same name in another folder.
    """

    folders: tuple[Path, ...] = ()
    copy: Path | None = None
    nearby: tuple[Path, ...] = ()
    is_named: bool = False

    @classmethod
    def below(cls, directory: Path) -> Self:
        """Returns the `Sources` for the models in a directory and its subdirectories."""
        return cls._around(module_folders(directory.resolve()), ())

    @classmethod
    def beside(cls, file: Path) -> Self:
        """Returns the `Sources` for a model that the author has given as a file. Its folder is searched first."""
        folder = file.parent.resolve()
        patterns = ("[!.]*/" * depth + "*.tla" for depth in range(1, _DEPTH_MAX + 1))
        return cls._around((folder,), sorted({path.parent for each in patterns for path in folder.glob(each)}))

    @classmethod
    def _around(cls, folders: Sequence[Path], nearby: Sequence[Path]) -> Self:
        top, more = folders[0], []
        if copy := _copy_around(top):
            more = [copy, *(each for layer in _layers() for each in module_folders(copy / layer) if each.is_dir())]
        elif top.name in ("models", "bugs"):  # one folder of the specification, under any name
            more = [top.parent, top.with_name("models"), top.with_name("bugs")]
        own = dict.fromkeys((top, *filterfalse(is_library, folders), *more))
        return cls(folders=tuple(own), copy=copy, nearby=tuple(filterfalse(is_library, (top.parent, *nearby))))

    def search_path(self, library: Sequence[Path] = ()) -> tuple[Path, ...]:
        """Returns all folders to search for modules, in order.

        The author's folders come first, then the folders in `library`, and last the folder of the third-party
        libraries. If the author uses a copy of the specification, the bundled folders are left out. Raises InputError
        if a third-party library cannot be read.
        """
        given = set(library)
        own = [folder for folder in self.folders if folder not in given]
        last = [folder for folder in library_folders() if folder not in given]
        if self.copy not in (None, bundled := spec_directory()):
            library = [folder for folder in library if not _is_within(folder.absolute(), bundled)]
        return (*own, *library, *last)

    def modules(self, root: Path, library: Sequence[Path] = ()) -> dict[str, Module]:
        """Returns the module `root` and all that it uses. Raises InputError if one is missing, empty or ambiguous."""
        modules = modules_used(root, self.search_path(library))
        for name, module in modules.items():
            if not re.search(r"----\s*MODULE", module.text):  # TLC's parser would crash on an empty file
                file = original_of(module.path)
                raise InputError(f"{file} has no module: begin it with the line `---- MODULE {name} ----`")
            if other := next(self._other_versions(module, root), None):
                raise InputError(
                    f"there are two versions of the module {other.stem}, {module.path} and {other}, and only the first "
                    "would be checked: remove or rename one, or put the one that you mean in the place of the other"
                    if other.parent in self.folders
                    else f"{other} differs from {original_of(module.path)}, which would be checked instead: put it "
                    "beside the model, name its directory with --spec-directory, or move it away"
                )
        self._refuse_missing(modules)
        return modules

    def _other_versions(self, module: Module, root: Path) -> Iterator[Path]:
        """Yields the author's files that have the same name as `module`, but a different text.

        The author may expect such a file to be checked. Files that evidently belong to another model than `root` are
        left out.
        """
        for other in files_named(module.path.name, (*self.folders, *self.nearby)):
            if read_module(other).text == module.text:
                continue
            folder = module.path.parent.resolve()
            is_beside = folder == root.parent.resolve()
            if other.parent in self.folders or not (is_beside or folder in self.folders):
                is_of_namesake = self.is_named and other.with_name(root.name).is_file()
                is_independent = is_beside and not self.copy and (is_of_namesake or _is_checked_in_its_folder(other))
                yield from () if is_independent else (other,)

    def _refuse_missing(self, modules: Mapping[str, Module]) -> None:
        if self.copy in (None, spec_directory()):
            return
        bundled = bundled_modules()
        for user, module in modules.items():
            if name := next((name for name in module.uses if name in bundled and name not in modules), None):
                raise InputError(
                    f"the module {name}, which {user} uses, is missing from the copy of the specification in "
                    f"{self.copy}: restore it, for example from {bundled[name]}"
                )


@cache
def bundled_modules() -> Mapping[str, Path]:
    """Returns the file of each module of the bundled specification."""
    return {path.stem: path for path in spec_directory().rglob("*.tla")}


def _is_checked_in_its_folder(module: Path) -> bool:
    """Returns whether the `models.toml` in a module's folder mentions the module.

    Such a module has models of its own, and so is not a stray version of another module. For example, unrelated folders
    may each have a module `MC`.
    """
    listed = module.with_name("models.toml")
    return listed.is_file() and module.stem in re.findall(r"\w+", read_text(listed))


@cache
def _is_within(folder: Path, directory: Path) -> bool:
    return folder.resolve().is_relative_to(directory)


def _layers() -> list[str]:
    """Returns the names of the folders at the top of the specification."""
    return sorted(path.name for path in spec_directory().iterdir() if path.is_dir())


def _copy_around(folder: Path) -> Path | None:
    """Returns the top folder of the copy of the specification that contains `folder`.

    Returns None if `folder` is not part of such a copy.
    """
    usual = glob.glob("*/*.tla", root_dir=spec_directory())
    above = (folder, *folder.parents[:_DEPTH_MAX])
    return next((top for top in above if any(os.path.isfile(os.path.join(top, path)) for path in usual)), None)
