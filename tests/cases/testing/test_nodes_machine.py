"""Programs that call the rules of a `NodesMachine` themselves, as a pasted run does."""

import pytest
from hypothesis import strategies as st

from models.testing.test_nodes_machine import Till
from support.effort import one_in
from vsync import InputError
from vsync.testing.nodes_machine import FAULTS, Draws, NodesMachine


def test_the_correct_application_passes_that_program() -> None:
    class OneLoggedTill(Till):
        is_logged = True

    with OneLoggedTill() as state:
        state.sell()
        state.fail_all()
    assert state.acknowledged == 2


def test_a_pasted_number_that_its_strategy_no_longer_has_is_refused() -> None:
    with pytest.raises(InputError, match="11 cannot be drawn"):
        Draws(11).draw(st.integers(0, 10))


class LoggedTill(Till):
    nodes, is_logged, faults = 3, True, NodesMachine.faults


def test_the_default_faults_are_those_that_lose_no_acknowledged_update() -> None:
    """After the others, a test would blame a correct application."""
    left_out = {*FAULTS} - {*NodesMachine.faults}
    assert left_out == {"lose_disk", "damage_disk", "roll_back_disk", "force_quorum", "restore"}


def test_a_script_can_roll_a_disk_back_although_its_machine_does_not_draw_that_fault() -> None:
    """The disk must get its old files, and not lose them."""
    with LoggedTill() as state:
        state.wait(0)
        old = state.cluster.backup(3)
        state.sell()
        state.roll_back_disk(3, then=0)
        assert state.cluster.backup(3) == old


class RestoredTill(Till):
    nodes, is_logged = 3, True

    def before_backup(self) -> int:
        return self.acknowledged

    def after_restore(self, saved: int) -> None:
        self.acknowledged = saved


@pytest.mark.parametrize(("daemons", "everywhere"), one_in(2, [(False, False), (True, True)]))
def test_a_restore_goes_back_to_the_last_backup_that_succeeded(daemons: bool, everywhere: bool) -> None:
    with type("Machine", (RestoredTill,), {"daemons": daemons})() as state:
        state.sell()
        state.back_up(2, then=0)
        state.sell()
        state.add_node(voting=False, then=0)
        state.remove_node(2, then=0)
        state.crash([3], then=0)
        state.back_up(3, then=0)
        state.restore(everywhere, then=0)
        assert (state.backups, state.acknowledged, state.cluster.numbers) == (1, 1, [1, 2, 3])
    assert state.acknowledged == 2


@pytest.mark.long
def test_a_run_with_a_restore_does_not_depend_on_the_wall_clock() -> None:
    def watermarks() -> dict[str, int]:
        with RestoredTill() as state:
            state.back_up(then=0)
            state.restore(then=0)
            return state.cluster.nodes[1].status()["watermarks"]

    assert watermarks() == watermarks()


def test_a_call_at_a_removed_node_fails_the_run_only_by_an_assertion() -> None:
    """After an interrupted removal, the node starts again, and refuses all calls."""

    async def audit() -> None:
        raise AssertionError("overdrawn")

    class Removing(NodesMachine):
        async def main(self, node) -> None:
            await node.ready()

        def call_at_a_removed_node(self, function):
            self.remove_node(1, interrupted=True, then=1)
            self.start([1, 2, 3])
            return self.call(1, function)

    with Removing() as state:
        assert state.call_at_a_removed_node(lambda: state.cluster.nodes[1].ready()).cancelled()
    with pytest.raises(AssertionError, match="overdrawn"), Removing() as state:
        state.call_at_a_removed_node(audit)
