"""In a large view, the work of a site does not grow with the number of sites.

Only those who hold a message work for its stability, and all of them forget it in the end. The oldest member gathers
what the others say about an epoch.

Most tests here let views of three or four count as large, so that small runs have both ways, and changes between them.

Spec: CbcastLists (TellStability, ReceiveStability), MCCbcastListsLarge; Gbcast, MCGbcastLarge.
"""

from __future__ import annotations

from collections import Counter

import pytest

from models.runs.recorded.multicasts import Multicasts
from support import effort
from vsync.messages import Delivered
from vsync.protocols import cbcast_lists, heartbeats
from vsync.protocols.gbcast import GbcastMachine
from vsync.sim.campaign import checked_run, configuration_for
from vsync.testing.campaign.configuration import node_configuration_for
from vsync.testing.campaign.run import run_nodes
from vsync.types import Address
from vsync_dev.cost import growth, primitives

ONE, TWO, THREE, FOUR = (Address.of_site(number) for number in (1, 2, 3, 4))


def carried_along() -> tuple[Multicasts, set[str]]:
    """Of twelve sites, the second carries a message of the first to the third; returns also who has taken steps."""
    run = Multicasts(12)
    run.lines.clear()
    run.multicast(ONE, "cbcast", ONE, TWO)
    run.arrive(ONE, TWO)
    run.multicast(TWO, "abcast", THREE)
    run.settle()
    return run, {line["site"] for line in run.lines if "action" in line}


def test_only_who_holds_a_message_works_for_it() -> None:
    """And nothing is left of it."""
    run, working = carried_along()
    assert working == {"1.1", "2.1", "3.1"}
    assert not [who for who, machine in run.machines.items() if machine.received or machine.lent]


def test_it_shows_if_only_destinations_are_told(monkeypatch: pytest.MonkeyPatch) -> None:
    """The planted bug of the specification: the third site keeps its copy."""
    lending = GbcastMachine.lending
    monkeypatch.setattr(GbcastMachine, "lending", lambda self, m, carried: lending(self, m, ()))
    run, _ = carried_along()
    assert [who for who, machine in run.machines.items() if machine.received] == [THREE]


def test_a_late_acknowledgement_takes_back_nothing() -> None:
    """One of a small view may come after others have told more, in the large view that follows."""
    machine = Multicasts(3).machines[THREE]
    machine.heard[TWO] = {ONE: 5}
    machine.packet_received(TWO, Delivered(view=1, time=((ONE, 4), (TWO, 1))))
    assert machine.heard[TWO] == {ONE: 5, TWO: 1}


def test_the_messages_of_a_multicast_do_not_grow_with_the_view() -> None:
    """A multicast to seven others takes fewer than four messages for each of them; a change, four for each site."""
    for each in growth((16, 32)):
        assert each.messages < 4 * 7
        assert each.change_messages == 4 * (each.sites - 1)


def steps_for_a_gbcast(sites: int) -> Counter[str]:
    """The steps that the third site takes for a GBCAST of the second."""
    run = Multicasts(sites)
    run.lines.clear()
    run.multicast(TWO, "gbcast")
    run.settle()
    assert sum(line.get("event") == "deliver" for line in run.lines) == sites
    return Counter(line["action"] for line in run.lines if line.get("site") == str(THREE))


def test_a_gbcast_takes_the_same_steps_among_any_number() -> None:
    """Five, at each site but the sender and the gatherer."""
    assert steps_for_a_gbcast(9) == steps_for_a_gbcast(40)
    assert steps_for_a_gbcast(9).total() == 5


def test_a_gathered_gbcast_takes_four_delays() -> None:
    """One more than in a small view."""
    assert [one.before for one in primitives(9) if one.kind == "gbcast" and not one.crash] == [4]


def ends_before(slow: tuple[Address, Address], kind: str) -> bool:
    """Whether an epoch ends while a channel holds back a multicast of the third site to the fourth, or the answer."""
    run = Multicasts(9)
    run.multicast(THREE, kind, FOUR)
    run.arrive_except(*slow)
    run.multicast(TWO, "gbcast")
    run.arrive_except(*slow)
    ends = any(machine.epoch for machine in run.machines.values())
    run.settle()
    assert all(machine.epoch == 1 for machine in run.machines.values())
    return ends


@pytest.mark.parametrize("slow", [(THREE, FOUR), (FOUR, THREE)])
@pytest.mark.parametrize("kind", ["cbcast", "abcast", "uniform"])
def test_an_epoch_waits_for_its_packets(kind: str, slow: tuple[Address, Address]) -> None:
    """Its end lets a member multicast again. So a slow link would get ever more, and hold up the next flush."""
    assert not ends_before(slow, kind)


def test_it_shows_if_nothing_is_handed_over(monkeypatch: pytest.MonkeyPatch) -> None:
    """The planted bug of the specification."""
    monkeypatch.setattr(GbcastMachine, "contacts", lambda self: frozenset())
    assert ends_before((THREE, FOUR), "cbcast")


def test_an_epoch_waits_for_the_copy_of_a_message_that_is_forgotten() -> None:
    """The fourth site gets the message as carried by the fifth, and its sender learns that it is stable."""
    run, five = Multicasts(9), Address.of_site(5)
    run.multicast(THREE, "cbcast", FOUR, five)
    run.arrive(THREE, five)
    run.multicast(five, "cbcast", ONE, FOUR)
    run.arrive_except(THREE, FOUR)
    for who, timer in sorted(run.timers):
        run.carry_out(who, run.fired(who, timer))
    run.arrive_except(THREE, FOUR)
    assert not run.machines[THREE].received
    run.multicast(TWO, "gbcast")
    run.arrive_except(THREE, FOUR)
    assert not any(machine.epoch for machine in run.machines.values())


def test_no_message_goes_through_the_gatherer() -> None:
    """It would have to send those of all members to all."""
    run = Multicasts(9)
    run.multicast(THREE, "abcast", FOUR)
    run.multicast(TWO, "gbcast")
    run.settle()
    held = {id for line in run.lines if line.get("site") == str(ONE) for id in line["variables"]["received"]}
    assert held == {f"{TWO}:1"}


@pytest.mark.long
@pytest.mark.parametrize("few", [2, 3, 4])
def test_whole_runs(few: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Runs with all faults keep all guarantees, and settle: nobody holds a message at the end."""
    monkeypatch.setattr(cbcast_lists.machine, "ACKNOWLEDGE_SITES", few)
    monkeypatch.setattr(heartbeats, "FEW", few)
    for seed in (100 * few + each for each in effort.seeds(8, 30)):
        if seed % 5:
            assert not checked_run(configuration_for(seed), seed, recording=False).failure, seed
        else:
            assert not run_nodes(node_configuration_for(seed), seed).run.failure, seed
