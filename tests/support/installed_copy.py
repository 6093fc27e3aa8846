"""A pytest plugin that stops at once if the tests would import other code than the `src` beside them.

`pip install .` installs a copy, so the tests would pass whatever you do to `src`. A copy with the same Python files is
fine: `.ci/run` tests one, since that is what users get. VSYNC_TEST_INSTALLED=1 turns the check off.

The check is made on import, and this is the first plugin, because an outdated copy may lack what the others import.
For the same reason it does not use `vsync.locate.edited_source`, which makes this comparison for `vsync verify`.
"""

import os
from importlib.util import find_spec
from pathlib import Path

import pytest

SOURCE = Path(__file__).resolve().parents[2] / "src"
PACKAGES = ("vsync", "vsync_dev")
OVERRIDE = "VSYNC_TEST_INSTALLED"


def python_in(package: Path) -> dict[Path, list[bytes]]:
    """Return the lines of each Python file of a package, except those in a wheel's `_data`."""
    names = (path.relative_to(package) for path in package.rglob("*.py") if path.is_file())
    return {name: (package / name).read_bytes().splitlines() for name in names if "_data" not in name.parts}


def stop_unless_current(name: str) -> None:
    """Raise UsageError if the package that Python would import differs from that in `src`."""
    found, source = find_spec(name), SOURCE / name
    if found is None or found.origin is None:
        problem = f"{name} is not installed"
    elif (installed := Path(found.origin).resolve().parent) == source:
        return
    else:
        ours, theirs = python_in(source), python_in(installed)
        differing = sorted(path for path in ours.keys() | theirs.keys() if ours.get(path) != theirs.get(path))
        if not differing:
            return
        problem = f"the tests would import {installed}, in which {differing[0]} differs from that in {source}"
    raise pytest.UsageError(
        f'{problem}. To test the checkout, run this at its root: pip install -e ".[test]"\n'
        f"To test an installed copy although it differs, set {OVERRIDE}=1."
    )


if not os.environ.get(OVERRIDE):
    for package in PACKAGES:
        stop_unless_current(package)
