"""A failing machine of a protocol says so before it shrinks, and neither shrinking nor an endless run holds it up."""

import subprocess
import sys

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.search import searching
from models.search.broken import Broken
from models.search.state_machine import Search
from models.search.step_rules import require
from support.own_process import in_own_process
from support.paths import ROOT


class Adding(Search):
    """It fails when the sum of its numbers exceeds 180."""

    steps = 30
    begun = 0

    def __init__(self):
        super().__init__()
        Adding.begun += 1
        self.total = 0

    @rule(number=st.integers(0, 10))
    def add(self, number):
        self.total += number
        self.situations.add("odd" if self.total % 2 else "even")
        self.demand("Small", self.total <= 180, f"the sum is {self.total}")


def calls(error):
    return "\n".join(error.__notes__).count("state.add(")


@pytest.mark.long
def test_the_first_failure_is_told_before_the_run_is_shrunk():
    said = []
    with pytest.raises(Broken, match="the sum is 181") as raised:
        searching.search(Adding, first=0, runs=100, say=lambda text: said.append((text, Adding.begun)))
    ((text, begun),) = said
    found = searching.first_failure(Adding, first=0, runs=100).failure
    assert text.startswith(f"run {found.run} of Adding fails: Small: the sum is")
    assert Adding.begun > begun + 100
    assert calls(raised.value) < calls(found.error)


def test_the_number_of_a_failing_run_repeats_it():
    found = searching.first_failure(Adding, first=0, runs=100).failure
    assert found.run > 0
    assert searching.first_failure(Adding, first=found.run, runs=1).failure.sentence == found.sentence
    before = searching.first_failure(Adding, first=0, runs=found.run)
    assert before.failure is None
    assert before.situations["odd"] == found.run


def test_a_situation_is_counted_once_for_each_numbered_run():
    """Hypothesis makes one more run, the simplest."""

    class Begins(Adding):
        steps = 2

        def at_rest(self):
            self.situations.add("the end")

    assert searching.first_failure(Begins, first=5, runs=7).situations["the end"] == 7


@pytest.mark.parametrize("when", ["in a step", "at the end"])
@pytest.mark.parametrize("other", ["a rule", "an exception"])
def test_shrinking_keeps_the_rule_that_failed_first(when, other):
    """Simpler runs fail too, in another way. Both rules have the same source, as many step rules do."""

    class Twofold(Search):
        steps, total, is_shrinking = 6, 0, False

        @rule(number=st.integers(0, 10))
        def add(self, number):
            self.total += number
            if when == "in a step":
                self.attempt(self.at_rest)

        def at_rest(self):
            require("Sum!Add", self.total <= 15, "the sum is {}", self.total)
            if self.is_shrinking and 1 <= self.total <= (1 if when == "in a step" else 15):
                require("Sum!Add", other == "an exception", "the sum is too small")
                raise ZeroDivisionError

    found = searching.first_failure(Twofold, first=0, runs=100).failure
    Twofold.is_shrinking = True
    smaller = searching.shrunk(found)
    assert smaller.why == "Sum!Add: the sum is 16"
    assert smaller.program != found.program


def test_shrinking_ends_when_its_time_is_over(capsys):
    found = searching.first_failure(Adding, first=0, runs=100).failure
    Adding.begun = 0
    smaller = searching.shrunk(found, seconds=0)
    assert Adding.begun < 10
    assert calls(smaller.error) > 0
    assert "five minutes" not in capsys.readouterr().out + str(smaller.error.__notes__)


def search_an_endless_machine():
    class Spinning(Search):
        @rule()
        def spin(self):
            for _ in range(10**10):
                pass

    searching.RUN_SECONDS_MAX = 0.1
    with pytest.raises(Broken, match="the run has not ended"):
        searching.search(Spinning, first=0, runs=5, say=lambda text: None)


def test_an_endless_run_is_a_failure(tmp_path):
    done = in_own_process(search_an_endless_machine, folder=tmp_path)
    assert done.returncode == 0, done.stderr


@pytest.mark.long
def test_pytest_shows_the_first_failure_although_it_captures_output(tmp_path):
    """The test is killed when it begins to shrink, so pytest cannot have printed this in its summary."""
    (tmp_path / "test_failing.py").write_text(
        "import os\n"
        "from models.search.test_searching import Adding, searching\n"
        "from support import machines\n"
        "def test_adding():\n"
        "    searching.shrunk = lambda failure: os._exit(7)\n"
        "    machines.search(Adding)\n"
    )
    words = ["-m", "pytest", "-n0", "-c", ROOT / "pyproject.toml", "-p", "conftest", tmp_path]
    done = subprocess.run([sys.executable, *words], capture_output=True, text=True, cwd=tmp_path, check=False)
    assert done.returncode == 7, done.stdout
    assert "of Adding fails: Small" in done.stderr
