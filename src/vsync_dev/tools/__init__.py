"""Tests the toolkit (`vsync.tools`) under faults, for `vsync dev tools`, and measures what its calls cost.

A workload is a function of a seed: it runs a tool on simulated nodes under faults, and raises if a guarantee is
violated. It returns counts of what happened, because a run in which no fault hit anything passes too, and shows
nothing. Unlike those of `vsync.testing.campaign`, these workloads look inside the tools.

Begin with `campaign`, which names the workloads and runs one. `workloads` has those on single tools, `applications`
those on the paper's two applications, and `scripting` their helpers. `steps` records the steps of the tools, so that
TLC can check them against the specification. `mutants` has planted bugs, each with the workload that must find it.

`live` runs an application on real processes, and measures rates there. `table1` counts the multicasts of each call, for
the comparison with Table I of the paper.
"""
