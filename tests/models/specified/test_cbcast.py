"""Cbcast.tla chooses the inputs of `CbcastMachine`. The steps that it then takes by itself are told with `step`."""

from collections import defaultdict, deque

import pytest

from models.specified.searches import find, search
from vsync.actions import ActionTaken
from vsync.effects import Send
from vsync.files.locate import spec_file
from vsync.protocols import cbcast
from vsync.protocols.cbcast import ACKNOWLEDGE, CbcastMachine
from vsync.tla import Specification, SpecificationMachine
from vsync.tla.values import Record
from vsync.types import Address, View

pytestmark = pytest.mark.java

ADDRESS = {f"p{site}": Address.of_site(site).process(1) for site in (1, 2, 3, 4)}
NAME = {address: name for name, address in ADDRESS.items()}
FOUNDERS = ("p1", "p2", "p3")  # with two, no message can overtake its cause


class DrivenCbcast(SpecificationMachine):
    specification = Specification(
        spec_file("MCCbcast.tla"),
        constants={
            "Process": set(ADDRESS),
            "Founders": FOUNDERS,
            "Joiners": {"p4"},
            "Acknowledging": True,
            "Talkers": set(ADDRESS),
            "MaxMulticasts": 5,
            "MaxViews": 3,
            "MaxSuspicions": 1,
        },
    )
    untested = ("Fault",)  # the links are FIFO

    def __init__(self):
        super().__init__()
        self.at = {p: CbcastMachine(address) for p, address in ADDRESS.items()}
        self.net = defaultdict(deque)
        self.views = [View(id=1, members=tuple(ADDRESS[p] for p in FOUNDERS))]
        for p in FOUNDERS:
            self.at[p].told(self.views[0], ())

    def variables(self):
        return {
            "current": {p: at.below.current for p, at in self.at.items()},
            "time": {p: at.time for p, at in self.at.items()},
            "heard": {
                p: {q: at.heard.get(ADDRESS[q], [0] * len(at.time)) for q in ADDRESS} for p, at in self.at.items()
            },
            "received": {p: set(map(self.as_record, at.below.received.values())) for p, at in self.at.items()},
        }

    def as_record(self, m):
        to = frozenset(NAME[q] for q in self.views[m.view - 1].members)
        return Record(id=(NAME[m.id.sender], m.id.number), view=m.view, to=to, time=m.time)

    def carry_out(self, p, effects):
        """Send the packets, and tell the actions after the first, which the specification has chosen."""
        for send in (each for each in effects if isinstance(each, Send)):
            for q in send.to:
                self.net[p, NAME[q]].append(send.packet)
        _, *further = (each for each in effects if isinstance(each, ActionTaken))
        for action in further:
            self.step(action.name.partition("!")[2], p=p)

    def Agree(self, view):
        self.views.append(View(id=view.id, members=tuple(ADDRESS[p] for p in view.members)))

    def Crash(self, p):
        pass

    def Lose(self, p, q):
        self.net[p, q].pop()

    def Multicast(self, p):
        self.carry_out(p, self.at[p].multicast(""))

    def Acknowledge(self, p):
        self.carry_out(p, self.at[p].timer_fired(ACKNOWLEDGE))

    def Forward(self, p, k):
        view, before = self.views[k - 1], self.views[k - 2]
        self.carry_out(p, self.at[p].told(view, tuple(q for q in view.members if q in before.members)))

    def Receive(self, p, q):
        self.carry_out(p, self.at[p].packet_received(ADDRESS[q], self.net[q, p].popleft()))

    ReceiveFlush = ReceiveReady = ReceiveAcknowledgement = Discard = Receive


def test_the_class_follows_its_module():
    search(DrivenCbcast, gate=50, long=300)


def test_a_message_that_is_forgotten_too_early_is_found(monkeypatch):
    monkeypatch.setattr(CbcastMachine, "stable", lambda self, message: True)
    assert "does not allow the step Forget" in find(DrivenCbcast)


def test_a_delivery_before_its_cause_is_found(monkeypatch):
    monkeypatch.setattr(cbcast, "deliverable", lambda time, rank, delivered: time[rank] == delivered[rank] + 1)
    assert "does not allow the step Deliver" in find(DrivenCbcast)
