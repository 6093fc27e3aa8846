"""Nodes that have lost their majority recover by themselves with data directories, and otherwise by force-quorum."""

from __future__ import annotations

import asyncio
import sqlite3

import pytest

import vsync
from support import effort
from support.node_clusters import VIRTUAL, Live, Member, cluster_test, counting, until
from vsync.errors import InputError
from vsync.modelcheck.validation.agreement import _check_protocol
from vsync.node.host.environment import settings_of
from vsync.node.lifecycle.machine import LifecycleMachine
from vsync.node.net.operator_network import OperatorNetwork
from vsync.node.operations.force_quorum import find_quorum_loss
from vsync.node.storage.persistent_state import PersistentState
from vsync.testing import simulate
from vsync.testing.virtual_network import Plug


async def come_back(live: Live, survivor: Member, *numbers: int) -> None:
    size = survivor.size
    members = [Member(node) for node in await live.start(*numbers)]
    await until(lambda: all(each.size == size for each in members))
    assert all(each.log == survivor.log == ["before", "meanwhile"] for each in members)


async def lose(live: Live, survivor: Member, *numbers: int) -> None:
    await survivor.group.abcast("before")
    await survivor.group.flush()
    live.crash(*numbers)
    await survivor.group.abcast("meanwhile")
    await until(lambda: not any(node.status()["ready"] for node in live.nodes.values()))


@cluster_test(remember=True)
async def test_two_of_three_restart_and_the_third_continues(live: Live) -> None:
    """They get its state, with what it has multicast meanwhile."""
    *_, c = await live.members()
    await lose(live, c, 1, 2)
    await come_back(live, c, 1, 2)


@cluster_test(5, remember=True, worlds=VIRTUAL)
async def test_witnesses_and_sites_have_to_be_a_majority(live: Live) -> None:
    """Two of five are too few; three are enough. The four fall silent together, so no view is proposed between."""
    a, *_ = await live.members()
    live.cut(1)
    live.crash(2, 3, 4, 5)
    await asyncio.sleep(2)
    live.cuts.clear()
    await live.start(2)
    await asyncio.sleep(20)
    assert a.size == 5
    await live.start(3)
    await until(lambda: a.size == 1, seconds=1)


@cluster_test(remember=True, worlds=VIRTUAL)
async def test_of_two_that_ask_the_same_witness_one_continues(live: Live) -> None:
    """They do not reach each other. All fall silent at once, so no view with both is proposed in between."""
    a, b, _ = await live.members()
    live.wires.delay_seconds = 0.04, 0.04
    live.cut(1)
    live.cut(2)
    await asyncio.sleep(3)
    live.crash(3)
    live.wires.cut &= {tuple(live.addresses[:2]), tuple(live.addresses[1::-1])}
    await live.start(3)
    await until(lambda: {a.size, b.size} == {1, 3}, seconds=4)  # the witness first waits out its promises


@cluster_test(remember=True, worlds=VIRTUAL)
async def test_an_excluded_node_is_not_a_survivor(live: Live) -> None:
    """The stored votes of the others show it a later view. All bootstrap again, and ``new`` does not do so earlier."""
    *_, c = await live.members()
    live.cut(3)
    for number in (1, 2):
        await asyncio.sleep(3)
        live.crash(number)
        await live.start(number)
    await asyncio.sleep(3)
    live.crash(1, 2)
    one, _ = await live.start(1, 2, new=True)
    await asyncio.sleep(4)  # after that they restart by themselves, as a majority with data directories
    assert not one.status()["ready"]
    live.wires.cut.clear()
    await one.ready()
    assert isinstance(c.task.exception(), vsync.Excluded)


def all_but_one(times: int):
    """All nodes but one crash, also while they are coming back."""

    async def inject(cluster) -> None:
        chance = cluster.chance
        victims = chance.sample(cluster.numbers, len(cluster.numbers) - 1)
        await cluster.ready()
        await asyncio.sleep(0.3)
        for _ in range(times):
            for victim in victims:
                cluster.crash(victim)
                await asyncio.sleep(chance.choice((0, 0.02)) * chance.random())
            cluster.start(*victims)
            await asyncio.sleep(chance.choice((0.05, 0.3, 0.5)) * chance.random())
        await cluster.ready()

    return inject


@pytest.mark.long
@pytest.mark.parametrize("seed", effort.seeds(2, 12))
def test_one_node_carries_the_state_through_crashes_of_all_others(seed: int) -> None:
    """The cluster is bootstrapped only once."""
    logs = {}
    run = simulate(counting(logs), nodes=2 + seed % 4, seed=seed, faults=all_but_one(8), seconds=20, directories=True)
    assert len(run.traces) == 1
    assert all(log == logs[1] for log in logs.values())


@pytest.mark.long
@pytest.mark.java
def test_tlc_follows_the_steps_of_nodes(tmp_path) -> None:
    """It rejects a witness that has forgotten its promise; and it says when a log is missing."""

    async def main(node) -> None:
        await Member(
            node, react=lambda group, event: group.abcast(1) if type(event) is vsync.View else group.flush()
        ).task

    (trace,) = simulate(main, seed=1, faults=all_but_one(2), seconds=3, directories=True, steps=True).traces
    lines = trace.splitlines(keepends=True)
    step = next(line for line in lines if b"!Testify" in line)
    texts = trace, trace.replace(step, step.replace(b'"promised": ', b'"promised": 1'))
    texts += (b"".join(line for line in lines if b'"site": "2.1' not in line and b'"process": "2.1' not in line),)
    for name, text in zip("abc", texts, strict=True):
        (tmp_path / name).write_bytes(text)
    (right, _), (wrong, _) = _check_protocol([tmp_path / "a", tmp_path / "b"], None, None, 2)
    assert (right.accepted, right.unchecked) == (True, 0), right
    assert wrong.line == lines.index(step) + 1
    assert "the log of 2.1 is missing" in str(_check_protocol([tmp_path / "c"], None, None, 1)[0][1])


@cluster_test(5)
async def test_an_operator_forces_quorum_for_the_survivors(live: Live) -> None:
    """Nodes that have come back without a data directory are then admitted."""
    network = Plug(live.wires, "operator") if live.wires else OperatorNetwork()
    *_, e = await live.members()
    with pytest.raises(InputError, match="is ready"):
        await find_quorum_loss(live.addresses[4], network)
    await lose(live, e, 1, 2, 3)
    coming = asyncio.create_task(come_back(live, e, 1, 2, 3))
    await asyncio.sleep(12 if live.wires else 0.5)
    # On a busy host, that takes longer. The operator asks both survivors.
    await until(lambda: all(len(live.nodes[number].status()["suspected"]) == 3 for number in (4, 5)))
    loss = await find_quorum_loss(live.addresses[4], network)
    assert loss.left == live.addresses[3:]
    assert await loss.force_quorum(network)
    await coming


@cluster_test(worlds=VIRTUAL)
async def test_quorum_is_not_forced_against_nodes_that_are_seen_to_run(live: Live) -> None:
    """Either the operator reaches them, or they are back before the operator confirms."""
    await live.members()
    network = Plug(live.wires, "operator")
    live.cut(1)
    live.cut(2)
    await asyncio.sleep(2)
    with pytest.raises(InputError, match="still running"):
        await find_quorum_loss(live.addresses[0], network)
    live.wires.cut |= {("operator", address) for address in live.addresses[1:]}
    loss = await find_quorum_loss(live.addresses[0], network)
    live.wires.cut.clear()
    await asyncio.sleep(3)
    with pytest.raises(InputError, match="has changed"):
        await loss.force_quorum(network)


@cluster_test(remember=True, worlds=VIRTUAL)
async def test_an_operator_is_told_that_nothing_was_forced_if_the_lost_nodes_have_restarted_meanwhile(live: Live):
    """Their old sites are then out of the view, just as after an eviction."""
    *_, c = await live.members()
    network = Plug(live.wires, "operator")
    await lose(live, c, 1, 2)
    loss = await find_quorum_loss(live.addresses[2], network)
    await come_back(live, c, 1, 2)
    with pytest.raises(InputError, match="nothing was forced"):
        await loss.force_quorum(network)


@cluster_test(remember=True, worlds=VIRTUAL, errors=["stopping the node"])
async def test_a_node_that_cannot_store_its_vote_does_not_give_it(live: Live) -> None:
    """It stops, and says why."""
    a, *_ = await live.members()
    live.supervisor(2).storage._database._connection.execute("PRAGMA query_only = ON")
    live.crash(3)
    await asyncio.sleep(5)
    assert live.nodes[1].status()["view"] == 1
    with pytest.raises(InputError, match="free space"):
        await live.nodes[2].ready()
    await live.start(2)
    await until(lambda: a.size == 1)


def test_an_unusable_data_directory_is_refused(tmp_path) -> None:
    """It is in use, belongs to another node, comes from a later release, or is damaged."""
    cluster = ["127.0.0.1:1", "127.0.0.1:2"]

    def storage(address: str) -> PersistentState:
        settings = settings_of({"address": address, "cluster": cluster, "directory": tmp_path}, {})
        return PersistentState(LifecycleMachine(settings, "name"))

    def is_refused(message: str) -> None:
        other = storage(cluster[-1])
        with pytest.raises(InputError, match=message):
            other.open()
        other.close()

    first = storage(cluster[0])
    first.open()
    first.write()
    is_refused("each process its own")
    first.close()
    is_refused("another address")
    with sqlite3.connect(tmp_path / "memory.sqlite") as sql:
        sql.execute("UPDATE format SET version = 2")
    sql.close()
    is_refused("upgrade")
    (tmp_path / "memory.sqlite").write_bytes(b"x" * 5000)
    del cluster[0]  # nobody could repair it
    is_refused("is damaged; keep the file")


@cluster_test(worlds=VIRTUAL)
async def test_a_node_stays_out_while_it_does_not_reach_a_member(live: Live) -> None:
    """Otherwise it would be admitted and excluded repeatedly, and block the others each time."""
    a, *_ = await live.members()
    _, two, three = live.addresses
    live.cuts |= {(two, three), (three, two)}
    await asyncio.sleep(20)
    assert (a.size, live.supervisor(1).counts["views"]) == (2, 2)
    live.cuts.clear()
    await until(lambda: len(live.nodes[1].status()["sites"]) == 3, seconds=6)
