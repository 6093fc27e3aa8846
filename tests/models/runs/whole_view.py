"""Seeded runs of CBCAST to the whole view: the textbook protocol, which sites do not run.

Processes multicast, call ``flush`` and learn of new views, which this module decides by itself. Some crash, also in the
middle of a step, and some working ones are excluded. Then the faults stop, and the run must settle. The trace holds its
service events.

Spec: Cbcast, FlushEnvironment.
Paper: Birman and Joseph 1987, section 3.1; Birman, Schiper, Stephenson 1991.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable
from random import Random
from typing import Any, Final

from models.runs.recorded.draft import Line
from models.runs.recorded.machine_network import ROUNDS_MAX, Effect, MachineNetwork
from vsync.effects import CompleteFlush, Deliver, InstallView, RecordMulticast
from vsync.messages import Message
from vsync.protocols.cbcast import CbcastMachine
from vsync.types import Address, View

PROCESSES_MAX: Final = 7
MOVES: Final = 80


class WholeViewRun(MachineNetwork):
    """One run. ``on_line`` is called with each service event."""

    def __init__(self, seed: int, on_line: Callable[[Line], object]) -> None:
        super().__init__()
        self.chance = Random(f"whole view {seed}")
        self.on_line = on_line
        self.machines: dict[Address, CbcastMachine] = {}  # of the running processes
        self.started = 0
        self.views: list[View] = []
        self.crash_after: dict[Address, int] = {}  # how many effects of its next step a process survives
        self.requested: dict[Address, int] = defaultdict(int)
        self.begun: dict[Address, list[Message]] = defaultdict(list)
        self.flushes: dict[tuple[Address, int], int] = {}  # for each call of flush, the number of earlier multicasts
        self._agree((), joiners=self.chance.randint(3, 5))
        self.immortal = self.chance.choice(self.views[0].members)  # it connects all views, as a majority would

    def run(self) -> str:
        """Make the run; return why it has not settled, or ""."""
        for p in self.views[0].members:
            self._tell(p)
        weights = {
            self._multicast: 8, self._flush: 2, self._arrive_some: 24, self._fire_one: 5, self._tell_one: 6,
            self._change_view: 2, self._crash: 1, self._crash_during_a_step: 1,
        }  # fmt: skip
        for move in self.chance.choices([*weights], [*weights.values()], k=MOVES):
            move()
        return self._unsettled() if any(not self.next_round() for _ in range(ROUNDS_MAX)) else "it never settles"

    # -- Random moves ---------------------------------------------------------------------------

    def _multicast(self) -> None:
        p = self.chance.choice([*self.machines])
        self.requested[p] += 1
        self.carry_out(p, self.machines[p].multicast(f"m{self.requested[p]}"))

    def _flush(self) -> None:
        p = self.chance.choice([*self.machines])
        ticket = max((ticket for _, ticket in self.flushes), default=0) + 1
        self.flushes[p, ticket] = self.requested[p]
        self.carry_out(p, self.machines[p].flush(ticket))

    def _arrive_some(self) -> None:
        if channels := self.network.arriving():
            channel = self.chance.choice(channels)
            for _ in range(self.chance.randint(1, 4)):
                if self.network.waiting(*channel):
                    self.arrive(*channel)

    def _fire_one(self) -> None:
        if self.timers:
            self.fire(*self.chance.choice(sorted(self.timers)))

    def _tell_one(self) -> None:
        if late := [p for p in self.machines if self._next_view(p)]:
            self._tell(self.chance.choice(late))

    def _change_view(self) -> None:
        """Agree on the next view: without crashed members, without a working one, or with a new one."""
        staying = self._survivors()
        if self.chance.random() < 0.3 and len(staying) > 2:
            staying.remove(self._victim(staying))
        joins = self.chance.random() < 0.5 and self.started < PROCESSES_MAX
        if joins or tuple(staying) != self.views[-1].members:
            self._agree(staying, joiners=joins)

    def _crash(self) -> None:
        """A process crashes, and some of what it sent last is lost."""
        if len(self._survivors()) > 2:
            self._stop(p := self._victim(self.machines))
            for q in self.machines:
                self.network.shorten(p, q, self.chance.randint(0, self.network.waiting(p, q)))

    def _crash_during_a_step(self) -> None:
        if len(self._survivors()) > 2:
            self.crash_after[self._victim(self.machines)] = self.chance.randint(0, 5)

    def _victim(self, processes: Iterable[Address]) -> Address:
        return self.chance.choice([p for p in processes if p != self.immortal])

    # -- Settling -------------------------------------------------------------------------------

    def next_round(self) -> bool:
        """Also exclude crashed members, and announce all views."""
        if tuple(survivors := self._survivors()) != self.views[-1].members:
            self._agree(survivors, joiners=0)
        late = [p for p in self.machines if self._next_view(p)]
        for p in late:
            self._tell(p)
        return super().next_round() or bool(late)

    def _unsettled(self) -> str:
        view = self.views[-1]
        for p in self._survivors():
            machine = self.machines[p]
            if machine.below.current != view.id:
                return f"{p} is in view {machine.below.current} and not in {view.id}"
            if machine.outgoing or machine.below.received:
                return f"{p} holds {sorted(machine.below.received)}, which all have"
            if tickets := [ticket for who, ticket in self.flushes if who == p]:
                return f"calls of flush have not returned at {p}: {tickets}"
        return ""

    # -- Views ----------------------------------------------------------------------------------

    def _survivors(self) -> list[Address]:
        return [p for p in self.views[-1].members if p in self.machines]

    def _agree(self, staying: Iterable[Address], joiners: int) -> None:
        new = [Address.of_site(self.started + number + 1).process(1) for number in range(joiners)]
        self.started += joiners
        self.machines |= {p: CbcastMachine(p, recording=False) for p in new}
        self.views.append(View(id=len(self.views) + 1, members=(*staying, *new)))

    def _next_view(self, p: Address) -> View | None:
        known = self.machines[p].below.known
        return next((view for view in self.views if p in view.members and known in (0, view.id - 1)), None)

    def _tell(self, p: Address) -> None:
        if view := self._next_view(p):
            before = self.views[view.id - 2].members if view.id > 1 else ()
            self.carry_out(p, self.machines[p].told(view, tuple(q for q in view.members if q in before)))

    def _stop(self, p: Address) -> None:
        del self.machines[p]
        self.disconnect(p)
        self.event("crash", p)

    # -- State machines -------------------------------------------------------------------------

    def runs(self, who: Address) -> bool:
        return who in self.machines

    def received(self, who: Address, source: Address, packet: Any) -> Iterable[Effect]:
        return self.machines[who].packet_received(source, packet)

    def fired(self, who: Address, timer: str) -> Iterable[Effect]:
        return self.machines[who].timer_fired(timer)

    def carry_out(self, who: Address, effects: Iterable[Effect]) -> None:
        """Carry out the effects of a step, up to the crash of its process if one is due."""
        effects = list(effects)
        survived = self.crash_after.pop(who, None) if effects else None
        super().carry_out(who, effects[:survived])
        if survived is not None:
            self._stop(who)

    def observe(self, who: Address, effect: Effect) -> None:
        match effect:
            case RecordMulticast(message=Message() as m):
                self.begun[who].append(m)
                self.event("multicast", who, message=str(m.id))
            case Deliver(message=m):
                self.event("deliver", who, message=str(m.id), sender=str(m.id.sender))
            case InstallView(view=view):
                self.event("install", who, view=view.as_json())
            case CompleteFlush(ticket=ticket):
                for m in self.begun[who][: self.flushes.pop((who, ticket), 0)]:
                    self.event("safe", who, message=str(m.id))

    def event(self, event: str, process: Address, **fields: Any) -> None:
        self.on_line({"event": event, "process": str(process)} | fields)
