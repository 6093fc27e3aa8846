"""The four assignments, each with its stages. The handouts in `texts/` describe the same stages in words."""

from __future__ import annotations

from typing import Any, Final, Literal

from vsync.conform.aimed import families as aimed
from vsync.conform.levels import FAULTS, NETWORK_FAULTS, Settings
from vsync.conform.moves import Crash, Lose, Move, Multicast, Scenario, Wait, node_names
from vsync.learn.course import extreme_runs as extreme
from vsync.learn.course import scripted_runs as scripted
from vsync.learn.course import timed_runs as timed
from vsync.learn.course.stages import Assignment, Budget, Extreme, Search, Stage, StoreRuns, Timed

STEP_SECONDS: Final = 5.0


def _settings(level: str, faults: str | tuple[str, ...] = (), **more: Any) -> Settings:
    return Settings(level=level, faults=faults, step_seconds=STEP_SECONDS, patience_ms=3_000, **more)


def _search(
    runs: int,
    level: str,
    faults: str | tuple[str, ...],
    fixed: tuple[Scenario, ...],
    aimed: tuple[Scenario, ...] = (),
    extreme: tuple[Extreme, ...] = (),
    timed: tuple[Timed, ...] = (),
    **more: Any,
) -> Search:
    settings = _settings(level, faults, **more)
    return Search(settings=settings, runs=runs, fixed=fixed, aimed=aimed, extreme=extreme, timed=timed)


def _rounds(count: int, nodes: int, primitive: Literal["cbcast", "abcast"], gap_ms: int) -> list[Move]:
    """Return moves in which each node multicasts `count` times, and time passes after each round."""
    one_round: list[Move] = [*(Multicast(node, primitive) for node in node_names(nodes)), Wait(gap_ms)]
    return one_round * count


_SILENCE: Final = Budget(
    settings=_settings("causal", NETWORK_FAULTS),
    scenario=Scenario(2, (Lose("n2", "n1", 500), Multicast("n1"), Wait(15_000))),
    from_ms=3_500,
    packets=0,
)
_ECONOMY: Final = Budget(
    settings=_settings("causal", NETWORK_FAULTS),
    scenario=Scenario(4, (*_rounds(20, 4, "cbcast", 2), Wait(2_000))),
    packets=300,
    packet_bytes=400,
    delivery_ms=(("cbcast", 1),),
    then=_SILENCE,
)

CAUSAL: Final = Assignment(
    "causal",
    "reliable causal multicast over a network that loses packets",
    (
        Stage("A perfect network", 10, _search(20, "fifo", (), scripted.PERFECT_NETWORK, concurrent=False)),
        Stage(
            "Late and duplicated packets",
            20,
            _search(0, "fifo", "delay,reorder,duplicate", scripted.LATE_PACKETS),
            after=(1,),
        ),
        Stage(
            "Lost packets",
            20,
            _search(
                25,
                "fifo",
                NETWORK_FAULTS,
                scripted.LOST_PACKETS,
                aimed.LOST_PACKETS,
                extreme.LOST_PACKETS,
                timed.LAST_CBCAST,
                concurrent=False,
            ),
            after=(2,),
        ),
        Stage(
            "Causal order",
            25,
            _search(20, "causal", "delay", scripted.CAUSES, aimed.CAUSES, extreme.CAUSES),
            after=(1,),
        ),
        Stage(
            "Causal order under all faults",
            10,
            _search(
                25,
                "causal",
                NETWORK_FAULTS,
                scripted.CAUSES_UNDER_FAULTS,
                aimed.CAUSES_UNDER_FAULTS,
                extreme.CAUSES_UNDER_FAULTS,
            ),
            after=(3, 4),
        ),
        Stage("Few and small packets", 15, _ECONOMY, after=(5,)),
    ),
)

_LATENCY: Final = Budget(
    settings=_settings("total", "delay"),
    scenario=Scenario(4, (*_rounds(1, 4, "cbcast", 50), *_rounds(1, 4, "abcast", 50), *_rounds(1, 4, "cbcast", 50))),
    delivery_ms=(("cbcast", 1), ("abcast", 3)),
)
_IN_TURN: Final[list[Move]] = [move for node in node_names(5) for move in (Multicast(node, "abcast"), Wait(50))]
_BALANCE: Final = Budget(settings=_settings("total", "delay"), scenario=Scenario(5, tuple(_IN_TURN * 3)), percent=25)

TOTAL: Final = Assignment(
    "total",
    "total order without a leader, beside causal order",
    (
        Stage("One order", 15, _search(20, "total", (), scripted.RACES, primitives="abcast")),
        Stage(
            "Slow links",
            25,
            _search(
                25, "total", "delay", scripted.SLOW_RACES, aimed.SLOW_RACES, extreme.SLOW_RACES, primitives="abcast"
            ),
            after=(1,),
        ),
        Stage(
            "Both primitives",
            20,
            _search(40, "total", "delay", scripted.BOTH_PRIMITIVES, aimed.BOTH_PRIMITIVES, extreme.CAUSES),
            after=(2,),
        ),
        Stage(
            "All network faults",
            15,
            _search(
                25,
                "total",
                NETWORK_FAULTS,
                scripted.ORDER_UNDER_FAULTS,
                aimed.ORDER_UNDER_FAULTS,
                extreme.ORDER_UNDER_FAULTS,
                timed.LAST_ABCAST,
            ),
            after=(3,),
        ),
        Stage("Low latency", 10, _LATENCY, after=(3,)),
        Stage("No bottleneck", 15, _BALANCE, after=(2,)),
    ),
)

_OF_THE_FLUSH: Final = ("VirtualSynchrony", "SameViewDelivery", "SendingViewDelivery", "Atomicity", "CleanFailure")
_OF_ORDER: Final = ("Causal", "ReliableCausal", "ReliableFIFO")
_CRASHES: Final = "delay,crash,suspicion"
_SMALL_FLUSH: Final = Budget(
    settings=_settings("views", _CRASHES, primitives="cbcast"),
    scenario=Scenario(4, (*_rounds(25, 4, "cbcast", 2), Wait(450), Crash("n4"))),
    from_ms=500,
    total_bytes=4_000,
)

FLUSH: Final = Assignment(
    "flush",
    "virtual synchrony: view changes with a flush",
    (
        Stage(
            "No failure",
            10,
            _search(10, "views", "delay", scripted.CAUSES, aimed.CAUSES, extreme.CAUSES, primitives="cbcast"),
        ),
        Stage(
            "Views",
            10,
            _search(0, "views", _CRASHES, scripted.VIEWS, primitives="cbcast", without=(*_OF_THE_FLUSH, *_OF_ORDER)),
        ),
        Stage(
            "One failure",
            30,
            _search(
                30,
                "views",
                _CRASHES,
                scripted.ONE_FAILURE,
                aimed.ONE_FAILURE,
                extreme.ONE_FAILURE,
                primitives="cbcast",
                failures=1,
            ),
            after=(1, 2),
        ),
        Stage(
            "Failures during the flush",
            25,
            _search(30, "views", _CRASHES, scripted.MORE_FAILURES, aimed.MORE_FAILURES, primitives="cbcast"),
            after=(3,),
        ),
        Stage(
            "All network faults",
            10,
            _search(
                20,
                "views",
                FAULTS,
                scripted.FAILURES_UNDER_FAULTS,
                aimed.FAILURES_UNDER_FAULTS,
                extreme.FAILURES_UNDER_FAULTS,
                timed.LAST_FLUSH,
                primitives="cbcast",
            ),
            after=(4,),
        ),
        Stage("Forget stable messages", 15, _SMALL_FLUSH, after=(3,)),
    ),
)

_NO_SESSION: Final = ("Map", "Store", "Session")

STORE: Final = Assignment(
    "store",
    "a replicated key-value store on the toolkit, in Python",
    (
        Stage("One client", 10, StoreRuns(runs=0, clients=1)),
        Stage("Concurrent clients", 15, StoreRuns(runs=1), after=(1,)),
        Stage(
            "Crashes and partitions",
            20,
            StoreRuns(runs=1, faults=("crash", "partition"), may_give_up=True),
            after=(2,),
        ),
        Stage(
            "Total failure",
            15,
            StoreRuns(runs=0, faults=("total failure", "lost update"), may_give_up=True, kills_clients=True),
            after=(2,),
        ),
        Stage(
            "Exactly once",
            30,
            StoreRuns(
                runs=0,
                faults=("crash", "partition", "client partition", "total failure", "lost answer", "lost update"),
                without=_NO_SESSION,
            ),
            after=(3, 4),
        ),
        Stage("Bounded state", 10, StoreRuns(runs=0, state_bytes=1_500, without=_NO_SESSION), after=(5,)),
    ),
)

ASSIGNMENTS: Final = {each.name: each for each in (CAUSAL, TOTAL, FLUSH, STORE)}
