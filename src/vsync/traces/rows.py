"""Lines of a trace as structs, which msgspec makes and Python reads faster than dicts.

The struct gets a field for each key that the file has had so far. So a row has all that its line says.

Spec: none. Paper: none.
"""

from __future__ import annotations

import io
from typing import Any, Final

import msgspec

KEYS_MAX: Final = 48
MISSES_MAX: Final = 50


class Row(msgspec.Struct, omit_defaults=True, gc=False):
    """What a ledger looks at. No value is checked; one that is missing is None."""

    event: Any = None
    process: Any = None
    message: Any = None
    group: Any = None
    sender: Any = None
    primitive: Any = None
    to: Any = None
    label: Any = None
    action: Any = msgspec.UNSET
    move: Any = msgspec.UNSET


class Rows:
    """Makes the rows of one file."""

    def __init__(self) -> None:
        self._others: set[str] = set()
        self._decode = msgspec.json.Decoder(Row).decode
        self._misses = 0

    def of_lines(self, data: bytes) -> list[Row]:
        """The rows of these lines; none if one is wrong, or if a key would be lost: a new one, or one that is twice."""
        if self._misses > MISSES_MAX:
            return []
        try:
            rows = [*map(self._decode, io.BytesIO(data))]
            has_all = data.count(b":") == msgspec.json.encode(rows).count(b":")
        except (msgspec.DecodeError, ValueError, RecursionError):
            has_all = False
        self._misses = 0 if has_all else self._misses + 1
        return rows if has_all else []

    def of_objects(self, objects: list[dict[str, Any]]) -> list[Row]:
        """The rows of lines that were read as dicts. Their keys are known from now on."""
        keys = set[str]().union(*objects).difference(Row.__struct_fields__, self._others)
        if keys and len(self._others) + len(keys) <= KEYS_MAX:
            self._others |= keys
            plain = [key for key in sorted(self._others) if key.isprintable() and not {*key} & {'"', "\\"}]
            fields: Any = [(f"k{n}", Any, msgspec.field(default=msgspec.UNSET, name=k)) for n, k in enumerate(plain)]
            wider: Any = msgspec.defstruct("Row", fields, bases=(Row,), omit_defaults=True, gc=False)
            self._decode = msgspec.json.Decoder(wider).decode
        try:
            return msgspec.convert(objects, list[Row])
        except ValueError:  # a key is no Unicode; an empty row sends each line to the reader
            return [Row()] * len(objects)
