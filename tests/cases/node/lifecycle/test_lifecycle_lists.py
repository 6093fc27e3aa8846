"""Which list of nodes a lifecycle machine believes, and which node it takes itself for."""

import pytest
from msgspec.structs import replace

from support.lifecycle import (
    ALL,
    CLUSTER,
    ERA,
    FIRST,
    SYSTEM,
    address,
    disk,
    hello,
    kinds,
    listing,
    member,
    pledged,
    running,
    see,
    settings_of,
    site,
    started,
    view,
    votes,
)
from vsync.node.lifecycle.interface import Dial, Observation, Phase
from vsync.node.lifecycle.machine import ForeignState
from vsync.node.lifecycle.roster import Roster, forced_list
from vsync.node.values.calls import Former
from vsync.node.values.frames import Remembered
from vsync.types import SiteView

LONGER = listing(1, "vvvv")
JOIN = {"join": (address(2),)}
LEARNS, SEEKS_AGAIN = "Store Dial Announce PublishList", "Store Store Dial Announce PublishList"


def with_node(listed, place, **changes):
    return replace(listed, nodes=tuple(replace(n, **changes) if n.number == place else n for n in listed.nodes))


def hears(machine, announced):
    return kinds(machine.hello_received(announced))


def test_a_seeking_node_stores_and_announces_only_a_later_list():
    machine = started(1, disk(founders=3))
    assert not (hears(machine, hello(2)))
    assert not (machine.hello().nodes)
    assert not (machine.list_learned(CLUSTER, FIRST))
    effects = machine.hello_received(hello(2, nodes=LONGER))
    assert (kinds(effects), effects[1]) == (LEARNS, Dial(in_view=()))
    assert machine.stored.nodes == machine.hello().nodes == machine.discovery.listed == LONGER
    assert (machine.stored.founders, machine.stored.system, hears(machine, hello(2, nodes=LONGER))) == (3, SYSTEM, "")


def test_a_pledged_node_keeps_the_list_of_its_pledge():
    assert (hears(machine := pledged(), hello(2, nodes=LONGER)), machine.discovery.listed) == (LEARNS, FIRST)


def test_a_site_takes_the_list_of_its_view_or_of_a_node_that_is_ahead():
    others = member(2), hello(2, view=3, generation=2), member(2, view=3), hello(2, generation=3)
    assert [hears(running(), replace(each, nodes=LONGER)) for each in others] == ["", "", LEARNS, LEARNS]
    machine = running()
    effects = [kinds(machine.site_voted(votes(view(k, 1, 2, nodes=LONGER)))) for k in (3, 4)]
    assert effects == [f"Store {LEARNS} Dial", "Store Dial"]


def test_the_setting_cluster_is_outgrown_if_it_lacks_a_voter():
    def is_outgrown(roles):
        roster = Roster(settings_of(size=2))
        roster.adopt(CLUSTER, listing(1, roles))
        return roster.is_outgrown

    assert [*map(is_outgrown, ("vvv", "vvnl", "v-v", "v"))] == [True, False, True, False]
    both = Roster(replace(settings_of(size=2), **JOIN))
    both.adopt(CLUSTER, LONGER)
    assert not both.is_outgrown


def test_a_site_that_has_bootstrapped_a_second_cluster_stops():
    first = member(2, system="1-first", has_majority=True, nodes=with_node(LONGER, 4, added=1))
    assert hears(running(), first) == "StopNode"
    assert (hears(started(), first), hears(running(1, view(2, 1, nodes=LONGER)), first)) == (LEARNS, "")
    assert hears(pledged(), first) == LEARNS
    learner = with_node(first.nodes, 4, role="learner")
    for change in (
        {"system": SYSTEM},
        {"has_majority": False},
        {"cluster": "other"},
        {"nodes": LONGER},
        {"nodes": learner},
    ):
        assert not hears(running(), replace(first, **change))
    assert hears(running(), replace(first, nodes=with_node(listing(1, "-vvv"), 4, added=1))) == ""


def test_a_site_that_a_restart_has_left_behind_is_a_second_cluster_only_if_it_has_a_lease():
    first = member(2, has_majority=True, nodes=with_node(LONGER, 4, added=1))
    assert hears(running(), replace(first, system="2-first", generation=2)) == "StopNode"
    later = replace(first, system="3-later", generation=3)
    assert (hears(running(), later), hears(see(running(), is_active=True), later)) == (LEARNS, "StopNode")


def test_a_disk_of_the_first_cluster_stops_a_second_one_if_it_knows_of_a_logged_service():
    first = hello(2, nodes=LONGER, generation=1, confirmed_in="1-first", watermarks={"starts of store": 1})
    assert hears(started(1, disk()), first) == hears(running(), first) == "StopNode"
    assert hears(started(1, disk(counts=False)), first) == LEARNS
    for change in (
        {"generation": 0},
        {"watermarks": {}},
        {"confirmed_in": ""},
        {"confirmed_in": SYSTEM},
        {"confirmed_in": "3-later"},
        {"nodes": FIRST},
    ):
        assert "StopNode" not in hears(started(1, disk()), replace(first, **change))


def test_only_a_node_that_has_never_run_enters_another_cluster_that_lists_it():
    machine = started(new=True)
    machine.watermarks_raised({"a": 1}, {"log": 2})
    effects = machine.list_learned("other", listing(1, "vv"))
    assert (kinds(effects), effects[2]) == (SEEKS_AGAIN, Dial(in_view=(), afresh=True))
    stored = machine.stored
    assert (stored.cluster, stored.watermarks, stored.logs, stored.founders) == ("other", {"a": 1}, {"log": 2}, 0)
    assert (machine.hello().new, [*machine.roster.known]) == (False, [1, 2])
    assert not started().list_learned("other", listing(1, "-vv"))
    assert not any(each.list_learned("other", LONGER) for each in (started(1, disk()), pledged()))
    assert started(1, disk()).roster.may_enter(CLUSTER)


def test_a_node_that_was_not_restored_may_enter_a_cluster_that_was_not():
    assert started().roster.may_enter("other")


def test_a_node_counts_as_restored_only_until_it_has_been_in_a_cluster():
    """That decides what its operator is told to do when it meets another cluster."""
    disks = disk(0, system=""), disk(0, system="", watermarks={"restored at": 5}), disk(watermarks={"restored at": 5})
    assert [started(1, each).roster.is_restored for each in disks] == [False, True, False]


@pytest.mark.parametrize("new", [True, False])
def test_the_latest_restore_names_the_cluster(new):
    restored = disk(0, system="", watermarks={"restored at": 5})
    machine = started(1, restored, new=new)
    assert (machine.hello().cluster, machine.hello().nodes) == (f"{CLUSTER}-5", FIRST)
    assert not machine.list_learned(f"{CLUSTER}-4", LONGER)
    assert not hears(machine, hello(2, cluster="other-5", nodes=FIRST))
    assert hears(machine, hello(2, cluster=f"{CLUSTER}-6", nodes=FIRST)) == SEEKS_AGAIN
    assert (machine.roster.last_restore, machine.hello().new) == (6, new)
    assert not started(1, restored, **JOIN).roster.cluster


def test_the_addresses_of_a_name_are_the_first_list_only_of_a_node_that_knows_no_cluster():
    machine = started(**JOIN)
    assert (machine.phase, machine.roster.is_removed, machine.hello().strict) == (Phase.UNLISTED, False, True)
    assert [kinds(machine.first_list_found("found", FIRST)) for _ in range(2)] == [SEEKS_AGAIN, ""]
    for each in (started(1, disk()), started(1, disk(system="", nodes=LONGER)), pledged()):
        assert not each.first_list_found("found", FIRST)


def test_a_removed_node_stops_and_does_so_again_when_the_cluster_confirms_it():
    machine, without = started(1, disk()), listing(2, "-vv")
    assert kinds(machine.list_learned(CLUSTER, without)) == f"{SEEKS_AGAIN} StopNode"
    machine = started(1, machine.stored)
    assert [kinds(machine.list_learned(CLUSTER, each)) for each in (LONGER, without)] == ["", "StopNode"]
    machine = started(1, machine.stored)
    assert [hears(machine, hello(2, nodes=without, view=view)) for view in (0, 1)] == ["", "StopNode"]


def test_a_removed_node_passes_the_list_on_until_the_cluster_runs_without_it():
    machine, without = started(1, disk()), listing(2, "-vv")
    assert (hears(machine, hello(2, nodes=without)), machine.phase) == (SEEKS_AGAIN, Phase.UNLISTED)
    assert machine.hello().nodes == without
    assert hears(pledged(), hello(2, nodes=without)) == "Store StopNode"


def test_a_node_confirms_a_list_that_another_of_its_system_has_installed():
    machine, installed = started(1, disk()), hello(2, nodes=LONGER, confirmed_in=SYSTEM)
    assert [hears(machine, replace(installed, confirmed_in=each)) for each in ("", "3-next")] == [LEARNS, ""]
    assert (machine.stored.last_list, machine.hello().confirmed_in) == (None, "")
    assert [hears(machine, installed) for _ in range(2)] == ["Store Announce", ""]
    assert (machine.stored.last_list, machine.hello().confirmed_in) == (LONGER, SYSTEM)
    assert not hears(started(1, disk(nodes=listing(2, "vv"))), installed)
    assert not hears(running(), installed)
    assert not started().is_confirmed_by(hello(2, nodes=LONGER))
    assert not started(1, disk()).is_confirmed_by(replace(installed, nodes=listing(ERA + 1, "vvl")))


def test_a_node_that_loses_its_place_by_a_confirmed_list_stops_last_or_forgets_the_system():
    without, again = listing(1, "-vv"), with_node(listing(1, "-vvv"), 4, address=address(1), added=1)
    stops = hears(started(1, disk()), member(2, nodes=without, confirmed_in=SYSTEM))
    assert stops == f"{SEEKS_AGAIN} Store Announce StopNode"
    hears(machine := started(1, disk()), member(2, nodes=again, confirmed_in=SYSTEM))
    assert (machine.stored.nodes, machine.stored.last_list) == (again, None)


@pytest.mark.parametrize("listed", [listing(1, "-vv"), with_node(listing(1, "-vvv"), 4, address=address(1))])
def test_a_site_whose_number_is_gone_stops_and_keeps_its_votes(listed):
    machine = running()
    assert (kinds(machine.list_learned(CLUSTER, listed)), machine.stored.number) == ("StopNode", 1)


def test_a_node_that_was_added_again_forgets_its_votes():
    again = with_node(listing(1, "-vvv"), 4, address=address(1), added=1)
    (machine := started(1, disk())).list_learned(CLUSTER, again)
    for each in (machine, started(1, disk(nodes=again))):
        assert (each.hello().number, each.stored.added, each.stored.votes) == (4, 1, {})
    (machine := started(1, disk())).resign(None)
    assert kinds(machine.list_learned(CLUSTER, again)) == LEARNS


def test_a_node_that_has_moved_waits_until_the_list_has_its_address():
    machine = started(9, disk(2), **JOIN)
    assert (machine.phase, machine.roster.moved_from, machine.roster.is_removed) == (Phase.UNLISTED, address(2), False)
    assert kinds(machine.list_learned(CLUSTER, LONGER)) == LEARNS
    machine.list_learned(CLUSTER, with_node(listing(2, "vvv"), 2, address=address(9)))
    assert (machine.phase, machine.stored.system, machine.roster.former) == (Phase.SEEKING, SYSTEM, {})


@pytest.mark.parametrize(
    "stored",
    [
        disk(2),
        disk(2, system=""),
        disk(cluster="other", nodes=None),
        disk(nodes=with_node(LONGER, 1, address=address(9))),
    ],
)
def test_the_directory_of_another_node_is_refused(stored):
    with pytest.raises(ForeignState):
        started(1, stored)


def test_the_stored_cluster_outweighs_the_settings_once_the_node_has_run_or_the_list_has_changed():
    def cluster(settings=(), **stored):
        return started(1, disk(cluster="stored", **stored), **dict(settings)).roster.cluster

    assert cluster() == cluster(JOIN) == cluster(system="", nodes=LONGER) == "stored"
    assert cluster(system="") == cluster(system="", nodes=None) == cluster(number=0) == CLUSTER
    assert not cluster(JOIN, system="", nodes=LONGER)
    assert [*started(1, disk(nodes=listing(1, "vv"))).roster.known] == [1, 2]


def test_a_directory_without_a_list_gets_that_of_the_settings_or_of_a_contact():
    assert started(1, disk(nodes=None)).stored.nodes == FIRST
    machine = started(1, disk(nodes=None), **JOIN)
    assert not machine.roster.is_removed
    assert kinds(machine.list_learned(CLUSTER, FIRST)) == SEEKS_AGAIN


# -- Clients that lose their entries ----------------------------------------------------------------------

CLIENTS = listing(1, "vvvnn")


def client(role="n"):
    """Node 4, after a restart. Its role is in the list, and not in its settings."""
    return started(4, disk(4, nodes=listing(1, f"vvv{role}n")), **JOIN)


def running_client():
    see(machine := client(), member(3, grants={4: ("try4", 2)})).reconsider()
    see(machine).site_voted(votes(SiteView(id=3, sites=(*ALL.sites, machine.discovery.site), nodes=CLIENTS)))
    return machine


def test_only_a_non_voter_with_contacts_returns_unless_it_has_asked_to_be_removed():
    (leaving := client()).observe(Observation(has_asked_for_removal=True))
    machines = client(), client("v"), started(4, disk(4, nodes=CLIENTS), size=4), leaving
    stops = ["StopNode" in kinds(each.list_learned(CLUSTER, listing(2, "vvv"))) for each in machines]
    assert stops == [False, True, True, True]


def test_a_client_without_an_entry_remembers_its_role_and_address_across_a_restart():
    (machine := client()).list_learned(CLUSTER, listing(2, "vvv"))
    assert machine.phase is Phase.UNLISTED
    machine = started(4, machine.stored, **JOIN)
    assert (machine.may_return, machine.roster.listed_at) == (True, address(4))


@pytest.mark.parametrize("is_forgotten", [False, True])
def test_a_client_that_loses_its_entry_ends_its_site_unless_it_is_stopping(is_forgotten):
    def loses_entry(machine):
        return machine.list_forgotten(FIRST) if is_forgotten else machine.list_learned(CLUSTER, listing(2, "vvv"))

    (stopping := running_client()).resign(None)
    ends = ["EndSite" in kinds(loses_entry(each)) for each in (running_client(), client(), stopping)]
    assert ends == [True, False, False]
    assert kinds(running_client().list_learned(CLUSTER, listing(2, "vvvn"))) == LEARNS


def test_only_a_client_without_a_quorum_or_logged_services_would_go_back_to_an_earlier_list():
    """It takes no list from another client meanwhile, since the voters may have forgotten that."""
    machines = client(), client("v"), see(client(), logs=True), running_client()
    assert [each.may_forget_list for each in machines] == [True, False, False, False]
    assert [hears(each, hello(5, nodes=listing(2, "vvvnn"))) for each in machines[:3]] == ["", LEARNS, LEARNS]


def test_a_node_gets_the_address_of_another_only_if_both_are_clients_and_it_has_no_log():
    own = disk(4, nodes=CLIENTS, is_non_voter=True)
    assert started(5, own, **JOIN).roster.number == 5
    for number, stored in [(3, own), (5, disk(3, nodes=CLIENTS)), (5, replace(own, logs={"log": 2}))]:
        with pytest.raises(ForeignState):
            started(number, stored, **JOIN)


# -- Forced quorums ---------------------------------------------------------------------------------------


def test_a_forced_list_makes_the_absent_voters_learners():
    assert forced_list(listing(ERA + 4, "vvn"), [1], 2) == listing(2 * ERA + 5, "vln")


FORCED = listing(ERA + 1, "vvl")
ENDS, FORGETS = "EndSite Store Dial ", "Store "


def having_accepted(listed):
    return started(1, disk(votes={1: votes(ALL, view(3, 1, 2, nodes=listed))}))


@pytest.mark.parametrize(
    ("make", "announced", "before_learning"),
    [
        (running, {"nodes": listing(ERA + 1, "lvl")}, ENDS + FORGETS),
        (running, {"system": "3-next"}, ENDS + FORGETS),
        (running, {"remembered": Remembered(SYSTEM, (site(2),), ALL)}, ENDS + FORGETS),
        (lambda: started(1, disk()), {"system": ""}, FORGETS),
        (lambda: having_accepted(None), {}, FORGETS),
        (lambda: having_accepted(LONGER), {}, FORGETS),
        (lambda: having_accepted(FORCED), {}, ""),
    ],
)
def test_a_node_takes_its_votes_into_a_later_era_only_if_it_has_voted_for_that(make, announced, before_learning):
    machine = make()
    assert hears(machine, member(2, **{"nodes": FORCED, **announced})) == before_learning + LEARNS
    assert bool(machine.stored.votes) == machine.stored.counts == (FORGETS not in before_learning)


@pytest.mark.parametrize("make", [running, pledged])
def test_a_node_waits_a_while_for_the_view_with_which_its_system_has_begun_an_era(make):
    """If none comes, it may have continued with the evicted nodes."""
    machine = make()
    assert (hears(machine, member(2, nodes=FORCED)), machine.roster.listed) == ("", FIRST)
    assert [kinds(machine.tick()) for _ in range(5)] == ["", "", "", "", ENDS + FORGETS + LEARNS]


def test_a_site_that_gets_the_view_of_an_era_in_time_continues():
    """It waits just as long for the next era."""
    hears(machine := running(), member(2, nodes=FORCED))
    machine.site_voted(votes(view(3, 1, 2, nodes=FORCED)))
    assert not any(machine.tick() for _ in range(7))
    hears(machine, member(2, nodes=listing(2 * ERA + 2, "vvl")))
    assert [bool(machine.tick()) for _ in range(5)] == [False, False, False, False, True]


def test_a_remaining_voter_that_has_restarted_the_earlier_era_does_not_end_a_site_of_the_new_one():
    """Nodes 1, 2 and 3 of six were told to continue. Node 3 missed that, and began generation 3 with the others."""
    forced, cluster = listing(ERA + 1, "vvvlll"), settings_of(size=6).digest
    survivor = running(1, view(3, 1, 2, 3, nodes=forced), size=6)
    stored = disk(3, view(1, 1, 2, 3, 4, 5, 6), system="3-rival", cluster=cluster, nodes=listing(0, "vvvvvv"))
    rejoiner = started(3, stored, size=6)
    rejoiner.hello_received(survivor.hello())
    assert rejoiner.roster.listed == forced
    assert not see(survivor, rejoiner.hello(), suspects=[2, 3]).reason_to_end()
    assert rejoiner.hello().stored is None, "its record would hide the views of the new era"


def test_a_stopping_node_leaves_a_later_era_to_its_next_start():
    (machine := started(1, disk())).resign(None)
    assert not hears(machine, member(2, nodes=listing(ERA + 1, "lvl")))


# -- The roster -------------------------------------------------------------------------------------------


def test_the_roster_remembers_removed_and_replaced_nodes():
    machine = running(1, view(5, 1, nodes=with_node(listing(1, "vv--v"), 2, address=address(9))))
    roster, about = machine.roster, machine.roster.about({})
    assert about.nodes == (address(1), address(9), address(3), "", address(5))
    assert [*map(bool, about.machines)] == [True, True, True, False, True]
    assert (about.unlisted, about.former) == ((3, 4), (Former(2, 5, address(2), "127.0.0.1"),))
    assert ([*roster.others()], [*roster.others([3, 4])]) == ([2, 5], [2, 3, 5])
    assert [*map(roster.address_of, (3, 4))] == [address(3), "node 4"]
    see(machine, ended="excluded").reconsider()
    assert not roster.former


def test_a_node_that_was_never_listed_dials_nobody_and_is_not_removed():
    (roster := Roster(settings_of(9, **JOIN))).adopt(CLUSTER, FIRST)
    assert (roster.others(), roster.is_removed) == ({}, False)


def test_refusals_are_trusted_only_if_the_settings_say_so():
    """A tunnel on loopback refuses connections for a node that still runs."""
    machines = started(), started(trust_refusals=True)
    assert [each.settings.trust_refusals for each in machines] == [False, True]
