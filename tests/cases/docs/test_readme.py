"""The README shows one rule in TLA+ and in Python, and a command that objects if they differ.

`test_examples.py` compares both quotations with their files, and runs the command.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support.pages import Page
from support.paths import ROOT

README = Page(ROOT / "README.md")
ACTION, METHOD = (block for block in README.blocks if "excerpt" in block.directives)


def test_it_has_at_most_900_words() -> None:
    assert len(README.text.split()) <= 900


def test_it_quotes_a_whole_action_and_its_whole_method() -> None:
    """A line that is added at the end of either would leave the quotation a part of its file."""
    module, name = Path(ACTION.directives["excerpt"]).stem, ACTION.text.partition("(")[0]
    assert METHOD.text.lstrip().startswith(f'@action("{module}!{name}")')
    for block in (ACTION, METHOD):
        assert f"\n{block.text}\n" in (ROOT / block.directives["excerpt"]).read_text(encoding="utf-8")


@pytest.mark.long
@pytest.mark.java
def test_its_command_objects_to_the_edit_that_it_suggests(tmp_path: Path) -> None:
    """The report names the false condition and the Python method."""
    [(old, new)] = re.findall(r"change `(\w+)` to `(\w+)`", README.prose)
    [command] = [words for words in README.vsync_commands() if "--spec" in words]
    for folder in ("src", "spec", "tests", "traces"):
        shutil.copytree(ROOT / folder, tmp_path / folder)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    module = tmp_path / ACTION.directives["excerpt"]
    text = module.read_text(encoding="utf-8")
    module.write_text(text.replace(ACTION.text, ACTION.text.replace(old, new)), encoding="utf-8")

    environment = os.environ | {"PYTHONPATH": str(tmp_path / "src")}
    words = [sys.executable, "-m", "vsync", *command]
    done = subprocess.run(words, cwd=tmp_path, env=environment, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 1, done.stdout + done.stderr
    assert f"Flush!Confirm > Flush!{new}" in done.stdout
    assert "FlushMachine.confirm" in done.stdout
