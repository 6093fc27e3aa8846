"""Whether a change of the list of nodes would endanger the data of a service.

Suppose that the nodes a, b, c and d hold a log, and that c and d have been down while a and b acknowledged updates. If
a were removed now, c and d would be a majority without those updates. So the removal waits until half of the remaining
nodes have the latest log. Half of two is a single disk, though, so the operator is also told to keep the directory of a
until a majority has that log: see ``vsync.node.operations.kept_directories``.

Spec: Durability (Remove, Promote), DurabilityDecisions (RemovalRisk).
"""

from __future__ import annotations

from enum import StrEnum
from typing import Any

from attrs import frozen

from vsync.actions import ActionTaken, action
from vsync.node.durability.holders import is_half
from vsync.types import Address


@frozen(kw_only=True)
class Copies:
    """What a node has heard about the copies of one service. Nodes are named by their addresses."""

    logged: bool  # whether the service has a watermark
    states: frozenset[str]  # the nodes whose members have its state in memory
    latest: frozenset[str]  # the running nodes whose logs reach the watermark
    holders: frozenset[str]  # the voters that have a log, or were never heard
    listed: frozenset[str]  # all nodes of the present list
    strict: bool  # whether an update needs half of the holders

    def as_json(self) -> dict[str, Any]:
        """The copies as the specification has them."""
        nodes = {"states": self.states, "latest": self.latest, "holders": self.holders, "listed": self.listed}
        return {name: sorted(each) for name, each in nodes.items()} | {"logged": self.logged, "strict": self.strict}


class Risk(StrEnum):
    """Why a node must not be removed now."""

    NONE = "none"
    ONLY_STATE = "only state"  # no other node has a member with the state
    ONLY_LOG = "only log"  # no member runs, and no other node has the latest log
    NOT_LOGGED_YET = "not logged yet"  # another node has the state, but only in memory
    TOO_FEW_LOGS = "too few logs"  # fewer than half of the other holders have the latest log


def removal_risk(node: str, copies: Copies) -> Risk:
    """Decide whether a node may be removed, and return the reason if not."""
    staying = copies.listed - {node}
    if node in copies.states and copies.states.isdisjoint(staying):
        return Risk.ONLY_STATE
    # Nothing is logged, or the node has no copy that anybody knows of. So a node that is down may always be removed.
    if not copies.logged or node not in copies.states | copies.latest:
        return Risk.NONE
    if copies.latest.isdisjoint(staying):  # a joiner starts over if the older members go before it has a log
        return Risk.NOT_LOGGED_YET if copies.states else Risk.ONLY_LOG
    # Otherwise a majority of the remaining holders might include no log with the acknowledged updates.
    if copies.strict and not is_half(copies.latest, copies.holders - {node}):
        return Risk.TOO_FEW_LOGS
    return Risk.NONE


def may_promote(node: str, copies: Copies, waited: bool) -> bool:
    """Decide whether a learner may become a voter.

    If it has the state only in memory, it would count as a holder without a log. It waits, but not for ever: the
    service may no longer have logs.
    """
    return waited or not copies.logged or node not in copies.states or node in copies.latest


class ListChanges:
    """The steps in which a node agrees to a change, for one service. They change no variable."""

    def __init__(self, who: Address, node: str, service: str, *, recording: bool = False) -> None:
        self.who = who  # the site under whose name the steps are recorded
        self.node = node  # the address of this node
        self.service = service  # the name of the service
        self.recording = recording  # whether each action adds a record of itself to its effects

    def snapshot(self) -> dict[str, Any]:
        """What a recorded step has besides its arguments."""
        return {"service": self.service}

    @action("Durability!Remove")
    def remove(self, m: str, copies: Copies) -> list[ActionTaken]:
        """Agree to the removal of node m."""
        assert removal_risk(m, copies) is Risk.NONE
        return []

    @action("Durability!Promote")
    def promote(self, copies: Copies, waited: bool) -> list[ActionTaken]:
        """Agree to become a voter."""
        assert may_promote(self.node, copies, waited)
        return []
