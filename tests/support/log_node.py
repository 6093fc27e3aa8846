"""A small Raft for `vsync conform --level log`, with mistakes to choose from. Its arguments are mistakes and features.

The leader sends its whole log each time; to a follower that is behind its compaction, in pieces. Followers refuse
requests, and so does everybody a change of membership. A read goes through the log, as an entry that is not applied.
"""

import json
import sys
from functools import partial
from pathlib import Path
from random import Random

from vsync.conform.cost import ReferenceNodes
from vsync.conform.protocol import HARNESS, LOG_FEATURES
from vsync.conform.reference import Speaker, main

HEARTBEAT_MS = 100


class LogNode(Speaker):
    def __init__(self, options, init):
        super().__init__(init)
        self.options, self.chance = options, Random(init["seed"])
        self.peers = [name for name in init["node_ids"] if name != self.name]
        self.file = Path(init["directory"], "state") if "files" in options else None
        stored = json.loads(self.file.read_text()) if self.file and self.file.exists() else init["stored"]
        self.term, self.vote, self.log = stored.get("term", 0), stored.get("vote"), stored.get("log", [])
        self.list, self.applied, self.compacted = [], 0, 0
        self.votes, self.acked, self.pieces = set(), None, []  # only a leader has `acked`
        self.pending = []
        if "forgets its vote" in options:
            self.vote = None
        if "forgets its log" in options:
            self.log = []

    def step(self, source, body):
        if source != HARNESS and body["term"] > self.term:
            self.term, self.vote, self.votes, self.acked = body["term"], None, set(), None
            self.save()
            for name in self.pending if "refuses when deposed" in self.options else ():
                self.tell("refused", id=name)
        if source == HARNESS or body["term"] == self.term:
            getattr(self, f"on_{body['type']}", lambda source, body: None)(source, body)

    def on_init(self, source, body):
        usual = ["reset", "read", "compact", *([] if "no disk" in self.options else ["restart"])]
        self.tell("features", features=usual + [name for name in LOG_FEATURES if name in self.options])
        if not body["joining"]:
            self.await_leader()

    def on_timer(self, source, body):
        if self.acked is not None:
            self.replicate()
            return
        self.term, self.vote, self.votes = self.term + 1, self.name, {self.name}
        self.save()
        self.await_leader()
        for peer in self.peers:
            self.send(peer, "ask", term=self.term, rank=rank(self.log))

    def on_ask(self, source, body):
        if self.vote in (None, source) and body["rank"] >= rank(self.log):
            self.vote = source
            self.save()
            self.await_leader()
            self.send(source, "vote", term=self.term)

    def on_vote(self, source, body):
        self.votes.add(source)
        if self.acked is None and self.name in self.votes and 2 * len(self.votes) > len(self.peers) + 1:
            self.acked = dict.fromkeys(self.peers, 0)
            self.append("")

    def on_propose(self, source, body):
        if self.acked is None:
            self.tell("refused", id=body["id"])
            return
        self.pending.append(body["id"])
        for _ in range(2 if "proposes twice" in self.options else 1):
            self.append(body["id"])
        if "logs an error" in self.options:
            print("KeyError: term", file=sys.stderr, flush=True)
        if "acknowledges at once" in self.options:
            self.tell("ok", id=body["id"])

    def on_read(self, source, body):
        if self.acked is not None and "reads locally" in self.options:
            self.tell("ok", id=body["id"], entries=[*self.list])
        elif self.acked is not None:
            self.append(body["id"])

    def on_compact(self, source, body):
        self.compacted = self.applied

    def on_add_node(self, source, body):
        self.tell("refused", id=body["id"])

    on_remove_node = on_add_node

    def on_append(self, source, body, *, is_snapshot=False):
        self.await_leader()
        if rank(self.log)[0] != self.term or len(body["log"]) > len(self.log):
            self.log = body["log"]
            self.save()
        self.send(source, "ack", term=self.term, length=len(self.log))
        if is_snapshot and body["commit"] > self.applied:
            self.applied = body["commit"]
            self.list = [name for _, name in self.log[: self.applied] if name.startswith("e")]
            self.list = self.list[:-1] if "has a short snapshot" in self.options else self.list
            self.tell("snapshot", entries=[*self.list])
        self.apply(body["commit"])

    def on_piece(self, source, body):
        if "commits at a piece" in self.options:
            self.apply(min(body["commit"], len(self.log)))
        if body["first"]:
            self.pieces = [self.term, body["length"], body["log"]]
        elif self.pieces[:2] == [self.term, body["length"]] and "drops snapshots" not in self.options:
            self.on_append(source, body | {"log": self.pieces[2] + body["log"]}, is_snapshot=True)
        self.await_leader()

    def on_ack(self, source, body):
        if self.acked is not None:
            self.acked[source] = max(self.acked[source], body["length"])
            self.apply(sorted([len(self.log), *self.acked.values()])[len(self.peers) // 2])

    def append(self, name):
        self.log = [*self.log, [self.term, name]]
        self.save()
        self.replicate()

    def replicate(self):
        self.tell("set_timer", timer="tick", after_ms=HEARTBEAT_MS)
        state = {"term": self.term, "commit": self.applied}
        for peer in self.peers:
            if self.acked[peer] >= self.compacted:
                self.send(peer, "append", **state, log=self.log)
            else:
                self.send(peer, "piece", **state, length=len(self.log), first=True, log=self.log[:1])
                self.send(peer, "piece", **state, length=len(self.log), first=False, log=self.log[1:])

    def apply(self, commit):
        for _, name in self.log[self.applied : commit]:
            self.applied += 1
            if name.startswith("e"):
                self.list.append(name)
                self.tell("apply", index=len(self.list), entry=name)
                self.tell("ok", id=name, index=len(self.list))
            elif name:
                self.tell("ok", id=name, entries=[*self.list])
            self.pending = [each for each in self.pending if each != name]

    def await_leader(self):
        self.tell("set_timer", timer="tick", after_ms=self.chance.randint(4 * HEARTBEAT_MS, 8 * HEARTBEAT_MS))

    def save(self):
        state = {"term": self.term, "vote": self.vote, "log": self.log}
        if self.file:
            self.file.write_text(json.dumps(state))
        else:
            self.tell("store", values=state)


def rank(log):
    return [log[-1][0] if log else 0, len(log)]


def log_nodes(*options):
    """Return copies of the node that run in this process."""
    return ReferenceNodes(partial(LogNode, options))


def log_program(*options):
    """Return the command that runs the node."""
    return [sys.executable, __file__, *options]


if __name__ == "__main__":
    main(partial(LogNode, sys.argv[1:]))
