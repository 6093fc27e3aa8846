"""SpaceAlarm.tla changes the data, the disks and the view, and checks what `LogSpace` and `SpaceAlarm` do about it.

The test plays the group and the writer of each log. The logs are sparse files, so that the real `measure` reads them.
"""

import asyncio
import contextlib
import os
import tempfile
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from models.specified.searches import find, search
from support.scripted_member import replies
from vsync import Refused
from vsync.node.durability.holders import Listing
from vsync.node.durability.marks import Mark
from vsync.node.storage import headroom
from vsync.node.storage.database import DiskFullError
from vsync.node.storage.disk_space import DiskSpace
from vsync.node.storage.headroom import RESERVE_BYTES_MAX, WAL_BYTES_MAX, Budget
from vsync.node.values.events import NO_SPACE_FOR
from vsync.tla import Specification, SpecificationMachine
from vsync.tools import NoSpace
from vsync.tools.durability.log_space import HAS_ROOM, LogSpace
from vsync.tools.members.space_alarm import SpaceAlarm
from vsync.types import Address

pytestmark = pytest.mark.java

RESERVE = 6  # an update takes three units of it, since the code counts each in the history of the checkpoint too
UNIT = RESERVE_BYTES_MAX // RESERVE
SIZE = {1: 24, 2: 25, 3: 27}
SPARE_BYTES = WAL_BYTES_MAX + 10_000  # for the write-ahead log, and the records of deletions
ADDRESS = {p: Address.of_site(p).process(1) for p in SIZE}
NODES = tuple(map(str, SIZE))


@pytest.fixture(autouse=True)
def disks_of_the_members(monkeypatch):
    """The disk of each member has its log, and the file `foreign`."""

    def disk_space(directory):
        size = SIZE[int(directory.name)] * UNIT + SPARE_BYTES
        return DiskSpace(size, size - sum(os.path.getsize(directory / name) for name in ("log", "foreign")))

    monkeypatch.setattr(headroom, "disk_space", disk_space)


class Replica:
    name, change_type = "item", str
    data = SimpleNamespace(adds_nothing=lambda change: change == "delete")

    def __init__(self):
        self.checks = []


class Member:
    """All that the two classes need of a member, with one replica. It stays the same object when it joins again."""

    name, watch = "s", None

    def __init__(self, machine, number, directory):
        self.machine, self.number, self.directory = machine, number, directory
        directory.mkdir()
        for name in ("log", "foreign"):
            (directory / name).touch()
        self.units = 0  # of its data
        self.report, self.delivered = None, asyncio.Event()
        self.wants_checkpoint = False
        self.shown = set()
        self.replica = Replica()
        self.states = SimpleNamespace(transient={}, replicas={"item": self.replica})
        self.group = SimpleNamespace(me=ADDRESS[number])
        self.service = SimpleNamespace(node=SimpleNamespace(address=str(number), address_of=lambda at: str(at.site)))
        self.hooks = SimpleNamespace(on_views=[])
        self.rollout = SimpleNamespace(guard=lambda tool, entry: None)
        self.log = SimpleNamespace(warning=lambda event, **fields: None, info=lambda event, **fields: None)
        self.caller, self.handlers = self, {}
        self.alarm = SpaceAlarm(self)
        self.alarm.accept_renewals("item", lambda change: change == "renew")
        driver = SimpleNamespace(
            listing=lambda: Listing(frozenset(NODES)), machine=SimpleNamespace(replica=Mark(holders=NODES))
        )
        self.space = LogSpace(self, driver, lambda: setattr(self, "wants_checkpoint", True))

    def share(self, kind):
        return self.alarm if kind is SpaceAlarm else self

    @contextlib.asynccontextmanager
    async def showing(self, group):
        self.shown.add(group)
        try:
            yield
        finally:
            self.shown.remove(group)

    def add_entry(self, name, entry, requires):
        self.handlers[name] = entry.handler

    def add_member_entry(self, name, routine, kind):
        self.reported = routine
        return self.send_report

    def send_report(self, report):
        self.machine.step("Report", p=self.number)
        self.report = report
        self.delivered.clear()

    async def drained(self):
        await self.delivered.wait()

    async def ask(self, watch, entry, body, kind, wants, returns):
        request = SimpleNamespace(sender=self.group.me, body=body)
        return replies({each.group.me: await each.handlers[HAS_ROOM](request) for each in self.machine.view})

    @property
    def log_units(self):
        return os.path.getsize(self.directory / "log") // UNIT

    def resize(self, name, units):
        os.truncate(self.directory / name, units * UNIT)

    def begin(self):
        async def size():
            return self.log_units * UNIT, 0

        self.space.reset(SimpleNamespace(path=self.directory / "log", size=size))
        self.space.compaction_begins()
        self.space.begin(self.units * UNIT, 0)
        self.resize("log", self.units)
        self.space.compaction_ends(is_compacted=True)
        self.watching = asyncio.create_task(self.keep_watching())

    async def keep_watching(self):
        try:
            await self.space.keep_watching()
        except DiskFullError:
            self.machine.step("MakeWay", p=self.number)
            self.machine.remove(self)

    def update(self, change):
        """Return whether it is taken. A sender that does not wait must foresee that."""
        try:
            self.alarm.check_unsent(self.replica, change)
        except NoSpace:
            is_foreseen = True
        else:
            is_foreseen = False
        try:
            for check in self.replica.checks:
                check(change, self.group.me)
        except Refused:
            assert is_foreseen
            return False
        assert not is_foreseen
        self.units += {"grow": 1, "delete": -1, "renew": 0}[change]
        self.resize("log", self.log_units + (change == "grow"))
        self.space.written = self.space.added = self.space.added + (UNIT if change == "grow" else 1)
        if self.space.added > self.space.look_at:
            self.space.wake()
        return True


class DrivenSpaceAlarm(SpecificationMachine):
    specification = Specification(
        Path(__file__).with_name("WatchedDisks.tla"), constants={"Size": SIZE, "Reserve": RESERVE}
    )

    async def Init(self):
        self.folder = tempfile.TemporaryDirectory()
        self.at = {p: Member(self, p, Path(self.folder.name, str(p))) for p in SIZE}
        self.view = []
        self.add(self.at[1])

    def teardown(self):
        self.folder.cleanup()

    def variables(self):
        for member in self.view:
            assert member.alarm.is_raised.is_set() == bool(member.alarm)
            assert len(member.replica.checks) == bool(member.alarm)
            assert (NO_SPACE_FOR + "s" in member.shown) == (member.group.me in member.alarm.raised)
        return {
            "view": [member.number for member in self.view],
            "raised": self.of_each(lambda member: {int(node) for node in member.alarm.raised.values()}, set()),
            "data": self.of_each(lambda member: member.units, 0),
            "log": self.of_each(lambda member: member.log_units, 0),
            "Reports": {(member.number, member.report.is_full) for member in self.view if member.report},
        }

    def of_each(self, value_of, otherwise):
        return [value_of(member) if member in self.view else otherwise for member in self.at.values()]

    def install(self, view):
        self.view = view
        installed = SimpleNamespace(members=[member.group.me for member in view])
        for member in view:
            member.group.view = installed
            for notify in member.hooks.on_views:
                notify(installed)

    def add(self, member):
        member.alarm.clear()
        if self.view:
            member.units = self.view[0].units
            if self.view[0].alarm:  # an empty state is left out
                member.alarm.load(self.view[0].alarm.save())
        self.install([*self.view, member])
        member.begin()

    def remove(self, member):
        member.report, member.wants_checkpoint = None, False
        self.install([each for each in self.view if each is not member])

    async def look(self):
        for _ in range(10):
            await asyncio.sleep(0)

    async def rest(self):
        """Let the longest time pass after which a disk is measured again."""
        self.advance_time(5.5)
        await asyncio.sleep(5.5)
        self.step("HaveRested", compacting={member.number for member in self.view if member.wants_checkpoint})

    async def Join(self, p):
        self.add(member := self.at[p])
        await self.look()
        if member in self.view:  # it may have made way at once
            assert member.space.has_looked.is_set() != bool(member.report), "it serves after the alarm that is due"
        await self.rest()

    @precondition(lambda self: len(self.view) == len(SIZE))
    async def Leave(self, p):
        self.at[p].watching.cancel()
        self.remove(self.at[p])
        await self.rest()

    async def Deliver(self, p):
        sender = self.at[p]
        for member in self.view:
            member.reported(SimpleNamespace(sender=ADDRESS[p], body=sender.report))
        sender.report = None
        sender.delivered.set()
        await self.rest()

    async def Grow(self):
        """No time passes, since the next update may follow at once."""
        if all([member.update("grow") for member in self.view]):
            await self.look()
            self.step("HaveLooked")

    async def Delete(self):
        for member in self.view:
            assert member.update("renew")
            member.update("delete")
        await self.rest()

    async def Compact(self, p):
        member = self.at[p]
        member.space.compaction_begins()
        member.resize("log", member.units)
        member.wants_checkpoint = False
        member.space.compaction_ends(is_compacted=True)
        await self.rest()

    @rule(p=st.sampled_from(list(SIZE)), units=st.sampled_from([0, 0, 1, 3, 15, 15]))
    async def occupy(self, p, units):
        self.step("Occupy", p=p, units=units)
        self.at[p].resize("foreign", units)
        await self.rest()

    @initialize(units=st.sampled_from([1, 6, 7, 7, 8]))
    async def fill(self, units):
        """All join, and the data grows. With seven units, the first two disks are full."""
        await self.look()
        for p in (2, 3):
            self.step("Join", p=p)
            self.add(self.at[p])
            await self.look()
        for _ in range(units):
            self.step("Grow")
            await self.Grow()


def test_the_classes_follow_their_module():
    search(DrivenSpaceAlarm, gate=40, long=320, steps=30)


@pytest.mark.long
def test_an_alarm_that_ends_without_room_to_spare_is_found(monkeypatch):
    monkeypatch.setattr(Budget, "is_full", lambda self, was_full=False: self.size > 0 and self.headroom < 0)
    assert "does not allow the step Report" in find(DrivenSpaceAlarm, steps=30)
