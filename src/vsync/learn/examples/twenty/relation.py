"""The relation, and queries on it. Nothing here knows of other processes."""

import operator
import re
from pathlib import Path
from typing import NamedTuple

from vsync.node import Refused

NAME = "twenty"
NMEMBERS = 5
COLUMNS = ("object", "color", "size", "price", "make", "model")
CATEGORIES = ("car", "plane")
OPERATORS = {"=": operator.eq, "<": operator.lt, ">": operator.gt}

Row = tuple[str, str, str, int, str, str]


class Query(NamedTuple):
    """`price >9000` asks about all rows, `*price >9000` each member about its own. `secret` picks the category."""

    text: str
    secret: int = 0

    @property
    def is_horizontal(self) -> bool:
        return self.text.lstrip().startswith("*")

    def parts(self) -> tuple[int, str, str | int]:
        """The number of the column, the operator, and the value."""
        text = self.text.strip().lower().replace("==", "=").rstrip("?!. ")
        if not (found := re.fullmatch(r"\*?\s*(\w+)\s*([=<>])\s*['\"]?(\S+?)['\"]?", text)):
            raise Refused(f"{self.text!r} is not a question: write something like color =red or *price >9000")
        column, sign, value = found.groups()
        if column not in COLUMNS:
            raise Refused(f"unknown column {column!r}: use one of {', '.join(COLUMNS)}")
        if not (value.isdecimal() if column == "price" else sign == "="):
            raise Refused(f"{self.text!r} cannot be answered: compare the price with a number, and the rest with =")
        return COLUMNS.index(column), sign, int(value) if column == "price" else value

    def answer(self, rows: list[Row]) -> str:
        """Whether all of these rows match, none, or some."""
        column, sign, value = self.parts()
        cells = [row[column] for row in rows if row[0] == CATEGORIES[self.secret % len(CATEGORIES)]]
        matches = [OPERATORS[sign](cell.lower() if isinstance(cell, str) else cell, value) for cell in cells]
        return "no" if not any(matches) else "yes" if all(matches) else "sometimes"


def read_file() -> list[Row]:
    """The rows of `relation.txt`."""
    lines = Path(__file__).with_suffix(".txt").read_text(encoding="utf-8").splitlines()
    words = [line.split() for line in lines if not line.startswith("#")]
    return [(thing, color, size, int(price), make, model) for thing, color, size, price, make, model in words]
