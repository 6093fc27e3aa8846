"""Batching: multicasts of one kind to the same destinations are ordered together, as one message.

An ABCAST costs a round trip to all its destinations, however small it is. To wait a fixed time for more messages would
save round trips, but add latency when the system is idle. So a site batches only while it is waiting anyway, like
Nagle's algorithm in TCP.

For example, a process makes three small ABCASTs to one group. The first begins at once. While it is in flight,
``is_held`` keeps the second in the queue, with the third behind it. When the first has been delivered, the second
begins, and ``take_batch`` adds the third to it. So the first message is not delayed, and batches grow with the load.

``is_held`` is the whole rule. A small ABCAST waits if both of these are true:

- This site's previous ABCAST to the same destinations is in flight. Or that one was a batch, and a concurrent ABCAST of
  another site is still being ordered, behind which the new one would be delivered anyway.
- Waiting is safe, and can help: the batch is not full, and nothing is about to stop the sender. A GBCAST or a view
  change would stop all multicasts. So would the end of the sender, or a call that *kills* one of its groups, which
  ends all members. Such calls are in ``kills`` from the moment at which the site sees them until they are delivered.

CBCASTs have no round trip to wait for, so ``is_held`` never holds one. They form a batch if several are queued when
the layers next run. ``Site.multicast`` brings that about when its caller says that ``more`` follow: it only queues the
multicast, calls ``expect_more``, and does not run the layers until the last one has come, or a timer has fired.

From ``RequestQueue`` come ``queues``, with one queue for each process, whose ``entries`` are (arrival number, request,
size). Groups!Multicast says which multicasts may form a batch, but not when.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from vsync.effects import SetTimer, SetTimerFor
from vsync.messages import KillGroup, Message, MessageBatch, ProcessMessage
from vsync.protocols.abcast import ordered
from vsync.protocols.cbcast_lists import UNSTABLE_MAX
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups.request_queue import FRAME_BYTES, RequestQueue
from vsync.requests import Multicasting, Request
from vsync.types import Address, MessageId

BATCH_BYTES_MAX: Final = 1 << 18
"""The size in bytes of a full batch."""
BATCH_MESSAGES_MAX: Final = 1 << 10
"""The number of messages in a full batch."""
LARGE_BYTES_MIN: Final = 1 << 13
"""A message of this size is sent by itself."""

BATCH_TIMER: Final = "gather"  # the name of the timer that ends the wait for a further multicast
BATCH_MS: Final = 1
"""How long a multicast waits for the next one, if its caller has said that more follow."""


class BatchingQueue(RequestQueue):
    """The request queue of a site whose multicast protocols are ``multicasts``."""

    def __init__(self, multicasts: GbcastMachine) -> None:
        super().__init__()
        self.is_draining = False  # set by the site while it sends all that waits; nothing is held back then
        # The calls to kill a group that are in flight. Nothing is held back meanwhile: a sender may be a member, and
        # its queued multicasts would be dropped when it is killed.
        self.kills: set[MessageId] = set()
        self.expects_more = False  # whether a caller is about to multicast again
        self._multicasts = multicasts  # read to see which ABCASTs are in flight
        # This site's last small ABCAST, by kind and destinations.
        self._latest: dict[tuple[str, tuple[Address, ...]], MessageId] = {}
        self._timer_is_set = False  # whether BATCH_TIMER is running

    def is_full(self, process: Address) -> bool:
        """Whether the queued multicasts of a process fill a batch."""
        queue = self.queues.get(process)
        return queue is not None and (queue.bytes >= BATCH_BYTES_MAX or len(queue.entries) >= BATCH_MESSAGES_MAX)

    def may_enable(self, process: Address) -> bool:
        """Take the last multicast of a series, or a single one. Return whether the layers have to run for it."""
        expected, self.expects_more = self.expects_more, False
        # A multicast behind others of its process changes nothing, unless it fills the batch or ends an announced
        # series. Skipping the rest saves a pass through all layers for each message.
        return expected or len(self.queues[process].entries) == 1 or self.is_full(process)

    def is_held(self, first: Request) -> bool:
        """Whether the next request of a process waits for an ABCAST like it that is in flight."""
        if type(first) is not Multicasting:
            return False
        latest = self._latest.get((first.kind, first.to))
        if latest is None:
            return False
        if not self._is_in_flight(latest) and not self._is_round_open(latest):
            return False
        # A large message goes by itself, and a full batch cannot grow, so neither gains anything by waiting.
        has_room = first.payload.weight < LARGE_BYTES_MIN and not self.is_full(first.process)
        # The sender may be about to stop, or another site's GBCAST is about to stop all multicasts.
        is_urgent = self.is_draining or bool(self.kills) or self._multicasts.to_close()
        return has_room and not is_urgent

    def take_batch(self, first: Multicasting, is_free: Callable[[Address], bool]) -> list[Multicasting]:
        """Remove the multicasts like ``first`` that are next in the queues of processes which may begin a call."""
        batch: list[Multicasting] = []
        kind, to = first.kind, first.to
        if kind == "gbcast" or first.payload.weight >= LARGE_BYTES_MIN:
            return batch
        room = BATCH_BYTES_MAX - FRAME_BYTES - first.payload.weight
        # The list is a copy, because the loop deletes queues.
        for process, queue in [(process, queue) for process, queue in self.queues.items() if is_free(process)]:
            entries, room_before = queue.entries, room
            while entries and len(batch) + 1 < BATCH_MESSAGES_MAX:
                _, request, size = entries[0]
                # The first request that does not fit ends this process's share: a later one must not overtake it. One
                # whose sender has named the views that it expects (`cached`) begins by itself, to have them checked.
                if type(request) is not Multicasting or request.kind != kind or request.to != to or request.cached:
                    break
                if size > room or size >= LARGE_BYTES_MIN + FRAME_BYTES:
                    break
                room -= size
                batch.append(request)
                entries.popleft()
            queue.bytes -= room_before - room
            if not entries:
                del self.queues[process]
        self.length -= len(batch)
        return batch

    def began(self, m: Message) -> None:
        """Note a multicast of this site that has just begun."""
        content = m.payload
        if type(content) is KillGroup and self._multicasts.who in m.to:
            self.kills.add(m.id)
        elif ordered(m) and (  # an ABCAST of processes, unless it is a single large message
            type(content) is MessageBatch
            or (type(content) is ProcessMessage and content.payload.weight < LARGE_BYTES_MIN)
        ):
            # Without this, the table would keep an entry for every list of destinations that was ever used.
            if len(self._latest) > 2 * UNSTABLE_MAX:
                self._latest = {route: id for route, id in self._latest.items() if self._is_in_flight(id)}
            self._latest[content.kind, content.to] = m.id

    def kill_received(self, kill: Message) -> None:
        """Hold nothing back until this call to kill a group is delivered, since local senders may be members."""
        # A packet may also forward a kill for other sites, or an old one. No delivery would take that out again.
        if self._multicasts.who in kill.to and not self._multicasts.has_delivered(kill.id):
            self.kills.add(kill.id)

    def delivered(self, m: Message) -> None:
        """Note a delivery at this site. If it is a call to kill a group, that is no longer in flight."""
        self.kills.discard(m.id)

    def site_view_installed(self) -> None:
        """Forget the kills in flight: each has been delivered with its view, or never will be."""
        self.kills.clear()

    def expect_more(self) -> list[SetTimerFor]:
        """Note that a caller is about to multicast again; return the timer that ends the wait if it does not."""
        self.expects_more = True
        if self._timer_is_set:
            return []
        self._timer_is_set = True
        timer = SetTimer(timer=BATCH_TIMER, min_ms=BATCH_MS, max_ms=BATCH_MS)
        return [SetTimerFor(owner=self._multicasts.who, timer=timer)]

    def timer_fired(self) -> None:
        """Stop waiting for the caller's next multicast."""
        self._timer_is_set = self.expects_more = False

    def _is_in_flight(self, id: MessageId) -> bool:
        """Whether an ABCAST of this site has no number yet, or has still to be delivered here."""
        multicasts = self._multicasts
        m = multicasts.received.get(id)
        if m is None:
            return False
        # A sender that is no destination never queues or delivers its message. It waits only for the message's number,
        # which is its position in the total order. `present` says that it is of the current view and epoch.
        return multicasts.is_queued(m) or (not m.stamp.number and multicasts.present(m))

    def _is_round_open(self, id: MessageId) -> bool:
        """Whether this ABCAST was a batch, and a concurrent one to all its destinations is the next to be delivered.

        For example, A and B each send a batch at the same time, and A's is ordered first. A's next batch would be
        delivered behind B's anyway, so A collects further messages until B's has been delivered.
        """
        m = self._multicasts.received.get(id)
        if m is None or type(m.payload) is not MessageBatch:
            return False
        other = self._multicasts.first_in_queue()
        # Clocks and numbers are on one scale: a site that delivers the number 7 sets its clock to at least 7, and
        # stamps its next ABCAST with 8. So a stamp of 7 or less was made before its sender had delivered the batch.
        return other is not None and other.stamp.clock <= m.stamp.number and m.to.issubset(other.to)
