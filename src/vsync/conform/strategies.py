"""How Hypothesis draws scenarios.

A scenario is a list of phrases. Most phrases are one move. The *directed* ones are several moves that together set up
a case which single moves rarely reach, such as a message that only one survivor has; their nodes and times are drawn,
too, and other phrases come before and after them.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, TypeVar

from hypothesis import strategies as st

from vsync.conform.levels import Settings
from vsync.conform.moves import (
    ANY,
    FAULT_OF,
    Crash,
    Delay,
    Duplicate,
    Flush,
    Join,
    Leave,
    Lose,
    Moment,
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

T = TypeVar("T")

SHORT_MS: Final = (1, 2, 3, 4, 5, 6)
FAULT_MS: Final = (2, 5, 10, 30, 100, 400)
DETECTION_MS: Final = (1, 1, 2, 3, 5, 20)


class Choices:
    """The choices of one phrase. The first of each is the simplest, towards which Hypothesis shrinks."""

    def __init__(self, draw: st.DrawFn, names: Sequence[str], primitives: Sequence[Any]) -> None:
        self._draw, self.names, self._primitives = draw, names, primitives

    def pick(self, options: Sequence[T]) -> T:
        """Choose one of the options."""
        return options[self._draw(_INDEX[len(options)])]

    def nodes(self, count: int) -> list[str]:
        """Choose nodes, all different as far as there are enough."""
        left: list[str] = []
        chosen = []
        for _ in range(count):
            left = left or list(self.names)
            chosen.append(self.pick(left))
            left.remove(chosen[-1])
        return chosen

    def multicast(self, node: str) -> Multicast:
        """Choose the primitive of a multicast."""
        return Multicast(node, self.pick(self._primitives))

    def move(self, *options: Move) -> Move:
        """Choose one of the moves."""
        return self.pick(options)

    def moves(self, *options: list[Move]) -> list[Move]:
        """Choose one of the sequences of moves."""
        return self.pick(options)

    def pause(self, longest_ms: int = 6) -> list[Move]:
        """Choose a short wait, or none."""
        return [Wait(ms)] if (ms := self.pick(range(longest_ms + 1))) else []

    def slow(self, source: str, dest: str) -> Move:
        """Choose a way in which packets on a link do not arrive for a while."""
        ms = self.pick(FAULT_MS[1:])
        return self.move(Delay(source, dest, ms), Lose(source, dest, ms))


_INDEX: Final = {count: st.sampled_from(range(count)) for count in range(1, 200)}
Phrase = Callable[[Choices], list[Move]]

# -- Single moves -----------------------------------------------------------------------------------


def _multicast(c: Choices) -> list[Move]:
    return [c.multicast(c.pick(c.names)), *c.pause(2)]


def _wait(c: Choices) -> list[Move]:
    return [Wait(c.pick((*SHORT_MS, 15, 50, 300)))]


def _link_fault(c: Choices) -> list[Move]:
    a, b = c.nodes(2)
    source, dest = c.pick(((a, b), (a, b), (a, ANY), (ANY, b)))
    link = source, dest, c.pick(FAULT_MS)
    return [c.move(Delay(*link), Lose(*link), Reorder(*link), Duplicate(*link))]


def _partition(c: Choices) -> list[Move]:
    side = tuple(sorted(set(c.nodes(c.pick((1, 2))))))
    return [Partition(side, c.pick(FAULT_MS), c.pick((False, True))), *c.pause()]


def _crash(c: Choices) -> list[Move]:
    node, *others = c.nodes(c.pick((1, 2, 2, 3)))
    moments: tuple[Moment, ...] = ("now", "send", "deliver", "install")
    when = c.pick(moments)
    return [Crash(node, when, () if when == "now" else tuple(sorted(others)), c.pick(DETECTION_MS)), *c.pause()]


def _suspicion(c: Choices) -> list[Move]:
    node, other = c.nodes(2)
    return [Suspect(node, c.pick(FAULT_MS), c.pick((ANY, other))), *c.pause()]


def _late_news(c: Choices) -> list[Move]:
    return [Delay(HARNESS, c.pick(c.names), c.pick(FAULT_MS[:4]))]


def _join(c: Choices) -> list[Move]:
    return [Join(), *c.moves([], [Wait(5)], [Wait(10)], [Wait(15)], [Settle()]), *c.pause(4)]


def _leave(c: Choices) -> list[Move]:
    return [Leave(c.pick(c.names)), *c.pause()]


def _flush(c: Choices) -> list[Move]:
    node = c.pick(c.names)
    return [c.multicast(node), Flush(node), *c.pause()]


def _after_the_faults(c: Choices) -> list[Move]:
    return [Settle(), c.multicast(c.pick(c.names))]


# -- Directed phrases -------------------------------------------------------------------------------


def _overtaking(c: Choices) -> list[Move]:
    """The second message of a sender arrives before the first."""
    a, b = c.nodes(2)
    first, ms = c.multicast(a), c.pick(FAULT_MS[:3])
    return [c.move(Reorder(a, b, ms), Lose(a, b, ms)), first, *c.pause(2), first]


def _answer_first(c: Choices) -> list[Move]:
    """A node gets the answer to a message before the message."""
    a, b, slow = c.nodes(3)
    first = c.multicast(a)
    return [c.slow(a, slow), first, Wait(c.pick(SHORT_MS[:4])), Multicast(b, first.primitive)]


def _race(c: Choices) -> list[Move]:
    """Concurrent messages arrive in different orders."""
    a, b, slow = c.nodes(3)
    first = c.multicast(a)
    return [Delay(a, c.pick((slow, b)), c.pick(FAULT_MS[:3])), first, *c.pause(1), Multicast(b, first.primitive)]


def _interrupted(c: Choices) -> list[Move]:
    """A sender crashes at some point of a multicast, which not all have heard of."""
    a, b = c.nodes(2)
    crash = Crash(a, "send", (b,), c.pick(DETECTION_MS))
    message = c.multicast(a)
    return c.moves([crash, message], [message, Wait(1), crash], [message, Crash(a, "deliver", (b,))]) + c.pause()


def _one_lacks_it(c: Choices) -> list[Move]:
    """A sender fails while one member lacks its messages, which may still arrive. The others have acknowledged them."""
    a, slow, b = c.nodes(3)
    ms = c.pick(FAULT_MS[2:])
    fault = c.move(Lose(a, slow, ms), Delay(a, slow, ms))
    more = c.moves([], [c.multicast(a)], [Wait(2), c.multicast(b)], [Flush(a)])
    return [fault, c.multicast(a), *more, Wait(c.pick((1, 3, 5, 25, 60))), c.move(Crash(a), Suspect(a, 30))]


def _second_failure(c: Choices) -> list[Move]:
    """The only member that has a message of a crashed sender fails, too, during the view change."""
    a, b, other = c.nodes(3)
    second: Sequence[list[Move]] = (
        [Crash(b, "install")],
        [Wait(c.pick(SHORT_MS)), Crash(b, "send", (other,))],
        [c.slow(b, c.pick((other, ANY))), Wait(c.pick(SHORT_MS)), c.move(Crash(b), Suspect(b, 30))],
    )
    return [Crash(a, "send", (b,)), c.multicast(a), *c.pick(second), *c.pause()]


def _busy_change(c: Choices) -> list[Move]:
    """Members multicast during a view change, of which one learns or hears late."""
    gone, a, b = c.nodes(3)
    late = Delay(c.pick((HARNESS, a)), b, c.pick(FAULT_MS[:4]))
    failure = c.move(Crash(gone), Suspect(gone, 30))
    return [late, failure, *c.pause(), c.multicast(c.pick((a, b, gone))), *c.pause(3), c.multicast(c.pick((a, b)))]


def _coordinator_fails(c: Choices) -> list[Move]:
    """The oldest member fails at some point of a view change."""
    gone, heard = c.pick(c.names[1:]), c.pick(c.names[1:])
    return [Crash(gone), Wait(c.pick(SHORT_MS)), c.move(Crash("n1", "send", (heard,)), Suspect("n1", 100, heard))]


def _busy_join(c: Choices) -> list[Move]:
    """Members multicast while a node joins, and one of them may be slow, or fail."""
    a, b = c.nodes(2)
    donor = c.pick(("n1", b))
    trouble: Sequence[list[Move]] = ([], [c.slow(donor, c.pick((ANY, c.names[-1])))], [Crash(donor, "install", (a,))])
    return [
        *(c.multicast(a), Join(), Wait(c.pick(range(1, 14))), c.multicast(b), *c.pick(trouble)),
        *(*c.pause(), c.multicast(a), *c.pause()),
    ]


_NETWORK: Final[dict[Phrase, int]] = {
    _multicast: 6, _wait: 2, _link_fault: 3, _partition: 1, _after_the_faults: 1, _overtaking: 1, _answer_first: 2,
    _race: 2,
}  # fmt: skip
_FAILURES: Final[dict[Phrase, int]] = {
    _crash: 1, _suspicion: 1, _late_news: 1, _interrupted: 2, _one_lacks_it: 2, _second_failure: 2, _busy_change: 2,
}  # fmt: skip


def scenarios(settings: Settings, features: Sequence[str]) -> st.SearchStrategy[Scenario]:
    """Return the strategy for the scenarios of a level, for a program with these features."""
    used = settings.used_features(features)
    weights = dict(_NETWORK)
    weights |= _FAILURES if settings.reaches("views") else {}
    weights |= {_coordinator_fails: 1} if settings.reaches("membership") else {}
    weights |= {_join: 2, _busy_join: 4} if settings.reaches("state") else {}
    weights |= {phrase: 1 for name, phrase in (("leave", _leave), ("flush", _flush)) if name in used}
    phrases = [phrase for phrase, weight in weights.items() for _ in range(weight)]
    primitives = settings.primitives(features)
    mixes = [*((primitive,) for primitive in primitives), primitives[:2], primitives, primitives]
    sizes = (3, 4, 5, 4, 5, 3, 4, 2) if settings.reaches("views") else (3, 4, 3, 2, 5)
    faults = settings.possible_faults()

    @st.composite
    def phrase(draw: st.DrawFn, names: tuple[str, ...], mix: tuple[str, ...]) -> list[Move]:
        choices = Choices(draw, names, mix)
        return [_allowed(move, faults) for move in choices.pick(phrases)(choices)]

    @st.composite
    def scenario(draw: st.DrawFn) -> Scenario:
        nodes = settings.nodes or draw(st.sampled_from(sizes))
        some = st.lists(phrase(node_names(nodes + settings.reaches("state")), draw(st.sampled_from(mixes))), max_size=8)
        return Scenario(nodes, tuple(move for part in (*draw(some), *draw(some)) for move in part))

    return scenario()


def _allowed(move: Move, faults: Sequence[str]) -> Move:
    """Return a delay in place of a fault of a link that may not occur."""
    if isinstance(move, Lose | Reorder) and FAULT_OF[type(move)] not in faults:
        return Delay(move.source, move.dest, move.ms)
    return move
