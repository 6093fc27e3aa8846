"""A `Counter` is one integer. It shows at once if a write is lost, or if a session applies one twice."""

from __future__ import annotations

from models.toolkit.reference import (
    PLAIN,
    READ,
    WRITE,
    Linearizable,
    rule,
)
from vsync import tools


class Counters(Linearizable):
    name = "counter"
    initial = 0

    def attach(self, life, client):
        return tools.Counter(client, "counter")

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

    def step(self, value, call):
        match call.name:
            case "add":
                return value + call["amount"], value + call["amount"]
            case "compare_and_set":
                return (call["new"], True) if value == call["expected"] else (value, False)
        return value, value
