"""What a driver may ask a site. No query changes the state of the protocols."""

from __future__ import annotations

from msgspec.structs import replace

from vsync.effects import Deliver, ForProcess
from vsync.messages import ProcessMessage, Proposal
from vsync.protocols.witness import Votes, votes_of
from vsync.site.layers import Layers
from vsync.types import Address, Group, SiteView, Unknown, View


class SiteQueries(Layers):
    """The read-only half of ``Site``."""

    # -- Site views -----------------------------------------------------------------------------

    def agreed_view(self) -> SiteView | None:
        """Return the latest view that the sites have agreed on, or None while this site is still joining."""
        return self.views.view

    def installed_view(self) -> View:
        """Return the latest site view whose flush is complete. It may be behind ``agreed_view``."""
        return self.groups.site_view

    def is_outsider(self, site: Address) -> bool:
        """Return whether this site has a view that does not contain ``site``."""
        return self.views.is_outsider(site)

    def has_majority(self) -> bool:
        """Return whether this site is in a view and suspects less than half of it."""
        views = self.views
        return bool(views.known) and 2 * len(views.suspects) < len(views.current.sites)

    def suspects(self) -> tuple[Address, ...]:
        """Return the sites of the view that are suspected, or superseded by a later incarnation."""
        return self.views.suspects

    def suspected(self) -> tuple[Address, ...]:
        """Return the sites that the failure detector suspects."""
        return self.views.suspected

    def silent_sites(self, longer_than_ms: int) -> set[Address]:
        """Return the sites from which the failure detector has heard nothing for longer than this."""
        detector = self.detector
        return {site for site in detector.records if detector.silence(site) > longer_than_ms} if detector else set()

    def blamed_sites(self) -> set[Address]:
        """Return the sites that are suspected on account of other sites' reports."""
        return set(self.detector.blamed) if self.detector else set()

    def unwanted(self) -> set[Address]:
        """Return the sites that this site suspects or is waiting to vote out."""
        return self.views.unwanted()

    def joining_sites(self) -> set[Address]:
        """Return the sites that have asked to join, and those of the proposal that this site has accepted."""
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
        """Return whether a change of the view is wanted, postponed or restricted."""
        views = self.views
        return bool(views.wanted or views.postponed or views.excludable or views.spared)

    def witnesses(self) -> frozenset[Address]:
        """Return the witnesses that ``count_on`` has named."""
        return self.views.witnesses

    def evicted(self) -> frozenset[Address]:
        """Return the sites that ``count_on`` has named as lost for good."""
        return self.views.written_off

    def votes(self) -> Votes | None:
        """Return what must be on disk before the site's packets are sent; None once the site has shut down."""
        return votes_of(self.views)

    def votes_version(self) -> object:
        """Return a value that differs from an earlier one whenever ``votes`` has to be stored again."""
        views = self.views
        return views.view, views.promised, views.accepted, views.ceased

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

    def has_directory(self) -> bool:
        """Return whether the site knows which groups exist. A joining site learns that after its first view."""
        return self.groups.informed

    def directory_revision(self) -> int:
        """Return a number that grows whenever a group changes."""
        return self.groups.revision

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
            process: The answer is what has been delivered to this process, which may be waiting for the state of
                another group. Without it, the answer is what has been delivered to the group's local members.

        Returns:
            The group with its view and configuration, but without its credentials; None if there is no such group;
            ``Unknown.NOT_KNOWN_YET`` at a site that has just joined and has no directory yet.
        """
        if not self.groups.informed:
            return Unknown.NOT_KNOWN_YET
        if (group := self.groups.lookup(name)) is None:
            return None
        members = [p for p in group.view.members if p in self.groups.running]
        return replace(self.telling.as_told(group, [process] if process else members), credentials="")

    def monitor_owner(self, ticket: int) -> Address | None:
        """Return the process to which a monitor belongs, if it belongs to one."""
        return self.monitors.owners.get(ticket)

    # -- Queues ---------------------------------------------------------------------------------

    def queued_requests(self) -> int:
        """Return how many requests of local processes have not begun."""
        return self.groups.requests.length

    def has_full_batch(self, process: Address) -> bool:
        """Return whether the queued multicasts of a process already fill a batch."""
        return self.groups.requests.is_full(process)

    def unstable_messages(self) -> int:
        """Return how many messages the site holds because they are not known to be stable."""
        return len(self.multicasts.received)

    def held_deliveries(self, process: Address) -> list[ProcessMessage]:
        """Return the messages that are held back for a process until it has a state or has been welcomed."""
        inbox = self.transfers.inboxes.get(process)
        effects = [each.effect for each in (inbox.waiting if inbox else ()) if isinstance(each, ForProcess)]
        messages = [effect.message for effect in effects if isinstance(effect, Deliver)]
        return [message for message in messages if isinstance(message, ProcessMessage)]

    def first_asked_by(self, process: Address, group: Address, view: int) -> tuple[Address, ...]:
        """Return the joiners of a group view that ask this local process for the state before any other member."""
        return self.transfers.first_asked_by(process, group, view)

    @property
    def flushes(self) -> dict[int, tuple[Address, int]]:
        """The calls of ``flush`` that have not returned, numbered, each as its process and ticket."""
        return dict(enumerate(self.flush_calls.pending(), 1))
