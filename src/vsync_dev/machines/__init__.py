"""Hypothesis state machines that search for a run in which the protocols break a rule.

These are not the protocols' own state machines (`vsync.protocols`), but their environment. Each Hypothesis rule is one
move, such as delivering a packet, firing a timer or crashing a site. Hypothesis chooses the moves, and shrinks a
failing run. At the end the faults stop and the system must settle, so a protocol that is safe only because it is stuck
fails too. The tests run these searches on the correct code, and `vsync dev mutants` runs them on mutants.

`vsync_dev.protocol_searches` lists the protocols' machines. `searching` runs one, and reports and shrinks a failure.
Begin with `state_machine`, whose class `Search` is the common base, and then with one search:

- `site_views_search`, `link_search`, `failure_detector_search` and `state_transfer_search`: one protocol each;
- `multicast_models`: the multicast protocols, with the rules of `agreed_views`. `multicast_steps` checks each step;
- the package `peers`: links over streams, heartbeats, leases and watermarks, and the rules for each step of these;
- the package `membership`: groups, and the rules for each step of site views, state transfers and groups;
- `site_model`: whole sites in the simulator, with the oracles of `system`. `recording` shows a run to those, and writes
  it as a trace.

`durability` stands apart: it searches whole nodes, with disks and an operator, on `vsync.testing.nodes_machine`.
`durability_observers` has its watches, locks and sessions, `durability_pace` its demands on the pace, and
`durability_space` the step that fills the disks. In `durability_procedures`, the operator follows the manual.
`durability_runs` makes many such runs, also with the planted bugs of `durability_mutants`, and `lifecycle_steps`
has TLC validate their steps. `long_search` numbers the runs of such a machine, so that a search can be continued.

`strategies` has the choices that they share. The rules for what processes may see are in `oracle`, and in `list_oracle`
for multicasts to lists of members. An oracle uses sets and causal pasts, and
none of the protocols' logic: if it called their comparison of vector clocks, a bug there would make both agree.

`mutant_killers` names the search for each kind of mutant. `mutant_search` runs it with numbered runs instead of
Hypothesis's own choices, which depend on the modules that happen to be loaded; otherwise a kill that was found once
could not be repeated in another process.
"""
