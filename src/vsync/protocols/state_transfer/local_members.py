"""The members of groups at one site: which machine gets each view and packet, and when each machine acts.

A site has many processes, each of which may be in several groups. Each such membership has a ``MemberMachine``, which
gets the group's state as a *joiner*, or gives it as a *donor*. This module keeps the table of those machines, and
solves three problems that a single machine does not have:

- **A packet may come before its view.** Suppose that q joins in view 2, and its request reaches the donor's site while
  that is still in view 1. The request is not repeated, so it waits in ``early`` until view 2 arrives.
- **A member may leave while a joiner needs its snapshot.** Its machine then moves to ``_left``, and stays there until
  no joiner is ``pending`` for it.
- **A process may wait for several states.** It has one ``Inbox`` for all its groups, and gets the states in the order
  of its joins. So a step in one group can enable a step in another, and ``_run`` continues until none is left.

In the packets, ``view`` is the view that added the joiner. Here the *newcomers* of a view are its joiners that have
asked for the state. A member that was added without the state takes no part, and has no machine.
``StateTransferMachine`` adds the inputs.

Spec: StateTransfer.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from typing import assert_never

from attrs import define, field

from vsync.effects import GiveState, SendToSite, StateLost, TransferEffect
from vsync.messages import BlockReceived, StateAsked, StateBlock, StateDeclined, TransferDone, TransferPacket
from vsync.protocols.state_transfer.blocks import Limits
from vsync.protocols.state_transfer.inbox import Inbox
from vsync.protocols.state_transfer.member import MemberMachine
from vsync.types import Address, View


@define
class KnownGroup:
    """What a site knows of a group."""

    view: int = 0  # the number of its current view
    with_state: frozenset[Address] = frozenset()  # the members that share the state
    early: list[tuple[Address, TransferPacket]] = field(factory=list)  # packets about later views, with their senders
    here: list[MemberMachine] = field(factory=list)  # its local members, sorted by address


class LocalMembers:
    """The machines of a site's members, and the inboxes of its processes."""

    def __init__(self, who: Address, limits: Limits | None = None, *, recording: bool = True) -> None:
        self.who = who  # the address of this site
        self.limits = limits or Limits()  # the window and the sizes of transfers
        self.recording = recording  # whether each action adds a record of itself to its effects
        # The local members that share a state, by group and process.
        self.members: dict[tuple[Address, Address], MemberMachine] = {}
        self._of_process: dict[Address, dict[Address, MemberMachine]] = {}  # the same, by process and group
        self.inboxes: dict[Address, Inbox] = {}  # the buffered events of each running process that has joined a group
        self.sites: frozenset[Address] | None = None  # the sites of the current view, once it is known
        self._may_wait = frozenset[Address]()  # a superset of the processes that wait, so that no input scans all
        # The groups that have members, and those for which a packet came early.
        self._groups: dict[Address, KnownGroup] = {}
        self._left: dict[Address, list[MemberMachine]] = {}  # by group: former members that joiners still need
        # By the number of a node: the latest group that it has created, of those seen here. An unknown group up to that
        # one has ended.
        self._latest: dict[int, Address] = {}

    # -- Views ----------------------------------------------------------------------------------

    def _handle_view(
        self, group: Address, sharing: View, newcomers: frozenset[Address], running: Collection[Address]
    ) -> list[TransferEffect]:
        """Tell the local members, and those that have left, of the next view of a group.

        ``sharing`` is that view with only the members that share the state, and ``newcomers`` are those of them that
        join in it. ``running`` are the local processes that have not crashed.
        """
        known = self._groups[group]
        effects: list[TransferEffect] = []
        # A member that leaves keeps its machine, since a joiner may still need its snapshots. If they left with it, the
        # state could be lost although this site has it.
        leaving = [self._remove(each) for each in known.here if each.who not in known.with_state]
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
            self.members[group, process] = self._of_process.setdefault(process, {})[group] = member
        return self.members[group, process].hear_view(view, newcomers - {process})

    def _remove(self, member: MemberMachine) -> MemberMachine:
        del self._of_process[member.who][member.group]
        if not self._of_process[member.who]:
            del self._of_process[member.who]
        return self.members.pop((member.group, member.who))

    def _stop_waiting(self, member: MemberMachine) -> list[TransferEffect]:
        """Release the events that were buffered for a state that will not arrive, because the process has left."""
        waits = member.waits and not member.stopped
        # It takes no snapshot at the buffered views, since it has no state.
        return [*member.inbox.begin(member.group, lambda view: [])] if waits else []

    # -- Packets --------------------------------------------------------------------------------

    def _handle_packet(self, site: Address, packet: TransferPacket) -> list[TransferEffect]:
        """Take the action for a packet. A packet about a later view waits for that view."""
        known = self._groups.get(packet.group) or KnownGroup()
        # A request may arrive before the view that admits its joiner. It is not repeated, so it must be kept. A
        # `StateDeclined` waits for the view in which its sender has `left`. Otherwise the joiner could start a new
        # state while its own view still shows a member that has the old one.
        needed_view = packet.left if isinstance(packet, StateDeclined) else packet.view
        if needed_view > known.view:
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
                # The joiner has left or crashed, or the packet is about an earlier join of the same process.
                if member is None or member.join_view != view or member.stopped:
                    return []
                if isinstance(packet, StateBlock):
                    return member.receive_block(packet)
                return member.receive_declined(packet.donor)
            case _:
                assert_never(packet)

    # -- Taking the enabled actions -------------------------------------------------------------

    def _run(self, effects: list[TransferEffect], *groups: Address) -> list[TransferEffect]:
        """Carry out the effects that stay inside the site, and take every enabled action in these groups."""
        out: list[TransferEffect] = []
        # `work` are the effects to look at, and `due` is an ordered set of the groups that may have an enabled action.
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
            else:  # no group has an enabled action
                return out

    def _next_action(self, group: Address) -> list[TransferEffect] | None:
        """Take one enabled action in a group. If there is none, forget the former members that nobody needs."""
        for member in self._in_group(group):
            if (taken := member.next_action(self.sites)) is not None:
                return taken
        still_needed = [member for member in self._left.pop(group, ()) if member.pending]
        if still_needed:
            self._left[group] = still_needed
        return None

    # -- Lookups --------------------------------------------------------------------------------

    def _in_group(self, group: Address) -> list[MemberMachine]:
        """Return the machines of the local members of a group, followed by those of its former members."""
        here = self._groups[group].here if group in self._groups else []
        return here + self._left[group] if group in self._left else here

    def _member_in(self, group: Address, process: Address, view: int) -> MemberMachine | None:
        """The machine of a process as a member of this view; it may have left since, and joined again."""
        return next((m for m in self._in_group(group) if m.who == process and m.was_in(view)), None)

    def _machines_of(self, process: Address) -> list[MemberMachine]:
        """The machines of a local process, including those of former memberships that joiners still need."""
        former = (member for _, left in sorted(self._left.items()) for member in left if member.who == process)
        return [*self._of_process.get(process, {}).values(), *former]

    def _next_state_of(self, process: Address) -> Address | None:
        """The group whose state a process gets next, if it waits for nothing else before."""
        inbox = self.inboxes.get(process)
        return inbox.next_state if inbox else None

    def _inbox_of_joiner(self, process: Address) -> Inbox:
        """Return the inbox of a process that joins a group, which is the only time when it can begin to wait."""
        self._may_wait |= {process}
        return self.inboxes.setdefault(process, Inbox())
