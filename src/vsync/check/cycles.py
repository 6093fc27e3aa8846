"""Finds cycles in the union of sequences of message numbers.

Each sequence is what one process has delivered. If p has a before b, q has b before c, and r has c before a, then no
one order agrees with all three, although no two of them contradict each other.

The sequences are merged: a message is taken when it is next in every sequence that has it. If none can be taken, the
next messages wait for each other in a cycle. One of them is dropped, and merging continues.

Spec: VSProperties!WithoutCircle.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import compress, groupby, islice, pairwise, repeat
from typing import Final

from vsync.traces.compact import Column, Log
from vsync.traces.spans import Span

LISTED_MAX: Final = 10_000
"""Longer sequences are filtered without an intermediate list, to save memory."""
_NO_ENTRY: Final = -1


class CycleFinder:
    """Finds contradictions between the orders in which processes have delivered messages.

    Messages are identified by integers. `messages` is the number of messages in the trace.
    """

    def __init__(self, messages: int) -> None:
        self._messages = messages
        # By message: how many sequences have yet to reach it. If the count is 1 or less, the next sequence that reaches
        # the message takes it. The list is reused, because there is one search for each view, and allocating a new list
        # would take time in proportion to the whole trace.
        self._needed: list[int] = []

    def cycles(
        self, given: list[array[int]], *, has_duplicates: bool, merged: array[int] | None = None
    ) -> Iterator[list[int]]:
        """Merges the sequences in `given` into one order, and yields each cycle that prevents this.

        A cycle is a flat list of pairs of messages. The first messages of the pairs form the cycle: some sequence has
        each of them before the previous one. The second message of a pair directly follows the first in that sequence.

        `has_duplicates` says whether a sequence may contain a message twice. If `merged` is given, the messages are
        appended to it in the merged order. Equal sequences are merged only once.
        """
        sequences = [delivered for delivered, _ in groupby(sorted(filter(None, given)))]
        if has_duplicates:
            # A message that is delivered twice in a row contradicts no order, but would wait for itself.
            sequences = [array("I", (m for m, _ in groupby(delivered))) for delivered in sequences]
        elif len(sequences) < 2:
            return
        needed = self._count(sequences)
        # Each sequence, by its index, is ready to advance, is waiting at one message, or has ended.
        ready = [*range(len(sequences))]
        waiting: dict[int, list[int]] = {}  # by message
        places = [0] * len(sequences)  # where each sequence continues: just after the message at which it waits
        occurrences = None  # made at the first cycle, since most traces have none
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
                if merged is not None:
                    merged.append(m)
                if m in waiting:
                    ready += waiting.pop(m)
            if waiting and not ready:
                occurrences = occurrences or _Occurrences(sequences)
                dropped, cycle = occurrences.cycle(next(reversed(waiting)), places)
                yield cycle
                needed[dropped] = 0
                ready = waiting.pop(dropped)

    def _count(self, sequences: list[array[int]]) -> list[int]:
        """Returns a list that says, by message number, how often each message occurs in `sequences`.

        The list is reused between calls, so the entries for messages outside `sequences` are meaningless.
        """
        needed = self._needed
        if needed:
            for delivered in sequences:
                for m in delivered:
                    needed[m] = 0
        else:
            needed += repeat(0, self._messages)
        for delivered in sequences:
            for m in delivered:
                needed[m] += 1
        return needed


class Disputes:
    """Finds contradictory delivery orders within views, and skips the deliveries on whose order all logs agree.

    The order within a view includes everything that a process delivers during that view, to whichever group. With 500
    groups, each delivery would therefore be read 500 times. Instead, the logs are merged once, to find the few
    *disputed* messages, which may be on a cycle. The deliveries of a view are read only if its disputed messages form a
    cycle. Views with the same disputed messages share one result.

    `flags` has one byte for each message, which is nonzero if the order of the message is to be checked.
    """

    def __init__(self, finder: CycleFinder, logs: Iterable[Log], flags: bytes) -> None:
        self._finder, self._logs, self._flags = finder, [*logs], flags
        self._found: dict[object, list[list[int]]] = {}

    def of_span(self, span: Span) -> array[int]:
        """Returns the disputed messages that one process delivers during one view, which `span` identifies.

        A message is disputed if the logs may disagree about its order.
        """
        return self._disputed[span.log].between(span.first, span.last)

    def cycles(self, spans: Sequence[Span], *, has_duplicates: bool, most: int | None = None) -> list[list[int]]:
        """Returns cycles in the orders in which the processes deliver messages during `spans`.

        `most` limits the number of cycles. Each cycle has the form that `CycleFinder.cycles` yields.
        """
        disputed = [*map(self.of_span, spans)]
        key = frozenset(map(bytes, filter(None, disputed))), has_duplicates, most
        if key not in self._found:
            self._found[key] = []
            if next(self._finder.cycles(disputed, has_duplicates=has_duplicates), None):
                whole = [only(self._flags, span.log.delivered.between(span.first, span.last)) for span in spans]
                self._found[key] = [*islice(self._finder.cycles(whole, has_duplicates=has_duplicates), most)]
        return self._found[key]

    @cached_property
    def _disputed(self) -> defaultdict[Log, Column]:
        """By log: the deliveries of the messages that may be on a cycle.

        All logs are first merged into one order. Every cycle has a step that goes backwards in this order. Suppose that
        a process delivers b directly before a, although the merged order has a first. Then all messages from a to b in
        the merged order are disputed.
        """
        sequences, merged = [only(self._flags, log.delivered.messages) for log in self._logs], array("I")
        columns: defaultdict[Log, Column] = defaultdict(Column)
        if not sum(1 for _ in self._finder.cycles(sequences, has_duplicates=True, merged=merged)):
            return columns
        rank = array("I", bytes(4 * len(self._flags)))
        for place, m in enumerate(merged):
            rank[m] = place
        pairs = (pair for delivered in sequences for pair in pairwise(map(rank.__getitem__, delivered)))
        is_disputed, reached = bytearray(len(self._flags)), 0
        for low, high in sorted({(later, earlier) for earlier, later in pairs if later < earlier}):
            for m in merged[max(low, reached) : high + 1]:
                is_disputed[m] = True
            reached = max(reached, high + 1)
        for log in self._logs:
            kept = bytes(map(is_disputed.__getitem__, log.delivered.messages))
            columns[log].messages.extend(compress(log.delivered.messages, kept))
            columns[log].lines.extend(compress(log.delivered.lines, kept))
        return columns


class _Occurrences:
    """An index of the sequences that contain each message, and of the message's position in them.

    Each occurrence of a message is an *entry*: an index into three arrays, which take far less memory than an object
    for each. The entries of one message form a linked list, from `_last` through `_earlier`.
    """

    def __init__(self, sequences: list[array[int]]) -> None:
        self._sequences = sequences
        self._last: dict[int, int] = {}  # the last entry of each message
        self._number = array("i")  # the index of the entry's sequence
        self._place = array("i")  # the position of the entry in that sequence
        self._earlier = array("i")  # the entry before it with the same message
        for number, delivered in enumerate(sequences):
            for place, m in enumerate(delivered):
                self._earlier.append(self._last.get(m, _NO_ENTRY))
                self._last[m] = len(self._number)
                self._number.append(number)
                self._place.append(place)

    def cycle(self, m: int, places: list[int]) -> tuple[int, list[int]]:
        """Finds the cycle that keeps the merge from taking message `m`.

        `places` has the position at which each sequence continues. Returns one message on the cycle, and the whole
        cycle in the form that `CycleFinder.cycles` yields.
        """
        # By message m: the message at which a sequence waits before it can reach m, and the next message of that
        # sequence.
        blocked_by: dict[int, Sequence[int]] = {}
        while m not in blocked_by:
            number = self._sequence_yet_to_reach(m, places)
            waits_at = places[number] - 1
            blocked_by[m] = self._sequences[number][waits_at : waits_at + 2]
            m = self._sequences[number][waits_at]
        # The messages before the first visit of m only lead to the cycle.
        on_cycle = [*blocked_by.values()][[*blocked_by].index(m) :]
        return m, [each for pair in on_cycle for each in pair]

    def _sequence_yet_to_reach(self, m: int, places: list[int]) -> int:
        """Returns the index of a sequence that contains message `m`, but has not yet advanced to it.

        Such a sequence exists, because the merge would otherwise have taken `m`.
        """
        entry = self._last[m]
        while self._place[entry] < places[self._number[entry]]:
            entry = self._earlier[entry]
        return self._number[entry]


def only(flags: bytes, messages: Sequence[int]) -> array[int]:
    """Returns the messages `m` for which `flags[m]` is nonzero.

    If no message is filtered out of an array, the array itself is returned, which saves memory.
    """
    if len(messages) < LISTED_MAX:
        kept = array("I", [m for m in messages if flags[m]])
    else:
        kept = array("I", filter(flags.__getitem__, messages))
    if isinstance(messages, array) and len(kept) == len(messages):
        return messages
    return kept
