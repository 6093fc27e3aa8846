"""Nodes without storage bootstrap one system, and no two attempts become the same site, however stale their input.

Spec: Discovery (OneSystemInv, OneLifeInv).
"""

from __future__ import annotations

import itertools

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test

from support.node_clusters import node_list, seek
from vsync.node.lifecycle.discovery import DiscoveryMachine
from vsync.types import SiteView

NODES = (1, 2, 3)
one, some = st.sampled_from(NODES), st.lists(st.sampled_from(NODES), unique=True, min_size=1)


class RestartingNodes(RuleBasedStateMachine):
    """Three nodes that restart at any time. Each may receive any ``Hello`` that another has ever sent, or none."""

    @initialize(new=st.booleans())
    def begin(self, new: bool) -> None:
        self.names, self.nodes, self.views, self.attempts = itertools.count(), {}, {}, {}
        self.hellos = {number: [] for number in NODES}
        self.start(NODES, new=new)

    def start(self, numbers, *, new: bool) -> None:
        for number in numbers:
            self.nodes[number] = node = DiscoveryMachine(
                "c", node_list(len(NODES)), number, f"attempt {next(self.names)}", new=new
            )
            self.hellos[number].append(node.hello())

    def step(self, number: int, heard: dict) -> None:
        node = self.nodes[number]
        heard.pop(number, None)
        seek(node, heard)
        if node.bootstrap_view:
            self.views.setdefault(node.system, node.bootstrap_view)
        if node.site and (grantees := node.grantees(heard, self.views[node.system])):
            node.grant(grantees, self.views[node.system])
        if node.hello() != self.hellos[number][-1]:
            self.hellos[number].append(node.hello())

    @rule(numbers=some)
    def restart(self, numbers: list[int]) -> None:
        self.start(numbers, new=False)

    @rule(number=one, others=some, data=st.data())
    def hear_the_past(self, number: int, others: list[int], data) -> None:
        self.step(number, {other: data.draw(st.sampled_from(self.hellos[other])) for other in others})

    @rule(numbers=some | st.just(NODES), rounds=st.integers(1, 3))
    def talk(self, numbers, rounds: int) -> None:
        for number in numbers * rounds:
            self.step(number, {other: self.hellos[other][-1] for other in numbers})

    @rule(number=one)
    def restart_in_a_calm_cluster(self, number: int) -> None:
        """The other rules can do this too, but rarely twice in a row."""
        self.talk(NODES, 3)
        self.restart([number])
        self.talk(NODES, 3)

    @rule(number=one)
    def lead(self, number: int) -> None:
        if (node := self.nodes[number]).site:
            self.views[node.system] = SiteView(id=self.views[node.system].id + 1, sites=(node.site,))

    @invariant()
    def one_system_and_one_attempt(self) -> None:
        running = [node for node in self.nodes.values() if node.site]
        assert len({node.system for node in running}) <= 1, "OneSystemInv"
        assert all(self.attempts.setdefault((n.system, n.site), n.attempt) == n.attempt for n in running), "OneLifeInv"


def test_there_is_one_system_and_each_site_has_one_attempt() -> None:
    """That also holds with the setting ``new``."""
    run_state_machine_as_test(RestartingNodes)


@pytest.mark.parametrize(("decision", "bug", "broken"), [
    ("enough", lambda self, seeking: 2 * (len(seeking) + 1) > len(self.members), "OneSystemInv"),
    ("all_pledged", lambda self, heard: True, "OneSystemInv"),
    ("may_grant", lambda self, hello, view: not hello.system, "OneLifeInv"),
])  # fmt: skip
def test_the_planted_bugs_of_the_specification_are_found(decision, bug, broken, monkeypatch) -> None:
    """Each breaks the invariant that it breaks there."""
    monkeypatch.setattr(DiscoveryMachine, decision, bug)
    searching = settings(max_examples=2000, derandomize=True, phases=[Phase.generate], report_multiple_bugs=False)
    with pytest.raises(AssertionError, match=broken):
        run_state_machine_as_test(RestartingNodes, settings=searching)
