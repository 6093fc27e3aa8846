"""An example application: a replicated table of cars and their prices, from the paper's twenty questions program.

Each member has the whole table. A query is multicast to the group, and each member answers for some of the rows: row R
belongs to the member with rank R mod N, where N is the number of members. The members need not coordinate, because all
of them deliver the query in the same view, and so agree on their ranks and on N.

An update sets a price, or raises it by some percent. Such updates do not commute, so all members must apply them in the
same order. Therefore they are ABCASTs.

`HastyCars` and `AloofCars` contain typical mistakes. `HastyCars` multicasts updates by CBCAST, which is cheaper, but
two concurrent updates can lead to different prices. `AloofCars` computes the rows of a member from its first view only.
Both work as long as nothing happens at the same time.

Paper: Birman and Joseph 1987, section 5, steps 2 and 5.
"""

from __future__ import annotations

import json
from typing import ClassVar

from vsync.symbol_table import SymbolTable
from vsync.testing.callbacks.application import Application, Call
from vsync.types import Address, View

PRICES = (5, 6, 4995, 6199, 10659, 5799, 15243, 18499, 26775, 35000)


class Cars(Application):
    """One member's copy of the table, and its answers.

    ``answers`` has, for each query by its sender and name, the view in which it was delivered and the rows for which
    this member has answered.
    """

    update_kind: ClassVar[str] = "abcast"

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.prices = list(PRICES)
        self.view = View(id=0, members=())
        self.answers: dict[str, tuple[View, list[int]]] = {}

    # -- Requests of users ------------------------------------------------------------------------

    @classmethod
    def set_price(cls, row: int, price: int) -> Call:
        """An update that sets the price in a row."""
        return cls._call(cls.update_kind, do="set", row=row, price=price)

    @classmethod
    def raise_price(cls, row: int, percent: int) -> Call:
        """An update that raises the price in a row."""
        return cls._call(cls.update_kind, do="raise", row=row, percent=percent)

    @classmethod
    def query(cls, name: str, above: int) -> Call:
        """A query with this name: which cars cost more than ``above``?"""
        return cls._call("cbcast", do="query", name=name, above=above)

    @staticmethod
    def _call(kind: str, **fields: str | int) -> Call:
        return Call(payload=SymbolTable.of(fields), kind=kind)

    # -- Events -----------------------------------------------------------------------------------

    def installed(self, view: View) -> list[Call]:
        """Store the view, which determines the rows of this member."""
        self.view = view
        return []

    def delivered(self, sender: Address, message: SymbolTable) -> list[Call]:
        """Apply an update to the table, or answer a query for this member's rows."""
        match message["do"]:
            case "set":
                self.prices[message.look_up("row", int)] = message.look_up("price", int)
            case "raise":
                row = message.look_up("row", int)
                self.prices[row] = self.prices[row] * (100 + message.look_up("percent", int)) // 100
            case "query":
                self.answers[f"{sender} {message['name']}"] = (self.view, self.share())
        return []

    def share(self) -> list[int]:
        """The rows for which this member answers."""
        return self._share_in(self.view)

    def _share_in(self, view: View) -> list[int]:
        rank, members = view.members.index(self.process), len(view.members)
        return [row for row in range(len(self.prices)) if row % members == rank]

    # -- State ------------------------------------------------------------------------------------

    def state(self) -> bytes:
        """The prices. The answers are not part of the replicated state."""
        return json.dumps(self.prices).encode()

    def restore(self, state: bytes) -> None:
        """Take over the prices."""
        self.prices = json.loads(state)


class HastyCars(Cars):
    """A mistake: updates are CBCASTs, so two members may apply them in different orders."""

    update_kind = "cbcast"


class AloofCars(Cars):
    """A mistake: a member computes its rows from the first view that it sees, and ignores later ones."""

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.first: View | None = None

    def installed(self, view: View) -> list[Call]:
        """Store the first view."""
        self.first = self.first or view
        return super().installed(view)

    def share(self) -> list[int]:
        """The rows of this member in its first view."""
        assert self.first is not None, "a member has installed a view"
        return self._share_in(self.first)


def rows_are_answered_once(replicas: dict[Address, Application]) -> None:
    """Assert that each row has exactly one answer, for each query that all members of its view have answered."""
    answers: dict[tuple[str, int], dict[Address, list[int]]] = {}
    views: dict[tuple[str, int], View] = {}
    for process, replica in replicas.items():
        assert isinstance(replica, Cars)
        for query, (view, rows) in replica.answers.items():
            answers.setdefault((query, view.id), {})[process] = rows
            views[query, view.id] = view
    for (query, number), by_member in answers.items():
        if by_member.keys() == set(views[query, number].members):
            rows = sorted(row for rows in by_member.values() for row in rows)
            assert rows == list(range(len(PRICES))), f"query {query} in view {number}: the rows {rows} are answered"
