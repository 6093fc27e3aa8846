"""`vsync verify`: reports on models, scenarios and simulated runs."""

from pathlib import Path
from typing import Any

import pytest

from support.command_line import Spoken
from support.promises import missing_keys
from vsync.sim.world import World


def test_verify_tells_of_models_campaign_and_judges(vsync: Spoken, spec: Path, tmp_path: Path) -> None:
    """The table has each model with its states, the campaign with its counts, and what each judge says."""
    few = ("--runs", "6", "--sample", "1", "--seed", "1", "--keep", tmp_path / "kept")
    assert vsync("verify", "--spec-directory", spec, *few, "--json") == 0
    told = vsync.json
    assert missing_keys(told) == []
    assert [model["model"] for model in told["models"]] == ["CounterSmall"]
    assert len(told["scenarios"]) > 20
    assert not any(story["failures"] for story in told["scenarios"])
    (campaign,) = told["campaigns"]
    assert campaign["runs"] == 6
    assert campaign["spec"]["traces"] == campaign["spec"]["accepted"] == 1
    assert campaign["spec"]["disagreements"] == campaign["failures"] == told["problems"] == []
    assert not (tmp_path / "kept").exists()


def test_verify_fails_where_the_implementation_does(
    vsync: Spoken, spec: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A bug in the implementation ends with 1, and names the guarantee, the seed and the trace."""
    original = World._event

    def twice(self: World, event: str, process: Any, **fields: Any) -> None:
        for _ in range(2 if event == "deliver" else 1):
            original(self, event, process, **fields)

    monkeypatch.setattr(World, "_event", twice)
    few = ("--runs", "2", "--sample", "0", "--cores", "1", "--keep", tmp_path / "kept")
    assert vsync("verify", "--spec-directory", spec, *few) == 1
    assert "NoDuplication is violated" in vsync.out
    assert "vsync replay --step" in vsync.out
    assert "vsync scenario --golden" in vsync.out
    assert vsync.out.rstrip().splitlines()[-1].startswith("NOT VERIFIED")
    (kept, *_) = (tmp_path / "kept").iterdir()
    assert vsync("check", kept) == 1
