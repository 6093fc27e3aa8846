"""Parses the multi-line output formats of systemd's journal: `journalctl -o export`, `verbose` and `json-pretty`."""

from __future__ import annotations

import contextlib
import json
import re
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any, Final

from vsync.errors import InputError
from vsync.files.text_files import utf8_text
from vsync.traces.limits import LINE_BYTES_MAX

Lines = Iterator[tuple[str, bytes]]
Records = Iterator[tuple[str, dict[str, Any] | None]]
"""An iterator of the journal's records, each with its file and line. None stands for a record that is cut off."""

_VERBOSE: Final = re.compile(r"(?P<time>\S.{10,60}) \[s=[0-9a-f]{32};[\w=;]{1,300}\]\s*")
_VERBOSE_FIELD: Final = re.compile(r"    (?P<key>\w{1,64})=")
_PRETTY_FIELD: Final = re.compile(rb'\s{1,8}"[A-Z_][A-Z0-9_]{0,63}" ?:')
_BLOB: Final = re.compile(r"\[[\d.]{1,12} ?[BKMG] blob data\]")
_SIZE_BYTES: Final = 8
"""In the export format, a binary value begins with its size."""


def records(lines: Lines, first: str, second: bytes) -> Records | None:
    """Returns an iterator over the journal records in `lines`, or None if the lines are in no multi-line journal
    format.

    The format is recognized from `first` and `second`, which are copies of the first two lines.
    """
    if first.startswith("__CURSOR="):
        return _exported(lines)
    if first.rstrip() == "{" and _PRETTY_FIELD.match(second):
        return _pretty(lines)
    return _verbose(lines) if _VERBOSE.fullmatch(first) else None


def stream_of(record: dict[str, Any]) -> str:
    """Returns the container or the process that printed a record, as journalctl names it."""
    if container := record.get("CONTAINER_NAME"):
        return str(container)
    tag, pid = record.get("SYSLOG_IDENTIFIER") or record.get("_COMM"), record.get("_PID") or record.get("SYSLOG_PID")
    return f"{record.get('_HOSTNAME') or ''} {tag or ''}{f'[{pid}]' if pid else ''}".strip()


def time_of(record: dict[str, Any]) -> str:
    """Returns the timestamp of a journal record as text, or "" if it has none."""
    time = str(record.get("__REALTIME_TIMESTAMP") or "")
    with contextlib.suppress(ValueError, OverflowError):
        return (datetime.fromtimestamp(0, UTC) + timedelta(microseconds=int(time))).isoformat()
    return time


def message_of(origin: str, record: dict[str, Any]) -> str:
    """Returns the text of a record. Raises InputError if journalctl has left it out."""
    message = record.get("MESSAGE", "")
    if isinstance(message, list):  # the bytes of a message with control characters, such as colours
        with contextlib.suppress(TypeError, ValueError):
            return utf8_text(bytes(message))
    if not isinstance(message, str) or _BLOB.fullmatch(message):
        raise InputError(f"{origin}: journalctl has left out the text of this message: export the log with --all")
    return message


def _within_limit(origin: str, size: int) -> None:
    if size > LINE_BYTES_MAX:
        raise InputError(f"{origin}: the record is longer than {LINE_BYTES_MAX} bytes: is the log damaged?")


def _exported(lines: Lines) -> Records:
    record: dict[str, Any] = {}
    begin, size = "", 0
    for origin, raw in lines:
        begin, size = (begin, size + len(raw)) if record else (origin, 0)
        _within_limit(begin, size)
        key, equals, value = raw.partition(b"=")
        if not raw.endswith(b"\n"):
            yield begin, None
            return
        if not raw.strip():
            if record:
                yield begin, record
            record = {}
        elif not re.fullmatch(rb"\w+\n?", key):
            raise InputError(f"{origin}: this is not a field of journald's export format: export the log again")
        elif equals:
            record[utf8_text(key)] = utf8_text(value).rstrip("\r\n")
        else:
            record[utf8_text(key).strip()] = binary = _binary(origin, lines)
            size += len(binary)
    if record:
        yield begin, record if "MESSAGE" in record else None


def _binary(origin: str, lines: Lines) -> str:
    data = bytearray()
    for _, raw in lines:
        data += raw
        if len(data) >= _SIZE_BYTES:
            _within_limit(origin, size := int.from_bytes(data[:_SIZE_BYTES], "little"))
            if len(data) == _SIZE_BYTES + size + 1:
                return utf8_text(bytes(data[_SIZE_BYTES:-1]))
            if len(data) > _SIZE_BYTES + size:
                break
    raise InputError(f"{origin}: this binary field is damaged or cut off: export the log again")


def _pretty(lines: Lines) -> Records:
    """Yields one record in the format `json-pretty`, and leaves the lines after that record unread."""
    begin, data = "", bytearray()
    for origin, raw in lines:
        begin, is_last = begin or origin, bool(data) and not raw[:1].isspace()
        data += raw
        _within_limit(begin, len(data))
        if is_last:
            break
    try:
        yield begin, json.loads(utf8_text(bytes(data)))
    except (ValueError, RecursionError):
        raise InputError(f"{begin}: this record of the journal is damaged or cut off: export the log again") from None


def _verbose(lines: Lines) -> Records:
    record: dict[str, Any] = {}
    begin, key, size = "", "", 0
    for origin, raw in lines:
        text, size = utf8_text(raw).rstrip("\r\n"), size + len(raw)
        if not raw.endswith(b"\n"):
            yield origin, None
            return
        if heading := _VERBOSE.fullmatch(text):
            if record:
                yield begin, record
            begin, record, key, size = origin, {"__REALTIME_TIMESTAMP": heading["time"]}, "", 0
        elif field := _VERBOSE_FIELD.match(text):
            record[key := field["key"]] = text[field.end() :]
        elif key and text.startswith(indentation := " " * (len(key) + 5)):
            record[key] += "\n" + text.removeprefix(indentation)
        elif text.strip() and not text.startswith("-- "):
            raise InputError(f"{origin}: this is not a field of journalctl's verbose format: export it with -o json")
        _within_limit(begin, size)
    if record:
        yield begin, record
