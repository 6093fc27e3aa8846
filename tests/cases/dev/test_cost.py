"""The number of message delays of each kind of multicast is that of the paper."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

from vsync.cli import main
from vsync.protocols.abcast import AbcastMachine
from vsync.site.indexed_multicast import IndexedMulticast
from vsync_dev.cost import primitives


def before() -> dict[tuple[str, bool], int]:
    """The number of successive messages until the last remote delivery, by kind and whether a site crashed."""
    return {(one.kind, one.crash): one.before for one in primitives()}


def test_costs_are_those_of_the_paper() -> None:
    """Birman and Joseph 1987, section 3.1: CBCAST takes 1 delay, ABCAST 3, GBCAST 3 or 5."""
    costs = before()
    assert costs["cbcast", False] == 1
    assert costs["abcast", False] == 3
    assert costs["uniform", False] == 5
    assert costs["gbcast", False] == 3
    assert costs["gbcast", True] == 5


def test_an_abcast_that_waits_for_nobody_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """With a planted bug, ABCASTs are delivered before they have a number, and take only 1 delay."""
    monkeypatch.setattr(
        AbcastMachine, "next_by_number", lambda self: next(filter(self.deliverable, self.queue()), None)
    )
    monkeypatch.setattr(IndexedMulticast, "next_action", AbcastMachine.next_action)  # also when nothing has a number
    assert before()["abcast", False] == 1


def test_the_command_reports_and_draws(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """The JSON has both tables; the chart is valid, and has all sizes and values."""
    path = tmp_path / "growth.svg"
    assert main(["dev", "cost", "--json", "--sites", "8", "4", "-o", str(path)]) == 0
    report = json.loads(capsys.readouterr().out)
    assert [one["sites"] for one in report["growth"]] == [4, 8]
    assert report["growth"][0]["messages"] < report["growth"][1]["messages"]
    assert len(report["primitives"]) == 8
    texts = [text.text for text in ElementTree.parse(path).iter() if text.tag.endswith("text")]
    assert {"4", "8", "bytes per multicast"} <= set(texts)


def test_a_size_without_a_majority_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    """Two sites are refused, because one of them cannot continue when the other crashes."""
    assert main(["dev", "cost", "--sites", "2"]) == 2
    assert "at least 3 sites" in capsys.readouterr().err
