"""Thresholds that a simulated run may lower, so that a few sites and messages reach the code for large cases.

The thresholds are module constants, not settings, because all nodes must use the same values. So a world replaces the
constants temporarily during each move.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping
from typing import Final

from vsync.errors import InputError
from vsync.protocols.cbcast_lists import machine, stability
from vsync.site import batching, indexed_groups, packet_sizes
from vsync.wire import parts

_MODULES: Final = {
    "ACKNOWLEDGE_SITES": (machine,),
    "UNSTABLE_MAX": (stability, batching),
    "BATCH_MESSAGES_MAX": (batching,),
    "REACHED_MAX": (indexed_groups,),
    "NOTED_MAX": (packet_sizes,),
    "PART_BYTES": (parts,),
}


def checked(thresholds: object) -> dict[str, int]:
    """Return the thresholds of a trace's header, or raise ``InputError``."""
    if isinstance(thresholds, dict) and all(
        name in _MODULES and type(value) is int and value > 0 for name, value in thresholds.items()
    ):
        return thresholds
    raise InputError(f"the thresholds of this run are invalid: give positive numbers for any of {', '.join(_MODULES)}")


@contextlib.contextmanager
def lowered(thresholds: Mapping[str, int]) -> Iterator[None]:
    """Set the module constants named in ``thresholds`` to the given values during the ``with`` body."""
    usual = [(module, name, getattr(module, name)) for name in thresholds for module in _MODULES[name]]
    try:
        for module, name, _ in usual:
            setattr(module, name, thresholds[name])
        yield
    finally:
        for module, name, value in usual:
            setattr(module, name, value)
