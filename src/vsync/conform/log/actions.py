"""The parts that the episodes of a log are made of: requests, faults, and waiting for the step that they are to hit.

The adversary knows nothing of the program's protocol. It takes the node that applies an entry first for the leader,
and a new kind of step that a node takes of its own accord for a round of an election.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from msgspec import UNSET

from vsync.conform.levels import Settings
from vsync.conform.log.run import LogRun
from vsync.conform.moves import (
    ANY,
    MS_MAX,
    AddNode,
    Commit,
    Compact,
    Crash,
    Delay,
    Drop,
    Duplicate,
    Heal,
    Lose,
    Move,
    Partition,
    Propose,
    Read,
    RemoveNode,
    Reorder,
    Restart,
    Wait,
)
from vsync.conform.novelty import TO_SEVERAL, Knowledge, Observations, Signature, signature_of
from vsync.conform.protocol import Packet, Store
from vsync.conform.run import Step
from vsync.conform.strategies.aiming import SHORT_MS
from vsync.conform.strategies.choices import Choices


class LogActions(Choices):
    """The part of a `LogAdversary` that makes moves.

    Attributes:
        observed: What the run has shown.
    """

    _run: LogRun

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, seed: bytes) -> None:
        self.observed = Observations()
        self._knowledge, self._chance = knowledge, Random(seed)
        self._features, self._faults = settings.used_features(features), settings.possible_faults(features)
        self._longest_ms = min(settings.patience_ms, MS_MAX)
        self._tick_ms = min(knowledge.timeouts_ms()[0], self._longest_ms)
        self._election_ms = min(knowledge.timeouts_ms()[-1], self._longest_ms)  # until an election has been seen
        self._cut_until_ms = 0
        self._changes_members = False

    # -- Time -----------------------------------------------------------------------------------

    def _wait(self, ms: float) -> None:
        if ms >= 1:
            self._run.make(Wait(self._ms(ms)))

    def _ms(self, ms: float) -> int:
        return max(1, min(round(ms), self._longest_ms))

    def _any_ms(self) -> int:
        """Choose a time on the scale of a packet, of a heartbeat or of an election."""
        scale = self._pick((self._pick(SHORT_MS), self._tick_ms, self._election_ms))
        return self._ms(scale * self._pick((0.5, 1, 1.5, 2.5)))

    def _watch(self, ms: float, is_target: Callable[[Step, Signature, int], bool]) -> Step | None:
        """Let time pass up to a step. `is_target` also gets its signature, and how often its node has had that."""
        seen = Counter[tuple[str, Signature]]()

        def sees(step: Step) -> bool:
            if (signature := signature_of(step)) is None:
                return False
            seen[step.node, signature] += 1
            if is_hit := is_target(step, signature, seen[step.node, signature]):
                self.observed.aimed_at.append(signature)
            return is_hit

        self._run.watch(Wait(self._ms(ms)), sees)
        return self._run.paused

    def _await_any_step(self, ms: float, eagerness: float) -> Step | None:
        """Let time pass, and perhaps stop at a step. Rare kinds of steps are as likely as heartbeats."""
        worth = self._knowledge.worth
        return self._watch(ms, lambda step, signature, times: self._odds(eagerness * worth(signature) / times**2))

    def _await_round(self, among: Sequence[str], number: int, *, must_store: bool = False) -> Step | None:
        """Let time pass until one of these nodes begins a round, such as a request for votes or a first append."""
        rounds: set[frozenset[str]] = set()

        def is_target(step: Step, signature: Signature, times: int) -> bool:
            is_unasked = TO_SEVERAL in signature[1] or (signature[0].startswith("timer") and self._dests(step))
            if step.node in among and is_unasked and ("store" in signature[1] or not must_store):
                rounds.add(signature[1])
            return len(rounds) == number

        return self._watch(max(3 * self._election_ms, self._longest_ms / 3), is_target)

    # -- Nodes ----------------------------------------------------------------------------------

    def _others(self, *nodes: str) -> list[str]:
        return [name for name in self._run.members() if name not in nodes]

    def _node(self) -> str:
        """Choose a node, with a bias for the leader."""
        return self._run.leader if self._odds(0.4) else self._pick(self._run.running() or [self._run.leader])

    def _minority_with(self, node: str) -> list[str]:
        """Choose a minority around a node, mostly as large as it can be."""
        room = (len(self._run.members()) - 1) // 2 - 1
        return [node, *self._some(self._others(node), max(room, 0) if self._odds(0.6) else 0)]

    def _dests(self, step: Step) -> list[str]:
        """Return the receiver of each packet of a step."""
        return [each.dest for each in step.outputs if type(each) is Packet and each.dest != step.node]

    # -- Requests -------------------------------------------------------------------------------

    def _commit(self, nodes: Sequence[str] = (), count: int = 1) -> None:
        """Get entries acknowledged. If that takes an election, it shows how long one takes."""
        run = self._run
        for _ in range(count):
            began_ms = run.now_ms
            run.make(Commit(tuple(nodes), self._ms(max(3 * self._election_ms, self._longest_ms / 2))))
            took_ms = run.now_ms - began_ms
            if took_ms >= self._longest_ms / 2:
                return
            if took_ms > 4 * self._tick_ms and self._election_ms < took_ms / 2:
                self._election_ms = took_ms

    def _propose(self, node: str, count: int) -> None:
        for _ in range(count):
            self._run.make(Propose(node))

    def _change_members(self, node: str) -> None:
        """In the episodes that do so, ask a node to add or to remove another, or to remove itself."""
        if not self._changes_members:
            return
        members = self._run.members()
        if len(members) < 3 or self._odds(0.6 if len(members) < 5 else 0.2):
            self._run.make(AddNode(node))
        else:
            self._run.make(RemoveNode(node, node if self._odds(0.3) else self._pick(members)))

    def _request(self, node: str) -> None:
        """Ask a node for anything."""
        if self._changes_members and self._odds(0.25):
            self._change_members(node)
        else:
            self._make_one_of(Propose(node), Propose(node), Read(node), Compact(node))

    def _compact(self, nodes: Sequence[str]) -> None:
        if "compact" in self._features:
            self._wait(self._pick((0, 2, 2 * self._tick_ms)))  # followers may then have applied more
            for node in nodes if self._odds(0.5) else [self._run.leader]:
                self._run.make(Compact(node))
            self._wait(self._pick((0, 3, 3)) * self._tick_ms)  # a library may do it in the background

    # -- Faults ---------------------------------------------------------------------------------

    def _make_one_of(self, *moves: Move) -> None:
        if possible := [move for move in moves if self._run.allows(move)]:
            self._run.make(self._pick(possible))

    def _cut_ms(self) -> int:
        """Return the length of a fault that lasts until `_heal`. Packets that are only held cannot be healed early."""
        ms = self._longest_ms if "loss" in self._faults else self._ms(4 * self._election_ms)
        self._cut_until_ms = max(self._cut_until_ms, self._run.now_ms + ms)
        return ms

    def _cut(self, side: Sequence[str]) -> None:
        """Separate nodes from the others until `_heal`."""
        if "partition" in self._faults:
            is_noticed = "connections" in self._features and "loss" in self._faults and self._odds(0.6)
            self._run.make(Partition(tuple(sorted(side)), self._cut_ms(), is_noticed))
            return
        for inside in side:
            for outside in self._others(*side):
                self._cut_link(inside, outside)
                self._cut_link(outside, inside)

    def _cut_link(self, source: str, dest: str) -> None:
        self._run.make((Lose if "loss" in self._faults else Delay)(source, dest, self._cut_ms()))

    def _heal(self) -> None:
        if self._run.now_ms < self._cut_until_ms:
            if "loss" in self._faults:
                self._run.make(Heal())
            else:
                self._wait(self._cut_until_ms - self._run.now_ms)
        self._cut_until_ms = 0

    def _fail(self, node: str, ms: int = 0) -> None:
        """A node restarts, or now and then crashes for good; in the middle of its step, if the run has paused there."""
        when: Any = "now"
        step, reaching, lost, after_packets = self._run.paused, [], 1, 0
        if step and step.node == node and self._odds(0.7):
            when, dests = self._pick(sorted(step.moments)), sorted({*self._dests(step)})
            reaching = dests if when == "store" else self._some(dests, self._pick((0, 1, 1, 2)))
            if when == "store":
                lost = self._chance.randint(1, sum(type(each) is Store for each in step.outputs))
            if reaching and len(self._dests(step)) > len(dests):  # it may have sent some of the pieces of a snapshot
                after_packets = self._chance.randint(1, len(self._dests(step)))
        reached, ms = tuple(sorted(reaching)), ms or self._pick((1, 1, self._any_ms()))
        if "restart" in self._features and self._odds(0.95):
            self._run.make(Restart(node, when, reached, ms, lost, after_packets or UNSET))
        elif self._odds(0.5):
            self._run.make(Crash(node, when, reached, after_packets=after_packets or UNSET))

    def _fail_amid_a_proposal(self, node: str) -> None:
        """No run pauses at the step of a request, so a crash in it has to be due beforehand."""
        reached = tuple(self._some(self._others(node), 1))
        self._run.make((Restart if "restart" in self._features else Crash)(node, "send", reached))
        self._run.make(Propose(node))

    def _disturb(self, step: Step, dest: str = "") -> None:
        """Hit the step at which the run has paused, or what it sends to `dest`, with any fault."""
        dests = self._dests(step)
        if not dests or self._odds(0.25):
            self._fail(step.node)
            return
        dest = dest if dest in dests else self._pick(dests)
        link, ms = (step.node, dest), self._any_ms()
        drop = Drop(*link, self._chance.randrange(dests.count(dest)))
        if dests.count(dest) > 1 and "loss" in self._faults and self._odds(0.5):  # perhaps the pieces of a snapshot
            self._run.make(drop)
        else:
            lasting = self._pick((link, link, (dest, step.node), (dest, ANY)))  # or it hits the answers
            once = (drop, Reorder(*link, ms), Duplicate(*link, ms))
            self._make_one_of(*once, Delay(*lasting, ms), Delay(*lasting, ms), Lose(*lasting, ms))
