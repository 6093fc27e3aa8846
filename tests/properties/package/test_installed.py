"""What is installed is enough: the commands of the pages run in any folder, without a checkout."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tomllib
from importlib import import_module
from pathlib import Path

import pytest

from properties.docs.test_pages import PAGES, ROOT, commands
from vsync.cli.commands import EVERYDAY, module_of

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
SLOW = {
    "evict",
    "force-recovery",
    "verify",
    "models",
    "dev",
    "status",
    "node",
    "go-on",
    "learn",
    "--live",
    "--spec",
    "--storm-ms",
    "--minimise",
}
"""Words of commands that take longer than a test may, or need a node that runs."""
WITHOUT_CHECKOUT = (
    ("dev", "bench", "--only", "hypothesis", "--examples", "1"),
    ("dev", "mutants", "--list", "--full"),
    ("dev", "prove", "--list"),
    ("models", "--list"),
)
"""Commands that use the specification, the proofs and the state machines of the tests."""


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with the package as the wheel has it, by what pyproject.toml says."""
    place = tmp_path_factory.mktemp("site-packages")
    wheel = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["tool"]["hatch"]["build"]["targets"]
    packages = {package: Path(package).name for package in wheel["wheel"]["packages"]}
    for source, target in (packages | wheel["wheel"]["force-include"]).items():
        shutil.copytree(ROOT / source, place / target, ignore=shutil.ignore_patterns("__pycache__", ".*"))
    return place


def run_installed(installed: Path, folder: Path, *typed: tuple[str, ...]) -> None:
    """Runs commands in a folder, and holds that each says what it has to."""
    words = [sys.executable, "-P", "-c", RUN, json.dumps(typed)]
    environment = os.environ | {"PYTHONPATH": str(installed)}
    done = subprocess.run(words, cwd=folder, env=environment, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stderr


def documented() -> list[tuple[str, ...]]:
    """The commands that pages and help texts have people type, without the slow ones; first those that write traces."""
    typed = [words for page in PAGES for words, complete in commands(page.read_text(encoding="utf-8")) if complete]
    for name in EVERYDAY:
        typed += [shlex.split(each)[1:] for each in getattr(import_module(module_of(name)), "EXAMPLES", ())]
    quick = dict.fromkeys(tuple(words) for words in typed if not SLOW & {*words})
    return sorted(quick, key=lambda words: words[0] != "simulate")


def test_the_commands_of_pages_and_help_texts_run(installed: Path, tmp_path: Path) -> None:
    """They run where `vsync examples` has written its files, beside what the pages have people write themselves."""
    run_installed(installed, tmp_path, ("examples", "."))
    trace = tmp_path / "traces" / "good" / "service" / "virtual_synchrony.jsonl"
    for own in ("logs/alpha.jsonl", ".hypothesis/vsync/CounterMachine.jsonl", "found/MCVirtualSynchrony_AnySet.jsonl"):
        (tmp_path / own).parent.mkdir(parents=True)
        shutil.copy(trace, tmp_path / own)
    shutil.copy(tmp_path / "traces" / "scenarios" / "flush" / "join_during_a_flush.story", tmp_path / "my.story")
    (module,) = re.findall(
        r"```python\n(# cluster\.py\n.*?)```", (ROOT / "traces" / "README.md").read_text("utf-8"), re.S
    )
    (tmp_path / "cluster.py").write_text(module, encoding="utf-8")
    typed = documented()
    assert len(typed) > 15
    run_installed(installed, tmp_path, *typed)


def test_nothing_needs_the_checkout(installed: Path, tmp_path: Path) -> None:
    """The specification and the state machines of the tests come with the package."""
    run_installed(installed, tmp_path, *WITHOUT_CHECKOUT)
