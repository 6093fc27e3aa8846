"""A majority that works goes on, whatever the network and the other machines do, and throws out nobody who works.

Spec: SiteViews (NobodyExcludedProp and AllInOneViewInv in MCSiteViews_Outage), FailureDetector.
"""

from __future__ import annotations

import itertools

import pytest

from support.detecting_sites import Nodes
from vsync.dev.driven import DrivenSites
from vsync.protocols.failure_detector import Pace
from vsync.types import Address

LONG_MS = 12_000


def all_in_one_view(nodes: Nodes, machines: set[int]) -> bool:
    """Whether just these machines work, in one view that has nobody else."""
    views = nodes.views()
    return views.keys() == machines and all(set(view) == machines for view in views.values())


@pytest.mark.parametrize("machines", [3, 5])
@pytest.mark.parametrize("ms", [900, 3000, 11_000])
def test_an_outage_of_the_whole_network_excludes_nobody(machines: int, ms: int) -> None:
    """A switch restarts. When it is back, all sites go on in the view that they had, or in one with the same sites."""
    for after_ms in range(2000, 2100, 50):
        nodes = Nodes(machines)
        nodes.run(after_ms)
        nodes.cut_off(nodes.incarnations)
        nodes.run(ms)
        nodes.heal()
        nodes.run(LONG_MS)
        assert all_in_one_view(nodes, set(nodes.incarnations))


@pytest.mark.parametrize("machines", [3, 4, 5])
def test_who_crashes_in_an_outage_is_excluded_and_nobody_else(machines: int) -> None:
    """While the network is away, the youngest machines crash, a minority. The others go on without them."""
    crashed = range(machines // 2 + 2, machines + 1)
    for after_ms in range(2000, 2100, 50):
        nodes = Nodes(machines)
        nodes.run(after_ms)
        nodes.cut_off(nodes.incarnations)
        nodes.run(500)
        for machine in crashed:
            nodes.crash(machine)
        nodes.run(2500)
        nodes.heal()
        nodes.run(LONG_MS)
        assert all_in_one_view(nodes, set(nodes.incarnations) - set(crashed))


@pytest.mark.parametrize("crash_ms", range(0, 600, 60))
def test_a_machine_that_stands_still_is_kept_and_not_the_one_that_crashes_meanwhile(crash_ms: int) -> None:
    """The third machine stands still for 0.6 s, and the second crashes in this time."""
    nodes = Nodes(3)
    nodes.run(2000)
    nodes.cut_off([3])
    nodes.run(crash_ms)
    nodes.crash(2)
    nodes.run(600 - crash_ms)
    nodes.heal()
    nodes.run(LONG_MS)
    assert all_in_one_view(nodes, {1, 3})


@pytest.mark.parametrize("machine", [1, 3])
@pytest.mark.parametrize(("up_ms", "down_ms"), [(150, 50), (10, 400), (1500, 5)])
def test_a_machine_in_a_crash_loop_costs_the_others_nothing(machine: int, up_ms: int, down_ms: int) -> None:
    """One of three machines crashes and comes back ten times. It has one site in the view, and nobody is blocked."""
    nodes = Nodes(3)
    nodes.run(1000)
    for _ in range(10):
        nodes.crash(machine)
        nodes.run(down_ms)
        nodes.restart(machine)
        nodes.run(up_ms)
    nodes.run(LONG_MS)
    assert all_in_one_view(nodes, {1, 2, 3})


@pytest.mark.parametrize("machines", [3, 4])
def test_of_two_that_do_not_hear_each_other_one_goes(machines: int) -> None:
    """One channel is cut for good, in one direction or both. The other machines and one of the two go on."""
    for one, other in itertools.permutations(range(1, machines + 1), 2):
        for both in (False, True):
            nodes = Nodes(machines)
            nodes.run(1000)
            sites = nodes.site(one), nodes.site(other)
            nodes.cut([sites, sites[::-1]] if both else [sites])
            nodes.run(LONG_MS)
            everybody = set(nodes.incarnations)
            assert all_in_one_view(nodes, everybody - {one}) or all_in_one_view(nodes, everybody - {other})


def test_after_an_outage_a_crash_is_found_as_soon_as_before() -> None:
    """An outage of eight seconds makes no time-out longer: it was nobody's slowness."""
    nodes = Nodes(3)
    nodes.run(1000)
    nodes.cut_off(nodes.incarnations)
    nodes.run(8000)
    nodes.heal()
    nodes.run(2000)
    nodes.crash(2)
    nodes.run(1500)
    assert all_in_one_view(nodes, {1, 3})


@pytest.mark.parametrize("machines", [3, 4])
@pytest.mark.parametrize("number", [1, 2, 3])
def test_a_machine_that_hears_nobody_goes(machines: int, number: int) -> None:
    """All hear it, but it gets nothing. It stops nobody else."""
    sites, deaf = DrivenSites(machines, pace=Pace()), Address.of_site(number)
    others = [site for site in sites.linked if site != deaf]
    sites.run(1000)
    sites.cut.update((other, deaf) for other in others)
    process = others[0].process(1)
    sites.ask(process, lambda site: site.start(process))
    sites.ask(process, lambda site: site.create_group(process, "g"))
    sites.run(LONG_MS)
    for other in others:
        view = sites.site(other).views.view
        assert view
        assert set(view.sites) == set(others)
    assert sites.site(others[-1]).lookup("g")
