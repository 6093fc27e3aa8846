"""A load in which many updates raise. Each node is a member of three services, and node 3 keeps rejoining one of them.

Every service has an account, from which each node tries to withdraw without funds all the time. Those updates raise at
all members. After each line on the standard input, the next deposit in each service raises at this member alone.
The program fails if two members show different balances.

It prints "SERVICE EVENT MEMBERS BALANCE". The event is "joined", "deposited", or "diverged" if a deposit has raised.
"""

import asyncio
import contextlib
import sys
import threading

import vsync
from vsync import tools

SERVICES = "disk", "memory", "visited"
DEPOSITS_PER_VISIT = 8
about_to_diverge = set()  # the names of services


def say(service, event, balance):
    print(f"{service.name} {event} {len(service.members)} {balance}\n", end="", flush=True)  # no kill cuts one write


class Account:
    def __init__(self, service, has_joined):
        self.balance = 0
        self._service = service
        self._has_joined = has_joined  # an error while a joiner replays earlier updates would end its join

    def update(self, amount: int) -> int:
        if amount < 0:
            raise ValueError("no funds")
        if self._service.name in about_to_diverge and self._has_joined.is_set():
            about_to_diverge.remove(self._service.name)
            say(self._service, "diverged", self.balance)
            raise MemoryError
        self.balance += amount
        return self.balance

    def checkpoint(self):
        return [b"%d" % self.balance]

    def restore(self, chunks):
        self.balance = int(chunks[0])


async def be_member(node, name):
    service = tools.Service(node, name, in_memory=name != "disk")
    has_joined = asyncio.Event()
    account = tools.Replicated(service, "account", lambda: Account(service, has_joined))
    if name == "disk":
        tools.Recovery(service)

    @service.entry(requires="abcast")
    def balance(request: tools.Request[None]) -> int:
        return account.data.balance

    async with service:
        has_joined.set()
        say(service, "joined", account.data.balance)
        is_visitor = name == "visited" and node.number == 3
        deposits = 0
        while not is_visitor or deposits < DEPOSITS_PER_VISIT:
            await account.send(-1)
            with contextlib.suppress(tools.CallFailed):
                say(service, "deposited", await account.update(1))
                deposits += 1
                replies = await service.ask("balance")
                assert len(set(replies.bodies)) <= 1, f"the replicas of {name} differ: {replies.bodies}"
            await asyncio.sleep(0.1)


async def keep_joining(node, name):
    """Each service has a process of its own. Below level 16, joins of two services could wait for each other."""
    while True:
        with contextlib.suppress(vsync.Excluded):
            async with node.spawn() as process:
                await be_member(process, name)
        await asyncio.sleep(0.1)


async def main(node):
    async with asyncio.TaskGroup() as tasks:
        for name in SERVICES:
            tasks.create_task(keep_joining(node, name))


def read_commands():
    for _ in sys.stdin:
        about_to_diverge.update(SERVICES)


if __name__ == "__main__":
    threading.Thread(target=read_commands, daemon=True).start()
    vsync.run(main)
