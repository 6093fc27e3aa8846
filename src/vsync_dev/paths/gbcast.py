"""The harness of Gbcast, over Abcast, CbcastLists and Flush.

The effect BeginEpoch is meant for the layer above. Here it is ignored, as the state machine's variables show the epoch.

Spec: PathsGbcast.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import ClassVar

from vsync.effects import BeginEpoch, ProcessEffect
from vsync.messages import AllSettled, Close, Handover, Packet, Primitive, Settled, Taken
from vsync.modelcheck.tla.values import Value, function
from vsync.protocols.flush import FlushMachine
from vsync.protocols.gbcast import GbcastMachine, Mark
from vsync.types import Address
from vsync_dev.paths.graph import State, Step
from vsync_dev.paths.lists import AbcastHarness

_RECEIVING: dict[type, str] = {
    Close: "ReceiveClose",
    Settled: "ReceiveSettle",
    Handover: "ReceiveHandover",
    Taken: "ReceiveTaken",
    AllSettled: "ReceiveAllSettled",
}


class GbcastHarness(AbcastHarness):
    """The state machines of Gbcast."""

    decisions: ClassVar[frozenset[str]] = frozenset(
        {
            *(AbcastHarness.decisions - {"InstallInOrder"}),
            *("Close", "Settle", "DeliverRest", "End", "HandOver", "InstallNext"),
            *_RECEIVING.values(),
        }
    )
    machine_type: type[FlushMachine] = GbcastMachine

    def member(self, p: str) -> GbcastMachine:
        machine = self.machines[p]
        assert isinstance(machine, GbcastMachine)
        return machine

    def take_above(self, step: Step) -> None:
        match step:
            case ("Close", p):
                self.carry_out(p, self.member(p).close())
            case ("Settle", p):
                self.carry_out(p, self.member(p).settle_epoch())
            case ("DeliverRest", p, id):
                self.carry_out(p, self.member(p).deliver_rest(self.held(p, id)))
            case ("End", p):
                self.carry_out(p, self.member(p).end())
            case ("InstallNext", p):
                self.install(p)
            case ("HandOver", p, to):
                self.carry_out(p, self.member(p).hand_over(frozenset(self.addresses[q] for q in to)))
            case (str(name), p, q) if name in _RECEIVING.values():
                packet, _ = self.channels[q, p].pop(0)
                self.receive(p, self.addresses[q], packet)
            case _:
                super().take_above(step)

    def begin(self, p: str, n: int, to: frozenset[Address], kind: Primitive) -> list[ProcessEffect]:
        return self.member(p).begin_alone(n, to, "") if kind == "gbcast" else super().begin(p, n, to, kind)

    def observe(self, p: str, effect: ProcessEffect) -> None:
        if not isinstance(effect, BeginEpoch):  # the state machine's epoch shows it
            super().observe(p, effect)

    def receiving(self, packet: Packet) -> str:
        return _RECEIVING.get(type(packet)) or super().receiving(packet)

    def due_with_messages(self, p: str) -> Iterator[Step]:
        member = self.member(p)
        for step in super().due_with_messages(p):
            if step[0] != "InstallInOrder":
                yield step
            elif not member.gbcasts() and not member.beginnings():
                yield ("InstallNext", p)
        if member.current == 0:
            return
        if member.to_close():
            yield ("HandOver", p, self.set_value(member.contacts())) if member.large else ("Close", p)
        if member.may_settle():
            yield ("Settle", p)
        if member.all_settled() and not member.ready() and (m := member.next_of_rest()) is not None:
            yield ("DeliverRest", p, self.id_value(m.id))
        if member.may_end():
            yield ("End", p)

    def state(self) -> State:
        members = {p: self.member(p) for p in self.machines}
        return super().state() | {
            "closes": function({p: self.marks_of(member.closes) for p, member in members.items()}),
            "settles": function({p: self.marks_of(member.settles) for p, member in members.items()}),
            "awaited": function({p: self.set_value(frozenset(member.awaited)) for p, member in members.items()}),
        }

    def marks_of(self, marks: Iterable[Mark]) -> Value:
        return frozenset((self.names[q], k, e) for q, k, e in marks)

    def packet_value(self, p: str, packet: Packet) -> Value:
        match packet:
            case Close(epoch=e, messages=messages):
                return self.packet_record("close", packet.view, messages, time=(e,))
            case Settled(epoch=e):
                return self.packet_record("settle", packet.view, time=(e,))
            case Handover(epoch=e, messages=messages):
                return self.packet_record("handover", packet.view, messages, time=(e,))
            case Taken(epoch=e):
                return self.packet_record("taken", packet.view, time=(e,))
            case AllSettled(epoch=e):
                return self.packet_record("all settled", packet.view, time=(e,))
            case _:
                return super().packet_value(p, packet)


class LargeGbcastMachine(GbcastMachine):
    """A member to which a view of three is large, as in models with ``Few <- Two``."""

    def enter(self) -> list[ProcessEffect]:
        effects = super().enter()
        self.large = len(self.views[self.current].members) > 2
        return effects


class LargeGbcastHarness(GbcastHarness):
    """The state machines of Gbcast, in a view that counts as large."""

    machine_type: type[FlushMachine] = LargeGbcastMachine
