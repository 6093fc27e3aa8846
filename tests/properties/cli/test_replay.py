"""`vsync replay`: repeats a recorded run, and says where it differs."""

import contextlib
import json
import os
import pty
import subprocess
from pathlib import Path

from support.command_line import (
    Spoken,
    as_process,
)
from vsync.traces.writer import encoded


def test_a_simulation_is_told_checked_and_replayed(vsync: Spoken, tmp_path: Path) -> None:
    """`check` accepts what `simulate` writes, and `replay` repeats it, also step by step."""
    trace = tmp_path / "3.jsonl"
    assert vsync("simulate", "--seed", "3", "--drawn", "-o", trace, "--json") == 0
    assert vsync.json["failure"] is None
    assert vsync.json["settled"] or vsync.json["blocked"]
    lines = vsync.json["lines"]
    assert lines == len(trace.read_bytes().splitlines())
    assert vsync("check", trace) == 0
    assert vsync("replay", trace) == 0
    assert f"{lines - 1} lines as recorded" in vsync.out
    assert vsync("replay", trace, "--step") == 0
    assert "The system begins with the sites" in vsync.out
    assert vsync("replay", trace, "--step", "--json") == 0
    assert vsync.json["lines"] == lines - 1
    assert len(vsync.json["steps"]) == vsync.json["moves"]


def test_a_replay_that_differs_says_where(vsync: Spoken, tmp_path: Path) -> None:
    """The first difference is reported with its line, what was expected and what came."""
    trace = tmp_path / "3.jsonl"
    assert vsync("simulate", "--seed", "3", "-o", trace) == 0
    lines = trace.read_text().splitlines(keepends=True)
    number = next(index for index, line in enumerate(lines) if '"event":"deliver"' in line)
    fields = json.loads(lines[number])
    lines[number] = encoded(fields | {"message": "1.1.1:99"}).decode()
    trace.write_text("".join(lines))
    assert vsync("replay", trace) == 1
    assert f"line {number + 1}: expected" in vsync.out.replace("\n", " ")
    assert vsync("replay", trace, "--json") == 1
    assert vsync.json["difference"] == {
        "line": number + 1,
        "expected": fields | {"message": "1.1.1:99"},
        "came": fields,
    }


def test_a_replay_waits_for_its_reader_on_a_terminal(vsync: Spoken, tmp_path: Path) -> None:
    """On a terminal, a key shows the next steps, or ends them; the verdict comes in any case."""
    trace = tmp_path / "3.jsonl"
    assert vsync("simulate", "--seed", "3", "-o", trace) == 0
    ours, theirs = pty.openpty()
    command = subprocess.Popen(as_process("replay", "--step", trace), stdin=theirs, stdout=theirs, stderr=theirs)
    os.close(theirs)
    said = ""
    for answer in ("", "3", "q"):
        while not said.rstrip(" ").endswith(">"):
            said += os.read(ours, 4096).decode()
        os.write(ours, f"{answer}\n".encode())
        said += "\n"
    with contextlib.suppress(OSError):  # the other end has been closed
        while more := os.read(ours, 4096):
            said += more.decode()
    os.close(ours)
    assert command.wait(timeout=60) == 0
    assert [number for number in range(1, 9) if f"  {number}  " in said] == [1, 2, 3, 4, 5]
    assert "lines as recorded" in said


def test_service_events_alone_cannot_be_replayed(vsync: Spoken, tmp_path: Path) -> None:
    """A trace without moves cannot be replayed, and the message says what to record."""
    trace = tmp_path / "3.jsonl"
    assert vsync("simulate", "--seed", "3", "--service-only", "-o", trace) == 0
    assert vsync("check", trace) == 0
    assert vsync("replay", trace) == 2
    assert "without --service-only" in vsync.err
