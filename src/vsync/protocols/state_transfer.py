"""State transfer: a process that joins a group gets the state that one member had at the view that adds it.

The state is sent in blocks, of any size, while the other members go on. When a view has joiners, each older member
takes a snapshot of its state. Whatever is delivered to a joiner waits until the joiner has its state. Then

1. the joiner asks its elders, who were in the group before it, one after the other, the oldest first;
2. this donor sends the blocks, at most a window ahead of the acknowledgements; if the state is large, it hands the
   blocks to a bulk channel instead;
3. when the joiner has all blocks, it gets its state, then everything that has waited, in order; it tells its elders,
   which forget a snapshot when no joiner needs it any more.

Members cut their states as they like, and may have delivered concurrent messages in different orders. So a joiner takes
all blocks from one donor. If the site of the donor fails, the joiner forgets what it has, and asks the next elder.

A snapshot stays at its site when the member leaves or crashes, as long as a joiner needs it. If the process crashes
before it has handed over its state, the site tells the joiners that ask for it.

The joiners of a group are served one after the other, the oldest first. If a joiner has no elder left to ask, the state
is lost (``StateLost``). The joiner then starts with a new state, like the creator of a group: it gets what has waited,
and gives the younger members their state.

Each site has one ``StateTransferMachine``. It has a ``MemberMachine`` for each local process in a group with a state. A
site passes it each view of the sites and of a group, and everything else that is for a process::

    effects = transfer.site_view_installed(sites)
    effects += transfer.group_view_installed(group, view, previous, with_state, running)  # TakeState at old members
    for process in local_members:
        effects += transfer.pass_on(ForProcess(process=process, effect=InstallView(view=view, group=group)))
    ...
    effects += transfer.pass_on(ForProcess(process=process, effect=Deliver(message=m)))
    effects += transfer.packet_received(site, packet)  # a TransferPacket from another site

A process makes no requests while it waits for a state (``waiting``). Everything for it waits, from all its groups, in
its inbox (``vsync.protocols.state_inbox``), which also says why no two processes wait for each other.

The driver must carry out the effects in order. For ``TakeState``, it asks the process for its state at that point of
its events, and passes the blocks to ``state_taken``, even if the process has left the group meanwhile. For
``GiveState``, it gives the process its state. ``ForProcess`` is what was passed on. ``with_state`` names all members of
the view that share the group's state: the founder, and those that asked for the state when they joined.

Spec: StateTransfer.
Paper: Birman and Joseph 1987, section 3.2 (join_and_xfer).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from itertools import chain
from typing import Any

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
from vsync.protocols.state_blocks import BULK_BYTES_MIN, WINDOW, Blocks, Limits, Snapshot
from vsync.protocols.state_inbox import Inbox, ToPass
from vsync.protocols.state_member import MemberMachine, Request
from vsync.types import Address, MessageId, View

__all__ = [
    "BULK_BYTES_MIN", "WINDOW", "Blocks", "Limits", "MemberMachine", "Request", "Snapshot", "StateTransferMachine",
]  # fmt: skip


_NOBODY = frozenset[Address]()


@define
class _Group:
    """What a site knows of a group.

    ``view`` is the number of its view, ``with_state`` the members that share the state, ``early`` packets about later
    views; ``here`` are the machines of its local members, by address.
    """

    view: int = 0
    with_state: frozenset[Address] = frozenset()
    early: list[tuple[Address, TransferPacket]] = field(factory=list)
    here: list[MemberMachine] = field(factory=list)


class StateTransferMachine:
    """The state transfers of one site; the head of the module shows how to use it.

    Arguments: ``who`` is the site; ``limits`` bounds the blocks in flight; with ``recording``, actions record their
    trace lines.

    Inputs: ``site_view_installed``, ``group_view_installed``, ``pass_on``, ``packet_received``, ``state_taken``,
    ``process_crashed``, ``bulk_received``, ``bulk_broken``. Each returns its effects, to be carried out in that order.
    """

    def __init__(self, who: Address, limits: Limits | None = None, *, recording: bool = True) -> None:
        self.who = who
        self.limits = limits or Limits()
        self.recording = recording
        self.members: dict[tuple[Address, Address], MemberMachine] = {}  # by group and process
        self.inboxes: dict[Address, Inbox] = {}  # of the running processes that are members
        self.sites: frozenset[Address] | None = None  # those that work, once that is known
        self._groups: dict[Address, _Group] = {}
        self._left: dict[Address, list[MemberMachine]] = {}  # by group: local members that have left, and owe something
        self._latest: dict[int, Address] = {}  # for each machine, its latest group that had a view here

    # -- Inputs ---------------------------------------------------------------------------------

    def site_view_installed(self, sites: Collection[Address]) -> list[TransferEffect]:
        """Take the next view of the sites: a joiner gives up elders whose sites have failed."""
        self.sites = frozenset(sites)
        return self._settle([], *dict.fromkeys(group for (group, _), member in self.members.items() if member.waits))

    def group_view_installed(
        self,
        group: Address,
        view: View,
        previous: View,
        with_state: frozenset[Address],
        running: Collection[Address],
    ) -> list[TransferEffect]:
        """Take the next view of a group, before any local process is told of it.

        Arguments: ``with_state`` are the members of the view that share the group's state: those that have it, and
        those that join now and have asked for it; ``running`` are the processes of this site that have not crashed.
        Errors: ``LocalProtocolError`` if a view was skipped, if ``with_state`` names a process that is not a member, or
        if it omits a member that shared the state before.
        """
        known = self._groups.get(group) or _Group()
        before = known.with_state
        if view.id != previous.id + 1 or known.view not in (0, previous.id):
            raise LocalProtocolError(f"views of {group} come one after the other; after {previous.id} came {view.id}")
        if not with_state.issubset(view.members) or not before.intersection(view.members) <= with_state:
            raise LocalProtocolError(
                f"with_state has to name all members of {group} who share its state, {sorted(before)} among them "
                f"as far as they are still members; {sorted(with_state)} came, for the members {view.members}"
            )
        self._latest[group.site] = max(group, self._latest.get(group.site, group))
        self._groups[group] = known
        known.view, known.with_state = view.id, with_state
        effects: list[TransferEffect] = []
        if known.here or known.early or group in self._left or self.who in [p.at for p in with_state]:
            sharing = View(id=view.id, members=tuple([p for p in view.members if p in with_state]))
            newcomers = with_state.difference(previous.members) if view.id > 1 else _NOBODY
            effects = self._settle(self._take_view(group, sharing, newcomers, running), group)
        if not view.members:
            del self._groups[group]
            self._left.pop(group, None)
        return effects

    def waiting(self) -> frozenset[Address]:
        """The local processes that wait for a state, or for a welcome, in a group that they have joined."""
        for inbox in self.inboxes.values():
            if inbox.waiting:
                return frozenset([process for process, each in self.inboxes.items() if each.waiting])
        return _NOBODY

    def first_asked_by(self, process: Address, group: Address, view: int) -> tuple[Address, ...]:
        """The joiners of a view that ask this local process for the state first; none unless it is the oldest."""
        member = self._member_in(group, process, view)
        return member.first_asked_by(view) if member else ()

    def anyone_waits(self) -> bool:
        """Whether some local process does."""
        for inbox in self.inboxes.values():
            if inbox.waiting:
                return True
        return False

    def await_welcome(self, process: Address, group: Address) -> None:
        """Let everything for a local process wait until it is welcomed in a group that it joins now."""
        self.inboxes.setdefault(process, Inbox()).await_welcome(group)

    def welcomed(self, process: Address, group: Address) -> list[TransferEffect]:
        """Tell a local process what has waited for its welcome in this group."""
        inbox = self.inboxes.get(process)
        return self._go_on(process, inbox.welcomed(group)) if inbox else []

    def never_joined(self, process: Address, group: Address, lost: frozenset[MessageId]) -> list[TransferEffect]:
        """Tell a local process what has waited, but nothing of this group, which it has left without a welcome."""
        inbox = self.inboxes.get(process)
        return self._go_on(process, inbox.never_joined(group, lost)) if inbox else []

    def pass_on(self, effect: ForProcess | TakeState) -> list[TransferEffect]:
        """Pass something on to a local process: at once, or after its state if it waits for one.

        A message counts as an update in each group that it goes to and that the process is in.
        """
        inbox = self.inboxes.get(effect.process)
        passed = inbox.put(effect) if inbox else [effect]
        return [*self._heard(effect), *passed]

    def packet_received(
        self, site: Address, packet: TransferPacket, groups: Collection[Address]
    ) -> list[TransferEffect]:
        """Take a packet from another site.

        Arguments: ``site`` is that site; ``groups`` are all groups that have members, as far as this site knows.
        Errors: ``RemoteProtocolError`` for a packet that no correct site sends.
        """
        self.check(site, packet)
        over = self._is_over(packet.group, groups)
        return self._settle([] if over else self._take_packet(site, packet), packet.group)

    def check(self, site: Address | None, packet: TransferPacket) -> None:
        """Raise ``RemoteProtocolError`` for a packet that no correct site sends.  Spec: StateTransfer!Genuine.

        ``site`` is None for packets from a bulk channel: a donor has opened that, and its packets name no sender.
        """
        match packet:
            case StateAsked(joiner=joiner, donor=donor) | BlockReceived(joiner=joiner, donor=donor):
                right = joiner.at == site and donor.at == self.who
            case StateDeclined(joiner=joiner, donor=donor):
                right = joiner.at == self.who and donor.at == site
            case TransferDone(joiner=joiner):
                right = joiner.at == site
            case StateBlock(joiner=joiner, number=number, total=total, transfer=transfer):
                member = self.members.get((packet.group, joiner))
                awaits = member if member and member.join_view == packet.view else None  # else: an earlier join
                known = awaits.total if awaits and awaits.blocks and awaits.transfer == transfer else total
                elder = awaits is None or site is None or awaits.has_elder(site)
                right = elder and joiner.at == self.who and 1 <= number <= total == known
        if not right or packet.view < 1:
            raise RemoteProtocolError(
                f"expected a packet from the site of its sender, for a process of {self.who}, about a view from 1 on; "
                "and blocks, of one state always as many, from those who were in the group before: "
                f"from {site} came {packet}: drop it"
            )

    def state_taken(self, process: Address, group: Address, view: int, blocks: Blocks) -> list[TransferEffect]:
        """Take the blocks of a process's state, for which ``TakeState`` asked; the process may have left meanwhile.

        Errors: ``LocalProtocolError`` for a state that is larger than the limit. The site then waits for a shorter one.
        """
        member = self._member_in(group, process, view)
        if member is None:
            return []
        member.state_taken(view, blocks)
        return self._settle([], group)

    def process_crashed(self, process: Address) -> list[TransferEffect]:
        """Note that a local process has crashed. The site still gives the states that the process has handed over."""
        self.inboxes.pop(process, None)
        stopped = [member for member in self._machines() if member.who == process]
        for member in stopped:
            member.stopped = True
        return self._settle([], *dict.fromkeys(member.group for member in stopped))

    def state_withheld(self, process: Address, group: Address) -> list[TransferEffect]:
        """Note that a process which has left a group will hand over no more states of it."""
        for member in self._left.get(group, ()):
            member.stopped |= member.who == process
        return self._settle([], group)

    def bulk_received(self, block: StateBlock) -> list[TransferEffect]:
        """Take a block from a bulk channel.

        Errors: ``RemoteProtocolError`` for a block that no correct site sends.
        """
        self.check(None, block)
        return self._settle(self._take_packet(self.who, block), block.group)

    def bulk_broken(self, process: Address, group: Address, *, kept: bool = True) -> list[TransferEffect]:
        """React to a broken bulk channel: the joiner asks for the rest, or for all blocks if none are kept."""
        member = self.members.get((group, process))
        if member is None or not member.waits or member.donor is None or member.all_received:
            return []
        return self._settle(member.break_off(kept), group)

    def snapshot(self) -> dict[str, Any]:
        """The variables of all members here."""
        members = {f"{process} {group}": member for (group, process), member in sorted(self.members.items())}
        left = {f"{m.who} {m.group} until {m.left_at}": m for each in self._left.values() for m in each}
        return {name: member.snapshot() for name, member in (members | left).items()}

    # -- Helpers --------------------------------------------------------------------------------

    def _heard(self, effect: ForProcess | TakeState) -> list[TransferEffect]:
        """Note an update in each group of the process that the message goes to.  Spec: StateTransfer!HearUpdate."""
        match effect:
            case ForProcess(process=process, effect=Deliver(message=ProcessMessage(id=id, to=to))):
                hearing = [
                    self.members[key] for group in dict.fromkeys(to) if (key := (group, process)) in self.members
                ]
                return [record for member in hearing for record in member.hear_update(id)]
            case _:
                return []

    def _machines(self) -> list[MemberMachine]:
        """Those of all local members, also of those that have left and still owe something."""
        return [*self.members.values(), *(member for _, left in sorted(self._left.items()) for member in left)]

    def _in_group(self, group: Address) -> list[MemberMachine]:
        here = self._groups[group].here if group in self._groups else []
        return here + self._left[group] if group in self._left else here

    def _member_in(self, group: Address, process: Address, view: int) -> MemberMachine | None:
        """The machine of a process as a member of this view; it may have left since, and joined again."""
        return next((m for m in self._in_group(group) if m.who == process and m.was_in(view)), None)

    def _take_view(
        self, group: Address, sharing: View, newcomers: frozenset[Address], running: Collection[Address]
    ) -> list[TransferEffect]:
        """Tell the local members, and those that have left, who shares the state in the next view of a group."""
        known = self._groups[group]
        effects: list[TransferEffect] = []
        leaving = [self.members.pop((group, each.who)) for each in known.here if each.who not in known.with_state]
        if left := self._left.get(group, []) + leaving:
            self._left[group] = left
        for member in left:
            effects += member.hear_end(sharing)
        for member in leaving:
            effects += self._let_go(member)
        here = [process for process in sharing.members if process.at == self.who]
        for process in here:
            effects += self._hear(group, process, sharing, newcomers, running)
        known.here = [self.members[group, process] for process in sorted(here)]
        early, known.early = known.early, []
        for site, packet in early:
            effects += self._take_packet(site, packet)
        return effects

    def _hear(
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
                inbox=self.inboxes.setdefault(process, Inbox()) if runs else Inbox(),
                recording=self.recording,
            )
            member.stopped = not runs
            self.members[group, process] = member
        return self.members[group, process].hear_view(view, newcomers - {process})

    def _let_go(self, member: MemberMachine) -> list[TransferEffect]:
        """Hand over what has waited for a state that will not come any more, because the process has left."""
        waits = member.waits and not member.stopped
        return [*member.inbox.begin(member.group, lambda view: [])] if waits else []

    def _take_packet(self, site: Address, packet: TransferPacket) -> list[TransferEffect]:
        """Take the action that a packet asks for; a packet about a later view waits for that view."""
        known = self._groups.get(packet.group) or self._groups.setdefault(packet.group, _Group())
        if (packet.left if isinstance(packet, StateDeclined) else packet.view) > known.view:
            if not isinstance(packet, StateBlock):  # blocks come only after this site has asked for them in that view
                known.early.append((site, packet))
            return []
        match packet:
            case StateAsked(joiner=joiner, view=view, donor=donor, next=next, transfer=transfer):
                member = self._member_in(packet.group, donor, view)
                return member.receive_ask(joiner, view, next, transfer) if member else []
            case BlockReceived(joiner=joiner, view=view, donor=donor, next=next):
                member = self._member_in(packet.group, donor, view)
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

    def _settle(self, effects: list[TransferEffect], *groups: Address) -> list[TransferEffect]:
        """Carry out the effects that stay inside the site, and take every action that is due in these groups."""
        out: list[TransferEffect] = []
        work, due = deque(effects), dict.fromkeys(groups)
        while True:
            while work:
                match effect := work.popleft():
                    case SendToSite(to=to, payload=payload) if to == self.who:
                        assert isinstance(payload, TransferPacket)
                        work.extend(self._take_packet(self.who, payload))
                    case GiveState(process=process) | StateLost(process=process):
                        out.append(effect)
                        if (following := self._begun(process)) is not None:
                            due[following] = None
                    case _:
                        out.append(effect)
            for group in due:
                if (taken := self._next_action(group)) is not None:
                    work.extend(taken)
                    break
            else:
                return out

    def _next_action(self, group: Address) -> list[TransferEffect] | None:
        """Take one action that is due in a group, and forget those who have left and owe nothing any more."""
        for member in self._in_group(group):
            if (taken := member.next_action(self.sites)) is not None:
                return taken
        if group in self._left and (owing := [member for member in self._left.pop(group) if member.pending]):
            self._left[group] = owing
        return None

    def _go_on(self, process: Address, due: list[ToPass]) -> list[TransferEffect]:
        """Hand over what is due to a process; then it may get its next state."""
        following = self._begun(process)
        return self._settle([*due], *([following] if following else []))

    def _begun(self, process: Address) -> Address | None:
        """The group whose state a process gets next, if it waits for nothing else before."""
        inbox = self.inboxes.get(process)
        return inbox.next_state if inbox else None

    def _is_over(self, group: Address, groups: Collection[Address]) -> bool:
        """Whether the group has no members any more. It cannot be a new one: a site numbers its groups in order."""
        known = chain(self._latest.values(), groups)
        return group not in groups and any(group <= other for other in known if other.site == group.site)
