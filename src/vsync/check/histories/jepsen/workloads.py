"""What each of Jepsen's and Maelstrom's workloads promises, and how to recognize the workload of a history."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Final

import attrs

from vsync.check.histories.history import Operation
from vsync.check.histories.jepsen import counters, queues, sets
from vsync.check.histories.jepsen.entries import NO_TRANSACTIONS
from vsync.check.histories.jepsen.operations import JepsenHistory
from vsync.check.histories.jepsen.setting import Setting, succeeded
from vsync.check.histories.linearizability import NAME as LINEARIZABILITY
from vsync.check.histories.progress import note
from vsync.check.histories.values import shorten
from vsync.check.histories.verdict import Verdict, by_key
from vsync.errors import InputError
from vsync.traces.jepsen_store import Run

_NAMED_MAX: Final = 5


@attrs.frozen
class Workload:
    """A kind of Jepsen or Maelstrom test, with the consistency that it requires.

    Attributes:
        name: Its name for ``--model``.
        functions: The values of ``:f`` that it has.
        property: The consistency that it checks.
        promise: What that means, as a clause.
        check: Checks the operations of one key. None means linearizability, with the built-in model of the same name.
        result_key: A key in ``results.edn`` that distinguishes this workload from others with the same functions.
    """

    name: str
    functions: tuple[str, ...]
    property: str
    promise: str
    check: Callable[[Sequence[Operation], Setting], Verdict] | None = None
    result_key: str = ""

    def check_each_key(self, operations: Iterable[Operation], setting: Setting) -> Verdict:
        """Check the operations of each key separately, and return the worst verdict.

        The worst verdict is the first violation, or else the first undecided verdict. Otherwise the property holds.
        """
        assert self.check
        undecided = []
        for key, part in by_key(operations).items():
            note(f"checking {len(part):,} operations" + ("" if key is None else f" of key {shorten(key)}"))
            verdict = self.check(part, setting)
            if not verdict and key is not None:
                verdict = attrs.evolve(verdict, reason=f"for key {shorten(key)}, {verdict.reason}")
            if verdict.status == "violated":
                return verdict
            if not verdict:
                undecided.append(verdict)
        return undecided[0] if undecided else setting.holds()


def _linearizable(name: str, functions: tuple[str, ...], thing: str, result_key: str = "") -> Workload:
    promise = f"each operation takes effect at one instant between its start and its end, as on a single {thing}"
    return Workload(name, functions, LINEARIZABILITY, promise, result_key=result_key)


_OF_KNOSSOS: Final = ":final-paths"
_OF_QUEUES: Final = ("enqueue", "dequeue", "drain")
_OF_SETS: Final = ("add", "broadcast", "read")
_ALL: Final = (
    _linearizable("register", ("read", "write", "cas"), "register", _OF_KNOSSOS),
    _linearizable("map", ("get", "put", "append", "delete"), "key-value store"),
    _linearizable("lock", ("acquire", "release"), "lock", _OF_KNOSSOS),
    _linearizable("queue", _OF_QUEUES, "FIFO queue"),
    Workload(
        "total-queue",
        _OF_QUEUES,
        "at-least-once delivery",
        "each acknowledged element is dequeued, in any order and perhaps twice, and none comes from nowhere",
        queues.check_at_least_once,
        ":recovered",
    ),
    Workload(
        "unordered-queue",
        _OF_QUEUES,
        "at-most-once delivery",
        "each dequeue takes an element that was enqueued and not yet taken, in any order",
        queues.check_at_most_once,
        ":final-queue",
    ),
    Workload(
        "pn-counter",
        ("add", "read"),
        "eventual consistency",
        "each final read returns the sum of the acknowledged additions and of any unknown ones",
        counters.check_final_sum,
        ":final-reads",
    ),
    Workload(
        "counter",
        ("add", "read"),
        "the bound on each read",
        "each read lies between the additions acknowledged before its start and those attempted before its end",
        counters.check_bounds,
        ":reads",
    ),
    Workload(
        "set-full",
        _OF_SETS,
        "eventual visibility",
        "each element that was acknowledged or read is in the last read, while earlier reads may be stale",
        sets.check_eventually_visible,
        ":stable-count",
    ),
    Workload(
        "set-full-linearizable",
        _OF_SETS,
        "immediate visibility",
        "each element that was acknowledged or read is in every read that starts later",
        sets.check_visible_at_once,
    ),
    Workload(
        "set",
        _OF_SETS,
        "durability",
        "the final read has each acknowledged element, and none that nobody added",
        sets.check_final_read,
        ":recovered",
    ),
    Workload("unique-ids", ("generate",), "uniqueness", "no ID is returned twice", counters.check_unique),
)
WORKLOADS: Final = {each.name: each for each in _ALL}
_OF_MAELSTROM: Final = {
    "lin-kv": "register",
    "g-set": "set-full",
    "broadcast": "set-full",
    "g-counter": "pn-counter",
    "pn-counter": "pn-counter",
}
"""Maps the names of Maelstrom's workloads to ours. Maelstrom names the folder of a test after its workload."""
WITH_KEYS: Final = "lin-kv"
"""The name of Maelstrom's register workload. It implies that the history's values are pairs ``[key value]``."""
_OTHER_NAMES: Final = {"cas-register": "register", "mutex": "lock", **_OF_MAELSTROM}
"""The names that Knossos and Maelstrom have for the same workloads."""


def workload_named(name: str) -> Workload:
    """Return the workload with this name. Raises InputError if there is none."""
    if _OTHER_NAMES.get(name, name) not in WORKLOADS:
        raise InputError(f"unknown model {name}: choose from {', '.join(WORKLOADS)}")
    return WORKLOADS[_OTHER_NAMES.get(name, name)]


def recognize(history: JepsenHistory, run: Run) -> Workload:
    """Guess the workload of a history from the functions (``:f``) of its operations.

    If several workloads have these functions, the test's name and its ``results.edn`` decide. Failing that, the reads
    at the end of the history decide.

    Raises:
        InputError: The functions belong to no workload.
    """
    operations = [*history.lines]
    candidates = _candidates(operations)
    if named := named_by(run, candidates):
        return named
    # The run's files do not identify the workload, so guess from the reads with which such tests end.
    if candidates[0] == "counter" and history.final:
        return WORKLOADS["pn-counter"]
    is_read_once = all(len(reads) == 1 for reads in by_key(succeeded(operations, "read")).values())
    if candidates[:2] == ("set-full", "set") and is_read_once:
        return WORKLOADS["set"]
    return WORKLOADS[candidates[0]]


def alternative_to(workload: Workload, history: JepsenHistory, run: Run) -> Workload | None:
    """Return another workload that fits the history as well as the guessed ``workload`` does, or None.

    Only counters are ambiguous. Maelstrom's counter differs from Jepsen's only by the flag ``:final?`` on its final
    reads, and a log or an unfinished history lacks that flag.
    """
    if workload.name != "counter" or named_by(run, ("counter",)) or (history.shows_final and history.is_finished):
        return None
    return WORKLOADS["pn-counter"]


def named_by(run: Run, candidates: Collection[str]) -> Workload | None:
    """Return the workload among ``candidates`` that the run's test name or ``results.edn`` identifies, or None."""
    if _OF_MAELSTROM.get(run.test) in candidates:
        return WORKLOADS[_OF_MAELSTROM[run.test]]
    return next((each for each in _ALL if each.name in candidates and each.result_key in run.result_keys), None)


def _candidates(operations: Sequence[Operation]) -> tuple[str, ...]:
    """Return the workloads that these operations may belong to, with the likeliest first."""
    functions = {each.action for each in operations}
    if "drain" in functions:
        return "total-queue", "unordered-queue"
    if functions & {"enqueue", "dequeue"}:
        return "unordered-queue", "total-queue"
    if "broadcast" in functions:
        return ("set-full",)
    for name in ("register", "map", "lock", "unique-ids"):
        if functions.intersection(WORKLOADS[name].functions) - {"read"}:
            return (name,)
    if "add" not in functions and functions != {"read"}:
        raise InputError(no_workload(functions))
    if any(isinstance(each.result, list) for each in succeeded(operations, "read")):
        by_results = "set-full", "set"
    else:
        by_results = "counter", "pn-counter"
    if "add" in functions:
        return *by_results, "set-full", "set"  # the read of an empty set may be nil
    return "register", *by_results


def no_workload(functions: Collection[str]) -> str:
    """Return the error message for a history whose functions (``:f``) belong to no known workload."""
    if "txn" in functions:
        return NO_TRANSACTIONS
    return f"vsync knows no workload with {named_functions(functions)}: it checks {', '.join(WORKLOADS)}"


def named_functions(functions: Collection[str]) -> str:
    """Format the names of functions for a message, as in ``:read, :write``. A long list is shortened."""
    names = [f":{shorten(each)[1:-1]}" for each in sorted(functions)]
    if len(names) > _NAMED_MAX:
        names[_NAMED_MAX:] = ["..."]
    return ", ".join(names)
