"""The donor's side of a state transfer: keep a snapshot for each joiner, and send it on request.

A process that joins a group needs the state as it was at the view that adds it. The group does not stop for that, and
the member that sends the state may fail. So *every* older member takes a ``Snapshot`` at that view, and keeps it until
the joiner is done or gone. The member that the joiner asks is its *donor*.

For example, q joins p in view 2:

1. At p, ``pending[q]`` becomes 2, and the process is asked for its state, which ends up in ``snapshots[2]``.
2. q's request arrives, and is kept in ``asked[q]``.
3. ``send_block`` sends the snapshot in numbered blocks, at most a window ahead of q's acknowledgements. A large state
   goes through a *bulk channel* instead, which is a connection outside the links, and has no window.
4. q says that it is done, and p forgets q and the snapshot.

A member that has left the group, or crashed, remains a donor: its site still has the snapshots. If it lacks the one
that is asked for, it declines. Here a *block* is one packet's worth of a snapshot, which the module ``blocks`` calls a
piece. In the arguments, j and q are joiners, and k is the number of a view.

Spec: StateTransfer, the actions of donors.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any

from attrs import evolve, frozen

from vsync.actions import action
from vsync.effects import OpenBulk, SendToSite, TakeState, TransferEffect
from vsync.messages import StateBlock, StateDeclined, TransferPacket
from vsync.protocols.state_transfer.blocks import Blocks, Limits, Snapshot, checked_snapshot
from vsync.types import Address, View


@frozen(kw_only=True)
class Request:
    """The request of a joiner, as its donor keeps it.  Spec: StateTransfer!ReceiveAsk.

    Attributes:
        joiner: The joiner.
        view: The number of the view that added it.
        next: How many blocks it is known to have; the next that it needs is ``next + 1``.
        sent: How many blocks were sent to it.
        transfer: The joiner's number for this request, which the blocks repeat.
    """

    joiner: Address
    view: int
    next: int
    sent: int
    transfer: int = 0


class Donor(ABC):
    """The part of ``MemberMachine`` that gives its state to younger members."""

    def __init__(
        self, who: Address, group: Address, view: View, limits: Limits, *, complete: bool, recording: bool
    ) -> None:
        self.who = who  # the address of the process
        self.group = group  # the address of the group
        self.recording = recording  # whether each action adds a record of itself to its effects
        self.view = view  # the last view of the group that it was told of
        self.limits = limits  # the window and the sizes of transfers
        self.complete = complete  # whether it has its state
        self.origin = 0  # the view in which the state was started again after a loss; 0 for the group's first state
        # By view: its state there, while a joiner may need it; None until the process has handed it over.
        self.snapshots: dict[int, Snapshot | None] = {}
        self.pending: dict[Address, int] = {}  # the younger joiners that are not done, each with the view that added it
        self.asked: dict[Address, Request] = {}  # the requests of the joiners that have asked it
        self.left_at = 0  # the first view without it; 0 while it is a member
        self.stopped = False  # whether the process has crashed

    @abstractmethod
    def snapshot(self) -> dict[str, Any]:
        """The variables for the trace. This has nothing to do with the ``snapshots`` of the group's state."""

    # -- Decisions ------------------------------------------------------------------------------

    @property
    def has_left(self) -> bool:
        """Whether it is no longer a member.  Spec: StateTransfer!Left."""
        return self.left_at > 0

    def stays(self, joiner: Address) -> bool:
        """Whether the joiner is still a member.  Spec: StateTransfer!Stays."""
        return joiner in self.view.members

    def turn(self, joiner: Address) -> bool:
        """Whether all older joiners have their state.  Spec: StateTransfer!Turn."""
        # If joiners were served concurrently, a younger one could get the old state just before the last donor fails,
        # while an older one finds no donor and starts a new state. The group would have two.
        return all(self.view.rank(joiner) <= self.view.rank(other) for other in self.pending)  # the oldest ranks first

    def serves(self, joiner: Address, view: int) -> bool:
        """Whether this joiner of that view is not known to be done.  Spec: StateTransfer!Finished (the opposite)."""
        return self.pending.get(joiner) == view

    def needed(self, view: int) -> bool:
        """Whether a joiner may need the state at this view.  Spec: StateTransfer!Needed."""
        return view in self.pending.values()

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
        """The first view whose snapshot is lost, or None if none is.

        For example, the process was asked for its state at view 4, and crashed before it answered. Then this is 4.
        """
        if not self.stopped:
            return None
        missing = [view for view, s in self.snapshots.items() if s is None]
        return min(missing, default=None)

    # -- Actions --------------------------------------------------------------------------------

    @action("StateTransfer!ReceiveAsk")
    def receive_ask(self, q: Address, k: int, next: int, transfer: int) -> list[TransferEffect]:
        """Remember how many blocks joiner q of view k has, unless it is done or gone."""
        # A request may arrive after its joiner has left, and would then be kept forever.
        if self.serves(q, k):
            self.asked[q] = Request(joiner=q, view=k, next=next, sent=next, transfer=transfer)
        return []

    @action("StateTransfer!SendBlock")
    def send_block(self, j: Address, window: int) -> list[TransferEffect]:
        """Send a joiner its next block; or, if the state is large, all blocks that it lacks.

        ``may_send`` enforces the window. The argument is only recorded in the trace, for its validation.
        """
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

    # -- Keeping snapshots ----------------------------------------------------------------------

    def _take_snapshot(self, view: int) -> list[TakeState]:
        """Ask the process for its state at a view, if a joiner may need it and it is not here yet."""
        if view in self.snapshots or not self.needed(view):
            return []
        self.snapshots[view] = None  # `state_taken` fills this in; if the process crashes first, `lost` finds it
        return [] if self.stopped else [TakeState(process=self.who, group=self.group, view=view)]

    def state_taken(self, view: int, blocks: Blocks) -> None:
        """Keep the state of the process at this view, if a joiner may need it."""
        # The joiners may have finished or left while the process was saving its state.
        if view in self.snapshots:
            self.snapshots[view] = checked_snapshot(blocks, self.limits)

    def _forget_snapshots(self) -> None:
        """Forget the snapshots that no joiner needs any more."""
        self.snapshots = {view: s for view, s in self.snapshots.items() if self.needed(view)}

    # -- Helpers --------------------------------------------------------------------------------

    def _enter_view(self, view: View) -> None:
        """Make this the current view, and forget the joiners that are not in it."""
        self.view = view
        self.pending = {j: k for j, k in self.pending.items() if self.stays(j)}
        self.asked = {j: r for j, r in self.asked.items() if self.stays(j)}

    def _drop(self, joiner: Address) -> None:
        """Forget a joiner and its request."""
        self.pending.pop(joiner, None)
        self.asked.pop(joiner, None)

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
