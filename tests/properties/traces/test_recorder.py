"""`vsync.Recorder` writes the log of a process of another system."""

from __future__ import annotations

import pytest

import vsync as package
from vsync.errors import InputError


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_the_recorder_replaces_no_file_and_validates_each_event(vsync) -> None:
    """It replaces no file, and refuses a wrong event at the call."""
    with package.Recorder("logs/n1.jsonl") as log:
        log.install(1, ["n1"])
        log.multicast("n1-1")
        log.deliver("n1-1", sender="n1")
    assert vsync("check", "--merge", "logs") == 0
    with pytest.raises(InputError, match="cannot create the log"):
        package.Recorder("logs/n1.jsonl")
    with package.Recorder("logs/n2.jsonl") as log:
        with pytest.raises(InputError, match="at least 1"):
            log.install(0, ["n2"])
        log.deliver("n1-1")
    assert vsync("check", "--merge", "logs") == 1
    assert "n2.jsonl:2, 20" in vsync.out
