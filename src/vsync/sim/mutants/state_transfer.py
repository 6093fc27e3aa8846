"""Mutants of the state transfer to new members of a group.

Spec: the planted bugs of StateTransfer.
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Callable

from vsync.effects import TakeState, TransferEffect
from vsync.protocols.state_transfer import MemberMachine, StateTransferMachine
from vsync.protocols.state_transfer.blocks import Blocks
from vsync.protocols.state_transfer.inbox import Inbox, ProcessInput
from vsync.sim.mutants.planting import Planting, mutant
from vsync.types import Address


@mutant("StateTransfer", "", "Settling")
def asks_one_donor_only(plant: Planting) -> None:
    """A joiner does not ask another member when its donor fails."""
    plant.setattr(MemberMachine, "to_ask", lambda self: self.donor is None and bool(self.sources))


@mutant("StateTransfer", "state transfer", "StateAtJoin")
def gives_the_state_of_before(plant: Planting) -> None:
    """A member sends its first snapshot to all joiners, also to later ones."""
    state_taken = MemberMachine.state_taken
    first: dict[MemberMachine, Blocks] = {}

    def lazy(self: MemberMachine, view: int, blocks: Blocks) -> None:
        state_taken(self, view, first.setdefault(self, blocks))

    plant.setattr(MemberMachine, "state_taken", lazy)


@mutant("StateTransfer", "system", "StateAtJoin")
def goes_on_without_the_last_block(plant: Planting) -> None:
    """A joiner starts before the last block of the state has arrived."""

    def all_received(self: MemberMachine) -> bool:
        return self.total > 0 and len(self.blocks) >= max(1, self.total - 1)

    plant.setattr(MemberMachine, "all_received", property(all_received))


@mutant("StateTransfer", "", "StateAtJoin")
def hands_over_updates_before_the_state(plant: Planting) -> None:
    """Messages for a joiner are delivered before its state has arrived."""

    def through(self: Inbox, effect: ProcessInput) -> list[ProcessInput]:
        return [effect]

    plant.setattr(Inbox, "put", through)


@mutant("StateTransfer", "", "StateAtJoin")
def drops_what_waits_for_the_state(plant: Planting) -> None:
    """Messages that arrive for a joiner before its state are lost."""
    begin = Inbox.begin

    def forgetful(self: Inbox, group: Address, take: Callable[[int], list[TakeState]]) -> list[ProcessInput]:
        return [each for each in begin(self, group, take) if isinstance(each, TakeState)]

    plant.setattr(Inbox, "begin", forgetful)


@mutant("StateTransfer", "", "StateAtJoin")
def founds_a_state_though_others_have_it(plant: Planting) -> None:
    """A joiner starts with an empty state once its donor is gone."""

    def alone(self: MemberMachine) -> bool:
        return not self.sources or self.donor not in (None, self.sources[0])

    plant.setattr(MemberMachine, "alone", alone)


@mutant("StateTransfer", "system", "Settling")
def says_nothing_when_done(plant: Planting) -> None:
    """A joiner does not announce that it has its state, so the others keep their copies forever."""
    plant.setattr(MemberMachine, "audience", lambda self: ())


@mutant("StateTransfer", "", "StateAtJoin")
def takes_blocks_as_they_come(plant: Planting) -> None:
    """Blocks are accepted in any order, and repeated ones again."""
    plant.setattr(MemberMachine, "takes", lambda self, number, transfer: not self.complete)


@mutant("StateTransfer", "", "Settling")
def a_break_is_not_noticed(plant: Planting) -> None:
    """When the bulk channel breaks, the joiner keeps waiting for it."""

    def broken(self: MemberMachine, kept: bool) -> list[TransferEffect]:
        return []

    plant.setattr(MemberMachine, "break_off", broken)


@mutant("StateTransfer", "", "Settling")
def the_oldest_joiner_is_not_the_first(plant: Planting) -> None:
    """The youngest joiner is served first, so the oldest and the youngest wait for each other."""

    def turn(self: MemberMachine, joiner: Address) -> bool:
        return all(self.view.rank(joiner) >= self.view.rank(other) for other in self.pending)

    plant.setattr(MemberMachine, "turn", turn)


@mutant("StateTransfer", "state transfer", "NothingLeftBehindInv")
def remembers_groups_that_are_over(plant: Planting) -> None:
    """A packet that arrives after the last view of its group is kept forever."""
    plant.setattr(StateTransferMachine, "_has_ended", lambda self, group, groups: False)


@mutant("StateTransfer", "state transfer", "LostOnlyWithAllProp")
def founds_a_state_when_its_donor_is_gone(plant: Planting) -> None:
    """A joiner that loses its donor starts a new state, although an older member still has the old one."""
    plant.setattr(MemberMachine, "alone", lambda self: self.donor is not None and self.to_ask())
