"""Checks counters, whose additions return nothing, and generators of unique IDs."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Hashable, Iterable, Sequence
from itertools import accumulate

from vsync.check.histories.history import Operation
from vsync.check.histories.jepsen.setting import UNFINISHED, Setting, one_of, succeeded
from vsync.check.histories.values import hashable, shorten
from vsync.check.histories.verdict import Verdict


def check_bounds(operations: Sequence[Operation], setting: Setting) -> Verdict:
    """Check that each read of a counter lies between a lower and an upper bound.

    The lower bound is the sum of the additions that ended before the read started. The upper bound is the sum of the
    additions that started before the read ended.

    Jepsen's ``counter`` refuses negative amounts. Here a negative amount lowers the lower bound once it has started,
    and the upper bound once it has ended.
    """
    adds, reads = _adds(operations), _reads(operations)
    if not reads:
        return setting.undecided("no read succeeded")
    increments = [each for each in adds if each.argument > 0]
    decrements = [each for each in adds if each.argument < 0]
    increments_ended = _sum_before((each.completed, each.argument) for each in increments)
    increments_started = _sum_before((each.invoked, each.argument) for each in increments)
    decrements_ended = _sum_before((each.completed, each.argument) for each in decrements)
    decrements_started = _sum_before((each.invoked, each.argument) for each in decrements)
    initial, wrong = _initial(setting), []
    for read in reads:
        lowest = initial + increments_ended(read.invoked) + decrements_started(read.completed)
        highest = initial + increments_started(read.completed) + decrements_ended(read.invoked)
        if not lowest <= read.result <= highest:
            wrong.append((read, lowest, highest))
    if not wrong:
        return setting.holds()
    read, lowest, highest = wrong[0]
    reason = f"a read returns {read.result}, but the additions until then allow only {_ranges([(lowest, highest)])}"
    return setting.violated(reason + one_of(len(wrong), "such reads"), [read])


def check_final_sum(operations: Sequence[Operation], setting: Setting) -> Verdict:
    """Check that each final read of a counter returns the sum of all acknowledged additions.

    An addition with an unknown outcome may or may not be included in the sum.
    """
    adds, reads = _adds(operations), _reads(operations)
    if setting.final:
        perhaps_final = surely_final = setting.final
    elif setting.is_finished:
        perhaps_final, surely_final = _unmarked_final(operations)
    else:
        return setting.undecided(f"{UNFINISHED}, so it has no final reads")
    reads = [each for each in reads if each in perhaps_final]
    if not reads:
        return setting.undecided("no final read succeeded")
    certain = _initial(setting) + sum(each.argument for each in adds if each.outcome == "ok")
    if all(each.result == certain for each in reads):
        return setting.holds()
    possible = [(certain, certain)]  # the sums that are possible so far, as sorted, disjoint ranges
    steps = 0
    for each in adds:
        if each.outcome == "unknown":
            possible = _merged(possible + [(low + each.argument, high + each.argument) for low, high in possible])
            steps += len(possible)
            if steps > setting.budget:
                return setting.undecided(f"the possible sums need more than {setting.budget:,} steps: raise the budget")
    wrong = [each for each in reads if not any(low <= each.result <= high for low, high in possible)]
    if not wrong:
        return setting.holds()
    allowed = f"but the additions allow only {_ranges(possible)}"
    if proofs := [each for each in wrong if each in surely_final]:
        reason = f"a final read returns {proofs[0].result}, {allowed}"
        return setting.violated(reason + one_of(len(proofs), "such reads"), proofs[:1])
    reason = f"the last read of process {wrong[0].process} returns {wrong[0].result}, {allowed}"
    return setting.undecided(f"{reason}; however, it need not be a final read: check a file that has the marks :final?")


def check_unique(operations: Sequence[Operation], setting: Setting) -> Verdict:
    """Check that no ID is returned twice."""
    first: dict[Hashable, Operation] = {}
    generated = succeeded(operations, "generate")
    repeated = [each for each in generated if first.setdefault(hashable(each.result), each) is not each]
    if not repeated:
        return setting.holds()
    reason = f"the ID {shorten(repeated[0].result)} is returned again{one_of(len(repeated), 'duplicates')}"
    return setting.violated(reason, [first[hashable(repeated[0].result)], repeated[0]])


def _adds(operations: Sequence[Operation]) -> list[Operation]:
    adds = [each for each in operations if each.action == "add" and each.outcome != "failed"]
    for each in adds:
        _require_integer(each.argument, each)
    return adds


def _reads(operations: Sequence[Operation]) -> list[Operation]:
    reads = succeeded(operations, "read")
    for each in reads:
        _require_integer(each.result, each)
    return reads


def _initial(setting: Setting) -> int:
    initial: int = 0 if setting.initial is None else setting.initial
    _require_integer(initial, "the initial value")
    return initial


def _require_integer(value: object, where: object) -> None:
    if type(value) is not int:
        raise ValueError(f"a counter works only with integers, but there is another value in {where}")


def _unmarked_final(operations: Sequence[Operation]) -> tuple[set[Operation], set[Operation]]:
    """Infer which reads of a finished run are its final reads, when the history has no ``:final?`` flags, as in a log.

    Return two sets: the reads that may be final, and the reads that are certainly final.

    A run waits for all other operations to end, and then makes its final reads. So the operation that starts last is
    certainly a final read, and so is any read that overlaps with it. The last read of another process is only possibly
    final: that process may have made no final read, and an ordinary read may be stale.
    """
    adds = [each for each in operations if each.action == "add"]
    adds_end = max((each.invoked if each.outcome == "unknown" else each.completed for each in adds), default=-1)
    last_of_process = {each.process: each for each in operations}
    possible = {each for each in last_of_process.values() if each.invoked > adds_end}
    return possible, {each for each in possible if not each.precedes(operations[-1])}


def _sum_before(amounts: Iterable[tuple[float, int]]) -> Callable[[float], int]:
    """Return a function that gives the sum of all amounts before a position in the history.

    ``amounts`` has pairs of a position and an amount.
    """
    ordered = sorted(amounts)
    positions = [position for position, _ in ordered]
    sums = [0, *accumulate(amount for _, amount in ordered)]
    return lambda position: sums[bisect_left(positions, position)]


def _merged(ranges: list[tuple[int, int]]) -> list[tuple[int, int]]:
    """Sort inclusive ranges of integers, and merge the ranges that overlap or are adjacent."""
    merged: list[tuple[int, int]] = []
    for low, high in sorted(ranges):
        if merged and low <= merged[-1][1] + 1:
            last_low, last_high = merged.pop()
            merged.append((last_low, max(high, last_high)))
        else:
            merged.append((low, high))
    return merged


def _ranges(ranges: Sequence[tuple[int, int]]) -> str:
    words = [str(low) if low == high else f"{low} to {high}" for low, high in ranges]
    if len(words) > 5:
        words[3:-1] = ["..."]
    return ", ".join(words)
