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

    def shares(self, request: Request[Query]) -> list[int]:
        number = self.number(request)
        return [number] if number < NMEMBERS else []

    async def query(self, request: Request[Query]) -> list[step1.Answer] | None:
        shares, query, rows = self.shares(request), request.body, self.rows()
        column, _, _ = query.parts()
        if query.is_horizontal:
            answers = [(share, NMEMBERS, query.answer(rows[share::NMEMBERS])) for share in shares]
        else:
            answers = [(share, 1, query.answer(rows)) for share in shares if share == column % NMEMBERS]
        return answers or None  # None is a null reply: the caller does not wait for this member
