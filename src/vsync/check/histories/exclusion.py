"""Checks mutual exclusion and the order of fencing tokens.

A holder that crashes or is paused never records when it lost its lock. So a hold counts only for as long as there is
evidence of it: from the end of ``acquire`` to the start of the holder's last successful ``use`` or ``release``.

Suppose that a process acquires a lock twice without a release in between. It may have lost the first grant, or it may
have two tasks that hold the lock at once. So a ``use`` or a ``release`` counts as evidence only for the latest
unreleased grant of the process. Once that grant is released, a further ``use`` or ``release`` counts for the earlier
grant.

An ``acquire`` with an unknown outcome also counts as the latest grant, because a client that times out may release the
lock to be safe.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import pairwise
from typing import Final, NamedTuple

from vsync.check.histories.history import Operation
from vsync.check.histories.verdict import Verdict, by_key, lack_of_success, unless_lacking, violated

NAME: Final = "mutual exclusion"
NO_HOLD: Final = "no 'use' or 'release' follows an 'acquire' of its own process and key: record all three alike"


class _Hold(NamedTuple):
    """An interval in which a process certainly holds a lock: from the end of `acquire` to the start of `last`."""

    acquire: Operation
    last: Operation


def check_mutual_exclusion(history: Iterable[Operation], *, permits: int = 1) -> Verdict:
    """Check that at most ``permits`` processes hold each lock at a time, and that its fencing tokens increase.

    The key of an operation names the lock. ``acquire`` returns the token, or None for a lock without tokens. ``use``
    says that the process still holds the lock, and ``release`` that it held it until then. Other actions are ignored.

    A holder that crashes records no release, so a hold counts only up to its last ``use``. Record one wherever the
    holder acts. Give each task that takes the lock a name of its own, since a second ``acquire`` of one process may
    also mean that it has lost the first.

    Args:
        history: A ``History``, or any of its operations.
        permits: How many processes may hold a lock at once.

    Returns:
        The verdict; undecided if no ``use`` or ``release`` shows that a lock was held.

    Raises:
        ValueError: ``permits`` is less than 1.
    """
    if permits < 1:
        raise ValueError(f"permits is {permits}, but must be at least 1")
    history, has_hold = list(history), False
    for operations in by_key(history, "acquire", "use", "release").values():
        holds = _holds(operations)
        has_hold |= bool(holds)
        grants = [each for each in operations if each.action == "acquire" and each.result is not None]
        for verdict in (_too_many(holds, permits), _token_out_of_order(grants, holds if permits == 1 else [])):
            if verdict is not None:
                return verdict
    lack = lack_of_success(history, "acquire") or lack_of_success(history, "use", "release") or NO_HOLD
    return unless_lacking(Verdict(property=NAME, status="holds"), history, "" if has_hold else lack)


def _holds(operations: list[Operation]) -> list[_Hold]:
    """Return the intervals in which a process is known to have held one lock, sorted by their beginnings."""
    unreleased: dict[str, list[Operation]] = {}  # by process: its acquires, the latest last
    last: dict[Operation, Operation] = {}  # by acquire: the last operation that shows that it still held
    for operation in sorted(operations, key=_position):
        own = unreleased.setdefault(operation.process, [])
        if operation.action == "acquire":
            if operation.outcome == "ok" and operation.result is None:
                own.clear()  # no token shows a second grant, and the lock may be reentrant
            if operation.outcome != "failed":
                own.append(operation)
        elif own and operation.outcome == "ok":
            last[own[-1]] = operation
            if operation.action == "release":
                own.pop()
        elif operation.action == "release" and operation.outcome == "unknown":
            own.clear()  # the next release may be a retry, which shows nothing about an earlier grant
    holds = [_Hold(acquire, evidence) for acquire, evidence in last.items() if acquire.outcome == "ok"]
    return sorted(holds, key=lambda hold: hold.acquire.completed)


def _position(operation: Operation) -> float:
    """Return the position by which to sort an operation: the end of a successful acquire, and otherwise the start."""
    is_grant = operation.action == "acquire" and operation.outcome == "ok"
    return operation.completed if is_grant else operation.invoked


def _too_many(holds: list[_Hold], permits: int) -> Verdict | None:
    holding: list[_Hold] = []  # the holds that are still in force when the current hold begins
    for hold in holds:
        holding = [*(other for other in holding if hold.acquire.precedes(other.last)), hold]
        if len(holding) > permits:
            names = ", ".join(other.acquire.process for other in holding)
            reason = f"{names} hold the lock at the same time, but it admits only {permits}"
            return violated(NAME, reason, [operation for other in holding for operation in other])
    return None


def _token_out_of_order(grants: list[Operation], exclusive: list[_Hold]) -> Verdict | None:
    """Return a violation if a fencing token is granted twice or goes backwards, and otherwise None.

    ``grants`` are the acquires that returned a token. A grant that starts after another has ended must have a greater
    token. ``exclusive`` has the holds of a lock with one permit, in order, and their tokens must increase too. For a
    lock with several permits, ``exclusive`` is empty.
    """
    # The grant that ends first, among those seen so far, which have greater tokens.
    first_to_end: Operation | None = None
    previous: Operation | None = None
    for grant in sorted(grants, key=lambda each: each.result, reverse=True):
        if previous and previous.result == grant.result:
            return violated(NAME, f"the fencing token {grant.result} is granted twice", [previous, grant])
        if first_to_end and first_to_end.precedes(grant):
            return _goes_back(first_to_end, grant)
        if first_to_end is None or grant.completed < first_to_end.completed:
            first_to_end = grant
        previous = grant
    for earlier, later in pairwise(hold.acquire for hold in exclusive if hold.acquire.result is not None):
        if earlier.result > later.result:
            return _goes_back(earlier, later)
    return None


def _goes_back(earlier: Operation, later: Operation) -> Verdict:
    return violated(NAME, f"the fencing token goes back from {earlier.result} to {later.result}", [earlier, later])
