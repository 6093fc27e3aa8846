"""A service with all tools, and a load on it, which release 0.7.0 can run too. SIGUSR1 stops the member.

Each node uses the tools as a member and as a client in turn, and prints "WHAT VALUE" for what it sees.
"""

import asyncio
import itertools
import signal
import time

import vsync
from vsync import tools


class Total:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value

    def checkpoint(self):
        return [str(self.value).encode()]

    def restore(self, chunks):
        self.value = int(b"".join(chunks))


def say(what, value):
    print(what, value, flush=True)


class User:
    """The tools that members and clients both have."""

    def __init__(self, plant):
        self.plant = plant
        self.tickets, self.stock = tools.Counter(plant, "tickets"), tools.Map(plant, "stock", int)
        self.mail, self.notes = tools.Queue(plant, "mail", int), tools.Board(plant, "notes", int)
        self.locks, self.accounts = tools.Semaphores(plant), tools.Store(plant, "accounts", int)
        self.mode, self.clock = tools.Configuration(plant, "mode", int, 0), tools.Clock(plant)
        self.alarms = tools.Scheduler(self.clock, "alarms", lambda ticket: say("alarm", ticket))

    async def use_each(self):
        ticket = await self.tickets.add()
        say("ticket", ticket)
        say("total", await tools.Item(self.plant, "total").update(1))
        await self.mail.put(ticket)
        await self.alarms.set(str(ticket), 0, ticket)
        await self.notes.post("last", ticket)
        await self.mode.set(ticket)
        assert await self.plant.call("echo", ticket) == ticket
        async with self.locks.hold("stock"):
            count = await self.stock.get("count") or 0
            await self.stock.put("count", count + 1)
        say("locked", count)
        async with self.accounts.transaction() as transaction:
            balance = await transaction.get("ann", for_update=True) or 0
            await transaction.put("ann", balance + 1)
        say("balance", balance)
        async with tools.Session(self.plant.node) as session, tools.Election(self.locks, "clerk").lead(session=session):
            await self.stock.put("clerk", ticket, ephemeral=session)
            async with self.mail.take(session=session) as job:
                say("job", job.body)


async def pay(request):
    say("payment", request.id)
    try:
        await asyncio.sleep(0.5)
    except asyncio.CancelledError:
        say("cut", request.id)
        raise


async def keep_paying(client, service):
    """The payments overlap, and continue until the member has left."""

    async def call():
        try:
            await client.call("pay")
        except tools.EntryFailed as error:
            if "is unknown" not in str(error):
                raise
            say("unknown", 1)

    async with asyncio.TaskGroup() as calls:
        while service.is_open:
            calls.create_task(call())
            await asyncio.sleep(0.2)


async def main(node):
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, stopped.set)
    service = tools.Service(node, "plant", credentials="sesame")
    member, news = User(service), tools.News(node, "prices", int)
    sensors = tools.Sensors(member.clock)
    tools.Replicated(service, "total", Total)
    tools.coordinated(service, name="echo")(lambda request: request.body)
    tools.external(service)(pay)
    tools.check_joins(service, lambda process, credentials: credentials == "sesame")
    tools.check_senders(service, lambda request: True)
    tools.Migration(service)
    tools.Recovery(service)
    launcher = tools.Launcher(node, {"errand": lambda process: news.post(1)})
    async with node.spawn() as process, launcher, news.subscribe() as postings, asyncio.TaskGroup() as tasks:
        client = tools.Client(process, "plant")
        users = itertools.cycle([member, User(client)])
        async with service:
            tasks.create_task(keep_paying(client, service))
            while not stopped.is_set():
                await next(users).use_each()
                await sensors.record("heat", 1)
                await tools.launch(node, "errand", at=node.address)
                await anext(postings)
                say("members", len(service.members))
                await asyncio.sleep(0.1)
            start = time.monotonic()
            service.stop()
            await service.serve()
        seconds = time.monotonic() - start
    say("left", f"{seconds:.1f}")


if __name__ == "__main__":
    vsync.run(main)
