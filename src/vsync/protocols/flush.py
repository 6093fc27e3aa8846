"""Flush: bring all survivors to the same set of messages, then install the next view.

A multicast is one packet to each member, and its sender may crash halfway. Suppose that D multicasts m and crashes, and
m reaches only A. If A, B and C simply installed the view without D, only A would have delivered m. Virtual synchrony
requires that all who go into the next view together have delivered the same messages.

So each process keeps its messages until they are known to be everywhere. When it is *told* that view k has been agreed
(``vsync.protocols.site_views``), it

1. stops multicasting and sends ``Flush(k)`` with every message that it holds of earlier views;
2. sends ``Ready(k)`` when it has ``Flush(k)`` from every member that continues from view k - 1 into k;
3. installs the views up to k when it has ``Ready(k)`` from all of them.

If another member fails meanwhile, view k may never complete. Then view k + 1 does, and its flush includes that of k.

Why the second round? After step 1 alone, A might have every Flush while its own is still in flight. A would deliver a
message m that only it holds, and install k. If A were then excluded by view k + 1, the others would ignore its Flush,
and pass through view k without m. A's peers send ``Ready(k)`` only when they have its Flush, and so have m.

The class holds the part of a process's state that the flush needs. The protocol above it decides what is delivered, and
calls ``advance`` to install the next view. In a site that protocol is ``cbcast_lists``, with ``abcast`` and ``gbcast``
on top of it. ``cbcast`` is the simpler protocol for a single group, which sites do not run.

Spec: Flush.
Paper: Birman and Joseph 1987, sections 2.4 and 3.1; Birman, Schiper, Stephenson 1991.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import repeat
from operator import attrgetter
from typing import Any

from vsync.actions import action
from vsync.effects import ProcessEffect, Send
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import Data, Flush, Message, Packet, Ready, messages_in
from vsync.types import Address, MessageId, View

Mark = tuple[Address, int]
"""``(q, k)``: process q has taken some step of the flush for view k."""

_ID = attrgetter("id")


class FlushMachine:
    """The flush protocol of one process. The attributes bear the names of the TLA+ variables.

    Args:
        who: The address of the process.
        recording: Whether each action adds a record of itself to its effects.
    """

    # With the attributes of the subclasses there are too many for Python to look up quickly without slots.
    __slots__ = (
        "_continuing", "_members", "current", "flushes", "known", "readies", "received", "recording", "views", "who",
    )  # fmt: skip

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        self.who = who  # the address of this process
        self.recording = recording  # whether each action adds a record of itself to its effects
        self.views: dict[int, View] = {}  # by number: the installed view, and the later ones that it was told of
        self.known = 0  # the number of the last view that it was told of; 0 before the first
        self.current = 0  # the number of the view that it has installed; 0 before the first
        # The messages that it holds, of the installed view or a later one, whether or not it has delivered them.
        self.received: dict[MessageId, Message] = {}
        self.flushes: set[Mark] = set()  # (q, k): it has Flush(k) from q, or is q and has sent it
        self.readies: set[Mark] = set()  # (q, k): it has Ready(k) from q, or is q and has sent it
        self._members: dict[int, frozenset[Address]] = {}  # the members of each of `views`, as a set for quick lookup
        self._continuing: dict[int, tuple[Address, ...]] = {}  # for each of `views`: its members that are not joiners

    # -- Decisions ------------------------------------------------------------------------------

    @property
    def view(self) -> View | None:
        """The installed view, or None before the first."""
        return self.views[self.current] if self.current else None

    def continuing(self, k: int) -> tuple[Address, ...]:
        """The members of view k that were in the view before it, oldest first.  Spec: Flush!Continuing."""
        return self._continuing[k]

    def from_excluded(self, q: Address, packet: Packet) -> bool:
        """Whether the latest view that this process was told of excludes the sender.  Spec: Flush!FromExcluded."""
        # Such packets are dropped. Otherwise a late message of a failed sender could reach this process after it has
        # sent its Flush, and it alone would deliver that message. A packet of a view that this process has not been
        # told of is kept, since its sender may be a joiner.
        return packet.view <= self.known and q not in self._members[self.known]

    def genuine(self, q: Address, packet: Packet) -> bool:
        """Whether a correct process q may send this packet.  Spec: Flush!Genuine.

        Membership is checked only for the views that this process still knows.
        """
        k = packet.view
        # Views are numbered from 1, and only a member of a view sends packets of it.
        if not k > 0 or (k in self._members and q not in self._members[k]):
            return False
        return self.may_send(q, packet)

    def may_send(self, q: Address, packet: Packet) -> bool:
        """Whether q was allowed to send a packet that has arrived here.  Spec: Flush!Genuine.

        It validates input, and decides nothing about sending. It is the half of ``genuine`` that depends on the type of
        the packet. Subclasses extend it for their own types.
        """
        match packet:
            case Data():
                # A member multicasts only in its own name.
                return packet.message.id.sender == q and self.are_of_its_view(packet)
            case Flush():
                return self.are_of_earlier_views(packet)
            case _:
                return True

    def are_of_its_view(self, packet: Packet) -> bool:
        """Whether all messages in a packet were multicast in its view, by members."""
        members = self._members.get(packet.view)
        for m in messages_in(packet):
            if m.view != packet.view or (members is not None and m.id.sender not in members):
                return False
        return True

    def are_of_earlier_views(self, packet: Flush) -> bool:
        """Whether all messages in a flush were multicast before its view, by members."""
        for m in packet.unstable:
            if m.view >= packet.view or (m.view in self._members and m.id.sender not in self._members[m.view]):
                return False
        return True

    @property
    def blocked(self) -> bool:
        """Whether multicasts must wait, because the next view is not installed yet.  Spec: Flush!Blocked."""
        # A process may multicast only if it has installed a view and has been told of no later one. A message is
        # delivered in the view in which it was multicast. One that began after this process had sent its Flush would be
        # in no Flush, and could reach the others after they have left the view.
        return not 0 < self.current == self.known

    def has_flushes(self, k: int) -> bool:
        """Whether ``Flush(k)`` has come from all members that continue into k.  Spec: Flush!HasFlushes."""
        return self._have_all(self.flushes, k)

    def has_readies(self, k: int) -> bool:
        """Whether ``Ready(k)`` has come from all members that continue into k.  Spec: Flush!HasReadies."""
        return self._have_all(self.readies, k)

    def may_install(self) -> bool:
        """Whether the flush of some later view is complete.  Spec: Flush!MayInstall."""
        # Any awaited view will do. If a member of view k fails, k may never complete, and k + 1 completes for both.
        return any(map(self.has_readies, self._awaited()))

    def to_confirm(self) -> int | None:
        """A view for which the process may send ``Ready`` now, if there is one.  Spec: Flush!Confirm."""
        for k in self._awaited():
            # Ready promises that this process has all that any survivor held, so it must wait for every Flush. If it
            # were sent earlier, another member could install the view with a message that this one never gets.
            if (self.who, k) not in self.readies and self.who in self.continuing(k) and self.has_flushes(k):
                return k
        return None

    def held(self, view: int) -> list[Message]:
        """The messages of one view that the process holds, ordered by identifier."""
        return sorted([m for m in self.received.values() if m.view == view], key=_ID)

    # -- Actions --------------------------------------------------------------------------------

    @action("Flush!Receive")
    def receive(self, q: Address, message: Message, carried: tuple[Message, ...] = ()) -> list[ProcessEffect]:
        """Hold a message from its sender q, and the other messages that are piggybacked on it."""
        self.hold((*carried, message))
        return []

    @action("Flush!Forward")
    def forward(self, view: View, continuing: tuple[Address, ...]) -> list[ProcessEffect]:
        """Take the next agreed view: stop multicasting, and send all messages held.

        ``continuing`` are its members that were also in the view before. Raises ``LocalProtocolError`` if a view was
        skipped, or if this process is not a member.
        """
        if self.who not in view.members or (self.known and view.id != self.known + 1):
            raise LocalProtocolError(
                f"{self.who} cannot take view {view.id} with members {view.members} after view {self.known}: "
                "give it each view that it is a member of, in order"
            )
        k = view.id
        self.known = k
        self.views[k] = view
        self._members[k] = frozenset(view.members)
        self._continuing[k] = continuing
        # A joiner has no messages of the old view, and nobody waits for its Flush.
        if self.who not in continuing:
            return []
        self.flushes.add((self.who, k))
        # This includes messages of views that are not installed here yet. Their senders may have installed such a view,
        # multicast in it, and crashed.
        unstable = tuple(m for _, m in sorted(self.received.items()) if m.view < k)
        return self.send(continuing, Flush(view=k, unstable=unstable))

    @action("Flush!ReceiveFlush")
    def receive_flush(self, q: Address, k: int, unstable: tuple[Message, ...]) -> list[ProcessEffect]:
        """Hold the messages in q's ``Flush(k)``, and note that it has arrived."""
        self.hold(unstable)
        # Nothing reads a mark for a view that is already installed.
        if k > self.current:
            self.flushes.add((q, k))
        return []

    @action("Flush!Confirm")
    def confirm(self, k: int) -> list[ProcessEffect]:
        """Tell the members of view k that this process has every message that any of them held."""
        assert self.has_flushes(k)
        assert (self.who, k) not in self.readies
        self.readies.add((self.who, k))
        # Joiners get it too: they send no Ready, but wait for those of the others.
        return self.send(self.views[k].members, Ready(view=k))

    @action("Flush!ReceiveReady")
    def receive_ready(self, q: Address, k: int) -> list[ProcessEffect]:
        """Note that q has sent ``Ready(k)``."""
        if k > self.current:
            self.readies.add((q, k))
        return []

    @action("Flush!Discard")
    def discard(self, q: Address) -> list[ProcessEffect]:
        """Drop a packet from an excluded process: nobody hears from a process after its failure."""
        return []

    # -- For the protocol above -----------------------------------------------------------------

    def disseminate(self, message: Message) -> list[ProcessEffect]:
        """Send a message of this process to the other members, and keep a copy.  Spec: Flush!Disseminate."""
        assert not self.blocked
        assert message.view == self.current
        self.store(message)
        return self.send(self.views[self.current].members, Data(view=self.current, message=message))

    def advance(self) -> View:
        """Install the next view and forget the old one.  Spec: Flush!Advance."""
        assert self.may_install()
        # Views are installed one at a time, even if only a later flush is complete. A joiner begins with its first.
        k = self.current + 1 if self.current else min(self.views)
        self.current = k
        # Every survivor has the messages of the old view now, so no later flush needs to carry them.
        self.keep(m for m in self.received.values() if m.view >= k)
        self.flushes = {mark for mark in self.flushes if mark[1] > k}
        self.readies = {mark for mark in self.readies if mark[1] > k}
        self._members = {number: members for number, members in self._members.items() if number >= k}
        self.views = {number: view for number, view in self.views.items() if number >= k}
        self._continuing = {number: stay for number, stay in self._continuing.items() if number >= k}
        return self.views[k]

    def hold(self, messages: Iterable[Message]) -> None:
        """Add these messages to those held, unless their view is over.  Spec: Flush!Holding."""
        for message in messages:
            # A message is delivered only in its own view, so a late copy from an earlier view is of no use.
            if message.view >= self.current:
                self.store(message)

    def send(self, to: tuple[Address, ...], packet: Packet) -> list[ProcessEffect]:
        """Send a packet to these processes, but not to this one.  Spec: Flush!SendTo."""
        others = tuple(filter(self.who.__ne__, to)) if self.who in to else to  # the condition avoids a needless copy
        return [Send(to=others, packet=packet)] if others else []

    def store(self, message: Message) -> None:
        """Put a message into ``received``, in place of an earlier copy."""
        self.received[message.id] = message

    def drop(self, ids: Iterable[MessageId]) -> None:
        """Take messages out of ``received``."""
        for id in ids:
            del self.received[id]

    def keep(self, messages: Iterable[Message]) -> None:
        """Drop every held message except these."""
        self.received = {m.id: m for m in messages}

    def check(self, q: Address, packet: Packet) -> None:
        """Raise ``RemoteProtocolError`` for a packet that no correct process q sends to this one."""
        if not self.genuine(q, packet):
            raise RemoteProtocolError(
                f"{q} sent {self.who} a packet that no correct member of view {packet.view} sends: {packet}. Drop it"
            )

    def snapshot(self) -> dict[str, Any]:
        """The variables of the process under their TLA+ names, for the trace. This is not the application's state."""
        return {
            "known": self.known,
            "current": self.current,
            "received": sorted(map(str, self.received)),
            "flushes": [[str(q), k] for q, k in sorted(self.flushes)],
            "readies": [[str(q), k] for q, k in sorted(self.readies)],
        }

    # -- Helpers --------------------------------------------------------------------------------

    def _have_all(self, marks: set[Mark], k: int) -> bool:
        """Whether there is a mark for view k of each member that continues into it."""
        continuing = self._continuing[k]
        # The comparison of the lengths only saves work.
        return len(marks) >= len(continuing) and marks.issuperset(zip(continuing, repeat(k)))

    def _awaited(self) -> range:
        """The views that the process was told of and has not installed, latest first."""
        # A joiner has installed nothing, and awaits all the views that it was told of.
        first = self.current + 1 if self.current else min(self.views, default=1)
        return range(self.known, first - 1, -1)
