"""A bank in which no account is overdrawn, and each order is executed at most once, however often it is retried.

Start it once for each address in VSYNC_CLUSTER, with its VSYNC_ADDRESS. `test_worked.py` finds the mistake of `leaky`.
"""

import json
from dataclasses import dataclass

import vsync


@dataclass(frozen=True)
class Transfer:
    order: int
    source: str
    target: str
    amount: int


class Bank:
    """One server's replica: the accounts, and the orders that were executed."""

    def __init__(self) -> None:
        self.accounts = {"a": 10, "b": 10}
        self.executed: list[int] = []

    def apply(self, transfer: Transfer) -> None:
        if transfer.order not in self.executed and self.accounts[transfer.source] >= transfer.amount:
            self.executed.append(transfer.order)
            self.accounts[transfer.source] -= transfer.amount
            self.accounts[transfer.target] += transfer.amount

    def save(self) -> bytes:
        return json.dumps([self.accounts, self.executed]).encode()

    def load(self, data: bytes) -> None:
        self.accounts, self.executed = json.loads(data)


async def serve(node: vsync.Node, bank: Bank) -> None:
    """Keep a replica up to date. Each server has one customer, who retries an order whenever the servers change."""
    source, target = ("a", "b") if node.number % 2 else ("b", "a")
    async with node.join("bank", state=bank, messages=Transfer) as group:
        async for event in group:
            match event:
                case vsync.View():
                    await group.abcast(Transfer(node.number, source, target, amount=node.number))
                case vsync.Message(transfer):
                    bank.apply(transfer)
                    assert min(bank.accounts.values()) >= 0, "an account is overdrawn"
                    assert sum(bank.accounts.values()) == 20, "money has appeared or vanished"
                    print(f"after order {transfer.order}: {bank.accounts}")


async def main(node: vsync.Node) -> None:
    await serve(node, Bank())


class LeakyBank(Bank):
    def save(self) -> bytes:
        return json.dumps([self.accounts, []]).encode()


async def leaky(node: vsync.Node) -> None:
    """A mistake: a new server gets the accounts but not the executed orders, so it executes a retried order again."""
    await serve(node, LeakyBank())


if __name__ == "__main__":
    vsync.run(main)
