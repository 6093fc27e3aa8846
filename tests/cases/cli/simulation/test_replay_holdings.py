"""After a crash, `--until` shows what a node holds at the next view, and all commands call its group by one name."""

import asyncio
import json
import os
import re
import runpy
import shutil
import subprocess
from pathlib import Path

import pytest

from support.command_line import as_process, unwrapped
from vsync.testing import simulate

PROGRAM = """\
import asyncio
from vsync import tools


class Total:
    def __init__(self):
        self.cents = 0

    def update(self, cents):
        self.cents += cents


async def pause():
    await asyncio.sleep(4)
    return None


async def main(node):
    service = tools.Service(node, "bank", in_memory=True)
    total = tools.Replicated(service, "total", Total)
    stock, locks = tools.Map(service, "stock", str), tools.Semaphores(service)
    tools.Configuration(service, "limit", int, 5)
    jobs = tools.Queue(service, "jobs", str)
    async with service:
        await asyncio.sleep(0.5)
        await total.update(7)
        if node.number == 1:
            await asyncio.gather(*(stock.put("key", f"secret {turn}") for turn in range(4)))
            await locks.acquire("till")
            await jobs.put("pack")
        await pause()
        await total.update(100)
        await service.serve()
"""
VIEW = "n1 installs view 4 (n1, n2) of group bank"
JOURNALS = ("replay", "logs", "--main", "app.py")


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    async def crash(cluster):
        await asyncio.sleep(1.5)
        cluster.crash(3)

    folder = tmp_path_factory.mktemp("recorded")
    (folder / "app.py").write_text(PROGRAM)
    (logs := folder / "logs").mkdir()
    main = runpy.run_path(str(folder / "app.py"))["main"]
    run = simulate(main, faults=crash, seconds=6, record=logs, journal=logs / "n.journal")
    header, *events = map(json.loads, filter(None, run.traces[0].splitlines()))
    for node in "123":
        own = [event for event in events if event.get("process", "").startswith(f"{node}.")]
        lines = [{"format": "vsync-trace", "version": 1, "source": header["source"], "run": "one"}, *own]
        (logs / f"n{node}.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    return folder


@pytest.fixture(autouse=True)
def in_a_copy(recorded, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(recorded, tmp_path / "copy"))


def test_a_journal_shows_the_replicas_at_a_view(vsync):
    """They have the updates before the view, and none of those after it."""
    assert vsync("replay", "logs", "--step", "--only", "installs") == 0
    assert VIEW in vsync.out
    assert vsync(*JOURNALS, "--until", VIEW) == 0
    assert "Its replica of bank holds: total: cents = 21 " in unwrapped(vsync.out)
    assert 'map stock: {"key": "secret 3"}' in vsync.out
    assert 'semaphores: "till" is held by n1' in vsync.out
    assert "configuration limit: 5" in vsync.out
    assert 'queue jobs: {"ready": {1: "pack"}, "delayed": {}, "taken": {}, "failed": {}}' in unwrapped(vsync.out)


@pytest.mark.parametrize("words", ["n3 crashes", "3.1 crashes", "n3 crashes: its recording ends here"])
def test_a_named_crash_is_the_end_of_that_journal(vsync, words):
    """Only a failing search saves its faults. The journals of real nodes and of other simulations have none."""
    assert vsync(*JOURNALS, "--until", words) == 0
    assert re.findall(r"(n\d) is at the end of its journal", vsync.out) == ["n3"]
    assert "cents = 21" in vsync.out


def test_the_replica_at_a_message_lacks_the_later_ones_of_its_batch(vsync):
    assert vsync(*JOURNALS, "--until", 'n2 delivers stock.put("key", "secret 1")') == 0
    assert 'map stock: {"key": "secret 1"}' in vsync.out


@pytest.mark.long
@pytest.mark.skipif(not hasattr(os, "openpty"), reason="this system has no pseudo-terminals")
def test_the_debugger_opens_where_main_waits():
    """`up` leads to its callers, `n` to its next line, and `c` to the end of the replay."""
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb") as stdin:
        keys.write(b"up\np total.data.cents + 1000\ndown\nn\nc\nq\nq\n")
        words = as_process(*JOURNALS, "--until", VIEW)
        done = subprocess.run(words, stdin=stdin, capture_output=True, text=True, timeout=120, check=True)
    assert "(Pdb) 1021" in done.stdout
    assert "pause() -> return None" in unwrapped(done.stdout)
    assert done.stdout.count("Replayed exactly") == 3


def test_a_recording_shows_all_variables_of_the_node(vsync):
    """Those that the step has not changed are among them. Bodies are not."""
    assert vsync("replay", "logs", "--until", VIEW) == 0
    assert "After this step, n1 (site 1.1) holds:" in vsync.out
    assert "name: bank, view: view 4 [1.1.1, 2.1.1]" in vsync.out
    assert "secret" not in vsync.out
    assert vsync("replay", "logs", "--until", VIEW, "--json") == 0
    held = vsync.json["stop"]["variables"]["1.1"]
    assert {"SiteViews", "FailureDetector", "Groups", "StateTransfer", "Lease", "Link"} < held.keys()
    assert vsync("replay", "logs", "--until", VIEW, "--actions", "-o", "run.jsonl") == 0
    steps = map(json.loads, Path("run.jsonl").read_text().splitlines())
    last = [step for step in steps if step.get("site") == "1.1" and "readies" in step.get("variables", ())][-1]
    assert held["Flush, CbcastLists, Abcast, Gbcast"] == last["variables"]


def test_a_simulated_run_shows_them_too(vsync):
    assert vsync("scenario", "handover", "-o", "run.jsonl") == 0
    assert vsync("replay", "run.jsonl", "--until", "beta delivers hello") == 0
    assert "After this step, beta (site 2.1) holds: SiteViews known: site view 2" in unwrapped(vsync.out)
    assert vsync.out.count("holds:") == 1


@pytest.mark.parametrize(
    ("source", "option", "words"),
    [
        (["logs"], "--variables", VIEW),
        (["logs"], "--actions", "n2 delivers total.update(...) from n1"),
        (["logs"], "--bodies", "2.1.1 delivers total.update(...) from 1.1.1"),
        (["logs", "--internal"], "--addresses", "n2 installs site view 2 (n1, n2)"),
        (JOURNALS[1:], "--addresses", VIEW),
        (JOURNALS[1:], "--addresses", "n2 delivers total.update(7) from n1"),
        (JOURNALS[1:], "--bodies", "1.1.1 installs view 4 (1.1.1, 2.1.1)"),
    ],
)
def test_the_words_of_an_event_work_with_every_option(vsync, source, option, words):
    assert vsync("replay", *source, "--until", words, option) == 0
    assert "holds:" in vsync.out


def test_they_do_in_the_trace_of_a_node(vsync):
    vsync("replay", "logs/n1.jsonl", "--until", VIEW, "--addresses")
    assert "1.1.1 installs view 4" in vsync.out


def test_check_and_show_take_the_folder_and_call_the_group_by_its_name(vsync):
    assert vsync("check", "logs", "--views") == 0
    assert "bank 4" in vsync.out
    assert vsync("show", "logs", "--group", "bank", "--json") == 0
    assert vsync.json["group"] == "bank"
    assert all(f"n{node}" in Path("logs.html").read_text() for node in "123")


def test_a_violation_names_the_group(vsync):
    lines = Path("logs/n1.jsonl").read_text().splitlines(keepends=True)
    repeated = [line for line in lines if '"install"' in line and '"bank"' in line][-2]
    Path("logs/n1.jsonl").write_text("".join([*lines[:-3], repeated, *lines[-3:]]))
    assert vsync("check", "logs", "--merge", "-o", "run.jsonl") == 1
    assert "group bank" in unwrapped(vsync.out)
    assert vsync("explain", "run.jsonl") == 1
    assert "is broken in group bank" in vsync.out
    assert vsync("show", "logs") == 1
    assert "vsync check logs" in vsync.out


def test_show_refuses_a_folder_with_several_runs(vsync):
    Path("logs/other.jsonl").write_text(Path("logs/n1.jsonl").read_text().replace('"one"', '"two"'))
    assert vsync("show", "logs") == 2
    assert "logs has 2 runs" in vsync.err
