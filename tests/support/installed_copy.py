"""A pytest plugin that stops at once if the tests would not use the `src`, the `spec` and the models beside them.

`pip install .` installs a copy, so the tests would pass whatever you do to `src` or `spec`. A copy with the same files
is fine: `.ci/run` tests one, since that is what users get. VSYNC_TEST_INSTALLED=1 turns the check off.

The check is made on import, and this is the first plugin, because an outdated copy may lack what the others import.
For the same reason it does not use `vsync.files.locate`, which finds the specification, and compares the Python for
`vsync verify`.
"""

import os
from collections.abc import Collection, Iterator
from importlib.util import find_spec
from pathlib import Path

import pytest

CHECKOUT = Path(__file__).resolve().parents[2]
PACKAGES = ("vsync", "vsync_dev")
OVERRIDE = "VSYNC_TEST_INSTALLED"

IN_A_PACKAGE = {".py", ".js", ".css", ".html", ".json", ".toml", ".md", ".txt", ".java", ".go", ".c"}
IN_THE_SPECIFICATION = {".tla", ".cfg", ".toml"}
"""The files that are compared. An editor's backup, or what a compiler or TLC leaves behind, stops no test."""


def files_in(folder: Path, suffixes: Collection[str]) -> dict[Path, list[bytes]]:
    """Return the lines of each file with one of these suffixes, except those in a wheel's `_data`."""
    names = (path.relative_to(folder) for path in folder.rglob("*") if path.suffix in suffixes and path.is_file())
    return {name: (folder / name).read_bytes().splitlines() for name in names if "_data" not in name.parts}


def differences(installed: Path, own: Path, suffixes: Collection[str]) -> Iterator[str]:
    """Yield a sentence for each file that is edited, new or removed."""
    if installed != own:
        ours, theirs = files_in(own, suffixes), files_in(installed, suffixes)
        for path in sorted(ours.keys() | theirs.keys()):
            if ours.get(path) != theirs.get(path):
                yield f"the tests would use {installed}, in which {path} differs from that in {own}"


def specification_of(package: Path) -> Path:
    """Return the copy in a wheel, or else the folder of the package's own checkout."""
    in_wheel = package / "_data" / "spec"
    return in_wheel if in_wheel.is_dir() else package.parent.parent / "spec"


def problems() -> Iterator[str]:
    """Yield each reason why the packages that Python would import are not those of the checkout."""
    for name in PACKAGES:
        found = find_spec(name)
        if found is None or found.origin is None:
            yield f"{name} is not installed"
            continue
        installed = Path(found.origin).resolve().parent
        yield from differences(installed, CHECKOUT / "src" / name, IN_A_PACKAGE)
        if name == "vsync":
            yield from differences(specification_of(installed), CHECKOUT / "spec", IN_THE_SPECIFICATION)
            for shipped in sorted(installed.glob("_data/tests/models/[!_]*")):  # what commands in subprocesses run
                own = CHECKOUT / "tests" / "models" / shipped.name
                yield from differences(shipped, own, {".py"})


if not os.environ.get(OVERRIDE) and (problem := next(problems(), None)):
    raise pytest.UsageError(
        f'{problem}. To test the checkout, run this at its root: pip install -e ".[test]"\n'
        f"To test an installed copy although it differs, set {OVERRIDE}=1."
    )
