"""Adapts PySyncObj to the level "log". It only translates: it repeats no request, and drops no duplicate.

The arguments are features. With `compact`, the harness asks for snapshots. With `restart`, the library gets its files.
"""

import ast
import gc
import json
import random
import sys
import time
from functools import partial

import pysyncobj.syncobj
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, SyncObjConsumer, replicated
from pysyncobj.node import Node
from pysyncobj.transport import Transport

TICK_MS = 110  # just above the library's period of heartbeats
# After any other error, such as LEADER_CHANGED, the command may still be committed.
REFUSALS = (FAIL_REASON.QUEUE_FULL, FAIL_REASON.MISSING_LEADER, FAIL_REASON.NOT_LEADER, FAIL_REASON.DISCARDED)

outputs = []


def send(dest, **body):
    outputs.append(json.dumps({"src": me, "dest": dest, "body": body}) + "\n")


def tell(kind, **fields):
    send("c1", type=kind, **fields)


class List(SyncObjConsumer):
    def __init__(self):
        super().__init__()
        self.entries = []

    @replicated
    def append(self, entry):
        self.entries.append(entry)
        tell("apply", entry=entry, index=len(self.entries))
        return len(self.entries)

    def _deserialize(self, data):
        super()._deserialize(data)
        tell("snapshot", entries=self.entries)


class Connections(Transport):
    def send(self, node, message):
        send(node.id, type=message["type"], message=repr(message))


def start(init):
    gc.collect()  # closes the files of the previous node
    random.seed(init["seed"])
    conf = SyncObjConf(autoTick=False, useFork=False, commandsWaitLeader=False, logCompactionBatchSize=100)
    if "restart" in sys.argv:
        conf.journalFile, conf.fullDumpFile = f"{init['directory']}/journal", f"{init['directory']}/dump"
    others = [Node(name) for name in init["node_ids"] if name != me]
    machine, transport = List(), Connections(None, Node(me), others)
    return SyncObj(Node(me), others, conf, [machine], Node, transport), machine, transport


def answer(request, index, error):
    if error == FAIL_REASON.SUCCESS:
        tell("ok", id=request, index=index)
    elif error in REFUSALS:
        tell("refused", id=request)


now_ms = 0
pysyncobj.syncobj.monotonicTime = time.time = lambda: now_ms / 1000  # gzip writes time.time into each snapshot
gc.freeze()  # so that collecting is cheap
for text in sys.stdin:
    line = json.loads(text)
    source, body, now_ms = line["src"], line["body"], line["now_ms"]
    kind = body["type"] if source == "c1" else "packet"
    if kind == "init":
        me = body["node_id"]
        tell("features", features=["reset", "connections", *sys.argv[1:]])
        raft = machine = transport = None
        raft, machine, transport = start(body)
    elif kind == "packet":
        transport._onMessageReceived(Node(source), ast.literal_eval(body["message"]))
    elif kind == "connected":
        transport._onNodeConnected(Node(body["node"]))
    elif kind == "disconnected":
        transport._onNodeDisconnected(Node(body["node"]))
    elif kind == "propose":
        machine.append(body["id"], callback=partial(answer, body["id"]))
    elif kind == "compact":
        raft.forceLogCompaction()
    if kind in ("init", "timer"):
        tell("set_timer", timer="tick", after_ms=TICK_MS)
    raft.doTick()  # the library's own thread also ticks after each event of its sockets
    tell("init_ok" if kind == "init" else "done")
    sys.stdout.write("".join(outputs))
    sys.stdout.flush()
    outputs.clear()
