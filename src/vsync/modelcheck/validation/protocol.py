"""Checks the protocol events of traces: TLC replays the recorded steps on the specification.

Each of these trace modules checks some of the steps:

- ``TraceSystem`` checks whole sites: agreement on views, multicasts and process groups together.
- If a trace has only one of those layers, ``TraceSiteViews`` checks agreement on views, ``TraceGbcast`` the multicasts
  of sites, and ``TraceCbcast`` the multicasts of processes.
- ``TraceStateTransfer``, ``TraceLink``, ``TraceFailureDetector``, ``TraceLease`` and ``TraceWatermarks`` check the
  protocols after which they are named.
- ``TraceLifecycle`` checks how nodes become sites, and ``TraceDurability`` checks the members of logged services.
- ``TraceContents`` compares what processes receive with what was sent.
- ``TraceAnnouncements`` checks to whom nodes announce themselves.

The package ``recorded`` has a writer for each trace module, which translates steps into TLA+. ``pieces`` passes the
result to TLC.

A trace is accepted if the specification allows each step with its arguments, and the step gives the variables their
recorded values. For a rejected trace, a second run of TLC finds the first forbidden line and the variables that differ,
and `rejection` explains that line.

Spec: TraceCbcast, TraceFailureDetector, TraceGbcast, TraceLink, TraceSiteViews, TraceStateTransfer, TraceSystem.
"""

from __future__ import annotations

import contextlib
import threading
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import takewhile
from typing import Final

from attrs import evolve, field, frozen

from vsync.errors import InputError
from vsync.modelcheck.tla.tla_source import reading_once
from vsync.modelcheck.tlc.shared_jvm import SharedJvm, can_share
from vsync.modelcheck.validation.node_steps import is_recorded_step
from vsync.modelcheck.validation.omissions import not_compared
from vsync.modelcheck.validation.piece_modules import Piece, Recorded
from vsync.modelcheck.validation.pieces import OTHER_VALUES, OnEvaluated, Replayer
from vsync.modelcheck.validation.recorded.announcements import TRACE_ANNOUNCEMENTS
from vsync.modelcheck.validation.recorded.cbcast import TRACE_CBCAST
from vsync.modelcheck.validation.recorded.contents import TRACE_CONTENTS
from vsync.modelcheck.validation.recorded.durability import TRACE_DURABILITY
from vsync.modelcheck.validation.recorded.failure_detector import TRACE_FAILURE_DETECTOR
from vsync.modelcheck.validation.recorded.gbcast import TRACE_GBCAST
from vsync.modelcheck.validation.recorded.lease import TRACE_LEASE
from vsync.modelcheck.validation.recorded.lifecycle import TRACE_LIFECYCLE, lacks_directories
from vsync.modelcheck.validation.recorded.link import TRACE_LINK
from vsync.modelcheck.validation.recorded.site_views import TRACE_SITE_VIEWS
from vsync.modelcheck.validation.recorded.state_transfer import TRACE_STATE_TRANSFER
from vsync.modelcheck.validation.recorded.system import TRACE_SYSTEM, is_of_whole_sites
from vsync.modelcheck.validation.recorded.tools import TRACE_TOOLS
from vsync.modelcheck.validation.recorded.watermarks import TRACE_WATERMARKS
from vsync.modelcheck.validation.recorded.writing import Line, Steps, Writer
from vsync.modelcheck.validation.rejection import Rejection, rejections
from vsync.modelcheck.validation.replacements import unread_edits

__all__ = ["WRITERS", "OnEvaluated", "ProtocolResult", "Recorded", "accepted_parts", "check_protocol_with_tlc"]

#: The writers, one for each Trace module of the protocols; the tools have one more.
WRITERS: Final = (
    TRACE_SYSTEM, TRACE_SITE_VIEWS, TRACE_GBCAST, TRACE_STATE_TRANSFER, TRACE_CBCAST, TRACE_LINK,
    TRACE_FAILURE_DETECTOR, TRACE_LEASE, TRACE_WATERMARKS, TRACE_LIFECYCLE, TRACE_DURABILITY, TRACE_CONTENTS,
    TRACE_ANNOUNCEMENTS,
)  # fmt: skip
BRIEF_LINES_MAX: Final = 20_000
"""The most steps for which the JVM is tuned for a quick start. For more steps, its optimizing compiler pays off."""


@frozen(kw_only=True)
class ProtocolResult:
    """TLC's verdict on the protocol events of one trace.

    Attributes:
        accepted: Whether the specification allows all checked steps.
        steps: The number of checked steps.
        unchecked: The number of steps that no trace module checks.
        lacks_directories: Whether lifecycle steps are unchecked because a node has no data directory.
        module: The trace module that rejects a step, if any.
        line: The line of the rejected step in the file, where the header is line 1.
        reason: A short reason for the rejection.
        modules: The trace modules that took part.
        checked: The number of checked steps, by trace module.
        not_checked: The number of unchecked steps, by the module of their action.
        before: The number of checked steps before the rejected line, by trace module.
        lacks: What else the trace modules would check if the trace recorded it.
        not_compared: The kinds of data in the run that no trace module compares.
        unread_edits: The edited definitions of the specification that TLC did not use, because they were replaced.
        explanation: The report of the rejected step as lines of text, if a report was asked for.
        warnings: TLC's warnings.
        rejection: The same report as an object.
    """

    accepted: bool
    steps: int
    unchecked: int = 0
    lacks_directories: bool = False
    module: str | None = None
    line: int | None = None
    reason: str = ""
    modules: frozenset[str] = frozenset()
    checked: Mapping[str, int] = field(factory=dict, eq=False)
    not_checked: Mapping[str, int] = field(factory=dict, eq=False)
    before: Mapping[str, int] = field(factory=dict, eq=False)
    lacks: tuple[str, ...] = field(default=(), eq=False)
    not_compared: tuple[str, ...] = field(default=(), eq=False)
    unread_edits: tuple[str, ...] = field(default=(), eq=False)
    explanation: tuple[str, ...] = field(default=(), eq=False)
    warnings: tuple[str, ...] = field(default=(), eq=False)
    rejection: Rejection | None = field(default=None, eq=False, repr=False)

    def told(self, file: str = "", first_lines: Mapping[str, int] | None = None) -> list[str]:
        """Returns the report of the rejected step, beginning with its headline; nothing if the trace is accepted.

        Args:
            file: The name of the trace. Without one, lines have only their numbers.
            first_lines: If the trace is merged from several logs, the line at which each of them begins.
        """

        def place(line: int) -> str:
            logs = [(log, first) for log, first in (first_lines or {file: 1}).items() if log and first <= line]
            return f"{logs[-1][0]}:{line - logs[-1][1] + 1}" if logs else f"line {line}"

        if self.line is None:
            return []
        headline = f"the specification does not allow the step at {place(self.line)}"
        headline += self.rejection.remark if self.rejection else ""
        return [headline, *(self.rejection.lines(place) if self.rejection else [f"{self.module}: {self.reason}"])]

    def up_to_rejection(self) -> ProtocolResult:
        """Returns a verdict that accepts the steps before the rejected line.

        All other steps count as not checked.
        """
        rest = Counter(self.checked) - Counter(self.before) + Counter(self.not_checked)
        steps = sum(self.before.values())
        return ProtocolResult(
            accepted=True, steps=steps, unchecked=rest.total(), modules=self.modules, checked=self.before,
            not_checked=rest, lacks=self.lacks, not_compared=self.not_compared, unread_edits=self.unread_edits,
            warnings=self.warnings,
        )  # fmt: skip

    @property
    def may_lack_cause(self) -> bool:
        """Whether the rejection might only be due to steps that are missing from the logs of other sites.

        Missing steps cannot explain a step that is allowed but has the wrong result. Lifecycle is an exception, because
        its steps read the disks of all nodes.
        """
        return not self.accepted and (self.module == "TraceLifecycle" or not self.reason.startswith(OTHER_VALUES))


def check_protocol_with_tlc(
    traces: Iterable[Sequence[Line]],
    *,
    stop: threading.Event | None = None,
    on_evaluated: OnEvaluated | None = None,
    cores: int = 1,
    on_steps: Callable[[int, int], None] = lambda found, accepted: None,
    explain: bool = False,
) -> list[ProtocolResult]:
    """Checks the protocol events of traces, and returns a result for each, in their order.

    Args:
        traces: The traces, each as the JSON objects of the lines after its header.
        stop: Ends the check when another thread sets it.
        on_evaluated: Called with the expressions that each run of TLC evaluated. This makes TLC slower.
        cores: How many modules may be checked in parallel, if they cannot share a JVM.
        on_steps: Called from any thread with how many more steps there are to check, and how many more are accepted.
        explain: Whether to explain rejections, which takes a few more seconds.

    Raises:
        InputError: If a line cannot be read, or the log of a node is missing.
        EngineError: If TLC gives no complete verdict.
    """
    writers = (*WRITERS, TRACE_TOOLS)
    written = [_WrittenTrace(trace, writers, keeps_lines=explain) for trace in traces]
    counted = {part: marks for trace in written for part, marks in trace.counted.items()}
    on_steps(sum(map(sum, counted.values())), 0)

    def on_accepted(piece: Piece) -> None:
        on_steps(0, sum(counted[piece.recorded][piece.start : piece.end]))

    replayer = Replayer(stop=stop, on_evaluated=on_evaluated, on_accepted=on_accepted)
    of_writers = [[part for part in counted if part.writer is writer] for writer in writers]
    try:
        _check_modules(replayer, [parts for parts in of_writers if parts], cores)
    except InputError as error:
        so_far = written[0].result()
        if len(written) > 1 or so_far.accepted:
            raise
        # A forbidden step may be the reason why another module cannot be evaluated.
        raise InputError(f"{so_far.module} does not allow line {so_far.line}: {so_far.reason}; and {error}") from error
    if explain:
        _explain(written, replayer)
    with reading_once():
        return [evolve(trace.result(), unread_edits=trace.unread_edits()) for trace in written]


def accepted_parts(parts: list[Recorded], jvm: SharedJvm | None = None) -> list[bool]:
    """Replays each of the `parts`, and returns for each whether TLC accepts all its steps.

    All parts must be for the same Trace module. This does not look for the rejected step, which saves a run of TLC.
    """
    rejected = {piece.recorded for piece in Replayer(jvm=jvm).rejected_pieces(parts)}
    return [part not in rejected for part in parts]


def _check_modules(replayer: Replayer, modules: list[list[Recorded]], cores: int) -> None:
    """Replays the recorded steps of several Trace modules. `modules` has a list of parts for each Trace module.

    If possible, all run one after another in a shared JVM. Otherwise, up to `cores` modules are checked in parallel.
    """
    if can_share() and replayer.on_evaluated is None:  # TLC does not reset its counts of coverage
        lines = sum(len(part.lines) for parts in modules for part in parts)
        with contextlib.closing(SharedJvm()) as jvm:
            for parts in modules:
                evolve(replayer, jvm=jvm, brief=lines <= BRIEF_LINES_MAX).check(parts)
        return
    with ThreadPoolExecutor(max_workers=cores) as pool:
        list(pool.map(replayer.check, modules))


def _explain(traces: Sequence[_WrittenTrace], replayer: Replayer) -> None:
    """Finds out why TLC has rejected some of the `traces`.

    The report for each rejected trace is stored in its attribute `rejection`.
    """
    rejected = {part: trace for trace in traces if (part := trace.first_rejected())}
    for module in sorted({part.module for part in rejected}):
        pieces = [part.rejected_piece for part in rejected if part.module == module and part.rejected_piece]
        for batch in replayer.batches(pieces):
            owners = [rejected[piece.recorded] for piece in batch]
            found = rejections(batch, [trace.lines for trace in owners], replayer.stop)
            for trace, rejection in zip(owners, found, strict=True):
                trace.rejection = rejection


class _WrittenTrace:
    """One trace, translated into TLA+ for all the Trace modules that check some of its steps.

    One line may become several steps, even in different modules, but should be counted only once. So ``counted`` has a
    flag for each step of each part, which is 1 only for the first step that a recorded line has become.
    """

    def __init__(self, trace: Sequence[Line], writers: Sequence[Writer], *, keeps_lines: bool = False) -> None:
        left = bytearray([0, 0, *map(is_recorded_step, trace)])  # by line number
        self.counted: dict[Recorded, bytearray] = {}
        for part in (part for writer in writers for part in _parts(writer, trace) if part.lines):
            self.counted[part] = bytearray()
            for number in part.lines:
                self.counted[part].append(left[number])
                left[number] = 0
        unchecked = (line for number, line in enumerate(trace, start=2) if left[number])
        self._not_checked = Counter(str(line["action"]).partition("!")[0] for line in unchecked)
        self._lacks_directories = lacks_directories(trace)
        self._not_compared = tuple(not_compared(trace)) if is_of_whole_sites(trace) else ()
        self.lines = trace if keeps_lines else ()
        self.rejection: Rejection | None = None

    def first_rejected(self) -> Recorded | None:
        """Returns the part of the trace in which TLC has rejected the earliest line, or None if no line is rejected."""
        rejected = [part for part in self.counted if part.rejected]
        return min(rejected, key=lambda part: part.rejected or (), default=None)

    def unread_edits(self) -> tuple[str, ...]:
        """Returns a phrase for each edit of the specification that the check of this trace does not cover.

        TLC does not read an edited definition if the trace module replaces that definition.
        """
        replaced = {part.module: part.replaced for part in self.counted if part.replaced}
        return tuple(phrase for module, names in replaced.items() for phrase in unread_edits(module, names))

    def result(self) -> ProtocolResult:
        """Returns the verdict on the whole trace. Call this after TLC has checked all its parts."""
        checked: Counter[str] = Counter()
        for part, marks in self.counted.items():
            checked[part.module] += sum(marks)
        result = ProtocolResult(
            accepted=True,
            steps=checked.total(),
            unchecked=self._not_checked.total(),
            lacks_directories=self._lacks_directories,
            modules=frozenset(checked),
            checked=+checked,
            not_compared=self._not_compared,
            not_checked=self._not_checked,
            lacks=tuple(dict.fromkeys(phrase for part in self.counted for phrase in part.steps.lacks)),
            warnings=tuple(sorted({warning for part in self.counted for warning in part.warnings})),
        )
        first = self.first_rejected()
        if first is None or first.rejected is None:
            return result
        line, reason = first.rejected
        before: Counter[str] = Counter()
        for part, marks in self.counted.items():
            before[part.module] += sum(marks[: len([*takewhile(line.__gt__, part.lines)])])
        return evolve(
            result,
            accepted=False,
            before=+before,
            module=first.module,
            line=line,
            reason=reason,
            explanation=self.rejection.lines() if self.rejection else (),
            rejection=self.rejection,
        )


def _parts(writer: Writer, trace: Sequence[Line]) -> list[Recorded]:
    """Translates a trace for the Trace module of `writer`, and returns the parts that the module checks separately.

    A part is, for example, the steps of one group or of one pair of sites.
    """
    if writer in (TRACE_SITE_VIEWS, TRACE_GBCAST) and is_of_whole_sites(trace):
        return []
    steps = writer.steps(trace)
    return [Recorded(writer, part) for part in ([steps] if isinstance(steps, Steps) else steps)]
