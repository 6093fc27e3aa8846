"""Each bundled scenario holds, matches its golden trace, is accepted by TLC, and fails with a planted bug."""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

import vsync.protocols.groups.directory
from models.runs.explanations import load_explained
from support import effort
from vsync.files.locate import traces_directory
from vsync.messages import Close, Flush
from vsync.modelcheck.validation.agreement import check_by_spec
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.protocols.flush import FlushMachine
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.state_transfer import MemberMachine
from vsync.sim.mutants.abcast import begins_ahead, delivers_what_has_a_number, orders_by_the_first_proposal
from vsync.sim.mutants.cbcast_lists import takes_one_for_all
from vsync.sim.replaying.golden import golden_difference, golden_path
from vsync.sim.replaying.replay import replay
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import ScenarioResult, run_scenario
from vsync.traces.format import open_trace
from vsync.traces.writer import encoded
from vsync_dev.coverage import gaps_of_traces, write_traces_for_tlc
from vsync_dev.exercised import Exercised
from vsync_dev.renewal import RENEW

Line = dict[str, Any]

SCENARIOS = bundled_scenarios()


@cache
def result_of(name: str) -> ScenarioResult:
    """The result of a scenario. The tests share it, so they must not change it."""
    return run_scenario(read_scenario(SCENARIOS[name]))


def lines_of(name: str) -> list[Line]:
    """The lines of a scenario's run, as a trace has them."""
    return [json.loads(encoded(line)) for line in result_of(name).lines]


# ------------------------------------------------------------------------------------------ each scenario


@pytest.mark.parametrize("name", SCENARIOS)
def test_a_scenario_holds_and_matches_its_golden_trace(name: str) -> None:
    """All expectations are met, no guarantee is violated, and each process observes the events of the golden trace."""
    result = result_of(name)
    assert result.failures == ()
    assert result.met == result.scenario.expectations
    assert golden_difference(golden_path(SCENARIOS[name]), result.lines) == "", RENEW


@pytest.mark.parametrize("name", effort.one_in(6, SCENARIOS))
def test_the_trace_replays_without_its_scenario(name: str, tmp_path: Path) -> None:
    """The moves in the trace of a scenario give the same run again."""
    with open_trace(result_of(name).write(tmp_path / "run.jsonl")) as reader:
        assert all(step.exact for step in replay(reader))


def test_each_golden_trace_has_its_scenario() -> None:
    """No golden trace is left over from a scenario that was removed or renamed."""
    assert set((traces_directory() / "scenarios").rglob("*.jsonl")) == set(map(golden_path, SCENARIOS.values()))


@pytest.mark.java
@pytest.mark.long
def test_tlc_accepts_all_scenarios_and_they_exercise_the_whole_specification(tmp_path: Path) -> None:
    """TLC accepts each step of each scenario, in one run for each module.

    And TLC evaluates each expression of each action for some of them; where it does not, there is a reason.
    """
    exercised, explained = Exercised(), load_explained()
    paths = write_traces_for_tlc(explained, tmp_path)
    verdicts = check_by_spec(paths, cores=1, on_evaluated=exercised.evaluated)
    pairs = zip(paths, verdicts, strict=True)
    report = next(filter(None, (v.told(str(path)) for path, v in zip(paths, verdicts, strict=True))), [])
    assert not report, "\n".join(report)
    assert [(path, v.rejection, v.unusable) for path, v in pairs if not v.accepted or v.unusable] == []
    assert all(v.protocol is not None and v.protocol.steps > 20 for v in verdicts)
    assert [*gaps_of_traces(exercised, explained).sentences()] == []


# ------------------------------------------------------------------------------------- what they exercise

Pattern = dict[str, Any]


def acts(site: str, action: str, **arguments: Any) -> Pattern:
    """The pattern of an action of a site."""
    return {"site": site, "action": action, **({"arguments": arguments} if arguments else {})}


def sees(process: str, event: str, **fields: Any) -> Pattern:
    """The pattern of a service event."""
    return {"process": process, "event": event, **fields}


#: What stands in the trace of each scenario, in this order among other lines: its non-trivial part.
EXERCISES: dict[str, list[Pattern]] = {
    "abcast/bystander_keeps_a_number": [
        sees("3.1.1", "multicast", message="3.1.1:1"),
        acts("3.1", "CbcastLists!ReceiveAcknowledgement", q="5.1"),
        {"move": "crash_site", "site": "7.1"},
        acts("2.1", "Flush!Forward"),
        acts("2.1", "Flush!Receive", q="3.1"),
        sees("1.1.1", "deliver", message="7.1.1:1"),
        sees("1.1.1", "deliver", message="4.1.1:1"),
    ],
    "abcast/crossing_in_overlapping_groups": [
        acts("2.1", "Abcast!Propose", m="1.1:6"),
        acts("3.1", "Abcast!Propose", m="4.1:6"),
        acts("3.1", "Abcast!Propose", m="1.1:6"),
        acts("2.1", "Abcast!Propose", m="4.1:6"),
    ],
    "abcast/flush_keeps_a_number": [
        sees("3.1.1", "multicast", message="3.1.1:1"),
        acts("2.1", "Abcast!ReceiveOrder"),
        sees("2.1.1", "deliver", message="1.1.1:2"),
        acts("3.1", "Flush!ReceiveFlush"),
        sees("3.1.1", "deliver", message="1.1.1:2"),
        sees("3.1.1", "deliver", message="3.1.1:1"),
    ],
    "abcast/sender_crashes_between_the_phases": [
        acts("1.1", "Abcast!ReceiveProposal"),
        acts("3.1", "Abcast!ReceiveOrder"),
        {"move": "crash_site", "site": "1.1"},
        acts("3.1", "Flush!ReceiveFlush"),
        acts("3.1", "Abcast!DeliverInOrder"),
    ],
    "abcast/sender_crashes_when_one_knows_the_number": [
        acts("2.1", "Abcast!ReceiveOrder"),
        sees("2.1.1", "deliver", message="1.1.1:1"),
        {"move": "crash_site", "site": "1.1", "lost": [["3.1", 1]]},
        acts("3.1", "Flush!ReceiveFlush"),
        sees("3.1.1", "deliver", message="1.1.1:1"),
        sees("3.1.1", "deliver", message="3.1.1:1"),
    ],
    "abcast/sender_crashes_with_causes": [
        acts("3.1", "Abcast!Order", m="3.1:1"),
        acts("3.1", "Abcast!MulticastInOrder", n=2),
        {"move": "crash_site", "site": "3.1", "lost": [["2.1", 2]]},
        sees("1.1.1", "deliver", message="3.1.1:2"),
        sees("2.1.1", "deliver", message="3.1.1:1"),
        sees("2.1.1", "deliver", message="3.1.1:2"),
    ],
    "abcast/uniform_sender_crashes_before_the_release": [
        acts("3.1", "Abcast!ReceiveOrder"),
        acts("1.1", "Abcast!Release"),
        sees("1.1.1", "deliver"),
        {"move": "crash_site", "site": "1.1"},
        acts("2.1", "Flush!ReceiveReady"),
        sees("2.1.1", "deliver"),
    ],
    "abcast/waits_for_its_number": [
        acts("3.1", "Abcast!MulticastInOrder"),
        acts("2.1", "Abcast!Propose", m="3.1:1"),
        acts("1.1", "Abcast!Order", m="1.1:1"),
        acts("1.1", "Abcast!MulticastAtOnce", n=2),
    ],
    "cbcast_lists/flush_waits_until_all_have_delivered": [
        sees("2.1.1", "deliver", message="1.1.1:1"),
        acts("1.1", "CbcastLists!ReceiveAcknowledgement", q="2.1"),
        sees("3.1.1", "deliver", message="1.1.1:1"),
        acts("1.1", "CbcastLists!ReceiveAcknowledgement", q="3.1"),
        sees("1.1.1", "safe", message="1.1.1:1"),
    ],
    "cbcast_lists/reply_overtakes_its_request": [
        acts("3.1", "Flush!Receive", q="2.1", carried=[]),
        acts("3.1", "Flush!Receive", q="1.1"),
        sees("3.1.1", "deliver", message="1.1.1:1"),
        sees("3.1.1", "deliver", message="2.1.1:1"),
    ],
    "cbcast_lists/reply_through_a_third_process": [
        {"move": "crash_site", "site": "1.1", "lost": [["3.1", 1]]},
        acts("4.1", "Flush!Receive", q="2.1", carried=["1.1:5", "1.1:6"]),
        sees("3.1.1", "deliver", message="1.1.1:1"),
        sees("3.1.1", "deliver", message="4.1.1:1"),
    ],
    "flush/client_multicasts_during_a_view_change": [
        acts("1.1", "Flush!Receive", q="3.1"),
        acts("2.1", "Flush!ReceiveFlush", q="1.1"),
        {"move": "multicast", "process": "3.1.1", "payload": "m2"},
        acts("3.1", "Gbcast!InstallNext"),
        acts("3.1", "Groups!Multicast", payloads=["m2"]),
        sees("2.1.1", "deliver", message="3.1.1:2"),
    ],
    "flush/join_during_a_flush": [
        acts("2.1", "Flush!Forward"),
        {"move": "join_group", "process": "2.1.1"},
        acts("2.1", "Gbcast!InstallNext"),
        acts("2.1", "Groups!AskToJoin"),
        sees("2.1.1", "install", group="g1.1.1"),
    ],
    "flush/message_arrives_before_its_view": [
        acts("3.1", "Flush!Receive", q="1.1"),
        {"move": "crash_site", "site": "1.1"},
        acts("3.1", "Flush!Forward"),
        sees("3.1", "install", view={"id": 2, "members": ["1.1", "2.1", "3.1", "4.1", "5.1"]}),
        sees("3.1.1", "deliver"),
    ],
    "flush/handover": [
        sees("1.1.1", "deliver", message="3.1.1:1"),
        {"move": "crash_site", "site": "3.1", "lost": [["2.1", 1]]},
        acts("2.1", "Flush!ReceiveFlush", q="1.1"),
        sees("2.1.1", "deliver", message="3.1.1:1"),
        acts("2.1", "Gbcast!InstallNext"),
    ],
    "flush/sender_crashes_after_reaching_one": [
        {"move": "crash_site", "site": "1.1", "lost": [["3.1", 1]]},
        acts("3.1", "Flush!ReceiveFlush", q="2.1", unstable=["1.1:5", "1.1:6"]),
        sees("3.1.1", "deliver", message="1.1.1:1"),
        acts("3.1", "Gbcast!InstallNext"),
    ],
    "flush/two_failures_in_one_view_change": [
        acts("2.1", "Flush!ReceiveFlush", q="1.1"),
        {"move": "crash_site", "site": "1.1"},
        acts("3.1", "Flush!Forward"),
        sees("3.1", "install", view={"id": 2, "members": ["1.1", "2.1", "3.1", "4.1"]}),
        sees("3.1", "install", view={"id": 3, "members": ["2.1", "3.1", "4.1"]}),
    ],
    "gbcast/arrives_between_two_flushes": [
        acts("1.1", "Flush!Forward"),
        acts("1.1", "Gbcast!ReceiveClose", q="4.1"),
        {"move": "crash_site", "site": "4.1", "lost": [["2.1", 3], ["3.1", 3]]},
        acts("2.1", "Flush!ReceiveFlush", k=3, q="1.1", unstable=["1.1:5", "4.1:2"]),
        sees("2.1.1", "deliver", message="4.1.1:1"),
    ],
    "gbcast/configuration_with_pending_multicasts": [
        acts("2.1", "Abcast!Propose"),
        acts("3.1", "Gbcast!ReceiveClose", q="2.1"),
        acts("2.1", "Gbcast!DeliverRest"),
        sees("2.1.1", "deliver", message="1.1.1:2"),
        sees("2.1.1", "mark", label="is configured"),
    ],
    "gbcast/crosses_cbcasts": [
        acts("2.1", "Gbcast!MulticastAlone"),
        acts("3.1", "Gbcast!ReceiveClose", q="2.1"),
        sees("3.1.1", "deliver", message="1.1.1:1"),
        sees("3.1.1", "deliver", message="2.1.1:1"),
        acts("3.1", "Groups!Multicast", payloads=["m2"]),
    ],
    "gbcast/sender_crashes_before_all_have_heard": [
        {"move": "crash_site", "site": "1.1", "lost": [["3.1", 1]]},
        acts("3.1", "Gbcast!ReceiveClose", q="2.1"),
        acts("2.1", "Gbcast!Settle"),
        acts("3.1", "Flush!ReceiveReady"),
        acts("3.1", "Gbcast!End"),
        sees("3.1.1", "deliver", message="1.1.1:1"),
    ],
    "groups/a_member_adds_others": [
        sees("2.1.1", "mark", label="is refused", reason="only a member takes in others"),
        acts("1.1", "Groups!Enrol", q="2.1.1"),
        acts("3.1", "Groups!AskToJoin"),
        acts("2.1", "Groups!Enrol", q="3.1.1"),
        sees("3.1.1", "mark", label="is refused", reason="it is a member already"),
        sees("3.1.1", "install", view={"id": 3, "members": ["1.1.1", "2.1.1", "3.1.1"]}),
    ],
    "groups/a_successor_is_taken_in": [
        acts("1.1", "Groups!Enrol", q="2.1.1"),
        acts("1.1", "Groups!Leave"),
        sees("2.1.1", "install", view={"id": 2, "members": ["1.1.1", "2.1.1"]}),
        sees("2.1.1", "install", view={"id": 3, "members": ["2.1.1"]}),
    ],
    "groups/kill": [
        acts("1.1", "Groups!Kill"),
        sees("2.1.1", "deliver"),
        acts("2.1", "Groups!Kill"),
        sees("2.1.2", "install"),
    ],
    "groups/leaves_with_messages_in_flight": [
        acts("3.1", "Gbcast!ReceiveClose"),
        sees("3.1.1", "deliver", message="1.1.1:1"),
        sees("3.1.1", "leave"),
        sees("1.1.1", "multicast", message="1.1.1:2"),
    ],
    "groups/newcomer_outlives_all_others": [
        acts("2.1", "Groups!ApplyChanges"),
        acts("1.1", "SiteViews!Crash"),
        acts("2.1", "Groups!ApplySites"),
    ],
    "groups/process_crash_and_site_crash": [
        acts("3.1", "Groups!ProcessFails"),
        sees("1.1.1", "install", view={"id": 4, "members": ["1.1.1", "2.1.1"]}),
        acts("1.1", "SiteViews!Propose"),
        acts("1.1", "Groups!ApplySites"),
    ],
    "groups/refused_while_the_group_grows": [
        acts("3.1", "Groups!AskToJoin"),
        acts("3.1", "Groups!AskAgain"),
        acts("1.1", "Groups!Verify", p="3.1.1"),
        acts("2.1", "Groups!ReceiveRequest"),
        sees("3.1.1", "mark", label="is refused", reason="wrong credentials"),
        sees("2.1.1", "install", view={"id": 3, "members": ["2.1.1"]}),
    ],
    "groups/stale_cache": [
        {"move": "multicast", "cached": [["g1.1.1", 2]]},
        sees("3.1.1", "mark", label="is corrected"),
        sees("4.1.1", "deliver"),
    ],
    "groups/two_create_one_name": [
        acts("1.1", "Groups!Create"),
        acts("2.1", "Groups!Create"),
        sees("2.1.1", "mark", label="is refused", reason="there is a group of this name"),
    ],
    "groups/who_is_no_member_may_not": [
        sees("3.1.1", "mark", label="is refused", reason="only a member configures it"),
        sees("3.1.1", "mark", label="is refused", reason="wrong credentials"),
        acts("1.1", "Groups!Configure"),
    ],
    "groups/wrong_credentials": [
        acts("1.1", "Groups!Verify"),
        sees("2.1.1", "mark", label="is refused", reason="wrong credentials"),
        sees("3.1.1", "install"),
    ],
    "site_views/coordinator_crashes_after_a_majority_accepted": [
        acts("3.1", "SiteViews!Acknowledge"),
        acts("1.1", "SiteViews!ReceiveAcknowledgement", q="2.1"),
        {"move": "crash_site", "site": "1.1", "lost": [["4.1", 1]]},
        acts("2.1", "SiteViews!TakeOver"),
        acts("4.1", "SiteViews!Install"),
        sees("4.1", "install", view={"id": 2, "members": ["1.1", "2.1", "3.1", "4.1"]}),
    ],
    "site_views/coordinator_crashes_after_committing_to_one": [
        acts("1.1", "SiteViews!Commit"),
        acts("3.1", "SiteViews!Install", q="1.1"),
        acts("2.1", "SiteViews!TakeOver"),
        acts("3.1", "SiteViews!Inform", q="2.1"),
        acts("2.1", "SiteViews!Install", q="3.1"),
    ],
    "site_views/coordinator_crashes_after_one_accepted": [
        acts("3.1", "SiteViews!Acknowledge", q="1.1"),
        {"move": "crash_site", "site": "1.1", "lost": [["2.1", 1], ["4.1", 1]]},
        acts("2.1", "SiteViews!TakeOver"),
        acts("2.1", "SiteViews!Propose"),
        sees("4.1", "install", view={"id": 2, "members": ["1.1", "2.1", "3.1", "4.1"]}),
    ],
    "site_views/coordinator_crashes_before_it_tells_the_excluded": [
        acts("2.1", "SiteViews!ReceiveReport", q="4.1"),
        acts("2.1", "SiteViews!Install", q="1.1"),
        acts("4.1", "SiteViews!Cease", q="2.1"),
    ],
    "site_views/coordinator_crashes_before_its_proposal_arrives": [
        acts("1.1", "SiteViews!Propose"),
        {"move": "crash_site", "site": "1.1", "lost": [["2.1", 1], ["3.1", 1], ["4.1", 1]]},
        acts("2.1", "SiteViews!ReceiveResponse", proposal=None),
        sees("4.1", "install", view={"id": 2, "members": ["2.1", "3.1", "4.1"]}),
    ],
    "site_views/coordinator_crashes_during_the_flush": [
        acts("3.1", "Flush!ReceiveFlush", q="2.1"),
        acts("1.1", "Flush!Confirm", k=2),
        {"move": "crash_site", "site": "1.1"},
        acts("3.1", "Flush!Forward"),
        acts("3.1", "Flush!Confirm", k=3),
        sees("3.1", "install", view={"id": 2, "members": ["1.1", "2.1", "3.1", "4.1"]}),
        sees("3.1", "install", view={"id": 3, "members": ["2.1", "3.1", "4.1"]}),
    ],
    "site_views/coordinator_crashes_while_it_takes_over": [
        acts("4.1", "SiteViews!Acknowledge", q="1.1"),
        acts("3.1", "SiteViews!Respond", q="2.1"),
        {"move": "crash_site", "site": "2.1"},
        acts("3.1", "SiteViews!TakeOver"),
        acts("3.1", "SiteViews!ReceiveResponse", q="4.1"),
        sees("6.1", "install"),
    ],
    "site_views/excluded_site_is_far_behind": [
        acts("6.1", "SiteViews!Install", q="1.1"),
        {"move": "arrive", "source": "6.1", "destination": "3.1"},
        acts("3.1", "SiteViews!Cease", q="6.1"),
    ],
    "site_views/majority_lost_and_restored": [
        {"move": "suspect", "site": "1.1", "suspected": "2.1"},
        acts("1.1", "Abcast!MulticastInOrder"),
        {"move": "trust", "site": "1.1"},
        sees("2.1.1", "deliver"),
        acts("1.1", "SiteViews!Install", q="2.1"),
    ],
    "site_views/new_site_tells_one_that_is_behind": [
        {"move": "crash_site", "site": "1.1"},
        acts("6.1", "SiteViews!Suspect", Q=["1.1"]),
        acts("2.1", "SiteViews!Install", q="6.1"),
    ],
    "site_views/takeover_finds_two_proposals": [
        acts("5.1", "SiteViews!Acknowledge", q="1.1"),
        acts("2.1", "SiteViews!Commit"),
        acts("3.1", "SiteViews!ReceiveResponse", q="4.1"),
        acts("3.1", "SiteViews!ReceiveResponse", q="5.1"),
        sees("5.1", "install", view={"id": 2, "members": ["2.1", "3.1", "4.1", "5.1"]}),
    ],
    "site_views/two_coordinators_crash": [
        acts("3.1", "SiteViews!Acknowledge", q="1.1"),
        {"move": "crash_site", "site": "1.1"},
        acts("2.1", "SiteViews!TakeOver"),
        acts("4.1", "SiteViews!Acknowledge", q="2.1"),
        {"move": "crash_site", "site": "2.1"},
        acts("3.1", "SiteViews!TakeOver"),
        sees("6.1", "install"),
    ],
    "site_views/wrongly_suspected_site_returns": [
        {"move": "suspect", "suspected": "3.1"},
        acts("3.1", "SiteViews!Cease"),
        acts("1.1", "Flush!Discard", q="3.1"),
        {"move": "start_site", "site": "3.2"},
        sees("3.2.1", "install"),
    ],
    "state_transfer/all_who_have_the_state_fail": [
        {"process": "2.1.1", "action": "StateTransfer!ReceiveBlock", "arguments": {"block": [2, 1, 3, 0]}},
        {"move": "crash_site", "site": "1.1"},
        {"process": "2.1.1", "action": "StateTransfer!Found"},
        sees("3.1.1", "state", view=4),
    ],
    "state_transfer/block_of_a_crashed_donor_is_late": [
        {"move": "crash_site", "site": "1.1", "lost": []},
        {"process": "3.1.1", "action": "StateTransfer!ReceiveBlock", "arguments": {"block": [3, 1, 3, 0]}},
        {"process": "3.1.1", "action": "StateTransfer!ReceiveBlock", "arguments": {"block": [3, 1, 3, 0]}},
        sees("3.1.1", "state", view=3),
        {"process": "2.1.1", "action": "StateTransfer!HearEnd"},
    ],
    "state_transfer/donor_crashes_in_mid_transfer": [
        {"process": "3.1.1", "action": "StateTransfer!ReceiveBlock", "arguments": {"block": [3, 1, 3, 0]}},
        {"move": "crash_site", "site": "1.1", "lost": [["3.1", 2]]},
        {"process": "2.1.1", "action": "StateTransfer!ReceiveAsk", "arguments": {"next": 0}},
        {"process": "3.1.1", "action": "StateTransfer!ReceiveBlock", "arguments": {"block": [3, 1, 3, 0]}},
        sees("3.1.1", "state", view=3),
        sees("3.1.1", "deliver", message="2.1.1:1"),
    ],
    "state_transfer/donor_has_not_taken_its_state": [
        {"move": "crash_process", "process": "1.1.1"},
        {"process": "1.1.1", "action": "StateTransfer!Forfeit", "arguments": {"k": 3}},
        {"process": "1.1.1", "action": "StateTransfer!Decline"},
        {"process": "3.1.1", "action": "StateTransfer!ReceiveDeclined", "arguments": {"q": "1.1.1"}},
        sees("3.1.1", "state", view=3),
    ],
    "state_transfer/donor_leaves_in_mid_transfer": [
        {"process": "2.1.1", "action": "StateTransfer!ReceiveBlock", "arguments": {"block": [2, 1, 6, 0]}},
        {"process": "1.1.1", "action": "StateTransfer!HearEnd"},
        sees("1.1.1", "leave"),
        {"process": "1.1.1", "action": "StateTransfer!SendBlock"},
        sees("2.1.1", "state", view=2),
    ],
    "state_transfer/joiner_crashes_in_mid_transfer": [
        {"process": "2.1.1", "action": "StateTransfer!ReceiveBlock", "arguments": {"block": [2, 1, 3, 0]}},
        {"move": "crash_process", "process": "2.1.1"},
        {"process": "3.1.1", "action": "StateTransfer!Ask"},
        sees("3.1.1", "state", view=4),
    ],
}


def matches(line: Line, pattern: Pattern) -> bool:
    """Whether a line has all fields of a pattern."""
    return all(
        key in line and (matches(line[key], value) if key == "arguments" else line[key] == value)
        for key, value in pattern.items()
    )


def test_each_scenario_exercises_what_it_claims() -> None:
    """The trace has the characteristic events of its scenario, in this order."""
    assert EXERCISES.keys() == SCENARIOS.keys()
    missing = []
    for name, patterns in EXERCISES.items():
        lines = iter(lines_of(name))
        missing += [(name, pattern) for pattern in patterns if not any(matches(line, pattern) for line in lines)]
    assert missing == []


# ---------------------------------------------------------------------------------------------- mutants

Patch = Callable[[Any], None]


def _always(machine: type, decision: str, value: object) -> Patch:
    """A decision of a protocol that always has the same result."""
    return lambda patch: patch.setattr(machine, decision, lambda self, *args: value)


def _forwards_nothing(patch: pytest.MonkeyPatch) -> None:
    send = FlushMachine.send

    def send_less(self: FlushMachine, to: Any, packet: Any) -> Any:
        return send(self, to, replace(packet, unstable=()) if isinstance(packet, Flush) else packet)

    patch.setattr(FlushMachine, "send", send_less)


def _forgets_what_was_found(patch: pytest.MonkeyPatch) -> None:
    receive = SiteViewsMachine._receive_response
    patch.setattr(SiteViewsMachine, "_receive_response", lambda self, q, proposal: receive(self, q, None))


def _waits_for_nothing(patch: pytest.MonkeyPatch) -> None:
    def deliverable(self: CbcastListsMachine, m: Any) -> bool:
        return self.who in m.to and not self.has_delivered(m.id)

    patch.setattr(CbcastListsMachine, "deliverable", deliverable)


def _closes_with_gbcasts_only(patch: pytest.MonkeyPatch) -> None:
    send = FlushMachine.send

    def send_less(self: FlushMachine, to: Any, packet: Any) -> Any:
        if isinstance(packet, Close):
            packet = replace(packet, messages=tuple(m for m in packet.messages if m.stamp.kind == "gbcast"))
        return send(self, to, packet)

    patch.setattr(FlushMachine, "send", send_less)


def _believes_anyone(patch: pytest.MonkeyPatch) -> None:
    verify = GroupsMachine.verify

    def verify_all(self: GroupsMachine, p: Any, g: Any) -> Any:
        self.asked[g, p] = replace(self.asked[g, p], credentials=self.directory[g].credentials)
        return verify(self, p, g)

    patch.setattr(GroupsMachine, "verify", verify_all)


MUTANTS: dict[str, tuple[str, Patch]] = {
    "a flush carries no messages": ("flush/sender_crashes_after_reaching_one", _forwards_nothing),
    "packets of excluded sites are accepted": (
        "site_views/wrongly_suspected_site_returns",
        _always(FlushMachine, "from_excluded", False),
    ),
    "a view needs no Ready": (
        "site_views/coordinator_crashes_during_the_flush",
        lambda patch: patch.setattr(FlushMachine, "has_readies", FlushMachine.has_flushes),
    ),
    "a multicast begins during a flush": (
        "flush/client_multicasts_during_a_view_change",
        lambda patch: patch.setattr(FlushMachine, "blocked", property(lambda self: self.current == 0)),
    ),
    "a new coordinator forgets what was accepted": (
        "site_views/coordinator_crashes_after_one_accepted",
        _forgets_what_was_found,
    ),
    "only the coordinator notifies excluded sites": (
        "site_views/coordinator_crashes_before_it_tells_the_excluded",
        _always(SiteViewsMachine, "_pass_on", []),
    ),
    "a minority decides": (
        "site_views/majority_lost_and_restored",
        _always(SiteViewsMachine, "enough", True),
    ),
    "what some have delivered is stable": (
        "cbcast_lists/flush_waits_until_all_have_delivered",
        takes_one_for_all,
    ),
    "causes are not waited for": ("cbcast_lists/reply_overtakes_its_request", _waits_for_nothing),
    "causes are not carried": (
        "cbcast_lists/reply_through_a_third_process",
        _always(CbcastListsMachine, "carried", ()),
    ),
    "the first proposal is the number": ("abcast/crossing_in_overlapping_groups", orders_by_the_first_proposal),
    "an ABCAST without a number may be a cause": ("abcast/waits_for_its_number", begins_ahead),
    "a cause may have no number when its sender crashes": ("abcast/sender_crashes_with_causes", begins_ahead),
    "an unnumbered message blocks nothing": ("abcast/sender_crashes_between_the_phases", delivers_what_has_a_number),
    "a uniform message is delivered with its number": (
        "abcast/uniform_sender_crashes_before_the_release",
        delivers_what_has_a_number,
    ),
    "a Close packet carries only GBCASTs": ("gbcast/crosses_cbcasts", _closes_with_gbcasts_only),
    "a joiner asks one donor only": (
        "state_transfer/donor_crashes_in_mid_transfer",
        lambda patch: patch.setattr(MemberMachine, "to_ask", lambda self: self.donor is None),
    ),
    "any credentials will do": ("groups/wrong_credentials", _believes_anyone),
    "only the site that refuses a request forgets it": (
        "groups/refused_while_the_group_grows",
        lambda patch: patch.setattr(vsync.protocols.groups.directory, "refuses", lambda refusal, request: False),
    ),
    "a call does not wait for the one before": (
        "groups/a_successor_is_taken_in",
        _always(GroupsMachine, "_is_free", True),
    ),
    "caches are not corrected": ("groups/stale_cache", _always(GroupsMachine, "_correct", [])),
}


@pytest.mark.parametrize("mutant", MUTANTS)
def test_a_scenario_fails_when_its_protocol_is_wrong(mutant: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A planted bug makes the scenario about it fail: an expectation is not met, or what it waits for never comes."""
    name, plant = MUTANTS[mutant]
    plant(monkeypatch)
    result = run_scenario(read_scenario(SCENARIOS[name]))
    assert result.unmet or result.stopped
