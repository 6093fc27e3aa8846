"""Keeps a node's roster up to date, and acts on it: stores it, dials other nodes, tells the processes, or stops.

A site with a view takes the list of that view. It believes another node only if that is ahead of it, which is how it
learns that its node was removed while it was partitioned. A node without a view takes any greater version.

Spec: NodeListRestart (Install, Learn).
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from vsync.node.lifecycle.majority_restart import is_superseded
from vsync.node.lifecycle.roster import restored_at
from vsync.node.supervision.enrolment import Enrolment
from vsync.node.supervision.readiness import running_node
from vsync.node.values.events import REMOVED
from vsync.node.values.frames import Hello
from vsync.types import NodeList, SiteView

if TYPE_CHECKING:
    from vsync.node.supervision.supervisor import SiteSupervisor

LISTEN_SECONDS: Final = 0.5
"""How long a node that is alone in its first list gives others to dial it. They do if it has lost a longer list."""


class RosterKeeper:
    """The part of a supervisor that follows the list of nodes. ``is_removed`` once another node has confirmed that."""

    def __init__(self, supervisor: SiteSupervisor) -> None:
        self.is_removed = False
        self._is_listening = False
        self._supervisor = supervisor
        self._roster = supervisor.roster
        self._enrolment = Enrolment(self._roster, supervisor.network, self._learn, self._found, self._stop)
        self._followed: SiteView | None = None

    def open(self) -> None:
        """Start dialling the listed nodes, and the contacts whenever none of those is going to admit this one."""
        supervisor, roster = self._supervisor, self._roster
        supervisor.peers.follow_roster(())
        settings = roster.settings
        if settings.directory and not settings.new and not roster.listed.version and len(roster.listed.nodes) == 1:
            self._is_listening = True
            supervisor.start(self._listen())
        if roster.settings.contacts:
            supervisor.start(
                self._enrolment.run(lambda: not supervisor.discovery.system and running_node(supervisor.peers) is None)
            )
        elif not roster.listed.version and roster.cluster != roster.name_for(roster.settings.digest):
            supervisor.log.warning("ignoring the changed setting cluster; to change the list, see `vsync member`")

    @property
    def may_seek(self) -> bool:
        """Whether the node may become a site."""
        is_early = self._is_listening and not self._roster.listed.version
        return self._roster.me is not None and not self.is_removed and not is_early

    def waits_for(self) -> str:
        """Return what the node waits for while it is not in the list; empty if it is."""
        asked = "it was removed, and asks whether it is back" if self._roster.is_removed else "it has asked for one"
        if (other := self._roster.moved_from) and not self._roster.settings.contacts:
            asked = f"{other} has taken its place, with a copy of its data directory. Use a new one here, and set join"
        problem = self._enrolment.problem or asked
        return "" if self._roster.me else f"an entry in the list of nodes: {problem}"

    def follow(self, view: SiteView | None) -> None:
        """Take the list of the site's view; None says that the site has ended."""
        if view is not self._followed:
            self._followed = view
            if view is None:
                self._roster.former = {}
            elif view.nodes and view.nodes != self._roster.listed:
                self._adopt(self._roster.cluster, view.nodes)
            self._supervisor.peers.follow_roster([site.site for site in view.sites] if view else ())

    def learn_from(self, hello: Hello) -> None:
        """Take the list in another node's announcement, if that is to be believed."""
        system, view = self._supervisor.discovery.system, self._followed
        is_ahead = view is None or (hello.view > view.id if hello.system == system else is_superseded(system, [hello]))
        if not hello.nodes or not self._supervisor.is_open:
            return
        if view and hello.system != system and self._has_outgrown(hello, hello.nodes):
            self._stop(
                f"has bootstrapped a second cluster, while the first runs at {hello.address}. Keep its data "
                "directory, and start it with an empty one and the setting join"
            )
        elif is_ahead and (hello.nodes.version or restored_at(hello.cluster) > restored_at(self._roster.cluster)):
            self._learn(hello.cluster, hello.nodes)

    def _has_outgrown(self, hello: Hello, listed: NodeList) -> bool:
        """Whether that node works in a cluster that began with this node's list, and has other voters by now."""
        own = self._roster.listed
        has_others = any(node.role == "voter" and node.added for node in listed.nodes)
        return hello.cluster == self._roster.cluster and hello.has_majority and not own.version and has_others

    async def _listen(self) -> None:
        await asyncio.sleep(LISTEN_SECONDS)
        self._is_listening = False
        self._supervisor.reconsider()

    def _learn(self, cluster: str, listed: NodeList) -> None:
        roster = self._roster
        if roster.may_adopt(cluster, listed) and (cluster == roster.cluster or not self._supervisor.discovery.system):
            self._adopt(cluster, listed, new=self._supervisor.discovery.new and listed == roster.listed)
        elif roster.is_removed and (cluster, listed) == (roster.cluster, roster.listed):
            self._stop()

    def _found(self, cluster: str, listed: NodeList) -> None:
        """Take the addresses of a host name as the first list, unless the node knows a cluster."""
        roster = self._roster
        knows_one = roster.is_bound or roster.listed.version or self._supervisor.discovery.system
        if not knows_one and cluster != roster.cluster:
            self._adopt(cluster, listed, new=roster.settings.new)

    def _adopt(self, cluster: str, listed: NodeList, *, new: bool = False) -> None:
        supervisor, roster, view = self._supervisor, self._roster, self._followed
        before = roster.cluster, roster.number
        roster.adopt(cluster, listed, view.id if view else 0)
        is_another = before != (roster.cluster, roster.number)
        supervisor.log.info("list of nodes", version=listed.version, nodes=list(roster.addresses.values()))
        if supervisor.driver and (is_another or not roster.me):
            return self._stop()  # the file keeps the number of the site, whose last votes are still to come
        with supervisor.storing():
            supervisor.storage.store_roster()
        if roster.is_removed:
            return self._stop()
        if is_another:
            supervisor.discovery = supervisor.new_attempt(new=new)
        elif not supervisor.discovery.system:
            supervisor.discovery.listed = listed
        supervisor.peers.follow_roster([site.site for site in view.sites] if view else (), afresh=is_another)
        supervisor.announce()
        if clients := supervisor.clients():
            about = roster.about(supervisor.status())
            for client in clients:
                client.listener.notify(about)
        asyncio.get_running_loop().call_soon(supervisor.reconsider)

    def _stop(self, why: str = f"{REMOVED}. To bring it back, run `vsync member add`, and start it again") -> None:
        if not self.is_removed:
            self.is_removed = True
            self._supervisor.stop_as_removed(f"{self._roster.settings.address} {why}")
