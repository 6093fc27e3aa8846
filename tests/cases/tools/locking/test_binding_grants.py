"""A grant binds the survivors even if its member is excluded, because locks are uniform.  Spec: ReplicatedLocks."""

import asyncio

import pytest

from vsync import tools
from vsync.site.batching import LARGE_BYTES_MIN
from vsync.testing import simulate
from vsync.tools.rpc.caller import Caller

DELAY = 0.01


async def increment(store: tools.Store, name: str, start: asyncio.Event) -> None:
    """Add one to the count, and in the same transaction leave a receipt."""
    async with store.transaction() as transaction:
        await transaction.put(name, 1)
        await start.wait()
        count = await transaction.get("count", for_update=True) or 0
        # A member lets other tasks run when an async handler begins. On real nodes, it also does so every so often.
        await store.service.send("note", name)
        await transaction.put("count", count + 1)


def after_two_members_fail() -> dict[str, int]:
    """Play the script of MCReplicatedLocks, and return what the store has in the end."""
    stores, maps, outcome = {}, {}, {}

    async def note(request):
        pass

    async def main(node):
        service = tools.Service(node, "service")
        stores[node.number], maps[node.number] = tools.Store(service, "store", int), tools.Map(service, "map", bytes)
        service.entry(note)
        tools.Recovery(service)
        await service.serve()

    async def faults(cluster):
        s, a, b, *others = cluster.numbers
        await asyncio.sleep(3)
        for number in s, a, b:  # from the answers, they learn that all members are gated
            await cluster.run_at(number, maps[number].put("key", b""))
            await cluster.run_at(number, stores[number].snapshot())
        starts = {a: asyncio.Event(), b: asyncio.Event()}
        cluster.run_at(a, increment(stores[a], "receipt of a", starts[a]))
        survivor = cluster.run_at(b, increment(stores[b], "receipt of b", starts[b]))
        await asyncio.sleep(1)

        cluster.cut_link(b, a, one_way=True)
        for key in "first", "second":  # a large update does not wait for the one before it
            cluster.run_at(s, maps[s].put(key, bytes(LARGE_BYTES_MIN)))
            await asyncio.sleep(0.2 * DELAY)
        starts[b].set()
        await asyncio.sleep(2.3 * DELAY)  # s has answered b, and the numbers of its updates are on their way
        cluster.heal()
        for number in b, *others:
            cluster.cut_link(s, number, one_way=True)
        await asyncio.sleep(DELAY)
        starts[a].set()
        await asyncio.sleep(20 * DELAY)
        cluster.crash(s, a)

        await survivor
        outcome.update(await cluster.run_at(b, stores[b].snapshot()))
        cluster.crash(b, *others)

    simulate(main, nodes=5, faults=faults, directories=True, delay_seconds=(DELAY, DELAY), seconds=60)
    return outcome


@pytest.mark.long
def test_a_member_gets_no_lock_in_an_order_that_the_survivors_may_not_share() -> None:
    """So only the survivor commits."""
    assert after_two_members_fail() == {"count": 1, "receipt of b": 1}


def test_without_the_uniform_phase_an_update_is_lost(monkeypatch: pytest.MonkeyPatch) -> None:
    """The planted mistake treats every request as an update of a logged map. Both commit, and the count shows one."""
    post = Caller.post

    def plain_while_gated(self, watch, entry, body, kind, *, uniform=True, **options):
        return post(self, watch, entry, body, kind, uniform=uniform and not watch.is_gated, **options)

    monkeypatch.setattr(Caller, "post", plain_while_gated)
    assert after_two_members_fail() == {"count": 1, "receipt of a": 1, "receipt of b": 1}
