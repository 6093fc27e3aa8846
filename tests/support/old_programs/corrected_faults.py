"""Programs in which 0.8.0 or 0.9.0 had a fault. The folders `switches` of those releases have their journals."""

import asyncio
import contextlib

from vsync import tools


async def starts_a_task_at_a_signal(node):
    service = tools.Service(node, "s")
    service.on_signal("reload", lambda: asyncio.create_task(asyncio.sleep(0)))
    service.on_signal("async", lambda: asyncio.sleep(0, object()))
    failed = []
    async with service:
        for name in ("reload", "async"):
            try:
                await service.signal(name)
            except tools.EntryFailed:
                failed.append(name)
    return failed


async def backs_up_as_the_leader(node):
    if node.number > 1:
        tools.Semaphores(service := tools.Service(node, "jobs", rejoin=True))
        await service.serve()
    locks = tools.Semaphores(tools.Client(node, "jobs", wait=True))
    with contextlib.suppress(tools.LockLost):
        async with tools.Session(node, timeout=5) as session, tools.Election(locks, "cron").lead(session=session):
            await asyncio.sleep(0.1)
            async with locks.hold("backup", free_on_failure=False, session=session):
                await asyncio.sleep(60)
    try:
        async with tools.Session(node) as session, locks.hold("backup", free_on_failure=False, session=session):
            return "the lock"
    except tools.Abandoned:
        return "abandoned"


async def cut_all(cluster):
    await asyncio.sleep(2)
    cluster.cut(1)
    cluster.cut(2)
    await asyncio.sleep(6)
    cluster.heal()


async def adds_a_configuration(node):
    """A member without the setting has started the service, and leaves when the two with it have joined."""
    async with node.spawn() as old, node.spawn() as other, contextlib.AsyncExitStack() as members:
        services = [tools.Service(each, "s") for each in (node, other)]
        salts = [tools.Configuration(each, "salt", str, first) for each, first in zip(services, "ab", strict=True)]
        async with tools.Service(old, "s"):
            for service in services:
                await members.enter_async_context(service)
        await asyncio.sleep(1)
        return [salt.value for salt in salts]


async def asserts_in_a_plain_entry(node):
    def audit(request):
        raise AssertionError("overdrawn")

    (service := tools.Service(node, "s")).entry(audit)
    async with service:
        await service.send("audit")
        await asyncio.sleep(0.1)
    return "passes"


async def sends_just_before_it_stops(node):
    service, steps = tools.Service(node, "s"), []

    @service.entry
    async def credit(request):
        await asyncio.sleep(1)
        steps.append("credit")

    async with service:
        await service.send("credit")
        service.stop()
        await service.serve()
    return steps
