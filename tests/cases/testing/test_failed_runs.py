"""A failing run of an application is told as a timeline, saved at once, and can be made again."""

import asyncio
import contextlib
import inspect
import re
import shlex
import signal
import traceback
from pathlib import Path

import pytest

from models.testing.test_failed_runs import (
    AT_ONCE,
    Counting,
    bank,
    fails_after_a_restart,
    note_of,
    run_a_block,
    shop,
    timeline_of,
)
from vsync import InputError, tools
from vsync.cli import main as command
from vsync.testing import SteppedCluster, failed_runs, replay, search, simulate


@pytest.fixture(autouse=True)
def saved(tmp_path, monkeypatch) -> Path:
    """The folder of the failing runs."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(failed_runs, "TRACES", Path("saved"))
    return Path("saved")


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
        simulate(shop, faults=fail_after_a_partition, seconds=60, daemons=daemons)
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
        simulate(serve_or_call, nodes=2, faults=pause_the_member, seconds=60)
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
        simulate(shop, faults=fail_after_a_partition, seconds=60)
    (text,) = saved.glob("*.txt")
    assert "n1 calls stock.put(...)" in text.read_text()
    assert not [path for path in saved.iterdir() if "secret" in path.read_text()]
    _, *words = note_of(caught.value, "The whole timeline").rpartition(": see ")[2].split()
    assert command(words) == 1
    assert "ValueError: a mistake" in Path("page.html").read_text()


def test_the_advice_for_stepping_through_a_run_works() -> None:
    with pytest.raises(ValueError, match=r'add record="run" and then: vsync replay run'):
        simulate(shop, faults=fail_after_a_partition, seconds=60, record="run")
    assert command(["replay", "run"]) == 0


def test_nothing_is_saved_of_a_pass_or_a_wrong_setting_or_if_the_caller_takes_the_traces(saved: Path) -> None:
    search(lambda node: asyncio.sleep(0), runs=1, faults=0, at_end=lambda run: None)
    with pytest.raises(InputError):
        search(shop, no_such_setting=1)
    with pytest.raises(ValueError, match="The timeline"):
        simulate(shop, faults=fail_after_a_partition, seconds=60, on_trace=len)
    assert list(Path().iterdir()) == []


def test_a_folder_that_cannot_be_written_does_not_hide_the_failure(saved: Path) -> None:
    saved.touch()
    with pytest.raises(ValueError, match=r"(?s)a mistake.*The timeline.*cannot be saved in saved"):
        simulate(shop, faults=fail_after_a_partition, seconds=60)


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

    search(slow, nodes=1, faults=0, runs=2, progress=progress, at_end=id)
    (line,) = capsys.readouterr().err.strip().splitlines()
    assert f"waiting at test_failed_runs.py:{slow.__code__.co_firstlineno + 2}." in line
    assert line.startswith("slow: passed 2 runs")
    assert "seconds= (now 2)" in line
    search(slow, nodes=1, faults=0, runs=1, seconds=4, progress=progress, at_end=id)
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
        simulate(member, nodes=1, faults=start_again, seconds=60)
    (earlier,) = saved.glob("*.before-1.jsonl")
    assert '"multicast"' in (saved / "member.jsonl").read_text()
    assert '"multicast"' not in earlier.read_text()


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
            self.stock = tools.Map(service := tools.Service(node, "shop", in_memory=True), "stock")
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
    assert command(["replay", folder, "--main", f"{inspect.getfile(Counting)}:{name}"]) == 2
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
        simulate(shop, nodes=1, faults=faults, seconds=60, directories=True)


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


def test_a_check_at_the_end_that_only_returns_a_coroutine_is_refused() -> None:
    async def at_end(run) -> None:
        raise AssertionError

    with pytest.raises(InputError, match="at_end is async"):
        search(shop, nodes=1, seconds=0, at_end=lambda run: at_end(run))


def test_the_time_limit_ends_the_shrinking() -> None:
    with pytest.raises(AssertionError, match="ended the shrinking") as caught:
        search(fails_after_a_restart, time_limit=AT_ONCE)
    assert note_of(caught.value, "To repeat this run").count('("') > 1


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
