"""Decides whether removing or promoting a node would endanger the data of a service.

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
    """What a node knows about which nodes have the state or the log of one service.

    Nodes are identified by their addresses.
    """

    logged: bool  # whether the service has a watermark
    states: frozenset[str]  # the nodes whose members have its state in memory
    latest: frozenset[str]  # the running nodes whose logs reach the watermark
    holders: frozenset[str]  # the voters that have a log, or that this node has never heard from
    listed: frozenset[str]  # all nodes of the present list
    strict: bool  # whether an update needs half of the nodes in ``holders``

    def as_json(self) -> dict[str, Any]:
        """Return this object as JSON, in the form that the TLA+ specification uses."""
        nodes = {"states": self.states, "latest": self.latest, "holders": self.holders, "listed": self.listed}
        return {name: sorted(each) for name, each in nodes.items()} | {"logged": self.logged, "strict": self.strict}


class Risk(StrEnum):
    """Why a node must not be removed now."""

    NONE = "none"
    ONLY_STATE = "only state"  # no other node has a member with the state
    ONLY_LOG = "only log"  # no member runs, and no other node has the latest log
    NOT_LOGGED_YET = "not logged yet"  # another node has the state, but only in memory
    TOO_FEW_LOGS = "too few logs"  # fewer than half of the other voters with a log have the latest log


def removal_risk(node: str, copies: Copies) -> Risk:
    """Return how removing ``node`` would endanger the data of a service, or ``Risk.NONE`` if the removal is safe."""
    staying = copies.listed - {node}
    if node in copies.states and copies.states.isdisjoint(staying):
        return Risk.ONLY_STATE
    # Nothing is logged, or the node has no copy that anybody knows of. So a node that is down may always be removed.
    if not copies.logged or node not in copies.states | copies.latest:
        return Risk.NONE
    if copies.latest.isdisjoint(staying):  # a joiner starts over if the older members go before it has a log
        return Risk.NOT_LOGGED_YET if copies.states else Risk.ONLY_LOG
    # Otherwise a majority of the remaining voters with a log might all lack the acknowledged updates.
    if copies.strict and not is_half(copies.latest, copies.holders - {node}):
        return Risk.TOO_FEW_LOGS
    return Risk.NONE


def may_promote(node: str, copies: Copies, waited: bool) -> bool:
    """Return whether the learner ``node`` may become a voter, as far as one service is concerned.

    A learner that has the state of a logged service only in memory must wait. Otherwise it would count in the service's
    quorums without having a log. ``waited`` says that the wait has timed out, which allows the promotion anyway, since
    the service may no longer write logs.
    """
    return waited or not copies.logged or node not in copies.states or node in copies.latest


class ListChanges:
    """Records that a node has agreed to a removal or a promotion, as far as one service is concerned.

    The methods only assert that the change is safe, and produce a step that can be checked against the specification.
    """

    def __init__(self, who: Address, node: str, service: str, *, recording: bool = False) -> None:
        self.who = who  # the site under whose name the steps are recorded
        self.node = node  # the address of this node
        self.service = service  # the name of the service
        self.recording = recording  # whether each action adds a record of itself to its effects

    def snapshot(self) -> dict[str, Any]:
        """Return the state to record with each step, which is only the name of the service."""
        return {"service": self.service}

    @action("Durability!Remove")
    def remove(self, m: str, copies: Copies) -> list[ActionTaken]:
        """Record that this node agrees to the removal of node ``m``, and assert that the removal is safe."""
        assert removal_risk(m, copies) is Risk.NONE
        return []

    @action("Durability!Promote")
    def promote(self, copies: Copies, waited: bool) -> list[ActionTaken]:
        """Record that this learner agrees to become a voter, and assert that the promotion is safe."""
        assert may_promote(self.node, copies, waited)
        return []
