"""`vsync explain`: what it prints on a screen."""

import re
from pathlib import Path

from support.command_line import HEADER, ROWS, VIEW, Spoken, rows, written


def test_many_violations_are_explained_on_a_screen(screen: Spoken, tmp_path: Path) -> None:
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
