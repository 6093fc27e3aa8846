"""Decides which absent non-voter is dropped when the cluster's list of nodes is full.

Clients may get new addresses at each deployment, and their old entries would fill the list. So a new node displaces a
non-voter that has no log, and has stopped cleanly or has been gone for an hour. No quorum counts such a node. Unlike a
removal, this does not bar its address: if the node returns, it adds itself again.

A deployment may restart the voters, too, and they must still know afterwards which clients have gone. So the
``Presence`` of each non-voter is a watermark, which all nodes store and pass on. Watermarks are never deleted, so it is
named after the node's number, which is reused.

The hour is measured by wall clocks. A wrong clock only changes how soon a node that is absent anyway loses its entry.

Spec: SiteViewsNodes (Relist). The voters stay the same, so Lifecycle!MayRelist holds.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from vsync.node.lifecycle.interface import nodes_in
from vsync.node.net.peers import Peers
from vsync.node.site.resignation import is_witness
from vsync.node.site.site_services import SiteServices
from vsync.node.site.watermarks import Watermarks
from vsync.node.values.frames import Hello
from vsync.node.values.watermark_names import NON_VOTER, REMOVED_NODE, logged_services
from vsync.types import COUNT_BITS, Address, ListedNode

GONE_SECONDS: Final = 3600
RUNNING, GONE, STOPPED = range(3)
_BITS: Final = (COUNT_BITS, 1, 34, 2, 1)  # of each field of a `Presence`


class Presence(NamedTuple):
    """What the cluster knows about a non-voter: whether it has a log, and since when it has been running or absent.

    Of two values, the greater tuple wins. ``has_log`` comes before the time, so that no later report can hide a log.
    """

    entry: int  # the version of the list that added it, which distinguishes it from earlier nodes with its number
    has_log: int = False
    since: int = 0  # in seconds of the wall clock
    state: int = RUNNING
    needs_operator: int = False  # was stored for nodes of 0.7.0 or earlier, which are displaced last

    def packed(self) -> int:
        """Encode this tuple as one integer, to be stored in a watermark. The integers are ordered as the tuples are."""
        value = 0
        for field, bits in zip(self, _BITS, strict=True):
            value = (value << bits) + field
        return value

    @classmethod
    def unpacked(cls, value: int) -> Presence:
        """Decode the value of a watermark that ``packed`` has produced."""
        fields = []
        for bits in reversed(_BITS):
            value, field = divmod(value, 1 << bits)
            fields.append(field)
        return cls(*reversed(fields))


class Absences:
    """Tracks which non-voters are absent, so that one can be dropped when the cluster's list of nodes is full.

    The information is stored in watermarks. The methods raise ``StorageError`` if that fails.
    """

    def __init__(self, peers: Peers, watermarks: Watermarks) -> None:
        self._peers = peers
        self._now = peers.network.seconds
        self._watermarks = watermarks

    def note_announcements(self) -> None:
        """Store at once which non-voters have a log or are stopping, since this node may be the next to stop."""
        heard = self._peers.heard
        self._store(
            (node, self._announced_presence(node, heard[node.number]))
            for node in self._non_voters()
            if node.number in heard and (heard[node.number].logs or _is_stopping(heard[node.number]))
        )

    def tick(self, services: SiteServices | None) -> None:
        """Store which non-voters have entered or left the view. Called once a second."""
        if services and services.driver.is_active:  # otherwise its view may be outdated
            in_view = nodes_in(services.driver.site.agreed_view())
            self._store((node, self._observed_presence(node, services, in_view)) for node in self._non_voters())

    def dispensable(self, in_view: Collection[int]) -> ListedNode | None:
        """Return the non-voter to drop from a full list of nodes, or None if none may be dropped.

        A candidate has no log, and has stopped cleanly or been gone for an hour. The one that has been absent longest
        is chosen.
        """
        now, candidates = self._now(), []
        for node in self._non_voters():
            known = self._stored_presence(node)
            if not known or known.has_log or node.number in in_view or node.number in self._peers.heard:
                continue
            if REMOVED_NODE + node.address in self._watermarks.values:
                continue  # an operator has brought it back, and would have to do so again
            if known.state == STOPPED or (known.state == GONE and now - known.since >= GONE_SECONDS):
                candidates.append((known.needs_operator, known.since, node))
        return min(candidates)[-1] if candidates else None

    def _observed_presence(self, node: ListedNode, services: SiteServices, in_view: Collection[int]) -> Presence | None:
        """Return a non-voter's ``Presence`` as this site sees it now, or None if that is unchanged or unknown."""
        hello, known, reports = self._peers.last.get(node.number), self._stored_presence(node), services.view_raises
        if any(node.address in report.holders for report in reports.values()):
            return Presence(_entry_of(node), has_log=True)
        if node.number in in_view:
            return self._announced_presence(node, hello) if hello else None
        if known:
            return known._replace(state=GONE) if known.state == RUNNING else None
        if hello:
            return self._announced_presence(node, hello)._replace(state=GONE)
        # It has not run since presences are stored. Then only a service can tell that it does not count on it.
        if all(name in reports and reports[name].holders for name in logged_services(self._watermarks.values)):
            return Presence(_entry_of(node), state=GONE)
        return None

    def _announced_presence(self, node: ListedNode, hello: Hello) -> Presence:
        return Presence(
            _entry_of(node),
            has_log=bool(hello.logs),
            state=STOPPED if _is_stopping(hello) else RUNNING,
        )

    def _store(self, news: Iterable[tuple[ListedNode, Presence | None]]) -> None:
        """Raise the watermarks of the nodes whose presence has changed, in one write."""
        values = {}
        for node, presence in news:
            known = self._stored_presence(node) if presence else None
            if not presence or (known and (known.has_log or known == presence._replace(since=known.since))):
                continue
            since = max(self._now(), known.since + 1 if known else 0)  # it must win, even if this clock is behind
            values[f"{NON_VOTER}{node.number}"] = presence._replace(since=since).packed()
        if values:
            self._watermarks.adopt(values, {})

    def _stored_presence(self, node: ListedNode) -> Presence | None:
        value = self._watermarks.values.get(f"{NON_VOTER}{node.number}", 0)
        presence = Presence.unpacked(value)
        return presence if value and presence.entry == _entry_of(node) else None

    def _non_voters(self) -> list[ListedNode]:
        return [node for node in self._peers.roster.listed.nodes if node.role == "non-voter"]


def _entry_of(node: ListedNode) -> int:
    return node.added % (1 << COUNT_BITS)  # without the era


def _is_stopping(hello: Hello) -> bool:
    """Return whether the sender of ``hello`` is stopping cleanly.

    Only then does it announce its current site as ended.
    """
    return hello.incarnation > 0 and is_witness(Address.of_site(hello.number, hello.incarnation), hello.system, hello)
