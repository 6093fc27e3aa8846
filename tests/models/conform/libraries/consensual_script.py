"""Shows the stalled election of consensual without vsync and without the adapter. Exits with 1 if it stalls.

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
        return await nodes[url].receive(kind=kind, message=message)


async def let_time_pass(seconds, new_links):
    global links
    links = set(new_links)
    await asyncio.sleep(seconds)


async def main():
    for url in URLS:
        nodes[url] = Node.from_url(url, heartbeat=1, processors={"append": applied[url].append}, sender=Sender(url))
    await nodes[A].solo()
    await nodes[A].attach_nodes([B, C])
    await let_time_pass(10, itertools.permutations(URLS, 2))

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
    has_stalled = runner.run(main())
sys.exit(has_stalled)
