"""The state machine of CbcastLists, on which those of Abcast and Gbcast build."""

from __future__ import annotations

from typing import ClassVar

from hypothesis import strategies as st
from hypothesis.stateful import initialize

from models.protocols.cbcast_lists.step_rules import CbcastListsRules
from models.protocols.multicast.machine import CHOICE, FOUNDERS, MulticastSearch, pick
from models.protocols.multicast.member import Limits
from vsync.messages import Delivered, Stability
from vsync.protocols.cbcast_lists import CbcastListsMachine


class CbcastListsSearch(MulticastSearch):
    """Only CBCASTs to lists, so that causal chains get long. Views are small in some runs, and large in others."""

    protocols: ClassVar[tuple[str, ...]] = ("CbcastLists",)
    step_rules = CbcastListsRules
    phases = (*MulticastSearch.phases, (Delivered, Stability))
    hard_situations: ClassVar[tuple[str, ...]] = (
        "a message waits for a cause",
        "a piggybacked copy is recalled",
        "an acknowledgement of a later view arrives",
        "only some unstable messages cover a new list",
    )
    runs = 70
    runs_in_verify = 25
    long_runs = 280

    #: The choices for a run: the class of the members and the kinds of multicast; and the style of the lists.
    setups: ClassVar[tuple[tuple[type, tuple[str, ...]], ...]] = ((CbcastListsMachine, ("cbcast",)),)
    styles: ClassVar[tuple[str, ...]] = ("short", "short", "any")

    @initialize(
        founders=FOUNDERS,
        setup=CHOICE,
        lists=CHOICE,
        few=st.sampled_from((None, None, 3, 1, 1)),
        window=st.sampled_from(((None, None),) * 6 + ((2, None), (None, 11))),
    )
    def start(
        self, founders: tuple[int, ...], setup: int, lists: int, few: int | None, window: tuple[int | None, int | None]
    ) -> None:
        """The founders install view 1. ``few`` and ``window`` lower the limits on small views and unstable messages."""
        self.limits = Limits(few=few, unstable=window[0], unstable_bytes=window[1])
        protocol, kinds = pick(self.setups, setup)
        self.begin(protocol, founders, kinds, pick(self.styles, lists))
