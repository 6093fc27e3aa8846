"""Reads a stream of JSON objects, one on each line, with error messages that name the line."""

import io
import json
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from itertools import islice
from typing import Any, BinaryIO, Final, NoReturn

import msgspec

from vsync.errors import InputError
from vsync.traces.decoding import is_cut, unreadable
from vsync.traces.files import MARK
from vsync.traces.limits import FLATTEN_IT, LINE_BYTES_MAX, SHORTEN_IT, TOO_DEEP, has_too_deep_a_line, is_too_deep
from vsync.traces.rows import Row, RowDecoder

CHUNK_BYTES: Final = 1 << 14
IMPORT_IT: Final = "convert a raw log with `vsync import`"
SHOWN_MAX: Final = 60


class JsonLines:
    """Reads a stream with one JSON object on each line. An incomplete last line is ignored."""

    def __init__(self, stream: BinaryIO, name: str) -> None:
        self.name = name
        self._has_half_a_line = False
        self._stream = stream
        self._line = 0

    @property
    def is_stream_cut(self) -> bool:
        """Whether the stream's compressed data was truncated. This is known only after the last line has been read."""
        return is_cut(self._stream)

    @property
    def truncated(self) -> bool:
        """Whether the file ends in the middle of a line or of its compressed data.

        This is known only at the end of the file.
        """
        return self._has_half_a_line or self.is_stream_cut

    @property
    def lines(self) -> int:
        """How many lines have been read."""
        return self._line

    def objects(self) -> Iterator[tuple[int, dict[str, Any]]]:
        """Yields the number and the JSON object of each further line, without checking its fields."""
        while (fields := self._next_object()) is not None:
            yield self._line, fields

    def chunks(self) -> Iterator[tuple[int, list[dict[str, Any]]]]:
        """Yields the remaining JSON objects in batches, which is faster than `objects`.

        Each batch is the number of its first line, and the list of the objects on consecutive lines from there.
        """
        for done, data in self._blocks():
            yield from self._chunks_of(done, data)

    def rows(self, decoder: RowDecoder) -> Iterator[tuple[int, list[Row], list[dict[str, Any]]]]:
        """Decodes the remaining lines, and yields them in batches.

        Each batch is a tuple of three things:

        1. The number of the batch's first line.
        2. A `Row` for each line. A `Row` is a struct with a fixed set of fields, which is fast to decode.
        3. A dict for each line, with all its JSON fields. This list is empty if the structs already have every field.
        """
        for done, data in self._blocks():
            if _is_within_limits(data) and (rows := decoder.of_lines(data)):
                yield done + 1, rows, []
                self._line = done + len(rows)
            else:
                for first, objects in self._chunks_of(done, data):
                    yield first, decoder.of_objects(objects), objects

    def on_lines(self, lines: Collection[int]) -> Iterator[tuple[int, dict[str, Any]]]:
        """Yields the line number and the JSON object for each of `lines`, and skips all other lines without parsing
        them.

        The lines must lie ahead in the stream, and an earlier pass must have validated them.
        """
        for line in sorted(lines):
            raw = next(islice(self._stream, line - self._line - 1, None), b"")
            self._line = line
            try:
                fields = _OBJECTS.decode(raw)
            except (msgspec.DecodeError, ValueError, RecursionError):
                fields = self._object(raw) or {}
            yield line, fields

    def _blocks(self) -> Iterator[tuple[int, bytes]]:
        """Yields the rest of the stream in blocks of whole lines, each with the number of lines that precede it."""
        while data := self._read(self._stream.read, CHUNK_BYTES):
            yield self._line, data + self._read(self._stream.readline, LINE_BYTES_MAX + 1)

    def _chunks_of(self, done: int, data: bytes) -> Iterator[tuple[int, list[dict[str, Any]]]]:
        if objects := self._decode_block(data):
            yield done + 1, objects
            self._line = done + len(objects)
            return
        for self._line, raw in enumerate(io.BytesIO(data), start=done + 1):
            if (fields := self._object(raw)) is not None:
                yield self._line, [fields]

    def _next_object(self, *, is_first: bool = False) -> dict[str, Any] | None:
        """Returns the JSON object on the next line that is not blank, or None at the end of the trace."""
        while raw := self._read(self._stream.readline, LINE_BYTES_MAX + 1):
            self._line += 1
            if (fields := self._object(raw, is_first=is_first)) is not None:
                return fields
        return None

    def _object(self, raw: bytes, *, is_first: bool = False) -> dict[str, Any] | None:
        if len(raw) > LINE_BYTES_MAX:
            self._refuse(f"the line is longer than {LINE_BYTES_MAX} bytes", SHORTEN_IT)
        if is_too_deep(raw):
            self._refuse(TOO_DEEP, FLATTEN_IT)
        try:
            return self._parse(raw) if raw.removeprefix(MARK).strip() else None
        except _NotJson as problem:
            if self._line == 1 and b":invoke" in raw:
                self._refuse("this is a history of Jepsen, not a trace", "check it with `vsync check --model NAME`")
            if raw.endswith(b"\n"):
                remedy = "write one event on each line, as JSON in UTF-8"
                self._refuse(str(problem), f"{IMPORT_IT}, or {remedy}" if is_first else remedy)
            self._has_half_a_line = True
            return None

    def _decode_block(self, data: bytes) -> list[dict[str, Any]]:
        """Decodes a block of lines on the fast path, and returns their JSON objects.

        Returns an empty list if a line is blank or invalid, or may have a duplicate key. The caller must then parse the
        lines one by one.
        """
        if not _is_within_limits(data):
            return []
        try:
            objects = [*map(_OBJECTS.decode, io.BytesIO(data))]
            colons = data.count(b":")
            has_all = colons == sum(map(len, objects)) or colons == msgspec.json.encode(objects).count(b":")
        except (msgspec.DecodeError, ValueError, RecursionError):
            return []
        return objects if has_all else []

    def _read(self, read: Callable[[int], bytes], most: int) -> bytes:
        try:
            return read(most)
        except unreadable() as problem:
            reason = getattr(problem, "strerror", None) or str(problem)
            raise InputError(f"{self.name}: cannot read the file: {reason}") from problem

    def _parse(self, raw: bytes) -> dict[str, Any]:
        try:
            text = raw.decode("utf-8")
        except UnicodeDecodeError as problem:
            raise _NotJson(f"byte {problem.start + 1} is not UTF-8") from problem
        try:
            fields = _decoded(text)
            if "\\u" in text:
                json.dumps(fields, ensure_ascii=False).encode("utf-8")
        except UnicodeEncodeError:
            self._refuse("a string contains half of a surrogate pair", "write characters outside the BMP as UTF-8")
        except (ValueError, RecursionError) as problem:
            if raw.startswith(MARK):
                return self._parse(raw.removeprefix(MARK))
            place = getattr(problem, "pos", 0)
            where = f" from character {place + 1} on" if place >= SHOWN_MAX else ""
            raise _NotJson(f"{quoted(text.strip())} is not valid JSON{where}") from problem
        if not isinstance(fields, dict):
            self._refuse(f"{quoted(text.strip())} is not a JSON object", "write one event on each line, as an object")
        if text.count('":') > len(fields) and "event" in fields:
            self._refuse_duplicate_keys(text, fields)
        elif ("action" in fields or "constants" in fields) and _may_lack_keys(raw, fields):
            self._refuse_duplicate_keys(text, {})
        return fields

    def _refuse_duplicate_keys(self, text: str, fields: dict[str, Any]) -> None:
        """Rejects a line with a duplicate key, since either value could be meant."""
        view = fields.get("view") or fields.get("payload")
        if isinstance(view, dict) and text.count('":') == len(fields) + len(view):
            return

        def checked(pairs: list[tuple[str, Any]]) -> None:
            keys = [key for key, _ in pairs]
            if len(set(keys)) < len(keys):
                duplicate = Counter(keys).most_common(1)[0][0]
                self._refuse(f'the key "{duplicate}" appears twice', "remove one of them")

        json.loads(text, object_pairs_hook=checked)

    def _refuse(self, problem: str, remedy: str) -> NoReturn:
        raise InputError(f"{self.name}: line {self._line}: {problem}: {remedy}")


_DECODER: Final = json.JSONDecoder(parse_constant=lambda word: _reject_constant(word))

_OBJECTS: Final = msgspec.json.Decoder(dict)


def _is_within_limits(lines: bytes) -> bool:
    """Returns whether a block of lines is certainly within the limits on length and nesting, and can be decoded at
    once.

    Otherwise the caller reads the lines one by one, so that an error can name the offending line.
    """
    return len(lines) <= LINE_BYTES_MAX and not has_too_deep_a_line(lines)


def _may_lack_keys(raw: bytes, fields: dict[str, Any]) -> bool:
    """Returns whether the line `raw` may have a duplicate key, at any depth, which decoding it into `fields` has
    dropped.

    This only counts colons, which is quicker than inspecting each object.
    """
    return raw.count(b":") != msgspec.json.encode(fields).count(b":")


def _decoded(text: str) -> Any:
    """Decodes a JSON text with msgspec.

    If that fails, the standard decoder tries, since its error gives the position.
    """
    try:
        return _OBJECTS.decode(text)
    except msgspec.DecodeError:
        return _DECODER.decode(text)


class _NotJson(Exception):
    """Raised for a line that is not valid JSON, which includes a line that is incomplete."""


def _reject_constant(word: str) -> NoReturn:
    raise ValueError(f"{word} is not JSON")


def quoted(text: str) -> str:
    """Returns `text` in quotation marks for an error message, escaped to one line of ASCII, and shortened if it is
    long.
    """
    return ascii(text if len(text) <= SHOWN_MAX else text[:SHOWN_MAX] + "...")
