"""Has TLC replay recorded steps, a few thousand at a time.

TLC parses all of its input before the first step, and that takes far more memory than the steps do. So a long trace is
cut into pieces, each of which starts in the states in which TLC has ended the one before. Short traces share a run.

The runs follow each other in one JVM, which has to compile TLC only once, and gets pruned modules. A piece that is not
accepted there is replayed on the whole modules in a JVM of its own, which finds the forbidden line. With another Java
or TLC, each run has its own JVM.

Spec: RecordedTraces.
"""

from __future__ import annotations

import re
import threading
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from attrs import evolve, frozen

from vsync.errors import EngineError, EngineStopped, EngineTimeout, InputError
from vsync.files.locate import module_folders
from vsync.modelcheck.tlc.engine_process import disk_needed, scratch_directory
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.tlc.tlc import TlcResult, TlcVerdict, run_tlc
from vsync.modelcheck.tlc.tlc_output import Evaluated, reason_of_failure
from vsync.modelcheck.validation.by_value import with_original_lines
from vsync.modelcheck.validation.piece_modules import Piece, Recorded, states_in, unended_in, write_modules
from vsync.modelcheck.validation.remarks import warnings_of, with_warnings
from vsync.modelcheck.validation.scope import fitted

OnEvaluated = Callable[[Sequence[Evaluated]], None]

PIECE_LINES_MAX: Final = 4_000
PIECE_CHARACTERS_MAX: Final = 4_000_000
COUNTED_LINES_MAX: Final = 1_000
"""The most steps in a piece when TLC measures coverage.

TLC then holds a copy of the traces for each use that the module makes of them. TraceSystem has few uses, and so takes
ten times as many steps.
"""
HEAP_MB: Final = 512
LARGE_HEAP_MB: Final = 3072
"""The heap for runs that measure coverage, and for a second attempt after TLC has failed, as on a very large state."""
OTHER_VALUES: Final = "the step is possible, but leaves other values in"
_PRINTED = re.compile(r'<<\s*"(accepted|passed|differs|breaks)",\s*(\d+)(?:,\s*(\d+))?(?:,\s*\{([^}]*)\})?\s*>>')


@frozen(kw_only=True)
class Replayer:
    """Has TLC replay recorded steps on the specification, piece by piece.

    `jvm`, `brief`, `heap_mb` and `stop` are passed to `run_tlc`. `on_evaluated`, if given, turns on coverage and gets
    the evaluated expressions. `on_accepted` is called with each piece that TLC accepts.
    """

    jvm: SharedJvm | None = None
    brief: bool = True
    heap_mb: int = HEAP_MB
    stop: threading.Event | None = None
    on_evaluated: OnEvaluated | None = None
    on_accepted: Callable[[Piece], None] = lambda piece: None

    def check(self, parts: Sequence[Recorded]) -> None:
        """Replays the steps of each of the `parts`, and sets the attribute `rejected` of each part that TLC rejects.

        All parts must be for the same Trace module.
        """
        rejected = list(self.rejected_pieces(parts))
        for batch in self.batches(rejected):
            self._explain(batch)

    def rejected_pieces(self, parts: Sequence[Recorded]) -> Iterator[Piece]:
        """Replays each of the `parts` piece by piece, and yields the first rejected piece of each part.

        Nothing is yielded for a part that TLC accepts.
        """
        for batch in self.batches([self._first_piece(part) for part in parts]):
            while batch:
                printed = self.run(batch)
                accepted = {trace for what, trace, _, _ in reports_in(printed) if what == "accepted"}
                following = []
                for trace, piece in enumerate(batch, start=1):
                    if trace not in accepted:
                        yield piece
                        continue
                    self.on_accepted(piece)
                    if not piece.is_last:
                        following.append(self._piece_after(piece, printed))
                batch = following

    def run(self, pieces: Sequence[Piece], *, telling: bool = False) -> Sequence[str]:
        """Replays `pieces` in one run of TLC, and returns the values that TLC has printed.

        With `telling`, TLC also prints each accepted step, so that a rejected step can be located.
        """
        with scratch_directory("vsync-") as scratch:
            by_value, prune = not self.on_evaluated, self.jvm is not None
            with disk_needed():
                root, configuration = write_modules(pieces, scratch, telling=telling, by_value=by_value, prune=prune)
            try:
                result = run_tlc(
                    root,
                    configuration,
                    heap_mb=LARGE_HEAP_MB if self.on_evaluated else self.heap_mb,
                    library=module_folders(),
                    stop=self.stop,
                    options=("-coverage", "1") if self.on_evaluated else (),
                    brief=self.brief or self.jvm is None,
                    frugal=True,
                    jvm=self.jvm,
                )
            except EngineError as error:
                if self.heap_mb == LARGE_HEAP_MB or isinstance(error, EngineStopped | EngineTimeout):
                    raise
                if self.jvm is not None:
                    self.jvm.close()
                return evolve(self, jvm=None, heap_mb=LARGE_HEAP_MB).run(pieces, telling=telling)
            warnings = [with_original_lines(each, scratch) for each in warnings_of(result)]
            message = with_original_lines(result.message, scratch)
        if self.jvm is not None and result.verdict in (TlcVerdict.PARSE_ERROR, TlcVerdict.CONFIG_ERROR):
            self.jvm.close()  # an edited module may have a layout that pruning misreads
            return evolve(self, jvm=None).run(pieces, telling=telling)
        for piece in pieces:
            piece.recorded.warnings.update(warnings)
        return self._printed(pieces, evolve(result, message=message, warnings=tuple(warnings)))

    def _printed(self, pieces: Sequence[Piece], result: TlcResult) -> Sequence[str]:
        """Returns the values that a run has printed. Raises InputError or EngineError if it has failed."""
        module, message, warnings = pieces[0].recorded.module, result.message, result.warnings
        if result.verdict is TlcVerdict.EVALUATION_ERROR:
            problem = (
                f"a step of {module.removeprefix('Trace')} has an argument or variable that is missing or "
                f"of the wrong type, or the specification has a mistake: {reason_of_failure(message)}"
            )
            raise InputError(with_warnings(problem, warnings))
        if result.verdict is not TlcVerdict.HOLDS:
            problem = f"TLC could not replay the steps on {module}: {result.verdict}: {message}"
            raise EngineError(with_warnings(problem, warnings))
        if self.on_evaluated is not None:
            self.on_evaluated(result.evaluated)
        return result.printed

    def _explain(self, batch: Sequence[Piece]) -> None:
        """Finds the rejected line of each piece, by replaying the pieces with more output.

        The line and the reason are stored in the `Recorded` to which the piece belongs.
        """
        if self.jvm is not None:
            self.jvm.close()  # so that two JVMs do not take memory at once
        reports = reports_in(evolve(self, jvm=None, on_evaluated=None).run(batch, telling=True))
        if any(what == "accepted" for what, *_ in reports):
            raise EngineError("TLC accepts a trace that it did not accept before: report this")
        for trace, piece in enumerate(batch, start=1):
            of_trace = [(what, number, names) for what, index, number, names in reports if index == trace]
            passed = max((number for what, number, _ in of_trace if what == "passed"), default=0)
            of_line = [(what, name) for what, number, names in of_trace if number > passed for name in names]
            differing = sorted({name for what, name in of_line if what == "differs"})
            broken = sorted({name for what, name in of_line if what == "breaks"})
            if broken:
                reason = f"the step is possible, but violates: {', '.join(broken)}"
            elif differing:
                reason = f"{OTHER_VALUES}: {', '.join(differing)}"
            else:
                reason = "the specification does not allow this step here"
            piece.recorded.rejected = piece.recorded.lines[piece.start + passed], reason
            piece.recorded.rejected_piece = piece
            piece.recorded.rejected_step = piece.start + passed

    def _lines_max(self, part: Recorded) -> int:
        if self.on_evaluated is None:
            return PIECE_LINES_MAX
        return COUNTED_LINES_MAX * (10 if part.module == "TraceSystem" else 1)

    def _end(self, part: Recorded, start: int) -> int:
        """Returns the index after the last step of the longest allowed piece that begins at the index `start`."""
        end_max = part.lifetimes.cut_after(start) if part.lifetimes else len(part.lines)
        end, characters = start, 0
        while end < min(end_max, start + self._lines_max(part)) and characters < PIECE_CHARACTERS_MAX:
            characters += part.sizes[end]
            end += 1
        return end

    def _first_piece(self, part: Recorded) -> Piece:
        piece = Piece(recorded=part, start=0, end=self._end(part, 0))
        if piece.is_last or not part.lifetimes:
            return piece
        return evolve(piece, scope=part.lifetimes.scope(0, piece.end, ()))

    def _piece_after(self, before: Piece, printed: Sequence[str]) -> Piece:
        """Returns the piece that follows `before`.

        It begins in the final states that TLC has `printed` for `before`.
        """
        part = before.recorded
        piece = Piece(recorded=part, start=before.end, end=self._end(part, before.end), states=states_in(printed))
        if not piece.states:
            raise EngineError(f"TLC has printed no state at the end of a piece for {part.module}: report this")
        if before.scope is None or not part.lifetimes:
            return piece
        scope = part.lifetimes.scope(piece.start, piece.end, unended_in(printed, before.scope))
        return evolve(piece, scope=scope, states=tuple(fitted(state, before.scope, scope) for state in piece.states))

    def batches(self, pieces: Sequence[Piece]) -> Iterator[list[Piece]]:
        """Groups `pieces` into batches, each of which one run of TLC can replay.

        Pieces can share a run only if their configurations replace the same definitions of the specification.
        """
        alike: dict[frozenset[str], list[Piece]] = {}
        for piece in pieces:
            alike.setdefault(frozenset(piece.recorded.replaced), []).append(piece)
        for same in alike.values():
            yield from self._batches_by_size(same)

    def _batches_by_size(self, pieces: Sequence[Piece]) -> Iterator[list[Piece]]:
        """Groups short traces into batches that are no larger than one piece.

        A piece of a long trace is a batch by itself.
        """
        batch: list[Piece] = []
        lines = characters = 0
        for piece in pieces:
            if piece.start or not piece.is_last:
                yield [piece]
                continue
            size = sum(piece.recorded.sizes)
            if batch and (
                lines + piece.end > self._lines_max(piece.recorded) or characters + size > PIECE_CHARACTERS_MAX
            ):
                yield batch
                batch, lines, characters = [], 0, 0
            batch.append(piece)
            lines += piece.end
            characters += size
        if batch:
            yield batch


def reports_in(printed: Sequence[str]) -> list[tuple[str, int, int, tuple[str, ...]]]:
    """Parses the reports that a Trace module has printed during a replay.

    Each result has the kind of report ("accepted", "passed", "differs" or "breaks"), the number of the trace, the
    number of the step or 0, and the names of any differing variables or violated invariants.
    """
    return [
        (found[1], int(found[2]), int(found[3] or 0), tuple(re.findall(r"\w+", found[4] or "")))
        for found in map(_PRINTED.match, printed)
        if found
    ]
