"""In a large view, only those who hold a message work for its stability; and all of them forget it in the end.

Most tests here let views of three or four count as large, so that small runs have both ways, and changes between them.

Spec: CbcastLists (TellStability, ReceiveStability), MCCbcastListsLarge.
"""

from __future__ import annotations

import pytest
from hypothesis.stateful import run_state_machine_as_test

from models.test_ordering import OrderingSearch
from vsync.dev.cost import growth
from vsync.dev.recorded.multicasts import Multicasts
from vsync.messages import Delivered
from vsync.protocols import cbcast_lists, heartbeats
from vsync.protocols.lent import Lent
from vsync.sim.campaign import configuration_for, judged_run
from vsync.sim.nodes.configuration import node_configuration_for
from vsync.types import Address

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))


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
    assert not [who for who, machine in run.machines.items() if machine.received or machine.lent.as_json()]


def test_it_shows_if_only_destinations_are_told(monkeypatch: pytest.MonkeyPatch) -> None:
    """The planted bug of the specification: the third site keeps its copy."""
    lend = Lent.lend
    monkeypatch.setattr(Lent, "lend", lambda self, m, carried: lend(self, m, ()))
    run, _ = carried_along()
    assert [who for who, machine in run.machines.items() if machine.received] == [THREE]


def test_a_late_acknowledgement_takes_back_nothing() -> None:
    """One of a small view may come after others have told more, in the large view that follows."""
    machine = Multicasts(3).machines[THREE]
    machine.heard[TWO] = {ONE: 5}
    machine.packet_received(TWO, Delivered(view=1, time=((ONE, 4), (TWO, 1))))
    assert machine.heard[TWO] == {ONE: 5, TWO: 1}


def test_the_messages_of_a_multicast_do_not_grow_with_the_view() -> None:
    """A multicast to seven others takes fewer than four messages for each of them."""
    assert all(each.messages < 4 * 7 for each in growth((16, 32)))


def test_all_primitives(monkeypatch: pytest.MonkeyPatch) -> None:
    """All orders hold, and nothing is forgotten before all its destinations have it."""
    monkeypatch.setattr(cbcast_lists, "ACKNOWLEDGE_SITES", 2)
    run_state_machine_as_test(OrderingSearch)


@pytest.mark.parametrize("few", [2, 3, 4])
def test_whole_runs(few: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Runs with all faults keep all guarantees, and settle: nobody holds a message at the end."""
    monkeypatch.setattr(cbcast_lists, "ACKNOWLEDGE_SITES", few)
    monkeypatch.setattr(heartbeats, "FEW", few)
    for seed in range(100 * few, 100 * few + 20):
        drawn = configuration_for(seed) if seed % 5 else node_configuration_for(seed)
        assert not judged_run(drawn, seed, recording=False).failure, seed
