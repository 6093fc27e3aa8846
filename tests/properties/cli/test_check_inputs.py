"""`vsync check` exits with 0 only if it used all input, and reads client histories."""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from support.command_line import HEADER, CommandLine, written
from vsync.testing import History


def install(process: str, members: str) -> str:
    """Return the line with which a process installs view 1."""
    return json.dumps({"event": "install", "process": process, "view": {"id": 1, "members": [*members]}}) + "\n"


@pytest.mark.parametrize(
    ("cause", "text"),
    [
        ("cut-off", '{"event":"ins'),
        ("gaps", '{"event":"mark","process":"a","label":"gap"}\n'),
        ("unknown-events", '{"event":"suspect","process":"a"}\n'),
        ("missing-logs", install("a", "ab").replace("1", "2")),
    ],
)
def test_unused_input_must_be_allowed(vsync: CommandLine, tmp_path: Path, cause: str, text: str) -> None:
    """Each cause leaves the trace undecided, also in the JUnit report."""
    path = written(tmp_path / "a.jsonl", HEADER, install("a", "a"), text)
    assert vsync("check", path, "--json", "--junit", tmp_path / "out.xml") == 2
    assert [*vsync.json["files"][0]["unused"]] == [cause]
    assert f"--allow {cause}" in (tmp_path / "out.xml").read_text(encoding="utf-8")
    assert vsync("check", path, "--allow", cause) == 0


def test_a_later_release_may_add_events(vsync: CommandLine, tmp_path: Path) -> None:
    """Its unknown events need no permission."""
    header = '{"format":"vsync-trace","version":1,"release":"99.0.0"}\n'
    path = written(tmp_path / "a.jsonl", header, install("a", "a"), '{"event":"suspect","process":"a"}\n')
    assert vsync("check", path) == 0
    assert vsync("check", "--merge", path) == 0


@pytest.mark.parametrize(("members", "code"), [("ab", 0), ("abc", 1)])
def test_a_folder_is_checked_together(vsync: CommandLine, tmp_path: Path, members: str, code: int) -> None:
    """Only both logs together show whether the processes agree on the view."""
    written(tmp_path / "a.jsonl", HEADER, install("a", "ab"))
    written(tmp_path / "b.jsonl", HEADER, install("b", members))
    assert vsync("check", tmp_path) == code


@pytest.mark.parametrize(
    "form", ["{{:process 0 :type :{} :f :{} :value {}}}\n", "INFO jepsen.util - 0\t:{}\t:{}\t{}\n"]
)
@pytest.mark.parametrize(
    ("model", "entries", "code"),
    [
        ("register", "invoke write 1; info write nil; invoke read nil; ok read 1", 0),
        ("register", "invoke write 1; fail write 1; invoke read nil; ok read 1", 1),
        ("register", "invoke write true; ok write true; invoke read nil; ok read 1", 1),
        ("register", "invoke write [1,5]; ok write [1,5]; invoke read [2,nil]; ok read [2,nil]", 0),
        ("register", "ok read nil", 2),
        ("register", "invoke read nil", 2),
        ("map", 'invoke put :a; ok put :a; invoke get nil; ok get "a"', 1),
        ("queue", "invoke enqueue 1; ok enqueue 1; invoke dequeue nil; ok dequeue 1", 0),
        ("queue", "invoke dequeue nil; ok dequeue 1", 1),
        ("lock", "invoke acquire nil; ok acquire nil; invoke release nil; ok release nil", 0),
        ("lock", "invoke acquire nil; ok acquire nil; invoke acquire nil; ok acquire nil", 1),
    ],
)
def test_jepsen(vsync: CommandLine, tmp_path: Path, form: str, model: str, entries: str, code: int) -> None:
    """A history has the same verdict as EDN and as a log."""
    path = written(tmp_path / "history", *(form.format(*each.split()) for each in entries.split(";")))
    assert vsync("check", "--model", model, path) == code


@pytest.mark.parametrize(("end", "code"), [(b"\r\n", 0), (b"", 2)])
def test_a_log_must_end_its_last_line(vsync: CommandLine, tmp_path: Path, end: bytes, code: int) -> None:
    """Otherwise its last value may be cut off."""
    (path := tmp_path / "log").write_bytes(b"jepsen.util - 0 :invoke :write 1\r\njepsen.util - 0 :ok :write 1" + end)
    assert vsync("check", "--model", "register", path) == code


def test_threads_share_a_history(vsync: CommandLine, tmp_path: Path) -> None:
    """Their file holds, with integers as keys; once it is cut off, it is undecided."""
    history = History(path := tmp_path / "history.jsonl")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda number: history.record(number, "add", 1, key=number, result=1), range(400)))
    history.close()
    assert vsync("check", "--model", "counter", path) == 0
    path.write_bytes(path.read_bytes()[:-5])
    assert vsync("check", "--model", "counter", path) == 2
    assert vsync("check", "--model", "counter", path, "--allow", "cut-off") == 0


@pytest.mark.parametrize("value", [b"x", {1}, [float("nan")], {1: 2}])
def test_a_history_changes_no_value(value: Any) -> None:
    """A value that JSON would change is refused."""
    with pytest.raises(TypeError, match="JSON would change"):
        History().invoke("a", "write", value)
