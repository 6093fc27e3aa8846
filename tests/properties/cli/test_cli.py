"""Commands end with 0, 1 or 2, explain their errors, and leave nothing behind."""

import contextlib
import gzip
import io
import json
import os
import pty
import resource
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

import attrs
import pytest

from support.command_line import HEADER, VIEW, Spoken, as_process, needs_proc, stop_in_the_middle, written
from vsync.cli.simulate import MEANINGS
from vsync.locate import traces_directory
from vsync.sim.configuration import Configuration
from vsync.sim.world import World
from vsync.traces.writer import encoded

# --------------------------------------------------------------------------------------- the command line


def test_without_arguments_the_help_is_shown(vsync: Spoken) -> None:
    """`vsync` alone prints the help, but its exit code is not that of success."""
    assert vsync() == 2
    for command in ("verify", "models", "simulate", "check", "replay"):
        assert command in vsync.err


def test_help_and_version_are_answers(vsync: Spoken) -> None:
    """Asking for help or the version succeeds."""
    assert vsync("--version") == 0
    assert vsync.out.startswith("vsync ")
    for command in ("verify", "models", "simulate", "check", "replay"):
        assert vsync(command, "--help") == 0
        assert "--json" in vsync.out


def test_an_unknown_command_is_told_with_the_nearest(vsync: Spoken) -> None:
    """An unknown command is answered with the most similar one."""
    assert vsync("chekc", "x") == 2
    assert vsync.err == "vsync: expected a command, came 'chekc': did you mean check?\n"
    assert vsync("dance") == 2
    assert "choose from demo, key, node, status, go-on, evict, force-recovery, check, import" in vsync.err
    assert vsync("check", "--dance", "x") == 2
    assert vsync("models", "--cores", "0") == 2
    assert "expected a number of at least 1 for --cores, came '0'" in vsync.err


def test_a_mistake_in_the_words_is_told_with_what_was_meant(vsync: Spoken, tmp_path: Path) -> None:
    """Unknown options, missing arguments and files in the place of a command are explained."""
    assert vsync("check", "--gaurantee", "FIFO", "x") == 2
    assert vsync.err == "vsync: expected arguments of vsync check, came --gaurantee: did you mean --guarantee?\n"
    assert vsync("check") == 2
    assert vsync.err == "vsync: expected FILE, but there is nothing: see vsync check --help\n"
    trace = written(tmp_path / "run.jsonl", HEADER)
    assert vsync(trace) == 2
    assert f"did you mean vsync check {trace}?" in vsync.err


@pytest.mark.parametrize(
    ("words", "told"),
    [
        (("simulate", "--seed", "x"), "expected a whole number for --seed, came 'x'"),
        (("simulate", "--seed"), "expected a value after --seed, but there is none"),
        (("campaign", "--runs", "0"), "expected a number of at least 1 for --runs, came '0'"),
        (("scenario", "--golden", "--write-golden"), "expected either --golden or --write-golden, came both"),
    ],
)
def test_a_slip_in_an_option_is_told_like_any_other(vsync: Spoken, words: tuple[str, ...], told: str) -> None:
    """What was expected comes first, then what came."""
    assert vsync(*words) == 2
    assert vsync.err.startswith(f"vsync: {told}: see vsync")


def test_files_may_stand_before_and_after_options(vsync: Spoken, tmp_path: Path) -> None:
    """Files can be named before and after options."""
    one, two = (written(tmp_path / name, HEADER, VIEW) for name in ("a.jsonl", "b.jsonl"))
    assert vsync("check", one, "--json", two) == 0
    assert [file["file"] for file in vsync.json["files"]] == [one, two]


@pytest.mark.parametrize(
    "words",
    [("chekc",), ("--json",), ("dev", "dance"), ("check",), ("check", "--cores", "0", "x"), ("replay", "a", "b")],
)
def test_with_json_a_mistake_is_an_object_too(vsync: Spoken, words: tuple[str, ...]) -> None:
    """With `--json`, errors are JSON objects, too."""
    assert vsync(*words, "--json") == 2
    assert (vsync.json["verdict"], vsync.json["exit_code"]) == ("not judged", 2)
    assert f"vsync: {vsync.json['error']}\n" == vsync.err


def test_with_json_a_defect_is_an_object_too(vsync: Spoken, monkeypatch: pytest.MonkeyPatch) -> None:
    """Whoever reads the answer by program gets one, whatever goes wrong."""
    monkeypatch.setattr("vsync.cli.explain.Examination", lambda *_: 1 // 0)
    assert vsync("explain", "run.jsonl", "--json") == 2
    assert vsync.json["verdict"] == "not judged"
    assert "ZeroDivisionError" in vsync.json["error"]
    assert "Traceback" in vsync.err


def test_help_answers_at_once() -> None:
    """Help imports only the names of the commands, so it is fast."""
    code = "import sys; from vsync.cli import main; main(sys.argv[1:]); print(*sys.modules, file=sys.stderr)"
    for words in (["--help"], ["help"], ["dev"]):
        done = subprocess.run([sys.executable, "-c", code, *words], capture_output=True, text=True, check=True)
        assert "check" in done.stdout or "paths" in done.stdout
        imported = set(done.stderr.split())
        assert {name for name in imported if name.startswith("vsync")} <= {
            "vsync",
            "vsync.cli",
            "vsync.cli.commands",
            "vsync.moved",
        }
        assert not imported & {"argparse", "attrs", "json", "rich", "subprocess", "z3"}


def test_the_help_of_a_command_fits_a_screen(vsync: Spoken, monkeypatch: pytest.MonkeyPatch) -> None:
    """The help of the everyday commands has its examples, and fits a terminal."""
    monkeypatch.setenv("COLUMNS", "80")
    for command in ("check", "explain", "show", "simulate", "replay", "scenario"):
        assert vsync("help", command) == 0
        assert f"  vsync {command}" in vsync.out.partition("example")[2]
        assert len(vsync.out.splitlines()) <= 30, command


@pytest.mark.skipif(shutil.which("bash") is None, reason="asks bash")
def test_bash_completes_commands_names_and_files(vsync: Spoken, tmp_path: Path) -> None:
    """The completion script makes bash offer commands, options, names and files where they fit."""
    assert vsync("completion", "bash") == 0
    (tmp_path / "script").write_text(vsync.out)
    written(tmp_path / "run.jsonl", HEADER)
    for words, expected in {
        "vsync ch": "check",
        "vsync dev ca": "campaign",
        "vsync check --gua": "--guarantee",
        "vsync check --guarantee Vir": "VirtualSynchrony",
        "vsync check ru": "run.jsonl",
        "vsync scenario flush/join_dur": "flush/join_during_a_flush",
    }.items():
        typed = words.split()
        ask = f"source ./script; COMP_WORDS=({' '.join(typed)}); COMP_CWORD={len(typed) - 1}; _shtab_vsync vsync "
        ask += f"{typed[-1]} {typed[-2]}; echo ${{COMPREPLY[@]}}"
        done = subprocess.run(["bash", "-c", ask], cwd=tmp_path, capture_output=True, text=True, check=True)
        assert expected in done.stdout.split(), words


# -------------------------------------------------------------------------------------------------- check


def test_good_traces_hold_and_bad_ones_name_guarantee_and_lines(vsync: Spoken) -> None:
    """`check` takes directories, and names guarantee, lines and reason for each violation."""
    assert vsync("check", traces_directory() / "good") == 0
    bad = traces_directory() / "bad" / "virtual_synchrony" / "survivor_lacks_a_message.jsonl"
    assert vsync("check", bad) == 1
    assert "violated: VirtualSynchrony" in vsync.out
    assert vsync("check", bad, "--json") == 1
    (file,) = vsync.json["files"]
    assert vsync.json["verdict"] == file["verdict"] == "violated"
    (violated,) = [each for each in file["judgement"]["findings"] if each["status"] == "violated"]
    assert violated["guarantee"] == "VirtualSynchrony"
    assert violated["violation"]["sentence"]
    assert vsync("check", bad, "--guarantee", "FIFO", "--guarantee", "SelfInclusion") == 0


def test_the_worst_file_decides(vsync: Spoken, tmp_path: Path) -> None:
    """If one file cannot be judged, the exit code is 2, and the others are still judged."""
    bad = traces_directory() / "bad" / "fifo"
    assert vsync("check", bad, tmp_path / "missing.jsonl", traces_directory() / "good") == 2
    assert "violated: FIFO" in vsync.out
    assert "missing.jsonl: not judged: expected a trace file" in vsync.out
    assert vsync("check", bad / "*.jsonl", "--json") == 1
    assert len(vsync.json["files"]) == len(list(bad.glob("*.jsonl")))


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("", "whose first line is a header, but there is nothing"),
        ('{"format":"vsync-tr', "only the beginning of a line"),
        ("hello\n", "line 1: expected a JSON object, but came 'hello'"),
        (VIEW, "line 1: expected a header"),
        ('{"format":"vsync-trace","version":99}\n', "version 99"),
        (HEADER + "{]\n" + VIEW, "line 2: expected a JSON object, but came '{]'"),
        (HEADER + '{"event":"install","process":"a"}\n', "line 2"),
        (HEADER + VIEW.replace('"a","b"', ""), 'line 2: expected at least one name in "members"'),
        (HEADER.replace("1}", '1,"processes":["b"]}') + VIEW, "line 2: expected a process from the header"),
        (
            HEADER + '{"event":"crash","process":"a"}\n' + VIEW,
            "line 3: expected no event of a after its crash",
        ),
        ("\x00\x01\x02\n", "line 1"),
    ],
)
def test_what_is_no_trace_is_refused_with_its_line(vsync: Spoken, tmp_path: Path, content: str, message: str) -> None:
    """For a file that is no trace, the error names the line, what was expected and what came."""
    path = written(tmp_path / "bad.jsonl", content)
    for command in (("check",), ("check", "--spec")):
        assert vsync(*command, path) == 2
        assert message in vsync.out
        assert vsync(*command, "--json", path) == 2
        assert message in vsync.json["files"][0]["error"]
    assert vsync("replay", path) == 2
    assert "bad.jsonl" in vsync.err


def test_a_trace_that_puts_nothing_to_the_test_is_not_judged(vsync: Spoken, tmp_path: Path) -> None:
    """A trace without events is not judged: exit code 2."""
    assert vsync("check", written(tmp_path / "empty.jsonl", HEADER)) == 2
    assert "puts no guarantee to the test" in vsync.out


def test_a_trace_that_stops_in_mid_line_is_judged_up_to_there(vsync: Spoken, tmp_path: Path) -> None:
    """An incomplete last line is ignored, and the command says so."""
    path = written(tmp_path / "cut.jsonl", HEADER, VIEW, VIEW[:40])
    assert vsync("check", path) == 0
    assert "stops in its middle: judged up to there" in vsync.out
    assert vsync("check", path, "--json") == 0
    assert vsync.json["files"][0]["judgement"]["truncated"] is True


def test_a_directory_has_traces_in_capitals_and_packed(vsync: Spoken, tmp_path: Path) -> None:
    """A directory's traces may also end in `.JSONL` and `.jsonl.gz`."""
    for name in ("a.jsonl", "B.JSONL"):
        written(tmp_path / name, HEADER, VIEW)
    (tmp_path / "c.jsonl.gz").write_bytes(gzip.compress((HEADER + VIEW).encode()))
    written(tmp_path / "notes.txt", "none")
    assert vsync("check", tmp_path, "--json") == 0
    assert [Path(each["file"]).name for each in vsync.json["files"]] == ["B.JSONL", "a.jsonl", "c.jsonl.gz"]


def test_each_trace_of_a_file_is_judged_by_itself(vsync: Spoken, tmp_path: Path) -> None:
    """Several traces in one file get separate verdicts, with the line numbers of the file."""
    bad = (traces_directory() / "bad" / "fifo" / "overtaken.jsonl").read_text(encoding="utf-8")
    both = written(tmp_path / "both.jsonl", HEADER, VIEW, bad)
    assert vsync("check", both, "--json") == 1
    good, broken = vsync.json["files"]
    assert (good["verdict"], broken["verdict"]) == ("holds", "violated")
    assert broken["file"] == f"{both} (from line 3)"
    (violated,) = [each for each in broken["judgement"]["findings"] if each["status"] == "violated"]
    assert violated["violation"]["line"] > 3
    assert vsync("check", both) == 1
    assert vsync.out.startswith("2 traces: 1 holds, 1 does not hold")
    assert vsync("explain", both) == 2
    assert "line 3: expected an event, but another trace begins here" in vsync.err


def test_words_that_mean_no_file_are_refused(vsync: Spoken, tmp_path: Path) -> None:
    """An empty directory, a pattern without matches and an unknown guarantee are refused."""
    assert vsync("check", tmp_path) == 2
    assert "expected traces (.jsonl), but there are none" in vsync.err
    assert vsync("check", tmp_path / "*.jsonl") == 2
    assert "correct the pattern" in vsync.err
    assert vsync("check", written(tmp_path / "a.jsonl", HEADER, VIEW), "--guarantee", "Fifo", "--json") == 2
    assert "expected names of guarantees" in vsync.json["error"]


def test_standard_input_is_a_trace(vsync: Spoken, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """`-` is judged like a file, also by TLC."""
    bad = traces_directory() / "bad" / "fifo" / "overtaken.jsonl"
    for more in ((), ("--spec",)):
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(bad.read_bytes())))
        assert vsync("check", "-", *more) == 1
        assert vsync.out.startswith("standard input: violated: FIFO")


# ----------------------------------------------------------------------------------- simulate and replay


def test_each_field_of_the_configuration_is_a_flag(vsync: Spoken, tmp_path: Path) -> None:
    """Each field of the configuration has an option, and its value is in the trace's header."""
    assert set(MEANINGS) == {field.name for field in attrs.fields(Configuration)}
    defaults = attrs.asdict(Configuration())
    given = {
        name: True if isinstance(default, bool) else number
        for number, (name, default) in enumerate(defaults.items(), start=1)
    }
    given["memberships"] = given["groups"]  # a process is in each group once
    flags = [f"--{name.replace('_', '-')}" + ("" if value is True else f"={value}") for name, value in given.items()]
    assert vsync("simulate", "--seed", "7", "-o", tmp_path / "7.jsonl", *flags) == 0
    with open(tmp_path / "7.jsonl") as trace:
        header = json.loads(trace.readline())
    assert header["configuration"] == given
    assert (header["seed"], header["source"]) == (7, "vsync simulate")
    assert vsync("simulate", "--seed", "1", "--sites", "0", "-o", tmp_path / "0.jsonl") == 2
    assert "sites" in vsync.err
    assert not (tmp_path / "0.jsonl").exists()


def test_an_option_about_links_implies_them(vsync: Spoken, tmp_path: Path) -> None:
    """Options for datagrams imply `--links`."""
    for option, links in (["--loss", "10"], True), (["--all-steps"], True), (["--all-steps", "--detector"], False):
        assert vsync("simulate", "--seed", "3", *option, "-o", tmp_path / "3.jsonl", "--json") == 0
        assert vsync.json["configuration"]["links"] is links
        assert ("action Link!Transmit" in vsync.json["counts"]) is (links and "--all-steps" in option)
    assert vsync("simulate", "--seed", "3", "--all-steps", "--service-only") == 2
    assert "expected --service-only without --all-steps" in vsync.err


def test_on_a_terminal_a_simulation_writes_a_file(tmp_path: Path) -> None:
    """On a terminal the trace goes to a file, which replaces only earlier runs."""
    trace = tmp_path / "run.jsonl"
    for seed, code, told in (3, 0, "The trace is in run.jsonl."), (4, 0, "in place of the run with seed 3"), (5, 2, ""):
        if seed == 5:
            trace.write_text(HEADER + VIEW)
        ours, theirs = pty.openpty()
        command = subprocess.Popen(
            as_process("simulate", "--seed", str(seed)),
            cwd=tmp_path,
            env=os.environ | {"COLUMNS": "80"},
            stdin=subprocess.DEVNULL,
            stdout=theirs,
            stderr=subprocess.STDOUT,
        )
        os.close(theirs)
        said = b""
        with contextlib.suppress(OSError):  # the other end has been closed
            while more := os.read(ours, 4096):
                said += more
        os.close(ours)
        assert command.wait(timeout=60) == code
        assert told in said.decode()
        assert said.count(b"\n") < 25
    assert trace.read_text() == HEADER + VIEW
    assert "name another file with --output" in " ".join(said.decode().split())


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


def test_a_violating_run_is_told_and_kept(vsync: Spoken, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A run that breaks a guarantee gives exit code 1, and its trace is written."""
    original = World._event

    def twice(self: World, event: str, process: Any, **fields: Any) -> None:
        for _ in range(2 if event == "deliver" else 1):
            original(self, event, process, **fields)

    monkeypatch.setattr(World, "_event", twice)
    assert vsync("simulate", "--seed", "3", "-o", tmp_path / "3.jsonl") == 1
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


# ------------------------------------------------------------------------------------------- both judges


def test_a_step_that_the_specification_forbids_is_named(vsync: Spoken, tmp_path: Path) -> None:
    """TLC judges protocol events, and names the line and the variable with a wrong value."""
    trace = tmp_path / "1.jsonl"
    assert vsync("simulate", "--seed", "1", "--drawn", "-o", trace) == 0
    lines = trace.read_text().splitlines(keepends=True)
    number = [index for index, line in enumerate(lines) if '"action":"SiteViews!Acknowledge"' in line][1]
    fields = json.loads(lines[number])
    fields["variables"]["promised"] += 1
    lines[number] = encoded(fields).decode()
    trace.write_text("".join(lines))
    assert vsync("check", "--spec", trace, "--json") == 1
    (file,) = vsync.json["files"]
    assert file["judgement"]["accepted"], "the guarantees are not concerned"
    assert file["spec"]["rejected"]["line"] == number + 1
    assert "promised" in file["spec"]["rejected"]["reason"]
    assert f"does not allow line {number + 1}:" in file["disagreement"]


def test_a_campaign_tells_its_rate_and_makes_runs_twice(vsync: Spoken, tmp_path: Path) -> None:
    """A campaign reports its speed, and how many runs were made twice."""
    assert vsync("campaign", "--runs", "6", "--twice", "3", "--keep", tmp_path / "kept", "--json") == 0
    (campaign,) = vsync.json["campaigns"]
    assert (campaign["runs"], campaign["twice"]) == (6, 2)
    assert vsync.json["runs_per_second"] > 0
    assert not (tmp_path / "kept").exists()


def test_a_campaign_finds_a_run_that_is_not_the_same_twice(
    vsync: Spoken, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A run that differs when it is repeated gives exit code 1 and the first line that differs."""
    calls = iter(range(10**9))
    original = World._event

    def numbered(self: World, event: str, process: Any, **fields: Any) -> None:
        original(self, event, process, **fields, call=next(calls))

    monkeypatch.setattr(World, "_event", numbered)
    assert vsync("campaign", "--runs", "1", "--twice", "1", "--cores", "1", "--keep", tmp_path / "kept") == 1
    assert "made twice, the run is another from line" in vsync.out


# ------------------------------------------------------------------------- what is stopped leaves nothing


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


def test_a_trace_that_does_not_fit_is_not_half_written(tmp_path: Path) -> None:
    """If a trace cannot be written completely, no part of it is left, and an old file stays as it was."""

    def little_room() -> None:
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (20_000, 20_000))

    (tmp_path / "old.jsonl").write_text("the old one")
    done = subprocess.run(
        as_process("simulate", "--seed", "1", "-o", tmp_path / "old.jsonl"),
        preexec_fn=little_room,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == 2
    assert "expected to read and write" in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["old.jsonl"]
    assert (tmp_path / "old.jsonl").read_text() == "the old one"


def test_a_place_that_cannot_be_written_to_is_told(vsync: Spoken, tmp_path: Path) -> None:
    """A missing directory, or a directory in the place of a file, is reported."""
    for path in (tmp_path / "missing" / "a.jsonl", tmp_path):
        assert vsync("simulate", "--seed", "1", "-o", path) == 2
        assert "expected a place to write a trace to" in vsync.err
    assert list(tmp_path.iterdir()) == []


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


@needs_proc
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_simulation_that_is_stopped_leaves_nothing(tmp_path: Path, number: signal.Signals) -> None:
    """Ctrl-C ends all processes and removes all files, and the command says so."""
    words = ("simulate", "--seed", "1", "--multicasts", "100000", "-o", "long.jsonl")
    stop_in_the_middle(words, tmp_path, lambda place, _: bool(list(place.iterdir())), number)
