"""A solution of the assignment `causal`: vector clocks over links with delayed, cumulative acknowledgements."""

import json
import sys

ACK_MS, RESEND_MS = 10, 30


class Links:
    """Reliable FIFO links. Each packet also says how many payloads its sender has received."""

    def __init__(self, node):
        self.node = node
        self.unacknowledged, self.sent, self.received, self.early = {}, {}, {}, {}
        self.owed, self.timers = set(), set()

    def send(self, peer, payload):
        number = self.sent[peer] = self.sent.get(peer, 0) + 1
        self.unacknowledged.setdefault(peer, {})[number] = json.loads(json.dumps(payload))
        self.transmit(peer, number)

    def transmit(self, peer, number):
        self.write(peer, number=number, payload=self.unacknowledged[peer][number])
        self.start_timer(f"resend {peer}", RESEND_MS)

    def write(self, peer, **fields):
        self.owed.discard(peer)
        self.node.send(peer, {"ack": self.received.get(peer, 0), **fields})

    def start_timer(self, name, after_ms):
        if name not in self.timers:
            self.timers.add(name)
            self.node.tell("set_timer", timer=name, after_ms=after_ms)

    def on_timer(self, name):
        self.timers.discard(name)
        kind, peer = name.split()
        if kind == "ack" and peer in self.owed:
            self.write(peer)
        if kind == "resend":
            for number in self.unacknowledged[peer]:
                self.transmit(peer, number)

    def on_packet(self, peer, body):
        waiting = self.unacknowledged.get(peer, {})
        if acknowledged := [number for number in waiting if number <= body["ack"]]:
            for number in acknowledged:
                del waiting[number]
            self.timers.discard(f"resend {peer}")
            self.start_timer(f"resend {peer}", RESEND_MS)
        if "number" not in body:
            return
        if body["number"] > self.received.setdefault(peer, 0):
            self.early[peer, body["number"]] = body["payload"]
        self.owed.add(peer)
        self.start_timer(f"ack {peer}", ACK_MS)
        while (peer, self.received[peer] + 1) in self.early:
            self.received[peer] += 1
            self.node.on_payload(peer, self.early.pop((peer, self.received[peer])))


class Node:
    def __init__(self, me, view):
        self.me, self.view = me, view
        self.links = Links(self)
        self.clock = dict.fromkeys(view["members"], 0)
        self.held = []

    def send(self, peer, body):
        print(json.dumps({"src": self.me, "dest": peer, "body": body}))

    def tell(self, kind, **fields):
        self.send("c1", {"type": kind, **fields})

    def send_to_others(self, payload):
        for peer in self.view["members"]:
            if peer != self.me:
                self.links.send(peer, payload)

    def on_input(self, body):
        if body["type"] == "multicast":
            self.multicast(body["message"], body["primitive"])
        elif body["type"] == "timer":
            self.links.on_timer(body["timer"])

    def on_packet(self, peer, body):
        self.links.on_packet(peer, body)

    def multicast(self, text, primitive):
        self.tell("multicast_ok", message=text)
        message = {"text": text, "sender": self.me, "primitive": primitive, "after": dict(self.clock)}
        self.send_to_others(message)
        self.on_payload(self.me, message)

    def on_payload(self, peer, payload):
        self.held.append(payload)
        self.accept_ready()

    def is_ready(self, message):
        return all(self.clock[member] >= count for member, count in message["after"].items())

    def accept_ready(self):
        while message := next(filter(self.is_ready, self.held), None):
            self.held.remove(message)
            self.clock[message["sender"]] += 1
            self.accept(message)

    def accept(self, message):
        self.tell("deliver", message=message["text"], sender=message["sender"])


def main(new_node):
    for text in sys.stdin:
        line = json.loads(text)
        body = line["body"]
        if line["src"] == "c1" and body["type"] == "init":
            node = new_node(body["node_id"], body["view"])
            node.tell("features", features=["reset"])
            node.tell("init_ok")
        else:
            node.on_input(body) if line["src"] == "c1" else node.on_packet(line["src"], body)
            node.tell("done")
        sys.stdout.flush()


if __name__ == "__main__":
    main(Node)
