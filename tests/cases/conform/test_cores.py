"""A search on several cores reports what one core would."""

import os
import signal
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest

from vsync.conform import Settings, check_program, search
from vsync.conform.batches import Tally
from vsync.jobs.process_tree import resident_bytes

QUICK = Settings(level="causal", nodes=3, faults=["delay"], patience_ms=100, without="Causal")
ONLY_ONE_COPY = (
    "    node = None\n",
    "    node = None\n    assert os.getppid() == int(os.environ['HARNESS']), 'another copy has my file'\n",
)
"""The node fails in each worker, as it might if two copies wrote one file."""
RANDOM_PACKETS = ('{"message": message})', '{"message": message, "id": random.random()})')


@pytest.mark.long
def test_the_failure_is_that_of_one_core(program):
    """The starter lacks causal order, and each seed shows that."""
    alone, shared = (check_program(program(), Settings(level="causal"), runs=210, cores=cores) for cores in (1, 2))
    assert shared.failed.scenario == alone.failed.scenario
    assert shared.runs == alone.runs
    assert shared.steps == alone.steps


def test_what_fails_only_in_a_worker_is_undecided_and_saved(vsync, program, monkeypatch):
    """A rare race looks the same as copies that disturb each other."""
    monkeypatch.setenv("HARNESS", str(os.getpid()))
    monkeypatch.setattr(search, "BATCH_RUNS", 5)
    test = "conform", "--level", "fifo", "--faults", "none", "--runs", "20"
    assert vsync(*test, "--cores", "2", "--", *program(ONLY_ONE_COPY)) == 2
    assert "passes on one. Protocol: n1 " in vsync.err
    assert "another copy has my file" in Path("conform-failure/n1.stderr").read_text()
    assert vsync(*test, "--cores", "1", "--", *program(ONLY_ONE_COPY)) == 0


@pytest.mark.parametrize("moment", ["in the repeat", pytest.param("in the search", marks=pytest.mark.long)])
def test_a_signal_does_not_lose_the_failure_of_a_worker(vsync, program, monkeypatch, moment):
    """The main process searches again on one core, and repeats the worker's run if that search does not fail."""
    play = search.play

    def send_the_signal(*arguments, **options):
        assert Path("conform-failure/run.jsonl").exists()
        signal.raise_signal(signal.SIGTERM)

    def interrupted_play(*arguments):
        monkeypatch.setattr(search, "play", play)
        send_the_signal()

    monkeypatch.setattr(search, "BATCH_RUNS", 20)
    if moment == "in the search":
        monkeypatch.setattr(search.ProgramTest, "_batch", send_the_signal)
    else:
        finds_nothing = SimpleNamespace(tally=Tally(), search=lambda *job: None, play_aimed=lambda job: None)
        monkeypatch.setattr(search.ProgramTest, "_batch", lambda *arguments, **options: finds_nothing)
        monkeypatch.setattr(search, "play", interrupted_play)
    assert vsync("conform", "--level", "causal", "--cores", "2", "--json", "--", *program()) == 1
    assert vsync.json["failure"]["rule"] == "Causal"
    assert vsync.json["stopped_by"] == "SIGTERM"


@pytest.mark.long
def test_all_batches_of_the_workers_count(program, monkeypatch):
    monkeypatch.setattr(search, "BATCH_RUNS", 5)
    alone, shared = (check_program(program(), QUICK, runs=30, cores=cores) for cores in (1, 2))
    assert shared.runs == 30
    assert shared.steps == alone.steps
    assert shared.exercised == alone.exercised


@pytest.mark.long
@pytest.mark.parametrize(("varies", "expected"), [(False, [64]), (True, [])])
def test_the_command_takes_all_cores_if_the_program_repeats_its_runs(vsync, program, monkeypatch, varies, expected):
    asked = []

    def without_workers(self, nodes, first, jobs, cores, scheduler):
        asked.append(cores)

    monkeypatch.setattr(search, "usable_cores", lambda: 64)
    monkeypatch.setattr(search, "BATCH_RUNS", 2)
    monkeypatch.setattr(search.ProgramTest, "_search_in_workers", without_workers)
    vsync("conform", "--level", "fifo", "--runs", "10", "--", *program(*[RANDOM_PACKETS] * varies))
    assert asked == expected


@pytest.mark.long
def test_a_script_without_a_guard_is_told_so(program):
    Path("script.py").write_text(
        "from vsync.conform import Settings, check_program\n"
        f"check_program({program()!r}, Settings(level='fifo'), runs=210, cores=2)\n"
    )
    done = subprocess.run([sys.executable, "script.py"], capture_output=True, text=True)
    assert "script.py, as each does first: put what that script does under `if" in done.stderr.splitlines()[-1]


@pytest.mark.skipif(not os.path.exists("/proc/thread-self/children"), reason="this kernel lists no children")
def test_the_memory_of_a_tree_is_measured_without_a_list_of_all_processes(monkeypatch):
    """The large process is the child of a thread of a child."""
    large = "data = b'x' * (100 << 20); print(flush=True); input()"
    run = f"lambda: subprocess.run([sys.executable, '-c', {large!r}])"
    middle = f"import subprocess, sys, threading; threading.Thread(target={run}).start()"
    with subprocess.Popen([sys.executable, "-c", middle], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        monkeypatch.delattr(psutil._psplatform, "pids")
        used = resident_bytes(child.pid)
        child.communicate(b"\n")
    assert used > 100 << 20
