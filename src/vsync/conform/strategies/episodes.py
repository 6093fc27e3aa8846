"""How the search composes the run of a group.

Hypothesis draws a block of bytes for the run, and one for each of its *episodes*; they seed all choices. An episode is
a series of requests and faults, after which the group settles. Most episodes are `turns`, or the many small faults of
`sustained`. The few others have a shape that those seldom give, such as a series of rival leaders. Add one only if the
planted bugs of tests/properties/conform/designs show that it is needed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random
from typing import Any, Final

from vsync.conform.levels import JOINS_MAX, Settings
from vsync.conform.moves import (
    ANY,
    MS_MAX,
    Crash,
    Delay,
    Drop,
    Duplicate,
    Join,
    Lose,
    Partition,
    Reorder,
    Restart,
    Settle,
    Suspect,
    Wait,
)
from vsync.conform.run import Run, Step
from vsync.conform.strategies.novelty import Knowledge
from vsync.conform.strategies.sustained import Sustained
from vsync.conform.strategies.watching import SHORT_MS, Draw

BLOCK_BYTES: Final = 8
EPISODES: Final = (3, 6)
BURSTS: Final = (300, 70, 140, 40)
GROWN_SHARE: Final = 0.2
"""The share of runs that get at least four nodes whatever their first episode.

At the level `state`, some of these nodes are not in the first view, but join before the first episode.
"""
LAST_ROUND: Final = 9
"""A round number that no agreement reaches, so that waiting for this round means waiting for the decision."""

Episode = Callable[[], None]


class Adversary(Sustained):
    """Chooses the requests and faults of one random run of a group, while it watches the program.

    Attributes:
        beginning: The scenario to play first. Then call `continue_run`.
        joins: How many nodes will join before the first episode.
    """

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        super().__init__(settings, features, knowledge, draw)
        self._first, sizes = self._choose_episode()
        if self.observed.expense:
            self._first, sizes = self._overload if self.observed.expense == "burst" else self._outlast, (3,)
        self.beginning = self._new_beginning(self._pick(sizes))
        if not self.observed.expense and (beginning := self._rare_beginning()):
            self._first, self.beginning = self._play_turns if self._faults else self._sustain, beginning
        self.joins = 0
        if not (self.observed.expense or self.beginning.moves):
            self._vary_the_beginning()

    def _vary_the_beginning(self) -> None:
        """Sometimes enlarge the group to four or five nodes, and let some of them join later if the level has joins.

        Some bugs need a second node that misses a message, or a member that has not been there from the start.
        """
        if self._first != self._replace_all and self._odds(GROWN_SHARE):
            size = max(self.beginning.nodes, self._pick((4, 4, 5)))
            self.joins = self._pick((1, 2, size - 3)) if self._settings.reaches("state") else 0
            self.beginning = self._new_beginning(size - self.joins)

    def continue_run(self, run: Run) -> None:
        """Make the run's episodes of requests and faults.

        The run ends with a multicast from each member, which reveals damage that is still hidden.
        """
        self._run = run
        for _ in range(self.joins):
            self._request()  # so that there is a state, and counters differ between old and new members
            run.make(Settle())
            run.make(Join())
        if self.joins:
            run.make(Settle())
        began, usual = len(run.steps), self._knowledge.usual_steps
        second = 2 if "restart" in self._features else 1  # what one episode has stored may spoil the next
        for number, seed in enumerate(self._seeds):
            self._chance = Random(seed)
            if number and (not self._is_alive() or len(run.steps) - began >= usual * (second if number == 1 else 1)):
                break
            if number and self._settings.reaches("state") and len(self._nodes()) < 3:
                run.make(Join())
                self._watch(Settle(), eagerness=self._pick((0, 0, 0.4)))
            if self._nodes() and (len(self._nodes()) >= min(3, run.scenario.nodes) or self._odds(0.2)):
                self._play(self._choose_episode(len(self._nodes()))[0] if number else self._first)
        # What is stored wrongly shows only after a restart.
        if "restart" in self._features and (self.observed.expense or self._odds(0.4)):
            for node in self._some(self._nodes(), self._pick((1, len(run.nodes), len(run.nodes)))):
                run.make(Restart(node))
            run.make(Settle())
        for node in run.active() if self._is_alive() else ():
            self._multicast(node)
            if not self._settings.concurrent:
                run.make(Settle())

    def _choose_episode(self, nodes: int = 0) -> tuple[Episode, tuple[int, ...]]:
        """Choose a random kind of episode, and return its method with the group sizes that suit it.

        If ``nodes`` is not 0, only kinds that suit a group of that size are considered.
        """
        reaches, faults = self._settings.reaches, {*self._faults}
        fails, blocks = bool(faults & {"crash", "suspicion"}), bool(faults & {"delay", "loss"})
        elects = "suspicion" in faults and reaches("membership") if reaches("views") else fails
        small = (3, 3, 3, 3, 3, 4, 5, 5)
        kinds: list[tuple[float, Episode, tuple[int, ...]]] = [
            (24 * bool(faults), self._play_turns, (2, 3, 3, 3, 3, 4, 4, 4, 4, 4, 4, 5, 5, 5, 5)),
            (7 if fails else 16, self._sustain, (2, *small, *(4, 4, 5) * reaches("views"))),
            (6 * (elects and blocks), self._rotate_leaders, small),
            ((3 if elects else 2) * ("delay" in faults), self._hold_a_packet, (3, 3, 3, 4, 4, 5)),
            (2.5 * (fails and reaches("state")), self._replace_all, (2,)),
        ]
        suitable = [kind for kind in kinds if kind[0] and (not nodes or min(max(nodes, 2), 5) in kind[2])]
        return self._chance.choices(suitable, [kind[0] for kind in suitable])[0][1:]

    def _play(self, episode: Episode) -> None:
        everything = self._primitives
        mixes: list[Sequence[Any]] = [*((each,) for each in everything), everything[:2], everything, everything]
        mixes += [("uniform",)] * 2 * ("uniform" in everything)  # it promises most
        self._mix = self._pick(mixes)
        self._keeps_majority = self._odds(0.9)
        self._focus = []
        may_elect = "crash" in self._faults and not self._settings.reaches("views")
        begins_with_election = episode == self._rotate_leaders
        if may_elect and not (self._run.made or begins_with_election) and self._odds(0.85):
            self._multicast(self._head())  # so that there is a leader
            self._watch(Settle(), eagerness=0)
        episode()
        self._watch(Settle(), eagerness=0)

    # -- Episodes -------------------------------------------------------------------------------

    def _rotate_leaders(self) -> None:
        """Play an episode in which several leaders in a row try to reach agreement, each with a bare majority.

        Every leader but the last is interrupted in some round, and is then usually left out of the next majority.
        """
        run, has_views = self._run, self._settings.reaches("views")
        ms = min(self._timeouts_ms[-1] * (2 if has_views else 3), self._settings.patience_ms, MS_MAX)
        if has_views and self._odds(0.25):
            self._request()
        attempts = self._pick((1, 2, 2, 2, 2, 3) if has_views else (1, 1, 2, 2, 3))
        for left in reversed(range(attempts + 1)):
            if len(self._nodes()) < 3:
                break
            end_ms, is_heard = run.now_ms + ms, has_views and self._odds(0.5)
            majority = self._leave_out_a_minority(ms, is_heard=is_heard)
            if not has_views:
                self._multicast(self._pick(majority))
            if not left:
                break
            number = (
                LAST_ROUND
                if left == 1 and attempts > 1 and self._odds(0.8)
                else self._pick((1, 1, 1, 2, 2, 2, 2, 2, 3))
            )
            is_first = number == 1
            if is_heard and not is_first and self._odds(0.85) and (step := self._await_round(Wait(ms), 1, majority)):
                number -= 1  # the minority hears only the first round, or the later ones have another majority
                self._wait(1)
                voters = [name for name in majority if name != step.node]
                for node in self._others(*majority) if self._odds(0.75) else voters:
                    self._block(step.node, node, self._pick((ms, 2 * ms, 2 * ms)))
            if step := self._await_round(Wait(max(1, end_ms - run.now_ms)), number, majority):
                self._stop_a_round(step, majority, max(1, end_ms - run.now_ms), ms, is_first=is_first)
            self._wait(end_ms - run.now_ms)

    def _leave_out_a_minority(self, ms: int, *, is_heard: bool) -> list[str]:
        """Separate a minority from the group for ``ms`` milliseconds, and return the nodes of the remaining majority.

        The minority mostly consists of the nodes that know of the previous leader's attempt. With ``is_heard``, its
        packets still arrive, and it is only suspected by the next leader.
        """
        nodes = self._nodes()
        informed = [name for name in self._focus if name in nodes and self._odds(0.95)]
        minority = [*informed, *self._some(self._others(*informed), len(nodes))][: (len(nodes) - 1) // 2]
        majority, has_views = self._others(*minority), self._settings.reaches("views")
        if "partition" in self._faults and not is_heard:
            self._run.make(Partition(tuple(sorted(minority)), ms, has_views))
            return majority
        for node in minority:
            self._run.make(Suspect(node, ms, majority[0]))
            if not is_heard:
                self._block(node, majority[0] if has_views else ANY, ms)
        return majority

    def _stop_a_round(self, step: Step, majority: list[str], left_ms: int, turn_ms: int, *, is_first: bool) -> None:
        """Interrupt the leader that takes the paused ``step``, so that its round of agreement does not complete.

        If the step is a decision, no other node learns of it. Otherwise the step's packets reach only some nodes, or a
        reply is delayed. Delayed packets arrive early in the next leader's attempt, or in the attempt after that.

        ``left_ms`` is the time that remains of this leader's attempt, and ``turn_ms`` is the length of a whole attempt.
        """
        run, leader, others = self._run, step.node, [name for name in majority if name != step.node]
        ms = self._ms(left_ms + self._pick((0, turn_ms, turn_ms)) + self._pick((0, 1, 2, 3, 4)))
        self._focus = [leader]
        if self._decision in step.moments:
            if self._can_afford_crash() and "crash" in self._faults and self._odds(0.5):
                run.make(Crash(leader, self._decision))
            else:
                self._block(leader, ANY, left_ms + turn_ms)
        elif "delay" in self._faults and self._odds(0.8 if is_first else 0.2):
            run.make(Delay(self._pick(others), leader, ms))
        elif len(others) > 1 and "partition" in self._faults and self._odds(0.75):
            self._focus += self._some(others, len(others) - 1)
            run.make(Partition(tuple(sorted(self._focus)), ms))
        else:
            self._block(leader, ANY, ms)
        if not self._settings.reaches("views") and self._odds(0.7):
            self._multicast(leader, self._pick((1, 2, 5)))
        if "restart" in self._features and self._odds(0.7 if self._decision in step.moments else 0.4):
            self._wait(1)
            for node in others if self._decision in step.moments or self._odds(0.6) else [leader]:
                run.make(Restart(node))

    def _hold_a_packet(self) -> None:
        """Play an episode in which a packet is delayed across a change of view or leader.

        The stale packet often arrives just when the group is doing something similar again.
        """
        run, ms = self._run, self._ms(2 * self._lasting_ms(self._timeouts_ms[-1]))
        stir, is_reply = self._pick((self._request, self._change)), False
        if self._settings.reaches("state") and self._odds(0.3):
            sender, dests = f"n{len(run.nodes) + 1}", self._nodes()
        elif self._odds(0.6 if "restart" in self._features else 0.25):
            sender = self._node()
            dests = self._others(sender) if sender == self._head() or self._odds(0.3) else [self._head()]
        else:
            stir()
            if self._odds(0.5) and (step := self._await_round(Settle(), self._pick((1, 2, 2)))):
                is_reply = True
                sender, dests = self._pick(self._dests(step) or [step.node]), [step.node]
            else:
                self._watch(Settle(), 0.6)
                sender, dests = self._target()
        dest, end_ms = self._pick(dests or [ANY]), run.now_ms + ms
        self._make_one_of(
            *(kind(sender, dest, ms) for kind in (Delay, Reorder, Duplicate) if kind is Delay or sender in run.nodes)
        )
        if sender not in run.nodes:
            run.make(Join())
            self._wait(2 * SHORT_MS[-1])
        elif not run.paused:
            self._multicast(sender, self._pick((1, 1, 2, 8)))
        self._wait(self._pick((1, 3, 10)))
        self._change(sender if self._odds(0.4 if is_reply else 0.8) else "")
        if self._odds(0.7):
            self._wait(ms // 4)
            self._multicast(sender)
        self._wait(end_ms - run.now_ms - self._pick((0, 1, 2, 3, 4)))
        if self._odds(0.6):
            stir()
        self._wait(2 * SHORT_MS[-1])  # an excluded node would be stopped as soon as the group settles

    def _replace_all(self) -> None:
        """Play an episode in which new nodes join and all earlier members crash.

        The members crash before a slow joiner is admitted, in the middle of the joins, or as they install the new view.
        """
        run, members, ms = self._run, self._run.active(), self._lasting_ms(self._timeouts_ms[0])
        self._request()
        case = self._round_robin("replacement", ("install", "amid", "before", "install", "amid"))
        for lag in (*self._some((1, 5), 2), 0) if case == "before" else [0] * self._pick((2, *[JOINS_MAX] * 3)):
            if lag:  # the last joiner overtakes this one, which does not know it
                self._block(f"n{len(run.nodes) + 1}", ANY, lag * ms)
            run.make(Join())
        if case == "amid":  # the joiners then get further than the members
            self._wait(self._chance.randint(len(run.nodes), 3 * len(run.nodes)))
            for member in members:
                self._block(ANY, member, ms)
        self._wait({"before": 3 * ms, "amid": 2, "install": 0}[case])
        for number, member in enumerate(members):
            if case == "install":
                self._await_round(Settle(), LAST_ROUND, [member])
                self._wait(self._pick((0, 1, 1, 2) if number else (0, 0, 1)))
            run.make(Crash(member))
            self._wait({"before": ms // 2, "amid": 0, "install": self._pick((0, 3, 3, 3))}[case])

    # -- Costly episodes ------------------------------------------------------------------------

    def _overload(self) -> None:
        """Play an episode in which a large burst of multicasts piles up behind a blocked link.

        The group then has to catch up, perhaps after a crash. Finally a new node joins, if the level has joins.
        """
        run, count = self._run, self._round_robin("burst", BURSTS)
        case = self._round_robin(f"burst of {count}", ("lag", "lag, crash", "backlog", "backlog, crash", "lag, change"))
        head, ms = self._head(), self._lasting_ms()
        others = self._others(head) or [head]
        if "lag" in case:  # one node misses all, and another may have to buffer all but the first
            self._make_one_of((Lose if "loss" in self._faults else Delay)(head, others[-1], ms))
            if self._odds(0.6):
                run.make(Drop(head, others[0]))
            self._multicast(head, count)
        else:
            sender = self._pick(others)
            self._block(*self._pick(((sender, head), (sender, head), (head, sender))), ms)
            self._multicast(sender, count)
        if count < 100 and self._odds(0.5):
            self._multicast(self._pick(others), count // 2)
        if "crash" in case or "change" in case:
            self._wait(ms - 1)
            self._make_one_of(*[Crash(head)] if "crash" in case else [Join(), Restart(head), Crash(others[0])])
        self._watch(Settle(), eagerness=0)
        run.make(Join())

    def _outlast(self) -> None:
        """Play an episode with one very long fault or idle period, which lasts up to the test's `patience_ms`."""
        run, ms = self._run, min(self._settings.patience_ms, MS_MAX)
        if "loss" not in self._faults:  # each retransmission will arrive, and take a step
            ms = min(ms, 50 * self._timeouts_ms[-1])
        case = self._round_robin("long fault", ("link", "idle", "change", "node", "partition"))
        if case == "change":
            self._change()
            self._watch(Settle(), 0.6)
        elif case == "idle" or self._odds(0.5):
            self._request()
            self._watch(Settle(), 0 if case == "idle" else 0.4)
        sender, dests = self._target()
        if case == "idle":
            self._wait(ms)
        elif case == "partition" and "partition" in self._faults:
            run.make(Partition((sender,), ms, self._odds(0.3) and "suspicion" in self._faults))
        elif case == "node" and self._settings.reaches("state") and self._odds(0.6):
            self._block(f"n{len(run.nodes) + 1}", ANY, ms)
            run.make(Join())
        else:
            self._block(sender, ANY if case == "node" else self._pick(dests), ms)
        self._multicast(sender)
        self._request()
