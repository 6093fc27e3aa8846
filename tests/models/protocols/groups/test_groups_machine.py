"""Groups alone, on top of ideal multicasts. `test_system.py` runs them on whole sites."""

import pytest

from models.protocols.groups.machine import GroupsSearch
from support import machines


@pytest.mark.main
def test_groups() -> None:
    """All sites keep one directory, each process is told of all that concerns it, and each call ends as it must."""
    machines.search(GroupsSearch)
