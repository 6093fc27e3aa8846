"""Lists the files in and below a folder that a user names. Traces, models and modules are all found this way.

- A link to a folder is followed, but one to a folder above the named one only if the caller asks for that, since it
  brings in everything beside it. No folder is entered twice, and one that a link also leads to keeps its own name.
- A folder that cannot be read is an error, since nobody can tell what would go unchecked. That does not apply to
  those that a file system keeps for itself, such as `lost+found`.
- Hidden folders and files, whose names begin with a dot, are left out unless the caller asks for them. So are virtual
  environments of Python, whose files are those of installed packages, such as vsync's own models.
"""

import fnmatch
import glob
import os
from collections.abc import Callable
from pathlib import Path
from typing import Final

from vsync.errors import InputError

OF_THE_VOLUME: Final = ("lost+found", "System Volume Information", "$RECYCLE.BIN")
"""The folders that a file system keeps at the top of a volume."""


def files_below(
    folder: Path,
    pattern: str = "*",
    *,
    hidden: bool = False,
    upwards: bool = False,
    on_skipped: Callable[[Path], None] = lambda _: None,
) -> list[Path]:
    """Returns the sorted files in and below a folder whose names match a pattern, such as `*.tla`.

    A broken link counts as a file, so that reading it fails, and so does a link upwards that is not followed, so that a
    report can name it. If `folder` is no folder, it has no files. `on_skipped` gets each folder that is left out.

    Raises:
        InputError: If a folder cannot be read.
    """
    files: list[Path] = []
    above = () if upwards else Path(os.path.realpath(folder)).parents
    seen = set[Path]()
    tops = [str(folder)]
    for top in tops:  # links come last, so that a folder keeps its own name
        for parent, folders, names in os.walk(top, onerror=_refuse):
            real = Path(os.path.realpath(parent))
            if real in above and fnmatch.fnmatch(Path(parent).name, pattern):
                files.append(Path(parent))
            if real in seen or real in above:
                folders.clear()
                continue
            seen.add(real)
            skipped = {
                name for name in folders if not hidden and (name[0] == "." or is_environment(Path(parent, name)))
            }
            for name in skipped:
                on_skipped(Path(parent, name))
            folders[:] = sorted(set(folders) - skipped)
            tops += filter(os.path.islink, (os.path.join(parent, name) for name in folders))
            files += (Path(parent, name) for name in fnmatch.filter(names, pattern) if hidden or name[0] != ".")
    return sorted(files)


def is_environment(folder: Path) -> bool:
    """Whether a folder is a virtual environment of Python."""
    return os.path.isfile(folder / "pyvenv.cfg")


def environments_below(folder: Path) -> list[Path]:
    """Returns the sorted virtual environments below a folder, also in hidden folders. Errors: as for `files_below`."""
    skipped: list[Path] = []
    files_below(folder, on_skipped=skipped.append)
    environments = [each for each in skipped if is_environment(each)]
    within_hidden = (file.parent for each in skipped if each not in environments for file in each.rglob("pyvenv.cfg"))
    return sorted([*environments, *within_hidden])


def matching(pattern: str) -> list[Path]:
    """Returns the sorted paths that match a pattern, such as `runs/**/*.jsonl`.

    Raises:
        InputError: If it leads through a folder that cannot be read.
    """
    for above in map(str, Path(pattern, "*" if pattern.endswith("**") else "").parents):
        for folder in glob.glob(above + os.sep, recursive=True) if glob.has_magic(above) else ():
            next(os.walk(Path(folder), onerror=_refuse), None)  # `glob` would skip it
    return sorted(map(Path, glob.glob(pattern, recursive=True)))


def _refuse(error: OSError) -> None:
    if not isinstance(error, FileNotFoundError | NotADirectoryError) and Path(error.filename).name not in OF_THE_VOLUME:
        raise InputError(
            f"{error.filename}: cannot read this folder: {error.strerror}. Make it readable, or name the other folders."
        ) from error
