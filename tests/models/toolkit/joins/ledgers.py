"""The state of each service is a *ledger*: the list of the values of all updates that have succeeded.

Each update has a value of its own, and some padding, which fills the queues. A service keeps its ledger in one of the
`FORMS`, which differ in how a joiner gets it.
"""

from __future__ import annotations

import asyncio

import msgspec

from vsync import tools

Change = tuple[int, bytes]
BALLAST = [bytes(100_000)] * 4
"""Further chunks of a checkpoint, so that its transfer takes several pieces."""
LOAD_SECONDS = 0.05


class Replayed:
    """A joiner gets all updates so far. ``on_update`` sees each value first, and may take time or raise."""

    def __init__(self, on_update):
        self.values = []
        self._on_update = on_update

    def update(self, change: Change) -> None:
        value, _padding = change
        self._on_update(value)
        self.values.append(value)

    def read(self, query: None) -> list[int]:
        return self.values.copy()


class Checkpointed(Replayed):
    """The donor handles no event while it gives its checkpoint."""

    def checkpoint(self):
        return [msgspec.json.encode(self.values), *BALLAST]

    def restore(self, chunks):
        self.values = msgspec.json.decode(chunks[0])


class Snapshotted(Checkpointed):
    """A joiner fetches a snapshot before it joins, and then gets the updates since."""

    def checkpoint(self):
        return tools.Snapshot(super().checkpoint())


class Saved(Replayed):
    """The application's own state, which its own entries change."""

    def save(self):
        return msgspec.json.encode(self.values)

    def load(self, data):
        self.values = msgspec.json.decode(data)


class SlowlyLoaded(Saved):
    async def load(self, data):
        await asyncio.sleep(LOAD_SECONDS)
        super().load(data)


class ServiceWithOwnSave(tools.Service):
    """A joiner gets what this method returns, in one piece."""

    def save(self):
        return super().save()


class InItem:
    """A ledger that is a `Replicated` item. An instance is the handle of one member, or of a client."""

    admits_observers = False

    def __init__(self, client, item=None):
        self.client = client
        self._item = item or tools.Item(client, "ledger")

    @classmethod
    def at_member(cls, make_service, make_data, multicast):
        service = make_service()
        return cls(service, tools.Replicated(service, "ledger", make_data, updates=multicast))

    @property
    def values(self):
        return self._item.data.values

    async def update(self, change):
        await self._item.update(change)

    async def send(self, change):
        await self._item.send(change)

    async def read(self):
        """Return the lists of values that the members have shown."""
        return [await self._item.read()]


class InEntries:
    """A ledger that is the ``state`` of a service. Such a service has no tools, so it may have observers."""

    admits_observers = True

    def __init__(self, client, state=None):
        self.client = client
        self._state = state

    @classmethod
    def at_member(cls, make_service, make_data, multicast):
        state = make_data()
        service = make_service(state=state)

        @service.entry(updates=True, requires=multicast)
        def append(request: tools.Request[Change]) -> bool:
            state.update(request.body)
            return True

        @service.entry
        def show(request: tools.Request[None]) -> list[int]:
            return state.read(None)

        return cls(service, state)

    @property
    def values(self):
        return self._state.values

    async def update(self, change):
        await self.client.call("append", change)

    async def send(self, change):
        await self.client.send("append", change)

    async def read(self):
        """Return the lists of values that the members have shown."""
        replies = await self.client.ask("show")
        return replies.bodies


#: Each form has the class of its handle, of its data and of its service.
FORMS = {
    "state": (InEntries, Saved, tools.Service),
    "slow state": (InEntries, SlowlyLoaded, tools.Service),
    "own save": (InEntries, Saved, ServiceWithOwnSave),
    "replayed": (InItem, Replayed, tools.Service),
    "checkpoint": (InItem, Checkpointed, tools.Service),
    "snapshot": (InItem, Snapshotted, tools.Service),
    "logged": (InItem, Replayed, tools.Service),
}
