"""The state machine of Cbcast."""

from __future__ import annotations

from hypothesis.stateful import initialize

from models.protocols.cbcast.step_rules import CbcastRules
from models.protocols.multicast.machine import FOUNDERS, MulticastSearch
from vsync.messages import Acknowledgement
from vsync.protocols.cbcast import CbcastMachine


class CbcastSearch(MulticastSearch):
    """CBCAST to one group."""

    protocols = ("Cbcast",)
    step_rules = CbcastRules
    phases = (*MulticastSearch.phases, (Acknowledgement,))
    hard_situations = (
        "a message waits for a cause",
        "an acknowledgement of a later view arrives",
        "an acknowledgement for a waiting flush overtakes a held message of its sender",
    )
    runs = 60
    runs_in_verify = 20
    long_runs = 240

    @initialize(founders=FOUNDERS)
    def start(self, founders: tuple[int, ...]) -> None:
        """The founders install view 1."""
        self.begin(CbcastMachine, founders)

    def calm_down(self) -> None:
        """Each sender calls flush, and the slow packets arrive last: no later acknowledgement hides the loss of one."""
        self.run.on_send = lambda p, send: None
        for p in self.run.stayers():
            if self.run.guarantees.processes[p].begun:
                self.run.call_flush(p)
        for _ in range(self.rounds_max):
            if not (moves := self.moves(with_timers=True)):
                break
            for move, *arguments in moves:
                move(*arguments)
        super().calm_down()
