"""A journal replays exactly: through crashes, restarts and logged state, and without the node's files."""

import asyncio
import itertools
import signal
from collections import Counter

import pytest

from support import effort, journal_programs
from support.journal_programs import PROGRAMS, replayed, seen_file, simulated
from vsync import Refused
from vsync.testing import simulate
from vsync.testing.journals import JournalReplay
from vsync.testing.local import LocalCluster

JOURNALS = effort.runs(0, 70)
"""How many simulated journals are replayed at least. Each program makes one run in any case."""
REAL_RUNS = effort.runs(1, 4)


@pytest.mark.parametrize("name", effort.one_in(4, PROGRAMS))
def test_the_application_sees_the_same_values_in_the_same_order(name, tmp_path):
    """Each run has a crash and a restart, and in the long version a second fault. Its data directories are gone."""
    journals, values, faults = 0, 0, Counter()
    for seed in itertools.count(effort.seed() + [*PROGRAMS].index(name), len(PROGRAMS)):
        (folder := tmp_path / str(seed)).mkdir()
        runs = simulated(PROGRAMS[name], seed, folder, faults, is_long=bool(JOURNALS))
        assert len(runs) > 3, "no node has restarted"
        for journal, seen in runs.items():
            replay, again = replayed(PROGRAMS[name], journal)
            assert again == seen, (seed, journal.name)
            assert (replay.player.departure, replay.reader.difference) == (None, None), (seed, journal.name)
            journals, values = journals + 1, values + len(seen)
        if journals * len(PROGRAMS) >= JOURNALS:
            break
    print(f"{name}: {journals} journals, {values} values, {dict(faults)}")
    assert values > 2 * journals


def test_a_call_with_credentials_gets_its_answer_although_the_journal_hides_them(tmp_path):
    async def main(node):
        async with node.join("club", credentials="secret"), node.spawn() as other:
            with pytest.raises(Refused):
                await other.kill("club", credentials="wrong")
        return "done"

    simulate(main, nodes=1, journal=tmp_path / "journal")
    replay = JournalReplay(main, tmp_path / "journal")
    replay.run()
    assert (replay.result, replay.player.departure) == ("done", None)


@pytest.mark.long
def test_code_with_one_more_step_replays_through_a_crash(tmp_path):
    """The tolerant player keeps together the notices that came together, such as those of a view change."""

    async def changed(node, see):
        await asyncio.sleep(0)
        await PROGRAMS["counting"](node, see)

    for journal, seen in simulated(PROGRAMS["counting"], 0, tmp_path, Counter(), is_long=False).items():
        replay, again = replayed(changed, journal)
        assert replay.player.departure is not None
        assert again[: len(seen)] == seen


@pytest.mark.long
@pytest.mark.sockets
@pytest.mark.parametrize("run", range(REAL_RUNS))
def test_the_journals_of_killed_processes_replay(run, tmp_path):
    """One node is killed and restarted, then all are. At the end, one gets SIGTERM. Odd runs use daemons."""
    name = [*PROGRAMS][(run + 1) % len(PROGRAMS)]

    async def until_all_work(cluster):
        lines = Counter()
        while min(lines[number] for number in cluster.addresses) < 4:
            lines[(await cluster.line())[0]] += 1

    async def record():
        settings = {"directory": f"{tmp_path}/{{number}}"} | ({"socket": f"{tmp_path}/{{number}}.s"} if run % 2 else {})
        journal = f"{tmp_path}/n{{number}}.journal"
        cluster = LocalCluster([journal_programs.__file__, name], journal=journal, **settings)
        daemons = LocalCluster(["-m", "vsync", "node"], **settings)
        daemons.addresses = cluster.addresses
        async with cluster, daemons, asyncio.timeout(180):
            if run % 2:
                await daemons.start()
            await cluster.start()
            for victims in ([2], [1, 2, 3]):
                await until_all_work(cluster)
                await cluster.kill(*victims)
                while not cluster._lines.empty():
                    await cluster.line()
                await cluster.start(*victims)
            await until_all_work(cluster)
            cluster.processes[1].send_signal(signal.SIGTERM)
            await cluster.processes[1].wait()

    asyncio.run(record())
    files = {path: path.read_bytes() for path in tmp_path.glob("?/*")}
    journals = sorted(tmp_path.glob("*.journal"))
    assert len(journals) == 7
    for journal in journals:
        replay, again = replayed(PROGRAMS[name], journal, tail := [])
        seen = seen_file(journal).read_text().splitlines()
        assert len(seen) >= 4
        # A process can be killed before it has done all that follows from its last input.
        assert again[: len(seen)] == seen, journal.name
        assert len(again) <= len(seen) + (0 if replay.reader.closed else len(tail)), journal.name
        assert (replay.player.departure, replay.reader.difference) == (None, None), journal.name
        print(f"{name}, {journal.name}: saw {len(seen)} values, and {len(again)} in the replay")
    assert files == {path: path.read_bytes() for path in tmp_path.glob("?/*")}
