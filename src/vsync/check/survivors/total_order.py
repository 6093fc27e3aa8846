"""Conflicts of total order: the survivors cannot deliver their outstanding (*due*) messages in one common order.

A due message will come after everything that its process has already delivered. Suppose that p has delivered only a, q
has delivered only b, and each still has to deliver the other message. They will end up with opposite orders, so that is
a conflict, just as if they had already delivered both.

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
    """A sequence of ABCASTs in the order in which one process delivers them."""

    log: Log
    messages: array[int]
    is_due: bool = False  # whether the process has yet to deliver the last of them


class _Link(NamedTuple):
    """One edge of a cycle in the delivery order: the process of `chain` delivers the message `earlier` before
    `later`.
    """

    chain: _Chain
    earlier: int
    later: int


_Survivors = Mapping[Log, set[int]]
"""The processes that must continue, each with the messages that are due there."""


def conflicts(end: End) -> Iterator[Conflict]:
    """Yields the conflicts in the order of ABCASTs and GBCASTs at the end of the logs."""
    is_abcast, is_uniform, is_gbcast = end.flags(*ABCASTS), end.flags(UNIFORM), end.flags(GBCAST)
    may_have_cycle = bool(end.due) or not end.is_ordered
    if may_have_cycle and 1 in is_abcast:
        for last in end.last_views:
            yield from _in_view(end, last, is_abcast)
        yield from _across_groups(end, is_abcast)
    if may_have_cycle and 1 in is_uniform:
        yield from _uniform(end, is_uniform)
    if end.due and 1 in is_gbcast:
        for last in end.last_views:
            yield from _gbcasts(end, last, is_gbcast)


def _in_view(end: End, last: LastView, is_abcast: bytes) -> Iterator[Conflict]:
    """Yields a conflict if the survivors of the view `last` cannot deliver its ABCASTs in one common order.

    The comparison also includes the processes that have already gone on to a next view with one of the survivors.
    """
    spans = [*last.alive, *last.ahead(last.alive)]
    survivors = {span.log: end.due.get(span, set()) for span in last.alive}
    links: list[_Link] = []
    if not end.is_ordered and (cycles := end.disputes.cycles(spans, has_duplicates=True, most=1)):
        links = _links_of(cycles[0], [_Chain(span.log, end.disputes.of_span(span)) for span in spans])
    elif any(survivors.values()):
        chains = [_Chain(s.log, only(is_abcast, s.log.delivered.between(s.first, s.last))) for s in spans]
        links = _links_with_due(end, chains, survivors)
    if links:
        yield _conflict("WeakTotalOrder", last.group, links, survivors)


def _across_groups(end: End, is_abcast: bytes) -> Iterator[Conflict]:
    """Yields a conflict if the ABCASTs of all groups together cannot be delivered in one common order.

    For a survivor, all deliveries count. For any other process, the deliveries count only up to the last time that it
    went from one view directly to another, because that process may have failed or left afterwards.
    """
    last_move: defaultdict[Log, float] = defaultdict(float)
    for spans in end.groups.values():
        for span in spans:
            if span.view.id and isinstance(span.end, Installed):
                last_move[span.log] = max(last_move[span.log], span.last)
    alive = [span for last in end.last_views for span in last.alive]
    # A process that is alone in all its views counts as a survivor only if the logs are complete, because no other
    # process's log could show that it has failed.
    survivors = {span.log: set[int]() for span in alive if end.ending.complete or span.view.members != (span.log.name,)}
    for span in alive:
        if span.log in survivors:
            survivors[span.log].update(end.due.get(span, ()))
    chains = []
    for log in end.logs:
        counts_until = inf if log in survivors else last_move[log]
        chains.append(_Chain(log, only(is_abcast, log.delivered.between(0, counts_until))))
    yield from _cycle(end, "ABCASTOrder", DEFAULT_GROUP, chains, survivors)


def _uniform(end: End, is_uniform: bytes) -> Iterator[Conflict]:
    """Yields a conflict if the uniform ABCASTs cannot be delivered in one common order.

    All processes are compared, because the order of uniform ABCASTs also binds a process that has crashed.
    """
    survivors: defaultdict[Log, set[int]] = defaultdict(set)
    for span, due in end.due.items():
        survivors[span.log].update(due)
    chains = [_Chain(log, only(is_uniform, log.delivered.messages)) for log in end.logs]
    yield from _cycle(end, "StrongTotalOrder", DEFAULT_GROUP, chains, survivors)


def _cycle(end: End, guarantee: str, group: str, chains: list[_Chain], survivors: _Survivors) -> Iterator[Conflict]:
    """Yields a conflict if the delivery orders in `chains` contradict each other, that is, form a cycle.

    The messages that a survivor has yet to deliver count as coming after its chain.
    """
    # A cycle of actual deliveries is easier to understand than one through messages that are due, so it goes first.
    links = [] if end.is_ordered else _links_of_a_cycle(end, chains)
    if links := links or _links_with_due(end, chains, survivors):
        yield _conflict(guarantee, group, links, survivors)


def _conflict(guarantee: str, group: str, links: list[_Link], survivors: _Survivors) -> Conflict:
    involved = [link.chain.log for link in links if link.chain.log in survivors]
    return Conflict(guarantee, group, _sentence(links), one_has_failed(involved or survivors or [links[0].chain.log]))


def _links_with_due(end: End, chains: list[_Chain], survivors: _Survivors) -> list[_Link]:
    """Returns the edges of a cycle that would arise in the delivery order once the survivors deliver their due
    messages.

    The list is empty if no cycle would arise.
    """
    chains = [chain for chain in chains if chain.messages]
    due = [*_first_due(chains, survivors)]
    return _links_of_a_cycle(end, chains + due) if due else []


def _first_due(chains: list[_Chain], survivors: _Survivors) -> Iterator[_Chain]:
    """Yields the orderings that future deliveries will add, each as a chain of two messages.

    The first message is the last ABCAST that a survivor has delivered. The second is a message that the survivor has
    yet to deliver. From each existing chain, only the earliest such message is needed, because that chain already
    orders the later ones.
    """
    due_anywhere = set[int]().union(*survivors.values())
    if not due_anywhere:
        return
    # The dicts are sets with a fixed order, so that the same trace always gives the same conflict.
    orders = dict.fromkeys(tuple(m for m in chain.messages if m in due_anywhere) for chain in chains)
    for chain in chains:
        if due := survivors.get(chain.log):
            firsts = dict.fromkeys(next((m for m in order if m in due), None) for order in orders)
            for first in firsts:
                if first is not None:
                    yield _Chain(chain.log, array("I", (chain.messages[-1], first)), is_due=True)


def _links_of_a_cycle(end: End, chains: list[_Chain]) -> list[_Link]:
    """Returns the links of one cycle among these chains, or none if they agree on an order."""
    found = next(end.finder.cycles([chain.messages for chain in chains], has_duplicates=True), None)
    return _links_of(found, chains) if found else []


def _links_of(found: list[int], chains: list[_Chain]) -> list[_Link]:
    """Converts a cycle, as `CycleFinder` has returned it in `found`, into edges that each name a process with that
    order.
    """
    # The finder gives the cycle backwards, at the even positions. If that is one message, a process has delivered it
    # twice, and it takes the message in between to show the contradiction.
    cycle = found[::2][::-1] if len(found) > 2 else found
    links = []
    for earlier, later in pairwise([*cycle, cycle[0]]):
        chain = next(chain for chain in chains if _has_in_order(chain.messages, earlier, later))
        links.append(_Link(chain, earlier, later))
    if len(links) == 2:
        links.sort(key=lambda link: link.chain.log.name)
    return links


def _has_in_order(messages: array[int], earlier: int, later: int) -> bool:
    return earlier in messages and later in messages[messages.index(earlier) + 1 :]


def _sentence(links: list[_Link]) -> Words:
    sentence: Words = []
    for chain, earlier, later in links:
        if sentence:
            sentence.append("; ")
        sentence += [f"{chain.log.name} delivers ", *mention(chain.log.delivered, earlier)]
        if chain.is_due:
            sentence += [" while it lacks ", Name(later)]
        else:
            sentence += [" before ", *mention(chain.log.delivered, later)]
    return sentence


def _gbcasts(end: End, last: LastView, is_gbcast: bytes) -> Iterator[Conflict]:
    """Yields a conflict if a survivor can no longer deliver a GBCAST at the same point as another process did.

    Suppose that q delivered the GBCAST g without having delivered m, and that the survivor p has delivered m, but not
    yet g. All members must deliver g after the same messages, and p cannot undo its delivery of m.
    """
    for span in last.alive:
        due = {m for m in end.due.get(span, ()) if is_gbcast[m]}
        if not due:
            continue
        for other in last.spans:
            place = next((place for place, m in enumerate(other.delivered) if m in due), None)
            if place is None:
                continue
            gbcast, before = other.delivered[place], {*other.delivered[:place]}
            extra = next((m for m in span.delivered if m not in before), None)
            if extra is not None:
                sentence: Words = [f"{other.log.name} delivers the GBCAST ", *mention(other.log.delivered, gbcast)]
                sentence += [" without having delivered ", Name(extra), f", but {span.log.name} delivers "]
                sentence += [*mention(span.log.delivered, extra), " while it lacks ", Name(gbcast)]
                involved = [each.log for each in (span, other) if each in last.alive]
                yield Conflict("GBCASTOrder", last.group, sentence, one_has_failed(involved))
                return
