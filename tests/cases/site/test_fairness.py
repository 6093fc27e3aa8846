"""Nobody's multicast waits for ever behind those of others, and a process that waits does not stop its neighbours.

Spec: Gbcast (``HasBegun``, TurnInv in MCGbcastFair).
"""

from __future__ import annotations

from collections.abc import Callable

import pytest

from support.drivers import DELAY_MS, Timed, settle
from vsync.effects import Send
from vsync.errors import LocalProtocolError
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups.request_queue import REQUESTS_BYTES_MIN, REQUESTS_MAX
from vsync.protocols.state_transfer import Limits
from vsync.sim.environment import moves
from vsync.sim.world import Line, World
from vsync.types import Address, Kind, View

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
A, B, C = ONE.process(1), TWO.process(1), THREE.process(1)
G = Address(1, 1, 1, Kind.GROUP)


class Distant(Timed):
    """Three sites, each with a process in one group; the second and the third are farther from each other."""

    def __init__(self, far_ms: int) -> None:
        self.far_ms = far_ms
        self.on_line: Callable[[Line], None] = lambda line: None
        super().__init__(World(recording=False, on_line=lambda line: self.on_line(line)))
        self.make(moves.Bootstrap(sites=(ONE, TWO, THREE)))
        for process in (A, B, C):
            self.make(moves.StartProcess(process=process))
            self.make(moves.JoinGroup(process=process, name="g"))
            self.run(500)

    def delay_ms(self, source: Address, destination: Address) -> int:
        return self.far_ms if {source, destination} == {TWO, THREE} else DELAY_MS


@pytest.mark.parametrize("far_ms", [5, 30, 200])
@pytest.mark.parametrize("kind", ["cbcast", "abcast", "gbcast"])
def test_a_multicast_begins_although_another_configures_without_a_pause(far_ms: int, kind: str) -> None:
    """A member changes the configuration as soon as it sees its last change. Others multicast all the same."""
    distant, begun = Distant(far_ms), []
    updates: list[str] = []

    def see(line: Line) -> None:
        if line.get("label") == "is configured" and line["process"] == str(A):
            updates.append(line["value"])
            distant.plan(0, moves.ConfigureGroup(process=A, group=G, key="n", value=str(len(updates))))
        if line["event"] == "multicast":
            begun.append(line["payload"])

    distant.on_line = see
    distant.make(moves.ConfigureGroup(process=A, group=G, key="n", value="first"))
    distant.run(20)
    for process in (B, C):
        distant.make(moves.Multicast(process=process, to=(G,), payload=str(process), kind=kind))
    distant.run(8 * far_ms + 100)
    assert len(begun) == 2
    assert len(updates) > 1


def test_a_member_begins_what_waits_before_it_closes_the_next_epoch() -> None:
    """A member that hears of the end of an epoch and of the close of the next at once multicasts in between."""
    sites = (ONE, TWO)
    one, two = (GbcastMachine(site, recording=False) for site in sites)
    for machine in (one, two):
        machine.told(View(id=1, members=sites), ())
    (close,) = [e.packet for e in one.multicast("first", kind="gbcast") if isinstance(e, Send)]
    answers = [e.packet for e in two.packet_received(ONE, close) if isinstance(e, Send)]
    two.multicast("waits")
    (settled,) = [e.packet for answer in answers[:1] for e in one.packet_received(TWO, answer) if isinstance(e, Send)]
    one.packet_received(TWO, answers[1])
    (next_close,) = [e.packet for e in one.multicast("second", kind="gbcast") if isinstance(e, Send)]
    two.packet_received(ONE, next_close)
    assert "waits" not in {m.payload for m in two.received.values()}
    two.packet_received(ONE, settled)
    assert "waits" in {m.payload for m in two.received.values()}


def test_a_process_that_waits_for_a_state_does_not_stop_its_neighbours() -> None:
    """What a waiting process asks for fills no queue but its own."""
    world = World(recording=False, limits=Limits(bulk_bytes_min=0))
    waits, neighbour = ONE.process(2), ONE.process(1)
    world.make(moves.Bootstrap(sites=(ONE, TWO)))
    for process in (neighbour, waits, B):
        world.make(moves.StartProcess(process=process))
    for process, name, with_state in ((neighbour, "g", False), (B, "h", False), (waits, "h", True)):
        world.make(moves.JoinGroup(process=process, name=name, with_state=with_state))
        settle(world)
    site = world.sites[ONE]
    assert site.transfers.waiting() == {waits}
    for _ in range(REQUESTS_MAX):
        world.make(moves.Multicast(process=waits, to=(G,), payload="later".ljust(REQUESTS_BYTES_MIN // REQUESTS_MAX)))
    with pytest.raises(LocalProtocolError, match="multicast again"):
        world.make(moves.Multicast(process=waits, to=(G,), payload="too much"))
    assert site.may_multicast
    world.make(moves.Multicast(process=neighbour, to=(G,), payload="now"))
    assert site.groups.running[neighbour] == 1
