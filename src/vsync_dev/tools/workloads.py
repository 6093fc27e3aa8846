"""Workloads on single tools: each runs under faults drawn from a seed, and raises if a guarantee is violated.

Unlike those of `vsync.testing.campaign.workloads`, they look inside the tools, and check what no client history shows:
the order in which cohorts act, fairness of semaphores, nested transactions, migration. Each returns counts of what
happened, so that a campaign can show that it was not idle.

Spec: CoordinatorCohort, Semaphores, Recovery, Transactions, Migration.
Paper: Birman and Joseph 1987, sections 3 and 6.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import Counter, defaultdict
from random import Random

from vsync import tools
from vsync.learn.examples.demo_cluster import crash_nodes, simulated_cluster
from vsync.node import Node
from vsync.node.values.bodies import decoder_of
from vsync.node.values.events import StateLost
from vsync.testing import Cluster
from vsync.tools import Client, Request, Service
from vsync.tools.rpc.background import in_background
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.envelopes import Envelope, is_envelope
from vsync.types import Address
from vsync_dev.tools.scripting import InjectFaults, require, wait_for_members, wait_until

SERVERS = (1, 2, 3)


def cohorts(seed: int, inject: InjectFaults = crash_nodes) -> Counter[str]:
    """A caller gets one result, or an error if all participants have failed. They act in the paper's order."""
    chance, counts = Random(seed), Counter[str]()
    lines: dict[int, list[Address]] = {}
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

    async def script(node: Node, cluster: Cluster) -> None:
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

        await wait_for_members(node, "s", 3)
        caller = Caller.of(await node._sending_process())
        intercept = caller.intercept

        def overhear(sender: Address, body: bytes) -> bool:
            if is_envelope(body) and isinstance(said := decoder_of(Envelope)(body), tools.Answer) and said.is_last:
                repliers[said.number].add(sender)
            return intercept(sender, body)

        caller.intercept = overhear  # type: ignore[method-assign]  # it would hide a second reply
        await asyncio.gather(inject(cluster, SERVERS, 2, 0.08), *map(call, range(8)))
        await node.gbcast(await node.ready(), None)
        await node.flush()
        require(len(repliers) >= counts["results"], "some replies were not observed")
        require(all(len(each) == 1 for each in repliers.values()), f"two results were sent: {repliers}")
        left = await node.lookup("s")
        require(
            all(results[k] == {each} for who, k, each in copies if who in left), f"two results: {results}, {copies}"
        )

    copies: list[tuple[Address, int, str]] = []
    simulated_cluster(seed, 3, serve, script)
    require(not counts.pop("out of turn", 0), "a participant acted out of turn")
    return counts


def semaphores(seed: int) -> Counter[str]:
    """A semaphore has no more holders than permits, is granted first come first served, and starves nobody."""
    chance, counts, permits = Random(seed), Counter[str](), 1 + seed % 2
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
                before = {each: counts[f"{each}"] for each in waiting}
                try:
                    async with in_background(note_arrival):
                        await doors.acquire("door", permits=permits)
                finally:
                    waiting[:] = [each for each in waiting if each != service.me]
                    counts[f"{service.me}"] += 1
                passed = [each for each, turns in before.items() if counts[f"{each}"] == turns]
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

    async def script(node: Node, cluster: Cluster) -> None:
        await wait_until(lambda: holders)
        await crash_nodes(cluster, SERVERS, 1, 0.25)
        await wait_until(lambda: all(cluster.nodes[number] in done for number in SERVERS))

    simulated_cluster(seed, 3, serve, script)
    return Counter({name: counts[name] for name in ("grants", "holders crashed")})


def bank(seed: int, inject: InjectFaults = crash_nodes) -> Counter[str]:
    """Nested transactions keep the sum of the accounts. No committed one is lost, even if all members fail."""
    chance, counts = Random(seed), Counter[str]()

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

    async def script(node: Node, cluster: Cluster) -> None:
        async def transfer(name: str) -> None:
            source, target = chance.sample("abc", 2)
            expected.update({name: 1, source: -1, target: 1})
            await asyncio.sleep(0.3 * chance.random())
            while True:
                with contextlib.suppress(tools.Unanswered):
                    await Client(node, "s").call("transfer", (name, source, target))
                    return
                await asyncio.sleep(0.2)

        await wait_for_members(node, "s", 3)
        await asyncio.gather(inject(cluster, SERVERS, 2, 0.4), *map(transfer, "1234"))
        await cluster.ready()
        await wait_for_members(node, "s", 3)
        copies = (await Client(node, "s").ask("all")).bodies
        require(copies == [dict(expected)] * 3, f"the replicas have {copies}, not {dict(expected)}")

    expected = Counter[str]()
    simulated_cluster(seed, 3, serve, script)
    return counts + Counter(commits=4)


def migration(seed: int) -> Counter[str]:
    """Members move to the script's node while their own nodes crash. No member sees a successor beside its old one."""
    chance, counts = Random(seed), Counter[str]()
    pairs: list[set[Address]] = []

    def member(node: Node) -> tools.Migration:
        def look(view: object) -> None:
            counts["both"] += any(pair <= set(service.members) for pair in pairs)

        service = Service(node, "s")
        service.on_view(look)
        service.entry(lambda request: [*map(str, service.members)], name="places", requires="gbcast")
        return tools.Migration(service)

    async def script(node: Node, cluster: Cluster) -> None:
        await wait_for_members(node, "s", 3)
        old = chance.choice(await node.lookup("s"))
        pairs.append({old, await node.ready()})
        crashing = asyncio.ensure_future(crash_nodes(cluster, SERVERS, 1, 0.12))
        with contextlib.suppress(tools.CallFailed, StateLost):
            async with member(node).replacing(old) as service:
                require(service.me in service.members, "the successor has no place")
                await crashing
                await cluster.ready()
                places = (await service.ask("places")).bodies
                require(all(each == places[0] for each in places), f"the members differ on the places: {places}")
                counts["migrations"] += 1
        await crashing

    simulated_cluster(seed, 3, lambda node: member(node).service.serve(), script)
    require(not counts.pop("both"), "a successor has a place beside its old member")
    return counts
