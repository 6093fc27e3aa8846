"""Streams the entries of a history from EDN, from JSON, or from the lines of ``history.txt`` and ``jepsen.log``.

The format is recognized by the content. EDN and JSON may have their entries one after the other, or in one vector.
"""

from __future__ import annotations

import contextlib
import io
import json
import re
import sys
from collections.abc import Iterable, Iterator
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any, Final, NamedTuple, TextIO, cast

from vsync.check.histories.jepsen.edn import CutOff, Parser, keyword
from vsync.check.histories.values import shorten
from vsync.errors import InputError
from vsync.files.text_files import text_stream
from vsync.traces.decoding import is_cut, unreadable
from vsync.traces.files import opened
from vsync.traces.limits import FLATTEN_IT, LINE_BYTES_MAX, SHORTEN_IT, TOO_DEEP, is_too_deep

MISSING: Final = object()
NO_TRANSACTIONS: Final = "the history has transactions, which vsync does not check: use Elle"
_BLOCK_CHARACTERS: Final = 1 << 18

_JSON_START: Final = re.compile(r'\s*+\[?\s*+\{\s*+"')
_EDN_START: Final = re.compile(r"(?:[\s\[(]|;.*\n)*+(?:[{^]|#[_:a-zA-Z])")
_JSON_FIELDS: Final = ("process", "type", "f", "value", "key", "time", "final?")
_EDN_FIELDS: Final = tuple(map(keyword, _JSON_FIELDS))
_BETWEEN_OBJECTS: Final = re.compile(r"[\s,]*+")

_OPERATION: Final = r"\d++\s++:(?:invoke|ok|fail|info)(?:\s|$)"
_LOGGER: Final = r"jepsen\.(?:util|print)[ :-]+"
_LOGGED_OPERATION: Final = re.compile(_LOGGER + _OPERATION)
_BARE_OPERATION: Final = re.compile(rf"^ *+{_OPERATION}")
_AFTER_LOGGER: Final = re.compile(rf"{_LOGGER}(?=\d)")
_AFTER_ANY_PREFIX: Final = re.compile(rf"{_LOGGER}(?=\d)|(?<![\w.:])(?={_OPERATION})|^(?= *+\d++\s++:\S++\s++:)")
_RUN_MARK: Final = re.compile(r"jepsen\.core[ :-]+(Running test|Run complete)")
_COLOR: Final = re.compile(r"\x1b\[[\d;]*m")


class Entry(NamedTuple):
    """One entry of a Jepsen history: the start or the end of an operation.

    ``process``, ``type`` and ``function`` are given without the colon of a keyword. ``value`` is ``MISSING`` if the
    entry has none. ``is_final`` is the flag ``:final?``. It is None for an entry from a log, because logs do not print
    that flag.
    """

    line: int
    process: str
    type: str
    function: str
    value: Any
    key: Any = None
    time: Any = None
    is_final: bool | None = None


class Unfinished(Exception):
    """Raised after the last entry of a log that shows the start of a Jepsen run, but not the end of that run."""


def entries_in(path: Path) -> Iterator[Entry]:
    """Yield the entries of a Jepsen history file, except those of the nemesis (the process that injects faults).

    After the last complete entry, this raises ``CutOff`` if the file is truncated, or ``Unfinished`` if it is the log
    of a run that has not ended. A malformed entry raises a ``ValueError`` that names the line.
    """
    with _text_of(path) as file:
        start = file.read(_BLOCK_CHARACTERS)
    if start.strip() in ("", "[]", "()") and len(start) < _BLOCK_CHARACTERS:
        return
    with _text_of(path) as file:
        blocks = iter(partial(file.read, _BLOCK_CHARACTERS), "")
        if not _JSON_START.match(start):
            if _EDN_START.match(start):
                yield from _from_maps(Parser().forms(blocks, unwrap=True), _EDN_FIELDS)
            else:
                yield from _from_log(_lines(file), _prefix_of_operations(path))
        elif '"logger_name"' in start.partition("\n")[0]:
            yield from _from_log(_lines_of_json_log(_json_objects(blocks)), _AFTER_LOGGER)
        else:
            yield from _from_maps(_json_objects(blocks), _JSON_FIELDS)
        if is_cut(file.buffer):
            raise CutOff("the compressed data is cut off")


def count_entries(path: Path) -> int:
    """Count the clients' entries in a history or log file. If the file is damaged, count those before the damage."""
    count = 0
    problems: tuple[type[Exception], ...] = (CutOff, Unfinished, ValueError, InputError, *unreadable())
    with contextlib.suppress(*problems):
        if path.name.startswith(("history.txt", "jepsen.log")):
            # Parsing the values of each copy would triple the time that reading a run takes.
            operation = _LOGGED_OPERATION if path.name.startswith("jepsen.log") else _BARE_OPERATION
            with _text_of(path) as file:
                count = sum(1 for _, line in _lines(file) if operation.search(line))
        if not count:
            for _ in entries_in(path):
                count += 1
    return count


@contextlib.contextmanager
def _text_of(path: Path) -> Iterator[TextIO]:
    """Open a file as text. It need not be valid UTF-8: Java writes the system's errors in the local code page."""
    with opened(path, may_be_cut=True) as file, text_stream(cast(io.BufferedReader, file)) as text:
        yield text


def _name(value: Any) -> str:
    return sys.intern(str(value).removeprefix(":"))


def _from_maps(maps: Iterable[tuple[int, Any]], fields: tuple[str, ...]) -> Iterator[Entry]:
    process, kind, function, value, key, time, final = fields
    for line, entry in maps:
        if type(entry) is not dict:
            raise ValueError(f"line {line}: each entry must be a map with :process, :type, :f and :value")
        try:
            if (client := _name(entry[process])) == "nemesis":
                continue
            names = client, _name(entry[kind]), _name(entry[function])
        except KeyError as error:
            advice = f"; {NO_TRANSACTIONS}" if _is_transaction(entry.get(value)) else ""
            raise ValueError(f"line {line}: the entry has no :{_name(error.args[0])}{advice}") from None
        yield Entry(line, *names, entry.get(value, MISSING), entry.get(key), entry.get(time), bool(entry.get(final)))


def _is_transaction(value: Any) -> bool:
    """Return whether a value is a transaction for Elle: a vector of steps such as ``[:append key 1]``."""
    return type(value) is list and bool(value) and all(type(step) is list and len(step) == 3 for step in value)


# -- JSON -----------------------------------------------------------------------------------------


def _json_objects(blocks: Iterator[str]) -> Iterator[tuple[int, Any]]:
    """Parse JSON that arrives in chunks, and yield each top-level value as (number of its first line, value).

    The elements of a top-level array are yielded one by one, in place of the array.
    """
    decoder = json.JSONDecoder(object_pairs_hook=_json_object)
    text, place, line, is_in_array = "", 0, 1, False
    while True:
        space = _BETWEEN_OBJECTS.match(text, place)
        assert space
        line += space[0].count("\n")
        place = space.end()
        if text.startswith("]" if is_in_array else "[", place):
            place, is_in_array = place + 1, not is_in_array
            continue
        try:
            value, end = decoder.raw_decode(text, place)
        except json.JSONDecodeError as error:
            # The value may be wrong, or only continue in the next block.
            rest = text[place:]
            more = "".join(islice(blocks, 1 + len(rest) // _BLOCK_CHARACTERS))
            if more and len(rest) <= LINE_BYTES_MAX:
                text, place = rest + more, 0
                continue
            if not rest and not is_in_array:
                return
            is_at_end = error.msg.startswith("Unterminated") or not re.search(r"[,}\]]", text[error.pos :])
            if is_at_end and not more and "\n" not in rest:
                raise CutOff(f"line {line} is cut off") from None
            problem = f"this is not JSON ({error.msg.removesuffix(' at')})"
            if is_at_end and more:
                problem = f"an entry is longer than {LINE_BYTES_MAX:,} characters: {SHORTEN_IT}"
            elif is_at_end:
                problem = "a bracket is not closed: is the file cut off?"
            line += text.count("\n", place, error.pos)
            raise ValueError(f"line {line}: {problem}") from None
        except RecursionError:
            raise ValueError(f"line {line}: {TOO_DEEP}: {FLATTEN_IT}") from None
        except ValueError as error:
            raise ValueError(f"line {line}: {error}") from None
        if is_too_deep(text[place:end].encode(errors="replace")):
            raise ValueError(f"line {line}: {TOO_DEEP}: {FLATTEN_IT}")
        yield line, value
        line += text.count("\n", place, end)
        place = end


def _json_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    fields: dict[str, Any] = {}
    for name, value in pairs:
        if name in fields:
            raise ValueError(f"an object has {shorten(name)} twice: remove one")
        fields[name] = value
    return fields


def _lines_of_json_log(records: Iterable[tuple[int, Any]]) -> Iterator[tuple[int, str]]:
    """Convert the records of a log that Jepsen wrote with ``--logging-json`` into numbered lines of a plain-text
    log.
    """
    for number, record in records:
        if type(record) is dict:
            yield number, f"{record.get('logger_name')}: {record.get('message')}".partition("\n")[0] + "\n"


# -- Logs -----------------------------------------------------------------------------------------


def _lines(file: TextIO) -> Iterator[tuple[int, str]]:
    for number, line in enumerate(iter(partial(file.readline, LINE_BYTES_MAX + 1), ""), 1):
        if len(line) > LINE_BYTES_MAX:
            raise ValueError(f"line {number} is longer than {LINE_BYTES_MAX:,} characters: is the file damaged?")
        yield number, _COLOR.sub("", line) if "\x1b" in line else line


def _prefix_of_operations(path: Path) -> re.Pattern[str]:
    """Return the regular expression that matches the text before an operation in the lines of this log.

    If Jepsen's own logger has written operations, the expression matches only that logger's lines, because a client may
    log the same operations again.
    """
    with _text_of(path) as file:
        has_logger = any(_LOGGED_OPERATION.search(line) for _, line in _lines(file))
    return _AFTER_LOGGER if has_logger else _AFTER_ANY_PREFIX


def _from_log(lines: Iterable[tuple[int, str]], prefix: re.Pattern[str]) -> Iterator[Entry]:
    parser, has_entries, is_running, is_complete, next_run = Parser(), False, False, False, 0
    for number, line in lines:
        if found := prefix.search(line):
            if next_run:  # a second run begins with an empty database, which would look like lost data
                raise ValueError(f"line {next_run} starts a second run: check the folders of the runs instead")
            if not line.endswith("\n"):
                raise CutOff(f"line {number} is cut off")
            has_entries = True
            yield _from_line(number, line[found.end() :], parser)
        elif mark := _RUN_MARK.search(line):
            is_running, is_complete = mark[1] == "Running test", mark[1] == "Run complete"
            if is_running and has_entries:
                next_run = number
        elif has_entries and not (is_complete or next_run or line.endswith("\n") or line.isspace()):
            raise CutOff(f"line {number} is cut off")  # the lost rest of the line may have had an operation
    if is_running and not next_run:
        raise Unfinished
    if not has_entries:
        raise ValueError(
            "the file does not begin with a map in EDN or JSON, and has no line such as '0 :invoke :read nil'"
        )


def _from_line(number: int, text: str, parser: Parser) -> Entry:
    columns = text.split("\t")[:4]  # a fifth column has the error, which need not be EDN
    row: list[Any] = []
    try:
        for _, value in parser.forms([" ".join(columns)], unwrap=False, line=number):
            row.append(value)
            if len(row) == 4 and _name(row[1]) in ("fail", "info"):
                break  # the error may also follow after spaces
    except CutOff:
        raise ValueError(f"line {number}: a bracket is not closed") from None
    if len(row) != 4:
        raise ValueError(f"line {number}: an operation must have a process, a type, a function and one value")
    return Entry(number, _name(row[0]), _name(row[1]), _name(row[2]), row[3])
