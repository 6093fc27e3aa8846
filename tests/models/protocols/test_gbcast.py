"""CBCAST, ABCAST and GBCAST to destination lists: one state machine with all of them.

The machine alone, over views that the test agrees on, and channels that are first in, first out.  A crash may
strike between any two effects of a step.

Spec: CbcastLists, Abcast, Gbcast (ListProperties, ListLiveness, StabilityInv, NamedInv).
"""

from __future__ import annotations

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from support.multicast_models import FewKinds, OrderingSearch
from vsync.errors import InputError
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address


@pytest.mark.slow
def test_all_primitives() -> None:
    """All kinds of multicast keep their orders through crashes, joins and wrong exclusions."""
    run_state_machine_as_test(OrderingSearch, settings=settings(max_examples=settings().max_examples * 2))


@pytest.mark.slow
def test_cbcast_to_lists() -> None:
    """Causal order holds along chains through several lists, and after crashes."""
    run_state_machine_as_test(FewKinds)


def test_an_unknown_kind_is_refused() -> None:
    """An unknown kind of multicast is refused, and the message names the known ones."""
    with pytest.raises(InputError, match="cbcast, abcast, uniform, gbcast"):
        GbcastMachine(Address(1, 1)).multicast("m", None, "broadcast")
