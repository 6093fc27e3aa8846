"""Conflicts of FIFO and causal order: a process has delivered a message, and still lacks one that precedes it.

It can neither deliver the earlier message, which would be out of order, nor leave its view without it.

Each set of lacking messages gets a bit. One pass over the logs, from the first lacking message on, carries these bits
from causes to their effects.

Spec: Survivors (ReliableFIFOAtEnd, ReliableCausalAtEnd, CausalAtEnd, CausalAcrossPrimitivesAtEnd).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterator
from itertools import dropwhile
from math import inf
from typing import Final, NamedTuple

from vsync.check.survivors.end import Conflict, End, LastView, Marks, Name, Words, mention, one_has_failed
from vsync.traces.compact import Log
from vsync.traces.format import ABCAST, CBCAST, DEFAULT_GROUP, GBCAST, PRIMITIVES, UNIFORM
from vsync.traces.spans import Span

_ORDERED_WITH: Final = {
    CBCAST: (CBCAST, GBCAST),
    ABCAST: (ABCAST, UNIFORM, GBCAST),
    UNIFORM: (ABCAST, UNIFORM, GBCAST),
    GBCAST: PRIMITIVES,
}
"""Spec: Survivors!AreOrdered."""


class _Lack(NamedTuple):
    """A process lacks the `causes`; it must not have delivered an effect of one of these `primitives`."""

    guarantee: str
    group: str
    log: Log
    causes: set[int]
    primitives: tuple[str, ...]
    effects: Container[int] | None
    """The effects that count, if not all do."""


def conflicts(end: End) -> Iterator[Conflict]:
    """Yields the conflicts of FIFO and causal order."""
    lacks: list[_Lack] = []
    for last in end.last_views:
        senders = end.views[last.group][last.spans[0].view.id]
        sent = Marks(span.sent for span in senders)
        for span in last.open:
            if lacking := sent.lacking_at(span):
                yield from _skipped(end, last, span, lacking, senders)
                lacks += _by_primitive(end, "ReliableCausal", last.group, span.log, lacking, sent)
    for span, due in end.due.items():
        lacks += _by_primitive(end, "Causal", DEFAULT_GROUP, span.log, due, None)
        if end.ending.complete:
            lacks.append(_Lack("CausalAcrossPrimitives", DEFAULT_GROUP, span.log, due, PRIMITIVES, None))
    if lacks:
        yield from _Futures(end, lacks).conflicts()


def _by_primitive(
    end: End, guarantee: str, group: str, log: Log, causes: set[int], effects: Container[int] | None
) -> Iterator[_Lack]:
    alike: defaultdict[tuple[str, ...], set[int]] = defaultdict(set)
    for m in causes:
        alike[_ORDERED_WITH[PRIMITIVES[end.primitives[m]]]].add(m)
    return (_Lack(guarantee, group, log, own, primitives, effects) for primitives, own in alike.items())


def _skipped(end: End, last: LastView, span: Span, lacking: set[int], senders: list[Span]) -> Iterator[Conflict]:
    for sender in senders:
        skipped: dict[str, int] = {}  # by primitive: the first lacking message that precedes later ones of it
        for m in () if lacking.isdisjoint(sender.sent) else dropwhile(lambda m: m not in lacking, sender.sent):
            primitive = PRIMITIVES[end.primitives[m]]
            if m in lacking:
                skipped = dict.fromkeys(_ORDERED_WITH[primitive], m) | skipped
            elif primitive in skipped:
                cause, sent = skipped[primitive], sender.log.sent
                sentence: Words = [
                    f"{sender.log.name} multicasts ",
                    *mention(sent, cause),
                    " before ",
                    *mention(sent, m),
                ]
                sentence += [f" in view {span.view.id}", *_but_delivers(span.log, m, cause)]
                yield Conflict("ReliableFIFO", last.group, sentence, _has_a_gap(span.log))
                return


def _but_delivers(log: Log, effect: int, cause: int) -> Words:
    return [f", but {log.name} delivers ", *mention(log.delivered, effect), " while it lacks ", Name(cause)]


def _has_a_gap(log: Log) -> str:
    return f"a delivery is missing from the log of {log.name}"


class _Futures:
    """For each message, the lacks of whose causes it is an effect, as bits."""

    def __init__(self, end: End, lacks: list[_Lack]) -> None:
        self.end, self.lacks = end, lacks
        self.own: defaultdict[int, int] = defaultdict(int)
        for number, lack in enumerate(lacks):
            for m in lack.causes:
                self.own[m] |= 1 << number
        firsts = (
            next((line for line, m in zip(log.sent.lines, log.sent.messages, strict=True) if m in self.own), inf)
            for log in end.logs
        )
        self.start = min(firsts) if end.in_order else 0
        self.past: dict[int, int] = {}
        self._spread()

    def _spread(self) -> None:
        """Advances each log as far as the multicasts of its deliveries have been passed."""
        logs, own, past = self.end.logs, self.own, self.past
        to_come = bytearray(len(self.end.primitives))
        for log in logs:
            for m in log.sent.between(self.start, inf):
                to_come[m] = 1
        ready = [(log, log.delivered.before(self.start), log.sent.before(self.start), 0) for log in logs]
        waiting: defaultdict[int, list[tuple[Log, int, int, int]]] = defaultdict(list)
        while ready:
            log, delivered, sent, bits = ready.pop()
            messages, lines = log.delivered.messages, log.delivered.lines
            while sent < len(log.sent.lines):
                if delivered < len(lines) and lines[delivered] < log.sent.lines[sent]:
                    if to_come[m := messages[delivered]]:
                        waiting[m].append((log, delivered, sent, bits))
                        break
                    if more := (past.get(m, 0) | own.get(m, 0)) & ~bits:
                        bits |= more
                    delivered += 1
                else:
                    to_come[m := log.sent.messages[sent]] = 0
                    if bits:
                        past[m] = bits
                    if more := own.get(m, 0) & ~bits:
                        bits |= more
                    ready += waiting.pop(m, ())
                    sent += 1

    def conflicts(self) -> Iterator[Conflict]:
        past, reported = self.past, set[tuple[str, str]]()
        numbers: defaultdict[Log, list[int]] = defaultdict(list)
        for number, lack in enumerate(self.lacks):
            numbers[lack.log].append(number)
        for log, own in numbers.items():
            bits = sum(1 << number for number in own)
            for m in (m for m in log.delivered.between(self.start, inf) if past.get(m, 0) & bits):
                for number in own:
                    lack = self.lacks[number]
                    counts = PRIMITIVES[self.end.primitives[m]] in lack.primitives
                    counts &= lack.effects is None or m in lack.effects
                    if counts and past[m] >> number & 1 and (lack.group, lack.guarantee) not in reported:
                        reported.add((lack.group, lack.guarantee))
                        yield self._conflict(lack, 1 << number, m)

    def _conflict(self, lack: _Lack, bit: int, effect: int) -> Conflict:
        """Follows the bit back from the effect to a cause."""
        m, steps, passed = effect, list[Words](), set[int]()
        while m not in lack.causes and m not in passed:
            passed.add(m)
            log = next(log for log in self.end.logs if m in log.sent.messages)
            before = log.sent.lines[log.sent.messages.index(m)]
            seen = [
                (earlier not in lack.causes, line, earlier, column is log.sent)
                for column in (log.delivered, log.sent)
                for line, earlier in zip(column.lines, column.messages, strict=True)
                if line < before and (self.past.get(earlier, 0) | self.own.get(earlier, 0)) & bit
            ]
            if not seen:
                break  # several multicasts have its name
            _, _, earlier, is_own = min(seen)
            does, column = ("multicasts", log.sent) if is_own else ("delivers", log.delivered)
            steps.append([f"{log.name} {does} ", *mention(column, earlier), " before it multicasts "])
            steps[-1] += mention(log.sent, m)
            m = earlier
        sentence = [word for step in reversed(steps) for word in ("; ", *step)][1:]
        unless = one_has_failed([lack.log]) if lack.effects is None else _has_a_gap(lack.log)
        return Conflict(lack.guarantee, lack.group, [*sentence, *_but_delivers(lack.log, effect, m)], unless)
