"""The machines of the groups follow the rules of their protocol at each step, and keep nothing in the end."""

import pytest

from support.further_runs import run_batch
from vsync_dev.machines.groups.machine import GroupsSearch


@pytest.mark.parametrize("batch", range(40))
def test_random_runs(batch):
    """Processes join, leave, add others and kill, while processes and sites start and crash."""
    run_batch(GroupsSearch, batch)
