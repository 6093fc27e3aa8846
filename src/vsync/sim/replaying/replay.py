"""Replay: makes the moves of a recorded run again, and compares the result with the trace.

A world uses neither a clock nor random numbers. So if this version of vsync recorded the trace, the same moves must
give the same lines, and the first line that differs ends the replay.

Another version may have taken other protocol steps and sent other packets, which is no fault. Its trace is read to the
end. Moves that no longer apply, such as the arrival of a packet that is no longer sent, are skipped. The replay is then
a valid run of its own, so it must keep the guarantees. It *departs* from the trace at the first service event that a
process does not observe again, in the same order.

If the last line of the trace is incomplete, the replay stops before it, and further lines are not a difference.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Iterator

import attrs
from attrs import frozen

from vsync.check.live import LiveChecker
from vsync.check.results import CheckResult
from vsync.check.simulated import as_complete
from vsync.errors import InputError, LocalProtocolError, VsyncError
from vsync.sim.environment import moves
from vsync.sim.environment.moves import ImpossibleMove, Move, move_as_json, move_from_json
from vsync.sim.initial_world import world_of
from vsync.sim.quiescence import unsettled
from vsync.sim.replaying.comparison import Difference as Difference
from vsync.sim.replaying.comparison import EventComparison, NumberedLine, first_difference
from vsync.sim.world import Line
from vsync.traces.calls import CALL_ACTIONS, START, as_before_contents, records_contents
from vsync.traces.format import FORMAT, PROMISED, PROTOCOLS, Header, TraceReader
from vsync.version import __version__

MODEL_CHECKS = "checks of the model"
"""The key in the configuration of a header that marks a failing run of the system's Hypothesis model."""
MODEL_KEYS = frozenset({MODEL_CHECKS, "choices of the model"})
"""With the key that such runs have up to 0.6.0."""
_ON_DATAGRAMS = (moves.ArriveDatagram, moves.LoseDatagram, moves.DuplicateDatagram, moves.DamageDatagram)


class NoMoves(InputError):
    """A trace has no moves, so its run cannot be made again. ``first`` is the line that has been read already."""

    def __init__(self, name: str, first: NumberedLine | None) -> None:
        super().__init__(
            f"{name} has no moves, so its run cannot be repeated. Record one with `vsync simulate` without "
            "--service-only, with `vsync scenario -o DIR`, or with the setting record of real nodes. "
            "The golden trace of a scenario needs its .story file beside it. "
            "`vsync replay --step` prints the events of any trace, and `vsync show` plays them in a browser"
        )
        self.first = first


class ReplayResult(enum.StrEnum):
    """How a replay compares with its trace."""

    EXACT = "exact"
    """Every line is the same."""
    EQUIVALENT = "equivalent"
    """Another version recorded the trace. Protocol steps differ, but every process observes the same events."""
    DEPARTED = "departed"
    """Another version recorded the trace, and some process observes other events. No guarantee is violated."""
    DIFFERS = "differs"
    """This version recorded the trace, and a line differs: the code or the trace has been changed."""
    FAILED = "failed"
    """A move raised an exception, or the replay of another version's trace violates a guarantee."""


@frozen(kw_only=True)
class Step:
    """One move of a trace, and what happened when it was made again.

    Attributes:
        line: The number of the move's line in the trace.
        fields: That line.
        move: The move, or None if another version recorded it in a form that this one cannot read.
        recorded: The lines that follow the move in the trace.
        lines: The lines that the move produced in the replay.
        difference: The first line in which these two differ.
        skipped: Why the move was not made, if it was not.
        error: The exception that the move raised, if any.
        is_last: Whether the trace has no further move.
    """

    line: int
    fields: Line
    move: Move | None
    recorded: tuple[NumberedLine, ...]
    lines: tuple[NumberedLine, ...] = ()
    difference: Difference | None = None
    skipped: str = ""
    error: str = ""
    is_last: bool = False

    @property
    def at_ms(self) -> int | None:
        """The virtual time of the move, if it is recorded."""
        at_ms = self.fields.get("at_ms")
        return at_ms if isinstance(at_ms, int) else None

    @property
    def exact(self) -> bool:
        """Whether the move was made, and had exactly the recorded consequences."""
        return self.difference is None and not self.error and not self.skipped


def is_from_this_version(header: Header) -> bool:
    """Return whether this version of vsync recorded a trace, so that its replay has to be exact."""
    return header.release == __version__ and header.protocols == PROTOCOLS


class Replay:
    """The replay of one trace. Iterate over it once for its steps; the attributes describe the steps so far.

    Args:
        reader: The open trace.
        on_line: Called with each line that the replay produces.

    Attributes:
        world: The world in which the moves are made.
        is_strict: Whether this version of vsync recorded the trace.
        moves: How many moves were read.
        lines: How many lines the replay has produced, including its moves.
        skipped: How many moves were skipped.
        first_skipped: The first step that was skipped.
        first_different: The first step whose lines differ from the trace.
        failed: The step that raised an exception.
        made: For a failing run of the system's model, the moves that were made, with their times.

    Raises:
        NoMoves: During the iteration, if the trace does not start with a move.
        InputError: During the iteration, if a line is invalid.
    """

    def __init__(self, reader: TraceReader, on_line: Callable[[Line], None] = lambda line: None) -> None:
        self.is_strict = is_from_this_version(reader.header)
        self.moves = self.lines = self.skipped = 0
        self.first_skipped: Step | None = None
        self.first_different: Step | None = None
        self.failed: Step | None = None
        self.made: list[tuple[int, Move]] = []
        self._reader = reader
        self._produced: list[Line] = []
        self._on_line = on_line
        self._has_calls = False  # whether the trace records the calls of processes, as none before 0.6.0 does
        self._has_contents = False  # whether it records recipients and digests, as none before 0.7.0 does
        self._has_older = self.is_strict  # whether steps of Groups have the argument `older`, as none before 0.7.0 do
        self.world = world_of(reader.header.configuration, on_line=self._produce)
        self._events = EventComparison()
        self._checker = LiveChecker(Header(promises=PROMISED), name=f"the replay of {reader.name}")

    def __iter__(self) -> Iterator[Step]:
        for recorded, is_last in _split_by_move(self._reader):
            step = self._step(recorded, is_last=is_last)
            self.moves += 1
            self.skipped += bool(step.skipped)
            self.first_skipped = self.first_skipped or (step if step.skipped else None)
            self.first_different = self.first_different or (step if step.difference else None)
            self.failed = self.failed or (step if step.error else None)
            yield step
            if self.is_strict and not step.exact:
                return

    def departure(self) -> Difference | None:
        """Return the first service event that differs, in the finished replay of another version's trace."""
        return self._events.first_difference(may_be_incomplete=self._reader.truncated)

    def check_result(self) -> CheckResult:
        """Return the verdicts on the guarantees, for the finished replay of another version's trace.

        A conflict is a violation if the run has settled. Otherwise a process that looks alive may yet be excluded.
        """
        result = self._checker.result()
        return as_complete(result) if result.conflicts and not (self.failed or unsettled(self.world)) else result

    def result(self) -> ReplayResult:
        """Return how the finished replay compares with the trace."""
        if self.failed or (not self.is_strict and self.check_result().violations):
            return ReplayResult.FAILED
        if not self.first_different and not self.skipped:
            return ReplayResult.EXACT
        if self.is_strict:
            return ReplayResult.DIFFERS
        return ReplayResult.DEPARTED if self.departure() else ReplayResult.EQUIVALENT

    def _produce(self, line: Line) -> None:
        if line.get("action") in CALL_ACTIONS and not self._has_calls:
            return
        if not self._has_older and _names_older(line):
            line = {**line, "arguments": {name: each for name, each in line["arguments"].items() if name != "older"}}
        if known := line if self._has_contents else as_before_contents(line):
            self._produced.append(known)
            self._on_line(known)

    def _step(self, recorded: list[NumberedLine], *, is_last: bool) -> Step:
        is_cut_short = is_last and self._reader.truncated
        line, fields = recorded[0]
        self._has_calls = self._has_calls or any(each.get("action") == START for _, each in recorded)
        self._has_contents = self._has_contents or any(
            "recipients" in each or records_contents(each) for _, each in recorded
        )
        self._has_older = self._has_older or any(_names_older(each) for _, each in recorded)
        self._produced.clear()
        move, skipped, error = None, "", ""
        try:
            move = move_from_json(fields)
        except InputError as problem:
            if self.is_strict:
                raise InputError(f"{self._reader.name}: line {line}: {problem}") from problem
            skipped = "this version has no such move"
        if self.failed:
            skipped = "the replay has failed"
        elif move is not None:
            skipped, error = self._make(move, fields)
        self.lines += len(self._produced)
        if not self.is_strict:
            self._observe(recorded)
        return Step(
            line=line,
            fields=fields,
            move=move,
            recorded=tuple(recorded[1:]),
            lines=tuple(enumerate(self._produced[1:], start=line + 1)),
            difference=None if skipped else first_difference(recorded, self._produced, may_be_incomplete=is_cut_short),
            skipped=skipped,
            error=error,
            is_last=is_last,
        )

    def _make(self, move: Move, fields: Line) -> tuple[str, str]:
        """Make a move. Return why it was skipped, and what it raised; both are empty if it succeeded."""
        notes = {name: fields[name] for name in fields.keys() - move_as_json(move).keys()}
        try:
            move = move if self.is_strict else self._renumbered(move)
            self.world.make(move, **notes)
        except MemoryError:
            raise
        except Exception as raised:  # a failed assertion belongs to the result
            if not self.is_strict and isinstance(raised, ImpossibleMove | LocalProtocolError):
                self._produced.clear()
                return str(raised), ""
            return "", describe_error(raised)
        if not MODEL_KEYS.isdisjoint(self._reader.header.configuration):
            self.made.append((self.world.now_ms, move))
        return "", ""

    def _renumbered(self, move: Move) -> Move:
        """Return the move with a valid datagram number, since another version may have numbered datagrams differently.

        If the recorded number is not in flight in the move's channel, the oldest datagram of that channel is used.
        """
        if not isinstance(move, _ON_DATAGRAMS):
            return move
        channel = move.source, move.destination
        in_flight = self.world.datagrams.in_flight
        if (datagram := in_flight.get(move.datagram)) and (datagram.source, datagram.destination) == channel:
            return move
        for number, datagram in in_flight.items():
            if (datagram.source, datagram.destination) == channel:
                return attrs.evolve(move, datagram=number)
        raise ImpossibleMove(f"no datagram is in flight from {move.source} to {move.destination}")

    def _observe(self, recorded: list[NumberedLine]) -> None:
        for number, fields in recorded:
            self._events.add_expected(number, fields)
        for fields in self._produced:
            self._events.add_actual(recorded[0][0], fields)
            self._checker.observe(fields)


def _names_older(line: Line) -> bool:
    """Return whether a line is a protocol step with the argument ``older``.

    That argument says whether the step follows the rules of an older wire version.
    """
    arguments = line.get("arguments")
    return isinstance(arguments, dict) and "older" in arguments


def replay(reader: TraceReader) -> Iterator[Step]:
    """Replay a trace, and yield its steps. `Replay` has the details, and also gives the result."""
    return iter(Replay(reader))


def describe_error(error: BaseException) -> str:
    """Describe an exception in one line: its class, its message, and where it was raised."""
    if isinstance(error, VsyncError):
        return str(error)
    place, where = error.__traceback__, ""
    while place is not None:
        module = place.tb_frame.f_globals.get("__name__", "?")
        where = f" in {module}.{place.tb_frame.f_code.co_qualname}, line {place.tb_lineno}"
        place = place.tb_next
    return f"{type(error).__name__}{f' ({error})' if str(error) else ''}{where}"


def _split_by_move(reader: TraceReader) -> Iterator[tuple[list[NumberedLine], bool]]:
    """Yield each move with the lines up to the next move, and whether it is the last one."""
    recorded: list[NumberedLine] = []
    # The samples that bare state machines have made note only how their system began, and so does a real node.
    has_moves = not (reader.header.source or "").startswith("vsync_dev.recorded.one_group")
    for line, fields in reader.objects():
        if "move" in fields and "clock" not in fields and has_moves:
            if recorded:
                yield recorded, False
            recorded = [(line, fields)]
        elif recorded and fields.get("format") == FORMAT:
            raise InputError(f"{reader.name}: line {line}: another trace begins here: put each into a file of its own")
        elif recorded:
            recorded.append((line, fields))
        else:
            raise NoMoves(reader.name, (line, fields))
    if not recorded:
        raise NoMoves(reader.name, None)
    yield recorded, True
