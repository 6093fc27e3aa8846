"""The witnesses of a node: the stored votes of its ended sites reply to the requests of a coordinator.

``vsync.node.site.quorum_recovery`` explains the exchange. A node stores only the length of the leases that it has
granted, so a witness votes another site out only when any such lease must have expired, or that site has ended.

Spec: SiteViewsWitnesses (Testify), Lease.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from vsync.actions import ActionTaken
from vsync.messages import ViewProposal
from vsync.node.lifecycle.machine import LifecycleMachine
from vsync.node.net.peers import Peers
from vsync.node.site.leases import has_ended, lease_ms_of
from vsync.node.site.quorum_recovery import testify
from vsync.node.site.recording import SiteRecorder
from vsync.node.values.frames import Summons
from vsync.protocols.lease import promise_ms
from vsync.protocols.site_views import Votes
from vsync.types import Address
from vsync.wire.codec import decode


class Witnesses:
    """Votes on behalf of this node's ended sites, using their stored votes, so that the others can decide a view.

    ``recorder_for(system, site)`` opens a recorder for the steps, or returns None. ``store(incarnation, votes)`` writes
    changed votes, and returns whether they are on disk.
    """

    def __init__(
        self,
        machine: LifecycleMachine,
        peers: Peers,
        recorder_for: Callable[[str, Address], SiteRecorder | None],
        store: Callable[[int, Votes], bool],
    ) -> None:
        self._machine = machine
        self._store = store
        self._peers = peers
        self._recorder_for = recorder_for
        self._recorder: SiteRecorder | None = None

    def summoned(self, summons: Summons) -> None:
        """Answer a coordinator's request on behalf of one of this node's ended sites.

        The request is ignored if the node lacks that site's votes, or if a lease that it has granted forbids the vote.
        """

        def record(step: ActionTaken) -> None:
            self._recorder = self._recorder or self._recorder_for(summons.system, summons.witness)
            if self._recorder:
                self._recorder.record_step(step)
                self._recorder.write()

        ended, incarnation = self._machine.ended_sites(), summons.witness.incarnation
        if ended and ended.system == summons.system and summons.witness in ended.sites and self._may_testify(summons):
            votes, testimony = testify(self._machine.stored.votes[incarnation], summons, record)
            if self._store(incarnation, votes):
                self._peers.send(summons.site.site, testimony)

    def close(self) -> None:
        """Close the trace, if one is open."""
        if self._recorder:
            self._recorder.close()
            self._recorder = None

    def _may_testify(self, summons: Summons) -> bool:
        """Return whether the request can be answered without breaking a lease that this node may have granted earlier.

        A proposal that excludes another node's site has to wait until any such lease has expired.
        """
        if not isinstance(message := decode(summons.data), ViewProposal):
            return True
        peers, roster = self._peers, self._peers.roster
        idle_ms = asyncio.get_running_loop().time() * 1000 - self._machine.idle_since_ms
        return all(
            site.site == roster.number
            or idle_ms >= promise_ms(max(lease_ms_of(site, peers, roster.settings), self._machine.stored.lease_ms))
            or (roster.settings.trust_refusals and has_ended(site, summons.system, peers))
            for site in set(message.views[-1].sites).difference(message.proposal.view.sites)
        )
