"""How Hypothesis draws scenarios.

A scenario is a list of episodes, after each of which the group may settle. An episode is a few phrases. Most phrases
are one move. The *directed* ones are several moves that together set up a case which single moves rarely reach, such
as a message that only one survivor has; their nodes and times are drawn, too.

A draw from Hypothesis takes longer than a step of a node. So it draws only a block of bytes for each episode, of which
each phrase reads its own part. Shrinking drops blocks, and lowers bytes.

Drawing keeps track of who is probably still in the group, so that few moves are skipped, and most runs keep a majority.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple, TypeVar

import attrs
from hypothesis import strategies as st

from vsync.conform.levels import JOINS_MAX, LEVELS, Settings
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
JOIN_MS: Final = range(1, 14)
EPISODES_MAX: Final = 5
PHRASES: Final = (1, 2, 2, 3, 3, 4)
PHRASE_BYTES: Final = 16
EPISODE_BYTES: Final = PHRASE_BYTES * (1 + max(PHRASES))
DETECTION_MS: Final = (1, 1, 2, 3, 5, 20)


@attrs.define
class Group:
    """Who is probably in the group at this point of a scenario, oldest first, and how many nodes have started."""

    members: list[str]
    started: int
    started_max: int

    def follow(self, moves: Sequence[Move]) -> None:
        """Note who joins and fails by these moves. Somebody always remains."""
        for move in moves:
            if isinstance(move, Join) and self.started < self.started_max:
                self.started += 1
                self.members.append(node_names(self.started)[-1])
            gone = [move.node] if isinstance(move, Crash | Suspect | Leave) else []
            for name in move.side if isinstance(move, Partition) and move.suspected else gone:
                if name in self.members and len(self.members) > 1:
                    self.members.remove(name)


class Choices:
    """The choices of a phrase or an episode, one for each byte. The first option of each is the simplest."""

    def __init__(self, block: bytes, group: Group, primitives: Sequence[Any], ordered: Sequence[Any] = ()) -> None:
        self._bytes, self._group = iter(block), group
        self.names = group.members
        self.primitives = primitives
        self.ordered = ordered or primitives
        """The primitives of the whole test that have a total order, if it has any."""

    @property
    def joiner(self) -> str:
        """The node that would join next."""
        return node_names(self._group.started + 1)[-1]

    def pick(self, options: Sequence[T]) -> T:
        """Choose one of the options."""
        return options[next(self._bytes) * len(options) >> 8]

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
        return Multicast(node, self.pick(self.primitives))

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
    return [Partition(side, c.pick(FAULT_MS)), *c.pause()]


def _noticed_partition(c: Choices) -> list[Move]:
    side = tuple(sorted(set(c.nodes(c.pick((1, 2))))))
    return [Partition(side, c.pick(FAULT_MS), suspected=True), *c.pause(), c.multicast(c.pick(c.names))]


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
    return [c.slow(a, slow), first, Wait(c.pick(SHORT_MS[:4])), c.move(Multicast(b, first.primitive), c.multicast(b))]


def _straggler(c: Choices) -> list[Move]:
    """A link stalls in the middle of a multicast that takes several rounds, and the other members continue."""
    a, b, slow = c.nodes(3)
    first, stall = Multicast(c.pick((a, b)), c.pick(c.primitives[-2:])), Delay(a, slow, c.pick((10, 30)))
    return [first, *c.pause(3), stall, *c.pause(4), c.multicast(b), *c.moves([], [Wait(2), c.multicast(b)])]


def _hasty_receiver(c: Choices) -> list[Move]:
    """A node crashes at its next delivery, while a stalled multicast keeps it from delivering an ordered one."""
    a, b, slow = c.nodes(3)
    ordered = c.pick(c.primitives[1:3] or c.primitives)
    stalled: list[Move] = [Multicast(a, ordered), Wait(1), Delay(a, slow, 30)]
    return [*stalled, Multicast(b, ordered), Wait(c.pick(SHORT_MS[2:])), Multicast(b), Crash(slow, "deliver")]


def _chain(c: Choices) -> list[Move]:
    """A cause reaches a node only through two others."""
    a, b, third, slow = c.nodes(4)
    first = c.multicast(a)
    answers = Multicast(b, first.primitive), Multicast(third, first.primitive)
    return [c.slow(a, slow), *c.moves([], [c.slow(b, slow)]), first, Wait(3), answers[0], Wait(3), answers[1]]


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


def _orphan(c: Choices) -> list[Move]:
    """A message survives, but its cause is lost with the two members that had it."""
    a, b, other = c.nodes(3)
    first = c.multicast(a)
    cut = c.moves([Crash(a, "send", (b,), 20)], [c.slow(a, other)])
    return [*cut, first, Wait(c.pick((1, 3))), Crash(b, "send", (other,)), c.multicast(b), Crash(a), *c.pause()]


def _coordinator_fails(c: Choices) -> list[Move]:
    """The oldest member fails at some point of a view change."""
    oldest, gone, heard = c.names[0], c.pick(c.names[1:]), c.pick(c.names[1:])
    first = c.move(Crash(gone), Suspect(gone, 30, oldest))
    return [first, Wait(c.pick(SHORT_MS)), c.move(Crash(oldest, "send", (heard,)), Suspect(oldest, 100, heard))]


def _busy_join(c: Choices) -> list[Move]:
    """Members multicast while a node joins, and the state may be slow."""
    a, b = c.nodes(2)
    slow = c.moves([], [c.slow(c.pick((c.names[0], b)), c.pick((c.joiner, ANY)))])
    return [c.multicast(a), Join(), Wait(c.pick(JOIN_MS)), c.multicast(b), *slow, *c.pause(), c.multicast(a)]


def _donor_fails(c: Choices) -> list[Move]:
    """A member fails while one or two nodes join, perhaps just when it would give them the state."""
    donor, other = c.pick((c.names[0], *c.names)), c.pick(c.names)
    joins = c.moves([Join()], [Join(), *c.pause(2), Join()])
    failure = c.moves([Crash(donor, "install", (other,))], [Wait(c.pick(JOIN_MS)), c.slow(donor, ANY), Crash(donor)])
    return [c.multicast(other), *joins, *failure, *c.pause(), c.multicast(other)]


def _joiner_fails(c: Choices) -> list[Move]:
    """A node fails while it joins."""
    return [Join(), Wait(c.pick(JOIN_MS)), c.move(Crash(c.joiner), Suspect(c.joiner, 30)), *c.pause()]


def _last_words(c: Choices) -> list[Move]:
    """A packet of a failed sender arrives at some point of the view change that excludes it."""
    a, b, other = c.nodes(3)
    stall = c.moves([], [Delay(other, b, 10)])
    return [Delay(a, b, c.pick(SHORT_MS[1:])), *stall, Crash(a, "send", (b,)), c.multicast(a)]


def _unfinished_race(c: Choices) -> list[Move]:
    """The oldest member, which may be the sequencer, crashes before concurrent messages are ordered."""
    oldest = c.names[0]
    a, b = c.pick(c.names[1:]), c.pick(c.names[1:])
    first = Multicast(a, c.pick(c.primitives[1:3] or c.primitives))
    crash, again = c.move(Crash(oldest), Crash(oldest, "send", (a,))), c.moves([], [first])
    return [first, Multicast(b, first.primitive), *again, *c.pause(2), crash]


def _lone_decision(c: Choices) -> list[Move]:
    """A node that nobody hears, such as the sequencer, orders concurrent messages, and then fails."""
    mute = c.pick((c.names[0], c.names[0], *c.names))
    others = [name for name in c.names if name != mute] or [mute]
    first, primitive = c.pick(others), c.pick(c.ordered)
    second = c.pick([name for name in others if name != first] or [mute])
    unheard = c.move(Lose(mute, ANY, 30), Delay(mute, ANY, 30))
    senders = c.pick(((first, second), (first, mute), (first, second, second, first), (first, second, second, first)))
    race = [Multicast(sender, primitive) for sender in senders]
    return [unheard, *race, Wait(c.pick(SHORT_MS)), c.move(Crash(mute), Suspect(mute, 30))]


def _next_view_again(c: Choices) -> list[Move]:
    """What the members remember of a quiet view must not spoil a failure in the next one."""
    gone, a, b = c.nodes(3)
    message = c.multicast(a)
    quiet: list[Move] = [message, Wait(c.pick((10, 60))), Crash(gone), Settle()]
    return [*quiet, Crash(a, "send", (b,)), message]


def _new_generation(c: Choices) -> list[Move]:
    """Both members of a group of two crash, while so many nodes join that a majority remains."""
    a, b = c.names
    crashes = c.moves(
        [Crash(a), Wait(12), Crash(b)],
        [Delay(a, c.joiner, 30), Wait(8), Crash(a), Crash(b)],
        [Delay(ANY, a, 30), Delay(ANY, b, 30), *c.pause(2), Crash(a), Crash(b)],
    )
    return [Multicast(a, c.primitives[0]), *[Join()] * JOINS_MAX, Wait(c.pick(range(7, 15))), *crashes]


class Kind(NamedTuple):
    """A phrase, from which level or feature on it is drawn and how often, and how many members fail in it."""

    phrase: Phrase
    needs: str
    weight: int
    failures: int = 0


KINDS: Final = (
    Kind(_multicast, "fifo", 4),
    Kind(_wait, "fifo", 1),
    Kind(_link_fault, "fifo", 3),
    Kind(_partition, "fifo", 1),
    Kind(_overtaking, "fifo", 1),
    Kind(_answer_first, "fifo", 2),
    Kind(_chain, "causal", 1),
    Kind(_race, "fifo", 2),
    Kind(_straggler, "total", 2),
    Kind(_late_news, "views", 1),
    Kind(_crash, "views", 1, failures=1),
    Kind(_suspicion, "views", 1, failures=1),
    Kind(_noticed_partition, "views", 1, failures=1),
    Kind(_interrupted, "views", 2, failures=1),
    Kind(_one_lacks_it, "views", 3, failures=1),
    Kind(_busy_change, "views", 2, failures=1),
    Kind(_hasty_receiver, "views", 1, failures=1),
    Kind(_last_words, "views", 2, failures=1),
    Kind(_unfinished_race, "views", 1, failures=1),
    Kind(_lone_decision, "views", 2, failures=1),
    Kind(_next_view_again, "views", 1, failures=2),
    Kind(_second_failure, "views", 3, failures=2),
    Kind(_orphan, "views", 1, failures=2),
    Kind(_coordinator_fails, "membership", 3, failures=2),
    Kind(_join, "state", 1),
    Kind(_busy_join, "state", 3),
    Kind(_donor_fails, "state", 3, failures=1),
    Kind(_joiner_fails, "state", 1),
    Kind(_leave, "leave", 1, failures=1),
    Kind(_flush, "flush", 1),
)


def scenarios(settings: Settings, features: Sequence[str]) -> st.SearchStrategy[Scenario]:
    """Return the strategy for the scenarios of a level, for a program with these features."""
    has = {*settings.used_features(features), *filter(settings.reaches, LEVELS)}
    kinds = [kind for kind in KINDS if kind.needs in has for _ in range(kind.weight)]
    primitives, faults = settings.used_primitives(features), settings.possible_faults()
    mixes = [*((primitive,) for primitive in primitives), primitives[:2], primitives, primitives]
    sizes = (3, 4, 5, 4, 5, 3, 5, 2) if settings.reaches("views") else (3, 4, 3, 4, 2, 5)

    def episode(block: bytes, group: Group) -> list[Move]:
        own, *parts = (block[start : start + PHRASE_BYTES] for start in range(0, len(block), PHRASE_BYTES))
        choices = Choices(own, group, primitives)
        choices.primitives = mix = choices.pick(mixes)
        keeps_majority = settings.reaches("membership") and choices.pick(range(8)) < 7
        staying, moves = len(group.members) // 2 + 1 if keeps_majority else 1, list[Move]()
        for part in parts[: choices.pick(PHRASES)]:
            spare, c = max(len(group.members) - staying, 0), Choices(part, group, mix, primitives[1:])
            phrase = c.pick([kind for kind in kinds if kind.failures <= spare]).phrase(c)
            group.follow(more := [_allowed(move, faults) for move in phrase])
            moves += more
        return [*moves, *choices.moves([], [Settle()], [Settle()], [Settle(), choices.multicast(group.members[0])])]

    def scenario(own: bytes, episodes: list[bytes]) -> Scenario:
        choices = Choices(own, Group(list(node_names(2)), 2, 2 + JOINS_MAX), primitives)
        if settings.reaches("state") and settings.nodes in (None, 2) and choices.pick(range(8)) == 7:
            return Scenario(2, tuple(_new_generation(choices)))
        nodes = settings.nodes or choices.pick(sizes)
        group = Group(list(node_names(nodes)), nodes, nodes + JOINS_MAX)
        return Scenario(nodes, tuple(move for block in episodes for move in episode(block, group)))

    def blocks(size: int) -> st.SearchStrategy[bytes]:
        return st.binary(min_size=size, max_size=size)

    drawn = st.tuples(blocks(PHRASE_BYTES), st.lists(blocks(EPISODE_BYTES), min_size=1, max_size=EPISODES_MAX))
    return drawn.map(lambda pair: scenario(*pair))


def _allowed(move: Move, faults: Sequence[str]) -> Move:
    """Return the nearest thing to a move whose fault may not occur."""
    if isinstance(move, Lose | Reorder) and FAULT_OF[type(move)] not in faults:
        return Delay(move.source, move.dest, move.ms)
    if isinstance(move, Suspect) and "suspicion" not in faults:
        return Crash(move.node)
    return move
