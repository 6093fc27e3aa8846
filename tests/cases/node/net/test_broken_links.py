"""A healthy majority whose nodes reach each other serves, whatever the links of the others do."""

import asyncio

import pytest

import vsync
from support.effort import one_in
from vsync import tools
from vsync.testing import Cluster, SteppedCluster
from vsync.testing.node_faults import Crash, Start, inject


class Run(SteppedCluster):
    """Daemons with a logged map. Timeouts are all that tells a node of a failure."""

    def __init__(self, nodes: int) -> None:
        super().__init__(self._main, nodes=nodes, directories=True, daemons=True, trust_refusals=False)
        self.tables: dict[int, tools.Map] = {}

    async def _main(self, node: vsync.Node) -> None:
        table = tools.Map(service := tools.Service(node, "store"), "table", int)
        tools.Recovery(service)
        async with service:
            self.tables[node.number] = table
            await service.serve()

    def cut(self, *links: tuple[int, int], one_way: bool = False) -> None:
        self.wait(1.5)
        self.step(lambda cluster: cluster.run_at(1, self.tables[1].put("old", 1)))
        self.step(lambda cluster: [cluster.cut_link(*link, one_way=one_way) for link in links])

    def view_at(self, number: int) -> list[int]:
        return sorted(int(site.partition(".")[0]) for site in self.cluster.sites[number].status()["sites"])

    def expect_service(self, number: int) -> None:
        """A put succeeds within a second, and until then no node advises to force a quorum."""

        async def put(cluster: Cluster) -> None:
            while True:
                assert not any("force-quorum" in site.status()["waits_for"] for site in cluster.sites.values())
                call = cluster.run_at(number, self.tables[number].put("new", 2))
                await asyncio.sleep(1)
                if not call.cancel() and not call.exception():
                    return

        self.step(put, seconds=30)
        assert self.step(lambda cluster: cluster.run_at(number, self.tables[number].get("old"))) == 1


FAULTS = {
    "application down": lambda cluster, number: cluster.crash(number, only="application"),
    "hung disk": Cluster.hang_disk,
    "slow disk": lambda cluster, number: cluster.slow_disk(number, 2),
}


@pytest.mark.parametrize(
    ("fault", "one_way"), one_in(3, [("application down", False), ("hung disk", True), ("slow disk", False)])
)
def test_a_node_without_a_healthy_member_gives_way_to_one_that_it_keeps_out(fault: str, one_way: bool) -> None:
    with Run(3) as run:
        run.cut((1, 3), one_way=one_way)
        run.wait(5)
        (inside,) = {*run.view_at(2)} - {2}
        run.step(lambda cluster: FAULTS[fault](cluster, inside))
        run.expect_service(2)
        assert run.view_at(2) == sorted({1, 2, 3} - {inside})


def test_the_oldest_of_five_gives_way_if_it_reaches_only_one_other() -> None:
    """That one blames the younger end of each broken link, which would leave a minority."""
    with Run(5) as run:
        run.cut((1, 3), (1, 4), (1, 5))
        run.expect_service(3)
        assert 1 not in run.view_at(3)


@pytest.mark.long
def test_a_restart_does_not_wait_for_a_first_node_that_reaches_no_majority() -> None:
    """Node 2 would leave the invitation to node 1, and the others to node 2."""
    with Run(5) as run:
        run.cut((1, 3), (1, 4), (1, 5))
        run.step(lambda cluster: inject(cluster, Crash((1, 2, 3, 4, 5)), Start((1, 2, 3, 4, 5))))
        run.expect_service(3)


def test_two_nodes_without_members_do_not_take_turns_and_one_enters_when_it_has_a_member() -> None:
    with Run(3) as run:
        run.cut((1, 3))
        run.step(lambda cluster: cluster.crash(1, 3, only="application"))
        run.wait(20)
        assert (run.view_at(2), run.cluster.sites[1].status()["counts"]["exclusions"]) == ([1, 2], 0)
        run.step(lambda cluster: cluster.start(3))
        run.expect_service(2)
