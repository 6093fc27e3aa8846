"""The broken protocols of the lessons: those in `vsync.sim.mutants`, and some mistakes that beginners make."""

from __future__ import annotations

import contextlib
import copy
from collections import defaultdict
from collections.abc import Iterator
from difflib import get_close_matches
from typing import Any, Final

from vsync.effects import ForProcess, InstallView, TakeState
from vsync.errors import InputError
from vsync.learn.world import LessonWorld
from vsync.messages import Message, NumberGiven
from vsync.protocols.abcast import AbcastMachine, numbered
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.protocols.flush import FlushMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups import changes
from vsync.protocols.site_views import agreement
from vsync.sim.environment import moves
from vsync.sim.environment.application import Blocks
from vsync.sim.environment.processes import Processes
from vsync.sim.mutants import abcast, cbcast_lists, flush, gbcast, groups, site_views, state_transfer
from vsync.sim.mutants.planting import MUTANTS, Patch, Planting
from vsync.types import Address, Group, MessageId, View

RIGHT: Final = "right"
IN_PLAIN_WORDS: Final = {
    "forwards_nothing": "Survivors pass nothing on.",
    "waits_for_no_predecessor": "A message does not wait for its causes.",
    "ignores_what_is_pending": "A message without a final number holds up no other.",
    "takes_one_for_all": "A member forgets a message as soon as one other member has acknowledged it.",
    "installs_after_flush": "The next view is installed after one round: nobody waits for Ready.",
}
"""What is wrong with those mutants whose docstrings a beginner cannot read."""


def remember_each_delivery(plant: Planting) -> defaultdict[Address, set[MessageId]]:
    """Let sites know which messages they have delivered, and not only how many: so one may come after a later one."""
    done, complete = defaultdict[Address, set[MessageId]](set), CbcastListsMachine.complete

    def completing(self: CbcastListsMachine, m: Message) -> Any:
        effects = complete(self, m)
        done[self.who].add(m.id)
        return effects

    plant.setattr(CbcastListsMachine, "complete", completing)
    plant.setattr(CbcastListsMachine, "has_delivered", lambda self, id: id.sender == self.who or id in done[self.who])
    return done


def delivers_what_arrives(plant: Planting) -> None:
    """A message is delivered as soon as it arrives."""
    remember_each_delivery(plant)
    plant.setattr(CbcastListsMachine, "deliverable", lambda self, m: not self.has_delivered(m.id))


def trusts_one_counter(plant: Planting) -> None:
    """Lamport's clock alone decides: a message waits only if its stamp is more than one above the counter."""
    counters, stamps = defaultdict[Address, int](int), dict[MessageId, int]()
    begin, complete = CbcastListsMachine.begin, CbcastListsMachine.complete

    def beginning(self: CbcastListsMachine, n: int, *rest: Any, **named: Any) -> Any:
        stamps[MessageId(self.who, n)] = counters[self.who] = counters[self.who] + 1
        return begin(self, n, *rest, **named)

    def completing(self: CbcastListsMachine, m: Message) -> Any:
        counters[self.who] = max(counters[self.who], stamps[m.id])
        return complete(self, m)

    def deliverable(self: CbcastListsMachine, m: Message) -> bool:
        return not self.has_delivered(m.id) and stamps[m.id] <= counters[self.who] + 1

    for name, method in (("begin", beginning), ("complete", completing), ("deliverable", deliverable)):
        plant.setattr(CbcastListsMachine, name, method)


def names_one_cause(plant: Planting) -> None:
    """A message waits only for its sender's earlier ones, and for the last one that its sender had received."""
    last, causes = dict[Address, MessageId](), dict[MessageId, set[MessageId]]()
    begin, complete = CbcastListsMachine.begin, CbcastListsMachine.complete

    def beginning(self: CbcastListsMachine, n: int, *rest: Any, **named: Any) -> Any:
        own = {id for id in causes if id.sender == self.who}
        causes[MessageId(self.who, n)] = own | ({last[self.who]} if self.who in last else set())
        return begin(self, n, *rest, **named)

    def completing(self: CbcastListsMachine, m: Message) -> Any:
        if m.id.sender != self.who:
            last[self.who] = m.id
        return complete(self, m)

    def deliverable(self: CbcastListsMachine, m: Message) -> bool:
        return not self.has_delivered(m.id) and all(map(self.has_delivered, causes[m.id]))

    for name, method in (("begin", beginning), ("complete", completing), ("deliverable", deliverable)):
        plant.setattr(CbcastListsMachine, name, method)


def takes_the_last_proposal(plant: Planting) -> None:
    """The final number is the proposal that arrives last, not the highest."""

    def order(self: AbcastMachine, m: Message) -> Any:
        *_, number = self.proposals[m.id].values()
        self.store(numbered(m, number))
        self.clock = max(self.clock, number)
        return self.send(tuple(sorted(m.to)), NumberGiven(view=self.current, id=m.id, number=number))

    plant.setattr(AbcastMachine, "order", order)


def asks_one_member(plant: Planting) -> None:
    """The sender of a GBCAST delivers it as soon as one other member has answered with Close."""
    may_settle, all_settled = GbcastMachine.may_settle, GbcastMachine.all_settled

    def has_one_answer(self: GbcastMachine) -> bool:
        return len(self.closes) > 1 and any(m.id.sender == self.who for m in self.gbcasts())

    def has_settled(self: GbcastMachine) -> bool:
        return any(who == self.who for who, _, _ in self.settles)

    def settles(self: GbcastMachine) -> bool:
        return may_settle(self) or (has_one_answer(self) and not has_settled(self))

    def ends(self: GbcastMachine) -> bool:
        return all_settled(self) or (has_one_answer(self) and has_settled(self))

    plant.setattr(GbcastMachine, "may_settle", settles)
    plant.setattr(GbcastMachine, "all_settled", ends)


def takes_half_for_a_majority(plant: Planting) -> None:
    """Half of the votes are enough for a new view."""
    plant.setattr(agreement, "majority", lambda part, whole: 2 * len({*part} & {*whole}) >= len(whole))


def believes_every_time_out(plant: Planting) -> None:
    """A site excludes whom it suspects, without a majority."""
    plant.setattr(agreement, "majority", lambda part, whole: True)


def skips_an_outdated_view(plant: Planting) -> None:
    """If a process asks to join during a view change, the members on its computer skip the view, except on A's."""
    make, report_view, skipping = LessonWorld.make, changes.report_view, set[Address]()

    def making(self: LessonWorld, move: moves.Move, **named: Any) -> Any:
        site = move.process.at if isinstance(move, moves.JoinGroup) else None
        if site and site != min(self.sites) and self.sites[site].multicasts.closing:
            skipping.add(site)
        return make(self, move, **named)

    def reporting(self: Any, group: Group, old: View, left: Any) -> Any:
        skipped = {member for member in old.members if member.at in skipping}
        skipping.discard(self.who)
        return [
            each
            for each in report_view(self, group, old, left)
            if not (isinstance(each, ForProcess) and isinstance(each.effect, InstallView) and each.process in skipped)
        ]

    plant.setattr(LessonWorld, "make", making)
    plant.setattr(changes, "report_view", reporting)


def installs_at_once(plant: Planting) -> None:
    """The new view is installed as soon as it is agreed, before the flush."""
    plant.setattr(FlushMachine, "has_readies", lambda self, k: True)


def takes_the_state_too_early(plant: Planting) -> None:
    """A joiner gets the state of the moment in which it asked, not that of its first view."""
    make, snapshot, early = LessonWorld.make, Processes.snapshot, {}

    def making(self: LessonWorld, move: moves.Move, **named: Any) -> Any:
        if isinstance(move, moves.JoinGroup):
            early.update(copy.deepcopy(self.states))
        return make(self, move, **named)

    def stale(self: Processes, effect: TakeState) -> Blocks:
        blocks, state = snapshot(self, effect), early.get((effect.process, effect.group))
        return state.blocks() if state else blocks

    plant.setattr(LessonWorld, "make", making)
    plant.setattr(Processes, "snapshot", stale)


def right(plant: Planting) -> None:
    """The protocols as they are."""


_OWN = (
    right,
    delivers_what_arrives,
    trusts_one_counter,
    names_one_cause,
    takes_the_last_proposal,
    asks_one_member,
    takes_half_for_a_majority,
    believes_every_time_out,
    skips_an_outdated_view,
    installs_at_once,
    takes_the_state_too_early,
)


def listed_mistakes() -> dict[str, list[str]]:
    """Return the names of the broken protocols by their modules, beginning with those that are made for lessons."""
    listed = {__name__: [patch.__name__ for patch in _OWN if patch is not right]}
    for module in (cbcast_lists, abcast, gbcast, flush, site_views, groups, state_transfer):
        listed[module.__name__] = [name for name, each in MUTANTS.items() if each.patch.__module__ == module.__name__]
    return listed


def protocol(name: str) -> Patch:
    """Return the patch for a protocol, whose docstring says what is wrong. Raises ``InputError`` if it is unknown."""
    known = {name: mutant.patch for name, mutant in MUTANTS.items()} | {patch.__name__: patch for patch in _OWN}
    if name not in known:
        near = " or ".join(get_close_matches(name, known, 2, 0))
        raise InputError(f"unknown protocol {name!r}: use {RIGHT}, or the name of a mutant. Did you mean {near}?")
    return known[name]


def mistake_in(name: str) -> str:
    """Say what is wrong with a protocol."""
    return IN_PLAIN_WORDS.get(name, protocol(name).__doc__ or "")


@contextlib.contextmanager
def planted(patch: Patch) -> Iterator[None]:
    """Apply a patch to the state machines for the duration of the block, for one run."""
    planting = Planting()
    try:
        patch(planting)
        yield
    finally:
        planting.undo()
