"""The layers of a site: its state machines, and how the effects of each become the inputs of the next.

No protocol calls another. Each is a state machine that returns *effects*, such as "send this" or "deliver that". Some
effects are for the driver, which does the I/O, but most are for a neighbouring protocol. This class is the wiring::

    failure detector --suspicions--> site views --agreed view--> multicast protocols
    multicast protocols --deliveries, installed views--> groups --events--> delivery queue --> processes
    processes --calls--> request queue --> groups --multicasts to sites--> multicast protocols

``run`` is the way in, and ``_dispatch`` is the table of where each effect goes. It works depth first: what follows from
an effect comes before the next. In all methods, ``out`` collects the effects for the driver.

For example, a process multicasts to its group. ``_begin_next`` lets the groups take up the request, and they return
``MulticastToSites``. That goes to the multicast protocols, whose ``Send`` goes out to the other sites. There, the
protocols return ``Deliver``, which the groups turn into a ``ForProcess`` for each local member.

The multicast protocols divide a view into *epochs*, each of which ends with a GBCAST. They are ``frozen`` while an
epoch or a view is ending, and ``held_back`` while too many of this site's messages are unacknowledged. A process is
*waiting* while it lacks the state of a group that it has joined, or an older member's confirmation of the join, its
*welcome*. The *directory* is the table of all groups, which a new site gets from an older one.

Spec: System, SystemGroups and SystemSites, which connect the modules in the same way.
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import assert_never

from vsync.actions import ActionTaken
from vsync.effects import (
    AwaitWelcome,
    BeginEpoch,
    CallFlush,
    Cease,
    CompleteFlush,
    Deliver,
    FailureDetectorEffect,
    ForProcess,
    GroupsEffect,
    GroupViewInstalled,
    InstallSiteView,
    InstallView,
    Kill,
    MulticastToSites,
    NeverJoined,
    Notify,
    ProcessEffect,
    RecordMulticast,
    RecordSiteView,
    Send,
    SendToSite,
    SetTimer,
    SetTimerFor,
    SiteEffect,
    SiteViewsEffect,
    Suspect,
    TransferEffect,
    Trust,
    Welcomed,
)
from vsync.messages import Message, MessageBatch, ProcessMessage, Report, SiteMessage, multicasts_in, senders_in
from vsync.protocols.failure_detector import FailureDetectorMachine, Pace
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.state_transfer import Limits, StateTransferMachine
from vsync.site.batching import BatchingQueue
from vsync.site.delivery_queue import DeliveryQueue, Released
from vsync.site.flush_calls import FlushCalls, Returned
from vsync.site.indexed_groups import IndexedGroups
from vsync.site.indexed_multicast import IndexedMulticast
from vsync.site.monitors import MonitorsMachine
from vsync.site.replies import DirectReplies
from vsync.types import Address, Group, SiteView, View

Effect = SiteViewsEffect | ProcessEffect | GroupsEffect


class Layers:
    """The state machines of one site, connected. It has the arguments of ``Site``, which gives it its inputs."""

    def __init__(
        self, who: Address, initial_view: SiteView | None, *, recording: bool, pace: Pace | None, limits: Limits | None
    ) -> None:
        self.who = who  # the address of this site
        # Suspects silent sites; None if the driver reports suspicions itself.
        self.detector = FailureDetectorMachine(who, pace) if pace else None
        self.views = SiteViewsMachine(who, initial_view, recording=recording)  # agrees on the views of the sites
        # The flush, CBCAST, ABCAST and GBCAST among the sites.
        self.multicasts = IndexedMulticast(who, recording=recording)
        self.requests = BatchingQueue(self.multicasts)  # the calls of local processes that have not begun
        self.groups = IndexedGroups(who, recording=recording, requests=self.requests)  # the directory of process groups
        # Gives joiners the state of their group.
        self.transfers = StateTransferMachine(who, limits, recording=recording)
        # Holds the events of processes that wait for a state or a welcome.
        self.deliveries = DeliveryQueue(self.transfers)
        self.monitors = MonitorsMachine()  # who wants to be notified of failures and joins
        self.flush_calls = FlushCalls(who)  # the calls of `flush` that have not returned
        self.replies = DirectReplies(who)  # replies, which bypass the multicast protocols
        self.now_ms = 0  # the latest time that an input has given
        self.ceased = False  # whether the site has been excluded, and has shut down
        self._unreported: list[View] = []  # the site views that are installed, while the site has no directory

    # -- For the site ---------------------------------------------------------------------------

    def run(self, effects: Iterable[Effect], out: list[SiteEffect] | None = None) -> list[SiteEffect]:
        """Carry out the effects that stay inside the site, and append the others to ``out``, which is returned."""
        if out is None:
            out = []
        self._drain(effects, out)
        detector, views = self.detector, self.views
        # The views may consider a site gone for another reason than silence, such as its restart. The detector is told
        # of that too. The last test only saves the call when neither the suspects nor the time can have changed.
        if detector and views.known and (views.wanted or detector.now_ms != self.now_ms):
            doubts = detector.doubt(views.suspects, self.now_ms)
            if doubts:
                self._drain(self.detected(doubts), out)
        if self.flush_calls.calls or self.flush_calls.asked:
            self._return_flushes(out)
        return out

    def run_transfers(self, effects: Iterable[TransferEffect]) -> list[SiteEffect]:
        """Like ``run``, for the effects of a state transfer. These may end the wait of a process."""
        out: list[SiteEffect] = []
        return self.run(self._release(self.deliveries.from_transfers(effects), out), out)

    def pass_replies(self, effects: Iterable[SendToSite | ForProcess], out: list[SiteEffect]) -> list[SiteEffect]:
        """Like ``run``, for direct replies. These change nothing in the protocols, so no request can begin."""
        if self.deliveries.is_empty():  # so no process has to get something else first
            out += effects
        else:
            self._dispatch(effects, out)
        return out

    def send_batches(self) -> list[SiteEffect]:
        """Begin the multicasts that are held back only for batching."""
        out: list[SiteEffect] = []
        if self.requests.length:
            was_draining, self.requests.is_draining = self.requests.is_draining, True
            self._drain((), out)
            self.requests.is_draining = was_draining
        return out

    def kill_received(self, kill: Message) -> list[SiteEffect]:
        """Hold nothing back until this call to kill a group is delivered, since local senders may be members."""
        # A killed process loses its queued requests, so what it has already multicast must go out first.
        out = self.send_batches()
        if self.who in kill.to and not self.multicasts.has_delivered(kill.id):
            self.requests.kills.add(kill.id)
        return out

    def process_crashed(self, process: Address) -> list[SiteEffect]:
        """Send what a crashed process has multicast, and remove it from all layers."""
        # This comes first, because the groups drop the queued requests of a crashed process.
        out = self.send_batches() if self.requests.of(process) else []
        noticed = self.groups.process_crashed(process)
        self.flush_calls.process_crashed(process)
        self.monitors.process_gone(process)
        return self.run([*self._release(self.deliveries.process_gone(process), out), *noticed], out)

    def view_agreed(self, view: SiteView, before: tuple[Address, ...]) -> list[Effect]:
        """Give the next agreed site view to the monitors, the failure detector and the multicast protocols."""
        self.monitors.site_view_agreed(view)
        watched: list[Effect] = []
        if self.detector:
            non_voters = set(view.sites).difference(view.voters)
            watched = self.detected(self.detector.watch(view.sites, self.now_ms, non_voters=non_voters))
        continuing = tuple(site for site in view.sites if site in before)
        return [*watched, *self.multicasts.told(as_view(view), continuing)]

    def views_message_received(self, source: Address, message: SiteMessage) -> list[SiteViewsEffect]:
        """Take a message about views. Without a failure detector, adopt the suspicions that another site reports."""
        effects = self.views.message_received(source, message)
        # With a failure detector, the site decides for itself. A report about another view is out of date.
        if self.detector or not isinstance(message, Report) or message.views[-1] != self.views.view:
            return effects
        suspected = [change.who for change in message.wanted if change.change == "fail" and change.who != self.who]
        return effects + self.views.update_suspicions(suspected)

    def detected(self, effects: Iterable[FailureDetectorEffect]) -> list[Effect]:
        """Pass what the failure detector suspects and trusts to the site views, all at once."""
        suspected, trusted = [], []
        others: list[Effect] = []
        for effect in effects:
            if isinstance(effect, Suspect):
                suspected.append(effect.site)
            elif isinstance(effect, Trust):
                trusted.append(effect.site)
            else:
                others.append(effect)
        # One at a time, the site could propose a view without the first suspect before it learns of the second.
        if suspected or trusted:
            others += self.views.update_suspicions(suspected, trusted)
        return others

    def current_and_joining(self, view: View) -> frozenset[Address]:
        """Return the sites of this view, and those of the latest one that has been agreed."""
        latest = self.views.view
        return frozenset({*view.members, *(latest.sites if latest else ())})

    # -- Dispatch -------------------------------------------------------------------------------

    def _drain(self, effects: Iterable[Effect], out: list[SiteEffect]) -> None:
        """Dispatch effects, and then begin queued requests until none can begin."""
        self._dispatch(effects, out)
        while not self.ceased and (begun := self._begin_next()) is not None:
            self._dispatch(begun, out)

    def _dispatch(self, effects: Iterable[Effect], out: list[SiteEffect]) -> None:
        """Hand each effect to the layer that it is for, or append it to ``out`` if it is for the driver."""
        for effect in effects:
            # An excluded site must do nothing more, not even finish the effects of this input.
            if self.ceased:
                return
            match effect:
                case Send():
                    for site in effect.to:
                        out.append(SendToSite(to=site, payload=effect.packet))
                case Deliver():
                    assert type(effect.message) is Message
                    self._delivered(effect.message, out)
                case MulticastToSites():
                    self._dispatch(self.multicasts.multicast(effect.content, effect.to, effect.kind), out)
                case RecordMulticast():
                    assert type(effect.message) is Message
                    self._began(effect.message, out)
                case SetTimer():
                    out.append(SetTimerFor(owner=self.who, timer=effect))
                case SendToSite() | ActionTaken():
                    out.append(effect)
                case ForProcess():
                    if effect.process in self.groups.running:  # it may have been killed in this step
                        released = self.deliveries.put(effect, self.groups.previous_groups)
                        self._dispatch(self._release(released, out), out)
                case BeginEpoch():
                    # The changes of the GBCASTs take effect here, after all other messages of the epoch.
                    self._dispatch(self.groups.epoch_over(), out)
                case CallFlush(process=process, ticket=ticket):  # a process waits for its multicasts to be delivered
                    asked = self.flush_calls.call(process, ticket, self.groups.running[process])
                    self._dispatch([*asked, *self.multicasts.flush(self.flush_calls.made)], out)
                case CompleteFlush():
                    self.flush_calls.stable(effect.ticket)
                case InstallSiteView():  # the view is agreed, and its flush begins
                    # The multicast protocols stop when they are told of the view, so what is held back begins first.
                    out += self.send_batches()
                    self._dispatch(self.view_agreed(effect.view, effect.previous.sites), out)
                case InstallView():  # its flush is complete
                    self._dispatch(self._site_view_installed(effect.view, out), out)
                    # Replies that name this view come after its failures have been reported.
                    self._dispatch(self.replies.site_view_installed(effect.view.id), out)
                case AwaitWelcome():
                    self.transfers.await_welcome(effect.process, effect.group)
                case Welcomed():
                    self._transferred(self.transfers.welcomed(effect.process, effect.group), out)
                case NeverJoined():
                    self._transferred(self.transfers.never_joined(effect.process, effect.group, effect.lost), out)
                case GroupViewInstalled():
                    self._group_view_installed(effect, out)
                case Cease():  # this site has been excluded
                    self.ceased = True
                    out.append(effect)
                case _:
                    assert_never(effect)

    # -- Down: the requests of processes --------------------------------------------------------

    def _begin_next(self) -> Sequence[Effect] | None:
        """Begin the next request if the multicast protocols can start it at once; else let them close the epoch.

        A request's destinations are fixed when it begins. If its multicast then had to wait for the next epoch, it
        would go to the members of the one before.
        """
        groups, multicasts = self.groups, self.multicasts
        is_idle = groups.is_idle()
        if is_idle and not multicasts.is_kept_open:
            return None
        waiting = self.transfers.waiting()
        # Nothing can begin now. If something is waiting, the next epoch must stay open until it has begun, or a site
        # that sends GBCASTs back to back would starve this one.
        if multicasts.frozen:
            multicasts.keep_epoch_open(not is_idle and groups.has_to_begin(waiting, self._as_shown))
            return None
        # While the multicast protocols have a queue or are held back, a new multicast would wait there, with
        # destinations that may be stale by the time it is sent.
        if not is_idle and not multicasts.outgoing and not multicasts.held_back():
            begun = groups.take_up(may_begin=multicasts.may_begin, waiting=waiting, as_told=self._as_shown)
            if begun is not None:
                return begun
        # All that could begin has begun, so a GBCAST of another site need not wait any longer.
        if multicasts.is_kept_open and (closing := multicasts.allow_close()):
            return closing
        multicasts.keep_epoch_open(not is_idle)
        return None

    def _began(self, message: Message, out: list[SiteEffect]) -> None:
        """Note that a multicast to sites has begun, and tell the processes whose messages are in it."""
        self.requests.began(message)
        for sender in senders_in(message.payload):
            self.flush_calls.multicast(sender, message.to)
        for m in multicasts_in(message.payload):
            out.append(ForProcess(process=m.id.sender, effect=RecordMulticast(message=m)))

    def _return_flushes(self, out: list[SiteEffect]) -> None:
        """Return from the calls of ``flush`` that are done, and answer the questions of other sites about theirs."""
        at = self.multicasts.current, self.multicasts.epoch
        for done in self.flush_calls.take_finished(self.lacks, at, closing=self.multicasts.frozen):
            if isinstance(done, Returned):
                self._drain(self.groups.return_flush(done.process, done.number, done.ticket), out)
            else:
                self._drain([done], out)

    def lacks(self, sender: Address, number: int) -> bool:
        """Whether a local process has still to deliver one of the sender's multicasts up to this number."""
        # A process that has failed will never deliver them. Until its groups have excluded it, the caller of `flush`
        # would take it for a member that has them.
        if self.groups.failed_here:
            return True
        multicasts = self.multicasts
        for_site = [m for m in multicasts.received.values() if self.who in m.to]
        undelivered = [m for m in for_site if not multicasts.has_delivered(m.id)]
        ids = (each.id for m in undelivered for each in multicasts_in(m.payload))  # a batch has several
        site_lacks = any(id.sender == sender and id.number <= number for id in ids)
        # The site may have delivered them, while a process that waits for a state has not.
        return site_lacks or self.deliveries.holds(sender, number)

    # -- Up: what processes are told ------------------------------------------------------------

    def _delivered(self, message: Message, out: list[SiteEffect]) -> None:
        """Hand a message of a site to the groups."""
        effects = self.groups.delivered(message)
        if self._unreported:
            self._report_views(out)
        # The usual case needs no dispatch: no process is waiting, so deliveries go straight out.
        if type(message.payload) in (ProcessMessage, MessageBatch) and self.deliveries.is_empty():
            out += self.deliveries.pass_through(effects)
        else:
            self.requests.kills.discard(message.id)  # if it is a call to kill a group, that is no longer in flight
            self._dispatch(effects, out)

    def _transferred(self, effects: Iterable[TransferEffect], out: list[SiteEffect]) -> None:
        """Pass the effects of the state transfers through the delivery queue, and dispatch what follows."""
        self._dispatch(self._release(self.deliveries.from_transfers(effects), out), out)

    def _release(self, released: Iterable[Released], out: list[SiteEffect]) -> list[Effect]:
        """Output what the delivery queue has released. A killed process stops now; return what follows from that."""
        following: list[Effect] = []
        for effect in released:
            if isinstance(effect, Notify) and not self.monitors.is_set(effect.ticket):
                continue  # the monitor was cancelled while this was queued
            out.append(effect)
            if isinstance(effect, ForProcess) and isinstance(effect.effect, Kill):
                self.flush_calls.process_crashed(effect.process)
                self.monitors.process_gone(effect.process)
                following += self.groups.stopped(effect.process)
        return following

    def _notify(self, notices: Iterable[Notify], members: Collection[Address], out: list[SiteEffect]) -> None:
        """Queue each notification behind the events of its monitor's owner, or of ``members`` if it has none."""
        for notice in notices:
            owner = self.monitors.owners.get(notice.ticket)
            out.extend(self.deliveries.notify(notice, (owner,) if owner else members))

    def _as_shown(self, group: Group, process: Address) -> Group:
        """Return the group as this process has last been told of it."""
        return self.deliveries.as_shown(group, [process])

    # -- Views ----------------------------------------------------------------------------------

    def _group_view_installed(self, installed: GroupViewInstalled, out: list[SiteEffect]) -> None:
        """Give a group's new view to the monitors and the state transfers, before any process is told of it."""
        group, view, previous, running = installed.group, installed.view, installed.previous, self.groups.running
        members = {*previous.members, *view.members} & running.keys()
        self._notify(self.monitors.group_view_installed(group, view, previous, installed.left), members, out)
        effects = self.transfers.group_view_installed(group, view, previous, installed.with_state, running)
        self._transferred(effects, out)

    def _site_view_installed(self, view: View, out: list[SiteEffect]) -> list[Effect]:
        """Install a site view: everything multicast in the view before has been delivered."""
        previous = self.groups.site_view
        # A kill that was in flight has been delivered with its view, or never will be.
        self.requests.kills.clear()
        self._unreported.append(view)
        self._report_views(out)
        self.flush_calls.site_view_installed(view.members, self.current_and_joining(view))
        stops = self._release(self.deliveries.from_transfers(self.transfers.site_view_installed(view.members)), out)
        # The first view of a site has no predecessor to compare it with.
        if 0 < previous.id < view.id:
            self._notify(self.monitors.site_view_installed(_as_site_view(view), _as_site_view(previous)), (), out)
        # Only now may the agreement forget old views. Until the flush is complete, another site may still lack them.
        return [*stops, *self.views.view_installed(view.id), *self.groups.site_view_installed(view)]

    def _report_views(self, out: list[SiteEffect]) -> None:
        """Report the site views in which this site takes part.

        A joining site takes part once an older one, which has installed the view, has sent it the directory. If none is
        left, the system starts over: nobody continues from the view before, so the first to be reported is the next.
        """
        if self.groups.informed:
            out.extend(RecordSiteView(view=view) for view in self._unreported if view.id > self.groups.beginning)
            self._unreported.clear()


def as_view(view: SiteView) -> View:
    """A site view, in the form that the multicast protocols use."""
    return View(id=view.id, members=view.sites)


def _as_site_view(view: View) -> SiteView:
    """A view of the multicast protocols, in the form that the monitors use."""
    return SiteView(id=view.id, sites=view.members)
