"""The joiner's side of a state transfer: get the state from one older member, or start a new one.

A process that joins a group has missed all earlier updates. It asks its *elders*, the members that were in the group
before it, for their state: one at a time, oldest first. The one that it asks is its *donor*. Meanwhile its events wait
in its ``inbox``.

For example, r joins p and q. It asks p, and has two of five blocks when p's site fails. It cannot ask q for the other
three, because q may have split its state differently. So r discards its blocks, and asks q for all. When it has them,
``finish`` gives the process its state, and then the buffered events. If q had failed too, the state would be lost, and
r would *found* a new one, like the creator of a group. A state's ``origin`` is the view in which it was founded in this
way, or 0 for the group's first state. It is passed on with the state, so each member can tell that there was a loss.

A joiner is also a future donor of those who join after it, which is why the class extends ``Donor``. From there come
``complete``, which says whether it has its state; ``view``, the last view of the group; and ``snapshots``, the states
that it keeps for younger joiners. Here a *block* is one packet's worth of a state, which the module ``blocks`` calls a
piece.

Spec: StateTransfer, the actions of joiners.
"""

from __future__ import annotations

from collections.abc import Collection

from vsync.actions import action
from vsync.effects import GiveState, SendToSite, StateLost, TransferEffect
from vsync.messages import BlockReceived, StateAsked, StateBlock, TransferDone
from vsync.protocols.state_transfer.blocks import Limits, Piece, Snapshot, assembled
from vsync.protocols.state_transfer.donor import Donor
from vsync.protocols.state_transfer.inbox import Inbox
from vsync.types import Address, View


class Joiner(Donor):
    """The part of ``MemberMachine`` that gets its state from an older member."""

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
        super().__init__(who, group, view, limits, complete=complete, recording=recording)
        self.join_view = view.id  # the number of the view that added it
        self.elders = view.members[: view.rank(who)]  # the older members of that view, oldest first
        self.sources = () if complete else self.elders  # the elders that may still have the state for it
        self.donor: Address | None = None  # the elder that it has asked last
        self.transfer = 0  # how many donors it has asked before this one
        self.blocks: list[Piece] = []  # the blocks that have come from the donor so far
        self.total = 0  # how many there will be; 0 until the first has come
        self.inbox = inbox or Inbox()  # where the events of the process wait for the state
        if not complete:
            self.inbox.join(group)

    # -- Decisions ------------------------------------------------------------------------------

    def has_elder(self, site: Address) -> bool:
        """Whether a member that was in the group before this one runs at this site.  Spec: StateTransfer!Elder."""
        return any(elder.at == site for elder in self.elders)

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

    def audience(self) -> tuple[Address, ...]:
        """The elders to notify when this member has its state.  Spec: StateTransfer!Audience."""
        return self.sources

    # -- Actions --------------------------------------------------------------------------------

    @action("StateTransfer!Ask")
    def ask(self) -> list[TransferEffect]:
        """Ask the next elder for all blocks. Those of an earlier donor are discarded: it may split differently."""
        assert self.waits
        assert self.to_ask()
        # Blocks repeat this number, which tells those of the new donor from late ones of the old.
        if self.donor is not None:
            self.transfer += 1
        self.donor = self.sources[0]
        self.blocks.clear()
        self.total = 0
        return self._request_blocks()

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
        """Found a new state: tell the process that the old one is lost, then release the buffered events."""
        assert self.waits
        assert self.alone()
        lost = StateLost(process=self.who, group=self.group, view=self.join_view, origin=self.view.id)
        return [lost, *self._begin(self.view.id)]

    @action("StateTransfer!HearFailure")
    def hear_failure(self, q: Address) -> list[TransferEffect]:
        """Stop waiting for an elder whose site has failed."""
        self.sources = tuple(elder for elder in self.sources if elder != q)
        return []

    @action("StateTransfer!ReceiveDeclined")
    def receive_declined(self, q: Address) -> list[TransferEffect]:
        """Stop waiting for an elder that has left and has nothing for this joiner."""
        self.sources = tuple(elder for elder in self.sources if elder != q)
        return []

    @action("StateTransfer!Break")
    def break_off(self, kept: bool) -> list[TransferEffect]:
        """Ask the donor again after its bulk channel, the separate connection for a large state, has broken.

        The driver says whether the received blocks are ``kept``. A real node keeps them, and the simulator tries both.
        """
        if not kept:
            self.blocks.clear()
            self.total = 0
        return self._request_blocks()

    # -- Helpers --------------------------------------------------------------------------------

    def _next_of_joiner(self, sites: Collection[Address] | None) -> list[TransferEffect] | None:
        """Take one enabled action of a joiner, or return None.

        ``sites`` are those of the installed view. It is None until the site is told of one, and no elder counts as
        failed then.
        """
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
        """Start with a state, release the buffered events, and tell the elders.  Spec: StateTransfer!Begin.

        ``origin`` is the view in which that state was started after a loss, or 0 for the group's first state.
        """
        audience = self.audience()
        self.complete = True
        self.origin = origin
        self.blocks.clear()
        self.total = 0
        self.donor = None
        self.sources = ()
        waited = self.inbox.begin(self.group, self._take_snapshot)
        # Each elder keeps a snapshot for this member until it hears this, whether or not it was asked.
        done = TransferDone(group=self.group, view=self.join_view, joiner=self.who)
        return [*waited, *(SendToSite(to=site, payload=done) for site in dict.fromkeys(p.at for p in audience))]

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
