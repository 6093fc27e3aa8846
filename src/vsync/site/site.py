"""A site: one instance of the protocols, which serves all processes of a node.

A node may run many processes in many groups. If each of them detected failures and ordered messages for itself, that
work would be repeated for each. So only *sites* run the protocols. A site is one incarnation of a node. It agrees with
the other sites on their views, multicasts for its processes, and keeps the groups.

This module has the inputs of a site. Most of them check their arguments, call one state machine, and give its effects
to ``Layers.run``. That passes them through the other state machines, and returns the effects that are left for the
*driver*: the simulator or node that does the I/O. For example, ``multicast`` queues a request of a process, and ``run``
turns it into ``SendToSite`` effects. At another site, ``received`` takes the packet, and ``run`` turns its delivery
into a ``ForProcess`` effect for each local recipient.

The base class, in ``queries``, has what a driver may ask, and these state machines::

    detector     suspects silent sites; None if the driver calls suspect() itself
    views        agrees on the views of the sites
    multicasts   the flush, CBCAST, ABCAST and GBCAST among the sites
    groups       the process groups, and the calls of the local processes
    transfers    gives a process that joins a group the state of that group
    monitors     notifications of failures and joins

The call ``flush`` waits until a process's multicasts are delivered, and a ``FlushPacket`` belongs to that call. The
flush before a view change is another thing, and happens inside ``multicasts``.

A *ticket* is a number that the caller chooses, and that comes back with the answer. The *list of nodes* is the
configured membership, which each view carries; its *voters* count towards a majority. A *bulk channel* is a connection
of its own for a large state.

Spec: System.
Paper: Birman and Joseph 1987, sections 2.1 and 4.
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.actions import ActionTaken
from vsync.effects import SendToSite, SiteEffect, TransferEffect
from vsync.errors import InputError, LocalProtocolError, RemoteProtocolError
from vsync.messages import (
    WITH_MESSAGES,
    Configure,
    DirectReply,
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
from vsync.protocols.failure_detector import BEAT, Pace
from vsync.protocols.site_views import JOIN
from vsync.protocols.site_views.definitions import relist
from vsync.protocols.state_transfer import Blocks, Limits
from vsync.requests import Changing, Creating, Flushing, Joining, Killing, Multicasting, Request, checked, is_plain
from vsync.site.batching import BATCH_TIMER
from vsync.site.layers import Layers, as_view
from vsync.site.queries import SiteQueries
from vsync.symbol_table import SymbolTable, as_message
from vsync.types import Address, Kind, NodeList, SiteView
from vsync.wire.sizes import CALL_BYTES_LIMIT, CALL_BYTES_MAX, check_size


class Site(SiteQueries):
    """The protocols of one incarnation of a site, without I/O.

    Each input returns a list of effects, which the driver carries out in order. The calls of a process raise
    ``LocalProtocolError`` if it does not run here or an argument is wrong, and then change nothing. ``now_ms`` is the
    time in milliseconds, by any monotonic clock.

    Args:
        who: The address of the site.
        initial_view: The first view of the system, if this site is in it.
        recording: Whether each action adds a record of itself to the effects.
        pace: Lets the site detect failures itself. Every input that has ``now_ms`` must then be given the time.
        limits: The limits of state transfers.
        call_bytes_max: How many bytes a process may hand in with one call, up to 8 MiB.
        recording_flushes: Whether the recipients of the packets of ``flush`` are recorded too, as at a node.

    Raises:
        InputError: ``call_bytes_max`` is out of range.
    """

    arrivals: list[Payload] | None = None  # a replay puts a list here, to which `received` adds each packet

    def __init__(
        self,
        who: Address,
        initial_view: SiteView | None = None,
        *,
        recording: bool = True,
        pace: Pace | None = None,
        limits: Limits | None = None,
        call_bytes_max: int = CALL_BYTES_MAX,
        recording_flushes: bool = False,
    ) -> None:
        if not 1 <= call_bytes_max <= CALL_BYTES_LIMIT:
            raise InputError(f"call_bytes_max is {call_bytes_max}: give a number from 1 to {CALL_BYTES_LIMIT}")
        super().__init__(Layers(who, initial_view, recording=recording, pace=pace, limits=limits))
        self._layers.recording_flushes = recording_flushes
        self.call_bytes_max = call_bytes_max  # how many bytes a process may hand in with one call

    # -- Membership of sites --------------------------------------------------------------------

    def bootstrap(self, now_ms: int = 0) -> list[SiteEffect]:
        """Start a new system, with the view that was given as ``initial_view``."""
        layers, view = self._layers, self.views.view
        assert view is not None
        layers.now_ms = now_ms
        return layers.run([*self.groups.bootstrap(as_view(view)), *layers.view_agreed(view, ())])

    def join(self, contacts: tuple[Address, ...]) -> list[SiteEffect]:
        """Ask these sites of a running system to add this one."""
        return self._layers.run(self.views.join(contacts))

    def suspect(self, site: Address, now_ms: int = 0) -> list[SiteEffect]:
        """Take a suspicion that a site has failed, which may be wrong."""
        self._advance_time(now_ms)
        return self._layers.run(self.views.suspect(site))

    def trust(self, site: Address) -> list[SiteEffect]:
        """Withdraw a suspicion. A site with a failure detector ignores this call, and leaves that to the detector."""
        # The suspect may really have crashed. The detector reports each suspicion only once, so if a caller could
        # withdraw it, the crashed site would be trusted for good.
        return [] if self.detector else self._layers.run(self.views.trust(site))

    def change_nodes(self, nodes: NodeList) -> list[SiteEffect]:
        """Ask for a view with this list of nodes. Nothing happens unless it is the next version, and keeps a voter."""
        return self._layers.run(self.views.ask(relist(self.who, nodes)))

    def restrict(self, excludable: Iterable[Address], spared: Iterable[Address] = ()) -> list[SiteEffect]:
        """Say which sites this one may vote out of its view, and which it must not propose for exclusion.

        A driver with leases calls this as they expire. Until the first call, any site may be voted out.
        """
        return self._layers.run(self.views.restrict(excludable, spared))

    def require_voters(self, voters_min: int) -> list[SiteEffect]:
        """Say how many voters must accept a change of the list of nodes."""
        return self._layers.run(self.views.require_voters(voters_min))

    def allow_for_older_nodes(self, are_left: bool) -> list[SiteEffect]:
        """Say whether to keep from new sites which processes have failed. Only the replay of a recording calls this.

        Releases 0.7.0 to 0.12.0 have recorded this input while a node of 0.6.0 or earlier was left.
        """
        self.groups.has_older_peers = are_left
        return self._layers.run(())

    def count_on(self, witnesses: Iterable[Address], evicted: Iterable[Address] = ()) -> list[SiteEffect]:
        """Continue without a running majority: with the votes of these witnesses, or without these lost sites.

        A witness votes for a crashed site, from the votes that this site had stored.
        """
        return self._layers.run(self.views.count_on(witnesses, evicted))

    def summon(self) -> list[SiteEffect]:
        """Ask the witnesses for their votes. Witnesses have no links: the driver sends the packets itself."""
        return [effect for effect in self.views.summon() if isinstance(effect, SendToSite | ActionTaken)]

    def testified(self, witness: Address, answer: ViewsMessage) -> list[SiteEffect]:
        """Take the answer to ``summon``. Unlike a packet, it does not show that its sender is running."""
        return self._layers.run(self.views.message_received(witness, answer))

    # -- Packets and timers ---------------------------------------------------------------------

    def check(self, source: Address, payload: Payload) -> None:
        """Raise ``RemoteProtocolError`` for a payload that no correct site sends, such as one for a foreign process."""
        if is_packet(payload):
            self.multicasts.check(source, payload)
            self.groups.check(payload)
        elif isinstance(payload, DirectReply):
            self._layers.replies.check(source, payload)
        elif isinstance(payload, TransferPacket):
            self.transfers.check(source, payload)
        elif isinstance(payload, FlushPacket):
            self._layers.flush_calls.check(source, payload)
        elif isinstance(payload, ViewsMessage):
            self.views.check(source, payload)
        elif not isinstance(payload, Payload):
            raise RemoteProtocolError(f"invalid packet: no site sends a {type(payload).__name__}")

    def received(self, source: Address, payload: Payload, now_ms: int = 0) -> list[SiteEffect]:
        """Take a packet from another site. It also shows that its sender is running.

        A site that has shut down ignores it. Raises ``RemoteProtocolError`` for a packet that no correct site sends,
        and then changes nothing.
        """
        if self.arrivals is not None:
            self.arrivals.append(payload)
        layers = self._layers
        if layers.ceased:
            return []
        # In both branches, all checks come before `heard`, so that a refused packet changes nothing.
        if is_packet(payload):  # a packet of the multicast protocols
            self.multicasts.check(source, payload)
            # This check also returns the calls to kill a group. A killed process loses its queued requests, so the
            # multicasts that wait for a batch are sent first.
            kills = self.groups.check(payload) if type(payload) in WITH_MESSAGES else ()
            out = self.heard(source, now_ms)
            for kill in kills:
                out += layers.send_batches()
                layers.requests.kill_received(kill)
            return layers.run(self.multicasts.take(source, payload), out)
        self.check(source, payload)
        out = self.heard(source, now_ms)
        if isinstance(payload, DirectReply):
            return layers.pass_replies(layers.replies.received(payload), out)
        if isinstance(payload, Heartbeat):
            return out
        if isinstance(payload, Unheard):  # the sender reports which sites it does not hear
            reported = self.detector.told(source, payload.sites, now_ms) if self.detector else []
            return layers.run(layers.membership.detected(reported), out)
        if isinstance(payload, TransferPacket):
            return out + self._run_transfers(self.transfers.packet_received(source, payload, self.groups.directory))
        if isinstance(payload, FlushPacket):
            layers.flush_calls.packet_received(source, payload)
            return layers.run((), out)
        assert isinstance(payload, SiteMessage)
        return layers.run(layers.membership.message_received(source, payload), out)

    def heard(self, source: Address, now_ms: int) -> list[SiteEffect]:
        """Note that a site is running."""
        layers = self._layers
        if self.detector is None or layers.ceased:
            return []
        # This is `_advance_time`, inlined because it runs for every packet.
        if now_ms > layers.now_ms:
            layers.now_ms = now_ms
        effects = self.detector.heard(source, now_ms)
        return layers.run(layers.membership.detected(effects)) if effects else []

    def overheard(self, source: Address) -> list[SiteEffect]:
        """Note that a site has sent something to this site's address, perhaps to an earlier incarnation.

        If that site is not in the view, it is sent the view, from which it learns that it has been excluded.
        """
        dismissal = self.views.heard(source)
        return self._layers.run(dismissal) if dismissal else []

    def timer_fired(self, timer: str, now_ms: int = 0) -> list[SiteEffect]:
        """React to a timer of this site; a stale one is ignored."""
        layers = self._layers
        self._advance_time(now_ms)
        if timer == BATCH_TIMER:
            layers.requests.timer_fired()
            return layers.run(())
        if timer == BEAT:
            detector = self.detector
            return layers.run(layers.membership.detected(detector.timer_fired(timer, now_ms))) if detector else []
        if timer == JOIN:
            return layers.run(self.views.timer_fired(timer))
        # The only other timer is that of the multicast protocols, which now send their acknowledgements. Another site's
        # call of `flush` may have waited for these, so `is_acknowledgement_awaited` is brought up to date.
        layers.flush_calls.acknowledged()
        return layers.run(self.multicasts.timer_fired(timer))

    # -- Processes and groups -------------------------------------------------------------------

    def start(self, process: Address) -> list[SiteEffect]:
        """Start a process at this site. It is in no group. Its number must be new, and not ``counts_as_failed``."""
        return self._layers.run(self.groups.start(process))

    def process_crashed(self, process: Address) -> list[SiteEffect]:
        """Note that a local process has crashed. Its multicasts that were held back only for batching are sent."""
        return self._layers.process_crashed(process)

    def create_group(self, process: Address, name: str, credentials: str = "") -> list[SiteEffect]:
        """Create a group for a process, with the credentials that others need to join it (the paper's pg_create).

        The process gets the group's first view, or ``Refuse`` if the name is in use.
        """
        return self._request(Creating(process=process, name=name, credentials=credentials))

    def join_group(
        self, process: Address, name: str, credentials: str = "", *, create: bool = False, with_state: bool = False
    ) -> list[SiteEffect]:
        """Let a process join a group (the paper's pg_join and join_and_xfer).

        The process gets a view of the group, or ``Refuse`` with the reason. If it has asked for the state,
        ``GiveState`` or ``StateLost`` comes first.

        Args:
            process: The local process.
            name: The name of the group.
            credentials: What the group was created with.
            create: Whether to create the group if there is none.
            with_state: Whether the process gets the group's state.
        """
        joining = Joining(process=process, name=name, credentials=credentials, create=create, with_state=with_state)
        return self._request(joining)

    def leave_group(self, process: Address, group: Address) -> list[SiteEffect]:
        """Let a process leave a group, after its earlier multicasts."""
        return self._request(Changing(process=process, change=LeaveGroup(group=group, process=process)))

    def add_member(self, process: Address, other: Address, group: Address) -> list[SiteEffect]:
        """Let a member add another running process to its group, without the state (the paper's pg_addmember).

        All members get a view with the new member, or ``process`` gets ``Refuse`` with the reason.
        """
        # A value that is no address at all is refused by `_request`, like any argument of a wrong type.
        if isinstance(other, Address) and other.kind is not Kind.PROCESS:
            raise LocalProtocolError(f"{other} cannot be a member: give the address of a process")
        change = EnrolProcess(group=group, process=other, by=process)
        return self._request(Changing(process=process, change=change))

    def kill_group(self, process: Address, group: Address, credentials: str = "") -> list[SiteEffect]:
        """Stop all members of a group (the paper's pg_kill).

        A process that is no member and lacks the group's credentials gets ``Refuse``.
        """
        requests = self._layers.requests
        # Multicasts that are held back for a batch must be sent first. Their senders may be members of the group, and a
        # killed process loses its queued requests.
        requests.is_draining = True
        try:
            return self._request(Killing(process=process, group=group, credentials=credentials))
        finally:
            requests.is_draining = False

    def configure(self, process: Address, group: Address, key: str, value: str) -> list[SiteEffect]:
        """Let a member set a key of its group's configuration, ordered like a GBCAST (the paper's conf_update)."""
        change = Configure(group=group, process=process, key=key, value=value)
        return self._request(Changing(process=process, change=change))

    # -- Multicasts -----------------------------------------------------------------------------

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

        While an ABCAST to the same destinations is in flight, further ones are queued, and then sent as one batch.

        Args:
            process: The sender.
            to: Groups and processes, in any mix.
            payload: The message, or text for one.
            kind: ``"cbcast"``, ``"abcast"``, ``"uniform"`` or ``"gbcast"``.
            cached: The group views that the process knows, as group and number. For each stale one it gets
                ``CorrectCache``. The message goes to the current members in any case.
            now_ms: The time, if the caller knows it.
            more: The caller is about to multicast again. This message then waits for the next call without ``more``,
                for another input of the site, or for a timer of one millisecond.

        Returns:
            The effects.

        Raises:
            LocalProtocolError: The message is too large or has system fields, or too many requests of the process are
                queued. While ``may_multicast`` is false, further multicasts add to that queue.
        """
        request = Multicasting(
            process=process,
            to=tuple(to),
            kind=kind,  # type: ignore[arg-type]  # whether it is one is checked below
            payload=as_message(payload),
            cached=tuple(cached),
        )
        # An oversized or ill-typed message must be refused here, before it is queued and other sites have to decode it.
        # `is_plain` is a quick test that saves the full check for the usual message.
        if not is_plain(request, self.call_bytes_max):
            check_size(checked(request), self.call_bytes_max)
        self.groups.request(request)
        if now_ms is not None:
            self._advance_time(now_ms)
        requests = self._layers.requests
        if more and not requests.is_full(process):
            return [*requests.expect_more()]
        # A multicast that only lines up behind others of its process lets nothing begin, so the layers need not run.
        return self._layers.run(()) if requests.may_enable(process) else []

    def reply(self, process: Address, to: Address, data: bytes) -> list[SiteEffect]:
        """Send bytes to one process over the link alone. It gets ``DeliverReply``, unless one of the two sites fails.

        The reply is delivered after the latest site view that this site knows. It is not ordered with any multicast.

        Args:
            process: The sender.
            to: The receiver. Its site must know the packet ``DirectReply``.
            data: The bytes.

        Returns:
            The effects.

        Raises:
            LocalProtocolError: The receiver is not a process, or the bytes are too many.
        """
        layers, view = self._layers, self.views.view
        if process not in self.groups.running or view is None:
            raise LocalProtocolError(f"{process} cannot reply: start it at this site, when that is in a view")
        if to.kind is not Kind.PROCESS or len(data) > self.call_bytes_max:
            raise LocalProtocolError(f"cannot reply to {to}: send at most {self.call_bytes_max} bytes, to a process")
        return layers.pass_replies(layers.replies.send(process, to, data, view), [])

    def flush(self, process: Address, ticket: int) -> list[SiteEffect]:
        """Give a process ``CompleteFlush`` with this ticket when all its multicasts so far are delivered everywhere."""
        return self._request(Flushing(process=process, ticket=ticket))

    # -- State transfer -------------------------------------------------------------------------

    def state_taken(self, process: Address, group: Address, view: int, blocks: Blocks) -> list[SiteEffect]:
        """Take the blocks of a process's state, for which ``TakeState`` has asked."""
        return self._run_transfers(self.transfers.state_taken(process, group, view, blocks))

    def state_withheld(self, process: Address, group: Address) -> list[SiteEffect]:
        """Note that a process which has left a group will not answer ``TakeState``: joiners ask the next member."""
        return self._run_transfers(self.transfers.state_withheld(process, group))

    def bulk_received(self, block: StateBlock) -> list[SiteEffect]:
        """Take a block of a state from a bulk channel (``OpenBulk``)."""
        return self._run_transfers(self.transfers.bulk_received(block))

    def bulk_broken(self, process: Address, group: Address, *, kept: bool = True) -> list[SiteEffect]:
        """React to a broken bulk channel to a local joiner; ``kept`` says whether it can keep the received blocks."""
        return self._run_transfers(self.transfers.bulk_broken(process, group, kept=kept))

    # -- Monitors -------------------------------------------------------------------------------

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
        """Validate a call of a process, queue it, and begin what can begin."""
        check_size(checked(request), self.call_bytes_max)
        return self._layers.run(self.groups.request(request))

    def _run_transfers(self, effects: Iterable[TransferEffect]) -> list[SiteEffect]:
        """Pass on the effects of a state transfer. If they end the wait of a process, its queued calls begin."""
        return self._layers.run((), self._layers.outputs.transferred(effects))

    def _advance_time(self, now_ms: int) -> None:
        """Move the site's clock forward, and never back: a caller that gives no time passes 0."""
        self._layers.now_ms = max(self._layers.now_ms, now_ms)
