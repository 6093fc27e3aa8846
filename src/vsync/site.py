"""A site: one instance of the protocols, which serves all processes of the site.

A site agrees with the other sites on their views, multicasts to them, keeps the process groups, and knows for certain
which of its own processes have crashed. The effects of each layer are the inputs of the next. An agreed view goes to
the multicast protocols. What these deliver, and the views that they install, go to the groups. What the groups report
goes to the processes, and comes to each of them in one order (``Telling``). A site does no I/O: its driver carries out
the effects in order and calls it back.

Spec: the composition of SiteViews with Gbcast (and Abcast, CbcastLists, Flush), and Groups and StateTransfer on top.
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable, Sequence

from msgspec.structs import replace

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
from vsync.errors import InputError, LocalProtocolError
from vsync.messages import (
    WITH_MESSAGES,
    Configure,
    EnrolProcess,
    FlushPacket,
    Gathered,
    Heartbeat,
    KillGroup,
    LeaveGroup,
    Message,
    Payload,
    ProcessMessage,
    Report,
    SiteMessage,
    StateBlock,
    TransferPacket,
    Unheard,
    ViewsMessage,
    is_packet,
    messages_in,
    multicasts_in,
    senders_in,
)
from vsync.protocols.company import GATHER, Company
from vsync.protocols.failure_detector import BEAT, FailureDetectorMachine, Pace
from vsync.protocols.flush_calls import FlushCalls, Returned
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.monitors import MonitorsMachine
from vsync.protocols.site_views import JOIN, SiteViewsMachine
from vsync.protocols.state_transfer import Blocks, Limits, StateTransferMachine
from vsync.protocols.telling import Telling, Told
from vsync.protocols.waiting_requests import in_one_request, travels_alone
from vsync.requests import (
    Changing,
    Creating,
    Flushing,
    Joining,
    Killing,
    Multicasting,
    Request,
    checked,
    is_plain,
)
from vsync.symbol_table import SymbolTable, as_message
from vsync.types import Address, Group, Kind, SiteView, Unknown, View
from vsync.wire.sizes import CALL_BYTES_LIMIT, CALL_BYTES_MAX, check_size, weight

_Effect = SiteViewsEffect | FailureDetectorEffect | ProcessEffect | GroupsEffect
_PLAIN = frozenset({Send, SendToSite, SetTimer, ActionTaken, RecordMulticast, Deliver})


class Site:
    """The protocols of one incarnation of a site.

    Arguments: ``who`` is the address of the site; ``founding`` is the first view of the system, if this site is one of
    its founders; with ``recording``, actions record their trace lines; with ``pace``, the site detects failures itself,
    and every input with a ``now_ms`` must be given the time; ``limits`` are those of state transfers; a process may
    hand in ``call_bytes_max`` bytes with one call, up to 8 MiB; with ``together``, multicasts that travel together may
    come as one effect for all (``RecordTogether``, ``DeliverTogether``), which is much cheaper.
    """

    def __init__(
        self,
        who: Address,
        founding: SiteView | None = None,
        *,
        recording: bool = True,
        pace: Pace | None = None,
        limits: Limits | None = None,
        call_bytes_max: int = CALL_BYTES_MAX,
        together: bool = False,
    ) -> None:
        if not 1 <= call_bytes_max <= CALL_BYTES_LIMIT:
            raise InputError(f"expected call_bytes_max from 1 to {CALL_BYTES_LIMIT}; {call_bytes_max} came")
        self.who = who
        self.views = SiteViewsMachine(who, founding, recording=recording)
        self.multicasts = GbcastMachine(who, recording=recording)
        self.groups = GroupsMachine(who, recording=recording)
        self.transfers = StateTransferMachine(who, limits, recording=recording)
        self.telling = Telling(self.transfers)
        self.monitors = MonitorsMachine()
        self.detector = FailureDetectorMachine(who, pace) if pace else None
        self.call_bytes_max = call_bytes_max
        self.together = together
        self.now_ms = 0
        self.flush_calls = FlushCalls(who)
        self.ceased = False
        self.company = Company(who)
        self.unrecorded: list[View] = []  # the views that it has installed, and in which it takes no part so far

    # -- Looking --------------------------------------------------------------------------------

    @property
    def processes(self) -> list[Address]:
        """The processes that run at this site, by their numbers."""
        return sorted(self.groups.running)

    @property
    def flushes(self) -> dict[int, tuple[Address, int]]:
        """The calls of ``flush`` that have not returned: process and ticket, numbered."""
        return dict(enumerate(self.flush_calls.pending(), 1))

    @property
    def contacts(self) -> tuple[Address, ...]:
        """The sites that the next incarnation of this machine can ask to join: the latest that this one knows of."""
        sites = self.views.current.sites if self.views.known else self.views.contacts
        return tuple(site for site in sites if site.site != self.who.site)

    def lookup(self, name: str, process: Address | None = None) -> Group | Unknown | None:
        """The group of this symbolic name, with its view and its configuration; None if there is none.

        A site that has just joined is told which groups there are a moment later; until then, this returns
        ``Unknown.NOT_KNOWN_YET``. With ``process``, the answer is what that process has been told, which may wait for
        the state of another group; otherwise, what the group's members at this site have been told. Nobody is shown the
        credentials.
        Paper: Birman and Joseph 1987, sections 3.2 (pg_lookup) and 3.3 (conf_read).
        """
        if not self.groups.informed:
            return Unknown.NOT_KNOWN_YET
        if (group := self.groups.lookup(name)) is None:
            return None
        members = [p for p in group.view.members if p in self.groups.running]
        return replace(self.telling.as_told(group, [process] if process else members), credentials="")

    @property
    def may_multicast(self) -> bool:
        """Whether a process can multicast now without waiting for earlier multicasts to become stable.

        If not, a process may still multicast, but the request waits. When too many of its requests wait, it is refused.
        What a process has asked for that waits for something itself does not count.
        """
        waiting = self.transfers.waiting()
        return not self.multicasts.held_back() and self.groups.next_request(waiting, self._expects) is None

    def check(self, source: Address, payload: Payload) -> None:
        """Raise ``RemoteProtocolError`` for a payload that no correct site sends, such as one for a foreign process."""
        if is_packet(payload):
            self.multicasts.check(source, payload)
            if type(payload) in WITH_MESSAGES:
                self.groups.check(payload)
        elif isinstance(payload, TransferPacket):
            self.transfers.check(source, payload)
        elif isinstance(payload, FlushPacket):
            self.flush_calls.check(source, payload)
        elif isinstance(payload, ViewsMessage):
            self.views.check(source, payload)

    # -- Inputs: of the environment -------------------------------------------------------------

    def found(self, now_ms: int = 0) -> list[SiteEffect]:
        """Start with the founding view."""
        self.now_ms = now_ms
        view = self.views.view
        assert view is not None
        return self._run([*self.groups.found(_as_view(view)), *self._agreed(view, ())])

    def here_or_joining(self, view: View) -> frozenset[Address]:
        """Return the sites of this view, and those of the last one that the site knows already."""
        latest = self.views.view
        return frozenset({*view.members, *(latest.sites if latest else ())})

    def join(self, contacts: tuple[Address, ...]) -> list[SiteEffect]:
        """Ask these sites to add this one; the caller knows them from before."""
        return self._run(self.views.join(contacts))

    def suspect(self, site: Address, now_ms: int = 0) -> list[SiteEffect]:
        """Take a suspicion of the failure detector, which may be wrong."""
        self._tell_time(now_ms)
        return self._run(self.views.suspect(site))

    def trust(self, site: Address) -> list[SiteEffect]:
        """Withdraw a suspicion. With a failure detector, only a packet from the site does that: it may have crashed."""
        return [] if self.detector else self._run(self.views.trust(site))

    def received(self, source: Address, payload: Payload, now_ms: int = 0) -> list[SiteEffect]:
        """Take a packet from another site. Every packet shows that its sender is running.

        A datagram may contain several packets. If one of them makes this site cease, the rest are ignored.
        Errors: ``RemoteProtocolError`` for a packet that no correct site sends; the state is then unchanged.
        """
        if self.ceased:
            return []
        if is_packet(payload):  # the most frequent input by far
            self.multicasts.check(source, payload)
            if has_messages := type(payload) in WITH_MESSAGES:
                self.groups.check(payload)
            if now_ms > self.now_ms:
                self._tell_time(now_ms)
            alive = self.heard(source, now_ms) if self.detector else []
            if has_messages:
                for m in messages_in(payload):
                    if type(m.payload) is KillGroup:
                        alive += self._before_kill(m)
            return alive + self._run(self.multicasts.take(source, payload))
        self.check(source, payload)
        self._tell_time(now_ms)
        alive = self.heard(source, now_ms)
        if isinstance(payload, Heartbeat):
            return alive
        if isinstance(payload, Unheard):
            told = self.detector.told(source, payload.sites, now_ms) if self.detector else []
            return alive + self._run(self._judged(told))
        if isinstance(payload, TransferPacket):
            return alive + self._passed(self.transfers.packet_received(source, payload, self.groups.directory))
        if isinstance(payload, FlushPacket):
            self.flush_calls.packet_received(source, payload)
            return alive + self._run(())
        assert isinstance(payload, SiteMessage)
        return alive + self._run(self._about_views(source, payload))

    def heard(self, source: Address, now_ms: int) -> list[SiteEffect]:
        """Note that a site is running."""
        if self.detector is None or self.ceased:
            return []
        if now_ms > self.now_ms:
            self._tell_time(now_ms)
        judged = self.detector.heard(source, now_ms)
        return self._run(self._judged(judged)) if judged else []

    def overheard(self, source: Address) -> list[SiteEffect]:
        """Note that a site has sent something to this machine, perhaps to an earlier incarnation."""
        dismissal = self.views.heard(source)
        return self._run(dismissal) if dismissal else []

    def count_on(self, witnesses: Iterable[Address], written_off: Iterable[Address] = ()) -> list[SiteEffect]:
        """Go on without a majority, with the votes of these witnesses, or without these sites."""
        return self._run(self.views.count_on(witnesses, written_off))

    def testified(self, witness: Address, answer: ViewsMessage) -> list[SiteEffect]:
        """Take the answer to ``views.summon``. Unlike a packet, it does not show that its sender runs."""
        return self._run(self.views.message_received(witness, answer))

    def timer_fired(self, timer: str, now_ms: int = 0) -> list[SiteEffect]:
        """React to a timer of this site; a stale one is ignored."""
        self._tell_time(now_ms)
        if timer == GATHER:
            self.company.timer_fired()
            return self._run(())
        if timer == BEAT:
            return self._run(self._judged(self.detector.timer_fired(timer, now_ms))) if self.detector else []
        if timer == JOIN:
            return self._run(self.views.timer_fired(timer))
        return self._run(self.multicasts.timer_fired(timer))

    # -- Inputs: of the processes ---------------------------------------------------------------

    def start(self, process: Address) -> list[SiteEffect]:
        """Start a process at this site; it is in no group."""
        return self._run(self.groups.start(process))

    def process_crashed(self, process: Address) -> list[SiteEffect]:
        """Note that a local process has crashed, which its site knows for certain.

        What it has multicast before goes out, as far as it waits for company only.
        """
        out = self._hurry() if self.groups.requests.of(process) else []
        noticed = self.groups.process_crashed(process)
        self.flush_calls.process_crashed(process)
        self.monitors.process_gone(process)
        following = self._tell(self.telling.process_gone(process), out)
        return out + self._run([*following, *noticed])

    def create_group(self, process: Address, name: str, credentials: str = "") -> list[SiteEffect]:
        """Found a group for a process, with the credentials that others need to join it.

        The process gets the group's first view; or ``Refuse``, if the name is in use.
        Paper: Birman and Joseph 1987, section 3.2 (pg_create).
        """
        return self._request(Creating(process=process, name=name, credentials=credentials))

    def join_group(
        self, process: Address, name: str, credentials: str = "", *, create: bool = False, with_state: bool = False
    ) -> list[SiteEffect]:
        """Let a process join the group of this name.

        Arguments: with ``create``, the group is founded if there is none; with ``with_state``, the process gets the
        group's state.
        Effects: the process gets a view of the group. If it asked for the state, ``GiveState`` or ``StateLost`` comes
        first. If it cannot join, it gets ``Refuse`` with the reason.
        Paper: Birman and Joseph 1987, section 3.2 (pg_join, join_and_xfer).
        """
        joining = Joining(process=process, name=name, credentials=credentials, create=create, with_state=with_state)
        return self._request(joining)

    def state_taken(self, process: Address, group: Address, view: int, blocks: Blocks) -> list[SiteEffect]:
        """Take the blocks of a process's state, for which ``TakeState`` asked."""
        return self._passed(self.transfers.state_taken(process, group, view, blocks))

    def state_withheld(self, process: Address, group: Address) -> list[SiteEffect]:
        """Note that a process which has left a group will not answer ``TakeState``: joiners ask the next member."""
        return self._passed(self.transfers.state_withheld(process, group))

    def bulk_received(self, block: StateBlock) -> list[SiteEffect]:
        """Take a block of a state from a bulk channel (``OpenBulk``)."""
        return self._passed(self.transfers.bulk_received(block))

    def bulk_broken(self, process: Address, group: Address, *, kept: bool = True) -> list[SiteEffect]:
        """React to a broken bulk channel to a local joiner; ``kept`` says whether it can keep the received blocks."""
        return self._passed(self.transfers.bulk_broken(process, group, kept=kept))

    def leave_group(self, process: Address, group: Address) -> list[SiteEffect]:
        """Let a process leave a group, after its earlier multicasts."""
        return self._request(Changing(process=process, change=LeaveGroup(group=group, process=process)))

    def add_member(self, process: Address, other: Address, group: Address) -> list[SiteEffect]:
        """Add another running process to a group, for a member. The other need not ask, and does not get the state.

        All members get a view with the new member, as for a join; or the member gets ``Refuse`` with the reason.
        Paper: Birman and Joseph 1987, section 3.2 (pg_addmember).
        """
        if isinstance(other, Address) and other.kind is not Kind.PROCESS:
            raise LocalProtocolError(f"expected the address of a process as the new member; {other} came")
        change = EnrolProcess(group=group, process=other, by=process)
        return self._request(Changing(process=process, change=change))

    def kill_group(self, process: Address, group: Address, credentials: str = "") -> list[SiteEffect]:
        """Stop all members of a group, for a process that is a member or has the group's credentials.

        Any other process gets ``Refuse``.
        Paper: Birman and Joseph 1987, section 3.2 (pg_kill).
        """
        self.company.hurries = True  # what waits for company goes first: its senders may be members
        try:
            return self._request(Killing(process=process, group=group, credentials=credentials))
        finally:
            self.company.hurries = False

    def configure(self, process: Address, group: Address, key: str, value: str) -> list[SiteEffect]:
        """Set a part of a group's configuration, for a member, at a point where no multicast to the group is pending.

        Paper: Birman and Joseph 1987, section 3.3 (conf_update).
        """
        change = Configure(group=group, process=process, key=key, value=value)
        return self._request(Changing(process=process, change=change))

    def multicast(
        self,
        process: Address,
        to: Iterable[Address],
        payload: str | SymbolTable,
        kind: str = "cbcast",
        cached: Iterable[tuple[Address, int]] = (),
        now_ms: int | None = None,
        *,
        more: bool = False,
    ) -> list[SiteEffect]:
        """Multicast a message of a process, without waiting for its delivery.

        Arguments: ``to`` mixes groups and processes freely; ``payload`` is a message, or text for one; ``kind`` is
        ``"cbcast"``, ``"abcast"``, ``"uniform"`` or ``"gbcast"``; ``cached`` has the numbers of the group views that
        the process knows. For each stale one, the process gets ``CorrectCache``; the message goes to the current
        members in any case; ``now_ms`` is the time, if the caller knows it; with ``more``, the caller is about to
        multicast again, and this one waits for the next call without ``more``, for another input of the site, or for a
        millisecond.
        While an ABCAST to the same destinations is on its way, further ones wait, and travel together then. So do
        CBCASTs for a millisecond after one, if the caller gives the time. Carry out the effects of each call: they may
        set a timer that ends the waiting.
        Errors: ``LocalProtocolError`` for a message with system fields, which only sites may set; or if too many
        requests wait at this site, which ``may_multicast`` tells beforehand.
        """
        request = Multicasting(
            process=process,
            to=tuple(to),
            kind=kind,  # type: ignore[arg-type]  # whether it is one is checked below
            payload=as_message(payload),
            cached=tuple(cached),
        )
        later_ms = now_ms if now_ms is not None and now_ms > self.now_ms else None
        if not is_plain(request, self.call_bytes_max):
            check_size(checked(request), self.call_bytes_max)
        waits = (more or not self.company.more) and self.groups.requests.joins(request)  # behind others of its process
        effects = [] if waits else self.groups.request(request)
        self.company.is_timed = now_ms is not None  # only now: a call that is refused changes nothing
        if later_ms is not None:
            self._tell_time(later_ms)
        return [] if waits else self._begin(request, effects, more=more)

    def multicast_many(
        self, process: Address, to: Iterable[Address], payloads: Iterable[str | SymbolTable], kind: str = "cbcast"
    ) -> list[SiteEffect]:
        """Multicast these messages in their order, for little more than the cost of one: they travel together.

        Errors: those of ``multicast``; also for GBCASTs, and for more than 256 KiB. Then none is multicast.
        """
        request = in_one_request(process, to, payloads, kind, self.call_bytes_max)
        return self._begin(request, self.groups.request(request)) if request else []

    def flush(self, process: Address, ticket: int) -> list[SiteEffect]:
        """Tell a process when all its multicasts so far are delivered everywhere.

        Effects: the process gets ``CompleteFlush`` with this ``ticket``.

        Paper: Birman and Joseph 1987, section 3.4.
        """
        return self._request(Flushing(process=process, ticket=ticket))

    # -- Helpers --------------------------------------------------------------------------------

    def _request(self, request: Request) -> list[SiteEffect]:
        check_size(checked(request), self.call_bytes_max)
        return self._begin(request, self.groups.request(request))

    def _begin(self, request: Request, effects: list[GroupsEffect], *, more: bool = False) -> list[SiteEffect]:
        """Begin what can begin now that the groups have this request."""
        if more and not self.groups.requests.is_full(request.process):
            self.company.more = True
            return [*self.company.gather()]
        is_due = self.groups.has_news and not self.groups.requests.waits_for_company(request, self._expects)
        if is_due or self.company.more:
            self.company.more = False
            return self._run(effects)
        self.multicasts.patient = True  # there is something to begin before the epoch is closed
        return [*self.company.gather()] if self.company.begun else []

    def _tell_time(self, now_ms: int) -> None:
        """Note what time it is. What has begun before is not of just now any more."""
        if now_ms > self.now_ms:
            self.now_ms = now_ms
            if self.company.begun:
                self.company.begun.clear()

    def _expects(self, request: Multicasting) -> bool:
        return self.company.expects(request, self.multicasts)

    def _hurry(self) -> list[SiteEffect]:
        """Begin what waits for company only: soon, it may have to wait for more, or its sender may have stopped."""
        if not self.groups.requests:
            return []
        self.company.hurries = True
        begun = self._settle(())
        self.company.hurries = False
        return begun

    def _before_kill(self, kill: Message) -> list[SiteEffect]:
        """Begin what waits for company: a call for the end of a group has come."""
        begun = self._hurry()
        if self.who in kill.to and not self.multicasts.has_delivered(kill.id):
            self.company.kills.add(kill.id)
        return begun

    def _passed(self, effects: Iterable[TransferEffect]) -> list[SiteEffect]:
        """Return the effects of the transfers, and begin the requests of processes that no longer wait for a state."""
        out: list[SiteEffect] = []
        following = self._tell(self.telling.handed_over(effects), out)
        return out + self._run(following)

    def _notify(self, notices: Iterable[Notify], hearers: Collection[Address], out: list[SiteEffect]) -> None:
        """Notify monitors: each in its place among what its process is told, or these processes if it has none."""
        for notice in notices:
            owner = self.monitors.owners.get(notice.ticket)
            out.extend(self.telling.notify(notice, (owner,) if owner else hearers))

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

    def _run(self, effects: Sequence[_Effect]) -> list[SiteEffect]:
        """Carry out the effects that stay inside the site, in order, and return the others."""
        out = self._settle(effects)
        if self.detector and self.views.known and (doubts := self.detector.doubt(self.views.suspects, self.now_ms)):
            out += self._settle(self._judged(doubts))
        if self.company.begun and self.groups.requests.length:
            out += self.company.gather()
        if self.flush_calls.calls or self.flush_calls.asked:
            self._return_flushes(out)
        return out

    def _return_flushes(self, out: list[SiteEffect]) -> None:
        """Return from the calls of ``flush`` that are done, and answer the questions of other sites about theirs."""
        at = self.multicasts.current, self.multicasts.epoch
        for done in self.flush_calls.settle(self._lacks, at, closing=self.multicasts.frozen):
            out += self._settle(
                self.groups.return_flush(done.process, done.number, done.ticket)
                if isinstance(done, Returned)
                else [done]
            )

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

    def _about_views(self, source: Address, message: SiteMessage) -> list[SiteViewsEffect]:
        """Take a message about views. Without a failure detector, adopt the suspicions that another site reports."""
        effects = self.views.message_received(source, message)
        if self.detector or not isinstance(message, Report) or message.views[-1] != self.views.view:
            return effects
        suspected = [change.who for change in message.wanted if change.change == "fail" and change.who != self.who]
        return effects + self.views.judge(suspected)

    def _settle(self, effects: Sequence[_Effect]) -> list[SiteEffect]:
        out: list[SiteEffect] = []
        done = self._carry_out_plainly(effects, out) if effects and not self.ceased else 0
        if done == len(effects) and not self.multicasts.patient and self.groups.is_idle():
            return out  # mostly, nothing else is to be done
        groups, multicasts = self.groups, self.multicasts
        work: deque[_Effect] = deque(effects[done:])
        while not self.ceased:
            if work:
                if following := self._carry_out(work.popleft(), out):
                    work.extendleft(reversed(following))
                continue
            is_idle = groups.is_idle()
            if multicasts.frozen:
                multicasts.patient = not is_idle and groups.has_to_begin(self.transfers.waiting(), self._as_told)
                break
            if not is_idle and (begun := self._take_up()) is not None:
                work.extend(begun)
            elif multicasts.patient and (closing := multicasts.go_on()):
                work.extend(closing)
            else:
                multicasts.patient = not is_idle
                break
        return out

    def _carry_out_plainly(self, effects: Sequence[_Effect], out: list[SiteEffect]) -> int:
        """Carry out effects as long as nothing can follow from them inside the site; return how many that were."""
        done = 0
        for effect in effects:
            if type(effect) is Send:
                for site in effect.to:
                    out.append(SendToSite(to=site, payload=effect.packet))
            elif type(effect) is Deliver:
                content = effect.message.payload
                if type(content) is not ProcessMessage and type(content) is not Gathered:
                    break
                if self.unrecorded or not self.telling.is_direct:
                    break
                if self.together and type(content) is Gathered and not self.groups.newcomers.unwelcomed:
                    for process in self.groups.reached(content.to)[1]:
                        out.append(ForProcess(process=process, effect=DeliverTogether(gathered=content)))
                else:
                    out += self.groups.deliver(content)  # type: ignore[arg-type]  # all are for processes
            elif type(effect) is SendToSite or type(effect) is ActionTaken:
                out.append(effect)
            elif type(effect) is RecordMulticast:
                assert isinstance(effect.message, Message)
                self._record(effect.message, out)
            elif type(effect) is SetTimer:
                out.append(SetTimerFor(owner=self.who, timer=effect))
            else:
                break
            done += 1
        return done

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

    def _as_told(self, group: Group, process: Address) -> Group:
        return self.telling.as_told(group, [process])

    def _carry_out(self, effect: _Effect, out: list[SiteEffect]) -> list[_Effect]:
        """Carry out one effect; return the effects that follow from it, which come before all others."""
        if type(effect) in _PLAIN and self._carry_out_plainly((effect,), out):
            return []
        if type(effect) is Deliver:
            assert isinstance(effect.message, Message)
            return self._delivered(effect.message, out)
        if type(effect) is MulticastToSites:
            begun = self._multicast(effect)
            return begun[self._carry_out_plainly(begun, out) :]
        match effect:
            case ForProcess(process=process):
                if process in self.groups.running:  # it may have been killed in this step
                    return self._tell(self.telling.tell(effect, self.groups.before), out)
            case BeginEpoch():
                return [*self.groups.epoch_over()]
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

    def _multicast(self, effect: MulticastToSites) -> list[_Effect]:
        """Multicast something to sites."""
        content = effect.content
        invites = effect.kind == "cbcast" and self.company.is_timed
        if invites and isinstance(content, (ProcessMessage, Gathered)) and not travels_alone(weight(content)):
            self.company.begun.add(content.to)
        return [*self.multicasts.multicast(content, effect.to, effect.kind)]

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

    def _delivered(self, message: Message, out: list[SiteEffect]) -> list[_Effect]:
        """Hand a message of a site to the groups."""
        if self.company.kills:
            self.company.kills.discard(message.id)
        effects = self.groups.delivered(message)
        if self.unrecorded:
            self._record_views(out)
        return [*effects]

    def _record_views(self, out: list[SiteEffect]) -> None:
        """Record the views of the sites in which this one takes part.

        A site that joins takes part when an older one, which has installed the view, has told it the directory. If none
        is left, the system begins anew: nobody goes on from the view before, and the first to be recorded is the next.
        """
        if self.unrecorded and self.groups.informed:
            out.extend(RecordSiteView(view=view) for view in self.unrecorded if view.id > self.groups.beginning)
            self.unrecorded.clear()

    def _agreed(self, view: SiteView, before: tuple[Address, ...]) -> list[_Effect]:
        """Tell the failure detector and the multicast protocols of the next agreed view of the sites."""
        watched = self.detector.watch(view.sites, self.now_ms) if self.detector else []
        continuing = tuple(site for site in view.sites if site in before)
        return [*watched, *self.multicasts.told(_as_view(view), continuing)]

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


def _as_view(view: SiteView) -> View:
    """A view of the sites, in the form that the multicast protocols use."""
    return View(id=view.id, members=view.sites)


def _as_site_view(view: View) -> SiteView:
    return SiteView(id=view.id, sites=view.members)
