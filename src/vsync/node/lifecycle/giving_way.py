"""Giving way: how a majority of nodes that reach each other gets to serve, whatever the links of the others do.

All nodes of a view must reach each other. So if the link between A and C breaks, one of them stays outside, say C. If
A's application then stops, B and C could serve, but C cannot join while A is in the view. A has to give way.

Once a second, each node announces its ``Links``: whom it does not reach, and whether it is *fit*, which means that it
has a member of each service that lacks members. A node that has been unable to serve for a while also announces a
*choice*: the best majority that it sees, of which it is a part, and whose nodes all reach each other. All rank such
majorities alike, and each node of the best one sees it, so these agree. Two majorities share a node, so no other is
agreed. A node that reaches only a part of the agreed majority is *in the way*: it ends its site, and takes no part in
joins and restarts until the majority serves or chooses again.

Nothing here matters for safety, since a site may end at any time, and any announcement may be ignored.

Nodes do not take turns at evicting each other. Nobody chooses while the view serves, and of two majorities that are
equally fit, the one in the view wins. A node outside cannot know whether its member would work, so one that has given
way counts as unfit for a time that doubles whenever it has to do so again.

Spec: GivingWay.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import combinations
from typing import Final

from attrs import frozen
from msgspec.structs import replace

from vsync.node.lifecycle import majority_restart
from vsync.node.lifecycle.roster import numbers_of
from vsync.node.values.frames import Hello, Links
from vsync.types import NodeList

Hellos = Mapping[int, Hello]
"""The announcements of a node and of those that it hears, by node number."""

CONFIRMATIONS: Final = 2
"""For how many seconds a node must obstruct a majority before it leaves the view.

One second is not enough, because a link that has come back is announced a second late.
"""
FIRST_REST: Final = 4
"""How long a node counts as unfit after it first leaves the view for others, in units of ``patience_seconds``.

The others may need this time to restart the cluster.
"""
_NO_NEWS: Final = Links()  # what a node that announces no links means


@frozen(kw_only=True)
class Health:
    """The state of a node's connections, disk and logged services, from which it decides whether to leave the view.

    Attributes:
        unreached: The nodes with which it lacks a working connection in either direction.
        is_short: A logged service waits for more members, or for a sick one that is needed.
        lacks_member: It has no healthy member for such a service. Without a site: it could not have one.
        is_too_slow: It has to leave because of its disk (``vsync.node.durability.sickness``).
    """

    unreached: tuple[int, ...] = ()
    is_short: bool = False
    lacks_member: bool = False
    is_too_slow: bool = False


def links_of(hello: Hello) -> Links:
    """Return the ``Links`` in a node's announcement, or the default if the node had nothing to report."""
    return hello.links or _NO_NEWS


def are_linked(one: Hello, other: Hello) -> bool:
    """Whether two nodes reach each other."""
    return other.number not in links_of(one).unreached and one.number not in links_of(other).unreached


def can_take_part(hello: Hello) -> bool:
    """Return whether the sender of ``hello`` can be part of a majority that is to resume service.

    The sender must be in a view already, or be admissible to a view whose sites have no lease.
    """
    # A node that has lost its disk could not: a site without a lease does not admit it (`may_admit`).
    return bool(hello.view or hello.generation or not hello.durable)


def majorities(nodes: frozenset[int], hellos: Hellos, voters: int) -> Iterator[frozenset[int]]:
    """Yield subsets of ``nodes`` that are a majority of the voters, and whose nodes all reach each other.

    Every maximal such subset is yielded, and some smaller ones may be. ``voters`` is the number of voters in the
    cluster.

    Spec: GivingWay!Majorities.
    """
    if 2 * len(nodes) <= voters:
        return
    # Find a node with a broken link. A majority either lacks that node, or has only nodes that it reaches.
    broken = (one for one, other in combinations(sorted(nodes), 2) if not are_linked(hellos[one], hellos[other]))
    if (node := next(broken, None)) is None:
        yield nodes
        return
    neighbours = frozenset(other for other in nodes if are_linked(hellos[node], hellos[other]))
    yield from majorities(nodes - {node}, hellos, voters)
    yield from majorities(neighbours, hellos, voters)


def rank(nodes: frozenset[int], hellos: Hellos) -> tuple[int, int, int, list[int]]:
    """Return the sort key of a majority, so that all nodes agree on which majority is best. The greatest key wins.

    Spec: GivingWay!Rank.
    """
    fit = sum(links_of(hellos[number]).is_fit for number in nodes)
    in_view = sum(bool(hellos[number].view) for number in nodes)
    # Fit nodes count most. Then come those in the view, so that nobody leaves it without a gain, and nodes do not evict
    # each other in turns. The numbers break ties.
    return fit, in_view, len(nodes), sorted(nodes)


def choice_of(own: Hello, hellos: Hellos, listed: NodeList) -> tuple[int, ...]:
    """Return the best fully connected majority that includes the sender of ``own``, as node numbers.

    The result is empty if there is no such majority.

    Spec: GivingWay!Choose.
    """
    voters = numbers_of(listed, "voter")
    able = [hello for hello in hellos.values() if hello.number in voters and can_take_part(hello)]
    near = frozenset(hello.number for hello in able if are_linked(own, hello))
    if own.number not in near:
        return ()
    found = majorities(near, hellos, len(voters))
    return tuple(sorted(max(found, key=lambda nodes: rank(nodes, hellos), default=())))


def in_the_way(choice: tuple[int, ...], hellos: Hellos, listed: NodeList) -> tuple[int, ...]:
    """Return the nodes that obstruct the majority ``choice``, because they reach only some of its nodes.

    The result is empty unless all nodes of the majority have chosen it, and could serve without the others.

    Spec: GivingWay!IsInTheWay.
    """
    chosen = [hellos[number] for number in choice]
    # It is agreed only if all of its nodes have chosen it. Otherwise two choices could evict each other's nodes.
    if not chosen or any(links_of(hello).choice != choice for hello in chosen):
        return ()
    # Without a site among them, they have to restart the cluster. That may need the very node that is in the way.
    records = {hello.number: hello.stored for hello in chosen if hello.stored}
    if not any(hello.system for hello in chosen) and not majority_restart.may_restart(records, listed):
        return ()
    unreached = [set(links_of(hello).unreached) for hello in chosen]
    # These are the nodes that some of the majority miss, but not all.
    return tuple(sorted(set.union(*unreached) - set.intersection(*unreached)))


class GivingWay:
    """Decides whether this node must leave the view so that a fully connected majority can serve.

    It also computes what the node announces about its links. Time is counted in calls of ``tick``, one a second.

    Args:
        patience_seconds: How long a node is unable to serve before it chooses. Ordinary failures are handled by then.
        proof_seconds: How long it must serve to show that it is fit. A disk that hangs is noticed by then.
    """

    def __init__(self, patience_seconds: float, proof_seconds: float) -> None:
        self.links: Links | None = None  # what the node announces; None if it has nothing to report
        self._patience_seconds = patience_seconds
        self._proof_seconds = proof_seconds
        # Each of these counts the seconds for which something has been true without a break.
        self._served_seconds = 0  # it has served
        self._stalled_seconds = 0  # it has not served
        self._lacking_seconds = 0  # it has had no healthy member for a service that needs one
        self._in_the_way_seconds = 0  # another node has named it as being in the way
        self._rest_seconds = 0.0  # how much longer it counts as unfit
        self._times_given_way = 0  # how often it has given way since it last showed that it is fit

    def tick(self, own: Hello, heard: Hellos, listed: NodeList, health: Health, *, serves: bool) -> None:
        """Advance the timers by one second, and recompute ``links``, which the node announces.

        ``serves`` says that the node has a lease, in a working view with a majority of the voters.
        """
        self._count(health, serves=serves and not health.is_short)
        is_fit = self._rest_seconds <= 0 and self._lacking_seconds < self._patience_seconds
        self.links = Links(unreached=health.unreached, is_fit=is_fit)
        # Choosing at once would evict nodes for a failure that an ordinary view change is about to handle.
        if self._stalled_seconds >= self._patience_seconds:
            own = replace(own, links=self.links)
            self.links = replace(self.links, choice=choice_of(own, {**heard, own.number: own}, listed))
            hellos = {**heard, own.number: replace(own, links=self.links)}
            self.links = replace(self.links, in_the_way=in_the_way(self.links.choice, hellos, listed))
        if self.links == _NO_NEWS:
            self.links = None
        self._in_the_way_seconds = self._in_the_way_seconds + 1 if self.obstructed(own.number, heard) else 0

    def obstructed(self, number: int, heard: Hellos) -> tuple[int, ...]:
        """Return the majority that has named this node as an obstacle, or an empty tuple if there is none.

        ``number`` is the number of this node. A majority is ignored if this node now reaches all of its nodes.
        """
        unreached = (self.links or _NO_NEWS).unreached
        for links in map(links_of, heard.values()):
            # The announcement may be stale, so the node also checks that the link is still broken.
            if number in links.in_the_way and not set(links.choice).isdisjoint(unreached):
                return links.choice
        return ()

    def without_obstacles(self, heard: Hellos) -> Hellos:
        """Return ``heard`` without the nodes that obstruct an agreed majority.

        Those nodes are then neither admitted nor waited for.
        """
        announced = [self.links or _NO_NEWS, *map(links_of, heard.values())]
        obstacles = {number for links in announced for number in links.in_the_way}
        return {number: hello for number, hello in heard.items() if number not in obstacles}

    @property
    def is_due(self) -> bool:
        """Whether this node has obstructed a majority for so long that it should end its site."""
        return self._in_the_way_seconds >= CONFIRMATIONS

    def give_way(self) -> None:
        """Note that this node ends its site so that a majority can serve. The node then counts as unfit for a while.

        Spec: GivingWay!GiveWay.
        """
        # The rest doubles, so that a node whose member never works cannot keep coming back and evicting others.
        self._rest_seconds = FIRST_REST * self._patience_seconds * 2**self._times_given_way
        self._times_given_way += 1

    def _count(self, health: Health, *, serves: bool) -> None:
        """Count one more second for each condition that holds, and reset the others."""
        self._served_seconds = self._served_seconds + 1 if serves else 0
        self._stalled_seconds = 0 if serves else self._stalled_seconds + 1
        self._lacking_seconds = self._lacking_seconds + 1 if health.lacks_member else 0
        self._rest_seconds -= 1
        if self._served_seconds >= self._proof_seconds:
            self._times_given_way = 0
