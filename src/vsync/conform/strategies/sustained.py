"""An episode in which requests and faults keep coming, and the group gets no time to settle between them.

It assumes nothing about the protocol. It draws a few kinds of simple faults (Groce et al. 2012, Swarm Testing) and
their rates, and applies them to steps at random. So it meets what needs a history, such as a buffer that is released
while a node lags, or a second loss during the repair of the first.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Final

from vsync.conform.moves import (
    ANY,
    MS_MAX,
    Crash,
    Delay,
    Drop,
    Duplicate,
    Join,
    Partition,
    Reorder,
    Settle,
    Suspect,
    Wait,
)
from vsync.conform.protocol import HARNESS, Packet
from vsync.conform.run import Step
from vsync.conform.strategies.group_turns import DETECTION_MS, GroupTurns
from vsync.conform.strategies.novelty import Signature, signature_of

LENGTHS: Final = (0.5, 1, 1, 2)
"""The choices for the length of an episode, in multiples of the steps of the test's first run."""
ROUNDS_MAX: Final = 60
"""How many requests and faults an episode has at most."""
LOADS: Final = (0.1, 0.3, 0.5, 0.7)
"""The choices for the share of an episode's actions that are requests rather than faults."""
CHURNS: Final = (0, 0, 0.2, 0.5, 0.9)
"""The choices for the probability that an idle group gets a failure or a join instead of a multicast."""
PACES: Final = (0.3, 0.5, 0.8)
"""The choices for the probability of pausing at the first step of each kind. Repetitions are ever less likely."""
GAPS: Final = (0.5, 0.6, 0.75, 0.9)
"""The choices for the probability that time passes after a request or a fault."""
KINDS: Final = (2, 3, 3, 4, 6, 10)
"""How many kinds of faults an episode draws. The fewer they are, the more often they meet each other."""


class Sustained(GroupTurns):
    """The base class of `Adversary` that plays episodes of continuous requests and small faults."""

    _longest_ms: int

    def _sustain(self) -> None:
        """Play an episode in which requests, and a few kinds of faults, keep hitting random steps.

        The episode may end with the crash of a node that the others depend on, such as the leader.
        """
        run, faults = self._run, self._simple_faults()
        swarm = self._chance.choices([*faults], [*faults.values()], k=self._pick(KINDS)) if faults else []
        self._longest_ms = self._lasting_ms() * self._pick((1, 1, 3))
        self._focus = self._some(self._nodes(), self._pick((1, 1, 2)))
        load, churn, pace, gaps = map(self._pick, (LOADS, CHURNS, PACES, GAPS))
        seen = Counter[Signature]()
        if is_hurried := self._odds(0.45):  # then no fault is waited out, and one may last from the beginning
            self._lag()

        def is_target(step: Step) -> bool:
            if (signature := signature_of(step)) is None:
                return False
            seen[signature] += 1
            self._follow(step, signature)
            return self._odds(pace * self._knowledge.worth(signature) / seen[signature])

        end = len(run.steps) + self._knowledge.usual_steps * self._pick(LENGTHS)
        for _ in range(ROUNDS_MAX):
            if len(run.steps) > end or len(self._nodes()) < 2 or not self._is_alive():
                break
            if not (run.paused or run.application.has_unfinished_work()):
                seen.clear()
                self._give_work(churn)
            elif run.paused and "install" in run.paused.moments and self._odds(0.25):
                self._silence(run.paused)
            elif not swarm or self._odds(load):
                self._load()
            else:
                self._pick(swarm)()
            if self._odds(gaps):
                patient: list[Wait | Settle] = [Wait(self._length_ms()), Settle()]
                run.watch(self._pick([Wait(3), *([Wait(2), Wait(8)] if is_hurried else patient)]), is_target)
        if self._nodes() and self._odds(0.7 if is_hurried else 0.5):
            self._crash(self._head() if self._odds(0.6) else self._node())

    def _lag(self) -> None:
        """Make one node fall behind, by blocking a link to that node for a long time.

        The blocked sender is usually the leader. At random, some calls do nothing.
        """
        source = self._head() if self._odds(0.7) else self._node()
        if self._others(source) and self._odds(0.7):
            self._block(source, self._pick(self._others(source)), self._lasting_ms(self._timeouts_ms[-1]))

    def _give_work(self, churn: float) -> None:
        """Give an idle group work: a failure or a join with the probability ``churn``, and otherwise a multicast."""
        if not self._odds(churn):
            self._load()
        elif len(self._nodes()) < 3 and self._settings.reaches("state"):
            self._admit()
        else:
            self._change()

    def _simple_faults(self) -> dict[Callable[[], None], float]:
        """Return the methods that make each simple fault which this test allows, with weights for a random choice."""
        faults, reaches = {*self._faults}, self._settings.reaches
        blocks = bool(faults & {"delay", "loss"})
        has_quorums = reaches("membership") or ("crash" in faults and not reaches("views"))
        weights = {
            self._lose_one: 4 * ("loss" in faults),
            self._repeat_or_reorder: 2 * bool(faults & {"reorder", "duplicate"}),
            self._block_a_link: 4 * blocks,
            self._narrow_quorum: 1 * (blocks and has_quorums),
            self._isolate: 1 * ("partition" in faults),
            self._doubt: (3 if reaches("membership") else 0.3) * ("suspicion" in faults),
            self._hold_notices: 0.5 * ("delay" in faults and reaches("views")),
            self._crash: (2 if "restart" in self._features else 0.7) * ("crash" in faults),
            self._crash_amid_a_request: 0.5 * ("crash" in faults),
            self._admit: 1 * reaches("state"),
            self._leave: 0.3 * ("leave" in self._features),
            self._flush: 0.5 * ("flush" in self._features),
        }
        return {fault: weight for fault, weight in weights.items() if weight}

    def _length_ms(self) -> int:
        """Return a random duration for a fault, between 2 ms and the episode's maximum.

        The scale is logarithmic, with a bias towards long durations.
        """
        exponent = self._chance.random() ** 0.7
        return min(round(2 * (self._longest_ms / 2) ** exponent), self._settings.patience_ms, MS_MAX)

    def _load(self) -> None:
        """Make a random member multicast, often the member whose step the run has paused at."""
        if members := self._run.active():
            node = self._node() if self._odds(0.5) else self._pick(members)
            if self._odds(0.2):  # no run pauses at the step of a request
                link, ms = (node, self._pick([ANY, *self._others(node)])), self._length_ms()
                self._make_one_of(Drop(*link), Reorder(*link, ms), Duplicate(*link, ms))
                self._focus = [node]
            self._multicast(node, self._pick((1, 1, 1, 1, 1, 2, 2, 3, 8)))

    def _link(self) -> tuple[str, str]:
        sender, dests = self._target()
        return sender, self._pick(dests)

    def _lose_one(self) -> None:
        step, (sender, dests) = self._run.paused, self._target()
        for dest in self._some(dests, self._pick((1, 1, len(dests)))):
            sent = sum(type(each) is Packet and each.dest == dest for each in step.outputs) if step else 0
            self._run.make(Drop(sender, dest, self._chance.randrange(max(sent, 1))))

    def _repeat_or_reorder(self) -> None:
        link, ms = self._link(), self._length_ms()
        self._make_one_of(Reorder(*link, ms), Duplicate(*link, ms))

    def _block_a_link(self) -> None:
        sender, dest = self._link()
        link = self._pick([*[(sender, dest)] * 4, (dest, sender), (sender, ANY), (ANY, sender)])
        self._block(*link, self._length_ms())

    def _isolate(self) -> None:
        node = self._node()
        side = {node, *self._some(self._nodes(), self._pick((0, 1)) if len(self._nodes()) > 3 else 0)}
        ms, is_noticed = self._length_ms(), "suspicion" in self._faults and self._odds(0.5)
        self._run.make(Partition(tuple(sorted(side)), ms, is_noticed))

    def _doubt(self) -> None:
        """Make one node wrongly suspect another.

        The suspect is often an older node, whose role the first may then take over.
        """
        if len(pair := self._nodes()[:2] if self._odds(0.4) else self._some(self._nodes(), 2)) == 2:
            suspect, by = pair if self._odds(0.65) else pair[::-1]
            ms = self._length_ms()
            self._run.make(Suspect(suspect, ms, by))
            if self._odds(0.4):
                self._block(suspect, by, ms)
                self._block(by, suspect, ms)

    def _silence(self, step: Step) -> None:
        """Crash or cut off the node that installs a view in ``step``, so that few other nodes hear of the view."""
        reached = self._witnesses(self._others(step.node))
        if self._can_afford_crash(step.node) and self._odds(0.5):
            self._run.make(Crash(step.node, "install", tuple(reached)))
        else:
            ms = self._lasting_ms()
            for dest in self._others(step.node, *reached):
                self._block(step.node, dest, ms)
                self._run.make(Suspect(step.node, ms, dest))

    def _hold_notices(self) -> None:
        self._run.make(Delay(HARNESS, self._pick(self._nodes()), self._length_ms()))

    def _crash(self, node: str = "") -> None:
        node = node or self._node()
        if "restart" in self._features and self._odds(0.85):
            others = self._some(self._others(node), self._pick((1, len(self._run.nodes)))) if self._odds(0.15) else []
            for each in (node, *others):
                self._reboot(each, *self._moment(each), self._pick((1, 3, self._length_ms())))
            self._focus = [node]
        elif self._can_afford_crash(node):
            self._run.make(Crash(node, *self._moment(node), self._pick(DETECTION_MS)))

    def _admit(self) -> None:
        self._run.make(Join())
