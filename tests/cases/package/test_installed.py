"""An installation is enough: the commands of the README and of the help texts run without a checkout."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from support.pages import Page
from support.paths import ROOT
from vsync.cli.commands import COMMANDS, DEV
from vsync.cli.parser import load_command

RUN = """
import json, sys
from vsync.cli import main
for words in json.loads(sys.argv[1]):
    print("$", *words, file=sys.stderr, flush=True)
    code = main(words)
    violated = words[-1] == "--examples" or any(word.startswith("traces/bad/") for word in words)
    assert code == violated, code
"""
"""Runs commands; only those that are about traces with violations may find any."""
APPLICATION = """
import asyncio

from vsync.testing import simulate


async def main(node):
    async with node.join("chat") as group:
        await group.abcast(node.number)
        await asyncio.sleep(1)


async def faults(cluster):
    await asyncio.sleep(0.9)
    cluster.crash(3)


if __name__ == "__main__":
    simulate(main, faults=faults, seconds=2, record="recordings", journal="journals/node.journal")
"""
"""Writes the files that the examples of `vsync replay` name."""
SLOW = {"dev", "demo", "verify", "models", "learn", "--spec", "--minimise"}
NEED_A_NODE = {"node", "status", "inspect", "member", "backup", "restore", "evict", "force-quorum", "force-recovery"}
NEED_A_SOLUTION = {"grade"}
WITHOUT_CHECKOUT = (
    ("dev", "bench", "hypothesis", "--examples", "1"),
    ("dev", "prove", "--list"),
    ("models", "--list"),
    ("learn", "--copy", "course"),
)
"""Commands that use the specification, the proofs, the state machines of the tests and the manual."""


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with the package as the wheel has it, by what pyproject.toml says."""
    place = tmp_path_factory.mktemp("site-packages")
    wheel = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["tool"]["hatch"]["build"]["targets"]
    packages = {package: Path(package).name for package in wheel["wheel"]["packages"]}
    for source, target in (packages | wheel["wheel"]["force-include"]).items():
        if (ROOT / source).is_file():
            (place / target).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / source, place / target)
        else:
            shutil.copytree(ROOT / source, place / target, ignore=shutil.ignore_patterns("__pycache__", ".*"))
    return place


def run_installed(installed: Path, folder: Path, *commands: tuple[str, ...]) -> None:
    """Run commands in a folder, and check their exit codes."""
    words = [sys.executable, "-P", "-c", RUN, json.dumps(commands)]
    environment = os.environ | {"PYTHONPATH": str(installed)}
    done = subprocess.run(words, cwd=folder, env=environment, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stderr


def documented() -> list[tuple[str, ...]]:
    """Return the quick commands of the README and of the help texts, beginning with those that write traces."""
    commands = list(Page(ROOT / "README.md").vsync_commands())
    examples = [example for name in (*COMMANDS, *DEV) for example in load_command(name).examples]
    commands += [shlex.split(example.partition(" > ")[0])[1:] for example in examples]
    quick = dict.fromkeys(tuple(words) for words in commands if not (SLOW | NEED_A_NODE | NEED_A_SOLUTION) & {*words})
    return sorted(quick, key=lambda words: words[0] != "simulate")


def test_the_commands_of_the_readme_and_help_texts_run(installed: Path, tmp_path: Path) -> None:
    """They run in a folder that `vsync examples` has written, beside a sample run."""
    (tmp_path / "logs").mkdir()
    shutil.copy(ROOT / "traces/good/service/virtual_synchrony.jsonl", tmp_path / "logs/alpha.jsonl")
    shutil.copy(ROOT / "traces/scenarios/flush/join_during_a_flush.story", tmp_path / "my.story")
    (tmp_path / "journals").mkdir()
    (tmp_path / "app.py").write_text(APPLICATION)
    subprocess.run([sys.executable, "app.py"], cwd=tmp_path, check=True, capture_output=True)
    commands = documented()
    assert len(commands) > 10
    run_installed(installed, tmp_path, ("examples", "."), ("scenario", "handover", "-o", "run.jsonl"), *commands)


@pytest.mark.long
def test_nothing_needs_the_checkout(installed: Path, tmp_path: Path) -> None:
    """The specification, the state machines of the tests and the manual come with the package."""
    run_installed(installed, tmp_path, *WITHOUT_CHECKOUT)


def test_the_records_of_the_mutants_need_the_checkout(installed: Path, tmp_path: Path) -> None:
    """The wheel does not have them, and without them every mutant would seem never to have been tried."""
    with pytest.raises(AssertionError, match=r"records\s+of\s+the\s+mutants\s+are\s+missing"):
        run_installed(installed, tmp_path, ("dev", "mutants", "--by-rule", "--list"))
