"""The machines of the groups follow the rules of their protocol at each step, and keep nothing in the end."""

import pytest

from support.group_runs import GroupRun

RUNS = 10


@pytest.mark.parametrize("batch", range(40))
def test_random_runs(batch):
    """Processes join, leave, add others and kill, while processes and sites start and crash."""
    for run in range(RUNS):
        GroupRun(f"{batch} {run}").run()
