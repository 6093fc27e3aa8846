"""Transactions are strictly serializable: each that commits is one step of one dictionary, for both its stores."""

from __future__ import annotations

import asyncio
import contextlib
import itertools

import vsync
from models.toolkit.history import NEVER
from models.toolkit.reference import PLAIN, Linearizable, Mistake, member_or_client, raising, rule
from vsync import tools

#: z stands for the key x of the second store. What is in brackets is a nested transaction, and "!" raises.
SCRIPTS = [
    "update:x wait put:x",
    "get:x wait put:x",
    "get:x wait put:y",
    "get:y wait put:x",
    "put:x wait put:z",
    "update:z put:z wait delete:x get:x",
    "scan wait scan put:z",
    "scan wait put:y",
    "scan:x wait wait scan:x",
    "scan:y wait put:x",
    "put:y wait !",
    "put:x ( put:y delete:x ! ) wait scan",
    "( ( get:y put:y ) get:z ) wait get:y put:x",
    "( ( put:z ) wait ! ) get:z",
]
PROBE = "scan get:z put:y put:x put:z ( delete:x zero:y scan ! ) scan:y ( delete:y zero:x ) scan get:x get:y get:z"

#: Whom a transaction keeps from the key x after these steps.
KEPT_OUT = {
    "get:x put:z": ["writers"],
    "( scan ) ( put:x ! )": ["writers"],
    "( ( get:x ) )": ["writers"],
    "get:x update:x": ["readers", "writers"],
    "scan:x ( delete:x ) get:x": ["readers", "writers"],
    "update:x ( put:x ! )": ["readers", "writers"],
    "scan:y ( ( put:x ) ! )": [],
}


def value_of(verb, call):
    return {"put": call.id, "zero": 0, "delete": None}[verb]


class Stores(Linearizable):
    name = "store"
    initial = ()

    def attach(self, life, client):
        return tools.Store(client, "first", int), tools.Store(client, "second", int)

    def get_busy(self, lives):
        """Three writers stand in line. Or a reader keeps a writer out, although another reader comes and goes."""
        read = ["update", "scan", "get"][self.design.variant % 3]
        scripts = [f"{read}:x wait wait {read}:x", f"{read}:y", "wait put:x"]
        for life, script in zip(lives, scripts, strict=True):
            life.begin(self, "transact", script=SCRIPTS[0] if read == "update" else script, seconds=0.3)

    @rule(weight=8, script=SCRIPTS, seconds=[0, 0.3, 1.2])
    async def transact(self, call, stores, script, seconds):
        """At rest, its task has another function. Else it could count as a retry, whose reads keep readers out."""
        steps = self._transact(call, stores, script, seconds)
        return await (asyncio.create_task(steps) if self.calls("probe") else steps)

    async def _transact(self, call, stores, script, seconds):
        async def run(transaction, words):
            for word in itertools.takewhile(")".__ne__, words):
                verb, _, key = word.partition(":")
                part, key = (transaction.on(stores[1]), "x") if key == "z" else (transaction, key)
                match verb:
                    case "get" | "update":
                        reads.append(await part.get(key, for_update=verb == "update"))
                    case "put" | "zero" | "delete":
                        await part.put(key, value_of(verb, call))
                    case "scan":
                        reads.append(await part.scan(key))
                        assert [*reads[-1]] == sorted(reads[-1])
                    case "rivals":
                        await self._meet_rivals(call, KEPT_OUT[script.removesuffix(" rivals")])
                    case "wait":
                        await asyncio.sleep(seconds)
                    case "(":
                        with contextlib.suppress(Mistake):
                            async with transaction.nested() as child:
                                with raising(vsync.Refused):
                                    await transaction.get("x")
                                await run(child, words)
                        assert not child.is_active
                        with raising(vsync.Refused):
                            await child.put("x", -1)
                    case "!":
                        next(words, ")")
                        raise Mistake

        reads = []
        with contextlib.suppress(Mistake):
            async with stores[0].transaction() as transaction:
                await run(transaction, iter(script.split()))
                call.seen.append("its last step")
        return reads

    @rule(script=["put:z !"])
    async def wait_for_itself(self, call, stores, script):
        """A client's snapshot is a second transaction. It has to be refused, or it would hang."""
        with contextlib.suppress(Mistake):
            async with stores[0].transaction() as transaction:
                await transaction.on(stores[1]).put("x", call.id)
                try:
                    await stores[1].snapshot()
                except vsync.Refused:
                    assert call.life not in self.witnesses(call), "the snapshot of a member is refused"
                raise Mistake
        return []

    @rule(PLAIN)
    async def look(self, call, stores):
        return await stores[0].snapshot()

    @rule(weight=0, script=[PROBE])
    async def probe(self, call, stores, script):
        reads = await self.transact(call, stores, script, 0)
        member_or_client(call).begin(self, "transact", script=[*KEPT_OUT][call.id % len(KEPT_OUT)] + " rivals")
        if call.id % 3 == 0:
            await self._count_together(stores[1])
        elif call.id % 3 == 1:
            await self._give_up_a_wait(stores[1])
        return reads

    async def _count_together(self, store):
        """Those that read and then write deadlock only once. Concurrent children exclude each other, too."""

        async def add_one(parent=None):
            async with store.transaction(parent) as transaction:
                count = await transaction.get("count", for_update=bool(parent))
                await asyncio.sleep(0.05)
                await transaction.put("count", (count or 0) + 1)

        async def with_one_retry():
            for _ in range(2):
                with contextlib.suppress(tools.Deadlock):
                    return await add_one()

        await asyncio.gather(*(with_one_retry() for _ in range(3)))
        async with store.transaction() as parent:
            await asyncio.gather(add_one(parent), add_one(parent))
            assert await parent.scan("c") == {"count": 5}, "an increment is lost"

    async def _give_up_a_wait(self, store):
        """A write that has timed out neither happens nor stays in line."""
        async with store.transaction() as parent, parent.nested() as reader, parent.nested() as writer:
            await reader.get("count")
            with raising(TimeoutError):
                await asyncio.wait_for(writer.put("count", 1), 0.1)
            await asyncio.sleep(0.1)

            async def read():
                async with store.transaction() as other:
                    return await other.get("count")

            assert [await asyncio.create_task(read()), await writer.get("count")] == [None, None]

    async def _meet_rivals(self, call, kept_out):
        """A rival that waits without a reason makes this call hang."""
        for kind, script in ("readers", "scan:x" if call.id % 2 else "get:x"), ("writers", "put:x !"):
            self.history.members(self.service)[0].begin(self, "transact", script=script)
            await asyncio.sleep(0.15)
            rival = self.calls("transact")[-1]
            assert not (kind in kept_out and rival.has_returned), f"{rival} passes the locks of {call}"
            while kind not in kept_out and rival.ended == NEVER:
                await asyncio.sleep(0.05)

    def step(self, state, call):
        def first_store(values, prefix=""):
            return {key: values[key] for key in "xy" if key.startswith(prefix) and values.get(key) is not None}

        if call.name == "look":
            return state, first_store(dict(state))
        reads, levels = [], [dict(state), dict(state)]  # what is committed, and what each open transaction sees
        for word in call["script"].split():
            verb, _, key = word.partition(":")
            match verb:
                case "get" | "update":
                    reads.append(levels[-1].get(key))
                case "put" | "zero" | "delete":
                    levels[-1][key] = value_of(verb, call)
                case "scan":
                    reads.append(first_store(levels[-1], key))
                case "(":
                    levels.append(levels[-1].copy())
                case "!":
                    levels[-1] = levels[-2].copy()
                case ")":
                    del levels[-2]
        return tuple(sorted(levels[-1].items())), reads

    def may_take_effect(self, call):
        return call.seen and not isinstance(call.error, tools.Deadlock) and super().may_take_effect(call)

    def allows(self, call, error):
        if isinstance(error, tools.Interrupted):
            return call.life.session and (call.life.is_hit(call) or self.has_outage(call))
        if isinstance(error, tools.Deadlock):
            return self._may_deadlock(call)
        return super().allows(call, error)

    def _may_deadlock(self, call):
        """It takes a rival for one of its keys, and somebody who has one lock and asks for another."""
        others = [each for each in self.calls() if each is not call and self.until_settled(each).overlaps(call)]
        ours, theirs = self._locks_of(call), [self._locks_of(each) for each in others]
        conflicting = {(key, True) for key, _ in ours} | {(key, False) for key, writes in ours if writes}
        return any(each & conflicting for each in theirs) and any(len(each) > 1 for each in [ours, *theirs])

    def _locks_of(self, call):
        """The keys that a call may lock, each with whether it is for writing. A member's snapshot takes no lock."""
        script = call.arguments.get("script", "" if call.life in self.witnesses(call) else "scan")
        earlier = [each for each in self.calls() if each.life.node is call.life.node and each.ended < call.ended]
        may_be_a_retry = any(isinstance(each.error, tools.Deadlock) for each in earlier)
        locks = set()
        for word in script.split():
            verb, _, keys = word.partition(":")
            writes = verb not in ("get", "scan")
            for key in "xy" if word == "scan" else keys:
                locks |= {(key, writes), (key, writes or may_be_a_retry)}
        return locks
