"""Code that calls TLC's classes through JPype, in a child process that has a JVM inside. TLC keeps its tables in static
fields, so a user's process never has one.

`start` starts the JVM. `shared_jvm_process` runs one model after another. The other processes answer `one_question`:

- `counterexample_process` finds the action of each step, and why a formula is false.
- `obstacles_process` finds where a recorded trace stops, and has `obstacles` find the false condition there.
- `pluscal_process` computes the checksums of a PlusCal algorithm.

The first two take formulas apart as `expressions`, and `nearest` finds the one action that is worth explaining.
The process of `vsync.modelcheck.evaluator` uses these modules too.
"""
