"""Shows a bug of consensual, `election` or `commit`, without vsync and without the adapter. Exits with 1 if it occurs.

Three nodes call each other directly, on an event loop that skips the time in which it would sleep.
"""

import asyncio
import itertools
import logging
import random
import selectors
import sys

from consensual.raft import Node, ReceiverUnavailable
from yarl import URL

A, B, C = URLS = [URL(f"http://127.0.0.1:{port}") for port in (1, 2, 3)]
now = 0.0
nodes = {}
links = set()  # who can call whom
stopped_leaders = None  # while this is a list, no leader is heard, and those that try are added
applied = {url: [] for url in URLS}


class Selector(selectors.SelectSelector):
    def select(self, timeout=None):
        global now
        now += timeout
        return []


class Loop(asyncio.SelectorEventLoop):
    def time(self):
        return now

    def run_in_executor(self, executor, function, *arguments):
        function(*arguments)


class Sender:
    def __init__(self, url):
        self.url = url

    async def send(self, *, kind, message, url):
        if (self.url, url) not in links:
            raise ReceiverUnavailable(url)
        if kind.name == "SYNC" and stopped_leaders is not None:
            stopped_leaders.append(self.url)
            raise ReceiverUnavailable(url)
        return await nodes[url].receive(kind=kind, message=message)


async def let_time_pass(seconds, new_links):
    global links
    links = set(new_links)
    await asyncio.sleep(seconds)


async def connect_until(pair, condition):
    for _ in range(6_000):
        if not condition():
            await let_time_pass(0.01, itertools.permutations(pair))


async def main(bug):
    for url in URLS:
        nodes[url] = Node.from_url(url, heartbeat=1, processors={"append": applied[url].append}, sender=Sender(url))
    await nodes[A].solo()
    await nodes[A].attach_nodes([B, C])
    await let_time_pass(10, itertools.permutations(URLS, 2))
    return await bug()


async def commit():
    """Figure 8 of the Raft paper."""
    global stopped_leaders
    # A and the next leader each get an entry that reaches nobody.
    await let_time_pass(0, [])
    await nodes[A].enqueue("append", "first")
    stopped_leaders = []
    await connect_until((B, C), lambda: stopped_leaders)
    rival, voter = (B, C) if stopped_leaders[0] == B else (C, B)
    await nodes[rival].enqueue("append", "second")
    stopped_leaders = None
    # A leads again, and commits its old entry. Yet the rival can still win, since its entry has a later term.
    await connect_until((A, voter), lambda: applied[A])
    await connect_until((rival, voter), lambda: applied[rival])

    print(f"A has applied {applied[A]}, and its rival {applied[rival]}")
    return (applied[A], applied[rival]) == (["first"], ["second"])


async def election():
    # C misses an entry, and its term grows with each election that it starts.
    await nodes[A].enqueue("append", "first")
    await let_time_pass(20, [(A, B), (B, A)])
    # A is gone. B asks C for its vote, and learns of the higher term from the reply.
    await let_time_pass(5, [(B, C)])
    # B and C are a majority, and can call each other.
    await let_time_pass(600, [(B, C), (C, B)])

    errors = [await nodes[url].enqueue("append", "second") for url in (B, C)]
    await asyncio.sleep(10)
    print(f"after ten minutes without faults, B and C answer {errors}, and have applied {applied[B]} and {applied[C]}")
    return errors == ["node has no leader"] * 2


random.seed(0)
logging.disable()  # asyncio would complain of the library's tasks that are still running at the end
with asyncio.Runner(loop_factory=lambda: Loop(Selector())) as runner:
    has_occurred = runner.run(main({"election": election, "commit": commit}[sys.argv[1]]))
sys.exit(has_occurred)
