"""A majority that works continues, whatever the network and the other hosts do, and excludes nobody who works.

Spec: SiteViews (NobodyExcludedProp and AllInOneViewInv in MCSiteViews_Outage), FailureDetector.
"""

from __future__ import annotations

import itertools

import pytest

from models.runs.driven import DrivenSites
from support.detecting_sites import Nodes
from vsync.protocols.failure_detector import Pace
from vsync.types import Address

LONG_MS = 12_000


def all_in_one_view(nodes: Nodes, hosts: set[int]) -> bool:
    """Whether just these hosts work, in one view that has nobody else."""
    views = nodes.views()
    return views.keys() == hosts and all(set(view) == hosts for view in views.values())


@pytest.mark.parametrize("hosts", [3, 5])
@pytest.mark.parametrize("ms", [900, 3000, 11_000])
def test_an_outage_of_the_whole_network_excludes_nobody(hosts: int, ms: int) -> None:
    """A switch restarts. When it is back, all sites continue in their view, or in one with the same sites."""
    for after_ms in range(2000, 2100, 50):
        nodes = Nodes(hosts)
        nodes.run(after_ms)
        nodes.isolate(nodes.incarnations)
        nodes.run(ms)
        nodes.heal()
        nodes.run(LONG_MS)
        assert all_in_one_view(nodes, set(nodes.incarnations))


@pytest.mark.parametrize("hosts", [3, 4, 5])
def test_who_crashes_in_an_outage_is_excluded_and_nobody_else(hosts: int) -> None:
    """While the network is away, the youngest hosts crash, a minority. The others continue without them."""
    crashed = range(hosts // 2 + 2, hosts + 1)
    for after_ms in range(2000, 2100, 50):
        nodes = Nodes(hosts)
        nodes.run(after_ms)
        nodes.isolate(nodes.incarnations)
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
    nodes.isolate([3])
    nodes.run(crash_ms)
    nodes.crash(2)
    nodes.run(600 - crash_ms)
    nodes.heal()
    nodes.run(LONG_MS)
    assert all_in_one_view(nodes, {1, 3})


@pytest.mark.parametrize("machine", [1, 3])
@pytest.mark.parametrize(("up_ms", "down_ms"), [(150, 50), (10, 400), (1500, 5)])
def test_a_machine_in_a_crash_loop_costs_the_others_nothing(machine: int, up_ms: int, down_ms: int) -> None:
    """One of three hosts crashes and comes back ten times. It has one site in the view, and nobody is blocked."""
    nodes = Nodes(3)
    nodes.run(1000)
    for _ in range(10):
        nodes.crash(machine)
        nodes.run(down_ms)
        nodes.restart(machine)
        nodes.run(up_ms)
    nodes.run(LONG_MS)
    assert all_in_one_view(nodes, {1, 2, 3})


@pytest.mark.parametrize("hosts", [3, 4])
def test_of_two_that_do_not_hear_each_other_one_goes(hosts: int) -> None:
    """One channel is cut for good, in one direction or both. The other hosts and one of the two continue."""
    for one, other in itertools.permutations(range(1, hosts + 1), 2):
        for both in (False, True):
            nodes = Nodes(hosts)
            nodes.run(1000)
            sites = nodes.site(one), nodes.site(other)
            nodes.cut([sites, sites[::-1]] if both else [sites])
            nodes.run(LONG_MS)
            everybody = set(nodes.incarnations)
            assert all_in_one_view(nodes, everybody - {one}) or all_in_one_view(nodes, everybody - {other})


def test_after_an_outage_a_crash_is_found_as_soon_as_before() -> None:
    """An outage of eight seconds makes no timeout longer: it was nobody's slowness."""
    nodes = Nodes(3)
    nodes.run(1000)
    nodes.isolate(nodes.incarnations)
    nodes.run(8000)
    nodes.heal()
    nodes.run(2000)
    nodes.crash(2)
    nodes.run(1500)
    assert all_in_one_view(nodes, {1, 3})


@pytest.mark.parametrize("hosts", [3, 4])
@pytest.mark.parametrize("number", [1, 2, 3])
def test_a_machine_that_hears_nobody_goes(hosts: int, number: int) -> None:
    """All hear it, but it gets nothing. It stops nobody else."""
    sites, unreached = DrivenSites(hosts, pace=Pace()), Address.of_site(number)
    others = [site for site in sites.linked if site != unreached]
    sites.run(1000)
    sites.cut.update((other, unreached) for other in others)
    process = others[0].process(1)
    sites.ask(process, lambda site: site.start(process))
    sites.ask(process, lambda site: site.create_group(process, "g"))
    sites.run(LONG_MS)
    for other in others:
        view = sites.site(other).views.view
        assert view
        assert set(view.sites) == set(others)
    assert sites.site(others[-1]).lookup("g")
