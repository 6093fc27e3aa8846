"""The launcher starts, restarts and ends programs."""

import asyncio
import contextlib
import os
import signal
import subprocess
import sys

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from vsync import tools
from vsync.testing import simulate
from vsync.tools.coordination import commands

on_linux = pytest.mark.skipif(sys.platform != "linux", reason="only Linux lists the processes of a session")


@cluster_test(worlds=("real", "real daemons"))
async def test_only_registered_programs_are_started(live: Live) -> None:
    """One that is to run always is started again. A command ends with its launcher."""
    one, two, _ = await live.start()
    runs, file = [], live.folder / "pid"

    async def frail(node: vsync.Node) -> None:
        runs.append(await node.ready())
        assert len(runs) > 2

    command = [
        sys.executable,
        "-c",
        f"import os, time; open({str(file)!r}, 'w').write(str(os.getpid())); time.sleep(60)",
    ]
    programs = {"frail": frail, "command": command, "missing": [str(live.folder / "nothing")]}
    async with tools.Launcher(one, programs, always=["frail"], limit=1), tools.Launcher(two, {}):
        for name, at in (("unknown", ""), ("command", two.address)):
            with pytest.raises(vsync.Refused, match="registered"):
                await tools.launch(two, name, at=at)
        with pytest.raises(tools.EntryFailed, match="FileNotFound"):
            await tools.launch(two, "missing")
        assert await tools.launch(two, "command") == one.address
        with pytest.raises(tools.EntryFailed, match="limit of 1 programs"):
            await tools.launch(two, "command")
        await until(lambda: len(set(runs)) == 3 and file.exists() and file.read_text())
    with pytest.raises(ProcessLookupError):
        os.kill(int(file.read_text()), 0)


def test_a_program_starts_where_the_fewest_run() -> None:
    """Two programs that keep running go to different nodes."""

    async def main(node: vsync.Node) -> list[str]:
        async with tools.Launcher(node, {"wait": lambda node: asyncio.Event().wait()}) as launcher:
            await launcher.until(lambda: len(launcher.members) == 2)
            started = [await tools.launch(node, "wait") for _ in range(2 * (node.number == 1))]
            await asyncio.sleep(1)
            return started

    assert len(set(simulate(main, nodes=2).results[1])) == 2


@cluster_test(worlds=("real",))
async def test_a_program_takes_arguments_is_stopped_and_has_an_exit_status(live: Live) -> None:
    """Only a program that is registered for arguments gets any."""
    one, two, _ = await live.start()

    async def sleep(node: vsync.Node, seconds: str) -> None:
        await asyncio.sleep(float(seconds))

    programs = {"sleep": sleep, "exit": ["sh", "-c", "exit $0", ...], "idle": ["sleep", "60"]}
    async with tools.Launcher(one, programs):
        started = [await tools.start_program(two, *each) for each in (("sleep", "0"), ("sleep", "x"), ("exit", "7"))]
        assert [await each.wait() for each in started] == [0, 1, 7]
        assert (started[2].at, await started[2].stop()) == (one.address, 7)
        for words in (("sleep", "60"), ("idle",)):
            running = await tools.start_program(two, *words)
            assert await asyncio.gather(running.wait(), running.stop()) == [-15, -15]
        for words in (("sleep",), ("idle", "more")):
            with pytest.raises(tools.EntryFailed, match="does not take"):
                await tools.start_program(two, *words)


@cluster_test(worlds=("virtual",))
async def test_a_function_that_exits_ends_only_itself(live: Live) -> None:
    """Its status is that of a process."""
    one, two, _ = await live.start()

    async def leave(node: vsync.Node, code: str) -> None:
        sys.exit(int(code) if code.isdigit() else code)

    async with tools.Launcher(one, {"leave": leave}):
        programs = [await tools.start_program(two, "leave", code) for code in ("3", "0", "usage")]
        assert [await each.wait() for each in programs] == [3, 0, 1]


def test_a_command_in_a_simulation_fails_with_a_remedy() -> None:
    """The caller is told why the command cannot start, and what to use instead."""

    async def main(node: vsync.Node) -> None:
        async with tools.Launcher(node, {"command": [sys.executable, "-c", ""]}):
            await tools.launch(node, "command")

    with pytest.raises(tools.EntryFailed, match=r"simulation has no subprocesses.*async function"):
        simulate(main, nodes=1)


@cluster_test(1, worlds=("real",))
async def test_a_launched_command_may_clean_up_when_its_launcher_ends(live: Live) -> None:
    """It has more than the second that other entries get."""
    (node,) = await live.start()
    script = 'trap \'sleep 1.3; touch "$0/clean"; exit\' TERM; touch "$0/ready"; while :; do sleep 0.1; done'
    async with tools.Launcher(node, {"command": ["sh", "-c", script, str(live.folder)]}):
        await tools.launch(node, "command")
        await until((live.folder / "ready").exists)
    assert (live.folder / "clean").exists()


@cluster_test(worlds=("virtual",))
async def test_concurrent_launches_spread_out_and_pass_over_full_launchers(live: Live) -> None:
    """First those of one process, then those of several, which know nothing of each other."""
    nodes = await live.start()
    a, b, c = (tools.Launcher(node, {"wait": lambda node: asyncio.Event().wait()}, limit=2) for node in nodes)
    async with a, b, c:
        for callers in ([nodes[0]] * 3, nodes):
            assert sorted(await asyncio.gather(*(tools.launch(each, "wait") for each in callers))) == live.addresses


@cluster_test(size=2, worlds=("virtual",))
async def test_a_stopped_launcher_waits_for_a_job_but_not_for_ever(live: Live) -> None:
    """New programs go to the other launcher, although that has no fewer."""
    one, two = await live.start()
    programs = {"sleep": lambda node, seconds: asyncio.sleep(float(seconds))}
    async with tools.Launcher(one, programs) as launcher, tools.Launcher(two, programs):
        for seconds in ("2", "1000"):
            await tools.start_program(two, "sleep", seconds, at=one.address)
        launcher.stop()
        assert {(await tools.start_program(two, "sleep", "1000")).at for _ in range(3)} == {two.address}
        await launcher.serve()
        assert len(launcher.processes) == 1
    assert not launcher.processes


@cluster_test(size=2, worlds=("virtual",))
async def test_a_stopped_launcher_takes_a_job_of_its_own_process_only_as_the_last(live: Live) -> None:
    """The other one comes first, although it runs more programs."""
    one, two = await live.start()
    programs = {"job": lambda node: asyncio.sleep(5)}
    async with tools.Launcher(one, programs) as launcher, tools.Launcher(two, programs, limit=2):
        launcher.stop()
        assert [await tools.launch(one, "job") for _ in range(3)] == [two.address, two.address, one.address]


@pytest.mark.parametrize("drain_seconds", [5, None])
def test_a_launcher_drains_for_as_long_as_it_is_told(
    drain_seconds: float | None, caplog: pytest.LogCaptureFixture
) -> None:
    """If it gives up a job, its warning names the argument."""

    async def main(node: vsync.Node) -> int:
        async with tools.Launcher(node, {"job": lambda _: asyncio.sleep(70)}, drain_seconds=drain_seconds) as launcher:
            await tools.launch(node, "job")
            launcher.stop()
            await launcher.serve()
            return len(launcher.processes)

    assert simulate(main, nodes=1, seconds=100).results == {1: 1 if drain_seconds else 0}
    assert caplog.text.count("drain_seconds") == (1 if drain_seconds else 0)


@pytest.mark.parametrize("system", [pytest.param("own group", marks=on_linux), "same group", "no /proc"])
@cluster_test(size=1, worlds=("real",))
async def test_a_command_is_stopped_with_its_children(live: Live, system: str) -> None:
    """The child of a shell gets SIGTERM, and the time to clean up; also in a process group of its own."""
    (node,), file = await live.start(), live.folder / "child"
    if system == "no /proc":
        live.patch.setattr(commands, "PROCESSES", live.folder / "absent")
    parent = ("timeout 20 " if system == "own group" else "") + 'sh -c "$0" "$1"; true'
    child = """trap 'sleep 0.1; echo stopped > "$0"; exit' TERM; touch "$0"; sleep 20 & wait"""
    async with tools.Launcher(node, {"script": ["sh", "-c", parent, child, str(file)]}):
        script = await tools.start_program(node, "script")
        await until(file.exists)
        assert (await script.stop(), file.read_text()) == (-15, "stopped\n")


@on_linux
def test_a_zombie_does_not_count_as_running() -> None:
    """Nobody waits for the orphans of a command if the launcher is process 1."""
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, start_new_session=True) as command:
        assert commands._signal_session(command.pid, signal.SIGKILL)
        os.waitid(os.P_PID, command.pid, os.WEXITED | os.WNOWAIT)
        assert not commands._signal_session(command.pid, 0)


@pytest.mark.parametrize("has_groups", [True, False])
@cluster_test(size=1, worlds=("real",))
async def test_a_command_ends_without_process_groups_and_if_it_ignores_sigterm(live: Live, has_groups: bool) -> None:
    """Windows has none."""
    (node,), file = await live.start(), live.folder / "ready"
    if has_groups:
        live.patch.setattr(commands, "TERMINATE_SECONDS", 0.1)
    else:
        live.patch.delattr(os, "killpg")
    script = "trap '' TERM; " * has_groups + 'touch "$0"; exec sleep 20'
    async with tools.Launcher(node, {"script": ["sh", "-c", script, str(file)]}):
        command = await tools.start_program(node, "script")
        await until(file.exists)
        assert await command.stop() == (-9 if has_groups else -15)


@pytest.mark.parametrize("calls", [False, True])
def test_the_cleanup_of_a_program_does_not_keep_its_launcher(calls: bool) -> None:
    """It may call that launcher, or raise. The program is not restarted."""
    runs = []

    async def parent(node: vsync.Node) -> None:
        runs.append(await tools.start_program(node, "child"))
        try:
            await asyncio.sleep(100)
        finally:
            assert calls
            await runs[0].stop()

    async def main(node: vsync.Node) -> int:
        async with tools.Launcher(node, {"parent": parent, "child": lambda _: asyncio.sleep(100)}, always=["parent"]):
            await asyncio.sleep(1)
        return len(runs)

    assert simulate(main, nodes=1, seconds=10).results == {1: 1}


@cluster_test(size=1, worlds=("virtual",))
async def test_waits_that_are_given_up_do_not_pile_up(live: Live) -> None:
    """A later wait still gets the status."""
    (node,), tasks = await live.start(), set()
    async with tools.Launcher(node, {"job": lambda _: asyncio.sleep(2)}) as launcher:
        job = await tools.start_program(node, "job")
        for _ in range(5):
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(job.wait(), 0.1)
            tasks.add(len(launcher._member.entries.tasks))
        assert (len(tasks), await job.wait(), await job.wait()) == (1, 0, 0)


def test_the_last_program_to_end_is_remembered(monkeypatch: pytest.MonkeyPatch) -> None:
    """That holds even if it was the first to start."""
    monkeypatch.setattr("vsync.tools.coordination.launcher.ENDED_MAX", 1)

    async def main(node: vsync.Node) -> int:
        async with tools.Launcher(node, {"sleep": lambda node, seconds: asyncio.sleep(int(seconds))}):
            long = await tools.start_program(node, "sleep", "1")
            await tools.start_program(node, "sleep", "0")
            await asyncio.sleep(2)
            return await long.wait()

    assert simulate(main, nodes=1).results[1] == 0
