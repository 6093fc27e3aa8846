"""`vsync explain`: what it prints on a screen."""

import re
from pathlib import Path

import pytest

from support.command_line import HEADER, ROWS, VIEW, CommandLine, rows, unwrapped, written
from vsync.files.locate import traces_directory


def test_explanations_are_limited_to_a_screen(screen: CommandLine, tmp_path: Path) -> None:
    """Violations that do not fit are counted, and `--all` explains them, too."""
    sent = [("multicast", "a", 1), ("multicast", "a", 2), ("deliver", "b", 2), ("deliver", "b", 1), ("deliver", "b", 1)]
    lines = [f'{{"event":"{event}","process":"{p}","message":{m}}}\n' for event, p, m in sent]
    lines = [VIEW, VIEW.replace('"a"', '"b"', 1).replace(',"b"]', "]"), *lines]
    trace = written(tmp_path / "many.jsonl", HEADER, *lines)
    assert screen("explain", trace) == 1
    assert rows(screen.out) <= ROWS
    shown = screen.out.count("is broken")
    more = re.search(r"There (?:is|are) (\d+) more violations?: see --all", screen.out)
    assert more
    assert screen("explain", trace, "--all") == 1
    assert screen.out.count("is broken") == shown + int(more[1])


def test_an_explanation_is_wrapped_only_on_a_screen(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """In a log each step of the argument is one line. On a screen it has the same words, with a hanging indent."""
    trace = traces_directory() / "bad" / "virtual_synchrony" / "survivor_lacks_a_message.jsonl"
    assert vsync("explain", trace) == 1
    logged = vsync.out.partition("\n\n")[0]
    assert all(line.startswith(("  line ", "  - ")) for line in logged.splitlines()[1:])
    monkeypatch.setenv("COLUMNS", "40")
    assert vsync("explain", trace) == 1
    shown = vsync.out.partition("\n\n")[0]
    assert unwrapped(shown) == unwrapped(logged)
    assert max(map(len, shown.splitlines())) <= 40 < max(map(len, logged.splitlines()))
    assert all(line.startswith("    ") for line in shown.rpartition("  - ")[2].splitlines()[1:])
