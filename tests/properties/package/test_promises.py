"""What 0.1.0 offered goes on: imports, options of commands, and the keys of what they write with `--json`."""

import re
from pathlib import Path

import pytest

from support.command_line import Spoken
from support.promises import RELEASED, missing_keys
from vsync.locate import traces_directory

BAD = str(traces_directory() / "bad" / "virtual_synchrony" / "survivor_lacks_a_message.jsonl")
RUN = "run.jsonl"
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

`verify` and `prove` are held to the same where they run, in test_models_and_verify and test_prove.
"""


@pytest.mark.parametrize("module", RELEASED["imports"])
def test_each_import_goes_on(module: str) -> None:
    """A module may have moved: its old name goes on, with all that it had."""
    names = RELEASED["imports"][module]
    exec(f"from {module} import {', '.join(names)}" if names else f"import {module}", {})


@pytest.mark.parametrize("command", RELEASED["options"])
def test_each_option_goes_on(command: str, vsync: Spoken) -> None:
    """The command answers by its old name, and its help has the options."""
    assert vsync(command, "--help") == 0
    said = set(re.findall(r"(?<![\w-])--?[a-z][a-z-]*", vsync.out))
    assert [option for option in RELEASED["options"][command] if option not in said] == []


@pytest.mark.parametrize("command", COMMANDS)
def test_each_key_goes_on(command: str, tmp_path: Path, vsync: Spoken, monkeypatch: pytest.MonkeyPatch) -> None:
    """Programs that read what a command writes find what they look for."""
    monkeypatch.chdir(tmp_path)
    if RUN in COMMANDS[command]:
        assert vsync("simulate", "--seed", "7", "--sites", "3", "--processes", "3", "-o", RUN) == 0
    assert vsync(command, *COMMANDS[command], "--json") == (BAD in COMMANDS[command]), vsync.err
    assert missing_keys(vsync.json) == []


def test_a_missing_key_is_told() -> None:
    """At the top, in an object, and in any element of a list; what is empty lacks nothing."""
    common = {"command": "replay", "version": "", "verdict": "", "exit_code": 0, "error": None}
    assert "moves" in missing_keys(common)
    listed = {**common, "command": "paths", "models": [{"model": "A"}]}
    assert "models[].checks" in missing_keys(listed)
    assert missing_keys({**listed, "models": []}) == []
