"""Whole sites in a simulated world, under random schedules. Their model is in ``tests/models/system``."""

from __future__ import annotations

import re
from collections import Counter
from itertools import product

import pytest

from vsync.actions import ACTIONS
from vsync.sim.configuration import Configuration
from vsync.sim.simulation import Simulation
from vsync.sim.world import ENVIRONMENT_ACTIONS
from vsync.site.flush_calls import ASK_DELIVERY, CONFIRM_DELIVERY
from vsync.testing.campaign.configuration import NodeConfiguration
from vsync.testing.campaign.run import run_nodes
from vsync.traces.calls import CALL_ACTIONS, HAND_OVER

#: Actions that the protocols above take under a name of their own.
OVERRIDDEN = {
    "CbcastLists!Multicast", "CbcastLists!Deliver", "CbcastLists!Install", "Abcast!InstallInOrder",
}  # fmt: skip


@pytest.mark.long
def test_every_action_is_reached() -> None:
    """The simulated runs take each action of the specification at least once."""
    rough = Configuration(
        sites=5, processes=8, site_crashes=2, wrong_suspicions=12, joins=8, leaves=4, kills=3, abcasts=12,
        additions=4,
        uniform=8, gbcasts=4, delays=12, storm_ms=300, migrations=4,
        bulk_bytes_min=8, transfer_crashes=1,
    )  # fmt: skip
    long_transfers = Configuration(
        sites=5, processes=8, groups=3, multicasts=150, storm_ms=1500, joins=30, leaves=4, migrations=4, with_state=100,
        bulk_bytes_min=5000, process_crashes=12, site_crashes=2, transfer_crashes=6, delays=12,
    )  # fmt: skip
    counts: Counter[str] = Counter()
    counts.update(Simulation(Configuration(sites=10), 1).run().counts)  # a large view
    upgraded = NodeConfiguration(sites=4, scenario="upgrade", all_steps=True)
    with_replies = NodeConfiguration(workload="register", directories=True, all_steps=True)
    for nodes in (upgraded, with_replies):
        trace = run_nodes(nodes, 1).trace.decode()
        counts.update(f"action {name}" for name in re.findall(r'"action": "(.*?)"', trace))
    modules = ("Flush", "CbcastLists", "Abcast", "Gbcast", "SiteViews", "Groups", "StateTransfer", "Lease")
    running = {name for name in ACTIONS if name.partition("!")[0] in modules}
    of_nodes = {"SiteViews!Summon", "SiteViews!Testify", "SiteViews!Overrule"}  # see test_site_views, test_quorum_loss
    of_nodes.add("Lease!Release")  # only with trust_refusals; see test_lease_steps
    at_the_boundary = CALL_ACTIONS | HAND_OVER | {ASK_DELIVERY, CONFIRM_DELIVERY}
    expected = running - OVERRIDDEN - of_nodes | ENVIRONMENT_ACTIONS.keys() | at_the_boundary
    for seed, configuration in product(range(1000), (rough, long_transfers)):  # the loss of a state is rare
        counts.update(Simulation(configuration, seed).run().counts)
        reached = {name.removeprefix("action ") for name in counts if name.startswith("action ")}
        if reached >= expected:
            break
    assert reached == expected
