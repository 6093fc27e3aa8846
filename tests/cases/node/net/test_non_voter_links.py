"""A broken link of a non-voter gets that node excluded, and never costs the voters their majority."""

from itertools import product

import pytest

import vsync
from vsync.testing import Cluster, SteppedCluster


async def idle(node: vsync.Node) -> None:
    pass


def working_nodes(cluster: Cluster) -> list[int]:
    status = cluster.sites[1].status()
    return sorted(int(site.partition(".")[0]) for site in status["sites"]) if status["ready"] else []


@pytest.mark.parametrize(("source", "destination", "one_way"), [(2, 3, False), (2, 3, True), (3, 2, True)])
def test_a_non_voter_gives_way_to_a_younger_voter(source: int, destination: int, one_way: bool) -> None:
    with SteppedCluster(idle, nodes=1, directories=True) as stepped:
        for voting in (False, True):
            stepped.step(lambda cluster, voting=voting: cluster.add(voting=voting))
            stepped.wait(4)
        stepped.step(lambda cluster: cluster.cut_link(source, destination, one_way=one_way))
        stepped.wait(10)
        assert working_nodes(stepped.cluster) == [1, 3]


def test_a_non_voter_gives_way_to_a_voter_that_comes_back() -> None:
    """The view then stays as it is."""
    with SteppedCluster(idle, directories=True) as stepped:
        stepped.step(lambda cluster: cluster.add(voting=False))
        stepped.wait(2)
        stepped.step(lambda cluster: (cluster.crash(2), cluster.cut_link(2, 4)))
        stepped.wait(2)
        stepped.step(lambda cluster: cluster.start(2))
        stepped.wait(10)
        view = stepped.cluster.sites[1].status()["view"]
        stepped.wait(20)
        assert (working_nodes(stepped.cluster), stepped.cluster.sites[1].status()["view"]) == ([1, 2, 3], view)


def add_non_voter_at(stepped: SteppedCluster, rank: int) -> None:
    """Add node 4 to three voters, and restart those that are to be younger."""
    stepped.step(lambda cluster: cluster.add(voting=False))
    for number in range(rank + 1, 4):
        stepped.step(Cluster.ready)
        stepped.step(lambda cluster, number=number: cluster.stop(number))
        stepped.step(lambda cluster, number=number: cluster.start(number))
    stepped.step(Cluster.ready)
    assert [*stepped.cluster.sites[4].status()["sites"]][rank].startswith("4.")


CUTS = [*product(range(4), (1, 2, 3), ("both", "to the voter", "from the voter", "rejected"))]


@pytest.mark.parametrize(
    ("rank", "voter", "how"),
    [pytest.param(*each, marks=[pytest.mark.long] * (each[:2] not in ((0, 3), (1, 1)))) for each in CUTS],
)
def test_no_voter_is_excluded_whichever_is_older(rank: int, voter: int, how: str) -> None:
    with SteppedCluster(idle, directories=True, trust_refusals=False) as stepped:
        add_non_voter_at(stepped, rank)
        voters = [site for site in stepped.cluster.sites[1].status()["sites"] if not site.startswith("4.")]
        ends = (voter, 4) if how == "from the voter" else (4, voter)
        stepped.step(lambda cluster: cluster.cut_link(*ends, one_way="voter" in how, reject=how == "rejected"))
        stepped.wait(1.5)
        assert stepped.cluster.sites[4].status()["spared"] == []  # that would tell of a state transfer
        stepped.wait(8)
        assert (working_nodes(stepped.cluster), [*stepped.cluster.sites[1].status()["sites"]]) == ([1, 2, 3], voters)


@pytest.mark.parametrize(("is_clean", "seconds"), [(True, 0.1), (False, 1.3)])
def test_a_non_voter_excludes_a_voter_that_is_gone_as_quickly_as_any_coordinator(
    is_clean: bool, seconds: float
) -> None:
    with SteppedCluster(idle, directories=True, trust_refusals=False) as stepped:
        add_non_voter_at(stepped, 0)
        stepped.step(lambda cluster: cluster.stop(3) if is_clean else cluster.crash(3, power=False))
        stepped.wait(seconds)
        assert working_nodes(stepped.cluster) == [1, 2, 4]


def test_two_voters_go_on_if_the_third_stops_while_a_non_voter_misses_one_of_them() -> None:
    """Voter 3 then hears only half of the view, but a majority of the voters."""
    with SteppedCluster(idle, directories=True, trust_refusals=False) as stepped:
        add_non_voter_at(stepped, 0)
        voter = stepped.cluster.sites[3].status()["site"]
        stepped.step(lambda cluster: cluster.cut_link(4, 3))
        stepped.wait(1.5)
        stepped.step(lambda cluster: cluster.crash(2))
        stepped.wait(3)
        assert (working_nodes(stepped.cluster), stepped.cluster.sites[3].status()["site"]) == ([1, 3], voter)
