"""One member of a group in a state transfer: as a joiner, as a donor, and as a former member that is still a donor.

A joiner asks its *elders*, the members that were in the group before it, for the state. The one that it asks is its
*donor*. The methods are the actions of StateTransfer. ``StateTransferMachine`` has one machine for each local member,
and decides when they act.

The ``inbox`` buffers the events of a process while it waits for a state. A ``Snapshot`` is its state at one view. What
this module counts as blocks are the *pieces* of a snapshot, each of which fits into a packet (``blocks``).

For example, q joins p in view 2. At p, ``hear_view`` adds q to ``pending``, and asks the process for its state, which
``state_taken`` puts into ``snapshots[2]``. At q, ``ask`` makes the first of ``sources`` the ``donor``. Then p keeps the
request in ``asked``, and ``send_block`` sends the pieces, which q collects in ``blocks``. When q has ``total`` of them,
``finish`` gives the process its state. At p, ``receive_done`` forgets q and the snapshot.

Spec: StateTransfer.
Paper: Birman and Joseph 1987, section 3.2 (join_and_xfer).
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from attrs import evolve, frozen

from vsync.actions import action
from vsync.effects import Deliver, ForProcess, GiveState, OpenBulk, SendToSite, StateLost, TakeState, TransferEffect
from vsync.messages import (
    BlockReceived,
    ProcessMessage,
    StateAsked,
    StateBlock,
    StateDeclined,
    TransferDone,
    TransferPacket,
)
from vsync.protocols.state_transfer.blocks import Blocks, Limits, Piece, Snapshot, assembled, checked_snapshot
from vsync.protocols.state_transfer.inbox import Inbox, ViewOf, Waiting
from vsync.types import Address, MessageId, View


@frozen(kw_only=True)
class Request:
    """The request of a joiner, as its donor keeps it.  Spec: StateTransfer!ReceiveAsk.

    Attributes:
        joiner: The joiner.
        view: The number of the view that added it.
        next: How many blocks it has.
        sent: How many blocks were sent to it.
        transfer: The joiner's number for this request, which the blocks repeat.
    """

    joiner: Address
    view: int
    next: int
    sent: int
    transfer: int = 0


class MemberMachine:
    """One member of a group that has a state. Its views list only the members that share the state.

    The attributes have the names of the TLA+ variables.

    Args:
        who: The process.
        group: The group.
        view: The first view of the group that contains the process.
        limits: The window and the sizes of transfers.
        complete: Whether the process already has the state.
        inbox: The inbox of the process, which all its groups share.
        recording: Whether each action also returns an ``ActionTaken`` for the trace.
    """

    def __init__(
        self,
        who: Address,
        group: Address,
        view: View,
        limits: Limits,
        *,
        complete: bool,
        inbox: Inbox | None = None,
        recording: bool = True,
    ) -> None:
        self.who = who  # the address of the process
        self.group = group  # the address of the group
        self.recording = recording  # whether each action adds a record of itself to its effects
        self.join_view = view.id  # the number of the view that added it
        self.elders = view.members[: view.rank(who)]  # the older members of that view, oldest first
        self.view = view  # the last view of the group that it was told of
        self.limits = limits  # the window and the sizes of transfers
        self.complete = complete  # whether it has its state
        self.inbox = inbox or Inbox()  # where the events of the process wait for the state
        self.origin = 0  # the view in which the state was started again after a loss; 0 for the group's first state
        self.blocks: list[Piece] = []  # as a joiner: the pieces that have come from the donor so far
        self.total = 0  # as a joiner: how many there will be; 0 until the first has come
        self.donor: Address | None = None  # as a joiner: the elder that it has asked last
        self.transfer = 0  # as a joiner: how many donors it has asked before this one
        self.sources = () if complete else self.elders  # as a joiner: the elders that may still have the state for it
        # As a donor: its state at each view whose joiners may need it; None until the process has handed it over.
        self.snapshots: dict[int, Snapshot | None] = {}
        self.pending: dict[Address, int] = {}  # as a donor: the younger joiners that are not done, each with its view
        self.asked: dict[Address, Request] = {}  # as a donor: the requests of the joiners that have asked it
        self.oldest_since = 0  # the first view in which no older member shares the state, if there was one
        self.left_at = 0  # the first view without it, if it has left
        self.stopped = False  # whether the process has crashed
        if not complete:
            self.inbox.join(group)

    # -- Decisions ------------------------------------------------------------------------------

    def has_elder(self, site: Address) -> bool:
        """Whether a member that was in the group before this one runs at this site.  Spec: StateTransfer!Elder."""
        return any(elder.at == site for elder in self.elders)

    def was_in(self, view: int) -> bool:
        """Whether it was a member in this view."""
        return self.join_view <= view and (not self.left_at or view < self.left_at)

    @property
    def has_left(self) -> bool:
        """Whether it is no longer a member.  Spec: StateTransfer!Left."""
        return self.left_at > 0

    @property
    def waits(self) -> bool:
        """Whether the events of the process must wait for its state.  Spec: StateTransfer!Waits."""
        return not self.complete

    @property
    def all_received(self) -> bool:
        """Whether all blocks have arrived.  Spec: StateTransfer!AllReceived."""
        return self.total > 0 and len(self.blocks) == self.total

    def has(self) -> int:
        """Return how many blocks the joiner has.  Spec: StateTransfer!Has."""
        return len(self.blocks)

    def to_ask(self) -> bool:
        """Whether the joiner must ask another elder.  Spec: StateTransfer!ToAsk."""
        return bool(self.sources) and self.sources[0] != self.donor

    def alone(self) -> bool:
        """Whether no possible donor is left, so that the state is lost.  Spec: StateTransfer!Alone."""
        return not self.sources

    def takes(self, number: int, transfer: int) -> bool:
        """Whether this is the next block of the current donor.  Spec: StateTransfer!Takes."""
        # A late block of an earlier donor may have the right number, but that donor may have split the state
        # differently. The joiner would assemble a state that no member ever had.
        return not self.complete and transfer == self.transfer and number == len(self.blocks) + 1

    def stays(self, joiner: Address) -> bool:
        """Whether the joiner is still a member.  Spec: StateTransfer!Stays."""
        return joiner in self.view.members

    def turn(self, joiner: Address) -> bool:
        """Whether all older joiners have their state.  Spec: StateTransfer!Turn."""
        # If joiners were served concurrently, a younger one could get the old state just before the last donor fails,
        # while an older one finds no donor and starts a new state. The group would have two.
        return all(self.view.rank(joiner) <= self.view.rank(other) for other in self.pending)

    def serves(self, joiner: Address, view: int) -> bool:
        """Whether this joiner of that view is not known to be done.  Spec: StateTransfer!Finished (the opposite)."""
        return self.pending.get(joiner) == view

    def needed(self, view: int) -> bool:
        """Whether a joiner may need the state at this view.  Spec: StateTransfer!Needed."""
        return view in self.pending.values()

    def first_asked_by(self, view: int) -> tuple[Address, ...]:
        """The joiners of this view, if this member is the one that they ask first.  Spec: StateStream!Donor."""
        is_oldest = 0 < self.oldest_since <= view
        return tuple(joiner for joiner, its_view in self.pending.items() if is_oldest and its_view == view)

    def audience(self) -> tuple[Address, ...]:
        """The elders to notify when this member has its state.  Spec: StateTransfer!Audience."""
        return self.sources

    def may_send(self, r: Request) -> bool:
        """Whether the next block may be sent to this joiner.  Spec: StateTransfer!MaySend."""
        # A joiner that asks again after a break says how many blocks it has, and sending resumes there.
        number = max(r.sent, r.next) + 1
        s = self.snapshots.get(r.view)
        return (
            self.complete
            and s is not None  # the process has handed over its state
            and self.turn(r.joiner)
            and number <= s.total
            and (number <= r.next + self.limits.window or s.large)  # a bulk channel has no window
        )

    def window(self, r: Request) -> int:
        """How many blocks may be in flight to this joiner; 0 means any number, as in a bulk channel."""
        s = self.snapshots[r.view]
        return 0 if s is not None and s.large else self.limits.window

    def lost(self) -> int | None:
        """The first view whose state the process will not hand over any more, because it has crashed."""
        if not self.stopped:
            return None
        missing = [view for view, s in self.snapshots.items() if s is None]
        return min(missing, default=None)

    # -- Actions: events of the group -----------------------------------------------------------

    @action("StateTransfer!HearUpdate")
    def hear_update(self, m: MessageId) -> list[TransferEffect]:
        """Note a message of the group, which updates its state; the inbox delivers or buffers it."""
        return []

    @action("StateTransfer!HearView")
    def hear_view(self, view: View, newcomers: frozenset[Address]) -> list[TransferEffect]:
        """Note a view of the group; ``newcomers`` are the members that join in it, without this one."""
        self._enter_view(view)
        if view.members[0] == self.who:
            self.oldest_since = self.oldest_since or view.id
        # A member serves only those who are younger, so no two joiners wait for each other.
        younger = view.members[view.rank(self.who) + 1 :]
        self.pending |= dict.fromkeys((j for j in younger if j in newcomers), view.id)
        self._forget_snapshots()
        # Without a state it can take no snapshot yet. It takes one when it reaches this view among its buffered events.
        if self.waits:
            self.inbox.hear(self.group, view.id)
            return []
        # The request goes through the inbox, so the process answers it after exactly the updates before this view. A
        # later snapshot would contain an update that the joiner also has in its buffer.
        return [out for taking in self._take_snapshot(view.id) for out in self.inbox.put(taking)]

    @action("StateTransfer!HearEnd")
    def hear_end(self, view: View) -> list[TransferEffect]:
        """Note a view without this member, which has left: keep only what the joiners of this view may need."""
        self.left_at = self.left_at or view.id
        self.blocks.clear()
        self.total = 0
        self.donor = None
        self.sources = ()
        self._enter_view(view)
        self._forget_snapshots()
        return []

    @action("StateTransfer!HearFailure")
    def hear_failure(self, q: Address) -> list[TransferEffect]:
        """Stop waiting for an elder whose site has failed."""
        self.sources = tuple(elder for elder in self.sources if elder != q)
        return []

    # -- Actions of a joiner --------------------------------------------------------------------

    @action("StateTransfer!Ask")
    def ask(self) -> list[TransferEffect]:
        """Ask the next elder for all blocks. Those of an earlier donor are discarded: it may split differently."""
        assert self.waits
        assert self.to_ask()
        # Blocks repeat this number, which tells those of the new donor from late ones of the old.
        self.transfer += self.donor is not None
        self.donor = self.sources[0]
        self.blocks.clear()
        self.total = 0
        return self._request_blocks()

    @action("StateTransfer!ReceiveDeclined")
    def receive_declined(self, q: Address) -> list[TransferEffect]:
        """Stop waiting for an elder that has left and has nothing for this joiner."""
        self.sources = tuple(elder for elder in self.sources if elder != q)
        return []

    @action("StateTransfer!ReceiveBlock")
    def receive_block(self, block: StateBlock) -> list[TransferEffect]:
        """Take a block if it is the next one of the donor, and acknowledge it unless it is the last."""
        if self.takes(block.number, block.transfer):
            self.blocks.append(Piece(block.data, block.more))
            self.total = block.total
            self.origin = block.origin
            # The last block needs no acknowledgement, since `TransferDone` follows.
            if not self.all_received and self.donor is not None:
                received = BlockReceived(
                    group=self.group, view=self.join_view, joiner=self.who, donor=self.donor, next=len(self.blocks)
                )
                return self._send(self.donor, received)
        return []

    @action("StateTransfer!Complete")
    def finish(self) -> list[TransferEffect]:
        """Give the process its state, and then the buffered events."""
        assert self.all_received
        blocks = assembled(self.blocks)
        # A younger joiner of the same view needs exactly this state, and the donor may fail before it has served that
        # one.
        if self.needed(self.join_view):
            self.snapshots[self.join_view] = Snapshot(blocks, self.limits)
        given = GiveState(process=self.who, group=self.group, view=self.join_view, blocks=blocks, origin=self.origin)
        return [given, *self._begin(self.origin)]

    @action("StateTransfer!Found")
    def found(self) -> list[TransferEffect]:
        """Tell the process that the state is lost and that it starts a new one, then release the buffered events."""
        assert self.waits
        assert self.alone()
        lost = StateLost(process=self.who, group=self.group, view=self.join_view, origin=self.view.id)
        return [lost, *self._begin(self.view.id)]

    @action("StateTransfer!Break")
    def break_off(self, kept: bool) -> list[TransferEffect]:
        """Ask the donor again after its bulk channel has broken; ``kept`` says whether the received blocks are kept."""
        if not kept:
            self.blocks.clear()
            self.total = 0
        return self._request_blocks()

    # -- Actions of a donor ---------------------------------------------------------------------

    @action("StateTransfer!ReceiveAsk")
    def receive_ask(self, q: Address, k: int, next: int, transfer: int) -> list[TransferEffect]:
        """Remember how many blocks joiner q of view k has, unless it is done or gone."""
        # A request may arrive after its joiner has left, and would then be kept forever.
        if self.serves(q, k):
            self.asked[q] = Request(joiner=q, view=k, next=next, sent=next, transfer=transfer)
        return []

    @action("StateTransfer!SendBlock")
    def send_block(self, j: Address, window: int) -> list[TransferEffect]:
        """Send a joiner its next block; or, if the state is large, all blocks that it lacks (then the window is 0)."""
        r = self.asked[j]
        assert self.may_send(r)
        s = self.snapshots[r.view]
        assert s is not None
        first = max(r.sent, r.next) + 1
        last = s.total if s.large else first
        self.asked[j] = evolve(r, sent=last)
        packets = tuple(self._block(r, s, number) for number in range(first, last + 1))
        if s.large:
            return [OpenBulk(to=j.at, process=j, group=self.group, view=r.view, from_block=first, blocks=packets)]
        return self._send(j, packets[0])

    @action("StateTransfer!ReceiveAcknowledgement")
    def receive_acknowledgement(self, q: Address, next: int) -> list[TransferEffect]:
        """Learn how many blocks joiner q has."""
        if q in self.asked:
            self.asked[q] = evolve(self.asked[q], next=next)
        return []

    @action("StateTransfer!ReceiveDone")
    def receive_done(self, q: Address) -> list[TransferEffect]:
        """Forget what was kept for joiner q."""
        self._drop(q)
        self._forget_snapshots()
        return []

    @action("StateTransfer!Forfeit")
    def forfeit(self, k: int) -> list[TransferEffect]:
        """Give up the states from view k on: the process has crashed, and will not hand that one over."""
        assert k == self.lost()
        # The later snapshots go too. Otherwise the joiner of view k could start a new state, while a younger one is
        # given the old state.
        self.snapshots = {view: s for view, s in self.snapshots.items() if view < k}
        return []

    @action("StateTransfer!Decline")
    def decline(self, j: Address) -> list[TransferEffect]:
        """Tell a joiner that this former member has no snapshot for it, and never will."""
        assert self.has_left
        view = self.asked[j].view
        self._drop(j)
        return self._send(j, StateDeclined(group=self.group, view=view, joiner=j, donor=self.who, left=self.left_at))

    # -- For the site ---------------------------------------------------------------------------

    def state_taken(self, view: int, blocks: Blocks) -> None:
        """Keep the state of the process at this view, if a joiner may need it."""
        # The joiners may have finished or left while the process was saving its state.
        if view in self.snapshots:
            self.snapshots[view] = checked_snapshot(blocks, self.limits)

    def next_action(self, sites: Collection[Address] | None) -> list[TransferEffect] | None:
        """Take one enabled action, or return None. ``sites`` are those of the current view, if it is known."""
        if self.has_left:
            if (lost := self.lost()) is not None:
                return self.forfeit(lost)
            # Without an answer, that joiner would wait for this former member forever.
            if (lacking := next((j for j, r in self.asked.items() if r.view not in self.snapshots), None)) is not None:
                return self.decline(lacking)
        elif self.waits:
            return None if self.stopped else self._next_of_joiner(sites)
        for j, r in self.asked.items():
            if self.may_send(r):
                return self.send_block(j, self.window(r))
        return None

    def snapshot(self) -> dict[str, Any]:
        """The variables of the member under their TLA+ names; states are given as their number of blocks."""
        return {
            "complete": self.complete,
            "origin": self.origin,
            "buffered": [event for waits in self._buffered() if (event := self._as_event(waits)) is not None],
            "blocks": len(self.blocks),
            "total": self.total,
            "donor": str(self.donor) if self.donor else None,
            "sources": [str(elder) for elder in self.sources],
            "snapshots": {str(k): s.total if s else None for k, s in sorted(self.snapshots.items())},
            "pending": [[k, str(j)] for j, k in self.pending.items()],
            "asked": {str(j): [r.view, r.next, r.sent] for j, r in self.asked.items()},
        }

    # -- Helpers --------------------------------------------------------------------------------

    def _next_of_joiner(self, sites: Collection[Address] | None) -> list[TransferEffect] | None:
        """Take one enabled action of a joiner, or return None."""
        # A process gets the states of its groups in the order in which it joined them. Otherwise it would get this
        # state before buffered events that precede the join.
        next_in_order = self.inbox.next_state == self.group
        if self.all_received:
            return self.finish() if next_in_order else None
        failed = [elder for elder in self.sources if sites is not None and elder.at not in sites]
        # An elder is given up only when it has also left the group's view. Otherwise this joiner could start a new
        # state while its view still shows a member that has the old one.
        if gone := next((elder for elder in failed if elder not in self.view.members), None):
            return self.hear_failure(gone)
        if self.alone():
            return self.found() if next_in_order else None
        if self.to_ask() and self.sources[0] not in failed:  # otherwise the next view will remove that elder
            return self.ask()
        return None

    def _begin(self, origin: int) -> list[TransferEffect]:
        """Start with a state, and release the buffered events in order.  Spec: StateTransfer!Begin."""
        audience = self.audience()
        self.complete = True
        self.origin = origin
        self.blocks.clear()
        self.total = 0
        self.donor = None
        self.sources = ()
        waited = self.inbox.begin(self.group, self._take_snapshot)
        done = TransferDone(group=self.group, view=self.join_view, joiner=self.who)
        return [*waited, *(SendToSite(to=site, payload=done) for site in dict.fromkeys(p.at for p in audience))]

    def _enter_view(self, view: View) -> None:
        """Make this the current view, and forget the joiners that are not in it."""
        self.view = view
        self.pending = {j: k for j, k in self.pending.items() if self.stays(j)}
        self.asked = {j: r for j, r in self.asked.items() if self.stays(j)}

    def _drop(self, joiner: Address) -> None:
        """Forget a joiner and its request."""
        self.pending.pop(joiner, None)
        self.asked.pop(joiner, None)

    def _take_snapshot(self, view: int) -> list[TakeState]:
        """Ask the process for its state at a view, if a joiner may need it and it is not here yet."""
        if view in self.snapshots or not self.needed(view):
            return []
        self.snapshots[view] = None
        return [] if self.stopped else [TakeState(process=self.who, group=self.group, view=view)]

    def _forget_snapshots(self) -> None:
        """Forget the snapshots that no joiner needs any more."""
        self.snapshots = {view: s for view, s in self.snapshots.items() if self.needed(view)}

    def _buffered(self) -> list[Waiting]:
        """The entries of the inbox that wait for the state of this member."""
        return self.inbox.after(self.group) if self.waits and not self.has_left else []

    def _as_event(self, waits: Waiting) -> int | str | None:
        """The trace's name for a waiting event of this group: a view's number or a message's identifier; else None."""
        match waits:
            case ViewOf(group=group, view=view) if group == self.group:
                return view
            case ForProcess(effect=Deliver(message=ProcessMessage(id=id, to=to))) if self.group in to:
                return str(id)
            case _:
                return None

    def _request_blocks(self) -> list[TransferEffect]:
        """Ask the donor for the blocks after those that the joiner has."""
        assert self.donor is not None
        asked = StateAsked(
            group=self.group,
            view=self.join_view,
            joiner=self.who,
            donor=self.donor,
            next=self.has(),
            transfer=self.transfer,
        )
        return self._send(self.donor, asked)

    def _block(self, r: Request, s: Snapshot, number: int) -> StateBlock:
        """Build the packet with this piece of a snapshot."""
        piece = s.piece(number)
        return StateBlock(
            group=self.group,
            view=r.view,
            joiner=r.joiner,
            number=number,
            total=s.total,
            origin=self.origin,
            data=piece.data,
            more=piece.more,
            transfer=r.transfer,
        )

    def _send(self, to: Address, packet: TransferPacket) -> list[TransferEffect]:
        """Send a packet to the site of a process."""
        return [SendToSite(to=to.at, payload=packet)]
