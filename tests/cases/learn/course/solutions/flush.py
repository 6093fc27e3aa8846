"""A solution of the assignment `flush`: two rounds for each view change, on top of the solution of `causal`."""

import causal

STATUS_MS = 50


class Node(causal.Node):
    def __init__(self, me, view):
        super().__init__(me, view)
        self.coming = []  # the views that are given, but not installed
        self.requests = []
        self.kept = []  # the messages of this view that are delivered, but not known to be stable
        self.heard = {}  # by member: its clock in this view
        self.rounds = {"flush": {}, "ready": {}}  # by member: the last view for which it has sent this

    def latest(self):
        return self.coming[-1] if self.coming else self.view

    def send_to_others(self, payload):
        for peer in self.latest()["members"]:
            if peer != self.me:
                self.links.send(peer, {"view": self.view["id"], **payload})

    def on_input(self, body):
        if body["type"] == "multicast":
            self.requests.append(body["message"])
        elif body["type"] == "view":
            self.on_view(body["view"])
        elif body["type"] == "timer" and body["timer"] == "status":
            self.links.timers.discard("status")
            self.send_to_others({"status": self.clock})
        else:
            super().on_input(body)
        self.advance()

    def on_packet(self, peer, body):
        if peer in self.latest()["members"]:
            super().on_packet(peer, body)
            self.advance()

    def on_view(self, view):
        for gone in set(self.latest()["members"]) - set(view["members"]):
            self.links.unacknowledged[gone] = {}
        self.coming.append(view)
        self.take_round("flush", messages=self.kept + self.held)

    def take_round(self, kind, **fields):
        self.rounds[kind][self.me] = self.latest()["id"]
        self.send_to_others({"round": kind, "for": self.latest()["id"], **fields})

    def on_payload(self, peer, payload):
        if "round" in payload:
            self.rounds[payload["round"]][peer] = payload["for"]
            for message in payload.get("messages", ()):
                self.hold(message)
        elif "status" in payload:
            if payload["view"] == self.view["id"]:
                self.heard[peer] = payload["status"]
        else:
            self.hold({"view": self.view["id"], **payload})
        self.accept_ready()

    def hold(self, message):
        sender, view = message["sender"], self.view["id"]
        is_old = message["view"] < view or (message["view"] == view and message["after"][sender] < self.clock[sender])
        if not is_old and message not in self.held:
            self.held.append(message)

    def is_ready(self, message):
        return message["view"] == self.view["id"] and super().is_ready(message)

    def accept(self, message):
        super().accept(message)
        self.kept.append(message)
        self.links.start_timer("status", STATUS_MS)

    def is_stable(self, message):
        sender, others = message["sender"], set(self.view["members"]) - {self.me}
        return all(self.heard.get(member, {}).get(sender, 0) > message["after"][sender] for member in others)

    def have_all_sent(self, kind):
        return all(self.rounds[kind].get(member, 0) >= self.latest()["id"] for member in self.latest()["members"])

    def advance(self):
        self.kept = [message for message in self.kept if not self.is_stable(message)]
        if self.coming and self.have_all_sent("flush") and self.rounds["ready"].get(self.me) != self.latest()["id"]:
            self.take_round("ready")
        if self.coming and self.have_all_sent("ready"):
            while self.coming:
                self.install(self.coming.pop(0))
        while self.requests and not self.coming:
            self.multicast(self.requests.pop(0), "cbcast")

    def install(self, view):
        self.tell("install", view=view)
        self.view, self.kept, self.heard = view, [], {}
        self.clock = dict.fromkeys(view["members"], 0)
        self.held = [message for message in self.held if message["view"] >= view["id"]]
        self.accept_ready()


if __name__ == "__main__":
    causal.main(Node)
