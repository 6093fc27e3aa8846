"""Nodes without storage found one system, and no two lives are the same site, however old the things that they hear.

Spec: Discovery (OneSystemInv, OneLifeInv).
"""

from __future__ import annotations

import itertools

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule, run_state_machine_as_test

from vsync.node.discovery import DiscoveryMachine
from vsync.types import SiteView

NODES = (1, 2, 3)
one, some = st.sampled_from(NODES), st.lists(st.sampled_from(NODES), unique=True, min_size=1)


class SiteSupervisor(RuleBasedStateMachine):
    """Three nodes that restart at any time. Each hears anything that another one has ever said, or nothing of it."""

    @initialize(new=st.booleans())
    def begin(self, new: bool) -> None:
        self.names, self.nodes, self.views, self.lives = itertools.count(), {}, {}, {}
        self.said = {number: [] for number in NODES}
        self.start(NODES, new=new)

    def start(self, numbers, *, new: bool) -> None:
        for number in numbers:
            self.nodes[number] = node = DiscoveryMachine("c", len(NODES), number, f"life {next(self.names)}", new=new)
            self.said[number].append(node.hello())

    def step(self, number: int, heard: dict) -> None:
        node = self.nodes[number]
        heard.pop(number, None)
        node.seek(heard)
        if node.founding:
            self.views.setdefault(node.system, node.founding)
        if node.site:
            node.grant(heard, self.views[node.system])
        if node.hello() != self.said[number][-1]:
            self.said[number].append(node.hello())

    @rule(numbers=some)
    def restart(self, numbers: list[int]) -> None:
        self.start(numbers, new=False)

    @rule(number=one, others=some, data=st.data())
    def hear_the_past(self, number: int, others: list[int], data) -> None:
        self.step(number, {other: data.draw(st.sampled_from(self.said[other])) for other in others})

    @rule(numbers=some | st.just(NODES), rounds=st.integers(1, 3))
    def talk(self, numbers, rounds: int) -> None:
        for number in numbers * rounds:
            self.step(number, {other: self.said[other][-1] for other in numbers})

    @rule(number=one)
    def lead(self, number: int) -> None:
        if (node := self.nodes[number]).site:
            self.views[node.system] = SiteView(id=self.views[node.system].id + 1, sites=(node.site,))

    @invariant()
    def one_system_and_one_life(self) -> None:
        running = [node for node in self.nodes.values() if node.site]
        assert len({node.system for node in running}) <= 1, "OneSystemInv"
        assert all(self.lives.setdefault((n.system, n.site), n.life) == n.life for n in running), "OneLifeInv"


def test_there_is_one_system_and_each_site_has_one_life() -> None:
    """That holds if the cluster is said to be new, too."""
    run_state_machine_as_test(SiteSupervisor)


@pytest.mark.parametrize(("decision", "bug", "broken"), [
    ("enough", lambda self, seeking: 2 * (len(seeking) + 1) > self.nodes, "OneSystemInv"),
    ("all_pledged", lambda self, heard: True, "OneSystemInv"),
    ("may_grant", lambda self, hello, view: not hello.system, "OneLifeInv"),
])  # fmt: skip
def test_the_planted_bugs_of_the_specification_are_found(decision, bug, broken, monkeypatch) -> None:
    """Each breaks the invariant that it breaks there."""
    monkeypatch.setattr(DiscoveryMachine, decision, bug)
    searching = settings(max_examples=2000, phases=[Phase.generate], report_multiple_bugs=False)
    with pytest.raises(AssertionError, match=broken):
        run_state_machine_as_test(SiteSupervisor, settings=searching)
