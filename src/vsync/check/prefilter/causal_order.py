"""The prefilter for causal order and FIFO order.

The direct causes of a message are its sender's previous multicast, and what the sender has delivered since. Each
message gets a *depth*, which is a Lamport timestamp: it is greater than the depths of the message's causes. If each
multicast precedes its deliveries in the file, the depth is simply the number of the message plus one.

A process can deliver an effect before its cause only where the depth of its deliveries decreases. Causes are traced
back only at those points, and only down to the least depth that the process has yet to deliver. So no vector clocks are
needed, and each message is visited at most once for each process.

Spec: VSProperties (FIFO, Causal, CausalAcrossPrimitives, DeliveryIntegrity). Paper: Lamport 1978.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Final

from vsync.check.normalized import NormalizedTrace
from vsync.check.prefilter.suspects import Suspects
from vsync.traces.compact import NOBODY, Log
from vsync.traces.format import ABCAST, CBCAST, DEFAULT_GROUP, GBCAST, UNIFORM

UNKNOWN: Final = 2**30 - 1
"""The depth of a message until it is computed. It is greater than any real one."""
ORDERED_TOGETHER: Final = ((CBCAST, GBCAST), (ABCAST, UNIFORM, GBCAST))


class Causes:
    """The causal relations between all messages of a trace, for finding violations of FIFO and causal order.

    Each array has an entry for each message m:

    - `depth`: the Lamport timestamp of m, which is greater than that of each cause. It is 0 if the multicast of m is
      not recorded.
    - `_previous`: the multicast of the same sender before m, or `NOBODY`.
    - `_until`: how many messages the sender had delivered when it multicast m.
    - `_below`: an upper bound on the depths of the causes of m.
    - `_seen`: the last search that has reached m. Searches are numbered by `_search`, so the array is never cleared.
    - `_effect`: the message from which that search came to m. It counts only while ``_seen[m] == _search``.
    """

    def __init__(self, normalized: NormalizedTrace, found: Suspects) -> None:
        self.normalized, self.found, compact = normalized, found, normalized.compact
        self.sender, self.logs = compact.sender, [*compact.logs.values()]
        count = len(self.sender)
        self._previous = array("i", [NOBODY]) * count
        self._effect, self._seen, self._search = array("I", [0]) * count, [0] * count, 0
        if compact.in_order:
            self._until, self._below = compact.delivered_before, compact.cause_bound
            self.depth = array("I", range(1, count + 1))
            self._link()
        else:
            self._until = array("I", [0]) * count
            self._below = array("I", [0]) * count
            self.depth = array("I", (0 if sender == NOBODY else UNKNOWN for sender in self.sender))
            self._compute_depths()

    def has_cause(self, m: int) -> bool:
        """Says whether the sender had multicast or delivered anything before message `m`."""
        return self._previous[m] != NOBODY or self._until[m] > 0

    def scan(self) -> None:
        """Records in `self.found` the messages that a process delivers against FIFO or causal order."""
        found, normalized, sender = self.found, self.normalized, self.sender
        is_asked = found.asks("Causal", "CausalAcrossPrimitives")
        for delivered in (log.delivered.messages for log in self.logs if log.delivered.messages):
            senders = {sender[m] for m in delivered}
            if NOBODY in senders:
                delivered = array("I", (m for m in delivered if sender[m] != NOBODY))
            pairs = len(delivered) - len(senders - {NOBODY})  # the deliveries after an earlier one of their sender
            found.cases[DEFAULT_GROUP, "FIFO"] += pairs
            for name in ("Causal", "CausalAcrossPrimitives"):
                found.cases[DEFAULT_GROUP, name] += pairs or sum(map(self.has_cause, delivered))
            # If the order holds among all primitives together, it holds among each of them.
            if is_asked and not self._overtaken(delivered, "CausalAcrossPrimitives"):
                continue
            for primitives in ORDERED_TOGETHER:
                asked = [route.primitive in primitives for route in normalized.routes]
                some = array("I", (m for m in delivered if asked[normalized.route[m]]))
                self._out_of_sender_order(some)
                if found.asks("Causal"):
                    self._overtaken(some, "Causal")

    def among(self, causes: Iterable[int], effects: Iterable[int]) -> Iterator[Iterator[int]]:
        """Yields a causal chain for each of `causes` that may have caused one of `effects`."""
        self._search += 1
        causes = sorted(causes, key=self.depth.__getitem__)
        depth, least = self.depth, self.depth[causes[0]]
        effects = {m for m in effects if depth[m] > least}
        for effect in effects:
            self._follow(effect, least)
        return (self._chain(m, effects) for m in causes if self._seen[m] == self._search)

    def _possibly_early(self, delivered: Sequence[int]) -> dict[int, int]:
        """Returns the messages in `delivered` that may have been delivered before one of their causes.

        The test uses only depths (Lamport timestamps), so it may include harmless messages. Each message is mapped to
        the least depth among the later deliveries, which bounds the search for its causes.
        """
        depth, below, least, early = self.depth, self._below, UNKNOWN, {}
        if self.normalized.compact.in_order:  # the same loop as below, but faster: the depth of m is m + 1
            for m in reversed(delivered):
                if m < least:
                    least = m
                elif below[m] > least:
                    early[m] = least + 1
            return early
        for m in reversed(delivered):
            if depth[m] < least:
                least = depth[m]
            elif below[m] >= least:
                early[m] = least
        return early

    def _overtaken(self, delivered: Sequence[int], guarantee: str) -> bool:
        """Records a violation of `guarantee` for each message in `delivered` that comes after one of its effects.

        Returns whether there is any such message.
        """
        seen, early = self._seen, self._possibly_early(delivered)
        search = self._search = self._search + 1
        if not early:
            return False
        is_broken = False
        for m in delivered:
            if seen[m] == search:  # it is a cause of a message that was delivered earlier
                is_broken = True
                self.found.add(guarantee, self._chain(m, set()))
            elif m in early:
                self._follow(m, early[m])
        return is_broken

    def _follow(self, effect: int, least: int) -> None:
        """Visits all direct and indirect causes of the message `effect`, and records in `_seen` that this search has
        reached them.

        Causes whose depth (Lamport timestamp) is below `least` are skipped.
        """
        depth, seen, search, waiting, until = self.depth, self._seen, self._search, [effect], self._until
        for m in waiting:
            previous = self._previous[m]
            if previous == NOBODY:
                causes = self.logs[self.sender[m]].delivered.messages[: until[m]]
            else:
                causes = self.logs[self.sender[m]].delivered.messages[until[previous] : until[m]]
                causes.append(previous)
            for cause in causes:
                if seen[cause] != search and depth[cause] >= least:
                    seen[cause], self._effect[cause] = search, m
                    if self._below[cause] >= least:
                        waiting.append(cause)

    def _chain(self, m: int, ends: set[int]) -> Iterator[int]:
        """Yields the causal chain by which the current search has reached message `m`, from `m` forwards to its
        effects.

        The chain stops at a message in `ends`, or where the search began. Of consecutive messages from one sender, only
        the last is yielded, but `m` is always included.
        """
        yield m
        while self._seen[m] == self._search and m not in ends:
            if self.sender[self._effect[m]] != self.sender[m]:
                yield m
            m = self._effect[m]
        yield m

    def _out_of_sender_order(self, delivered: Sequence[int]) -> None:
        """Records each message that is delivered after a later one of its sender."""
        depth, sender = self.depth, self.sender
        latest: dict[int, int] = {}  # by sender: its deepest message so far
        for m in delivered:
            if depth[latest.get(sender[m], m)] > depth[m]:
                self.found.add("FIFO", [m, latest[sender[m]]])
            else:
                latest[sender[m]] = m

    def _link(self) -> None:
        """Fills in the sender's previous multicast for each message, and sets the depth to 0 where the multicast is
        missing.
        """
        previous = self._previous
        for log in self.logs:
            for before, m in pairwise(log.sent.messages):
                previous[m] = before
        if NOBODY in self.sender:
            for m, sender in enumerate(self.sender):
                if sender == NOBODY:
                    self.depth[m] = 0

    def _compute_depths(self) -> None:
        """Computes the depth (Lamport timestamp) of each message, for a file in which deliveries may precede their
        multicasts.

        Each log is read until it delivers a message whose depth is still unknown, and continues once that depth is
        known. If logs wait for each other forever, the messages are suspected of violating DeliveryIntegrity.
        """
        waiting: dict[int, list[Iterator[int]]] = defaultdict(list)
        ready: list[Iterator[int]] = []
        ready += [self._walk(log, waiting, ready) for log in self.logs if log.sent.lines]
        while ready:
            walk = ready.pop()
            if (awaited := next(walk, None)) is not None:
                waiting[awaited].append(walk)
        if waiting:
            self.found.add("DeliveryIntegrity", waiting)
            self.found.inconclusive = "some messages are delivered before they can have been multicast"

    def _walk(self, log: Log, waiting: dict[int, list[Iterator[int]]], ready: list[Iterator[int]]) -> Iterator[int]:
        """Computes the depths (Lamport timestamps) of the multicasts in `log`, as a generator that can pause.

        The generator yields a delivered message whose depth is still unknown, and must be resumed once that depth is
        known. Whenever it computes a depth, it moves the generators that wait for that message from `waiting` to
        `ready`.
        """
        depth, delivered = self.depth, log.delivered.messages
        lines = log.delivered.lines + array("I", [2**32 - 1])  # the last entry stands for "no further delivery"
        previous, until = NOBODY, 0
        clock = 0  # the greatest depth that the process has multicast or delivered
        coming = lines[0]  # the line of its next delivery
        sender, number, belows, previouses, untils = self.sender, log.number, self._below, self._previous, self._until
        for m, line in zip(log.sent.messages, log.sent.lines, strict=True):
            if sender[m] != number or depth[m] != UNKNOWN:  # an earlier multicast has the same name
                continue
            while coming < line:
                if depth[cause := delivered[until]] > clock:
                    if depth[cause] == UNKNOWN:
                        yield cause
                    if depth[cause] > clock:
                        clock = depth[cause]
                until += 1
                coming = lines[until]
            belows[m], previouses[m], untils[m] = clock, previous, until
            previous = m
            depth[m] = clock = m if m > clock else clock + 1
            if m in waiting:
                ready += waiting.pop(m)
