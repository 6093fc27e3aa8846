"""A failing run of an application is told as a timeline, saved at once, and can be made again."""

import asyncio
import contextlib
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
from hypothesis.stateful import rule

from support.paths import ROOT
from support.programs import SIGKILL
from vsync import InputError, tools
from vsync.cli import main as command
from vsync.testing import SteppedCluster, failed_runs, replay, search, simulate
from vsync.testing.nodes_machine import NodesMachine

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
    stock = tools.Map(service := tools.Service(node, "shop"), "stock")
    async with service:
        if node.number == 1:
            await asyncio.sleep(0.5)
            await stock.put("sold", "a secret")
            await node.cbcast("shop", "another secret")
        await service.serve()


async def fail_after_a_partition(cluster) -> None:
    await asyncio.sleep(1)
    cluster.cut(3)
    await asyncio.sleep(3)
    cluster.heal()
    cluster.crash(2, power=False)
    raise ValueError("a mistake")


@pytest.mark.parametrize("daemons", [False, True])
def test_the_timeline_has_faults_views_and_calls_in_the_words_of_the_application(daemons: bool) -> None:
    with pytest.raises(ValueError, match="a mistake") as caught:
        simulate(shop, faults=fail_after_a_partition, daemons=daemons)
    lines = timeline_of(caught.value)
    first_call = lines.index('n1 calls stock.put("sold", "a secret")   (reply (stock at revision 1))')
    assert lines[0] == "n1, n2 and n3 start"
    assert re.fullmatch(r"n. installs view 3 \(n., n., n.\) of group shop", lines[first_call - 1])
    assert lines[first_call + 1 : first_call + 3] == [
        'n1 calls cbcast("another secret") to "shop"',
        "n3 is partitioned from n1 and n2",
    ]
    assert any(re.fullmatch(r"n[12] installs view 4 \(n[12], n[12]\) of group shop", line) for line in lines)
    assert lines[-3:] == ["the network heals", "n2 loses power", "the run fails with ValueError: a mistake"]
    assert "  1.000 s  n3 is partitioned" in note_of(caught.value, "The timeline")


def test_only_a_call_that_is_known_to_wait_is_said_to_have_no_reply() -> None:
    """The only member answers its own update without a message. Then it is paused, and a client calls it."""

    async def serve_or_call(node) -> None:
        if node.number == 2:
            await asyncio.sleep(0.5)
            total = tools.Counter(tools.Client(node, "till"), "total")
            await total.add(1)
            await asyncio.sleep(0.6)
            await total.add(2)
        total = tools.Counter(service := tools.Service(node, "till"), "total")
        async with service:
            await total.add(5)
            await service.serve()

    async def pause_the_member(cluster) -> None:
        await asyncio.sleep(1)
        cluster.pause(1)
        await asyncio.sleep(0.3)
        raise ValueError("a mistake")

    with pytest.raises(ValueError, match="a mistake") as caught:
        simulate(serve_or_call, nodes=2, faults=pause_the_member)
    assert timeline_of(caught.value)[2:-1] == [
        "n1 calls total.add(5)",
        "n2 calls total.add(1)   (reply 6)",
        "n1 is paused",
        "n2 calls total.add(2)   (no reply)",
    ]


def test_the_timeline_names_a_group_of_which_the_sender_is_no_member() -> None:
    async def listen_or_send(node) -> None:
        if node.number == 2:
            await asyncio.sleep(0.5)
            await node.cbcast("news", 1)
            await asyncio.sleep(0.1)
            raise ValueError("a mistake")
        async with node.join("news"):
            await asyncio.sleep(1)

    with pytest.raises(ValueError, match="a mistake") as caught:
        simulate(listen_or_send)
    assert 'n2 calls cbcast(1) to "news"' in timeline_of(caught.value)


def test_the_files_have_the_run_but_no_bodies(saved: Path) -> None:
    with pytest.raises(ValueError, match="a mistake") as caught:
        simulate(shop, faults=fail_after_a_partition)
    (text,) = saved.glob("*.txt")
    assert "n1 calls stock.put(...)" in text.read_text()
    assert not [path for path in saved.iterdir() if "secret" in path.read_text()]
    _, *words = note_of(caught.value, "The whole timeline").rpartition(": see ")[2].split()
    assert command(words) == 1
    assert "ValueError: a mistake" in Path("page.html").read_text()


def test_the_advice_for_stepping_through_a_run_works() -> None:
    with pytest.raises(ValueError, match=r'add record="run" and then: vsync replay run'):
        simulate(shop, faults=fail_after_a_partition, record="run")
    assert command(["replay", "run"]) == 0


def test_nothing_is_saved_of_a_pass_or_a_wrong_setting_or_if_the_caller_takes_the_traces(saved: Path) -> None:
    search(lambda node: asyncio.sleep(0), runs=1, faults=0, at_end=lambda run: None)
    with pytest.raises(InputError):
        search(shop, no_such_setting=1)
    with pytest.raises(ValueError, match="The timeline"):
        simulate(shop, faults=fail_after_a_partition, on_trace=len)
    assert list(Path().iterdir()) == []


def test_a_folder_that_cannot_be_written_does_not_hide_the_failure(saved: Path) -> None:
    saved.touch()
    with pytest.raises(ValueError, match=r"(?s)a mistake.*The timeline.*cannot be saved in saved"):
        simulate(shop, faults=fail_after_a_partition)


def test_the_calls_of_a_busy_application_do_not_crowd_out_an_early_fault() -> None:
    """The name of its group would clear a terminal."""

    async def busy(node) -> None:
        async with node.join("\x1b[2J") as group:
            await asyncio.sleep(1)
            for number in range(200 if node.number == 1 else 0):
                await group.cbcast(number)
            await asyncio.Event().wait()

    def fail() -> None:
        with SteppedCluster(busy) as stepped:
            stepped.wait(0.5)
            stepped.step(lambda cluster: cluster.partition([1, 2], [2, 3]))
            stepped.step(lambda cluster: cluster.cut_link(2, 3, one_way=True))
            stepped.wait(0.6)
            raise ValueError("a mistake")

    with pytest.raises(ValueError, match="a mistake") as caught:
        fail()
    lines = timeline_of(caught.value)
    assert len(lines) <= 35
    assert {"n1 is partitioned from n3", "n2 loses all packets to n3"} < {*lines}
    assert lines[-2] == 'n1 calls cbcast(199) to "\\x1b[2J"'
    left_out = sum(int(found[1]) for line in lines if (found := re.fullmatch(r"\((\d+) calls\)", line)))
    assert left_out + sum("cbcast" in line for line in lines) == 200


def test_the_timeline_keeps_calls_that_have_collided_long_before_the_failure() -> None:
    async def hotel(node) -> None:
        rooms = tools.Map(service := tools.Service(node, "hotel"), "rooms", int)
        async with service:
            for room in (*range(8), 101, *range(20)):
                await rooms.put(str(room), node.number)
            raise AssertionError("room 101 is booked twice")

    with pytest.raises(AssertionError, match=r"--page run\.html") as caught:
        search(hotel, nodes=2)
    assert sum('put("101"' in line for line in timeline_of(caught.value)) == 2


@pytest.mark.parametrize("progress", [False, True])
def test_a_search_says_how_far_main_got_unless_one_has_returned(progress: bool, capsys) -> None:
    async def slow(node) -> None:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(3)

    search(slow, nodes=1, runs=2, progress=progress, at_end=id)
    (line,) = capsys.readouterr().err.strip().splitlines()
    assert f"waiting at test_failed_runs.py:{slow.__code__.co_firstlineno + 2}." in line
    assert line.startswith("slow: passed 2 runs")
    assert "seconds= (now 2)" in line
    search(slow, nodes=1, runs=1, seconds=4, progress=progress, at_end=id)
    assert not capsys.readouterr().err


def test_the_trace_is_that_of_the_bootstrap_in_which_the_run_fails(saved: Path) -> None:
    async def member(node) -> None:
        async with node.join("g") as group:
            if asyncio.get_running_loop().time() > 1:
                await group.cbcast(1)
            await asyncio.Event().wait()

    async def start_again(cluster) -> None:
        await asyncio.sleep(1)
        cluster.crash(1)
        await asyncio.sleep(1)
        cluster.start(1)
        await asyncio.sleep(1)
        raise ValueError("a mistake")

    with pytest.raises(ValueError, match="bootstrapped again"):
        simulate(member, nodes=1, faults=start_again)
    (earlier,) = saved.glob("*.before-1.jsonl")
    assert '"multicast"' in (saved / "member.jsonl").read_text()
    assert '"multicast"' not in earlier.read_text()


async def fails_after_a_restart(node) -> None:
    async with node.join("g"):
        assert asyncio.get_running_loop().time() < 0.1, "started late"
        await asyncio.Event().wait()


def test_the_printed_arguments_repeat_the_shrunk_run() -> None:
    with pytest.raises(AssertionError, match="started late") as found:
        search(fails_after_a_restart)
    arguments = note_of(found.value, "To repeat this run").partition("with: ")[2]
    assert arguments.count('("') == 1
    with pytest.raises(AssertionError, match="started late") as repeated:
        eval(f"search(fails_after_a_restart, {arguments})")
    assert note_of(repeated.value, "The timeline") == note_of(found.value, "The timeline")


@pytest.mark.parametrize(
    ("schedule", "message"),
    [
        ([("kill", 1, 0, 1)], "unknown fault 'kill'"),
        ([("crash", 4, 0, 1)], "the nodes are 1 to 3"),
        ([("crash", 1, -1, 1)], "the schedule is not valid"),
        ("crash", "the schedule is not valid"),
    ],
)
def test_a_wrong_schedule_is_explained(schedule, message: str) -> None:
    with pytest.raises(InputError, match=message):
        search(shop, schedule=schedule)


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
    accounts = tools.Map(service := tools.Service(node, "bank"), "accounts", int)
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


def test_the_saved_journals_replay_the_failure_with_the_program() -> None:
    with pytest.raises(AssertionError, match="a deposit is lost"):
        search(bank, nodes=2)
    journals = sorted(Path("saved-journals").glob("*/*.journal"))
    with pytest.raises(AssertionError, match="a deposit is lost") as caught:
        replay(bank, journals[0])
    assert not hasattr(caught.value, "__notes__"), "no call differs"


def test_the_command_shows_a_read_in_a_call_of_a_machine(capsys) -> None:
    class Reading(Counting):
        async def main(self, node) -> None:
            self.stock = tools.Map(service := tools.Service(node, "shop"), "stock")
            async with service:
                await service.serve()

        def at_end(self) -> None:
            assert self.call(1, lambda: self.stock.get("pears")).result(), "no pears"

    with pytest.raises(AssertionError, match="no pears") as caught, Reading():
        pass
    command(shlex.split(note_of(caught.value, "The whole timeline").rpartition("vsync ")[2]))
    assert 'stock.get("pears"), which returns None' in capsys.readouterr().out


@pytest.mark.parametrize("name", ["Bank", "Bank.main"])
def test_a_machine_is_refused_as_the_program_of_its_journals(name: str, capsys) -> None:
    with pytest.raises(AssertionError, match="a deposit is lost"):
        run_a_block()
    (folder,) = map(str, Path("saved-journals").iterdir())
    assert command(["replay", folder]) == 1
    assert "--main" not in capsys.readouterr().out
    assert command(["replay", folder, "--main", f"{__file__}:{name}"]) == 2
    assert "Bank is a NodesMachine" in capsys.readouterr().err


def test_a_step_that_hangs_after_a_failure_is_not_shown_as_its_cause() -> None:
    with pytest.raises(AssertionError, match="a deposit is lost") as caught, SteppedCluster(bank, nodes=2) as stepped:
        stepped.step(lambda cluster: asyncio.Event().wait(), seconds=2)
    assert caught.value.__context__ is None


def test_a_failure_that_does_not_come_again_is_reported_as_not_shrunk() -> None:
    starts = []

    async def fails_once(node) -> None:
        starts.append(node)
        assert len(starts) > 1, "the first start"

    with pytest.raises(AssertionError, match=r"(?s)the first start.*not shrunk, because it did not fail when"):
        search(fails_once, seconds=0)


def test_shrinking_does_not_exchange_one_failure_in_a_task_group_for_another(monkeypatch) -> None:
    """Without a fault, the application fails later and elsewhere. The frames of the group's error are its own, too."""

    async def fails_at_last(node) -> None:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(fails_after_a_restart(node))
            await asyncio.sleep(1.9)
            raise ValueError("another mistake")

    monkeypatch.setattr(failed_runs, "SECONDS_MAX", 0)
    with pytest.raises(ExceptionGroup, match="Shrinking ended after 0 s") as caught:
        search(fails_at_last)
    (error,) = caught.value.exceptions
    assert [frame.name for frame in traceback.extract_tb(error.__traceback__)] == ["fails_after_a_restart"]


def test_a_fault_that_is_never_awaited_fails_the_run() -> None:
    async def faults(cluster) -> None:
        cluster.crash(1)
        cluster.lose_files(1)

    with pytest.raises(InputError, match=r"cluster.lose_files\(\) at test_failed_runs.py:\d+ had no effect"):
        simulate(shop, nodes=1, faults=faults, directories=True)


@pytest.mark.parametrize(
    "fault",
    [
        *(f"{name}(0)" for name in ("crash", "start", "stop", "pause", "resume", "cut", "hang_disk", "lose_files")),
        *(
            "crash(1, 3)",
            "cut_link(1, 3)",
            "partition([3])",
            "skew_clock(3, 1)",
            "limit_bandwidth(3, bytes_per_second=1)",
        ),
    ],
)
def test_a_fault_at_a_node_that_does_not_exist_is_an_error(fault: str) -> None:
    async def faults(cluster) -> None:
        await (eval(f"cluster.{fault}") or asyncio.sleep(0))

    with pytest.raises(InputError, match=r"there is no node [03]: choose from 1, 2"):
        simulate(shop, nodes=2, faults=faults, seconds=0.1)


def test_a_shrunk_program_may_name_a_node_that_it_no_longer_adds() -> None:
    with Counting() as state:
        state.crash([2], then=0)
        state.partition([2], then=0)
    with pytest.raises(InputError, match="there is no node 0"), Counting() as state:
        state.crash([0], then=0)


def test_an_async_check_at_the_end_is_refused() -> None:
    async def at_end(run) -> None:
        raise AssertionError

    with pytest.raises(InputError, match="at_end is async"):
        search(shop, nodes=1, seconds=0, at_end=at_end)


def test_the_time_limit_ends_a_search_and_says_how_much_was_tried(capsys) -> None:
    search(shop, runs=50, faults=0, time_limit=AT_ONCE)
    assert "ended the search after 1 of 50 runs" in capsys.readouterr().err
    type("Allowed", (Counting,), {"is_forbidden": False}).search(time_limit=AT_ONCE)
    assert "ended the search after 1 of 100 runs" in capsys.readouterr().err


def test_the_time_limit_ends_the_shrinking() -> None:
    with pytest.raises(AssertionError, match="ended the shrinking") as caught:
        search(fails_after_a_restart, time_limit=AT_ONCE)
    assert note_of(caught.value, "To repeat this run").count('("') > 1


def test_the_test_case_of_a_machine_searches_alike() -> None:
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
    [
        ("machine", signal.SIGTERM, -signal.SIGTERM, "state.count()"),
        ("search", signal.SIGINT, pytest.ExitCode.INTERRUPTED, "schedule=[("),
        ("search", SIGKILL, -SIGKILL, "schedule=[("),
    ],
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


def test_ctrl_c_ends_a_search_outside_the_task_that_it_meets(capsys) -> None:
    """An exception inside the application's task would count as the error of that task."""
    steps = []

    async def main(node) -> None:
        signal.raise_signal(signal.SIGINT)
        steps.append("the present step")
        await asyncio.sleep(1)
        steps.append("a later step")

    with pytest.raises(KeyboardInterrupt):
        search(main, nodes=1, runs=1)
    assert steps == ["the present step"]
    assert "None of them has failed" in capsys.readouterr().err
