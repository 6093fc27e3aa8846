"""Serializability of transactions that read and write keys.

Written values are unique, so each read names the transaction that it read from. A transaction that reads a key and then
writes it comes directly after that writer: such writers form a *chain*. This gives the write-read, write-write and
read-write dependencies of Adya (1999), which must have no cycle. Each blind write begins another chain, and the order
of two chains of a key is a choice (the polygraph of Papadimitriou 1979). Only those choices need a search.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from itertools import combinations
from typing import Final, NamedTuple

from vsync.check.histories.graph import Precedence
from vsync.check.histories.history import Operation
from vsync.check.histories.values import hashable, shorten
from vsync.check.histories.verdict import Verdict, lack_of_success, unless_lacking, violated

NAME: Final = "serializability"
NO_READ: Final = "no transaction that reads has committed, and any writes are serializable: end the run with a read"

_Version = tuple[Hashable, Hashable]  # a key and a value
_Graph = Precedence[Operation, str]


class _Chain(NamedTuple):
    """A sequence of versions of one key, in which the writer of each version has read the previous version."""

    key: Hashable
    head: Operation  # the transaction that wrote the first version
    tail: list[Operation]  # the transactions that wrote or read the last version


class _Anomaly(Exception):
    def __init__(self, reason: str, *operations: Operation) -> None:
        self.verdict = violated(NAME, reason, operations)


def check_serializable(history: Iterable[Operation], *, strict: bool = False, budget: int = 10_000_000) -> Verdict:
    """Check that the committed transactions have a serial order in which each read returns the latest write.

    A transaction is an operation ``commit`` whose argument lists its steps, each ``["read", key, value]`` or
    ``["write", key, value]``. Every key begins as None, and no value is written to a key twice. A transaction with an
    unknown outcome counts as committed if a committed one read from it. Other actions are ignored.

    Invoke ``commit`` just before the transaction commits. Take its values from ``History.unique``, so that a read shows
    which write it has seen.

    Args:
        history: A ``History``, or any of its operations.
        strict: Check strict serializability: the order must also respect the real-time order of the commits.
        budget: The most steps of the search for an order of blind writes.

    Returns:
        The verdict; undecided if the budget ran out, or if no ``commit`` with a read succeeded.

    Raises:
        ValueError: A step is malformed, or a value is not unique.
    """
    history = list(history)
    transactions = sorted((each for each in history if each.action == "commit"), key=lambda each: each.invoked)
    try:
        dependencies = _Dependencies(transactions)
    except _Anomaly as anomaly:
        return anomaly.verdict
    if strict:
        _add_real_time(dependencies.graph, dependencies.committed)
    has_read = any(kind == "read" for each in dependencies.committed for kind, _, _ in _steps(each))
    lack = "" if has_read else lack_of_success(history, "commit") or NO_READ
    return unless_lacking(_search(dependencies, budget), history, lack)


class _Dependencies:
    """The dependencies between transactions that follow from their reads and writes without any search.

    ``committed`` lists the committed transactions. ``graph`` has the edges that every serial order must respect.
    ``chains`` has, for each key, the chains of versions that begin with a blind write (a write without an earlier read
    of the key).
    """

    def __init__(self, transactions: list[Operation]) -> None:
        self.graph: _Graph = Precedence()
        self.chains: dict[Hashable, list[_Chain]] = {}
        self._writers: dict[_Version, Operation] = {}
        self._final: dict[Operation, dict[Hashable, Hashable]] = {}  # by transaction and key: the last value written
        self._readers: dict[_Version, list[Operation]] = {}
        for transaction in transactions:
            self._note_writes(transaction)
        self.committed = [each for each in transactions if each.outcome == "ok"]
        reads = {}
        for transaction in self.committed:  # the list grows by the unknown ones that were read from
            reads[transaction] = self._note_reads(transaction)
        self.committed.sort(key=lambda each: each.invoked)
        for transaction in self.committed:
            for key in (key for key in self._final[transaction] if key not in reads[transaction]):
                self.chains.setdefault(key, []).append(_Chain(key, transaction, self._follow(key, transaction)))
        for key in dict.fromkeys(key for key, _ in self._readers):
            for earlier in self._follow(key, None):
                for chain in self.chains.get(key, ()):
                    self.graph.add(earlier, chain.head, f"uses an earlier version of {key!r} than")

    def _note_writes(self, transaction: Operation) -> None:
        self._final[transaction] = {}
        for kind, key, value in _steps(transaction):
            if kind == "write":
                if value is None or (key, value) in self._writers:
                    raise ValueError(
                        f"{shorten(value)} is written to key {key!r}, but that is its initial value or was written "
                        "before: write unique values"
                    )
                self._writers[key, value] = transaction
                self._final[transaction][key] = value

    def _note_reads(self, transaction: Operation) -> dict[Hashable, Hashable]:
        """Add an edge to ``transaction`` from each transaction whose write it has read, and return those reads by key.

        Reads of the transaction's own writes are left out. Raises ``_Anomaly`` for a read that no serial order can
        explain.
        """
        seen: dict[Hashable, Hashable] = {}  # by key: what it has last read or written
        external = {}  # by key: what it has read before it wrote there
        for kind, key, value in _steps(transaction):
            if kind == "read" and key not in seen:
                external[key] = value
            elif kind == "read" and seen[key] != value:
                reason = f"a transaction reads {shorten(value)} from {key!r} after it saw {shorten(seen[key])} there"
                raise _Anomaly(reason, transaction)
            seen[key] = value
        for key, value in external.items():
            self._readers.setdefault((key, value), []).append(transaction)
            if value is None:
                continue
            writer, what = self._writers.get((key, value)), f"a transaction reads {shorten(value)} from {key!r}"
            if writer is None or writer is transaction:
                raise _Anomaly(f"{what}, which no other transaction committed", transaction)
            if writer.outcome == "failed":
                raise _Anomaly(f"{what}, which an aborted transaction wrote", writer, transaction)
            if self._final[writer][key] != value:
                raise _Anomaly(f"{what}, which its writer overwrote before it committed", writer, transaction)
            if writer.outcome == "unknown" and writer not in self.committed:
                self.committed.append(writer)
            self.graph.add(writer, transaction, f"writes the {key!r} that is read by")
        return external

    def _follow(self, key: Hashable, writer: Operation | None) -> list[Operation]:
        """Follow the chain of versions of ``key`` that begins with ``writer``, and add its read-write edges to the
        graph.

        If ``writer`` is None, the chain begins with the initial value. Return the transactions that wrote or read the
        chain's last version.
        """
        while True:
            value = self._final[writer][key] if writer else None
            readers = self._readers.get((key, value), [])
            updaters = [reader for reader in readers if key in self._final[reader]]
            if not updaters:
                return [writer, *readers] if writer else readers
            if len(updaters) > 1:
                reason = f"an update is lost: two transactions read {shorten(value)} from {key!r}, and both write it"
                raise _Anomaly(reason, *updaters[:2])
            writer = updaters[0]
            for reader in readers:
                self.graph.add(reader, writer, f"reads the {key!r} that is overwritten by")


def _steps(transaction: Operation) -> list[tuple[str, Hashable, Hashable]]:
    steps = []
    for step in transaction.argument if isinstance(transaction.argument, list) else [transaction.argument]:
        match step:
            case ["read" | "write" as kind, key, value]:
                steps.append((kind, hashable(key), hashable(value)))
            case _:
                raise ValueError(f'{shorten(step)} is not a step: use ["read", key, value] or ["write", key, value]')
    return steps


def _add_real_time(graph: _Graph, committed: list[Operation]) -> None:
    """Add an edge from each transaction to every transaction that starts after its end, omitting implied edges."""
    ended = sorted(committed, key=lambda each: each.completed, reverse=True)
    latest: list[Operation] = []  # the transactions that have ended, without those that precede another of them
    for transaction in committed:
        while ended and ended[-1].precedes(transaction):
            done = ended.pop()
            latest = [*(other for other in latest if not other.precedes(done)), done]
        for earlier in latest:
            graph.add(earlier, transaction, "ends before the start of")


def _search(dependencies: _Dependencies, budget: int) -> Verdict:
    """Search for an order of each key's chains of versions that leaves the graph without a cycle, and return the
    verdict.

    Pairs of chains whose order the graph already forces are ordered first. For the remaining pairs, both orders are
    tried, with backtracking.
    """
    # A set of transactions is an integer, in which bit i stands for the i-th committed one.
    bits = {transaction: 1 << index for index, transaction in enumerate(dependencies.committed)}
    # The pairs are counted before they are listed, since too many would fill the memory.
    steps = sum(len(chains) * (len(chains) - 1) // 2 for chains in dependencies.chains.values())
    if steps > budget:
        return _undecided(budget)
    pairs = [pair for chains in dependencies.chains.values() for pair in combinations(chains, 2)]
    stack = [(dependencies.graph, pairs)]  # the branches to try: each is a graph, and the pairs that it has not ordered
    cycles = []  # why each of the branches so far has failed
    while stack:
        graph, choices = stack.pop()
        if cycle := graph.cycle():
            cycles.append(cycle)
            continue
        if not choices:
            return Verdict(property=NAME, status="holds")
        steps += len(choices) + sum(map(len, graph.edges.values()))
        if steps > budget:
            return _undecided(budget)
        reach, free = graph.descendants(bits), []
        for one, other in choices:
            # If the head of one chain precedes the tail of the other, the opposite order would close a cycle.
            if any(reach[one.head] & bits[each] for each in other.tail):
                _put_before(graph, one, other)
            elif any(reach[other.head] & bits[each] for each in one.tail):
                _put_before(graph, other, one)
            else:
                free.append((one, other))
        if len(free) < len(choices):  # the new edges may force further pairs
            stack.append((graph, free))
            continue
        one, other = free.pop()
        stack += [(_put_before(graph.copy(), other, one), free), (_put_before(graph, one, other), free)]
    return _explain(min(cycles, key=len), is_one_of_several=len(cycles) > 1)


def _put_before(graph: _Graph, earlier: _Chain, later: _Chain) -> _Graph:
    for transaction in earlier.tail:
        graph.add(transaction, later.head, f"uses an earlier version of {earlier.key!r} than")
    return graph


def _undecided(budget: int) -> Verdict:
    reason = f"ordering the blind writes needs more than {budget:,} steps: raise the budget, or read before you write"
    return Verdict(property=NAME, status="undecided", reason=reason)


def _explain(cycle: list[tuple[Operation, Operation, str]], *, is_one_of_several: bool) -> Verdict:
    listed = sorted((source for source, _, _ in cycle), key=lambda each: each.invoked)
    names = {transaction: f"T{number}" for number, transaction in enumerate(listed, 1)}
    first = [source for source, _, _ in cycle].index(listed[0])
    cycle = cycle[first:] + cycle[:first]
    edges = "; ".join(f"{names[source]} {label} {names[target]}" for source, target, label in cycle)
    lead = "every order of the blind writes has a cycle, such as" if is_one_of_several else "there is a cycle"
    return violated(NAME, f"{lead}: {edges}", listed)
