"""TLC follows the leases and watermarks of simulated nodes under faults, and rejects the steps of planted bugs."""

import json

import attrs
import pytest

from models.runs.fixed_runs.on_nodes import calm, crashes_and_a_restart, logged_service, one_crash, traces_of
from support.rejections import assert_accepted
from vsync.actions import ACTIONS
from vsync.errors import InputError
from vsync.modelcheck.validation import protocol
from vsync.modelcheck.validation.node_steps import as_one_run
from vsync.protocols import lease
from vsync.protocols.lease import LeaseMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.watermarks import WatermarksMachine


@pytest.fixture(autouse=True)
def only_these_modules(monkeypatch):
    monkeypatch.setattr(protocol, "WRITERS", (protocol.TRACE_LEASE, protocol.TRACE_WATERMARKS))


def recorded(faults, *bug, **settings):
    """The steps of the nodes, and then the trace of each system."""
    with pytest.MonkeyPatch.context() as patch:
        if bug:
            patch.setattr(*bug)
        texts = traces_of(logged_service, faults, 3, **{"trust_refusals": True} | settings)  # for Lease!Release
    runs = [[(0, json.loads(line)) for line in text.splitlines()[1:] if line] for text in texts]
    return [[line for _, line in as_one_run(lines)] for lines in runs]


def changed(trace, action, **arguments):
    return [
        line | {"arguments": line["arguments"] | arguments} if line.get("action") == action else line for line in trace
    ]


def granting_after_a_vote(trace):
    """A site proposes a view with all sites just before its first grant."""
    grant = next(line for line in trace if line.get("action") == "Lease!Grant")
    view = {"id": 1, "sites": ["1.1", "2.1", "3.1"]}
    vote = grant | {"action": "SiteViews!Propose", "variables": {"known": view, "accepted": {"view": view}}}
    return [*trace[: trace.index(grant)], vote, grant]


@pytest.mark.java
def test_tlc_accepts_each_action_and_rejects_each_planted_bug():
    good = recorded(crashes_and_a_restart)
    assert len(good) == 3
    taken = {line.get("action") for trace in good for line in trace}
    assert {name for name in ACTIONS if name.startswith(("Lease!", "Watermarks!"))} <= taken
    nodes, sites = recorded(one_crash)
    receive = LeaseMachine._receive_grant

    def counts_from_arrival(self, by, m, voters_min):
        return receive(self, by, attrs.evolve(m, asked_ms=self.now_ms), voters_min)

    def waits_for_nobody(self, name, value, announced, old, voters_min):
        return self._complete(name, value, old, voters_min)

    joiner = next(line for line in good[0] if line["action"] == "Watermarks!Enter" and line["site"][-2:] != ".1")
    own = [line for line in good[0] if line["start"] == joiner["start"] and line["action"].startswith("Watermarks")]
    unaware = [line for line in good[0] if line not in own[1:]] + [joiner | {"variables": own[0]["variables"]}]
    bad = [
        ("Lease!Install", recorded(calm, lease, "DRIFT", 0)[1]),
        ("Lease!ReceiveGrant", recorded(calm, LeaseMachine, "_receive_grant", counts_from_arrival)[1]),
        ("Lease!Tick", recorded(one_crash, LeaseMachine, "may_exclude", lambda *_: True, trust_refusals=False)[1]),
        (
            "SiteViews!Propose",
            recorded(one_crash, SiteViewsMachine, "may_exclude", lambda *_: True, trust_refusals=False)[1],
        ),
        ("Lease!ReceiveGrant", changed(sites, "Lease!ReceiveGrant", voters_min=3)),
        ("Lease!Grant", granting_after_a_vote(sites)),
        ("Watermarks!Complete", recorded(calm, WatermarksMachine, "raise_awaited", waits_for_nobody)[0]),
        ("Watermarks!Complete", changed(nodes, "Watermarks!Complete", voters_min=3)),
        ("Watermarks!Adopt", changed(nodes, "Watermarks!Adopt", v={})),
        ("Watermarks!Enter", [line for line in unaware if line["clock"] <= joiner["clock"]]),
    ]
    results = protocol.check_protocol_with_tlc([*good, *(trace for _, trace in bad)])
    assert_accepted(good, results[:3])
    rejected = [each.line and trace[each.line - 2]["action"] for each, (_, trace) in zip(results[3:], bad, strict=True)]
    for place, (found, (action, _)) in enumerate(zip(rejected, bad, strict=True)):
        assert found == action, (
            f"TLC accepts the code, but no longer rejects the planted bug bad[{place}] of this test at {action}. "
            "If the module now allows that step on purpose, plant another bug there."
        )


@pytest.mark.parametrize("action", ["Lease!Grant", "Watermarks!Enter", "Watermarks!Adopt"])
def test_a_step_without_its_arguments_is_refused_with_its_line(action):
    with pytest.raises(InputError, match="line 2 is not a valid step"):
        protocol.check_protocol_with_tlc([[{"action": action, "site": "1.1", "arguments": {}, "variables": {}}]])
