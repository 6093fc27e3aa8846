"""Checks the service events of traces with TLC, which evaluates the formulas of VSProperties.

`vsync.traces.merge` merges the traces as for the Python checker, so both check the same sequences. A generated TLA+
module has one sequence of events for each trace, with numbers for processes, groups and messages. From that,
TraceService.tla builds the history of each group, and prints which formulas are false, and from which event on; and
the conflicts at the end of the logs. TLC must print exactly one verdict for each group, one for all groups together and
one for the end; otherwise an `EngineError` is raised.

Spec: TraceService, Survivors, VSGroups, VSProperties. Paper: 2.4.
"""

import shutil
import tempfile
import threading
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from re import compile as pattern
from typing import Final

import attrs

from vsync.check.file_check import FileCheck
from vsync.check.guarantees.properties import GUARANTEES
from vsync.check.profiles import CheckOptions
from vsync.check.results import Ending, TlcCheckResult, lacking, selected
from vsync.errors import EngineError
from vsync.files.locate import module_folders, spec_file
from vsync.modelcheck.tlc.tlc import TlcResult, TlcVerdict, run_tlc
from vsync.modelcheck.validation.parts import Parts, whole_of
from vsync.modelcheck.validation.remarks import warnings_of, with_warnings
from vsync.traces.files import rereadable
from vsync.traces.format import (
    DEFAULT_GROUP,
    Crashed,
    Delivered,
    Installed,
    Left,
    Multicasted,
    ServiceEvent,
    Stated,
    ToldSafe,
    Unsent,
)
from vsync.traces.groups import Groups, Placed

MODULE: Final = "TraceService"
BATCH_MAX: Final = 1000
BATCH_EVENTS_MAX: Final = 120_000
"""The largest number of sequences, and of their events in total, that fit into the heap of one run of TLC."""
BRIEF_EVENTS_MAX: Final = 10_000
"""The most events for which the JVM is tuned for a quick start. TLC evaluates this many in a few seconds."""
NO_SENDER: Final = 0
HEAP_MB: Final = 2048

_MAKE_DUE: Final = ("VirtualSynchrony", "UniformAgreement", "SafeIndication")
"""The guarantees that can oblige a process to deliver a message.  Spec: Survivors!Due."""

_FALSE = pattern(r'<<"false", (\d+), (\d+), "(\w+)", (\d+)>>')
_CHECKED = pattern(r'<<"checked", (\d+), (\d+), (\d+)>>')
_CONFLICT = pattern(r'<<"conflict", (\d+), (\d+), "(\w+)">>')
_CONFLICTS = pattern(r'<<"conflicts", (\d+), (\d+)>>')
_EVENTS_OF_HISTORIES = (Installed, Multicasted, Delivered, Left, Crashed, Stated, ToldSafe)


@attrs.frozen(kw_only=True)
class _Sequence:
    """The service events of one trace, or of an excerpt, that TLC is to check, with the names of their groups."""

    events: list[Placed]
    groups: tuple[str, ...]
    ending: Ending

    def can_check(self, group: str, name: str) -> bool:
        """Returns whether the trace records the kinds of events that the guarantee `name` needs.

        Normally only the events of `group` count. For a guarantee across groups, the events of all groups count.
        """
        across_groups = GUARANTEES[name].across_groups
        kinds = {each.event.kind for each in self.events if across_groups or group in each.groups}
        return not lacking(name, kinds | self.ending.recorded_in(group))


@attrs.define
class _Verdict:
    """What TLC has found in one sequence of events. Both fields identify a guarantee by its group and its name.

    `first_false` has the number of the event at which each violated guarantee becomes false. `in_conflict` has the
    guarantees that the final state of the logs seems to violate.
    """

    first_false: dict[tuple[str, str], int] = attrs.field(factory=dict)
    in_conflict: set[tuple[str, str]] = attrs.field(factory=set)


@attrs.define(kw_only=True)
class _Numbers:
    """Numbers the names of a trace in the order of their first appearance.

    Groups have numbers above `processes_max`; 0 means no group.
    """

    processes_max: int
    view_numbers: Mapping[int, int]
    processes: dict[str, int] = attrs.field(factory=dict)
    groups: dict[str, int] = attrs.field(factory=dict)
    messages: dict[tuple[str, str], int] = attrs.field(factory=dict)
    states: dict[str, int] = attrs.field(factory=dict)
    views: dict[str, int] = attrs.field(factory=dict)
    """The positions of views and addresses in the trace record, by their TLA+ text."""
    addresses: dict[str, int] = attrs.field(factory=dict)

    def process(self, name: str) -> int:
        return self.processes.setdefault(name, len(self.processes) + 1)

    def group(self, name: str) -> int:
        return self.groups.setdefault(name, self.processes_max + len(self.groups) + 1)

    def message(self, event: Multicasted | Delivered | ToldSafe) -> int:
        return self.messages.setdefault((event.group, event.message), len(self.messages) + 1)

    def state(self, name: str) -> int:
        return self.states.setdefault(name, len(self.states) + 1)

    def view(self, written: str) -> int:
        return self.views.setdefault(written, len(self.views) + 1)

    def address(self, written: str) -> int:
        return self.addresses.setdefault(written, len(self.addresses) + 1)


def check_files_with_tlc(
    paths: Sequence[Path | str],
    *,
    stop: threading.Event | None = None,
    parts: Mapping[Path | str, Parts] | None = None,
) -> list[TlcCheckResult]:
    """Checks the traces in files with TLC, and returns one verdict for each, in their order.

    `parts` says what is checked of each file, if not all of it.
    Raises InputError if a trace cannot be used, and EngineError if TLC gives no complete verdicts.
    """

    def whole(path: Path | str) -> Parts:
        with rereadable(path) as file:
            return whole_of(FileCheck(file, CheckOptions()))

    traces = [parts[path] if parts else whole(path) for path in paths]
    sequences = [_sequence(each, trace.ending) for trace in traces for each in trace.sequences]
    results = _results(sequences, stop)
    return [trace.together([next(results) for _ in trace.sequences]) for trace in traces]


def check_with_tlc(
    traces: Sequence[Sequence[ServiceEvent]], *, promised: Iterable[str] | None = None
) -> list[TlcCheckResult]:
    """Checks the guarantees on traces with TLC, and returns one verdict for each trace, in their order.

    Each trace is a sequence of events that is already merged in causal order. As with the Python checker, a guarantee
    is left out if the trace lacks the events that it needs. An optional guarantee is checked only if `promised` names
    it.

    Raises EngineError if TLC gives no complete verdicts.
    """
    whole = Parts([], selected(None, None, promised), ending=Ending(complete=False))
    results = _results([_sequence(trace, whole.ending) for trace in traces], stop=None)
    return [whole.together([result]) for result in results]


# ---------------------------------------------------------------------------------------------------- helpers


def _results(sequences: Sequence[_Sequence], stop: threading.Event | None) -> Iterator[TlcCheckResult]:
    """Runs TLC on the `sequences`, and yields the verdict on each.

    A verdict leaves out the guarantees for which the sequence lacks the necessary kinds of events.
    """
    for batch in _batches(sequences):
        result = _run_batch(batch, stop)
        warnings = warnings_of(result)
        for sequence, verdict in zip(batch, _verdicts("\n".join(result.printed), batch), strict=True):
            lines = {key: sequence.events[index - 1].event.line for key, index in verdict.first_false.items()}
            conflicts = (key for key in verdict.in_conflict if sequence.ending.concerns(key[1]))
            yield TlcCheckResult(
                first_events={key: line for key, line in lines.items() if sequence.can_check(*key)},
                in_conflict=frozenset(key for key in conflicts if sequence.can_check(*key)),
                warnings=warnings,
            )


def _sequence(trace: Sequence[ServiceEvent], ending: Ending) -> _Sequence:
    groups = Groups.of_trace(trace)
    placed = [groups.place(event) for event in trace if isinstance(event, _EVENTS_OF_HISTORIES)]
    return _Sequence(events=placed, groups=tuple(groups.known), ending=ending)


def _batches(sequences: Sequence[_Sequence]) -> Iterator[list[_Sequence]]:
    """Yields the sequences in batches of limited size. A larger sequence is a batch of its own."""
    batch: list[_Sequence] = []
    events = 0
    for sequence in sequences:
        if batch and (len(batch) == BATCH_MAX or events + len(sequence.events) > BATCH_EVENTS_MAX):
            yield batch
            batch, events = [], 0
        batch.append(sequence)
        events += len(sequence.events)
    if batch:
        yield batch


def _run_batch(batch: Sequence[_Sequence], stop: threading.Event | None) -> TlcResult:
    """Runs TLC once on all sequences of `batch`, and returns its result, whose printed values contain the verdicts."""
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        (Path(scratch) / "RecordedTraces.tla").write_text(_module(batch), encoding="utf-8")
        config = Path(scratch) / f"{MODULE}.cfg"
        config.write_text(
            "CONSTANT Process <- RecordedProcesses\nSPECIFICATION Spec\nVIEW Position\n", encoding="utf-8"
        )
        module = Path(shutil.copy(spec_file(f"{MODULE}.tla"), scratch))  # so TLC finds the traces beside it
        result = run_tlc(
            module,
            config,
            heap_mb=HEAP_MB,
            library=module_folders(),
            stop=stop,
            frugal=True,
            brief=sum(len(sequence.events) for sequence in batch) <= BRIEF_EVENTS_MAX,
        )
    if result.verdict is not TlcVerdict.HOLDS:
        problem = f"TLC could not evaluate {len(batch)} traces: {result.verdict}: {result.message}"
        raise EngineError(with_warnings(problem, warnings_of(result)))
    return result


def _verdicts(printed: str, batch: Sequence[_Sequence]) -> list[_Verdict]:
    first_false: dict[tuple[int, int], dict[str, int]] = defaultdict(dict)
    for trace, scope, name, index in _FALSE.findall(printed):
        first_false[int(trace), int(scope)][name] = int(index)
    checked = [(int(trace), int(scope), int(count)) for trace, scope, count in _CHECKED.findall(printed)]
    complete = all(len(first_false[trace, scope]) == count for trace, scope, count in checked)
    conflicts = [(int(trace), int(scope), name) for trace, scope, name in _CONFLICT.findall(printed)]
    counts = Counter(trace for trace, _, _ in conflicts)
    ends = sorted((int(trace), int(count)) for trace, count in _CONFLICTS.findall(printed))
    complete &= ends == [(trace, counts[trace]) for trace in range(1, len(batch) + 1)]
    unknown = {name for _, _, name in conflicts}.union(*first_false.values()) - GUARANTEES.keys()
    beyond = _processes_max(batch)
    names = {
        (trace, scope): group
        for trace, sequence in enumerate(batch, start=1)
        for scope, group in [(0, DEFAULT_GROUP), *enumerate(sequence.groups, start=beyond + 1)]
    }
    if sorted((trace, scope) for trace, scope, _ in checked) != sorted(names) or not complete or unknown:
        raise EngineError(
            f"TLC printed {len(checked)} verdicts for {len(names)} groups, or an incomplete one: "
            "run it again, and report it if it happens again"
        )
    found = [_Verdict() for _ in batch]
    for (trace, scope), names_false in first_false.items():
        for name, index in names_false.items():
            found[trace - 1].first_false[names[trace, scope], name] = index
    for trace, scope, name in conflicts:
        found[trace - 1].in_conflict.add((names[trace, scope], name))
    return found


def _processes_max(batch: Sequence[_Sequence]) -> int:
    """Returns the largest number of processes in a sequence, including members of views."""
    counts = [1]
    for sequence in batch:
        names = {placed.event.process for placed in sequence.events}
        for placed in sequence.events:
            if isinstance(placed.event, Installed):
                names.update(placed.event.view.members, placed.event.came_with or ())
            elif isinstance(placed.event, Delivered) and placed.event.sender is not None:
                names.add(placed.event.sender)
        counts.append(len(names))
    return max(counts)


def _module(batch: Sequence[_Sequence]) -> str:
    """Returns the text of the TLA+ module RecordedTraces, which contains the events of all sequences in `batch`."""
    processes_max = _processes_max(batch)
    body = ",\n  ".join(_written_sequence(sequence, processes_max) for sequence in batch)
    return (
        "---- MODULE RecordedTraces ----\nEXTENDS Naturals, Sequences\n"
        f"RecordedProcesses == 1..{processes_max}\nTraces ==\n  <<{body}>>\n====\n"
    )


def _written_sequence(sequence: _Sequence, processes_max: int) -> str:
    """Returns the text of a TLA+ record that describes a trace to TLC.

    The names of processes, groups and messages are replaced by integers. Each distinct view or address is written only
    once, in the field `views` or `addresses`, and the events refer to it by its index.
    """
    numbers = _Numbers(processes_max=processes_max, view_numbers=_small_view_numbers(sequence))
    groups = ", ".join(str(numbers.group(name)) for name in sequence.groups)
    events = ",\n".join(_written(placed, numbers) for placed in sequence.events)
    views, addresses = (", ".join(known) for known in (numbers.views, numbers.addresses))
    unsent = sorted({numbers.message(each.event) for each in sequence.events if isinstance(each.event, Unsent)})
    ending = sequence.ending
    unpromised = ", ".join(f'"{name}"' for name in _MAKE_DUE if name in ending.unpromised)
    kinds = {each.event.kind for each in sequence.events} | ending.recorded
    unchecked = ", ".join(f'"{name}"' for name in GUARANTEES if lacking(name, kinds))
    crashed = ", ".join(str(numbers.processes[name]) for name in sorted(ending.crashed & numbers.processes.keys()))
    return (
        f"[groups |-> {{{groups}}}, views |-> <<{views}>>, addresses |-> <<{addresses}>>,\n"
        f"   crashed |-> {{{crashed}}}, complete |-> {str(ending.complete).upper()}, "
        f"unpromised |-> {{{unpromised}}}, unchecked |-> {{{unchecked}}},\n"
        f"   unsent |-> {{{', '.join(map(str, unsent))}}}, events |-> <<{events}>>]"
    )


def _small_view_numbers(sequence: _Sequence) -> dict[int, int]:
    """Maps the view numbers of a trace to smaller ones, as they may be too large for TLC.

    Guarantees only ask which of two numbers is smaller, and whether they are consecutive. Both are preserved.
    """
    events = [placed.event for placed in sequence.events]
    used = {event.view.id for event in events if isinstance(event, Installed)}
    used |= {event.view for event in events if isinstance(event, Stated)}
    smaller = {0: 0}  # 0 means no view
    for before, number in pairwise([0, *sorted(used)]):
        smaller[number] = smaller[before] + min(2, number - before)
    return smaller


def _written(placed: Placed, numbers: _Numbers) -> str:
    """Returns an event as a TLA+ tuple, with numbers for names, views and addresses."""
    event = placed.event
    arguments: list[int | str]
    match event:
        case Installed():
            members = ", ".join(str(numbers.process(member)) for member in event.view.members)
            view = numbers.view(f"[id |-> {numbers.view_numbers[event.view.id]}, members |-> <<{members}>>]")
            came_with = () if event.came_with is None else (event.process, *event.came_with)
            arguments = [
                numbers.group(event.group),
                view,
                f"{{{', '.join(str(numbers.process(p)) for p in came_with)}}}",
            ]
        case Multicasted() | Delivered() | ToldSafe():
            arguments = [numbers.address(_written_address(placed, event.group, numbers)), numbers.message(event)]
            if isinstance(event, Delivered):
                arguments.append(NO_SENDER if event.sender is None else numbers.process(event.sender))
        case Stated():
            arguments = [numbers.group(event.group), numbers.view_numbers[event.view], numbers.state(event.state)]
        case Crashed(leaving=leaving):
            groups = (numbers.groups[name] for name in leaving or () if name in numbers.groups)
            arguments = [f"{{{', '.join(map(str, groups))}}}"]
        case _:
            arguments = [numbers.group(event.group)]
    fields = [f'"{event.kind}"', *map(str, (numbers.process(event.process), *arguments))]
    return f"<<{','.join(fields)}>>"


def _written_address(placed: Placed, group: str, numbers: _Numbers) -> str:
    """Returns the destinations of a message and its primitive as a TLA+ tuple."""
    to = ", ".join(str(numbers.groups[name] if name in numbers.groups else numbers.process(name)) for name in placed.to)
    return f'<<{0 if placed.listed else numbers.group(group)}, "{placed.primitive}", {{{to}}}>>'
