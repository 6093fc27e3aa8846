"""Checks the protocol events of traces: TLC replays the recorded steps on the specification.

``TraceSystem`` checks the steps of whole sites against the composed specification: agreement on views, multicasts and
process groups together. Of a trace with only one of these layers, ``TraceSiteViews`` checks agreement on views,
``TraceGbcast`` multicasts of sites, and ``TraceCbcast`` multicasts of processes. ``TraceStateTransfer`` checks state
transfer, ``TraceLink`` links, ``TraceFailureDetector`` failure detectors, ``TraceLease`` leases,
``TraceWatermarks`` watermarks, ``TraceLifecycle`` how nodes become sites, and ``TraceDurability`` the members of logged
services. The package ``recorded`` has a writer for each, which turns steps into TLA+. One run of TLC checks many
traces.

A trace is accepted if the specification allows each step with its arguments, and the step gives the variables their
recorded values. For rejected traces, a second run of TLC finds the first forbidden line and the variables that differ.

Spec: TraceCbcast, TraceFailureDetector, TraceGbcast, TraceLink, TraceSiteViews, TraceStateTransfer, TraceSystem.
"""

from __future__ import annotations

import json
import re
import shutil
import tempfile
import threading
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import Final

from attrs import evolve, frozen

from vsync.errors import EngineError, InputError
from vsync.locate import module_folders, spec_file
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc
from vsync.modelcheck.tlc.tlc_output import Evaluated, reason_of_failure
from vsync.modelcheck.validation.recorded.cbcast import TRACE_CBCAST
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

OnEvaluated = Callable[[Sequence[Evaluated]], None]

#: The writers, one for each Trace module of the protocols; the tools have one more.
WRITERS: Final = (
    TRACE_SYSTEM, TRACE_SITE_VIEWS, TRACE_GBCAST, TRACE_STATE_TRANSFER, TRACE_CBCAST, TRACE_LINK,
    TRACE_FAILURE_DETECTOR, TRACE_LEASE, TRACE_WATERMARKS, TRACE_LIFECYCLE, TRACE_DURABILITY,
)  # fmt: skip
BATCH_LINES_MAX: Final = 25_000
COUNTED_LINES_MAX: Final = 1_000
"""The batch size for runs with coverage. TLC then keeps a copy of the traces for each use that the module makes of
them. TraceSystem has few uses, and takes ten times as many lines."""
BRIEF_LINES_MAX: Final = 12_000
"""For more lines than these, the optimizing compiler of the JVM saves more time than it takes."""
HEAP_MB: Final = 3072
_PRINTED = re.compile(r'<<\s*"(accepted|passed|differs|breaks)",\s*(\d+)(?:,\s*(\d+))?(?:,\s*\{([^}]*)\})?\s*>>')


@frozen(kw_only=True)
class ProtocolResult:
    """TLC's verdict on the protocol events of one trace.

    ``line`` is the line of the file (the header is line 1) that ``module`` rejects. ``steps`` counts the checked
    protocol events, and ``unchecked`` the others. ``lacks_directories`` says that these include the lifecycle steps of
    a cluster in which a node has no data directory. ``modules`` are those that took part.
    """

    accepted: bool
    steps: int
    unchecked: int = 0
    lacks_directories: bool = False
    module: str | None = None
    line: int | None = None
    reason: str = ""
    modules: frozenset[str] = frozenset()


def check_protocol_with_tlc(
    traces: Iterable[Sequence[Line]],
    *,
    timeout_seconds: float | None = None,
    stop: threading.Event | None = None,
    on_evaluated: OnEvaluated | None = None,
    cores: int = 1,
) -> list[ProtocolResult]:
    """Checks the protocol events of traces, and returns a result for each, in their order.

    Args:
        traces: The traces, each as the JSON objects of the lines after its header.
        timeout_seconds: The time limit for each run of TLC.
        stop: Ends the check when another thread sets it.
        on_evaluated: Called with the expressions that each run of TLC evaluated. This makes TLC slower.
        cores: How many modules may be checked in parallel.

    Raises:
        InputError: If a line cannot be read, or the log of a node is missing.
        EngineError: If TLC gives no complete verdict.
    """
    writers = (*WRITERS, TRACE_TOOLS)
    written = [
        (_actions(trace), [part for writer in writers for part in _parts(writer, trace)], lacks_directories(trace))
        for trace in traces
    ]
    of_writers = [
        [part for _, parts, _ in written for part in parts if part.writer is writer and part.lines]
        for writer in writers
    ]
    with ThreadPoolExecutor(max_workers=cores) as pool:
        running = [pool.submit(_check_in_batches, parts, timeout_seconds, stop, on_evaluated) for parts in of_writers]
        try:
            for each in as_completed(running):
                each.result()
        except BaseException:
            pool.shutdown(cancel_futures=True)
            raise
    return [evolve(_result(actions, parts), lacks_directories=lacks) for actions, parts, lacks in written]


class Recorded:
    """The steps of one trace, or of a part of it, that one module checks; and the line that it rejects, if any."""

    def __init__(self, writer: Writer, steps: Steps) -> None:
        self.writer = writer
        self.module = writer.module
        self.lines = [number for number, _ in steps.steps]
        self.text = f"[{steps.prologue}, lines |->\n   <<" + ",\n     ".join(t for _, t in steps.steps) + ">>]"
        self.processes = steps.processes
        self.clients = steps.clients
        self.groups = steps.groups
        self.incarnations = steps.incarnations
        self.rejected: tuple[int, str] | None = None


def _parts(writer: Writer, trace: Sequence[Line]) -> list[Recorded]:
    """Split a trace into the parts that a module checks separately; for most modules that is one."""
    if writer in (TRACE_SITE_VIEWS, TRACE_GBCAST) and is_of_whole_sites(trace):
        return []
    steps = writer.steps(trace)
    return [Recorded(writer, part) for part in ([steps] if isinstance(steps, Steps) else steps)]


def _actions(trace: Sequence[Line]) -> frozenset[int]:
    """The numbers of the lines with protocol events."""
    return frozenset(number for number, line in enumerate(trace, start=2) if "action" in line)


def _result(actions: frozenset[int], parts: Sequence[Recorded]) -> ProtocolResult:
    checked = {line for part in parts for line in part.lines}
    steps, unchecked = len(actions & checked), len(actions - checked)
    rejected = [(part.rejected, part.module) for part in parts if part.rejected is not None]
    modules = frozenset(part.module for part in parts if part.lines)
    if not rejected:
        return ProtocolResult(accepted=True, steps=steps, unchecked=unchecked, modules=modules)
    (line, reason), module = min(rejected)
    return ProtocolResult(
        accepted=False, steps=steps, unchecked=unchecked, module=module, line=line, reason=reason, modules=modules
    )


# -- Running TLC ------------------------------------------------------------------------------------


def accepted_parts(parts: list[Recorded], jvm: SharedJvm | None = None) -> list[bool]:
    """Returns whether TLC accepts each of these parts, which are for one module. It does not find out why not."""
    accepted = {index for what, index, _, _ in _run(parts, False, None, None, jvm=jvm) if what == "accepted"}
    return [index in accepted for index in range(1, len(parts) + 1)]


def _check_in_batches(
    pending: list[Recorded],
    timeout_seconds: float | None,
    stop: threading.Event | None,
    on_evaluated: OnEvaluated | None,
) -> None:
    """Check the steps of one module, with as many traces in each run of TLC as fit into its heap."""
    while pending:
        counted_max = COUNTED_LINES_MAX * (10 if pending[0].writer is TRACE_SYSTEM else 1)
        lines_max = counted_max if on_evaluated else BATCH_LINES_MAX
        batch: list[Recorded] = []
        size = 0
        while pending and (not batch or size + len(pending[0].lines) <= lines_max):
            size += len(pending[0].lines)
            batch.append(pending.pop(0))
        _check_batch(batch, timeout_seconds, stop, on_evaluated)


def _check_batch(
    batch: list[Recorded],
    timeout_seconds: float | None,
    stop: threading.Event | None,
    on_evaluated: OnEvaluated | None = None,
) -> None:
    printed = _run(batch, False, timeout_seconds, stop, on_evaluated)
    accepted = {index for what, index, _, _ in printed if what == "accepted"}
    if rejected := [recorded for index, recorded in enumerate(batch, start=1) if index not in accepted]:
        _explain(rejected, timeout_seconds, stop)


def _explain(batch: list[Recorded], timeout_seconds: float | None, stop: threading.Event | None) -> None:
    """Find the rejected line of each trace, and the reason."""
    printed = _run(batch, True, timeout_seconds, stop)
    if any(what == "accepted" for what, *_ in printed):
        raise EngineError("TLC accepts a trace that it did not accept before: report this")
    for trace, recorded in enumerate(batch, start=1):
        of_trace = [(what, number, names) for what, index, number, names in printed if index == trace]
        line = recorded.lines[max((number for what, number, _ in of_trace if what == "passed"), default=0)]
        differing = sorted({name for what, _, names in of_trace if what == "differs" for name in names})
        broken = sorted({name for what, _, names in of_trace if what == "breaks" for name in names})
        if broken:
            recorded.rejected = line, f"the step is possible, but violates: {', '.join(broken)}"
        elif differing:
            recorded.rejected = line, f"the step is possible, but leaves other values in: {', '.join(differing)}"
        else:
            recorded.rejected = line, "the specification does not allow this step here"


def _run(
    batch: list[Recorded],
    verbose: bool,
    timeout_seconds: float | None,
    stop: threading.Event | None,
    on_evaluated: OnEvaluated | None = None,
    jvm: SharedJvm | None = None,
) -> list[tuple[str, int, int, tuple[str, ...]]]:
    """Run TLC on the traces, and return its output as tuples (what, trace, line, names)."""
    module = batch[0].module
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        written = Path(scratch) / "RecordedTraces.tla"
        written.write_text(_recorded_traces(batch), encoding="utf-8")
        config = Path(scratch) / f"{module}.cfg"
        config.write_text(_configuration(batch[0].writer, verbose), encoding="utf-8")
        copy = shutil.copy(spec_file(f"{module}.tla"), scratch)  # so TLC finds the traces beside it
        result = run_tlc(
            Path(copy),
            config,
            heap_mb=HEAP_MB,
            timeout_seconds=timeout_seconds,
            library=module_folders(),
            stop=stop,
            coverage=on_evaluated is not None,
            brief=sum(len(recorded.lines) for recorded in batch) <= BRIEF_LINES_MAX,
            jvm=jvm,
        )
    if result.verdict is TlcVerdict.EVALUATION_ERROR:
        raise InputError(
            f"a step of {module.removeprefix('Trace')} has an argument or variable that is missing or "
            f"of the wrong type: {reason_of_failure(result.message)}"
        )
    if result.verdict is not TlcVerdict.HOLDS:
        raise EngineError(f"TLC could not replay {len(batch)} traces on {module}: {result.verdict}: {result.message}")
    if on_evaluated is not None:
        on_evaluated(result.evaluated)
    return [
        (what, int(index), int(number or 0), tuple(re.findall(r"\w+", names or "")))
        for what, index, number, names in _PRINTED.findall("\n".join(result.printed))
    ]


def _recorded_traces(batch: list[Recorded]) -> str:
    """The text of the module RecordedTraces for one run."""
    clients = sorted(set().union(*(recorded.clients for recorded in batch)))
    return (
        "---- MODULE RecordedTraces ----\nEXTENDS Naturals, Sequences\n"
        'FirstInFirstOut == "fifo"\n'
        f"RecordedProcesses == 1..{max(recorded.processes for recorded in batch)}\n"
        f"GroupsRecorded == {max(recorded.groups for recorded in batch)}\n"
        f"IncarnationsRecorded == {max(recorded.incarnations for recorded in batch)}\n"
        f"SiteOfRecorded == [p \\in {{{', '.join(map(str, clients))}}} |-> p \\div 1000]\n"
        "Traces ==\n  <<" + ",\n  ".join(recorded.text for recorded in batch) + ">>\n====\n"
    )


def _configuration(writer: Writer, verbose: bool) -> str:
    assigned = {**writer.constants, **writer.replaced}
    replaced = "".join(f"    {name} <- {by}\n" for name, by in assigned.items())
    values = "".join(f"    {name} = {json.dumps(value)}\n" for name, value in writer.values.items())
    view = f"VIEW {writer.view}\n" if writer.view else ""
    return (
        f"CONSTANTS\n{replaced}{values}    Telling = {'TRUE' if verbose else 'FALSE'}\nSPECIFICATION TraceSpec\n{view}"
    )
