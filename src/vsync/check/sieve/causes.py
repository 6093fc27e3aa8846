"""The sieve for causal order and for the order of each sender.

The direct causes of a message are its sender's multicast before it, and what the sender has delivered since. Each
message gets a *depth* that is greater than theirs, as by Lamport's clock, and follows the file where it can. A process
can deliver an effect before its cause only where the depth of its deliveries falls.
Only there are causes followed back, and only down to the least
depth that is still to come. So no vector is kept, and a process looks at each message once at most.

Spec: VSProperties (FIFO, Causal, CausalAcrossPrimitives, DeliveryIntegrity). Paper: Lamport 1978.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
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
        self.reading, self.found = reading, found
        self.sender, self.logs = reading.ledger.sender, [*reading.ledger.logs.values()]
        self.depth = array("I", [UNKNOWN]) * len(self.sender)
        if NOBODY in self.sender:
            self.depth = array("I", (0 if sender == NOBODY else UNKNOWN for sender in self.sender))
        self._previous = array("i", [NOBODY]) * len(self.sender)
        self._below, self._seen, self._effect = (array("I", [0]) * len(self.sender) for _ in range(3))
        self._until = array("I", [0]) * (len(self.sender) + 1)  # how much its sender had delivered; 0 for NOBODY
        self._search = 0
        self._deepen()

    def has_cause(self, m: int) -> bool:
        """Whether the sender had done anything before."""
        return self._previous[m] != NOBODY or self._until[m] > 0

    def sift(self) -> None:
        """Finds the messages that a process delivers too late."""
        found, reading, sender = self.found, self.reading, self.sender
        for log in self.logs:
            got = log.got.messages
            senders = {sender[m] for m in got}
            if NOBODY in senders:
                got = array("I", (m for m in got if sender[m] != NOBODY))
            pairs = len(got) - len(senders - {NOBODY})
            found.cases[DEFAULT_GROUP, "FIFO"] += pairs
            for name in ("Causal", "CausalAcrossPrimitives"):
                found.cases[DEFAULT_GROUP, name] += pairs or sum(map(self.has_cause, got))
            if found.asks("Causal", "CausalAcrossPrimitives") and not self._overtaken(got, "CausalAcrossPrimitives"):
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

    def _overtaken(self, got: Sequence[int], guarantee: str) -> bool:
        depth, below, seen, least, early = self.depth, self._below, self._seen, UNKNOWN, {}
        for m in reversed(got):
            if depth[m] < least:
                least = depth[m]
            elif below[m] >= least:
                early[m] = least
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
        depth, seen, search, waiting = self.depth, self._seen, self._search, [effect]
        for m in waiting:
            previous = self._previous[m]
            causes = self.logs[self.sender[m]].got.messages[self._until[previous] : self._until[m]]
            if previous != NOBODY:
                causes.append(previous)
            for cause in causes:
                if depth[cause] >= least and seen[cause] != search:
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
