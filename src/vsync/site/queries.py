"""What a driver may ask a site. No query changes the state of the protocols.

A *driver* is the simulator or node that does the I/O for a ``Site``. It needs to look inside: which votes must be on
disk before these packets go out, or is this process sending too fast? If it read the state machines directly, every
change to them would break it. So it asks here, and most methods only pass on one variable, which is explained where it
is defined.

The ``agreed_view`` is decided, but becomes the ``installed_view`` only when the multicasts of the view before are
complete. Likewise, the site may know more of a group than a process that is still waiting for a state, so ``lookup``
answers for that process.

Several queries return sites that are in doubt:

- ``silent_sites`` have not been heard for a given time, whether or not they are suspected.
- ``suspected`` are those that the failure detector suspects. ``blamed_sites`` are the ones among them that it suspects
  because of a partial or one-way partition.
- ``suspects`` adds to ``suspected`` the sites whose node has restarted, and has asked to join again.
- ``unwanted`` adds to ``suspects`` the sites that a pending proposal excludes.

``restrict`` and ``count_on`` are inputs of ``Site``. The first delays exclusions until leases have expired. The second
lets crashed sites count towards a majority: by their stored votes, as *witnesses*, or because an operator has *evicted*
them. A *voter* is a site that counts towards a majority, and a message is *stable* when all its destinations are known
to have delivered it.
"""

from __future__ import annotations

from msgspec.structs import replace

from vsync.messages import ProcessMessage, Proposal
from vsync.protocols.site_views import Votes, majority, votes_of
from vsync.site.layers import Layers
from vsync.types import Address, Group, SiteView, Unknown, View


class SiteQueries:
    """The half of ``Site`` that only reads, except that the two ``take_`` methods clear the record of changed groups.

    ``views``, ``multicasts``, ``groups``, ``transfers``, ``monitors`` and ``detector`` are the state machines, for
    simulators and tests that inspect them. A driver uses the methods.
    """

    def __init__(self, layers: Layers) -> None:
        self._layers = layers  # the state machines, connected
        self.who = layers.who  # the address of this site
        self.detector, self.views, self.multicasts = layers.detector, layers.views, layers.multicasts
        self.groups, self.transfers, self.monitors = layers.groups, layers.transfers, layers.monitors

    @property
    def ceased(self) -> bool:
        """Whether the site has shut down, because the others have excluded it."""
        return self._layers.ceased

    @property
    def now_ms(self) -> int:
        """The latest time that an input has given."""
        return self._layers.now_ms

    # -- Site views -----------------------------------------------------------------------------

    def agreed_view(self) -> SiteView | None:
        """Return the latest view that the sites have agreed on, or None while this site is still joining."""
        return self.views.view

    def is_being_removed(self) -> bool:
        """Return whether a list without this node is agreed, or asked for.  Spec: NodeRemoval!IsBeingRemoved.

        The list of nodes is the configured membership. Each view carries one, and ``wanted`` has those asked for.
        """
        views = self.views
        lists = [change.nodes for change in views.wanted if change.nodes]
        if views.view and views.view.nodes:
            lists.append(views.view.nodes)
        return any(self.who.site not in {node.number for node in listed.nodes} for listed in lists)

    def installed_view(self) -> View:
        """Return the latest site view whose flush is complete. It may be behind ``agreed_view``."""
        return self.groups.site_view

    def here_or_joining(self, view: View) -> frozenset[Address]:
        """Return the sites of an installed view, together with those of the latest agreed one."""
        return self._layers.membership.current_and_joining(view)

    def is_outsider(self, site: Address) -> bool:
        """Return whether this site has a view that does not contain ``site``."""
        return self.views.is_outsider(site)

    def has_majority(self) -> bool:
        """Return whether this site is in a view and suspects less than half of its voters."""
        views = self.views
        if not views.known:
            return False
        suspects = views.suspects
        if not suspects:
            return True
        return majority(set(views.current.sites).difference(suspects), views.current.voters)

    def suspects(self) -> tuple[Address, ...]:
        """Return the sites of the view that are suspected, or superseded by a later incarnation."""
        return self.views.suspects

    def suspected(self) -> tuple[Address, ...]:
        """Return the sites that the failure detector suspects."""
        return self.views.suspected

    def silent_sites(self, longer_than_ms: int) -> set[Address]:
        """Return the sites from which the failure detector has heard nothing for longer than this."""
        detector = self.detector
        # Without a failure detector, the site does not measure silence.
        return {site for site in detector.records if detector.silence(site) > longer_than_ms} if detector else set()

    def blamed_sites(self) -> set[Address]:
        """Return the sites that are suspected on account of other sites' reports."""
        return set(self.detector.blamed) if self.detector else set()

    def unconfirmed_suspects(self) -> set[Address]:
        """If this site has no vote, return the voters that only it suspects. Its driver should spare them."""
        return self._layers.membership.unconfirmed()

    def unwanted(self) -> set[Address]:
        """Return the sites that this site suspects or is waiting to vote out."""
        return self.views.unwanted()

    def joining_sites(self) -> set[Address]:
        """Return the sites that have asked to join, and all sites, old or new, of the proposal accepted here."""
        views = self.views
        asking = {change.who for change in views.wanted if change.change == "join"}
        return asking.union(views.accepted.view.sites if views.accepted else ())

    def accepted_proposal(self) -> Proposal | None:
        """Return the proposal for the next view that this site has voted for, if there is one."""
        return self.views.accepted

    def excludable(self) -> frozenset[Address] | None:
        """Return the sites that ``restrict`` allows this one to vote out; None allows all."""
        return self.views.excludable

    def spared(self) -> frozenset[Address]:
        """Return the sites that ``restrict`` keeps this one from proposing for exclusion."""
        return self.views.spared

    def may_resume_agreement(self) -> bool:
        """Return whether a postponed proposal can be taken now, by calling ``restrict`` again."""
        return self.views.may_resume()

    def is_changing_view(self) -> bool:
        """Return whether a change of the view is wanted, postponed or restricted.

        A restriction counts because the driver has to keep it up to date: a node reviews its leases after each step
        while this is true.
        """
        views = self.views
        return bool(views.wanted or views.postponed or views.excludable or views.spared)

    def witnesses(self) -> frozenset[Address]:
        """Return the witnesses that ``count_on`` has named."""
        return self.views.witnesses

    def evicted(self) -> frozenset[Address]:
        """Return the sites that ``count_on`` has named as lost for good."""
        return self.views.evicted

    def votes(self) -> Votes | None:
        """Return what must be on disk before the site's packets are sent; None once the site has shut down."""
        return votes_of(self.views)

    def votes_version(self) -> object:
        """Return a value that differs from an earlier one whenever ``votes`` has to be stored again."""
        views = self.views
        # Only the last view counts. Forgetting an older one is no reason to write to disk.
        # `promised` and `accepted` are the site's votes in the Paxos instance for the next view.
        return views.known[-1:], views.promised, views.accepted, views.ceased

    @property
    def contacts(self) -> tuple[Address, ...]:
        """The sites that the next incarnation of this site can ask to join: the latest that this one knows of."""
        sites = self.views.current.sites if self.views.known else self.views.contacts
        return tuple(site for site in sites if site.site != self.who.site)

    # -- Groups and processes -------------------------------------------------------------------

    @property
    def processes(self) -> list[Address]:
        """The processes that run at this site, ordered by number."""
        return sorted(self.groups.running)

    def counts_as_failed(self, process: Address) -> bool:
        """Whether this site has announced the failure of a local process, as it does if one is added before it runs."""
        return process in self.groups.failed_here or process in self.groups.departed

    def has_directory(self) -> bool:
        """Return whether the site knows which groups exist. A joining site learns that after its first view."""
        return self.groups.informed

    def directory_revision(self) -> int:
        """Return a number that grows whenever a group changes."""
        return self.groups.revision

    def take_regrouped(self) -> set[Address]:
        """Return the local processes that are or were in a group that has changed since the last call."""
        return set(self.take_changed_groups())

    def take_changed_groups(self) -> dict[Address, dict[Address, Group]]:
        """Like ``take_regrouped``, but return each process with the changed groups that it is still in."""
        regrouped, self.groups.regrouped = self.groups.regrouped, {}
        return regrouped

    def as_joined(self, process: Address, group: Group) -> Group:
        """Return a group as of a local member's first view. The same input may have installed later ones."""
        return self.groups.as_joined.get((process, group.address), group)

    def all_groups(self) -> list[Group]:
        """Return all groups, as the site knows them."""
        return [*self.groups.directory.values()]

    def group_named(self, name: str) -> Group | None:
        """Return a group as the site knows it, which may be ahead of what ``lookup`` shows a process."""
        return self.groups.lookup(name)

    def groups_of(self, process: Address) -> list[Group]:
        """Return the groups that a process is in, ordered by address."""
        return self.groups.groups_of(process)

    def lookup(self, name: str, process: Address | None = None) -> Group | Unknown | None:
        """Find a group by its name (Birman and Joseph 1987, sections 3.2 and 3.3: pg_lookup, conf_read).

        Args:
            name: The name of the group.
            process: The local process that asks. It is shown the group as it was last told of it, which may lag while
                it waits for the state of another group. By default, the group is shown as its local members know it.

        Returns:
            The group with its view and configuration, but without its credentials; None if there is no such group;
            ``Unknown.NOT_KNOWN_YET`` at a site that has just joined and has no directory yet.
        """
        # None would say that the group does not exist, which a site without the directory cannot know.
        if not self.groups.informed:
            return Unknown.NOT_KNOWN_YET
        if (group := self.groups.lookup(name)) is None:
            return None
        members = [p for p in group.view.members if p in self.groups.running]
        # Even the sealed credentials stay in the site.
        return replace(self._layers.deliveries.as_shown(group, [process] if process else members), credentials="")

    def monitor_owner(self, ticket: int) -> Address | None:
        """Return the process to which a monitor belongs, if it belongs to one."""
        return self.monitors.owners.get(ticket)

    # -- Queues ---------------------------------------------------------------------------------

    @property
    def may_multicast(self) -> bool:
        """Whether a multicast would begin without waiting for earlier ones to become stable.

        This signals backpressure, and forbids nothing. While it is false, a multicast is accepted but queued, until so
        many are queued that it is refused.
        """
        return not self.multicasts.held_back() and self.groups.next_request(self.transfers.waiting()) is None

    def closing_epoch(self) -> tuple[int, int] | None:
        """Return the view and epoch that the site is closing, if any. Other sites may already have ended it."""
        return (self.multicasts.current, self.multicasts.epoch) if self.multicasts.frozen else None

    def is_acknowledgement_awaited(self) -> bool:
        """Return whether a call of ``flush`` at another site waits for this one to acknowledge its deliveries."""
        return self._layers.flush_calls.is_waited_for

    def queued_requests(self) -> int:
        """Return how many requests of local processes have not begun."""
        return self.groups.requests.length

    def has_full_batch(self, process: Address) -> bool:
        """Return whether the queued multicasts of a process already fill a batch."""
        return self._layers.requests.is_full(process)

    def unstable_messages(self) -> int:
        """Return how many messages the site holds because they are not known to be stable."""
        return len(self.multicasts.received)

    def held_deliveries(self, process: Address) -> list[ProcessMessage]:
        """Return the messages that are held back for a process until it has a state or has been welcomed."""
        return self._layers.deliveries.messages_for(process)

    def first_asked_by(self, process: Address, group: Address, view: int) -> tuple[Address, ...]:
        """Return the joiners of a group view that ask this local process for the state before any other member."""
        return self.transfers.first_asked_by(process, group, view)

    @property
    def flushes(self) -> dict[int, tuple[Address, int]]:
        """The calls of ``Site.flush`` that have not returned, each as its process and ticket.

        The keys are only their positions, from 1 for the oldest call.
        """
        return dict(enumerate(self._layers.flush_calls.pending(), 1))
