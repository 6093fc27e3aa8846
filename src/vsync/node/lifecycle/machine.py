"""The lifecycle of a node: its inputs, and the actions that each leads to. This state machine does no I/O.

It alone changes the attempt, the roster and the stored state. Its driver calls ``observe`` before each other input, and
carries out the effects in their order: nothing is announced before it is stored.

Spec: Lifecycle.
Paper: Birman and Joseph 1987, sections 2.1 and 2.2.
"""

from __future__ import annotations

from typing import Any, Final

from attrs import evolve
from msgspec.structs import replace

from vsync.actions import action
from vsync.node.lifecycle import snapshots
from vsync.node.lifecycle.discovery import Heard
from vsync.node.lifecycle.giving_way import Health
from vsync.node.lifecycle.interface import (
    TRANSITIONS,
    Announce,
    Dial,
    Effect,
    EndSite,
    Observation,
    Phase,
    PublishList,
    RequestJoin,
    SiteState,
    StartSite,
    StopNode,
    Store,
    nodes_in,
)
from vsync.node.lifecycle.majority_restart import is_superseded
from vsync.node.lifecycle.roster import UNKNOWN, numbers_of, restored_at
from vsync.node.lifecycle.state import LOST_ENTRY, LifecycleState
from vsync.node.lifecycle.stored import StoredState
from vsync.node.values.events import REMOVED
from vsync.node.values.frames import Hello
from vsync.node.values.settings import Settings
from vsync.node.values.watermark_names import RESTORED
from vsync.protocols.lease import promise_ms
from vsync.protocols.site_views import Votes
from vsync.types import Address, NodeList, SiteView

JOIN_TIMEOUT_SECONDS: Final = 5
"""How long a node waits for a bootstrap to complete, or for its first view. The length of a lease is added."""
WAS_REMOVED: Final = f"{REMOVED}. To bring it back, run `vsync member add`, and start it again"


class ForeignState(ValueError):
    """The data directory holds the state of a different node or cluster than the settings describe.

    The message is the rest of a sentence that begins with the name of the file.
    """


class LifecycleMachine(LifecycleState):
    """The state machine by which a node becomes a site, and becomes a new site whenever the last one has ended."""

    def __init__(self, settings: Settings, name: str, *, may_be_dialled_late: bool = False) -> None:
        super().__init__(settings, name, may_be_dialled_late=may_be_dialled_late)
        self._waited_seconds = 0  # for how long it has been pledged or joining
        self._stranded_seconds = 0  # for how long its site, without a quorum, has prevented a restart
        self._deferred: Hello | None = None  # an announcement of a later era, whose view the site should get soon
        self._deferred_seconds = 0  # for how long the list of nodes in `_deferred` has not been adopted
        # Whether each action adds a record of itself to its effects.
        self.recording = bool(settings.steps or settings.record)

    @property
    def who(self) -> Address:
        """The address under which this machine's steps are recorded.

        It is the address of the current site. Without a site, it is the address of the node's first incarnation.
        """
        return self.discovery.site or Address.of_site(self.roster.number or 1)

    def snapshot(self) -> dict[str, Any]:
        """Return the variables under their names in the specification."""
        return snapshots.snapshot(self)

    @property
    def is_stopping(self) -> bool:
        """Whether the node is shutting down, and so will start no further site."""
        return self.phase in (Phase.RESIGNING, Phase.REMOVED)

    # -- Inputs ---------------------------------------------------------------------------------

    def observe(self, seen: Observation) -> list[Effect]:
        """Update the machine's knowledge of the time, the other nodes and the site. Call this before each other input.

        The result is normally empty. When the node first learns of a logged service, the result may contain a recorded
        step.
        """
        was_bound = self.is_bound
        if self.roster.listed.era:  # the test only saves work: era 0 is before any forced quorum
            seen = evolve(seen, heard=self.of_this_era(seen.heard), lately=self.of_this_era(seen.lately))
        self.seen = seen
        return self._bind() if self.is_bound and not was_bound else []

    def started(self, stored: StoredState | None, *, was_damaged: bool = False) -> list[Effect]:
        """Initialize the machine from the state on disk, and begin to look for a cluster.

        ``stored`` is None if there is no such state. Raises ``ForeignState`` if the state belongs to another node.
        """
        if stored:
            self._restore_roster(stored)
            self.stored = stored
        self.was_damaged = was_damaged
        # The setting `new` may have been left on. If it still applied after the node has run, a majority of such nodes
        # could bootstrap a second system.
        return self._start(new=self.settings.new and not self.stored.system and not was_damaged)

    def reconsider(self) -> list[Effect]:
        """Take every step that the latest observation allows, such as joining, bootstrapping or admitting a node."""
        effects: list[Effect] = []
        if self.phase in (Phase.JOINING, Phase.RUNNING) and (reason := self.reason_to_end()):
            effects += self._restart(reason)
        self._show_record()
        if self.phase is Phase.SEEKING:
            effects += self._seek(self.way.without_obstacles(self.seen.heard))
        if self.phase is Phase.PLEDGED and self.discovery.all_pledged(self.seen.heard):
            effects += self._found()
        elif self.phase is Phase.RUNNING and self.view:
            effects += self._keep_promises(self.view) + self._admit(self.view)
        return effects

    def tick(self) -> list[Effect]:
        """Check the timeouts, and start over if joining or waiting for a quorum has taken too long.

        Called once a second.
        """
        if effects := self._heed_deferred():
            return effects
        self._waited_seconds += self.phase in (Phase.PLEDGED, Phase.JOINING)  # a bool counts as 0 or 1
        # The attempt's inviter or granter may have failed. To give up is safe at any time.
        # But its view first waits for the lease of its earlier site. If it gave up before that, the view would have a
        # dead site again, for whose lease the next attempt would wait, and so on for ever.
        timeout_seconds = JOIN_TIMEOUT_SECONDS + promise_ms(self.longest_lease_ms) // 1000
        if self._waited_seconds > timeout_seconds:
            return self._restart(f"it was not admitted to a view within {timeout_seconds} s")
        is_waiting = self.phase is Phase.RUNNING and not self.has_quorum()
        self._stranded_seconds = self._stranded_seconds + self.is_stranded() if is_waiting else 0
        if self._stranded_seconds > self.patience_seconds:
            reason = "its view has no majority, so the nodes that run restart the cluster from their logs"
            if unlogged := self.seen.site.unlogged:
                reason += f", without the state of {', '.join(map(repr, unlogged))}"
            return self._restart(reason, has_waited=True)
        return []

    def health_checked(self, health: Health) -> list[Effect]:
        """Update what the node announces about its links, and end its site if the others would serve better without it.

        The reason can be a broken link or a slow disk. Called once a second.
        """
        if not self.roster.me:
            return []
        self.way.tick(self.hello(), self.seen.heard, self.roster.listed, health, serves=self.serves())
        # Only for a logged service: without one, the end of this site might lose the only copy of a state.
        if self.discovery.site and self.is_bound and health.is_too_slow:
            return self._restart("its disk is too slow, and the other nodes can serve without it", has_waited=True)
        # A site that the others need for their majority stays, or they could not decide a view without it.
        if not (self.discovery.site and self.way.is_due and self.can_be_spared()):
            return []
        names = ", ".join(map(self.roster.address_of, self.obstructed()))
        self.way.give_way()
        return self._restart(f"it gives way to {names}, because they can serve and it cannot reach all of them")

    def site_voted(self, votes: Votes | None) -> list[Effect]:
        """Store the current votes of this node's site. ``votes`` is None if the site has learned of its exclusion."""
        if votes is None:
            return self._cease()
        if votes.known and votes.known[-1] != self.view:
            return self._install(votes)
        return self._accept(self.discovery.incarnation, votes)

    def witness_voted(self, incarnation: int, votes: Votes) -> list[Effect]:
        """Store votes that the node has cast on behalf of one of its ended sites, which ``incarnation`` identifies."""
        return self._accept(incarnation, votes)

    def watermarks_raised(self, watermarks: dict[str, int], logs: dict[str, int]) -> list[Effect]:
        """Store new values of the watermarks, together with ``logs``, which says how far each log of this node goes."""
        return self._store(replace(self.stored, watermarks=watermarks, logs=logs))

    def hello_received(self, hello: Hello) -> list[Effect]:
        """Adopt the list of nodes in another node's announcement, if that list is newer and credible.

        If ``is_confirmed_by(hello)`` is true, the caller must already have stored the watermarks in ``hello``.
        """
        if not (listed := hello.nodes):
            return []
        is_confirmed, effects = self.is_confirmed_by(hello), self._hear_of(listed, hello)
        # Hearing of the list may have given the node a new identity, or it may have kept another list. It would then
        # confirm one that the other node has not vouched for.
        if is_confirmed and self.stored.system and self.stored.nodes == listed:
            effects += self._confirm()
        # The sort is stable, and moves StopNode to the end, so that everything is stored before the node stops.
        return sorted(effects, key=lambda effect: isinstance(effect, StopNode))

    def list_learned(self, cluster: str, listed: NodeList, *, runs: bool = True) -> list[Effect]:
        """Adopt a list of nodes that another node has sent, if it is later than this node's list.

        Suppose that the list no longer has this node, which is still looking for a cluster. The node stops only if
        ``runs`` is true, which means that the sender is in a view. Until then, the others may need to get the list from
        this node, or a restart of the cluster may undo the removal.
        """
        roster = self.roster
        # The list is no news, or belongs to another cluster while this node is already in a system.
        if not roster.may_adopt(cluster, listed) or (cluster != roster.cluster and self.discovery.system):
            is_final = runs and self.is_dismissed and (cluster, listed) == (roster.cluster, roster.listed)
            return self.refused(WAS_REMOVED) if is_final else []
        if self.is_stopping and listed.era > roster.listed.era:
            return []  # its next start finds out whether it was evicted
        effects = self._leave_era(listed.era) if listed.era > roster.listed.era else []
        entry = roster.entry_in(listed)
        has_lost_entry = not entry or entry.address != roster.listed_at
        if self.may_return and self.discovery.system and not self.is_stopping and has_lost_entry:
            effects += self._restart(LOST_ENTRY)
        effects += self._learn(cluster, listed, self.discovery.new and listed == roster.listed)
        return effects + self.refused(WAS_REMOVED) if runs and self.is_dismissed else effects

    def list_forgotten(self, listed: NodeList) -> list[Effect]:
        """Adopt the voters' list of nodes even if it is older, because the voters have forgotten this non-voter.

        Unlike Lifecycle!Learn, this can go back to an earlier list. It is needed when all voters have lost the later
        list, a case that the theorem of that module excludes (``OutdatedListsAreKnown``).
        """
        if self.is_stopping:
            return []
        effects = self._restart(LOST_ENTRY) if self.discovery.system else []
        return effects + self._learn(self.roster.cluster, listed, False)

    def first_list_found(self, cluster: str, listed: NodeList) -> list[Effect]:
        """Adopt the addresses to which the cluster's host name resolves as the initial list of nodes.

        This does nothing if the node already belongs to a cluster.
        """
        roster = self.roster
        # The addresses behind a name may change. A node that followed them would leave its cluster for a new one.
        knows_one = roster.has_run or roster.listed.version or self.discovery.system or self.discovery.is_permitted
        return [] if knows_one or cluster == roster.cluster else self._learn(cluster, listed, self.discovery.new)

    def permitted(self, cluster: str, listed: NodeList) -> list[Effect]:
        """Handle ``vsync member init``: adopt the initial list of nodes, and allow this attempt to create the cluster.

        This does nothing if the node is stopping, or has belonged to a cluster.

        Spec: Creation!Permit.
        """
        if self.refusal_to_create() or self.is_stopping:
            return []
        effects = self.list_learned(cluster, listed, runs=False)
        self.discovery.is_permitted = self.roster.cluster == cluster
        return effects

    def refused(self, why: str) -> list[Effect]:
        """Stop the node for good, because the cluster has removed or rejected it. ``why`` goes into the message."""
        if self.phase is Phase.REMOVED:
            return []
        self._enter(Phase.REMOVED)
        return [StopNode(reason=f"{self.settings.address} {why}")]

    def resign(self, votes: Votes | None) -> list[Effect]:
        """Begin a clean stop of the node.

        ``votes`` are the last votes of its site. The node retains them even without a data directory, so that it can
        still help the others to decide the next view.
        """
        if not self.is_stopping:
            self._enter(Phase.RESIGNING)
        self.has_resigned = True
        if not self.discovery.site:
            return []
        self.idle_since_ms = self.seen.now_ms
        # A node without a data directory has stored nothing so far, and its witness needs to know whose votes it has.
        self.stored = replace(self.stored, number=self.discovery.number, system=self.discovery.system)
        return self.site_voted(votes)

    # -- Actions --------------------------------------------------------------------------------

    @action("Lifecycle!Start")
    def _start(self, new: bool) -> list[Effect]:
        """Begin the node's first attempt to become a site, or resume the attempt that was stored before a restart."""
        self.started_ms = self.idle_since_ms = self.seen.now_ms
        self._store_roster()
        return [*self._attempt_again(new=new, name=self.stored.attempt), Announce()]

    @action("Lifecycle!Learn")
    def _learn(self, cluster: str, listed: NodeList, new: bool) -> list[Effect]:
        """Adopt a list of nodes that is later than the current one, or that belongs to another cluster."""
        # Leases that were granted under the previous list may still run, so the wait before a bootstrap starts again.
        self.idle_since_ms = self.seen.now_ms
        return self._adopt(cluster, listed, new=new)

    @action("Lifecycle!Confirm")
    def _confirm(self) -> list[Effect]:
        """Store that the node's list of nodes is known to have been installed in a view.

        A restart of the cluster then no longer needs a majority of the earlier lists.
        """
        return [*self._store(replace(self.stored, last_list=self.stored.nodes)), Announce()]

    @action("Lifecycle!Invite")
    def _invite(self, others: Heard) -> list[Effect]:
        """Propose that this node and ``others`` bootstrap the cluster, and store this node's commitment to that."""
        self.discovery.invite(others)
        return self._seal()

    @action("Lifecycle!Pledge")
    def _pledge(self, invitation: Hello) -> list[Effect]:
        """Accept another node's proposal to bootstrap the cluster, and store this node's commitment to that."""
        self.discovery.pledge(invitation)
        return self._seal()

    @action("Lifecycle!Found")
    def _found(self) -> list[Effect]:
        """Complete a bootstrap by starting this node's site, which will install the cluster's first view."""
        self.discovery.found()
        self.roster.has_run = True
        self._enter(Phase.RUNNING)
        return [StartSite()]

    @action("Lifecycle!Grant")
    def _grant(self, seeking: list[Hello], view: SiteView) -> list[Effect]:
        """Let the nodes in ``seeking`` join, by offering each the number of the next view as its incarnation."""
        self.discovery.grant(seeking, view)
        return [Announce()]

    @action("Lifecycle!Join")
    def _join(self, granter: Hello) -> list[Effect]:
        """Accept the incarnation that the sender of ``granter`` has offered, and start a site that joins with it."""
        discovery = self.discovery
        discovery.join(granter)
        self.roster.has_run = True
        self._enter(Phase.JOINING)
        return [*self._store(self.stored.joined(discovery.system, discovery.incarnation)), StartSite()]

    @action("Lifecycle!Accept")
    def _accept(self, incarnation: int, votes: Votes) -> list[Effect]:
        """Store the votes of this node's site ``incarnation``, which has made a promise or accepted a proposed view."""
        return self._store(self.stored.voted(incarnation, votes))

    @action("Lifecycle!Install")
    def _install(self, votes: Votes) -> list[Effect]:
        """Store that the site has installed a view, the last one in ``votes``, and adopt the view's list of nodes."""
        self.view = view = votes.known[-1]
        if self.phase is Phase.JOINING:
            self._enter(Phase.RUNNING)
        stored = self.stored.installed(self.discovery.system, self.discovery.incarnation, votes)
        effects = self._store(replace(stored, guarded=self.is_guarded(view), lease_ms=self.longest_lease_ms))
        if view.nodes and view.nodes != self.roster.listed:
            effects += self._adopt(self.roster.cluster, view.nodes, new=False)
        return [*effects, Dial(in_view=nodes_in(view))]

    @action("Lifecycle!Bind")
    def _bind(self) -> list[Effect]:
        """Record the step in which the node learns from its stored watermarks that the cluster has a logged service.

        From now on its site needs half of the listed voters for a lease. The step itself changes nothing.
        """
        return []

    @action("Lifecycle!Force")
    def quorum_forced(self) -> list[Effect]:
        """Record the step in which an operator forces a quorum. The site does the work, so nothing changes here."""
        return []

    @action("Lifecycle!Guard")
    def _guard(self, guarded: bool, lease_ms: int) -> list[Effect]:
        """Store what a later restart of the cluster must know about the leases of the current view.

        ``guarded`` says that no site gets a lease without half of the listed voters. ``lease_ms`` is the longest lease
        that this node may have granted.
        """
        return self._store(replace(self.stored, guarded=guarded, lease_ms=lease_ms))

    @action("Lifecycle!Cease")
    def _cease(self) -> list[Effect]:
        """Drop the stored votes of this node's site, which has learned that it is excluded."""
        return self._store(self.stored.excluded(self.discovery.incarnation))

    @action("Lifecycle!Forget")
    def _forget(self) -> list[Effect]:
        """Drop the node's stored votes, because an operator has forced a quorum without them."""
        return self._store(self.stored.forgotten())

    @action("Lifecycle!Restart")
    def _restart(self, reason: str, has_waited: bool = False) -> list[Effect]:
        """End the current site, if any, and begin a new attempt to join or bootstrap the cluster."""
        # The site may have granted leases until now. A new system must wait for them, or two systems could act at once.
        if self.discovery.site:
            self.idle_since_ms, self.has_waited = self.seen.now_ms, has_waited
        self.view, self.roster.former, self.seen = None, {}, evolve(self.seen, site=SiteState())
        return [EndSite(reason=reason), *self._attempt_again(new=False), Dial(in_view=())]

    # -- Choosing actions -----------------------------------------------------------------------

    def _hear_of(self, listed: NodeList, hello: Hello) -> list[Effect]:
        """Adopt the list of nodes that ``hello`` announces, if its sender is ahead of this node.

        If the announcement shows that this node has bootstrapped a second cluster, the node stops instead.
        """
        roster, system, view = self.roster, self.discovery.system, self.view
        if hello.cluster == roster.cluster and listed.era > roster.listed.era:
            if self.expects_view_of_era(listed, hello):
                self._deferred = hello
                return []
            return self.list_learned(hello.cluster, listed)
        if self.is_second(hello):
            return self.refused(
                f"has bootstrapped a second cluster, while {hello.address} is in the first. Keep its data directory, "
                "and start it with an empty one and the setting join; or stop that node, if the first is retired"
            )
        # A site with a view believes only a node that is ahead of it: in a later view, or in a later system.
        if view is None:
            # Two non-voters would otherwise keep giving each other a list that the voters have forgotten.
            is_ahead = not (self.may_forget_list and hello.number in numbers_of(listed, "non-voter"))
        elif hello.system == system:
            is_ahead = hello.view > view.id
        else:
            is_ahead = is_superseded(system, [hello])
        # A list of version 0 is adopted only after a restore. Otherwise empty nodes with different settings would swap
        # lists.
        is_news = listed.version or restored_at(hello.cluster) > restored_at(roster.cluster)
        if is_ahead and is_news:
            return self.list_learned(hello.cluster, listed, runs=bool(hello.view))
        return []

    def _seek(self, heard: Heard) -> list[Effect]:
        """Try to become a site, and return the effects of the best step that is possible now.

        The node prefers to join a running cluster. Otherwise it accepts an invitation to a bootstrap, or proposes a
        bootstrap itself.
        """
        if granter := self.discovery.granter(heard):
            return self._join(granter)
        # Suppose that this node has granted a lease that still runs. If the node pledged itself now, it could start a
        # new system while the site with that lease still acts.
        if not self.may_pledge() or self.obstructed():
            return []
        if invitation := self.discovery.invitation(heard):
            invited = {number: hello for number, hello in heard.items() if number in invitation.grants}
            return [] if self._awaits_news(invited, doubts=invitation.doubts) else self._pledge(invitation)
        if (others := self.discovery.founders(heard)) is None or not self.may_create(others):
            return []
        return [] if self._awaits_news(others, doubts=self.discovery.would_doubt(others)) else self._invite(others)

    def _awaits_news(self, others: Heard, *, doubts: bool) -> bool:
        """Return whether to delay a bootstrap with ``others``.

        The delay gives a node with a later list of nodes the time to connect. ``doubts`` says that too few of the
        bootstrapping nodes still have their stored state.
        """
        return self.still_listens(others, doubts=doubts) or (doubts and bool(self.unlisted_contacts()))

    def _keep_promises(self, view: SiteView) -> list[Effect]:
        """Store the facts about this view's leases that a restart of the cluster needs, if they have changed."""
        # The stored length never shrinks within a view: a restart has to wait out the longest lease that was granted.
        due = self.is_guarded(view), max(self.stored.lease_ms, self.longest_lease_ms)
        is_stored = due == (self.stored.guarded, self.stored.lease_ms) or not self.settings.directory
        return [] if is_stored else self._guard(*due)

    def _admit(self, view: SiteView) -> list[Effect]:
        """Grant incarnations to the waiting nodes that may join.

        If a node has abandoned an earlier grant, this also forces a new view, so that the node can get another grant.
        """
        seen = self.seen
        welcome = self.way.without_obstacles(seen.lately)
        seeking = [*filter(self.may_admit, self.discovery.grantees(welcome, view, seen.site.suspects))]
        effects = self._grant(seeking, view) if seeking else []
        return effects + [RequestJoin(site=site) for site in self.discovery.given_up(seen.heard, view)]

    def _heed_deferred(self) -> list[Effect]:
        """Adopt a postponed list of nodes once the wait for it has timed out. Called once a second.

        A site that hears of a forced quorum first waits for a view to bring the new list. If no such view arrives, the
        site takes the list from the announcement instead.
        """
        if not (hello := self._deferred):
            return []
        self._deferred_seconds += 1
        if self._deferred_seconds <= self.patience_seconds:
            return []
        self._deferred, self._deferred_seconds = None, 0
        # The other node announces itself again only when something changes, so this one could wait for ever.
        return self.list_learned(hello.cluster, hello.nodes or UNKNOWN)

    def _leave_era(self, era: int) -> list[Effect]:
        """End the node's site and drop its votes, because a forced quorum has begun the later era ``era``.

        The votes are retained if the node has voted for the view that begins the new era.
        """
        effects = self._restart("an operator has forced a quorum without this node") if self.discovery.system else []
        # Even a node that was told to continue may have missed that, and gone on with the evicted ones. Its generation
        # or its last view would then seem to be the latest of the new era, and allow a restart beside a running site.
        return effects if self.stored.has_accepted_era(era) else effects + self._forget()

    # -- Helpers --------------------------------------------------------------------------------

    def _enter(self, phase: Phase) -> None:
        """Move to the next phase, and restart the counts of seconds."""
        assert phase in TRANSITIONS[self.phase], f"{self.phase} is followed by {phase}"
        self.phase, self._waited_seconds, self._stranded_seconds = phase, 0, 0

    def _store(self, stored: StoredState) -> list[Effect]:
        """Replace the stored state, and return the effect that writes it."""
        # A node without a data directory forgets its votes in a crash, so it must not claim to have any. The exception
        # is a clean stop, during which it testifies from memory.
        if self.settings.directory or self.has_resigned:
            self.stored = stored
        return [Store()]

    def _seal(self) -> list[Effect]:
        """Enter the phase ``PLEDGED``, and store that the node has committed itself to a bootstrap.

        From now on, the node no longer votes on behalf of its ended sites.
        """
        # Otherwise its witness could help the old system to a majority while the new one starts.
        self._enter(Phase.PLEDGED)
        return self._store(self.stored.pledged(self.discovery.system, self.discovery.founding))

    def _attempt_again(self, *, new: bool, name: str = "") -> list[Effect]:
        """Begin a new attempt to become a site. If ``name`` is given, resume the stored attempt with that name."""
        self.discovery = self._new_attempt(new=new)
        self.discovery.attempt = name or self.discovery.attempt
        self._enter(Phase.SEEKING if self.roster.me else Phase.UNLISTED)
        return self._store(replace(self.stored, attempt=self.discovery.attempt))

    def _adopt(self, cluster: str, listed: NodeList, *, new: bool) -> list[Effect]:
        """Replace the node's list of nodes, and react if the new list adds, renumbers or removes this node."""
        roster, before = self.roster, (self.roster.cluster, self.roster.number)
        roster.adopt(cluster, listed, self.view.id if self.view else 0)
        is_another = before != (roster.cluster, roster.number)  # whether the node has a new identity
        if self.discovery.site and roster.is_removed and self.may_return:
            # It was dropped from a full list just as it came back; `reconsider` ends the site.
            return self._store_roster()
        if self.discovery.site and (is_another or not roster.me):
            return self.refused(WAS_REMOVED)  # the file keeps the number of the site, whose last votes are to come
        effects = self._store_roster()
        if roster.is_removed and self.discovery.system:
            return effects + self.refused(WAS_REMOVED)
        # A new attempt is needed for a new identity, and when the node has just become listed or unlisted.
        if not self.is_stopping and (is_another or (self.phase is Phase.UNLISTED) == bool(roster.me)):
            effects += self._attempt_again(new=new)
        # A node that has pledged itself keeps the list of its pledge.
        elif not self.discovery.system:
            self.discovery.listed = listed
        return [*effects, Dial(in_view=nodes_in(self.view), afresh=is_another), Announce(), PublishList()]

    def _store_roster(self) -> list[Effect]:
        """Store the list of nodes and this node's identity.

        If the node's cluster or number has changed, all other stored state is dropped, except the watermarks and the
        positions of its logs.
        """
        roster, stored = self.roster, self.stored
        if (stored.cluster, stored.number) != (roster.cluster, roster.number):
            stored = StoredState(roster.cluster, roster.number, watermarks=stored.watermarks, logs=stored.logs)
        stored = replace(stored, is_non_voter=roster.is_non_voter, listed_at=roster.listed_at)
        return self._store(replace(stored, nodes=roster.listed, added=roster.added, founders=roster.founders))

    def _restore_roster(self, stored: StoredState) -> None:
        """Restore the list of nodes and this node's identity from the state on disk.

        Raises ``ForeignState`` if the state belongs to another node.
        """
        roster, foreign = self.roster, "belongs to another address or cluster: give each node its own data directory"
        roster.note_restore(stored.watermarks.get(RESTORED, 0))
        is_fixed = not self.settings.contacts  # whether the settings give the first list, and not just contacts
        # The operator has changed the setting `cluster` before the list had ever changed.
        is_corrected = stored.cluster != roster.cluster and not (stored.nodes and stored.nodes.version)
        if not stored.number or (not stored.system and (is_corrected or not is_fixed)):
            return  # it has never been a site, so its settings or its contacts have a better list
        # With another node's directory, this one would count that node's votes as its own.
        if not stored.latest_list and is_fixed and (stored.cluster, stored.number) != (roster.cluster, roster.number):
            raise ForeignState(foreign)
        listed = stored.latest_list or roster.listed
        roster.is_non_voter |= stored.is_non_voter
        roster.listed_at = stored.listed_at
        roster.restore(stored.cluster, listed, stored.number, stored.added, stored.founders)
        roster.has_run = bool(stored.system)
        # The list has this address under one number, and the owner of the directory under another. That is harmless
        # only between clients, which have neither votes nor logs, and may get each other's addresses.
        are_clients = stored.is_non_voter and roster.is_non_voter and not stored.logs
        if roster.me and roster.number != stored.number and stored.number in roster.addresses and not are_clients:
            raise ForeignState(foreign)
        if is_fixed and roster.moved_from:
            raise ForeignState(f"{foreign}. If node {roster.number} has moved from {roster.moved_from}, set join")
