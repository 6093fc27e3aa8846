"""The search of a `NodesMachine` reports a failing run, also if a time limit or a signal ends it."""

import asyncio
import os
import re
import shlex
import signal
import subprocess
import sys
import textwrap
import traceback
from pathlib import Path

import hypothesis
import pytest
from hypothesis.reporting import with_reporter
from hypothesis.stateful import RuleBasedStateMachine, rule

from support.effort import one_in
from support.paths import ROOT
from support.programs import SIGKILL
from vsync import tools
from vsync.cli import main as command
from vsync.testing import failed_runs, search
from vsync.testing.nodes_machine import NodesMachine
from vsync.tla import SpecificationMachine

AT_ONCE = 1e-9
"""A time limit that is over before the first run ends."""


@pytest.fixture(autouse=True)
def saved(tmp_path, monkeypatch) -> Path:
    """The folder of the failing runs."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(failed_runs, "TRACES", Path("saved"))
    return Path("saved")


def note_of(error: BaseException, beginning: str) -> str:
    (note,) = [note for note in error.__notes__ if note.startswith(beginning)]
    return note


def timeline_of(error: BaseException) -> list[str]:
    """Return the lines of the timeline, without numbers and times."""
    lines = note_of(error, "The timeline").splitlines()[1:]
    return [re.sub(r"^ *(\d+  \d+\.\d+ s|\.\.\.)  | in step \d+", "", line) for line in lines]


async def shop(node) -> None:
    """Node 1 sells, and the others only serve."""
    stock = tools.Map(service := tools.Service(node, "shop", in_memory=True), "stock")
    async with service:
        if node.number == 1:
            await asyncio.sleep(0.5)
            await stock.put("sold", "a secret")
            await node.cbcast("shop", "another secret")
        await service.serve()


async def fails_after_a_restart(node) -> None:
    async with node.join("g"):
        assert asyncio.get_running_loop().time() < 0.1, "started late"
        await asyncio.Event().wait()


class Counting(NodesMachine):
    """It fails in its second ``count``, if that is forbidden."""

    nodes, faults, counts, is_forbidden = 1, (), 0, True

    async def main(self, node) -> None:
        pass

    @rule()
    def count(self) -> None:
        self.counts += 1
        assert not (self.is_forbidden and self.counts == 2), "counted twice"


async def bank(node) -> None:
    """Two nodes read the same balance, and one deposit overwrites the other."""
    accounts = tools.Map(service := tools.Service(node, "bank", in_memory=True), "accounts", int)
    async with service:
        await asyncio.sleep(1 - asyncio.get_running_loop().time())
        await accounts.put("ada", (await accounts.get("ada") or 0) + node.number)
        await asyncio.sleep(0.1)
        assert await accounts.get("ada") == 3, "a deposit is lost"


class Bank(Counting):
    nodes = 2

    async def main(self, node) -> None:
        await bank(node)


def run_a_block() -> None:
    with Bank() as state:
        state.wait(1)


FAILING = {
    "search": lambda: search(bank, nodes=2),
    "schedule": lambda: search(bank, nodes=2, schedule=[], daemons=True),
    "machine": lambda: Bank.search(hypothesis.settings(derandomize=True, stateful_step_count=1)),
    "block": run_a_block,
}


@pytest.mark.parametrize("fail", FAILING.values(), ids=FAILING)
def test_a_failure_has_only_own_frames_and_one_command_that_shows_the_calls(fail, saved: Path, capsys) -> None:
    with pytest.raises(AssertionError, match="a deposit is lost") as caught:
        fail()
    frames = traceback.extract_tb(caught.value.__traceback__)
    assert ({frame.filename for frame in frames}, frames[-1].name) == ({__file__}, "bank")
    (typed,) = re.findall(r"vsync (\w+ .*)", "\n".join(caught.value.__notes__))
    capsys.readouterr()
    command(shlex.split(typed))
    shown = capsys.readouterr().out
    assert shown.count('accounts.get("ada"), which returns None') == 2
    assert 'accounts.put("ada", 1)' in shown
    assert 'accounts.put("ada", 2)' in shown
    steps = re.findall(r"^ *\d+  \d.*?(?=   \(|$)", note_of(caught.value, "The timeline"), re.MULTILINE)
    assert len(steps) > 5
    assert {*steps} < {*shown.splitlines()}, "the timeline has the numbers and the sentences of the command"
    assert not [path for path in saved.iterdir() if 'put("ada"' in path.read_text()]


def test_the_time_limit_ends_a_search_and_says_how_much_was_tried(capsys) -> None:
    search(shop, runs=50, faults=0, time_limit=AT_ONCE)
    assert "ended the search after 1 of 50 runs" in capsys.readouterr().err
    type("Allowed", (Counting,), {"is_forbidden": False}).search(time_limit=AT_ONCE)
    assert "ended the search after 1 of 100 runs" in capsys.readouterr().err


def test_the_test_case_of_a_machine_searches_alike() -> None:
    """That holds after many other machines too, although older versions of Hypothesis keep only 128 test cases."""
    of_tla = type("OfTla", (SpecificationMachine,), {})
    before = of_tla.TestCase
    assert all(type("Other", (RuleBasedStateMachine,), {}).TestCase for _ in range(200))
    assert of_tla.TestCase is before
    case = Counting.TestCase()
    case.settings = hypothesis.settings(derandomize=True, stateful_step_count=6)
    with pytest.raises(AssertionError, match="counted twice") as caught:
        case.runTest()
    assert note_of(caught.value, "The run, to paste").split()[-3:] == ["state:", "state.count()", "state.count()"]
    assert timeline_of(caught.value)[-1] == "the run fails with AssertionError: counted twice"


@pytest.mark.parametrize("later_run", [1, 2, 3])
def test_ctrl_c_gives_the_program_of_a_machine_from_the_first_failure_on(later_run: int, capsys, saved) -> None:
    """The runs after that failure are its repetition, and the shrinking."""
    runs = []

    class Interrupted(Counting):
        def __init__(self) -> None:
            super().__init__()
            runs.extend(saved.glob("*.txt"))
            if len(runs) == later_run:
                signal.raise_signal(signal.SIGINT)

    with pytest.raises(KeyboardInterrupt):
        Interrupted.search(hypothesis.settings(derandomize=True, stateful_step_count=6))
    shown = capsys.readouterr().err
    assert "state.teardown()" not in shown
    program = textwrap.dedent(shown.partition("to paste into a test:\n")[2])
    assert program.startswith("with Interrupted() as state:")
    with pytest.raises(AssertionError, match="counted twice") as repeated:
        exec(program, {"Interrupted": type("Repeated", (Counting,), {})})
    assert timeline_of(repeated.value)[-1] == "the run fails with AssertionError: counted twice"


def test_ctrl_c_before_any_failure_speaks_of_none(capsys) -> None:
    """Hypothesis would offer a seed that reproduces "this failure"."""

    class Interrupted(Counting):
        def at_end(self) -> None:
            signal.raise_signal(signal.SIGINT)

    printed: list[str] = []
    with pytest.raises(KeyboardInterrupt), with_reporter(printed.append):
        Interrupted.search(hypothesis.settings(derandomize=False, database=None, stateful_step_count=1))
    assert printed == []
    assert "None of them has failed" in capsys.readouterr().err


STOPPED_WHILE_SHRINKING = """
import os, pathlib
from hypothesis import settings
from test_failed_runs import Counting, fails_after_a_restart, search

def stop_once_saved(text):
    if any(text in path.read_text() for path in pathlib.Path(".hypothesis/vsync").glob("*.txt")):
        os.kill(os.getpid(), int(os.environ["SIGNAL"]))

class Machine(Counting):
    async def main(self, node):
        stop_once_saved("to paste")

async def main(node):
    stop_once_saved("")
    await fails_after_a_restart(node)

def test_machine():
    Machine.search(settings(derandomize=True, stateful_step_count=6))

def test_search():
    search(main)

def test_that_comes_later():
    pathlib.Path("continued").touch()
"""


@pytest.mark.parametrize(
    ("test", "number", "exit_code", "repeat"),
    one_in(
        3,
        [
            ("machine", signal.SIGTERM, -signal.SIGTERM, "state.count()"),
            ("search", signal.SIGINT, pytest.ExitCode.INTERRUPTED, "schedule=[("),
            ("search", SIGKILL, -SIGKILL, "schedule=[("),
        ],
    ),
)
def test_a_signal_ends_pytest_but_loses_nothing(test: str, number: int, exit_code: int, repeat: str) -> None:
    """What is shown gets past pytest's capture."""
    Path("test_stopped.py").write_text(STOPPED_WHILE_SHRINKING)
    path = os.pathsep.join(
        filter(None, [str(Path(__file__).parent), str(ROOT / "tests"), os.environ.get("PYTHONPATH")])
    )
    environment = os.environ | {"SIGNAL": str(number), "PYTHONPATH": path, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    words = [sys.executable, "-m", "pytest", "-k", f"{test} or later", "test_stopped.py"]
    ended = subprocess.run(words, env=environment, capture_output=True, text=True, timeout=120, check=False)
    assert (ended.returncode, Path("continued").exists()) == (exit_code, False)
    announced = re.search(r"found a failure in run \d+, saved at (\S+); shrinking", ended.stderr)
    assert repeat in Path(announced[1]).read_text()
    assert (repeat in ended.stderr) == (number != SIGKILL)
