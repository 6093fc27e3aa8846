"""Keys that end with their `ttl` or their `Session`: never early, and not much later."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
from typing import NamedTuple

from models.toolkit.history import NEVER, SESSION_SECONDS, Call, Span
from models.toolkit.reference import BOTH, PLAIN, READ, WRITE, Linearizable, rule
from vsync import tools

from .exercises.lifetimes import EXERCISES
from .exercises.running import Exercised

KEYS = ["x", "y", "z"]
RECEIPT = "receipt"  # a key without a lifetime, which is written together with one that has one
TTL_SECONDS = 2.5
SLACK_SECONDS = 1.5


class Entry(NamedTuple):
    writer: Call
    origin: Call | None  # the put that has chosen its lifetime


class Lifetimes(Exercised, Linearizable):
    name = "lifetime"
    weight = 2
    initial = (None,) * (len(KEYS) + 1)
    exercises = EXERCISES

    def attach(self, life, client):
        self.spares[life] = tools.Map(client, "lifetimes 2", int)
        return tools.Map(client, "lifetimes", int, resume_ttl=self.design.variant > 2)

    def get_busy(self, lives):
        for life, key in zip(lives, KEYS, strict=True):
            life.begin(self, "put", key=key, lifetime="ttl" if life is lives[1] else "session")

    def follow(self, call):
        """A key that is chosen at random is mostly absent."""
        if call is self.calls()[0] and call.name == "put":
            call.life.begin(self, "renew", key=call["key"], with_receipt=True)
        else:
            super().follow(call)

    @rule(WRITE, weight=5, key=KEYS, lifetime=["ttl", "session", "session", None])
    async def put(self, call, map, key, lifetime):
        session = call.life.session
        with session.use() if session else contextlib.nullcontext():
            if self._is_ephemeral(call):
                await map.put(key, call.id, ephemeral=session)
            else:
                await map.put(key, call.id, ttl=lifetime and TTL_SECONDS)

    @rule(weight=2, key=KEYS, with_receipt=BOTH)
    async def renew(self, call, map, key, with_receipt):
        record = await map.record(key, linearizable=False)
        call.seen.append(record and record.value)
        if record:
            self._check_record(record)
        if record and with_receipt:
            return await map.transact({key: record}, {key: call.id, RECEIPT: call.id}, keep_lifetime=True)
        return bool(record) and await map.compare_and_set(key, record, call.id, keep_lifetime=True)

    @rule(PLAIN, after=[0, 1, 2])
    async def look(self, call, map, after):
        await asyncio.sleep(after)
        return dict(await map.scan(linearizable=False))

    @rule(READ, weight=0)
    async def probe(self, call, map):
        """Watch the keys go, until each that is left may stay for ever. A client closes its session meanwhile."""
        self.begin_exercise(call)
        client = call.life.system.programs[3].life
        if client.session:
            client.begin(self, "put", lifetime="session")
            await asyncio.sleep(0.2)
            client.stop()
        while True:
            call.life.begin(self, "look")
            writers = [self.history.calls[value] for value in (await map.scan(linearizable=False)).values()]
            ends = [self._end_of(Entry(each, self._origin_of(each))).ended for each in writers]
            if not any(self.history.now() < end < NEVER for end in ends):
                return dict(await map.scan())
            await asyncio.sleep(0.5)

    def step(self, state, call):
        entries = dict(zip([*KEYS, RECEIPT], state, strict=True))
        values = {key: entry.writer.id for key, entry in entries.items() if entry}
        if call.kind in (READ, PLAIN):
            return state, values
        if call.name == "renew" and call.seen != [values.get(call["key"], "absent")]:
            return state, False
        entries[call["key"]] = Entry(call, self._origin_of(call))
        if call.arguments.get("with_receipt"):
            entries[RECEIPT] = Entry(call, None)
        return tuple(entries.values()), call.name == "renew" or None

    def meanwhile(self, state, call):
        def fates(entry):
            end = self._end_of(entry)
            return [entry] * (call.began < end.ended) + [None] * (end.began < call.ended)

        return [*itertools.product(*(fates(entry) if entry else [None] for entry in state))]

    def _check_record(self, record):
        put = self._origin_of(self.history.calls[record.value])
        due = (True, None) if self._is_ephemeral(put) else (False, put["lifetime"] and TTL_SECONDS)
        assert (bool(record.owner), record.ttl) == due, f"{record} lacks the lifetime that {put} has given it"

    def _origin_of(self, call):
        return call if call.name == "put" else self._origin_of(self.history.calls[call.seen[0]])

    def _is_ephemeral(self, put):
        return put["lifetime"] == "session" and put.life.session

    def _end_of(self, entry):
        """The span of time in which a key has to vanish."""
        if not (entry.origin and entry.origin["lifetime"]):
            return Span(began=NEVER)
        writer, owner, deadline = entry.writer, entry.origin.life, self.history.deadline
        if not self._is_ephemeral(entry.origin):
            earliest = writer.began + TTL_SECONDS
            for fault in self.history.faults:  # time without a majority does not count
                if len(fault.isolated) > 1 and fault.is_long and writer.began < fault.began < earliest - SLACK_SECONDS:
                    earliest = fault.began + SESSION_SECONDS + 2
            return Span(began=earliest, ended=deadline(writer.ended, TTL_SECONDS + SLACK_SECONDS))
        if owner.ended == NEVER:
            return Span(began=NEVER)
        if not owner.is_hit(Span(began=owner.ended, ended=owner.left)):
            return Span(began=owner.ended, ended=deadline(owner.ended, 0.5))
        silent = min([owner.killed, *(fault.began for fault in owner.isolations(Span(began=writer.began)))])
        earliest = min(silent + SESSION_SECONDS - SLACK_SECONDS, owner.ended if owner.ended < owner.died else NEVER)
        return Span(began=earliest, ended=deadline(owner.ended, SESSION_SECONDS + SLACK_SECONDS))
