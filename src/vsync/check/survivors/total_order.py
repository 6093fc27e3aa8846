"""Conflicts of total order: the survivors cannot deliver what is due in one order.

A message that is due comes after everything that its process has delivered. So two survivors are in conflict not only
if they deliver two ABCASTs in opposite orders, but also if each has delivered one that is due at the other.

Spec: Survivors (WeakTotalOrderAtEnd, ABCASTOrderAtEnd, StrongTotalOrderAtEnd, GBCASTOrderAtEnd).
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterator, Mapping
from itertools import pairwise
from math import inf
from typing import NamedTuple

from vsync.check.cycles import only
from vsync.check.guarantees.past import ABCASTS
from vsync.check.survivors.end import Conflict, End, LastView, Name, Words, mention, one_has_failed
from vsync.traces.compact import Log
from vsync.traces.format import DEFAULT_GROUP, GBCAST, UNIFORM, Installed


class _Chain(NamedTuple):
    """ABCASTs in the order of a process. If the last `is_due`, the process has yet to deliver it."""

    log: Log
    messages: array[int]
    is_due: bool = False


def conflicts(end: End) -> Iterator[Conflict]:
    """Yields the conflicts of ABCASTs and GBCASTs."""
    is_abcast, is_gbcast = end.flags(*ABCASTS), end.flags(GBCAST)
    if 1 in is_abcast and (end.due or not end.is_ordered):
        for last in end.last_views:
            yield from _in_view(end, last, is_abcast)
        yield from _across_groups(end, is_abcast)
    if 1 in (is_uniform := end.flags(UNIFORM)) and (end.due or not end.is_ordered):
        yield from _uniform(end, is_uniform)
    for last in end.last_views if end.due and 1 in is_gbcast else ():
        yield from _gbcasts(end, last, is_gbcast)


def _in_view(end: End, last: LastView, is_abcast: bytes) -> Iterator[Conflict]:
    spans = [*last.alive, *last.ahead(last.alive)]
    chains = [_Chain(s.log, only(is_abcast, s.log.delivered.between(s.first, s.last))) for s in spans]
    survivors = {span.log: end.due.get(span, set()) for span in last.alive}
    yield from _cycle(end, "WeakTotalOrder", last.group, chains, survivors)


def _across_groups(end: End, is_abcast: bytes) -> Iterator[Conflict]:
    moved: defaultdict[Log, float] = defaultdict(float)
    for span in (span for spans in end.groups.values() for span in spans):
        if span.view.id and isinstance(span.end, Installed):
            moved[span.log] = max(moved[span.log], span.last)
    alive = [span for last in end.last_views for span in last.alive]
    survivors = {s.log: set[int]() for s in alive if end.ending.complete or s.view.members != (s.log.name,)}
    for span in alive:
        if span.log in survivors:
            survivors[span.log].update(end.due.get(span, ()))
    chains = [
        _Chain(log, only(is_abcast, log.delivered.between(0, inf if log in survivors else moved[log])))
        for log in end.logs
    ]
    yield from _cycle(end, "ABCASTOrder", DEFAULT_GROUP, chains, survivors)


def _uniform(end: End, is_uniform: bytes) -> Iterator[Conflict]:
    survivors: defaultdict[Log, set[int]] = defaultdict(set)
    for span, due in end.due.items():
        survivors[span.log].update(due)
    chains = [_Chain(log, only(is_uniform, log.delivered.messages)) for log in end.logs]
    yield from _cycle(end, "StrongTotalOrder", DEFAULT_GROUP, chains, survivors)


def _cycle(
    end: End, guarantee: str, group: str, chains: list[_Chain], survivors: Mapping[Log, set[int]]
) -> Iterator[Conflict]:
    """Yields a conflict if the chains, each survivor's followed by what is due there, form a cycle."""
    chains = [chain for chain in chains if chain.messages]
    due = [*_first_due(chains, survivors)]
    for some in ([] if end.is_ordered else [chains]) + ([chains + due] if due else []):
        if cycle := next(end.finder.cycles([chain.messages for chain in some], has_duplicates=True), None):
            steps = _steps(cycle[::2][::-1] if cycle[2:] else cycle, some)
            sentence: Words = []
            for chain, earlier, later in steps:
                delivered = chain.log.delivered
                sentence += ["; " * bool(sentence), f"{chain.log.name} delivers ", *mention(delivered, earlier)]
                sentence += (
                    [" while it lacks ", Name(later)] if chain.is_due else [" before ", *mention(delivered, later)]
                )
            involved = [chain.log for chain, _, _ in steps if chain.log in survivors]
            yield Conflict(guarantee, group, sentence, one_has_failed(involved or survivors or [steps[0][0].log]))
            return


def _first_due(chains: list[_Chain], survivors: Mapping[Log, set[int]]) -> Iterator[_Chain]:
    """Yields each survivor's last ABCAST with the first of each chain that is due there; the others follow from it."""
    anywhere = set[int]().union(*survivors.values())
    candidates = {tuple(m for m in chain.messages if m in anywhere): None for chain in chains} if anywhere else {}
    for log, messages, _ in chains:
        if due := survivors.get(log):
            firsts = {next((m for m in each if m in due), None): None for each in candidates}
            yield from (_Chain(log, array("I", (messages[-1], m)), is_due=True) for m in firsts if m is not None)


def _steps(cycle: list[int], chains: list[_Chain]) -> list[tuple[_Chain, int, int]]:
    """Returns each two successive messages of a cycle with a chain that has them in this order."""
    steps = []
    for earlier, later in pairwise([*cycle, cycle[0]]):
        having = (chain for chain in chains if earlier in chain.messages)
        chain = next(c for c in having if later in c.messages[c.messages.index(earlier) + 1 :])
        steps.append((chain, earlier, later))
    return sorted(steps, key=lambda step: step[0].log.name) if len(steps) == 2 else steps


def _gbcasts(end: End, last: LastView, is_gbcast: bytes) -> Iterator[Conflict]:
    for span in last.alive:
        due = {m for m in end.due.get(span, ()) if is_gbcast[m]}
        for other in last.spans if due else ():
            place = next((place for place, m in enumerate(other.delivered) if m in due), None)
            before = {*other.delivered[:place]}
            if place is not None and not before.issuperset(span.delivered):
                gbcast, m = other.delivered[place], next(m for m in span.delivered if m not in before)
                sentence: Words = [f"{other.log.name} delivers the GBCAST ", *mention(other.log.delivered, gbcast)]
                sentence += [" without having delivered ", Name(m), f", but {span.log.name} delivers "]
                sentence += [*mention(span.log.delivered, m), " while it lacks ", Name(gbcast)]
                involved = [each.log for each in (span, other) if each in last.alive]
                yield Conflict("GBCASTOrder", last.group, sentence, one_has_failed(involved))
                return
