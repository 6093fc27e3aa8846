"""The inputs of a site's state transfers: views, events for processes, packets, and snapshots.

A process that joins a group must get the group's state before the messages that follow its join. So the site passes
every event for a process through this machine, which holds it back if the process is still waiting. The machine also
gets the views, from which it learns who joins, and the packets of other sites' transfers.

For example, q at site B joins a group whose only member is p, at site A:

1. Both sites call ``group_view_installed``. At A this returns ``TakeState``. The driver asks p for its state at that
   point of its events, and passes the answer to ``state_taken``.
2. At B it returns a request to p, which is q's *donor*. From now on, ``pass_on`` buffers q's events in its ``Inbox``.
3. The request, and then the blocks of the state, arrive in ``packet_received``. A large state comes through a *bulk
   channel*, a connection outside the links, and arrives in ``bulk_received``.
4. With the last block, B returns ``GiveState`` for q, followed by the buffered events.

A new member also waits in the same way for its *welcome*, by which an older member confirms the join
(``vsync.protocols.groups.newcomers``). A joiner's *elders* are the members that were in the group before it, and so its
possible donors. ``p.at`` is the site of a process p.

Each local member of a group has a ``MemberMachine``, which takes the actions of the specification. The base class in
``local_members`` keeps those machines. Most inputs here pass something to one of them, and then call ``_run``, which
lets the machines of the given groups act until none can.

Spec: StateTransfer.
"""

from __future__ import annotations

from collections.abc import Collection
from itertools import chain
from typing import Any, assert_never

from vsync.effects import Deliver, ForProcess, TakeState, TransferEffect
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
from vsync.protocols.state_transfer.blocks import Blocks
from vsync.protocols.state_transfer.inbox import ProcessInput
from vsync.protocols.state_transfer.local_members import KnownGroup, LocalMembers
from vsync.types import Address, MessageId, View

_NOBODY = frozenset[Address]()


class StateTransferMachine(LocalMembers):
    """The state transfers of one site. The docstring of this module shows how to drive it.

    The main inputs are ``site_view_installed``, ``group_view_installed``, ``pass_on``, ``packet_received``,
    ``state_taken``, ``process_crashed``, ``bulk_received`` and ``bulk_broken``. Each returns the effects that the
    caller must carry out, in order.

    Args:
        who: The address of the site.
        limits: The window and the sizes of transfers.
        recording: Whether each action also returns an ``ActionTaken`` for the trace.
    """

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
        known = self._groups.get(group) or KnownGroup()
        before = known.with_state
        if view.id != previous.id + 1 or known.view not in (0, previous.id):
            raise LocalProtocolError(f"view {view.id} of {group} is out of order; pass each view once, in order")
        if not with_state.issubset(view.members) or not before.intersection(view.members) <= with_state:
            raise LocalProtocolError(
                f"with_state is {sorted(with_state)}, but it must name only members of {group} {view.members}, "
                f"including those that shared the state before {sorted(before)}"
            )
        # `_has_ended` reads this to tell a group that is over from one that is yet to come.
        self._latest[group.site] = max(group, self._latest.get(group.site, group))
        self._groups[group] = known
        known.view, known.with_state = view.id, with_state
        effects: list[TransferEffect] = []
        # This test only saves work at a site that has nothing to do with the group: it has no member there, no packet
        # that came `early`, no former member that is still a donor (`_left`), and no joiner.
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
        # `_may_wait` has all who have begun to wait. Those whose inbox has drained since are removed here.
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
        records: list[TransferEffect] = []
        match effect:
            case ForProcess(process=process, effect=Deliver(message=ProcessMessage(id=id, to=to))):
                for group in dict.fromkeys(to):  # each destination once, in order
                    if (group, process) in self.members:
                        records += self.members[group, process].hear_update(id)
        return records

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
            case StateBlock(joiner=joiner, number=number, total=total):
                genuine = joiner.at == self.who and 1 <= number <= total and self._fits_transfer(site, packet)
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
        stopped = self._machines_of(process)
        for member in stopped:
            member.stopped = True
        return self._run([], *dict.fromkeys(member.group for member in stopped))

    def state_withheld(self, process: Address, group: Address) -> list[TransferEffect]:
        """Note that a process which has left a group will hand over no more states of it."""
        for member in self._left.get(group, ()):
            member.stopped |= member.who == process  # as after a crash, so its joiners are told to ask another elder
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

    def _fits_transfer(self, site: Address | None, block: StateBlock) -> bool:
        """Whether a block agrees with what this site knows of the transfer to its joiner."""
        member = self.members.get((block.group, block.joiner))
        if member is None or member.join_view != block.view:
            return True  # a late block of an earlier join, which will be ignored
        # Only a member that was in the group before the joiner has a state for it.
        if site is not None and not member.has_elder(site):
            return False
        # All blocks of one transfer give the same total. A smaller one would make a part pass for the whole state.
        if member.blocks and member.transfer == block.transfer:
            return block.total == member.total
        return True

    def _release(self, process: Address, due: list[ProcessInput]) -> list[TransferEffect]:
        """Hand released events to a process, which may then be able to get its next state."""
        following = self._next_state_of(process)
        if following is None:
            return self._run([*due])
        return self._run([*due], following)

    def _has_ended(self, group: Address, groups: Collection[Address]) -> bool:
        """Whether the group has had members, and has none any more."""
        # A site numbers the groups that it creates in order. So if this group or a later one of the same creator has
        # been seen, this one is not still to come.
        known = chain(self._latest.values(), groups)
        return group not in groups and any(group <= other for other in known if other.site == group.site)
