"""The state machine of CBCAST in one group."""

from __future__ import annotations

from hypothesis.stateful import initialize

from vsync.protocols.cbcast import CbcastMachine
from vsync_dev.machines.flush.step_rules import Limits
from vsync_dev.machines.multicast.agreed_views import (
    FOUNDERS,
    CallsFlush,
)


class CbcastSearch(CallsFlush):
    """CBCAST to one group."""

    protocols = ("Cbcast",)
    steps = 8
    runs = 80
    runs_in_verify = 30
    long_runs = 320

    @initialize(founders=FOUNDERS)
    def found(self, founders: tuple[int, ...]) -> None:
        """The first members install view 1."""
        self.begin(self.new_run(CbcastMachine, founders, Limits()))
