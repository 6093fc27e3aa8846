"""A history can be checked after each step of a simulation."""

import asyncio
import contextlib

import pytest

from vsync.testing import (
    REGISTER,
    History,
    SteppedCluster,
    check_linearizable,
    check_mutual_exclusion,
    check_order,
    check_serializable,
)

CHECKS = {
    "write": lambda history: check_linearizable(history, REGISTER),
    "acquire": check_mutual_exclusion,
    "commit": check_serializable,
    "send": check_order,
}


@pytest.mark.parametrize("action", CHECKS)
@pytest.mark.parametrize("times_out", [False, True])
def test_a_history_without_a_success_holds_only_while_a_call_is_in_flight(action, times_out):
    """The call ends with its `with` block, or else with the simulation."""
    history = History()

    async def main(node):
        with contextlib.suppress(TimeoutError):
            operation = history.invoke("client", action, [])
            with operation if times_out else contextlib.nullcontext():
                await asyncio.wait_for(asyncio.Future(), 2 if times_out else None)

    with SteppedCluster(main, nodes=1) as stepped:
        stepped.wait(1)
        assert len(history) == 1
        assert CHECKS[action](history).status == "holds"
        stepped.wait(2)
        assert CHECKS[action](history).status == ("undecided" if times_out else "holds")
    assert CHECKS[action](history).status == "undecided"
