"""The commands that simulate and replay. They run the implementation in virtual time.

- `simulate` makes one seeded run of the protocols (`vsync.sim`), checks it and writes its trace. Begin here.
- `replay` repeats the run of a trace, and compares the two; `replay_recordings` repeats the recordings of real nodes.
  `replay_inputs` puts their steps into words, and `replay_summary` says when each of their nodes ran.
  `replay_steps` prints a step of any run, and `replay_page` draws them all. `replay_navigation` finds where to stop
  and follows a reader's keys. `replay_files` takes several traces in turn, and `replay_scenarios` runs the scenario
  of a golden trace.
- `replay_journals` runs a user's program on journals. `user_main` imports that program, and `journal_contents` says
  whose a journal is. `journal_run` replays one journal. `journal_targets` decides where `--until` stops it, and
  `journal_stops` stops the program there, in the debugger. `journal_states` shows its replicas there, and
  `journal_replicas` compares them in the end.
- `node_runs` does the work of both commands for runs on whole nodes (`vsync.testing.campaign`).
- `scenario` runs written scenarios and checks their expectations.

`campaigns` and `failures` are not commands. The first runs many seeds, for `vsync verify` and `vsync dev campaign`; the
second reports the failing runs of the latter.
"""
