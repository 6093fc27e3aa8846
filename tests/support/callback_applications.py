"""Callback applications with the imports that releases documented. Chat, Locks and Bank were examples in 0.1."""

import json

from vsync.testing import Address, Application, Call, SymbolTable, View


class Counter(Application):
    value = 0

    def delivered(self, sender, message):
        self.value = self.value * 2 if message.text == "double" else self.value + 1

    def state(self):
        return str(self.value).encode()

    def restore(self, state):
        self.value = int(state)


class Talker(Counter):
    """It counts CBCASTs, and answers views and questions with more."""

    def installed(self, view):
        return Call("hello")

    def delivered(self, sender, message):
        self.value += 1
        if message.text == "?":
            yield Call("!")


class Chat(Application):
    """One server's copy of the log."""

    kind = "abcast"

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.lines: list[str] = []

    @classmethod
    def say(cls, text: str) -> Call:
        """The multicast that adds a line."""
        return Call(payload=text, kind=cls.kind)

    def delivered(self, sender: Address, message: SymbolTable) -> None:
        self.lines.append(message.text)

    def state(self) -> bytes:
        return json.dumps(self.lines).encode()

    def restore(self, state: bytes) -> None:
        self.lines = json.loads(state)


class Locks(Application):
    """One server's copy: for each lock its holder, and then those who wait."""

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.queues: dict[str, list[str]] = {}

    @staticmethod
    def request(lock: str, wants: bool) -> Call:
        """The multicast by which a member asks for a lock, or gives it up."""
        return Call(payload={"lock": lock, "wants": wants}, kind="uniform")

    def delivered(self, sender: Address, message: SymbolTable) -> None:
        queue = self.queues.setdefault(message["lock"], [])
        if message["wants"] and str(sender) not in queue:
            queue.append(str(sender))
        elif not message["wants"] and str(sender) in queue:
            queue.remove(str(sender))

    def installed(self, view: View) -> None:
        """All members see a failure at the same point, so each frees the locks by itself."""
        for queue in self.queues.values():
            queue[:] = [name for name in queue if name in map(str, view.members)]

    def state(self) -> bytes:
        return json.dumps(self.queues, sort_keys=True).encode()

    def restore(self, state: bytes) -> None:
        self.queues = json.loads(state)


class Bank(Application):
    """One server's copy of the accounts. A client may send an order again, so each is carried out once only."""

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.accounts = {"a": 10, "b": 10}
        self.done: list[int] = []

    @staticmethod
    def transfer(order: int, source: str, amount: int) -> Call:
        """The multicast that moves money to the other account."""
        return Call(payload={"order": order, "from": source, "amount": amount}, kind="abcast")

    def delivered(self, sender: Address, message: SymbolTable) -> None:
        source, amount = message["from"], message["amount"]
        if message["order"] not in self.done and self.accounts[source] >= amount:
            self.done.append(message["order"])
            self.accounts[source] -= amount
            self.accounts["b" if source == "a" else "a"] += amount

    def state(self) -> bytes:
        return json.dumps([self.accounts, self.done]).encode()

    def restore(self, state: bytes) -> None:
        self.accounts, self.done = json.loads(state)
