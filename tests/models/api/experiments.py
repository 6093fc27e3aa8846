"""The promises that can be checked only if nothing else is in the way. Each function takes a `Deployment` at rest."""

from __future__ import annotations

import asyncio
import contextlib

import vsync

from .deployment import QUIET_SECONDS, UNREAD_SECONDS_MAX
from .history import INBOX, NEVER, Fault
from .program import Life

SMALL_BUFFER = 2**19  # a value of `unread_bytes_max`


async def _enter(block):
    async with block:
        pass


NODE_CALLS = {
    "events": lambda node: anext(node.events()),
    "receive": lambda node: node.receive(),
    "added": lambda node: _enter(node.added()),
    "join": lambda node: _enter(node.join("other")),
    "monitor": lambda node: _enter(node.monitor()),
    "monitor_majority": lambda node: _enter(node.monitor_majority()),
    "lookup": lambda node: node.lookup("a"),
    "kill": lambda node: node.kill("other"),
    "cbcast": lambda node: node.cbcast("other", 0),
    "flush": lambda node: node.flush(),
}
#: What an excluded member may do before its next call, each with the calls that have to raise afterwards.
REACTIONS = {
    "nothing": (lambda node, group, block: asyncio.sleep(0), NODE_CALLS),
    "waits until it is ready": (lambda node, group, block: node.ready(), NODE_CALLS),
    "sends in another task": (lambda node, group, block: asyncio.create_task(group.cbcast(0)), ("events", "receive")),
    "sends": (lambda node, group, block: group.cbcast(0), ()),
    "reads": (lambda node, group, block: anext(group), ()),
    "acknowledges": (lambda node, group, block: node.acknowledge_exclusion(), ()),
    "ends the block": (lambda node, group, block: block.aclose(), ()),
}


def check_queries(system):
    """Each program's node describes the cluster and the groups as the programs know them."""
    views = {member.name: member.periods[-1].view.members for member in system.history.present()}

    async def ask(life):
        node, process = life.node, life.process
        for name in "ab":
            found = await node.lookup(name)
            assert found == views.get(name, ()), f"lookup({name!r}) of {process} gives {found}"
        assert node.has_majority, f"has_majority of {process} stays false"
        assert process.majority[-1:] != [False], f"monitor_majority() of {process} misses the return"
        assert node.number == process.node
        assert node.address == node.cluster[node.number - 1] == node.status()["address"]
        for other in system.programs:
            assert node.address_of(other.process.address) == other.life.node.address
            assert node.machine_of(other.process.address) == "127.0.0.1"
        for block in life.blocks.values():
            assert block.member.ended < NEVER or not block.group.behind, f"Group.behind of {block.member} is not 0"

    for program in system.programs:
        system.run_at(program.node, ask(program.life))


def check_exclusion_between_calls(system, number, reaction):
    """A member that is excluded while it makes no call is told by its next one, and only by that.

    The programs cannot show this, because one of their tasks is always in a call.
    """
    parent, (react, raising) = system.nodes[number], REACTIONS[reaction]

    async def raises(call):
        try:
            with contextlib.suppress(TimeoutError, vsync.Refused):
                async with asyncio.timeout(QUIET_SECONDS):
                    await call
        except vsync.Excluded:
            return True
        return False

    async def check(method, call):
        async with parent.spawn() as node, contextlib.AsyncExitStack() as block:
            group = await block.enter_async_context(node.join(f"of {await node.ready()}"))
            await parent.kill(group.name)
            await asyncio.sleep(QUIET_SECONDS)
            await raises(react(node, group, block))
            raised = [await raises(call(node)) for _ in range(2)]
            assert raised == [method in raising, False], f"after {reaction!r}, two calls of {method}() raise: {raised}"

    for method, call in NODE_CALLS.items():
        system.run_at(number, check(method, call))


def check_last_multicasts(system):
    """A client that calls `sys.exit` loses nothing. The programs rarely show this: a member's leave waits anyway."""

    async def check(parent):
        async with parent.spawn() as receiver:
            with contextlib.suppress(SystemExit):
                async with parent.spawn() as sender:
                    for send in (sender.gbcast, sender.abcast) * 2:
                        await send(await receiver.ready(), 0)
                    raise SystemExit
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(1):
                    return [await receiver.receive() for _ in range(4)]

    assert system.run_at(2, check(system.nodes[2])), "multicasts before sys.exit() are lost"


async def check_mixed_reads(parent, reads):
    """`Node.events` continues where reads of single groups have stopped. Each read has a group, and may be direct."""
    async with parent.spawn() as node, contextlib.AsyncExitStack() as blocks:
        groups = {name: await blocks.enter_async_context(node.join(f"{name} {await node.ready()}")) for name in "ab"}
        events = node.events()
        for _ in groups:
            await anext(events)
        for number, (name, _) in enumerate(reads):
            await groups[name].abcast(number)
        for number, (name, is_direct) in enumerate(reads):
            try:
                async with asyncio.timeout(1):
                    found = (await anext(groups[name]) if is_direct else (await anext(events))[1]).body
            except Exception as error:
                found = error
            assert found == number, f"read {number} of {reads} gives {found!r}"


def check_error_in_an_outage(system, number, how):
    """An error leaves the block of a `Node` although its last multicast cannot arrive."""

    async def fail():
        with contextlib.suppress(LookupError):
            async with system.nodes[number].spawn() as node:
                me = await node.ready()
                await asyncio.sleep(2 * QUIET_SECONDS)
                await node.gbcast(me, 0)
                raise LookupError

    async def start():
        return [asyncio.create_task(fail())]

    (task,) = system.run_at(number, start())
    system.wait(QUIET_SECONDS)
    system.isolate(number, how if system.options["daemons"] else "partition", 4)
    system.wait(3.5)
    assert task.done(), f"an error hangs at the end of the block of a Node during an outage ({how})"
    task.result()


def check_staying(system, number):
    """An embedded node that is done stays just if it would leave a single node without a majority."""

    async def stays():
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(system.nodes[number].stay_while_needed(), QUIET_SECONDS)
            return False
        return True

    system.done.append(system.nodes[number])
    working = [n for n, node in system.nodes.items() if node not in system.done]
    has_stayed = system.run_at(number, stays())
    assert has_stayed == (len(working) == 1 and not system.options["daemons"]), (
        f"stay_while_needed() of node {number} {'waits' if has_stayed else 'returns'} while {working} work"
    )
    system.wait(QUIET_SECONDS)


def check_backpressure(system, sender, reader, places, *, catches_up):
    """Multicasts wait just for the places that a reader has let fill up, until it catches up or is excluded."""
    assert system.options["unread_bytes_max"] == SMALL_BUFFER
    life, history = reader.life, system.history
    own = {INBOX, *(member.name for member in history.present() if member.process is life.process)}
    places = [place for place in places if place in own][: 1 if reader.one_stream else None]

    def can_send(place, size, seconds):
        names, receiver = ([], life.process) if place == INBOX else ([place], None)
        with contextlib.suppress(TimeoutError):
            system.run_at(sender.node, sender.life.chat(*names, receiver=receiver, size=size, timeout=seconds))
        system.wait(0.05)
        return history.multicasts[-1].sent

    for place in places:
        assert can_send(place, 0, 0.1), f"a multicast to {place!r} waits, but {life.process} ignores {life.ignored}"
        life.ignored.add(INBOX if reader.one_stream else place)
        assert not all(can_send(place, SMALL_BUFFER // 2, 0.1) for _ in range(12)), (
            f"multicasts to {place!r} do not wait, though {life.process} has stopped reading {places} in turn"
        )
    if catches_up:
        for place in places:
            life.ignored.remove(INBOX if reader.one_stream else place)
            assert can_send(place, 0, 2), f"a multicast to {place!r} still waits after {life.process} has caught up"
    elif places:
        history.faults.append(Fault(reader.node, history.now(), ends_site=False))
        system.wait(system.options["unread_seconds_max"] + 2)
        assert life.process.exclusion, f"{life.process} blocks {places}, and is not excluded"


def check_slow_donor(system, node, *, hangs):
    """A donor that keeps a joiner waiting is excluded, unless it makes progress, or nobody else has the state."""
    history = system.history
    holders = [member for member in history.present() if member.name == "a" and member.origin]
    if not holders:
        return
    oldest = min(holders, key=lambda member: member.periods[-1].view.rank).process
    donor = next(program.life for program in system.programs if program.process is oldest)
    replica, must_go = donor.blocks["a"].replica, hangs and len(holders) > 1
    if hangs and oldest.reads_one_stream and "b" in system.design.groups:
        return  # it may be needed for that group
    history.faults += [Fault(oldest.node, history.now(), ends_site=False)] * must_go
    donor.ignored |= {INBOX if oldest.reads_one_stream else "a"} if hangs else set()
    donor.begin(Life.stop_reading, 0)
    replica.chunk_seconds = UNREAD_SECONDS_MAX / 2
    system.spawn(node, one_stream=False)
    system.wait(system.options["unread_seconds_max"] - 3)
    assert not oldest.exclusion, f"{oldest} is excluded before the limit of its node: {oldest.exclusion}"
    system.wait(6)
    assert bool(oldest.exclusion) == must_go, f"the slow donor {oldest} of {holders}: {oldest.exclusion or 'it stays'}"
    donor.ignored.clear()
    del replica.chunk_seconds


def use_everything(system):
    """Begin the calls that would show stale leftovers of earlier ones: all multicast and flush, and one more joins."""
    for program in system.programs:
        for name in "ab":
            program.life.begin(Life.chat, name)
        program.life.begin(Life.flush)
    system.spawn(3, one_stream=False)
