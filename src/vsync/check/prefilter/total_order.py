"""The prefilter for the total order of ABCASTs.

The delivery sequences of the processes are merged: a message is taken when it is next in every sequence that has it. If
none can be taken, the next messages wait for each other in a cycle. One of them is dropped, and merging continues.

Spec: VSProperties (WeakTotalOrder, ABCASTOrder, StrongTotalOrder). Paper: 3.1.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise, repeat
from typing import Final

from vsync.check.histories import ABCASTS
from vsync.check.normalized import NormalizedTrace
from vsync.check.prefilter.suspects import Suspects
from vsync.traces.format import DEFAULT_GROUP, PRIMITIVES, UNIFORM, Installed
from vsync.traces.spans import Span

LISTED_MAX: Final = 10_000
"""Longer sequences are filtered without an intermediate list, to save memory."""
COMPARED_MAX: Final = 32
"""How many ABCASTs of a process are compared to count cases."""


class TotalOrder:
    """The order of the ABCASTs of a normalized trace."""

    def __init__(self, normalized: NormalizedTrace, found: Suspects) -> None:
        self.normalized, self.found = normalized, found
        numbers = [PRIMITIVES.index(route.primitive) for route in normalized.routes]
        self._primitives = bytes([numbers[route] for route in normalized.route])
        self.is_abcast, self.is_uniform = (self.flags(*kinds) for kinds in (ABCASTS, [UNIFORM]))
        self.has_abcasts = 1 in self.is_abcast
        self._needed: list[int] = []  # how many sequences have yet to reach each message
        self._exists = True  # whether all deliveries of all processes are in one order

    def flags(self, *primitives: str) -> bytes:
        """Returns for each message whether it was multicast with one of these primitives."""
        return self._primitives.translate(bytes(each in primitives for each in PRIMITIVES).ljust(256))

    def scan(self) -> None:
        """Finds the cycles across all groups."""
        found, logs = self.found, self.normalized.compact.logs.values()
        if not self.has_abcasts or not found.asks("WeakTotalOrder", "ABCASTOrder", "StrongTotalOrder"):
            return
        abcasts = [only(self.is_abcast, log.delivered.messages) for log in logs]
        uniform = [only(self.is_uniform, each) for each in abcasts] if 1 in self.is_uniform else []
        self._exists = not next(self._cycles(abcasts), None)
        last_move: dict[str, int] = {}
        for span in (span for spans in self.normalized.groups.values() for span in spans if span.view.id):
            if isinstance(span.end, Installed):
                last_move[span.log.name] = max(last_move.get(span.log.name, 0), span.end.line)

        def settled() -> Iterator[array[int]]:
            return (log.delivered.between(0, last_move[log.name]) for log in logs if log.name in last_move)

        found.cases[DEFAULT_GROUP, "ABCASTOrder"] = max(
            0, sum(len(self._first(delivered)) > 1 for delivered in settled()) - 1
        )
        found.cases[DEFAULT_GROUP, "StrongTotalOrder"] = self._pairs_in_common(uniform) or _repeat_a_pair(uniform)
        if not self._exists:
            for name, sequences in (("ABCASTOrder", settled()), ("StrongTotalOrder", uniform)):
                for cycle in (
                    self._cycles([only(self.is_abcast, each) for each in sequences]) if found.asks(name) else ()
                ):
                    found.add(name, cycle)

    def scan_together(self, group: str, spans: list[Span]) -> None:
        """Finds the cycles of processes that go together from one view to the next."""
        if spans[1:]:
            self.found.cases[group, "WeakTotalOrder"] += self._two_in_common(
                span.log.delivered.between(span.first, span.last) for span in spans
            )
        if not self._exists and self.found.asks("WeakTotalOrder"):
            sequences = (span.log.delivered.between(span.first, span.last) for span in spans)
            for cycle in self._cycles([only(self.is_abcast, delivered) for delivered in sequences]):
                self.found.add("WeakTotalOrder", cycle, group, spans[0].view.id)

    def _two_in_common(self, sequences: Iterable[array[int]]) -> int:
        """How many sequences share two of their first ABCASTs with the first ones of those before them."""
        known, cases = set[int](), 0
        unread: list[array[int]] = []  # their first ones are not in `known` yet
        for delivered in sequences if self.has_abcasts else ():
            if known and len(first := self._first(delivered, 2)) == 2 and first <= known:  # the common case
                cases += 1
                unread.append(delivered)
                continue
            while unread:
                known |= self._first(unread.pop())
            if len(first := self._first(delivered)) > 1:
                cases += len(known & first) > 1
                known |= first
        return cases

    def _first(self, delivered: array[int], most: int = COMPARED_MAX) -> set[int]:
        is_abcast, first = self.is_abcast, set[int]()
        for m in delivered:
            if is_abcast[m]:
                first.add(m)
                if not (most := most - 1):
                    break
        return first

    def _pairs_in_common(self, sequences: list[array[int]]) -> int:
        first, pairs = [0] * len(self.is_abcast), 0
        for number, delivered in enumerate(sequences, start=1):
            if number > 1 and delivered == sequences[0]:
                pairs += max(0, len(delivered) - 1)
                continue
            pairs += sum([1 for one, other in pairwise(delivered) if first[one] == first[other] != 0])
            for m in delivered:
                first[m] = first[m] or number
        return pairs

    def _cycles(self, given: list[array[int]]) -> Iterator[list[int]]:
        """Yields the messages of each cycle. Equal sequences are merged only once."""
        different = [delivered for delivered, _ in groupby(sorted(filter(None, given)))]
        sequences, needed = different, self._needed
        if self.found.has_duplicates:
            sequences = [array("I", (m for m, _ in groupby(delivered))) for delivered in different]
        elif len(different) < 2:
            return
        for delivered in sequences if needed else ():
            for m in delivered:
                needed[m] = 0
        needed += repeat(0, len(self.is_abcast) - len(needed))
        for delivered in sequences:
            for m in delivered:
                needed[m] += 1
        places, ready = [0] * len(sequences), [*range(len(sequences))]
        waiting: dict[int, list[int]] = {}
        holders = None
        while ready:
            number = ready.pop()
            delivered = sequences[number]
            for place in range(places[number], len(delivered)):
                m = delivered[place]
                if needed[m] > 1:
                    needed[m] -= 1
                    places[number] = place + 1
                    waiting.setdefault(m, []).append(number)
                    break
                if m in waiting:
                    ready += waiting.pop(m)
            if waiting and not ready:
                holders = holders or _Holders(sequences)
                m, cycle = holders.cycle(next(reversed(waiting)), places)
                yield cycle
                needed[m], ready = 0, waiting.pop(m)


def _repeat_a_pair(sequences: list[array[int]]) -> int:
    """Returns 1 if two sequences have the same two successive messages, else 0.

    The quick count misses a pair whose messages first appear in different sequences.
    """
    seen = set[tuple[int, int]]()
    for earlier, later in pairwise(filter(None, sequences)):
        seen.update((one, other) for one, other in pairwise(earlier) if one != other)
        if not seen.isdisjoint(pairwise(later)):
            return 1
    return 0


class _Holders:
    """Records which sequences have each message, and where, as linked lists in an array."""

    def __init__(self, sequences: list[array[int]]) -> None:
        self.sequences = sequences
        self.last: dict[int, int] = {}
        self.entries = array("i")  # in threes: a sequence, a place in it, the entry before
        for number, delivered in enumerate(sequences):
            for place, m in enumerate(delivered):
                self.entries.extend((number, place, self.last.get(m, -1)))
                self.last[m] = len(self.entries) - 3

    def cycle(self, m: int, places: list[int]) -> tuple[int, list[int]]:
        """Returns a message on a cycle for which message `m` waits, and the messages that show the cycle."""
        passed: dict[int, Sequence[int]] = {}
        while m not in passed:
            entry = self.last[m]
            while self.entries[entry + 1] < places[self.entries[entry]]:
                entry = self.entries[entry + 2]
            number = self.entries[entry]
            passed[m] = self.sequences[number][places[number] - 1 : places[number] + 1]
            m = passed[m][0]
        return m, [each for pair in [*passed.values()][[*passed].index(m) :] for each in pair]


def only(flags: bytes, messages: Sequence[int]) -> array[int]:
    """Returns the messages whose flag is set; the same array if all are, which saves memory."""
    kept = array(
        "I", [m for m in messages if flags[m]] if len(messages) < LISTED_MAX else filter(flags.__getitem__, messages)
    )
    return messages if isinstance(messages, array) and len(kept) == len(messages) else kept
