"""Four simulated nodes with a logged service, whose steps are told to Sickness.tla. `test_sickness.py` has the faults.

Each node is a daemon with its application in a process of its own, so all three drivers of the rule run:

- `Health` lets a member ask, vouch, leave and return. We spy on its questions, answers and probes.
- `HangWatch` asks for a member whose process hangs. We spy on what its deputy sends.
- `NodeSickness` keeps a node with a slow disk out of the view. We look at its record after each turn of the loop.

The module has one record of each member, and in the code each of the other members has its own. So one node, the
*keeper*, never departs. It has seen all departures, and its records and its view are the ones that we compare.

The module has no clock. It counts a probation in units, and we tell `Recover` whenever a subject has been well for one.
"""

import contextlib
from pathlib import Path
from typing import ClassVar
from unittest import mock

from models.specified.spies import Spying, spy
from vsync import Excluded, tools
from vsync.node.server import hangs
from vsync.node.supervision.node_sickness import ME
from vsync.node.values.sick_members import Vouch
from vsync.tla import Specification
from vsync.tools.durability.health import VOUCH

HOLDERS = (1, 2, 3, 4)  # so that half of them are no majority
SUBJECTS = [(p, kind) for p in HOLDERS for kind in ("member", "node")]
SLOW_SECONDS = 0.1  # a write is slow from this length on
UNIT_SECONDS = 2  # the shortest probation
STABLE_SECONDS = 60  # after which a record is forgiven


class SickNodes(Spying):
    specification = Specification(Path(__file__).with_name("SicknessOnNodes.tla"))
    nodes = len(HOLDERS)
    daemons = True
    node_settings: ClassVar[dict] = {"hang_seconds_max": 3}

    def __init__(self):
        super().__init__()
        self.keeper = None
        self.services = {}  # by node, the latest one
        self.healths = {}  # its driver
        self.counters = {}  # its handle for updates
        self.patches = contextlib.ExitStack()

        # What the module has been told so far. The names are those of its variables.
        self.slow = set()
        self.members = set(HOLDERS)
        self.outside = set()
        self.lagging = set()
        self.wary = set()
        self.vouchers = {}  # for each member that asks
        self.on_record = {}  # for each subject with strikes, when it has last departed

        self.viewed = set(HOLDERS)  # the nodes of the members in the keeper's view
        self.hanging = set()  # the members for which a daemon asks
        self.excluded_for_hanging = set()  # those of them that it has excluded
        self.paused_until = {}  # for each process that was paused, when that has ended; infinite while it lasts
        self.well_since = {}  # for each subject that is out and well, when its present unit has begun

    async def main(self, node):
        """A member that has left tries to return at once."""
        while True:
            service = tools.Service(node, "s")
            self.counters[node.number] = tools.Counter(service, "updates")
            self.spy_on_member(node.number, service, tools.Recovery(service)._health)
            self.services[node.number] = service
            with contextlib.suppress(Excluded):
                await service.serve()

    def set_up(self):
        self.keeper = self.cluster.chance.choice(HOLDERS)
        self.wait_until(lambda: len(self.services) == len(HOLDERS) and self.are_in(*HOLDERS))
        self.wait(0.5)
        for method, before in (("tell", self.deputy_sends), ("close", self.deputy_ends)):
            self.patches.enter_context(mock.patch.object(hangs._Deputy, method, getattr(hangs._Deputy, method)))
            spy(hangs._Deputy, method, before=before)

    def teardown(self):
        with self.patches:
            super().teardown()

    def are_in(self, *nodes):
        """Whether the members of these nodes serve, and the keeper's view has them."""
        keeper = self.services[self.keeper]
        return keeper.is_open and all(self.services[p].is_open and self.services[p].me in keeper.members for p in nodes)

    def record_of(self, s):
        p, kind = s
        if kind == "node":
            return self.sickness_of_node(p)._machine.record_of(self.now, ME)
        address = self.services[self.keeper].node.cluster[p - 1]
        return self.healths[self.keeper]._machine.record_of(self.now, address)

    def sickness_of_node(self, p):
        return self.cluster.sites[p].supervisor._sickness

    def variables(self):
        records = {s: self.record_of(s) for s in SUBJECTS}
        in_view = self.cluster.sites[self.keeper].status()["sites"]
        return {
            "Members": {each.site for each in self.services[self.keeper].members},
            "outside": set(HOLDERS) - {int(site.partition(".")[0]) for site in in_view},
            "strikes": {s: record.strikes for s, record in records.items()},
            "named": {s for s, record in records.items() if record.cause},
        }

    def observe(self):
        self.observe_view()
        if self.outside or self.slow:
            self.observe_nodes()
        self.observe_clock()
        super().observe()

    # -- The driver of a member -----------------------------------------------------------------

    def spy_on_member(self, p, service, health):
        def spy_on_machine(*_):
            machine = health._machine
            spy(machine.lag, "ticked", after=lambda *_: self.has_measured(p, machine.lag))
            spy(machine, "ask", after=lambda seconds: seconds and self.asks(p))
            spy(machine, "answers_received", after=lambda leaves, others: leaves or self.stays(p))

        def replies(request, result):
            if request.entry == VOUCH and result:
                self.vouches(p, request.sender.site)

        def posts(route, body, *_):
            if isinstance(body, Vouch):
                self.vouches(p, route[0][0].site)

        self.healths[p] = health
        spy(health, "_start_afresh", after=spy_on_machine)
        spy(health, "watching", before=lambda _: spy(service._member.process, "post", before=posts))
        spy(health, "_probe", after=lambda *_: self.has_probed((p, "member")))
        spy(health, "pass_probation", after=lambda *_: self.member_returns(p))
        spy(service._member.entries, "reply", before=replies)

    def has_measured(self, p, lag):
        """A member remembers a slow write, or lags. If its disk was never slow, the module refuses these steps."""
        if p not in self.members or p in self.hanging:
            return
        if lag.is_lagging and p not in self.lagging:
            self.lags(p)
        elif p in self.lagging and not lag.is_lagging:
            self.catches_up(p)
        if lag.worst_seconds >= SLOW_SECONDS and p not in self.wary:
            self.notice("Hiccup")
            assert p in self.wary, "it remembers a slow write, although its disk is fast"
        elif lag.worst_seconds < SLOW_SECONDS and p in self.wary - self.slow and not self.remembers_a_pause(p):
            self.tell("Forget", p=p)
            self.wary.remove(p)

    def remembers_a_pause(self, p):
        return p in self.paused_until and self.now < self.paused_until[p] + 9

    def notice(self, action, **arguments):
        self.tell(action, **arguments)
        self.wary |= self.members & self.slow

    def lags(self, p):
        self.notice("Lag", p=p)
        self.lagging.add(p)

    def catches_up(self, p):
        self.tell("CatchUp", p=p)
        self.lagging.remove(p)

    def asks(self, p):
        self.tell("Ask", p=p)
        self.vouchers[p] = set()

    def vouches(self, q, p):
        """An answer that comes after the question is over has no effect."""
        if p in self.vouchers:
            self.tell("Vouch", q=q, p=p)
            self.vouchers[p].add(q)

    def stays(self, p):
        self.tell("Stay", p=p)
        del self.vouchers[p]

    def member_returns(self, p):
        if p not in self.members:
            self.returns((p, "member"))
            self.members.add(p)

    def observe_view(self):
        """A member that has not crashed, and is gone from the keeper's view, has left by the rule."""
        before = self.viewed
        self.viewed = {each.site for each in self.services[self.keeper].members}
        for p in sorted(self.viewed - before):
            self.member_returns(p)
        for p in sorted((before - self.viewed) & self.members):
            has_only_half = len(self.vouchers.get(p, ())) == len(HOLDERS) / 2
            self.departs("LeaveHung" if has_only_half else "Leave", p)

    def departs(self, action, p):
        self.tell(action, p=p)
        for members in (self.members, self.lagging, self.wary, self.hanging):
            members.discard(p)
        self.vouchers.pop(p, None)
        self.paused_until.pop(p, None)
        self.on_record[p, "member"] = self.now

    # -- The driver of a daemon -----------------------------------------------------------------

    def deputy_sends(self, deputy, services, hang):
        """A daemon starts a deputy when a process lags. Each further question means that the last one has failed."""
        p = hang.process.site
        if hang.is_excluded:
            self.excluded_for_hanging.add(p)
            return
        if p in self.hanging:
            self.stays(p)
        else:
            self.hanging.add(p)
            self.lags(p)
        self.asks(p)

    def deputy_ends(self, deputy):
        p = deputy._proxy.address.site
        if p in self.excluded_for_hanging:
            self.excluded_for_hanging.remove(p)
        else:
            self.hanging.remove(p)
            self.catches_up(p)
            self.stays(p)

    # -- The driver of a node -------------------------------------------------------------------

    def observe_nodes(self):
        for p in sorted(self.outside | self.slow):
            supervisor = self.cluster.sites[p].supervisor
            stays_out = self.sickness_of_node(p)._stays_out and not supervisor.discovery.system
            if stays_out and p not in self.outside:
                self.tell("Exclude", p=p)
                self.outside.add(p)
                self.well_since.pop((p, "member"), None)
                self.on_record[p, "node"] = self.now
            elif p in self.outside and not stays_out:
                self.returns((p, "node"))
                self.outside.remove(p)
            elif stays_out and supervisor.storage.last_write_seconds < SLOW_SECONDS:
                self.has_probed((p, "node"))

    # -- Probations -----------------------------------------------------------------------------

    def is_behind(self, p):
        return p in self.slow and not self.wary

    def has_probed(self, s):
        p, kind = s
        is_waiting = p in self.outside if kind == "node" else p not in self.members | self.outside
        if is_waiting and not self.is_behind(p):
            self.well_since.setdefault(s, self.now)

    def returns(self, s):
        self.observe_clock()
        self.tell("Return", s=s)
        self.well_since.pop(s, None)

    def observe_clock(self):
        for s, since in list(self.well_since.items()):
            if self.is_behind(s[0]):
                del self.well_since[s]
            elif self.now >= since + UNIT_SECONDS - 0.01:
                self.tell("OwesProbation", s=s)
                self.tell("Recover", s=s)
                self.well_since[s] += UNIT_SECONDS
        for s, departed_at in list(self.on_record.items()):
            if self.now >= departed_at + STABLE_SECONDS and not self.record_of(s).strikes:
                self.tell("Forgive", s=s)
                del self.on_record[s]
