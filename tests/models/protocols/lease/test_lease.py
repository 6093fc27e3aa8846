"""Leases: the state machine against a model of views."""

import pytest

from models.protocols.lease.machine import LeaseSearch
from support import machines


@pytest.mark.main
def test_no_site_holds_a_lease_once_a_view_without_it_is_committed():
    """Lease!ExclusionInv, RestartInv and ProgressProp; and without faults, each site holds a lease."""
    machines.search(LeaseSearch)
