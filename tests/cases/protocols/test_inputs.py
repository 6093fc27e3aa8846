"""The machines of the multicasts and of site views refuse wrong inputs, and ignore stale ones."""

import pytest

from vsync import messages as packets
from vsync.effects import Cease, CompleteFlush, RecordMulticast, SendToSite
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import Change, Message, Proposal, Stamp
from vsync.protocols import cbcast_lists
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.site_views.witness import Votes, WitnessMachine
from vsync.types import Address, MessageId, SiteView, View

ONE, TWO, THREE, STRANGER = map(Address.of_site, (1, 2, 3, 4))
ALL = (ONE, TWO, THREE)

# -- The multicasts ---------------------------------------------------------------------------------------


def message(sender, view, kind="cbcast"):
    stamp = Stamp(kind=kind, after=frozenset(), clock=0, epoch=0)
    return Message(id=MessageId(sender, 1), view=view, payload="m", to=frozenset(ALL), stamp=stamp)


def second_member():
    """The second of three members, in view 2. It has begun an ABCAST to the first one."""
    machine = GbcastMachine(TWO)
    machine.told(View(id=1, members=ALL), ())
    machine.told(View(id=2, members=ALL), ALL)
    for packet in (packets.Flush(view=2, unstable=()), packets.Ready(view=2)):
        machine.packet_received(ONE, packet)
        machine.packet_received(THREE, packet)
    machine.multicast("m", [ONE], "abcast")
    assert machine.current == 2
    return machine


OWN, OTHER = MessageId(TWO, 1), MessageId(ONE, 1)
FORGED = {
    "no view": (ONE, packets.Ready(view=0)),
    "no member": (STRANGER, packets.Ready(view=2)),
    "in another's name": (ONE, packets.Data(view=2, message=message(THREE, 2))),
    "of another view": (ONE, packets.Data(view=2, message=message(ONE, 3))),
    "carries a stranger's": (ONE, packets.Data(view=2, message=message(ONE, 2), carried=(message(STRANGER, 2),))),
    "flushes its own view": (ONE, packets.Flush(view=3, unstable=(message(ONE, 3),))),
    "flushes a stranger's": (ONE, packets.Flush(view=3, unstable=(message(STRANGER, 2),))),
    "closes with another view's": (ONE, packets.Close(view=2, epoch=0, messages=(message(ONE, 1),))),
    "proposes to another": (THREE, packets.NumberProposed(view=2, id=OTHER, number=1)),
    "proposes unasked": (THREE, packets.NumberProposed(view=2, id=OWN, number=1)),
    "numbers another's": (THREE, packets.NumberGiven(view=2, id=OTHER, number=1)),
    "is not the gatherer": (THREE, packets.AllSettled(view=2, epoch=0)),
}
STALE = [
    packets.Data(view=1, message=message(ONE, 1)),
    packets.Flush(view=2, unstable=(message(ONE, 1),)),
    packets.Ready(view=2),
    packets.Delivered(view=1, time=((TWO, 1),)),
    packets.Stability(view=1, number=1, stable=()),
    packets.NumberProposed(view=1, id=OWN, number=5),
    packets.NumberProposed(view=1, id=MessageId(TWO, 9), number=5),
    packets.NumberNoted(view=1, id=OWN),
    packets.Released(view=1, id=OTHER),
    packets.AllSettled(view=1, epoch=0),
]


@pytest.mark.parametrize("name", FORGED)
def test_a_forged_packet_is_refused(name):
    machine = second_member()
    before = machine.snapshot()
    with pytest.raises(RemoteProtocolError):
        machine.packet_received(*FORGED[name])
    assert machine.snapshot() == before


@pytest.mark.parametrize("packet", STALE, ids=lambda packet: type(packet).__name__)
def test_a_packet_of_a_view_that_is_over_changes_nothing(packet):
    machine = second_member()
    before = machine.snapshot()
    machine.packet_received(ONE, packet)
    assert machine.snapshot() == before


@pytest.mark.parametrize("view", [View(id=4, members=ALL), View(id=3, members=(ONE, THREE))], ids=["gap", "excluded"])
def test_a_member_is_told_only_its_next_view(view):
    with pytest.raises(LocalProtocolError):
        second_member().told(view, view.members)


def test_only_the_acknowledgement_timer_acknowledges():
    machine = second_member()
    machine.packet_received(ONE, packets.Data(view=2, message=message(ONE, 2)))
    assert machine.timer_fired("another") == []
    assert machine.timer_fired(cbcast_lists.ACKNOWLEDGE) != []


@pytest.mark.parametrize(("limit", "value"), [("UNSTABLE_MAX", 2), ("UNSTABLE_BYTES_MAX", 1500)])
def test_a_member_waits_while_too_many_of_its_own_are_unstable(limit, value, monkeypatch):
    """Messages of others do not count. A call of flush waits for the multicasts before it, and for no later one."""
    monkeypatch.setattr(cbcast_lists.stability, limit, value)
    machine = GbcastMachine(TWO)
    machine.told(View(id=1, members=(ONE, TWO, THREE)), ())
    machine.packet_received(ONE, packets.Data(view=1, message=message(ONE, 1)))

    def seen(effects):
        return [type(each) for each in effects if isinstance(each, RecordMulticast | CompleteFlush)]

    def acknowledged(number):
        packet = packets.Delivered(view=1, time=((TWO, number),))
        return seen(machine.packet_received(ONE, packet) + machine.packet_received(THREE, packet))

    assert seen(machine.multicast(bytes(1000)) + machine.flush(1)) == [RecordMulticast]
    assert seen(machine.multicast(bytes(1000)) + machine.multicast(bytes(1000))) == [RecordMulticast]
    assert acknowledged(1) == [RecordMulticast, CompleteFlush]


# -- Site views -------------------------------------------------------------------------------------------

FIRST = SiteView(id=1, sites=ALL)
SECOND = SiteView(id=2, sites=(ONE, TWO))
FORGED_VOTES = {
    "another's ballot": (THREE, packets.Interrogation(views=(FIRST,), ballot=4)),
    "a stranger's answer": (STRANGER, packets.Accepted(views=(FIRST,), ballot=2)),
    "an answer for another": (THREE, packets.Accepted(views=(FIRST,), ballot=1)),
    "a stranger's commit": (STRANGER, packets.Commitment(views=(FIRST, SECOND))),
    "a stranger's short commit": (STRANGER, packets.Commitment(views=(SECOND,))),
    "a stranger's refusal": (STRANGER, packets.Refusal(views=(FIRST,), ballot=3)),
}


def sent(effects):
    return [(each.to, type(each.payload)) for each in effects if isinstance(each, SendToSite)]


@pytest.mark.parametrize("name", FORGED_VOTES)
def test_a_forged_vote_is_refused(name):
    with pytest.raises(RemoteProtocolError):
        SiteViewsMachine(TWO, FIRST).message_received(*FORGED_VOTES[name])


@pytest.mark.parametrize(
    "call",
    [
        lambda site: site.suspect(TWO),
        lambda site: site.ask(Change(change="fail", who=ONE)),
        lambda site: site.join((ONE,)),
    ],
    ids=["suspects itself", "asks for a failure", "joins again"],
)
def test_a_wrong_call_is_refused(call):
    with pytest.raises(LocalProtocolError):
        call(SiteViewsMachine(TWO, FIRST))


@pytest.mark.parametrize(
    ("q", "request_"),
    [
        (ONE, packets.Refusal(views=(FIRST,), ballot=1)),
        (ONE, packets.Interrogation(views=(FIRST,), ballot=2)),
        (ONE, packets.Interrogation(views=(FIRST, SECOND), ballot=1)),
    ],
    ids=["no request", "another's ballot", "not its view"],
)
def test_a_witness_answers_only_a_coordinator_of_its_site(q, request_):
    with pytest.raises(RemoteProtocolError):
        WitnessMachine(THREE, Votes((FIRST,))).summoned(q, request_)


def test_a_witness_refuses_an_old_ballot_and_an_old_view():
    witness = WitnessMachine(TWO, Votes((FIRST,), promised=3))
    proposal = packets.ViewProposal(views=(FIRST,), proposal=Proposal(ballot=1, view=SECOND, free=True))
    assert sent(witness.summoned(ONE, proposal)) == [(ONE, packets.Refusal)]
    assert sent(witness.summoned(ONE, packets.Interrogation(views=(FIRST, SECOND), ballot=1))) == [
        (ONE, packets.Response)
    ]
    assert sent(witness.summoned(ONE, proposal)) == [(ONE, packets.Commitment)]


def test_a_joiner_repeats_its_request_until_it_has_a_view():
    joiner = SiteViewsMachine(THREE)
    assert sent(joiner.join((ONE,))) == sent(joiner.timer_fired("join")) == [(ONE, packets.JoinRequest)]
    assert joiner.timer_fired("another") == []
    joiner.message_received(ONE, packets.Commitment(views=(SECOND, SiteView(id=3, sites=ALL))))
    assert joiner.timer_fired("join") == []
    assert Cease() in joiner.message_received(ONE, packets.Commitment(views=(SiteView(id=4, sites=(ONE, TWO)),)))
    assert (joiner.view, joiner.timer_fired("join")) == (None, [])


def test_an_outsider_is_dismissed_once_in_each_view():
    """Neither a member nor a site that is being added is dismissed."""
    site = SiteViewsMachine(TWO, FIRST)
    assert site.heard(ONE) == []
    assert [sent(site.heard(STRANGER)) for _ in range(2)] == [[(STRANGER, packets.Dismissal)], []]
    site.message_received(ONE, packets.Commitment(views=(FIRST, SECOND)))
    assert sent(site.heard(STRANGER)) == [(STRANGER, packets.Dismissal)]
    site.message_received(Address.of_site(5), packets.JoinRequest())
    assert site.heard(Address.of_site(5)) == []


def test_a_view_is_passed_on_to_the_sites_that_might_miss_it():
    """Those are the excluded sites; and all others, if its coordinator is excluded."""
    site = SiteViewsMachine(TWO, FIRST)
    assert sent(site.message_received(ONE, packets.Commitment(views=(FIRST, SECOND)))) == [(THREE, packets.Commitment)]
    site, without_sender = SiteViewsMachine(TWO, FIRST), SiteView(id=2, sites=(TWO, THREE))
    commit = packets.Commitment(views=(FIRST, without_sender))
    assert sent(site.message_received(ONE, commit)) == [(THREE, packets.Commitment)]
