"""Which inputs the state transfers of a site refuse or ignore, and what they keep of groups and former members.

Spec: StateTransfer (Genuine), StateStream (Donor).
"""

import pytest
from msgspec.structs import replace

from vsync.effects import ForProcess, GiveState, InstallView, OpenBulk, SendToSite, TakeState
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import BlockReceived, StateAsked, StateBlock, StateDeclined, TransferDone
from vsync.protocols.state_transfer import Limits, StateTransferMachine
from vsync.types import Address, Kind, View

HERE, THERE, ELSEWHERE = map(Address.of_site, (1, 2, 3))
OLD, OTHER, NEW, LATER = HERE.process(1), ELSEWHERE.process(1), THERE.process(1), THERE.process(2)
GROUP, SECOND, THIRD = (Address(1, 1, number, Kind.GROUP) for number in (1, 2, 3))
BLOCK = StateBlock(group=GROUP, view=2, joiner=NEW, number=1, total=2, origin=0, data=b"one")
ASK = StateAsked(group=GROUP, view=2, joiner=NEW, donor=OLD, next=0)


class Site:
    """A site whose processes all run, and that has installed these views of the group."""

    def __init__(self, who, *views, **limits):
        self.machine, self.views = StateTransferMachine(who, Limits(**limits), recording=False), {}
        self.running = {who.process(1), who.process(2)}
        for members in views:
            self.install(*members)

    def install(self, *members, group=GROUP):
        before = self.views.get(group, View(id=0, members=()))
        self.views[group] = view = View(id=before.id + 1, members=members)
        return self.machine.group_view_installed(group, view, before, frozenset(members), self.running)

    def receive(self, source, packet):
        groups = {group for group, view in self.views.items() if view.members}
        return self.machine.packet_received(source, packet, groups)


def joiner():
    return Site(THERE, [OLD], [OLD, NEW])


def payloads(effects):
    return [each.payload for each in effects if isinstance(each, SendToSite)]


# -- Invalid and needless inputs --------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("number", "previous", "with_state"),
    [(4, 2, {OLD, NEW}), (4, 3, {OLD, NEW}), (3, 2, {OLD, NEW, OTHER}), (3, 2, {OLD})],
    ids=["does not follow", "is skipped to", "shares with a stranger", "stops sharing"],
)
def test_a_wrong_view_is_refused(number, previous, with_state):
    views = (View(id=each, members=(OLD, NEW)) for each in (number, previous))
    with pytest.raises(LocalProtocolError):
        joiner().machine.group_view_installed(GROUP, *views, frozenset(with_state), {NEW})


FORGED = {
    "asks a donor elsewhere": StateAsked(group=GROUP, view=2, joiner=OLD, donor=OTHER, next=0),
    "declines a joiner elsewhere": StateDeclined(group=GROUP, view=2, joiner=OTHER, donor=OLD, left=3),
    "a block for a joiner elsewhere": replace(BLOCK, joiner=OTHER),
    "a block beyond the total": replace(BLOCK, number=3),
    "another total": replace(BLOCK, number=2, total=3),
    "no view": TransferDone(group=GROUP, view=0, joiner=OLD),
}


@pytest.mark.parametrize("name", FORGED)
def test_a_forged_packet_is_refused(name):
    site = joiner()
    site.receive(HERE, BLOCK)
    with pytest.raises(RemoteProtocolError):
        site.receive(HERE, FORGED[name])


def test_the_next_donor_is_asked_for_all_blocks():
    """It may have split its state differently, so the blocks of the failed donor are of no use."""
    site = Site(THERE, [OLD], [OLD, OTHER], [OLD, OTHER, NEW])
    site.receive(HERE, replace(BLOCK, view=3))
    site.machine.site_view_installed([THERE, ELSEWHERE])
    asked = StateAsked(group=GROUP, view=3, joiner=NEW, donor=OTHER, next=0, transfer=1)
    assert payloads(site.install(OTHER, NEW)) == [asked]


def test_a_bulk_channel_is_checked_too():
    with pytest.raises(RemoteProtocolError):
        joiner().machine.bulk_received(replace(BLOCK, number=3))


@pytest.mark.parametrize(
    "other", [{"view": 1}, {"view": 3}, {"transfer": 1}, {"joiner": LATER}], ids=lambda other: str(*other)
)
def test_a_block_of_another_transfer_is_ignored(other):
    """Its total may differ. It is not kept for later, since blocks come only on request."""
    site = joiner()
    site.receive(HERE, BLOCK)
    assert site.receive(HERE, replace(BLOCK, number=2, total=3, **other)) == []
    assert site.machine._groups[GROUP].early == []


def test_a_block_or_an_acknowledgement_that_was_not_asked_for_is_not_answered():
    """This joiner has asked nobody, since the site of its elder has failed."""
    site = Site(THERE, [OLD])
    site.machine.site_view_installed([THERE])
    assert site.install(OLD, NEW) == site.machine.bulk_received(BLOCK) == []
    received = BlockReceived(group=GROUP, view=2, joiner=NEW, donor=OLD, next=1)
    assert Site(HERE, [OLD], [OLD, NEW]).receive(THERE, received) == []


def test_a_joiner_asks_again_only_while_it_lacks_blocks():
    """This one has all, and waits for a welcome elsewhere."""
    site = Site(THERE, [OLD])
    site.machine.await_welcome(NEW, SECOND)
    site.install(OLD, NEW)
    site.receive(HERE, replace(BLOCK, total=1))
    assert site.machine.bulk_broken(NEW, GROUP) == site.machine.bulk_broken(LATER, GROUP) == []
    assert isinstance(site.machine.welcomed(NEW, SECOND)[0], GiveState)
    assert site.machine.bulk_broken(NEW, GROUP) == site.receive(HERE, BLOCK) == []
    assert not site.machine.members[GROUP, NEW].blocks


@pytest.mark.parametrize("process", [NEW, LATER], ids=["waits for a state", "unknown"])
def test_a_welcome_that_nobody_waits_for_changes_nothing(process):
    machine = joiner().machine
    assert machine.welcomed(process, SECOND) == machine.never_joined(process, SECOND, frozenset()) == []
    assert machine.state_taken(process, SECOND, 2, ()) == []
    assert machine.waiting() == {NEW}


def test_a_process_that_was_never_welcomed_sees_the_views_of_its_other_groups():
    machine = Site(THERE).machine
    machine.await_welcome(NEW, GROUP)
    views = [
        ForProcess(process=NEW, effect=InstallView(view=View(id=2, members=(NEW,)), group=g)) for g in (GROUP, SECOND)
    ]
    assert [effect for each in views for effect in machine.pass_on(each)] == []
    assert machine.never_joined(NEW, GROUP, frozenset()) == views[1:]


def test_a_process_that_was_never_welcomed_does_not_get_the_state():
    """All blocks have come. It would be asked for a snapshot for the later joiner, without the dropped messages."""
    site = Site(THERE, [OLD])
    site.machine.await_welcome(NEW, GROUP)
    site.install(OLD, NEW)
    site.install(OLD, NEW, OTHER)
    effects = site.receive(HERE, replace(BLOCK, total=1))
    other = ForProcess(process=NEW, effect=InstallView(view=View(id=2, members=(NEW,)), group=SECOND))
    effects += site.machine.pass_on(other)
    effects += site.machine.never_joined(NEW, GROUP, frozenset()) + site.install()
    assert [each for each in effects if not isinstance(each, SendToSite)] == [other]
    assert not site.machine.waiting()


# -- Groups and donors ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("group", "is_kept"),
    [(GROUP, False), (SECOND, False), (THIRD, True), (Address(2, 1, 1, Kind.GROUP), True)],
    ids=["ended", "the latest, ended", "later", "of another site"],
)
def test_a_packet_is_kept_for_a_group_to_come_but_not_for_one_that_has_ended(group, is_kept):
    site = Site(HERE, [OLD])
    site.install(OTHER, group=Address(3, 1, 1, Kind.GROUP))
    site.install(OLD, group=SECOND)
    site.install(group=SECOND)
    site.install()
    site.receive(THERE, replace(ASK, group=group))
    assert (group in site.machine._groups) == is_kept


def test_a_late_block_from_a_bulk_channel_leaves_nothing_of_a_group_that_has_ended():
    site = joiner()
    site.install()
    assert site.machine.bulk_received(BLOCK) == []
    assert not site.machine._groups


def test_the_joiners_of_a_view_first_ask_the_oldest_member():
    site = Site(HERE, [OTHER], [OTHER, OLD], [OTHER, OLD, NEW])
    assert site.machine.first_asked_by(OLD, GROUP, 3) == ()
    site.install(OLD, NEW, LATER)
    assert [site.machine.first_asked_by(OLD, GROUP, view) for view in (1, 3, 4)] == [(), (), (LATER,)]


def test_a_process_that_has_left_twice_serves_each_joiner_the_state_of_its_view():
    site = Site(HERE, [OLD], [OLD, NEW], [NEW], [NEW, OLD])
    site.machine.state_taken(OLD, GROUP, 2, (b"first",))
    site.receive(THERE, StateBlock(group=GROUP, view=4, joiner=OLD, number=1, total=1, origin=0, data=b"first"))
    assert [each.data for each in payloads(site.receive(THERE, ASK))] == [b"first"]
    assert TakeState(process=OLD, group=GROUP, view=5) in site.install(NEW, OLD, LATER)
    site.install(NEW, LATER)
    site.machine.state_taken(OLD, GROUP, 5, (b"second",))
    assert [each.data for each in payloads(site.receive(THERE, replace(ASK, view=5, joiner=LATER)))] == [b"second"]


def test_joiners_are_served_one_at_a_time_oldest_first():
    site = Site(HERE, [OLD], [OLD, NEW, LATER], bulk_bytes_min=1)
    site.machine.state_taken(OLD, GROUP, 2, (b"state",))
    assert site.receive(THERE, replace(ASK, joiner=LATER)) == []
    (opened,) = site.receive(THERE, TransferDone(group=GROUP, view=2, joiner=NEW))
    assert (type(opened), opened.process) == (OpenBulk, LATER)


def test_a_state_that_nobody_needs_is_not_kept():
    site = Site(HERE, [OLD], [OLD, NEW], [OLD])
    site.machine.state_taken(OLD, GROUP, 2, (b"state",))
    assert site.receive(THERE, ASK) == []
    assert site.machine.members[GROUP, OLD].snapshots == {}


def test_a_site_without_the_donor_drops_packets_for_it_when_their_view_has_come():
    site = Site(HERE, [OTHER])
    site.receive(THERE, BlockReceived(group=GROUP, view=2, joiner=NEW, donor=OLD, next=1))
    assert site.install(OTHER, NEW) == site.machine._groups[GROUP].early == []


def test_a_former_member_that_withholds_its_state_does_not_speak_for_another():
    second = HERE.process(2)
    site = Site(HERE, [OLD, second], [OLD, second, NEW], [NEW])
    site.machine.state_withheld(OLD, GROUP)
    assert [*map(type, payloads(site.receive(THERE, ASK)))] == [StateDeclined]
    assert site.receive(THERE, replace(ASK, donor=second)) == []


def test_a_former_member_that_crashes_does_not_stop_another():
    second = HERE.process(2)
    site = Site(HERE, [OLD, second], [OLD, second, NEW], [NEW])
    site.machine.process_crashed(OLD)
    assert [*map(type, payloads(site.receive(THERE, ASK)))] == [StateDeclined]
    assert site.receive(THERE, replace(ASK, donor=second)) == []


def test_a_joiner_that_leaves_keeps_no_blocks():
    """Its site remembers it, to decline the request of a younger joiner."""
    site = Site(THERE, [OLD], [OLD, NEW, OTHER])
    site.receive(HERE, BLOCK)
    site.install(OLD, OTHER)
    assert [member.blocks for member in site.machine._left[GROUP]] == [[]]
