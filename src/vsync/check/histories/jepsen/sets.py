"""Checks the workloads in which clients add elements to a set, and read the whole set."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Final

from vsync.check.histories.history import Operation
from vsync.check.histories.jepsen.setting import UNFINISHED, Setting, one_of, succeeded
from vsync.check.histories.values import hashable, shorten
from vsync.check.histories.verdict import Verdict

_ADDING: Final = ("add", "broadcast")
_STALE_SECONDS_MIN: Final = 0.001
"""A read that is late by less than this does not count as stale, because Jepsen measures in whole milliseconds.

The last read of a finished history gets no such tolerance.
"""


def check_final_read(operations: Sequence[Operation], setting: Setting) -> Verdict:
    """Check that the final read of a set has every acknowledged element, and no element that nobody tried to add.

    The final read is the successful read that ends last.
    """
    read = max(succeeded(operations, "read"), key=lambda each: each.completed, default=None)
    if read is None or read.result is None:
        return setting.undecided("the set was never read")
    present, attempted = _elements(read), _adds(operations).keys()
    if unexpected := [each for each in read.result if hashable(each) not in attempted]:
        reason = f"the final read has {shorten(unexpected[0])}, which nobody added"
        return setting.violated(reason + one_of(len(unexpected), "such elements"), [read])
    if not setting.is_finished:
        return setting.undecided(f"{UNFINISHED}, so its last read need not be the final one")
    missing = [each for each in succeeded(operations, *_ADDING) if hashable(each.argument) not in present]
    if lost := [each for each in missing if each.precedes(read)]:
        reason = f"{shorten(lost[0].argument)} was acknowledged, but the final read lacks it"
        return setting.violated(reason + one_of(len(lost), "lost elements"), [lost[0], read])
    if missing:
        late = shorten(missing[0].argument)
        return setting.undecided(f"the last read starts before {late} is acknowledged: end the test with a read")
    return setting.holds()


def check_eventually_visible(operations: Sequence[Operation], setting: Setting) -> Verdict:
    """Check that the last read of a set has every element that was acknowledged or read before that read started.

    The last read is the successful read that starts last. Earlier reads may be stale. So a history that ends early is
    undecided, because a missing element might still have appeared.
    """
    if not setting.is_finished:
        return setting.undecided(f"{UNFINISHED}, so its last read need not be the final one")
    adds, reads = _adds(operations), succeeded(operations, "read")
    if not reads:
        return setting.undecided("the set was never read")
    last = reads[-1]
    present = _elements(last)
    known = _first_evidence({element: add for element, add in adds.items() if element not in present}, reads)
    if lost := [element for element, evidence in known.items() if evidence.precedes(last)]:
        reason = f"{_known_by(adds[lost[0]], known[lost[0]])}, but the last read lacks it"
        return setting.violated(reason + one_of(len(lost), "lost elements"), [known[lost[0]], last])
    return _holds_if_any_was_read(adds, reads, setting)


def check_visible_at_once(operations: Sequence[Operation], setting: Setting) -> Verdict:
    """Check that every read has each element that was acknowledged or read before it started."""
    adds, reads = _adds(operations), succeeded(operations, "read")
    known = _first_evidence(adds, reads)
    never_missed = {*known}
    stale: list[tuple[Hashable, Operation]] = []
    for read in reversed(reads):  # of the reads that lack an element, only the latest matters
        missed = never_missed - _elements(read)
        never_missed -= missed
        for element in missed:
            # Without times, the difference is NaN, and only the order counts.
            is_last = setting.is_finished and read is reads[-1]
            is_negligible = not is_last and read.start - known[element].end < _STALE_SECONDS_MIN
            if known[element].precedes(read) and not is_negligible:
                stale.append((element, read))
    if not stale:
        return _holds_if_any_was_read(adds, reads, setting)
    element, read = min(stale, key=lambda pair: adds[pair[0]].invoked)
    reason = f"{_known_by(adds[element], known[element])}, but a later read lacks it"
    return setting.violated(reason + one_of(len(stale), "stale or lost elements"), [known[element], read])


def _adds(operations: Sequence[Operation]) -> dict[Hashable, Operation]:
    """Return the last attempt to add each element, whatever its outcome."""
    return {hashable(each.argument): each for each in operations if each.action in _ADDING}


def _elements(read: Operation) -> set[Hashable]:
    if read.result is None:
        return set()
    if not isinstance(read.result, list):
        raise ValueError(f"the read of a set must return a collection, unlike {read}")
    if {*map(type, read.result)} <= {int, str}:  # they are hashable as they are, and there may be millions
        return {*read.result}
    return {*map(hashable, read.result)}


def _first_evidence(adds: dict[Hashable, Operation], reads: Sequence[Operation]) -> dict[Hashable, Operation]:
    """Return, for each element in ``adds``, the operation that first proved that the element is in the set.

    That operation is the successful add or a read that returns the element, whichever ends first. Elements without such
    proof are left out.
    """
    evidence = {element: add for element, add in adds.items() if add.outcome == "ok"}
    unread = {*adds}
    for read in sorted(reads, key=lambda each: each.completed):
        if not unread:
            break
        for element in unread & _elements(read):
            if adds[element].invoked < read.completed:
                unread.remove(element)
                if element not in evidence or read.completed < evidence[element].completed:
                    evidence[element] = read
    return {element: evidence[element] for element in adds if element in evidence}


def _known_by(add: Operation, evidence: Operation) -> str:
    return f"{shorten(add.argument)} was {'acknowledged' if evidence is add else 'read'}"


def _holds_if_any_was_read(adds: dict[Hashable, Operation], reads: Sequence[Operation], setting: Setting) -> Verdict:
    """Return the verdict on a set in which no element was lost: holds, or undecided if the history has no evidence.

    There is evidence if at least one element appears in the latest read that could have returned it.
    """
    waiting = sorted(adds, key=lambda element: adds[element].invoked, reverse=True)
    for read in reversed(reads):
        visible = []
        while waiting and adds[waiting[-1]].invoked < read.completed:
            visible.append(waiting.pop())
        if visible and not _elements(read).isdisjoint(visible):
            return setting.holds()
    return setting.undecided("no element was added and then read")
