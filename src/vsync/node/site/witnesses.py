"""The witnesses of a node: the stored votes of its ended sites reply to the requests of a coordinator.

``vsync.node.site.quorum_recovery`` explains the exchange. A node does not store the leases that it has granted, so a
witness votes another site out only when any such lease must have expired, or that site is known to have ended.

Spec: SiteViewsWitnesses (Testify), Lease.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from vsync.actions import ActionTaken
from vsync.messages import ViewProposal
from vsync.node.net.peers import Peers
from vsync.node.site.leases import has_ended, lease_ms_of
from vsync.node.site.quorum_recovery import testify
from vsync.node.site.recorder import SiteRecorder
from vsync.node.storage.persistent_state import PersistentState
from vsync.node.values.frames import Remembered, Summons
from vsync.protocols.lease import promise_ms
from vsync.types import Address
from vsync.wire.codec import decode


class Witnesses:
    """``idle_since`` is the time since which the node has had no site that could grant a lease.

    ``recorder_for`` opens the trace of a system and a site, if there is one.
    """

    def __init__(
        self, storage: PersistentState, peers: Peers, recorder_for: Callable[[str, Address], SiteRecorder | None]
    ) -> None:
        self.idle_since = 0.0
        self._storage = storage
        self._peers = peers
        self._recorder_for = recorder_for
        self._recorder: SiteRecorder | None = None

    def summoned(self, summons: Summons, ended: Remembered | None) -> None:
        """Let one of the ``ended`` sites answer. Raise ``StorageError`` if its vote cannot be stored."""

        def record(step: ActionTaken) -> None:
            if self._peers.roster.settings.steps:
                self._recorder = self._recorder or self._recorder_for(summons.system, summons.witness)
            if self._recorder:
                self._recorder.record_step(step)
                self._recorder.write()

        if ended and ended.system == summons.system and summons.witness in ended.sites and self._may_testify(summons):
            self._peers.send(summons.site.site, testify(self._storage, summons, record))

    def close(self) -> None:
        """Close the trace, if one is open."""
        if self._recorder:
            self._recorder.close()
            self._recorder = None

    def _may_testify(self, summons: Summons) -> bool:
        """Whether the leases that an earlier site of this node may have granted allow this vote."""
        if not isinstance(message := decode(summons.data), ViewProposal):
            return True
        peers, roster = self._peers, self._peers.roster
        idle_ms = (asyncio.get_running_loop().time() - self.idle_since) * 1000
        return all(
            site.site == roster.number
            or idle_ms >= promise_ms(lease_ms_of(site, peers, roster.settings))
            or (roster.trusts_refusals and has_ended(site, summons.system, peers))
            for site in set(message.views[-1].sites).difference(message.proposal.view.sites)
        )
