"""A site: one instance of the protocols, which serves all processes of the site.

A site agrees with the other sites on their views, multicasts to them, keeps the process groups, and knows for certain
which of its own processes have crashed. This module has its inputs; ``layers`` has what follows from them inside.
A site does no I/O: its driver carries out the effects in order and calls it back.

Spec: the composition of SiteViews with Gbcast (and Abcast, CbcastLists, Flush), and Groups and StateTransfer on top.
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from vsync.actions import ActionTaken
from vsync.effects import (
    GroupsEffect,
    SendToSite,
    SiteEffect,
)
from vsync.errors import InputError, LocalProtocolError
from vsync.messages import (
    PACKETS,
    WITH_MESSAGES,
    Configure,
    EnrolProcess,
    FlushPacket,
    Heartbeat,
    LeaveGroup,
    Payload,
    SiteMessage,
    StateBlock,
    TransferPacket,
    Unheard,
    ViewsMessage,
    is_packet,
)
from vsync.protocols.company import GATHER
from vsync.protocols.failure_detector import BEAT, Pace
from vsync.protocols.site_views import JOIN
from vsync.protocols.state_transfer import Blocks, Limits
from vsync.protocols.waiting_requests import in_one_request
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
from vsync.site.layers import as_view
from vsync.site.queries import SiteQueries
from vsync.symbol_table import SymbolTable, as_message
from vsync.types import Address, Kind, SiteView
from vsync.wire.sizes import CALL_BYTES_LIMIT, CALL_BYTES_MAX, check_size


class Site(SiteQueries):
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
        super().__init__(who, founding, recording=recording, pace=pace, limits=limits, together=together)
        self.call_bytes_max = call_bytes_max

    # -- Looking --------------------------------------------------------------------------------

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
        return self._run([*self.groups.found(as_view(view)), *self._agreed(view, ())])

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
        if type(payload) in PACKETS:  # the most frequent input by far
            packet: Any = payload
            self.multicasts.check(source, packet)
            kills = self.groups.check(packet) if type(packet) in WITH_MESSAGES else ()
            if now_ms > self.now_ms:
                self._tell_time(now_ms)
            first = self.heard(source, now_ms) if self.detector else []
            for kill in kills:
                first += self._before_kill(kill)
            return self._run(self.multicasts.take(source, packet), first)
        self.check(source, payload)
        self._tell_time(now_ms)
        alive = self.heard(source, now_ms)
        if isinstance(payload, Heartbeat):
            return alive
        if isinstance(payload, Unheard):
            told = self.detector.told(source, payload.sites, now_ms) if self.detector else []
            return self._run(self._judged(told), alive)
        if isinstance(payload, TransferPacket):
            return alive + self._passed(self.transfers.packet_received(source, payload, self.groups.directory))
        if isinstance(payload, FlushPacket):
            self.flush_calls.packet_received(source, payload)
            return self._run((), alive)
        assert isinstance(payload, SiteMessage)
        return self._run(self._about_views(source, payload), alive)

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

    def restrict(self, excludable: Iterable[Address], spared: Iterable[Address] = ()) -> list[SiteEffect]:
        """Say which sites this one may vote out of its view, and which it is not to propose for that."""
        return self._run(self.views.restrict(excludable, spared))

    def testified(self, witness: Address, answer: ViewsMessage) -> list[SiteEffect]:
        """Take the answer to ``views.summon``. Unlike a packet, it does not show that its sender runs."""
        return self._run(self.views.message_received(witness, answer))

    def summon(self) -> list[SiteEffect]:
        """Ask the witnesses for their votes. Witnesses have no links: the driver sends the packets itself."""
        return [effect for effect in self.views.summon() if isinstance(effect, SendToSite | ActionTaken)]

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
        if not is_plain(request, self.call_bytes_max):
            check_size(checked(request), self.call_bytes_max)
        waits = (more or not self.company.more) and self.groups.requests.joins(request)  # behind others of its process
        if not waits:
            self.groups.admit(request)
        self.company.is_timed = now_ms is not None  # only now: a call that is refused changes nothing
        if now_ms is not None and now_ms > self.now_ms:
            self._tell_time(now_ms)
        return [] if waits else self._begin_multicast(request, more=more)

    def multicast_many(
        self, process: Address, to: Iterable[Address], payloads: Iterable[str | SymbolTable], kind: str = "cbcast"
    ) -> list[SiteEffect]:
        """Multicast these messages in their order, for little more than the cost of one: they travel together.

        Errors: those of ``multicast``; also for GBCASTs, and for more than 256 KiB. Then none is multicast.
        """
        request = in_one_request(process, to, payloads, kind, self.call_bytes_max)
        if request is None:
            return []
        self.groups.admit(request)
        return self._begin_multicast(request)

    def flush(self, process: Address, ticket: int) -> list[SiteEffect]:
        """Tell a process when all its multicasts so far are delivered everywhere.

        Effects: the process gets ``CompleteFlush`` with this ``ticket``.

        Paper: Birman and Joseph 1987, section 3.4.
        """
        return self._request(Flushing(process=process, ticket=ticket))

    def monitor_sites(self, ticket: int, number: int | None = None, *, owner: Address | None = None) -> None:
        """Monitor all sites, or all incarnations of the site with this number, under a ticket that is not in use."""
        self.monitors.monitor_sites(ticket, number, owner=owner)

    def monitor_group(
        self, ticket: int, group: Address, process: Address | None = None, *, owner: Address | None = None
    ) -> None:
        """Monitor all members of a group, or one of them, under a ticket that is not in use."""
        self.monitors.monitor_group(ticket, group, process, owner=owner)

    def cancel_monitor(self, ticket: int) -> None:
        """Stop the monitor with this ticket."""
        self.monitors.cancel(ticket)

    # -- Helpers --------------------------------------------------------------------------------

    def _request(self, request: Request) -> list[SiteEffect]:
        check_size(checked(request), self.call_bytes_max)
        return self._begin(request, self.groups.request(request))

    def _begin_multicast(self, request: Multicasting, *, more: bool = False) -> list[SiteEffect]:
        """Begin a multicast at once, if nothing else waits and it need not either; else let it take its turn."""
        groups, multicasts = self.groups, self.multicasts
        if (
            not (more or self.company.more or self.ceased or multicasts.outgoing or self.transfers.anyone_waits())
            and groups.is_next(request.process)
            and multicasts.may_begin_now(request.kind, groups.reached(request.to)[0])
            and not self.company.expects(request, multicasts)
        ):
            return self._run(groups.begin_multicast(request))
        return self._begin(request, groups.request(request), more=more)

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
