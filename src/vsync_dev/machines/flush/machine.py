"""The state machine of Flush."""

from __future__ import annotations

from hypothesis.stateful import initialize

from vsync.protocols.flush import FlushMachine
from vsync_dev.machines.flush.step_rules import Limits
from vsync_dev.machines.multicast.agreed_views import FOUNDERS, AgreedViews


class FlushSearch(AgreedViews):
    """Flush, below a protocol that delivers in any order."""

    protocols = ("Flush",)
    steps = 8
    runs = 120
    runs_in_verify = 50
    long_runs = 480
    are_timers_quick = True  # its timers are the actions of the flush

    @initialize(founders=FOUNDERS)
    def found(self, founders: tuple[int, ...]) -> None:
        """The first members install view 1."""
        self.begin(self.new_run(FlushMachine, founders, Limits()))
