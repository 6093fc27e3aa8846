"""All mutants of the code: those here, those of `vsync.sim.mutants`, and the broken decoders of the fuzzer."""

from __future__ import annotations

from collections.abc import Sequence

from vsync.sim.mutants import abcast, cbcast_lists, flush, gbcast, groups, site_views, state_transfer
from vsync.sim.mutants.planting import MUTANTS, Mutant
from vsync_dev.fuzz.planted import BUGS
from vsync_dev.mutants import cbcast, failure_detector, link

__all__ = ["CODE", "MODULES", "MUTANTS", "chosen"]

MODULES = (
    flush, cbcast, cbcast_lists, abcast, gbcast, site_views, groups, state_transfer, link, failure_detector,
)  # fmt: skip
"""The modules with the mutants of the state machines."""

CODE = MUTANTS | BUGS
"""Every mutant of the code by its name, grouped by state machine."""


def chosen(names: Sequence[str]) -> list[Mutant]:
    """Returns the mutants with these names, or of the machines with these names; without names, all."""
    return [mutant for mutant in CODE.values() if not names or {mutant.name, mutant.machine} & set(names)]
