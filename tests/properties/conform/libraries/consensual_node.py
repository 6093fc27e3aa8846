"""Adapts consensual to the level "log". The library runs on asyncio, awaits replies, and begins with a single node."""

import asyncio
import json
import math
import random
import selectors
import sys
import traceback
import uuid

from consensual.raft import MessageKind, Node, ReceiverUnavailable
from yarl import URL

HEARTBEAT_SECONDS = 0.5
CALL_SECONDS = 0.1  # the library asserts that the round trips to all peers add up to less than a heartbeat

outputs = []


def send(dest, **body):
    outputs.append(json.dumps({"src": me, "dest": dest, "body": body}) + "\n")


def tell(kind, **fields):
    send("c1", type=kind, **fields)


class Selector(selectors.SelectSelector):
    def select(self, timeout=None):
        """The loop asks to sleep until its next timer. Stop it instead, and let the harness wake it."""
        if timeout is None:
            tell("cancel_timer", timer="loop")
            loop.stop()
        elif timeout > 0:
            tell("set_timer", timer="loop", after_ms=math.ceil(timeout * 1000))
            loop.stop()
        return []


class Loop(asyncio.SelectorEventLoop):
    def time(self):
        return now_ms / 1000

    def run_in_executor(self, executor, function, *arguments):
        """A thread would write its outputs between steps."""
        result = self.create_future()
        result.set_result(function(*arguments))
        return result


def spawn(coroutine):
    """Run a coroutine as a task. If it raises, exit, so that the harness reports the exception."""

    def exit_if_failed(task):
        if not task.cancelled() and task.exception():
            traceback.print_exception(task.exception())
            sys.exit(1)

    loop.create_task(coroutine).add_done_callback(exit_if_failed)


def discard(loop):
    """End the tasks of the previous node. Otherwise the garbage collector would, in the middle of a later run."""
    while tasks := asyncio.all_tasks(loop):
        for task in tasks:
            task.cancel()
        loop.run_forever()
    loop.close()
    outputs.clear()


class Transport:
    def __init__(self):
        self.replies = []  # a future for each call so far

    async def send(self, *, kind, message, url):
        """The library calls this, and awaits the reply."""
        reply = loop.create_future()
        self.replies.append(reply)
        send(f"n{url.port}", type=kind.name, call=len(self.replies) - 1, message=message)
        try:
            return await asyncio.wait_for(reply, CALL_SECONDS)
        except TimeoutError:
            raise ReceiverUnavailable(url) from None

    async def receive(self, source, body):
        """The adapter spawns this for each packet."""
        if "call" in body:
            result = await node.receive(kind=MessageKind[body["type"]], message=body["message"])
            send(source, type=f"{body['type']}_REPLY", reply_to=body["call"], message=result)
        elif not self.replies[body["reply_to"]].done():  # or else it is late, or a duplicate
            self.replies[body["reply_to"]].set_result(body["message"])


def url_of(name):
    return URL(f"http://127.0.0.1:{name[1:]}")  # only a name: nothing connects to it


async def bootstrap(names):
    """The first node creates a cluster, and attaches the others. They do nothing until they hear from it."""
    if me == names[0]:
        await node.solo()
        error = await node.attach_nodes([url_of(name) for name in names[1:]])
        assert error is None, error


def apply(entry):
    entries.append(entry)
    tell("apply", entry=entry, index=len(entries))
    tell("ok", id=entry)


async def propose(entry):
    # Success only means that the leader has appended the entry. After any other error, it may have done so, too.
    error = await node.enqueue("append", entry)
    if error == "node has no leader":
        tell("refused", id=entry, reason=error)


loop = None
uuid.uuid4 = lambda: uuid.UUID(int=random.getrandbits(128))  # the library names each configuration by one
for text in sys.stdin:
    line = json.loads(text)
    source, body, now_ms = line["src"], line["body"], line["now_ms"]
    kind = body["type"] if source == "c1" else "packet"
    if kind == "init":
        if loop:
            discard(loop)
        me, entries, loop, transport = body["node_id"], [], Loop(Selector()), Transport()
        tell("features", features=["reset"])
        random.seed(body["seed"])
        options = {"heartbeat": HEARTBEAT_SECONDS, "processors": {"append": apply}}
        node = Node.from_url(url_of(me), loop=loop, sender=transport, **options)
        spawn(bootstrap(body["node_ids"]))
    elif kind == "packet":
        spawn(transport.receive(source, body))
    elif kind == "propose":
        spawn(propose(body["id"]))
    loop.run_forever()  # until every task waits; after the input "timer", this runs what is due
    tell("init_ok" if kind == "init" else "done")
    sys.stdout.write("".join(outputs))
    sys.stdout.flush()
    outputs.clear()
