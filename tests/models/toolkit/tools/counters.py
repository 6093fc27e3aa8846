"""A `Counter` is one integer. It shows at once if a write is lost, or if a session applies one twice."""

from __future__ import annotations

import asyncio

from models.toolkit.reference import BUSY_SECONDS, PLAIN, READ, WRITE, Linearizable, rule
from vsync import tools

from .exercises import small_tools
from .exercises.running import Exercised


class Counters(Exercised, Linearizable):
    name = "counter"
    initial = 0
    busy_until = 0
    exercises = ((small_tools.count_far_down, small_tools.count_to_the_limits),)

    def attach(self, life, client):
        self.spares[life] = tools.Counter(client, "counter 2")
        return tools.Counter(client, "counter")

    def get_busy(self, lives):
        """Write without a pause, so that the fault finds a write that is applied, and not yet answered."""
        self.busy_until = self.history.now() + BUSY_SECONDS + 0.04
        for life in lives[::2]:
            life.begin(self, "add")

    def follow(self, call):
        if call.name == "add" and call.has_returned and call.ended < self.busy_until:
            call.life.begin(self, "add")
        else:
            super().follow(call)

    @rule(WRITE, weight=4, amount=[1, -1, 10])
    async def add(self, call, counter, amount):
        return await counter.add(amount)

    @rule(WRITE, weight=2, expected=[0, 1, 10], new=[0, 1])
    async def compare_and_set(self, call, counter, expected, new):
        return await counter.compare_and_set(expected, new)

    @rule(READ)
    async def get(self, call, counter):
        return await counter.get()

    @rule(PLAIN)
    async def look(self, call, counter):
        return await counter.get(linearizable=False)

    @rule(READ, weight=0)
    async def probe(self, call, counter):
        """A guess is seldom right. And 0 is easily taken for no value."""
        self.begin_exercise(call)
        value = await counter.get()
        call.life.begin(self, "compare_and_set", expected=value, new=0)
        for _ in range(12):  # read that write as early as possible. Then no member may lack it.
            value = await counter.get()
            if value == 0:
                break
            await asyncio.sleep(0.001)
        return value

    def step(self, value, call):
        match call.name:
            case "add":
                return value + call["amount"], value + call["amount"]
            case "compare_and_set":
                return (call["new"], True) if value == call["expected"] else (value, False)
        return value, value
