"""A bank in which no account is overdrawn. `test_worked.py` finds the mistake of `LeakyBank`."""

import json

from vsync.testing import Address, Application, Call, SymbolTable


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


class LeakyBank(Bank):
    """A new server gets the accounts, but not the orders that are done."""

    def state(self) -> bytes:
        return json.dumps(self.accounts).encode()

    def restore(self, state: bytes) -> None:
        self.accounts = json.loads(state)
