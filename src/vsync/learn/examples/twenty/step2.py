"""Step 2: five members share the work. The first reads the file; the others get the relation when they join."""

import msgspec

import vsync
from vsync.tools import Request

from . import step1
from .relation import NMEMBERS, Query, Row, read_file


class Relation:
    def __init__(self) -> None:
        self._rows: list[Row] = []

    @property
    def rows(self) -> list[Row]:
        self._rows = self._rows or read_file()
        return self._rows

    def save(self) -> bytes:
        return msgspec.json.encode(self.rows)

    def load(self, data: bytes) -> None:
        self._rows = msgspec.json.decode(data, type=list[Row])


class Server(step1.Server):
    nodes = NMEMBERS

    def __init__(self, node: vsync.Node) -> None:
        super().__init__(node)
        self.service.states["relation"] = self.relation = Relation()

    def rows(self) -> list[Row]:
        return self.relation.rows

    def number(self, request: Request[Query]) -> int:
        """All members have the same view at each query, so no two have the same number."""
        return request.rank

    async def query(self, request: Request[Query]) -> step1.Answer | None:
        return self.answer(self.number(request), request.body)

    def answer(self, number: int, query: Query) -> step1.Answer | None:
        column, _, _ = query.parts()
        if query.is_horizontal and number < NMEMBERS:
            return number, NMEMBERS, query.answer(self.rows()[number::NMEMBERS])
        return (number, 1, query.answer(self.rows())) if column % NMEMBERS == number else None  # None: a null reply
