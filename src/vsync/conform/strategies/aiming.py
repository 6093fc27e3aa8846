"""Chooses the step, the node and the duration of each fault in the run of a group.

Later faults prefer the few nodes that know what the others have missed (Alvaro et al. 2015, Lineage-driven Fault
Injection).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any, TypeVar

from vsync.conform.levels import Settings
from vsync.conform.moves import (
    ANY,
    MS_MAX,
    Moment,
    Settle,
    Wait,
)
from vsync.conform.run import Run, Step
from vsync.conform.strategies.faults import Faults
from vsync.conform.strategies.novelty import TO_SEVERAL, Knowledge, Signature, is_request, signature_of
from vsync.conform.strategies.watching import Draw

T = TypeVar("T")


class Aiming(Faults):
    """The base class of `Adversary` that lets time pass, and chooses the step, node and duration of each fault."""

    _run: Run

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        super().__init__(settings, features, knowledge, draw)
        self._primitives: Sequence[Any] = settings.used_primitives(features)
        self._mix: Sequence[Any] = self._primitives
        self._focus: list[str] = []  # the nodes that the latest faults were about
        self._decision: Moment = "install" if settings.reaches("views") else "deliver"
        self._keeps_majority = True
        self._leader = "n1"  # the last node that a packet or timer has caused to send to several
        self.observed.expense = knowledge.next_costly_kind()

    # -- Watching the program -------------------------------------------------------------------

    def _watch(self, move: Wait | Settle, eagerness: float) -> bool:
        """Let time pass with ``move``, and possibly pause at a random step, so that a fault can hit that step.

        Return whether the run has paused. A higher ``eagerness`` makes a pause more likely, and 0 means never. The
        first step of each kind is much more likely to be chosen than its repetitions.
        """
        run, knowledge, seen = self._run, self._knowledge, Counter[Signature]()
        news_ms = run.now_ms

        def is_target(step: Step) -> bool:
            nonlocal news_ms
            if (signature := signature_of(step)) is None:
                return False
            seen[signature] += 1
            self._follow(step, signature)
            if seen[signature] == 1:
                if signature[0].startswith("timer"):
                    self.observed.silences.setdefault(signature, step.at_ms - news_ms)
                news_ms = step.at_ms
            elif seen[signature] > len(run.nodes):
                return False
            if not eagerness:
                return False
            if is_hit := self._odds(eagerness * knowledge.worth(signature) * (1 if seen[signature] == 1 else 0.15)):
                self.observed.aimed_at.append(signature)
            return is_hit

        return run.watch(move, is_target)

    def _await_round(self, move: Wait | Settle, number: int, among: Sequence[str] = ()) -> Step | None:
        """Let time pass until a given round of an agreement protocol begins, and pause there. Return the step, or None.

        ``number`` counts the rounds from 1. The run pauses earlier if a node decides. At levels with views, to decide
        is to install a view, and at other levels it is to deliver a message. If ``among`` is not empty, only the steps
        of those nodes count.

        A round is recognized as a new kind of step that sends to several nodes and delivers nothing. If the program
        supports restarts, the step must also store something.
        """
        seen = set()
        needed = {TO_SEVERAL, "store"} if "restart" in self._features else {TO_SEVERAL}

        def is_target(step: Step) -> bool:
            if (among and step.node not in among) or (signature := signature_of(step)) is None:
                return False
            if needed <= signature[1] and "deliver" not in signature[1]:
                seen.add(signature[1])
            return len(seen) == number or self._decision in signature[1]

        self._run.watch(move, is_target)
        return self._run.paused

    def _wait(self, ms: int) -> None:
        if ms > 0:
            self._watch(Wait(min(ms, MS_MAX)), eagerness=0)

    def _follow(self, step: Step, signature: Signature) -> None:
        """Observe one step of the program, in order to guess which node is the leader.

        A node is taken for the leader if a packet or a timer makes it send to several nodes. ``signature`` summarizes
        the step's input and outputs. The base class records the signature, so that later runs can start from rare
        steps.
        """
        super()._follow(step, signature)
        if TO_SEVERAL in signature[1] and not is_request(signature):
            self._leader = step.node

    # -- Choices --------------------------------------------------------------------------------

    def _is_alive(self) -> bool:
        return self._run.was_progress_due and not self._run.stuck

    def _nodes(self) -> list[str]:
        return self._run.application.running()

    def _head(self) -> str:
        """Return the node that is probably the leader.

        At levels with views, this is the oldest running node. At other levels, it is the node that last acted like a
        leader.
        """
        nodes = self._nodes() or [*self._run.nodes]
        return self._leader if self._leader in nodes and not self._settings.reaches("views") else nodes[0]

    def _node(self) -> str:
        """Choose a random node for the next fault or request.

        The node of the paused step is preferred, and then the nodes that recent faults involved. Otherwise any node may
        be chosen, with a bias for the leader.
        """
        nodes, step = self._nodes() or [*self._run.nodes], self._run.paused
        if step and self._odds(0.6):
            return step.node
        focus = [name for name in self._focus if name in nodes]
        return self._pick(
            focus if focus and self._odds(0.6) else [nodes[0], *[self._leader] * (self._leader in nodes), *nodes]
        )

    def _target(self) -> tuple[str, list[str]]:
        """Choose a sender whose packets the next fault will hit, and return that sender and the possible receivers.

        If the run is paused at a step that sends packets, these are usually the step's node and its destinations.
        """
        step = self._run.paused
        if step and self._odds(0.85) and (dests := self._dests(step)):
            return step.node, dests
        sender = self._node()
        return sender, self._others(sender) or [ANY]

    def _witnesses(self, dests: list[str]) -> list[str]:
        """Choose which of the nodes in ``dests`` still receive a step's packets: none, one, or all but one.

        The oldest node is usually left out, because it may take over as leader.
        """
        count = min(self._pick((0, 1, 1, 1, 1, len(dests))), max(len(dests) - 1, 0))
        return sorted(self._some(dests[1:] if self._odds(0.6) else dests, count))

    def _lasting_ms(self, timeout_ms: int = 0) -> int:
        """Return a random duration for a fault that is long enough for a timeout of the program to expire.

        ``timeout_ms`` is that timeout. By default, one of the program's timeouts is chosen at random. The duration
        never exceeds the test's `patience_ms`.
        """
        longest_ms = min(self._settings.patience_ms, MS_MAX)
        slowest = [] if self._settings.reaches("views") else self._timeouts_ms[-1:] * 2  # it may detect failures
        timeout_ms = timeout_ms or self._pick([*self._timeouts_ms, *slowest])
        return min(int(timeout_ms * self._pick((1.5, 2, 3))), longest_ms)

    def _round_robin(self, question: str, options: Sequence[T]) -> T:
        """Return the next of ``options`` in round-robin order, which continues across runs and seeds.

        ``question`` names the choice, and each name has its own position. For a choice that is seldom made, drawing at
        random would leave some options untried.
        """
        self.observed.questions.append(question)
        return options[(self._knowledge.turn(question) + self.observed.questions.count(question)) % len(options)]
