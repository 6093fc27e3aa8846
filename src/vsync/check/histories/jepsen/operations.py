"""Pairs the entries of a history into operations, and splits independent keys."""

from __future__ import annotations

import math
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.check.histories.history import History, Operation
from vsync.check.histories.jepsen.edn import CutOff
from vsync.check.histories.jepsen.entries import MISSING, Entry, Unfinished, count_entries, entries_in
from vsync.check.histories.progress import PERIOD, note
from vsync.check.histories.values import hashable, shorten
from vsync.errors import InputError
from vsync.traces.jepsen_store import Run

_WITH_RESULT: Final = frozenset({"read", "get", "dequeue", "drain", "generate"})
_WITH_ARGUMENT: Final = frozenset({"write", "cas", "put", "append", "enqueue", "add", "broadcast"})
_WITH_NEITHER: Final = frozenset({"delete", "acquire", "release"})
_KNOWN: Final = _WITH_RESULT | _WITH_ARGUMENT | _WITH_NEITHER


@attrs.define
class JepsenHistory:
    """The operations of the clients in one history.

    Attributes:
        lines: The line at which each operation starts, in the order of the starts.
        final: The operations that are marked with ``:final?``.
        shows_final: Whether the file's format includes the flag ``:final?``. Logs do not.
        may_have_keys: Whether the values were taken as they are, although each of them could be ``[key value]``.
        entries: How many entries of clients the file has.
        cut_off: If the history is known to be truncated, a phrase that says how we know. Otherwise it is empty.
        is_finished: False if the history is cut off, or is the log of a run that was aborted or is still going on.
    """

    lines: dict[Operation, int] = attrs.field(factory=dict)
    final: set[Operation] = attrs.field(factory=set)
    shows_final: bool = False
    may_have_keys: bool = False
    entries: int = 0
    cut_off: str = ""
    is_finished: bool = True


def read_jepsen(path: Path, run: Run | None = None, *, expects_keys: bool = False) -> JepsenHistory:
    """Read a history in any of Jepsen's formats.

    Args:
        path: The file.
        run: What the other files in the run's folder, such as ``results.edn``, say about the run.
        expects_keys: Whether to take the values as ``[key value]`` if all of them have that form.

    Raises:
        InputError: The file is no such history.
    """
    run = run or Run()
    try:
        history = _paired(path)
        fits_keys = all(map(_could_have_a_key, history.lines))
        if run.has_keys or any(map(_shows_a_key, history.lines)) or (expects_keys and fits_keys):
            _split_keys(history)
        else:
            history.may_have_keys = fits_keys
    except ValueError as error:
        raise InputError(f"{path}: cannot read this as a history of Jepsen: {error}") from None
    for operation in history.lines:
        _adapt_to_models(operation)
    if not history.cut_off and (loss := _truncation_shown_by(run, history)):
        history.cut_off, history.is_finished = loss, False
    return history


def _truncation_shown_by(run: Run, history: JepsenHistory) -> str:
    """Detect a truncated history by comparing it with the other files of its run.

    Return a phrase for the report if another file has more entries or operations, and otherwise an empty text. The
    comparison is needed because a file that is cut at the end of a line looks complete.
    """
    for copy in run.copies:
        if (entries := count_entries(copy)) > history.entries:
            return f"the history is cut off: it has {history.entries:,} of the {entries:,} entries in {copy.name}"
    completions = history.entries - len(history.lines)
    if run.completions > completions:
        return f"the history is cut off: it ends {completions:,} of the {run.completions:,} operations in results.edn"
    return ""


def _paired(path: Path) -> JepsenHistory:
    """Read a history file, and pair each ``:invoke`` entry with the entry that ends it.

    The argument and the result of each operation are still the raw ``:value`` fields of these two entries.
    """
    history, owner = JepsenHistory(), History()
    running: dict[str, Operation] = {}
    try:
        for position, entry in enumerate(entries_in(path)):
            if position % PERIOD == 0:
                note(f"reading line {entry.line:,}")
            if entry.type not in ("invoke", "ok", "fail", "info"):
                raise ValueError(f"line {entry.line}: the type {shorten(entry.type)} is none of invoke, ok, fail, info")
            history.entries, history.shows_final = position + 1, entry.is_final is not None
            operation = running.pop(entry.process, None)
            if entry.type == "invoke" and not operation:
                operation = running[entry.process] = _begin(entry, position, owner)
                history.lines[operation] = entry.line
            elif entry.type != "invoke" and operation:
                _end(operation, entry, position)
            elif entry.type != "info":  # an :info without an invocation is only a remark, like those of a nemesis
                problem = f"process {entry.process} must invoke and end its operations in turn: is an entry missing?"
                raise ValueError(f"line {entry.line}: {problem}")
            if entry.is_final and operation:
                history.final.add(operation)
    except CutOff as cut:
        history.cut_off, history.is_finished = str(cut), False
    except Unfinished:
        history.is_finished = False
    return history


def _begin(entry: Entry, position: int, owner: History) -> Operation:
    return Operation(
        process=entry.process,
        action=entry.function,
        key=hashable(entry.key),
        argument=_value(entry, is_needed=entry.function in _WITH_ARGUMENT),
        invoked=position,
        start=_seconds(entry),
        history=owner,
    )


def _end(operation: Operation, entry: Entry, position: int) -> None:
    if entry.function != operation.action:
        raise ValueError(
            f"line {entry.line}: process {entry.process} ends an operation with another :f than it invoked"
        )
    if entry.type == "info":  # its value is often nil or an error, so that of the invocation stays
        return
    operation.outcome, operation.completed, operation.end = "failed", position, _seconds(entry)
    if entry.type == "ok":
        if hashable(entry.key) != operation.key:
            raise ValueError(
                f"line {entry.line}: process {entry.process} ends an operation with another key than it invoked"
            )
        operation.outcome, operation.result = "ok", _value(entry, is_needed=entry.function in _WITH_RESULT)


def _value(entry: Entry, *, is_needed: bool) -> Any:
    if entry.value is not MISSING:
        return entry.value
    if is_needed:
        raise ValueError(f"line {entry.line}: the entry has no :value")
    return None


def _seconds(entry: Entry) -> float:
    if type(entry.time) is int and abs(entry.time) < 2**63:
        return entry.time / 1e9
    return math.nan


def _shows_a_key(operation: Operation) -> bool:
    """Return whether an operation proves that the history's values are pairs ``[key value]``.

    Jepsen prints such a pair like any other vector. So only a function that takes no argument is proof, as in ``read [0
    nil]``.
    """
    is_bare = operation.action in _WITH_RESULT or operation.action in _WITH_NEITHER
    return is_bare and _is_pair(operation.argument) and operation.argument[1] is None


def _could_have_a_key(operation: Operation) -> bool:
    if operation.action not in _KNOWN:
        return True
    if operation.key is not None or not _is_pair(operation.argument):
        return False
    if operation.action == "cas" and not _is_pair(operation.argument[1]):  # it is [old new], not [key [old new]]
        return False
    if operation.result is None:
        return operation.outcome != "ok" or operation.action not in _WITH_RESULT
    return _is_pair(operation.result) and hashable(operation.result[0]) == hashable(operation.argument[0])


def _is_pair(value: Any) -> bool:
    return type(value) is list and len(value) == 2


def _split_keys(history: JepsenHistory) -> None:
    """Split each value ``[key value]`` of the history, and store the key in the operation's ``key``.

    Raises ValueError for a value that is not such a pair.
    """
    for operation, line in history.lines.items():
        if operation.action not in _KNOWN:
            continue
        values = [operation.argument]
        if operation.result is not None or (operation.outcome == "ok" and operation.action in _WITH_RESULT):
            values.append(operation.result)
        for value in values:
            if not _is_pair(value):
                raise ValueError(f"line {line}: {shorten(value)} is not [key value], although the history has keys")
        key, operation.argument = operation.argument
        operation.key = hashable(key)
        if len(values) > 1:
            key_at_end, operation.result = operation.result
            if hashable(key_at_end) != operation.key:
                raise ValueError(
                    f"line {line}: process {operation.process} ends an operation with another key than it invoked"
                )


def _adapt_to_models(operation: Operation) -> None:
    """Convert an operation's argument and result, in place, from Jepsen's conventions to those of vsync's models.

    In Jepsen, the start and the end of an operation each have a ``:value``. A model expects a read to have only a
    result, and a write to have only an argument.
    """
    if operation.action in _WITH_RESULT:
        operation.argument = None
        return
    # As in Knossos, the value at the end overrides the value at the start, because a client may choose the value only
    # while the operation runs.
    if operation.result is not None:
        operation.argument = operation.result
    operation.result = None
    if operation.action == "cas" and operation.outcome == "ok":
        operation.result = True
