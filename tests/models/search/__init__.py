"""What the stateful models of `models.protocols` and `models.system` stand on, and the tests of that.

- `state_machine` has their base class, `Search`. `stepping` extends it for those that draw the order of their steps.
- `broken` has the check of a guarantee, and `step_rules` those of a step. `lockstep` compares a protocol with its
  indexed twin in `vsync.site`.
- `searching` runs a machine, and shrinks a failure. `reports` tells that, with the short phrases of `wording`.
- `numbered_runs` numbers the runs, so that another process can repeat one.
- `mutant_search` finds the run that kills a mutant, and `mutant_killers` names the machine for each kind of mutant.
"""
