"""Hypothesis lets processes join and leave several services, while updates raise at all members or at one.

Each rule begins some ``calls``, makes its change ``lag`` seconds later, and ``then`` lets some time pass. It does not
wait for the change to end, so the next rule may find a state transfer or a comparison under way. After the last rule,
all faults are over, and every process joins every service. Then each join and each call has to end, and the
`promises` have to hold.

A call is written `(kind, node, service, raises)`. Node 0 is the client. An update ``raises`` nowhere (None),
"everywhere", or only at the member of that rank; -1 stands for the process that has last begun to join.
"""

from __future__ import annotations

import sys

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule

from models.api.searching import RUNS_PER_SEARCH, search
from models.toolkit.history import NEVER
from support import effort

from . import promises
from .deployment import Deployment, Design
from .history import EVERYWHERE
from .ledgers import FORMS

RUNS = effort.runs(18, 180)
RUNS_PER_TEST = 3 * RUNS_PER_SEARCH  # this leaves most of a test's time limit for shrinking a failure
SERVICES = "abc"
FLOOD_UPDATES = 60
EXCLUDING_SECONDS = 1.6  # a node is suspected after 1 s

nodes = st.integers(1, 4)
services = st.sampled_from(SERVICES)
seats = st.tuples(nodes, services)
ranks = st.sampled_from([0, 0, 1, -1])  # the oldest member is the donor
sometimes = st.sampled_from([False, False, True])
kinds = st.sampled_from(["update", "update", "send", "send", "send", "flood", "read"])
outcomes = st.sampled_from([*[EVERYWHERE] * 6, None, 0, 1, -1])
calls = st.lists(st.tuples(kinds, st.integers(0, 4), services, outcomes), min_size=1, max_size=4)
lags = st.sampled_from([0, 0, 0.003, 0.01, 0.04])
pauses = st.sampled_from([0, 0.003, 0.01, 0.02, 0.05, 0.3])


def change_rule(**arguments):
    return rule(calls=calls, lag=lags, then=pauses, **arguments)


class Joins(RuleBasedStateMachine):
    STEPS = 8

    def __init__(self):
        super().__init__()
        self.system = None

    @initialize(
        forms=st.lists(st.sampled_from([*FORMS]), min_size=2, max_size=len(SERVICES)),
        causal=st.sampled_from(["", "", "a", "ab"]),
        members=st.sampled_from([3, 3, 4]),
        absent=st.lists(seats, max_size=3),
        slow=st.sampled_from([None, 1, 1, 2]),
        rejoin=sometimes,
        daemons=st.booleans(),
        unread_bytes_max=st.sampled_from([1 << 14, 1 << 16]),
        jitter=st.integers(0, 7),
    )
    def start(self, *, forms=("state", "state"), absent=(), jitter=0, **options):
        """Node 1 creates each service. The others join, except where they are ``absent``."""
        defaults = {"causal": "", "members": 3, "slow": None, "rejoin": False, "daemons": False}
        defaults["unread_bytes_max"] = 1 << 25
        self.design = Design(forms=dict(zip(SERVICES, forms or ["state"], strict=False)), **defaults | options)
        self.system = system = Deployment(self.design, jitter)
        self.history = system.history
        absent = {(self._node(node), self._service(name)) for node, name in absent}
        for node, name in system.wanted:
            if node == 1 or (node, name) not in absent or self.design.forms[name] == "logged":
                system.join(node, name)
                is_in = system.wait_until(lambda seat=(node, name): self._is_in_group(*seat))
                assert is_in, f"node {node} does not join {name}"
        self._update_each_service()

    # -- Joining and leaving --------------------------------------------------------------------

    @change_rule(joiners=st.lists(seats, min_size=1, max_size=4))
    def join(self, joiners=(), calls=(), lag=0, then=0):
        """Some processes join some services at the same moment. Those that are members leave first."""
        joiners = [(self._node(node), self._service(name)) for node, name in joiners]
        leaving = []
        for seat in joiners:
            member = self.system.latest.get(seat)
            if member and member.is_serving and self.system.has_other_member(*seat):
                self.system.leave(member)
                leaving.append(member)
        self.system.wait_until(lambda: all(member.ended < NEVER for member in leaving), seconds=0.3)
        self._call(calls, lag)
        for seat in joiners:
            self.system.join(*seat)
        self.system.wait(then)

    @change_rule()
    def join_all(self, calls=(), lag=0, then=0):
        """Each process joins the services of which it is no member."""
        self._call(calls, lag)
        for seat in self.system.wanted:
            self.system.join(*seat)
        self.system.wait(then)

    @change_rule(service=services, rank=ranks)
    def leave(self, service="a", rank=0, calls=(), lag=0, then=0):
        """A member ends its block, unless it is the last one."""
        self._call(calls, lag)
        members = self.system.members(self._service(service))
        if len(members) > 1:
            self.system.leave(members[rank])
        self.system.wait(then)

    @change_rule(service=services)
    def observe(self, service="a", calls=(), lag=0, then=0):
        """An observer joins or leaves. Only a service without tools admits one, so another service may get it."""
        self._call(calls, lag)
        admitting = [name for name, form in self.design.forms.items() if FORMS[form][0].admits_observers]
        if admitting:
            self.system.toggle_observer(service if service in admitting else admitting[0])
        self.system.wait(then)

    # -- Faults ---------------------------------------------------------------------------------

    @change_rule(service=services, rank=st.sampled_from([0, 1, 1, -1]), seconds=st.sampled_from([0.05, 0.2, 0.5]))
    def stall(self, service="a", rank=0, seconds=0.2, calls=(), lag=0, then=0):
        """A process stands still for a moment, so that the others stay in doubt. Here the calls come afterwards."""
        if node := self._node_of_rank(self._service(service), rank):
            self.system.stall(node, seconds)
        self._call(calls, lag)
        self.system.wait(then)

    @change_rule(service=services, rank=ranks, how=st.sampled_from(["application", "application", "node", "partition"]))
    def fail(self, service="a", rank=0, how="node", calls=(), lag=0, then=0):
        """A process crashes or is partitioned, unless it is the last member of a service."""
        self._call(calls, lag)
        node = self._node_of_rank(self._service(service), rank)
        if node and all(self.system.has_other_member(node, name) for name in self.design.forms):
            if how == "partition":
                self.system.isolate(node, EXCLUDING_SECONDS)
            else:
                self.system.crash(node, only_application=how == "application")
        self.system.wait(then)

    # -- Calls ----------------------------------------------------------------------------------

    def _call(self, calls, lag):
        system = self.system
        for kind, node, service, raises in calls:
            node = self._node(node) if node else system.client
            name = self._service(service)
            raises_at = self._node_of_rank(name, raises) if isinstance(raises, int) else raises
            if kind == "read":
                system.read(node, name)
            elif kind == "update":
                system.update(node, name, system.new_value(raises_at))
            elif kind == "send":  # the second update shows whether a replica lacks the first
                system.send(node, name, [system.new_value(raises_at), system.new_value()])
            else:  # one update in ten raises, and ten of them fill the queue of a member that does not read
                values = [system.new_value(raises_at if index % 10 == 1 else None) for index in range(FLOOD_UPDATES)]
                system.send(node, name, values, padding=min(self.design.unread_bytes_max // 10, 8000))
        system.wait(lag)

    def _node(self, number):
        """A run may have fewer nodes and services than a rule can name."""
        return self.system.nodes[(number - 1) % len(self.system.nodes)]

    def _service(self, name):
        return SERVICES[SERVICES.index(name) % len(self.design.forms)]

    def _node_of_rank(self, name, rank):
        """Joiners count too. Return None if the service has too few members."""
        members = [each for each in self.history.memberships if each.name == name and each.ended == NEVER]
        return members[rank].node if members and rank < len(members) else None

    def _is_in_group(self, node, name):
        """The join of a logged service's first members returns only when enough others have come."""
        member = self.system.latest.get((node, name))
        return bool(member) and (member.is_serving or self.design.forms[name] == "logged")

    # -- What must hold -------------------------------------------------------------------------

    def teardown(self):
        if not self.system:
            return
        try:
            if sys.exception() is None:  # else the run has failed, or Hypothesis has abandoned it
                self._rest()
                self._check()
        finally:
            if error := sys.exception():
                error.add_note(self.history.timeline())
            self.system.close()

    def _rest(self):
        """All processes become members of all services, and these still work."""
        self.join_all()
        self._update_each_service()
        self.system.wait(0.6)  # a stalled member may learn only now that it has diverged
        self._update_each_service()

    def _update_each_service(self):
        self._settle()
        for name in self.design.forms:
            self.system.update(self.system.client, name, self.system.new_value())
        self._settle()

    def _settle(self):
        assert self.system.wait_until(lambda: not self._unfinished()), f"these never end: {self._unfinished()}"

    def _unfinished(self):
        """Return the joins, leaves and calls that have yet to end."""
        unfinished = []
        for (node, name), wanted in self.system.wanted.items():
            member = self.system.latest.get((node, name))
            if member and member.must_leave.is_set() and member.ended == NEVER:
                unfinished.append(f"the leave of {name} by node {node}")
            elif wanted.is_set() and not (member and member.is_serving):
                unfinished.append(f"the join of {name} by node {node}")
        return unfinished + [repr(call) for call in self.history.calls if call.ended == NEVER]

    def _check(self):
        self.system.wait(0.1)  # a call of an entry returns with the first reply
        for name, form in self.design.forms.items():
            replicas = {member: member.ledger.values for member in self.system.members(name)}
            is_ordered = name not in self.design.causal
            promises.check_service(self.history, name, replicas, is_ordered=is_ordered, is_logged=form == "logged")


@pytest.mark.parametrize("start", range(0, RUNS, RUNS_PER_TEST))
def test_joins_while_updates_raise(start):
    """Each join and each call ends once the faults are over, and the replicas then agree."""
    search(Joins, effort.seed() + start, min(RUNS_PER_TEST, RUNS - start))
