"""A counter is added to a logged service, whose members come and go, with and without it. Rollout.tla checks them.

The test holds back each GBCAST that is to enable the tool, so that views can come before it.
"""

import asyncio
import contextlib
from functools import partial
from pathlib import Path

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.specified.searches import find, search
from models.specified.spies import Spying
from vsync import Refused, tools
from vsync.tla import Specification
from vsync.tools.durability import new_tools
from vsync.tools.durability.retained import items_of
from vsync.tools.members.replica import APPLIED
from vsync.tools.members.rollout import Rollout

pytestmark = pytest.mark.java

MEMBERS, TOOL = (1, 2, 3), "item count"
VOTERS = (4, 5)  # with these, the node of one member is enough for a restart
LOBBIES = [[True], [True], [False], [True, True], [True, False], [False, True, True], [True, True, False]]
"""Whether each member that comes to a restart has the tool."""


class Count:
    value = 0

    def update(self, change: int) -> None:
        self.value += 1


class DrivenRollout(Spying):
    specification = Specification(Path(__file__).with_name("RolloutOnNodes.tla"))
    nodes = len(MEMBERS + VOTERS)

    def __init__(self):
        super().__init__()
        self.tasks, self.services, self.counts, self.open = {}, {}, {}, set()
        self.number = 1  # of the module's view, which goes on counting after a restart
        self.proposed, self.held = [], {}

    async def main(self, node):
        self.open.add(node.number)
        await super().main(node)

    def set_up(self):
        self.addresses = [self.cluster.nodes[p].address for p in MEMBERS]
        self.start(dict.fromkeys(MEMBERS, False))

    async def member(self, p, has_it):
        service = tools.Service(self.cluster.nodes[p], "s")
        tools.Counter(service, "old")
        self.counts[p] = tools.Replicated(service, "count", Count) if has_it else None
        tools.Recovery(service, nodes=self.addresses)
        send = (rollout := service._member.rollout)._send_enable
        rollout._send_enable = lambda body: self.proposed.append((p, service, body, send))
        with contextlib.suppress(Refused):
            async with service:
                self.services[p] = service
                await asyncio.Event().wait()

    def start(self, releases):
        """Start members, and wait until each has joined or was refused."""
        self.do(lambda cluster: cluster.start(*releases, *VOTERS))
        self.wait_until(lambda: self.open >= releases.keys())
        for p, has_it in releases.items():
            self.tasks[p] = self.do(lambda cluster, p=p, has_it=has_it: cluster.run_at(p, self.member(p, has_it)))
        self.wait_until(lambda: all(p in self.services or self.tasks[p].done() for p in releases))
        self.wait(0.05)

    @property
    def view(self):
        return next(iter(self.services.values())).group.view

    def variables(self):
        tool, copy = dict.fromkeys(MEMBERS, "absent"), dict.fromkeys(MEMBERS, 0)
        for p in (p for p in self.services if self.counts[p] is not None):
            tool[p] = "pending" if TOOL in self.services[p]._member.rollout.pending else "enabled"
            copy[p] = self.counts[p].data.value
        log, *others = map(self.log, self.services)
        assert all(each == log for each in others)
        view = [each.site for each in self.view.members]
        return {"view": view, "tool": tool, "copy": copy, "log": log, "IsDue": False}

    def log(self, p):
        stored = self.log_on_disk(p, "s")
        parts = [part for name, *both in items_of(stored) if name == "count" for parts in both for part in parts]
        return {"enabled": TOOL in stored.mark.content.tools, "updates": sum(each[:1] == APPLIED for each in parts)}

    def view_changes(self, action, **arguments):
        self.step(action, **arguments)
        self.number += 1

    def joined(self, p, has_it):
        if p in self.services:
            self.view_changes("Join", p=p, hasIt=has_it)
        else:
            self.step("Refuse", p=p, hasIt=has_it)

    def settle(self):
        """The logs catch up, and the oldest member may propose."""
        self.wait(0.05)
        self.step("Write")
        for p, service, body, send in self.proposed:
            assert body[0] == self.view.number, "it has not waited for the members of the lobby"
            assert (p, self.number in self.held) == (self.view.members[0].site, False), "another member proposes"
            self.step("Propose")
            self.held[self.number] = p, service, body, send
        self.proposed.clear()

    def leave(self, p):
        del self.services[p]
        self.do(lambda cluster: self.tasks[p].cancel())
        self.wait_until(self.tasks[p].done)
        self.view_changes("Leave", p=p)
        self.settle()

    @rule(data=st.data())
    def move(self, data):
        """Moves take long, so each is chosen among those that matter in the present state."""
        choose, (oldest, *younger) = partial(self.one_of, data=data), (each.site for each in self.view.members)
        lacking = [p for p in MEMBERS if p not in self.services or not self.counts[p]]
        having = [p for p in MEMBERS if p not in lacking]
        sendable = [n for n, (p, service, *_) in self.held.items() if self.services.get(p) is service]
        moves = [
            lambda: self.restart(choose(LOBBIES), choose([oldest, *younger])),
            lambda: self.deploy(choose(MEMBERS), choose([False, True])),
            *[lambda: self.update(choose(having), choose([False, True]))] * bool(having),
            *[lambda: self.leave(choose([oldest, *younger]))] * bool(younger),
        ]
        if sendable == [self.number]:
            moves += [lambda: self.deploy(choose(younger), choose([False, True]))] * 4
        if sendable:
            moves += [lambda: self.enable(min(sendable))] * (4 if sendable == [self.number] else 16)
        elif self.log(oldest)["enabled"]:
            moves += [moves[0], lambda: self.update(choose(having), choose([False, True]))]
        else:
            moves += [moves[0]] * 2 + [lambda: self.deploy(choose(lacking), True)] * 6
        choose(moves)()

    def deploy(self, p, has_it):
        """Start a member at p, in place of the one that is there, unless that is the last."""
        if p in self.services and len(self.services) > 1:
            self.leave(p)
        if p not in self.services:
            self.start({p: has_it})
            self.joined(p, has_it)
            self.settle()

    def restart(self, releases, latest):
        """All nodes crash. Some members start again together, among them one that has the latest log."""
        lobby = dict(zip(sorted(MEMBERS, key=lambda p: p != latest), releases, strict=False))
        self.do(lambda cluster: cluster.crash(*cluster.numbers))
        self.services.clear()
        self.held.clear()
        self.open.clear()
        self.start(lobby)
        first, *others = (each.site for each in self.view.members)
        having = {p for p in lobby if lobby[p]}
        self.view_changes("Restart", p=first, lobby=set(lobby), having=having, said=having)
        for p in (*others, *sorted(lobby.keys() - self.services.keys())):
            self.joined(p, lobby[p])
        self.settle()

    def enable(self, n):
        async def send_it():
            send(body)

        p, _, body, send = self.held.pop(n)
        self.do(lambda cluster: cluster.run_at(p, send_it()))
        self.step("Enable", n=n)
        self.settle()

    def update(self, p, by_client):
        """Unless the tool is enabled, a client is refused, and a member waits."""

        async def update():
            async with self.cluster.nodes[p].spawn() as other:
                item = tools.Item(tools.Client(other, "s"), "count") if by_client else self.counts[p]
                with contextlib.suppress(Refused, tools.CallFailed, TimeoutError):
                    await asyncio.wait_for(item.update(0), 0.05)

        self.wait_until(self.do(lambda cluster: cluster.run_at(p, update())).done)
        self.step("Update")
        self.settle()


@pytest.fixture(autouse=True)
def short_waits(monkeypatch):
    monkeypatch.setattr(new_tools, "JOIN_SECONDS", 1)


def test_the_members_follow_their_module():
    search(DrivenRollout, gate=5, long=40, steps=14)


@pytest.mark.long
def test_a_restart_that_enables_every_tool_is_found(monkeypatch):
    monkeypatch.setattr(Rollout, "restarted", lambda self, pending: None)
    assert "pending" in find(DrivenRollout, steps=14)
