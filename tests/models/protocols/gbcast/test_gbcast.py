"""GBCAST among all other kinds of multicast, in small and large views.

Spec: Gbcast.
"""

import pytest

from models.protocols.gbcast.machine import GbcastSearch
from models.protocols.gbcast.one_member import OneMemberSearch
from support import machines


@pytest.mark.main
def test_gbcast():
    """All kinds of multicast keep their orders through epochs, crashes, joins and wrong exclusions."""
    machines.search(GbcastSearch)


@pytest.mark.main
def test_one_member():
    """A member takes the right steps for any inputs, also for those that whole runs rarely give it."""
    machines.search(OneMemberSearch)
