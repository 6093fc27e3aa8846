"""One member of a group in a state transfer: how it reacts to the views of the group, and which action is next.

A process that joins a group must get the state exactly as it was at the view that adds it. With an earlier state it
would miss an update. With a later one it would apply an update twice, since it also gets all messages after that view.

So the views drive the transfer. For example, q joins p in view 2. When p hears of that view (``hear_view``), it notes q
as ``pending``, and asks its process for a snapshot right there, between the updates before the view and those after it.
q buffers its events in its ``inbox`` until it has got that snapshot.

A member has up to three roles in its life, and ``next_action`` chooses by the present one:

1. As a *joiner*, it ``waits`` for its state. Those actions are in ``joiner``.
2. As a *donor*, it keeps ``snapshots`` for younger members, and sends them to those that have ``asked``. Those actions
   are in ``donor``.
3. When it ``has_left``, its site still serves the snapshots that it took, and declines all other requests.

``StateTransferMachine`` has one of these machines for each local member of each group. ``stopped`` says that its
process has crashed. ``sources`` are the older members that a joiner can still ask, and ``blocks`` is what it has got
from the present one, its ``donor``.

Spec: StateTransfer.
Paper: Birman and Joseph 1987, section 3.8 (join_and_xfer).
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from vsync.actions import action
from vsync.effects import Deliver, ForProcess, TransferEffect
from vsync.messages import ProcessMessage
from vsync.protocols.state_transfer.blocks import Limits
from vsync.protocols.state_transfer.inbox import Inbox, ViewOf, Waiting
from vsync.protocols.state_transfer.joiner import Joiner
from vsync.types import Address, MessageId, View


class MemberMachine(Joiner):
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
        super().__init__(who, group, view, limits, complete=complete, inbox=inbox, recording=recording)
        self.oldest_since = 0  # the first view in which it was the oldest of its members; 0 if there was none

    # -- Decisions ------------------------------------------------------------------------------

    def was_in(self, view: int) -> bool:
        """Whether it was a member in this view."""
        return self.join_view <= view and (not self.left_at or view < self.left_at)

    def first_asked_by(self, view: int) -> tuple[Address, ...]:
        """The joiners of this view, if this member is the one that they ask first.  Spec: StateStream!Donor."""
        is_oldest = 0 < self.oldest_since <= view
        return tuple(joiner for joiner, its_view in self.pending.items() if is_oldest and its_view == view)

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
        self.left_at = self.left_at or view.id  # it is also told of later views, to see its joiners go
        self.blocks.clear()
        self.total = 0
        self.donor = None
        self.sources = ()
        self._enter_view(view)
        self._forget_snapshots()
        return []

    # -- Choosing the next action ---------------------------------------------------------------

    def next_action(self, sites: Collection[Address] | None) -> list[TransferEffect] | None:
        """Take one enabled action, or return None. ``sites`` are those of the current view, if it is known."""
        if self.has_left:
            # The process crashed before it handed over a snapshot. That one is given up, so its joiner is declined
            # below.
            if (lost := self.lost()) is not None:
                return self.forfeit(lost)
            for joiner, request in self.asked.items():
                # Without an answer, that joiner would wait for this former member forever.
                if request.view not in self.snapshots:
                    return self.decline(joiner)
        elif self.waits:
            return None if self.stopped else self._next_of_joiner(sites)
        for joiner, request in self.asked.items():
            if self.may_send(request):
                return self.send_block(joiner, self.window(request))
        return None

    # -- For the trace --------------------------------------------------------------------------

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
