"""ABCAST with a token, over the flush, as a node for `vsync conform`.

    vsync conform --level views -- python3 token_node.py                      # tests the guarantees
    vsync conform --level views --spec-directory . -- python3 token_node.py   # also validates each step

The class `Node` has the variables of Token.tla and Flush.tla for one process, and a method for each of their decisions
and actions. Each action ends by recording its step, which TraceToken.tla maps to the module. Ranks count from 0 here,
and from 1 there. No node joins at the level `views`, so the cases for joiners are left out.

The reliable FIFO links are those of `starter.py`, which is the program that `vsync conform --init python` writes.
"""

import json
import sys
from typing import Any, NamedTuple

from starter import HARNESS, Links, write

Json = dict[str, Any]


class Abcast(NamedTuple):
    view: int
    sender: str
    number: int  # counts the sender's ABCASTs in all views
    time: tuple[int, ...]
    text: str


class OrderRecord(NamedTuple):
    view: int
    sender: str  # with `number`: the ABCAST that it orders
    number: int
    position: int


class Node:
    """A member of the group."""

    def __init__(self, init: Json) -> None:
        self.me: str = init["node_id"]
        self.links = Links(self.me, self.on_packet)
        self.requests: list[str] = []  # the texts whose ABCASTs have not begun
        self.begun = 0  # how many have

        self.views: dict[int, list[str]] = {1: init["view"]["members"]}
        self.known = 1
        self.current = 1
        self.abcasts: set[Abcast] = set()  # with `records`: the module's `received`
        self.records: set[OrderRecord] = set()
        self.flushes: set[tuple[str, int]] = set()
        self.readies: set[tuple[str, int]] = set()
        self.time = [0] * len(self.views[1])
        self.position = 1

        self.abcasts_before: set[Abcast] = set()  # as they were when the last step was recorded
        self.records_before: set[OrderRecord] = set()

    # Inputs

    def on_request(self, body: Json) -> None:
        if body["type"] == "multicast":
            self.requests.append(body["message"])  # a CBCAST gets the order of an ABCAST, too
        elif body["type"] == "view":
            self.forward(body["view"]["id"], body["view"]["members"])
        elif body["type"] == "timer":
            self.links.resend()
        self.settle()

    def on_packet(self, sender: str, packet: Json) -> None:
        if sender not in self.views[self.known]:
            self.record("Discard", q=sender)
        elif packet["type"] == "data":
            self.receive(sender, packet)
        elif packet["type"] == "flush":
            self.receive_flush(sender, packet)
        else:
            self.receive_ready(sender, packet)
        self.settle()

    def settle(self) -> None:
        """Take actions until none is possible. Where several are, the module allows any of them."""
        while True:
            if self.requests and not self.blocked():
                self.abcast(self.requests.pop(0))
            elif self.deliverable() and self.me == self.holder() and not self.blocked():
                self.order(self.deliverable()[0])
            elif self.ordered():
                self.deliver_ordered(self.ordered()[0])
            elif self.unconfirmed():
                self.confirm(self.unconfirmed()[0])
            elif self.may_install() and self.deliverable():
                self.deliver_leftover(self.deliverable()[0])
            elif self.may_install():
                self.install()
            else:
                return

    # The decisions of Flush

    def blocked(self) -> bool:
        return self.current < self.known

    def complete(self, marks: set[tuple[str, int]]) -> list[int]:
        """Return the later views for which `marks` has a pair (member, view number) for every member."""
        later = range(self.current + 1, self.known + 1)
        return [k for k in later if all((q, k) in marks for q in self.views[k])]

    def unconfirmed(self) -> list[int]:
        return [k for k in self.complete(self.flushes) if (self.me, k) not in self.readies]

    def may_install(self) -> bool:
        return bool(self.complete(self.readies))

    # The actions of Flush

    def forward(self, k: int, members: list[str]) -> None:
        for excluded in set(self.views[self.known]) - set(members):
            self.links.forget(excluded)
        self.views[k] = members
        self.known = k
        self.flushes.add((self.me, k))
        abcasts = [m for m in self.abcasts if m.view < k]
        records = [x for x in self.records if x.view < k]
        self.send("flush", k, abcasts, records)
        self.record("Forward", abcasts={"#set": sorted(m[:3] for m in abcasts)}, records={"#set": sorted(records)})

    def receive(self, sender: str, packet: Json) -> None:
        self.hold(packet)
        self.record("Receive", q=sender)

    def receive_flush(self, sender: str, packet: Json) -> None:
        self.hold(packet)
        if packet["view"] > self.current:
            self.flushes.add((sender, packet["view"]))
        self.record("ReceiveFlush", q=sender)

    def confirm(self, k: int) -> None:
        self.readies.add((self.me, k))
        self.send("ready", k, [], [])
        self.record("Confirm", k=k)

    def receive_ready(self, sender: str, packet: Json) -> None:
        if packet["view"] > self.current:
            self.readies.add((sender, packet["view"]))
        self.record("ReceiveReady", q=sender)

    def hold(self, packet: Json) -> None:
        """Keep what a packet carries, unless it is of a view that this node has left."""
        for view, sender, number, time, text in packet["abcasts"]:
            if view >= self.current:
                self.abcasts.add(Abcast(view, sender, number, tuple(time), text))
        for view, sender, number, position in packet["records"]:
            if view >= self.current:
                self.records.add(OrderRecord(view, sender, number, position))

    # The decisions of Token

    def holder(self) -> str:
        return self.views[self.current][0]

    def rank(self, member: str) -> int:
        return self.views[self.current].index(member)

    def held(self) -> list[Abcast]:
        return [m for m in self.abcasts if m.view == self.current]

    def is_deliverable(self, m: Abcast) -> bool:
        own = self.rank(m.sender)
        others = [r for r in range(len(self.time)) if r != own]
        return m.time[own] == self.time[own] + 1 and all(m.time[r] <= self.time[r] for r in others)

    def deliverable(self) -> list[Abcast]:
        """Return the ABCASTs that may come next. That of the oldest sender is the first, as `Leftover` demands."""
        return sorted(filter(self.is_deliverable, self.held()), key=lambda m: self.rank(m.sender))

    def ordered(self) -> list[Abcast]:
        return [m for m in self.deliverable() if OrderRecord(m.view, m.sender, m.number, self.position) in self.records]

    # The actions of Token

    def abcast(self, text: str) -> None:
        self.begun += 1
        stamp = list(self.time)
        stamp[self.rank(self.me)] = 1 + sum(m.sender == self.me for m in self.held())
        m = Abcast(self.current, self.me, self.begun, tuple(stamp), text)
        self.abcasts.add(m)
        self.tell("multicast_ok", message=text)
        self.send("data", self.current, [m], [])
        self.record("Abcast", n=m.number)

    def order(self, m: Abcast) -> None:
        decision = OrderRecord(m.view, m.sender, m.number, self.position)
        self.records.add(decision)
        self.send("data", self.current, [], [decision])
        self.deliver(m)
        self.record("Order", id=[m.sender, m.number])

    def deliver_ordered(self, m: Abcast) -> None:
        self.deliver(m)
        self.record("DeliverOrdered", id=[m.sender, m.number])

    def deliver_leftover(self, m: Abcast) -> None:
        self.deliver(m)
        self.record("DeliverLeftover", id=[m.sender, m.number])

    def install(self) -> None:
        self.current += 1
        self.abcasts = {m for m in self.abcasts if m.view >= self.current}
        self.records = {x for x in self.records if x.view >= self.current}
        self.flushes = {(q, k) for q, k in self.flushes if k > self.current}
        self.readies = {(q, k) for q, k in self.readies if k > self.current}
        self.time = [0] * len(self.views[self.current])
        self.position = 1
        self.tell("install", view={"id": self.current, "members": self.views[self.current]})
        self.record("Install")

    def deliver(self, m: Abcast) -> None:
        self.time[self.rank(m.sender)] += 1
        self.position += 1
        self.tell("deliver", message=m.text, sender=m.sender)

    # Outputs

    def send(self, kind: str, k: int, abcasts: list[Abcast], records: list[OrderRecord]) -> None:
        """Send a packet to the other members of view k, except those that a later view has excluded."""
        packet = {"type": kind, "view": k, "abcasts": sorted(abcasts), "records": sorted(records)}
        for member in self.views[k]:
            if member != self.me and member in self.views[self.known]:
                self.links.send(member, packet)

    def tell(self, kind: str, **fields: object) -> None:
        write(self.me, HARNESS, {"type": kind, **fields})

    def record(self, action: str, **arguments: object) -> None:
        """Tell the harness which action this node has taken, and what its variables are afterwards.

        Of the two sets that grow with each ABCAST, it tells only the elements that have come or gone.
        """
        abcasts, records = self.abcasts ^ self.abcasts_before, self.records ^ self.records_before
        self.abcasts_before, self.records_before = set(self.abcasts), set(self.records)
        variables = {
            "known": self.known,
            "current": self.current,
            "abcasts": {"#set": sorted([m.view, m.sender, m.number, m.time] for m in abcasts)},
            "records": {"#set": sorted(records)},
            "flushes": {"#set": sorted(self.flushes)},
            "readies": {"#set": sorted(self.readies)},
            "time": self.time,
            "position": self.position,
        }
        self.tell("action", action=action, arguments=arguments, variables=variables)


def main() -> None:
    for text in sys.stdin:
        line = json.loads(text)
        source, body = line["src"], line["body"]
        if source == HARNESS and body["type"] == "init":
            node = Node(body)
            node.tell("features", features=["reset"])
            node.tell("init_ok")
        elif source == HARNESS:
            node.on_request(body)
            node.tell("done")
        else:
            node.links.on_packet(source, body)
            node.tell("done")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
