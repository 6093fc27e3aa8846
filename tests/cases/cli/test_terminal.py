"""The output of all commands: wrapping, control characters, full disks and closed pipes."""

import re
import subprocess
from pathlib import Path

import pytest

from support.command_line import HEADER, VIEW, CommandLine, as_process, written
from vsync.cli import terminal
from vsync.files.locate import traces_directory

TRACES = traces_directory()


TWO_VIOLATIONS = TRACES / "foreign" / "one_delivery_moved_across_a_view.jsonl"


def test_control_characters_in_names_are_made_visible(screen: CommandLine, tmp_path: Path) -> None:
    """Control characters in names are shown as visible symbols, in reports, tables and errors."""
    name = "a\\u001b[2J\\u009b\\u202eb"
    trace = written(tmp_path / "names.jsonl", HEADER, VIEW.replace('"a"', f'"{name}"'))
    assert screen("check", "--all", "--allow", "missing-logs", trace, TWO_VIOLATIONS) == 1
    crash = f'{{"event":"crash","process":"{name}"}}\n'
    assert screen("explain", written(tmp_path / "twice.jsonl", HEADER, crash, crash)) == 2
    assert "line 3: a␛[2J" in screen.err
    assert not re.search("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]", screen.out + screen.err)


def test_zero_columns_are_ignored(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """COLUMNS=0, which some programs set, is ignored."""
    assert vsync("check", TWO_VIOLATIONS) == 1
    output = vsync.out
    monkeypatch.setenv("COLUMNS", "0")
    assert vsync("check", TWO_VIOLATIONS) == 1
    assert vsync.out == output


def test_forced_colours_do_not_enable_the_progress_bar(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """FORCE_COLOR, which many build systems set, colours a log, but does not fill it with progress."""
    monkeypatch.setenv("FORCE_COLOR", "1")
    assert vsync("simulate", "--seed", "1", "-o", tmp_path / "1.jsonl") == 0
    assert "\x1b[2K" not in vsync.err


@pytest.mark.parametrize(("pause", "counts"), [(float("inf"), [100]), (0, range(10, 101, 10))], ids=["quick", "slow"])
def test_in_a_log_quick_work_has_one_line_of_progress_and_slow_work_ten(pause, counts, capsys, monkeypatch) -> None:
    """`vsync verify` has many quick parts, whose progress would bury its report."""
    monkeypatch.setattr(terminal, "PROGRESS_SECONDS", pause)
    with terminal.Terminal(json=False).progress("runs", 100) as meter:
        for _ in range(100):
            meter.advance()
    assert capsys.readouterr().err.splitlines() == [f"runs: {count} of 100" for count in counts]


def test_a_full_disk_is_reported(tmp_path: Path) -> None:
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
        ("simulate", "--seed", "2", "--multicasts", "100"),
        ("simulate", "--seed", "2", "--multicasts", "100", "--json"),
        ("check", "--all", str(TRACES / "good" / "just_legal")),
        ("check", "--json", str(TRACES / "good" / "just_legal")),
    ],
)
def test_a_closed_pipe_ends_the_command_quietly(words: tuple[str, ...]) -> None:
    """If the reader closes the pipe, no error is printed, but the exit code is 2. Each output overfills the pipe."""
    command = subprocess.Popen(as_process(*words), stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert command.stdout is not None
    command.stdout.readline()
    command.stdout.close()
    assert command.stderr is not None
    errors = command.stderr.read().decode()
    assert command.wait(timeout=120) == 2
    assert "Traceback" not in errors
    assert "rror" not in errors


def test_help_that_cannot_be_written_is_no_violation(vsync, monkeypatch):
    """Exit code 1 would mean one."""

    class FullDisk:
        def write(self, text):
            raise OSError(28, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr("sys.stdout", FullDisk())
        assert vsync("--help") == 2
