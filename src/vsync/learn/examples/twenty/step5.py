"""Step 5: the relation changes. Updates go by GBCAST, so all members answer a query from the same rows."""

from typing import Any

import vsync
from vsync.tools import Replicated, Request, check_senders

from . import step2, step4
from .relation import Row


class Relation(step2.Relation):
    def update(self, row: Row) -> int:
        """Add a row, unless it is there; return its number."""
        if row not in self.rows:
            self.rows.append(row)
        return self.rows.index(row)

    def checkpoint(self) -> list[bytes]:
        return [self.save()]

    def restore(self, chunks: list[bytes]) -> None:
        self.load(chunks[0])


class Server(step4.Server):
    def __init__(self, node: vsync.Node) -> None:
        super().__init__(node)
        del self.service.states["relation"]  # the tool transfers its own state
        self.item = Replicated(self.service, "relation", Relation, updates="gbcast")
        check_senders(self.service, self.trusts)
        self.service.credentials = "twenty"  # or anybody could join, and be trusted as a member

    def rows(self) -> list[Row]:
        return self.item.data.rows

    def trusts(self, request: Request[Any]) -> bool:
        """Anybody may ask. Only processes at the last node may do more."""
        return request.entry == "query" or self.node.address_of(request.sender) == self.node.cluster[-1]
