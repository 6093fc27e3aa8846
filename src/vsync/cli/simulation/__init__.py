"""The commands under "Simulate and replay" in `vsync --help`. They run the implementation in virtual time.

- `simulate` makes one seeded run of the protocols (`vsync.sim`), checks it and writes its trace. Begin here.
- `replay` repeats the run of a trace, and compares the two. `replay_steps` formats the steps for `--step`.
  `replay_recordings` repeats the recordings of real nodes.
- `node_runs` does the work of both commands for runs on whole nodes (`vsync.testing.campaign`).
- `scenario` runs written scenarios and checks their expectations. `scenario_timeline` formats what happened in one.

`campaigns` and `failures` are not commands. The first runs many seeds, for `vsync verify` and `vsync dev campaign`; the
second reports the failing runs of the latter.
"""
