"""How the search chooses the step, the node and the length of a fault in a group.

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
    """The part of an `Adversary` that lets time pass and makes choices."""

    _run: Run

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        super().__init__(settings, features, knowledge, draw)
        self._primitives: Sequence[Any] = settings.used_primitives(features)
        self._mix: Sequence[Any] = self._primitives
        self._focus: list[str] = []  # the nodes that the latest faults were about
        self._decision: Moment = "install" if settings.reaches("views") else "deliver"
        self._keeps_majority = True
        self._leader = "n1"  # the last node that a packet or timer has caused to send to several
        self.observed.expense = knowledge.affordable()

    # -- Watching the program -------------------------------------------------------------------

    def _watch(self, move: Wait | Settle, eagerness: float) -> bool:
        """Let time pass, and perhaps stop at a step whose signature is new since then. Return whether it did."""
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
        """Let time pass up to a round of an agreement, from 1, or up to its decision if that comes first.

        A round begins with a new kind of step that sends to several nodes, and stores something if the program can.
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
        """Note the behaviour of a step, and whether its node acts as a leader."""
        super()._follow(step, signature)
        if TO_SEVERAL in signature[1] and not is_request(signature):
            self._leader = step.node

    # -- Choices --------------------------------------------------------------------------------

    def _is_alive(self) -> bool:
        return self._run.was_progress_due and not self._run.stuck

    def _nodes(self) -> list[str]:
        return self._run.application.running()

    def _head(self) -> str:
        """Return the node that probably leads: the oldest if there are views, or else the last that acted so."""
        nodes = self._nodes() or [*self._run.nodes]
        return self._leader if self._leader in nodes and not self._settings.reaches("views") else nodes[0]

    def _node(self) -> str:
        """Choose a node: that of the step, one that earlier faults were about, or any, with a bias for a leader."""
        nodes, step = self._nodes() or [*self._run.nodes], self._run.paused
        if step and self._odds(0.6):
            return step.node
        focus = [name for name in self._focus if name in nodes]
        return self._pick(
            focus if focus and self._odds(0.6) else [nodes[0], *[self._leader] * (self._leader in nodes), *nodes]
        )

    def _target(self) -> tuple[str, list[str]]:
        """Choose a sender, mostly that of the step, and return it with those to whom it sends."""
        step = self._run.paused
        if step and self._odds(0.85) and (dests := self._dests(step)):
            return step.node, dests
        sender = self._node()
        return sender, self._others(sender) or [ANY]

    def _witnesses(self, dests: list[str]) -> list[str]:
        """Choose whom a step reaches: nobody, one, or all but one. Mostly not the oldest, which may take over."""
        count = min(self._pick((0, 1, 1, 1, 1, len(dests))), max(len(dests) - 1, 0))
        return sorted(self._some(dests[1:] if self._odds(0.6) else dests, count))

    def _lasting_ms(self, timeout_ms: int = 0) -> int:
        """Choose a time that outlasts one of the program's timeouts."""
        longest_ms = min(self._settings.patience_ms, MS_MAX)
        slowest = [] if self._settings.reaches("views") else self._timeouts_ms[-1:] * 2  # it may detect failures
        timeout_ms = timeout_ms or self._pick([*self._timeouts_ms, *slowest])
        return min(int(timeout_ms * self._pick((1.5, 2, 3))), longest_ms)

    def _in_turn(self, question: str, options: Sequence[T]) -> T:
        """Choose each option in turn, across runs and seeds. Chance would leave out some of a rare question."""
        self.observed.questions.append(question)
        return options[(self._knowledge.turn(question) + self.observed.questions.count(question)) % len(options)]
