"""One run of a multicast protocol over views that the caller decides: the members, the channels, and the moves.

Members crash, or are excluded although they work, and others join. Each is told of the views one after the other. One
that is excluded and works on is told nothing. Channels are FIFO, and only a crash loses packets.

Each step goes first to the member's checker, and then to the oracle of the guarantees.

Spec: FlushEnvironment (Agree, Crash, Lose) and Flush!ToldNext.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Collection
from functools import cache
from itertools import count
from typing import Any

from vsync.effects import CompleteFlush, Deliver, InstallView, ProcessEffect, RecordMulticast, Send, SetTimer
from vsync.errors import InputError, LocalProtocolError, RemoteProtocolError
from vsync.messages import Message, Packet
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast import CbcastMachine
from vsync.protocols.cbcast_lists import CbcastListsMachine, stability
from vsync.protocols.cbcast_lists import machine as lists
from vsync.protocols.flush import FlushMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, Kind, MessageId, View
from vsync_dev.machines.abcast.step_rules import OrderRules
from vsync_dev.machines.broken import Broken
from vsync_dev.machines.cbcast.step_rules import CbcastRules
from vsync_dev.machines.cbcast_lists.step_rules import ListRules
from vsync_dev.machines.flush.any_order import AnyOrder, AnyOrderRules
from vsync_dev.machines.flush.step_rules import FlushRules, Limits, Shared
from vsync_dev.machines.gbcast.step_rules import EpochRules
from vsync_dev.machines.multicast.forgeries import forgeries, stale_packets
from vsync_dev.machines.multicast.guarantees import Oracle
from vsync_dev.machines.multicast.list_guarantees import ListOracle

#: The checker of each protocol. The first entry that fits a class counts.
RULES: dict[type, type[FlushRules]] = {
    GbcastMachine: EpochRules,
    AbcastMachine: OrderRules,
    CbcastListsMachine: ListRules,
    CbcastMachine: CbcastRules,
    FlushMachine: AnyOrderRules,
}


@cache
def observed(protocol: type[FlushMachine]) -> Any:
    """The same class, but a packet that has nobody to go to still shows among the effects, as the checkers need."""

    def send(self: FlushMachine, to: tuple[Address, ...], packet: Packet) -> list[ProcessEffect]:
        effects = protocol.send(self, to, packet)
        if any(isinstance(effect, Send) and not effect.to for effect in effects):
            raise Broken("AllowedStep", f"{self.who} sends {packet} to nobody")
        return effects or [Send(to=(), packet=packet)]

    return type(protocol.__name__, (protocol,), {"send": send, "__slots__": ()})


def within(limits: Limits, method: Callable[..., list[ProcessEffect]], arguments: Any) -> list[ProcessEffect]:
    """Call a member's method while the protocols have these limits."""
    usual = lists.ACKNOWLEDGE_SITES, stability.UNSTABLE_MAX, stability.UNSTABLE_BYTES_MAX
    lists.ACKNOWLEDGE_SITES = limits.few
    stability.UNSTABLE_MAX, stability.UNSTABLE_BYTES_MAX = limits.unstable_max, limits.unstable_bytes_max
    try:
        return method(*arguments)
    finally:
        lists.ACKNOWLEDGE_SITES, stability.UNSTABLE_MAX, stability.UNSTABLE_BYTES_MAX = usual


def calls(inputs: list[tuple[Address, str, tuple[Any, ...]]]) -> str:
    """Return a line for each input: the member, the method and its arguments."""
    return "\n".join(f"{p}: {name}({', '.join(map(repr, arguments))})" for p, name, arguments in inputs)


class Run:
    """The members of one protocol, and their environment.

    Args:
        protocol: The class of the members.
        founders: The numbers of the members of view 1, oldest first. They have not been told of it yet.
        limits: The limits that the members have during their steps.
        only: For mutants, the one guarantee that counts. Then the steps are not checked, so that harm can follow.
        situations: Where to note the hard cases.
    """

    def __init__(
        self,
        protocol: type,
        founders: Collection[int],
        limits: Limits,
        only: str | None = None,
        situations: set[str] | None = None,
    ) -> None:
        self.protocol, self.only = protocol, only
        self.shared = Shared(limits, set() if situations is None else situations)
        self.views = self.shared.views
        self.has_lists = issubclass(protocol, CbcastListsMachine)
        self.oracle = ListOracle(only) if self.has_lists else Oracle(only, causal=protocol is not FlushMachine)
        if isinstance(self.oracle, ListOracle):
            self.oracle.holds = self.holds
        self.machines: dict[Address, Any] = {}
        self.running: list[Address] = []
        self.untold: dict[Address, deque[View]] = {}  # the views that each running member has yet to be told of
        self.timers: dict[Address, list[str]] = {}
        self.channels: defaultdict[tuple[Address, Address], deque[Packet]] = defaultdict(deque)
        self.crash_after: dict[Address, int] = {}  # who will crash in its next step, and after how many effects
        self.unstable: dict[Address, list[Message]] = {}  # what each member has delivered, and held when last seen
        self.numbers = count(1)  # for payloads and tickets
        self.inputs: list[tuple[Address, str, tuple[Any, ...]]] = []
        self.add_view(tuple(map(self.start, founders)))

    # -- What there is --------------------------------------------------------------------------

    @property
    def members(self) -> tuple[Address, ...]:
        """The members of the last view."""
        return self.views[len(self.views)].members

    def stayers(self) -> list[Address]:
        """The running members of the last view."""
        return [p for p in self.members if p in self.running]

    def in_flight(self) -> list[tuple[Address, Address]]:
        """The channels that have packets, each as (sender, receiver)."""
        return [ends for ends, packets in self.channels.items() if packets]

    def holds(self, q: str, m: str) -> bool:
        return any(str(p) == q and m in map(str, machine.received) for p, machine in self.machines.items())

    # -- Moves: the environment -----------------------------------------------------------------

    def start(self, number: int) -> Address:
        p = Address(number, 1, 1, Kind.PROCESS)
        self.machines[p] = self.new_machine(p)
        rules = next(rules for protocol, rules in RULES.items() if issubclass(self.protocol, protocol))
        self.shared.members[p] = rules(p, self.machines[p], self.shared)
        self.running.append(p)
        self.untold[p], self.timers[p], self.unstable[p] = deque(), [], []
        self.oracle.joins(str(p))
        return p

    def new_machine(self, p: Address) -> Any:
        if self.has_lists:
            return observed(self.protocol)(p, recording=False)
        below = observed(FlushMachine)(p, recording=False)
        if self.protocol is FlushMachine:
            return AnyOrder(below, lambda q, id: id in self.shared.members[q].delivered)
        machine = self.protocol(p, recording=False)
        self.oracle.demand("AllowedStep", not machine.below.recording, f"{p} records although it was told not to")
        machine.below = below
        return machine

    def change_view(self, gone: Collection[Address] = (), joiners: int = 0) -> None:
        """Agree on the next view.  Spec: FlushEnvironment!Agree."""
        came = [self.start(len(self.machines) + 1) for _ in range(joiners)]
        self.add_view((*(p for p in self.members if p not in gone), *came))

    def add_view(self, members: tuple[Address, ...]) -> None:
        view = self.views[len(self.views) + 1] = View(id=len(self.views) + 1, members=members)
        for p in members:
            if p in self.running:
                self.untold[p].append(view)

    def crash(self, p: Address) -> None:
        """Stop a member.  Spec: Flush!Crash."""
        self.running.remove(p)
        self.untold[p].clear()
        self.timers[p].clear()
        for q in self.machines:
            self.channels.pop((q, p), None)
        self.oracle.crashes(str(p))

    def lose(self, p: Address, q: Address, kept: int) -> None:
        """Lose all but the first packets from p, which has crashed, to q.  Spec: Flush!Lose."""
        packets = self.channels[p, q]
        while len(packets) > kept:
            packets.pop()

    # -- Moves: the inputs of a member ----------------------------------------------------------

    def tell(self, p: Address) -> None:
        view = self.untold[p].popleft()
        before = self.views[view.id - 1].members if view.id > 1 else ()
        self.give(p, "told", view, tuple(q for q in view.members if q in before))

    def arrive(self, q: Address, p: Address) -> None:
        self.give(p, "packet_received", q, self.channels[q, p].popleft())

    def fire(self, p: Address, which: int = 0) -> None:
        self.give(p, "timer_fired", self.timers[p].pop(which % len(self.timers[p])))

    def multicast(self, p: Address, to: Collection[Address] | None, kind: str) -> None:
        """Ask p to multicast. A protocol without lists sends a CBCAST to all."""
        number = next(self.numbers)
        payload = f"m{number}" + "..." * (number % 3)
        self.oracle.asks(str(p), payload)
        self.give(p, "multicast", *((payload, to, kind) if self.has_lists else (payload,)))

    def call_flush(self, p: Address) -> None:
        ticket = next(self.numbers)
        self.oracle.calls_flush(str(p), ticket)
        self.give(p, "flush", ticket)

    def give_bad_input(self, p: Address, q: Address) -> None:
        """Give p stale timers and packets, wrong views, and packets that q would never send. None may change p."""
        rules = self.shared.members[p]
        if self.only is not None or not rules.current:
            return
        self.crash_after.pop(p, None)
        for timer in sorted({"acknowledge", "unknown"} - rules.timers):
            self.give(p, "timer_fired", timer)
        for sender in [each for each in rules.members if each != p]:
            for packet in stale_packets(rules, sender):
                self.give(p, "packet_received", sender, packet)
        for wrong in (View(id=rules.known + 2, members=(p,)), View(id=rules.known + 1, members=())):
            self.offer(p, LocalProtocolError, "told", wrong, wrong.members)
        if self.has_lists:
            self.offer(p, InputError, "multicast", "", None, "broadcast")
        if q != p and q in rules.members:
            for sender, packet in forgeries(rules, q):
                self.offer(p, RemoteProtocolError, "packet_received", sender, packet)
        rules.check([])

    def offer(self, p: Address, error: type[Exception], name: str, *arguments: Any) -> None:
        try:
            getattr(self.machines[p], name)(*arguments)
        except error:
            return
        raise Broken("AllowedStep", f"{p} accepts {name}{arguments}, and should raise {error.__name__}")

    # -- One step -------------------------------------------------------------------------------

    def give(self, p: Address, name: str, *arguments: Any) -> None:
        """Give p an input, check its step, and carry out the effects up to a planned crash."""
        self.inputs.append((p, name, arguments))
        effects = within(self.shared.limits, getattr(self.machines[p], name), arguments) or []
        rules = self.shared.members[p]
        if self.only is None:
            getattr(rules, name)(*arguments)
            rules.check(effects)
        strike = self.crash_after.pop(p, None) if effects and self.stayers() != [p] else None
        for effect in effects[:strike]:
            self.carry_out(p, effect)
        if strike is not None:
            for effect in effects[strike:]:
                if isinstance(effect, Deliver) and isinstance(effect.message, Message):
                    rules.delivered.discard(effect.message.id)  # the crash came first
            self.crash(p)
            return
        self.check_forgotten(p)

    def carry_out(self, p: Address, effect: ProcessEffect) -> None:
        match effect:
            case Send(to=to, packet=packet):
                for q in to:
                    if q in self.running:
                        self.channels[p, q].append(packet)
            case SetTimer(timer=timer):
                self.timers[p].append(timer)
            case Deliver(message=Message() as m):
                self.oracle.delivers(str(p), str(m.id))
                self.unstable[p].append(m)
            case RecordMulticast(message=Message() as m) if isinstance(self.oracle, ListOracle):
                self.oracle.begins(str(p), str(m.id), str(m.payload), frozenset(map(str, m.to)), m.stamp.kind)
            case RecordMulticast(message=Message() as m):
                self.oracle.multicasts(str(p), str(m.id), str(m.payload))
            case InstallView(view=view):
                self.oracle.installs(str(p), view.id, tuple(map(str, view.members)))
            case CompleteFlush(ticket=ticket):
                self.oracle.flush_returns(str(p), ticket)

    def check_forgotten(self, p: Address) -> None:
        """Within an epoch, p forgets only what all destinations have delivered.  Spec: StabilityInv."""
        below = self.shared.members[p].below
        held: dict[MessageId, Message] = below.received
        for m in self.unstable[p]:
            if m.id not in held and (m.view, m.stamp.epoch) == (below.current, getattr(below, "epoch", 0)):
                to = m.to if self.has_lists else self.views[m.view].members
                lacking = [q for q in to if str(m.id) not in self.oracle.deliveries[str(q), m.view]]
                self.oracle.demand("StabilityInv", not lacking, f"{p} has forgotten {m.id}, which {lacking} lack")
        self.unstable[p] = [m for m in self.unstable[p] if m.id in held]

    # -- The end --------------------------------------------------------------------------------

    def check_end(self) -> None:
        """When no move is left, check that the members of the last view have installed it, and lack nothing."""
        for p in [p for p in self.running if p not in self.members]:
            self.crash(p)  # it was excluded, so its site would shut down
        self.oracle.has_settled(set(map(str, self.members)))
        if self.only is not None:
            return
        everyone = self.shared.members
        survivors = [everyone[p] for p in self.members]
        # A message must reach all surviving destinations if a survivor has sent or delivered it. For a uniform one, it
        # is enough that anybody has delivered it.
        owed = [
            m
            for id, m in self.shared.multicasts.items()
            if id.sender in self.members
            or any(id in each.delivered for each in (everyone.values() if m.stamp.kind == "uniform" else survivors))
        ]
        for rules in survivors:
            rules.check_end(owed)
