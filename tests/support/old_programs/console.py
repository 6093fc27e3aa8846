"""A node that release 0.3.0 can run, too. It evaluates each line of its input, and prints the result or error."""

import ast
import asyncio
import contextlib
import inspect
import sys

import vsync
from vsync import tools


class Console:
    """``map`` and ``queue`` are those of a client. ``replica`` has the data of the member."""

    def __init__(self, node):
        self.node, self.block = node, contextlib.AsyncExitStack()
        client = tools.Client(node, "s", wait=True)
        self.map, self.queue = tools.Map(client, "m", int), tools.Queue(client, "q", str)

    async def join(self):
        service = tools.Service(await self.block.enter_async_context(self.node.spawn()), "s")
        self.own = tools.Map(service, "m", int), tools.Queue(service, "q", str)
        tools.Recovery(service)
        has_entered = asyncio.Event()

        async def serve():
            async with service:  # it ``is_open`` earlier, while it still needs the other member to check its log
                has_entered.set()
                await service.serve()

        self.task = asyncio.create_task(serve())
        self.service = service
        while not has_entered.is_set():
            await asyncio.wait([self.task], timeout=0.05)
            assert not self.task.done(), self.task.result()

    async def leave(self):
        self.service.stop()
        await self.task
        await self.block.aclose()

    async def replica(self):
        await self.service.caught_up()
        map, queue = (each._hosted.data for each in self.own)
        rows = [(row.key, row.value, row.revision, row.owner, row.ttl) for row in map.rows.values()]
        return rows, queue.read(None), queue._last, sorted(queue.uncounted.items()), sorted(queue.remembered)

    async def work(self, error=None, backoff=0, **options):
        with contextlib.suppress(KeyError, vsync.Excluded):
            async with self.queue.take(backoff=backoff, **options) as job:
                if error:
                    raise error
        await self.queue.counts()
        while backoff and self.own[1]._hosted.data.delayed:
            await asyncio.sleep(backoff)
        return job.body, job.attempt

    async def changes(self, after, count):
        watch = self.map.watch(after=after)
        records = [await anext(watch) for _ in range(count)]
        return " ".join(each.key + "." * getattr(each, "ends_transaction", False) for each in records)


async def main(node):
    console = Console(node)
    names = {name: getattr(console, name) for name in dir(console)} | {"asyncio": asyncio, "vsync": vsync}
    while line := await asyncio.to_thread(sys.stdin.readline):
        try:
            result = eval(compile(line, "input", "eval", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), names)
            print(repr(await result if inspect.isawaitable(result) else result), flush=True)
        except vsync.Refused as error:
            print(repr(str(error).rpartition(": ")[2]), flush=True)


if __name__ == "__main__":
    vsync.run(main)
