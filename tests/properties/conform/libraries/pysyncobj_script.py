"""Shows the lost write of PySyncObj without vsync and without the adapter. Exits with 1 if the write is lost.

Three objects with the default configuration exchange their messages in order, and tick after each.
"""

import itertools
import sys
from collections import deque

import pysyncobj.syncobj
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated
from pysyncobj.node import Node
from pysyncobj.transport import Transport

now = 0.0
pysyncobj.syncobj.monotonicTime = lambda: now
in_flight = deque()


class Network(Transport):
    def __init__(self, name):
        super().__init__(None, None, None)
        self.name, self.peers = name, set()

    def send(self, node, message):
        if node.id in self.peers:
            in_flight.append((self.name, node.id, message))


class List(SyncObj):
    def __init__(self, name):
        self.network = Network(name)
        others = [Node(other) for other in "abc" if other != name]
        super().__init__(Node(name), others, SyncObjConf(autoTick=False), nodeClass=Node, transport=self.network)
        self.entries = []

    @replicated
    def append(self, entry):
        self.entries.append(entry)


def connect_only(names):
    for name, peer in itertools.permutations(nodes, 2):
        network = nodes[name].network
        if name in names and peer in names:
            network.peers.add(peer)
            network._onNodeConnected(Node(peer))
        else:
            network.peers.discard(peer)
            network._onNodeDisconnected(Node(peer))


def let_time_pass():
    global now
    for _ in range(200):
        now += 0.05
        for node in nodes.values():
            node.doTick()
            while in_flight:
                source, dest, message = in_flight.popleft()
                nodes[dest].network._onMessageReceived(Node(source), message)
                nodes[dest].doTick()


nodes = {name: List(name) for name in "abc"}
connect_only("abc")
let_time_pass()
old_leader = nodes["a"].getStatus()["leader"].id
others = [name for name in nodes if name != old_leader]

connect_only(others)
outcomes = []
nodes[old_leader].append("lost", callback=lambda result, error: outcomes.append(error))
let_time_pass()
nodes[others[0]].append("kept")
let_time_pass()
for name in others:
    nodes[name].forceLogCompaction()
let_time_pass()
connect_only("abc")
let_time_pass()

is_acknowledged = outcomes == [FAIL_REASON.SUCCESS]
lists = [node.entries for node in nodes.values()]
print(f"acknowledged: {is_acknowledged}; the replicas have {lists}")
sys.exit(is_acknowledged and all("lost" not in entries for entries in lists))
