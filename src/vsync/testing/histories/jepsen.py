"""Reads the operations of Jepsen's histories: EDN maps, alone or in one vector, or the lines of its log."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import edn_format  # type: ignore[import-untyped]

from vsync.errors import InputError
from vsync.testing.histories.history import History, Operation, same, shorten
from vsync.traces.files import whole_text

BYTES_MAX: Final = 16 * 2**20
_LOG_LINE: Final = re.compile(r"jepsen\.(?:util|print)[ :-]+(\d.*)")
_COLUMNS: Final = ("process", "type", "f", "value")
_READS: Final = ("read", "get", "dequeue")
_UPDATES: Final = ("write", "cas", "put", "append", "delete", "enqueue", "acquire", "release")

_Entry = dict[str, Any]

edn_format.add_tag("jepsen.history.Op", dict)


def read_jepsen(path: Path) -> list[Operation]:
    """Return the operations of the clients, with the numbers of their entries as positions. Raises InputError."""
    text = whole_text(path, BYTES_MAX, "history").replace("\r\n", "\n").replace("\r", "\n")
    try:
        return _operations(_log_entries(text) or _edn_entries(text))
    except (ValueError, TypeError, ArithmeticError, NotImplementedError, RecursionError) as error:
        raise InputError(f"{path}: cannot read this as a history of Jepsen: {error}") from None


def _log_entries(text: str) -> list[_Entry]:
    if re.match(r"[\s\[(]*[{#;]", text):
        return []
    lines = ["\t".join(line.split("\t")[: len(_COLUMNS)]) for line in _LOG_LINE.findall(text)]  # without the error
    if lines and not text.endswith("\n"):
        raise ValueError("the last line may be cut off: remove it, or end it with a line break if it is whole")
    rows = _parsed("".join(f"[{line}\n]" for line in lines))
    if len(rows) != len(lines) or any(len(row) < len(_COLUMNS) for row in rows):
        raise ValueError("an operation in the log lacks its type, function or value")
    return [dict(zip(_COLUMNS, row, strict=False)) for row in rows]


def _edn_entries(text: str) -> list[_Entry]:
    forms = _parsed(text)
    if len(forms) == 1 and isinstance(forms[0], Sequence):
        forms = forms[0]
    if not all(isinstance(form, Mapping) for form in forms):
        raise ValueError("each entry must be a map with :process, :type, :f and :value")
    return [{_name(key): value for key, value in form.items()} for form in forms]


def _parsed(text: str) -> Any:
    return edn_format.loads_all(text, write_ply_tables=False)


def _operations(entries: list[_Entry]) -> list[Operation]:
    has_pairs = any(
        (_name(each.get("type")), _name(each.get("f"))) == ("invoke", "read") and _is_keyed_read(each.get("value"))
        for each in entries
    )
    operations, running = [], dict[str, Operation]()
    for number, entry in enumerate(entries, 1):
        try:
            process, kind = _name(entry["process"]), _name(entry["type"])
            if process == "nemesis":
                continue
            if (kind == "invoke") == (process in running):
                raise ValueError(f"process {process} must invoke and end its operations in turn: is an entry missing?")
            if kind == "invoke":
                running[process] = _begin(entry, number, has_pairs)
                operations.append(running[process])
            else:
                _end(running.pop(process), entry, number, has_pairs)
        except KeyError as error:
            raise ValueError(f"entry {number} has no :{error.args[0]}") from None
        except (ValueError, TypeError) as error:
            raise ValueError(f"entry {number}: {error}") from None
    return operations


def _is_keyed_read(value: Any) -> bool:
    return isinstance(value, Sequence) and list(value)[1:] == [None]


def _begin(entry: _Entry, number: int, has_pairs: bool) -> Operation:
    if (action := _name(entry["f"])) not in _READS + _UPDATES:
        raise ValueError(f"the function {shorten(action)} is none of {', '.join(_READS + _UPDATES)}")
    key, value = _key_and_value(entry, has_pairs)
    return Operation(
        process=_name(entry["process"]),
        action=action,
        key=key,
        argument=value,
        invoked=number,
        start=_seconds(entry),
        history=History(),
    )


def _end(operation: Operation, entry: _Entry, number: int, has_pairs: bool) -> None:
    if _name(entry["f"]) != operation.action:
        raise ValueError(f"its function differs from that of entry {operation.invoked}")
    match _name(entry["type"]):
        case "info":
            return
        case "fail":
            operation.outcome = "failed"
        case "ok":
            key, value = _key_and_value(entry, has_pairs)
            if key != operation.key or (operation.action in _UPDATES and not same(value, operation.argument)):
                raise ValueError(f"its key or value differs from that of entry {operation.invoked}")
            operation.outcome = "ok"
            operation.result = value if operation.action in _READS else True if operation.action == "cas" else None
        case other:
            raise ValueError(f"the type {shorten(other)} is none of invoke, ok, fail, info")
    operation.completed, operation.end = number, _seconds(entry)


def _key_and_value(entry: _Entry, has_pairs: bool) -> tuple[str | None, Any]:
    key, value = entry["value"] if has_pairs else (entry.get("key"), entry.get("value"))
    return None if key is None else edn_format.dumps(key), _as_json(value)


def _as_json(value: Any) -> Any:
    """Convert an EDN value so that different values stay different."""
    match value:
        case None | int() | float() | str():
            return value
        case edn_format.Keyword():
            return {"a keyword": value.name}
        case Mapping():
            return {edn_format.dumps(key): _as_json(item) for key, item in value.items()}
        case Sequence():
            return [_as_json(item) for item in value]
    raise ValueError(f"{shorten(value)} cannot be compared: use numbers, text, keywords, vectors and maps")


def _name(value: Any) -> str:
    return str(value).removeprefix(":")


def _seconds(entry: _Entry) -> float:
    return float(entry.get("time") or 0) / 1e9
