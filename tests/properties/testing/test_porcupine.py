"""The linearizability checker gives the verdicts of Porcupine, on generated histories and on those of the workloads.

`pytest -n0 -s` prints the counts.
"""

import asyncio
import logging
import subprocess
from collections import Counter
from pathlib import Path
from random import Random

import pytest

from support import effort
from support.client_histories import corrupt, generate, write
from support.programs import require_go_modules
from vsync.testing import COUNTER, KEY_VALUE, REGISTER, History, check_linearizable, simulate
from vsync.testing.campaign.workloads import WORKLOADS
from vsync.testing.campaign.workloads.register import of_item

pytestmark = pytest.mark.go
HISTORIES = effort.runs(400, 1800)
MODELS = {"register": REGISTER, "counter": COUNTER, "key-value": KEY_VALUE}


@pytest.fixture(scope="module")
def porcupine(tmp_path_factory):
    """The driver, built from its source."""
    source, program = Path(__file__).with_name("porcupine"), tmp_path_factory.mktemp("porcupine") / "driver"
    require_go_modules(source)
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program, "."], cwd=source, check=True)
    return program


def compare(porcupine, cases, folder):
    """Let both check each case (model, operations) from a file; count the pairs of verdicts (ours, Porcupine's)."""
    paths = [folder / f"{number}.jsonl" for number in range(len(cases))]
    for path, (_, operations) in zip(paths, cases, strict=True):
        write(operations, path)
    lines = "".join(f"{name} {path}\n" for path, (name, _) in zip(paths, cases, strict=True))
    theirs = subprocess.run([porcupine], input=lines, capture_output=True, text=True, check=True).stdout.split()
    counts = Counter()
    for path, (name, _), verdict in zip(paths, cases, theirs, strict=True):
        ours = check_linearizable(History.load(path), MODELS[name]).status
        assert {ours, verdict} != {"holds", "violated"}, f"{name} {path}: {ours}, but Porcupine says {verdict}"
        counts[ours, verdict] += 1
    print(f"\n{sum(len(operations) for _, operations in cases):,} operations: {dict(counts)}")
    return counts


@pytest.mark.long
def test_generated_histories(porcupine, tmp_path):
    """Each good history holds for both checkers; on the corrupted ones they agree, and most of those are violations."""
    chance, names = Random(effort.seed()), list(MODELS)
    good = [(names[number % 3], generate(names[number % 3], chance)) for number in range(HISTORIES // 2)]
    bad = [(name, corrupt(operations, chance)) for name, operations in good]
    for cases, expected, share in ((good, "holds", 0.98), (bad, "violated", 0.5)):
        (tmp_path / expected).mkdir()
        counts = compare(porcupine, cases, tmp_path / expected)
        assert counts[expected, expected] > share * len(cases)
        assert expected == "violated" or not any("violated" in verdicts for verdicts in counts)


def run(name, seed):
    workload = WORKLOADS[name](Random(seed), History())

    async def faults(cluster):
        await asyncio.sleep(3.003)  # calls are in flight
        cluster.cut(1 + seed % 3)
        await asyncio.sleep(3)
        cluster.heal()
        await asyncio.sleep(3.002)
        cluster.crash(2)
        await asyncio.sleep(2)
        cluster.crash(*cluster.numbers)

    simulate(workload.main, seed=seed, faults=faults, seconds=60, directories=True)
    return workload.operations(*workload.PROGRESS)


def test_histories_of_the_workloads(porcupine, tmp_path, caplog):
    """Both agree on what clients of simulated nodes record under faults, and on corrupted copies of that."""
    caplog.set_level(logging.CRITICAL, "vsync")
    cases, chance = [], Random(effort.seed())
    for seed in effort.seeds(2, 5):
        operations = run("register", seed)
        cases += [(name, of_item(operations, name)) for name in ("register", "counter")]
        cases += [("key-value", run("first-come", seed))]
    cases += [(name, corrupt(operations, chance)) for name, operations in cases for _ in range(5)]
    counts = compare(porcupine, cases, tmp_path)
    assert counts["holds", "holds"] > 0
    assert counts["violated", "violated"] > len(cases) // 3
