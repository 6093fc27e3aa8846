"""A saved run keeps guarding its bug, and a worker with another program gives no pass."""

import json
import os
import shlex
import shutil
from pathlib import Path

import pytest

from support.command_line import unwrapped
from vsync.conform import Scenario, Settings, run_scenario
from vsync.conform.evidence import save
from vsync.conform.moves import Multicast
from vsync.conform.processes import Processes
from vsync.conform.repeatability import ProgramIdentity
from vsync.conform.worker_search import WorkerSearch
from vsync.errors import InputError

FIFO, ONE_MESSAGE = Settings(level="fifo", nodes=2), Scenario(2, (Multicast("n1"),))
READS = "        line = json.loads(text)\n"


def on_input(statement):
    return READS, f"{READS}        {statement}\n"


def unlucky(condition):
    """Return a change after which a node exits on a packet, if its seed meets a condition."""
    seed = 'seed = line["body"].get("seed") or seed'
    return on_input(f'{seed}; assert line["src"] == "c1" or not ({condition})')


@pytest.fixture
def saved(program):
    run = run_scenario(program(unlucky("True")), FIFO, ONE_MESSAGE)
    assert run.failure
    return str(save(run, "kept/one")["trace"])


def test_a_module_that_a_saved_run_names_is_not_imported(vsync, program, saved):
    Path("uninvited.py").write_text("raise SystemExit")
    first, _, events = Path(saved).read_text().partition("\n")
    header = json.loads(first)
    header["configuration"]["conform"]["settings"]["without"] = ["uninvited:rule"]
    Path(saved).write_text(f"{json.dumps(header)}\n{events}")
    assert vsync("replay", saved, "--", *program()) == 0


@pytest.mark.long
def test_a_bug_that_the_recorded_seed_no_longer_hits_is_found_with_another(vsync, program, saved):
    assert vsync("replay", saved, "--", *program(unlucky("seed not in (1000, 2000)"))) == 1
    assert "the run fails with another seed for the nodes (1)" in unwrapped(vsync.out)
    assert vsync("replay", saved, "--json", "--", *program()) == 0
    assert (vsync.json["other_seeds"], vsync.json["departure"]) == (5, None)
    sends_its_seed = '{"message": message})', '{"message": message, "luck": random.random()})'
    seeds = on_input('"seed" in line["body"] and random.seed(line["body"]["seed"])')
    assert vsync("replay", saved, "--json", "--", *program(seeds, sends_its_seed)) == 0
    assert vsync.json["other_seeds"] == 50


def test_a_replay_says_where_it_leaves_the_recorded_run(vsync, program, saved):
    lines = Path(saved).read_text().replace('"m1"', '"m7"').splitlines(keepends=True)
    Path(saved).write_text("".join(lines))
    first = next(number for number, line in enumerate(lines, 1) if "m7" in line)
    assert vsync("replay", saved, "--", *program()) == 0
    assert f"leaves the recorded run at line {first} of {len(lines)}: there n1 multicasts m7" in unwrapped(vsync.out)


def test_several_runs_are_all_replayed_and_the_worst_result_counts(vsync, program, saved):
    command = program(unlucky("True"))
    save(run_scenario(command, FIFO, Scenario(2, ())), "kept/two")
    assert vsync("replay", saved, "kept/two", "--", *command) == 1
    assert "2 runs: 1 passed, 1 failed." in vsync.out
    Path("kept/damaged.jsonl").write_text("<<<<<<<\n")
    assert vsync("replay", "kept", "--json", "--", *command) == 1
    assert [run["exit_code"] for run in vsync.json["runs"]] == [2, 1, 0]
    assert vsync("replay", "kept", "--page", "run.html", "--", *command) == 2
    assert "name only one file" in vsync.err


def test_a_worker_refuses_another_program(program, monkeypatch):
    """The program writes to a file that its command names, which is no difference."""
    sends_a_variable = '{"message": message})', '{"message": message, "mode": os.getenv("MODE")})'
    command = [*program(sends_a_variable, on_input('open("log", "a").write(".")')), "log"]
    Path("library.py").touch()
    first = run_scenario(command, FIFO, ONE_MESSAGE)
    with Processes(command, FIFO.memory_mib) as nodes:
        identity = ProgramIdentity.of(command, nodes, first, is_repeatable=True)
    shutil.copytree(".", "there")
    monkeypatch.setattr("vsync.conform.repeatability.WORKER_TRIES", 1)

    def search_there():
        work = WorkerSearch(words=command, folder="there", first=first, is_repeatable=True, identity=identity)
        return work((0, (0, 1)))[1]

    assert search_there().runs == 1
    monkeypatch.setenv("MODE", "other")
    with pytest.raises(InputError, match=r'(?s)runs another program.*there: .*"other"'):
        search_there()
    monkeypatch.delenv("MODE")
    Path("there/library.py").write_text("# an old copy")
    with pytest.raises(InputError, match=r"Its library\.py differs"):
        search_there()


def test_a_worker_refuses_another_installed_program(program, monkeypatch):
    """Each host finds it on its own PATH, and the first run is the same."""
    path = os.environ["PATH"]
    for host in ("there", "here"):
        installed = Path(host, "my-node").absolute()
        installed.parent.mkdir()
        installed.write_text(f"#!/bin/sh\n# built {host}\nexec {shlex.join(map(str, program()))}\n")
        installed.chmod(0o755)
    monkeypatch.setenv("PATH", f"{Path('here').absolute()}:{path}")
    first = run_scenario(["my-node"], FIFO, ONE_MESSAGE)
    with Processes(["my-node"], FIFO.memory_mib) as nodes:
        identity = ProgramIdentity.of(["my-node"], nodes, first, is_repeatable=False)
        identity.require_same(nodes, Path())
        monkeypatch.setenv("PATH", f"{Path('there').absolute()}:{path}")
        with pytest.raises(InputError, match="Its my-node differs"):
            identity.require_same(nodes, Path())
