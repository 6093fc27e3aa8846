"""Reads the operations of Jepsen's histories: EDN maps, alone or in one vector, or the lines of its log."""

from __future__ import annotations

import math
import re
from collections.abc import Hashable
from pathlib import Path
from typing import Any, Final

from vsync.errors import InputError
from vsync.testing.histories.edn import Form, forms_in, keyword
from vsync.testing.histories.history import History, Operation
from vsync.testing.histories.values import hashable, same, shorten
from vsync.traces.files import whole_text

BYTES_MAX: Final = 16 * 2**20
_LOG_LINE: Final = re.compile(
    r"jepsen\.(?:util|print)[ :-]+(?=\d)|(?<![\w.:])(?=\d+\s+:(?:invoke|ok|fail|info)(?:\s|$))"
)
"""What precedes the operation in a line of the log, or of ``history.txt``."""
_COLOR: Final = re.compile(r"\x1b\[[\d;]*m")
_PROCESS, _TYPE, _FUNCTION, _VALUE, _KEY, _TIME = map(keyword, ("process", "type", "f", "value", "key", "time"))
_COLUMNS: Final = (_PROCESS, _TYPE, _FUNCTION, _VALUE)
_READS: Final = ("read", "get", "dequeue")
_UPDATES: Final = ("write", "cas", "put", "append", "delete", "enqueue", "acquire", "release")

_Entry = dict[Any, Any]


def read_jepsen(path: Path) -> dict[Operation, int]:
    """Return the operations of the clients, each with the line at which it starts. Raises InputError."""
    text = whole_text(path, BYTES_MAX, "history").replace("\r\n", "\n").replace("\r", "\n")
    try:
        is_edn = re.match(r"(?:[\s\[(]|;.*\n)*+(?:[{^]|#[_a-zA-Z])", text)
        return _operations(forms_in(text, unwrap=True) if is_edn else _log_entries(text))
    except ValueError as error:
        raise InputError(f"{path}: cannot read this as a history of Jepsen: {error}") from None


def _log_entries(text: str) -> list[Form]:
    lines, entries = _COLOR.sub("", text).split("\n"), []
    for number, line in enumerate(lines, 1):
        if not (found := _LOG_LINE.search(line)):
            continue
        if number == len(lines):
            raise ValueError(f"line {number} may be cut off: remove it, or end it with a line break if it is whole")
        columns = line[found.end() :].split("\t")[: len(_COLUMNS)]  # a fifth has the error, which need not be EDN
        try:
            row = [form.value for form in forms_in(" ".join(columns), unwrap=False)]
        except ValueError as error:
            raise ValueError(f"line {number}:{str(error).partition(':')[2]}") from None
        if len(row) < len(_COLUMNS) or (row[len(_COLUMNS) :] and _name(row[1]) not in ("fail", "info")):
            raise ValueError(f"line {number}: an operation must have a process, a type, a function and one value")
        entries.append(Form(number, dict(zip(_COLUMNS, row, strict=False))))
    if not entries:
        raise ValueError("it begins with no EDN map, and has no line such as '0 :invoke :read nil'")
    return entries


def _operations(entries: list[Form]) -> dict[Operation, int]:
    has_pairs = any(_is_keyed_read(entry) for _, entry in entries)
    operations, running, history = {}, dict[str, Operation](), History()
    for position, (line, entry) in enumerate(entries):
        try:
            if type(entry) is not dict:
                raise ValueError("each entry must be a map with :process, :type, :f and :value")
            process, kind = _name(entry[_PROCESS]), _name(entry[_TYPE])
            if process == "nemesis":
                continue
            if (kind == "invoke") == (process in running):
                raise ValueError(f"process {process} must invoke and end its operations in turn: is an entry missing?")
            if kind == "invoke":
                running[process] = _begin(entry, position, has_pairs, history)
                operations[running[process]] = line
            else:
                _end(running.pop(process), entry, position, has_pairs)
        except KeyError as error:
            raise ValueError(f"line {line}: the entry has no {error.args[0]}") from None
        except ValueError as error:
            raise ValueError(f"line {line}: {error}") from None
    return operations


def _is_keyed_read(entry: Any) -> bool:
    if type(entry) is not dict or type(value := entry.get(_VALUE)) is not list or value[1:] != [None]:
        return False
    return _name(entry.get(_TYPE)) == "invoke" and _name(entry.get(_FUNCTION)) in _READS


def _begin(entry: _Entry, position: int, has_pairs: bool, history: History) -> Operation:
    if (action := _name(entry[_FUNCTION])) not in _READS + _UPDATES:
        raise ValueError(f"the function {shorten(action)} is none of {', '.join(_READS + _UPDATES)}")
    key, value = _key_and_value(entry, has_pairs)
    return Operation(
        process=_name(entry[_PROCESS]),
        action=action,
        key=key,
        argument=None if action in _READS else value,
        invoked=position,
        start=_seconds(entry),
        history=history,
    )


def _end(operation: Operation, entry: _Entry, position: int, has_pairs: bool) -> None:
    if _name(entry[_FUNCTION]) != operation.action:
        raise ValueError(f"process {operation.process} has invoked another function")
    match _name(entry[_TYPE]):
        case "info":
            return
        case "fail":
            operation.outcome = "failed"
        case "ok":
            key, value = _key_and_value(entry, has_pairs)
            if key != operation.key or (operation.action in _UPDATES and not same(value, operation.argument)):
                raise ValueError(f"process {operation.process} has invoked this with another key or value")
            operation.outcome = "ok"
            operation.result = value if operation.action in _READS else True if operation.action == "cas" else None
        case other:
            raise ValueError(f"the type {shorten(other)} is none of invoke, ok, fail, info")
    operation.completed, operation.end = position, _seconds(entry)


def _key_and_value(entry: _Entry, has_pairs: bool) -> tuple[Hashable, Any]:
    action = _name(entry[_FUNCTION])
    is_needed = action in (_READS if _name(entry[_TYPE]) == "ok" else ("write", "cas", "put", "append", "enqueue"))
    value = entry[_VALUE] if is_needed else entry.get(_VALUE)
    if not has_pairs:
        return hashable(entry.get(_KEY)), value
    if type(value) is not list or len(value) != 2:
        raise ValueError(f"{shorten(value)} is not [key value], although a read is invoked with [key nil]")
    return hashable(value[0]), value[1]


def _name(value: Any) -> str:
    return str(value).removeprefix(":")


def _seconds(entry: _Entry) -> float:
    return time / 1e9 if type(time := entry.get(_TIME)) is int and abs(time) < 2**63 else math.nan
