"""A release of Hypothesis that moves its private names costs a convenience, and breaks no command."""

import re
import shutil
import subprocess
import sys

import hypothesis
import pytest

from support import effort
from support.paths import ROOT
from vsync.jobs.hypothesis_internals import NAMES, has, private

#: What `vsync verify` does with Hypothesis, and a user's machine. Hypothesis itself still needs the hidden names.
PROGRAM = """
import sys
from pathlib import Path
from vsync.jobs.hypothesis_internals import NAMES

for name in sys.argv[1:]:
    NAMES[name] = ("hypothesis.moved", NAMES[name][1])

from hypothesis import strategies as st
from hypothesis.stateful import invariant, rule
from vsync import conform
from vsync.conform.starters import write_starter
from vsync.testing.nodes_machine import NodesMachine
from vsync_dev.machines.system import campaign

one, other = (campaign.make_run(n, sample=None, twice=False, all_steps=False, keep=Path()) for n in (1, 2))
assert not (one.error or other.error) and one.counts != other.counts
starter = [sys.executable, write_starter("python", Path())]
assert conform.check_program(starter, conform.Settings(level="fifo"), runs=5).runs == 5

class Failing(NodesMachine):
    async def main(self, node):
        pass

    is_wrong = False

    @rule(number=st.integers())
    def go_wrong(self, number):
        self.is_wrong = True

    @invariant()
    def fails(self):
        assert not self.is_wrong, "planted"

try:
    Failing.search()
except AssertionError as error:
    print(error)
"""


def test_the_installed_hypothesis_has_all_names():
    assert has(*NAMES)
    assert len(private("_get_local_constants")()) == 0, "conftest.py has replaced it"


def test_no_other_module_imports_from_a_private_one():
    statement = re.compile(r"^ *(from|import) hypothesis\.(?!stateful |strategies |errors )", re.MULTILINE)
    assert [path for path in (ROOT / "src").rglob("*.py") if statement.search(path.read_text())] == []


@pytest.mark.parametrize("gone", effort.sample(["all", *NAMES], "all"))
def test_the_searches_go_on_with_a_notice(gone, tmp_path):
    words = [sys.executable, "-c", PROGRAM, *(NAMES if gone == "all" else [gone])]
    done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, timeout=300, check=False)
    assert (done.returncode, done.stdout.split()[-1:]) == (0, ["planted"]), done.stderr
    if gone == "all":
        assert done.stderr.count("the models make other runs than usual, because this version of Hypothesis") == 1


@pytest.mark.parametrize(
    "field", effort.sample(["arguments_strategies", "hypothesis_runner", "initializers"], "arguments_strategies")
)
def test_they_go_on_if_hypothesis_renames_an_attribute(field, tmp_path):
    """The program imports a copy of Hypothesis, in which the attribute really has another name."""
    copy = shutil.copytree(*hypothesis.__path__, tmp_path / "hypothesis")
    for path in copy.rglob("*.py"):
        if field in (text := path.read_text(encoding="utf-8")):
            path.write_text(text.replace(field, f"{field}_2"), encoding="utf-8")
    words = [sys.executable, "-c", PROGRAM]
    done = subprocess.run(words, cwd=tmp_path, capture_output=True, text=True, timeout=300, check=False)
    assert (done.returncode, done.stdout.split()[-1:]) == (0, ["planted"]), done.stderr
    assert f".{field}. Upgrade vsync" in done.stderr
