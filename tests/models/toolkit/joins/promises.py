"""What must hold of a run once it is at rest. The manual promises it in "Updates that raise" (consistency.md).

The comparison cannot always know which replica is right. Suppose that an update raises at A alone, and that B, at which
it has succeeded, crashes before it answers. Then A rightly keeps a replica without that update. So some promises
depend on how many members have *departed* (stopped, crashed or been partitioned) since an update raised.
"""

from __future__ import annotations

import vsync
from models.toolkit.history import NEVER

from .history import EVERYWHERE


def check_service(history, name, replicas, *, is_ordered, is_logged):
    """Check one service. ``replicas`` has the values of each of its members."""
    _check_replicas_agree(replicas, is_ordered)
    values = next(iter(replicas.values()))
    assert len(set(values)) == len(values), f"{name} has applied an update twice: {values}"
    refused = [value for value in values if history.raises_at.get(value) == EVERYWHERE]
    assert not refused, f"{name} has the updates {refused}, which have raised everywhere"
    may_be_lost = not is_logged and _may_lose_state(history, name)
    if not may_be_lost:
        _check_nothing_is_lost(history, name, values)
    if is_ordered:
        _check_reads(history, name, values)
    for member in history.memberships:
        if member.name == name and member.error:
            assert _has_cause(history, member, may_be_lost, is_logged), f"{member} ends with {member.error!r}"


def _check_replicas_agree(replicas, is_ordered):
    (first, expected), *others = replicas.items()
    for other, values in others:
        only_at_one = sorted(set(values) ^ set(expected))
        assert not only_at_one, f"only one of {first} and {other} has the updates {only_at_one}"
        assert values == expected or not is_ordered, f"{first} and {other} have their updates in different orders"


def _departures_since(history, name, time):
    """Count the members that have departed since a time, or whose departure the others may not have noticed by then."""
    return sum(each.name == name and each.time > time - 2 for each in history.departures)


def _may_lose_state(history, name):
    """A member departs only while another one serves. But that one may be about to leave on the word of the first."""
    return any(_departures_since(history, name, time) for time in history.diverged[name].values())


def _check_nothing_is_lost(history, name, values):
    """An update that has returned is in the ledger, unless it raised at a member that has outlived the others."""
    for value in sorted(history.acknowledged[name] - set(values)):
        raised = history.diverged[name].get(value, NEVER)
        assert _departures_since(history, name, raised), f"{name} has lost the update {value}"


def _check_reads(history, name, values):
    """A replica that has diverged is never shown.

    That takes two departures to excuse. With the first, the member at which the update has raised loses its witness,
    and so answers. With the second it departs itself, and a replica with the update remains.
    """
    for value, raised in history.diverged[name].items():
        if value in values and _departures_since(history, name, raised) < 2:
            later = set(values[values.index(value) + 1 :])
            for call, shown in history.shown[name]:
                assert value in shown or later.isdisjoint(shown), f"{call} shows a replica that lacks {value}: {shown}"


def _has_cause(history, member, may_be_lost, is_logged):
    """Whether a join or the block of a member may end with the error that it has."""
    if isinstance(member.error, vsync.StateLost):
        return may_be_lost
    if any(node == member.node and time < member.ended for time, node in history.isolations):
        return True
    if member.joined == NEVER:
        # A joiner that has to start over does so by itself. But with a log, it is a member while it waits for its
        # admission. If an update raises there alone, it is excluded like any other member.
        return is_logged and member.has_diverged
    if history.diverged[member.name]:
        return True
    # If a witness departs without an answer, nobody knows that the update has raised there too. Joiners are recalled.
    return any(_departures_since(history, member.name, time) for time in history.refused[member.name].values())
