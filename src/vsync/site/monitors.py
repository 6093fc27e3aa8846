"""Monitors: notify whoever asks when sites fail or recover, or when processes join, fail or leave.

A view lists who is there, but an application often wants to know what has changed. A *monitor* turns each two
successive views into events. For example, if a group goes from p and q to p and r, its monitor reports that q has left
or failed, and then that r has joined. Those who are gone come first, then those who are new, the oldest first in both
cases.

Only agreed views count, and never a mere suspicion. So all sites that install the same views report the same events.

A state machine calls no callbacks. The caller sets a monitor under a *ticket*, a number of its choice, and each event
comes back as a ``Notify`` with that ticket. A monitor may have an *owner*, a local process with which it ends.

A site is one incarnation of a node. It *fails* when a view excludes it, even by mistake. A new site *joins* if its node
has never been in a view, and otherwise *recovers*. The incarnation number does not always show which, because a node
that is added to a running cluster does not begin with 1. So ``site_view_agreed`` watches the configured list of nodes
for additions.

Spec: none of its own. The notifications are a function of the views of SiteViews and Flush.
Paper: Birman and Joseph 1987, sections 3.2 (pg_monitor) and 3.7 (site monitor).
"""

from __future__ import annotations

from collections.abc import Collection

from vsync.effects import (
    Notify,
    ProcessEvent,
    ProcessFailed,
    ProcessJoined,
    ProcessLeft,
    SiteEvent,
    SiteFailed,
    SiteJoined,
    SiteRecovered,
)
from vsync.errors import LocalProtocolError
from vsync.types import COUNT_BITS, Address, Kind, NodeList, SiteView, View


def site_events(view: SiteView, previous: SiteView, newcomers: Collection[Address] = ()) -> tuple[SiteEvent, ...]:
    """The events of sites between two successive views, in order. ``newcomers`` are the first sites of added nodes."""
    before, after = _latest(previous), _latest(view)
    gone = (SiteFailed(site=site, view=view.id) for site in before if site not in after)
    new = (site for site in after if site not in before)
    return (*gone, *(_arrival(site, view.id, newcomers) for site in new))


def process_events(group: Address, view: View, previous: View, left: frozenset[Address]) -> tuple[ProcessEvent, ...]:
    """The events of a group's members between two successive views, in order.

    ``left`` are the members that are gone without having failed.
    """
    gone = (
        (ProcessLeft if process in left else ProcessFailed)(group=group, process=process, view=view.id)
        for process in previous.members
        if process not in view.members
    )
    new = (process for process in view.members if process not in previous.members)
    return (*gone, *(ProcessJoined(group=group, process=process, view=view.id) for process in new))


def _latest(view: SiteView) -> tuple[Address, ...]:
    """The sites of a view without those that have a later incarnation in it."""
    # `site.site` is the number of the node. In sorted order, its latest incarnation is written last.
    last = {site.site: site for site in sorted(view.sites)}
    return tuple(site for site in view.sites if last[site.site] == site)


def _arrival(site: Address, view: int, newcomers: Collection[Address]) -> SiteEvent:
    """Return the event for a site that is new in a view: it joins if it is its node's first, and else recovers."""
    if site.incarnation == 1 or site in newcomers:
        return SiteJoined(site=site, view=view)
    return SiteRecovered(site=site, view=view)


class MonitorsMachine:
    """The monitors that are set at one site.

    Each is known by a ticket: a number that the caller chooses and that is not in use.
    """

    def __init__(self) -> None:
        # The monitors of sites, by ticket: the number of the monitored site, or None for all.
        self.of_sites: dict[int, int | None] = {}
        # The monitors of groups, by ticket: the group, and the monitored process or None for all.
        self.of_groups: dict[int, tuple[Address, Address | None]] = {}
        self.owners: dict[int, Address] = {}  # by ticket: the process to which the monitor belongs, if there is one
        # An index: the tickets for each monitored group and for each owner. The inner dictionaries are ordered sets, so
        # that monitors are notified in the order in which they were set. None is empty.
        self._tickets: dict[Address, dict[int, None]] = {}
        self._list_version: int | None = None  # the version of the list of nodes in the last agreed view
        self._awaited: set[int] = set()  # the numbers of the added nodes that have not been in a view yet
        self._newcomers: set[Address] = set()  # the first sites of added nodes

    def is_set(self, ticket: int) -> bool:
        """Whether there is a monitor with this ticket."""
        return ticket in self.of_sites or ticket in self.of_groups

    # -- Inputs ---------------------------------------------------------------------------------

    def monitor_sites(self, ticket: int, number: int | None = None, *, owner: Address | None = None) -> None:
        """Monitor all sites, or all incarnations of the site with this number; for the process ``owner``, if given.

        Raises ``LocalProtocolError`` if the ticket is in use.
        """
        self._unused(ticket)
        self.of_sites[ticket] = number
        self._belongs(ticket, owner)

    def monitor_group(
        self, ticket: int, group: Address, process: Address | None = None, *, owner: Address | None = None
    ) -> None:
        """Monitor all processes of a group, or one of them; for the process ``owner``, if given.

        Raises ``LocalProtocolError`` if the ticket is in use, or if the addresses are not those of a group and a
        process.
        """
        self._unused(ticket)
        if group.kind is not Kind.GROUP or (process is not None and process.kind is not Kind.PROCESS):
            raise LocalProtocolError(
                f"cannot monitor {group}, {process}: give the address of a group, and of a process or None"
            )
        self.of_groups[ticket] = (group, process)
        self._tickets.setdefault(group, {})[ticket] = None
        self._belongs(ticket, owner)

    def cancel(self, ticket: int) -> None:
        """Stop a monitor. Notifications that were already returned stay valid.

        Raises ``LocalProtocolError`` if there is no such monitor.
        """
        if not self.is_set(ticket):
            raise LocalProtocolError(f"no monitor {ticket}; there are {sorted((*self.of_sites, *self.of_groups))}")
        self.of_sites.pop(ticket, None)
        group, _ = self.of_groups.pop(ticket, (None, None))
        for key in filter(None, (group, self.owners.pop(ticket, None))):
            del self._tickets[key][ticket]
            if not self._tickets[key]:
                del self._tickets[key]

    def process_gone(self, process: Address) -> None:
        """Stop the monitors of a process that has stopped."""
        for ticket in list(self._tickets.get(process, ())):
            self.cancel(ticket)

    def site_view_agreed(self, view: SiteView) -> None:
        """Note which sites are the first of their nodes. Each view is agreed before it is installed.

        For example, version 3 of the list adds node 4. The first site of that node in any view is a
        newcomer, and is reported as joined. If it crashes, the next site of that node is reported as recovered.
        """
        # `node.added` is the version of the list in which the node was added.
        listed = view.nodes or NodeList(version=0, nodes=())
        if self._list_version is None:
            # This is the site's first view, so it has no earlier list to compare with. It goes by roles instead: a new
            # node is a learner, which has no vote yet. But so is an old node that an operator has evicted by forcing a
            # quorum. Forcing begins a new era, which is the high bits of a version. So only the learners that were
            # added in the present era are new.
            era_began = listed.era << COUNT_BITS
            added = [node for node in listed.nodes if node.role == "learner" and node.added > era_began]
        else:
            added = [node for node in listed.nodes if node.added > self._list_version]
        self._list_version = listed.version
        self._awaited.update(node.number for node in added)
        # Only the first site of an added node is a newcomer, so its number is no longer awaited afterwards.
        self._newcomers.update(site for site in view.sites if site.site in self._awaited)
        self._awaited.difference_update(site.site for site in view.sites)

    def site_view_installed(self, view: SiteView, previous: SiteView) -> list[Notify]:
        """Report the changes of a new view of the sites.

        Raises ``LocalProtocolError`` if a view was skipped.
        """
        _follows(view.id, previous.id)
        events = site_events(view, previous, self._newcomers) if self.of_sites else ()  # the test only saves work
        return [
            Notify(ticket=ticket, event=event)
            for event in events
            for ticket, number in self.of_sites.items()
            if number in (None, event.site.site)
        ]

    def group_view_installed(
        self, group: Address, view: View, previous: View, left: frozenset[Address] = frozenset()
    ) -> list[Notify]:
        """Report the changes of a group's new view; ``left`` are those that are gone without having failed.

        Raises ``LocalProtocolError`` if a view was skipped.
        """
        _follows(view.id, previous.id)
        events = process_events(group, view, previous, left) if group in self._tickets else ()
        return [
            Notify(ticket=ticket, event=event)
            for event in events
            for ticket in self._tickets[group]
            if self.of_groups[ticket][1] in (None, event.process)
        ]

    # -- Helpers --------------------------------------------------------------------------------

    def _belongs(self, ticket: int, owner: Address | None) -> None:
        """Record the owner of a monitor, so that the monitor ends with that process."""
        if owner is not None:
            self.owners[ticket] = owner
            self._tickets.setdefault(owner, {})[ticket] = None

    def _unused(self, ticket: int) -> None:
        """Raise ``LocalProtocolError`` if the ticket is in use."""
        if self.is_set(ticket):
            raise LocalProtocolError(f"monitor {ticket} is set already; choose another ticket")


def _follows(number: int, previous: int) -> None:
    """Raise ``LocalProtocolError`` if a view was skipped, since a process that came and went in it would be missed."""
    if number != previous + 1:
        raise LocalProtocolError(f"view {number} does not follow view {previous}: report each view, in order")
