"""What one member keeps during a state transfer: the blocks and events of a joiner, and the snapshots of a donor.

Spec: StateTransfer (Takes, HearView, HearEnd).
"""

from vsync.messages import StateBlock
from vsync.protocols.state_transfer import Limits, MemberMachine
from vsync.types import Address, Kind, View

OLD, NEW = (Address.of_site(number).process(1) for number in (1, 2))
GROUP = Address(1, 1, 1, Kind.GROUP)
JOINED = View(id=2, members=(OLD, NEW))


def member(who: Address) -> MemberMachine:
    """A member that has just seen the view in which the second one joins."""
    machine = MemberMachine(who, GROUP, JOINED, Limits(), complete=who == OLD, recording=False)
    machine.hear_view(JOINED, frozenset({NEW}) - {who})
    return machine


def test_a_joiner_takes_only_the_next_block():
    joiner = member(NEW)
    for number in (2, 1, 1, 2):
        joiner.receive_block(StateBlock(group=GROUP, view=2, joiner=NEW, number=number, total=3, origin=0, data=b"x"))
    assert joiner.has() == 2


def test_the_trace_shows_the_views_that_wait_for_the_state():
    joiner = member(NEW)
    joiner.hear_view(View(id=3, members=JOINED.members), frozenset())
    assert joiner.snapshot()["buffered"] == [2, 3]


def test_a_former_member_keeps_a_snapshot_until_its_joiner_is_gone():
    donor = member(OLD)
    donor.state_taken(2, (b"state",))
    donor.hear_end(View(id=3, members=(NEW,)))
    assert list(donor.snapshots) == [2]
    donor.hear_end(View(id=4, members=()))
    assert not donor.snapshots
