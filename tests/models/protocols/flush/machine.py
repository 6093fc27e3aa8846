"""The state machine of Flush."""

from __future__ import annotations

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from models.protocols.cbcast.step_rules import CbcastRules
from models.protocols.multicast.machine import BEATS, CHOICE, FOUNDERS, SLOW, Beats, MulticastSearch, Slow
from vsync.messages import Data, Flush, Ready
from vsync.protocols.cbcast import CbcastMachine


class FlushSearch(MulticastSearch):
    """Views that change before the last change is complete. Flush runs below the simplest protocol that uses it."""

    protocols = ("Flush",)
    step_rules = CbcastRules
    phases = ((object,), (Data,), (Data,), (Flush,), (Ready,), (Ready,))
    hard_situations = (
        "a flush carries a view that is not installed",
        "a later flush completes a view",
        "a packet of an excluded member arrives",
        "a view change begins during another",
    )
    runs = 100
    runs_in_verify = 35
    long_runs = 400

    @initialize(founders=FOUNDERS)
    def start(self, founders: tuple[int, ...]) -> None:
        """The founders install view 1."""
        self.begin(CbcastMachine, founders)

    @rule(who=st.none() | CHOICE, first=SLOW, slow=SLOW, beats=BEATS)
    def change_twice(self, who: int | None, first: Slow, slow: Slow, beats: Beats) -> None:
        """A member joins, and one is excluded soon after, while some are still in the first flush."""
        self.join(first, beats)
        self.exclude(who, slow, beats[:2])

    def traffic(self, slow: Slow, beats: Beats) -> None:
        """Few multicasts come between two faults."""
        super().traffic(slow, beats[:4])
