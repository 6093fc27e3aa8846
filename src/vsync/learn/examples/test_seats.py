"""Tests of `seats.py` on simulated servers: one scripted run, and a search for a run that breaks it."""

import asyncio

from seats import Seats, book, main, serve

from vsync.testing import Cluster, search, simulate


def test_two_guests_want_one_seat() -> None:
    """Two servers book the same seat at the same time, and the third one crashes."""
    replicas = {number: Seats() for number in (1, 2, 3)}

    async def faults(cluster: Cluster) -> None:
        await cluster.ready()
        await asyncio.sleep(1)  # virtual time: waiting costs nothing
        cluster.run_at(1, book(cluster.nodes[1], "B7", "Ann"))
        cluster.run_at(2, book(cluster.nodes[2], "B7", "Ben"))
        cluster.crash(3)

    simulate(lambda node: serve(node, replicas[node.number]), faults=faults, seconds=10)
    assert replicas[1].guests["B7"] in (["Ann", "Ben"], ["Ben", "Ann"])
    assert replicas[1].guests == replicas[2].guests


def test_the_replicas_agree_under_faults() -> None:
    """Servers crash, lose power and are partitioned at random. Their states must be equal at every view."""
    search(main, runs=10)
