"""Makes a recorded run of the protocol simulator again, to compare it with its trace or to see its packets.

A trace of the simulator contains its moves, and a `World` is deterministic, so no seed is needed. Begin with `replay`,
which is behind `vsync replay` for such traces: it makes each recorded move in a new world.

- `comparison` finds the first difference between a run and a trace, either line by line, or by the service events that
  each process observes.
- `golden` compares the run of a scenario with the expected service events that are stored beside its file.
- `trace_steps` replays a trace to list its steps, for `vsync replay`, `vsync show` and `vsync scenario`. `narrator`
  watches a world for its packets and protocol steps, as it does in a lesson, and `inspector` reads what waits inside
  each site. `watched_links` finds the packets when they travel inside datagrams. `move_words` describes the moves.

How strict the comparison is depends on who recorded the trace. With this version of vsync, every line must come out the
same. But suppose that an earlier release sent an acknowledgement that today's protocol saves. Its trace has the arrival
of a packet that no longer exists, and a strict replay would fail although no process could tell the difference. So with
another version's trace, moves that no longer apply are skipped, the new run must keep the guarantees, and only the
service events are compared.

Other things are called replay, too. `vsync.testing.journals` runs an application again on the journal of a real node,
`vsync.testing.campaign.seeds` repeats a run of whole nodes from its seed, `vsync.conform.evidence` reads back a failing
run of another program, and `vsync.learn.saved_runs` repeats a run that was saved in a lesson.
`vsync.node.site.replay` repeats the recordings of real nodes.
"""
