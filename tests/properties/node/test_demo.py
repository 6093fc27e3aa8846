"""`vsync demo` runs the application of the README on real nodes."""

from __future__ import annotations

import json
from collections import Counter

import pytest

from vsync.cli import main


@pytest.mark.sockets
@pytest.mark.main
def test_all_nodes_of_the_demo_end_with_the_same_state(capsys: pytest.CaptureFixture[str]) -> None:
    """The node that was killed has sold two cars. On a busy host a node may be excluded, and then sells another."""
    assert main(["demo", "--json", "-o", "-"]) == 0
    trace, report = capsys.readouterr()
    assert json.loads(trace.splitlines()[0])["format"] == "vsync-trace"
    first, second, third = json.loads(report)["states"].values()
    assert first == second == third
    assert Counter(first) >= Counter([1, 1, 2, 3])
