"""The layers of a site: its machines, and how the effects of each become the inputs of the next.

An agreed view goes to the multicast protocols. What these deliver, and the views that they install, go to the groups.
What the groups report goes to the processes, and comes to each of them in one order (``Telling``). What a process has
asked for begins as soon as the multicast protocols accept it.

Spec: the composition of SiteViews with Gbcast (and Abcast, CbcastLists, Flush), and Groups and StateTransfer on top.
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import Any

from vsync.actions import ActionTaken
from vsync.effects import (
    AwaitWelcome,
    BeginEpoch,
    CallFlush,
    Cease,
    CompleteFlush,
    Deliver,
    DeliverTogether,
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
    RecordTogether,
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
from vsync.messages import (
    Gathered,
    KillGroup,
    Message,
    ProcessMessage,
    Report,
    SiteMessage,
    multicasts_in,
    senders_in,
)
from vsync.protocols.company import Company
from vsync.protocols.failure_detector import FailureDetectorMachine, Pace
from vsync.protocols.flush_calls import FlushCalls, Returned
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.monitors import MonitorsMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.state_transfer import Limits, StateTransferMachine
from vsync.protocols.telling import Telling, Told
from vsync.protocols.waiting_requests import travels_alone
from vsync.requests import (
    Multicasting,
)
from vsync.types import Address, Group, SiteView, View
from vsync.wire.sizes import weight

_Effect = SiteViewsEffect | FailureDetectorEffect | ProcessEffect | GroupsEffect
_PLAIN = frozenset({Send, SendToSite, SetTimer, ActionTaken, RecordMulticast, Deliver})
_OF_PROCESSES = frozenset({ProcessMessage, Gathered})


class Layers:
    """The inside of a ``Site``, which gives it its inputs.  Arguments: as there."""

    def __init__(
        self,
        who: Address,
        founding: SiteView | None,
        *,
        recording: bool,
        pace: Pace | None,
        limits: Limits | None,
        together: bool,
    ) -> None:
        self.who = who
        self.views = SiteViewsMachine(who, founding, recording=recording)
        self.multicasts = GbcastMachine(who, recording=recording)
        self.groups = GroupsMachine(who, recording=recording)
        self.transfers = StateTransferMachine(who, limits, recording=recording)
        self.telling = Telling(self.transfers)
        self.monitors = MonitorsMachine()
        self.detector = FailureDetectorMachine(who, pace) if pace else None
        self.together = together
        self.now_ms = 0
        self.flush_calls = FlushCalls(who)
        self.ceased = False
        self.company = Company(who)
        self.unrecorded: list[View] = []  # the views that it has installed, and in which it takes no part so far

    # -- Carrying out effects ---------------------------------------------------------------------

    def _run(self, effects: Sequence[_Effect], out: list[SiteEffect] | None = None) -> list[SiteEffect]:
        """Carry out the effects that stay inside the site, in order, and return the others, behind ``out``."""
        if out is None:
            out = []
        done = self._carry_out_plainly(effects, out) if effects and not self.ceased else 0
        if done < len(effects) or self.multicasts.patient or not self.groups.is_idle():
            self._settle(effects[done:], out)
        detector = self.detector
        if detector and (self.views.wanted or detector.now_ms != self.now_ms) and self.views.known:
            self._adopt_suspicions(detector, out)
        if self.company.begun and self.groups.requests.length:
            out += self.company.gather()
        if self.flush_calls.calls or self.flush_calls.asked:
            self._return_flushes(out)
        return out

    def _settle(self, effects: Sequence[_Effect], out: list[SiteEffect]) -> None:
        """Carry out effects, and begin what waits, until nothing more can be done."""
        groups, multicasts = self.groups, self.multicasts
        work = [*effects[::-1]]  # the next one last
        while not self.ceased:
            if work:
                if following := self._carry_out(work.pop(), out):
                    work += following[::-1]
                continue
            is_idle = groups.is_idle()
            if multicasts.closing or multicasts.blocked:
                multicasts.patient = not is_idle and groups.has_to_begin(self.transfers.waiting(), self._as_told)
                break
            if not is_idle and (begun := self._take_up()) is not None:
                work += begun[::-1]
            elif multicasts.patient and (closing := multicasts.go_on()):
                work += closing[::-1]
            else:
                multicasts.patient = not is_idle
                break

    def _carry_out_plainly(self, effects: Sequence[Any], out: list[SiteEffect]) -> int:
        """Carry out effects as long as nothing can follow from them inside the site; return how many that were."""
        done = 0
        for effect in effects:
            kind = type(effect)
            if kind is Send:
                for site in effect.to:
                    out.append(SendToSite(to=site, payload=effect.packet))
            elif kind is Deliver:
                content = effect.message.payload
                if type(content) not in _OF_PROCESSES or self.unrecorded or not self.telling.is_direct():
                    break
                if self.together and type(content) is Gathered and not self.groups.newcomers.unwelcomed:
                    together = DeliverTogether(gathered=content)
                    for process in self.groups.reached(content.to)[1]:
                        out.append(ForProcess(process=process, effect=together))
                else:
                    out += self.groups.deliver(content)  # type: ignore[arg-type]  # all are for processes
            elif kind is SetTimer:
                out.append(SetTimerFor(owner=self.who, timer=effect))
            elif kind is RecordMulticast:
                self._record(effect.message, out)
            elif kind is SendToSite or kind is ActionTaken:
                out.append(effect)
            else:
                break
            done += 1
        return done

    def _carry_out(self, effect: _Effect, out: list[SiteEffect]) -> Sequence[_Effect]:
        """Carry out one effect; return the effects that follow from it, which come before all others."""
        if type(effect) is MulticastToSites:
            begun = self._multicast(effect)
            return begun[self._carry_out_plainly(begun, out) :]
        if type(effect) in _PLAIN and self._carry_out_plainly((effect,), out):
            return []
        if type(effect) is Deliver:
            assert isinstance(effect.message, Message)
            return self._delivered(effect.message, out)
        if type(effect) is ForProcess:  # the process may have been killed in this step
            runs = effect.process in self.groups.running
            return self._tell(self.telling.tell(effect, self.groups.before), out) if runs else []
        if type(effect) is BeginEpoch:
            return self.groups.epoch_over()
        return self._carry_out_rare(effect, out)

    def _carry_out_rare(self, effect: _Effect, out: list[SiteEffect]) -> Sequence[_Effect]:
        match effect:
            case Cease():
                self.ceased = True
                out.append(effect)
            case InstallSiteView(view=view, previous=previous):
                out += self._hurry()
                return self._agreed(view, previous.sites)
            case InstallView(view=view):
                return self._installed(view, out)
            case CallFlush(process=process, ticket=ticket):
                asked = self.flush_calls.call(process, ticket, self.groups.running[process])
                return [*asked, *self.multicasts.flush(self.flush_calls.made)]
            case CompleteFlush(ticket=number):
                self.flush_calls.stable(number)
            case AwaitWelcome(process=process, group=group):
                self.transfers.await_welcome(process, group)
            case Welcomed(process=process, group=group):
                return self._tell(self.telling.handed_over(self.transfers.welcomed(process, group)), out)
            case NeverJoined(process=process, group=group, lost=lost):
                return self._tell(self.telling.handed_over(self.transfers.never_joined(process, group, lost)), out)
            case GroupViewInstalled(group=group, view=view, previous=previous, left=left, with_state=with_state):
                hearers = {*previous.members, *view.members} & self.groups.running.keys()
                self._notify(self.monitors.group_view_installed(group, view, previous, left), hearers, out)
                passed = self.transfers.group_view_installed(group, view, previous, with_state, self.groups.running)
                return self._tell(self.telling.handed_over(passed), out)
        return []

    # -- Requests of processes --------------------------------------------------------------------

    def _take_up(self) -> list[GroupsEffect] | None:
        """Begin the next request of a process, if the multicast protocols can start it at once.

        Its destinations are fixed at this point. If the multicast then waited until the next epoch, it would go to the
        members of the epoch before.
        """
        if self.multicasts.outgoing or self.multicasts.held_back():
            return None
        return self.groups.take_up(
            may_begin=self.multicasts.may_begin,
            waiting=self.transfers.waiting(),
            as_told=self._as_told,
            on_way=self._expects,
        )

    def _multicast(self, effect: MulticastToSites) -> Sequence[_Effect]:
        """Multicast something to sites."""
        content = effect.content
        invites = effect.kind == "cbcast" and self.company.is_timed
        if invites and isinstance(content, (ProcessMessage, Gathered)) and not travels_alone(weight(content)):
            self.company.begun.add(content.to)
        return self.multicasts.multicast(content, effect.to, effect.kind)

    def _record(self, message: Message, out: list[SiteEffect]) -> None:
        """Note that a multicast to sites has begun, and tell the processes whose messages are in it."""
        content = message.payload
        if type(content) is KillGroup and self.who in message.to:
            self.company.kills.add(message.id)
        senders = senders_in(content)
        for sender in senders:
            self.flush_calls.multicast(sender, message.to)
        if self.together and type(content) is Gathered and len(senders) == 1:
            out.append(ForProcess(process=senders[0], effect=RecordTogether(gathered=content)))
        else:
            for m in multicasts_in(content):
                out.append(ForProcess(process=m.id.sender, effect=RecordMulticast(message=m)))

    def _expects(self, request: Multicasting) -> bool:
        return self.company.expects(request, self.multicasts)

    def _hurry(self) -> list[SiteEffect]:
        """Begin what waits for company only: soon, it may have to wait for more, or its sender may have stopped."""
        if not self.groups.requests:
            return []
        self.company.hurries = True
        begun: list[SiteEffect] = []
        self._settle((), begun)
        self.company.hurries = False
        return begun

    def _before_kill(self, kill: Message) -> list[SiteEffect]:
        """Begin what waits for company: a call for the end of a group has come."""
        begun = self._hurry()
        if self.who in kill.to and not self.multicasts.has_delivered(kill.id):
            self.company.kills.add(kill.id)
        return begun

    def _tell_time(self, now_ms: int) -> None:
        """Note what time it is. What has begun before is not of just now any more."""
        if now_ms > self.now_ms:
            self.now_ms = now_ms
            if self.company.begun:
                self.company.begun.clear()

    def _return_flushes(self, out: list[SiteEffect]) -> None:
        """Return from the calls of ``flush`` that are done, and answer the questions of other sites about theirs."""
        at = self.multicasts.current, self.multicasts.epoch
        for done in self.flush_calls.settle(self._lacks, at, closing=self.multicasts.frozen):
            if isinstance(done, Returned):
                self._settle(self.groups.return_flush(done.process, done.number, done.ticket), out)
            else:
                self._settle([done], out)

    def _lacks(self, sender: Address, number: int) -> bool:
        """Whether a process here has still to deliver one of the first so many multicasts of this process.

        One that has failed may lack them for ever: the groups have to exclude it first.
        """
        held = (m for m in self.multicasts.received.values() if self.who in m.to)
        return (
            bool(self.groups.failed_here)
            or self.telling.keeps(sender, number)
            or any(
                each.id.sender == sender and each.id.number <= number
                for m in held
                if not self.multicasts.has_delivered(m.id)
                for each in multicasts_in(m.payload)
            )
        )

    # -- What processes are told ------------------------------------------------------------------

    def _delivered(self, message: Message, out: list[SiteEffect]) -> Sequence[_Effect]:
        """Hand a message of a site to the groups."""
        if self.company.kills:
            self.company.kills.discard(message.id)
        effects = self.groups.delivered(message)
        if self.unrecorded:
            self._record_views(out)
        return effects

    def _passed(self, effects: Iterable[TransferEffect]) -> list[SiteEffect]:
        """Return the effects of the transfers, and begin the requests of processes that no longer wait for a state."""
        out: list[SiteEffect] = []
        following = self._tell(self.telling.handed_over(effects), out)
        return out + self._run(following)

    def _tell(self, told: Iterable[Told], out: list[SiteEffect]) -> list[_Effect]:
        """Tell processes something; return what follows from it: a process that is told of its kill has stopped."""
        following: list[_Effect] = []
        for effect in told:
            if isinstance(effect, Notify) and not self.monitors.is_set(effect.ticket):
                continue  # it had to wait, and was stopped meanwhile
            out.append(effect)
            if isinstance(effect, ForProcess) and isinstance(effect.effect, Kill):
                self.flush_calls.process_crashed(effect.process)
                self.monitors.process_gone(effect.process)
                following += self.groups.stopped(effect.process)
        return following

    def _notify(self, notices: Iterable[Notify], hearers: Collection[Address], out: list[SiteEffect]) -> None:
        """Notify monitors: each in its place among what its process is told, or these processes if it has none."""
        for notice in notices:
            owner = self.monitors.owners.get(notice.ticket)
            out.extend(self.telling.notify(notice, (owner,) if owner else hearers))

    def _as_told(self, group: Group, process: Address) -> Group:
        return self.telling.as_told(group, [process])

    # -- Views and suspicions ---------------------------------------------------------------------

    def here_or_joining(self, view: View) -> frozenset[Address]:
        """Return the sites of this view, and those of the last one that the site knows already."""
        latest = self.views.view
        return frozenset({*view.members, *(latest.sites if latest else ())})

    def _agreed(self, view: SiteView, before: tuple[Address, ...]) -> list[_Effect]:
        """Tell the failure detector and the multicast protocols of the next agreed view of the sites."""
        watched = self.detector.watch(view.sites, self.now_ms) if self.detector else []
        continuing = tuple(site for site in view.sites if site in before)
        return [*watched, *self.multicasts.told(as_view(view), continuing)]

    def _installed(self, view: View, out: list[SiteEffect]) -> list[_Effect]:
        """Install a view of the sites: everything multicast in the view before has been delivered."""
        previous = self.groups.site_view
        self.company.kills.clear()
        self.unrecorded.append(view)
        self._record_views(out)
        self.flush_calls.site_view_installed(view.members, self.here_or_joining(view))
        told = self._tell(self.telling.handed_over(self.transfers.site_view_installed(view.members)), out)
        if 0 < previous.id < view.id:
            self._notify(self.monitors.site_view_installed(_as_site_view(view), _as_site_view(previous)), (), out)
        return [*told, *self.views.view_installed(view.id), *self.groups.site_view_installed(view)]

    def _record_views(self, out: list[SiteEffect]) -> None:
        """Record the views of the sites in which this one takes part.

        A site that joins takes part when an older one, which has installed the view, has told it the directory. If none
        is left, the system begins anew: nobody goes on from the view before, and the first to be recorded is the next.
        """
        if self.unrecorded and self.groups.informed:
            out.extend(RecordSiteView(view=view) for view in self.unrecorded if view.id > self.groups.beginning)
            self.unrecorded.clear()

    def _about_views(self, source: Address, message: SiteMessage) -> list[SiteViewsEffect]:
        """Take a message about views. Without a failure detector, adopt the suspicions that another site reports."""
        effects = self.views.message_received(source, message)
        if self.detector or not isinstance(message, Report) or message.views[-1] != self.views.view:
            return effects
        suspected = [change.who for change in message.wanted if change.change == "fail" and change.who != self.who]
        return effects + self.views.judge(suspected)

    def _judged(self, effects: Iterable[FailureDetectorEffect]) -> list[_Effect]:
        """Pass what the failure detector suspects and trusts to the site views, all at once."""
        suspected, trusted = [], []
        others: list[_Effect] = []
        for effect in effects:
            if type(effect) is Suspect:
                suspected.append(effect.site)
            elif type(effect) is Trust:
                trusted.append(effect.site)
            else:
                others.append(effect)
        return [*others, *self.views.judge(suspected, trusted)] if suspected or trusted else others

    def _adopt_suspicions(self, detector: FailureDetectorMachine, out: list[SiteEffect]) -> None:
        """Tell the failure detector the time, and whom the site views hold for gone."""
        if doubts := detector.doubt(self.views.suspects, self.now_ms):
            self._settle(self._judged(doubts), out)


def as_view(view: SiteView) -> View:
    """A view of the sites, in the form that the multicast protocols use."""
    return View(id=view.id, members=view.sites)


def _as_site_view(view: View) -> SiteView:
    return SiteView(id=view.id, sites=view.members)
