"""`simulate` and `search` report a service whose replicas have diverged, in the application's own terms."""

import asyncio
import contextlib
import json

import pytest

from vsync import tools
from vsync.testing import ReplicasDiffer, search, simulate


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


class Tickets:
    issued = 0

    def update(self, name: str) -> str:
        self.issued += 1
        return f"{name} {self.issued}"

    def checkpoint(self):
        return [json.dumps(self.issued).encode()]

    def restore(self, chunks):
        self.issued = json.loads(chunks[0])


class Forgetful(Tickets):
    def checkpoint(self):
        return [b"0"]


def application(data, **options):
    """Each member updates the item twice a second. `data` makes the replica, given the number of the node."""

    async def main(node):
        item = tools.Replicated(service := tools.Service(node, "s"), "tickets", lambda: data(node.number), **options)
        async with service:
            while True:
                with contextlib.suppress(Exception):  # the application cannot hide the difference
                    await item.update("Ann")
                await asyncio.sleep(0.5)

    return main


async def restart_a_member(cluster):
    await asyncio.sleep(1)
    cluster.crash(3)
    await asyncio.sleep(0.5)
    cluster.start(3)
    await cluster.ready()
    await asyncio.sleep(1)
    cluster.crash(*cluster.numbers)


@pytest.mark.parametrize("daemons", [False, True])
def test_simulate_reports_different_results(daemons):
    """The error names the item, the change, each result, and the likely cause."""
    simulate(application(lambda number: Tickets()), faults=restart_a_member, seconds=60, daemons=daemons)
    with pytest.raises(ReplicasDiffer) as caught:
        simulate(application(lambda number: Forgetful()), faults=restart_a_member, seconds=60, daemons=daemons)
    first, *results, advice = str(caught.value).splitlines()
    assert first == "the replicas of the item 'tickets' gave different results for update('Ann'):"
    assert len({line.partition(" returned ")[2] for line in results}) > 1
    assert {line.split()[0] for line in results} == {"n1", "n2", "n3"}
    assert "checkpoint()" in advice
    assert "has joined only in step" in "".join(caught.value.__notes__)


def test_search_finds_a_field_that_the_checkpoint_omits():
    """The checkpoints are all equal, so only the results show it."""
    search(application(lambda number: Tickets()), runs=2)
    with pytest.raises(ReplicasDiffer, match="different results"):
        search(application(lambda number: Forgetful()))


def test_results_may_differ_with_cbcast():
    """Members apply concurrent updates in different orders, so only their final states have to agree."""
    simulate(application(lambda number: Forgetful(), updates="cbcast"), faults=restart_a_member, seconds=60)


def test_equal_sets_are_not_different_results():
    """They are sent as lists, in an order that depends on the history of each set."""

    class Numbers(Tickets):
        def __init__(self, number):
            self.numbers = {0, 8} if number == 1 else set([8, 0])

        def update(self, name: str):
            return {"free": self.numbers}

    assert list(Numbers(1).numbers) != list(Numbers(2).numbers)
    simulate(application(Numbers), seconds=2)


def test_different_checkpoints_are_shown_with_the_item_and_the_change():
    """Nothing of the toolkit's envelopes appears."""

    class Uneven(Tickets):
        def __init__(self, number):
            self.step = number

        def update(self, name: str) -> None:
            self.issued += self.step

    with pytest.raises(ReplicasDiffer, match="differ in the checkpoint of the item 'tickets'") as caught:
        search(application(Uneven), faults=0)
    text = str(caught.value)
    assert 'delivers tickets.update("Ann") from n' in text
    assert text.count(" has [b'") == 2
    assert "Ask(" not in text
    assert "\\x" not in text
    assert max(map(len, text.splitlines())) <= 120


def test_commuting_updates_without_a_checkpoint_may_come_in_any_order():
    """Such a replica is saved as the list of its changes, whose order means nothing with CBCAST."""

    class Total:
        value = 0

        def update(self, amount: int) -> None:
            self.value += amount

    async def main(node):
        total = tools.Replicated(service := tools.Service(node, "s"), "total", Total, updates="cbcast")
        async with service:
            await service.until(lambda: len(service.members) == 3)
            for _ in range(10):
                await total.send(node.number)
                await asyncio.sleep(0.002)
            await service.serve()

    search(main, runs=1)


def test_a_joiner_saves_a_map_as_its_donor_does():
    """Replicas are compared as bytes, so even the lifetime of a deleted key must keep its type in a state transfer."""

    async def main(node):
        seats = tools.Map(service := tools.Service(node, "s"), "seats", str)
        await asyncio.sleep(node.number - 1)
        async with service:
            await seats.put("12A", "Ann")
            await seats.delete_prefix("12")
            await service.serve()

    search(main, runs=1)


def test_a_joiner_saves_the_locks_of_a_store_as_its_donor_does():
    """The donor has met the second transaction before the third. The joiner loads it last, since it still waits."""

    async def write(store, key, seconds):
        async with store.transaction() as transaction:
            await transaction.put(key, 1)
            await asyncio.sleep(seconds)

    async def main(node):
        store = tools.Store(service := tools.Service(node, "s"), "store", int)
        await asyncio.sleep(0.5 * (node.number > 1))
        async with service:
            if node.number == 1:
                await asyncio.gather(write(store, "x", 1), write(store, "x", 1), write(store, "y", 2))
            await service.serve()

    search(main, runs=1)
