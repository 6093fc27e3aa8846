"""Lets the search watch a run and pause it, at every level.

The search lets the program run, and pauses it at a step, before the outputs of that step take effect. The next faults
then hit this step. All this is recorded as ordinary moves, which repeat the run without the search.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Hashable, Sequence
from random import Random
from typing import Final

from vsync.conform.levels import Settings
from vsync.conform.moves import MS_MAX, SEED_MAX, Move, Scenario, Wait
from vsync.conform.protocol import Packet
from vsync.conform.run import Engine, Step
from vsync.conform.strategies.choices import Choices
from vsync.conform.strategies.novelty import Knowledge, Observations, Signature

Draw = tuple[bytes, ...]
"""The random input that Hypothesis generates for one run: a block of bytes for the run, and one for each episode.

These bytes seed all choices of the adversary.
"""
SHORT_MS: Final = (1, 2, 3, 4, 5, 6, 8, 10)
CONTINUED_SHARE: Final = 0.12
"""The share of runs that begin by replaying an earlier run up to a rare step."""


class Watching(Choices, ABC):
    """The base class of all adversaries. It helps to choose nodes and durations, and records the program's behaviour.

    Attributes:
        observed: The behaviour that this run has shown, from which later runs learn.
    """

    _run: Engine

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        self._settings, self._knowledge, self._chance = settings, knowledge, Random(draw[0] + draw[1])
        self._seeds = [b"%b %d %b" % (draw[0], *each) for each in enumerate(draw[1:])]  # many blocks are all zeros
        self._features, self._faults = settings.used_features(features), settings.possible_faults(features)
        self._timeouts_ms = knowledge.timeouts_ms()
        self._previous: dict[str, Signature] = {}
        self.observed = Observations()

    # -- Beginnings -----------------------------------------------------------------------------

    def _new_beginning(self, nodes: int) -> Scenario:
        return Scenario(self._settings.nodes or nodes, (), self._chance.randint(0, SEED_MAX))

    def _rare_beginning(self) -> Scenario | None:
        """Occasionally return a scenario that replays an earlier run up to a rare step. Usually, return None."""
        prefix = self._knowledge.choose_rare_prefix(self._chance) if self._odds(CONTINUED_SHARE) else None
        if prefix is None:
            return None
        self.observed.origin, beginning = prefix
        return beginning

    def _follow(self, step: Step, signature: Signature) -> None:
        """Record the kind of a step in `observed`, so that later runs can start from this step if its kind is rare."""
        self.observed.outputs |= signature[1]
        self._note(signature)
        if previous := self._previous.get(step.node):
            self._note((previous[1], signature[1]))
        self._previous[step.node] = signature

    def _note(self, behaviour: Hashable) -> None:
        if behaviour not in self.observed.behaviours:
            should_save = self._knowledge.should_save_prefix(behaviour, len(self._run.steps))
            prefix = self._run.prefix_to_here() if should_save else None
            self.observed.behaviours[behaviour] = None if prefix is None else (prefix, len(self._run.steps))

    # -- Nodes ----------------------------------------------------------------------------------

    @abstractmethod
    def _nodes(self) -> list[str]:
        """Return the nodes that take part in the protocol."""

    @abstractmethod
    def _head(self) -> str:
        """Return the node that probably leads."""

    def _others(self, *nodes: str) -> list[str]:
        return [name for name in self._nodes() if name not in nodes]

    def _any_node(self) -> str:
        return self._pick(self._nodes() or [self._head()])

    def _dests(self, step: Step) -> list[str]:
        dests = {each.dest for each in step.outputs if type(each) is Packet}
        return [name for name in self._others(step.node) if name in dests]

    def _paused_at(self, node: str) -> Step | None:
        step = self._run.paused
        return step if step and step.node == node else None

    # -- Time and moves -------------------------------------------------------------------------

    @abstractmethod
    def _lasting_ms(self) -> int:
        """Return a random duration that is on the scale of one of the program's timeouts."""

    def _any_ms(self) -> int:
        return self._pick(SHORT_MS) if self._odds(0.5) else self._lasting_ms()

    def _ms(self, ms: float) -> int:
        """Round a duration to whole milliseconds, and clamp it to the range that a fault may last."""
        return max(1, min(round(ms), self._settings.patience_ms, MS_MAX))

    def _wait(self, ms: int) -> None:
        if ms > 0:
            self._run.make(Wait(self._ms(ms)))

    def _make_one_of(self, *moves: Move) -> None:
        if possible := [move for move in moves if self._run.allows(move)]:
            self._run.make(self._pick(possible))
