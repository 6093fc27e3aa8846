"""Guarantees of a user's own: functions over the events, named `module:function`."""

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.short_logs import CROSSED
from support.short_logs import trace as short_trace
from vsync.check import check_file
from vsync.check.guarantees.properties import GUARANTEES
from vsync.traces.format import open_trace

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


seen = []


def remembers(events):
    seen.append(events)


def nobody_crashes(events):
    yield from (("one does", *events) for event in events if event.kind == "crash")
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


@pytest.mark.usefixtures("trace")
@pytest.mark.parametrize(
    ("logs", "profile"),
    [
        ("p 1:pq !m m 2:pq | q 1:pq gap 2:pq x", "primary"),
        (CROSSED, "same-view"),
        ("p 1:pq 2:p | q 1:pq 2:q", "partitionable"),
        ("p !a :p a", "same-view"),
    ],
)
def test_a_function_gets_the_recorded_events(logs: str, profile: str) -> None:
    """Neither a gap nor the profile changes or removes one."""
    check_file(short_trace(logs, profile=profile), ["cluster:remembers"])
    with open_trace("t.jsonl") as reader:
        assert sorted(sys.modules["cluster"].seen.pop(), key=lambda event: event.line) == [*reader]


@pytest.mark.usefixtures("trace")
@pytest.mark.parametrize("command", ["check", "explain"])
def test_a_violation_is_explained_with_the_recorded_events(vsync: CommandLine, command: str) -> None:
    """They may include a crash after a gap."""
    path = short_trace("p 1:pq ^m m 2:pq | q 1:pq gap 2:pq x", profile="same-view")
    assert vsync(command, path, "--guarantee", "cluster:nobody_crashes", "--allow", "gaps") == 1
    assert "q crashes" in vsync.out
    assert "p multicasts the ABCAST m" in vsync.out


@pytest.mark.usefixtures("trace")
@pytest.mark.parametrize(
    ("logs", "header", "cause"),
    [
        ("p 1:pq | q 1:pq gap x", {}, "gaps"),
        ("p 1:pq | q 1:pq x", {"incomplete": ["p"]}, "gaps"),
        ("p 1:pqr | q 1:pqr x", {}, "missing-logs"),
    ],
)
def test_a_violation_is_undecided_until_the_missing_events_are_allowed(vsync, logs, header, cause) -> None:
    """It is unknown which events the function needs."""
    words = (short_trace(logs.replace("p 1:pq", "p !m 1:pq", 1), **header), "--guarantee", "cluster:nobody_crashes")
    for command in "check", "explain":
        assert vsync(command, *words) == 2
        assert f"--allow {cause} makes this a violation" in " ".join(vsync.out.split())
        assert vsync(command, *words, "--allow", cause) == 1


@pytest.mark.usefixtures("trace")
@pytest.mark.parametrize("command", ["check", "explain", "show"])
def test_a_violation_counts_although_the_logs_do_not_show_their_start(vsync, command) -> None:
    path = short_trace("p 5:pq ^m m | q 5:pq x", profile="same-view")
    assert vsync(command, path, "--guarantee", "cluster:nobody_crashes") == 1


@pytest.mark.usefixtures("trace")
def test_a_function_hides_no_other_violation() -> None:
    """The logs without gaps are still compared with each other."""
    path = short_trace("p 1:pqr !a a 2:pqr | q 1:pqr gap 2:pqr | r 1:pqr 2:pqr")
    assert not check_file(path, ["VirtualSynchrony", "cluster:remembers"]).accepted


def test_a_function_that_is_defined_again_is_checked_in_its_new_form(trace: Path, monkeypatch) -> None:
    """That is how it is corrected in a notebook."""
    assert not check_file(trace, ["cluster:one_leader"]).accepted
    monkeypatch.setattr(sys.modules["cluster"], "one_leader", lambda events: [])
    assert check_file(trace, ["cluster:one_leader"]).holds
