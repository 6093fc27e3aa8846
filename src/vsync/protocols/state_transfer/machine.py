"""The state transfers of one site: its inputs, and the choice of the next action of its members.

Each site has one ``StateTransferMachine``, which has a ``MemberMachine`` for each local process in a group with a
state. The site passes it each view of the sites and of a group, and every event for a process::

    effects = transfer.site_view_installed(sites)
    effects += transfer.group_view_installed(group, view, previous, with_state, running)  # TakeState at old members
    for process in local_members:
        effects += transfer.pass_on(ForProcess(process=process, effect=InstallView(view=view, group=group)))
    ...
    effects += transfer.pass_on(ForProcess(process=process, effect=Deliver(message=m)))
    effects += transfer.packet_received(site, packet)  # a TransferPacket from another site

A process makes no requests while it waits for a state (``waiting``). Its events from all its groups are buffered in its
``Inbox``, whose module also explains why processes never wait for each other in a cycle.

The driver must carry out the effects in order. For ``TakeState``, it asks the process for its state at that point of
its events, and passes the blocks to ``state_taken``, even if the process has left the group in the meantime. For
``GiveState``, it gives the process its state. ``ForProcess`` is an event that was passed on.

A joiner's *elders* are the members that were in the group before it, and its *donor* is the elder that it asks for the
state. A *welcome* is an older member's confirmation of a join (``vsync.protocols.groups.newcomers``). A *bulk channel*
carries a large state outside the links.

When a local process joins with the state, ``_handle_view`` creates its machine in ``members``, and its entry in
``inboxes``. ``_run`` then lets the machines of the group act until none can, so the joiner asks its donor. At the
donor's site, ``_handle_packet`` passes that request to the donor's machine, or keeps it in ``early`` until the view has
arrived there too.

Spec: StateTransfer.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from itertools import chain
from typing import Any, assert_never

from attrs import define, field

from vsync.effects import Deliver, ForProcess, GiveState, SendToSite, StateLost, TakeState, TransferEffect
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import (
    BlockReceived,
    ProcessMessage,
    StateAsked,
    StateBlock,
    StateDeclined,
    TransferDone,
    TransferPacket,
)
from vsync.protocols.state_transfer.blocks import Blocks, Limits
from vsync.protocols.state_transfer.inbox import Inbox, ProcessInput
from vsync.protocols.state_transfer.member import MemberMachine
from vsync.types import Address, MessageId, View

_NOBODY = frozenset[Address]()


@define
class _Group:
    """What a site knows of a group."""

    view: int = 0  # the number of its current view
    with_state: frozenset[Address] = frozenset()  # the members that share the state
    early: list[tuple[Address, TransferPacket]] = field(factory=list)  # packets about later views, with their senders
    here: list[MemberMachine] = field(factory=list)  # its local members, sorted by address


class StateTransferMachine:
    """The state transfers of one site. The docstring of this module shows how to drive it.

    The main inputs are ``site_view_installed``, ``group_view_installed``, ``pass_on``, ``packet_received``,
    ``state_taken``, ``process_crashed``, ``bulk_received`` and ``bulk_broken``. Each returns the effects that the
    caller must carry out, in order.

    Args:
        who: The address of the site.
        limits: The window and the sizes of transfers.
        recording: Whether each action also returns an ``ActionTaken`` for the trace.
    """

    def __init__(self, who: Address, limits: Limits | None = None, *, recording: bool = True) -> None:
        self.who = who  # the address of this site
        self.limits = limits or Limits()  # the window and the sizes of transfers
        self.recording = recording  # whether each action adds a record of itself to its effects
        # The local members that share a state, by group and process.
        self.members: dict[tuple[Address, Address], MemberMachine] = {}
        self.inboxes: dict[Address, Inbox] = {}  # the buffered events of each running process that has joined a group
        self.sites: frozenset[Address] | None = None  # the sites of the current view, once it is known
        self._may_wait = _NOBODY  # a superset of the processes that wait, so that no input looks at every inbox
        # The groups that have members, and those for which a packet came early.
        self._groups: dict[Address, _Group] = {}
        self._left: dict[Address, list[MemberMachine]] = {}  # by group: former members that joiners still need
        self._latest: dict[int, Address] = {}  # for each host, its latest group that had a view here

    # -- Inputs ---------------------------------------------------------------------------------

    def site_view_installed(self, sites: Collection[Address]) -> list[TransferEffect]:
        """Handle the next view of the sites: joiners stop waiting for elders whose sites have failed."""
        self.sites = frozenset(sites)
        return self._run([], *dict.fromkeys(group for (group, _), member in self.members.items() if member.waits))

    def group_view_installed(
        self,
        group: Address,
        view: View,
        previous: View,
        with_state: frozenset[Address],
        running: Collection[Address],
    ) -> list[TransferEffect]:
        """Handle the next view of a group. Call this before any local process is told of the view.

        Args:
            group: The group.
            view: Its new view.
            previous: The view before it.
            with_state: The members of the view that share the group's state: those that have it, and those that join
                now and have asked for it.
            running: The local processes that have not crashed.

        Raises:
            LocalProtocolError: If a view was skipped, if ``with_state`` names a process that is not a member, or if it
                omits a member that shared the state before.
        """
        known = self._groups.get(group) or _Group()
        before = known.with_state
        if view.id != previous.id + 1 or known.view not in (0, previous.id):
            raise LocalProtocolError(f"view {view.id} of {group} is out of order; pass each view once, in order")
        if not with_state.issubset(view.members) or not before.intersection(view.members) <= with_state:
            raise LocalProtocolError(
                f"with_state is {sorted(with_state)}, but it must name only members of {group} {view.members}, "
                f"including those that shared the state before {sorted(before)}"
            )
        self._latest[group.site] = max(group, self._latest.get(group.site, group))
        self._groups[group] = known
        known.view, known.with_state = view.id, with_state
        effects: list[TransferEffect] = []
        # This test only saves work at a site that has nothing to do with the group.
        if known.here or known.early or group in self._left or self.who in [p.at for p in with_state]:
            sharing = View(id=view.id, members=tuple([p for p in view.members if p in with_state]))
            # The creators of a group are in its first view. They have nobody to ask, and start with a state.
            newcomers = with_state.difference(previous.members) if view.id > 1 else _NOBODY
            leaving = [member.who for member in known.here if member.who not in with_state]
            effects = self._handle_view(group, sharing, newcomers, running)
            # A process that leaves stops waiting for this group's state, so its turn may have come in another group.
            effects = self._run(effects, group, *filter(None, map(self._next_state_of, leaving)))
        if not view.members:
            del self._groups[group]
            self._left.pop(group, None)
        return effects

    def waiting(self) -> frozenset[Address]:
        """The local processes that wait for a state, or for a welcome, in a group that they have joined."""
        if self._may_wait:
            self._may_wait = frozenset([process for process in self._may_wait if self.inboxes[process].waiting])
        return self._may_wait

    def first_asked_by(self, process: Address, group: Address, view: int) -> tuple[Address, ...]:
        """The joiners of a view that ask this local process for the state first; none unless it is the oldest."""
        member = self._member_in(group, process, view)
        return member.first_asked_by(view) if member else ()

    def anyone_waits(self) -> bool:
        """Whether any local process waits for a state or a welcome."""
        return bool(self.waiting())

    def await_welcome(self, process: Address, group: Address) -> None:
        """Buffer all events for a local process until it is welcomed to the group that it joins now."""
        self._inbox_of_joiner(process).await_welcome(group)

    def welcomed(self, process: Address, group: Address) -> list[TransferEffect]:
        """Release the events that were buffered until the process was welcomed to this group."""
        inbox = self.inboxes.get(process)
        return self._release(process, inbox.welcomed(group)) if inbox else []

    def never_joined(self, process: Address, group: Address, lost: frozenset[MessageId]) -> list[TransferEffect]:
        """Release the buffered events of a process that left a group unwelcomed, except those of that group."""
        inbox = self.inboxes.get(process)
        return self._release(process, inbox.never_joined(group, lost)) if inbox else []

    def pass_on(self, effect: ForProcess | TakeState) -> list[TransferEffect]:
        """Pass an event to a local process: at once, or after its state if it waits for one.

        A message counts as an update in each group that it goes to and that the process is in.
        """
        inbox = self.inboxes.get(effect.process)
        passed = inbox.put(effect) if inbox else [effect]
        return [*self.record_update(effect), *passed]

    def record_update(self, effect: ForProcess | TakeState) -> list[TransferEffect]:
        """Record a delivery as an update in each of its groups, for the trace.  Spec: StateTransfer!HearUpdate."""
        match effect:
            case ForProcess(process=process, effect=Deliver(message=ProcessMessage(id=id, to=to))):
                hearing = [
                    self.members[key] for group in dict.fromkeys(to) if (key := (group, process)) in self.members
                ]
                return [record for member in hearing for record in member.hear_update(id)]
            case _:
                return []

    def packet_received(
        self, site: Address, packet: TransferPacket, groups: Collection[Address]
    ) -> list[TransferEffect]:
        """Handle a packet from another site.

        Args:
            site: The sender.
            packet: The packet.
            groups: All groups that have members, as far as this site knows.

        Raises:
            RemoteProtocolError: If ``check`` refuses the packet.
        """
        self.check(site, packet)
        ended = self._has_ended(packet.group, groups)
        # A packet for a group that has ended would otherwise be kept forever, as if its view were yet to come.
        return self._run([] if ended else self._handle_packet(site, packet), packet.group)

    def check(self, site: Address | None, packet: TransferPacket) -> None:
        """Raise ``RemoteProtocolError`` for a packet with a wrong sender, receiver or block number, or a view below 1.

        A site cannot tell whether any other view number is right. Such a packet passes: it waits if its view is yet to
        come, and is ignored if it belongs to no transfer.

        ``site`` is None for packets from a bulk channel, which name no sender.

        Spec: StateTransfer!Genuine.
        """
        match packet:
            case StateAsked(joiner=joiner, donor=donor) | BlockReceived(joiner=joiner, donor=donor):
                genuine = joiner.at == site and donor.at == self.who
            case StateDeclined(joiner=joiner, donor=donor):
                genuine = joiner.at == self.who and donor.at == site
            case TransferDone(joiner=joiner):
                genuine = joiner.at == site
            case StateBlock(joiner=joiner, number=number, total=total, transfer=transfer):
                member = self.members.get((packet.group, joiner))
                awaits = member if member and member.join_view == packet.view else None  # None for an earlier join
                # All blocks of one transfer must give the same total, and come from the site of an elder.
                known = awaits.total if awaits and awaits.blocks and awaits.transfer == transfer else total
                elder = awaits is None or site is None or awaits.has_elder(site)
                genuine = elder and joiner.at == self.who and 1 <= number <= total == known
            case _:
                assert_never(packet)
        if not genuine or packet.view < 1:
            raise RemoteProtocolError(
                f"invalid state transfer packet from {site}: its sender, receiver, view or block number does not "
                f"match the transfers at {self.who}: {packet}. Drop the packet"
            )

    def state_taken(self, process: Address, group: Address, view: int, blocks: Blocks) -> list[TransferEffect]:
        """Store the state that ``TakeState`` asked for. The process may have left the group in the meantime.

        Args:
            process: The process of the ``TakeState``.
            group: Its group.
            view: The number of its view.
            blocks: The state, split into blocks of any size.

        Raises:
            LocalProtocolError: If the state exceeds ``Limits.state_bytes_max``. The site then waits for a smaller one.
        """
        member = self._member_in(group, process, view)
        if member is None:
            return []
        member.state_taken(view, blocks)
        return self._run([], group)

    def process_crashed(self, process: Address) -> list[TransferEffect]:
        """Note that a local process has crashed. The site still serves the snapshots that it has handed over."""
        self.inboxes.pop(process, None)
        self._may_wait -= {process}
        stopped = [member for member in self._machines() if member.who == process]
        for member in stopped:
            member.stopped = True
        return self._run([], *dict.fromkeys(member.group for member in stopped))

    def state_withheld(self, process: Address, group: Address) -> list[TransferEffect]:
        """Note that a process which has left a group will hand over no more states of it."""
        for member in self._left.get(group, ()):
            member.stopped |= member.who == process
        return self._run([], group)

    def bulk_received(self, block: StateBlock) -> list[TransferEffect]:
        """Handle a block from a bulk channel.

        Raises:
            RemoteProtocolError: If no correct site would send this block.
        """
        self.check(None, block)
        return self._run(self._handle_packet(self.who, block), block.group)

    def bulk_broken(self, process: Address, group: Address, *, kept: bool = True) -> list[TransferEffect]:
        """React to a broken bulk channel: the joiner asks for the rest, or for all blocks if none are kept."""
        member = self.members.get((group, process))
        # The channel may break after the transfer has ended in one way or another, and then there is nothing to ask
        # for.
        if member is None or member.stopped or member.donor is None or member.all_received:
            return []
        return self._run(member.break_off(kept), group)

    def snapshot(self) -> dict[str, Any]:
        """The variables of all local members under their TLA+ names."""
        members = {f"{process} {group}": member for (group, process), member in sorted(self.members.items())}
        left = {f"{m.who} {m.group} until {m.left_at}": m for each in self._left.values() for m in each}
        return {name: member.snapshot() for name, member in (members | left).items()}

    # -- Helpers --------------------------------------------------------------------------------

    def _inbox_of_joiner(self, process: Address) -> Inbox:
        """Return the inbox of a process that joins a group, which is the only time when it can begin to wait."""
        self._may_wait |= {process}
        return self.inboxes.setdefault(process, Inbox())

    def _machines(self) -> list[MemberMachine]:
        """The machines of all local members, including former members that joiners still need."""
        return [*self.members.values(), *(member for _, left in sorted(self._left.items()) for member in left)]

    def _in_group(self, group: Address) -> list[MemberMachine]:
        """Return the machines of the local members of a group, followed by those of its former members."""
        here = self._groups[group].here if group in self._groups else []
        return here + self._left[group] if group in self._left else here

    def _member_in(self, group: Address, process: Address, view: int) -> MemberMachine | None:
        """The machine of a process as a member of this view; it may have left since, and joined again."""
        return next((m for m in self._in_group(group) if m.who == process and m.was_in(view)), None)

    def _handle_view(
        self, group: Address, sharing: View, newcomers: frozenset[Address], running: Collection[Address]
    ) -> list[TransferEffect]:
        """Tell the local members, and those that have left, who shares the state in the next view of a group."""
        known = self._groups[group]
        effects: list[TransferEffect] = []
        # A member that leaves keeps its machine, since a joiner may still need its snapshots. If they left with it, the
        # state could be lost although this site has it.
        leaving = [self.members.pop((group, each.who)) for each in known.here if each.who not in known.with_state]
        if left := self._left.get(group, []) + leaving:
            self._left[group] = left
        for member in left:
            effects += member.hear_end(sharing)
        for member in leaving:
            effects += self._stop_waiting(member)
        here = [process for process in sharing.members if process.at == self.who]
        for process in here:
            effects += self._hear_view(group, process, sharing, newcomers, running)
        known.here = [self.members[group, process] for process in sorted(here)]
        # The packets that came too early are tried again. Those about still later views go back into the list.
        early, known.early = known.early, []
        for site, packet in early:
            effects += self._handle_packet(site, packet)
        return effects

    def _hear_view(
        self,
        group: Address,
        process: Address,
        view: View,
        newcomers: frozenset[Address],
        running: Collection[Address],
    ) -> list[TransferEffect]:
        """Tell a local member of a view, which may be its first."""
        if (group, process) not in self.members:
            runs = process in running
            member = MemberMachine(
                process,
                group,
                view,
                self.limits,
                complete=process not in newcomers,
                # A process that has crashed gets an inbox that nobody reads.
                inbox=self._inbox_of_joiner(process) if runs else Inbox(),
                recording=self.recording,
            )
            member.stopped = not runs
            self.members[group, process] = member
        return self.members[group, process].hear_view(view, newcomers - {process})

    def _stop_waiting(self, member: MemberMachine) -> list[TransferEffect]:
        """Release the events that were buffered for a state that will not arrive, because the process has left."""
        waits = member.waits and not member.stopped
        return [*member.inbox.begin(member.group, lambda view: [])] if waits else []

    def _handle_packet(self, site: Address, packet: TransferPacket) -> list[TransferEffect]:
        """Take the action for a packet. A packet about a later view waits for that view."""
        known = self._groups.get(packet.group) or _Group()
        # A request may arrive before the view that admits its joiner. It is not repeated, so it must be kept. A refusal
        # waits for the view in which its sender has left. Otherwise the joiner could start a new state while its own
        # view still shows a member that has the old one.
        if (packet.left if isinstance(packet, StateDeclined) else packet.view) > known.view:
            if not isinstance(packet, StateBlock):  # blocks come only after this site has asked for them in that view
                self._groups.setdefault(packet.group, known).early.append((site, packet))
            return []
        match packet:
            case StateAsked(joiner=joiner, view=view, donor=donor, next=next, transfer=transfer):
                member = self._member_in(packet.group, donor, view)
                return member.receive_ask(joiner, view, next, transfer) if member else []
            case BlockReceived(joiner=joiner, view=view, donor=donor, next=next):
                member = self._member_in(packet.group, donor, view)
                # A process may leave and join again. Packets about its earlier join must not affect the new transfer.
                return member.receive_acknowledgement(joiner, next) if member and member.serves(joiner, view) else []
            case TransferDone(joiner=joiner, view=view):
                serving = [member for member in self._in_group(packet.group) if member.serves(joiner, view)]
                return [effect for member in serving for effect in member.receive_done(joiner)]
            case StateBlock(joiner=joiner, view=view) | StateDeclined(joiner=joiner, view=view):
                member = self.members.get((packet.group, joiner))
                if member is None or member.join_view != view or member.stopped:
                    return []
                if isinstance(packet, StateBlock):
                    return member.receive_block(packet)
                return member.receive_declined(packet.donor)
            case _:
                assert_never(packet)

    def _run(self, effects: list[TransferEffect], *groups: Address) -> list[TransferEffect]:
        """Carry out the effects that stay inside the site, and take every enabled action in these groups."""
        out: list[TransferEffect] = []
        work, due = deque(effects), dict.fromkeys(groups)
        while True:
            while work:
                match effect := work.popleft():
                    # The donor and the joiner are at the same site.
                    case SendToSite(to=to, payload=payload) if to == self.who:
                        assert isinstance(payload, TransferPacket)
                        work.extend(self._handle_packet(self.who, payload))
                    case GiveState(process=process) | StateLost(process=process):
                        # The process has this state now, so its turn may have come in the next group that it joined.
                        if (following := self._next_state_of(process)) is not None:
                            due[following] = None
                        out.append(effect)
                    case _:
                        out.append(effect)
            # One action at a time: its effects may enable others, so they are handled before the next is chosen.
            for group in due:
                if (taken := self._next_action(group)) is not None:
                    work.extend(taken)
                    break
            else:
                return out

    def _next_action(self, group: Address) -> list[TransferEffect] | None:
        """Take one enabled action in a group. If there is none, forget the former members that nobody needs."""
        for member in self._in_group(group):
            if (taken := member.next_action(self.sites)) is not None:
                return taken
        if group in self._left and (still_needed := [member for member in self._left.pop(group) if member.pending]):
            self._left[group] = still_needed
        return None

    def _release(self, process: Address, due: list[ProcessInput]) -> list[TransferEffect]:
        """Hand released events to a process, which may then be able to get its next state."""
        following = self._next_state_of(process)
        return self._run([*due], *([following] if following else []))

    def _next_state_of(self, process: Address) -> Address | None:
        """The group whose state a process gets next, if it waits for nothing else before."""
        inbox = self.inboxes.get(process)
        return inbox.next_state if inbox else None

    def _has_ended(self, group: Address, groups: Collection[Address]) -> bool:
        """Whether the group has had members, and has none any more."""
        # A site numbers the groups that it creates in order. So if this group or a later one of the same creator has
        # been seen, this one is not still to come.
        known = chain(self._latest.values(), groups)
        return group not in groups and any(group <= other for other in known if other.site == group.site)
