"""Runs that exceed the fixed limits that students' programs tend to have: buffer sizes, retry counts and timeouts.

Wherever a protocol buffers something, one run makes it buffer a lot. Wherever a protocol waits, one run makes it wait
for a long time. Such a run is hard to read, so each comes with an explanation of what it tests.
"""

from __future__ import annotations

from typing import Final

from vsync.conform.moves import (
    MS_MAX,
    Burst,
    Crash,
    Delay,
    Drop,
    Duplicate,
    Lose,
    Move,
    Multicast,
    Scenario,
    Settle,
    Wait,
)
from vsync.learn.course.stages import Extreme

MANY: Final = 270
"""More than a byte can count."""
LONG_MS: Final = 33_000
_SIZE: Final = "Look for a limit on a buffer, a counter, a loop or a recursion, and for numbers compared as text."
_TIME: Final = "Look for a timeout, a limit on the tries, or a pause between them that grows beyond 3 s."
_C1, _C2, _C3 = Multicast("n1"), Multicast("n2"), Multicast("n3")
_A1, _A2 = Multicast("n1", "abcast"), Multicast("n2", "abcast")


def _extreme(what: str, advice: str, nodes: int, *moves: Move) -> Extreme:
    return Extreme(Scenario(nodes, moves), f"In this run, {what}. {advice}")


def _outage(source: str, dest: str) -> tuple[Move, ...]:
    """Return the moves that lose all packets from `source` to `dest` for a long time, and then one more packet.

    Because of that last loss, the program's whole pause between two tries counts, however the tries align with the
    outage.
    """
    return Lose(source, dest, MS_MAX), Drop(source, dest)


# fmt: off
_BACKLOG: Final = _extreme(
    "1,100 messages follow a lost packet, and a copy of an early one arrives after all of them", _SIZE, 2,
    Duplicate("n1", "n2", 900), _C1, Drop("n1", "n2"), Burst("n1", 1_000), Burst("n1", 100), Settle(), _C1,
)
LOST_PACKETS: Final = (
    _BACKLOG,
    _extreme("a link loses all packets for a minute, and then one more", _TIME, 2, *_outage("n1", "n2"), _C1),
)
CAUSES: Final = (
    _extreme(
        f"{MANY} messages wait for one cause, and later the last of as many causes is late", _SIZE, 3,
        Delay("n1", "n3", 9), _C1, Wait(2), Burst("n2", MANY), Settle(), Delay("n2", "n3", 9), _C2, Wait(2), _C1,
    ),
)
CAUSES_UNDER_FAULTS: Final = (
    _extreme(
        "a message waits for its cause for over half a minute", _TIME, 3,
        Lose("n1", "n3", LONG_MS), _C1, Wait(2), _C2, Wait(LONG_MS - 500), _C2,
    ),
)
SLOW_RACES: Final = (
    _extreme(
        f"{MANY} ABCASTs wait for the place of an earlier one", _SIZE, 3,
        Delay("n1", "n3", 9), Delay("n3", "n1", 20), _A1, Wait(2), Burst("n2", 100, "abcast"), Wait(9),
        Burst("n2", MANY - 100, "abcast"),
    ),
)
ORDER_UNDER_FAULTS: Final = (
    _BACKLOG,
    _extreme(
        "one node does not get an ABCAST for a minute, but gets later ones", _TIME, 3,
        *_outage("n1", "n3"), _A1, Wait(2), Burst("n2", 2, "abcast"), Wait(LONG_MS), _A2,
    ),
    *CAUSES_UNDER_FAULTS,
)
ONE_FAILURE: Final = (
    _extreme(
        f"a survivor lacks {MANY} messages of the failed node", _SIZE, 3,
        Delay("n1", "n3", 30), Burst("n1", MANY), Wait(9), Crash("n1"),
    ),
    *(
        _extreme(
            f"{MANY} requests come during a view change, which may end later at their receiver", _SIZE, 4,
            Crash("n4"), Wait(2), Burst("n2", MANY), *pause, Delay("n1", "n3", 20),
        )
        for pause in ((), (Wait(3),))
    ),
)
FAILURES_UNDER_FAULTS: Final = (
    _extreme(
        "a member has lacked a message for over half a minute when its sender fails", _TIME, 3,
        Lose("n1", "n3", LONG_MS), _C1, Wait(LONG_MS - 500), _C2, _C3, Wait(400), Crash("n1"),
    ),
    _extreme(
        "the flush has to wait for a survivor for a minute", _TIME, 3,
        *_outage("n2", "n3"), Crash("n1", "send", ("n2",)), _C1, Wait(5), _C3,
    ),
)
# fmt: on
