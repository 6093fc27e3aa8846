"""Fixtures for the tests of commands."""

from pathlib import Path

import pytest

from support.command_line import CommandLine

COUNTER = """
---- MODULE Counter ----
EXTENDS Naturals
CONSTANT Limit
VARIABLE x
Spec == x = 0 /\\ [][x < Limit /\\ x' = x + 1]_x
Small == x < 3
====
"""
MODELS = """
[CounterSmall]
module = "Counter"
checks = "Counter"
kind = "safety"
tier = "quick"
verdict = "holds"
note = "up to 2"

[CounterLarge]
module = "Counter"
checks = "Counter"
kind = "planted bug"
tier = "full"
verdict = "violated"
by = "Small"
note = "up to 5"

[CounterEndless]
module = "Counter"
checks = "Counter"
kind = "safety"
tier = "full"
verdict = "holds"
note = "up to the moon"
"""


@pytest.fixture
def spec(tmp_path: Path) -> Path:
    """A specification of one module: a quick model that holds, one that is violated, one that does not finish."""
    directory = tmp_path / "spec"
    directory.mkdir()
    (directory / "Counter.tla").write_text(COUNTER)
    (directory / "models.toml").write_text(MODELS)
    for name, limit in (("Small", 2), ("Large", 5), ("Endless", 1_000_000_000)):
        invariant = "" if name == "Endless" else "INVARIANT Small"
        text = f"CHECK_DEADLOCK FALSE\nCONSTANT Limit = {limit}\nSPECIFICATION Spec\n{invariant}\n"
        (directory / f"Counter{name}.cfg").write_text(text)
    return directory


@pytest.fixture
def screen(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> CommandLine:
    """The command line on a screen of 80 columns."""
    monkeypatch.setenv("COLUMNS", "80")
    return vsync
