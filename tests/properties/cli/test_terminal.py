"""The output of all commands: wrapping, control characters, full disks and closed pipes."""

import re
import subprocess
from pathlib import Path

import pytest

from support.command_line import HEADER, VIEW, Spoken, as_process, written
from vsync.locate import traces_directory

TRACES = traces_directory()


BROKEN_TWICE = TRACES / "foreign" / "one_delivery_moved_across_a_view.jsonl"


def test_a_name_cannot_command_the_terminal(screen: Spoken, tmp_path: Path) -> None:
    """Control characters in names are shown as visible signs, in answers, tables and errors."""
    name = "a\\u001b[2J\\u009b\\u202eb"
    trace = written(tmp_path / "names.jsonl", HEADER, VIEW.replace('"a"', f'"{name}"'))
    assert screen("check", "--all", trace, BROKEN_TWICE) == 1
    crash = f'{{"event":"crash","process":"{name}"}}\n'
    assert screen("explain", written(tmp_path / "twice.jsonl", HEADER, crash, crash)) == 2
    assert "no event of a␛[2J" in screen.err
    assert not re.search("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]", screen.out + screen.err)


def test_no_columns_are_no_width(vsync: Spoken, monkeypatch: pytest.MonkeyPatch) -> None:
    """COLUMNS=0, which some programs set, is ignored."""
    assert vsync("check", BROKEN_TWICE) == 1
    told = vsync.out
    monkeypatch.setenv("COLUMNS", "0")
    assert vsync("check", BROKEN_TWICE) == 1
    assert vsync.out == told


def test_forced_colours_bring_no_moving_bar(vsync: Spoken, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """FORCE_COLOR, which many build systems set, colours a log, but does not fill it with progress."""
    monkeypatch.setenv("FORCE_COLOR", "1")
    assert vsync("simulate", "--seed", "1", "-o", tmp_path / "1.jsonl") == 0
    assert "\x1b[2K" not in vsync.err


def test_a_full_disk_is_told(tmp_path: Path) -> None:
    """If output cannot be written, there is a one-line error and exit code 2."""
    bad = traces_directory() / "bad" / "fifo" / "overtaken.jsonl"
    for words in (
        ("check", bad),
        ("check", bad, "--json"),
        ("simulate", "--seed", "1"),
        ("models", "--list"),
    ):
        with open("/dev/full", "wb") as full:
            done = subprocess.run(
                as_process(*words), stdout=full, stderr=subprocess.PIPE, text=True, timeout=120, check=False
            )
        assert done.returncode == 2, words
        assert "No space left on device" in done.stderr
        assert "Traceback" not in done.stderr
    done = subprocess.run(
        as_process("simulate", "--seed", "1", "-o", "/dev/full"),
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == 2
    assert "No space left on device" in done.stderr
    assert Path("/dev/full").is_char_device()


@pytest.mark.parametrize(
    "words",
    [
        ("simulate", "--seed", "2", "--drawn"),
        ("simulate", "--seed", "2", "--json"),
        ("check", "--all", str(traces_directory())),
        ("check", "--json", str(traces_directory())),
    ],
)
def test_a_reader_that_goes_away_is_no_accident(words: tuple[str, ...]) -> None:
    """If the reader closes the pipe, there is no complaint, but no success either."""
    command = subprocess.Popen(as_process(*words), stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert command.stdout is not None
    command.stdout.readline()
    command.stdout.close()
    assert command.stderr is not None
    complaints = command.stderr.read().decode()
    assert command.wait(timeout=120) == 2
    assert "Traceback" not in complaints
    assert "rror" not in complaints
