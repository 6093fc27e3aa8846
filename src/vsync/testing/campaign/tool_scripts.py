"""Scripted workloads that check properties of single tools which no client history shows.

These properties are the order in which cohorts act, the fairness of semaphores, nested transactions, and migration.

Spec: CoordinatorCohort, Semaphores, Recovery, Transactions, Migration.
Paper: Birman and Joseph 1987, sections 3 and 6.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter, defaultdict
from functools import partial
from typing import Final

from vsync import tools
from vsync.node import Node
from vsync.node.values.bodies import decoder_of
from vsync.node.values.events import StateLost
from vsync.testing.campaign.script import Script, ScriptedRun, Strike, require, wait_for_members, wait_until
from vsync.tools import Client, Request, Service
from vsync.tools.rpc.background import in_background
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.envelopes import Envelope, is_envelope
from vsync.types import Address


async def cohorts(run: ScriptedRun, strike: Strike = ScriptedRun.crash) -> None:
    """A caller gets one result, or an error if all participants have failed. They act in the paper's order."""
    chance, counts = run.chance, run.counts
    lines: dict[int, list[Address]] = {}
    copies: list[tuple[Address, int, str]] = []
    repliers: dict[int, set[Address]] = defaultdict(set)
    results: dict[int, set[str]] = defaultdict(set)

    async def serve(node: Node) -> None:
        def participants(request: Request[int]) -> list[Address]:
            listed = list(request.members[request.body % 2 :])
            lines[request.body] = [listed[(request.sender.site + k) % len(listed)] for k in range(len(listed))]
            return listed

        def got_reply(request: Request[int], result: str) -> None:
            copies.append((service.me, request.body, result))

        service = Service(node, "s")

        @tools.coordinated(service, participants=participants, got_reply=got_reply)
        async def act(request: Request[int]) -> str:
            first = next(each for each in lines[request.body] if each in service.members)
            counts["out of turn" if first != service.me else "take-overs"] += service.me != lines[request.body][0]
            await asyncio.sleep(0.04 * chance.random())
            return str(service.me)

        await service.serve()

    async def call(number: int) -> None:
        await asyncio.sleep(0.15 * chance.random())
        try:
            results[number].add(await Client(node, "s").call("act", number))
            counts["results"] += 1
        except tools.Unanswered:
            require(
                set(await node.lookup("s")).isdisjoint(lines.get(number, ())),
                "a call failed although a participant is alive",
            )
            counts["errors"] += 1

    node = run.start(serve)
    await wait_for_members(node, "s", 3)
    caller = Caller.of(await node._sending_process())
    intercept = caller.intercept

    def overhear(sender: Address, body: bytes) -> bool:
        if is_envelope(body) and isinstance(said := decoder_of(Envelope)(body), tools.Answer) and said.is_last:
            repliers[said.number].add(sender)
        return intercept(sender, body)

    caller.intercept = overhear  # type: ignore[method-assign]  # it would hide a second reply
    await asyncio.gather(strike(run, 2, 0.08), *map(call, range(8)))
    await node.gbcast(await node.ready(), None)
    await node.flush()
    require(not counts.pop("out of turn", 0), "a participant acted out of turn")
    require(len(repliers) >= counts["results"], "some replies were not observed")
    require(all(len(each) == 1 for each in repliers.values()), f"two results were sent: {repliers}")
    left = await node.lookup("s")
    require(all(results[k] == {each} for who, k, each in copies if who in left), f"two results: {results}, {copies}")


async def semaphores(run: ScriptedRun) -> None:
    """A semaphore has no more holders than permits, is granted first come first served, and starves nobody."""
    chance, counts, permits = run.chance, run.counts, run.chance.choice((1, 2))
    turns = Counter[Address]()
    holders: set[Address] = set()
    waiting: list[Address] = []  # whose P has arrived everywhere
    done: set[Node] = set()

    async def serve(node: Node) -> None:
        async def note_arrival() -> None:
            await service.group.flush()
            waiting.append(service.me)

        doors = tools.Semaphores(service := Service(node, "s"))
        async with service:
            for _ in range(3):
                before = {each: turns[each] for each in waiting}
                try:
                    async with in_background(note_arrival):
                        await doors.acquire("door", permits=permits, free_on_failure=True)
                finally:
                    waiting[:] = [each for each in waiting if each != service.me]
                    turns[service.me] += 1
                passed = [each for each, taken in before.items() if turns[each] == taken]
                require(
                    len(passed) + len(holders) < permits, f"{service.me} enters; {holders} hold, {passed} came first"
                )
                holders.add(service.me)
                counts.update(["grants", "holders crashed"])
                try:
                    await asyncio.sleep(0.08 * chance.random())
                finally:
                    holders.remove(service.me)
                counts["holders crashed"] -= 1
                doors.release("door")
            done.add(node)
            await service.serve()

    run.start(serve)
    await wait_until(lambda: holders)
    await run.crash(1, 0.25)
    await wait_until(lambda: all(run.cluster.nodes[number] in done for number in run.servers))


async def bank(run: ScriptedRun, strike: Strike = ScriptedRun.crash) -> None:
    """Nested transactions keep the sum of the accounts. No committed one is lost, even if all members fail."""
    chance, counts, expected = run.chance, run.counts, Counter[str]()

    async def serve(node: Node) -> None:
        accounts = tools.Store(service := Service(node, "s"), "accounts", int)
        tools.Recovery(service, nodes=node.cluster[:3], log_bytes=100)
        tools.check_joins(service, lambda process, credentials: True)

        async def add(parent: tools.Transaction[int], account: str, amount: int) -> None:
            async with parent.nested() as child:
                await child.put(account, (await child.get(account) or 0) + amount)

        @tools.coordinated(service)
        async def transfer(request: Request[tuple[str, str, str]]) -> None:
            name, source, target = request.body
            while True:
                with contextlib.suppress(tools.Deadlock):
                    async with accounts.transaction() as transaction:
                        if not await transaction.get(name, for_update=True):
                            await add(transaction, source, -1)
                            await add(transaction, target, 1)
                            await transaction.put(name, 1)
                    return
                counts["deadlocks"] += 1
                await asyncio.sleep(0.2 * chance.random())

        service.entry(lambda request: accounts.snapshot(), name="all")
        await service.serve()

    async def transfer(name: str) -> None:
        source, target = chance.sample("abc", 2)
        expected.update({name: 1, source: -1, target: 1})
        await asyncio.sleep(0.3 * chance.random())
        while True:
            with contextlib.suppress(tools.Unanswered):
                await Client(node, "s").call("transfer", (name, source, target))
                return
            await asyncio.sleep(0.2)

    node = run.start(serve)
    await wait_for_members(node, "s", 3)
    await asyncio.gather(strike(run, 2, 0.4), *map(transfer, "1234"))
    await run.cluster.ready()
    await wait_for_members(node, "s", 3)
    copies = (await Client(node, "s").ask("all")).bodies
    require(copies == [dict(expected)] * 3, f"the replicas have {copies}, not {dict(expected)}")
    counts["commits"] = 4


async def migration(run: ScriptedRun) -> None:
    """Members move to the script's node while their own nodes crash. No member sees a successor beside its old one."""
    chance, counts = run.chance, run.counts
    pairs: list[set[Address]] = []

    def member(node: Node) -> tools.Migration:
        def look(view: object) -> None:
            counts["both"] += any(pair <= set(service.members) for pair in pairs)

        service = Service(node, "s")
        service.on_view(look)
        service.entry(lambda request: [*map(str, service.members)], name="places", requires="gbcast")
        return tools.Migration(service)

    node = run.start(lambda node: member(node).service.serve())
    await wait_for_members(node, "s", 3)
    old = chance.choice(await node.lookup("s"))
    pairs.append({old, await node.ready()})
    crashing = asyncio.ensure_future(run.crash(1, 0.12))
    with contextlib.suppress(tools.CallFailed, StateLost):
        async with member(node).replacing(old) as service:
            require(service.me in service.members, "the successor has no place")
            await crashing
            await run.cluster.ready()
            places = (await service.ask("places")).bodies
            require(all(each == places[0] for each in places), f"the members differ on the places: {places}")
            counts["migrations"] += 1
    await crashing
    require(not counts.pop("both"), "a successor has a place beside its old member")


SCRIPTS: Final[dict[str, Script]] = {
    "cohorts": cohorts,
    "semaphores": semaphores,
    "bank": bank,
    "migration": migration,
    "cohorts-cut": partial(cohorts, strike=ScriptedRun.partition),
    "bank-cut": partial(bank, strike=ScriptedRun.partition),
}
"""By name. Each needs three servers with data directories."""
