"""The search for a lost update on whole nodes, with disks and an operator. It stands on `vsync.testing.nodes_machine`.

`machine` has the promise of durability, and the state machine that checks it: begin there. `observers` has its watches,
locks and sessions, `pace` its demands on the pace, and `space` the step that fills the disks. In `procedures`, the
operator follows the manual.

`runs` makes many such runs, also with the planted bugs of `mutants`, and `lifecycle_steps` has TLC validate their
steps. `long_search` numbers the runs, so that a search can be continued.
"""
