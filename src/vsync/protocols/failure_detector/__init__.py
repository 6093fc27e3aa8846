"""Failure detector: suspect a site that is silent for longer than an adaptive timeout.

Nobody can tell a crashed site from a slow one. So the sites of a view send each other heartbeats, and a site *suspects*
another that stays silent for too long. Any other packet counts as a heartbeat too. A suspicion may be wrong, and the
next packet withdraws it. What follows from a suspicion is up to ``vsync.protocols.site_views``.

For example, B is paused for 2 seconds, and A's timeout for it is 1 second. A suspects B, hears it again, and trusts it
again. A also raises the timeout above 2.5 seconds, so that the same pause does not fool it twice. That holds for a
site that is late alone: if several are late together, the network may be at fault, and their timeouts need not grow.

The modules, each of which builds on those above it:

- ``records``: the settings, and what a detector remembers of each other site.
- ``silences``: when a silent site is suspected, when it is trusted again, and how timeouts adapt. Begin here.
- ``partitions``: whom to suspect if some sites cannot reach each other, although this site hears them.
- ``machine``: the inputs, the heartbeat timer, and pauses of the site itself.

The crash of a single process needs no timeout, because its site notices it for certain.

This package is internal.

Spec: FailureDetector.
Paper: Birman and Joseph 1987, sections 2.1 and 2.2; Jacobson 1988, Congestion Avoidance and Control.
"""

from vsync.protocols.failure_detector.machine import BEAT, FailureDetectorMachine
from vsync.protocols.failure_detector.records import Estimator, Pace, Record

__all__ = ["BEAT", "Estimator", "FailureDetectorMachine", "Pace", "Record"]
