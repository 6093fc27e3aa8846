"""A solution of the assignment `store`: a replicated state machine that remembers the last call of each client."""

import asyncio
import json

import vsync
from vsync import tools

SERVICE = "store"


class Data:
    def __init__(self):
        self.values = {}
        self.last = {}  # by client: the number of its last update, and the result

    def update(self, change: tuple[str, int, str, str, str]) -> str:
        client, number, action, key, text = change
        if number > self.last.get(client, (0, ""))[0]:
            self.values[key] = text if action == "put" else self.values.get(key, "") + text
            self.last[client] = number, self.values[key]
        return self.last[client][1]

    def read(self, key: str) -> str:
        return self.values.get(key, "")

    def checkpoint(self):
        return [json.dumps([self.values, self.last]).encode()]

    def restore(self, chunks):
        self.values, self.last = json.loads(b"".join(chunks))


async def serve(node, servers):
    service = tools.Service(node, SERVICE)
    tools.Replicated(service, "data", Data)
    tools.Recovery(service, nodes=servers)
    async with service:
        await service.serve()


class Client:
    def __init__(self, node, name):
        self.node, self.name, self.number = node, name, 0

    async def until_answered(self, call):
        while True:
            try:
                return await call(tools.Item(tools.Client(self.node, SERVICE), "data"))
            except (tools.CallFailed, vsync.Excluded):
                await asyncio.sleep(0.2)

    async def update(self, action, key, text):
        self.number += 1
        return await self.until_answered(lambda data: data.update((self.name, self.number, action, key, text)))

    async def get(self, key):
        return await self.until_answered(lambda data: data.read(key, linearizable=True))

    async def put(self, key, value):
        await self.update("put", key, value)

    async def append(self, key, text):
        return await self.update("append", key, text)
