"""The last part of shrinking, which works on moves.

Hypothesis shrinks the choices from which a scenario was drawn, so it keeps or drops a directed phrase as a whole. What
it leaves is reduced here move by move.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from msgspec.structs import asdict, replace

from vsync.conform.levels import JOINS_MAX
from vsync.conform.moves import Crash, Move, Multicast, Scenario, Suspect, Wait, node_names


def prune(best: Callable[[], Scenario], is_better: Callable[[Scenario], bool], *, keep_nodes: bool) -> None:
    """Offer simpler variants of the best scenario so far to `is_better`, until it takes none of them."""
    while any(map(is_better, _simpler(best(), keep_nodes))):
        pass


def size(scenario: Scenario) -> tuple[int, ...]:
    """Return what shrinking makes smaller: the moves, then the nodes, then unusual kinds of moves, then the times."""
    unusual = sum(len([*_plainer(move)]) for move in scenario.moves)
    return len(scenario.moves), scenario.nodes, unusual, sum(getattr(move, "ms", 0) for move in scenario.moves)


def _simpler(scenario: Scenario, keep_nodes: bool) -> Iterator[Scenario]:
    moves = scenario.moves

    def spliced(start: int, length: int, *new: Move) -> Scenario:
        return Scenario(scenario.nodes, (*moves[:start], *new, *moves[start + length :]))

    for length in (8, 4, 2, 1):
        yield from (spliced(start, length) for start in reversed(range(0, len(moves), length)))
    for gone in reversed(node_names(scenario.nodes)) if scenario.nodes > 2 and not keep_nodes else ():
        yield _without_node(scenario, gone)
    for place, move in enumerate(moves):
        following = moves[place + 1 : place + 2]
        if isinstance(move, Wait) and following and isinstance(following[0], Wait):
            yield spliced(place, 2, Wait(move.ms + following[0].ms))
        yield from (spliced(place, 1, plainer) for plainer in _plainer(move))
        ms = getattr(move, "ms", 0)
        yield from (spliced(place, 1, replace(move, ms=less)) for less in (1, 2, 5, 10, 30, 100) if less < ms)
    yield from (spliced(start, 2) for start in range(1, len(moves) - 1, 2))


def _plainer(move: Move) -> Iterator[Move]:
    if isinstance(move, Multicast) and move.primitive != "cbcast":
        yield Multicast(move.node)
    if isinstance(move, Crash) and move.when != "now":
        yield Crash(move.node, ms=move.ms)
    if isinstance(move, Suspect):
        yield from (Crash(move.node), Crash(move.node, ms=move.ms))


def _without_node(scenario: Scenario, gone: str) -> Scenario:
    """Return the scenario without a node and its moves; the later nodes move up."""
    names = node_names(scenario.nodes + JOINS_MAX + 1)
    renamed = dict(zip([name for name in names if name != gone], names, strict=False))

    def new(value: object) -> object:
        if isinstance(value, tuple):
            return tuple(new(name) for name in value if name != gone)
        return renamed.get(value, value) if isinstance(value, str) else value

    kept = (move for move in scenario.moves if gone not in asdict(move).values())
    changed = (replace(move, **{key: new(value) for key, value in asdict(move).items()}) for move in kept)
    return Scenario(scenario.nodes - 1, tuple(changed))
