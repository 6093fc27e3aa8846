"""Code that calls TLC's Java classes through JPype, in a child process that has a JVM inside.

TLC keeps its tables in static fields, so the JVM never runs in the user's own process.

`start` starts the JVM. `shared_jvm_process` checks one model after another. Each of the other processes answers a
single query, and uses `one_question` as its main function:

- `counterexample_process` finds the action of each step, and why a formula is false.
- `obstacles_process` finds where the replay of a recorded trace stops. `obstacles` finds the false condition there.
- `pluscal_process` computes the checksums of a PlusCal algorithm.

The first two use `expressions` to take formulas apart. If no action allows a step, `nearest` finds the action that
comes closest. The process of `vsync.modelcheck.evaluator` uses these modules too.

An *obstacle* is a false condition that prevents the specification from taking a recorded step. A `Way` is one
evaluation path through an action: a choice for each disjunction and each existential quantifier.
"""
