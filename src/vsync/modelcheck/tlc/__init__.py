"""Runs TLC, the explicit-state model checker of TLA+, and returns a verdict that can be trusted.

Begin with `tlc.run_tlc`. A run of TLC goes through these steps:

1. `installation` finds Java and the jar, and `jvm` chooses Java's options. The package `repairs` fixes bugs of the
   bundled TLC as it starts, and `startup` maintains a cache on disk that makes TLC start faster.
2. `tlc` copies the module and its configuration into a scratch directory. `newer_features` handles the features that
   the bundled TLC is too old for. `reached` adds a module that reports whether TLC reaches the cases that the model was
   written for.
3. `engine_process` runs Java, and makes sure that the process ends, also on Ctrl-C. There are two alternatives:
   `shared_jvm` checks many small models in one JVM, and `distributed` runs a server with several workers.
4. `tlc_output` derives the verdict, the numbers of states and the counterexample from TLC's numbered messages.
5. Several modules improve the result. `causes` adds a remedy to some errors, `assumptions` quotes a false ASSUME, and
   `assertions` obtains the counterexample for a failed Assert. `unknown_liveness` withholds an unreliable verdict on
   liveness, and `caveats` warns when a success proves less than it seems to.

TLC's output does not say everything. `counterexample` finds the action of each step and the reason why a formula is
false. `pluscal` warns if a PlusCal algorithm has been edited since its translation. Both modules need TLC's Java
classes, so `asking` sends their queries to a child process from the package `embedded`. `facts` defines the queries and
the answers.

Even with the repairs, TLC can wrongly report success in some of its modes, and much of this package guards against
that:

- With several workers or under SYMMETRY, TLC misses violations of liveness. Such a check is restarted without them.
- The distributed mode ignores temporal properties, so it is not used for a model that has any.
- The distributed mode and random runs skip the assumptions, so `tlc.check_start` checks the assumptions first.
- Success counts only if TLC's message and its exit code agree.

The docstrings of `tlc` and `jvm` list further settings that are needed for the same reason.

Terms:

- The *bundled* TLC is version 2.15, which is installed with vsync. `VSYNC_TLA2TOOLS` can name another jar.
- *SANY* is the parser of TLA+. *JPype* is a library that runs a JVM inside a Python process.
- A *configuration* is a `.cfg` file. It gives values to a module's constants, and lists the formulas to check.
- *Random runs* are TLC's simulation mode, which samples behaviours instead of exploring all states.
- A *watch* is a generated formula that prints a message when TLC reaches a certain case, without stopping TLC.
- A *premise* of a guarantee is a situation without which the guarantee holds trivially.
- A *placeholder* is a TLA+ definition that only stands in for an operator that is implemented in Java.
"""
