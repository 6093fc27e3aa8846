"""A solution of the assignment `total`: the proposals of ISIS, on top of the solution of `causal`.

A node proposes a number when it accepts an ABCAST in causal order. So all propose less for a cause than for its effect.
"""

import causal


class Node(causal.Node):
    def __init__(self, me, view):
        super().__init__(me, view)
        self.highest = 0
        self.queue = {}  # by text: the number, whether it is final, and the sender
        self.proposals = {}  # by text of an own ABCAST

    def send_to(self, peer, payload):
        self.on_payload(peer, payload) if peer == self.me else self.links.send(peer, payload)

    def accept(self, message):
        if message["primitive"] == "cbcast":
            super().accept(message)
            return
        self.highest += 1
        number = [self.highest, self.me]
        self.queue[message["text"]] = (number, False, message["sender"])
        self.send_to(message["sender"], {"proposal": number, "text": message["text"]})

    def on_payload(self, peer, payload):
        if "proposal" in payload:
            self.on_proposal(payload["text"], payload["proposal"])
        elif "final" in payload:
            self.on_final(peer, payload["text"], payload["final"])
        else:
            super().on_payload(peer, payload)

    def on_proposal(self, text, number):
        numbers = self.proposals.setdefault(text, [])
        numbers.append(number)
        if len(numbers) == len(self.view["members"]):
            for peer in self.view["members"]:
                self.send_to(peer, {"final": max(numbers), "text": text})

    def on_final(self, sender, text, number):
        self.highest = max(self.highest, number[0])
        self.queue[text] = (number, True, sender)
        for first, (_, is_final, origin) in sorted(self.queue.items(), key=lambda entry: entry[1][0]):
            if not is_final:
                break
            del self.queue[first]
            self.tell("deliver", message=first, sender=origin)


if __name__ == "__main__":
    causal.main(Node)
