"""How the search composes a run of a log.

Each episode has the shape of a kind of bug that Raft and Paxos libraries have had, and that random faults seldom give.
Within that shape, the nodes, the steps that are hit and the faults are random. One more episode is nothing but random.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random
from typing import Final

from vsync.conform.levels import Settings
from vsync.conform.log.actions import LogActions
from vsync.conform.log.run import LogRun
from vsync.conform.moves import ANY, Compact, Crash, Delay, Partition, Propose, Read, Restart, Scenario, Settle
from vsync.conform.novelty import Knowledge, Signature
from vsync.conform.protocol import Store
from vsync.conform.run import Step
from vsync.conform.strategies import Draw

SIZES: Final = (3, 3, 3, 3, 3, 4, 5, 5)
EPISODE_COUNTS: Final = (1, 1, 2, 2, 3)
"""Short runs are cheap, and shrink well."""
BACKLOG: Final = 30
"""So many entries at once take most libraries several messages."""
STEPS_ENOUGH: Final = 1_500
"""A run with so many steps gets no further episode."""


class LogAdversary(LogActions):
    """Makes the moves of one run.

    Attributes:
        beginning: The scenario to play first. Then call `continue_run`.
    """

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        super().__init__(settings, features, knowledge, draw[0] + draw[1])
        seeds = [b"%b %d %b" % (draw[0], *each) for each in enumerate(draw[1:])]  # many blocks are all zeros
        self._seeds = seeds[: self._pick(EPISODE_COUNTS)]
        self.beginning = Scenario(settings.nodes or self._pick(SIZES), ())

    def continue_run(self, run: LogRun) -> None:
        """Play the episodes. The run then settles by itself."""
        self._run = run
        for number, seed in enumerate(self._seeds):
            if run.has_failed or len(run.steps) > STEPS_ENOUGH:
                break
            self._chance = Random(seed)
            self._changes_members = "membership" in self._features and self._odds(0.3)
            if number and self._odds(0.3):
                run.make(Settle())
            else:
                self._commit(count=self._pick((1, 1, 2, 4)))
            self._choose_episode()()
            self._heal()
        if "restart" in self._features and self._odds(0.3):  # what is stored wrongly shows only after a restart
            self._wait(self._pick((0, 2, self._tick_ms)))
            for node in self._some(run.running(), self._pick((2, len(run.nodes), len(run.nodes)))):
                run.make(Restart(node))

    def _choose_episode(self) -> Callable[[], None]:
        can_cut = bool({"partition", "loss", "delay"} & {*self._faults})
        can_restart = "restart" in self._features and "crash" in self._faults
        weights = {
            self._depose_the_leader: 5 * can_cut,
            self._leave_a_follower_behind: 3 * can_cut,
            self._need_a_lagging_voter: 1.5 * (can_cut and "crash" in self._faults),
            self._rotate_leaders: 4 * can_cut,
            self._vote_twice: 2 * (can_restart and "delay" in self._faults),
            self._forget_an_entry: 1.5 * (can_restart and can_cut),
            self._reconfigure: 3 * ("membership" in self._features),
            self._mix_at_random: 4,
        }
        return self._chance.choices([*weights], [*weights.values()])[0]

    def _depose_the_leader(self) -> None:
        """A partitioned leader takes proposals and reads, while the others elect a new one and move on."""
        run, leader = self._run, self._run.leader
        side, late_until_ms = self._minority_with(leader), 0
        if self._odds(0.4):
            self._request(leader)
            if "delay" in self._faults and self._odds(0.4):  # the answers then seem to confirm that it still leads
                run.make(Delay(ANY, leader, ms := self._ms(self._election_ms * self._pick((2, 3)))))
                late_until_ms = run.now_ms + ms
            self._await_any_step(self._pick((2, 4, self._tick_ms)), 0.4)
        self._cut(side)
        self._propose(leader, self._pick((0, 1, 1, 2, 4)))
        self._change_members(leader)
        self._commit(majority := self._others(*side), self._pick((1, 1, 2, 3)))
        for node in side:
            run.make(Read(node))
        self._wait(late_until_ms - run.now_ms + self._pick((0, 3)))
        self._move_on(majority)
        if self._odds(0.15):
            self._fail(leader)
        self._heal()
        self._disturb_catching_up(leader)

    def _leave_a_follower_behind(self) -> None:
        """A follower misses entries, which the others may compact."""
        node = self._pick(self._others(self._run.leader))
        if "restart" in self._features and self._odds(0.25):
            self._fail(node, self._ms(12 * self._tick_ms))
        else:
            self._cut([node])
        self._propose(self._run.leader, BACKLOG if self._odds(0.1) else 0)
        self._commit(others := self._others(node), self._pick((1, 2, 3, 6)))
        self._run.make(Read(node))
        self._move_on(others)
        self._heal()
        self._disturb_catching_up(node)

    def _need_a_lagging_voter(self) -> None:
        """A partitioned follower misses entries, and campaigns in vain. Then the leader crashes for good.

        The next leader may need the vote of that follower, which has the highest term but cannot win itself.
        """
        run = self._run
        node = self._pick(self._others(run.leader))
        self._cut([node])
        self._commit(self._others(node))
        for _ in range(self._pick((0, 2, 3))):
            self._await_round([node], 1)
        run.make(Crash(run.leader))
        if self._odds(0.7):  # the partition ends just as another node campaigns
            self._await_round(self._others(node), 1)

    def _move_on(self, majority: list[str]) -> None:
        """While some nodes are away, the others change their members, compact their logs and commit more."""
        self._change_members(self._run.leader)
        if self._odds(0.7):
            self._compact(majority)
        self._commit(majority, self._pick((0, 0, 1, 2)))

    def _disturb_catching_up(self, node: str) -> None:
        """Faults hit what a lagging node is sent, such as the pieces of a snapshot, and the steps that store it."""
        run, goal = self._run, len(self._run.log.entries)

        def is_target(step: Step, signature: Signature, times: int) -> bool:
            if len(run.lists[node]) >= goal:
                return True
            if step.node == node:
                return not signature[1].isdisjoint(("store", "install", "deliver")) and self._odds(0.4)
            packets = self._dests(step).count(node)
            return packets > 0 and self._odds(0.8 if packets > 1 else 0.3 / times)

        for _ in range(self._pick((0, 1, 1, 2, 3))):
            step = self._watch(2 * self._election_ms, is_target)
            if step is None or len(run.lists[node]) >= goal:
                break
            if step.node != node and self._odds(0.15):  # another leader then has to finish the job
                self._disturb(step, node)
                self._fail(step.node)
            else:
                self._disturb(step, node)
            if self._odds(0.3):  # the snapshot that is in transit becomes outdated
                self._commit(self._others(node))
                run.make(Compact(run.leader))
            if self._odds(0.3):
                self._request(node)

    def _rotate_leaders(self) -> None:
        """One leader after another is stopped in some round, so that each leaves its own entries at a few nodes.

        Figure 8 of the Raft paper (Ongaro and Ousterhout 2014) is such a run.
        """
        run, leader = self._run, self._run.leader
        run.make(Propose(leader))
        if self._odds(0.5):  # it has acknowledged an entry, of whose commit nobody else knows
            self._watch(3 * self._tick_ms, lambda step, signature, times: "deliver" in signature[1])
            self._cut([leader])
            self._wait(1)
        for _ in range(self._pick((1, 2, 3, 4))):
            self._heal()
            self._cut(side := self._minority_with(leader))
            self._propose(leader, self._pick((0, 1, 1, 2)))
            step = self._await_round(self._others(*side), self._pick((1, 2, 2, 3, 3, 4)))
            if step is None:
                break
            leader = step.node
            if self._odds(0.5):
                self._heal()
            if self._odds(0.5):  # its round reaches only some
                for dest in self._some(sorted({*self._dests(step)}), self._pick((1, 2, 4))):
                    self._cut_link(leader, dest)
            for _ in range(self._pick((0, 1, 2, 3))):
                self._wait(self._pick((0, 0, 1, 2)))
                self._make_one_of(Propose(leader), Read(leader))
            self._change_members(leader)
            self._wait(self._pick((0, 1, 2, 3, 4, self._tick_ms)))
        self._commit(self._others(leader))

    def _vote_twice(self) -> None:
        """Two nodes stand in one election. The voters restart between their requests, and both get proposals."""
        run, leader = self._run, self._run.leader
        stores = any(type(each) is Store for step in run.steps for each in step.outputs)
        self._wait(2 * self._tick_ms)  # so that the logs are equal, and anybody may win
        run.make(Restart(leader))
        self._wait(2)
        if (step := self._await_round(run.members(), 1, must_store=stores)) is None:
            return
        first, late_ms = step.node, self._ms(self._election_ms * self._pick((0.3, 0.5, 0.7)))
        due_ms = run.now_ms + late_ms
        run.make(Delay(first, ANY, late_ms))
        step = self._await_round(self._others(first), 1, must_store=stores)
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

    def _forget_an_entry(self) -> None:
        """A bare majority has an entry. Its followers restart, and then elect a leader with those who lack it."""
        run, leader = self._run, self._run.leader
        witnesses = self._some(self._others(leader), len(run.members()) // 2)
        self._cut(self._others(leader, *witnesses))
        if self._odds(0.5):
            for node in witnesses:
                run.make(Restart(node, "store", (leader,), lost=self._pick((1, 1, 2))))
            run.make(Propose(leader))
            self._wait(self._pick((3, self._tick_ms)))
        else:
            self._commit([leader])
            for node in witnesses:
                run.make(Restart(node))
        self._heal()
        self._cut([leader])
        self._commit(self._others(leader))

    def _reconfigure(self) -> None:
        """The members change several times, amid compactions, faults and elections."""
        run, self._changes_members = self._run, True
        for _ in range(self._pick((1, 2, 2, 3))):
            if self._odds(0.4):
                self._compact(run.members())
            known = len(run.nodes)
            for _ in range(self._pick((1, 1, 1, 2))):
                self._change_members(run.leader)
            if self._odds(0.5) and (step := self._await_any_step(2 * self._tick_ms, 0.4)):
                if self._odds(0.5):
                    self._cut(side := self._minority_with(run.leader))
                    self._commit(self._others(*side))
                    self._change_members(run.leader)
                    self._propose(side[0], 1)
                    self._wait(2 * self._tick_ms)
                    self._heal()
                else:
                    self._disturb(step)
            if len(run.nodes) > known:
                self._disturb_catching_up([*run.nodes][-1])
            self._commit()

    def _mix_at_random(self) -> None:
        """Requests and faults hit random steps, and the cluster gets no time to recover between them."""
        run, load = self._run, self._pick((0.3, 0.6, 0.9))
        for _ in range(self._pick((4, 8, 16))):
            if self._odds(load):
                self._request(self._node())
            step = self._await_any_step(self._any_ms(), self._pick((0.2, 0.6)))
            if step and self._odds(0.7):
                self._disturb(step)
            elif self._odds(0.3):
                side = tuple(sorted(self._minority_with(self._node())))
                run.make(Partition(side, self._ms(self._election_ms * self._pick((0.5, 1.5, 2.5)))))
            elif self._odds(0.3):
                self._pick((self._fail, self._fail_amid_a_proposal))(self._node())
