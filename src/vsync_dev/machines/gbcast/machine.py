"""The state machine of all kinds of multicast, to lists of members."""

from __future__ import annotations

from typing import Any, ClassVar

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from vsync import messages
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.site.indexed_multicast import IndexedMulticast
from vsync_dev.machines.flush.step_rules import Limits
from vsync_dev.machines.multicast.agreed_views import (
    CHOICE,
    FOUNDERS,
    MASK,
    TRAFFIC,
    CallsFlush,
    Traffic,
    pick,
)

_CAUSAL = ("cbcast",)
_ORDERED = ("cbcast", "abcast", "abcast", "uniform")
_MOSTLY_PLAIN = ("cbcast", "abcast")
_ALL = ("cbcast", "cbcast", "abcast", "abcast", "uniform", "gbcast")
_MANY_EPOCHS = ("cbcast", "abcast", "uniform", "gbcast", "gbcast")
#: For each kind of multicast, the packets of its phases.
_PHASES: dict[str, tuple[tuple[type, ...], ...]] = {
    "cbcast": ((messages.Delivered, messages.Stability),),
    "abcast": ((messages.NumberGiven,), (messages.NumberGiven,), (messages.NumberProposed,)),
    "uniform": ((messages.NumberGiven,), (messages.NumberNoted, messages.Released)),
    "gbcast": ((messages.Settled, messages.AllSettled), (messages.Settled, messages.AllSettled), (messages.Taken,)),
}
_USUAL = Limits()


class OrderingSearch(CallsFlush):
    """All kinds of multicast, to lists of members, in small and large views."""

    protocols: ClassVar[tuple[str, ...]] = ("CbcastLists", "Abcast", "Gbcast")
    steps = 8
    runs = 220
    runs_in_verify = 90
    long_runs = 880

    #: The class of the members, and the kinds of multicast in a run. Each class replaces some methods of the one below,
    #: so the lower ones run alone too. `IndexedMulticast` is what sites run.
    setups: ClassVar[tuple[tuple[type, tuple[str, ...]], ...]] = (
        (CbcastListsMachine, _CAUSAL),
        (AbcastMachine, _ORDERED),
        (AbcastMachine, _MOSTLY_PLAIN),
        (GbcastMachine, _MOSTLY_PLAIN),
        (GbcastMachine, _ALL),
        (GbcastMachine, _ALL),
        (GbcastMachine, _MANY_EPOCHS),
        (IndexedMulticast, _ALL),
    )
    #: Views with more members than one of these are large.
    few: ClassVar[tuple[int, ...]] = (_USUAL.few, _USUAL.few, 3, 1)

    @initialize(
        data=st.data(),
        founders=FOUNDERS,
        unstable_max=st.sampled_from((*[_USUAL.unstable_max] * 5, 2)),
        unstable_bytes_max=st.sampled_from((*[_USUAL.unstable_bytes_max] * 5, 11)),
    )
    def found(self, data: Any, founders: tuple[int, ...], unstable_max: int, unstable_bytes_max: int) -> None:
        """Choose the protocol and its limits. The first members install view 1."""
        protocol, kinds = data.draw(st.sampled_from(self.setups), label="class and kinds")
        few = data.draw(st.sampled_from(self.few), label="members of a small view")
        limits = Limits(few=few, unstable_max=unstable_max, unstable_bytes_max=unstable_bytes_max)
        self.always_to = data.draw(st.sampled_from((0, 0, 0b11111)) | MASK, label="members of every list")
        self.delayed += [packets for kind in kinds for packets in _PHASES[kind]]
        self.begin(self.new_run(protocol, founders, limits), kinds)

    @rule(who=CHOICE, traffic=TRAFFIC)
    def keep_an_epoch_open(self, who: int, traffic: Traffic) -> None:
        """For a while, the layer above a member keeps it from closing an epoch.  Spec: Gbcast!HasBegun."""
        p = pick(self.run.stayers(), who)
        has_epochs = issubclass(self.run.protocol, GbcastMachine)
        if has_epochs:
            self.attempt(lambda: self.run.give(p, "keep_epoch_open", True))
        self.work(traffic)
        if has_epochs and p in self.run.running:
            self.attempt(lambda: self.run.give(p, "allow_close"))
