"""Durability: nothing disappears that was acknowledged to a writer or shown to a reader."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable
from typing import Final

from vsync.check.histories.history import Operation
from vsync.check.histories.values import hashable, shorten
from vsync.check.histories.verdict import Verdict, by_key, unless_vacuous, violated

NAME: Final = "durability"


def check_durable(history: Iterable[Operation]) -> Verdict:
    """Check that each read returns every element that was acknowledged or read before it started.

    Each key is a collection that only grows. ``add`` has a unique element as its argument, and ``read`` returns a list
    of all elements, in any order. A read may not return an element twice, nor one whose ``add`` failed or had not
    started. Other actions are ignored. Only a later read can show a loss, so end the run with one.

    Args:
        history: A ``History``, or any of its operations.

    Returns:
        The verdict; undecided if no read of a key started after anything was acknowledged or read there, or if
        nothing was.

    Raises:
        ValueError: An element is added twice.
    """
    verdict = Verdict(property=NAME, status="holds")
    history = list(history)
    has_element = False  # whether any element is known to exist; if none is, no read can show a loss
    for key, operations in by_key(history, "add", "read").items():
        adds = _adds(operations)
        reads = [each for each in operations if each.action == "read" and each.outcome == "ok"]
        # For each element, the operation that first proved its existence by ending: its add, or a read.
        witnesses = {element: add for element, add in adds.items() if add.outcome == "ok"}
        for read in reads:  # in the order of their starts, so all that precede this one have been seen
            elements = Counter(map(hashable, read.result))
            if (wrong := _wrong_read(read, elements, adds, witnesses)) is not None:
                return wrong
            for element in elements:
                if element not in witnesses or read.completed < witnesses[element].completed:
                    witnesses[element] = read
        has_element |= bool(witnesses)
        if witnesses and not (reads and any(witness.precedes(reads[-1]) for witness in witnesses.values())):
            which = "no read" if key is None else f"no read of key {key!r}"
            reason = f"{which} started after an element was acknowledged: end the run with a read"
            verdict = Verdict(property=NAME, status="undecided", reason=reason)
    return unless_vacuous(verdict, history, "read" if has_element else "add")


def _adds(operations: list[Operation]) -> dict[Hashable, Operation]:
    adds: dict[Hashable, Operation] = {}
    for add in operations:
        if add.action == "add" and add.outcome != "failed" and adds.setdefault(hashable(add.argument), add) is not add:
            raise ValueError(f"the element {shorten(add.argument)} is added twice: give each add an element of its own")
    return adds


def _wrong_read(
    read: Operation, elements: Counter[Hashable], adds: dict[Hashable, Operation], witnesses: dict[Hashable, Operation]
) -> Verdict | None:
    for element, times in elements.items():
        if element not in adds or read.precedes(adds[element]):
            return violated(NAME, f"a read returns {shorten(element)}, which nobody had added", [read])
        if times > 1:
            return violated(NAME, f"a read returns {shorten(element)} {times} times", [adds[element], read])
    lost = [each for each, witness in witnesses.items() if each not in elements and witness.precedes(read)]
    if not lost:
        return None
    witness = witnesses[lost[0]]
    how = "acknowledged" if witness.action == "add" else "read"
    more = f" (and {len(lost) - 1} more)" if len(lost) > 1 else ""
    reason = f"{shorten(lost[0])} was {how}, but a later read lacks it{more}"
    return violated(NAME, reason, [adds[lost[0]], witness, read])
