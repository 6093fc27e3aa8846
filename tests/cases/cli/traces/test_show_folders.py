"""`vsync show` opens a folder, or prints a command that works as it is printed."""

import re
import shlex
import shutil
from pathlib import Path

import pytest

from support.command_line import HEADER, VIEW
from vsync.files.locate import traces_directory
from vsync.testing import simulate

HOLDS = traces_directory() / "good" / "service" / "virtual_synchrony.jsonl"


@pytest.fixture(autouse=True)
def _with_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("my logs").mkdir()


def run_the_advice(vsync):
    """Run the last command that the error names, and return its exit code."""
    *_, advice = re.findall("`vsync (.*?)`", vsync.err)
    return vsync(*shlex.split(advice))


@pytest.mark.parametrize("setting", [{"journal": "my logs/app.journal"}, {"record": "my logs"}], ids=str)
def test_the_advice_for_journals_and_recordings_writes_a_page(vsync, setting):
    async def main(node):
        async with node.join("chat") as group:
            await group.abcast("hello")

    simulate(main, nodes=1, **setting)
    assert vsync("show", "my logs") == 2
    assert run_the_advice(vsync) == 0
    assert "chat" in Path("run.html").read_text(encoding="utf-8")


def test_the_advice_for_several_runs_draws_the_first(vsync):
    for name in ("a", "b"):
        Path("my logs", name).mkdir()
        shutil.copy(HOLDS, Path("my logs", name, f"{name}.jsonl"))
    assert vsync("show", "my logs") == 2
    assert "has 2 runs" in vsync.err
    assert run_the_advice(vsync) == 0
    assert Path("a.html").exists()


def test_an_invalid_log_is_not_called_a_second_run(vsync):
    Path("my logs/a.jsonl").write_text(HEADER + VIEW)
    Path("my logs/b.jsonl").write_text(HEADER + "{,}\n" + VIEW)
    assert vsync("show", "my logs") == 2
    assert "b.jsonl: line 2" in vsync.err


def test_runs_whose_names_differ_only_in_their_suffixes_get_a_page_each(vsync):
    Path("run.2").mkdir()
    shutil.copy(HOLDS, "run.2")
    shutil.copy(HOLDS, "run.3")
    for name in ("run.2", "run.3"):
        assert vsync("show", name) == 0
    assert sorted(map(str, Path().glob("*.html"))) == ["run.2.html", "run.3.html"]
