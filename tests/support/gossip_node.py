"""A program for `vsync conform` that survives crashes and restarts in a fixed group, with mistakes to choose from.

Each node stores all messages in the order in which it has learned of them, which is a causal order. It offers that list
to each peer until the peer has acknowledged its length. The argument is the name of a mistake, if any.
"""

import sys

from vsync.conform.protocol import HARNESS
from vsync.conform.reference import Speaker, main


def gossip_node(mistake="", features=("reset", "restart")):
    class Node(Speaker):
        def step(self, source, body):
            if source == HARNESS and body["type"] == "init":
                self.tell("features", features=features)
                self.known = body.get("stored", {}).get("known", [])
                self.delivered = [] if mistake == "delivers again" else body.get("delivered", [])
                self.acknowledged = {name: 0 for name in body["node_ids"] if name != self.name}
                self.learn([])
            elif body["type"] == "multicast":
                self.tell("multicast_ok", message=body["message"])
                self.learn([[body["message"], self.name]])
            elif body["type"] == "offer":
                if mistake == "acknowledges before it stores":
                    self.send(source, "ack", length=len(body["known"]))
                self.learn(body["known"])
                self.send(source, "ack", length=len(body["known"]))
            elif body["type"] == "ack":
                self.acknowledged[source] = max(self.acknowledged[source], body["length"])
            elif body["type"] == "timer":
                self.offer()

        def learn(self, entries):
            if new := [each for each in entries if each not in self.known]:
                self.known = self.known + new
                self.tell("store", values={"known": self.known})
            for message, sender in self.known:
                if message not in self.delivered:
                    self.delivered.append(message)
                    self.tell("deliver", message=message, sender=sender)
            if new or not entries:
                self.offer()

        def offer(self):
            known = [each for each in self.known if mistake != "relays nothing" or each[1] == self.name]
            for peer, length in self.acknowledged.items():
                if length < len(known):
                    self.send(peer, "offer", known=known)
                    self.tell("set_timer", timer="offer", after_ms=20)

    return Node


if __name__ == "__main__":
    main(gossip_node(features=sys.argv[1:]))
