"""Runs that a script or a seed drives, and not Hypothesis. Commands and tests share them.

- `recorded` makes the sample traces that TLC must accept, and those that it must reject.
- `fixed_runs` takes each action of the protocols, in runs that `vsync verify` gives to TLC. `explanations` reads why
  no run takes some.
- `driven` runs linked sites in virtual time, for machines, measurements and tests.
- `whole_view` has seeded runs of the textbook CBCAST, which no site runs.

The `source` in the header of a trace begins with `vsync_dev`. It is stored data, by which `vsync check` and
`vsync replay` know these traces, and no module's name.
"""
