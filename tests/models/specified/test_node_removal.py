"""NodeRemoval.tla checks simulated nodes that are asked to leave while their processes report the positions of logs."""

from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.specified.on_nodes import OnNodes
from models.specified.searches import find, search
from vsync.node.site.site_services import SiteServices
from vsync.node.values.frames import Nodes
from vsync.node.values.watermark_names import VIEW
from vsync.tla import Specification

pytestmark = pytest.mark.java

NODES = (1, 2, 3, 4)
SERVICE = "s"
WATERMARK = VIEW + SERVICE
QUIET_SECONDS = 0.15  # for all announcements to arrive
GRANT_SECONDS = 0.3  # for the others to grant a lease, which shows that they run
TICK_SECONDS = 1
# Who logs one view, and who the next, counted from the node that is to leave.
HISTORIES = [((0, 1, 2, 3), (0, 1)), ((0, 1, 2, 3), (0,)), ((0, 1, 2), (0, 1)), ((0, 1, 2, 3), (1,)), ((), ())]
places = st.integers(0, len(NODES) - 1)


class DrivenNodeRemoval(OnNodes):
    specification = Specification(Path(__file__).with_name("AnsweredRemovals.tla"))
    nodes = len(NODES)
    delay_seconds = (0.002, 0.02)

    def __init__(self):
        super().__init__()
        self.at, self.processes, self.told = {}, {}, {}
        self.lists = [set(NODES)]
        self.is_calm = False  # whether all nodes have heard of all logs

    async def main(self, node):
        self.processes[node.settings.address] = await node._running()
        await super().main(node)

    def set_up(self):
        self.at = {n: self.cluster.sites[n].supervisor for n in NODES}
        self.wait_until(lambda: len(self.processes) == len(NODES))
        self.told = {n: self.state_of(n) for n in NODES}
        self.wait(QUIET_SECONDS)

    def state_of(self, n):
        at = self.at[n]
        site = at.driver.site
        listed = max([at.roster.listed, site.agreed_view().nodes or at.roster.listed], key=lambda each: each.version)
        asked = [change for change in site.views.wanted if change.nodes and change.who == site.who]
        return SimpleNamespace(
            logs=at.watermarks.logs.get(SERVICE, 0),
            value=at.watermarks.values.get(WATERMARK, 0),
            known=listed.version + 1,
            listed={node.number for node in listed.nodes},
            asks=any(change.nodes.version > listed.version for change in asked),
            is_leaving=at.is_removed or site.is_being_removed(),
        )

    def variables(self):
        if not self.at:
            return {}
        states = {n: self.state_of(n) for n in NODES}
        shown = {name: [getattr(each, name) for each in states.values()] for name in ("logs", "value", "known")}
        return shown | {"Leaving": {n for n, each in states.items() if each.is_leaving}}

    def observe(self):
        for n in NODES:
            if (now := self.state_of(n)) != self.told[n]:
                self.tell(n, self.told[n], now)
                self.told[n] = now

    def tell(self, n, before, now):
        for _ in range(before.logs, now.logs):
            self.step("Write", n=n)
        if now.value > max(each.value for each in self.told.values()):
            self.step("Raise", n=n)
        elif now.value > before.value:
            source = max(NODES, key=lambda m: self.told[m].value)
            self.step("Hear", n=n, m=source, v=now.value)
        if now.asks and not before.asks:
            if self.is_calm:
                self.step("Agree", n=n)
            self.step("Ask", n=n, m=n)
        if now.known > len(self.lists):
            [removed] = self.lists[-1] - now.listed
            self.step("Decide", n=removed)
            self.lists.append(now.listed)
        for _ in range(before.known, now.known):
            self.step("Install", n=n)
        self.step("Shows", n=n, log=now.logs, watermark=now.value)

    def node_at(self, place):
        staying = sorted(self.lists[-1])
        return staying[place % len(staying)]

    def report(self, n, position):
        """The member at a node has logged a view, and raises the watermark to it."""

        async def raise_watermark():
            await self.processes[self.at[n].settings.address].raise_watermark(WATERMARK, position)
            assert self.told[n].value >= position, "a withheld raise is reported as complete"

        self.do(lambda cluster: cluster.run_at(n, raise_watermark()))

    def call_at(self, n, function, *arguments):
        async def call():
            function(*arguments)

        self.do(lambda cluster: cluster.run_at(n, call()))

    def request(self, n, asked=None):
        """Ask a node once for the removal of n. Return the list that gets its answer."""
        answers = []
        connection = SimpleNamespace(send=lambda frame: answers.append(frame.answer))
        at = self.at[asked or n]
        self.call_at(asked or n, at.serve, connection, Nodes("remove", self.at[n].settings.address))
        self.wait(0.001)
        return answers

    @property
    def watermark(self):
        return max(each.value for each in self.told.values())

    def log_a_view(self, nodes):
        position = self.watermark + 1
        for n in sorted({*nodes}):
            self.report(n, position)
        self.wait(0.001)

    @rule(loggers=st.sets(places, min_size=1))
    def log_two_views(self, loggers):
        """The first raise is still in flight when the second is made."""
        for _ in range(2):
            self.log_a_view(map(self.node_at, loggers))
        self.wait(QUIET_SECONDS)

    @rule(place=places, asked=places, history=st.sampled_from(HISTORIES))
    def remove(self, place, asked, history):
        """While nothing else happens, a node agrees exactly if it can be spared, whichever node is asked."""
        n, asked = self.node_at(place), self.node_at(asked)
        for offsets in history:
            self.log_a_view(self.node_at(place + each) for each in offsets)
            self.wait(QUIET_SECONDS)
        self.is_calm = True
        self.request(n, asked)
        self.wait(GRANT_SECONDS)
        answers = [] if self.told[n].is_leaving else self.request(n, asked)
        self.wait(QUIET_SECONDS)
        if self.told[n].is_leaving:
            self.wait_until(lambda: n not in self.lists[-1], seconds=2)
        else:
            self.step("Refuse", n=n)
            assert answers[0].refusal or answers[0].delay, "the operator is not told why"
        self.is_calm = False
        self.settle()

    @rule(leaving=st.sets(places, min_size=1, max_size=3), loggers=st.sets(places, max_size=2), ms=st.integers(0, 30))
    def remove_while_logging(self, leaving, loggers, ms):
        """Requests overtake each other, and members log a view before the next list is decided."""
        nodes = sorted({*map(self.node_at, leaving)}, reverse=True)
        others = {*map(self.node_at, loggers)}
        if others:
            self.log_a_view(self.lists[-1])
            self.wait(QUIET_SECONDS)
        self.request_all(nodes)
        if not any(self.told[n].is_leaving for n in nodes):
            self.wait(GRANT_SECONDS)
            self.request_all(nodes)
        self.wait(ms / 1000)
        self.log_a_view(n for n in {*nodes, *others} if not self.at[n].is_removed)
        for n in nodes:
            self.call_at(n, self.at[n].tick)  # which may come at any time, and makes the raises that were withheld
        for _ in range(3):
            self.wait(0.01)
            self.request_all(n for n in nodes if self.told[n].asks)
        self.settle()

    def request_all(self, nodes):
        for n in nodes:
            if not self.at[n].is_removed:
                has_asked = self.told[n].asks
                for answer in self.request(n):
                    assert not (has_asked and self.told[n].asks and (answer.refusal or answer.delay)), "it is too late"

    def settle(self):
        self.wait(QUIET_SECONDS)
        self.wait_until(self.is_quiet, seconds=TICK_SECONDS + 2)
        self.wait(QUIET_SECONDS)
        self.step("Rest")

    def is_quiet(self):
        staying = [self.told[n] for n in self.lists[-1]]
        has_views = all(len(self.at[n].driver.site.installed_view().members) == len(staying) for n in self.lists[-1])
        return has_views and not any(each.asks or each.logs > each.value for each in staying)


def test_the_nodes_follow_their_module():
    search(DrivenNodeRemoval, gate=30, long=240, steps=4)


@pytest.mark.long
def test_a_node_that_raises_the_watermark_after_it_has_asked_to_leave_is_found(monkeypatch):
    monkeypatch.setattr(SiteServices, "_is_being_removed", lambda self: False)
    assert "~ IsBeingRemoved(n)" in find(DrivenNodeRemoval, steps=4)
