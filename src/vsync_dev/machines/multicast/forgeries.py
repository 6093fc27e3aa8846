"""Packets that must not change a member: forged ones, which it must refuse, and stale ones, which it must ignore.

Spec: Flush!Genuine, Abcast!GenuineNumber, Gbcast!GenuineForAll.
"""

from __future__ import annotations

from collections.abc import Iterator

from vsync.messages import (
    Acknowledgement,
    AllSettled,
    Close,
    Data,
    Delivered,
    Flush,
    Handover,
    Message,
    NumberGiven,
    NumberNoted,
    NumberProposed,
    Packet,
    Ready,
    Released,
    Stability,
    Taken,
)
from vsync.types import Address, MessageId
from vsync_dev.machines.abcast.step_rules import OrderRules
from vsync_dev.machines.cbcast.step_rules import CbcastRules
from vsync_dev.machines.cbcast_lists.step_rules import ListRules
from vsync_dev.machines.flush.step_rules import FlushRules
from vsync_dev.machines.gbcast.step_rules import EpochRules

STRANGER = Address.of_site(999)


def forgeries(receiver: FlushRules, q: Address) -> Iterator[tuple[Address, Packet]]:
    """Yield senders and packets that no correct member sends. q is another member of the receiver's view."""
    p, k = receiver.who, receiver.current
    genuine, of_receiver, of_stranger = (Message(id=MessageId(sender, 999), view=k) for sender in (q, p, STRANGER))
    of_next_view = Message(id=genuine.id, view=k + 1)
    yield STRANGER, Ready(view=k)
    yield q, Ready(view=0)
    yield q, Data(view=k, message=of_receiver)
    yield q, Data(view=k, message=of_next_view)
    yield q, Data(view=k, message=genuine, carried=(of_stranger,))
    yield q, Flush(view=k, unstable=(genuine,))
    yield q, Flush(view=k, unstable=(of_next_view,))
    if q in receiver.shared.views.get(k + 1, receiver.shared.views[k]).members:
        yield q, Flush(view=k + 1, unstable=(genuine, of_stranger))
    if isinstance(receiver, OrderRules):
        not_for_q = [m.id for m in receiver.held.values() if m.id.sender == p and q not in m.to]
        for id in (genuine.id, *not_for_q):
            yield q, NumberProposed(view=k, id=id, number=1)
            yield q, NumberNoted(view=k, id=id)
        yield q, NumberGiven(view=k, id=of_receiver.id, number=1)
        yield q, Released(view=k, id=of_receiver.id)
    if isinstance(receiver, EpochRules):
        yield q, Close(view=k, epoch=receiver.epoch, messages=(of_next_view,))
        yield q, Handover(view=k, epoch=receiver.epoch, messages=(of_stranger,))
        if q != receiver.members[0]:
            yield q, AllSettled(view=k, epoch=receiver.epoch)


def stale_packets(receiver: FlushRules, q: Address) -> Iterator[Packet]:
    """Yield packets of q about a flush, a view or an epoch that is over. FIFO channels bring few of these so late."""
    p, k = receiver.who, receiver.current
    yield Flush(view=k, unstable=())
    yield Ready(view=k)
    if isinstance(receiver, EpochRules):
        for view, epoch in ((k - 1, receiver.epoch), (k, receiver.epoch - 1)):
            if view > 0 and epoch >= 0:
                yield Taken(view=view, epoch=epoch)
                if q == receiver.members[0]:
                    yield AllSettled(view=view, epoch=epoch)
    if k == 1:
        return
    yield Data(view=k - 1, message=Message(id=MessageId(q, 999), view=k - 1))
    if isinstance(receiver, CbcastRules):
        yield Acknowledgement(view=k - 1, time=(999,) * len(receiver.members))
    if isinstance(receiver, ListRules):
        yield Delivered(view=k - 1, time=((p, 999),))
        yield Stability(view=k - 1, number=999, stable=())
    if isinstance(receiver, OrderRules):
        yield NumberProposed(view=k - 1, id=MessageId(p, 999), number=1)
        yield NumberNoted(view=k - 1, id=MessageId(p, 999))
        yield Released(view=k - 1, id=MessageId(q, 999))
