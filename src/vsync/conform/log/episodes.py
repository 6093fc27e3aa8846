"""The adversary that composes a random run of a replicated log.

A run has one or more episodes. An episode consists of a few turns (see `vsync.conform.strategies.turns`), and an ending
that reveals any damage that the turns have done.
"""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import Final

from vsync.conform.levels import Settings
from vsync.conform.log.actions import STEPS_ENOUGH, LogActions
from vsync.conform.log.run import LogRun
from vsync.conform.moves import ANY, Crash, Delay, Propose, Restart, Settle, Wait
from vsync.conform.run import Step
from vsync.conform.strategies import Draw
from vsync.conform.strategies.novelty import Knowledge

SIZES: Final = (3, 3, 3, 3, 3, 3, 3, 4, 5, 5)
TURN_COUNTS: Final = (1, 1, 2, 2, 3, 3, 3, 3, 4, 5)
RIVALS_SHARE: Final = 0.2
"""The share of short episodes that stage an election with two rival candidates, instead of the usual turns."""
TURNS_ENOUGH: Final = 2
"""Once a run has had this many turns of faults, it gets no further episode. Short runs are cheap, and shrink well."""


class LogAdversary(LogActions):
    """Chooses the requests and faults of one random run of a replicated log, while it watches the program.

    Attributes:
        beginning: The scenario to play first. Then call `continue_run`.
    """

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        super().__init__(settings, features, knowledge, draw)
        self.beginning = self._rare_beginning() or self._new_beginning(self._pick(SIZES))

    def continue_run(self, run: LogRun) -> None:
        """Make the run's episodes of requests and faults. The final check of progress is left to the run itself."""
        self._run, turns = run, 0
        if self.beginning.moves:
            self._cut_until_ms = run.calm_ms()
        else:
            self._commit(count=self._pick((1, 1, 1, 2, 4)))
            self._wait(self._pick((0, 3, 3)))
        self._learn_from_the_first_entry()
        can_vote_twice = "restart" in self._features and {"crash", "delay"} <= {*self._faults}
        for number, seed in enumerate(self._seeds):
            if turns >= TURNS_ENOUGH or (number and (self._has_had_enough() or len(self._nodes()) < 3)):
                break
            self._chance = Random(seed)
            if number:
                run.make(Settle())
            count = 1 if number or self.beginning.moves else self._pick(TURN_COUNTS)
            turns += count + bool(self.beginning.moves)
            if can_vote_twice and count < 3 and not run.paused and self._odds(RIVALS_SHARE):
                self._vote_twice()
                self._heal()
                continue
            self._choose_requests()
            self._take_turns(count)
            self._end_episode()
        if "restart" in self._features and self._odds(0.2):  # what is stored wrongly shows only after a restart
            self._wait(self._pick((0, 2, self._tick_ms)))
            for node in self._some(run.running(), self._pick((2, len(run.nodes), len(run.nodes)))):
                run.make(Restart(node))

    def _has_had_enough(self) -> bool:
        return self._run.has_failed or len(self._run.steps) > STEPS_ENOUGH

    def _end_episode(self) -> None:
        """End an episode by reconnecting the nodes that were cut off, so that they have to catch up.

        Sometimes another node first crashes for good, so that the returning nodes are needed for a majority.
        """
        ending = self._weighted({"work": 4, "crash": 3, "at once": 2})
        if ending == "work" or (ending == "crash" and self._odds(0.2)):
            self._advance("none")
            self._work_apart()
        elif self._odds(0.6 if ending == "crash" else 0.3):
            self._advance("round")
        if ending == "crash":
            self._run.make(Crash(self._pick([*self._others(*self._lost), self._any_node()])))
        self._heal()
        if self._odds(0.8 if ending == "work" else 0.2):
            self._advance("none")
            if self._odds(0.4):
                self._rush()
        self._is_recovering = False

    def _vote_twice(self) -> None:
        """Stage an election that tests whether nodes remember their votes across a restart.

        Two candidates stand in the same election. The voters restart between the two requests for their votes, and both
        candidates then get proposals. Ordinary turns seldom produce this, because a node that is cut off soon campaigns
        for a later term than the others.
        """
        run, leader = self._run, self._run.leader
        self._wait(2 * self._tick_ms)  # so that the logs are equal, and anybody may win
        run.make(Restart(leader))
        self._wait(2)
        if (step := self._await_candidate(run.members())) is None:
            return
        first, late_ms = step.node, self._ms(self._election_ms * self._pick((0.3, 0.5, 0.7)))
        due_ms = run.now_ms + late_ms
        run.make(Delay(first, ANY, late_ms))
        step = self._await_candidate(self._others(first))
        if step is None or run.now_ms + 4 > due_ms:
            return
        second = step.node
        self._cut_link(second, first)
        self._cut_link(first, second)
        self._wait(1)
        # If the voters got entries from the winner, they would refuse the other for its shorter log.
        run.make(Delay(second, ANY, self._ms(due_ms - run.now_ms + 2 * self._tick_ms)))
        for voter in self._others(first, second):
            run.make(Restart(voter))
        self._wait(due_ms - run.now_ms + 4)
        for node in (first, second):
            run.make(Propose(node))
        self._wait(6 * self._tick_ms)

    def _await_candidate(self, among: Sequence[str]) -> Step | None:
        """Let time pass until a node in ``among`` asks for votes, and return that step, or None if no node does.

        The step must send to several nodes. If the program uses stable storage, the step must also store something,
        since it is otherwise only a pre-vote.
        """
        stores = any("store" in step.moments for step in self._run.steps)

        def asks(step: Step) -> bool:
            return step.node in among and len(self._dests(step)) > 1 and ("store" in step.moments or not stores)

        self._run.watch(Wait(self._ms(max(3 * self._election_ms, self._longest_ms / 3))), asks)
        return self._run.paused
