"""Families of runs, each aimed at one situation that a protocol has to get right, and that chance seldom reaches.

A family fixes only the situation, such as "the one member that has a message installs a view, and crashes". All that
depends on a program's design is drawn: how many nodes there are, which has which role, what has happened before, and
in which round of the protocol a fault strikes. The draws are the same for every seed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from random import Random
from typing import Final, Literal

from vsync.conform.moves import (
    ANY,
    Burst,
    Crash,
    Delay,
    Drop,
    Duplicate,
    Lose,
    Move,
    Multicast,
    Partition,
    Reorder,
    Scenario,
    Settle,
    Suspect,
    Wait,
    node_names,
)
from vsync.conform.protocol import HARNESS

Primitives = tuple[Literal["cbcast", "abcast"], ...]
CBCAST: Final[Primitives] = ("cbcast",)
ABCAST: Final[Primitives] = ("abcast",)
BOTH: Final = CBCAST + ABCAST
ROUNDS_MAX: Final = 6
"""The longest chain of packets that a view change is expected to need, counted from the crash."""


class Draw:
    """The source of the random choices for one scenario of a family.

    `members` lists the nodes that have not failed. Its order is random, and a family assigns roles by position in it.
    """

    def __init__(self, chance: Random, nodes: int, primitives: Primitives) -> None:
        self.chance, self.primitives = chance, primitives
        self.members = chance.sample(node_names(nodes), nodes)

    def anyone(self, *but: str) -> str:
        """Return a random member that is not one of the names in ``but``."""
        return self.chance.choice([name for name in self.members if name not in but])

    def perhaps_leader(self) -> str:
        """Return a random member, with a bias for the member with the lowest name, which programs choose as leader."""
        return self.chance.choice((min(self.members), self.anyone()))

    def victim(self, name: str) -> str:
        """Remove a node from `members` because it is going to fail, and return its name."""
        self.members.remove(name)
        return name

    def multicast(self, node: str) -> Multicast:
        """Return a move in which ``node`` multicasts, with a primitive chosen at random from `primitives`."""
        return Multicast(node, self.chance.choice(self.primitives))

    def pause(self, ms_max: int) -> list[Move]:
        """Return a list with one random `Wait` of at most ``ms_max`` milliseconds, or an empty list for no wait."""
        ms = self.chance.randint(0, ms_max)
        return [Wait(ms)] if ms else []

    def sometimes(self, *moves: Move) -> tuple[Move, ...]:
        """Return either all of the given moves or none of them, with equal probability."""
        return self.chance.choice((moves, ()))

    def slow_link(self, ms_max: int) -> Delay:
        """Return a `Delay` of at most ``ms_max`` milliseconds on the link between two random members."""
        source = self.anyone()
        return Delay(source, self.anyone(source), self.chance.randint(1, ms_max))


Family = Callable[[Draw], Iterator[Move]]


def drawn(family: Family, count: int, sizes: tuple[int, ...], primitives: Primitives = CBCAST) -> Iterator[Scenario]:
    """Yield ``count`` scenarios of a family. Their numbers of nodes cycle through ``sizes``."""
    for number in range(count):
        nodes = sizes[number % len(sizes)]
        yield Scenario(nodes, tuple(family(Draw(Random(number), nodes, primitives))))


# -- Links --------------------------------------------------------------------------------------------


def unreliable(family: Family) -> Family:
    """Return a variant of ``family`` in which packets are also lost, duplicated and reordered throughout the run."""

    def moves(draw: Draw) -> Iterator[Move]:
        names, chance = [*draw.members], draw.chance
        for move in family(draw):
            a, b = chance.sample(names, 2)
            ms = chance.choice((2, 5, 20, 150))
            yield chance.choice((Drop(a, b, chance.randint(0, 2)), Reorder(a, b, ms), Duplicate(a, b, ms)))
            if isinstance(move, Delay) and move.source != HARNESS:
                yield chance.choice((Lose(move.source, move.dest, move.ms), Reorder(move.source, move.dest, move.ms)))
            else:
                yield move

    return moves


def faults_in_a_row(draw: Draw) -> Iterator[Move]:
    """Yield moves in which two senders, one after the other, multicast through a series of packet losses.

    A loss may hit the retransmission that repairs an earlier loss, or come after the program's timers have stopped.
    """
    chance = draw.chance
    for _ in range(2):
        sender = draw.anyone()
        for _ in range(3):
            peer, ms = draw.anyone(sender), chance.choice((1, 40, 250))
            losses = Lose(sender, peer, ms), Lose(peer, sender, ms), Partition((sender,), ms), Drop(sender, peer, 1)
            yield from (chance.choice(losses), *draw.sometimes(Drop(sender, peer)))
            yield from (*[draw.multicast(sender)] * chance.randint(1, 3), *draw.pause(chance.choice((2, 120))))
        yield from (Settle(), *draw.sometimes(Wait(300)))


# -- Order --------------------------------------------------------------------------------------------


def tangle(draw: Draw) -> Iterator[Move]:
    """Yield multicasts over many slow links at once, so that many messages have to wait for each other."""
    delay_ms, pause_ms = draw.chance.choice((6, 20, 40)), draw.chance.choice((1, 3))
    for _ in range(draw.chance.choice((4, 6, 12))):
        yield from (draw.slow_link(delay_ms), *draw.sometimes(draw.slow_link(delay_ms)))
        yield from (draw.multicast(draw.anyone()), *draw.pause(pause_ms))


def two_digits(draw: Draw) -> Iterator[Move]:
    """Yield multicasts over slow links, at the point where counters and message names pass from 9 to 10.

    This finds programs that compare numbers as text, where "10" sorts before "9".
    """
    yield from (Burst(draw.anyone(), draw.chance.randint(6, 9), draw.primitives[-1]), Wait(5))
    yield from tangle(draw)


def many_causes(draw: Draw) -> Iterator[Move]:
    """Yield moves in which a message causally follows messages from several nodes.

    One receiver has all of those earlier messages except one.
    """
    observer, last, *senders = draw.members
    slow = draw.chance.choice((senders[0], max(senders)))
    yield Delay(slow, observer, 20)
    yield from map(Multicast, senders)
    yield from (Burst(draw.anyone(slow, last), draw.chance.choice((1, 1, 10))), Wait(3), Multicast(last))


def distant_cause(draw: Draw) -> Iterator[Move]:
    """Yield moves in which one node receives the end of a causal chain of messages before its first message.

    A node in the chain may also receive an old message, whose sender did not know of that first message.
    """
    observer, sender, *_ = draw.members
    first = draw.multicast(sender)
    yield from draw.sometimes(first, Wait(5))
    last = draw.anyone(observer, sender)
    outdated = draw.anyone(last, sender)
    yield from draw.sometimes(Delay(outdated, last, 14), draw.multicast(outdated))
    yield from (Delay(sender, observer, 28), first)
    # The ABCAST may be waiting for the observer, so only a CBCAST can continue the chain.
    if first.primitive == "abcast":
        yield Multicast(sender)
    for _ in range(2):
        yield from (Wait(5), *draw.sometimes(draw.multicast(draw.anyone(observer, sender, last))))
    yield from (Wait(9), Multicast(last, first.primitive))
    if first.primitive == "abcast":  # the observer's numbers rise between the effect and the cause
        yield from (Wait(2), Burst(observer, 3, "abcast"))


def overtaken(draw: Draw) -> Iterator[Move]:
    """Yield moves in which a CBCAST overtakes two earlier ABCASTs of the same sender.

    Another node then replies with an ABCAST, when it has delivered only the first of the two.
    """
    observer, sender, last, *_ = draw.members
    yield from (Multicast(sender, "abcast"), Multicast(draw.anyone(sender), "abcast"), *draw.pause(1))
    yield from (Delay(sender, observer, 20), Multicast(sender, "abcast"), Multicast(sender), Wait(2), *draw.pause(4))
    yield from (Multicast(last, "abcast"), Wait(2), Burst(observer, 3, "abcast"))


def partly_caught_up(draw: Draw) -> Iterator[Move]:
    """Yield moves in which a node multicasts while it has only the first of two CBCASTs.

    The node already knows that both CBCASTs exist, because it has received an ABCAST that follows them.
    """
    last, sender, between, *_ = draw.members
    yield from (Delay(sender, last, 10), Multicast(sender), Delay(sender, last, 25), Multicast(sender), Wait(2))
    yield from (Multicast(between, "abcast"), Wait(12), Multicast(last))


def uneven_numbers(draw: Draw) -> Iterator[Move]:
    """Yield moves in which only one node proposes a high sequence number for an ABCAST.

    Another node learns the high number first, and only later receives the messages that made the number so high.
    """
    observer, ahead, busy, *others = draw.members
    sender = draw.chance.choice((observer, *others))
    earlier = draw.anyone(observer, busy)
    yield from draw.sometimes(Multicast(earlier, "abcast"))
    yield from (Delay(sender, ahead, 6), Multicast(sender, "abcast"), Wait(1))
    yield Delay(earlier, observer, draw.chance.choice((1, 12)))  # a low final number may follow the high one
    yield from (Delay(busy, observer, 20), Burst(busy, draw.chance.randint(2, 5), "abcast"))


def low_after_high(draw: Draw) -> Iterator[Move]:
    """Yield moves in which a node learns a high final sequence number for one ABCAST, and then a low one for another.

    Unlike in `uneven_numbers`, the messages are concurrent, so no program holds them back for causal order.
    """
    observer, busy, early, late, *_ = draw.members
    yield from (Multicast(early, "abcast"), Wait(1), Delay(early, observer, draw.chance.choice((1, 12, 12))))
    yield from (Delay(busy, observer, 20), Burst(busy, draw.chance.randint(2, 6), "abcast"), Multicast(late, "abcast"))


def highest_proposal(draw: Draw) -> Iterator[Move]:
    """Yield moves in which one node proposes a higher sequence number for an ABCAST than all other nodes.

    Random delays decide whether its proposal reaches the sender first, last or in between.
    """
    sender, ahead, *others = draw.members
    first, second = Multicast(sender, "abcast"), Multicast(ahead, "abcast")
    yield from (Delay(sender, ahead, 8), *(Delay(name, sender, draw.chance.randint(1, 30)) for name in others))
    yield from (first, Wait(1), *draw.sometimes(second), Multicast(draw.anyone(sender, ahead), "abcast"))


# -- The flush ----------------------------------------------------------------------------------------


def _multicast_and_crash(draw: Draw, witness: str, late_ms: int = 60) -> Iterator[Move]:
    """Yield moves in which a member multicasts and crashes, and only ``witness`` receives the messages promptly.

    The packets to all other members are delayed by ``late_ms``.
    """
    sender = draw.victim(draw.anyone(witness))
    yield from (Delay(sender, name, late_ms) for name in draw.members if name != witness)
    yield from (Burst(sender, draw.chance.randint(1, 2)), Wait(1), Crash(sender))


def after_a_failure(family: Family) -> Family:
    """Return a variant of ``family`` whose scenarios begin with a crash, usually after some multicasts.

    The view change for that crash may still be in progress when the moves of ``family`` begin.
    """

    def moves(draw: Draw) -> Iterator[Move]:
        is_over = draw.chance.random() < 0.7
        if is_over:
            yield from (*map(Multicast, draw.members), *draw.sometimes(Wait(150)))
        yield Crash(draw.victim(draw.anyone()))
        yield from [Settle()] if is_over else draw.pause(ROUNDS_MAX)
        yield from family(draw)

    return moves


def unstable(draw: Draw) -> Iterator[Move]:
    """Yield moves in which a sender crashes while exactly one member lacks its message.

    Before the crash, the other members have had time to tell each other that they have the message.
    """
    lacking, sender, *_ = draw.members
    yield from draw.sometimes(Multicast(sender), Wait(2))
    yield from (Delay(sender, lacking, 330), Multicast(sender), *draw.sometimes(Burst(lacking, 2)), Wait(5))
    yield from (*draw.sometimes(Multicast(draw.anyone(sender))), Wait(300), Crash(draw.victim(sender)))


def outdated_report(draw: Draw) -> Iterator[Move]:
    """Yield moves in which a member's report of the messages that it has is delayed into the next view.

    In that view, the member lacks a message whose sender crashes. A program must not rely on the outdated report.
    """
    failed = draw.victim(draw.anyone())
    lacking, witness, sender = draw.members
    yield from (Delay(lacking, witness, 160), Burst(sender, 2), Wait(140), Crash(failed), Settle())
    yield from (Delay(sender, lacking, 160), Multicast(sender), Wait(140), Crash(sender))


def late_packet(draw: Draw) -> Iterator[Move]:
    """Yield moves in which a failed node's message reaches one member during a random round of the flush.

    Other members may multicast in the meantime.
    """
    sender, chance = draw.victim(draw.anyone()), draw.chance
    witness, *others = draw.members
    yield from (Delay(sender, witness, chance.randint(1, 2 * ROUNDS_MAX)), *(Delay(sender, n, 40) for n in others))
    yield from draw.sometimes(Delay(HARNESS, draw.anyone(), chance.randint(2, 14)))
    yield from (Multicast(sender), chance.choice((Crash(sender), Suspect(sender, 20))))
    for _ in range(3):
        yield from (*draw.pause(3), draw.slow_link(14), *draw.sometimes(Multicast(draw.anyone())))


def witness_fails(draw: Draw) -> Iterator[Move]:
    """Yield moves in which the only member that has a crashed sender's message also fails, during the flush.

    From a random round on, the packets of this witness to some or all members are delayed. The witness fails shortly
    afterwards, or when it installs the new view.
    """
    witness, chance = draw.perhaps_leader(), draw.chance
    yield from _multicast_and_crash(draw, witness)
    draw.victim(witness)
    yield from (*draw.sometimes(Multicast(witness)), Crash(witness, "install"))
    if len(draw.members) > 2:  # the view change begins again
        yield from draw.sometimes(Crash(draw.victim(draw.anyone())))
    yield from draw.pause(ROUNDS_MAX - 2)
    lacking = draw.anyone()
    yield Delay(witness, chance.choice((ANY, lacking)), chance.randint(8, 18))
    # The first to install the view may also be another member that has the witness's messages.
    for other in (name for name in draw.members if name != lacking):
        yield chance.choice((Crash(other, "install"), Delay(other, lacking, 25), Delay(witness, other, 40)))
    yield from (Wait(ROUNDS_MAX), chance.choice((Crash(witness), Suspect(witness, 20))))


def straggler(draw: Draw) -> Iterator[Move]:
    """Yield moves in which some members install a view and multicast in it, while one member is still in the old view.

    A further member may then crash.
    """
    chance = draw.chance
    yield from (*draw.sometimes(Multicast(draw.anyone())), Crash(draw.victim(draw.anyone())))
    if len(draw.members) > 3:
        yield from draw.sometimes(Crash(draw.victim(draw.anyone())))
    slow = draw.perhaps_leader()
    behind = draw.anyone(slow)
    yield from (Wait(chance.randint(1, ROUNDS_MAX - 1)), Delay(slow, behind, chance.choice((12, 25))), Wait(4))
    yield from (Multicast(name) for name in chance.sample(draw.members, 2))
    yield from draw.sometimes(Delay(HARNESS, draw.anyone(), 15))
    if chance.random() < 0.7:
        yield from _multicast_and_crash(draw, chance.choice((behind, draw.anyone())))


def abandoned_round(draw: Draw) -> Iterator[Move]:
    """Yield moves in which a flush is interrupted by a second flush, which has a new message to pass on.

    One member still lacks an answer from the first flush when the second begins. All members that receive the new
    message then crash. The only survivor has answered in the first flush, but hears nothing in the second. So no member
    may complete the second flush.
    """
    chance = draw.chance
    yield Crash(draw.victim(draw.anyone()))
    behind = draw.victim(draw.perhaps_leader())
    slow = draw.victim(draw.perhaps_leader())
    sender, survivor = draw.members
    yield from (Wait(chance.choice((1, 1, 2, 3, 4))), Delay(slow, behind, 2 * ROUNDS_MAX), Wait(ROUNDS_MAX))
    yield from (Delay(name, survivor, 5 * ROUNDS_MAX) for name in (sender, slow, behind))
    yield from (Multicast(sender), Wait(1), Crash(sender), Wait(2 * ROUNDS_MAX), Crash(behind), Crash(slow))


def lost_cause(draw: Draw) -> Iterator[Move]:
    """Yield moves in which two members crash, after the second has multicast in reply to the first.

    Each of the two messages has reached some of the survivors, or none.
    """
    senders = draw.victim(draw.anyone()), draw.victim(draw.anyone())
    for sender in senders:
        for name in draw.members:
            yield from draw.sometimes(Delay(sender, name, draw.chance.choice((8, 12, 40, 40))))
        yield from (Multicast(sender), Wait(2))
    for sender in draw.chance.sample(senders, 2):
        yield from (Crash(sender), *draw.pause(ROUNDS_MAX), *draw.sometimes(Multicast(draw.anyone())))


def cascade(draw: Draw) -> Iterator[Move]:
    """Yield moves in which members fail one after another, amid slow links, delayed views and multicasts.

    Each failure is a plain crash, a crash in the middle of a step, or a wrong suspicion.
    """
    chance = draw.chance
    for _ in range(chance.randint(2, len(draw.members) - 1)):
        for _ in range(chance.randint(0, 2)):
            yield from (draw.slow_link(20), Multicast(draw.anyone()), *draw.pause(3))
        name = draw.victim(draw.perhaps_leader())
        yield from draw.sometimes(Delay(HARNESS, draw.anyone(), chance.randint(2, 20)))
        yield Delay(name, draw.anyone(), chance.randint(2, 40))
        midway = Crash(name, chance.choice(("send", "deliver")), (draw.anyone(),))
        yield chance.choice((Crash(name, ms=chance.randint(1, 9)), Suspect(name, 20), midway))
        yield from (Multicast(name), *draw.pause(ROUNDS_MAX))
    yield Multicast(draw.anyone())


# -- The runs of each stage of the course -------------------------------------------------------------

LOST_PACKETS: Final = (*drawn(unreliable(faults_in_a_row), 12, (2, 3, 5)),)
CAUSES: Final = (
    *drawn(many_causes, 12, (5,)),
    *drawn(distant_cause, 8, (4, 5)),
    *drawn(tangle, 8, (4, 5)),
    *drawn(two_digits, 4, (3,)),
)
CAUSES_UNDER_FAULTS: Final = (*drawn(unreliable(tangle), 12, (3, 4, 5)),)

SLOW_RACES: Final = (
    *drawn(uneven_numbers, 44, (4, 5, 3, 4), ABCAST),
    *drawn(low_after_high, 10, (4,), ABCAST),
    *drawn(highest_proposal, 16, (4, 5), ABCAST),
    *drawn(tangle, 60, (3, 3, 4, 3, 2, 5), ABCAST),
    *drawn(two_digits, 16, (2, 3), ABCAST),
)
BOTH_PRIMITIVES: Final = (
    *CAUSES,
    *drawn(distant_cause, 60, (4, 4, 5), BOTH),
    *drawn(partly_caught_up, 6, (3, 4), BOTH),
    *drawn(overtaken, 12, (3, 4), BOTH),
    *drawn(tangle, 50, (3, 4, 3, 4, 5), BOTH),
)
ORDER_UNDER_FAULTS: Final = (
    *drawn(unreliable(faults_in_a_row), 6, (2, 3), BOTH),
    *drawn(unreliable(tangle), 18, (3, 4, 5), BOTH),
    *drawn(unreliable(distant_cause), 8, (4,), BOTH),
)

ONE_FAILURE: Final = (*drawn(unstable, 12, (3, 4, 5)), *drawn(late_packet, 30, (3, 4, 3, 5)))
INTERRUPTED_FLUSHES: Final = (
    *drawn(witness_fails, 60, (4, 5, 4, 5, 3)),
    *drawn(straggler, 70, (4, 5)),
    *drawn(abandoned_round, 12, (5,)),
    *drawn(cascade, 40, (4, 5)),
    *drawn(after_a_failure(witness_fails), 16, (4,)),
)
"""Scenarios with a fault during a flush. They find bugs that random runs and `Secrets` miss.

The grader of the course makes few random runs and few runs of `Secrets`, so it also needs the rest of `MORE_FAILURES`.
"""
MORE_FAILURES: Final = (
    *INTERRUPTED_FLUSHES,
    *drawn(lost_cause, 20, (4, 4, 5)),
    *drawn(outdated_report, 8, (4,)),
    *drawn(after_a_failure(unstable), 10, (4,)),
    *drawn(after_a_failure(late_packet), 8, (4,)),
)
FAILURES_UNDER_FAULTS: Final = (
    *drawn(unreliable(after_a_failure(faults_in_a_row)), 4, (3, 4)),
    *(run for each in (late_packet, straggler, cascade) for run in drawn(unreliable(each), 8, (4, 4, 5))),
)
