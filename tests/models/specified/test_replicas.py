"""ReplicasRecall.tla checks each update, question, answer, state transfer and recall of a service on whole nodes.

Nodes 1 to 3 have the members, and node 4 has a client and an observer. A move pauses, stops or crashes an application,
or keeps it busy, so that it reads the events of its group long after its calls have learnt of them.
"""

import asyncio
import contextlib
from pathlib import Path
from random import Random

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.specified.compared_replicas import UPDATE, Comparison
from models.specified.searches import search
from models.specified.spies import Spying
from support.planting import plant
from vsync import Excluded, StateLost, tools
from vsync.testing import block
from vsync.tla import Specification
from vsync.tools.members.divergence import Doubts
from vsync.tools.members.states import ServiceState
from vsync.tools.rpc.caller import Caller

pytestmark = pytest.mark.java

MEMBERS, CLIENT = (1, 2, 3), 4
UPDATES_MAX = 8
SEEDS = st.binary(min_size=4, max_size=4)

# Each scenario begins with members at the nodes 1 and 2. A move is the name of a method of the machine with its
# arguments; those of an update are the nodes at which it raises.
SCENARIOS = {
    "the donor confirms": "pause 2, update 1 2, start 3, update, resume 2",
    "the donor has diverged": "pause 2, update 1, start 3, update, resume 2",
    "the donor fails in doubt": "pause 2, update 1, start 3, crash 1, resume 2",
    "the joiner is left with an unconfirmed copy": "pause 2, update 1, start 3, pause 1, crash 2, crash 1",
    "the voucher stops": "pause 1, update 2, pause 2, resume 1, stop 1, resume 2",
    "the voucher stops and has a joiner": "pause 1, update 2, pause 2, resume 1, start 3, stop 1, resume 2",
    "a busy member recalls": "pause 2, update 2, keep_busy 2, start 3, crash 1, resume 2",
    "the recalled joiner has vouched": "pause 2, update 2, start 3, update 2, crash 1, resume 2",
    "the recalled joiner is left with an observer": "add_observer, pause 2, update 2, start 3, pause 3, crash 1, "
    "resume 2, crash 2, resume 3",
    "the sender of a recall returns": "pause 2, update 2, start 3, pause 3, crash 1, resume 2, stop 2, start 2, "
    "resume 3",
    "a witness returns before the question": "start 3, pause 2, pause 3, update 2 3, keep_busy 2, resume 3, idle, "
    "crash 1, resume 2",
    "a witness returns after its answer": "start 3, pause 1, pause 2, update 1 2 3, update 2 3, keep_busy 2, resume 2, "
    "idle, stop 3, start 3, resume 1, crash 1",
}


class Values(list):
    def save(self):
        return bytes(self)

    def load(self, data):
        self[:] = data


class ServiceWithOwnSave(tools.Service):
    def save(self):
        return super().save()


class DrivenReplicas(Spying):
    specification = Specification(Path(__file__).with_name("ComparedReplicas.tla"))
    untested = ("Confirm", "Suspect", "StayAndRecall", "RecallJoiners", "ToldToRejoin")  # see the subclass
    nodes = CLIENT
    daemons = True
    directories = False

    def __init__(self):
        super().__init__()
        self.comparison = Comparison(self.tell, has_own_save=False)
        self.wanted = set()  # the nodes that are to have a member
        self.serving = set()  # those whose join has returned
        self.changed = {}  # by node, an event that is set when `wanted` changes
        self.paused = set()
        self.updates = 0
        self.multicast = "abcast"
        self.observing = None

    # -- The application ------------------------------------------------------------------------

    async def main(self, node):
        n = node.number
        self.changed[n] = changed = asyncio.Event()

        async def until_wanted(is_wanted):
            while (n in self.wanted) != is_wanted:
                changed.clear()
                await changed.wait()

        while True:
            await until_wanted(True)
            with contextlib.suppress(Excluded, StateLost):
                async with self.new_service(node):
                    member = self.comparison.at[n]
                    self.comparison.tell("Releases", p=member.number, at=member.joined_at)
                    self.serving.add(n)
                    await until_wanted(False)
            self.serving.discard(n)
            await asyncio.sleep(0.02)

    def new_service(self, node):
        n, values = node.number, Values()
        service = (ServiceWithOwnSave if self.comparison.has_own_save else tools.Service)(node, "s", state=values)

        def add(request: tools.Request[tuple[int, list[int]]]) -> int:
            update, raising = request.body
            if n in raising:
                raise tools.Refused("no funds")
            values.append(update)
            return self.comparison.at[n].number

        @service.entry
        async def work(request: tools.Request[int]) -> None:
            block(0.05 * (request.body == n))

        service.entry(add, name=UPDATE, updates=True)
        for other in set(MEMBERS) - {n}:
            service.entry(add, name=f"{UPDATE} except at {other}", updates=True)
        self.comparison.watch(n, service)
        return service

    async def send(self, entry, body, on_reply=None):
        """Send a request from the client, without waiting for the members."""
        caller = Caller.of(await self.cluster.nodes[CLIENT]._running())
        watch = await caller.watches.of("s")
        number = caller.post(watch, entry, body, self.multicast, wants_replies=bool(on_reply))
        caller.listeners[number] = on_reply

    async def be_an_observer(self):
        async with self.cluster.nodes[CLIENT].join("s", create=False) as group:
            async for _ in group:
                pass

    # -- Moves. Each does nothing if it is not possible now. ------------------------------------

    def is_joining(self, n):
        member = self.comparison.at.get(n)
        return n in self.wanted and not (member and member.has_loaded and member.number in self.comparison.inside)

    def is_busy(self, n):
        return n in self.wanted - self.paused and not self.is_joining(n) and self.comparison.at[n].code.group.behind

    def may_interrupt(self, n):
        """The module has a state transfer as one step, and loses no answer that a member has given."""
        return n in self.wanted and not self.is_joining(n) and not self.is_busy(n)

    def update(self, *raising):
        """The module lets no member apply an update of a view before the donor has come to that view."""
        if self.updates == UPDATES_MAX or any(map(self.is_joining, MEMBERS)):
            return
        self.updates = update = self.updates + 1
        lacks_entry = len(raising) == 1 and update % 2 == 0
        entry = f"{UPDATE} except at {raising[0]}" if lacks_entry else UPDATE
        sending = self.send(entry, (update, raising), lambda reply: self.comparison.replied(reply, update))
        self.do(lambda cluster: cluster.run_at(CLIENT, sending))

    def keep_busy(self, n):
        for _ in range(20):
            self.do(lambda cluster: cluster.run_at(CLIENT, self.send("work", n)))

    def start(self, n):
        self.wanted.add(n)
        self.do(lambda cluster: n in self.changed and self.changed[n].set())

    def stop(self, n):
        if self.may_interrupt(n) and n in self.serving - self.paused and len(self.comparison.inside) > 1:
            self.wanted.remove(n)
            self.do(lambda cluster: self.changed[n].set())

    def crash(self, n):
        if self.may_interrupt(n) and len(self.comparison.inside) > 1:
            for nodes in (self.wanted, self.serving, self.paused):
                nodes.discard(n)
            self.comparison.ends(self.comparison.at[n])
            self.do(lambda cluster: cluster.crash(n, only="application"))
            self.do(lambda cluster: cluster.start(n))

    def pause(self, n):
        if self.may_interrupt(n):
            self.paused.add(n)
            self.do(lambda cluster: cluster.pause(n, only="application"))

    def resume(self, n):
        self.paused.discard(n)
        self.do(lambda cluster: cluster.resume(n))

    def add_observer(self):
        if not self.observing:
            self.observing = self.do(lambda cluster: [cluster.run_at(CLIENT, self.be_an_observer())])

    def idle(self):
        self.wait(0.3)

    # -- Runs -----------------------------------------------------------------------------------

    def play(self, moves):
        for move in filter(None, moves.split(", ")):
            name, *nodes = move.split()
            if self.comparison.is_over:
                return
            getattr(self, name)(*map(int, nodes))
            self.wait(0.05)
            if not any(map(self.is_busy, MEMBERS)):
                waiting = [p for p, member in self.comparison.inside.items() if not member.has_loaded]
                self.wait(0.02 * bool(waiting))
                assert all(self.comparison.at[p // 100].has_loaded for p in waiting), "a state transfer waits"

    def begin(self, *, has_own_save=False, multicast="abcast"):
        self.comparison.has_own_save, self.multicast = has_own_save, multicast
        self.play("start 1, start 2")

    def come_to_rest(self):
        """All joins return and all doubts end, in the code and in the module."""

        def is_at_rest():
            members = [each.code for each in self.comparison.inside.values()]
            has_work = any(each.group.behind or not each.doubts.are_none() for each in members if each.status.is_open)
            return self.comparison.is_over or (self.serving == self.wanted and not has_work)

        for n in sorted(self.paused):
            self.resume(n)
        for _ in range(2):  # the end of a doubt may send a recall
            self.wait(0.05)
            self.wait_until(is_at_rest)
        self.comparison.tell("IsAtRest", members=frozenset(self.comparison.inside))
        self.wait(0.01)

    def random_moves(self, chance, how_many):
        weights = {"update": 5, "pause": 4, "resume": 3, "start": 4, "stop": 2, "crash": 2, "keep_busy": 1}
        for name in chance.choices([*weights, "add_observer", "idle"], [*weights.values(), 1, 1], k=how_many):
            nodes = chance.sample(MEMBERS, chance.choice([0, 1, 1, 2, 3]) if name == "update" else 1)
            if name == "start":
                nodes = sorted(set(MEMBERS) - self.wanted)[:1] or nodes
            self.play(" ".join([name, *map(str, nodes if name in weights else ())]))

    def opening(self, chance):
        return ""

    @rule(seed=SEEDS)
    def run(self, seed):
        chance = Random(seed)
        if not self.wanted:
            self.begin(has_own_save=chance.random() < 0.25, multicast=chance.choice(["abcast", "cbcast"]))
            self.play(self.opening(chance))
        self.random_moves(chance, 12)
        self.come_to_rest()


class DrivenReplicasRecall(DrivenReplicas):
    """Its runs begin with most of a scenario, which few runs would reach by chance."""

    untested = ()

    def opening(self, chance):
        moves = chance.choice(list(SCENARIOS.values())).split(", ")
        return ", ".join(moves[: len(moves) - chance.choice([0, 0, 1, 2])])


def follow(scenario, **options):
    with DrivenReplicas() as machine:
        machine.start_nodes(seed=0)
        machine.begin(**options)
        machine.play(SCENARIOS[scenario])
        machine.come_to_rest()


@pytest.mark.parametrize("scenario", SCENARIOS)
def test_a_scenario_follows_the_modules(scenario):
    follow(scenario)


def test_the_members_follow_their_module():
    search(DrivenReplicas, gate=8, long=100, steps=4)


def test_the_recalls_follow_their_module():
    search(DrivenReplicasRecall, gate=20, long=200, steps=3)


MISTAKES = {
    "a donor in doubt gives its state away without saying so": (
        ServiceState.save_chunks,
        "doubts.are_inherited and not doubts.are_none()",
        "False",
        "the donor has diverged",
        "does not allow the step Releases",
    ),
    "a donor in doubt withholds its state, as below level 16": (
        Doubts.are_inherited.fget,
        "self._member.level.value >= INHERITING_LEVEL",
        "False",
        "the donor confirms",
        "a state transfer waits",
    ),
    "a joiner relies on a younger member that has got its state from the joiner": (
        Doubts._has_inherited,
        "position < (self._first_view, 0)",
        "False",
        "the sender of a recall returns",
        "does not allow the step HasDoubt",
    ),
    "a witness that has answered and returned counts as agreeing": (
        Doubts._ask_witnesses,
        " - replies._gone)",
        ")",
        "a witness returns after its answer",
        "does not allow the step SettleQuietly",
    ),
    "a member that has returned answers for its predecessor": (
        Doubts._asked,
        "view < self._first_view",
        "False",
        "a witness returns before the question",
        "does not allow the step Leave",
    ),
    "joiners are recalled from the view that the member has read": (
        Doubts._recall_joiners,
        "member.watch.members",
        "member.group.view.members",
        "a busy member recalls",
        "does not allow the step RecallJoiners",
    ),
    "a member leaves on the word of one that is known to be gone": (
        Doubts._ask_witnesses,
        "member.is_logged or witness not in replies._gone",
        "True",
        "the voucher stops",
        "does not allow the step Leave",
    ),
    "an observer counts as a copy": (
        Doubts._leave_unless_last,
        "if not replies:",
        "if len(replies.skipped) > 1:\n            return self._leave(reason)\n        if not replies:",
        "the recalled joiner is left with an observer",
        "does not allow the step Leave",
    ),
}
"""Each has a function, a piece of its source, what replaces that, a scenario, and words of the report."""


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mistake_is_found(mistake, monkeypatch):
    function, old, new, scenario, report = MISTAKES[mistake]
    plant(monkeypatch, function, old, new)
    with pytest.raises(AssertionError, match=report):
        follow(scenario)
