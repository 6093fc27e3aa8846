"""Transactions are strictly serializable: each that commits is one step of one dictionary, for both its stores."""

from __future__ import annotations

import asyncio
import contextlib
import itertools

import vsync
from models.toolkit.reference import PLAIN, Linearizable, Mistake, rule
from vsync import tools

#: The key z is in the second store. What is in brackets is a nested transaction, and "!" raises.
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
        async def run(transaction, words):
            for word in itertools.takewhile(")".__ne__, words):
                verb, _, key = word.partition(":")
                part = transaction.on(stores[1]) if key == "z" else transaction
                match verb:
                    case "get" | "update":
                        reads.append(await part.get(key, for_update=verb == "update"))
                    case "put" | "delete":
                        await part.put(key, call.id if verb == "put" else None)
                    case "scan":
                        reads.append(await part.scan(key))
                    case "wait":
                        await asyncio.sleep(seconds)
                    case "(":
                        with contextlib.suppress(Mistake):
                            async with transaction.nested() as child:
                                await run(child, words)
                        assert not child.is_active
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
                await transaction.on(stores[1]).put("z", call.id)
                with contextlib.suppress(vsync.Refused):
                    await stores[1].snapshot()
                raise Mistake
        return []

    @rule(PLAIN)
    async def look(self, call, stores):
        return await stores[0].snapshot()

    @rule(weight=0, script=["scan get:z put:x put:y put:z"])
    async def probe(self, call, stores, script):
        return await self.transact(call, stores, script, 0)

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
                case "put" | "delete":
                    levels[-1][key] = call.id if verb == "put" else None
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
            return call.life.is_hit(call) or self.history.has_outage(call)
        if isinstance(error, tools.Deadlock):
            return any(each is not call and self.until_settled(each).overlaps(call) for each in self.calls("transact"))
        return super().allows(call, error)
