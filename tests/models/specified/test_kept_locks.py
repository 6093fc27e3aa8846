"""Workers take a lock of a logged service, and a fault hits each moment of that. KeptLocks.tla must allow each step."""

import asyncio
import contextlib
from dataclasses import dataclass, field
from itertools import product
from pathlib import Path

import pytest
from hypothesis.stateful import rule

from models.specified.searches import find, search
from models.specified.two_members import MEMBERS, WORKERS, TwoMembers
from vsync import Excluded, tools
from vsync.node.values.bodies import decoder_of
from vsync.tla import Specification
from vsync.tools.locking.kept_locks import KEPT, KeptData, KeptPermits, Released, Taken, TakenWithOrigin

pytestmark = pytest.mark.java

LOCK = "x"
EXCLUSION_SECONDS = 1.5
NO_CLAIM = {"request": 0, "token": 0, "isKept": False}
KEPT_KINDS = ("acquire", "hold", "session")
# How the worker takes the lock; the moment, as in `reach`; and the method that injects the fault.
CASES = [
    *product(KEPT_KINDS, ["waiting", "granted"], ["cancel"]),
    *product(KEPT_KINDS, ["working", "releasing"], ["restart"]),
    *product(["acquire", "session"], ["granted"], ["restart"]),
    *product(["acquire", "session"], ["unheard"], ["partition", "restart"]),
    *product(["acquire", "hold", "ordinary"], ["working"], ["partition"]),
    *product(["acquire"], ["working", "releasing"], ["failover"]),
    ("hold", "working", "cancel"),
    ("hold", "working", "stop"),
    ("acquire", "working", "kill"),
    ("acquire", "releasing", "partition"),
    ("ordinary", "working", "restart"),
]


@dataclass
class Call:
    """One use of the lock by a worker."""

    kind: str
    finish: asyncio.Event = field(default_factory=asyncio.Event)
    task: asyncio.Task | None = None
    token: int = 0  # once it has begun
    has_stopped: bool = False


@dataclass
class Request:
    """A request that the members have got, and what the module has been told of it."""

    call: Call
    token: int
    number: int
    phase: str = "asking"
    grant: int = 0  # the module's token, since a real one does not fit TLC's integers
    is_dropped: bool = False  # by some member
    is_cut_off: bool = False


class DrivenKeptLocks(TwoMembers):
    specification = Specification(
        Path(__file__).with_name("KeptLocksOnNodes.tla"), constants={"Worker": set(WORKERS)}, unrecorded=["Write"]
    )
    cases = CASES

    def __init__(self):
        super().__init__()
        self.locks, self.calls = {}, {}  # by worker
        self.requests = {}  # all so far, by token
        self.current = {}  # that of each worker, until its End
        self.seen = {}  # the tokens that each member had at the last look
        self.is_up = True

    # -- The application ------------------------------------------------------------------------

    def add_tools(self, service):
        """One turn of the loop may both grant and release, so also look before each release."""

        def after_a_look(release):
            def look_and_release(*arguments):
                self.observe_until_failure()
                return release(*arguments)

            return look_and_release

        machine = tools.Semaphores(service)._replica.machine
        for name in ("v", "v_by_token", "fail"):
            setattr(machine, name, after_a_look(getattr(machine, name)))
        return machine

    def set_up(self):
        self.start_members()
        for p in WORKERS:
            self.add_worker(p)

    def add_worker(self, p):
        self.locks[p] = tools.Semaphores(tools.Client(self.cluster.nodes[p], "s", wait=True))

    async def use_lock(self, p, call):
        async def work(token):
            call.token = token
            try:
                await call.finish.wait()
            finally:
                call.has_stopped = True

        locks = self.locks[p]
        try:
            if call.kind == "acquire":
                await work(await locks.acquire(LOCK))
                locks.release(LOCK)
                return
            in_session = call.kind == "session"
            async with tools.Session(self.cluster.nodes[p], timeout=2) if in_session else contextlib.nullcontext() as s:
                async with locks.hold(LOCK, free_on_failure=call.kind == "ordinary", session=s) as token:
                    await work(token)
                    stopped_at = self.now
                assert not self.is_releasing(p) or self.now >= stopped_at + 1.99, "a block has not waited for the logs"
        except (tools.CallFailed, tools.Abandoned, Excluded) as error:
            has_asked = any(each.call is call for each in self.requests.values())
            if isinstance(error, Excluded) and not has_asked:  # so it is with the first call after an exclusion
                await self.use_lock(p, call)
            elif call.token and call.kind in ("hold", "session"):  # an interrupted block leaves the lock taken
                await self.revoke(locks, call)

    async def revoke(self, locks, call):
        await call.finish.wait()
        while True:
            with contextlib.suppress(tools.CallFailed, Excluded):
                return await locks.revoke(LOCK, call.token)
            await asyncio.sleep(0.1)

    def is_releasing(self, p):
        return bool(KeptPermits.of(self.locks[p].service).releases())

    # -- What the nodes show --------------------------------------------------------------------

    def variables(self):
        (claim,) = {self.holder_at(number) for number in MEMBERS}
        (logged,) = {self.logged_at(number) for number in MEMBERS}
        return {"claim": self.record_of(claim), "logged": self.record_of(logged)}

    def holder_at(self, number):
        (token,) = [claim.token for claim in self.members[number].holders(LOCK)] or [0]
        return token

    def logged_at(self, number):
        log, data = self.log_on_disk(number, "s"), KeptData()
        data.restore(log.checkpoint.get(KEPT, [])[1:])
        for item, change in log.changes:
            if item == KEPT:
                data.update(decoder_of(Taken | TakenWithOrigin | Released)(change[1:]))
        (token,) = data.taken or [0]
        return token

    def record_of(self, token):
        if not token:
            return NO_CLAIM
        request = self.requests[token]
        return {"request": request.number, "token": request.grant, "isKept": request.call.kind in KEPT_KINDS}

    def tell_steps(self):
        if self.is_up and self.requests and not self.members:
            self.is_up = False
            self.step("Crash")
            for request in self.current.values():
                request.is_cut_off = True
        if self.members and not self.is_up:
            self.tell_restart()
        for number, machine in self.members.items():
            self.tell_steps_of_member(number, machine.lines.get(LOCK, []))
        for p, request in list(self.current.items()):
            self.tell_steps_of_worker(p, request, request.call)

    def tell_restart(self):
        for p, request in self.current.items():
            if request.call.kind == "ordinary":
                self.tell_raise(p)
        ((number, machine),) = self.members.items()  # the one that has restarted it
        self.is_up, self.seen = True, {}
        self.step("Restart")
        self.step("Shows", c=self.record_of(self.holder_at(number)))
        assert all(claim.is_abandoned for claim in machine.holders(LOCK))
        for token, request in self.requests.items():
            request.is_dropped = token != self.holder_at(number)

    def tell_steps_of_member(self, number, claims):
        """A step is told when the first member takes it."""
        tokens = {claim.token for claim in claims}
        for token in sorted(self.seen.get(number, tokens) - tokens):
            request = self.requests[token]
            if not request.is_dropped:
                request.is_dropped = True
                (p,) = [p for p, each in self.current.items() if each is request]
                if request.is_cut_off or any(claim.is_abandoned for claim in claims):
                    self.tell_raise(p)
                self.step("GiveBack", p=p)
        self.seen[number] = tokens
        for claim in claims:
            p = claim.process.site
            if claim.token not in self.requests:
                if p in self.current:
                    self.tell_raise(p)  # a session repeats its request
                    self.tell_end(p)
                request = Request(self.calls[p], claim.token, len(self.requests) + 1)
                self.requests[claim.token] = self.current[p] = request
                self.step("Ask", p=p, isKept=not claim.frees)
            if claim.holds and not self.requests[claim.token].grant:
                self.requests[claim.token].grant = 1 + max(each.grant for each in self.requests.values())
                self.step("Grant", p=p)

    def tell_steps_of_worker(self, p, request, call):
        is_kept = call.kind in KEPT_KINDS
        if call.token and request.phase != "working" and not (request.phase == "releasing" and call.has_stopped):
            request.phase = "working"
            self.step("Receive", p=p, m=self.record_of(call.token))
            self.step("Begin", p=p)
            if is_kept:
                assert all(self.logged_at(number) == call.token for number in self.serving), "a log lacks the grant"
        if request.phase == "working" and call.has_stopped and (call.finish.is_set() or not is_kept):
            request.phase = "releasing"
            self.step("Finish", p=p)
        if call.task.done() or call.task.cancelling():
            self.tell_raise(p)
        if call.task.done() and (not self.is_releasing(p) if is_kept else request.is_dropped):
            self.tell_end(p)

    def tell_raise(self, p):
        if self.current[p].phase == "asking":
            self.current[p].phase = "releasing"
            self.step("Raise", p=p)

    def tell_end(self, p):
        request = self.current.pop(p)
        self.step("End", p=p)
        if request.call.kind in KEPT_KINDS:
            assert all(self.logged_at(number) != request.token for number in self.serving), "a log lacks the release"

    # -- The cases ------------------------------------------------------------------------------

    @rule()
    def use_the_lock_under_a_fault(self):
        kind, moment, fault = self.next_case()
        p, other = self.cluster.chance.sample(WORKERS, 2)
        self.do(lambda cluster: cluster.slow_disk(cluster.chance.choice(MEMBERS), 0.02))
        self.reach(moment, p, kind, other)
        getattr(self, fault)(p)
        self.do(lambda cluster: cluster.heal())
        call = self.calls[p]
        if kind != "ordinary" and call.token and not call.finish.is_set():
            self.try_to_get_past()
            assert all(self.logged_at(number) == call.token for number in MEMBERS), "a log lacks the grant"
        for each in self.calls.values():
            self.finish(each)
        self.wait_until(lambda: not self.current and all(each.task.done() for each in self.calls.values()))
        for each in self.calls.values():
            if not each.task.cancelled():
                each.task.result()
        self.do(lambda cluster: [cluster.repair_disk(number) for number in MEMBERS])
        self.wait(0.1)

    def reach(self, moment, p, kind, other):
        if moment in ("waiting", "unheard"):
            self.take(other, "ordinary" if moment == "unheard" else "acquire")
        self.ask(p, kind)
        if moment == "unheard":  # the logs have its grant, and it never gets the token
            self.wait(0.1)
            self.cut(p, direction="in")
            self.finish(self.calls[other])
            self.wait_until(lambda: self.current[p].grant)
            self.wait(0.1)
        if moment in ("working", "releasing"):
            self.wait_until(lambda: self.calls[p].token)
            self.ask(other, "acquire" if moment == "working" else self.cluster.chance.choice(["acquire", "ordinary"]))
        if moment == "releasing":
            request = self.current[p]
            self.do(lambda cluster: [cluster.slow_disk(number, 0.02) for number in MEMBERS])
            self.finish(self.calls[p])
            self.wait_until(lambda: request.is_dropped)

    def try_to_get_past(self):
        """Another worker waits or is refused, and the lock stays."""
        idle = next(p for p in WORKERS if p not in self.calls or self.calls[p].task.done())
        self.start(idle, "acquire")
        self.wait(0.3)

    def start(self, p, kind):
        call = self.calls[p] = Call(kind)
        call.task = self.do(lambda cluster: cluster.run_at(p, self.use_lock(p, call)))

    def ask(self, p, kind):
        self.start(p, kind)
        self.wait_until(lambda: p in self.current)

    def take(self, p, kind):
        self.start(p, kind)
        self.wait_until(lambda: self.calls[p].token)

    def finish(self, call):
        self.do(lambda cluster: call.finish.set())

    def cut(self, p, direction="both"):
        if p in self.current:
            self.current[p].is_cut_off = True
        self.do(lambda cluster: cluster.cut(p, direction=direction))

    def cancel(self, p):
        call = self.calls[p]
        self.do(lambda cluster: (call.task.cancel(), call.finish.set()))
        self.wait_until(lambda: p not in self.current)

    def partition(self, p):
        self.cut(p)
        self.wait(EXCLUSION_SECONDS)

    def kill(self, p):
        """The lock stays taken until another node revokes it."""
        call, other = self.calls[p], min(set(WORKERS) - {p})
        call.task = self.do(lambda cluster: cluster.run_at(other, self.revoke(self.locks[other], call)))
        self.crash(p)
        self.do(lambda cluster: cluster.start(p))
        self.wait(EXCLUSION_SECONDS)
        self.add_worker(p)

    def failover(self, p):
        self.crash(self.cluster.chance.choice(MEMBERS))
        self.start_members()

    def restart(self, p):
        """A holder may release the lock meanwhile, and ask for it again."""
        call = self.calls[p]
        self.crash(*MEMBERS)
        asks_again = call.kind == "acquire" and call.finish.is_set()
        if asks_again:
            self.wait(EXCLUSION_SECONDS)
            self.start(p, "acquire")
        self.start_members()
        if asks_again:
            self.wait_until(lambda: self.calls[p].token)

    def stop(self, p):
        """The members stay until they have logged the release."""
        stopping = self.do(lambda cluster: asyncio.ensure_future(cluster.stop(*MEMBERS)))
        self.wait(0.3)
        request = self.current[p]
        self.finish(self.calls[p])
        self.wait_until(stopping.done)
        assert all(self.logged_at(number) != request.token for number in MEMBERS), "a log lacks the release"
        self.start_members()


def test_the_nodes_follow_the_module():
    search(DrivenKeptLocks, gate=1, long=8, steps=len(CASES) + 1)


@pytest.mark.long
def test_a_holder_that_does_not_wait_for_the_logs_is_found(monkeypatch):
    monkeypatch.setattr(KeptPermits, "until_logged", lambda self, attachment: asyncio.sleep(0))
    monkeypatch.setattr(DrivenKeptLocks, "cases", [("hold", "working", "cancel")])
    assert "does not allow the step End" in find(DrivenKeptLocks)
