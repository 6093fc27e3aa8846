"""The state machine of Abcast."""

from __future__ import annotations

from models.protocols.abcast.step_rules import AbcastRules
from models.protocols.cbcast_lists.machine import CbcastListsSearch
from vsync.messages import Data, NumberGiven, NumberNoted, NumberProposed, Released
from vsync.protocols.abcast import AbcastMachine


class AbcastSearch(CbcastListsSearch):
    """ABCASTs to lists that overlap, among CBCASTs. Senders fail between the phases."""

    protocols = ("CbcastLists", "Abcast")
    step_rules = AbcastRules
    phases = ((object,), (Data,), (NumberProposed,), (NumberGiven,), (NumberGiven,), (NumberNoted, Released))
    hard_situations = ("the rest has messages with and without a number",)
    runs = 80
    runs_in_verify = 26
    long_runs = 320
    setups = (
        (AbcastMachine, ("cbcast", "abcast", "abcast")),
        (AbcastMachine, ("cbcast", "abcast", "uniform")),
        (AbcastMachine, ("abcast",)),
        (AbcastMachine, ("uniform", "uniform", "cbcast")),
    )
    styles = ("any", "overlapping", "overlapping", "short", "all")
