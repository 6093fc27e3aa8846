"""The commands that simulate and replay. They run the implementation in virtual time.

Three kinds of file can be replayed. A *trace* of the simulator has the moves of a run. A *recording* has all inputs of
a real node's protocols. A *journal* has all inputs of one application.

- `simulate` makes one seeded run of the protocols (`vsync.sim`), checks it and writes its trace. Begin here.
- `replay` repeats the run of a trace, and compares the two. `replay_files` takes several traces in turn, and
  `replay_scenarios` runs the scenario of a golden trace. `replay_steps` prints a step of any run, and `replay_page`
  draws them all. `replay_navigation` finds where to stop, and lets the user step back and forth.
- `replay_recordings` repeats the recordings of real nodes. `replay_inputs` describes their steps, and `replay_summary`
  says when each node ran.
- `replay_journals` runs a user's program on journals. `user_main` imports that program, and `journal_contents`
  summarizes a journal. `journal_run` replays one journal. `journal_targets` decides where `--until` stops it, and
  `journal_stops` opens the debugger there. `journal_states` shows the replicas at that point, and `journal_replicas`
  compares them at the end.
- `node_runs` does the work of `simulate` and `replay` for runs on whole nodes (`vsync.testing.campaign`).
- `scenario` runs written scenarios and checks their expectations.

`campaigns` and `failures` are not commands. `campaigns` runs many seeds, for `vsync verify` and `vsync dev campaign`.
`failures` reports the failing runs of `vsync dev campaign`.
"""
