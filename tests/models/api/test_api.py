"""Hypothesis calls `Node` and `Group` on three simulated nodes, and crashes, freezes and partitions those.

A rule only *begins* a call, and then lets a little virtual time pass. So calls overlap with each other and with the
faults. A run depends on nothing but the arguments of its rules. That lets Hypothesis shrink it, and makes the program
that it prints a regression test: paste it into a function in `tests/cases/node/test_api.py`.
"""

from __future__ import annotations

import asyncio
import sys
from itertools import cycle

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import (
    Bundle,
    RuleBasedStateMachine,
    consumes,
    initialize,
    invariant,
    multiple,
    precondition,
    rule,
)

from support import effort
from vsync.node.client import outbox
from vsync.node.site import driver, transfers
from vsync.site import batching
from vsync.wire.parts import PART_BYTES

from . import experiments, idleness, oracle
from .data import REPLICAS
from .deployment import NODES, RAISED_SECONDS_MAX, UNREAD_SECONDS_MAX, Deployment
from .history import INBOX, History
from .program import HABITS, SECRET, WRONG_CALLS, Design, Life
from .searching import search

#: The sizes of a body at which the code takes another path.
THRESHOLDS = (
    batching.LARGE_BYTES_MIN,
    driver.LIGHT_BYTES_MAX,
    outbox.UNACKNOWLEDGED_BYTES_MAX,
    outbox.BATCH_BYTES_MAX // 4,
    batching.BATCH_BYTES_MAX,
    outbox.BATCH_BYTES_MAX,
    PART_BYTES,
    oracle.BODY_BYTES_MAX,
)

# The lists are short, so that calls meet and values repeat.
names = st.sampled_from("ab")
kinds = st.sampled_from(oracle.KINDS)
nodes = st.sampled_from(NODES)
sizes = st.just(0) | st.sampled_from([size + offset for size in THRESHOLDS for offset in (-200, 0, 1)])
timeouts = st.none() | st.sampled_from([0, 0.005, 0.02, 0.05])
rarely = st.sampled_from([False, False, True])
durations = st.sampled_from([0, 0.05, 0.9, 2.5])  # a lease lasts 0.8 s, and a node is suspected after 1 s
outages = st.sampled_from([0, 0.05, 0.9, 2.5, UNREAD_SECONDS_MAX + 3])


class PublicApi(RuleBasedStateMachine):
    programs = Bundle("programs")
    monitors = Bundle("monitors")

    def __init__(self):
        super().__init__()
        self.history = History()
        self.system = None
        self.has_experimented = False  # once is enough, since that begins with a rest

    @initialize(
        target=programs,
        daemons=st.booleans(),
        groups=st.sampled_from(["a", "ab"]),
        replica=st.sampled_from([*REPLICAS]),
        habits=st.lists(st.sampled_from(HABITS), unique=True),
        usual_kind=kinds,
        state_bytes=st.just(0) | st.sampled_from([transfers.PIECE_BYTES * n for n in (1, transfers.WINDOW + 1)]),
        unread_bytes_max=st.sampled_from([2**25, experiments.SMALL_BUFFER]),
        unread_seconds_max=st.sampled_from([UNREAD_SECONDS_MAX, RAISED_SECONDS_MAX]),
        pace=st.sampled_from([0.05, 0.01, 0.002, 0]),
        jitter=st.integers(0, 7),
    )
    def start(
        self,
        *,
        daemons=False,
        groups="a",
        replica="plain",
        habits=(),
        usual_kind="cbcast",
        state_bytes=0,
        unread_bytes_max=2**25,
        unread_seconds_max=UNREAD_SECONDS_MAX,
        pace=0,
        jitter=0,
    ):
        """Each node has a program in the groups, so the first rule finds something to disturb."""
        design = Design(tuple(groups), REPLICAS[replica], state_bytes, frozenset(habits), usual_kind)
        limits = {"unread_bytes_max": unread_bytes_max, "unread_seconds_max": unread_seconds_max}
        self.system = Deployment(self.history, design, pace, jitter, daemons=daemons, **limits)
        programs = [self.system.spawn(node, one_stream=node == 2) for node in NODES]
        self.rest()
        return multiple(*programs)

    # -- Multicasts -----------------------------------------------------------------------------

    @rule(sender=programs, name=names, kind=kinds, sizes=st.lists(sizes, min_size=1, max_size=5), timeout=timeouts)
    def multicast(self, sender, name, kind, sizes, timeout):
        posts = [{"names": [name], "kind": kind, "size": size} for size in sizes]
        self.system.begin(sender, Life.multicast, posts, timeout=timeout)

    @rule(sender=programs, name=names, kind=kinds, times=st.sampled_from([2, 15, 16, 17]))
    def multicast_the_same(self, sender, name, kind, times):
        """A batch of sixteen bodies has a longer header."""
        self.system.begin(sender, Life.multicast, [{"names": [name], "kind": kind, "times": times}])

    @rule(calls=st.lists(st.tuples(names, kinds, st.booleans()), min_size=1, max_size=4))
    def all_multicast(self, calls):
        """All programs send at the same moment. Some bodies have the wrong type."""
        posts = [{"names": [name], "kind": kind, "is_readable": not is_wrong} for name, kind, is_wrong in calls]
        self.system.begin(None, Life.multicast, posts, all_too=True)

    @rule(sender=programs, receiver=programs, groups=st.lists(names, max_size=2), kind=kinds, count=st.integers(1, 3))
    def multicast_to_a_list(self, sender, receiver, groups, kind, count):
        post = {"names": groups, "kind": kind, "receiver": receiver.process or sender.process}
        self.system.begin(sender, Life.multicast, [post] * count)

    @rule(sender=programs, name=names, kind=kinds, size=sizes, then=st.sampled_from(["exit", "abort", "flush, abort"]))
    def multicast_and_end(self, sender, name, kind, size, then):
        self.system.begin(sender, Life.multicast, [{"names": [name], "kind": kind, "size": size}] * 3, then=then)

    @rule(program=programs, timeout=timeouts)
    def flush(self, program, timeout):
        self.system.begin(program, Life.flush, timeout)

    @rule(program=programs, seconds=durations)
    def stop_reading(self, program, seconds):
        self.system.begin(program, Life.stop_reading, seconds)

    @rule(program=programs, name=st.sampled_from([*WRONG_CALLS]))
    def call_wrongly(self, program, name):
        self.system.begin(program, Life.call_wrongly, name)

    # -- Groups ---------------------------------------------------------------------------------

    @precondition(lambda self: len(self.system.programs) < 5)
    @rule(target=programs, node=nodes, one_stream=st.booleans())
    def spawn(self, node, one_stream):
        return self.system.spawn(node, one_stream=one_stream)

    @rule(
        program=programs, name=names, with_state=st.booleans(), create=st.booleans(), timeout=timeouts, all_too=rarely
    )
    def join(self, program, name, **options):
        self.system.begin(program, Life.join, name, **options)

    @rule(program=programs, name=names, create=st.booleans(), load_fails=rarely, timeout=timeouts, all_too=rarely)
    def join_again(self, program, name, all_too, **options):
        """Most programs are members already. If all leave first, one of them makes a new group of the old name."""
        self.leave(program, name, reads_on=True, returns=False, all_too=all_too)
        self.system.wait(0.1)
        self.join(program, name, **options)

    @rule(
        joiner=programs,
        create=st.booleans(),
        lag=st.integers(0, 12),
        count=st.sampled_from([1, 9]),
        how=st.sampled_from(["abort", "exit", "leave", "end the block"]),
    )
    def lose_donors(self, joiner, create, lag, count, how):
        """The oldest member goes, or all do, at some point of a state transfer."""
        self.leave(joiner, "a", reads_on=False, returns=False)
        self.system.wait(0.1)
        lives = {program.process: program.life for program in self.system.programs if program is not joiner}
        donors = [lives[m.process] for m in self.history.present() if m.name == "a" and m.process in lives]
        joiner.begin(Life.join, "a", create=create)
        self.system.wait(lag * 0.005)
        for donor in donors[:count]:
            if how in ("abort", "exit"):
                donor.begin(Life.exit, abort=how == "abort")
            else:
                donor.begin(Life.leave, "a", reads_on=how == "leave", returns=True)
        self.system.wait(self.system.pace)

    @rule(program=programs, name=names)
    def join_with_wrong_credentials(self, program, name):
        self.system.begin(program, Life.join, name, create=False, credentials="wrong")

    @rule(program=programs, name=names, reads_on=st.booleans(), returns=st.booleans(), timeout=timeouts, all_too=rarely)
    def leave(self, program, name, **options):
        self.system.begin(program, Life.leave, name, **options)

    @rule(program=programs, name=names, other=programs, timeout=timeouts)
    def add(self, program, name, other, timeout):
        self.system.begin(program, Life.add, name, other.process, timeout)

    @rule(program=programs, name=names, joiner=programs, lag=st.sampled_from([0, 0.003]), timeout=timeouts)
    def add_a_joiner(self, program, name, joiner, lag, timeout):
        """A process is added just when it joins by itself."""
        self.leave(joiner, name, reads_on=False, returns=False, timeout=None)
        self.system.wait(0.1)
        program.begin(Life.add, name, joiner.process, None)
        self.system.wait(lag)
        self.join(joiner, name, with_state=True, create=True, timeout=timeout)

    @rule(
        program=programs,
        name=names,
        key=st.sampled_from("xy"),
        values=st.lists(st.sampled_from(["on", ""]), min_size=1, max_size=3),
        timeout=timeouts,
    )
    def configure(self, program, name, key, values, timeout):
        for value in values:
            self.system.begin(program, Life.configure, name, key, value, timeout)

    @rule(name=names, values=st.lists(st.sampled_from(["on", ""]), min_size=2, max_size=6))
    def all_configure(self, name, values):
        for program, value in zip(cycle(self.system.programs), values):
            program.begin(Life.configure, name, "x", value, None)
        self.system.wait(self.system.pace)

    @rule(program=programs, name=names, credentials=st.sampled_from([None, SECRET, "wrong"]), timeout=timeouts)
    def kill(self, program, name, credentials, timeout):
        self.system.begin(program, Life.kill, name, credentials, timeout)

    @rule(target=monitors, program=programs, name=names | st.none())
    def monitor(self, program, name):
        closing = asyncio.Event()
        self.system.begin(program, Life.monitor, name, closing)
        return closing

    @rule(monitor=consumes(monitors))
    def close_monitor(self, monitor):
        monitor.set()

    # -- Experiments ----------------------------------------------------------------------------

    @precondition(lambda self: not self.has_experimented)
    @rule(done=st.lists(nodes, min_size=1, unique=True))
    def stay_while_needed(self, done):
        self.has_experimented = True
        self.rest()
        for node in done:
            experiments.check_staying(self.system, node)

    @precondition(lambda self: not self.has_experimented)
    @precondition(lambda self: self.system.options["unread_bytes_max"] == experiments.SMALL_BUFFER)
    @rule(reader=programs, places=st.permutations(["a", "b", INBOX]), for_good=rarely)
    def fall_behind(self, reader, places, for_good):
        self.has_experimented = True
        self.rest()
        sender = next(program for program in reversed(self.system.programs) if program is not reader)
        experiments.check_backpressure(self.system, sender, reader, places, catches_up=not for_good)

    @precondition(lambda self: not self.has_experimented)
    @rule(joiners_node=nodes, hangs=st.booleans(), is_alone=st.booleans())
    def donate_slowly(self, joiners_node, hangs, is_alone):
        self.has_experimented = True
        for program in self.system.programs[1:] if is_alone else ():
            self.leave(program, "a", reads_on=False, returns=False)
        self.rest()
        experiments.check_slow_donor(self.system, joiners_node, hangs=hangs)
        self.rest()

    @precondition(lambda self: not self.has_experimented)
    @rule(node=nodes, reaction=st.sampled_from([*experiments.REACTIONS]))
    def exclude_between_calls(self, node, reaction):
        self.has_experimented = True
        self.rest()
        experiments.check_exclusion_between_calls(self.system, node, reaction)

    @precondition(lambda self: not self.has_experimented)
    @rule(node=nodes, reads=st.lists(st.tuples(names, st.booleans()), min_size=6, max_size=12))
    def mix_reads(self, node, reads):
        self.has_experimented = True
        self.rest()
        self.system.run_at(node, experiments.check_mixed_reads(self.system.nodes[node], reads))

    @precondition(lambda self: not self.has_experimented)
    @rule(node=nodes, how=st.sampled_from(["daemon", "partition"]))
    def fail_in_an_outage(self, node, how):
        self.has_experimented = True
        self.rest()
        experiments.check_error_in_an_outage(self.system, node, how)

    @precondition(lambda self: not self.has_experimented)
    @rule(node=nodes, how=st.sampled_from(idleness.JOINER_ENDS))
    def lose_joiners(self, node, how):
        self.has_experimented = True
        self.rest()
        idleness.check_lost_joiners(self.system, node, how)

    @precondition(lambda self: not self.has_experimented)
    @rule(node=nodes, has_copy=st.lists(st.booleans(), min_size=2, max_size=3))
    def join_in_a_ring(self, node, has_copy):
        self.has_experimented = True
        self.rest()
        self.system.run_at(node, idleness.check_ring_of_joins(self.system.nodes[node], has_copy))

    @precondition(lambda self: not self.has_experimented)
    @rule(node=nodes, leaves=st.booleans())
    def ignore_a_backlog(self, node, leaves):
        self.has_experimented = True
        self.rest()
        self.system.run_at(node, idleness.check_backlog(self.system.nodes[node], leaves=leaves))

    # -- Faults: one at a time, so that progress is promised afterwards --------------------------

    @precondition(lambda self: self.system.is_whole)
    @rule(sender=programs, name=names, kind=kinds, unlucky=nodes)
    def crash_halfway(self, sender, name, kind, unlucky):
        """A node crashes when its multicast has reached only some of the others."""
        self.system.cut_link(sender.node, unlucky)
        self.multicast(sender, name, kind, sizes=[0], timeout=None)
        self.crash(sender.node, how="power", seconds=0)

    @precondition(lambda self: self.system.is_whole)
    @rule(node=nodes, how=st.sampled_from(["kill", "stop", "power", "daemon", "application"]), seconds=durations)
    def crash(self, node, how, seconds):
        self.system.crash(node, how, seconds)

    @precondition(lambda self: self.system.is_whole)
    @rule(node=nodes, how=st.sampled_from(["partition", "reset", "freeze", "daemon", "application"]), seconds=outages)
    def isolate(self, node, how, seconds):
        self.system.isolate(node, how, seconds)

    @precondition(lambda self: self.system.is_whole)
    @rule(seconds=durations)
    def split(self, seconds):
        self.system.split(seconds)

    # -- What must hold -------------------------------------------------------------------------

    @invariant()
    def is_safe(self):
        """One invariant has all checks, because a printed program calls each invariant after each rule."""
        oracle.check_integrity(self.history)
        oracle.check_causal_order(self.history)
        oracle.check_views(self.history)
        oracle.check_virtual_synchrony(self.history)

    @rule()
    def rest(self):
        """Let the faults end and all catch up. Nothing that was promised may then be missing."""
        self.system.settle()
        self.is_safe()
        oracle.check_at_rest(self.history)
        experiments.check_queries(self.system)
        self.history.note_rest()

    def teardown(self):
        if self.system:
            with self.system:
                if sys.exception() is None:  # else the run has failed, or Hypothesis has abandoned it
                    self.rest()
                    experiments.use_everything(self.system)
                    self.rest()
                    if "calls sys.exit" in self.system.design.habits:
                        experiments.check_last_multicasts(self.system)


@pytest.mark.versions
def test_the_public_api():
    """Every promise of `Node` and `Group` holds in every run."""
    search(PublicApi, effort.seed(), effort.runs(27, 400))
