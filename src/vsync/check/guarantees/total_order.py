"""The guarantees about total order: those of ABCASTs, of uniform ABCASTs and of GBCASTs.

Three guarantees demand that one order of the messages exists:

- Weak Total Order, for the ABCASTs of processes that go together from one view to the next.
- ABCAST Order, for the ABCASTs of all processes that install another view.
- Strong Total Order, for the uniform ABCASTs of all processes.

The deliveries form a graph: each message follows the one that the same process delivered before it. The checker keeps
the messages in a topological order of this graph. If a delivery contradicts that order, the checker rearranges the
messages between the two positions concerned. If that is impossible, the graph has a cycle.

Reliable Total Order and GBCAST Order compare what processes had delivered in a view before a message. Such a set is
stored as an integer with one bit for each message of the view, so comparisons are cheap.

Spec: VSProperties, "Total order". Paper: 3.1 (ABCAST, GBCAST); Chockler, Keidar, Vitenberg 2001, section 6; Pearce and
Kelly, A Dynamic Topological Sort Algorithm for Directed Acyclic Graphs, 2006 (the topological order).
"""

from collections import defaultdict
from collections.abc import Callable
from itertools import pairwise
from typing import NamedTuple

from vsync.check.guarantees.past import ABCASTS, Delivery, Histories, Move, Observation
from vsync.check.guarantees.properties import Checker, Violation, at, guarantee
from vsync.traces.format import GBCAST, UNIFORM, Installed, Left, ServiceEvent
from vsync.traces.groups import MessageKey

_Pair = tuple[Delivery, Delivery]
"""Two deliveries by one process, one after the other."""


class _Crossing(NamedTuple):
    """Four deliveries in which one process ("here") delivers message a before b, and another ("there") b before a."""

    a_here: Delivery
    b_here: Delivery
    b_there: Delivery
    a_there: Delivery


class _FirstDelivery(NamedTuple):
    """The first delivery of a message, with which all later deliveries of that message are compared."""

    delivery: Delivery
    before: int  # what its process had delivered in that view by then, as a bit set of `_Seen`


def _describe_cycle(cycle: list[_Pair]) -> str:
    """Returns a description of a cycle of deliveries, such as "p delivers a before b; q delivers b before a"."""
    return "; ".join(
        f"{a.event.process} delivers {a.message.id} ({at(a.event)}) before {b.message.id} ({at(b.event)})"
        for a, b in cycle
    )


class _Together:
    """The orders in which ABCASTs were delivered by the processes that went from the same old view to the same new
    view.
    """

    def __init__(self) -> None:
        self.moves: dict[tuple[MessageKey, ...], Move] = {}  # one for each sequence of ABCASTs that they delivered
        self.order = _Order()  # agrees with all those sequences

    def have_two_of(self, sequence: tuple[MessageKey, ...]) -> bool:
        """Returns whether the processes recorded so far have delivered at least two of the ABCASTs in `sequence`.

        Only then could `sequence` contradict their order, so only then is the guarantee exercised.
        """
        return sequence in self.moves or sum(map(self.order.has, set(sequence))) >= 2


@guarantee("VSProperties!WeakTotalOrder")
class WeakTotalOrder(Checker):
    """Processes that go together from one view to the next deliver the earlier view's ABCASTs in the same order."""

    needs = ("install", "deliver")
    concerns = ("install",)
    unexercised = "no two processes go together from one view to the next after delivering the same two ABCASTs"

    def __init__(self) -> None:
        super().__init__()
        self._moves: defaultdict[object, _Together] = defaultdict(_Together)

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        move = now.move
        if move is None or len(move.abcasts) < 2:
            return None
        together = self._moves[move.way]
        sequence = tuple(delivery.message.key for delivery in move.abcasts)
        self.cases += together.have_two_of(sequence)
        if sequence in together.moves:
            return None
        together.moves[sequence] = move
        for other in together.moves.values():
            crossed = _crossed(move.abcasts, other.abcasts)
            if crossed is not None:
                return self._in_different_orders(now, move, other, crossed)
        cycle = together.order.all_follow(move.abcasts)
        return None if cycle is None else self._in_a_cycle(now, move, together, cycle)

    def _in_different_orders(self, now: Observation, move: Move, other: Move, crossed: _Crossing) -> Violation:
        a, b = crossed.a_here.message.id, crossed.b_here.message.id
        return self.violation(
            f"{move.process} and {other.process} go together from view {move.source.view.id} to "
            f"{move.target.view} ({at(move.target)} and {at(other.target)}), but {move.process} has delivered "
            f"{a} before {b} ({at(crossed.a_here.event)} and {at(crossed.b_here.event)}), and {other.process} "
            f"{b} before {a} ({at(crossed.b_there.event)} and {at(crossed.a_there.event)})",
            now.event,
            move.source,
            other.source,
            other.target,
            *(delivery.event for delivery in crossed),
        )

    def _in_a_cycle(self, now: Observation, move: Move, together: _Together, cycle: list[_Pair]) -> Violation:
        involved = {earlier.event.process for earlier, _ in cycle}
        others = [other for other in together.moves.values() if other.process in involved and other is not move]
        names = ", ".join(each.process for each in (move, *others))
        return self.violation(
            f"{names} go together from view {move.source.view.id} to {move.target.view}, but their deliveries of "
            f"ABCASTs in the first form a cycle: {_describe_cycle(cycle)}",
            now.event,
            move.source,
            *(event for other in others for event in (other.source, other.target)),
            *(each.event for pair in cycle for each in pair),
        )


def _crossed(one: list[Delivery], two: list[Delivery]) -> _Crossing | None:
    """Looks for two messages that the sequences of deliveries `one` and `two` have in opposite orders.

    Returns the four deliveries involved, or None if the sequences agree.
    """
    # The first and the last place of each message in `two`. They differ if it is delivered twice.
    first: dict[MessageKey, int] = {}
    last: dict[MessageKey, int] = {}
    for place, delivery in enumerate(two):
        first.setdefault(delivery.message.key, place)
        last[delivery.message.key] = place
    common = [delivery for delivery in one if delivery.message.key in first]
    # In a correct trace, neighbours agree. That spares the quadratic search below.
    if all(last[earlier.message.key] < first[later.message.key] for earlier, later in pairwise(common)):
        return None
    for i, earlier in enumerate(common):
        for later in common[i + 1 :]:
            a, b = earlier.message.key, later.message.key
            if a != b and first[b] < last[a]:
                return _Crossing(earlier, later, two[first[b]], two[last[a]])
    return None


@guarantee("VSProperties!ABCASTOrder")
class ABCASTOrder(Checker):
    """There is one order of all ABCASTs, whatever their destinations, for all processes that move to another view."""

    needs = ("install", "deliver")
    concerns = ("install", "leave", "deliver")
    unexercised = "no two processes move to another view after delivering two ABCASTs"
    across_groups = True

    def __init__(self) -> None:
        super().__init__()
        self._compared: dict[str, int] = {}
        """How many ABCASTs each process had delivered when it last moved to another view; 0 for fewer than two."""
        self._order = _Order()
        self._within: set[tuple[str, str]] = set()
        """The pairs of a process and a group in which that process is currently in a view."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        if now.delivery is not None and now.delivery.primitive in ABCASTS:
            self._order.add(now.delivery.message.key)  # so that the initial order is close to the final one
        elif isinstance(now.event, Left):
            self._within.discard((now.process.name, now.event.group))
        elif isinstance(now.event, Installed):
            if (place := (now.process.name, now.event.group)) in self._within:
                return self._moves(now)
            self._within.add(place)
        return None

    def _moves(self, now: Observation) -> Violation | None:
        """Adds the ABCASTs that a process has delivered since its last view change to the common order.

        Returns a violation if that creates a cycle. The deliveries count only now, because ABCAST order binds only
        processes that survive a view change.
        """
        name, abcasts = now.process.name, now.process.abcasts
        compared = self._compared.get(name, 0)
        if len(abcasts) < 2 or len(abcasts) == compared:
            return None
        self.cases += not compared and bool(self._compared)
        self._compared[name] = len(abcasts)
        # The last ABCAST of the earlier move is included, or nothing would order the new ones after the old ones.
        cycle = self._order.all_follow(abcasts[max(compared - 1, 0) :])
        if cycle is None:
            return None
        return self.violation(
            f"{name} moves to another view ({at(now.event)}), but these deliveries of ABCASTs form a cycle: "
            f"{_describe_cycle(cycle)}",
            now.event,
            *(each.event for pair in cycle for each in pair),
        )


@guarantee("VSProperties!StrongTotalOrder")
class StrongTotalOrder(Checker):
    """All processes, including those that crash, deliver uniform ABCASTs in the same order."""

    needs = ("multicast", "deliver")
    concerns = ("deliver",)
    unexercised = "no two processes deliver the same two uniform ABCASTs"
    across_groups = True

    def __init__(self) -> None:
        super().__init__()
        self._last: dict[str, Delivery] = {}
        """By process: its last delivery of a uniform ABCAST."""
        self._order = _Order()
        self._sharing: defaultdict[str, set[str]] = defaultdict(set)
        """By process: the others with which it has a uniform ABCAST in common."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        delivery = now.delivery
        if delivery is None or delivery.primitive != UNIFORM:
            return None
        last = self._last.get(now.process.name)
        self._last[now.process.name] = delivery
        self._order.add(delivery.message.key)
        others, sharing = delivery.message.deliveries.keys() - {now.process.name}, self._sharing[now.process.name]
        self.cases += not sharing.isdisjoint(others)
        for other in others - sharing:
            sharing.add(other)
            self._sharing[other].add(now.process.name)
        if last is None or last.message is delivery.message:
            return None
        cycle = self._order.follows(last, delivery)
        if cycle is None:
            return None
        return self.violation(
            f"these deliveries of uniform ABCASTs form a cycle: {_describe_cycle(cycle)}",
            now.event,
            *(each.event for pair in cycle for each in pair),
        )


class _Order:
    """A graph of which message was delivered after which, with a topological order that is updated edge by edge.

    `_place` has the position of each message in that order, counted from 0 without holes. Until the graph has a cycle,
    each edge leads to a greater position.
    """

    def __init__(self) -> None:
        self._place: dict[MessageKey, int] = {}
        # The edges by their sources, and the same by their targets. Each has the first two deliveries that showed it.
        self._after: defaultdict[MessageKey, dict[MessageKey, _Pair]] = defaultdict(dict)
        self._before: defaultdict[MessageKey, dict[MessageKey, _Pair]] = defaultdict(dict)

    def add(self, message: MessageKey) -> None:
        """Appends `message` to the topological order, unless it is already there."""
        self._place.setdefault(message, len(self._place))

    def has(self, message: MessageKey) -> bool:
        """Returns whether `message` has been added to the order."""
        return message in self._place

    def all_follow(self, deliveries: list[Delivery]) -> list[_Pair] | None:
        """Adds an edge between each two consecutive `deliveries` of one process, and returns the first resulting cycle,
        or None.
        """
        for delivery in deliveries:
            self.add(delivery.message.key)
        for earlier, later in pairwise(deliveries):
            if earlier.message is not later.message and (cycle := self.follows(earlier, later)) is not None:
                return cycle
        return None

    def follows(self, earlier: Delivery, later: Delivery) -> list[_Pair] | None:
        """Adds an edge from the message of `earlier` to the message of `later`, and returns the resulting cycle, or
        None.
        """
        a, b = earlier.message.key, later.message.key
        self._after[a].setdefault(b, (earlier, later))
        self._before[b].setdefault(a, (earlier, later))
        if self._place[a] < self._place[b]:
            return None
        # Edges lead to greater places, so a path from b back to a stays between the places of the two.
        beyond = self._reached(b, self._after, lambda place: place <= self._place[a])
        if a in beyond:
            return _joined([(earlier, later), *self._path(b, a, beyond)])
        # There is no cycle. So a and what precedes it can move in front of b and what follows it, in the same places.
        behind = self._reached(a, self._before, lambda place: place >= self._place[b])
        moved = [*sorted(behind, key=self._place.__getitem__), *sorted(beyond, key=self._place.__getitem__)]
        for message, place in zip(moved, sorted(self._place[each] for each in moved), strict=True):
            self._place[message] = place
        return None

    def _reached(
        self,
        start: MessageKey,
        steps: defaultdict[MessageKey, dict[MessageKey, _Pair]],
        within: Callable[[int], bool],
    ) -> dict[MessageKey, MessageKey]:
        """Searches the graph from `start`, and returns each message that it reaches, with its predecessor on the path.

        `steps` has the edges to follow. The search visits only messages whose position in the order satisfies `within`.
        """
        reached = {start: start}
        waiting = [start]
        while waiting:
            message = waiting.pop()
            for following in steps[message]:
                if following not in reached and within(self._place[following]):
                    reached[following] = message
                    waiting.append(following)
        return reached

    def _path(self, start: MessageKey, end: MessageKey, reached: dict[MessageKey, MessageKey]) -> list[_Pair]:
        pairs: list[_Pair] = []
        while end != start:
            pairs.append(self._after[reached[end]][end])
            end = reached[end]
        return pairs[::-1]


def _joined(cycle: list[_Pair]) -> list[_Pair]:
    """Returns `cycle` with consecutive steps of the same process merged into one.

    For example, "p delivers a before b" and "p delivers b before c" become "p delivers a before c".
    """
    joined: list[_Pair] = []
    for earlier, later in cycle:
        if joined and _continues(joined[-1], (earlier, later)):
            start, _ = joined.pop()
            joined.append((start, later))
        else:
            joined.append((earlier, later))
    if len(joined) > 1 and _continues(joined[-1], joined[0]):
        (start, _), (_, end) = joined.pop(), joined[0]
        joined[0] = (start, end)
    return joined


def _continues(one: _Pair, two: _Pair) -> bool:
    """Says whether the second pair begins with the delivery that ends the first."""
    return one[1] is two[0]


class _Seen:
    """The messages that each process has delivered in each view, as bit sets.

    Bit i stands for the i-th message that anybody has delivered in the view. So sets of different views cannot be
    compared, and the keys of `_bits[view]` are in the order of their bits.
    """

    def __init__(self) -> None:
        self._bits: defaultdict[int, dict[MessageKey, int]] = defaultdict(dict)  # by view: the bit of each message
        self._of: defaultdict[tuple[str, int], int] = defaultdict(int)  # by process and view: the set

    def add(self, delivery: Delivery) -> int:
        """Records a delivery, and returns the bit set of the messages that its process had delivered before it in that
        view.
        """
        bits, owner = self._bits[delivery.view.id], (delivery.event.process, delivery.view.id)
        before = self._of[owner]
        self._of[owner] = before | 1 << bits.setdefault(delivery.message.key, len(bits))
        return before

    def in_one_only(self, one: int, two: int, view_id: int) -> MessageKey:
        """Returns the first message that is in exactly one of the bit sets `one` and `two`.

        The sets must differ, and both must belong to view number `view_id`.
        """
        odd = one ^ two
        bit = (odd & -odd).bit_length() - 1  # the lowest that is set
        return list(self._bits[view_id])[bit]


def _earlier_delivery(delivery: Delivery, message: MessageKey, histories: Histories) -> Delivery | None:
    """Returns the delivery of `message` by the same process in the same view before `delivery`, if there is one."""
    process = histories.processes[delivery.event.process]
    for earlier in process.deliveries:
        if earlier.message.key == message and earlier.view.id == delivery.view.id and earlier.place < delivery.place:
            return earlier
    return None


@guarantee("VSProperties!ReliableTotalOrder")
class ReliableTotalOrder(Checker):
    """All processes deliver the uniform ABCASTs of a view in one order, from its beginning and without a gap."""

    needs = ("install", "deliver")
    concerns = ("deliver",)
    unexercised = "no two processes deliver uniform ABCASTs in one view"

    def __init__(self) -> None:
        super().__init__()
        self._seen = _Seen()
        self._first: dict[tuple[int, MessageKey], _FirstDelivery] = {}
        """By view and message: the first delivery."""
        self._at_rank: dict[tuple[int, int], Delivery] = {}
        """By view and count n: the first delivery by a process that had delivered n uniform ABCASTs in that view."""

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        delivery = now.delivery
        if delivery is None or delivery.primitive != UNIFORM:
            return None
        before = self._seen.add(delivery)
        key = (delivery.view.id, delivery.message.key)
        if key not in self._first:
            self._first[key] = _FirstDelivery(delivery, before)
        first, before_first = self._first[key]
        there = self._at_rank.setdefault((delivery.view.id, before.bit_count()), delivery)
        self.cases += there is not delivery
        if there.message is not delivery.message:
            one, two = there.message.id, delivery.message.id
            return self.violation(
                f"in view {delivery.view.id}, {there.event.process} delivers {one} ({at(there.event)}) before {two} or "
                f"without it, and {delivery.event.process} delivers {two} ({at(delivery.event)}) before {one} or "
                "without it",
                now.event,
                there.event,
            )
        if before == before_first:
            return None
        odd = self._seen.in_one_only(before, before_first, delivery.view.id)
        return self.violation(*_differing_predecessors(now, delivery, first, odd, histories))


def _differing_predecessors(
    now: Observation, delivery: Delivery, first: Delivery, odd: MessageKey, histories: Histories
) -> tuple[str, ServiceEvent, ServiceEvent, ServiceEvent | None]:
    """Returns the arguments for `Checker.violation` when two processes disagree about what precedes a message.

    `first` and `delivery` are their deliveries of that message. Only one of the processes has delivered the message
    `odd` before it.
    """
    earlier = _earlier_delivery(delivery, odd, histories) or _earlier_delivery(first, odd, histories)
    assert earlier is not None, "one of the two has delivered it"
    sentence = (
        f"{delivery.event.process} ({at(delivery.event)}) and {first.event.process} ({at(first.event)}) deliver "
        f"{delivery.message.id} in view {delivery.view.id}, but only {earlier.event.process} has delivered "
        f"{earlier.message.id} before it in that view ({at(earlier.event)})"
    )
    return sentence, now.event, first.event, earlier.event


@guarantee("VSProperties!GBCASTOrder")
class GBCASTOrder(Checker):
    """Processes that deliver a GBCAST deliver it in the same view, after the same other messages of that view."""

    needs = ("install", "deliver")
    concerns = ("deliver",)
    unexercised = "no GBCAST is delivered at two processes"

    def __init__(self) -> None:
        super().__init__()
        self._seen = _Seen()
        self._first: dict[MessageKey, _FirstDelivery] = {}

    def check(self, now: Observation, histories: Histories) -> Violation | None:
        delivery = now.delivery
        if delivery is None:
            return None
        before = self._seen.add(delivery)
        if delivery.primitive != GBCAST:
            return None
        first, before_first = self._first.setdefault(delivery.message.key, _FirstDelivery(delivery, before))
        if first is delivery:
            return None
        self.cases += 1
        if first.view.id != delivery.view.id:
            return self.violation(
                f"{delivery.event.process} delivers the GBCAST {delivery.message.id} ({at(delivery.event)}) in "
                f"{delivery.view}, but {first.event.process} has delivered it ({at(first.event)}) in {first.view}",
                now.event,
                delivery.installed,
                first.event,
                first.installed,
            )
        if before == before_first:
            return None
        odd = self._seen.in_one_only(before, before_first, delivery.view.id)
        return self.violation(*_differing_predecessors(now, delivery, first, odd, histories))
