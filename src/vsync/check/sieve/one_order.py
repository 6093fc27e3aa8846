"""The sieve for one order of ABCASTs.

Sequences of deliveries are merged: a message is taken when it is the next one in all that have it. If none can be
taken, the next ones wait for each other in a circle. One of them is left out, and the merging goes on.

Spec: VSProperties (WeakTotalOrder, ABCASTOrder, StrongTotalOrder). Paper: 3.1.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise, repeat
from typing import Final

from vsync.check.histories import ABCASTS
from vsync.check.reading import Reading
from vsync.check.sieve.suspects import Suspects
from vsync.traces.format import DEFAULT_GROUP, PRIMITIVES, UNIFORM, Installed
from vsync.traces.stays import Stay

LISTED_MAX: Final = 10_000
COMPARED_MAX: Final = 32
"""So many ABCASTs of a process are looked at to count cases."""


class OneOrder:
    """The order of the ABCASTs of a reading."""

    def __init__(self, reading: Reading, found: Suspects) -> None:
        self.reading, self.found = reading, found
        numbers = [PRIMITIVES.index(route.primitive) for route in reading.routes]
        self._primitives = bytes([numbers[route] for route in reading.route])
        self.is_abcast, self.is_uniform = (self.flags(*kinds) for kinds in (ABCASTS, [UNIFORM]))
        self.has_abcasts = 1 in self.is_abcast
        self._needed: list[int] = []  # how many sequences have yet to come to each message
        self._exists = True  # whether all deliveries of all processes are in one order

    def flags(self, *primitives: str) -> bytes:
        """For each message, whether it is of one of these primitives."""
        return self._primitives.translate(bytes(each in primitives for each in PRIMITIVES).ljust(256))

    def sift(self) -> None:
        """Finds the circles across all groups."""
        found, logs = self.found, self.reading.ledger.logs.values()
        if not self.has_abcasts or not found.asks("WeakTotalOrder", "ABCASTOrder", "StrongTotalOrder"):
            return
        abcasts = [only(self.is_abcast, log.got.messages) for log in logs]
        uniform = [only(self.is_uniform, each) for each in abcasts] if 1 in self.is_uniform else []
        self._exists = not next(self._circles(abcasts), None) if found.has_doubles else self._can_merge(abcasts)
        went_on: dict[str, int] = {}
        for stay in (stay for stays in self.reading.groups.values() for stay in stays if stay.view.id):
            if isinstance(stay.end, Installed):
                went_on[stay.log.name] = max(went_on.get(stay.log.name, 0), stay.end.line)

        def settled() -> Iterator[array[int]]:
            return (log.got.between(0, went_on[log.name]) for log in logs if log.name in went_on)

        found.cases[DEFAULT_GROUP, "ABCASTOrder"] = max(0, sum(len(self._first(got)) > 1 for got in settled()) - 1)
        found.cases[DEFAULT_GROUP, "StrongTotalOrder"] = self._pairs_in_common(uniform)
        if not self._exists:
            for name, sequences in (("ABCASTOrder", settled()), ("StrongTotalOrder", uniform)):
                for circle in (
                    self._circles([only(self.is_abcast, each) for each in sequences]) if found.asks(name) else ()
                ):
                    found.add(name, circle)

    def sift_together(self, group: str, stays: list[Stay]) -> None:
        """Finds the circles of processes that go together from one view to the next."""
        if stays[1:]:
            self.found.cases[group, "WeakTotalOrder"] += self._two_in_common(
                stay.log.got.between(stay.first, stay.last) for stay in stays
            )
        if not self._exists and self.found.asks("WeakTotalOrder"):
            sequences = (stay.log.got.between(stay.first, stay.last) for stay in stays)
            for circle in self._circles([only(self.is_abcast, got) for got in sequences]):
                self.found.add("WeakTotalOrder", circle, group, stays[0].view.id)

    def _two_in_common(self, sequences: Iterable[array[int]]) -> int:
        """How many sequences share two of their first ABCASTs with the first ones of those before them."""
        known, cases = set[int](), 0
        unread: list[array[int]] = []  # their first ones are not in `known` yet
        for got in sequences if self.has_abcasts else ():
            if known and len(first := self._first(got, 2)) == 2 and first <= known:  # so it is most often
                cases += 1
                unread.append(got)
                continue
            while unread:
                known |= self._first(unread.pop())
            if len(first := self._first(got)) > 1:
                cases += len(known & first) > 1
                known |= first
        return cases

    def _first(self, got: array[int], most: int = COMPARED_MAX) -> set[int]:
        is_abcast, first = self.is_abcast, set[int]()
        for m in got:
            if is_abcast[m]:
                first.add(m)
                if not (most := most - 1):
                    break
        return first

    def _pairs_in_common(self, sequences: list[array[int]]) -> int:
        first, pairs = [0] * len(self.is_abcast), 0
        for number, got in enumerate(sequences, start=1):
            if number > 1 and got == sequences[0]:
                pairs += max(0, len(got) - 1)
                continue
            pairs += sum([1 for one, other in pairwise(got) if first[one] == first[other] != 0])
            for m in got:
                first[m] = first[m] or number
        return pairs

    def _can_merge(self, given: list[array[int]]) -> bool:
        """Whether there is no circle in sequences without doubles. It is quicker than to look for one."""
        sequences = [got for got, _ in groupby(sorted(filter(None, given)))]
        if len(sequences) < 2:
            return True
        needed = [0] * len(self.is_abcast)
        for got in sequences:
            for m in got:
                needed[m] += 1
        ready, waiting = [*map(iter, sequences)], defaultdict[int, list[Iterator[int]]](list)
        while ready:
            for m in (rest := ready.pop()):
                if len(others := waiting[m]) + 1 < needed[m]:
                    others.append(rest)
                    break
                ready += waiting.pop(m)
        return not waiting

    def _circles(self, given: list[array[int]]) -> Iterator[list[int]]:
        """The messages of each circle. Of equal sequences one is enough."""
        different = [got for got, _ in groupby(sorted(filter(None, given)))]
        sequences, needed = different, self._needed
        if self.found.has_doubles:
            sequences = [array("I", (m for m, _ in groupby(got))) for got in different]
        elif len(different) < 2:
            return
        for got in sequences if needed else ():
            for m in got:
                needed[m] = 0
        needed += repeat(0, len(self.is_abcast) - len(needed))
        for got in sequences:
            for m in got:
                needed[m] += 1
        places, ready = [0] * len(sequences), [*range(len(sequences))]
        waiting: dict[int, list[int]] = {}
        holders = None
        while ready:
            number = ready.pop()
            got = sequences[number]
            for place in range(places[number], len(got)):
                m = got[place]
                if needed[m] > 1:
                    needed[m] -= 1
                    places[number] = place + 1
                    waiting.setdefault(m, []).append(number)
                    break
                if m in waiting:
                    ready += waiting.pop(m)
            if waiting and not ready:
                holders = holders or _Holders(sequences)
                m, circle = holders.circle(next(reversed(waiting)), places)
                yield circle
                needed[m], ready = 0, waiting.pop(m)


class _Holders:
    """Which sequences have each message, and where: linked lists in arrays."""

    def __init__(self, sequences: list[array[int]]) -> None:
        self.sequences = sequences
        self.last: dict[int, int] = {}
        self.entries = array("i")  # in threes: a sequence, a place in it, the entry before
        for number, got in enumerate(sequences):
            for place, m in enumerate(got):
                self.entries.extend((number, place, self.last.get(m, -1)))
                self.last[m] = len(self.entries) - 3

    def circle(self, m: int, places: list[int]) -> tuple[int, list[int]]:
        """A message of a circle for which this one waits, and the messages that show the circle."""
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
    """The messages that have a flag; the same array if all have, which saves memory."""
    kept = array(
        "I", [m for m in messages if flags[m]] if len(messages) < LISTED_MAX else filter(flags.__getitem__, messages)
    )
    return messages if isinstance(messages, array) and len(kept) == len(messages) else kept
