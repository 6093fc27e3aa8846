"""The quick way to what is due: members look only at some of the messages that they hold, and miss nothing.

The plain way is that of the specification: each decision looks at all messages. Whole runs must be the same both ways,
step by step.

Spec: the decisions of CbcastLists, Abcast and Gbcast.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable, Iterable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from support.drivers import settle
from vsync.dev.nodes.configuration import NodeConfiguration
from vsync.dev.nodes.run import run_nodes
from vsync.effects import ProcessEffect
from vsync.messages import Message, Predecessor
from vsync.protocols.abcast import AbcastMachine, ordered
from vsync.protocols.cbcast_lists import CbcastListsMachine, in_order
from vsync.protocols.context import behind, merged, told_by
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.held import Held
from vsync.sim import moves
from vsync.sim.campaign import configuration_for
from vsync.sim.simulation import Simulation
from vsync.sim.world import Line, World
from vsync.types import Address, Kind, MessageId


def ready(self: CbcastListsMachine) -> list[Message]:
    """Spec: CbcastLists!Ready."""
    held = [m for m in self.received.values() if self.present(m) and m.stamp.kind == "cbcast"]
    return in_order(m for m in held if self.deliverable(m))


def forgettable(self: CbcastListsMachine) -> set[MessageId]:
    """Spec: CbcastLists!Forget."""
    return {id for id, m in self.received.items() if self.stable(m) and not self.names_pending(m)}


def pending(machine: CbcastListsMachine, context: Iterable[Predecessor]) -> dict[MessageId, Predecessor]:
    """Spec: CbcastLists!Pending."""
    left = (replace(x, to=x.to - {machine.who}) if machine.has_delivered(x.id) else x for x in context)
    return {x.id: x for x in left if x.to}


def complete(self: CbcastListsMachine, m: Message, *, quick: Any = CbcastListsMachine.complete) -> Any:
    """Spec: CbcastLists!Complete."""
    before, effects = self.context, quick(self, m)
    self._context.named = pending(self, [x for x in merged(before, told_by(m)) if x.id in self.received])
    return effects


def begin(self: CbcastListsMachine, *arguments: Any, at_once: bool, quick: Any = CbcastListsMachine.begin) -> Any:
    """Spec: CbcastLists!Begin."""
    before, effects = self.context, quick(self, *arguments, at_once=at_once)
    self._context.named = pending(self, behind(before, effects[0].message))
    return effects


def carried(self: CbcastListsMachine, to: frozenset[Address]) -> tuple[Message, ...]:
    """Spec: CbcastLists!Carried."""
    unstable = [m for m in self.received.values() if m.view == self.current and not self.stable(m)]
    return tuple(in_order(unstable)) if any(not to <= m.to for m in unstable) else ()


def next_action(self: CbcastListsMachine) -> list[ProcessEffect] | None:
    """Look for each action at each step."""
    for act in (self.act_on_messages, self.act_on_flush, self.act_on_requests):
        if (taken := act()) is not None:
            return taken
    return None


def number(self: AbcastMachine, id: MessageId) -> int:
    """Spec: Abcast!Number."""
    if id in self.received and (own := self.received[id].stamp.number):
        return own
    return max((x.number for m in self.received.values() for x in m.stamp.after if x.id == id), default=0)


def queue(self: AbcastMachine) -> list[Message]:
    """Spec: Abcast!Queue."""
    held = (m for m in self.received.values() if ordered(m) and not self.has_delivered(m.id))
    return in_order(m for m in held if self.present(m) and self.who in m.to)


def next_by_number(self: AbcastMachine) -> Message | None:
    """Spec: Abcast!NextByNumber."""
    first = min(self.queue(), key=self.own_place, default=None)
    if first is None or not first.stamp.number or not self.deliverable(first):
        return None
    return first if first.stamp.kind != "uniform" or first.id in self.released else None


def may_order(self: AbcastMachine, m: Message) -> bool:
    """Spec: Abcast!MayOrder."""
    earlier = [x for x in self.received.values() if x.id < m.id]
    proposed = all(self.proposed(m.id, q) for q in m.to)
    return self._unordered_of_mine(m) and proposed and not any(map(self._unordered_of_mine, earlier))


def act_on_messages(self: AbcastMachine) -> list[ProcessEffect] | None:
    """Look for each action at each step."""
    if ready := self.ready():
        return self.deliver(ready[0])
    if (m := self.ready_in_order()) is not None:
        return self.deliver_in_order(m)
    if self.frozen:
        return None
    for m in self.queue():
        if self.may_propose(m):
            return self.propose(m)
        if self.may_note(m):
            return self.note(m)
    for m in in_order(m for m in self.received.values() if m.id.sender == self.who and ordered(m)):
        if self.may_order(m):
            return self.order(m)
        if self.may_release(m):
            return self.release(m)
    return None


PLAIN: dict[type, tuple[Callable[..., Any], ...]] = {
    CbcastListsMachine: (ready, carried, next_action, complete, begin),
    AbcastMachine: (number, queue, next_by_number, may_order, act_on_messages),
}


def steps(configuration: Any, seed: int) -> list[str]:
    """All lines of a run."""
    lines: list[str] = []
    if isinstance(configuration, NodeConfiguration):
        return b"".join(run_nodes(configuration, seed).traces).decode().splitlines()
    Simulation(configuration, seed, on_line=lambda line: lines.append(repr(line))).run()
    return lines


def look_at_all(patch: pytest.MonkeyPatch) -> None:
    """Have each decision look at all messages."""
    for machine, decisions in PLAIN.items():
        for decision in decisions:
            patch.setattr(machine, decision.__name__, decision)
    patch.setattr(CbcastListsMachine, "_forgettable", forgettable)
    patch.setattr(GbcastMachine, "settle", CbcastListsMachine.settle)
    patch.setattr(GroupsMachine, "is_next", lambda self, p: False)  # each multicast takes its turn


@pytest.mark.parametrize("seed", range(1, 13))
def test_the_quick_way_is_the_plain_way(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every step of a run is the same, with the same variables, if each decision looks at all messages."""
    on_nodes = NodeConfiguration(faults=(("crash", "isolation"),), all_steps=True)
    drawn = on_nodes if seed % 6 == 0 else configuration_for(seed)
    quick = steps(drawn, seed)
    look_at_all(monkeypatch)
    assert len(quick) > 100
    assert quick == steps(drawn, seed)


SITES = [Address.of_site(number) for number in (1, 2, 3)]
PROCESSES = [site.process(1) for site in SITES]
GROUPS = [Address(1, 1, number, Kind.GROUP) for number in (1, 2)]


def founded(on_line: Callable[[Line], None]) -> World:
    """Three sites with a process each: all are in one group, and the first two in another."""
    world = World(recording=True, on_line=on_line)
    world.make(moves.Found(sites=tuple(SITES)))
    for process in PROCESSES:
        world.make(moves.StartProcess(process=process))
    for name, members in (("all", PROCESSES), ("two", PROCESSES[:2])):
        for process in members:
            world.make(moves.JoinGroup(process=process, name=name))
            settle(world)
    return world


def played(program: list[tuple[Address, str, list[Address], int]]) -> list[str]:
    """All lines of a run in which processes multicast, with so many packets arriving after each."""
    lines: list[str] = []
    world = founded(lambda line: lines.append(repr(line)))
    for number, (process, kind, to, rounds) in enumerate(program):
        world.make(moves.Multicast(process=process, to=tuple(to), payload=f"m{number}", kind=kind))
        settle(world, rounds)
    settle(world)
    assert not [site.groups.waits_for() for site in world.sites.values() if site.groups.waits_for()]
    assert not [site.multicasts.received for site in world.sites.values() if site.multicasts.received]
    return lines


MULTICASTS = st.tuples(
    st.sampled_from(PROCESSES),
    st.sampled_from(["cbcast", "abcast", "abcast", "uniform", "uniform", "gbcast"]),
    st.lists(st.sampled_from([*GROUPS, *PROCESSES]), min_size=1, max_size=2, unique=True),
    st.integers(0, 3),
)


@given(st.lists(MULTICASTS, max_size=12))
def test_all_kinds_to_any_destinations_are_the_same_both_ways(program: Any) -> None:
    """Multicasts of all kinds that cross are delivered, and the steps are those of the plain way."""
    quick = played(program)
    with pytest.MonkeyPatch.context() as patch:
        look_at_all(patch)
        assert quick == played(program)


def test_what_is_held_can_be_stored() -> None:
    """A copy has the same messages, and knows the same about them."""
    who = Address.of_site(1)
    m = Message(id=MessageId(who, 1), view=1, to=frozenset({who, Address.of_site(2)}))
    held = Held(who, [m])
    copy = pickle.loads(pickle.dumps(held))
    assert copy == held == {m.id: m}
    assert copy.own == copy.cbcasts == {m.id: m}
