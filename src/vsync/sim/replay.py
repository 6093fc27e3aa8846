"""Replay: makes the moves of a recorded run again, and compares the new trace with the recorded one.

The world uses neither a clock nor random numbers, so the same moves give the same lines, byte for byte in canonical
form. The first line that differs ends the replay.

If the last line of the trace is incomplete, the replay stops there, and further lines of the world are no difference.

See `vsync.sim.moves`. Paper: 2.4.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from attrs import frozen

from vsync.errors import InputError, VsyncError
from vsync.sim.initial_world import world_of
from vsync.sim.moves import Move, move_as_json, move_from_json
from vsync.sim.world import Line
from vsync.traces.format import TraceReader
from vsync.traces.writer import encoded

Numbered = tuple[int, Line]


@frozen(kw_only=True)
class Difference:
    """The first difference between a trace and its replay.

    ``expected`` is the recorded content of ``line``, and ``came`` that of the replay; None means that there is no line.
    """

    line: int
    expected: Line | None
    came: Line | None

    def __str__(self) -> str:
        return f"line {self.line}: expected {_shown(self.expected)}, but came {_shown(self.came)}"


@frozen(kw_only=True)
class Step:
    """One replayed move.

    ``line`` is its line in the trace; ``at_ms`` its virtual time, if recorded; ``lines`` are the lines that the move
    produced; ``error`` describes the exception that it raised, if any.
    """

    line: int
    move: Move
    at_ms: int | None
    lines: tuple[Numbered, ...]
    difference: Difference | None
    error: str

    @property
    def exact(self) -> bool:
        """Whether the replay of this move is the same as the record."""
        return self.difference is None and not self.error


def replay(reader: TraceReader) -> Iterator[Step]:
    """Replays a trace, and yields each move, until the end or the first difference.

    Raises ``InputError`` if the trace has no moves, or a line is not valid.
    """
    came: list[Line] = []
    world = world_of(reader.header.configuration, on_line=came.append)
    for recorded, last in _by_move(reader):
        line, fields = recorded[0]
        move = _move(reader, line, fields)
        notes = {name: value for name, value in fields.items() if name not in move_as_json(move)}
        came.clear()
        error = ""
        try:
            world.make(move, **notes)
        except Exception as raised:  # a failed assertion, or a move that cannot be made: both belong to the result
            error = in_words(raised)
        difference = _difference(recorded, came, cut_off=last and reader.truncated)
        at_ms = notes.get("at_ms")
        step = Step(
            line=line,
            move=move,
            at_ms=at_ms if isinstance(at_ms, int) else None,
            lines=tuple((line + index, each) for index, each in enumerate(came) if index),
            difference=difference,
            error=error,
        )
        yield step
        if not step.exact:
            return


def in_words(error: Exception) -> str:
    """Describe an exception in one line: its class, its message, and where it was raised."""
    if isinstance(error, VsyncError):
        return str(error)
    place, where = error.__traceback__, ""
    while place is not None:
        module = place.tb_frame.f_globals.get("__name__", "?")
        where = f" in {module}.{place.tb_frame.f_code.co_qualname}, line {place.tb_lineno}"
        place = place.tb_next
    return f"{type(error).__name__}{f' ({error})' if str(error) else ''}{where}"


def _by_move(reader: TraceReader) -> Iterator[tuple[list[Numbered], bool]]:
    """Yield each move with the lines up to the next move, and whether it is the last one."""
    recorded: list[Numbered] = []
    for line, fields in reader.objects():
        if "move" in fields:
            if recorded:
                yield recorded, False
            recorded = [(line, fields)]
        elif recorded:
            recorded.append((line, fields))
        else:
            raise InputError(
                f"{reader.name}: line {line}: expected a move of the environment, but came {_shown(fields)}: "
                "only a trace with moves can be replayed; record one with vsync simulate, "
                "without --service-only"
            )
    if not recorded:
        raise InputError(
            f"{reader.name}: expected moves of the environment, but the trace has no lines after its header: "
            "record one with vsync simulate"
        )
    yield recorded, True


def _move(reader: TraceReader, line: int, fields: dict[str, Any]) -> Move:
    try:
        return move_from_json(fields)
    except InputError as error:
        raise InputError(f"{reader.name}: line {line}: {error}; record the trace again") from error


def _difference(recorded: list[Numbered], came: list[Line], *, cut_off: bool) -> Difference | None:
    """The first recorded line that differs from the replay, or None if all are the same."""
    for (line, expected), produced in zip(recorded, came, strict=False):
        if encoded(expected) != encoded(produced):
            return Difference(line=line, expected=expected, came=produced)
    if len(came) < len(recorded):
        line, expected = recorded[len(came)]
        return Difference(line=line, expected=expected, came=None)
    if len(came) > len(recorded) and not cut_off:
        return Difference(line=recorded[-1][0] + 1, expected=None, came=came[len(recorded)])
    return None


def _shown(fields: Line | None) -> str:
    return "nothing" if fields is None else encoded(fields).decode().rstrip("\n")
