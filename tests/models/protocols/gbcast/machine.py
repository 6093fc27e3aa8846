"""The state machine of Gbcast."""

from __future__ import annotations

from functools import partial

from hypothesis.stateful import rule

from models.protocols.cbcast_lists.machine import CbcastListsSearch
from models.protocols.gbcast.step_rules import GbcastRules
from models.protocols.multicast.machine import BEATS, CHOICE, SLOW, Beats, Slow, pick
from vsync.messages import AllSettled, Close, Data, Handover, NumberGiven, Ready, Settled, Taken
from vsync.protocols.gbcast import GbcastMachine
from vsync.site.indexed_multicast import IndexedMulticast
from vsync.types import Address

_ALL = ("cbcast", "cbcast", "abcast", "abcast", "uniform", "gbcast")
_MANY_EPOCHS = ("cbcast", "abcast", "gbcast")


class GbcastSearch(CbcastListsSearch):
    """All kinds of multicast. Some runs have the class with an index, which sites run."""

    protocols = ("Flush", "CbcastLists", "Abcast", "Gbcast")
    step_rules = GbcastRules
    phases = (
        (object,), (object,), (Data,), (Ready,), (NumberGiven,), (Close, Handover), (Close, Handover), (Taken, Ready),
        (Settled, AllSettled), (Settled, AllSettled),
    )  # fmt: skip
    hard_situations = (
        "a flush ends an epoch",
        "a message of the next epoch is held at the end",
        "a packet of a later epoch arrives",
        "an epoch has several GBCASTs",
        "an epoch is kept open",
    )
    runs = 110
    runs_in_verify = 40
    long_runs = 440
    setups = ((GbcastMachine, _ALL), (GbcastMachine, _MANY_EPOCHS), (GbcastMachine, _ALL), (IndexedMulticast, _ALL))
    styles = ("any", "any", "overlapping", "short", "all")

    @rule(who=CHOICE, slow=SLOW, beats=BEATS)
    def keep_an_epoch_open(self, who: int, slow: Slow, beats: Beats) -> None:
        """For a while, the layer above a member keeps it from closing an epoch.  Spec: Gbcast!HasBegun."""
        p = pick(self.run.stayers(), who)
        self.attempt(partial(self.ask, p, "keep_epoch_open", (True,), "is asked to keep its epoch open"))
        self.traffic(slow, beats)
        self.attempt(partial(self.ask, p, "allow_close", (), "may close its epoch again"))

    def ask(self, p: Address, method: str, arguments: tuple[bool, ...], words: str) -> None:
        if p in self.run.running:
            self.run.carry_out(p, self.run.running[p].give(method, arguments, words))
