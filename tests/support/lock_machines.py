"""State machines on whole nodes for semaphores, transactions and elections, against plain models.

Four *actors* run, each a task that does what it is told: two at node 1 and one at node 2, which are the members of the
service, and one at node 3, which is a client. Each rule runs until nothing moves, and a fault lasts until its node is
clearly excluded, or is clearly too short for that. So after each rule the model knows exactly who holds and who waits.
Every fault finds each process with a call in flight (``busy_holders``), in the session of its actors if they have one.

Node 1 runs an older release of the application, whose type of values lacks some of those that the others write.
"""

import asyncio
import contextlib
from functools import partial

from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, precondition, rule

import vsync
from support.busy_holders import BusyHolders
from vsync import tools
from vsync.testing.nodes_machine import NodesMachine
from vsync.tools.rpc.background import in_background

NODE_OF = {"a": 1, "b": 1, "c": 2, "d": 3}
FAULTS = ("node hangs", "application hangs", "partition", "crash")
ORDERS = st.permutations(sorted(NODE_OF))
QUIET_SECONDS, EXCLUDED_SECONDS = 0.15, 5


def one_of(choices) -> st.SearchStrategy:
    return st.runner().flatmap(lambda machine: st.sampled_from(choices(machine)))


def idle(machine) -> list[str]:
    return [name for name in NODE_OF if name not in machine.waiters()]


def inside(machine) -> list[str]:
    return [name for name in idle(machine) if machine.is_inside(name)]


def waiting(machine) -> list[str]:
    return sorted(machine.waiters())


def type_at(client: tools.Client):
    return int if client.node.number == 1 else int | str


def value_of(name: str, number: int) -> int | str:
    return str(number) if NODE_OF[name] > 1 and number % 2 else number


def as_read_by(name: str, value):
    return "another type" if NODE_OF[name] == 1 and isinstance(value, str) else value


async def read(reading):
    try:
        return await reading
    except vsync.Refused as error:
        if "another type" not in str(error):
            raise
        return "another type"


def on_a_cycle(waits_for, start) -> bool:
    found = set(waits_for(start))
    while more := {other for each in found for other in waits_for(each)} - found:
        found |= more
    return start in found


class Actor:
    """A task that runs commands. A command that enters a block runs the next ones inside it, until ``None`` comes."""

    def __init__(self, tool, session: tools.Session | None = None) -> None:
        self.tool, self.session, self.commands = tool, session, asyncio.Queue()
        self.held = {}  # what it is inside of, by name
        self.limit = None  # the timeout of its wait, while it waits
        self.told = []  # the errors and results since the model last looked
        self.task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        with contextlib.suppress(vsync.Excluded):
            await self.obey()

    async def obey(self) -> None:
        while command := await self.commands.get():
            await command(self)

    @contextlib.asynccontextmanager
    async def waits(self):
        """A wait that ``give_up`` can end."""
        try:
            async with asyncio.timeout(None) as self.limit:
                yield
        finally:
            self.limit = None

    async def hold(self, name: str, block, on_entry) -> None:
        with contextlib.suppress(TimeoutError):
            async with contextlib.AsyncExitStack() as stack:
                async with self.waits():
                    token = await stack.enter_async_context(block)
                on_entry(token)
                self.held[name] = token
                try:
                    await self.obey()
                finally:
                    del self.held[name]
            self.told.append("held throughout")


class Actors(NodesMachine):
    """The application and its faults. A subclass has the tool, the model and the rules that use them."""

    daemons, faults, node_settings = True, (), {"unread_seconds_max": 2}
    lost_after_seconds = EXCLUDED_SECONDS

    def __init__(self) -> None:
        super().__init__()
        self.actors: dict[str, Actor] = {}
        self.expected = {name: [] for name in NODE_OF}  # what each must have been told
        self.tokens = {}  # the last one, by name
        self.hung = 0
        self.busy = BusyHolders()

    async def main(self, node: vsync.Node) -> None:
        service = tools.Client(node, "s") if node.number == 3 else tools.Service(node, "s")
        tool, calls = self.tool(service), partial(self.busy.without_a_session, node, self.busy.counter(service))
        async with service if node.number < 3 else contextlib.nullcontext(), node.monitor_majority() as changes:
            own = {name: Actor(tool) for name, number in NODE_OF.items() if number == node.number}
            self.actors |= own
            try:
                async with in_background(calls):
                    async for _ in changes:  # until the process is excluded
                        pass
            finally:
                for actor in own.values():
                    actor.task.cancel()

    def wait(self, seconds: float = QUIET_SECONDS) -> None:
        """This is no rule here."""
        super().wait(seconds)

    def tell(self, name: str, *commands, then: float = QUIET_SECONDS) -> None:
        async def put() -> None:
            for command in commands:
                self.actors[name].commands.put_nowait(command)

        self.wait(0)
        self.call(NODE_OF[name], put)
        self.wait(then)

    def enters(self, name: str, permits: int, token: int) -> None:
        """Only a holder that hangs may still be inside, and then the token tells the new one from it."""
        others = [each for each, actor in self.actors.items() if name in actor.held and NODE_OF[each] != self.hung]
        assert len(others) < permits, f"{others} are still inside {name!r}"
        assert token > self.tokens.get(name, 0) or permits > 1, "the token has not grown"
        self.tokens[name] = token

    @precondition(waiting)
    @rule(name=one_of(waiting))
    def give_up(self, name: str) -> None:
        """A wait is cancelled."""

        async def expire() -> None:
            self.actors[name].limit.reschedule(0)

        self.call(NODE_OF[name], expire)
        self.wait()
        self.withdraw(name)

    @precondition(lambda self: inside(self) and waiting(self))
    @rule(name=one_of(inside))
    def await_the_other_task(self, name: str) -> None:
        """For a while, a holder awaits another task of its process. That is no wait for a lock."""
        if tasks := [self.actors[each].task for each in NODE_OF if each != name and NODE_OF[each] == NODE_OF[name]]:
            self.tell(name, lambda actor: asyncio.wait(tasks, timeout=2), then=2.1)

    @precondition(inside)
    @rule(name=one_of(inside))
    def stall(self, name: str) -> None:
        """A holder hangs for too short a time to lose anything."""
        self._step(lambda cluster: self._hang(cluster, NODE_OF[name], None, 0.1), 0.1)
        self._step(lambda cluster: self._repair(cluster, NODE_OF[name]), 0)
        self.wait()

    @precondition(lambda self: inside(self) or waiting(self))
    @rule(name=one_of(lambda self: 3 * inside(self) + waiting(self)), how=st.sampled_from(FAULTS))
    def fail(self, name: str, how: str) -> None:
        """The others continue while a node is away. A holder that hangs tries to end its block when it wakes up."""
        node, victims = NODE_OF[name], {each: self.actors[each] for each in NODE_OF if NODE_OF[each] == NODE_OF[name]}
        self.compare(NODE_OF)
        if "hangs" in how and name in inside(self) and self.must_fail(name):
            self.tell(name, lambda actor: asyncio.sleep(1), None, then=0)
        self._step(partial(self._strike, node=node, how=how, seconds=self.lost_after_seconds), self.lost_after_seconds)
        self.lose(list(victims))
        self.compare([each for each in NODE_OF if each not in victims])
        self._step(lambda cluster: self._repair(cluster, node), 0)
        self._step(lambda cluster: self._until_replaced(victims), 0)
        assert not any(actor.told or actor.held for actor in victims.values()), "a lost block has not been interrupted"

    def must_fail(self, name: str) -> bool:
        """Whether the end of an actor's block has to fail after an exclusion."""
        return True

    def at_end(self) -> None:
        self.compare(NODE_OF)

    @invariant()
    def agrees_with_the_model(self) -> None:
        if self.actors:
            self.compare(NODE_OF)

    def compare(self, names) -> None:
        for name in names:
            actor, expected = self.actors[name], self.expected[name]
            assert not actor.task.done(), f"{name} has ended: {actor.task}"
            assert actor.told == expected, f"{name} was told {actor.told}, not {expected}"
            assert bool(actor.limit) == (name in self.waiters()), f"{name} waits: {bool(actor.limit)}"
            assert set(actor.held) == self.held_by(name), f"{name} holds {set(actor.held)}"
            actor.told.clear(), expected.clear()

    async def _strike(self, cluster, node: int, how: str, seconds: float) -> None:
        if "hangs" in how:
            return await self._hang(cluster, node, "application" if "application" in how else None, seconds)
        await self.busy.get_busy(cluster)
        self.hung = node if how == "crash" else 0
        cluster.crash(node, power=False) if how == "crash" else cluster.cut(node)
        await asyncio.sleep(seconds)

    async def _hang(self, cluster, node: int, part: str | None, seconds: float) -> None:
        await self.busy.get_busy(cluster)
        self.hung = node
        cluster.pause(node, only=part)
        await asyncio.sleep(seconds)

    async def _repair(self, cluster, node: int) -> None:
        cluster.heal(), cluster.resume(node), cluster.start(node)

    async def _until_replaced(self, victims: dict[str, Actor]) -> None:
        while any(self.actors[name] is old for name, old in victims.items()):
            await asyncio.sleep(0.1)
        await asyncio.sleep(1)
        self.hung = 0


class SemaphoresMachine(Actors):
    """The model is a queue for each semaphore, of which the first ``PERMITS`` hold it."""

    PERMITS = {"x": 1, "y": 1, "z": 2}  # noqa: RUF012
    tool = tools.Semaphores

    def __init__(self) -> None:
        super().__init__()
        self.lines = {semaphore: [] for semaphore in self.PERMITS}

    def holders(self, semaphore: str) -> list[str]:
        return self.lines[semaphore][: self.PERMITS[semaphore]]

    def waiters(self) -> dict[str, str]:
        return {name: each for each, line in self.lines.items() for name in line[self.PERMITS[each] :]}

    def held_by(self, name: str) -> set[str]:
        return {each for each in self.lines if name in self.holders(each)}

    is_inside = held_by

    @initialize(names=ORDERS, wanted=st.permutations("xxyy"))
    def begin(self, names: list[str], wanted: list[str]) -> None:
        """A run begins with holders and waiters, since most rules need them."""
        for name, semaphore in zip(names, wanted, strict=True):
            self.acquire(name, semaphore)

    @precondition(idle)
    @rule(name=one_of(idle), semaphore=st.sampled_from("xxyyz"))
    def acquire(self, name: str, semaphore: str) -> None:
        async def hold(actor: Actor) -> None:
            try:
                block = actor.tool.hold(semaphore, permits=permits, session=actor.session)
                await actor.hold(semaphore, block, partial(self.enters, semaphore, permits))
            except tools.Deadlock:
                actor.told.append("deadlock")

        if len(self.holders(semaphore)) == (permits := self.PERMITS[semaphore]) or name not in self.lines[semaphore]:
            self.tell(name, hold)
            self.lines[semaphore].append(name)
            self._end_deadlocks()

    @precondition(inside)
    @rule(name=one_of(inside))
    def release(self, name: str) -> None:
        """The innermost block ends."""
        self.lines[list(self.actors[name].held)[-1]].remove(name)
        self.tell(name, None)
        self.expected[name].append("held throughout")
        self._end_deadlocks()

    def withdraw(self, name: str) -> None:
        line = self.lines[self.waiters()[name]]
        del line[max(place for place, each in enumerate(line) if each == name)]

    def lose(self, names: list[str]) -> None:
        self.lines = {each: [name for name in line if name not in names] for each, line in self.lines.items()}
        self._end_deadlocks()

    def _end_deadlocks(self) -> None:
        """A waiter is stuck unless one of the holders can go on. Those on a cycle of stuck ones are refused."""
        stuck = self.waiters()
        while free := [name for name, each in stuck.items() if set(self.holders(each)) - set(stuck)]:
            del stuck[free[0]]
        for name in [name for name in stuck if on_a_cycle(lambda each: self.holders(stuck[each]), name)]:
            self.withdraw(name)
            self.expected[name].append("deadlock")


class ElectionMachine(Actors):
    """The model is the queue of the candidates. The two of one process stand in turn."""

    def __init__(self) -> None:
        super().__init__()
        self.line, self.next_turns = [], []

    def tool(self, service: tools.Client) -> tools.Election:
        return tools.Election(service.node, "e", type_at(service))

    def waiters(self) -> list[str]:
        return self.line[1:] + self.next_turns

    def held_by(self, name: str) -> set[str]:
        return {"lead"} if self.line[:1] == [name] else set()

    is_inside = held_by

    def outside(self) -> list[str]:
        return [name for name in idle(self) if not self.is_inside(name)]

    @initialize(names=ORDERS)
    def begin(self, names: list[str]) -> None:
        for name in names:
            self.stand(name)

    @precondition(outside)
    @rule(name=one_of(outside))
    def stand(self, name: str) -> None:
        value = value_of(name, ord(name))
        self.tell(
            name,
            lambda actor: actor.hold(
                "lead", actor.tool.lead(value, session=actor.session), partial(self.enters, "lead", 1)
            ),
        )
        (self.next_turns if self.must_take_turns(name) else self.line).append(name)

    def must_take_turns(self, name: str) -> bool:
        return NODE_OF[name] in map(NODE_OF.get, self.line)

    @precondition(inside)
    @rule()
    def resign(self) -> None:
        self.tell(name := self.line[0], None)
        self.expected[name].append("held throughout")
        self.withdraw(name)

    @rule(name=st.sampled_from(sorted(NODE_OF)))
    def ask_who_leads(self, name: str) -> None:
        self.wait(0)
        leader = self.call(NODE_OF[name], lambda: read(self.actors[name].tool.leader())).result()
        value = as_read_by(name, value_of(self.line[0], ord(self.line[0]))) if self.line else None
        assert leader == value if value in (None, "another type") else leader[:2] == (value, self.tokens["lead"])

    def withdraw(self, name: str) -> None:
        (self.line if name in self.line else self.next_turns).remove(name)
        if self.next_turns and not self.must_take_turns(self.next_turns[0]):
            self.line.append(self.next_turns.pop())

    def lose(self, names: list[str]) -> None:
        self.line, self.next_turns = ([x for x in of if x not in names] for of in (self.line, self.next_turns))


class InSessions(Actors):
    """The actors of a node share a session. The members are other processes, which join again after each failure.

    Only a service with a log is written to, since the loss of its state would end the sessions that have written.
    """

    TIMEOUT, BLIP_SECONDS = 6, 2.5
    lost_after_seconds = EXCLUDED_SECONDS + TIMEOUT
    is_logged = False

    def __init__(self) -> None:
        super().__init__()
        self.members = {}

    async def main(self, node: vsync.Node) -> None:
        """The member has closed its log when this ends, or the next `main` could not open it."""
        async with in_background(partial(self._serve, node)):
            await self._act(node)

    async def _act(self, node: vsync.Node) -> None:
        own = {}
        try:
            async with tools.Session(node, timeout=self.TIMEOUT, expire_if_frozen=True) as session:
                tool = self.tool(client := tools.Client(node, "s", wait=True))
                own = {name: Actor(tool, session) for name, number in NODE_OF.items() if number == node.number}
                self.actors |= own
                calls = partial(self.busy.in_this_session, node, self.busy.counter(client), writes=self.is_logged)
                async with in_background(calls):
                    tasks = [each.task for each in own.values()]
                    ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
                ended.pop().result()
                raise tools.LockLost("an actor has lost what it held")
        finally:
            for actor in own.values():
                actor.task.cancel()

    @precondition(inside)
    @rule(name=one_of(lambda self: 3 * inside(self) + waiting(self)), how=st.sampled_from([*FAULTS[:3], "daemon"]))
    def blip(self, name: str, how: str) -> None:
        """The process is excluded, and nobody loses a lock or a place in line."""

        async def interrupt(cluster) -> None:
            if how == "daemon":
                await self.busy.get_busy(cluster)
                cluster.crash(NODE_OF[name], only="daemon")
            else:
                await self._strike(cluster, NODE_OF[name], how, self.BLIP_SECONDS)
            await self._repair(cluster, NODE_OF[name])
            self.hung = 0

        self._step(interrupt, self.BLIP_SECONDS)
        self.wait(4)

    @precondition(inside)
    @rule(is_client_away=st.booleans())
    def restart_the_service(self, is_client_away: bool) -> None:
        """Holders reclaim their locks. Waiters would get in line again in any order, so only one is left."""

        async def restart(cluster) -> None:
            await self.busy.get_busy(cluster)
            cluster.cut(3) if is_client_away else None
            for stop in self.members.values():
                stop.set()
            await asyncio.sleep(self.BLIP_SECONDS)
            cluster.heal()

        for name in waiting(self)[1:]:
            self.give_up(name)
        self._step(restart, self.BLIP_SECONDS)
        self.wait(self.TIMEOUT + 1)

    async def _serve(self, node: vsync.Node) -> None:
        while node.number < 3:
            with contextlib.suppress(vsync.Excluded):
                async with node.spawn() as own:
                    tools.Semaphores(service := tools.Service(own, "s"))
                    self.busy.counter(service)
                    if self.is_logged:
                        tools.Recovery(service, nodes=node.cluster[:2])
                    async with service:
                        self.members[node.number] = stop = asyncio.Event()
                        await stop.wait()
            await asyncio.sleep(0.5)


class SessionSemaphoresMachine(InSessions, SemaphoresMachine):
    pass


class SessionElectionMachine(InSessions, ElectionMachine):
    is_logged = True

    def tool(self, service: tools.Client) -> tools.Election:
        return tools.Election(tools.Semaphores(service), "e", type_at(service))

    def must_take_turns(self, name: str) -> bool:
        return False


class TransactionsMachine(Actors):
    """The model is a dict, the locks and the writes of each open transaction, and one queue of requests."""

    def __init__(self) -> None:
        super().__init__()
        self.values, self.last_value = {}, 0
        self.locks, self.writes = {}, {}  # by actor and key; a lock is True if it allows writing
        self.requests = {}  # by actor, oldest first: the key, and the value to write or None

    def tool(self, service: tools.Client) -> tools.Store:
        return tools.Store(service, "store", type_at(service))

    def waiters(self) -> dict:
        return self.requests

    def held_by(self, name: str) -> set[str]:
        return {"transaction"} if name in self.locks else set()

    is_inside = held_by

    @initialize(names=ORDERS, keys=st.permutations("xxxy"), writes=st.permutations([False, False, True, True]))
    def begin(self, names: list[str], keys: list[str], writes: list[bool]) -> None:
        for arguments in zip(names, keys, writes, strict=True):
            self.access(*arguments)

    @precondition(idle)
    @rule(name=one_of(idle), key=st.sampled_from("xy"), writes=st.booleans())
    def access(self, name: str, key: str, writes: bool) -> None:
        """Read or write, in a new transaction if the actor has none."""

        async def access(actor: Actor) -> None:
            transaction = actor.held["transaction"]
            with contextlib.suppress(TimeoutError):
                async with actor.waits():
                    actor.told.append(await (transaction.put(key, value) if value else read(transaction.get(key))))

        value = self.last_value = self.last_value + 1
        value = value_of(name, value) if writes else None
        self.tell(name, *[] if name in self.locks else [self._transact], access)
        self.locks.setdefault(name, {}), self.writes.setdefault(name, {})
        self.requests[name] = key, value
        self._settle()

    @precondition(inside)
    @rule(name=one_of(inside), commits=st.booleans())
    def end(self, name: str, commits: bool) -> None:
        async def abort(actor: Actor) -> None:
            raise InterruptedError

        self.tell(name, None if commits else abort)
        self.expected[name].append("committed" if commits else "InterruptedError")
        self.values |= self.writes[name] if commits else {}
        self.lose([name])

    def must_fail(self, name: str) -> bool:
        """One that has only read is serialized at its last read."""
        return bool(self.writes[name])

    def at_end(self) -> None:
        super().at_end()
        for name in "ac":
            snapshot = self.call(NODE_OF[name], partial(read, self.actors[name].tool.snapshot())).result()
            is_readable = all(as_read_by(name, each) == each for each in self.values.values())
            assert snapshot == (self.values if is_readable else "another type")

    def withdraw(self, name: str) -> None:
        del self.requests[name]
        self._settle()

    def lose(self, names: list[str]) -> None:
        for name in names:
            self.locks.pop(name, None), self.writes.pop(name, None), self.requests.pop(name, None)
        self._settle()

    @staticmethod
    async def _transact(actor: Actor) -> None:
        try:
            async with actor.tool.transaction() as actor.held["transaction"]:
                await actor.obey()
            actor.told.append("committed")
        except (InterruptedError, tools.Deadlock) as error:
            actor.told.append(type(error).__name__)
            async with actor.tool.transaction():  # this is the retry, so the next one has no priority
                pass
        finally:
            actor.held.clear()

    def _in_the_way(self, name: str) -> list[str]:
        """The holders of the key, and earlier requests unless the actor is a holder, as far as they conflict."""
        if name not in self.requests:
            return []
        (key, value), order = self.requests[name], list(self.requests)
        claims = [(each, locks[key]) for each, locks in self.locks.items() if key in locks]
        if key not in self.locks[name]:
            claims += [
                (each, self.requests[each][1]) for each in order[: order.index(name)] if self.requests[each][0] == key
            ]
        return [each for each, writes in claims if each != name and (writes or value)]

    def _settle(self) -> None:
        while free := [name for name in self.requests if not self._in_the_way(name)]:
            key, value = self.requests.pop(name := free[0])
            self.locks[name][key] = bool(value) or self.locks[name].get(key, False)
            self.writes[name] |= {key: value} if value else {}
            self.expected[name].append(None if value else as_read_by(name, (self.values | self.writes[name]).get(key)))
        if deadlocked := [name for name in self.requests if on_a_cycle(self._in_the_way, name)]:
            self.expected[deadlocked[-1]].append("Deadlock")
            self.lose(deadlocked[-1:])
