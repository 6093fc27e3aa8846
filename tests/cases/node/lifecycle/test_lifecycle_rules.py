"""The rules of one lifecycle machine, without I/O: bootstrap, joins, quorums, restarts and stops."""

import pytest
from msgspec.structs import replace

from support.lifecycle import (
    ALL,
    CLUSTER,
    ERA,
    FIRST,
    PATIENT_MS,
    PROMISE_MS,
    SYSTEM,
    address,
    disk,
    hello,
    invitation,
    kinds,
    listing,
    member,
    pledged,
    record,
    running,
    see,
    settings_of,
    site,
    started,
    view,
    votes,
    willing,
)
from vsync.errors import InputError
from vsync.node.lifecycle.creation import check_may_run
from vsync.node.lifecycle.interface import Dial, Observation, Phase, RequestJoin, Store
from vsync.node.lifecycle.machine import LifecycleMachine
from vsync.node.lifecycle.stored import StoredState
from vsync.node.values.frames import Remembered
from vsync.node.values.watermark_names import RESTORED
from vsync.protocols.site_views import Votes

LOGS = {"starts of store": 1}
CHANGED = view(2, 1, 2, 3, nodes=listing(1, "vvv"))
RESTARTS = "EndSite Store Dial"


def after(machine, *hellos, **seen):
    see(machine, *hellos, **seen).reconsider()
    return machine


def founders(machine, *hellos, now_ms=PATIENT_MS):
    """The nodes of the system to which the machine pledges itself."""
    return sorted(after(machine, *hellos, now_ms=now_ms).hello().grants)


def seconds_until_it_gives_up(machine):
    return next((second for second in range(1, 20) if machine.tick()), None)


# -- Bootstrap --------------------------------------------------------------------------------------------


def test_a_start_stores_its_attempt_and_the_next_start_continues_it():
    machine = LifecycleMachine(settings_of(), "name")
    assert kinds(machine.started(None)) == "Store Announce"
    assert started(1, machine.stored).hello().attempt == machine.hello().attempt


def test_a_node_records_once_that_it_is_bound_under_the_name_of_its_site():
    machine = started(2, trace="trace", steps=True)
    taken = [machine.observe(Observation(has_logs=logs)) for logs in (False, True, True)]
    assert [[(step.name, str(step.who)) for step in steps] for steps in taken] == [[], [("Lifecycle!Bind", "2.1")], []]
    machine.discovery.incarnation = 5
    assert str(machine.who) == "2.5"
    machine.discovery.incarnation = machine.roster.number = 0
    assert str(machine.who) == "1.1"


def test_a_node_is_new_only_if_it_says_so_and_nothing_contradicts_that():
    damaged = LifecycleMachine(settings_of(new=True), "name")
    damaged.started(None, was_damaged=True)
    assert started(new=True).hello().new
    assert not any(each.hello().new for each in (started(), started(1, disk(), new=True), damaged))


def test_the_first_node_invites_all_and_begins_when_all_have_pledged():
    machine = see(started(), hello(2, generation=3), hello(3, promised=4), now_ms=500)
    assert machine.reconsider() == [Store()]
    system = machine.hello().system
    assert (system, machine.stored.promised, machine.stored.sealed) == ("5-try1", 5, True)
    assert (machine.hello().promised, machine.hello().founding, machine.hello().doubts) == (5, None, False)
    assert not see(machine, hello(2, system=system), member(3)).reconsider()
    assert kinds(see(machine, hello(2, system=system), hello(3, system=system)).reconsider()) == "StartSite"
    assert (machine.phase, machine.roster.has_run, machine.discovery.bootstrap_view) == (
        Phase.RUNNING,
        True,
        view(1, 1, 2, 3),
    )
    assert not see(machine, hello(2, generation=9)).reconsider()
    assert seconds_until_it_gives_up(see(machine, willing(2))) is None


def test_only_all_members_or_a_new_majority_of_the_first_list_bootstrap():
    new = hello(2, new=True)
    assert founders(started(new=True), new) == [1, 2]
    assert founders(started(), hello(2), hello(3), hello(4)) == [1, 2, 3]
    assert not founders(started(), new)
    assert not founders(started(new=True, size=4), new)
    assert not founders(started(new=True), new, member(3))
    assert not founders(started(2), hello(1), hello(3))
    assert not founders(started(1, disk(last=CHANGED, system="", counts=False), new=True), new)
    assert not founders(started(1, disk(nodes=listing(1, "nvv"))), hello(2), hello(3))
    assert not founders(started(1, disk(nodes=listing(1, "vvl"))), hello(2))


def test_a_majority_restarts_only_with_those_that_are_willing_and_if_no_system_may_run():
    assert founders(started(1, disk()), willing(2)) == [1, 2]
    assert founders(started(1, disk()), willing(2), willing(3, system="1-older")) == [1, 2]
    assert founders(started(1, disk(nodes=listing(1, "vvvl"))), willing(2), hello(3)) == [1, 2]
    assert not founders(started(1, disk()), willing(2), member(3))
    assert not founders(started(1, disk()), willing(2), now_ms=PATIENT_MS - 1)
    assert not founders(started(1, disk(nodes=listing(1, "vvvl"), counts=False)), willing(2), willing(3))
    unnumbered = started(1, disk(system="old"))
    assert founders(unnumbered, hello(2, record=record(2, system="old"))) == [1, 2]


def test_the_founders_must_all_pledge_and_still_be_enough():
    def begins(invited, *pledges):
        machine = after(started(1, disk()), *map(willing, invited), now_ms=PATIENT_MS)
        return (
            after(machine, *(replace(each, system="3-try1") for each in pledges), now_ms=PATIENT_MS).phase
            is Phase.RUNNING
        )

    assert begins([2], willing(2))
    assert not begins([2, 3], willing(2))
    assert not begins([2], willing(2, record=record(2, proposed=(listing(1, "v-v"),))))


@pytest.mark.parametrize("others", [[willing(2)], [hello(2), hello(3)]], ids=["majority", "all"])
def test_a_new_system_supersedes_a_list_that_was_only_proposed(others):
    machine = after(started(1, disk(proposed=(listing(1, "vv"),))), *others, now_ms=PATIENT_MS)
    assert machine.hello().founding == machine.discovery.first_view.nodes == listing(2, "vvv")


def test_watermarks_are_doubted_if_too_few_founders_have_their_disks():
    assert after(started(1, disk()), hello(2), hello(3)).hello().doubts
    assert not after(started(1, disk()), hello(2, stored=record(2)), hello(3)).hello().doubts
    assert after(started(), invitation(1, 2, doubts=True), now_ms=500).hello().doubts


@pytest.mark.parametrize("stored", [{"nodes": listing(2, "vvv")}, {"proposed": (listing(2, "vvv"),)}])
@pytest.mark.parametrize(
    ("founding", "pledges"),
    [
        (None, False),
        (listing(1, "vvv"), False),
        (listing(2, "vv"), False),
        (listing(2, "vvv"), True),
        (listing(3, "vv"), True),
    ],
)
def test_a_node_pledges_only_to_a_list_that_supersedes_what_it_has_stored(stored, founding, pledges):
    machine = started(1, disk(**stored))
    assert bool(founders(machine, invitation(1, 2, founding=founding))) == pledges
    assert machine.hello().founding == (founding if pledges else None)


def test_all_nodes_restart_although_one_has_proposed_a_list_that_has_lost():
    """Node 3 proposed version 1 and crashed. The others decided another version 1."""
    decided = view(3, 1, 2, 3, nodes=listing(1, "vvv"))
    machines = [started(n, disk(n, decided, last_list=decided.nodes)) for n in (1, 2)]
    machines.append(started(3, disk(3, proposed=(listing(1, "vvvn"),))))
    machines[2].hello_received(machines[0].hello())
    for machine in machines * 2:
        after(machine, *(each.hello() for each in machines if each is not machine), now_ms=PATIENT_MS)
    assert [machine.phase for machine in machines] == [Phase.RUNNING] * 3


def test_a_node_that_does_not_count_disregards_its_proposals():
    """No inviter sees them, so none would supersede them."""
    assert founders(started(1, disk(counts=False, proposed=(listing(1, "vv"),))), invitation(1, 2, 3))


def test_an_offer_to_another_attempt_is_ignored():
    for incarnation in (1, 3):
        assert not see(started(), member(2, grants={1: ("earlier", incarnation)})).reconsider()


@pytest.mark.parametrize(
    ("stored", "announced_ms", "wait_ms"),
    [
        (disk(last=CHANGED), 0, PROMISE_MS),
        (disk(proposed=(CHANGED.nodes,)), 0, PROMISE_MS),
        (disk(last=CHANGED, lease_ms=2000), 0, 2101),
        (disk(last=CHANGED), 2000, 2101),
    ],
)
def test_all_voters_wait_for_the_leases_of_a_list_that_may_have_changed(stored, announced_ms, wait_ms):
    machine, others = started(1, stored, now_ms=9000), (hello(2, lease_ms=announced_ms), hello(3))
    assert [bool(founders(machine, *others, now_ms=9000 + ms)) for ms in (wait_ms - 1, wait_ms)] == [False, True]


def test_the_wait_for_leases_begins_again_with_a_list_that_is_learned():
    machine = see(started(1, disk()), now_ms=PATIENT_MS)
    machine.hello_received(hello(2, nodes=listing(1, "vvv")))
    assert not machine.may_pledge()
    assert see(machine, now_ms=PATIENT_MS + PROMISE_MS).may_pledge()


def listens(machine, *hellos):
    """Return when a node first pledges itself."""
    return next((ms for ms in (0, 499, 500, 6999, 7000, 8999, 9000) if founders(machine, *hellos, now_ms=ms)), None)


def on_a_network(stored=None, **settings):
    machine = see(LifecycleMachine(settings_of(**settings), "try1", may_be_dialled_late=True))
    machine.started(stored)
    machine.discovery.attempt = "try1"
    return machine


def test_an_empty_node_listens_until_each_node_that_knows_better_can_have_dialled_it():
    assert listens(started(size=1, new=True)) == listens(started(), hello(2), hello(3)) == 500
    assert listens(on_a_network(size=1, new=True)) == 7000
    assert listens(on_a_network(size=1, new=True, failure_seconds=3)) == 9000
    assert listens(on_a_network(), hello(2), willing(3)) == 7000, "one disk of three does not vouch for the list"
    assert listens(on_a_network(), invitation(1, 2, 3), willing(4)) == 7000
    assert listens(on_a_network(), invitation(1, 2, 3, generation=2, doubts=True)) == 7000
    assert listens(on_a_network(directory="", new=True), hello(2, new=True)) == 7000
    assert not founders(started(size=1, new=True, now_ms=PATIENT_MS - 1)), "the time counts from its start"


def test_a_node_does_not_listen_if_disks_vouch_for_the_list_or_it_has_had_none():
    assert listens(on_a_network(), willing(2), willing(3)) == 0
    assert listens(on_a_network(), invitation(1, 2, 3, generation=2)) == 0
    assert listens(on_a_network(directory=""), hello(2), hello(3)) == 0
    assert listens(on_a_network(disk()), hello(2), hello(3)) == 0


def test_a_node_that_is_alone_in_its_first_list_lets_a_first_cluster_stop_it():
    cluster = settings_of(size=1).digest
    assert listens(on_a_network(disk(nodes=listing(0, "v"), cluster=cluster), size=1)) == 500
    assert listens(on_a_network(disk(nodes=listing(1, "v"), cluster=cluster), size=1, lease_seconds=0.1)) == 499


def test_the_setting_new_counts_for_nothing_beside_a_node_that_has_been_a_site():
    others = hello(2, new=True), hello(3, new=True)
    assert founders(started(size=5, new=True), *others, hello(4)) == [1, 2, 3, 4]
    assert founders(started(size=5, new=True), *others, hello(4, generation=1)) == []


def with_join(*, is_permitted=False, stored=None):
    machine = started(1, stored, join=(address(2),))
    machine.permitted(CLUSTER, FIRST) if is_permitted else machine.list_learned(CLUSTER, FIRST, runs=False)
    return machine


def test_empty_nodes_with_join_create_a_cluster_only_if_each_has_a_permission():
    once, none = ([hello(n, permission=permission) for n in (2, 3)] for permission in ("once", "none"))
    assert founders(with_join(is_permitted=True), *once) == [1, 2, 3]
    assert founders(with_join(), *once) == founders(with_join(is_permitted=True), once[0], none[1]) == []
    assert founders(with_join(), none[0], hello(3, permission="lasting")) == [1, 2, 3]


def test_empty_nodes_with_the_setting_cluster_need_a_permission_unless_they_have_no_directories():
    once, none = ([hello(n, permission=permission) for n in (2, 3)] for permission in ("once", "none"))
    assert founders(started(), *once) == []
    assert founders(started(new=True), *none) == [1, 2, 3]
    assert founders(started(directory=""), *once) == [1, 2, 3]
    assert founders(started(directory=""), *none) == []
    (permitted := started()).permitted(CLUSTER, FIRST)
    assert founders(permitted, *once) == [1, 2, 3]


@pytest.mark.parametrize("kept", [{"generation": 2}, {"stored": record(3)}, {"record": record(3)}])
def test_a_restart_needs_no_permission(kept):
    empty = hello(2, permission="none")
    assert founders(with_join(), empty, hello(3, permission="none", **kept)) == [1, 2, 3]
    (told := with_join()).hello_received(hello(2, nodes=listing(1, "vvv")))
    assert founders(told, empty, hello(3, permission="none")) == [1, 2, 3]


def test_a_node_with_join_needs_a_permission_even_without_a_directory():
    assert started(directory="", join=(address(2),)).hello().permission == "none"


def test_only_a_data_directory_of_0_1_0_is_a_lasting_permission_and_not_with_join():
    """It has no generation to show that it was a site, so its cluster could otherwise never restart."""
    oldest = disk(system="old", votes={}, counts=False)
    assert started(1, oldest).hello().permission == "lasting"
    assert started(1, oldest, join=(address(2),)).hello().permission == "none"
    assert started(1, disk()).hello().permission == "none"


def test_a_permission_lasts_for_one_attempt():
    machine = with_join(is_permitted=True)
    founders(machine, hello(2, permission="once"), hello(3, permission="once"))
    for _ in range(6):
        machine.tick()
    assert (machine.phase, machine.hello().permission) == (Phase.SEEKING, "none")


def test_only_an_empty_node_takes_a_permission():
    join = {"join": (address(2),)}
    (told := with_join()).hello_received(hello(2, nodes=listing(1, "vvv")))
    (stopping := started(**join)).resign(None)
    (damaged := see(LifecycleMachine(settings_of(**join), "try1"))).started(None, was_damaged=True)
    restored = started(1, StoredState("", 0, watermarks={RESTORED: 5}), **join)
    joining = after(with_join(), member(2, grants={1: (with_join().discovery.attempt, 3)}))
    for machine in (with_join(stored=disk()), told, stopping, damaged, restored, joining, started(1, disk())):
        machine.permitted(CLUSTER, FIRST)
        assert not machine.discovery.is_permitted


@pytest.mark.parametrize(
    ("settings", "roles", "expected"),
    [
        ({}, "vvvv", False),
        ({"directory": ""}, "vvvl", False),
        ({"directory": ""}, "vvvv", True),
        ({"new": True, "size": 2}, "vvv", True),
        ({"new": True}, "vvv", True),
        ({"new": True, "size": 2}, "vv", False),
        ({"join": (address(2),)}, "vvvv", False),
        ({"cluster": ("nodes.example:7000",), "insecure": True}, "vvv", False),
        ({"cluster": ("nodes.example:7000",), "insecure": True, "new": True}, "vvv", True),
    ],
)
def test_a_node_announces_whether_its_settings_could_create_a_second_cluster(settings, roles, expected):
    machine = started(**settings)
    machine.roster.adopt(CLUSTER, listing(1, roles))
    assert machine.hello().could_split is expected


def test_a_node_whose_state_was_damaged_takes_no_part_in_a_first_bootstrap():
    def damaged(stored=None):
        machine = see(LifecycleMachine(settings_of(), "try1"))
        machine.started(stored, was_damaged=True)
        return machine

    assert founders(damaged(), hello(2), hello(3)) == []
    assert founders(damaged(), hello(2), hello(3, generation=1)) == [1, 2, 3]
    assert founders(damaged(disk()), hello(2), hello(3)) == [1, 2, 3]
    (told := damaged()).hello_received(hello(2, nodes=listing(1, "vvv")))
    assert founders(told, hello(2), hello(3)) == [1, 2, 3]


def test_a_node_without_its_state_pledges_itself_in_doubt_only_if_no_unlisted_contact_is_silent():
    def pledges(machine, *hellos, silent=4):
        return after(machine, *hellos, now_ms=PATIENT_MS, unanswered=(address(silent),)).phase is Phase.PLEDGED

    one_disk, two_disks = (hello(2), hello(3, stored=record(3))), [hello(n, stored=record(n)) for n in (2, 3)]
    assert (pledges(started(), *one_disk), pledges(started(), invitation(1, doubts=True))) == (False, False)
    assert pledges(started(), *one_disk, silent=3)
    assert pledges(started(), *two_disks)
    assert pledges(started(), invitation(1))
    assert pledges(started(directory=""), *one_disk)
    assert pledges(started(1, disk()), invitation(1, doubts=True))


def test_a_voter_is_granted_an_incarnation_although_it_does_not_reach_a_non_voter():
    """That one is then excluded, unless it is the oldest site."""

    def granted(roles, unreached):
        current = view(2, 1, 2, 3, nodes=(listed := listing(1, roles)))
        machine = after(running(1, current), hello(4, attempt="again", nodes=listed, unreached=unreached))
        return machine.hello().grants[4] == ("again", 3)

    cases = ("vvnv", (3,)), ("vvnv", (2, 3)), ("vvnn", (3,)), ("nvvv", (1,))
    assert [granted(*case) for case in cases] == [True, False, False, False]


# -- Joins ------------------------------------------------------------------------------------------------


def joining(stored=None):
    machine = see(started(1, stored), member(2, grants={1: ("try1", 3)}, sites=((2, 1),)))
    assert kinds(machine.reconsider()) == "Store StartSite"
    return machine


def test_a_granted_node_stores_its_site_and_runs_from_its_first_view():
    machine = joining()
    discovery = machine.discovery
    assert (discovery.site, discovery.sites, discovery.bootstrap_view) == (site(1, 3), (site(2),), None)
    assert (machine.stored.votes, machine.roster.has_run) == ({3: Votes()}, True)
    assert (machine.site_voted(Votes()), machine.phase, machine.hello().view) == ([Store()], Phase.JOINING, 0)
    assert machine.site_voted(votes(view(3, 2, 1))) == [Store(), Dial(in_view=(2, 1))]
    assert (machine.phase, machine.hello().view, machine.hello().stored) == (Phase.RUNNING, 3, None)
    assert machine.site_voted(voted := votes(view(3, 2, 1), ALL)) == [Store()]
    assert machine.stored.votes == {3: voted}
    assert (machine.site_voted(None), machine.stored.votes) == ([Store()], {})


def test_the_first_view_of_a_joiner_has_the_list_that_it_knows():
    assert joining(disk(last=CHANGED)).discovery.first_view.nodes == CHANGED.nodes


def test_an_attempt_times_out_only_while_others_count_on_it():
    machines = pledged(), joining(), started(), running()
    assert [*map(seconds_until_it_gives_up, machines)] == [6, 6, None, None]
    assert (machines[0].phase, machines[0].tick()) == (Phase.SEEKING, [])


def granted(machine, *hellos, **seen):
    return [number for number, (_, k) in after(machine, *hellos, **seen).hello().grants.items() if k > 1]


SEEKER = hello(3, attempt="again")


def test_an_incarnation_is_granted_once_and_one_that_is_given_up_forces_a_view():
    machine = see(running(), member(2), SEEKER)
    assert [kinds(machine.reconsider()) for _ in range(2)] == ["Announce", ""]
    assert (machine.hello().grants[3], machine.hello().sites) == (("again", 3), ((1, 1), (2, 1), (3, 1)))
    assert not see(machine, member(3, attempt="third")).reconsider()
    assert see(machine, hello(3, attempt="third")).reconsider() == [RequestJoin(site=site(3, 3))]
    machine.site_voted(votes(view(3, 1, 2)))
    assert not see(machine, SEEKER).reconsider()
    assert not see(machine, hello(3, attempt="third", unreached=(2,))).reconsider()
    assert after(machine, hello(3, attempt="third")).hello().grants[3] == ("third", 4)


def test_only_the_oldest_site_grants_and_only_what_can_succeed():
    assert not granted(running(2), SEEKER)
    assert not granted(running(), member(3, attempt="again"))
    assert not granted(running(), SEEKER, suspects=[2])
    assert [
        granted(running(1, CHANGED), replace(SEEKER, nodes=each)) for each in (None, listing(0, "vvv"), CHANGED.nodes)
    ] == [[], [], [3]]
    assert granted(running(1, view(65535, 1, 2)), SEEKER) == [3]


@pytest.mark.parametrize(
    ("seeker", "seen", "is_admitted"),
    [
        ({}, {}, False),
        ({"generation": 2, "promised": 3}, {}, False),
        ({"generation": 2, "promised": 2}, {}, True),
        ({"durable": False}, {}, True),
        ({}, {"is_active": True}, True),
        ({}, {"logs": False}, True),
    ],
)
def test_an_inactive_bound_site_admits_nobody_who_may_have_restarted_the_cluster(seeker, seen, is_admitted):
    assert (
        bool(granted(running(), replace(SEEKER, **{"durable": True, **seeker}), **{"logs": True, **seen}))
        == is_admitted
    )


# -- Quorums ----------------------------------------------------------------------------------------------


def test_a_site_needs_half_of_the_listed_voters_once_there_is_a_log():
    def needed(roles, **settings):
        return see(running(1, view(2, 1, nodes=roles and listing(1, roles)), **settings), logs=True).voters_min

    assert [*map(needed, (None, "vvln", "vvvv", "vvvvv"))] == [2, 1, 2, 3]
    assert (needed("vvv", prefer_availability=True), needed("vvv", directory=""), needed("nvvv", directory="")) == (
        0,
        0,
        2,
    )
    assert running().voters_min == see(started(), logs=True).voters_min == 0
    assert [see(running(1, view(2, *each)), logs=True).has_quorum() for each in ([1], [1, 2])] == [False, True]


def bound(number, **given):
    return member(number, **{"strict": True, "watermarks": LOGS, **given})


def test_a_view_is_guarded_when_all_its_sites_are_bound_and_until_one_is_not_strict():
    machine = running()
    for third in (hello(4), bound(3, view=1), bound(3, watermarks={}), bound(3, strict=False)):
        assert not after(machine, bound(2), third, logs=True).stored.guarded
    assert not after(machine, bound(2), bound(3)).stored.guarded
    assert see(machine, bound(2), bound(3), logs=True).reconsider() == [Store()]
    see(machine, logs=True).site_voted(votes(view(3, 1, 2)))
    assert machine.stored.guarded
    assert not after(machine, bound(2, strict=False), logs=True).stored.guarded


def test_the_longest_lease_of_a_view_is_stored():
    assert after(after(running(), member(2, lease_ms=2000))).stored.lease_ms == 2000
    assert not running(directory="").reconsider()


# -- The end of a site ------------------------------------------------------------------------------------


def test_the_wait_for_leases_begins_again_when_a_site_ends():
    machine, attempts = running(), {"try1"}
    assert kinds(see(machine, now_ms=9000, ended="excluded").reconsider()) == RESTARTS
    assert (machine.view, machine.hello().remembered) == (None, Remembered(SYSTEM, (site(1),), ALL))
    assert [bool(see(machine, now_ms=9000 + ms).hello().record) for ms in (PATIENT_MS - 1, PATIENT_MS)] == [False, True]
    attempts.add(machine.hello().attempt)
    assert seconds_until_it_gives_up(after(machine, willing(2), now_ms=20000)) == 6
    assert machine.hello().record, "an attempt without a site has granted no lease"
    assert machine.hello().attempt not in attempts


def test_a_site_without_a_quorum_ends_when_it_hears_of_a_later_system():
    def ends(other, **seen):
        return after(running(), other, **{"suspects": [2, 3], **seen}).view is None

    assert ends(hello(2, generation=3))
    assert ends(hello(2, promised=3), logs=True)
    assert not ends(hello(2, promised=3))
    assert not ends(hello(2, generation=2))
    assert not ends(hello(2, generation=3), suspects=[2])
    assert ends(hello(2), ended="excluded")


def test_a_site_without_a_vote_ends_when_the_voters_that_it_hears_have_restarted():
    current, cases = view(2, 1, 2, 3, nodes=listing(1, "nvv")), ([hello(2)], [hello(2), member(3)], [])
    assert [after(running(1, current), *each, suspects=[2]).view for each in cases] == [None, current, current]


def stranded(*hellos, machine=None, **seen):
    return see(machine or running(), *hellos, **{"suspects": [2, 3], **seen})


def test_a_site_gives_way_to_a_restart_after_a_while_and_then_waits_only_for_leases():
    assert seconds_until_it_gives_up(machine := stranded(willing(2))) == 5
    assert see(machine, now_ms=PROMISE_MS).hello().record
    assert seconds_until_it_gives_up(stranded(willing(2), machine=running(failure_seconds=2))) == 9
    machine = stranded(willing(2))
    assert not any(machine.tick() for _ in range(4))
    assert not see(machine, willing(2)).tick()
    assert not machine.hello().record
    assert seconds_until_it_gives_up(stranded(willing(2), machine=machine)) == 5


def test_a_site_stays_if_no_restart_could_follow():
    assert not stranded().is_stranded()
    assert not stranded(willing(2), member(3, durable=True)).is_stranded()
    for third in (member(3), hello(3, durable=True), willing(3, view=2)):
        assert stranded(willing(2), third).is_stranded()


def test_only_the_promise_outweighs_a_state_in_memory():
    def reason(**seen):
        machine = stranded(willing(2), willing(3), **seen)
        return next((effects[0].reason for _ in range(5) if (effects := machine.tick())), "")

    assert not reason(unlogged=("cache",))
    assert reason(unlogged=("cache",), logs=True).endswith("without the state of 'cache'")
    assert reason().endswith("from their logs")


def test_a_system_that_has_never_worked_is_given_up_by_nodes_that_can_restart():
    first = view(1, 1, 2, 3)
    assert stranded(machine=running(1, first)).is_stranded()
    assert not stranded(machine=running(1, first), was_active=True).is_stranded()
    assert not stranded(machine=running(1, first), unlogged=("cache",)).is_stranded()
    assert not stranded(machine=running(1, first, directory="")).is_stranded()


def test_nodes_of_an_earlier_era_are_heard_only_in_the_same_system():
    forced = listing(ERA + 1, "vll")
    hellos = member(2), hello(3), hello(4, nodes=forced), hello(5, nodes=listing(9, "vvv"))
    assert [*see(running(1, view(2, 1, nodes=forced)), *hellos).seen.heard] == [2, 4]
    assert [*see(started(1, disk(nodes=forced)), *hellos).seen.lately] == [4]


def test_a_node_that_resigns_testifies_even_without_a_directory_and_begins_nothing():
    machine = running(directory="")
    assert (machine.stored.votes, running().hello().remembered) == ({}, None)
    assert see(machine, now_ms=9000).resign(votes(ALL)) == [Store()]
    assert (machine.hello().remembered, machine.idle_since_ms) == (Remembered(SYSTEM, (site(1),), ALL), 9000)
    assert not see(machine, SEEKER, ended="closed").reconsider()
    machine.witness_voted(1, voted := votes(ALL, view(3, 2, 3)))
    assert machine.stored.votes == {1: voted}
    (machine := running()).resign(votes(ALL))
    assert seconds_until_it_gives_up(stranded(willing(2), machine=machine)) is None


def test_a_node_stops_once():
    machine = started(1, disk())
    assert [kinds(machine.refused("is unknown")) for _ in range(2)] == ["StopNode", ""]
    assert (machine.resign(None), machine.phase, machine.stored.system) == ([], Phase.REMOVED, SYSTEM)


@pytest.mark.parametrize(
    ("cluster", "directory", "is_refused"),
    [("shop.invalid:7001", "", True), ("shop.invalid:7001", "data", False), ("127.0.0.1:7001", "", False)],
)
def test_only_a_cluster_that_is_one_host_name_needs_a_directory(cluster, directory, is_refused):
    settings = settings_of(address="127.0.0.1:7001", cluster=(cluster,), directory=directory, insecure=True)
    try:
        check_may_run(settings)
    except InputError:
        assert is_refused
    else:
        assert not is_refused
