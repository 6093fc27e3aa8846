"""Experiments with processes that stop reading. One is excluded just if others wait, and can do without it."""

from __future__ import annotations

import asyncio
import contextlib

from msgspec.structs import replace

import vsync

from .data import Replica

LIMIT_SECONDS = 2
LIMIT_BYTES = 10_000
LAGS = (0, 0.003, 0.01, *(n / 50 for n in range(1, 16)))
"""A process looks for stalls once a second from its start. These are the times from a joiner's end to such a look."""
JOINER_ENDS = ("gives up", "crashes", "restarts with its node")


def _spawn(parent):
    """Low limits keep the experiments short."""
    node = parent.spawn()
    node.settings = replace(node.settings, unread_seconds_max=LIMIT_SECONDS, unread_bytes_max=LIMIT_BYTES)
    return node


def _join(node, name):
    return node.join(name, state=Replica(0, 0, lambda method: None))


async def _read_for(group, seconds):
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            async for _ in group:
                pass


def check_lost_joiners(system, number, how):
    """The only holder of a state, at node 1, stays however and whenever its joiner goes."""
    prefix, joining = f"idle {system.history.now()}", []

    async def hold(lag):
        await asyncio.sleep(lag)
        async with _spawn(system.nodes[1]) as node, _join(node, f"{prefix} {lag}") as group:
            await asyncio.sleep(LIMIT_SECONDS + 6)
            return group.me == await node.ready()

    async def wait_for_state(lag):
        await asyncio.sleep(0.5)
        async with _spawn(system.nodes[number]) as node:
            joining.append(node.abort if how == "crashes" else asyncio.current_task().cancel)
            with contextlib.suppress(vsync.Excluded, asyncio.CancelledError):
                async with _join(node, f"{prefix} {lag}"):
                    pass

    async def start(work):
        return [asyncio.create_task(work(lag)) for lag in LAGS]

    async def end_joiners():
        for end in joining:
            end()

    holders, joiners = system.run_at(1, start(hold)), system.run_at(number, start(wait_for_state))
    system.wait(LIMIT_SECONDS + 2)
    assert not any(each.done() for each in joiners), "a join ends although the only holder has not saved"
    if how == "restarts with its node" and number != 1:
        system.crash(number, "power", 0)
    else:
        system.run_at(number, end_joiners())
    system.wait(5)
    assert all(each.result() for each in holders), f"the only holder of a state is excluded when its joiner {how}"


async def check_ring_of_joins(parent, has_copy):
    """Each donor stops reading to join the group of the next. Waiting for a state excuses it, until it gives up."""
    names = [f"ring {n} of {await parent.ready()}" for n in range(len(has_copy))]
    seconds = 2 * LIMIT_SECONDS + 5

    async def donate(own, other):
        async with _spawn(parent) as node, _join(node, own) as group:
            await _read_for(group, 0.7)
            await asyncio.sleep(0.2)
            try:
                async with asyncio.timeout(seconds), _join(node, other):
                    await _read_for(group, 0.5)
            except (vsync.Excluded, TimeoutError) as error:
                return type(error)

    async def keep_copy(name):
        await asyncio.sleep(0.3)
        async with _spawn(parent) as node, _join(node, name) as group:
            await _read_for(group, seconds + 1)

    donors = [donate(name, names[n - 1]) for n, name in enumerate(names)]
    ends = await asyncio.gather(*donors, *(keep_copy(name) for n, name in enumerate(names) if has_copy[n]))
    assert vsync.Excluded not in ends, "a process is excluded while it waits for a state"


async def check_backlog(parent, *, leaves):
    """A backlog gets a process excluded only while it is a member."""
    async with _spawn(parent) as node, node.join(f"of {await node.ready()}") as group:
        await group.abcast(bytes(2 * LIMIT_BYTES))
        await (group.leave() if leaves else group.flush())
        await asyncio.sleep(LIMIT_SECONDS + 2)
        stays = group.me == await node.ready()
        assert stays == leaves, f"a process with a backlog: {leaves=}, but {stays=}"
