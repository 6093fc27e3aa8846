"""The worker of a job is partitioned or crashes, while members fail or hang. Ownership.tla must allow each step."""

import asyncio
import contextlib
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar

import pytest
from hypothesis.stateful import rule

from models.specified.searches import find, search
from models.specified.two_members import MEMBERS, WORKERS, TwoMembers
from vsync import Excluded, tools
from vsync.tla import Specification
from vsync.tools.members.keeping import keeper
from vsync.tools.members.presence import is_at_site
from vsync.tools.members.service_clock import ServiceClock
from vsync.tools.members.session_expiry import SessionExpiry
from vsync.tools.members.sessions import NodeSessions
from vsync.types import Address

pytestmark = pytest.mark.java

# The first has a `Session`, and the second the default one, which may continue after its block was interrupted.
NAMED, DEFAULT, IMPATIENT = WORKERS
TIMEOUT_SECONDS = 4
TICKS = 1000 * TIMEOUT_SECONDS
# The worker that has the job, and the method that injects the fault.
CASES = [
    (NAMED, "lose_the_lease"),
    (IMPATIENT, "lose_the_lease"),
    (NAMED, "return_twice"),
    (DEFAULT, "finish_while_away"),
    (NAMED, "return_unheard"),
    (NAMED, "return_without_members"),
    (NAMED, "return_after_a_failover"),
    (DEFAULT, "return_just_too_late"),
    (DEFAULT, "return_during_the_reaping"),
    (DEFAULT, "stay_away"),
    (IMPATIENT, "stay_away"),
    (NAMED, "stay_away_during_a_stall"),
    (NAMED, "crash_before_a_restart"),
    (DEFAULT, "crash_before_a_failover"),
    (NAMED, "lose_a_grant"),
    (DEFAULT, "grant_without_a_lease"),
    (DEFAULT, "lose_the_report"),
    (DEFAULT, "cancel_a_take"),
    (NAMED, "exclude_the_next_in_line"),
]


@pytest.fixture(autouse=True)
def short_default_timeout(monkeypatch):
    monkeypatch.setattr("vsync.tools.members.sessions.TIMEOUT_SECONDS", TIMEOUT_SECONDS)


@dataclass
class Block:
    """One attempt at the job."""

    token: int
    end: asyncio.Future  # the test ends the block with this
    is_running: bool = True
    is_done: bool = False


@dataclass
class Holder:
    """The session with which a worker has last taken the job, and what the module has been told of it."""

    session: keeper.SessionKeeper
    process: object
    status: str = "leased"
    block: Block | None = None
    has_crashed: bool = False
    timed_since: float | None = None
    is_expired: bool = False


class DrivenOwnership(TwoMembers):
    specification = Specification(
        Path(__file__).with_name("OwnershipOnNodes.tla"),
        constants={"Worker": set(WORKERS), "Patient": {NAMED, DEFAULT}, "Ticks": TICKS, "Margin": TICKS * 7 // 100 + 5},
        unrecorded=["Write"],
    )
    node_settings: ClassVar = {"failure_seconds": 1.5}  # time to regain a lease before an exclusion
    cases = CASES

    def __init__(self):
        super().__init__()
        self.blocks, self.limits = {}, {}  # the last block of each worker, and the timeout around it
        self.named_sessions = 0  # each has its number as an ephemeral key
        self.reaping = set()  # the sessions for which a member has begun to send a `Reap`
        self.may_reap = asyncio.Event()  # until this is set, a `Reap` stays in flight
        self.may_reap.set()
        self.serves, self.is_failover = True, False
        self.holders = {}
        self.applied = None  # the job as the module has it
        self.oldest = None  # the member at which that was seen
        self.ticks = 0

    # -- The application ------------------------------------------------------------------------

    def add_tools(self, service):
        queue = tools.Queue(service, "jobs")
        tools.Map(service, "keys")
        holdings = service._member.share(SessionExpiry).holdings
        of_queue = holdings["queue jobs"]

        async def release(owner):
            self.reaping.add(owner)
            self.observe_until_failure()
            await self.may_reap.wait()
            await of_queue.release(owner)

        holdings["queue jobs"] = of_queue._replace(release=release)
        return queue._hosted

    def set_up(self):
        self.start_members()
        for p in WORKERS:
            self.start_worker(p)

    def start_worker(self, p):
        self.do(lambda cluster: cluster.run_at(p, self.work(p, cluster.nodes[p])))

    async def work(self, p, node):
        queue = tools.Queue(client := tools.Client(node, "s", wait=True), "jobs")
        while True:
            with contextlib.suppress(Excluded):
                if p == DEFAULT:
                    await self.take_jobs(p, queue, None)
                async with tools.Session(node, timeout=TIMEOUT_SECONDS if p == NAMED else 0) as session:
                    if p == NAMED:
                        self.named_sessions += 1
                        await tools.Map(client, "keys").put(str(self.named_sessions), 1, ephemeral=session)
                    await self.take_jobs(p, queue, session)
            await asyncio.sleep(0.01)

    async def take_jobs(self, p, queue, session):
        while True:
            with contextlib.suppress(TimeoutError, ValueError):
                async with asyncio.timeout(None) as self.limits[p], queue.take(session=session, backoff=0) as job:
                    block = self.blocks[p] = Block(job.token, asyncio.get_running_loop().create_future())
                    self.observe_until_failure()
                    try:
                        await block.end
                        block.is_done = True
                    finally:
                        block.is_running = False

    # -- What the nodes show --------------------------------------------------------------------

    def variables(self):
        self.tell_time()
        work = {p: self.blocks[p].token if self.works(p) else 0 for p in WORKERS}
        if self.applied is None:
            return {"work": work}
        first, second = (self.job_at(self.members[number].data) for number in MEMBERS)
        assert first == second
        return {"work": work, "applied": first, "reaps": set()}

    def works(self, p):
        return p in self.blocks and self.blocks[p].is_running

    def job_at(self, data):
        claim = next((claim for claim in data.claims.values() if claim.job), None)
        jobs = [*data.ready.values(), *(each.job for each in data.delayed.values()), *([claim.job] if claim else [])]
        if not jobs:
            return {"holder": 0, "attempt": self.applied["attempt"], "isDone": True}
        (job,) = jobs
        holder = self.session_named(claim.owner)[0] if claim and claim.is_started else 0
        return {"holder": holder, "attempt": job.attempts + data.uncounted.get(job.id, 0), "isDone": False}

    def session_named(self, name):
        known = [(p, holder.session) for p, holder in self.holders.items()]
        for p in self.cluster.nodes.keys() & WORKERS:
            known += [(p, each) for each in NodeSessions.of(self.cluster.nodes[p]).open.values()]
        return next((p, session) for p, session in known if session.name == name)

    def tell(self, action, **arguments):
        self.tell_time()
        self.step(action, **arguments)

    def tell_time(self):
        ticks = int(self.now * 1000)
        if ticks > self.ticks and any(holder.status != "leased" for holder in self.holders.values()):
            self.step("Tick", serves=self.serves, n=ticks - self.ticks)
            if ticks > self.ticks + 1:  # an interruption takes a few turns of the loop, which may span a tick
                self.step("Works", running={p for p, holder in self.holders.items() if holder.block})
        self.ticks = ticks

    def tell_steps(self):
        if self.applied is None:
            return
        for p, holder in self.holders.items():
            self.tell_steps_of_session(p, holder, holder.session)
        oldest = next((each for each in self.members.values() if each.service.group.view.rank == 0), None)
        if oldest:
            self.tell_steps_of_member(oldest)
        for p, holder in self.holders.items():
            if self.works(p) and holder.block is not self.blocks[p]:
                self.tell("Begin", p=p)
                holder.block = self.blocks[p]
                assert holder.block.token == self.applied["attempt"]

    def tell_steps_of_session(self, p, holder, session):
        def tell(action, status):
            self.tell(action, p=p)
            holder.status = status

        is_leased = holder.process.has_majority and not (holder.process.ended or holder.has_crashed)
        if holder.status == "leased" and not is_leased:
            tell("LoseLease", "unleased")
        elif holder.status == "unleased" and is_leased:
            tell("RegainLease", "leased")
        elif holder.status == "rejoined" and not is_leased:
            tell("Fail", "gone")
        if session.process is not holder.process:
            if holder.status != "gone":
                tell("Fail", "gone")
            tell("Rejoin", "rejoined")
            holder.process = session.process
        if holder.status == "rejoined" and not (session._unrenewed or session.is_closing or session.ended):
            tell("Renew", "leased")
            holder.timed_since = None
        if holder.block and not holder.block.is_running:
            if holder.block.end.cancelled() and holder.status != "leased" and not holder.has_crashed:
                self.tell("StopEarly", p=p)
            holder.block = None

    def tell_steps_of_member(self, oldest):
        before, after = self.applied, self.job_at(oldest.data)
        if oldest is not self.oldest:
            self.tell_time()
            self.oldest, self.applied, self.serves = oldest, after, True
            if self.is_failover:
                self.step("Write")
            self.step("Restart")
            self.step("Shows", job=after)
            for holder in self.holders.values():
                holder.timed_since, holder.is_expired = None, False
            self.reaping.clear()
            return
        p = before["holder"]
        if p:
            self.tell_expiry(p, self.holders[p], oldest.service._member.share(ServiceClock))
        if after == before:
            return
        self.applied = after
        if p and self.holders[p].is_expired:
            self.tell("Reap", p=p)
        elif p:
            if self.holders[p].status == "rejoined":  # a lost session comes back only to give up the job
                self.tell("Renew", p=p)
                self.holders[p].status = "leased"
            block = self.blocks.get(p)
            self.tell("Settle", p=p, isDone=bool(block and block.is_done and block.token == before["attempt"]))
        if after["holder"]:
            self.tell_take(next(claim.owner for claim in oldest.data.claims.values() if claim.is_started))
        self.step("Shows", job=after)

    def tell_expiry(self, p, holder, clock):
        name = holder.session.name
        is_timed = any(key == name for deadlines in clock.deadlines for _, _, key in deadlines().in_order)
        if holder.timed_since is None and (is_timed or name in self.reaping):
            if holder.status != "gone":
                self.tell("Fail", p=p)
                holder.status = "gone"
            self.tell("Notice", p=p)
            holder.timed_since = self.now
        if name in self.reaping and not holder.is_expired:
            self.tell("Expire", p=p)
            holder.is_expired = True

    def tell_take(self, owner):
        p, session = self.session_named(owner)
        if p not in self.holders or self.holders[p].session is not session:
            self.tell("NextSession", p=p)
            self.holders[p] = Holder(session, session.process)
        self.tell("Take", p=p)

    # -- The cases ------------------------------------------------------------------------------

    @rule()
    def work_on_a_job_under_a_fault(self):
        p, fault = self.next_case()
        self.put_a_job()
        while self.worker() != p:
            self.interrupt(self.worker())
        getattr(self, fault)(p)
        self.do(lambda cluster: cluster.heal())
        if not self.applied["isDone"]:
            self.end_the_block(self.worker())
        self.wait_until(lambda: self.applied["isDone"] and self.waiting() == len(WORKERS))
        self.wait(0.05)
        assert self.call(lambda client: self.keys_of(tools.Map(client, "keys"))) == [str(self.named_sessions)]

    async def keys_of(self, keys):
        return [str(number) for number in range(1, self.named_sessions + 1) if await keys.get(str(number))]

    def start_call(self, call):
        return self.do(lambda cluster: cluster.run_at(1, call(tools.Client(cluster.nodes[1], "s"))))

    def call(self, call):
        task = self.start_call(call)
        self.wait_until(task.done)
        return task.result()

    def waiting(self):
        return sum(not claim.job for claim in self.oldest.data.claims.values())

    def put_a_job(self):
        self.oldest = self.oldest or next(each for each in self.members.values() if not each.service.group.view.rank)
        self.wait_until(lambda: self.waiting() == len(WORKERS))
        if self.applied:
            self.step("NextJob")
        self.applied, self.blocks = None, {}
        self.start_call(lambda client: tools.Queue(client, "jobs").put("job"))
        self.wait_until(lambda: self.waiting() < len(WORKERS))
        self.applied = {"holder": 0, "attempt": 0, "isDone": False}

    def worker(self):
        self.wait_until(lambda: any(map(self.works, WORKERS)), 1)
        return next(filter(self.works, WORKERS))

    def interrupt(self, p):
        self.do(lambda cluster: self.limits[p].reschedule(0))
        self.wait_until(lambda: not self.works(p))

    def end_the_block(self, p):
        self.do(lambda cluster: self.blocks[p].end.set_result(None))

    def isolate(self, p):
        self.do(lambda cluster: cluster.cut(p))
        self.wait_until(lambda: self.holders[p].status != "leased")

    def return_from_exclusion(self, p):
        self.do(lambda cluster: cluster.heal())
        self.wait_until(lambda: self.holders[p].status == "leased", 2)  # it may try to connect only once a second

    def until_timed(self, p, seconds=1.5):
        self.wait_until(lambda: self.holders[p].timed_since, seconds)

    def until_handed_on(self, p, stall_seconds=0):
        holder = self.holders[p]
        due = holder.timed_since + (0 if p == IMPATIENT else TIMEOUT_SECONDS) + stall_seconds
        self.wait_until(lambda: self.applied["holder"] not in (0, p), due + 0.1 - self.now)

    def crash_members(self, *numbers):
        self.tell_time()
        self.is_failover, self.serves = len(numbers) < len(MEMBERS), False
        self.crash(*numbers)

    def fail_over(self):
        self.crash_members(self.oldest.service.node.number)
        self.start_members()

    def restart(self):
        self.crash_members(*MEMBERS)
        self.start_members()

    def hang_disks(self):
        self.do(lambda cluster: [cluster.hang_disk(number) for number in MEMBERS])

    def lose_the_lease(self, p):
        self.isolate(p)
        self.do(lambda cluster: cluster.heal())
        self.wait_until(lambda: self.holders[p].status == "leased" or self.applied["holder"] != p)

    def return_twice(self, p):
        """Together, the two absences are longer than the timeout."""
        for _ in range(2):
            self.isolate(p)
            self.wait(2.5)
            self.return_from_exclusion(p)
        self.wait(2.5)
        assert self.works(p)

    def finish_while_away(self, p):
        self.isolate(p)
        self.end_the_block(p)
        self.until_timed(p)
        self.return_from_exclusion(p)
        self.wait_until(lambda: self.applied["isDone"], 1)

    def return_unheard(self, p):
        """It has a lease again before its timeout, but the renewal comes too late."""
        self.isolate(p)
        self.wait(3)
        self.do(lambda cluster: cluster.heal())
        self.wait_until(lambda: self.holders[p].status == "rejoined")
        self.do(lambda cluster: cluster.pause(self.oldest.service.node.number))
        self.wait_until(lambda: not self.works(p))
        self.do(lambda cluster: cluster.resume(*MEMBERS))

    def return_without_members(self, p):
        self.isolate(p)
        self.until_timed(p)
        self.do(lambda cluster: cluster.heal())
        self.wait_until(lambda: self.holders[p].status == "rejoined")
        self.crash_members(*MEMBERS)
        self.wait_until(lambda: self.holders[p].status == "leased")
        self.start_members()

    def return_after_a_failover(self, p):
        self.isolate(p)
        self.until_timed(p)
        self.fail_over()
        self.until_timed(p)
        self.return_from_exclusion(p)
        self.wait(TIMEOUT_SECONDS)
        assert self.works(p)

    def return_just_too_late(self, p):
        """Its block is interrupted. Its session continues, unless the connection takes longer than the rest of it."""
        self.isolate(p)
        self.until_timed(p)
        self.fail_over()
        self.wait_until(lambda: not self.works(p))
        self.do(lambda cluster: cluster.heal())
        self.wait_until(lambda: self.holders[p].status == "leased" or self.holders[p].is_expired, 3)
        self.wait_until(lambda: self.holders[p].status != "gone", 1)

    def return_during_the_reaping(self, p):
        self.isolate(p)
        self.may_reap.clear()
        self.wait_until(lambda: self.holders[p].is_expired)
        self.do(lambda cluster: cluster.heal())
        self.wait_until(lambda: self.holders[p].status == "rejoined")
        self.wait(0.1)
        self.do(lambda cluster: self.may_reap.set())
        self.wait_until(lambda: self.applied["holder"] not in (0, p))

    def stay_away(self, p):
        self.isolate(p)
        self.until_timed(p)
        self.until_handed_on(p)

    def stay_away_during_a_stall(self, p):
        """The members cannot log an update."""
        self.isolate(p)
        self.until_timed(p)
        self.wait(1)
        self.hang_disks()
        self.start_call(lambda client: tools.Map(client, "keys").put("other", 1))
        self.wait(0.01)
        self.tell_time()
        self.serves = False
        self.wait(2)
        self.tell_time()
        self.serves = True
        self.do(lambda cluster: [cluster.repair_disk(number) for number in MEMBERS])
        self.until_handed_on(p, stall_seconds=3)  # it may lose a whole round

    def crash_and(self, p, fault):
        self.holders[p].has_crashed = True
        self.do(lambda cluster: cluster.crash(p))
        self.do(lambda cluster: cluster.start(p))
        self.until_timed(p, 2)
        self.wait(1)
        fault()
        self.until_timed(p, 1)
        self.start_worker(p)
        self.until_handed_on(p)

    def crash_before_a_restart(self, p):
        self.crash_and(p, self.restart)

    def crash_before_a_failover(self, p):
        self.crash_and(p, self.fail_over)

    def pass_on_slowly(self, p):
        """Let the attempt fail. Return the next holder, whose grant is not logged yet."""
        self.do(lambda cluster: [cluster.slow_disk(number, 0.2) for number in MEMBERS])
        self.do(lambda cluster: self.blocks[p].end.set_exception(ValueError()))
        self.wait_until(lambda: self.applied["holder"] not in (0, p))
        self.wait(0.05)
        self.do(lambda cluster: [cluster.slow_disk(number, 0.001) for number in MEMBERS])
        return self.applied["holder"]

    def lose_a_grant(self, p):
        self.pass_on_slowly(p)
        self.restart()

    def grant_without_a_lease(self, p):
        self.lose_the_lease(self.pass_on_slowly(p))

    def lose_the_report(self, p):
        """The members fail before they have logged that the job is done."""
        self.hang_disks()
        self.end_the_block(p)
        self.wait(0.1)
        self.restart()
        self.wait_until(lambda: self.applied["isDone"], 1)

    def cancel_a_take(self, p):
        """The next worker gives up just as it gets the job."""
        self.interrupt(p)
        self.wait_until(lambda: self.applied["holder"] not in (0, p))
        self.interrupt(self.applied["holder"])

    def exclude_the_next_in_line(self, p):
        """The job is offered to it, and passes on without a timeout."""
        claim = next(claim for claim in self.oldest.data.claims.values() if not claim.job)
        (first,) = [each for each in WORKERS if is_at_site(claim.owner, Address.of_site(each))]
        self.do(lambda cluster: cluster.cut(first))
        self.interrupt(p)
        self.wait_until(lambda: any(map(self.works, WORKERS)), 2)


def test_the_nodes_follow_the_module():
    search(DrivenOwnership, gate=1, long=8, steps=len(CASES) + 1)


@pytest.mark.long
def test_a_worker_that_stops_after_its_timeout_is_found(monkeypatch):
    monkeypatch.setattr(keeper, "TRUSTED_PART", 1.1)
    monkeypatch.setattr(DrivenOwnership, "cases", [(DEFAULT, "stay_away")])
    assert "work[p] # 0" in find(DrivenOwnership)
