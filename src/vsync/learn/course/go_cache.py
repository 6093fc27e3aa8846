"""Gives a confined submission a build cache of its own, in which Go's standard library is compiled already.

A shared cache would let a submission read and change what its classmates have built. An empty one would spend the
time limit of each build on the standard library. So the packages of that library which a submission imports are
compiled first, into a cache that stays in `~/.cache/vsync`, and the submission gets a copy. No code of a submission is
built there. Go itself tells its versions apart in a cache, and deletes what has not been used for some days.
"""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import subprocess
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

from vsync.learn.course.copies import check_not_of_the_host
from vsync.learn.course.sandbox import Sandbox

_CACHE: Final = ".cache/go-build"
"""Where Go keeps it, from the home folder."""
_IMPORT: Final = re.compile(rb'^[ \t]*(?:import[ \t]+)?(?:[\w.]+[ \t]+)?"(?!cmd/)([a-z][a-z0-9/]{0,60})"', re.MULTILINE)
"""An import as gofmt writes it. A package that this misses is compiled in the submission's own build."""


def give_go_cache(sandbox: Sandbox, sources: Iterable[Path], scratch: Path, home: Path) -> None:
    """Put the cache for these Go files into the home folder of a submission. `scratch` is that of the whole grading."""
    import fcntl  # only here: Windows lacks it, and must get as far as the refusal to grade

    try:
        packages = sorted({*_imported_from_library(sandbox, sources)})
        original = _folder_of_original(scratch)
        with open(original / "lock", "wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # several submissions are graded at once
            build = sandbox.command(("go", "build", "runtime", *packages), original, original)
            # If this fails, the submission's own build says why, or merely takes longer.
            subprocess.run(build, stdin=subprocess.DEVNULL, capture_output=True)
            for path in filter(Path.is_file, (original / _CACHE).rglob("*")):
                copy = home / path.relative_to(original)
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(path, copy)
    except OSError as error:
        check_not_of_the_host(error)
        raise


def _imported_from_library(sandbox: Sandbox, sources: Iterable[Path]) -> Iterator[str]:
    for source in sources:
        for name in map(bytes.decode, _IMPORT.findall(source.read_bytes())):
            if sandbox.go_root and any((sandbox.go_root / "src" / name).glob("*.go")):
                yield name


def _folder_of_original(scratch: Path) -> Path:
    """Return the folder that has the cache. For a user without a home folder, it lasts only for this grading."""
    folder = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "vsync", "go")
    with contextlib.suppress(OSError):
        folder.mkdir(0o700, parents=True, exist_ok=True)
    if os.access(folder, os.W_OK):
        return folder.resolve()
    (scratch / "go").mkdir(exist_ok=True)
    return scratch / "go"
