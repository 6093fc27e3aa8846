"""One member of the service in `test_reads.py`. It makes calls, and tells each of its steps as an action of Reads.tla.

The service has one map, because only maps have watches. An update puts a new key, which is the id of its call. So the
keys in the order of their revisions are what the module calls a *version*: the sequence of all updates so far.

The steps come from spies on two parts of the code. Those on the member's `DurabilityMachine` show how it enters the
group, writes and answers; Reads has these actions from Recovery. Those on its `ReadGate` show how a read passes.
A barrier that belongs to no single read, such as that of `current` or of the answers to clients, is told as a plain
read whose result is dropped.
"""

import asyncio

from attrs import Factory, define

from models.specified.spies import spy
from vsync import tools
from vsync.node.values.bodies import encoded
from vsync.tla.values import Record
from vsync.tools.data.map_data import Change, Get, MapData, Put, Scan, Since


class Version(MapData):
    """The data of the map. It reports to its member, and its results are versions, as those of the module are."""

    member = None  # it is set once the member has this data as its replica

    @property
    def ids(self):
        return [int(row.key) for row in sorted(self.rows.values(), key=lambda row: row.revision)]

    def update(self, change: Change) -> list[int]:
        before = self.ids
        if self.member:
            self.member.delivers(int(change.key))
        super().update(change)
        return before

    def read(self, query: Get | Scan | Since):
        """A watch gets its page as usual. Any other read names its kind, and gets its id and the version."""
        if isinstance(query, Since):
            if asyncio.current_task() is self.member.watcher:
                self.member.reads("linearizable")
            return super().read(query)
        c = self.member.reads("linearizable" if "linearizable" in query.key else "plain")
        if "failing" in query.key:
            raise LookupError(c, self.ids)
        return c, self.ids


def put(c):
    return Put(str(c), encoded(c), expected=None, owner="", ttl=0.0, nonce=1.0)


@define
class Read:
    """A read that has its result, and has not passed the gate yet: an element of the variable `reads`."""

    id: int
    member: "Member"
    kind: str
    version: list[int]
    heard: set[int] = Factory(set)  # who has answered its barrier in the present view
    barrier_after: int | None = None  # the number of the member's last request before that barrier
    has_checked_view: bool = False

    def as_record(self):
        return Record(id=self.id, member=self.member.p, version=tuple(self.version), heard=frozenset(self.heard))


class Member:
    """One run of the application at node `p`."""

    def __init__(self, test, node):
        self.test = test
        self.p = node.number
        self.service = tools.Service(node, "s")
        self.map = tools.Map(self.service, "versions", int)
        self.item = self.map._hosted.item
        self.item._is_always_uniform = True  # see `except` in behaviours.toml
        self.replica = self.item._replica
        self.machine = tools.Recovery(self.service)._machine
        self.code = self.service._member

        self.may_join = asyncio.Event()
        self.has_view = False
        self.postponed = 0  # the events that it has taken before its admission
        self.last_read = {}  # by task
        self.watcher = None  # the task of its watch
        self.was_changed = False  # whether its replica had a change that may not be durable, at the last look
        self.before_marker = 0  # how many updates it had at its own last marker
        self.acknowledged = None  # the view and the number of updates up to which it is sending answers
        self.answered = None  # the same, as the module was last told
        self.attach_spies()

    @property
    def ids(self):
        return self.item.data.ids

    @property
    def view(self):
        return self.machine.replica.starts, self.machine.replica.view

    def tell(self, action, **arguments):
        if self.test.members[self.p] is self:  # the tasks of a killed process still run their `finally` blocks
            self.notice_standstill()
            self.test.tell(action, **arguments)

    def attach_spies(self):
        simple_actions = {
            "claim": "ClaimStart",
            "compare": "CompareLog",
            "begin_write": "StartWrite",
            "end_write": "FinishWrite",
            "begin_raise": "StartRaise",
            "cover": "FinishRaise",
        }
        for method, action in simple_actions.items():
            spy(self.machine, method, after=lambda *_, action=action: self.tell(action, n=self.p))
        spy(self.machine, "open", before=lambda mark: self.test.log_opened(self, mark))
        spy(self.machine, "restart", before=self.restarts)
        spy(self.machine, "install", before=self.installs)
        spy(self.machine, "admit", after=self.is_admitted)
        spy(self.machine, "acknowledge", before=self.acknowledges)
        spy(self.code.replies, "send", before=self.answers)
        spy(self.code.gate, "barrier", before=self.begins_barrier, after=self.passes_barrier)
        spy(self.code.dispatcher.standstills, "marker_delivered", before=self.gets_marker)
        spy(self.replica, "own_update_returned", before=lambda _: self.notice_standstill(), after=self.note_changes)
        self.code.hooks.before_joining.append(self.wait_for_its_turn)

    # -- Entering the group ---------------------------------------------------------------------

    async def wait_for_its_turn(self):
        if self.machine.phase != "restarting":
            await self.may_join.wait()

    def restarts(self, survey, starter):
        numbers = {address: number for number, address in enumerate(self.service.node.cluster, start=1)}
        self.test.group_restarts(self.p, {numbers[address] for address in survey.marks})

    def installs(self, *_):
        """The first view of a joiner is part of JoinGroup, which an older member has told."""
        if self.has_view:
            self.test.view_installed(self, self.service.group.view)
            self.takes_event()
            for read in self.waiting_reads():
                read.heard.clear()
            return
        self.has_view = True
        self.item.data.member = self
        spy(self.code.process.line, "check_view", after=self.checks_view)
        if self.machine.phase == "restarting":
            self.tell("Create", n=self.p)

    def takes_event(self):
        """The code applies updates before its admission, but shows none. The module leaves them in the inbox."""
        if self.machine.phase == "serving":
            self.tell("Deliver", n=self.p)
        else:
            self.postponed += 1

    def is_admitted(self, _):
        self.tell("Serve", n=self.p)
        for _ in range(self.postponed):
            self.takes_event()

    # -- Updates and answers --------------------------------------------------------------------

    def delivers(self, c):
        """An update gets its place in the order when the first member applies it."""
        if c in self.test.unordered:
            self.tell("Update", p=self.test.unordered.pop(c), c=c)
        self.takes_event()
        self.test.reached("update")

    def acknowledges(self, starts, view, updates):
        self.acknowledged = (starts, view), updates

    def answers(self, held):
        """An answer from before the present view counts for nothing, since its caller has heard of the failure."""
        view, k = self.acknowledged
        if view != self.view:
            return
        for _, answers in (each for each in held if isinstance(each, tuple)):
            for read in self.barriers_answered_by(answers):
                self.tell("AnswerBarrier", n=self.p, k=k, r=read.as_record())
                read.heard.add(self.p)
                self.answered = self.acknowledged
        if self.answered != self.acknowledged:
            # This tells the Answer in Working, which is the only step there with a k. The name Answer would also fit
            # the one in AnswerBarrier, for each waiting read. So each such step would multiply the states that the
            # module may be in, and the evaluator takes all later steps in each of them.
            self.tell("Working", n=self.p, k=k)
            self.answered = self.acknowledged

    def barriers_answered_by(self, answers):
        caller = self.test.members[answers.caller.site]
        if not caller.has_view or answers.caller != caller.code.group.me or caller.view != self.view:
            return []
        last_number = answers.number + len(answers.bodies) - 1
        at_barrier = [read for read in caller.waiting_reads() if read.barrier_after is not None]
        return [read for read in at_barrier if read.barrier_after < last_number and self.p not in read.heard]

    # -- The gate -------------------------------------------------------------------------------

    def waiting_reads(self):
        return [read for read in self.test.waiting.values() if read.member is self]

    def reads(self, kind):
        """Tell that the running task takes a result from the replica, and return the id of that read."""
        read = Read(next(self.test.call_ids), self, kind, self.ids)
        self.last_read[asyncio.current_task()] = read
        self.test.waiting[read.id] = read
        self.tell("Read", p=self.p, c=read.id, kind=kind)
        return read.id

    def begins_barrier(self):
        task = asyncio.current_task()
        if task not in self.last_read or self.last_read[task].id not in self.test.waiting:
            self.reads("plain")
        self.last_read[task].barrier_after = self.code.watch.last_request
        self.test.reached("barrier")

    def passes_barrier(self, _):
        self.returns("PassBarrier", self.last_read[asyncio.current_task()].id)

    def checks_view(self, has_passed):
        if read := self.last_read.get(asyncio.current_task()):
            read.has_checked_view = has_passed

    def passes_without_barrier(self, c):
        """Call this when a read has returned. If a barrier has ended it, the module knows that already."""
        if read := self.test.waiting.get(c):
            assert read.kind == "plain" or read.has_checked_view, "it has passed neither a barrier nor a view check"
            read.member.returns("PassGate", c)

    def returns(self, action, c):
        self.tell(action, r=self.test.waiting.pop(c).as_record())

    def gets_marker(self, number, sender):
        if sender == self.service.me:
            self.before_marker = len(self.ids)
        self.test.reached("marker")

    def notice_standstill(self):
        """Tell a standstill if `changed_at` has become 0. Its only other cause, an update of its own, has a spy."""
        if self.was_changed and not self.replica.changed_at:
            self.test.tell("StandStill", p=self.p, k=self.before_marker)
        self.note_changes()

    def note_changes(self, *_):
        self.was_changed = bool(self.replica.changed_at)

    def knows(self):
        self.tell("Knows", p=self.p, isDurable=self.code.gate.is_durable(self.replica.changed_at))

    # -- Its calls ------------------------------------------------------------------------------

    def new_update(self):
        c = next(self.test.call_ids)
        self.test.unordered[c] = self.p
        return c

    async def update(self):
        c = self.new_update()
        before = len(self.ids)
        version = await self.item.update(put(c))
        self.tell("ReturnUpdate", c=c)
        self.tell("Shows", c=c, version=version)
        self.knows()
        if self.ids[before:] == [c]:
            assert self.code.gate.is_durable(self.replica.changed_at), "the next read would need a barrier"

    async def read(self, kind, *, after_sending=False):
        if after_sending:
            sent = self.new_update()
            await self.item.send(put(sent))
        if kind == "current":
            version = (await self.item.current()).ids
            c = self.reads("plain")
            self.returns("ReturnCurrent", c)
        else:
            c, version = await self.result_of(kind)
        self.tell("Shows", c=c, version=version)
        self.knows()
        if after_sending and kind != "client":
            assert sent in version, "a read has missed an update of its process"

    async def result_of(self, kind):
        if kind != "client":
            return await self.read_from(self.item, kind)
        async with self.service.node.spawn() as other:
            return await self.read_from(tools.Item(tools.Client(other, "s"), self.item.name), kind)

    async def read_from(self, item, kind):
        """The return is told at once. Otherwise a later barrier could hide that it was too early."""
        try:
            c, version = await item.read(Get(kind), linearizable="linearizable" in kind)
        except LookupError as error:
            c, version = error.args
        self.passes_without_barrier(c)
        return c, version

    async def watch(self, shown):
        """Follow the map after the updates that are `shown` already, and append the further ones."""
        self.watcher = asyncio.current_task()
        async for record in self.map.watch(after=len(shown)):
            self.passes_without_barrier(self.last_read[self.watcher].id)
            shown.append(record.value)
            self.tell("Watch", p=self.p, k=record.revision)
            assert shown == self.ids[: record.revision], "the watch has skipped or repeated an update"

    async def watch_as_client(self, shown):
        """The same, in a process without a member."""
        async with self.service.node.spawn() as other:
            async for record in tools.Map(tools.Client(other, "s"), "versions", int).watch(after=len(shown)):
                shown.append(record.value)
                self.tell("ShowsToClient", version=[*shown])
