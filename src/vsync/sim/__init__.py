"""The protocol simulator: real sites in a deterministic environment with virtual time.

A `World` holds the sites and makes moves. A seeded `Simulation`, a scenario or a recorded trace chooses the moves. The
names that `vsync.public` lists are stable; the rest of this package is internal.
"""
