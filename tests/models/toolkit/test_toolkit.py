"""Hypothesis uses all tools on three simulated nodes, while members stop, migrate and crash.

A mistake in a tool seldom shows unless a fault meets a call. So each rule here is a fault with three lists of calls:

- those ``before`` it begin one by one. They build up state, such as a line of waiters for a lock.
- those ``during`` it begin together, ``lag`` seconds ahead of it, so it finds their messages in flight.
- those ``at_join`` begin when a member comes back, so they race with its state transfer.

Besides, the programs that are ``busy`` do with each tool what a fault would hurt most. While a member
drains, there may be ``rejections``: just before each of its answers, an update raises at all members.

A call is written `(program, "tool.rule", arguments)`. Most runs use only a few tools, whose calls therefore meet
often (swarm testing: Groce and others, 2012). A failure is printed as a program, which you can keep as a test.
"""

from __future__ import annotations

import asyncio
import functools
import itertools
import sys
import traceback
from unittest import mock

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

import vsync
from models.api.searching import RUNS_PER_SEARCH, search
from support import effort
from vsync.node.supervision import running_groups
from vsync.tools.locking.lowering import Lowering
from vsync.tools.members.keeping.keeper import CLOSE_SECONDS

from .deployment import NODES, Deployment
from .history import NEVER, SESSION_SECONDS, History
from .program import Design, Life
from .reference import BUSY_SECONDS
from .tools import TOOLS

RUNS = effort.runs(9, 100)
RUNS_PER_TEST = 2 * RUNS_PER_SEARCH  # this leaves most of a test's time limit for shrinking a failure
BRIEF, EXCLUDING, LONG = 0.3, 1.6, SESSION_SECONDS + 2  # a node is suspected after 1 s
START_SECONDS = 3  # of a slow application; longer than two nodes take to restart
TIMEOUTS = [None] * 16 + [0.001, 0.008, 0.02, 0.5]
CHOSEN_TOOLS = [name for name in TOOLS if name not in ("session", "holder")]


@functools.cache
def calls_of(tool):
    """The strategy for one call of a tool. Default arguments are left out, to keep a printed program short."""

    def variants(name, method):
        choices = method.choices | {"timeout": TIMEOUTS}
        for values in itertools.product(*choices.values()):
            yield f"{tool}.{name}", {k: v for k, v in zip(choices, values, strict=True) if v != choices[k][0]}

    rules = TOOLS[tool].rules().items()
    weighted = [each for name, method in rules for each in [st.sampled_from([*variants(name, method)])] * method.weight]
    rule_and_arguments = st.sampled_from(weighted).flatmap(lambda each: each)
    return st.builds(lambda program, call: (program, *call), st.integers(0, 5), rule_and_arguments)


def calls(least, most):
    return st.runner().flatmap(lambda self: st.lists(self.any_call, min_size=least, max_size=most))


def fault_rule(**arguments):
    return rule(before=calls(2, 5), during=calls(2, 4), at_join=calls(1, 3), lag=lags, busy=crews, **arguments)


crews = st.sampled_from([(), (), (0, 1, 2), (2, 1, 0), (3, 1, 4), (4, 1, 3)])
lags = st.sampled_from([0, 0.002, 0.005, 0.009, 0.015, 0.04])
nodes = st.sampled_from(NODES)
ranks = st.sampled_from([0, 0, 1, 2])  # the oldest member has the most duties
services = st.sampled_from("aab")
sometimes = st.sampled_from([False, False, True])
mostly = st.sampled_from([False, True, True])
usually = st.sampled_from([True, True, True, False])
moments = st.sampled_from([0.005, 0.02, 0.035, 0.05])
any_tool = st.sampled_from([name for name, tool in TOOLS.items() for _ in range(tool.weight)])
few_tools = st.lists(any_tool, min_size=3, max_size=3)


class Toolkit(RuleBasedStateMachine):
    STEPS = 3  # `start` and two faults. Many short runs try more combinations of tools than a few long ones.

    def __init__(self):
        super().__init__()
        self.history = History()
        self.system = None

    @initialize(
        tools=st.sampled_from([few_tools] * 39 + [st.permutations(CHOSEN_TOOLS)]).flatmap(lambda each: each),
        services=st.sampled_from(["a"] * 5 + ["ab"]),
        logs=sometimes,
        sessions=st.booleans(),
        filters=sometimes,
        clocks=st.booleans(),
        daemons=sometimes,
        looks=mostly,
        variant=st.integers(0, 5),
        jitter=st.integers(0, 7),
    )
    def start(self, *, tools=(), services="a", filters=False, clocks=False, variant=0, jitter=0, **options):
        names = [*dict.fromkeys([*tools, *["access"] * filters, *["clock"] * clocks])]
        options = dict.fromkeys(["logs", "sessions", "daemons", "looks"], False) | options
        self.design = Design(services=services, variant=variant, **options)
        self.any_call = st.sampled_from([*tools, *names]).flatmap(calls_of) if names else st.nothing()
        names += ["session"] * self.design.sessions + ["holder"]
        self.system = Deployment(self.history, self.design, [TOOLS[name] for name in names], jitter)
        self.system.recover()

    def call(self, before=(), during=(), at_join=(), lag=0, busy=()):
        for each in before:
            self.system.begin_calls([each])
            self.system.wait(0.2)
        if busy:
            for tool in self.system.tools.values():
                tool.get_busy([self.system.programs[number].life for number in busy])
            self.system.wait(BUSY_SECONDS)
        self.system.begin_calls(during)
        self.system.at_join += at_join
        self.system.wait(lag)

    # -- Planned changes, which must harm nobody ------------------------------------------------

    @fault_rule(program=st.integers(0, 5), rejections=usually)
    def stop(self, program, rejections=False, **calls):
        """A member drains and joins again, or a client exits and starts again."""
        self.call(**calls)
        self._restart(self.system.programs[program % len(self.system.programs)].life, rejections)

    @fault_rule(service=services, rejections=usually)
    def restart_each(self, service="a", rejections=False, **calls):
        """Afterwards, all that the service knows has passed through a state transfer, and some of it through two."""
        self.call(**calls)
        for _ in NODES:
            self._restart(self._members(service)[0], rejections)

    @fault_rule(service=services, rank=ranks, mishap=st.sampled_from([None, "twice", "twice"]), rejections=usually)
    def migrate(self, service="a", rank=0, mishap=None, after=0, slow=False, rejections=False, before=(), **calls):
        """Another member leaves, and comes back as the successor of this one, which then joins again.

        A mishap comes so many seconds ``after`` the successor has started, or has begun to load if it is ``slow``.
        """
        self.call(before)
        old = self._members(service)[rank]
        other = [life for life in self._members(service) if life is not old][-1]
        program = other.program
        if "locks" in self.system.tools:
            old.begin(self.system.tools["locks"], "keep")
        with self.system.fault(f"{other} stops, and comes back to replace {old}"):
            program.may_start.clear()
            self.system.tell(other, Life.stop)
            assert self.system.wait_until(lambda: other.left < NEVER), f"{other} does not stop"
            if rejections:
                self._reject_updates_at(old)
            self.call(**calls)
            since, program.succeeds = self.history.now(), old
            program.load_seconds = BRIEF * slow
            program.may_start.set()
            self.system.wait(0.001)
            new = program.life
            if slow:
                self.system.wait_until(lambda: min(new.loading, new.began, new.left) < NEVER, 0.01)
            self.system.wait(after)
            if mishap == "gives up" and new.began == NEVER:
                self.system.tell(new, Life.cancel)
            elif mishap in ("successor dies", "predecessor dies"):
                self.system.tell(new if mishap == "successor dies" else old, Life.abort)
        if old.ended < NEVER:
            old.stopped = since
        if mishap in (None, "twice"):
            assert old.ended < NEVER, f"{old} still serves"
        if mishap == "twice":
            self.migrate(service, self._members(service).index(new), rejections=rejections)

    @fault_rule(
        service=services,
        rank=ranks,
        mishap=st.sampled_from([*["gives up"] * 3, "successor dies"]),
        after=moments,
        slow=st.booleans(),
    )
    def lose_the_successor(self, **arguments):
        """One that gives up joins again at once, as an ordinary member."""
        self.migrate(**arguments)
        self._look()

    @fault_rule(service=services, rank=st.sampled_from([0, 0, *range(3), 0]), after=moments, slow=usually)
    def lose_the_predecessor(self, **arguments):
        """Its successor has the rank from then on, even if it is not ready."""
        self.migrate(mishap="predecessor dies", **arguments)
        self._look()

    @precondition(lambda self: not self.design.logs)  # a node has only one log for a service
    @fault_rule(node=nodes, donor_dies=st.sampled_from([None, 0.01, 0.02, 0.03]))
    def join(self, node, donor_dies=None, **calls):
        self.call(**calls)
        with self.system.fault(f"a member joins at node {node}"):
            self.system.add_member(node, "a")
            if donor_dies:
                self.system.wait(donor_dies)
                self.system.tell(self._members("a")[0], Life.abort)

    @fault_rule(service=services, after=st.sampled_from([0, 0.003, 0.006, 0.01, 0.015, 0.02, 0.03]))
    def leave_during_a_join(self, service="a", after=0, **calls):
        """The newest member restarts. So many seconds ``after`` the oldest is asked for the state, that stops."""
        self.call(**calls)
        oldest, *others = self._members(service)
        membership = oldest.service.group._membership
        with self.system.fault(f"{oldest} stops while another member joins"):
            self.system.tell(others[-1], Life.stop)
            assert self.system.wait_until(lambda: others[-1].left < NEVER, 0.001), f"{others[-1]} does not stop"
            self.system.wait_until(lambda: membership.owes_work, 0.001)
            self.system.wait(after)
            self.system.tell(oldest, Life.terminate)
        self._look()

    # -- Failures -------------------------------------------------------------------------------

    @fault_rule(service=services, newest=sometimes)
    def abort(self, service="a", newest=False, **calls):
        """The process of a member dies, and the others learn of that at once. The oldest has duties to hand over."""
        self.call(**calls)
        life = self._members(service)[-newest]
        with self.system.fault(f"{life} dies"):
            self.system.tell(life, Life.abort)
        self._look()

    @fault_rule(node=nodes, how=st.sampled_from(["kill", "power", "application"]), unheard_by=st.none() | nodes)
    def crash(self, node, how="kill", unheard_by=None, before=(), busy=(), **calls):
        """Its last messages may reach only one of the other nodes."""
        self.call(before, busy=busy)
        only = how if how == "application" and self.design.daemons else None
        with self.system.fault(f"node {node} crashes"):
            self.system.cut_link(node, unheard_by or node)
            self.call(**calls)
            self.system.kill([node], power=how != "power", only=only)
            self.system.wait(BRIEF)
            self.system.do(lambda cluster: cluster.start(node))
        self._look()

    @fault_rule(
        node=nodes,
        how=st.sampled_from(["partition", "partition", "split", "freeze", "hang"]),
        seconds=st.sampled_from([EXCLUDING, EXCLUDING, LONG]),
    )
    def isolate(self, node, how="partition", seconds=EXCLUDING, before=(), busy=(), at_join=(), **calls):
        """A split leaves no majority. In a hang, a daemon keeps running. The last calls begin before the repair."""
        self.call(before, busy=busy)
        sessions_last = self.design.sessions and seconds == EXCLUDING
        if sessions_last:
            self.call(during=[(node - 1, f"session.{name}", {}) for name in ("write", "write", "give_up")], lag=0.12)
        self.call(**calls)
        isolated, is_freeze = NODES if how == "split" else (node,), how in ("freeze", "hang")
        only = "application" if how == "hang" and self.design.daemons else None
        details = {"isolated": isolated, "is_freeze": is_freeze, "is_long": seconds == LONG}
        if how == "split" and seconds == LONG and self.design.sessions and self.design.logs:
            details["down"] = self.design.services  # all members lose their sessions, and leave the state to their logs
        with self.system.fault(f"{how} of {isolated}", **details):
            if is_freeze:
                self.system.do(lambda cluster: cluster.pause(node, only=only))
            else:
                self.system.do(lambda cluster: [cluster.cut(each) for each in isolated])
            self.system.wait(seconds - BRIEF)
            if sessions_last and how == "partition" and not self.design.logs:  # it has to recognize a repeated write
                self.system.add_member(node % 3 + 1, self.system.tools["session"].service)
            self.call(during=at_join, lag=BRIEF)
            self._look()
            self.system.do(lambda cluster: cluster.resume(node))
        self._look()

    @precondition(lambda self: self.design.logs)
    @fault_rule(service=st.sampled_from(["a", "b", None]), seconds=st.sampled_from([BRIEF, EXCLUDING]), away=mostly)
    def lose_all(self, service=None, seconds=BRIEF, away=False, **calls):
        """All members of a service die, and its clients live on. Or else all nodes lose power.

        If node 3 is ``away`` during the restart, its client cannot say yet which locks it holds.
        """
        if service and away:
            calls["busy"] = 4, 1, 3
        self.call(**calls)
        name, isolated = ("all members die", (3,) * away) if service else ("all nodes lose power", ())
        down = self._members(service)[0].serves if service else self.design.services
        with self.system.fault(name, down=down, isolated=isolated):
            if service:
                self._abort_all(service)
                self.system.wait(BRIEF if away else seconds)
                if away:
                    self.system.do(lambda cluster: cluster.cut(3))
                    self.system.start_all()
                    self.system.wait(EXCLUDING + BRIEF)
            else:
                self.system.kill(NODES, power=False)
                self.system.wait(seconds)
                self.system.do(lambda cluster: cluster.start(*NODES))
        self._look()

    # -- Faults that a holder or a state has to outlast -----------------------------------------

    @precondition(lambda self: self.design.logs)
    @fault_rule(how=st.sampled_from(["stop", "die"]), client=st.sampled_from([3, 4]))
    def restart_under_a_holder(self, how="stop", client=3, before=(), **calls):
        """All members of a logged service go and come back, while a client works under a lock from `acquire`."""
        holders = self.system.tools["holder"]
        self.call(before)
        holders.may_finish.clear()
        self.system.programs[client].life.begin(holders, "acquire")
        self.system.wait(BRIEF)
        held = [work.subject for work in holders.work() if work.ended == NEVER]
        self.call(**calls)
        members = self._members(holders.service)
        with self.system.fault(f"all members {how}", down=holders.service):
            for life in members:
                life.program.may_start.clear()
                self.system.tell(life, Life.stop if how == "stop" else Life.abort)
            assert self.system.wait_until(lambda: all(life.left < NEVER for life in members)), f"{members} do not stop"
        for name in held:
            self._members(holders.service)[-1].begin(holders, "compete", name=name)
        self._let_the_holders_finish(after="compete")
        self._look()

    @precondition(lambda self: self.design.logs)
    @fault_rule(program=st.sampled_from([1, 0, 3, 4]))
    def stop_all_under_a_holder(self, program=1, before=(), **calls):
        """All members of a logged service get SIGTERM, and so does a holder, which releases its lock in a `finally`."""
        holders, name = self.system.tools["holder"], f"lock {len(self.history.calls)}"
        self.call(before)
        holder = self.system.programs[program].life
        holder.begin(holders, "work_until_stopped", name=name)
        self.system.wait(BRIEF)
        self.call(**calls)
        lives = dict.fromkeys([*self._members(holders.service), holder])
        with self.system.fault("all members are terminated", down=holders.service + (holder.serves or "")):
            for life in lives:
                life.program.may_start.clear()
                self.system.tell(life, Life.terminate)
            assert self.system.wait_until(lambda: all(life.left < NEVER for life in lives)), f"{[*lives]} do not stop"
            self.system.wait(CLOSE_SECONDS)  # so that the holder's process does not outlast the restart
        self._find_free(name)

    @precondition(lambda self: self.design.logs)
    @fault_rule(milliseconds=st.sampled_from([4, 2, 6, 3, 5, 1, 8, 12]))
    def isolate_an_acquire(self, milliseconds=4, before=(), during=(), lag=0, **calls):
        """A client's node is partitioned so long after it has asked for a lock. The lock has to end up free."""
        name = f"lock {len(self.history.calls)}"
        take = 4, "holder.take_briefly", {"name": name}
        self.isolate(3, before=[*before, take], during=[*during, take], lag=milliseconds / 1000, **calls)
        self._find_free(name)

    def _find_free(self, name):
        holders = self.system.tools["holder"]
        self._members(holders.service)[0].begin(holders, "find_free", name=name)
        self._let_the_holders_finish()
        self._look()

    @fault_rule(node=nodes, entrance=st.sampled_from(["gather", "wait"]))
    def isolate_an_heir(self, node, entrance="gather", before=(), busy=(), **calls):
        """The blocks at a node are entered in other tasks, which end at once. Then the node is partitioned."""
        holders = self.system.tools["holder"]
        programs = [self.system.programs[(node - 1 + step) % len(NODES)] for step in range(len(NODES))]
        programs[0].entrance = entrance
        self.call(before)
        holders.may_finish.clear()
        for program in programs[:2]:
            program.life.begin(holders, "lead")
            self.system.wait(BRIEF)
        self.isolate(node, busy=busy and [self.system.programs.index(each) for each in programs], **calls)
        self._let_the_holders_finish()

    @fault_rule()
    def restart_by_readiness(self, **calls):
        """An operator restarts one node after the other, and goes on as soon as each reports ready."""
        self.call(**calls)
        creators = {name: self._members(name)[0].state.creator for name in self.design.services}
        # A node also waits for a group that a tool runs only elsewhere, until it gives up. A minute of that is costly.
        patience = mock.patch.object(running_groups, "WAIT_SECONDS", START_SECONDS + 2)
        with patience, self.system.fault("the nodes restart in turn"):
            for node in NODES:
                self.system.restart_slowly(node, START_SECONDS)
        for name, creator in creators.items():
            assert self._members(name)[0].state.creator == creator, f"the rolling restart has lost the state of {name}"
        self._look()

    def _let_the_holders_finish(self, after=""):
        holders = self.system.tools["holder"]

        def have_ended(*names):
            return all(call.ended < NEVER for call in holders.calls(*names))

        self.system.wait(0.01)
        assert self.system.wait_until(lambda: have_ended(after)), f"{holders.calls(after)} hang"
        holders.may_finish.set()
        assert self.system.wait_until(have_ended), f"{holders.calls()} hang"

    def _members(self, service):
        return self.history.members(service) or self.history.members("a")

    def _abort_all(self, service):
        for life in self._members(service):
            life.program.may_start.clear()
            self.system.tell(life, Life.abort)

    def _restart(self, life, rejections):
        with self.system.fault(f"{life} stops"):
            if rejections and life.serves:
                self._reject_updates_at(life)
            self.system.tell(life, Life.stop)
        self._look()

    def _reject_updates_at(self, member):
        """Whatever the tools of the run are, the member has a request to answer."""
        member.meets_rejections = True
        self.system.programs[4].life.begin(self.system.tools[f"members of {member.serves}"], "delay_the_drain")
        self.system.wait(0.02)

    def _look(self):
        for tool in self.system.tools.values():
            for life in self.history.members(tool.service) if hasattr(tool, "look") else ():
                life.begin(tool, "look")

    # -- What must hold -------------------------------------------------------------------------

    def teardown(self):
        if self.system:
            with self.system:
                try:
                    if sys.exception() is None:  # else the run has failed, or Hypothesis has abandoned it
                        self._rest()
                        self._check()
                        if not self.design.logs and self.design.variant == 4:
                            self._lose_the_state()
                        self._shut_down()
                        self._check_other_errors()
                finally:
                    if error := sys.exception():
                        error.add_note(self.history.timeline())

    def _rest(self):
        """No call hangs, and each tool still works at the member that has joined last."""
        self.system.note_join()
        self.system.settle()
        if "access" in self.system.tools:
            self.system.begin_calls([(0, "access.open", {})])
            self.system.settle()
        for life in self.history.running():  # else the late news of an exclusion would end a probe at its first call
            self.system.run_at(life.program.node, life.node.acknowledge_exclusion())
        for tool in self.system.tools.values():
            if hasattr(tool, "probe"):
                self.history.members(tool.service)[-1].begin(tool, "probe")
        self.system.settle()
        self._look()
        self.system.settle()
        assert self.system.wait_until(lambda: not self._lowering()), f"{self._lowering()} never end their lowering"

    def _lowering(self):
        """Return the members that are changing their grace period. A timer begins that, so no call waits for it."""
        services = {tool.service for tool in self.system.tools.values()}
        return [
            life
            for service in sorted(services)
            for life in self.history.members(service)
            if any(isinstance(each, Lowering) and each for each in life.service._member.states.transient.values())
        ]

    def _check(self):
        """Each error has had its cause, and each tool has kept its promises."""
        self._check_other_errors()
        for call in self.history.calls:
            if isinstance(call.error, vsync.VsyncError):
                assert self.system.tools[call.tool].allows(call, call.error), f"{call} raises {call.error!r}"
        for tool in self.system.tools.values():
            tool.check()

    def _check_other_errors(self):
        """A call ends with an error that is not vsync's only if its program gives it up."""
        for call in self.history.calls:
            if isinstance(call.error, asyncio.CancelledError):
                assert min(call.life.ended, call.life.killed) < call.ended, f"{call} is cancelled by nobody"
            elif call.error and not (isinstance(call.error, vsync.VsyncError) or _is_own_timeout(call.error)):
                raise call.error

    def _lose_the_state(self):
        """A service without a log begins again empty. The reference models end here, but who relies on it is told."""
        calls = [(tool, call) for tool in self.system.tools.values() if tool.service == "a" for call in tool.calls()]

        def unaware():
            return [call for tool, call in calls if tool.relies_on_the_state(call)]

        if unaware():
            with self.system.fault("all members die, and have no log", down="a", is_loss=True):
                self._abort_all("a")
                self.system.wait(BRIEF)
            assert self.system.wait_until(lambda: not unaware()), f"the callers of {unaware()} are not told of the loss"
            self.system.wait(SESSION_SECONDS)  # sessions that have only held something may end, too
            self.system.recover()

    def _shut_down(self):
        """All can stop, the clients first, and nothing runs on."""
        for program in self.system.programs:
            program.may_start.clear()
        for are_members in False, True:
            lives = [life for life in self.history.running() if bool(life.serves) == are_members]
            for life in lives:
                self.system.tell(life, Life.stop)
            has_ended = self.system.wait_until(lambda lives=lives: all(life.left < NEVER for life in lives))
            assert has_ended, f"{[life for life in lives if life.left == NEVER]} do not stop"
        left_over = [work for work in self.history.work if work.ended == NEVER]
        assert not left_over, f"{left_over} outlives its program"
        # The processes are still open. So are their default sessions, which have one task each.
        is_tidy = self.system.wait_until(lambda: self.system.tasks_of_tools() <= {"SessionKeeper._keep"})
        assert is_tidy, f"these tasks are left over: {self.system.tasks_of_tools()}"


def _is_own_timeout(error):
    """Only the program gives up. No tool raises a `TimeoutError` of its own."""
    modules = [frame.f_globals["__name__"] for frame, _ in traceback.walk_tb(error.__traceback__)]
    return isinstance(error, TimeoutError) and not modules[-2].startswith("vsync")


@pytest.mark.versions
@pytest.mark.parametrize("start", range(0, RUNS, RUNS_PER_TEST))
def test_the_toolkit(start):
    """Every promise of every tool holds in every run."""
    search(Toolkit, effort.seed() + start, min(RUNS_PER_TEST, RUNS - start))


def runs_again_after_a_refused_report(jitter):
    """A member comes back about when the first action ends. The oldest dies half a second later."""
    state = Toolkit()
    state.start(jitter=jitter, tools=["map", "scheduler"])
    slow = 2, "scheduler.set", {"delay": 0.5, "action": "slow"}
    state.isolate(2, how="freeze", before=[slow], busy=(0, 1, 2), lag=0.04)
    repeating = 0, "scheduler.set", {"delay": 0.5, "action": "repeats", "key": "key"}
    state.crash(1, unheard_by=2, before=[(4, "map.look", {}), repeating], lag=0.005)
    state.teardown()
    scheduler = state.system.tools["scheduler"]
    first, *again = scheduler.work(scheduler.calls("set")[0])
    return bool(again) and not first.life.is_hit(scheduler.until_settled(first))


@pytest.mark.versions
def test_an_action_may_run_again_if_its_member_dies_before_it_repeats_a_refused_report():
    """The view must change within milliseconds of the report, so the delays vary until it does."""
    assert any(map(runs_again_after_a_refused_report, range(100)))
