"""Discovery.tla restarts nodes and elects leaders, and checks each step that `DiscoveryMachine` decides on."""

from pathlib import Path

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.specified.searches import find, search
from vsync.files.locate import spec_file
from vsync.node.lifecycle.discovery import DiscoveryMachine
from vsync.tla import Specification, SpecificationMachine
from vsync.types import ListedNode, NodeList, SiteView

pytestmark = pytest.mark.java

NODES = (1, 2, 3)
LISTED = NodeList(version=0, nodes=tuple(ListedNode(number=n, address=f"n{n}:1", machine=f"m{n}") for n in NODES))


class DrivenDiscovery(SpecificationMachine):
    specification = Specification(spec_file("Discovery.tla"), config=Path(__file__).with_name("DrivenDiscovery.cfg"))

    def __init__(self):
        super().__init__()
        self.life = dict.fromkeys(NODES, 0)
        self.at, self.heard, self.leads = {}, {}, {}
        self.founders = {"": set()}  # the attempts that make up each system, by its name
        self.views = {}  # how many each system has had
        for n in NODES:
            self.Restart(n)

    def variables(self):
        return {
            "system": {n: self.founders[node.system] for n, node in self.at.items()},
            "incarnation": {n: node.incarnation for n, node in self.at.items()},
        }

    def Restart(self, n):
        self.life[n] += 1
        self.at[n] = DiscoveryMachine("cluster", LISTED, n, f"{n}x{self.life[n]}", new=self.life[n] == 1)
        self.heard[n], self.leads[n] = {}, None

    def Lead(self, n):
        node = self.at[n]
        self.views[node.system] = self.views.get(node.system, 0) + 1
        self.leads[n] = SiteView(id=self.views[node.system], sites=(node.site,))

    @rule(
        turns=st.lists(st.tuples(st.sampled_from(NODES), st.just(NODES) | st.sets(st.sampled_from(NODES))), max_size=9)
    )
    def hear(self, turns):
        """In each turn a node hears some others. What it has heard of the rest gets stale."""
        for n, others in turns:
            self.heard[n] |= {q: self.at[q].hello() for q in sorted(others) if q != n}
            self.decide(n, self.at[n], self.heard[n])

    def decide(self, n, node, heard):
        if self.leads[n]:
            grantees = node.grantees(heard, self.leads[n])
            node.grant(grantees, self.leads[n])
            for hello in grantees:
                self.step("Grant", n=n, x=attempt(hello.attempt))
        elif node.system:
            if not node.incarnation and node.all_pledged(heard):
                node.found()
                self.step("Found", n=n)
        elif granter := node.granter(heard):
            node.join(granter)
            self.step("Join", n=n)
        elif invitation := node.invitation(heard):
            node.pledge(invitation)
            self.step("Pledge", n=n, S=self.founders[node.system])
        elif (others := node.founders(heard)) is not None:
            node.invite(others)
            self.founders[node.system] = {attempt(name) for name, _ in node.grants.values()}
            self.step("Pledge", n=n, S=self.founders[node.system])


def attempt(name):
    """Return the node and its life, from the name of an attempt."""
    return tuple(map(int, name.split("x")))


def test_the_class_follows_its_module():
    search(DrivenDiscovery, gate=40, long=500)


def test_a_bootstrap_by_a_mere_majority_is_found(monkeypatch):
    monkeypatch.setattr(DiscoveryMachine, "enough", lambda self, seeking: 2 * (1 + len(seeking)) > len(self.members))
    assert "Discovery!Enough" in find(DrivenDiscovery)
