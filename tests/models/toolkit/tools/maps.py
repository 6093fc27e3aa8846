"""A `Map` is the list of its changes, and a revision is a place in that list. `lifetimes` has keys that expire."""

from __future__ import annotations

import asyncio

from models.toolkit.history import NEVER
from models.toolkit.reference import BOTH, PLAIN, READ, STANDING, WRITE, Linearizable, rule
from vsync import tools

KEYS = ["a/1", "a/2", "b"]
PREFIXES = ["", "a/"]


def records_of(changes, prefix=""):
    latest = {key: (key, value, revision) for revision, (key, value, _) in enumerate(changes, 1)}
    return {key: latest[key] for key in sorted(latest) if key.startswith(prefix) and latest[key][1] is not None}


class Maps(Linearizable):
    name = "map"
    initial = ()  # for each change: the key, the value, and whether it is the last of its call

    def attach(self, life, client):
        return tools.Map(client, "map", int)

    def get_busy(self, lives):
        lives[0].begin(self, "watch")

    @rule(WRITE, weight=4, key=KEYS, same=BOTH)
    async def put(self, call, map, key, same):
        """If the value stays the same, only the revision shows the write."""
        return await map.put(key, 0 if same else call.id)

    @rule(WRITE, key=KEYS)
    async def delete(self, call, map, key):
        return await map.delete(key)

    @rule(WRITE, prefix=PREFIXES)
    async def delete_prefix(self, call, map, prefix):
        return await map.delete_prefix(prefix)

    @rule(WRITE, key=KEYS, expected=[None, 0])
    async def compare_and_set(self, call, map, key, expected):
        return await map.compare_and_set(key, expected, call.id)

    @rule(weight=2, seconds=[0, 0.5])
    async def transact(self, call, map, seconds):
        expected = {key: await map.record(key, linearizable=False) for key in KEYS[:2]}
        await asyncio.sleep(seconds)
        call.seen += expected.values()
        return await map.transact(expected, {"b": call.id, "a/2": None, "a/1": 0})

    @rule(READ, key=KEYS)
    async def get(self, call, map, key):
        return await map.get(key)

    @rule(PLAIN, prefix=PREFIXES)
    async def look(self, call, map, prefix):
        found = await map.scan(prefix, linearizable=False)
        return dict(found), found.revision

    @rule(STANDING, weight=2, prefix=PREFIXES)
    async def watch(self, call, map, prefix):
        watch = map.watch(prefix, after=0)
        async for change in watch:
            call.seen.append(tuple(change))
            assert watch.revision >= change.revision

    @rule(READ, weight=0)
    async def probe(self, call, map):
        watch = map.watch(after=0)
        changes = [await anext(watch) for _ in range((await map.scan()).revision)]
        return tuple((each.key, each.value, each.ends_transaction) for each in changes)

    def step(self, changes, call):
        records = records_of(changes, call.arguments.get("prefix", ""))
        values = {key: value for key, value, _ in records.values()}

        def after(new):
            new = [(key, value) for key, value in new.items() if value is not None or key in values]
            return changes + tuple((*change, change == new[-1]) for change in new)

        match call.name:
            case "put":
                return after({call["key"]: 0 if call["same"] else call.id}), len(changes) + 1
            case "delete":
                return after({call["key"]: None}), call["key"] in values
            case "delete_prefix":
                return after(dict.fromkeys(values)), len(values)
            case "compare_and_set" if values.get(call["key"]) == call["expected"]:
                return after({call["key"]: call.id}), True
            case "transact" if call.seen == [records.get(key) for key in KEYS[:2]]:
                return after({"b": call.id, "a/2": None, "a/1": 0}), True
            case "get":
                return changes, values.get(call["key"])
            case "look":
                return changes, (values, len(changes))
            case "probe":
                return changes, changes
        return changes, False

    def relies_on_the_state(self, call):
        return (call.name == "watch" and call.seen and call.ended == NEVER) or super().relies_on_the_state(call)

    def check(self):
        """A watch reports each change once and in order. If it is still open, it has reported all."""
        super().check()
        (probe,) = self.calls("probe")
        changes = [(key, value, revision) for revision, (key, value, _) in enumerate(probe.result, 1)]
        for watch in self.calls("watch"):
            due = [change for change in changes if change[0].startswith(watch["prefix"])]
            due = due if watch.ended == NEVER else due[: len(watch.seen)]
            assert watch.seen == due, f"{watch} reports {watch.seen}, and not {due}"
