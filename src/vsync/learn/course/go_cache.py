"""Gives a confined submission a build cache of its own, in which Go's standard library is compiled already.

A shared cache would let a submission read and change what its classmates have built. An empty one would spend the
time limit of each build on the standard library. So the starter is built once for a class, and each gets a copy.
"""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path
from typing import Final

from vsync.learn.course.copies import check_not_of_the_host
from vsync.learn.course.sandbox import Sandbox

_CACHE: Final = ".cache/go-build"
"""Where Go keeps it, from the home folder."""


def give_go_cache(sandbox: Sandbox, of_class: Path, home: Path) -> None:
    """Put the cache into the home folder of a submission. The original stays in the scratch folder of the class."""
    import fcntl  # only here: Windows lacks it, and must get as far as the refusal to grade

    original = of_class / "go"
    try:
        with open(of_class / "go.lock", "wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # several submissions are graded at once
            if not original.exists():
                (original / _CACHE).mkdir(parents=True)
                shutil.copyfile(Path(__file__).with_name("starters") / "go.txt", original / "node.go")
                build = sandbox.command(("go", "build", "node.go"), original, original)
                # If this fails, the submission's own build says why, or merely takes longer.
                subprocess.run(build, stdin=subprocess.DEVNULL, capture_output=True)
        for path in filter(Path.is_file, (original / _CACHE).rglob("*")):
            copy = home / path.relative_to(original)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, copy)
    except OSError as error:
        check_not_of_the_host(error)
        raise
