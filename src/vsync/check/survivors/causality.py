"""Conflicts of FIFO and causal order: a process has delivered a message, and still lacks one that precedes it.

The process cannot deliver the earlier message, which would be out of order. Nor can it leave its view without that
message.

To find the later messages, each set of undelivered messages gets a bit. One pass over the logs, from the first
undelivered message on, propagates these bits from causes to their effects. An *effect* of a message is any message that
causally follows it.

Spec: Survivors (ReliableFIFOAtEnd, ReliableCausalAtEnd, CausalAtEnd, CausalAcrossPrimitivesAtEnd).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterator
from itertools import dropwhile
from math import inf
from typing import Final, NamedTuple

from vsync.check.results import SKIPPED
from vsync.check.survivors.end import Conflict, End, LastView, MessageSet, Name, Words, mention, one_has_failed
from vsync.traces.compact import Log
from vsync.traces.format import ABCAST, CBCAST, DEFAULT_GROUP, GBCAST, PRIMITIVES, UNIFORM
from vsync.traces.spans import Span

ORDERED_WITH: Final = {
    CBCAST: (CBCAST, GBCAST),
    ABCAST: (ABCAST, UNIFORM, GBCAST),
    UNIFORM: (ABCAST, UNIFORM, GBCAST),
    GBCAST: PRIMITIVES,
}
"""For each primitive, the primitives whose messages must be delivered in FIFO and causal order with its own.

Spec: Survivors!AreOrdered.
"""


class _Lack(NamedTuple):
    """A set of messages (`causes`) that the process of `log` has not delivered.

    `guarantee` is violated if the process has delivered a message that causally follows one of the `causes`, and that
    was multicast with one of the `primitives`.
    """

    guarantee: str
    group: str
    log: Log
    causes: set[int]
    primitives: tuple[str, ...]
    effects: Container[int] | None
    """If not None, only the messages in this set count as such later messages."""


def conflicts(end: End) -> Iterator[Conflict]:
    """Yields the conflicts of FIFO and causal order."""
    lacks: list[_Lack] = []
    for last in end.last_views:
        senders = end.views[last.group][last.spans[0].view.id]
        sent = MessageSet(span.sent for span in senders)
        for span in last.open:
            if lacking := sent.lacking_at(span):
                yield from _skipped(end, last, span, lacking, senders)
                lacks += _by_primitive(end, "ReliableCausal", last.group, span.log, lacking, sent)
    for span, due in end.due.items():
        lacks += _by_primitive(end, "Causal", DEFAULT_GROUP, span.log, due, None)
        if end.ending.complete:
            lacks.append(_Lack("CausalAcrossPrimitives", DEFAULT_GROUP, span.log, due, PRIMITIVES, None))
    if lacks:
        yield from _EffectFinder(end, lacks).conflicts()


def _by_primitive(
    end: End, guarantee: str, group: str, log: Log, causes: set[int], effects: Container[int] | None
) -> Iterator[_Lack]:
    """Splits the undelivered messages `causes` into `_Lack`s, by the primitives with which each message is ordered."""
    alike: defaultdict[tuple[str, ...], set[int]] = defaultdict(set)
    for m in causes:
        alike[ORDERED_WITH[PRIMITIVES[end.primitives[m]]]].add(m)
    return (_Lack(guarantee, group, log, own, primitives, effects) for primitives, own in alike.items())


def _skipped(end: End, last: LastView, span: Span, lacking: set[int], senders: list[Span]) -> Iterator[Conflict]:
    """Yields a FIFO conflict if the process of `span` has skipped one message of a sender, and delivered a later one.

    `lacking` has the view's messages that the process has not delivered. `senders` are the spans of all processes in
    that view.
    """
    for sender in senders:
        if lacking.isdisjoint(sender.sent):
            continue
        skipped: dict[str, int] = {}  # by primitive: the first undelivered message that must precede its messages
        for m in dropwhile(lambda m: m not in lacking, sender.sent):
            primitive = PRIMITIVES[end.primitives[m]]
            if m in lacking:
                skipped = dict.fromkeys(ORDERED_WITH[primitive], m) | skipped
            elif primitive in skipped:
                cause, sent = skipped[primitive], sender.log.sent
                sentence: Words = [f"{sender.log.name} multicasts ", *mention(sent, cause)]
                sentence += [" before ", *mention(sent, m)]
                sentence += [f" in view {span.view.id}", *_but_delivers(span.log, m, cause)]
                yield Conflict("ReliableFIFO", last.group, sentence, _has_a_gap(span.log))
                return


def _but_delivers(log: Log, effect: int, cause: int) -> Words:
    return [f", but {log.name} delivers ", *mention(log.delivered, effect), " while it lacks ", Name(cause)]


def _has_a_gap(log: Log) -> str:
    return SKIPPED + log.name


class _Cursor(NamedTuple):
    """The point in one process's log that the pass which propagates causality has reached."""

    log: Log
    delivered: int  # how many of its deliveries are passed
    sent: int  # how many of its multicasts are passed
    bits: int  # the lacks that have a cause in the process's causal past at that point


class _Clue(NamedTuple):
    """A candidate for the previous link in the causal chain from an undelivered message to a later multicast.

    The link is an earlier multicast or delivery by the sender of that later multicast. Clues compare by their fields,
    and the least clue is preferred: an event of the undelivered message itself, or else the earliest event.
    """

    is_indirect: bool
    line: int
    message: int
    is_multicast: bool


class _EffectFinder:
    """Finds the messages that causally follow undelivered messages, and reports those that were delivered too early.

    A set of `_Lack`s is stored as an integer, in which bit i stands for ``lacks[i]``. Messages with an empty set are
    left out of the dicts.
    """

    def __init__(self, end: End, lacks: list[_Lack]) -> None:
        self.end, self.lacks = end, lacks
        self.own: defaultdict[int, int] = defaultdict(int)  # by message: the lacks that have it among their causes
        for number, lack in enumerate(lacks):
            for m in lack.causes:
                self.own[m] |= 1 << number
        # If the positions are in causal order, the pass can begin at the first multicast of an undelivered message,
        # because no earlier event can be its effect.
        self.start = min(map(self._first_cause_in, end.logs)) if end.in_order else 0
        self.past: dict[int, int] = {}  # by message: the lacks that have a cause in its causal past
        self._propagate()

    def _first_cause_in(self, log: Log) -> float:
        """Returns the position in `log` of the first multicast of a message that some process lacks, or infinity if
        none.
        """
        return next((line for line, m in zip(log.sent.lines, log.sent.messages, strict=True) if m in self.own), inf)

    def _propagate(self) -> None:
        """Computes `past`, which says for each message which undelivered messages causally precede it.

        The logs are traversed in causal order: the traversal of a log pauses at a delivery until the multicast of that
        message has been visited.
        """
        logs, own, past = self.end.logs, self.own, self.past
        to_come = bytearray(len(self.end.primitives))  # by message: 1 until its multicast is passed
        for log in logs:
            for m in log.sent.between(self.start, inf):
                to_come[m] = 1
        ready = [_Cursor(log, log.delivered.before(self.start), log.sent.before(self.start), 0) for log in logs]
        waiting: defaultdict[int, list[_Cursor]] = defaultdict(list)
        while ready:
            log, delivered, sent, bits = ready.pop()
            messages, lines = log.delivered.messages, log.delivered.lines
            # `bits` is replaced only when it grows, so that most entries of `past` share one integer.
            while sent < len(log.sent.lines):
                if delivered < len(lines) and lines[delivered] < log.sent.lines[sent]:
                    m = messages[delivered]
                    if to_come[m]:
                        waiting[m].append(_Cursor(log, delivered, sent, bits))
                        break
                    if more := (past.get(m, 0) | own.get(m, 0)) & ~bits:
                        bits |= more
                    delivered += 1
                else:
                    m = log.sent.messages[sent]
                    to_come[m] = 0
                    if bits:
                        past[m] = bits
                    if more := own.get(m, 0) & ~bits:
                        bits |= more
                    ready += waiting.pop(m, ())
                    sent += 1

    def conflicts(self) -> Iterator[Conflict]:
        """Yields a conflict where a process has delivered a message, but lacks one that causally precedes it.

        There is at most one conflict for each guarantee and group.
        """
        past, reported = self.past, set[tuple[str, str]]()
        numbers_by_log: defaultdict[Log, list[int]] = defaultdict(list)
        for number, lack in enumerate(self.lacks):
            numbers_by_log[lack.log].append(number)
        for log, numbers in numbers_by_log.items():
            bits = sum(1 << number for number in numbers)
            effects = (m for m in log.delivered.between(self.start, inf) if past.get(m, 0) & bits)
            for m in effects:
                for number in numbers:
                    lack, bit = self.lacks[number], 1 << number
                    if past[m] & bit and self._must_follow(lack, m) and (lack.group, lack.guarantee) not in reported:
                        reported.add((lack.group, lack.guarantee))
                        yield self._conflict(lack, bit, m)

    def _must_follow(self, lack: _Lack, effect: int) -> bool:
        """Returns whether the guarantee of `lack` requires the message `effect` to be delivered after the lacking
        messages.
        """
        is_ordered = PRIMITIVES[self.end.primitives[effect]] in lack.primitives
        return is_ordered and (lack.effects is None or effect in lack.effects)

    def _conflict(self, lack: _Lack, bit: int, effect: int) -> Conflict:
        """Builds the conflict for a message, `effect`, that was delivered although an earlier message in `lack` was
        not.

        The conflict's sentence describes the causal chain between the two messages. The chain is found by following
        `bit`, which stands for `lack`, backwards from `effect`.
        """
        m, steps, passed = effect, list[Words](), set[int]()
        while m not in lack.causes and m not in passed:
            passed.add(m)
            log = next(log for log in self.end.logs if m in log.sent.messages)
            before = log.sent.lines[log.sent.messages.index(m)]
            clues = [
                _Clue(earlier not in lack.causes, line, earlier, column is log.sent)
                for column in (log.delivered, log.sent)
                for line, earlier in zip(column.lines, column.messages, strict=True)
                if line < before and (self.past.get(earlier, 0) | self.own.get(earlier, 0)) & bit
            ]
            if not clues:
                break  # several multicasts have the name m, and the bit came from another one
            clue = min(clues)
            does, column = ("multicasts", log.sent) if clue.is_multicast else ("delivers", log.delivered)
            earlier_event, multicast = mention(column, clue.message), mention(log.sent, m)
            steps.append([f"{log.name} {does} ", *earlier_event, " before it multicasts ", *multicast])
            m = clue.message
        sentence: Words = []
        for step in reversed(steps):
            if sentence:
                sentence.append("; ")
            sentence += step
        unless = one_has_failed([lack.log]) if lack.effects is None else _has_a_gap(lack.log)
        return Conflict(lack.guarantee, lack.group, [*sentence, *_but_delivers(lack.log, effect, m)], unless)
