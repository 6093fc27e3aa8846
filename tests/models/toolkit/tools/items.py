"""A `Replicated` item is one list, whether a joiner gets it as its updates, as a checkpoint or as a snapshot."""

from __future__ import annotations

from models.toolkit.reference import BOTH, PLAIN, READ, SEND, WRITE, Linearizable, Mistake, rule
from vsync import tools


class Replayed:
    def __init__(self, on_update):
        self.values, self.on_update = [], on_update

    def update(self, value: int) -> int:
        if value < 0:
            raise Mistake("on purpose")
        self.values.append(value)
        self.on_update(value)
        return len(self.values)

    def read(self, raises: bool) -> list[int]:
        if raises:
            raise Mistake(f"on purpose <{len(self.values)}>")
        return self.values.copy()


class Checkpointed(Replayed):
    def checkpoint(self):
        return [b"%d" % value for value in self.values]

    def restore(self, chunks):
        self.values = [int(chunk) for chunk in chunks]


class Snapshotted(Checkpointed):
    def checkpoint(self):
        return tools.Snapshot(super().checkpoint())


class Items(Linearizable):
    name = "item"
    initial = ()

    def attach(self, life, client):
        def on_update(value):
            """The first member that has an update reads at once, while the others still lack it."""
            call = self.history.calls[value]
            if call.arguments.get("chased_by") and not call.seen:
                call.seen.append(life)
                life.begin(self, call["chased_by"])

        if not self.is_member(life):
            return tools.Item(client, "item")
        data = (Replayed, Checkpointed, Snapshotted)[self.design.variant % 3]
        return tools.Replicated(client, "item", lambda: data(on_update))

    def get_busy(self, lives):
        """A joiner gets updates that have raised, too. They must not keep it from applying the later ones."""
        if self.calls("send"):
            return
        lives[1].begin(self, "update", chased_by="read" if self.design.variant % 2 else "read_and_raise")
        lives[2].begin(self, "send", with_a_mistake=True)

    def follow(self, call):
        """A program reads its own writes, even those for which it has not waited."""
        super().follow(call)
        if call.name == "send":
            call.life.begin(self, "look", whole=True)

    @rule(WRITE, weight=5, chased_by=[None, "read", "read_and_raise", "look"])
    async def update(self, call, item, chased_by):
        length = await item.update(call.id, returns=float)
        assert isinstance(length, float), "the result is not decoded as it was asked for"
        return length

    @rule(SEND, weight=2, with_a_mistake=BOTH)
    async def send(self, call, item, with_a_mistake):
        await item.send(call.id)
        if with_a_mistake:
            await item.send(-1)  # its error is only logged

    @rule(WRITE)
    async def update_and_raise(self, call, item):
        return bool(await _mistake_of(item.update(-1)))

    @rule(READ)
    async def read(self, call, item):
        return await item.read(False, linearizable=True, returns=tuple[int, ...])

    @rule(READ)
    async def read_and_raise(self, call, item):
        """An error can show the data as well as a result can."""
        text = await _mistake_of(item.read(True, linearizable=True))
        return int(text.partition("<")[2].partition(">")[0])

    @rule(PLAIN, whole=BOTH)
    async def look(self, call, item, whole):
        if whole and self.is_member(call.life) and not call.life.session:
            return tuple((await item.current()).values)
        return tuple(await item.read(False))

    def step(self, values, call):
        match call.name:
            case "update":
                return (*values, call.id), len(values) + 1
            case "send":
                return (*values, call.id), None
            case "update_and_raise":
                return values, True
            case "read_and_raise":
                return values, len(values)
        return values, values

    def check(self):
        super().check()
        replicas = {tuple(life.handles[self].data.values) for life in self.history.members(self.service)}
        assert len(replicas) == 1, f"the replicas differ at rest: {replicas}"


async def _mistake_of(call):
    try:
        await call
    except (Mistake, tools.EntryFailed) as error:
        if "on purpose" not in str(error):
            raise
        return str(error)
    raise AssertionError("the error of the data does not reach its caller")
