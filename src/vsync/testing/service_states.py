"""Describes the requests, results and states of a ``tools.Service`` in the terms of the application."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from vsync.check.narration import Names
from vsync.node.values.bodies import UNREADABLE, decoder_of, encoded
from vsync.testing.states import Cause, ReplicasDiffer, brief
from vsync.tools.members.interface import MemberInterface
from vsync.tools.members.replica import CHECKPOINT, ITEM
from vsync.tools.rpc.updates import DifferentResults
from vsync.types import Address

RESULT_CHARACTERS: Final = 200
SHARED_STATE: Final = "Simulated nodes share class attributes and globals, so create mutable state in __init__."
ADVICE: Final = (
    f"Check that checkpoint() and restore() cover every field, and that update() is deterministic. {SHARED_STATE}"
)


def name_of(process: Address) -> str:
    """Return what the timeline of a run calls a process."""
    return Names(by_node=True).of(process)


def comparable(member: MemberInterface, saved: bytes) -> bytes:
    """Return a saved service with the changes of each CBCAST item sorted, since members apply them in any order."""
    parts = decoder_of(dict[str, bytes])(saved)
    for name, part in parts.items():
        if name.startswith(ITEM) and member.entries.required.get(f"update {name.removeprefix(ITEM)}") == "cbcast":
            kind, *chunks = decoder_of(list[bytes])(part)
            if kind != CHECKPOINT:
                parts[name] = encoded([kind, *sorted(chunks)])
    return encoded(parts)


def differing_part(one: bytes, other: bytes) -> tuple[str, Callable[[bytes], str]]:
    """Return the name of the first part in which two saved services differ, and a function that shows that part."""
    parts = decoder_of(dict[str, bytes])
    first, second = parts(one), parts(other)
    name = next((name for name in first | second if first.get(name) != second.get(name)), None)
    if name is None:
        return "the order in which their tools were added", lambda state: repr(list(parts(state)))
    if name.startswith(ITEM):
        kind, *_ = decoder_of(list[bytes])((first | second)[name])
        what = "checkpoint" if kind == CHECKPOINT else "changes"
        return f"the {what} of the item {name.removeprefix(ITEM)!r}", lambda state: _item(parts(state).get(name))
    return f"the state {name!r}", lambda state: repr(parts(state).get(name))


def different_results(update: DifferentResults) -> ReplicasDiffer | None:
    """Return the error for the unequal results of an update.

    There is none if they differ only in the order of lists, because equal sets are sent as such lists.
    """
    item, change, replies, request = update
    members = [*{_unordered(body): sender for body, sender in replies}.values()]
    if len(members) == 1:
        return None
    results = [f"  {name_of(sender)} returned {brief(body, RESULT_CHARACTERS)}" for body, sender in replies]
    problem = (
        f"the replicas of the item {item!r} gave different results for update({brief(_decoded(encoded(change)))}):"
    )
    error = ReplicasDiffer("\n".join([problem, *results, ADVICE]))
    error._cause = Cause(members=(members[0], members[1]), update=request)
    return error


def _item(saved: bytes | None) -> str:
    if saved is None:
        return "no such item"
    kind, *chunks = decoder_of(list[bytes])(saved)
    return repr(chunks if kind == CHECKPOINT else [_decoded(change[1:]) for change in chunks])


def _decoded(data: Any) -> object:
    try:
        return decoder_of(Any)(data)
    except UNREADABLE:
        return bytes(data)


def _unordered(value: object) -> str:
    """Return a text that is equal for values that differ only in the order of their elements."""
    match value:
        case dict():
            return "{" + ",".join(sorted(f"{key!r}:{_unordered(each)}" for key, each in value.items())) + "}"
        case list() | tuple():
            return "[" + ",".join(sorted(map(_unordered, value))) + "]"
    return repr(value)
