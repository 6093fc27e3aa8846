"""`vsync demo` runs the application of the README on real nodes."""

from __future__ import annotations

import json

import pytest

from vsync.cli import main


@pytest.mark.sockets
@pytest.mark.main
def test_all_nodes_of_the_demo_end_with_the_same_state(capsys: pytest.CaptureFixture[str]) -> None:
    """The node that was killed has sold two cars, and all know of all four."""
    assert main(["demo", "--json"]) == 0
    assert [sorted(state) for state in json.loads(capsys.readouterr().out)["states"].values()] == [[1, 1, 2, 3]] * 3
