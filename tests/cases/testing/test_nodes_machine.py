"""Programs that call the rules of a `NodesMachine` themselves, as a pasted run does."""

import pytest
from hypothesis import strategies as st

from models.testing.test_nodes_machine import Till
from vsync.testing.nodes_machine import Draws


def test_the_correct_application_passes_that_program() -> None:
    class LoggedTill(Till):
        is_logged = True

    with LoggedTill() as state:
        state.sell()
        state.fail_all()
    assert state.acknowledged == 2


def test_a_pasted_number_that_its_strategy_no_longer_has_gets_a_warning() -> None:
    with pytest.warns(UserWarning, match="11 cannot be drawn"):
        assert Draws(11).draw(st.integers(0, 10)) == 11


class RestoredTill(Till):
    nodes, is_logged = 3, True

    def before_backup(self) -> int:
        return self.acknowledged

    def after_restore(self, saved: int) -> None:
        self.acknowledged = saved


@pytest.mark.parametrize(("daemons", "everywhere"), [(False, False), (True, True)])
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


def test_a_run_with_a_restore_does_not_depend_on_the_wall_clock() -> None:
    def watermarks() -> dict[str, int]:
        with RestoredTill() as state:
            state.back_up(then=0)
            state.restore(then=0)
            return state.cluster.nodes[1].status()["watermarks"]

    assert watermarks() == watermarks()
