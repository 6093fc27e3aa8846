"""The sieve for causal order and for the order of each sender.

The direct causes of a message are its sender's multicast before it, and what the sender has delivered since. Each
message gets a *depth* that is greater than theirs, as by Lamport's clock, and follows the file where it can. If each
multicast stands before its deliveries, the depth is just the number of the message plus one. A process can deliver an
effect before its cause only where the depth of its deliveries falls. Only there are causes followed back, and only down
to the least depth that is still to come. So no vector is kept, and a process looks at each message once at most.

Spec: VSProperties (FIFO, Causal, CausalAcrossPrimitives, DeliveryIntegrity). Paper: Lamport 1978.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Final

from vsync.check.reading import Reading
from vsync.check.sieve.suspects import Suspects
from vsync.traces.format import ABCAST, CBCAST, DEFAULT_GROUP, GBCAST, UNIFORM
from vsync.traces.ledger import NOBODY, Log

UNKNOWN: Final = 2**30 - 1
ORDERED_TOGETHER: Final = ((CBCAST, GBCAST), (ABCAST, UNIFORM, GBCAST))


class Causes:
    """The causes of all messages of a reading. A message without a recorded multicast has the depth 0."""

    def __init__(self, reading: Reading, found: Suspects) -> None:
        self.reading, self.found, ledger = reading, found, reading.ledger
        self.sender, self.logs = ledger.sender, [*ledger.logs.values()]
        count = len(self.sender)
        self._previous = array("i", [NOBODY]) * count
        self._effect, self._seen, self._search = array("I", [0]) * count, [0] * count, 0
        if ledger.in_order:
            self._until, self._below = ledger.after, ledger.above
            self.depth = array("I", range(1, count + 1))
            self._link()
        else:
            self._until = array("I", [0]) * count  # how much its sender had delivered
            self._below = array("I", [0]) * count  # no cause is deeper
            self.depth = array("I", (0 if sender == NOBODY else UNKNOWN for sender in self.sender))
            self._deepen()

    def has_cause(self, m: int) -> bool:
        """Whether the sender had done anything before."""
        return self._previous[m] != NOBODY or self._until[m] > 0

    def sift(self) -> None:
        """Finds the messages that a process delivers too late."""
        found, reading, sender = self.found, self.reading, self.sender
        is_asked = found.asks("Causal", "CausalAcrossPrimitives")
        for got in (log.got.messages for log in self.logs if log.got.messages):
            senders = {sender[m] for m in got}
            if NOBODY in senders:
                got = array("I", (m for m in got if sender[m] != NOBODY))
            pairs = len(got) - len(senders - {NOBODY})
            found.cases[DEFAULT_GROUP, "FIFO"] += pairs
            for name in ("Causal", "CausalAcrossPrimitives"):
                found.cases[DEFAULT_GROUP, name] += pairs or sum(map(self.has_cause, got))
            if is_asked and not self._overtaken(got, "CausalAcrossPrimitives"):
                continue
            for primitives in ORDERED_TOGETHER:
                asked = [route.primitive in primitives for route in reading.routes]
                some = array("I", (m for m in got if asked[reading.route[m]]))
                self._out_of_turn(some)
                if found.asks("Causal"):
                    self._overtaken(some, "Causal")

    def among(self, causes: Iterable[int], effects: Iterable[int]) -> Iterator[Iterator[int]]:
        """For each of these messages that may have caused one of the others, a chain from the one to the other."""
        self._search += 1
        causes = sorted(causes, key=self.depth.__getitem__)
        depth, least = self.depth, self.depth[causes[0]]
        effects = {m for m in effects if depth[m] > least}
        for effect in effects:
            self._follow(effect, least)
        return (self._chain(m, effects) for m in causes if self._seen[m] == self._search)

    def _early(self, got: Sequence[int]) -> dict[int, int]:
        """The messages that have a cause as deep as one that is delivered later, each with the least such depth."""
        depth, below, least, early = self.depth, self._below, UNKNOWN, {}
        if self.reading.ledger.in_order:
            for m in reversed(got):
                if m < least:
                    least = m
                elif below[m] > least:
                    early[m] = least + 1
            return early
        for m in reversed(got):
            if depth[m] < least:
                least = depth[m]
            elif below[m] >= least:
                early[m] = least
        return early

    def _overtaken(self, got: Sequence[int], guarantee: str) -> bool:
        seen, early = self._seen, self._early(got)
        search = self._search = self._search + 1
        is_broken = False
        for m in got if early else ():
            if seen[m] == search:
                is_broken = True
                self.found.add(guarantee, self._chain(m, set()))
            elif m in early:
                self._follow(m, early[m])
        return is_broken

    def _follow(self, effect: int, least: int) -> None:
        """Marks the causes of a message, down to this depth."""
        depth, seen, search, waiting, until = self.depth, self._seen, self._search, [effect], self._until
        for m in waiting:
            previous = self._previous[m]
            if previous == NOBODY:
                causes = self.logs[self.sender[m]].got.messages[: until[m]]
            else:
                causes = self.logs[self.sender[m]].got.messages[until[previous] : until[m]]
                causes.append(previous)
            for cause in causes:
                if seen[cause] != search and depth[cause] >= least:
                    seen[cause], self._effect[cause] = search, m
                    if self._below[cause] >= least:
                        waiting.append(cause)

    def _chain(self, m: int, ends: set[int]) -> Iterator[int]:
        """A marked message and its effects; of several in a row from one sender, the last."""
        yield m
        while self._seen[m] == self._search and m not in ends:
            if self.sender[self._effect[m]] != self.sender[m]:
                yield m
            m = self._effect[m]
        yield m

    def _out_of_turn(self, got: Sequence[int]) -> None:
        depth, sender, latest = self.depth, self.sender, dict[int, int]()
        for m in got:
            if depth[latest.get(sender[m], m)] > depth[m]:
                self.found.add("FIFO", [m, latest[sender[m]]])
            else:
                latest[sender[m]] = m

    def _link(self) -> None:
        """Notes the multicast before each, and which are missing."""
        previous = self._previous
        for log in self.logs:
            for before, m in pairwise(log.sent.messages):
                previous[m] = before
        for m, sender in enumerate(self.sender) if NOBODY in self.sender else ():
            if sender == NOBODY:
                self.depth[m] = 0

    def _deepen(self) -> None:
        """Lets each process go on until it delivers a message whose depth is not known yet."""
        waiting: dict[int, list[Iterator[int]]] = defaultdict(list)
        ready: list[Iterator[int]] = []
        ready += [self._walk(log, waiting, ready) for log in self.logs if log.sent.lines]
        while ready:
            walk = ready.pop()
            if (awaited := next(walk, None)) is not None:
                waiting[awaited].append(walk)
        if waiting:
            self.found.add("DeliveryIntegrity", waiting)
            self.found.tangled = "some messages are delivered before they can have been multicast"

    def _walk(self, log: Log, waiting: dict[int, list[Iterator[int]]], ready: list[Iterator[int]]) -> Iterator[int]:
        depth, got, lines = self.depth, log.got.messages, log.got.lines + array("I", [2**32 - 1])
        previous, until, clock, coming = NOBODY, 0, 0, lines[0]
        sender, number, belows, previouses, untils = self.sender, log.number, self._below, self._previous, self._until
        for m, line in zip(log.sent.messages, log.sent.lines, strict=True):
            if sender[m] != number or depth[m] != UNKNOWN:
                continue
            while coming < line:
                if depth[cause := got[until]] > clock:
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
