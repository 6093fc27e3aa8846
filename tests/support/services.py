"""Starts members of the service `s` on the nodes of a test cluster."""

import asyncio

import vsync
from support.node_clusters import Live, until
from vsync.tools import Client, Recovery, Service
from vsync.tools.members.interface import level
from vsync.tools.rpc.entries import Entry

VIRTUAL = ("virtual", "virtual daemons")


def serving(node: vsync.Node, build, **named) -> Service:
    """A member of the service s, in a ``task``; ``tool`` is what ``build`` has returned."""
    service = Service(node, "s", **{"in_memory": True} | named)
    service.tool, service.task = build(service), asyncio.create_task(service.serve())
    service.task.add_done_callback(lambda task: task.cancelled() or task.exception())
    return service


def pose_as_last_release(service: Service, at: int = level.LOWEST) -> None:
    """Let a service that has not joined yet pose as a member of the last release, which begins at this level."""
    member, own = service._member, service._member.level

    async def begin() -> None:
        own.value = at

    def adopt(value: int) -> None:
        if value > level.LOWEST:
            raise vsync.Refused("upgrade this member")
        own.value = value

    own.adopt = adopt
    member.entries._entries[level.HIGHEST] = Entry(handler=lambda request: level.LOWEST, body=None)
    member.hooks.on_create[member.hooks.on_create.index(own._begin)] = begin
    own.keep_raising = lambda: asyncio.sleep(0)


def of_last_release(build, at: int = level.LOWEST):
    """Return a function that builds the same tools at a member that poses as one of the last release."""
    return lambda service: (pose_as_last_release(service, at), build(service))[1]


async def services(live: Live, build, how_many: int = 3) -> tuple[list[Service], Client]:
    """Members at the first nodes, each a process of its own, and a client at the last node."""
    members = []
    for node in (nodes := await live.start())[:how_many]:
        members.append(serving(await node.spawn().__aenter__(), build))
        await until(lambda: all(len(each.members) == len(members) for each in members))
    await asyncio.sleep(0.05)
    return members, Client(nodes[-1], "s")


async def logged_services(live: Live, build) -> tuple[list[Service], Client]:
    """A member with a log at each node, and a client at the last node."""
    nodes = await live.start()
    members = [serving(await node.spawn().__aenter__(), lambda s: (Recovery(s), build(s))[1]) for node in nodes]
    await until(lambda: all(len(each.members) == len(nodes) for each in members))
    await asyncio.sleep(0.2)
    return members, Client(nodes[-1], "s")
