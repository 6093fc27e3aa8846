"""`vsync show`: what it says about the diagram that it wrote."""

from pathlib import Path

import pytest

from support.command_line import CommandLine, unwrapped
from vsync.locate import traces_directory

TRACES = traces_directory()


TWO_VIOLATIONS = TRACES / "foreign" / "one_delivery_moved_across_a_view.jsonl"


def test_a_drawing_says_what_it_shows(screen: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """If a trace has several groups, the report says which one is shown first, and where the others are."""
    monkeypatch.chdir(tmp_path)
    several = TRACES / "good" / "service" / "overlapping_groups_in_one_order.jsonl"
    assert screen("show", several) == 0
    assert "the page has the others, too" in unwrapped(screen.out)
    assert screen("show", several, "-o", "one.svg") == 0
    assert "--group draws another" in unwrapped(screen.out)
    assert screen("show", TWO_VIOLATIONS) == 1
    assert "vsync explain" in screen.out
