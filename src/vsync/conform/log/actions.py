"""Adapts the general search of `vsync.conform.strategies.turns` to a replicated log.

This defines the requests, the partitions, and how to recognize the end of a recovery. The adversary knows nothing of
the program's protocol. It assumes that the first node to apply an entry is the leader.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Final

from vsync.conform.levels import Settings
from vsync.conform.log.run import LogRun
from vsync.conform.moves import (
    ANY,
    MS_MAX,
    AddNode,
    Commit,
    Compact,
    Delay,
    Heal,
    Lose,
    Partition,
    Propose,
    Read,
    RemoveNode,
    Wait,
    node_names,
)
from vsync.conform.protocol import Apply, Ok, Packet
from vsync.conform.run import Step
from vsync.conform.strategies.novelty import TO_SEVERAL, Knowledge, Signature, signature_of
from vsync.conform.strategies.turns import Sees, Turns
from vsync.conform.strategies.watching import SHORT_MS, Draw

BACKLOGS: Final = (12, 12, 30, 70)
"""The sizes of a burst of proposals. Most libraries need several messages to replicate so many entries."""
STEPS_ENOUGH: Final = 1_500
"""Once a run has this many steps, the adversary starts no further turn of faults."""
NODES_ENOUGH: Final = 5
ROUTINE: Final = 2
"""How often a node must answer the same kind of packet, with nothing new between, for a recovery to count as over."""


class LogActions(Turns):
    """The base class of `LogAdversary` that makes the individual requests and faults of a log's run."""

    _run: LogRun
    _relay_share = 0.15
    _other_requesters = (0, 0, 0, 0, 1)

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        super().__init__(settings, features, knowledge, draw)
        self._longest_ms = self._ms(MS_MAX)
        self._tick_ms = self._ms(self._timeouts_ms[0])
        self._election_ms = self._ms(self._timeouts_ms[-1])  # until an election has been seen
        self._cut_until_ms = 0
        self._work: set[str] = set()  # the names of the packets by which a leader spreads an entry
        # The nodes that have begun another kind of round since they last spread an entry.
        self._candidates: set[str] = set()
        self._requests: list[Callable[[str], None]] = [self._propose]
        self._grows = False  # whether most changes of this episode add a node
        self._backlog = self._pick(BACKLOGS) if self._odds(0.05) else 0

    # -- Time -----------------------------------------------------------------------------------

    def _lasting_ms(self) -> int:
        return self._ms(
            self._pick((self._tick_ms, self._tick_ms, self._election_ms)) * self._pick((0.5, 0.5, 1, 1.5, 2.5))
        )

    def _let_work(self, sees: Sees, *, is_brief: bool) -> Step | None:
        repeats, last_ms = Counter[tuple[str, Signature]](), dict[tuple[str, Signature], int]()
        is_hit, last_step = False, len(self._run.steps) + STEPS_ENOUGH

        def ends(step: Step) -> bool:
            nonlocal is_hit
            if (signature := signature_of(step, by_name=True)) is None:
                return False
            is_hit, key = sees(step, signature), (step.node, signature)
            if not self._work.isdisjoint(signature[1]):
                self._candidates.discard(step.node)
            elif TO_SEVERAL in signature[1]:
                self._candidates.add(step.node)
            if step.node not in self._lost:
                if key not in last_ms or "store" in signature[1]:
                    repeats.clear()
                repeats[key] += step.sent_in >= 0 and step.at_ms > last_ms.get(key, 0) + SHORT_MS[-1]
                last_ms[key] = step.at_ms
            return is_hit or repeats[key] >= ROUTINE or len(self._run.steps) > last_step

        ms = self._tick_ms + SHORT_MS[-1] if is_brief else max(2.5 * self._election_ms, self._longest_ms / 3)
        self._run.watch(Wait(self._ms(ms)), ends)
        return self._run.paused if is_hit else None

    def _learn_from_the_first_entry(self) -> None:
        """Learn from the run's first commit how long an election takes, and which packets a leader sends for an entry.

        Every run begins with a `Commit`, so this can be called right after it.
        """
        run = self._run
        self._time_an_election(run.made[1].at_ms if run.made[1:] else run.now_ms)
        first = next((each for each in run.requests.values() if each.answer == "ok"), None)
        sent = dict[str, set[str]]()
        for step in run.steps[first.step :] if first else ():
            if "deliver" in step.moments:
                self._work = sent.get(step.node, set())
                return
            if names := {each.name for each in step.outputs if type(each) is Packet}:
                sent[step.node] = names

    def _takes_over(self, step: Step, signature: Signature) -> bool:
        return step.node in self._candidates and TO_SEVERAL in signature[1] and not self._work.isdisjoint(signature[1])

    def _decides(self, step: Step) -> bool:
        run = self._run
        if any(type(each) is Apply and each.index > len(run.log.entries) for each in step.outputs):
            return True
        answered = (run.requests.get(each.id) for each in step.outputs if type(each) is Ok)
        return any(request and request.is_open and request.node == step.node for request in answered)

    # -- Nodes ----------------------------------------------------------------------------------

    def _nodes(self) -> list[str]:
        return self._run.possible_members()

    def _head(self) -> str:
        return self._run.leader

    def _requester(self) -> str:
        return self._head() if self._odds(0.8) else self._any_node()

    # -- Requests -------------------------------------------------------------------------------

    def _choose_requests(self) -> None:
        """Choose at random which kinds of requests the next episode makes, and how often."""
        self._requests = [self._propose] * 3
        if "read" in self._features:
            self._requests += [self._read] * self._pick((0, 1, 4))
        if "compact" in self._features:
            self._requests += [self._compact] * self._pick((0, 1, 1))
        if "membership" in self._features:
            self._requests += [self._change_members] * self._pick((0, 0, 0, 0, 0, 2, 4, 12))
            self._grows = self._odds(0.7 if len(self._run.members()) <= 3 else 0.25)

    def _ask(self, node: str) -> None:
        for _ in range(self._pick((1, 1, 1, 2, 2, 3))):
            self._pick(self._requests)(node)

    def _propose(self, node: str) -> None:
        count = 1
        if self._backlog and node == self._head() and self._odds(0.5):
            count, self._backlog = self._backlog, 0
        for _ in range(count):
            self._run.make(Propose(node))

    def _read(self, node: str) -> None:
        self._run.make(Read(node))

    def _compact(self, node: str) -> None:
        self._run.make(Compact(node))

    def _change_members(self, node: str) -> None:
        """Ask ``node`` to add a new member or to remove a member, at random.

        The member to remove is ``node`` itself, any member, or a member that ``node`` cannot reach.
        """
        members = self._run.members()
        if len(members) < 3 or self._odds(0.85 if self._grows else 0.15):
            if len(self._run.nodes) < NODES_ENOUGH or self._odds(0.2):
                self._run.make(AddNode(node))
            else:
                self._propose(node)
            return
        beyond = [name for name in members if (name in self._lost) != (node in self._lost)] or members
        self._run.make(RemoveNode(node, self._pick(self._pick(([node], members, beyond, beyond)))))

    def _commit(self, nodes: Sequence[str] = (), count: int = 1) -> None:
        """Propose entries at ``nodes``, or at all members, until ``count`` entries are acknowledged or one times out.

        If a commit needs an election, its duration updates the estimate of how long elections take.
        """
        run = self._run
        for _ in range(count):
            began_ms = run.now_ms
            # After a recovery, an acknowledgement that takes long will mostly never come.
            ms = max(1.5 * self._election_ms, self._longest_ms / (8 if nodes else 2))
            run.make(Commit(tuple(nodes), self._ms(ms)))
            if run.now_ms - began_ms >= self._ms(ms):
                return
            self._time_an_election(run.now_ms - began_ms)

    def _time_an_election(self, took_ms: int) -> None:
        if took_ms > 4 * self._tick_ms and self._election_ms < took_ms / 2:
            self._election_ms = took_ms

    def _move_on(self) -> None:
        if self._run.now_ms < self._cut_until_ms:
            self._work_apart()
            if self._odds(0.5):
                self._heal()
                self._is_recovering = True
        elif self._lost:
            self._lost = ()
            self._commit()

    def _work_apart(self) -> None:
        """Give work to both sides while some nodes are cut off from the rest.

        The connected nodes commit entries, and may change their membership and compact their logs. The nodes that are
        cut off get reads and other requests too.
        """
        others = self._others(*self._lost)
        self._commit(others, self._pick((1, 1, 1, 2, 3)))
        if self._odds(0.5):
            self._ask(self._head())
        for node in self._lost:
            self._read(node)
            if self._odds(2 * self._rates.redeliveries):
                self._redeliver(node)
            if self._change_members in self._requests:  # this side may have a majority of other members
                self._propose(node)
            elif self._odds(self._rates.requests):
                self._ask(node)
        self._wait(self._lasting_ms() if self._odds(0.12) else 5)
        if self._compact in self._requests and self._odds(0.8):
            for node in others if self._odds(0.6) else [self._head()]:
                self._compact(node)
            self._wait(self._pick((0, 0, 0, 2)) * self._tick_ms)  # a library may do it in the background
            self._commit(others, self._pick((0, 0, 1, 2)))

    # -- Faults ---------------------------------------------------------------------------------

    def _confine(self, node: str, witnesses: Sequence[str]) -> None:
        if "loss" in self._faults and any(name in self._lost for name in witnesses):
            self._heal()
        for dest in self._others(node, *witnesses) if witnesses else [ANY]:
            self._cut_link(node, dest)

    def _lose(self, victims: Sequence[str]) -> None:
        self._is_recovering = True
        if not victims:  # whatever links are cut stay so
            return
        if "loss" in self._faults:
            self._heal()
        self._lost = victims
        can_cut = bool({"partition", "loss", "delay"} & {*self._faults})
        way = self._weighted(
            {"cut": 50 if self._is_pursuit else 14, "mute": 1, "pause": 1, "restart": 4 * self._rates.restarts}
        )
        if way == "restart" or not can_cut:
            for node in victims:
                self._interrupt(node)
            self._lost = ()
        elif way == "pause" and "delay" in self._faults:
            ms = self._ms(self._election_ms * self._pick((1, 2, 3)))
            self._cut_until_ms = max(self._cut_until_ms, self._run.now_ms + ms)
            self._run.make(Delay(ANY, victims[0], ms))
            self._wait(self._pick((0, 1)))  # the answers to its last packets are then held back
            self._run.make(Delay(victims[0], ANY, ms))
            self._lost = victims[:1]
        elif way == "mute":
            for node in victims:
                self._cut_link(node, ANY)
        elif self._change_members in self._requests and self._grows and self._odds(0.65):
            # A majority of the first members is one side. The other has all added nodes, also those still to come.
            founders = node_names(self._run.scenario.nodes)
            minority = [name for name in victims if name in founders][: (len(founders) - 1) // 2]
            side = [name for name in founders if name not in minority]
            self._lost = self._others(*side)
            self._cut(side)
        else:
            self._cut(victims)

    def _cut_ms(self) -> int:
        """Return the duration for a new network fault that is meant to last until `_heal` is called.

        This also records when the fault ends. If the test has no packet loss, the duration is just a few elections,
        because a fault that only delays packets cannot be ended early.
        """
        ms = self._longest_ms if "loss" in self._faults else self._ms(4 * self._election_ms)
        self._cut_until_ms = max(self._cut_until_ms, self._run.now_ms + ms)
        return ms

    def _cut(self, side: Sequence[str]) -> None:
        """Cut the nodes in ``side`` off from all other nodes, until `_heal` is called."""
        if "partition" in self._faults:
            is_noticed = "connections" in self._features and "loss" in self._faults and self._odds(0.6)
            self._run.make(Partition(tuple(sorted(side)), self._cut_ms(), is_noticed))
            return
        for inside in side:
            for outside in self._others(*side):
                self._cut_link(inside, outside)
                self._cut_link(outside, inside)

    def _cut_link(self, source: str, dest: str) -> None:
        if {"loss", "delay"} & {*self._faults}:
            self._run.make((Lose if "loss" in self._faults else Delay)(source, dest, self._cut_ms()))

    def _heal(self) -> None:
        if self._run.now_ms < self._cut_until_ms:
            if "loss" in self._faults:
                self._run.make(Heal())
            else:
                self._wait(self._cut_until_ms - self._run.now_ms)
        self._cut_until_ms, self._lost = 0, ()
