"""Finds the packets of a recorded run, by making its moves again."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from vsync.check.narration import Names
from vsync.check.show.mechanism import Mechanism
from vsync.errors import InputError
from vsync.sim.replaying.narrator import Narrator
from vsync.sim.replaying.replay import NoMoves, Replay, Step
from vsync.sim.world import Line
from vsync.traces.format import open_trace
from vsync.types import Address


class NoPackets(InputError):
    """The packets of a trace cannot be found, so only its events can be drawn."""

    def __init__(self, reason: str) -> None:
        super().__init__(f"{reason}. Leave out --packets to draw and play its events.")
        self.reason = reason


def mechanism_of(path: Path | str, processes: list[str], names: Names | None = None) -> Mechanism:
    """Return the packets and protocol steps of a trace. Those of a site go to the first of its `processes`.

    Processes and messages are called by their `names`, if they have any.

    Raises:
        NoPackets: The trace has no moves, or its replay differs from it.
    """
    called = (names or Names()).of
    number = 0  # of the last line within its move

    def name_of(site: Address | str) -> str:
        return called(next((name for name in processes if f"{name}.".startswith(f"{site}.")), site))

    def observe(line: Line) -> None:
        nonlocal number
        number += 1
        if "event" in line:
            narrator.event(number)
        elif "action" in line:
            narrator.action(line)

    with open_trace(path) as reader:
        replay = Replay(reader, on_line=observe)
        narrator = Narrator(replay.world, name_of, lambda m: called(m.id))
        for step in _exact_steps(replay, reader.name):
            steps = narrator.mechanism.entries
            for index in range(narrator.move_began, len(steps)):  # count from the move's line in the file
                if isinstance(place := steps[index], int):
                    steps[index] = step.recorded[place - 2][0] if place - 2 < len(step.recorded) else None
            narrator.move_ended()
            number = 0
    narrator.mechanism.entries.extend(packet for _, packet in narrator.in_flight())
    return narrator.mechanism


def _exact_steps(replay: Replay, name: str) -> Iterator[Step]:
    try:
        for step in replay:
            if not step.exact:
                raise NoPackets(
                    f"{name}: line {step.line}: this version of vsync takes other steps than the trace has, "
                    "so its packets are unknown"
                )
            yield step
    except NoMoves:
        raise NoPackets(f"{name} has no moves of the simulator, so its packets are unknown") from None
