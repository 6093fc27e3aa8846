"""`vsync simulate`: its options, where the trace goes, and what it reports."""

import contextlib
import json
import os
import re
import signal
import subprocess
from pathlib import Path
from typing import Any

import attrs
import pytest

from support.command_line import (
    HEADER,
    VIEW,
    CommandLine,
    as_process,
    needs_proc,
    stop_in_the_middle,
)
from vsync.cli.simulation.simulate import MEANINGS, option_of
from vsync.sim.configuration import Configuration
from vsync.sim.world import World


def test_each_field_of_the_configuration_is_a_flag(vsync: CommandLine, tmp_path: Path) -> None:
    """Each field of the configuration has an option, and its value is in the trace's header."""
    assert set(MEANINGS) == {field.name for field in attrs.fields(Configuration)}
    defaults = attrs.asdict(Configuration())
    given = {
        name: True if isinstance(default, bool) else number
        for number, (name, default) in enumerate(defaults.items(), start=1)
    }
    given["memberships"] = given["groups"]  # a process is in each group once
    flags = [option_of(name) + ("" if value is True else f"={value}") for name, value in given.items()]
    assert vsync("simulate", "--seed", "7", "-o", tmp_path / "7.jsonl", *flags) == 0
    with open(tmp_path / "7.jsonl") as trace:
        header = json.loads(trace.readline())
    assert header["configuration"] == given
    assert (header["seed"], header["source"]) == (7, "vsync simulate")
    assert vsync("simulate", "--seed", "1", "--sites", "0", "-o", tmp_path / "0.jsonl") == 2
    assert "sites" in vsync.err
    assert not (tmp_path / "0.jsonl").exists()


def test_an_option_about_links_implies_them(vsync: CommandLine, tmp_path: Path) -> None:
    """Options for datagrams imply `--links`."""
    for option, links in (["--loss", "10"], True), (["--all-steps"], True), (["--all-steps", "--detector"], False):
        assert vsync("simulate", "--seed", "3", *option, "-o", tmp_path / "3.jsonl", "--json") == 0
        assert vsync.json["configuration"]["links"] is links
        assert ("action Link!Transmit" in vsync.json["counts"]) is (links and "--all-steps" in option)
    assert vsync("simulate", "--seed", "3", "--all-steps", "--service-only") == 2
    assert "--service-only cannot be combined with --all-steps" in vsync.err


@pytest.mark.long
def test_whole_nodes_ignore_service_only_with_a_warning(vsync: CommandLine, tmp_path: Path) -> None:
    """Releases accepted the two options together, so the run is made."""
    assert vsync("simulate", "--seed", "3", "--nodes", "--service-only", "-o", tmp_path / "3.jsonl") == 0
    assert "--service-only is ignored with --nodes" in vsync.err
    assert (tmp_path / "3.jsonl").is_file()


@pytest.mark.long
def test_on_a_terminal_a_simulation_writes_a_file(tmp_path: Path) -> None:
    """On a terminal the trace goes to a file, which replaces only earlier runs."""
    trace = tmp_path / "run.jsonl"
    for seed, code, expected in (
        (3, 0, "The trace is in run.jsonl."),
        (4, 0, "replacing the run with seed 3"),
        (5, 2, ""),
    ):
        if seed == 5:
            trace.write_text(HEADER + VIEW)
        ours, theirs = os.openpty()
        command = subprocess.Popen(
            as_process("simulate", "--seed", str(seed)),
            cwd=tmp_path,
            env=os.environ | {"COLUMNS": "80"},
            stdin=subprocess.DEVNULL,
            stdout=theirs,
            stderr=subprocess.STDOUT,
        )
        os.close(theirs)
        output = b""
        with contextlib.suppress(OSError):  # the other end has been closed
            while more := os.read(ours, 4096):
                output += more
        os.close(ours)
        assert command.wait(timeout=60) == code
        assert expected in output.decode()
        assert output.count(b"\n") < 25
    assert trace.read_text() == HEADER + VIEW
    assert "name another file with --output" in " ".join(output.decode().split())


def test_a_violating_run_is_reported_and_its_trace_kept(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A run that breaks a guarantee gives exit code 1, and its trace is written."""
    original = World._event

    def twice(self: World, event: str, process: Any, **fields: Any) -> None:
        for _ in range(2 if event == "deliver" else 1):
            original(self, event, process, **fields)

    monkeypatch.setattr(World, "_event", twice)
    no_faults = ("--site-crashes=0", "--process-crashes=0", "--wrong-suspicions=0")
    assert vsync("simulate", "--seed", "3", *no_faults, "-o", tmp_path / "3.jsonl") == 1
    assert "NoDuplication is violated (lines" in vsync.out
    assert vsync("check", tmp_path / "3.jsonl") == 1


def test_a_seed_is_the_same_bytes_in_every_process(tmp_path: Path) -> None:
    """The trace of a seed does not depend on the process, nor on Python's hash seed."""
    written = []
    for number in ("1", "2"):
        environment = os.environ | {"PYTHONHASHSEED": number}
        command = as_process("simulate", "--seed", "11", "--drawn")
        done = subprocess.run(command, env=environment, capture_output=True, timeout=120, check=True)
        assert b"guarantees hold" in done.stderr
        written.append(done.stdout)
    assert written[0] == written[1]
    assert len(written[0].splitlines()) > 100


def test_a_trace_that_does_not_fit_is_not_half_written(tmp_path: Path) -> None:
    """If a trace cannot be written completely, no part of it is left, and an old file stays as it was."""
    resource = pytest.importorskip("resource")

    def limit_file_size() -> None:
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (20_000, 20_000))

    (tmp_path / "old.jsonl").write_text("the old one")
    done = subprocess.run(
        as_process("simulate", "--seed", "1", "-o", tmp_path / "old.jsonl"),
        preexec_fn=limit_file_size,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == 2
    assert "old.jsonl: cannot write the file (File too large)" in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["old.jsonl"]
    assert (tmp_path / "old.jsonl").read_text() == "the old one"


@needs_proc
@pytest.mark.parametrize("is_pipe", [False, True])
def test_a_link_to_standard_output_is_like_a_dash(is_pipe: bool, tmp_path: Path) -> None:
    """The trace is alone there, the report goes to standard error, and the link stays."""
    (link := tmp_path / "link").symlink_to("/proc/self/fd/1")
    command = as_process("simulate", "--seed", "1", "--service-only", "--json", "-o", link)
    with (file := tmp_path / "file").open("wb") as opened:
        output = subprocess.PIPE if is_pipe else opened
        done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, timeout=120, check=True)
    assert link.is_symlink()
    lines = [json.loads(line) for line in (done.stdout or file.read_bytes()).splitlines()]
    assert len(lines) == json.loads(done.stderr)["lines"]


def test_a_place_that_cannot_be_written_to_is_reported(vsync: CommandLine, tmp_path: Path) -> None:
    """A missing directory, or a directory in the place of a file, is reported."""
    for path in (tmp_path / "missing" / "a.jsonl", tmp_path):
        assert vsync("simulate", "--seed", "1", "-o", path) == 2
        assert "cannot write the trace" in vsync.err
    assert list(tmp_path.iterdir()) == []


@needs_proc
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_simulation_that_is_stopped_leaves_nothing(tmp_path: Path, number: signal.Signals) -> None:
    """Ctrl-C ends all processes and removes all files, and the command says so."""
    words = ("simulate", "--seed", "1", "--multicasts", "100000", "-o", "long.jsonl")
    stop_in_the_middle(words, tmp_path, lambda place, _: bool(list(place.iterdir())), number)


def test_without_a_seed_one_is_chosen_and_printed(vsync: CommandLine, tmp_path: Path) -> None:
    """That seed gives the same trace again, and other runs get other seeds."""
    small = ("--sites=1", "--processes=1", "--multicasts=2", "--fault-phase-ms=50")
    seeds = []
    for _ in range(3):
        vsync("simulate", *small, "-o", tmp_path / "chosen.jsonl")
        seeds += re.findall(r"^Seed (\d+)", vsync.out)
    assert len(set(seeds)) > 1
    vsync("simulate", *small, "--seed", seeds[2], "-o", tmp_path / "given.jsonl")
    assert (tmp_path / "chosen.jsonl").read_bytes() == (tmp_path / "given.jsonl").read_bytes()


def test_no_replay_is_suggested_for_a_trace_without_moves(vsync: CommandLine, tmp_path: Path) -> None:
    """Service events alone cannot be replayed."""
    assert vsync("simulate", "--seed", "3", "--service-only", "-o", tmp_path / "3.jsonl") == 0
    assert "vsync replay" not in vsync.out


@pytest.mark.long
def test_an_option_with_the_value_zero_is_not_ignored_silently(vsync: CommandLine, tmp_path: Path) -> None:
    """Whole nodes may crash in spite of it."""
    assert vsync("simulate", "--seed", "3", "--nodes", "--site-crashes", "0", "-o", tmp_path / "3.jsonl") == 2
    assert "--nodes cannot be combined with --site-crashes" in vsync.err
