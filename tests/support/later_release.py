"""Changes of the tools' own steps, such as a later release may have. None of them changes what a program sees."""

import asyncio
import contextlib

from vsync import tools
from vsync.files import own_source
from vsync.node.host.waiters import pause
from vsync.testing import journals
from vsync.testing.players import reader
from vsync.tools.rpc.barriers import barrier_for, caught_up_everywhere
from vsync.tools.rpc.envelopes import ENTRIES, OWN


async def task(client):
    await asyncio.create_task(asyncio.sleep(0))


async def timer(client):
    asyncio.get_running_loop().call_later(0.1, int)
    async with asyncio.timeout(5):
        await pause(0.002)


async def barrier(client):
    async with _watched(client) as found:
        if found:
            with barrier_for("a later release"):
                await caught_up_everywhere(*found)


async def request(client):
    async with _watched(client) as found:
        if found:
            caller, watch = found
            await caller.ask(watch, OWN + "something new", None, "abcast", tools.ALL)


async def lease(client):
    async with _watched(client) as found:
        if found and found[0].process.has_majority:
            await found[0].process.confirm()


async def together(client):
    for step in (task, timer, barrier):
        await step(client)


STEPS = {each.__name__: each for each in (task, timer, barrier, request, lease, together)}


@contextlib.asynccontextmanager
async def _watched(client):
    """Give the caller and the watch, if the service is within reach. An added step must not fail its call."""
    caller = client.node._process and client.node._process.tap
    watch = caller and not caller.process.ended and caller.watches._by_name.get(client.name)
    with contextlib.suppress(tools.CallFailed):
        yield (caller, watch) if watch and ENTRIES in watch.entries else None


def add_step(monkeypatch, step):
    """Let the queue, the locks and the configuration take a step around their calls, and at members also regularly."""
    for module in (reader, journals):  # a replay is strict with the journals of its own release
        monkeypatch.setattr(module, "__version__", f"{module.__version__}+later")
    monkeypatch.setattr(own_source, "_LIBRARIES", (*own_source._LIBRARIES, __file__))

    def around(method):
        async def call(self, *arguments, **options):
            await step(self.made_from)
            result = await method(self, *arguments, **options)
            await step(self.made_from)
            return result

        return call

    def around_entering(method):
        @contextlib.asynccontextmanager
        async def block(self, *arguments, **options):
            await step(self.made_from)
            async with method(self, *arguments, **options) as value:
                await step(self.made_from)
                yield value

        return block

    def with_background(init):
        def make(self, client, *arguments, **options):
            async def repeat():
                while True:
                    await asyncio.sleep(0.25)
                    await step(client)

            init(self, client, *arguments, **options)
            self.made_from = client
            if isinstance(client, tools.Service):
                client._member.hooks.background.append(repeat)

        return make

    for tool, changes in {
        tools.Queue: {"put": around, "take": around_entering},
        tools.Semaphores: {"hold": around_entering},
        tools.Configuration: {"set": around, "get": around},
    }.items():
        for name, change in (changes | {"__init__": with_background}).items():
            monkeypatch.setattr(tool, name, change(getattr(tool, name)))
