"""Planted bugs of nodes and tools, which the campaign has to notice.

Each removes one safety mechanism, except for ``tasks_hash_by_address``, which makes the simulator nondeterministic.
"""

from __future__ import annotations

import contextlib
import math
from collections.abc import Callable
from typing import Any

from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node.client.outbox import Route
from vsync.node.client.process import Process
from vsync.node.client.stream import Order
from vsync.node.durability import joins, restarts
from vsync.node.durability.holders import Listing
from vsync.node.server.client_connection import ClientConnection
from vsync.node.site.driver import Driver
from vsync.node.site.flow import FlowControl
from vsync.node.site.holders import Holders
from vsync.node.site.leases import Leases
from vsync.sim.mutants.planting import Mutant, Patch, Planting, mutant
from vsync.testing import virtual_loop
from vsync.testing.campaign.script_mutants import SCRIPT_MUTANTS
from vsync.tools.data import boards
from vsync.tools.data.counters import Counter
from vsync.tools.data.map_data import MapData
from vsync.tools.data.queue_data import QueueData
from vsync.tools.data.replicated import Replicated
from vsync.tools.locking.fencing import Fencing
from vsync.tools.locking.semaphore_entries import SemaphoreEntries
from vsync.tools.members.divergence import Doubts
from vsync.tools.members.keeping.keeper import SessionKeeper
from vsync.tools.members.results import ResultsData
from vsync.tools.members.service import Service
from vsync.tools.members.service_clock import Deadlines
from vsync.tools.rpc import caller
from vsync.tools.rpc.client import Client
from vsync.tools.rpc.envelopes import Ask

MUTANTS: dict[str, Mutant] = dict(SCRIPT_MUTANTS)
"""All by name. Of those below, ``machine`` is the kind of fault, and ``killer`` has its checks, separated by ``|``."""


def planted(name: str) -> contextlib.AbstractContextManager[object]:
    """Plant the bug with this name while the block lasts; or none, if the name is empty."""
    if name and name not in MUTANTS:
        raise InputError(f"unknown mutant {name!r}: choose one of {', '.join(MUTANTS)}")
    return MUTANTS[name].applied() if name else contextlib.nullcontext()


def _mutant(kind: str, killer: str) -> Callable[[Patch], Patch]:
    return mutant(kind, "nodes", killer, MUTANTS)


def _unguarded(plant: Planting, *verbs: str) -> None:
    """Take the guard off the blocks whose purpose begins with one of these verbs."""
    guard = SessionKeeper.guard
    plant.setattr(
        SessionKeeper,
        "guard",
        lambda self, what: contextlib.nullcontext() if what.startswith(verbs) else guard(self, what),
    )


async def _nothing(*_: Any) -> None:
    pass


@_mutant("A minority acts", "NoSplitBrain|mutual exclusion|freshness of plain reads|linearizability")
def acts_without_a_lease(plant: Planting) -> None:
    """A node serves its processes whether it has a lease and a majority or not."""

    check_activity = Driver.check_activity

    def always_active(self: Driver) -> bool:
        if self.is_active and not self.ended:
            self.lease_ends_ms = math.inf
            return True
        return check_activity(self)

    plant.setattr(Driver, "check_activity", always_active)


@_mutant("A minority acts", "NoSplitBrain|mutual exclusion|freshness of plain reads|linearizability")
def trusts_a_firewall(plant: Planting) -> None:
    """A refused connection ends the promise to a node, whatever the setting ``trust_refusals`` says."""
    create = Leases.__init__

    def trusting(self: Leases, driver: Driver, system: str, peers: Any, settings: Any) -> None:
        create(self, driver, system, peers, replace(settings, trust_refusals=True))

    plant.setattr(Leases, "__init__", trusting)


@_mutant("Work continues after an exclusion", "membership|serializability")
def calls_through_the_next_process(plant: Planting) -> None:
    """The tools of an excluded service make their calls as the node's next process."""
    plant.setattr(Service, "_caller", Client._caller)


@_mutant("Identifiers repeat", "mutual exclusion")
def tokens_begin_again(plant: Planting) -> None:
    """A semaphore service that begins without a state counts its fencing tokens from 1."""
    plant.setattr(SemaphoreEntries, "_resume_from_watermark", _nothing)


@_mutant("Identifiers repeat", "mutual exclusion")
def tokens_trust_the_clock(plant: Planting) -> None:
    """Fencing tokens begin at the wall clock, and no watermark covers them."""
    plant.setattr(Fencing, "_cover", lambda self, process, token: process.confirm())


@_mutant("Identifiers repeat", "uniqueness of request ids")
def request_numbers_begin_again(plant: Planting) -> None:
    """Each process numbers its requests from 1, also after a restart of the cluster."""
    begin = caller.Caller.__init__

    def from_one(self: caller.Caller, process: Process) -> None:
        begin(self, process)
        self._number = 0

    plant.setattr(caller.Caller, "__init__", from_one)


@_mutant("State transfer destroys the state", "survival of the state|StateSurvival")
def excludes_the_last_holder(plant: Planting) -> None:
    """A member that is slow while it saves is excluded like any other."""
    plant.setattr(Holders, "spared", lambda self: set())
    plant.setattr(Holders, "is_needed", lambda self, process: False)


@_mutant("Recovery loses what was seen", "durability|serializability")
def restarts_from_any_log(plant: Planting) -> None:
    """The farthest log restarts the group, whatever the watermark says, and a joiner never compares its log."""
    plant.setattr(restarts, "by_the_watermark", lambda marks, survey: _by_the_last_view(marks, survey.listing))
    plant.setattr(restarts, "by_the_logs", lambda marks, known, listing: _by_the_last_view(marks, listing))
    plant.setattr(joins, "is_ahead", lambda *_: False)


def _by_the_last_view(marks: restarts.Marks, listing: Listing) -> restarts.RestartVerdict:
    missing = restarts.missing_from(marks, listing)
    return restarts.RestartVerdict("" if missing else restarts.last_to_fail(marks, listing), missing)


@_mutant("Order ends at the group", "delivery order")
def each_service_has_its_own_order(plant: Planting) -> None:
    """The services of a process do not take turns."""
    plant.setattr(Order, "add", lambda self, stream: None)


@_mutant("Replicas diverge silently", "agreement of replicas")
def stays_after_a_failed_update(plant: Planting) -> None:
    """A member at which an update raises does not ask the others."""
    plant.setattr(Doubts, "updated", lambda *_: None)


@_mutant("Replicas diverge silently", "linearizability")
def requests_are_not_uniform(plant: Planting) -> None:
    """A member answers an ABCAST whose place in the order the survivors may not share."""
    post = Process.post

    def plainly(self: Process, route: Route, body: object) -> None:
        is_abcast = isinstance(body, Ask) and body.kind == "abcast"
        post(self, (route[0], "abcast") if is_abcast else route, body)

    plant.setattr(Process, "post", plainly)


@_mutant("Replicas diverge silently", "integrity of the board")
def only_the_sender_checks_values(plant: Planting) -> None:
    """Members store whatever a client sends to a board."""
    plant.setattr(boards, "replicated_table", lambda service, name: Replicated(service, name, boards.Table))


@_mutant("One hung process stops others", "FaultIsolation|isolation of groups")
def one_window_for_all_groups(plant: Planting) -> None:
    """A site with a slow reader stops acknowledging, instead of naming the reader's groups to the senders."""
    plant.setattr(FlowControl, "update", lambda self: None)
    may_wait = Driver._may_wait

    def waits_for_readers(self: Driver) -> bool:
        return may_wait(self) or any(client.congested() for client in self.clients.values())

    plant.setattr(Driver, "_may_wait", waits_for_readers)


@_mutant("One hung process stops others", "TimelyExclusion|eviction of hung processes")
def watches_only_slow_readers(plant: Planting) -> None:
    """A daemon does not notice that an idle process hangs."""
    plant.setattr(ClientConnection, "_may_hang", lambda *_: False)


@_mutant("A minority acts", "mutual exclusion")
def leads_without_a_lease(plant: Planting) -> None:
    """A leader is not interrupted when its node loses the lease."""
    _unguarded(plant, "lead")


@_mutant("A minority acts", "mutual exclusion")
def works_without_a_lease(plant: Planting) -> None:
    """A worker of a queue is not interrupted when its node loses the lease."""
    _unguarded(plant, "work", "rely")


@_mutant("A tool loses data", "delivery of jobs")
def a_job_ends_with_its_worker(plant: Planting) -> None:
    """The job of a worker that has failed counts as done."""
    settle = QueueData._settle
    plant.setattr(QueueData, "_settle", lambda self, ticket, how, *more: settle(self, ticket, how or "done", *more))


@_mutant("A tool loses data", "lifetime of keys")
def a_replaced_lifetime_counts(plant: Planting) -> None:
    """A key of a map that is set again keeps the length of its first lifetime."""
    begin = Deadlines.begin

    def no_later(self: Deadlines, key: str, version: int, seconds: float) -> None:
        begin(self, key, version, min(seconds, vars(self).setdefault("ttls", {}).setdefault(key, seconds)))

    plant.setattr(Deadlines, "begin", no_later)


@_mutant("A tool loses data", "completeness of watches")
def a_watch_only_waits(plant: Planting) -> None:
    """A watch waits for the next change, without a look at those that came since its last read."""
    plant.setattr(MapData, "has_changed", lambda *_: False)


@_mutant("A tool loses data", "linearizability")
def counts_in_two_steps(plant: Planting) -> None:
    """A counter reads its value and then sets it, whatever happened in between."""

    async def add(self: Counter, amount: int = 1) -> int:
        await self.compare_and_set(value := await self.get(), value + amount)
        return value + amount

    plant.setattr(Counter, "add", add)


@_mutant("A session breaks its promise", "exactly-once writes")
def no_memory_of_results(plant: Planting) -> None:
    """The members remember no result, so they apply a repeated write again."""
    plant.setattr(ResultsData, "remembered", lambda self, write: None)


@_mutant("A session breaks its promise", "survival of sessions")
def sessions_end_with_the_lease(plant: Planting) -> None:
    """A holder gives up its session as soon as its node has no lease. Then no write is ever repeated."""
    plant.setattr(SessionKeeper, "_is_overdue", lambda self: True)


@_mutant("Runs are not deterministic", "two different runs")
def tasks_hash_by_address(plant: Planting) -> None:
    """A task group cancels its tasks in the order of their places in memory."""
    plant.setattr(virtual_loop._Task, "__hash__", object.__hash__)
