"""Finds a read that returns a value which nobody wrote.

No order of the operations explains such a read, so the history is violated however long a search would take. Failed
operations have written nothing. One with an unknown outcome may have.
"""

from __future__ import annotations

from collections.abc import Container, Hashable, Iterable, Iterator, Sequence
from typing import Any, Final

from vsync.check.histories.history import Operation
from vsync.check.histories.models import KEY_VALUE, MODELS, REGISTER, Model
from vsync.check.histories.values import hashable

_READS: Final = ("read", "swap", "get", "setdefault", "dequeue")
_SEQUENCES: Final = (str, bytes, list, tuple)


def read_of_nothing(operations: Sequence[Operation], model: Model) -> Operation | None:
    """Return the first read among one key's operations whose result nobody has written, or None if there is no such
    read.

    The initial value counts as written. If the history has appends, so does any concatenation of written values.

    Only the built-in register, map and queue are checked, because only their reads return written values. For other
    models, the result is None.
    """
    if model.step is MODELS["queue"].step:
        written = [None, *model.initial]
    elif model.step is REGISTER.step or model.step is KEY_VALUE.step:
        written = [model.initial]
    else:
        return None
    possible = [each for each in operations if each.outcome != "failed"]
    written += (value for each in possible for value in _written_by(each))
    reads = [each for each in possible if each.outcome == "ok" and each.action in _READS]
    values = {*map(hashable, written)}
    unwritten = (each for each in reads if hashable(each.result) not in values)
    appended = [each.argument for each in possible if each.action == "append"]
    if not appended:
        return next(unwritten, None)
    if not all(isinstance(value, _SEQUENCES) for value in appended):  # numbers are added up
        return None
    pieces = {hashable(value[:]) for value in written if isinstance(value, _SEQUENCES)}
    lengths = {len(value) for value in written if isinstance(value, _SEQUENCES)}
    return next((each for each in unwritten if not _is_joined(each.result, pieces, lengths)), None)


def _is_joined(value: Any, pieces: Container[Hashable], lengths: Iterable[int]) -> bool:
    """Return whether ``value`` is a concatenation of values from ``pieces``.

    ``lengths`` has the lengths of the pieces.
    """
    if not isinstance(value, _SEQUENCES):
        return False
    whole: Any = hashable(value[:])  # a slice has lost the name of its type, like the result of an append
    reached, waiting = {0}, [0]  # the offsets at which a piece may begin
    while waiting and len(whole) not in reached:
        start = waiting.pop()
        for length in lengths:
            end = start + length
            if end <= len(whole) and end not in reached and whole[start:end] in pieces:
                reached.add(end)
                waiting.append(end)
    return len(whole) in reached


def _written_by(operation: Operation) -> Iterator[Any]:
    """Yield the value that an operation may have written, if any."""
    if operation.action in ("write", "swap", "put", "append", "setdefault", "enqueue"):
        yield operation.argument
    elif operation.action == "delete":
        yield None
    elif operation.action == "cas" and not (operation.outcome == "ok" and operation.result is False):
        _, new = operation.argument
        yield new
