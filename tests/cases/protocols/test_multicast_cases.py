"""What one member does with sequences of packets that random runs rarely produce.

Spec: CbcastLists (NamesPending, NamesNumber, Merged), Abcast (NextByNumber), Gbcast (End, Gather), Cbcast.
"""

import pytest

from vsync import messages as packets
from vsync.effects import BeginEpoch, CompleteFlush, Deliver, InstallView, RecordMulticast, Send
from vsync.errors import RemoteProtocolError
from vsync.messages import Message, Predecessor, Stamp
from vsync.protocols.abcast import numbered
from vsync.protocols.cbcast import ACKNOWLEDGE, CbcastMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, MessageId, View

ONE, TWO, THREE, FOUR = map(Address.of_site, (1, 2, 3, 4))
ALL = (ONE, TWO, THREE)


def member(machine_class=GbcastMachine):
    """The second of three members, in the first view."""
    machine = machine_class(TWO, recording=False)
    machine.told(View(id=1, members=ALL), ())
    return machine


def message(n, to, kind="cbcast", after=(), view=1, epoch=0, sender=ONE):
    stamp = Stamp(kind=kind, after=frozenset(after), clock=0, epoch=epoch)
    return Message(id=MessageId(sender, n), view=view, payload="m", to=frozenset(to), stamp=stamp)


def named(m, number=0):
    return Predecessor(id=m.id, to=m.to, number=number)


def data(m, *carried):
    return packets.Data(view=m.view, message=m, carried=carried)


def receives(machine, sender, *arriving):
    """The deliveries, epochs and views that follow from these packets."""
    effects = [effect for packet in arriving for effect in machine.packet_received(sender, packet)]
    return [effect for effect in effects if isinstance(effect, Deliver | BeginEpoch | InstallView | CompleteFlush)]


def flushed(machine):
    """The messages that the member passes on when the view changes."""
    effects = machine.told(View(id=2, members=ALL), ALL)
    return {m.id for effect in effects if isinstance(effect, Send) for m in effect.packet.unstable}


def test_a_stable_message_is_kept_while_it_names_one_that_is_pending():
    """It is not carried any more, and a stable message whose number it has is no reason to keep another."""
    machine, pending = member(), message(1, [TWO, THREE], "abcast")
    stable = message(2, [THREE], after=[named(pending)])
    receives(machine, ONE, data(pending), data(message(3, [TWO], after=[named(pending)]), pending, stable))
    receives(machine, THREE, packets.Delivered(view=1, time=((ONE, 2),)))
    (sent,) = [effect.packet for effect in machine.multicast("m", [ONE]) if isinstance(effect, Send)]
    assert pending in sent.carried
    assert stable not in sent.carried
    naming = message(1, [TWO], after=[named(stable, number=5)], sender=THREE)
    assert receives(machine, THREE, data(naming)) == [Deliver(message=naming)]
    assert flushed(machine) & {stable.id, naming.id} == {stable.id}


def test_a_stable_message_is_not_kept_for_one_that_goes_elsewhere():
    machine, other = member(), message(1, [THREE], sender=THREE)
    receives(machine, ONE, data(message(1, [TWO], after=[named(other)]), other))
    assert flushed(machine) == {other.id}


@pytest.mark.parametrize("has_number", [False, True])
def test_a_stable_message_is_kept_while_it_alone_has_the_number_of_another(has_number):
    """A flush must pass that number on, since the other message may have been delivered with it."""
    machine, other = member(), message(1, [THREE], "abcast")
    stable = message(2, [TWO], after=[named(other, number=5)])
    copy = numbered(other, 5) if has_number else other
    assert receives(machine, ONE, data(stable, copy)) == [Deliver(message=stable)]
    assert flushed(machine) == ({other.id} if has_number else {other.id, stable.id})


def test_a_multicast_names_the_numbers_that_its_sender_has_learnt():
    machine, other = member(), message(1, [THREE], "abcast")
    first = message(1, [TWO], after=[named(other)], sender=THREE)
    receives(machine, THREE, data(first, other))
    receives(machine, ONE, data(message(2, [TWO], after=[named(other, number=5)]), other))
    (own,) = [effect.message for effect in machine.multicast("m", [ONE]) if isinstance(effect, RecordMulticast)]
    assert named(other, number=5) in own.stamp.after


def test_an_abcast_with_its_number_waits_for_its_causes():
    machine, cause = member(), message(1, ALL, sender=THREE)
    m = message(1, ALL, "abcast", after=[named(cause)])
    assert receives(machine, ONE, data(m), packets.NumberGiven(view=1, id=m.id, number=1)) == []
    assert [each.message.id for each in receives(machine, THREE, data(cause))] == [cause.id, m.id]


def test_a_joiner_installs_its_first_view_without_waiting_for_the_next():
    machine, views = GbcastMachine(FOUR), [View(id=k, members=(ONE, FOUR)) for k in (2, 3)]
    machine.told(views[0], (ONE,))
    machine.told(views[1], (ONE, FOUR))
    assert receives(machine, ONE, packets.Ready(view=2)) == [InstallView(view=views[0])]


def behind_the_first():
    """A member that lacks THREE's ``Settled``. ONE is in the next epoch, and has acknowledged the GBCAST to itself."""
    machine, gbcast = member(), message(1, [ONE], "gbcast")
    close = packets.Close(view=1, epoch=0, messages=(gbcast,))
    receives(machine, THREE, close)
    receives(machine, ONE, close, packets.Settled(view=1, epoch=0), packets.Delivered(view=1, time=((ONE, 2),)))
    assert gbcast.id not in machine.received
    return machine


def test_an_epoch_ends_although_its_gbcast_is_forgotten():
    assert receives(behind_the_first(), THREE, packets.Settled(view=1, epoch=0)) == [BeginEpoch(epoch=1)]


def test_a_flush_ends_that_epoch_to_deliver_the_messages_of_the_next():
    machine, m, view = behind_the_first(), message(3, [TWO], epoch=1), View(id=2, members=(ONE, TWO))
    machine.told(view, view.members)
    seen = receives(machine, ONE, data(m), packets.Flush(view=2, unstable=()), packets.Ready(view=2))
    assert seen == [BeginEpoch(epoch=1), Deliver(message=m), InstallView(view=view)]


def test_a_gbcast_of_the_next_view_is_kept_whatever_the_epoch():
    """Epochs count from 0 in each view. What is left of an earlier view is forgotten when the next epoch begins."""
    machine, gbcast = behind_the_first(), message(3, ALL, "gbcast", view=2)
    receives(machine, THREE, packets.Settled(view=1, epoch=0))
    machine.told(View(id=2, members=ALL), ALL)
    flush, ready, settled = packets.Flush(view=2, unstable=()), packets.Ready(view=2), packets.Settled(view=2, epoch=0)
    receives(machine, THREE, flush)
    receives(machine, ONE, flush, ready, packets.Close(view=2, epoch=0, messages=(gbcast,)))
    receives(machine, THREE, ready, packets.Close(view=2, epoch=0, messages=()), settled)
    assert Deliver(message=gbcast) in receives(machine, ONE, packets.Settled(view=1, epoch=1), settled)
    assert not machine.settles


# -- The CBCAST to a single group -------------------------------------------------------------------------


def test_a_message_is_stable_when_all_others_have_acknowledged_it_in_its_view():
    machine = member(CbcastMachine)
    machine.multicast("m")
    machine.flush(1)
    acknowledgement = packets.Acknowledgement(view=1, time=(0, 1, 0))
    assert receives(machine, ONE, acknowledgement) == []
    assert receives(machine, THREE, packets.Acknowledgement(view=2, time=(0, 1, 0))) == []
    assert receives(machine, THREE, acknowledgement) == [CompleteFlush(ticket=1)]
    assert flushed(machine) == set()


def test_each_delivery_is_acknowledged_when_the_right_timer_fires():
    machine = member(CbcastMachine)
    for count in (1, 2):
        machine.multicast("m")
        assert machine.timer_fired("another") == []
        acknowledgement = packets.Acknowledgement(view=1, time=(0, count, 0))
        assert machine.timer_fired(ACKNOWLEDGE) == [Send(to=(ONE, THREE), packet=acknowledgement)]


def test_a_stranger_is_refused_and_an_excluded_member_is_ignored():
    machine = member(CbcastMachine)
    with pytest.raises(RemoteProtocolError):
        machine.packet_received(FOUR, packets.Ready(view=1))
    machine.told(View(id=2, members=(TWO, THREE)), (TWO, THREE))
    assert receives(machine, ONE, data(Message(id=MessageId(ONE, 1), view=1, time=(1, 0, 0), payload="m"))) == []
