"""The runs that every submission gets, whatever the seed: at least one for each case that a handout names.

Most are short and end in silence, since later traffic would repair what a wrong program has left undone. Students'
protocols differ, so a case is also tried with other nodes in its roles, and with its fault at other packets.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from itertools import permutations, product
from typing import Final

import msgspec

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


def _run(nodes: int, *moves: Move) -> Scenario:
    return Scenario(nodes, moves)


def _abcast(node: str) -> Multicast:
    return Multicast(node, "abcast")


def _rotated(run: Scenario, by: int) -> Scenario:
    """Return a run in which each node has passed its role on, so that a leader or a tie falls to another."""
    text = msgspec.json.encode(run).decode()
    text = re.sub(r'"n(\d)"', lambda name: f'"n{(int(name[1]) - 1 + by) % run.nodes + 1}"', text)
    return msgspec.json.decode(text, type=Scenario)


def _in_turn(*runs: Scenario) -> tuple[Scenario, ...]:
    """Return these runs, and then the same with each other node in the role of the first."""
    return (*runs, *(_rotated(run, by) for run in runs for by in range(1, run.nodes)))


def _chain(*multicasts: Multicast) -> Iterator[Move]:
    """Yield multicasts with enough time between them for each to cause the next."""
    for each in multicasts:
        yield from (each, Wait(5))


def _with_a_bystander(run: Scenario) -> Scenario:
    return Scenario(run.nodes + 1, run.moves)


_C1, _C2, _C3, _C4 = map(Multicast, node_names(4))
_A1, _A2, _A3, _A4 = map(_abcast, node_names(4))
_BURST: Final = (_C1,) * 40
_ROLES: Final = tuple(permutations(node_names(3)))
"""A mistake may show only for one order of the names, by which programs sort and break ties."""

# -- Links --------------------------------------------------------------------------------------------


def _late_packets(one: Multicast) -> Iterator[Scenario]:
    yield _run(2, Reorder("n1", "n2", 9), one, Reorder("n1", "n2", 5), one, one)  # they arrive in reverse
    yield _run(2, Duplicate("n1", "n2", 5), one, one)  # a copy of what is delivered
    yield _run(2, Reorder("n1", "n2", 9), one, Duplicate("n1", "n2", 2), one, Settle(), one)  # and of what waits


def _lost_packets(one: Multicast) -> Iterator[Scenario]:
    for peer, other in permutations(("n2", "n3")):
        yield _run(3, Lose("n1", peer, 1), one)  # no later packet reveals the gap
        yield _run(3, Lose("n1", peer, 1), Duplicate(other, "n1", 1), one)  # two answers come, but from one node
    for (a, b), skip in product(permutations(("n1", "n2")), range(3)):  # each packet of the protocol in turn
        yield _run(2, Drop(a, b, skip), one)
    yield _run(2, one, Wait(500), Lose("n1", "n2", 1), one)  # the timers have come to rest
    yield _run(2, Duplicate("n2", "n1", 300), one, Wait(290), Lose("n1", "n2", 150), one)  # an outdated answer
    yield _run(2, Lose("n1", "n2", 1), one, Wait(1), one)  # a later one is acknowledged first
    yield _run(2, Lose("n2", "n1", 400), one, Settle(), one)  # only acknowledgements are lost
    yield _run(3, Partition(("n1",), 100), one, Settle(), Multicast("n2", one.primitive))
    # What a program has concluded from one fault, such as a long timeout, must not disarm it for the next.
    long_loss = Lose("n1", "n2", 10_500), Drop("n1", "n2")
    yield _run(2, *long_loss, *(one,) * 4, Settle(), Wait(300), Lose("n1", "n2", 1), one)


def _all_network_faults(send: Callable[[str], Multicast]) -> Iterator[Scenario]:
    one, two = send("n1"), send("n2")
    yield from (*_late_packets(one), *_lost_packets(one))
    yield _run(3, Lose("n1", "n3", 30), one, Wait(5), two)  # the question is sent again after its answer
    yield _run(2, Lose(ANY, ANY, 2), one, two, Wait(2), one, two)


PERFECT_NETWORK: Final = (
    _run(5, *(move for node in node_names(5) for move in (Multicast(node), Settle()))),
    _run(2, *_BURST[:12]),  # as a text, 10 comes before 9
)
LATE_PACKETS: Final = (
    *_late_packets(_C1),
    *(
        _run(3, *(move for ms in late for move in (Reorder("n1", "n3", ms), _C1)))
        for late in permutations((1, 2, 3, 4))
    ),
    _run(3, *(move for one in (_C1, _C2, _C3, _C1) for move in (Reorder(one.node, ANY, 3), one, one, Settle()))),
    _run(2, Reorder("n1", "n2", 5), Delay("n2", "n1", 5), Duplicate("n2", "n1", 2), *_BURST[:12]),
)
"""No packet is so late that a program would retransmit it, which belongs to the next stage."""
LOST_PACKETS: Final = (
    *_lost_packets(_C1),
    _run(2, Duplicate("n1", "n2", 6_000), Burst("n1", 270), Wait(5_900), _C1),  # a copy of what is long forgotten
)

# -- Causal order -------------------------------------------------------------------------------------

_CAUSES: Final = (
    _run(3, _C1, _C2, _C3, Wait(1), _C3, _C2, _C1),  # concurrent messages do not wait for each other
    _run(3, Delay("n1", "n3", 9), _C1, Wait(2), _C2),  # the answer arrives before the question
    *(  # one delivery releases a chain, which has arrived in reverse
        _run(4, Delay(a.node, "n4", 20), Delay("n2", "n4", 10), a, Wait(2), _C2, Wait(2), b)
        for a, b in ((_C1, _C3), (_C3, _C1))
    ),
    *(_run(4, Delay(slow, "n4", 9), _C1, _C2, Wait(2), _C3) for slow in ("n1", "n2")),  # two concurrent causes
    # A long dialogue waits for its first cause, and is then released all at once.
    _run(4, *(Delay(f"n{k}", "n4", 130 - 9 * k) for k in (1, 2, 3)), *_chain(_C1, *(_C2, _C3) * 9)),
    _run(5, *(Delay(f"n{k}", "n5", 60 - 9 * k) for k in range(1, 5)), *_chain(_C1, _C2, _C3, _C4)),
    _run(3, Delay("n1", "n3", 9), _C1, Wait(2), _C2, _C2, Wait(2), _C3),  # a node multicasts while it holds back
)
CAUSES: Final = (*_CAUSES, _run(3, Delay("n1", "n3", 1_000), *_BURST, Wait(5), _C2))
CAUSES_UNDER_FAULTS: Final = tuple(_all_network_faults(Multicast))

# -- Total order --------------------------------------------------------------------------------------

RACES: Final = (
    *(_run(2, a, *pause, b) for a, b in ((_A1, _A2), (_A2, _A1)) for pause in ((), (Wait(1),))),
    *(_run(3, *map(_abcast, (a, b, c)), Wait(1), *map(_abcast, (c, a))) for a, b, c in _ROLES[::2]),
    _run(2, *(_A1,) * 12),
)
_SLOW_RACES: Final = tuple(
    run
    for a, b, c in _ROLES
    for run in (
        _run(3, Delay(a, c, 9), _abcast(a), _abcast(b)),  # they arrive in different orders
        # the last proposal to arrive is not the highest
        _run(3, Delay(a, b, 1), _abcast(a), Delay(a, b, 5), _abcast(b)),
        # c learns a final number far above its proposals, and then proposes again
        _run(3, Delay(a, c, 20), *[_abcast(a)] * 3, Wait(1), _abcast(b), Wait(5), _abcast(c)),
    )
)
SLOW_RACES: Final = (
    *_SLOW_RACES,
    *(  # two messages get equal numbers, and a sender learns the other's final number before its own
        _run(3, Delay(a, b, 4), Delay(b, late, 20), _abcast(a), Wait(2), _abcast(c))
        for a, b, c in _ROLES
        for late in (a, c)
    ),
)
BOTH_PRIMITIVES: Final = (
    *_CAUSES,
    *(_run(3, Delay(a, c, 9), _abcast(a), Multicast(a), Wait(1), _abcast(b)) for a, b, c in _ROLES),
    *_in_turn(
        _run(2, _A1, _C2),  # a CBCAST is the last that is heard of its sender
        # The last sender knows of the first message only through the other primitive.
        _run(3, Delay("n1", "n3", 30), *_chain(_C1, _A2, _C3)),
        _run(3, Delay("n1", "n3", 30), _A1, *_chain(_C1, _C2, _A3)),
        _run(4, Delay("n1", "n3", 30), Delay("n1", "n4", 40), *_chain(_C1, _A2, _A3, _C4)),
    ),
    _run(4, Delay("n1", "n4", 20), *_chain(_C1, _A2, _C3)),  # only a bystander lacks it
    # The cause gets a high proposal from a busy node, which hears of its effect first.
    *(_run(3, Delay(a, c, 20), _abcast(a), *_chain(Multicast(a), _abcast(b)), *[_abcast(c)] * 3) for a, b, c in _ROLES),
    # One CBCAST releases two ABCASTs, which have arrived in the wrong order.
    *_in_turn(_run(4, Delay("n3", "n4", 40), Delay("n1", "n4", 30), _C3, Wait(2), _A1, *_chain(_C1, _A2))),
    *(  # an ABCAST waits behind a burst of its sender, who answers others meanwhile
        _run(3, Burst("n1", count), _A1, Wait(2), _C3, Wait(2), _A2, Wait(1), Delay("n1", "n2", 5))
        for count in (16, 40)
    ),
)
ORDER_UNDER_FAULTS: Final = tuple(_all_network_faults(_abcast))

# -- The flush ----------------------------------------------------------------------------------------

VIEWS: Final = (
    _run(2, Crash("n1"), Settle(), _C2),  # a single member remains
    *(
        _run(nodes, _C1, _C2, _C3, Settle(), failure, Settle(), _C1, _C2, _C3)
        for nodes, failure in ((3, Crash("n1")), (3, Crash("n3")), (4, Suspect("n2", 30)), (5, Crash("n2")))
    ),
    _run(3, Delay("n2", "n3", 30), _C2, Crash("n1"), Settle(), _C2),  # a survivor's message arrives after the view
)
"""These need no flush: all have the messages of the failed node, and nobody multicasts while the view changes."""

_ONLY_N2_HAS_IT: Final = (Crash("n1", "send", ("n2",)), _C1)
_ONE_FAILURE: Final = (
    _run(3, *_ONLY_N2_HAS_IT),
    _run(3, *_ONLY_N2_HAS_IT, Wait(1), _C2),  # it is the cause of a survivor's message
    _run(3, Delay("n3", "n2", 9), _C3, Wait(1), *_ONLY_N2_HAS_IT),  # n2 still holds it back
    _run(3, Crash("n3"), Wait(2), _C1, _C1, Wait(1), _C2, Wait(1), _C1),  # requests during the flush
    _run(3, Delay(HARNESS, "n2", 9), Crash("n3"), Wait(4), _C2),  # a flush arrives before its view
    *(  # a packet of the failed node arrives during the flush, or after it
        _run(3, Delay("n1", "n2", ms), Delay("n3", "n2", 9), *_ONLY_N2_HAS_IT) for ms in (4, 30)
    ),
    *(  # a message of the new view reaches a member that has not installed it
        _run(4, Crash("n4"), Wait(ms), Delay("n2", "n3", 20), Wait(5), _C1) for ms in (1, 2)
    ),
    _run(3, Suspect("n1", 30), Wait(1), _C1, Wait(9), _C1, _C2),  # an excluded node continues
    _run(3, Delay("n1", "n3", 400), _C1, Wait(300), Crash("n1")),  # one member has never reported what it has
)
ONE_FAILURE: Final = (
    *_ONE_FAILURE,
    *(_rotated(run, 1) for run in _ONE_FAILURE),
    *(_with_a_bystander(run) for run in _ONE_FAILURE if run.nodes == 3),
    _run(3, Delay("n1", "n3", 1_000), *_BURST, Wait(700), Crash("n1")),
)
_MORE_FAILURES: Final = (
    _run(3, Crash("n1"), Crash("n2", ms=9), Wait(3), _C3),  # a member never answers
    _run(3, Delay("n2", "n3", 30), *_ONLY_N2_HAS_IT, Crash("n2", "install")),  # the witness installs, and crashes
    _run(4, Delay("n2", "n4", 30), *_ONLY_N2_HAS_IT, Wait(5), Crash("n2")),  # its flush reaches only one
    _run(4, Crash("n1"), Crash("n2", "send", ("n3",)), _C2),  # the second to fail leaves a message behind
    _run(4, *_ONLY_N2_HAS_IT, Wait(1), Crash("n2", "send", ("n3",)), _C2),  # a message survives its cause
    _run(4, _C1, Wait(100), Crash("n4"), Settle(), *_ONLY_N2_HAS_IT),  # what was stable in the view before
    *(_run(4, Crash("n4"), Wait(ms), Delay("n1", "n3", 30), Wait(3), _C2, Crash("n1")) for ms in (1, 2)),
)
MORE_FAILURES: Final = (
    *_MORE_FAILURES,
    *(_rotated(run, -1) for run in _MORE_FAILURES),
    *_in_turn(
        *(  # the witness is no longer heard from some round on, and crashes as soon as it installs
            _run(3, *_ONLY_N2_HAS_IT, Crash("n2", "install"), Wait(ms), Delay("n2", "n3", 30)) for ms in range(1, 5)
        )
    ),
    _run(4, Delay(HARNESS, "n3", 30), *_ONLY_N2_HAS_IT, Wait(5), Crash("n4"), _C2, _C3),  # two views come at once
    _run(5, _C1, *map(Crash, node_names(4)), Wait(2), Multicast("n5")),  # all views come at once
    *(  # a message reaches a member that is two views behind
        _run(5, Crash("n4"), Crash("n5"), Wait(ms), Delay("n1", "n3", 20), _C2) for ms in range(2, 6)
    ),
    _run(4, Crash("n4"), Wait(2), _C2, _C2, Crash("n1"), Wait(2), _C2),  # requests wait through two views
    _run(
        4,
        Delay("n1", "n3", 9),
        _C1,
        Wait(2),
        Crash("n4"),
        Settle(),
        Delay("n1", "n3", 400),
        _C1,
        Wait(300),
        Crash("n1"),
    ),
)
FAILURES_UNDER_FAULTS: Final = (
    *CAUSES_UNDER_FAULTS,
    _run(3, Lose("n2", "n3", 30), *_ONLY_N2_HAS_IT),  # the flush is lost
    _run(3, Duplicate("n2", "n3", 20), *_ONLY_N2_HAS_IT),
    *(_run(3, Drop(a, b, skip), *_ONLY_N2_HAS_IT) for a, b in permutations(("n2", "n3")) for skip in range(4)),
    _run(3, Lose("n2", "n3", 1), _C2, Wait(1), Crash("n1")),  # a survivor's message is lost before its flush
    _run(3, Duplicate("n2", "n3", 200), _C2, Wait(5), Crash("n1"), Wait(300), _C2),  # a copy from the view before
)
