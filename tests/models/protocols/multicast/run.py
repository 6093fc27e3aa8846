"""One run of a multicast protocol: the members, their channels, and the views, which the caller decides.

Each member is told of the views one after the other. One that is excluded although it works is told nothing, and works
on. Channels are FIFO, and only a crash loses packets.

Spec: FlushEnvironment.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping
from itertools import count

from models.protocols.multicast.guarantees import Guarantees
from models.protocols.multicast.member import Member
from models.search.wording import History
from vsync.effects import BeginEpoch, CompleteFlush, Deliver, InstallView, RecordMulticast, Send, SetTimer
from vsync.messages import Message, Packet
from vsync.types import Address, View


class Run:
    """The members of one protocol and their environment. All that users would see goes to the guarantees.

    Args:
        new_member: Creates a member, given its address and the views.
        has_lists: Whether the protocol's multicasts have a list and a kind.
        history: Where to tell the steps.
        only: For mutants, the one guarantee that counts.
    """

    def __init__(
        self,
        new_member: Callable[[Address, Mapping[int, View]], Member],
        has_lists: bool,
        history: History,
        only: str | None,
    ) -> None:
        self.new_member, self.has_lists, self.history = new_member, has_lists, history
        self.views: dict[int, View] = {}
        self.members: tuple[Address, ...] = ()  # those of the last view
        self.guarantees = Guarantees(self.views, only)
        self.running: dict[Address, Member] = {}
        self.untold: dict[Address, deque[int]] = {}  # for each that has ever run: the views that it has yet to be told
        self.timers: list[tuple[Address, str]] = []
        self.channels: dict[tuple[Address, Address], deque[Packet]] = {}  # by sender and receiver; none is empty
        self.numbers = count(1)  # for payloads and tickets
        self.on_send: Callable[[Address, Send], None] = lambda p, send: None  # may crash the sender

    def stayers(self) -> list[Address]:
        """The running members of the last view."""
        return [p for p in self.members if p in self.running]

    # -- The environment ------------------------------------------------------------------------

    def agree(self, gone: Collection[Address], joiners: Iterable[int]) -> None:
        """Add a view without these members, and with new ones of these numbers.  Spec: Flush!Agree."""
        came = list(map(Address.of_site, joiners))
        for p in came:
            self.running[p], self.untold[p] = self.new_member(p, self.views), deque()
        self.members, k = (*(p for p in self.members if p not in gone), *came), len(self.views) + 1
        self.views[k] = View(id=k, members=self.members)
        self.history.add("the sites agree on view {} with {}", k, self.members)
        for p in self.stayers():
            self.untold[p].append(k)

    def crash(self, p: Address, kept: Mapping[Address, int]) -> None:
        """Stop p. Of its packets to each member in ``kept``, only so many will arrive.  Spec: Flush!Crash, Lose."""
        del self.running[p]
        self.untold[p].clear()
        self.timers = [timer for timer in self.timers if timer[0] != p]
        lossy = [q for q in kept if len(self.channels.get((p, q), ())) > kept[q]]
        self.history.add("{} crashes, and its last packets to {} are lost" if lossy else "{} crashes", p, lossy)
        for q in lossy:
            self.channels[p, q] = deque(list(self.channels[p, q])[: kept[q]])
        self.channels = {ends: packets for ends, packets in self.channels.items() if packets and ends[1] != p}

    # -- The inputs of a member -----------------------------------------------------------------

    def tell(self, p: Address) -> None:
        self.carry_out(p, self.running[p].tell(self.untold[p].popleft(), self.views))

    def arrive(self, q: Address, p: Address) -> None:
        packet = self.channels[q, p].popleft()
        if not self.channels[q, p]:
            del self.channels[q, p]
        self.carry_out(p, self.running[p].receive(q, packet))

    def fire(self, p: Address, timer: str) -> None:
        self.timers.remove((p, timer))
        self.carry_out(p, self.running[p].fire(timer))

    def multicast(self, p: Address, to: list[Address] | None, kind: str) -> None:
        number = next(self.numbers)
        payload = f"m{number}" + "..." * (number % 3)
        self.guarantees.asks(p, payload, to, kind)
        arguments = (payload, to, kind) if self.has_lists else (payload,)
        self.carry_out(p, self.running[p].give("multicast", arguments, "is asked for {} to {}", kind, to or "all"))

    def call_flush(self, p: Address) -> None:
        ticket = next(self.numbers)
        self.guarantees.calls_flush(p, ticket)
        self.carry_out(p, self.running[p].give("flush", (ticket,), "calls flush {}", ticket))

    def carry_out(self, p: Address, effects: Iterable[object]) -> None:
        """Carry out the effects of p, until it crashes."""
        guarantees = self.guarantees
        for effect in effects:
            match effect:
                case Send():
                    for q in filter(self.running.__contains__, effect.to):
                        self.channels.setdefault((p, q), deque()).append(effect.packet)
                    self.on_send(p, effect)
                    if p not in self.running:
                        return
                case SetTimer() if (p, effect.timer) not in self.timers:
                    self.timers.append((p, effect.timer))
                case Deliver(message=Message() as m):
                    guarantees.delivers(p, m)
                case RecordMulticast(message=Message() as m):
                    guarantees.begins(p, m, has_list=self.has_lists)
                case InstallView():
                    guarantees.installs(p, effect.view)
                case BeginEpoch():
                    guarantees.begins_epoch(p)
                case CompleteFlush():
                    guarantees.flush_returns(p, effect.ticket)
        guarantees.has_answered(p)

    # -- What the members hold ------------------------------------------------------------------

    def check_holdings(self) -> None:
        for p in self.stayers():
            if self.guarantees.unstable(p):
                self.guarantees.holds(p, self.running[p].machine.snapshot()["received"])

    def at_rest(self) -> None:
        self.guarantees.at_rest()
        for p in self.members if self.has_lists else ():  # Cbcast drops early acknowledgements, so it may keep some
            kept = list(self.running[p].machine.snapshot()["received"])
            self.guarantees.demand("NothingWaitsInv", not kept, "at rest, {} still holds {}, which all have", p, kept)
