"""Help, completion, and the errors for wrong commands and options."""

import asyncio
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import shtab

from support.command_line import HEADER, VIEW, CommandLine, unwrapped, written
from support.effort import one_in
from support.paths import ROOT
from vsync import __version__
from vsync.cli import main
from vsync.cli.commands import COMMANDS, DEV, GROUPS
from vsync.cli.parser import load_command
from vsync.files.locate import traces_directory

TRACES = traces_directory()


TWO_VIOLATIONS = TRACES / "foreign" / "one_delivery_moved_across_a_view.jsonl"


def test_without_arguments_the_help_is_shown(vsync: CommandLine) -> None:
    """`vsync` alone prints the help, but its exit code is not that of success."""
    assert vsync() == 2
    for command in ("verify", "models", "simulate", "check", "replay"):
        assert command in vsync.err


def test_version_succeeds(vsync: CommandLine) -> None:
    """`--version` prints the version of the package."""
    for word in ("--version", "version"):
        assert vsync(word) == 0
        assert vsync.out == f"vsync {__version__}\n"


def test_the_first_screen_has_the_four_uses_in_the_order_of_the_readme(vsync: CommandLine) -> None:
    vsync("--help")
    listed = [line.split()[0] for line in vsync.out.splitlines()[:24] if line.startswith("  ")]
    first_screen = (ROOT / "README.md").read_text(encoding="utf-8").partition("\n## ")[0]
    uses = re.findall(r"\| `vsync (\w+)", first_screen)
    assert len(uses) == 4
    assert [name for name in listed if name in (*uses, *GROUPS["Run a cluster"])] == uses


def test_the_first_screen_says_where_hypothesis_and_trace_validation_are(vsync: CommandLine) -> None:
    vsync("--help")
    lines = {line.split()[0]: line for line in vsync.out.splitlines()[:24] if line.startswith("  ")}
    assert "Hypothesis" in lines["verify"]
    assert "--spec, validate traces" in lines["check"]


@pytest.mark.parametrize(("word", "advice"), [("4", "choose a lesson"), ("causal", "'vsync learn exercise causal'")])
def test_learn_says_how_to_reach_a_lesson_or_an_exercise(vsync: CommandLine, word: str, advice: str) -> None:
    assert vsync("learn", word) == 2
    assert advice in unwrapped(vsync.err)


def test_the_overview_groups_the_commands(vsync: CommandLine) -> None:
    """Each command is listed once under its heading, within 80 columns."""
    assert vsync("--help") == 0
    overview = vsync.out
    assert "cluster" in overview.splitlines()[0]
    assert max(map(len, overview.splitlines())) <= 80
    for heading, commands in GROUPS.items():
        listing = overview.partition(f"\n{heading}:\n")[2].partition("\n\n")[0]
        assert [line.split()[0] for line in listing.splitlines()] == list(commands)


def test_a_developers_command_without_dev_is_suggested(vsync: CommandLine) -> None:
    assert vsync("paths") == 2
    assert "Did you mean 'dev paths'?" in vsync.err


def test_an_unknown_command_suggests_a_similar_one(vsync: CommandLine) -> None:
    """An unknown command gets a suggestion, or a pointer to the help."""
    assert vsync("chekc", "x") == 2
    assert vsync.err == "vsync: unknown command 'chekc'. Did you mean 'check'?\n"
    assert vsync("dance") == 2
    assert "Run 'vsync --help' for a list of commands." in vsync.err
    assert vsync("check", "--dance", "x") == 2
    assert vsync("models", "--cores", "0") == 2
    assert "--cores: must be a whole number of at least 1, not '0'" in vsync.err


def test_wrong_arguments_get_a_hint(vsync: CommandLine, tmp_path: Path) -> None:
    """Unknown options, missing arguments and files in the place of a command are explained."""
    assert vsync("check", "--gaurantee", "FIFO", "x") == 2
    assert vsync.err == "vsync: unrecognized arguments: --gaurantee. Did you mean --guarantee?\n"
    assert vsync("check") == 2
    assert vsync.err == "vsync: the following arguments are required: FILE. See 'vsync check --help'.\n"
    trace = written(tmp_path / "run.jsonl", HEADER)
    assert vsync(trace) == 2
    assert f"Did you mean 'vsync check {trace}'?" in vsync.err


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("simulate", "--seed", "x"), "argument --seed: invalid int value: 'x'"),
        (("simulate", "--seed"), "argument --seed: expected one argument"),
        (("dev", "campaign", "--runs", "0"), "argument --runs: must be a whole number of at least 1, not '0'"),
        (("scenario", "--golden", "--write-golden"), "argument --write-golden: not allowed with argument --golden"),
    ],
)
def test_an_invalid_value_gets_the_message_of_argparse(
    vsync: CommandLine, words: tuple[str, ...], message: str
) -> None:
    """The message is argparse's, followed by the command that prints the help."""
    assert vsync(*words) == 2
    assert vsync.err.startswith(f"vsync: {message}. See 'vsync")


def test_files_may_come_before_and_after_options(vsync: CommandLine, tmp_path: Path) -> None:
    """Files can be named before and after options."""
    one, two = (written(tmp_path / name, HEADER, VIEW) for name in ("a.jsonl", "b.jsonl"))
    assert vsync("check", one, "--json", "--allow", "missing-logs", two) == 0
    assert [file["file"] for file in vsync.json["files"]] == [one, two]


@pytest.mark.parametrize(
    "words",
    [("chekc",), ("--json",), ("dev", "dance"), ("check",), ("check", "--cores", "0", "x"), ("replay", "a", "b")],
)
def test_with_json_a_usage_error_is_an_object(vsync: CommandLine, words: tuple[str, ...]) -> None:
    """With `--json`, errors are JSON objects, too."""
    assert vsync(*words, "--json") == 2
    assert (vsync.json["verdict"], vsync.json["exit_code"]) == ("not judged", 2)
    assert f"vsync: {vsync.json['error']}\n" == vsync.err


def test_with_json_an_internal_error_is_an_object(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """A program that reads the output gets an object, whatever goes wrong."""
    monkeypatch.setattr("vsync.cli.traces.explain.FileCheck", lambda *_: 1 // 0)
    assert vsync("explain", "run.jsonl", "--json") == 2
    assert vsync.json["verdict"] == "not judged"
    assert "ZeroDivisionError" in vsync.json["error"]
    assert "Traceback" in vsync.err


def test_help_imports_no_command() -> None:
    """Help imports only the names of the commands, so it is fast."""
    code = "import sys; from vsync.cli import main; main(sys.argv[1:]); print(*sys.modules, file=sys.stderr)"
    for words in (["--help"], ["help"], ["dev"]):
        done = subprocess.run([sys.executable, "-c", code, *words], capture_output=True, text=True, check=True)
        assert "check" in done.stdout or "paths" in done.stdout
        imported = set(done.stderr.split())
        own = {name for name in imported if name.startswith("vsync")}
        assert own == {
            "vsync",
            "vsync.stored_pickles",
            "vsync.version",
            "vsync.cli",
            "vsync.cli.commands",
        }
        assert not imported & {"argparse", "attrs", "json", "rich", "subprocess", "z3"}


def test_each_help_has_its_own_exit_codes(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each command says what its exit code 0 means, and its help lists the codes. The main ones have examples."""
    monkeypatch.setenv("COLUMNS", "80")
    commands = [load_command(name) for name in (*COMMANDS, *DEV)]
    assert [command.name for command in commands if 0 not in command.exit_codes] == []
    for command in commands:
        assert vsync(*command.name.split(), "--help") == 0
        listed = " ".join(f"{code} {meaning}" for code, meaning in command.exit_codes.items())
        assert unwrapped(vsync.out).endswith(f"exit codes: {listed}")
        assert "--json" in vsync.out
    for command in ("check", "explain", "show", "simulate", "replay", "scenario"):
        assert vsync("help", command) == 0
        assert f"  vsync {command}" in vsync.out.partition("examples:")[2]


@pytest.mark.long
@pytest.mark.skipif(shutil.which("bash") is None, reason="needs bash")
def test_bash_completes_commands_names_and_files(vsync: CommandLine, tmp_path: Path) -> None:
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


@pytest.mark.parametrize(
    "words",
    [
        ("explain", "--examples", "--guarantee", "FIFO"),
        ("explain", "--examples", "-o", "small.jsonl"),
        ("show", TWO_VIOLATIONS, "--guarantee", "WeakTotalOrder"),
        ("scenario", "--list", "--spec"),
        ("scenario", "--list", "--write-golden"),
        ("scenario", "flush", "--cores", "2"),
        ("dev", "cost", "--no-growth", "--sites", "4"),
        ("dev", "paths", "--list", "--mutants"),
        ("simulate", "--seed", "1", "--groups", "1", "--memberships", "2"),
    ],
)
def test_an_option_without_effect_is_refused(vsync: CommandLine, words: tuple[str | Path, ...]) -> None:
    """An option that would be ignored is refused, with the reason."""
    assert vsync(*words) == 2
    assert vsync.err.startswith("vsync: ")
    assert "See 'vsync" not in vsync.err, "argparse accepts the options"


@pytest.mark.parametrize("shell", one_in(3, shtab.SUPPORTED_SHELLS))
def test_each_offered_shell_gets_a_script(vsync: CommandLine, shell: str) -> None:
    assert vsync("completion", shell) == 0
    assert "assignment" in vsync.out


def test_paths_are_completed_whatever_the_usage_calls_them(vsync):
    assert vsync("completion", "bash") == 0
    for argument in ("grade_pos_1", "import_pos_1", "restore_pos_0", "restore_pos_1"):
        assert f"_shtab_vsync_{argument}_COMPGEN=" in vsync.out
    assert "_shtab_vsync_node___keys_COMPGEN=" in vsync.out


@pytest.mark.parametrize("words", [("--", "-a"), ("--all", "--", "-a"), ("b", "--all", "--", "-a")])
def test_what_follows_two_dashes_is_no_option(words: tuple[str, ...]) -> None:
    """A script can name any file, also one that begins with a dash."""
    assert load_command("check").parser.parse(words).file[-1] == "-a"


def test_no_kind_of_exception_looks_like_a_violation(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """Python would exit with 1 after one that is no `Exception`."""

    def cancel(*_: object) -> None:
        raise asyncio.CancelledError

    monkeypatch.setattr("vsync.cli.traces.explain.FileCheck", cancel)
    assert vsync("explain", "run.jsonl", "--json") == 2
    assert "CancelledError" in vsync.json["error"]


@pytest.mark.parametrize(("stream", "code"), [("stdout", 2), ("stderr", 0)])
def test_a_command_needs_standard_output_but_no_standard_error(tmp_path: Path, stream: str, code: int) -> None:
    """Python has None for a stream that the shell has closed, as with `2>&-`."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, stream, None)
        assert main(["check", written(tmp_path / "run.jsonl", HEADER, VIEW), "--allow", "missing-logs"]) == code


def test_the_report_stays_out_of_a_trace_on_standard_output(tmp_path: Path) -> None:
    """It goes to standard error, so the next program of a pipeline can read the trace."""
    words = ["check", "--merge", written(tmp_path / "a.jsonl", HEADER, VIEW), "-o", "/dev/stdout", "--json"]
    done = subprocess.run([sys.executable, "-m", "vsync", *words], capture_output=True, text=True, check=False)
    assert "vsync-trace" in done.stdout
    assert "exit_code" in done.stderr
