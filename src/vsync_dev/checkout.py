"""Finds the tests, which some tools read or run, and which an installation does not have."""

from pathlib import Path

from vsync.files.locate import PACKAGE


def checkout_tests() -> Path:
    """Return the tests beside the source; for an installed package, those of a checkout in the working directory."""
    own = PACKAGE.parents[1] / "tests"
    return own if (own / "conftest.py").is_file() else Path("tests").resolve()
