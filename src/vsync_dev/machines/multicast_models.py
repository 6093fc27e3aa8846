"""The Hypothesis state machines of the multicast protocols: CBCAST in one group, and all kinds to lists."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from vsync.actions import ActionTaken
from vsync.effects import CompleteFlush, Deliver, InstallView, ProcessEffect, RecordMulticast, Send, SetTimer
from vsync.messages import Message, Primitive
from vsync.protocols.cbcast import CbcastMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.site.indexed_multicast import IndexedMulticast
from vsync.types import Address, View
from vsync_dev.machines.agreed_views import AgreedViews
from vsync_dev.machines.list_oracle import ListOracle
from vsync_dev.machines.strategies import held_up, one_of, some_of


class CbcastSearch(AgreedViews):
    """State machines of CBCAST."""

    def __init__(self) -> None:
        super().__init__()
        self.machines: dict[Address, CbcastMachine] = {}
        self.timers: set[tuple[Address, str]] = set()
        self.crash_after: dict[Address, int] = {}
        self.tickets = 0
        self.payloads = 0

    # -- Steps ----------------------------------------------------------------------------------

    def step(self, p: Address, take: Callable[[], list[ProcessEffect]]) -> None:
        """Let a process take a step, and carry out its effects up to a planned crash."""

        def taken() -> None:
            effects = take()
            strike = self.crash_after.pop(p, None) if effects else None
            for effect in effects[:strike]:
                self.carry_out(p, effect)
            if strike is not None:
                self.stop(p)
            self.oracle.between_moves()
            for q in sorted(self.running):
                self.check(q)

        self.attempt(taken)

    def carry_out(self, p: Address, effect: ProcessEffect) -> None:
        match effect:
            case Send(to=to, packet=packet):
                for q in to:
                    if q in self.running:
                        self.channels.send(p, q, packet)
            case RecordMulticast(message=m):
                self.oracle.multicasts(str(p), str(m.id), str(m.payload))
            case Deliver(message=m):
                self.oracle.delivers(str(p), str(m.id))
            case InstallView(view=view):
                self.oracle.installs(str(p), view.id, tuple(str(q) for q in view.members))
            case CompleteFlush(ticket=ticket):
                self.oracle.flush_returns(str(p), ticket)
            case SetTimer(timer=timer):
                self.timers.add((p, timer))
            case ActionTaken():
                pass

    def check(self, p: Address) -> None:
        """Check that p counts its deliveries, and forgets only messages that all members have delivered."""
        machine = self.machines[p]
        view = machine.below.view
        if view is None:
            return
        deliveries = {q: self.oracle.deliveries[str(q), view.id] for q in view.members}
        senders = [self.oracle.origin[m][0] for m in deliveries[p]]
        counts = tuple(senders.count(str(q)) for q in view.members)
        self.demand("Counts", machine.time == counts, f"{p} counts {machine.time} and has delivered {counts}")
        held = {str(m) for m in machine.below.received}
        for m in deliveries[p]:
            lacking = [q for q, delivered in deliveries.items() if m not in delivered]
            self.demand("StabilityInv", m in held or not lacking, f"{p} has forgotten {m}, which {lacking} lack")

    def start(self, p: Address) -> None:
        super().start(p)
        self.machines[p] = CbcastMachine(p, recording=False)

    def stop(self, p: Address) -> None:
        super().stop(p)
        self.crash_after.pop(p, None)
        self.timers = {timer for timer in self.timers if timer[0] != p}

    def tells(self, p: Address, view: View, continuing: tuple[Address, ...]) -> None:
        self.step(p, lambda: self.machines[p].told(view, continuing))

    def arrive_at(self, p: Address, q: Address) -> None:
        packet = self.channels.take(q, p)
        self.step(p, lambda: self.machines[p].packet_received(q, packet))

    # -- Rules ----------------------------------------------------------------------------------

    @rule(data=st.data(), times=st.integers(1, 3))
    @precondition(lambda self: self.running)
    def multicast(self, data: Any, times: int) -> None:
        """Processes multicast.  Spec: Cbcast!Multicast."""
        for _ in range(times):
            if self.running:
                self.multicast_from(one_of(data, self.running, "process"))

    def multicast_from(self, p: Address) -> None:
        self.payloads += 1
        payload = f"m{self.payloads}"
        self.oracle.asks(str(p), payload)
        self.step(p, lambda: self.machines[p].multicast(payload))

    @rule(data=st.data())
    @precondition(lambda self: self.running)
    def call_flush(self, data: Any) -> None:
        """A process calls the primitive flush.  Spec: Cbcast!Flushed."""
        p = one_of(data, self.running, "process")
        self.tickets += 1
        ticket = self.tickets
        self.oracle.calls_flush(str(p), ticket)
        self.step(p, lambda: self.machines[p].flush(ticket))

    @rule(data=st.data(), packets=st.integers(1, 4))
    @precondition(lambda self: self.channels.waiting())
    def arrive(self, data: Any, packets: int) -> None:
        """The next packets of a channel arrive, with all their immediate consequences."""
        q, p = one_of(data, self.channels.waiting(), "channel")
        for _ in range(packets):
            if self.channels.packets[q, p]:
                self.arrive_at(p, q)

    @rule(data=st.data(), rounds=st.integers(1, 6))
    @precondition(lambda self: self.channels.waiting())
    def arrive_everywhere(self, data: Any, rounds: int) -> None:
        """For several rounds, one packet arrives in each channel, except in those that are held up."""
        held = held_up(data, [(p, q) for p in sorted(self.running) for q in sorted(self.running) if p != q])
        for _ in range(rounds):
            for q, p in self.channels.waiting():
                if (q, p) not in held and self.channels.packets[q, p]:
                    self.arrive_at(p, q)

    @rule(data=st.data())
    @precondition(lambda self: self.timers)
    def acknowledge(self, data: Any) -> None:
        """A process acknowledges its deliveries.  Spec: Cbcast!Acknowledge."""
        self.fire(*one_of(data, self.timers, "timer"))

    def fire(self, p: Address, timer: str) -> None:
        self.timers.discard((p, timer))
        self.step(p, lambda: self.machines[p].timer_fired(timer))

    @rule(data=st.data(), effects=st.integers(0, 6))
    @precondition(lambda self: len(self.stayers()) > 1)
    def crash_during(self, data: Any, effects: int) -> None:
        """A process will crash in the middle of its next step.  Spec: Flush!Crash, Flush!Lose."""
        self.crash_after[one_of(data, self.running, "process")] = effects

    # -- The end --------------------------------------------------------------------------------

    def calm_round(self) -> bool:
        """Let timers go off, too."""
        timers = sorted(self.timers)
        for timer in timers:
            if timer in self.timers:
                self.fire(*timer)
        return super().calm_round() or bool(timers)


KINDS = ("cbcast", "cbcast", "abcast", "abcast", "uniform", "gbcast")


class OrderingSearch(CbcastSearch):
    """State machines of all kinds of multicast."""

    kinds: tuple[str, ...] = KINDS

    def __init__(self) -> None:
        super().__init__()
        self.oracle: ListOracle = ListOracle(self.only)
        self.members_of: dict[Address, GbcastMachine] = {}
        self.oracle.holds = lambda q, m: any(
            str(who) == q and m in {str(held) for held in each.received} for who, each in self.members_of.items()
        )

    def carry_out(self, p: Address, effect: ProcessEffect) -> None:
        match effect:
            case RecordMulticast(message=Message() as m):
                to = frozenset(str(q) for q in m.to)
                self.oracle.begins(str(p), str(m.id), str(m.payload), to, m.stamp.kind)
            case _:
                super().carry_out(p, effect)

    def check(self, p: Address) -> None:
        """Check that p forgets only messages that all destinations have delivered, and does not name them."""
        machine = self.members_of[p]
        if machine.view is None:
            return
        forgotten = sorted(x.id for x in machine.context if x.id not in machine.received)
        self.demand("NamedInv", not forgotten, f"{p} has others wait for {forgotten}, which it does not hold")
        here = machine.current
        for m in self.oracle.deliveries[str(p), here]:
            if m in {str(held) for held in machine.received} or self.oracle.kind[m] == "gbcast":
                continue
            lacking = [q for q in sorted(self.oracle.to[m]) if m not in self.oracle.deliveries[q, here]]
            lost = [q for q in lacking if machine.epoch == 0 or not self.oracle.holds(q, m)]
            self.demand("StabilityInv", not lost, f"{p} has forgotten {m}, which {lost} lack")

    def new_machine(self, p: Address) -> GbcastMachine:
        """The machine that sites run. Another test compares it with the plain one."""
        return IndexedMulticast(p, recording=False)

    def start(self, p: Address) -> None:
        super().start(p)
        self.members_of[p] = self.new_machine(p)
        self.machines[p] = self.members_of[p]  # type: ignore[assignment]

    def multicast_from(self, p: Address) -> None:
        self.multicast_to(p, None, "cbcast")

    def multicast_to(self, p: Address, to: tuple[Address, ...] | None, kind: Primitive) -> None:
        self.payloads += 1
        payload = f"m{self.payloads}"
        self.oracle.asks(str(p), payload)
        self.step(p, lambda: self.members_of[p].multicast(payload, to, kind))

    @rule(data=st.data(), times=st.integers(1, 3))
    @precondition(lambda self: self.running)
    def multicast_to_some(self, data: Any, times: int) -> None:
        """Members multicast to lists, in any kind of order."""
        for _ in range(times):
            if not self.running:
                return
            p = one_of(data, self.running, "member")
            kind = data.draw(st.sampled_from(self.kinds), label="kind")
            everyone = data.draw(st.booleans(), label="to all")
            to = None if everyone else some_of(data, self.members, "to") or (p,)
            self.multicast_to(p, to, kind)


class FewKinds(OrderingSearch):
    """Only CBCASTs to lists, so that causal chains get long."""

    kinds = ("cbcast",)
