"""Decodes the lines of a trace into structs (*rows*), which msgspec creates and Python reads faster than dicts.

Each kind of event has its own struct class, with a field for each key that the file has so far used in such an event.
It is cheap to verify that a row has lost no key of its line: the row is encoded again, and the keys are counted. The
fields are in the order of the file, so the encoding usually reproduces the line byte for byte.
"""

from __future__ import annotations

import functools
import io
import operator
from collections.abc import Iterable
from typing import Any, Final

import msgspec

KINDS_MAX: Final = 24
KEYS_MAX: Final = 48
MISSES_MAX: Final = 50
NEEDED: Final = {
    "deliver": ("group", "message", "process", "sender"),
    "multicast": ("group", "message", "primitive", "process", "to"),
    "safe": ("group", "message", "process"),
    "mark": ("group", "label", "process"),
    "install": ("came_with", "group", "process", "view"),
}
"""The fields that a row of each kind always has. Values are not validated; a missing one is None."""

Row = Any
"""A struct whose class is made while the file is read; or None, for a line that is no service event."""

_ENCODER: Final = msgspec.json.Encoder()


class RowDecoder:
    """Decodes the lines of one file into structs (rows).

    `classes` has the current struct class for each kind of event.
    """

    def __init__(self) -> None:
        self.classes: dict[str, type[Row]] = {}
        self._keys: dict[str, list[str]] = {}
        self._shapes: set[tuple[str, ...]] = set()  # the kinds and keys of the lines that have been learnt from
        self._decoder: msgspec.json.Decoder[Row] | None = None
        self._misses = 0
        self._is_verbatim = True  # whether the last lines came out as they went in
        for kind, keys in NEEDED.items():
            self._define(kind, [*keys])

    def of_lines(self, data: bytes) -> list[Row]:
        """Decodes a block of lines directly into rows, which is the fast path.

        Returns an empty list if a line is invalid, or has a new or duplicate key. The caller must then decode the lines
        as dicts, and use `of_objects`.
        """
        if self._misses > MISSES_MAX or self._decoder is None:
            return []
        try:
            if self._is_verbatim:  # decode_lines ignores line breaks, but the comparison catches that
                rows = self._decoder.decode_lines(data)
                has_all = self._is_verbatim = _ENCODER.encode_lines(rows) == data
            if not self._is_verbatim:
                rows = [*map(self._decoder.decode, io.BytesIO(data))]
                again = _ENCODER.encode_lines(rows)
                self._is_verbatim = again == data
                has_all = data.count(b":") == again.count(b":")
        except (msgspec.DecodeError, ValueError, RecursionError):
            has_all = False
        self._misses = 0 if has_all else self._misses + 1
        return rows if has_all else []

    def of_objects(self, objects: list[dict[str, Any]]) -> list[Row]:
        """Converts lines that were decoded as dicts into rows, and extends the struct classes by any new keys."""
        kinds = [*map(_kind_of, objects)]
        for kind, fields in zip(kinds, objects, strict=True):
            if kind and (kind, *fields) not in self._shapes:
                self._learn(kind, fields)
        if self._decoder is None:
            self._decoder = msgspec.json.Decoder(functools.reduce(operator.or_, self.classes.values()))
        return [*map(self._of_object, kinds, objects)]

    def _of_object(self, kind: str, fields: dict[str, Any]) -> Row:
        try:
            return msgspec.convert(fields, self.classes[kind]) if kind in NEEDED else None
        except ValueError:  # a key is not valid Unicode
            return None

    def _learn(self, kind: str, line: Iterable[str]) -> None:
        if len(self._shapes) < KINDS_MAX * KEYS_MAX:
            self._shapes.add((kind, *line))
        keys = [key for key in line if key != "event" and key.isprintable() and not {*key} & {'"', "\\"}]
        known = self._keys.get(kind)
        if known is None and (len(self._keys) >= KINDS_MAX or not kind.isprintable()):
            return
        merged = _merged(known or [], keys)
        is_new = known is None or len(merged) > len(known)
        if len(merged) <= KEYS_MAX and (is_new or (merged != known and len(self._shapes) < KEYS_MAX)):
            self._define(kind, merged)

    def _define(self, kind: str, keys: list[str]) -> None:
        fields: Any = [
            (key, Any, None)
            if key in NEEDED.get(kind, ())
            else (f"k{number}", Any, msgspec.field(default=msgspec.UNSET, name=key))
            for number, key in enumerate(keys)
        ]
        self._keys[kind], self._decoder = keys, None
        self.classes[kind] = msgspec.defstruct("Row", fields, tag=kind, tag_field="event", omit_defaults=True, gc=False)


def _kind_of(fields: dict[str, Any]) -> str:
    """Returns the kind of service event in a line's JSON object, such as "deliver", or "" if it is no service event."""
    kind = fields.get("event")
    return kind if type(kind) is str and "action" not in fields and "move" not in fields else ""


def _merged(known: list[str], keys: list[str]) -> list[str]:
    """Merges two lists of keys, keeping the order of `keys`.

    A key that is only in `known` is inserted directly after its predecessor in `known`.
    """
    if keys == sorted(keys):
        return sorted({*known, *keys})
    merged, place = [*keys], 0
    for key in known:
        if key not in merged:
            merged.insert(place, key)
        place = merged.index(key) + 1
    return merged
