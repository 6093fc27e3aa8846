"""An environment for single protocols: the test itself decides the sequence of views.

Processes crash, or are excluded although they work, and others join; each process is told of the views one
after the other.  Who is excluded and works on is told nothing.

Spec: FlushEnvironment (Agree, Crash, Lose) and Flush!ToldNext.
"""

from __future__ import annotations

from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from vsync.messages import Packet
from vsync.types import Address, Kind, View
from vsync_dev.machines.oracle import Oracle
from vsync_dev.machines.state_machine import Channels, Search
from vsync_dev.machines.strategies import BUSY, FOUNDERS, one_of, some, some_of

PROCESSES_MAX = 7


class AgreedViews(Search):
    """The views so far, the processes that know them, the running processes, and the packets in flight."""

    causal = True

    def __init__(self) -> None:
        super().__init__()
        self.oracle = Oracle(self.only, causal=self.causal)
        self.views: list[View] = []
        self.told: dict[Address, int] = {}
        self.running: set[Address] = set()
        self.crashed: set[Address] = set()
        self.channels: Channels[Packet] = Channels()
        self.asked = 0

    # -- What there is --------------------------------------------------------------------------

    @property
    def members(self) -> tuple[Address, ...]:
        """The members of the last view."""
        return self.views[-1].members

    def view(self, number: int) -> View:
        return self.views[number - 1]

    def next_view(self, p: Address) -> View | None:
        """The next view to tell p; for a joiner, the first view that contains it."""
        if p not in self.told:
            return next(view for view in self.views if p in view.members)
        number = self.told[p] + 1
        if number <= len(self.views) and p in self.view(number).members:
            return self.view(number)
        return None

    def to_be_told(self) -> list[Address]:
        return sorted(p for p in self.running if self.next_view(p) is not None)

    def from_excluded(self, q: Address, p: Address, packet: Packet) -> bool:
        """Whether p knows that q is excluded from the view of this packet, or from a later one."""
        told = self.told.get(p, 0)
        return packet.view <= told and q not in self.view(told).members

    def lossy(self) -> list[tuple[Address, Address]]:
        """The channels of processes that have crashed."""
        return [ends for ends in self.channels.waiting() if ends[0] in self.crashed]

    def stayers(self) -> list[Address]:
        """The running members of the last view."""
        return sorted(p for p in self.members if p in self.running)

    # -- Rules ----------------------------------------------------------------------------------

    @initialize(initial=FOUNDERS, busy=BUSY)
    def found(self, initial: int, busy: list[int]) -> None:
        """All initial members install view 1, and some of them multicast."""
        self.views.append(View(id=1, members=tuple(process(number) for number in range(1, initial + 1))))
        for p in self.members:
            self.start(p)
            self.tell(p)
        for number in busy:
            self.multicast_from(self.members[number % initial])

    @rule(data=st.data(), joins=st.booleans(), excluded=st.booleans())
    @precondition(some(stayers))
    def agree(self, data: Any, joins: bool, excluded: bool) -> None:
        """Add the next view: without some crashed members, and perhaps without a working one."""
        crashed = [p for p in self.members if p in self.crashed]
        gone = set(some_of(data, crashed, "crashed"))
        if excluded and len(self.stayers()) > 1:
            gone.add(one_of(data, self.stayers(), "excluded"))
        newest = len(self.running) + len(self.crashed) + 1
        came = (process(newest),) if joins and newest <= PROCESSES_MAX else ()
        if gone or came:
            self.append_view(gone, came)

    def append_view(self, gone: set[Address], came: tuple[Address, ...] = ()) -> None:
        stay = tuple(p for p in self.members if p not in gone)
        self.views.append(View(id=len(self.views) + 1, members=stay + came))
        for p in came:
            self.start(p)

    @rule(data=st.data())
    @precondition(some(to_be_told))
    def forward(self, data: Any) -> None:
        """A process is told of its next view.  Spec: Flush!Forward."""
        self.tell(one_of(data, self.to_be_told(), "process"))

    def tell(self, p: Address) -> None:
        view = self.next_view(p)
        assert view is not None
        before = self.view(view.id - 1).members if view.id > 1 else ()
        self.told[p] = view.id
        self.tells(p, view, tuple(q for q in view.members if q in before))

    @rule()
    def wait(self) -> None:
        """Do nothing, and check that nothing changes."""

    @rule(data=st.data())
    @precondition(lambda self: len(self.stayers()) > 1)
    def crash(self, data: Any) -> None:
        """A process crashes.  Spec: Flush!Crash."""
        self.stop(one_of(data, self.running, "process"))

    def stop(self, p: Address) -> None:
        self.running.discard(p)
        self.crashed.add(p)
        self.channels.drop_to(p)
        self.oracle.crashes(str(p))

    @rule(data=st.data())
    @precondition(some(lossy))
    def lose(self, data: Any) -> None:
        """The last packets of a crashed process are lost.  Spec: Flush!Lose."""
        p, q = one_of(data, self.lossy(), "channel")
        most = len(self.channels.packets[p, q])
        self.channels.shorten(p, q, data.draw(st.integers(1, most), label="packets lost"))

    # -- The end --------------------------------------------------------------------------------

    def calm_round(self) -> bool:
        """Exclude crashed processes, tell everybody all views, and let all packets arrive."""
        if not self.stayers():
            return False
        if gone := {p for p in self.members if p in self.crashed}:
            self.append_view(gone)
        going = bool(gone)
        while to_be_told := self.to_be_told():
            self.tell(to_be_told[0])
            going = True
        for q, p in self.channels.waiting():
            going = True
            if self.channels.packets[q, p]:
                self.arrive_at(p, q)
        return going

    def at_rest(self) -> None:
        """Check that all members of the last view run, have installed it, and lack nothing."""
        if self.stayers():
            for p in sorted(self.running - set(self.members)):
                self.stop(p)  # it was excluded; its site would shut down
            self.oracle.has_settled({str(p) for p in self.members})

    # -- What the protocol does -----------------------------------------------------------------

    def start(self, p: Address) -> None:
        """A process starts."""
        self.running.add(p)
        self.oracle.joins(str(p))

    def tells(self, p: Address, view: View, continuing: tuple[Address, ...]) -> None:
        """Tell p of a view."""
        raise NotImplementedError

    def multicast_from(self, p: Address) -> None:
        """Let p multicast."""
        raise NotImplementedError

    def arrive_at(self, p: Address, q: Address) -> None:
        """Let the next packet from q arrive at p."""
        raise NotImplementedError


def process(number: int) -> Address:
    """The address of the n-th process, which has its own site."""
    return Address(number, 1, 1, Kind.PROCESS)
