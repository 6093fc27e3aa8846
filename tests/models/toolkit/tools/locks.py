"""`Semaphores`: never too many holders, growing tokens, first come first served, and no lock left or lost."""

from __future__ import annotations

import asyncio
import contextlib
import itertools

import vsync
from models.toolkit.history import NEVER, SESSION_SECONDS, Span
from models.toolkit.reference import (
    SECONDS,
    Mistake,
    Tool,
    begin_one_of,
    check_first_come_first_served,
    check_holders,
    may_lose_lease,
    raising,
    rule,
)
from vsync import tools

PERMITS = {"x": 1, "y": 1, "pair": 2, "fragile": 1}


class Locks(Tool):
    name = "locks"
    weight = 3

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.freed = []  # when

    def attach(self, life, client):
        async def locked(request):
            await locks.acquire("y", free_on_failure=True)
            try:
                await asyncio.sleep(0.1)
            finally:
                locks.release("y")

        locks = life.shared(tools.Semaphores, client)
        if self.is_member(life):
            client.entry(locked)
        return locks

    @contextlib.asynccontextmanager
    async def _holding(self, call, locks, name):
        session = None if call.arguments.get("by_lease") else call.life.session
        hold = locks.hold(name, permits=PERMITS[name], free_on_failure=name != "fragile", session=session)
        if call.name in ("hold", "contend"):  # no deadlock is found through the lock of a task that has ended
            hold = self.entered(call, hold)
        with contextlib.suppress(Mistake):
            async with hold as token:
                with self.working(call.life, call, name, token):
                    yield
                if call.id % 2:  # an error in the block is no failure of its holder
                    raise Mistake

    def greet(self, life):
        """After an outage, ask for the lock before its holder may have reclaimed it."""
        if self.is_member(life) and self.history.has_outage(Span(began=life.began), self.service):
            life.begin(self, "hold", name=self._busy_lock())

    def _busy_lock(self):
        return "fragile" if self.design.variant % 3 == 2 else "x"

    def get_busy(self, lives):
        lives[0].begin(self, "contend", name=self._busy_lock())
        lives[1].begin(self, "keep")

    @rule(weight=6, name=["x", "x", "pair", "fragile"], seconds=SECONDS, by_lease=[False, False, True])
    async def hold(self, call, locks, name, seconds, by_lease):
        async with self._holding(call, locks, name):
            await asyncio.sleep(seconds)

    @rule(weight=3, name=["x", "pair", "fragile", "fragile"])
    async def contend(self, call, locks, name):
        """This program holds until the next fault has had its effect, and two others wait."""
        async with self._holding(call, locks, name):
            for life in [life for life in self.history.running() if life is not call.life][-2:]:
                life.begin(self, "hold", name=name, seconds=0.7)
            await asyncio.sleep(1.3)
            for _ in range(SESSION_SECONDS + 1):
                await asyncio.sleep(any(fault.ended == NEVER for fault in self.history.faults))

    @rule(by_lease=[True])
    async def hold_as_a_client(self, call, _, by_lease):
        """The process of a member can be a client too. Its block outlasts the membership, but its lock does not."""
        locks = tools.Semaphores(tools.Client(call.life.node, self.service, wait=True))
        call.life.outlasting.add(call)
        await self.contend(call, locks, "x")

    @rule(weight=2, names=["xy", "yx"])
    async def hold_both(self, call, locks, names):
        async with self._holding(call, locks, names[0]):
            await asyncio.sleep(0.5)
            async with self._holding(call, locks, names[1]):
                pass

    @rule(weight=3, by_lease=[True])
    async def keep(self, call, locks, by_lease):
        """Take a lock of its own for good. It passes from successor to successor."""
        if call is self.calls("keep")[0]:
            for life in self.history.members(self.service):
                life.begin(self, "keep")
        return await locks.acquire(f"kept {call.id}", free_on_failure=True)

    @rule(weight=2, by_lease=[True])
    async def lock_in_entries(self, call, locks, by_lease):
        for _ in range(3):
            await call.life.clients[self.service].send("locked")
            await asyncio.sleep(0.06)

    @rule(weight=0)
    async def probe(self, call, locks):
        begin_one_of(self, call, "count_permits", "take_away", "fail_beside_a_holder")
        for kept in self.calls("keep"):
            if kept.has_returned:
                await self._check_kept(kept, locks)
        try:
            async with self._holding(call, locks, "fragile"):
                pass
        except tools.Abandoned:
            assert self._may_be_abandoned(call), "a lock is abandoned, though no holder has failed"
            await self._free(call)
        async with contextlib.AsyncExitStack() as all_permits:
            for name in "x", "y", "pair", "pair", "fragile":
                await all_permits.enter_async_context(self._holding(call, locks, name))

    @rule(weight=0)
    async def count_permits(self, call, locks):
        async def as_another_task():
            with raising(vsync.Refused):
                locks.release("own")
            with raising(tools.Deadlock):  # the holder awaits this task
                await locks.acquire("own", permits=2)

        async with locks.hold("own", permits=2) as first:
            second = await locks.acquire("own", permits=2)
            assert locks.held()["own"] == [first, second]
            for permits, error in (1, vsync.Refused), (2, tools.Deadlock), (3, vsync.Refused):
                with raising(error):
                    await locks.acquire("own", permits=permits)
            await asyncio.create_task(as_another_task())
            locks.release("own")
            assert locks.held()["own"] == [first], "release() takes the permit of a block"
        await asyncio.create_task(locks.acquire("own"))
        locks.release("own")  # its task has ended
        assert "own" not in locks.held()

    @rule(weight=0)
    async def take_away(self, call, locks):
        old = await locks.acquire("own", detached=True)
        with raising(TimeoutError):  # this is no deadlock, and leaves nothing in line
            async with asyncio.timeout(0.1):
                await locks.acquire("own")
        locks.release("own")
        with raising(tools.LockLost):
            async with locks.hold("own", free_on_failure=False, session=call.life.session) as token:
                assert not await locks.revoke("own", old), "an old token revokes a new permit"
                assert locks.held()["own"] == [token]
                call.seen.append(token)
                await locks.revoke("own", token)
                await asyncio.Event().wait()
        assert call.seen, "a permit is lost before it is revoked"
        assert "own" not in locks.held()

    @rule(weight=0)
    async def fail_beside_a_holder(self, call, locks):
        """`free` releases only the permit of the one that has failed."""
        token = await locks.acquire("own", permits=2, detached=True)
        async with call.life.node.spawn() as node:
            theirs = tools.Semaphores(tools.Client(node, self.service))
            await theirs.acquire("own", permits=2)
            node.abort()
        with raising(tools.Abandoned):
            await locks.acquire("own", permits=2)
        locks.free("own")
        async with locks.hold("own", permits=2, session=call.life.session):
            assert await locks.revoke("own", token), "free() releases the permit of a healthy holder"

    async def _free(self, call):
        """An operator's script frees the lock, and exits at once."""
        self.freed.append(self.history.now())
        async with call.life.node.spawn() as node:
            await node.ready()
            tools.Semaphores(tools.Client(node, self.service)).free("fragile")
        await asyncio.sleep(0.1)

    async def _check_kept(self, kept, locks):
        name, since, owners = f"kept {kept.id}", Span(began=kept.began), [kept.life]
        for life in self.history.lives:
            if life.predecessor is owners[-1] and self.is_member(life) and owners[-1].ended < life.left:
                owners.append(life)
        is_harmed = self.history.has_outage(since, self.service) or any(life.is_hit(since) for life in owners)
        if owners[-1].is_running and not is_harmed:
            assert owners[-1].handles[self].held().get(name) == [kept.result], f"{owners} have lost the lock of {kept}"
            assert await locks.revoke(name, kept.result), f"the lock of {kept} was freed in silence"
        elif owners[-1].killed < NEVER or (self.is_member(kept.life) and not owners[-1].is_running):
            assert not await locks.revoke(name, kept.result), f"the lock of {kept} outlives {owners}"

    def _may_be_abandoned(self, call):
        users = [each for each in self.calls() if each.arguments.get("name") == "fragile" and each.began < call.ended]
        if any(self.work(each) and isinstance(each.error, tools.LockLost) for each in users):
            return True  # its block is half done, even if its session was closed on purpose
        return any(
            each.life.is_hit(self.until_settled(each)) or self.history.has_outage(each, self.service) for each in users
        )

    def _loses_all_members(self, span):
        """Without a log, an abandoned lock is forgotten when the last member fails or leaves."""
        if self.design.logs:
            return False
        members = [life for life in self.history.lives if self.is_member(life)]
        departures = [life.left for life in members if span.began < life.left < span.ended]
        is_deserted = any(not any(life.began < time < life.left for life in members) for time in departures)
        return is_deserted or self.history.has_outage(span, self.service)

    def _until_released(self, call):
        """The claims of a failed process stay until its session expires."""
        if call.life.session and call.life.is_hit(self.until_settled(call)):
            return Span(began=call.began, ended=self.history.deadline(call.ended, SESSION_SECONDS + 1))
        return self.until_settled(call)

    def allows(self, call, error):
        if isinstance(error, tools.Abandoned):
            return call.arguments.get("name") == "fragile" and self._may_be_abandoned(call)
        if isinstance(error, tools.Deadlock):
            rivals = [each for each in self.calls("hold_both") if each["names"][::-1] == call.arguments.get("names")]
            return any(self._until_released(each).overlaps(call) for each in rivals)
        if call.name == "hold_as_a_client" and isinstance(error, tools.Unanswered) and call.life.ended < call.ended:
            return self.is_member(call.life)  # its place in line ends with its membership, too
        by_lease = call.arguments.get("by_lease") or not call.life.session
        return (by_lease and may_lose_lease(self, call, error)) or super().allows(call, error)

    def check(self):
        holds = {name: [each for each in self.work() if each.subject == name] for name in PERMITS}
        for name, permits in PERMITS.items():
            check_holders(holds[name], permits)
        in_line = [each for each in holds["x"] if each.call.name == "hold"]
        check_first_come_first_served(self, in_line, lambda call: call.life.session and not call["by_lease"])
        for first, second in itertools.pairwise(holds["fragile"]):
            has_failed = first.error and (first.life.died < first.ended or isinstance(first.call.error, tools.LockLost))
            between = Span(began=first.began, ended=second.began)
            if has_failed and first.life.is_hit(first) and not self._loses_all_members(between):
                assert any(time < second.began for time in self.freed), f"{second} is not told that {first} failed"
