"""The protocol simulator: real sites in a deterministic environment with virtual time.

It runs the state machines of `vsync.site` and `vsync.protocols` directly, without asyncio, sockets or files. The two
other simulators have other subjects: `vsync.testing` runs whole nodes with an application, and `vsync.conform` runs
other people's programs.

Begin with `world`. A `World` holds the sites and the packets in flight, and changes only when it is given a *move*: a
packet arrives, a timer fires, a process multicasts, a site crashes. It passes the move to a site, carries out the
effects, and records trace lines. The moves, networks and processes are in `environment/`. The world chooses nothing
itself; one of three drivers does:

- A seed (`vsync simulate`). `simulation` makes one random run, with a fault phase and then a calm phase.
  `configuration` has its sizes and fault rates, `initial_world` builds the world for them, and `seeded/` draws the
  moves and advances virtual time. `quiescence` decides whether the run has settled, or is blocked without a majority.
  `campaign` draws a configuration for each of many seeds, makes and checks the runs in worker processes, and keeps the
  traces of those that fail. (`vsync.testing.campaign` supplies it with runs of whole nodes.)
- A scenario, which is a script in plain English (`vsync scenario`). `scenario` parses it, `scenario_steps` defines the
  steps and expectations, `scenario_runner` runs it, and `observations` decides whether an expectation is met.
- A recorded trace (`vsync replay`). `replaying/` makes its moves again and compares the outcome.

The separation is what makes a failure reproducible. Suppose that seed 7 finds a bug, and then somebody adds one random
draw to the simulator. Seed 7 now gives another run, and the bug seems to be gone. But the trace has the moves, and the
world uses neither a clock nor random numbers, so the trace still reproduces it.

`thresholds` lets a small run reach the code for large cases.

`mutants/` plants bugs in the protocols, to show that the tests catch them. `generated_traces` regenerates the sample
traces of a checkout when the code has changed. docs/reference/scenario-format.md is the manual. The names in
the API reference are stable; the rest of this package is internal.
"""
