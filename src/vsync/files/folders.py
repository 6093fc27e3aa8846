"""Lists the files in and below a folder that a user names. Traces, models and modules are all found this way.

- A symbolic link to a folder is followed. The exception is a link to a folder above the named one, which would bring in
  all its other contents. Such a link is followed only if the caller asks for it.
- No folder is entered twice. A folder that can be reached both directly and through a link is listed under its own
  name.
- A folder that cannot be read is an error, since nobody can know what would go unchecked. This does not apply to the
  folders that belong to the file system, such as `lost+found`.
- Hidden folders and files, whose names begin with a dot, are left out unless the caller asks for them. So are Python's
  virtual environments, which contain the files of installed packages, such as vsync's own models.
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

    `hidden` includes hidden files and virtual environments. Without it, `on_skipped` is called with each folder that is
    left out. `upwards` follows links to folders above `folder`. If `folder` is not a folder, the result is empty.

    A broken link is returned like a file, so that the attempt to read it fails. A link upwards that is not followed is
    returned too, so that a report can name it.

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
