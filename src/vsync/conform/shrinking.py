"""Proposes smaller versions of a failing scenario, which `vsync.conform.batches` then tries.

For a random run, Hypothesis first shrinks its draw, which drops whole episodes. The functions here reduce what remains,
move by move. The first phase aims for few moves, and the second for few steps.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations, groupby, permutations
from typing import Final, NamedTuple

from msgspec import UNSET
from msgspec.structs import asdict, replace

from vsync.conform.levels import JOINS_MAX, LOG, NODES_MAX, Settings
from vsync.conform.moves import (
    FAULT_OF,
    MS_MAX,
    Burst,
    Commit,
    Crash,
    Delay,
    Drop,
    Heal,
    Join,
    Lose,
    Move,
    Multicast,
    Partition,
    Propose,
    Redeliver,
    Restart,
    Scenario,
    Settle,
    Suspect,
    Until,
    Wait,
    node_names,
)
from vsync.conform.protocol import HARNESS
from vsync.conform.results import RunResult
from vsync.conform.run import Made
from vsync.conform.slicing import sliced

HELD_MS: Final = 30
"""For how long a link is held back, to see whether the failure needs its packets."""
_TIMES_MS: Final = (1, 2, 5, 10, 30, 100, 300, 1_000, 3_000)
_SEEDS: Final = range(10)
_BEGINNINGS: Final = range(16, 257, 16)
"""The lengths, in moves, to which `_without_end` truncates a scenario."""


Variants = Callable[[RunResult], Iterator[Scenario]]


class Goal(NamedTuple):
    """One phase of shrinking: a measure of the size of a run, and the passes that propose smaller scenarios.

    The passes in `last_resorts` take many runs. They are used only if a run is still long and no other pass helps.
    """

    size: Callable[[RunResult], tuple[float, ...]]
    passes: tuple[Variants, ...]
    last_resorts: tuple[Variants, ...] = ()


def applied(result: RunResult) -> Scenario:
    """Return the scenario of a run without the moves that were skipped."""
    return replace(result.scenario, moves=tuple(made.move for made in result.made))


def can_shrink(failed: RunResult) -> bool:
    """Return whether a failing run can be shrunk, which requires that it is quick enough to play hundreds of times."""
    assert failed.failure is not None
    return not (failed.settings.real_time or failed.failure.is_costly or failed.failure.kind == "validation")


def is_same_failure(found: RunResult, smaller: RunResult) -> bool:
    """Return whether the run ``smaller`` fails in the same way as the run ``found``, and so may replace it.

    Shrinking must not lose the original bug by drifting to a different failure.
    """
    assert found.failure is not None
    if smaller.failure is None or smaller.failure.is_costly or smaller.failure.rule != found.failure.rule:
        return False
    # A cluster that has stopped working is not the same as one whose bootstrap a fault has interrupted.
    if found.failure.rule == "Progress" and _works_at_first(found):
        return _works_at_first(smaller)
    return True


def _works_at_first(result: RunResult) -> bool:
    """Return whether the log in this run acknowledged any request before the first fault."""
    faults = (made.first_event for made in result.made if type(made.move) in FAULT_OF)
    return any(event["log"] == "ok" for event in result.events[: next(faults, None)])


def _moves_first(result: RunResult) -> tuple[int, ...]:
    """Return a sort key by which shrinking compares runs, with the number of moves as the main criterion.

    Ties are broken by the numbers of nodes, of messages in bursts and of unusual moves, and then by the total duration.
    """
    moves = applied(result).moves
    is_log = result.settings.level == LOG
    unusual = sum(len([*_plainer(move, is_log=is_log)]) + isinstance(move, Settle) for move in moves)
    unusual += result.scenario.seed != 0
    messages = sum(move.count for move in moves if isinstance(move, Burst))
    ms = sum(getattr(move, "ms", 0) for move in moves)
    senders = [int(move.node[1:]) for move in moves if isinstance(move, Multicast)]  # if all else is equal, n1 begins
    return len(moves), result.scenario.nodes, messages, unusual, ms, *senders


def _steps_first(result: RunResult) -> tuple[float, ...]:
    """Return a sort key by which shrinking compares runs, mainly by the number of steps that the failure depends on.

    Each move adds 10% to the key. A reader has to follow every move, so an extra move must save about a tenth of the
    steps.
    """
    return len(sliced(result).steps) * 1.1 ** len(result.made), *_moves_first(result)


def _rearranged(result: RunResult) -> Iterator[Scenario]:
    scenario = applied(result)
    yield from _without_join(scenario, result.settings.nodes is not None)
    yield from _with_crash_in_multicast(scenario)
    yield from _with_two_swapped(scenario)  # the oldest member often has more to do


def _without_join(scenario: Scenario, keep_nodes: bool) -> Iterator[Scenario]:
    """Yield variants of a scenario in which the first join is dropped, or replaced by a crash or an extra initial node.

    A join takes many steps, and the failure may need only one more member, or only some view change. With
    ``keep_nodes``, the number of initial nodes stays the same.
    """
    nodes, moves = scenario.nodes, scenario.moves
    if Join() not in moves:
        return
    before, after = moves[: moves.index(Join())], moves[moves.index(Join()) + 1 :]
    for count in (nodes,) if keep_nodes or nodes == NODES_MAX else (nodes, nodes + 1):
        for instead in ((), *((Crash(name),) for name in reversed(node_names(count)))):
            yield Scenario(count, (*before, *instead, *after), scenario.seed)


def _with_crash_in_multicast(scenario: Scenario) -> Iterator[Scenario]:
    """Yield variants in which a node that multicasts and later crashes instead crashes in the middle of the multicast.

    The single `Crash` also replaces the earlier faults on that node's links, which kept the message from some nodes.
    """
    moves = scenario.moves
    for place, move in enumerate(moves):
        crash = next((each for each in moves[place:] if isinstance(each, Crash) and each.when == "now"), None)
        if isinstance(move, Multicast) and crash and crash.node == move.node:
            rest = [each for each in moves[place:] if each is not crash]
            before = [each for each in moves[:place] if getattr(each, "source", None) != move.node]
            for reached in sorted({*node_names(scenario.nodes)} - {move.node}):
                yield replace(scenario, moves=(*before, Crash(move.node, "send", (reached,)), *rest))


def _with_link_held(result: RunResult) -> Iterator[Scenario]:
    """Yield variants with one more `Delay` on some link, so that irrelevant inputs arrive only after the failure.

    Such inputs, for example acknowledgements or suspicions, then no longer add steps to the report.
    """
    scenario = applied(result)
    moves, names = scenario.moves, node_names(scenario.nodes + scenario.moves.count(Join()))
    for place in (0, *(n + 1 for n, move in enumerate(moves) if isinstance(move, Wait | Until))):
        for source, dest in (*permutations(names, 2), *((HARNESS, name) for name in names)):
            yield replace(scenario, moves=(*moves[:place], Delay(source, dest, HELD_MS), *moves[place:]))


def _with_one_link(result: RunResult) -> Iterator[Scenario]:
    """Yield variants in which a partition is replaced by a delay on just one of the links that it cuts."""
    names = node_names(result.scenario.nodes)
    for place, move in enumerate(applied(result).moves):
        for source, dest in permutations(names, 2):
            if isinstance(move, Partition) and (source in move.side) != (dest in move.side):
                yield _spliced(result, place, 1, Delay(source, dest, max(move.ms, HELD_MS)))


def _spliced(result: RunResult, start: int, length: int, *new: Move) -> Scenario:
    moves = applied(result).moves
    return replace(result.scenario, moves=(*moves[:start], *new, *moves[start + length :]))


def _without_moves(length: int, result: RunResult) -> Iterator[Scenario]:
    """Yield variants that each lack up to ``length`` consecutive moves, beginning at the end of the scenario.

    Because of timers, a failure may depend on the time that the removed moves took. So if ``length`` is more than 1 and
    the moves took time, a second variant puts a `Wait` or their last `Until` in their place.
    """
    for start in reversed(range(0, len(result.made), max(length // 2, 1))):
        yield _spliced(result, start, length)
        aim = _final_until(result.made[start : start + length])
        if length > 1 and (ms := _duration_ms(result, start, length)):
            yield _spliced(result, start, length, aim or Wait(ms))


def _final_until(made: Sequence[Made]) -> Until | None:
    """Return the last of the given moves that lets time pass, if that move is an `Until`, and otherwise None.

    When shrinking removes these moves, it retains this `Until`, because the next fault is aimed at the step that it
    finds. A `Wait` would miss that step as soon as the program's timing changed, and the saved run would then pass
    despite the bug.
    """
    waits = [each.move for each in made if isinstance(each.move, Wait | Until | Settle | Commit)]
    return waits[-1] if waits and isinstance(waits[-1], Until) else None


def _duration_ms(result: RunResult, start: int, length: int) -> int:
    """Return how long ``length`` moves took from the index ``start`` on, or 0 if they are the last moves of the run."""
    following = result.made[start + length :]
    return min(following[0].at_ms - result.made[start].at_ms, MS_MAX) if following else 0


def _without_end(result: RunResult) -> Iterator[Scenario]:
    """Yield truncated versions of a scenario in which a log makes no progress.

    The log may be stuck long before the last move. In a livelock, the remaining moves account for most of the steps.
    """
    if result.failure and result.failure.rule == "Progress":
        for length in _BEGINNINGS:
            if length < len(result.made):
                yield _spliced(result, length, len(result.made))


def _without_beginning(result: RunResult) -> Iterator[Scenario]:
    """Yield variants of a log's scenario that lack its earlier episodes.

    A different node may be the leader without those episodes, so each variant is also tried with two nodes swapped.
    """
    scenario = applied(result)
    starts = [n for n, move in enumerate(scenario.moves) if n and (move == Settle() or _is_everywhere(move))]
    for start in reversed(starts):
        rest = replace(scenario, moves=scenario.moves[start:])
        yield rest
        yield from _with_two_swapped(rest)


def _with_first_leader(result: RunResult) -> Iterator[Scenario]:
    """Yield shorter variants of a failing scenario, in which the log keeps its first leader for longer.

    A scenario often begins with moves that only serve to elect another leader, and that end with a `Commit` at
    particular nodes. The failure may occur with the first leader too. So a variant replaces this whole beginning by one
    `Commit`, which any member may serve.

    Without the dropped moves, later elections get different random numbers. So several seeds are tried.
    """
    scenario = applied(result)
    for seed in _SEEDS:
        for place, move in enumerate(scenario.moves):
            if place and isinstance(move, Commit) and move.nodes:
                rest = Scenario(scenario.nodes, (Commit(), *scenario.moves[place + 1 :]), seed)
                yield rest
                yield from _with_two_swapped(rest)


def _with_two_swapped(scenario: Scenario) -> Iterator[Scenario]:
    for one, other in combinations(node_names(scenario.nodes), 2):
        yield replace(scenario, moves=_renamed(scenario.moves, {one: other, other: one}))


def _without_heals(result: RunResult) -> Iterator[Scenario]:
    """Yield variants in which a `Heal` is removed, and the earlier partitions and losses expire at that time instead.

    A `Heal` may come between two steps of the same millisecond, so both that millisecond and the next are tried.
    """
    for place, heal in enumerate(result.made):
        for end_ms in (heal.at_ms, heal.at_ms + 1) if isinstance(heal.move, Heal) else ():
            yield _spliced(result, 0, place + 1, *(_ended_by(each, end_ms) for each in result.made[:place]))


def _ended_by(made: Made, end_ms: int) -> Move:
    if isinstance(made.move, Partition | Lose):
        return replace(made.move, ms=min(made.move.ms, max(end_ms - made.at_ms, 1)))
    return made.move


def _with_commit(result: RunResult) -> Iterator[Scenario]:
    """Yield variants in which one `Commit` replaces a `Propose` and the waits around it."""
    moves = applied(result).moves
    for place in range(len(moves)):
        match moves[place:]:
            case (Wait(), Propose(node=node), Wait(), *_):
                yield _spliced(result, place, 3, Commit((node,)))
            case (Propose(node=node), Wait(), *_):
                yield _spliced(result, place, 2, Commit((node,)))


def _with_node_cut_off(result: RunResult) -> Iterator[Scenario]:
    """Yield variants in which several simultaneous faults are replaced by one partition that isolates a single node."""
    place = 0
    for _, at_once in groupby(result.made, key=lambda made: made.at_ms):
        moves = [made.move for made in at_once]
        faults = [move for move in moves if type(move) in FAULT_OF]
        if len(faults) > 1:
            ms = max(getattr(fault, "ms", 1) for fault in faults)
            others = [move for move in moves if move not in faults]
            for name in node_names(result.scenario.nodes):
                yield _spliced(result, place, len(moves), Partition((name,), ms), *others)
        place += len(moves)


def _is_everywhere(move: Move) -> bool:
    return isinstance(move, Commit) and not move.nodes


def _without_seed(result: RunResult) -> Iterator[Scenario]:
    if result.scenario.seed:
        yield replace(applied(result), seed=0)


def _with_fewer_nodes(result: RunResult) -> Iterator[Scenario]:
    scenario = applied(result)
    fewest = (
        3 if result.settings.level == LOG else 2
    )  # a log of two nodes tolerates no fault, so few libraries expect it
    if scenario.nodes > fewest and result.settings.nodes is None:
        yield from (_without_node(scenario, gone) for gone in reversed(node_names(scenario.nodes)))


def _with_plainer_moves(result: RunResult) -> Iterator[Scenario]:
    for place, move in enumerate(applied(result).moves):
        options = [*_plainer(move, is_log=result.settings.level == LOG)]
        if isinstance(move, Settle):
            took_ms = _duration_ms(result, place, 1)
            options += [Wait(ms) for ms in (took_ms - 1, took_ms) if ms > 0]
        elif isinstance(move, Burst):
            counts = dict.fromkeys(move.count * share // 8 for share in (1, 4, 6, 7))
            options += [Multicast(move.node, move.primitive), *(replace(move, count=n) for n in counts if n > 1)]
        yield from (_spliced(result, place, 1, option) for option in options)


def _with_shorter_times(result: RunResult) -> Iterator[Scenario]:
    for place, move in enumerate(applied(result).moves):
        ms = 0 if isinstance(move, Until | Commit) else getattr(move, "ms", 0)
        yield from (_spliced(result, place, 1, replace(move, ms=less)) for less in _TIMES_MS if less < ms)


def _plainer(move: Move, *, is_log: bool) -> Iterator[Move]:
    if isinstance(move, Multicast | Burst) and move.primitive != "cbcast":
        yield replace(move, primitive="cbcast")
    if isinstance(move, Crash | Restart) and move.when != "now":
        yield type(move)(move.node, ms=move.ms)
    if isinstance(move, Crash | Restart) and move.after_packets:
        yield replace(move, after_packets=UNSET)
    if isinstance(move, Drop | Redeliver) and move.skip:
        yield replace(move, skip=0)
    if isinstance(move, Restart) and move.lost > 1:
        yield replace(move, lost=move.lost - 1)
    if isinstance(move, Partition) and move.suspected and is_log:
        yield replace(move, suspected=False)
    if isinstance(move, Lose) and not is_log:  # a retransmission takes many steps
        yield Delay(move.source, move.dest, max(move.ms, HELD_MS))
    if isinstance(move, Suspect):
        yield from (Crash(move.node), Crash(move.node, ms=move.ms))


def _without_node(scenario: Scenario, gone: str) -> Scenario:
    """Return the scenario without the node ``gone`` and its moves. The later nodes are renumbered to close the gap."""
    names = node_names(scenario.nodes + JOINS_MAX + 1)
    new_names = dict(zip([name for name in names if name != gone], names, strict=False))
    kept = (move for move in scenario.moves if gone not in asdict(move).values())
    return Scenario(scenario.nodes - 1, _renamed(kept, new_names, gone), scenario.seed)


def _renamed(moves: Iterable[Move], new_names: Mapping[str, str], gone: str = "") -> tuple[Move, ...]:
    def new(value: object) -> object:
        if isinstance(value, tuple):
            return tuple(new(name) for name in value if name != gone)
        return new_names.get(value, value) if isinstance(value, str) else value

    return tuple(replace(move, **{key: new(value) for key, value in asdict(move).items()}) for move in moves)


_SIMPLER: Final[tuple[Variants, ...]] = (
    *(partial(_without_moves, length) for length in (16, 8, 4, 2, 1)),
    _without_seed,
    _with_fewer_nodes,
    _with_plainer_moves,
)
FEW_MOVES: Final = Goal(_moves_first, _SIMPLER)
FEW_STEPS: Final = Goal(_steps_first, (_rearranged, _with_one_link, *_SIMPLER, _with_shorter_times, _with_link_held))
# A log's clients keep trying after the last move, so fewer moves can make a run longer, and harder to follow.
_FEW_MOVES_OF_A_LOG: Final = Goal(
    _steps_first,
    (_without_end, _without_beginning, *_SIMPLER, _without_heals, _with_commit, _with_node_cut_off),
    last_resorts=(_with_first_leader,),
)
_FEW_STEPS_OF_A_LOG: Final = Goal(_steps_first, (_with_shorter_times, *_SIMPLER))


def goals(settings: Settings) -> tuple[Goal, Goal]:
    """Return the two phases of shrinking for the level of a test: the first removes moves, and the second steps."""
    return (_FEW_MOVES_OF_A_LOG, _FEW_STEPS_OF_A_LOG) if settings.level == LOG else (FEW_MOVES, FEW_STEPS)
