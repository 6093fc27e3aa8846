"""All mutants of the code: those here, those of `vsync.sim.mutants`, and the broken decoders of the fuzzer."""

from support.mutants import cbcast, failure_detector, link
from vsync.sim.mutants import abcast, cbcast_lists, flush, gbcast, groups, site_views, state_transfer
from vsync.sim.mutants.planting import MUTANTS
from vsync_dev.fuzz.planted import BUGS

__all__ = ["CODE", "MODULES", "MUTANTS"]

MODULES = (
    flush, cbcast, cbcast_lists, abcast, gbcast, site_views, groups, state_transfer, link, failure_detector,
)  # fmt: skip
"""The modules with the mutants of the state machines."""

CODE = MUTANTS | BUGS
"""Every mutant of the code by its name, grouped by state machine."""
