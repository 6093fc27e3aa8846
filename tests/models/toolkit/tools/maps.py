"""A `Map` is the list of its changes, and a revision is a place in that list. `lifetimes` has keys that expire."""

from __future__ import annotations

import asyncio

from models.toolkit.history import NEVER
from models.toolkit.reference import BOTH, PLAIN, READ, STANDING, WRITE, Linearizable, rule
from vsync import tools

from .exercises.maps import EXERCISES, HISTORY
from .exercises.running import Exercised

KEYS = ["a/1", "a/2", "b"]
PREFIXES = ["", "a/", "a/2"]
LAST_WRITE = {"a/2": 0, "a/1": 0, "b": 0}


def records_of(changes, prefix=""):
    latest = {key: (key, value, revision) for revision, (key, value, _) in enumerate(changes, 1)}
    return {key: latest[key] for key in sorted(latest) if key.startswith(prefix) and latest[key][1] is not None}


def reports_of(changes, prefix):
    """For a watch, a transaction ends with its last change under the prefix."""
    matching = []
    for revision, (key, value, is_last) in enumerate(changes, 1):
        if key.startswith(prefix):
            matching.append((key, value, revision))
        if is_last:
            yield from [(*each, each is matching[-1]) for each in matching]
            matching = []


class Maps(Exercised, Linearizable):
    name = "map"
    initial = ()  # for each change: the key, the value, and whether it is the last of its call
    exercises = EXERCISES

    def attach(self, life, client):
        self.spares[life] = tools.Map(client, "map 2", history=HISTORY)
        return tools.Map(client, "map", int)

    def get_busy(self, lives):
        if not self.calls("chase"):
            lives[0].begin(self, "watch")
            lives[2].begin(self, "watch", prefix="a/", resumes=True)
            lives[2].begin(self, "transact")
            lives[1].begin(self, "chase")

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

    @rule(READ, weight=0)
    async def chase(self, call, map):
        """Read a write as early as possible. Then no member may lack it."""
        call.life.begin(self, "put", key="b")
        for _ in range(12):
            value = await map.get("b") if self.design.variant % 2 else (await map.scan()).get("b")
            if value and value > call.id:
                break
            await asyncio.sleep(0.001)
        return value

    @rule(PLAIN, prefix=PREFIXES)
    async def look(self, call, map, prefix):
        found = await map.scan(prefix, linearizable=False)
        return dict(found), found.revision

    @rule(STANDING, weight=2, prefix=PREFIXES, resumes=BOTH)
    async def watch(self, call, map, prefix, resumes):
        watch = map.watch(prefix, after=0)
        while True:
            change = await anext(watch)
            call.seen.append((*change, change.ends_transaction))
            assert watch.revision >= change.revision
            if resumes:
                watch = map.watch(prefix, after=watch.revision)

    @rule(weight=0)
    async def probe(self, call, map):
        """Wake each watch once more, and read the whole history."""
        self.begin_exercise(call)
        await map.transact({}, LAST_WRITE)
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
            case "chase":
                return changes, values.get("b")
            case "look":
                return changes, (values, len(changes))
            case "probe":
                return after(LAST_WRITE), after(LAST_WRITE)
        return changes, False

    def relies_on_the_state(self, call):
        return (call.name == "watch" and call.seen and call.ended == NEVER) or super().relies_on_the_state(call)

    def check(self):
        """A watch reports each change once and in order. If it is still open, it has reported all."""
        super().check()
        (probe,) = self.calls("probe")
        for watch in self.calls("watch"):
            due = [*reports_of(probe.result, watch["prefix"])]
            due = due if watch.ended == NEVER else due[: len(watch.seen)]
            assert watch.seen == due, f"{watch} reports {watch.seen}, and not {due}"
