"""The prefilter for the total order of ABCASTs.

It looks for cycles in the delivery sequences of the processes (`vsync.check.cycles`).

Spec: VSProperties (WeakTotalOrder, ABCASTOrder, StrongTotalOrder). Paper: 3.1.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import Final

from vsync.check.cycles import CycleFinder, Disputes, only
from vsync.check.guarantees.past import ABCASTS
from vsync.check.normalized import NormalizedTrace
from vsync.check.prefilter.suspects import Suspects
from vsync.traces.format import DEFAULT_GROUP, PRIMITIVES, UNIFORM, Installed
from vsync.traces.spans import Span

COMPARED_MAX: Final = 32
"""How many of the first ABCASTs of each process are compared when counting how often a guarantee is exercised."""


class TotalOrder:
    """Finds the ABCASTs that processes deliver in contradictory orders, and records them as suspects in `found`.

    `primitives`, `is_abcast` and `is_uniform` have one byte for each message, indexed by the message's number.
    """

    def __init__(self, normalized: NormalizedTrace, found: Suspects) -> None:
        self.normalized, self.found = normalized, found
        numbers = [PRIMITIVES.index(route.primitive) for route in normalized.routes]
        self.primitives = bytes([numbers[route] for route in normalized.route])
        self.is_abcast, self.is_uniform = (self.flags(*kinds) for kinds in (ABCASTS, [UNIFORM]))
        self.has_abcasts = 1 in self.is_abcast
        self.finder = CycleFinder(len(self.is_abcast))
        self.disputes = Disputes(self.finder, normalized.compact.logs.values(), self.is_abcast)
        self.is_one_order = True  # whether all deliveries of all processes are in one order

    def flags(self, *primitives: str) -> bytes:
        """Returns one byte for each message, which is 1 if the message was multicast with one of `primitives`, and 0
        otherwise.
        """
        return self.primitives.translate(bytes(each in primitives for each in PRIMITIVES).ljust(256))

    def scan(self) -> None:
        """Records the suspects for ABCASTOrder and StrongTotalOrder, which compare delivery orders across all
        groups.
        """
        found, logs = self.found, self.normalized.compact.logs.values()
        if not self.has_abcasts or not found.asks("WeakTotalOrder", "ABCASTOrder", "StrongTotalOrder"):
            return
        abcasts = [only(self.is_abcast, log.delivered.messages) for log in logs]
        uniform = [only(self.is_uniform, each) for each in abcasts] if 1 in self.is_uniform else []
        self.is_one_order = not next(self._cycles(abcasts), None)
        last_move: dict[str, int] = {}
        for span in (span for spans in self.normalized.groups.values() for span in spans if span.view.id):
            if isinstance(span.end, Installed):
                last_move[span.log.name] = max(last_move.get(span.log.name, 0), span.end.line)

        def settled() -> Iterator[array[int]]:
            """Returns, for each process, the messages that it had delivered when it last went from one view to
            another.
            """
            return (log.delivered.between(0, last_move[log.name]) for log in logs if log.name in last_move)

        with_two_abcasts = sum(len(self._first(delivered)) > 1 for delivered in settled())
        found.cases[DEFAULT_GROUP, "ABCASTOrder"] = max(0, with_two_abcasts - 1)
        found.cases[DEFAULT_GROUP, "StrongTotalOrder"] = self._pairs_in_common(uniform) or _share_two(uniform)
        if self.is_one_order:  # then no part of the deliveries has a cycle either
            return
        for name, sequences in (("ABCASTOrder", settled()), ("StrongTotalOrder", uniform)):
            if found.asks(name):
                for cycle in self._cycles([only(self.is_abcast, each) for each in sequences]):
                    found.add(name, cycle)

    def scan_together(self, group: str, spans: list[Span]) -> None:
        """Records the suspects for WeakTotalOrder among the processes that go together from one view to the next.

        `spans` has the events of each of these processes in the old view.
        """
        if len(spans) > 1:
            self.found.cases[group, "WeakTotalOrder"] += self._two_in_common(
                span.log.delivered.between(span.first, span.last) for span in spans
            )
        if not self.is_one_order and self.found.asks("WeakTotalOrder"):
            for cycle in self.disputes.cycles(spans, has_duplicates=self.found.has_duplicates):
                self.found.add("WeakTotalOrder", cycle, group, spans[0].view.id)

    def _two_in_common(self, sequences: Iterable[array[int]]) -> int:
        """Counts the delivery sequences that share at least two ABCASTs with earlier sequences.

        Each such sequence exercises WeakTotalOrder. To save time, only the first ABCASTs of each sequence are compared.
        """
        if not self.has_abcasts:
            return 0
        cases = 0
        # The first ABCASTs of each earlier sequence are in `known`, unless the sequence is still in `unread`.
        known = set[int]()
        unread: list[array[int]] = []
        for delivered in sequences:
            # Normally all sequences begin alike, and then two messages are enough to read.
            if known and len(first := self._first(delivered, 2)) == 2 and first <= known:
                cases += 1
                unread.append(delivered)
                continue
            while unread:
                known |= self._first(unread.pop())
            first = self._first(delivered)
            if len(first) > 1:
                cases += len(known & first) > 1
                known |= first
        return cases

    def _first(self, delivered: array[int], most: int = COMPARED_MAX) -> set[int]:
        """Returns the set of the first `most` ABCASTs in the sequence `delivered`."""
        is_abcast, first = self.is_abcast, set[int]()
        for m in delivered:
            if is_abcast[m]:
                first.add(m)
                most -= 1
                if not most:
                    break
        return first

    def _pairs_in_common(self, sequences: list[array[int]]) -> int:
        """Quickly estimates how often StrongTotalOrder is exercised by the delivery `sequences` of the processes.

        A pair of adjacent messages in a sequence counts if both messages first appeared in the same earlier sequence.
        """
        first = [0] * len(self.is_abcast)  # by message: the first sequence that has it, from 1; 0 if none has yet
        pairs = 0
        for number, delivered in enumerate(sequences, start=1):
            if number > 1 and delivered == sequences[0]:
                pairs += max(0, len(delivered) - 1)
                continue
            pairs += sum([1 for one, other in pairwise(delivered) if first[one] == first[other] != 0])
            for m in delivered:
                first[m] = first[m] or number
        return pairs

    def _cycles(self, given: list[array[int]]) -> Iterator[list[int]]:
        return self.finder.cycles(given, has_duplicates=self.found.has_duplicates)


def _share_two(sequences: list[array[int]]) -> int:
    """Returns 1 if any two of the `sequences` have two messages in common, and 0 otherwise.

    This is the exact test of whether StrongTotalOrder is exercised. `_pairs_in_common` is quicker, but misses messages
    that are not adjacent, or that first appear in different sequences.
    """
    # In both bit sets, bit i stands for the sequence with the index i.
    containing: dict[int, int] = {}  # by message: the earlier sequences that have it
    for number, delivered in enumerate(sequences):
        sharing = 0  # the earlier sequences that have one of this sequence's messages so far
        for m in dict.fromkeys(delivered):
            others = containing.get(m, 0)
            if others & sharing:
                return 1
            sharing |= others
            containing[m] = others | 1 << number
    return 0
