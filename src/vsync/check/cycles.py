"""Finds cycles in the union of sequences of message numbers.

The sequences are merged: a message is taken when it is next in every sequence that has it. If none can be taken, the
next messages wait for each other in a cycle. One of them is dropped, and merging continues.

Spec: VSProperties!WithoutCircle.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Sequence
from itertools import groupby, repeat
from typing import Final

LISTED_MAX: Final = 10_000
"""Longer sequences are filtered without an intermediate list, to save memory."""


class CycleFinder:
    """Finds cycles among the message numbers below `messages`."""

    def __init__(self, messages: int) -> None:
        self._messages = messages
        self._needed: list[int] = []  # how many sequences have yet to reach each message

    def cycles(self, given: list[array[int]], *, has_duplicates: bool) -> Iterator[list[int]]:
        """Yields the messages of each cycle. Equal sequences are merged only once.

        The messages at even positions are the cycle: each comes before the previous one in some sequence. Each is
        followed by its successor in that sequence. `has_duplicates` says whether a sequence may have a message twice.
        """
        different = [delivered for delivered, _ in groupby(sorted(filter(None, given)))]
        sequences, needed = different, self._needed
        if has_duplicates:
            sequences = [array("I", (m for m, _ in groupby(delivered))) for delivered in different]
        elif len(different) < 2:
            return
        for delivered in sequences if needed else ():
            for m in delivered:
                needed[m] = 0
        needed += repeat(0, self._messages - len(needed))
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
