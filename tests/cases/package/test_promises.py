"""Backward compatibility with the first release: imports, options of commands, and keys of `--json` output."""

import re
from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.promises import RELEASED, missing_keys
from vsync.locate import traces_directory

BAD = str(traces_directory() / "bad" / "virtual_synchrony" / "survivor_lacks_a_message.jsonl")
RUN = "run.jsonl"
NEED_JAVA = {"campaign", "check", "models", "negatives", "paths"}
COMMANDS = {
    "bench": ("--only", "judge", "simulate", "hypothesis", "--events", "1000", "--runs", "1", "--examples", "1"),
    "campaign": ("--runs", "1", "--cores", "1"),
    "check": (BAD, "--spec"),
    "cost": ("--no-growth",),
    "explain": (BAD,),
    "models": ("MCAbcastLiveAnswered",),
    "negatives": (RUN, "--each", "1"),
    "paths": ("PathsFlushSmall",),
    "replay": (RUN,),
    "scenario": ("join_during_a_flush",),
    "show": (BAD, "-o", "bad.html"),
    "simulate": ("--seed", "7", "--sites", "3", "--processes", "3", "-o", "again.jsonl"),
}
"""The smallest arguments with which a command writes all its keys.

The keys of `verify` and `prove` are checked in the tests that run those commands.
"""


@pytest.mark.parametrize("module", RELEASED["imports"])
def test_each_released_import_works(module: str) -> None:
    """A module that has moved keeps its old name, and all its released members."""
    names = RELEASED["imports"][module]
    exec(f"from {module} import {', '.join(names)}" if names else f"import {module}", {})


@pytest.mark.parametrize("command", RELEASED["options"])
def test_each_released_option_exists(command: str, vsync: CommandLine) -> None:
    """The command is found by its old name, and its help lists the options."""
    assert vsync(command, "--help") == 0
    offered = set(re.findall(r"(?<![\w-])--?[a-z][a-z-]*", vsync.out))
    assert [option for option in RELEASED["options"][command] if option not in offered] == []


@pytest.mark.parametrize("command", [pytest.param(c, marks=[pytest.mark.java] * (c in NEED_JAVA)) for c in COMMANDS])
def test_each_released_json_key_is_written(
    command: str, tmp_path: Path, vsync: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Programs that read the output of a command still find their keys."""
    monkeypatch.chdir(tmp_path)
    if RUN in COMMANDS[command]:
        assert vsync("simulate", "--seed", "7", "--sites", "3", "--processes", "3", "-o", RUN) == 0
    assert vsync(command, *COMMANDS[command], "--json") == (BAD in COMMANDS[command]), vsync.err
    assert missing_keys(vsync.json) == []


def test_a_missing_key_is_reported() -> None:
    """It may be missing at the top, in an object, or in any element of a list. An empty list lacks nothing."""
    common = {"command": "replay", "version": "", "verdict": "", "exit_code": 0, "error": None}
    assert "moves" in missing_keys(common)
    listed = {**common, "command": "paths", "models": [{"model": "A"}]}
    assert "models[].checks" in missing_keys(listed)
    assert missing_keys({**listed, "models": []}) == []
