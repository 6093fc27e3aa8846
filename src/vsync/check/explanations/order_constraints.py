"""Decides with z3 whether an order exists, and finds the shortest chain from a cause to its effect.

Two guarantees demand an order that no process has recorded:

- an order of the events of all logs, in which each message is multicast before it is delivered (Delivery Integrity);
- an order of all uniform ABCASTs (Strong Total Order).

Each event or message is a variable, and each reason to put one before another is a constraint. If no order exists, z3's
unsat core names the constraints that conflict. They are the explanation.

The Python checker decides the same without z3, and the two must agree. z3 is imported only when it is needed. Without
it, explanations find their events by delta debugging alone.

Spec: VSProperties, DeliveryIntegrity, StrongTotalOrder. Paper: 2.4, 3.1.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from importlib.util import find_spec
from itertools import pairwise
from typing import NamedTuple

import attrs

from vsync.jobs.interrupts import deferred_signals
from vsync.traces.format import CBCAST, UNIFORM, Delivered, Multicasted, ServiceEvent
from vsync.traces.groups import MessageKey, key_of
from vsync.traces.record import Record

# ------------------------------------------------------------------------------------------- is there an order?


@attrs.frozen(kw_only=True)
class Before:
    """A constraint on an order: `later` must come after at least one of the items in `earlier`.

    The items are events or messages. `events` are the events of the trace that impose the constraint.
    """

    earlier: tuple[Hashable, ...]
    later: Hashable
    events: tuple[ServiceEvent, ...]


def contradiction(reasons: Sequence[Before]) -> list[Before]:
    """Returns a minimal subset of the constraints `reasons` that no order can satisfy, or an empty list if z3 finds
    none.

    z3 gets only the constraints within cycles, since the others can always be satisfied. Its unsat core is given to z3
    again as long as the core shrinks. Only then does z3 minimise the core, which is slow.

    If z3 gives up, for instance because it runs out of memory, the result is the last unsat core that it found.
    """
    given = _in_cycles(reasons)
    core = _core(given, minimal=False)
    while core and len(core) < len(given):
        given = _in_cycles(core)
        core = _core(given, minimal=False) or core
    if _is_one_cycle(core):
        return core
    return _core(core, minimal=True) or core


def _is_one_cycle(core: Sequence[Before]) -> bool:
    """Says whether the constraints are one plain cycle, of which none can be left out."""
    before = {reason.later: reason.earlier for reason in core if len(reason.earlier) == 1}
    return len(before) == len(core) and len({*_cycles(before).values()}) == 1


@deferred_signals()
def _core(reasons: Sequence[Before], *, minimal: bool) -> list[Before]:
    """Returns the unsat core of the constraints, or an empty list if z3 finds none."""
    if not reasons or find_spec("z3") is None:  # browsers and the small installation have no z3
        return []
    import z3

    from vsync.jobs.solver import check

    context = z3.Context()
    solver = z3.Solver(ctx=context)
    solver.set("core.minimize", minimal)
    solver.set("random_seed", 0)
    places: dict[Hashable, z3.ArithRef] = {}
    named: dict[str, Before] = {}
    for number, reason in enumerate(reasons):
        for each in (*reason.earlier, reason.later):
            places.setdefault(each, z3.Int(f"place {len(places)}", context))
        named[f"reason {number}"] = reason
        earlier = [places[each] < places[reason.later] for each in reason.earlier]
        solver.assert_and_track(z3.Or(earlier, context), z3.Bool(f"reason {number}", context))
    if check(solver) != z3.unsat:
        return []
    return [named[name] for name in sorted(map(str, solver.unsat_core()), key=lambda name: int(name.split()[1]))]


def _in_cycles(reasons: Sequence[Before]) -> list[Before]:
    """Returns those constraints that may be part of a cycle, without duplicates.

    A constraint may be part of a cycle if all its variables are in the same strongly connected component.
    """
    after: defaultdict[Hashable, dict[Hashable, None]] = defaultdict(dict)
    for reason in reasons:
        for each in reason.earlier:
            after[each].setdefault(reason.later)
    cycle = _cycles(after)
    kept: dict[tuple[tuple[Hashable, ...], Hashable], Before] = {}
    for reason in reasons:
        if all(cycle[each] == cycle[reason.later] for each in reason.earlier):
            kept.setdefault((reason.earlier, reason.later), reason)
    return list(kept.values())


def _cycles(after: Mapping[Hashable, Iterable[Hashable]]) -> dict[Hashable, int]:
    """Returns the number of the strongly connected component of each node.

    This is Kosaraju's algorithm. It keeps its own stacks, because a long trace would exceed the recursion limit.
    """
    finished: list[Hashable] = []  # the nodes in the order in which a depth-first search is done with them
    before: defaultdict[Hashable, list[Hashable]] = defaultdict(list)
    for each, following in after.items():
        for other in following:
            before[other].append(each)
    seen: set[Hashable] = set()
    for start in [*after, *before]:
        waiting = [(start, iter(after.get(start, ())))] if start not in seen else []
        seen.add(start)
        while waiting:
            each, rest = waiting[-1]
            other = next((other for other in rest if other not in seen), None)
            if other is None:
                finished.append(each)
                waiting.pop()
            else:
                seen.add(other)
                waiting.append((other, iter(after.get(other, ()))))
    # Against the edges, the node that was finished last reaches exactly its own component.
    cycle: dict[Hashable, int] = {}
    for number, start in enumerate(reversed(finished)):
        reached = [start] if start not in cycle else []
        while reached:
            each = reached.pop()
            if cycle.setdefault(each, number) == number:
                reached += [other for other in before[each] if other not in cycle]
    return cycle


# --------------------------------------------------------------------------------- the two questions about orders


def merging(events: Iterable[ServiceEvent]) -> list[Before]:
    """Returns the constraints that any interleaving of the processes' `events` must satisfy.

    Each process's events keep their order, and each message is multicast before it is delivered.
    """
    reasons: list[Before] = []
    last: dict[str, ServiceEvent] = {}
    multicasts: defaultdict[MessageKey, list[Multicasted]] = defaultdict(list)
    given = list(events)
    for event in given:
        if event.process in last:
            earlier = last[event.process]
            reasons.append(Before(earlier=(earlier.line,), later=event.line, events=(earlier, event)))
        last[event.process] = event
        if isinstance(event, Multicasted):
            multicasts[key_of(event)].append(event)
    for event in given:
        if isinstance(event, Delivered):
            causes = multicasts.get(key_of(event), [])
            lines = tuple(cause.line for cause in causes)
            reasons.append(Before(earlier=lines, later=event.line, events=(*causes, event)))
    return reasons


def delivering(sequences: Iterable[Sequence[Delivered]]) -> list[Before]:
    """Returns the constraints that make an order of messages agree with the deliveries of each process."""
    return [
        Before(earlier=(key_of(one),), later=key_of(two), events=(one, two))
        for sequence in sequences
        for one, two in pairwise(sequence)
        if key_of(one) != key_of(two)
    ]


def uniform_deliveries(events: Sequence[ServiceEvent]) -> list[list[Delivered]]:
    """Returns one list for each process, with its deliveries of uniform ABCASTs.

    In `events`, each multicast must come before its deliveries.
    """
    return [[event for event, primitive in seen if primitive == UNIFORM] for seen in _with_primitives(events).values()]


def _with_primitives(events: Sequence[ServiceEvent]) -> dict[str, list[tuple[Delivered, str]]]:
    """Returns the deliveries of each process, each with the kind of its multicast (CBCAST if that is missing)."""
    primitives: dict[MessageKey, str] = {}
    seen: defaultdict[str, list[tuple[Delivered, str]]] = defaultdict(list)
    for event in events:
        if isinstance(event, Multicasted):
            primitives.setdefault(key_of(event), event.primitive)
        elif isinstance(event, Delivered):
            seen[event.process].append((event, primitives.get(key_of(event), CBCAST)))
    return seen


# ----------------------------------------------------------------------------------- the events of a contradiction


def cycle_of_logs(record: Record, lines: Iterable[int]) -> list[ServiceEvent]:
    """Returns a few of the events on `lines` that show that the logs cannot be interleaved.

    For example, p delivers b before it multicasts a, while q delivers a before it multicasts b. The result is empty if
    no such cycle is found.
    """
    core = contradiction(merging(record.only(set(lines))))
    return _events(core)


def cycle_of_deliveries(events: Sequence[ServiceEvent]) -> list[ServiceEvent]:
    """Returns a short cycle of deliveries of uniform ABCASTs, or an empty list if none is found.

    In `events`, each multicast must come before its deliveries.

    The first cycle may contain many successive deliveries of one process. So the search is repeated with only those
    messages at which the cycle changes from one process to another.
    """
    sequences = uniform_deliveries(events)
    switches: set[MessageKey] = set()
    while core := contradiction(delivering(sequences)):
        counts: defaultdict[MessageKey, set[str]] = defaultdict(set)
        for reason in core:
            for event in reason.events:
                if isinstance(event, Delivered):
                    counts[key_of(event)].add(event.process)
        found = {key for key, processes in counts.items() if len(processes) > 1} or set(counts)
        if found == switches:
            return _events(core)
        switches = found
        sequences = [[event for event in sequence if key_of(event) in switches] for sequence in sequences]
    return []


def _events(core: Iterable[Before]) -> list[ServiceEvent]:
    found = {event.line: event for reason in core for event in reason.events}
    return [found[line] for line in sorted(found)]


# --------------------------------------------------------------------------------------- causes and their effects


class _Link(NamedTuple):
    """A link from a multicast back to the previous multicast in a causal chain."""

    seen: Multicasted | Delivered  # the event by which the later sender got the previous message
    cause: Multicasted  # the multicast of the previous message


def shortest_chain(record: Record, cause: Multicasted, effects: Iterable[Multicasted]) -> list[Multicasted | Delivered]:
    """Returns the shortest chain of events by which `cause` may have caused one of `effects`, both included.

    The sender of each message in the chain had multicast or delivered the previous one. The list is empty if there is
    no chain.
    """
    wanted = {effect.line for effect in effects}
    came_by: dict[int, _Link] = {}  # by the line of each multicast that the breadth-first search has reached
    earliest: dict[str, int] = {}  # by process: the position in its log from which all its multicasts are reached
    level = [cause]
    while level:
        following: list[Multicasted] = []
        for multicast in level:
            for seen in (multicast, *record.deliveries.get(key_of(multicast), ())):
                following += _sent_after(record, seen, multicast, came_by, earliest)
        for effect in following:
            if effect.line in wanted:
                return _chain_to(cause, effect, came_by)
        level = following
    return []


def _sent_after(
    record: Record,
    seen: Multicasted | Delivered,
    multicast: Multicasted,
    came_by: dict[int, _Link],
    earliest: dict[str, int],
) -> list[Multicasted]:
    """Extends the search for a causal chain to the multicasts that a process makes after its event `seen`.

    `seen` is the delivery of `multicast`, or that multicast itself. Returns the multicasts that the search had not yet
    reached, and records them in `came_by` and `earliest`.
    """
    place = record.place(seen)
    own = record.of_process[seen.process]
    sent: list[Multicasted] = []
    for event in own[place + 1 : earliest.get(seen.process, len(own))]:
        if isinstance(event, Multicasted) and event.line not in came_by:
            came_by[event.line] = _Link(seen, multicast)
            sent.append(event)
    earliest[seen.process] = min(place + 1, earliest.get(seen.process, place + 1))
    return sent


def _chain_to(cause: Multicasted, effect: Multicasted, came_by: dict[int, _Link]) -> list[Multicasted | Delivered]:
    chain: list[Multicasted | Delivered] = [effect]
    while effect is not cause:
        seen, effect = came_by[effect.line]
        chain += [seen] if seen is effect else [seen, effect]
    return chain[::-1]
