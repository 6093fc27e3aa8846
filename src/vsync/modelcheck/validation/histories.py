"""Has TLC check client histories against `Store`, the specification of a logged service.

Each key of a history is a store of its own, as linearizability is a local property. This module only writes the calls,
replies and watch events of each key in their order. What the operations mean is defined in `TraceStore`, so the verdict
shares no logic with that of `vsync.check.histories`, and the two can check each other.

Spec: TraceStore, Store.
"""

from __future__ import annotations

import re
import shutil
import tempfile
from collections.abc import Callable, Hashable, Iterable, Sequence
from itertools import accumulate
from pathlib import Path
from typing import Any, Final, Literal, Protocol

import attrs

from vsync.errors import EngineError, InputError
from vsync.files.locate import module_folders, spec_file
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc
from vsync.modelcheck.validation.remarks import warnings_of, with_warnings
from vsync.modelcheck.validation.replacements import edited, unread_edits

MODULE: Final = "TraceStore"
WATCH: Final = "watch"
"""The action of a pseudo-operation, which records that a watch on a key has shown a value to a process."""
READS: Final = ("read", "get")

OPERATIONS_MAX: Final = 5000
KEY_OPERATIONS_MAX: Final = 300
"""The most operations on one key that TLC checks.

Each state of `Store` has all calls so far, so TLC's time grows faster than the number of operations.
"""
CONCURRENT_MAX: Final = 8
"""The most successful updates of one key that may overlap in time. Each of them multiplies the number of states."""
STATES_MAX: Final = 10_000
TEXT_MAX: Final = 2_000_000
"""The most characters of TLA+ for one history."""
BRIEF_EVENTS_MAX: Final = 5000
INTEGER_MAX: Final = 2**31 - 1
"""TLC's integers have 32 bits."""
ADVICE: Final = "check its beginning with --prefix, spread the operations over more keys, or leave out --spec"

REPLACED: Final = {"Data": "DataOf", "Effective": "InLatest"}
NARROWED: Final = {
    "Call": "RecordedCall",
    "Reply": "RecordedReply",
    "Watch": "RecordedWatch",
    "TakeEffect": "Update",
}
"""The actions of `Store` that TLC tries only where they can succeed, each with the definition that restricts it.

If a user edits such an action to allow more, the search may miss the new behaviors.
"""

_CONFIGURATION: Final = """\
CONSTANTS
    Client <- RecordedProcesses  CallId = {}  Operation = {}  Disk = {1}
    Initial <- None  After <- DataAfter  Result <- ResultOf
SPECIFICATION TraceSpec
VIEW TraceView
"""
_PASSED = re.compile(r'<<"passed", (\d+), (\d+)>>')
_GAVE_UP = re.compile(r'<<"gave up", (\d+)>>')


class Operation(Protocol):
    """An operation of a history, as `vsync.check.histories` records it."""

    process: str
    action: str
    key: Any
    argument: Any
    result: Any
    outcome: Literal["ok", "failed", "unknown"]
    invoked: int
    completed: float


@attrs.frozen(kw_only=True)
class KeyTrace:
    """The operations on one key of a client history, translated for TLC.

    `text` is the TLA+ record with the calls, replies and watch events. `operations` has the operation behind each of
    those events, or None for an artificial event that sets up the initial value.
    """

    key: Hashable
    text: str
    operations: Sequence[Operation | None]
    clients: int


@attrs.frozen(kw_only=True)
class StoreVerdict:
    """TLC's verdict on whether the specification `Store` allows a history of client operations.

    Attributes:
        unexplained: The operation with the first reply or watch event that `Store` cannot produce after the earlier
            events. None if no violation was found.
        gave_up: If no violation was found, why the search was incomplete. It is empty after a complete search.
        warnings: TLC's warnings.
    """

    unexplained: Operation | None = None
    gave_up: str = ""
    warnings: tuple[str, ...] = ()


# ----------------------------------------------------------------------------------------------- entry points


def traces_of(history: Iterable[Operation], initial: Any, identity: Callable[[Any], Hashable]) -> list[KeyTrace]:
    """Splits a history of client operations by key, and translates the operations of each key into TLA+.

    The actions must be `WATCH` and those of one built-in sequential model, such as a register or a queue. `initial` is
    the first value of every key. `identity` maps a value to a hashable one, such that only the same values are equal.

    Raises InputError if the history is too large for TLC, or has values with which TLC cannot compute.
    """
    keys: dict[Hashable, list[Operation]] = {}
    for each in history:
        # A call that failed has no effect, and neither has a read or a watch whose result is unknown.
        if each.outcome == "ok" or (each.outcome == "unknown" and each.action not in (*READS, WATCH)):
            keys.setdefault(each.key, []).append(each)
    total = sum(map(len, keys.values()))
    if total > OPERATIONS_MAX:
        raise InputError(
            f"the history has {total:,} operations, and TLC checks at most {OPERATIONS_MAX:,}: "
            "check its beginning with --prefix, or leave out --spec"
        )
    for key, operations in keys.items():
        _check_size(key, operations)
        _check_values(key, operations, initial)
    traces = [_trace(key, operations, initial, _Values(identity)) for key, operations in keys.items()]
    if sum(len(trace.text) for trace in traces) > TEXT_MAX:
        raise InputError("the values of the history are too long for TLC: record digests of them, or leave out --spec")
    return traces


def check_with_store(histories: Sequence[Sequence[KeyTrace]], *, states_max: int = STATES_MAX) -> list[StoreVerdict]:
    """Checks client histories against `Store` in one run of TLC, and returns a verdict for each history.

    Each history is a result of `traces_of`. The search for a key gives up after `states_max` states. Raises EngineError
    if TLC gives no verdict.
    """
    traces = [trace for history in histories for trace in history]
    printed, warnings = _search(traces, states_max) if traces else ("", ())
    passed = {int(number): int(events) for number, events in _PASSED.findall(printed)}  # the last count is the highest
    gave_up = {int(number) for number in _GAVE_UP.findall(printed)}
    if len(passed) != len(traces):
        raise EngineError(f"TLC searched {len(passed)} of {len(traces)} keys: run it again, and report it if it recurs")
    numbered = enumerate(traces, start=1)
    verdicts = []
    for history in histories:
        unexplained, reason = [], ""
        for number, trace in (next(numbered) for _ in history):
            if passed[number] == len(trace.operations):
                continue
            if number in gave_up:
                reason = f"TLC's search for {_named(trace.key)} needs more than {states_max:,} states: {ADVICE}"
                continue
            operation = trace.operations[passed[number]]
            if operation is None:
                raise EngineError(f"TLC rejects the initial value of {_named(trace.key)}: report this as a bug")
            unexplained.append(operation)
        first = min(unexplained, key=lambda each: each.completed, default=None)
        verdicts.append(StoreVerdict(unexplained=first, gave_up="" if first else reason, warnings=warnings))
    return verdicts


def warnings_of_edits(verdict: StoreVerdict) -> list[str]:
    """Returns the warnings to show with `verdict`.

    There is one for each of the user's edits of `Store` that the check may have missed, and one for each warning of
    TLC.
    """
    warnings = [f"the history was not compared with your edit of {each}" for each in unread_edits(MODULE, REPLACED)]
    if verdict.unexplained:
        for name, by in edited(MODULE, NARROWED).items():
            warnings.append(f"the search in {MODULE}!{by} may miss behaviors that your edit of {name} allows")
    return [*warnings, *(f"TLC warns: {each}" for each in verdict.warnings)]


# ------------------------------------------------------------------------------------------ what TLC can check


def _named(key: Hashable) -> str:
    return "the history" if key is None else f"the key {key!r}"


def _check_size(key: Hashable, operations: Sequence[Operation]) -> None:
    if len(operations) > KEY_OPERATIONS_MAX:
        raise InputError(
            f"{_named(key)} has {len(operations):,} operations, and TLC checks at most {KEY_OPERATIONS_MAX:,} "
            f"for each key: {ADVICE}"
        )
    updates = [each for each in operations if each.outcome == "ok" and each.action not in (*READS, WATCH)]
    steps = sorted([*((each.invoked, 1) for each in updates), *((each.completed, -1) for each in updates)])
    concurrent = max(accumulate(step for _, step in steps), default=0)
    if concurrent > CONCURRENT_MAX:
        raise InputError(
            f"{_named(key)} has {concurrent} updates at once, and TLC checks at most {CONCURRENT_MAX} "
            "for each key: use fewer clients or more keys, or leave out --spec"
        )


def _check_values(key: Hashable, operations: Sequence[Operation], initial: Any) -> None:
    """Raises InputError if TLC could not compute with the values in the `operations` on one key.

    For example, TLC adds only integers, and appends only values of the same type.
    """
    actions = {each.action for each in operations}
    operands = [each.argument for each in operations if each.action in ("add", "append")]
    stored = [initial, *(each.argument for each in operations if each.action in ("put", "setdefault"))]
    if "add" in actions:
        operands.append(initial)
    elif "append" in actions:
        operands += [each for each in stored if each is not None]
    types = {type(each) for each in operands}
    problem = ""
    if "add" in actions and types != {int}:
        problem = "TLC adds only integers"
    elif "append" in actions and types not in ({str}, {bytes}, {list}, {int}):
        problem = "TLC appends only if all values are text, all bytes, all lists or all integers"
    elif types == {int} and sum(map(abs, operands)) > INTEGER_MAX:
        problem = "its sums may not fit into TLC's integers of 32 bits"
    elif any(each.action == "cas" and not _is_pair(each.argument) for each in operations):
        problem = "the argument of cas must be a list of two values"
    elif actions & {"enqueue", "dequeue"} and type(initial) not in (list, tuple):
        problem = "a queue must begin as a list"
    elif actions & {"acquire", "release"} and type(initial) is not bool:
        problem = "a lock must begin as true or false"
    if problem:
        raise InputError(f"{_named(key)} cannot be checked against Store, because {problem}: leave out --spec")


def _is_pair(value: Any) -> bool:
    return type(value) is list and len(value) == 2


# ------------------------------------------------------------------------------------------------ writing TLA+


class _Values:
    """Writes Python values in TLA+, each as a pair of its type and its content.

    A value of a type with which TLC need not compute gets a number as its content, so that it can still be compared.
    """

    def __init__(self, identity: Callable[[Any], Hashable]) -> None:
        self._identity = identity
        self._numbers: dict[Hashable, int] = {}

    def written(self, value: Any) -> str:
        if value is None:
            return '<<"none", 0>>'
        if type(value) is bool:
            return f'<<"boolean", {str(value).upper()}>>'
        if type(value) is int and abs(value) <= INTEGER_MAX:
            return f'<<"integer", {value}>>'
        if type(value) is str:
            # Each character is escaped by itself, so that appending the texts is appending their escapes.
            escaped = re.sub(r"[^A-Za-z0-9 ]", lambda found: f"%{ord(found[0]):x};", value)
            return f'<<"text", "{escaped}">>'
        if type(value) is bytes:
            return f'<<"bytes", "{value.hex()}">>'
        if type(value) in (list, tuple):
            return f'<<"list", {_sequence(map(self.written, value))}>>'
        return f'<<"other", {self._numbers.setdefault(self._identity(value), len(self._numbers))}>>'


def _sequence(items: Iterable[str]) -> str:
    return f"<<{', '.join(items)}>>"


def _call(action: str, argument: str, result: str | None) -> str:
    """Returns a client's call as a TLA+ record. `result` is None if the call has not returned."""
    kind = "linearizable" if action in READS else "update"
    returned = "returned |-> FALSE" if result is None else f"returned |-> TRUE, result |-> {result}"
    return f'\n    [op |-> <<"{action}", {argument}>>, kind |-> "{kind}", {returned}]'


def _trace(key: Hashable, operations: Sequence[Operation], initial: Any, values: _Values) -> KeyTrace:
    """Translates the operations on one key into a TLA+ record of calls, replies and watch events.

    All keys share the constant `Initial`, so an artificial first call writes this key's value `initial`.
    """
    calls = [_call("write", values.written(initial), values.written(None))]
    events: list[tuple[float, str, Operation | None]] = [(-2, '<<"call", 1>>', None), (-1, '<<"reply", 1>>', None)]
    for each in sorted(operations, key=lambda each: each.invoked):
        if each.action == WATCH:
            continue
        result = values.written(each.result) if each.outcome == "ok" else None
        calls.append(_call(each.action, values.written(each.argument), result))
        events.append((each.invoked, f'<<"call", {len(calls)}>>', each))
        if each.outcome == "ok":
            events.append((each.completed, f'<<"reply", {len(calls)}>>', each))
    watched: dict[str | None, list[str]] = {None: []}  # the first client makes the calls, and has no watch
    for each in sorted(operations, key=lambda each: each.completed):
        if each.action == WATCH:
            if each.process not in watched:  # let it see the initial value, which is no change
                watched[each.process] = [values.written(initial)]
                events.append((-0.5, f'<<"watch", {len(watched)}, 1>>', None))
            watched[each.process].append(values.written(each.result))
            client = list(watched).index(each.process) + 1
            events.append((each.completed, f'<<"watch", {client}, {len(watched[each.process])}>>', each))
    events.sort(key=lambda event: event[0])
    text = (
        f"[calls |-> {_sequence(calls)},\n   events |-> {_sequence(text for _, text, _ in events)},\n"
        f"   watched |-> {_sequence(map(_sequence, watched.values()))}]"
    )
    return KeyTrace(key=key, text=text, operations=[each for _, _, each in events], clients=len(watched))


def _search(traces: Sequence[KeyTrace], states_max: int) -> tuple[str, tuple[str, ...]]:
    """Runs TLC on the traces, and returns what the module has printed, and TLC's warnings."""
    recorded = (
        "---- MODULE RecordedTraces ----\nEXTENDS Integers, Sequences\n"
        f"RecordedProcesses == 1..{max(trace.clients for trace in traces)}\n"
        f"Traces == {_sequence(trace.text for trace in traces)}\n====\n"
    )
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        Path(scratch, "RecordedTraces.tla").write_text(recorded, encoding="utf-8")
        config = Path(scratch, f"{MODULE}.cfg")
        replaced = "  ".join(f"{name} <- {by}" for name, by in REPLACED.items())
        config.write_text(f"{_CONFIGURATION}CONSTANTS {replaced}  StatesMax = {states_max}\n", encoding="utf-8")
        module = Path(shutil.copy(spec_file(f"{MODULE}.tla"), scratch))  # so TLC finds the traces beside it
        is_brief = sum(len(trace.operations) for trace in traces) <= BRIEF_EVENTS_MAX
        result = run_tlc(module, config, library=module_folders(), brief=is_brief)
    if result.verdict is not TlcVerdict.HOLDS:
        problem = f"TLC could not evaluate the histories: {result.verdict}: {result.message}"
        raise EngineError(with_warnings(problem, warnings_of(result)))
    return "\n".join(result.printed), warnings_of(result)
