"""A journal survives a change of vsync's own steps, be it by a release or by the version of Python."""

import asyncio
import json
import runpy
import subprocess
import sys
from functools import partial

import pytest

from support import released_tools
from support.effort import one_in
from support.later_release import STEPS, add_step
from vsync import tools
from vsync.testing import simulate
from vsync.testing.journals import JournalReplay
from vsync.tools.members.read_gate import ReadGate
from vsync.tools.rpc.barriers import caught_up_everywhere
from vsync.tools.rpc.envelopes import OWN


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    """The journals of today's tools. Stored ones would stop fitting whenever a tool changes a step."""
    folder = tmp_path_factory.mktemp("journals") / "runs"
    subprocess.run([sys.executable, "-P", released_tools.__file__, folder], check=True)
    return folder


def replayed(journal, program):
    """Return the first call that differs, and what the program has seen."""
    seen, names = {}, runpy.run_path(str(program))
    main, see = names[journal.parent.name.partition("-")[0]], names["into"](seen)
    replay = JournalReplay(partial(main, see=lambda *values: replay.player.is_over or see(*values)), journal)
    replay.run()
    return replay.reader.difference, seen


@pytest.mark.parametrize(
    "step", [None, *(pytest.param(name, marks=[pytest.mark.long] * (name != "together")) for name in STEPS)]
)
def test_each_program_sees_what_it_saw(recorded, step, monkeypatch):
    """Also if the queue, the locks and the configuration take further steps."""
    if step:
        add_step(monkeypatch, STEPS[step])
    journals = sorted(recorded.glob("*/*.journal"))
    assert len(journals) >= 22
    for journal in journals:
        seen = json.loads(journal.with_name("seen.json").read_text()).get(journal.name, {})
        assert replayed(journal, journal.parents[1] / "program.py") == (None, seen), journal


def test_a_further_barrier_holds_up_no_later_read(recorded, monkeypatch):
    """The read then checks the view instead, or its barrier follows a batch that is in flight."""
    add_step(monkeypatch, STEPS["barrier"])
    seen = json.loads((recorded / "data-power/seen.json").read_text())
    assert len(seen) > 1
    for name in seen:
        assert replayed(recorded / "data-power" / name, recorded / "program.py") == (None, seen[name]), name


@pytest.mark.parametrize(
    ("old", "new"),
    one_in(
        3,
        [
            ("PRICE = 3", "PRICE = 3 + 1"),
            ("ttl=1)", "ttl=1.0001)"),
            ("timeout=4", "timeout=5"),
            ('await notes.post("last", sale)', "pass"),
            ("await mode.set(sale)", "await mode.set(sale); await mode.set(sale)"),
        ],
    ),
)
def test_a_changed_application_is_noticed_among_other_steps(recorded, old, new, monkeypatch, tmp_path, vsync):
    add_step(monkeypatch, STEPS["together"])
    text = (recorded / "program.py").read_text()
    assert old in text
    (tmp_path / "changed.py").write_text(text.replace(old, new))
    for name in ("n.journal", "n.3.journal"):
        assert vsync("replay", recorded / "data-power" / name, "--main", f"{tmp_path}/changed.py:data") == 2
        assert "the replay departs from" in vsync.out
        assert "a fault that has since been corrected" in " ".join(vsync.out.split())


@pytest.fixture
def changed(tmp_path, monkeypatch):
    """Call this to record a program as another release, and to replay it with other arguments."""

    def run(main, **arguments):
        monkeypatch.setattr("vsync.node.client.journal.__version__", "0.7.0")
        simulate(main, nodes=1, journal=tmp_path / "journal")
        replay = JournalReplay(partial(main, **arguments), tmp_path / "journal")
        replay.run()
        return replay

    return run


@pytest.mark.parametrize("in_one_task", [False, True])
def test_only_the_calls_of_different_tasks_may_change_places(changed, in_one_task):
    async def main(node, order="ab", steps=0):
        async def send(letters):
            for letter in letters:
                await group.cbcast(letter)

        async with node.join("g") as group:
            for _ in range(steps):
                await asyncio.sleep(0)
            await asyncio.gather(*map(send, [order] if in_one_task else order))

    assert bool(changed(main, order="ba", steps=1).reader.difference) == in_one_task


def test_a_subscriber_replays_a_journal_in_which_it_has_only_joined(changed):
    async def main(node, only_joins=True):
        news = tools.News(node, "prices")
        async with node.join(news._name) if only_joins else news.subscribe():
            await news.post(1)

    assert changed(main, only_joins=False).reader.difference is None


def test_a_read_that_has_become_linearizable_is_noticed(changed):
    async def main(node, linearizable=False):
        tools.Map(service := tools.Service(node, "shop"), "stock", int)
        async with service:
            await tools.Map(tools.Client(node, "shop"), "stock", int).get("apples", linearizable=linearizable)

    assert changed(main, linearizable=True).reader.difference.actual.is_barrier


def test_a_request_that_the_journal_never_names_is_refused(changed):
    """The members of its release would have done that."""

    async def main(node, asks=False):
        tools.Map(service := tools.Service(node, "shop"), "stock", int)
        async with service:
            member = service._member
            if asks:
                return await member.caller.ask(member.watch, OWN + "something new", None, "abcast", tools.ALL)

    with pytest.raises(tools.EntryFailed, match="something new"):
        changed(main, asks=True)


@pytest.mark.parametrize(
    ("run", "old", "new"), [("calls-crash", '"heat"', '"cold"'), ("moving", '"errand", at', '"other", at')]
)
def test_a_changed_call_is_noticed_also_in_the_entries_and_groups_of_the_tools(recorded, run, old, new, tmp_path):
    (tmp_path / "changed.py").write_text((recorded / "program.py").read_text().replace(old, new))
    assert replayed(recorded / run / "n.2.journal", tmp_path / "changed.py")[0]


def test_a_barrier_that_only_comes_earlier_is_no_change_of_the_read(changed, monkeypatch):
    async def late_barrier(*arguments):
        await asyncio.sleep(0.0002)
        await caught_up_everywhere(*arguments)

    async def main(node, barrier=late_barrier):
        monkeypatch.setattr("vsync.tools.data.replicated.caught_up_everywhere", barrier)
        tools.Map(service := tools.Service(node, "shop"), "stock", int)
        async with service:
            await tools.Map(tools.Client(node, "shop"), "stock", int).get("apples", linearizable=True)

    assert changed(main, barrier=caught_up_everywhere).reader.difference is None


@pytest.mark.parametrize(("reads", "delay"), [(1, 0.002), (2, 0.06)], ids=["a recorded barrier", "a slow check"])
def test_a_read_waits_as_recorded_although_the_tools_have_passed_a_further_barrier(reads, delay, tmp_path, monkeypatch):
    """After a barrier, a member's read only checks the view. `Configuration.set` has one since 0.8.0."""

    async def main(node):
        stock = tools.Map(shop := tools.Service(node, "shop"), "stock", int)
        mode = tools.Configuration(shop, "mode", int, 0)
        async with shop:
            await shop.until(lambda: len(shop.members) == 3)
            await asyncio.sleep(1 if node.number == 1 else 5)
            if node.number == 1:
                await mode.set(1)
                await (asyncio.sleep(0.25) if reads == 1 else stock.put("pears", 1))
                for _ in range(reads):
                    await stock.get("apples", linearizable=True)
                await stock.put("apples", 1)

    async def only_for_reads(gate):
        if sys._getframe(1).f_code.co_name != "set":
            await barrier(gate)

    barrier = ReadGate.barrier
    with monkeypatch.context() as older:
        older.setattr("vsync.node.client.journal.__version__", "0.7.0")
        older.setattr(ReadGate, "barrier", only_for_reads)
        simulate(main, delay_seconds=(0.9 * delay, delay), journal=tmp_path / "n.journal")
    replay = JournalReplay(main, tmp_path / "n.journal")
    replay.run()
    assert replay.reader.difference is None
