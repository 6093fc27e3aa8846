"""Runs a member program of this tree under another release of vsync: `PYTHON -I other_release.py PROGRAM ARGUMENT...`.

A comparison is fair only if both releases run the same program. That Python imports `vsync` from its own installation,
but `vsync_dev` from this tree, because its own is older. So a member program may import other modules of
`vsync_dev`, as long as they all use only those parts of `vsync` that both releases have.
"""

import runpy
import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path


def isolated(python: Path) -> tuple[str, ...]:
    """Return the command for a Python that cannot import this release through PYTHONPATH or the working directory."""
    return str(python), "-u", "-I"


def launcher(python: Path) -> tuple[str, ...]:
    """Return the command that runs a member program, whose path follows it, under the release of this Python."""
    return *isolated(python), __file__


def main() -> None:
    """Run the program that the arguments name."""
    # Adding this tree to sys.path would bring its `vsync` along, and the release would be compared with itself.
    spec = spec_from_file_location("vsync_dev", Path(__file__).parents[1] / "__init__.py")
    assert spec is not None
    sys.modules["vsync_dev"] = module_from_spec(spec)
    del sys.argv[0]
    runpy.run_path(sys.argv[0], run_name="__main__")


if __name__ == "__main__":
    main()
