"""Each kind of write gives a key a lifetime, replaces that, or keeps it."""

from __future__ import annotations

import asyncio

from support.node_clusters import as_in_run
from vsync import tools

TTL_SECONDS = 2  # eight calls have to fit into two thirds of it, while all other tools are being exercised


async def change_ttls(map, life):
    await map.transact({}, dict.fromkeys(["put", "set", "kept", "edited", "longer", "left"], 0), ttl=TTL_SECONDS)
    await map.compare_and_set("new", None, 0, ttl=TTL_SECONDS)
    await asyncio.sleep(TTL_SECONDS / 3)
    renewed = life.history.now()
    await _rewrite(map)
    revision = await map.put("longer", 0, ttl=TTL_SECONDS * 1.5)
    watch, ends = map.watch(after=revision), {}
    while "longer" not in ends:
        change = await anext(watch)
        ends[change.key] = (life.history.now() - renewed) / TTL_SECONDS
    assert min(ends["kept"], ends["edited"], ends["longer"] - 0.5) >= 1, f"a key ends early: {ends}"
    assert [*await map.scan()] == ["put", "set"]


async def change_owners(map, life):
    async with tools.Session(life.node, expire_if_frozen=False) as outer:
        async with tools.Session(life.node, expire_if_frozen=False) as inner:
            await map.transact({}, dict.fromkeys(["put", "set", "kept", "edited", "moved"], 0), ephemeral=inner)
            await map.put("both", 0, ephemeral=inner, ttl=30)
            await map.compare_and_set("moved", 0, 0, ephemeral=outer)
            await _rewrite(map)
        assert [*await map.scan()] == ["moved", "put", "set"]
    assert [*await map.scan()] == ["put", "set"]


async def close_the_node(map, life):
    """The default session lasts as long as its node."""
    async with life.node.spawn() as node:
        theirs = tools.Map(tools.Client(as_in_run(node), life.system.tools["lifetime"].service), map.name)
        await theirs.put("ephemeral", 0, ephemeral=True)
        await theirs.put("permanent", 0, ephemeral=False)
        assert len(await map.scan()) == 2
    assert [*await map.scan()] == ["permanent"]


async def renew_at_the_last_moment(map, life):
    """The end of a lifetime that is already on its way must spare a key that has been written since."""
    keys = [*"abcdef"]
    await map.transact({}, dict.fromkeys(keys, 0), ttl=0.3)
    await asyncio.sleep(0.285)

    async def renew(key):
        await asyncio.sleep(0.004 * keys.index(key))
        await map.put(key, 0)

    await asyncio.gather(*(renew(key) for key in keys))
    await asyncio.sleep(0.1)
    assert [*await map.scan()] == keys


async def _rewrite(map):
    await map.put("put", 0)
    assert await map.compare_and_set("set", await map.record("set"), 0, keep_lifetime=False)
    assert await map.compare_and_set("kept", await map.record("kept"), 0, keep_lifetime=True)
    made_by_hand = tools.Record(*await map.record("edited"))
    assert await map.transact({"edited": made_by_hand}, {"edited": 0}, keep_lifetime=True)


EXERCISES = (None, change_ttls), (None, change_owners), (None, renew_at_the_last_moment), (None, close_the_node)
