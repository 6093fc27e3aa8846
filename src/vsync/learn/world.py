"""The group of the lessons: one member at each site, whose state is the set of messages that it knows.

Spec: StateTransfer (``state``). Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Final

from vsync.messages import ProcessMessage
from vsync.sim.environment import moves
from vsync.sim.environment.application import Applications, Blocks, State
from vsync.sim.world import Pending, World
from vsync.types import Address, View

GROUP: Final = "group"


def name_of(address: Address | str) -> str:
    """What lessons call a site or a process: 2.1 and 2.1.1 are B, 2.1.2 is B2, and 2.2 is B'."""
    site, incarnation, number = [*map(int, str(address).split(".")), 1][:3]
    return chr(ord("A") + site - 1) + "'" * (incarnation - 1) + (str(number) if number > 1 else "")


class Notes:
    """The texts that a member has delivered, or was given."""

    def __init__(self, texts: Iterable[str] = (), origin: int = 0) -> None:
        self.texts, self.origin = {*texts}, origin

    def installed(self, view: View) -> None:
        """A view changes nothing."""

    def deliver(self, message: ProcessMessage) -> None:
        """Note a text."""
        self.texts.add(message.payload.text)

    def blocks(self) -> Blocks:
        """All texts in one block."""
        return (" ".join(sorted(self.texts)).encode(),)

    def digest(self) -> str:
        """The texts themselves, since they are few."""
        return f"{{{', '.join(sorted(self.texts))}}}"


class _Notebooks(Applications):
    def begin(self, process: Address, group: Address, origin: int = 0) -> State:
        return Notes((), origin)

    def restore(self, process: Address, group: Address, blocks: Blocks, origin: int) -> State:
        return Notes(b"".join(blocks).decode().split(), origin)


class LessonWorld(World):
    """A world in which only the checkers report violations: it does not assert a primary component itself."""

    after_move: Callable[[], object] | None = None

    def make(self, move: moves.Move, **notes: Any) -> list[Pending]:
        """Carry out a move, and then call ``after_move``."""
        try:
            return super().make(move, **notes)
        finally:
            if self.after_move:
                self.after_move()

    @classmethod
    def bootstrapped(cls, sites: int, *, recording: bool) -> LessonWorld:
        """Return a world of this many sites with the group, and no packet in flight."""
        world = cls(recording=recording, applications=_Notebooks())
        world.make(moves.Bootstrap(sites=tuple(Address.of_site(number + 1) for number in range(sites))))
        for site in sorted(world.sites):
            world.make(moves.StartProcess(process=site.process(1)))
            world.make(moves.JoinGroup(process=site.process(1), name=GROUP, with_state=True))
            while world.network.arriving() or world.timers:
                for source, to in (arriving := world.network.arriving()):
                    world.make(moves.Arrive(source=source, destination=to))
                for owner, timer in () if arriving else sorted(world.timers):
                    world.make(moves.Fire(owner=owner, timer=timer))
        return world

    def _check_primary(self, site: Address) -> None:
        pass
