"""Guarantees of a user's own: functions over the events, named `module:function`."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.check.guarantees.properties import GUARANTEES

MODULE = '''
def one_leader(events):
    """Only the oldest member leads."""
    views = {}
    for event in events:
        if event.kind == "install":
            views[event.process] = event
        if event.kind == "mark" and event.label == "leads":
            oldest = views[event.process].view.members[0]
            if event.process != oldest:
                yield f"{event.process} leads, but {oldest} is older", views[event.process], event


def fails(events):
    return [event.nothing for event in events]


def yields_a_number(events):
    yield 3
'''
VIEW = {"id": 1, "members": ["a", "b"]}


@pytest.fixture
def trace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A trace in which b leads, in a directory with a module of the user's."""
    (tmp_path / "cluster.py").write_text(MODULE, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    lines = [
        {"format": "vsync-trace", "version": 1, "guarantees": ["VirtualSynchrony"]},
        {"event": "install", "process": "a", "view": VIEW},
        {"event": "mark", "process": "a", "label": "leads"},
        {"event": "install", "process": "b", "view": VIEW},
        {"event": "mark", "process": "b", "label": "leads"},
    ]
    path = tmp_path / "run.jsonl"
    path.write_text("".join(json.dumps(line) + "\n" for line in lines), encoding="utf-8")
    known = set(GUARANTEES)
    yield path
    for name in GUARANTEES.keys() - known:
        del GUARANTEES[name]


@pytest.mark.parametrize("command", ["check", "explain"])
def test_a_function_breaks_a_guarantee(vsync: CommandLine, trace: Path, command: str) -> None:
    """The verdict names the function, its rule and the events, although the header does not claim it."""
    ended = vsync(command, str(trace), "--guarantee", "cluster:one_leader")
    assert ended == 1
    assert "cluster:one_leader is broken. Only the oldest member leads." in vsync.out
    assert "line 5  b notes 'leads'" in vsync.out
    assert "However, b leads, but a is older." in vsync.out


def test_a_picture_marks_its_events(vsync: CommandLine, trace: Path) -> None:
    """`vsync show` marks the events that break it."""
    ended = vsync("show", str(trace), "--guarantee", "cluster:one_leader", "-o", "run.html")
    assert ended == 1
    assert "b leads, but a is older" in Path("run.html").read_text(encoding="utf-8")


def test_it_holds_if_nothing_is_found(vsync: CommandLine, trace: Path) -> None:
    """Without the wrong event, the guarantee holds, and both checkers can be asked for others beside it."""
    trace.write_text("\n".join(trace.read_text(encoding="utf-8").splitlines()[:-1]) + "\n", encoding="utf-8")
    ended = vsync("check", str(trace), "--guarantee", "cluster:one_leader", "--all")
    assert ended == 0
    assert "cluster:one_leader" in vsync.out


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("cluster:fails", "the function raised AttributeError"),
        ("cluster:yields_a_number", "yielded 3, but must yield a sentence"),
        ("cluster:nothing", "has no function 'nothing'"),
        ("elsewhere:nothing", "cannot import elsewhere"),
    ],
)
def test_a_bug_in_it_is_reported(vsync: CommandLine, trace: Path, name: str, message: str) -> None:
    """What is wrong with the function is reported as the user's own."""
    ended = vsync("check", str(trace), "--guarantee", name)
    assert ended == 2
    assert message in vsync.out + vsync.err
