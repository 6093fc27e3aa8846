"""Programs for the first release still drive site views, the failure detector and state transfer.

This module uses only the names and arguments of that release, and every test in it passes with that release too.
"""

from __future__ import annotations

from collections import deque

import pytest

from vsync.effects import ForProcess, GiveState, Leave, SendToSite, StateLost, TakeState
from vsync.errors import LocalProtocolError
from vsync.failure_detector import Estimator, FailureDetectorMachine, Record
from vsync.messages import BlockReceived, Proposal, Propounded, StateAsked, StateBlock
from vsync.site_views import SiteViewsMachine
from vsync.state_transfer import Limits, MemberMachine, Snapshot
from vsync.types import Address, Kind, SiteView, View

ONE, TWO, THREE = SITES = tuple(map(Address.of_site, (1, 2, 3)))
ADA, BOB, EVE = (site.process(1) for site in SITES)
GROUP = Address(1, 1, 1, Kind.GROUP)
JOINED = View(id=3, members=(ADA, BOB, EVE))
EVENT = ForProcess(process=EVE, effect=Leave(group=Address(1, 1, 2, Kind.GROUP)))
STATE = (b"one", b"two", b"three")


def member(who: Address) -> MemberMachine:
    """A member that has just seen the view in which Eve joins. The others have handed over their snapshots."""
    machine = MemberMachine(who, GROUP, JOINED, Limits(), complete=who != EVE, recording=False)
    asked = machine.hear_view(JOINED, frozenset({EVE}) - {who})
    assert asked == ([] if who == EVE else [TakeState(process=who, group=GROUP, view=3)])
    machine.state_taken(3, STATE)
    return machine


def transferred(joiner: MemberMachine, donor: MemberMachine) -> list[object]:
    """Run a transfer to its end, and return what the joiner's process gets."""
    work, given = deque(), []
    while work or (taken := joiner.next_action() or donor.next_action()):
        work.extend(() if work else taken)
        match effect := work.popleft():
            case SendToSite(payload=StateAsked() as packet):
                assert packet.donor == donor.who
                work.extend(donor.receive_ask(packet.joiner, packet.view, packet.next))
            case SendToSite(payload=StateBlock() as packet):
                assert joiner.takes(packet.number)
                work.extend(joiner.receive_block(packet))
            case SendToSite(payload=BlockReceived() as packet):
                work.extend(donor.receive_acknowledgement(packet.joiner, packet.next))
            case GiveState() | StateLost() | ForProcess():
                given.append(effect)
    return given


def test_a_site_is_suspected_and_trusted_by_keyword() -> None:
    """`suspect(t=)` makes the coordinator propose a view without the site, and `trust(t=)` withdraws a suspicion."""
    first = SiteView(id=1, sites=SITES)
    one, two = (SiteViewsMachine(site, founding=first, recording=False) for site in (ONE, TWO))
    sent = [effect.payload for effect in one.suspect(t=THREE)]
    assert [(type(each), each.proposal.view.sites) for each in sent] == [(Propounded, (ONE, TWO))] * 2
    two.suspect(t=THREE)
    assert two.suspects == (THREE,)
    two.trust(t=THREE)
    assert two.suspects == ()
    with pytest.raises(LocalProtocolError):
        two.suspect(t=TWO)


def test_a_proposal_needs_only_a_ballot_and_a_view() -> None:
    """A site accepts such a proposal."""
    first, second = SiteView(id=1, sites=SITES), SiteView(id=2, sites=(ONE, TWO))
    two = SiteViewsMachine(TWO, first, recording=False)
    two.message_received(ONE, Propounded(views=(first,), proposal=Proposal(ballot=1, view=second)))
    assert two.accepted.view == second


def test_a_record_with_the_released_fields_times_out_from_when_it_was_heard() -> None:
    """A detector that is given such a record counts the timeout from `heard_ms`."""
    detector = FailureDetectorMachine(ONE)
    detector.watch((ONE, TWO), 0)
    detector.records[TWO] = Record(heard_ms=500, estimator=Estimator.beginning(100), timeout=1000)
    for now_ms in range(100, 1600, 100):
        detector.timer_fired("heartbeat", now_ms)
        assert (TWO in detector.suspected) == (now_ms == 1500)


def test_a_member_knows_the_oldest_and_whether_a_snapshot_is_large() -> None:
    """`oldest` follows the view, and `large` uses the limits of the member."""
    eve = MemberMachine(EVE, GROUP, JOINED, Limits(bulk_bytes_min=4), complete=False)
    assert eve.oldest == ADA
    eve.hear_view(View(id=4, members=(BOB, EVE)), frozenset())
    assert eve.oldest == BOB
    assert [eve.large(Snapshot((data,))) for data in (b"123", b"1234")] == [False, True]


def test_what_a_joiner_keeps_is_released_after_its_state() -> None:
    """`buffered` lists views and kept events in order, and `let_go` lists the events without removing them."""
    eve = member(EVE)
    eve.keep(EVENT)
    eve.hear_view(View(id=4, members=JOINED.members), frozenset())
    assert eve.let_go() == [EVENT]
    assert eve.buffered == deque([3, EVENT, 4])
    assert not eve.takes(2)
    given = GiveState(process=EVE, group=GROUP, view=3, blocks=STATE, origin=0)
    assert transferred(eve, member(ADA)) == [given, EVENT]
    assert (eve.buffered, eve.let_go()) == (deque(), [])


def test_a_joiner_asks_the_next_member_when_its_donor_has_left() -> None:
    """`next_action()` needs no list of sites to notice that."""
    eve, bob = member(EVE), member(BOB)
    assert [effect.payload.donor for effect in eve.next_action()] == [ADA]
    assert eve.next_action() is None
    for machine in (eve, bob):
        machine.hear_view(View(id=4, members=(BOB, EVE)), frozenset())
    assert [effect.blocks for effect in transferred(eve, bob)] == [STATE]


def test_a_joiner_that_is_left_alone_loses_the_state() -> None:
    """It starts a new state in the view in which it is alone."""
    eve = member(EVE)
    eve.hear_view(View(id=4, members=(EVE,)), frozenset())
    assert eve.next_action() == [StateLost(process=EVE, group=GROUP, view=3, origin=4)]


@pytest.mark.parametrize("who", [ADA, EVE])
@pytest.mark.parametrize("by_keyword", [False, True])
def test_a_member_keeps_nothing_after_its_end(who: Address, by_keyword: bool) -> None:
    """`hear_end` with the number of a view clears the snapshots of a donor, and the buffer of a joiner."""
    machine = member(who)
    if who == EVE:
        machine.keep(EVENT)
    assert (machine.hear_end(k=4) if by_keyword else machine.hear_end(4)) == []
    assert (machine.complete, machine.buffered, machine.let_go()) == (False, deque(), [])
    assert (machine.snapshots, machine.pending, machine.asked, machine.donor) == ({}, {}, {}, None)
