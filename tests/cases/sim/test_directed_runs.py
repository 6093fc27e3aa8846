"""The guarantees hold in two situations that undirected runs miss, and bugs that show only there are found.

Spec: MCSiteViews_Rivals, MCFlushEarly.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random

import pytest
from msgspec.structs import replace

from support import effort
from support.directed_runs import DirectedRun, competing_proposals, early_messages
from vsync.messages import Flush
from vsync.protocols.flush import FlushMachine
from vsync.protocols.site_views import agreement
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import run_scenario

Search = Callable[[Random], DirectedRun]

#: How many runs each search makes: so many that it finds each of the bugs below several times.
RUNS = {competing_proposals: 200, early_messages: 40}


def first_violation(search: Search, seeds: range | None = None) -> str:
    """What the first run that violates a guarantee violates; empty if there is none."""
    for seed in seeds or range(RUNS[search]):
        try:
            if violated := search(Random(seed)).violated():
                return ", ".join(violated)
        except AssertionError as error:
            return str(error)
    return ""


def failures_of(scenario: str) -> str:
    """Why a bundled scenario does not hold."""
    return "\n".join(run_scenario(read_scenario(bundled_scenarios()[scenario])).failures)


@pytest.mark.long
@pytest.mark.parametrize("search", RUNS, ids=lambda search: search.__name__)
def test_the_guarantees_hold_in_directed_runs(search: Search) -> None:
    """No run has two primary components, or violates another guarantee."""
    assert first_violation(search, effort.seeds(RUNS[search], 3 * RUNS[search])) == ""


WRONG_CHOICES = {
    "the last response": lambda a, b: b or a,
    "the first response": lambda a, b: a or b,
    "the lowest ballot": lambda a, b: min(filter(None, (a, b)), key=lambda each: each.ballot, default=None),
}


@pytest.mark.parametrize("choice", WRONG_CHOICES)
def test_a_takeover_that_ignores_the_highest_ballot_is_found(choice: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Any other rule for choosing among found proposals ends in split brain."""
    monkeypatch.setattr(agreement, "later", WRONG_CHOICES[choice])
    assert "two primary components" in first_violation(competing_proposals)


def test_the_scenario_of_two_proposals_needs_the_highest_ballot(monkeypatch: pytest.MonkeyPatch) -> None:
    """The scenario ends in split brain if the last response wins."""
    monkeypatch.setattr(agreement, "later", WRONG_CHOICES["the last response"])
    assert "two primary components" in failures_of("site_views/takeover_finds_two_proposals")


def test_a_flush_without_early_messages_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    """A flush that carries only messages of the current view violates Virtual Synchrony, in search and scenario."""
    send = FlushMachine.send

    def send_less(self, to, packet):
        if isinstance(packet, Flush):
            packet = replace(packet, unstable=tuple(m for m in packet.unstable if m.view == self.current))
        return send(self, to, packet)

    monkeypatch.setattr(FlushMachine, "send", send_less)
    assert "VirtualSynchrony" in first_violation(early_messages)
    assert "VirtualSynchrony is violated" in failures_of("flush/message_arrives_before_its_view")
