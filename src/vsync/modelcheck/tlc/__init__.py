"""Runs TLC, the explicit-state model checker of TLA+, and returns a verdict that can be trusted.

Begin with `tlc.run_tlc`. It copies a module and its configuration into a scratch directory, and has `engine_process`
run Java there. That module ends the process and removes the directory however the run ends, also on Ctrl-C.
`tlc_output` then derives the verdict, the counts and the counterexample from TLC's numbered messages, and `causes`
explains the errors whose own text names no remedy. `newer_features` deals with what this TLC is too old for.
`installation` finds Java and the jar, and the package `repairs` corrects the bundled one as it starts. The package
`startup` keeps a cache on disk, with which it starts sooner.

These modules add to a plain run:

- `reached` reports whether a run met the cases that its model is for. A model in which no process can ever crash
  satisfies every guarantee about crashes.
- `assumptions` quotes a false ASSUME, and refuses a size that a model of any size cannot have.
- `assertions` gets the run to a failed Assert, which TLC does not print.
- `pluscal` warns of an algorithm that was not translated again, by the checksums from `pluscal_process`.
- `liveness` withholds the verdict on liveness after random runs, or if the constraints leave no fair run.
- `caveats` warns where a success says less than it seems to, as for an invariant that is listed as a property.
- `steps` finds the action of each step of a counterexample, and the reason why its formula is false. It starts
  `evaluator_process`, which takes the formulas apart as `expressions`, and answers with `facts`. For a failed
  refinement, `nearest` finds the one action that is worth explaining.
- `obstacles` finds the false condition at which a recorded trace stops. It runs in `obstacles_process`.
- `distributed` runs TLC as a server with several workers.
- `shared_jvm` runs many small models in one JVM, which lives in `shared_jvm_process`.

Even with the repairs, TLC can report success wrongly in some of its modes, and much of this package guards against
that. With several workers or under SYMMETRY it misses violations of liveness, so such a run is started again without
them. Its distributed mode ignores temporal properties, so it is not used for them. That mode and random runs skip the
assumptions, so `tlc.check_start` comes before them. Success counts only if TLC's message and its exit code agree. The
top of `tlc` lists the options of Java that are needed for the same reason.
"""
