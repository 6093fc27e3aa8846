"""Runs TLC, the explicit-state model checker of TLA+, and returns a verdict that can be trusted.

Begin with `tlc.run_tlc`. A run goes through these steps:

1. `installation` finds Java and the jar, and `jvm` chooses the options of Java. The package `repairs` corrects the
   bundled TLC as it starts, and `startup` keeps a cache on disk with which it starts sooner.
2. `tlc` copies the module and its configuration into a scratch directory. `newer_features` deals with what this TLC is
   too old for. `reached` adds a module that reports whether the run meets the cases that its model is for.
3. `engine_process` runs Java, and ends it however the run ends, also on Ctrl-C. In its place, `shared_jvm` runs many
   small models in one JVM, and `distributed` runs a server with several workers.
4. `tlc_output` derives the verdict, the counts and the counterexample from TLC's numbered messages.
5. The result is completed. `causes` explains an error that names no remedy, `assumptions` quotes a false ASSUME, and
   `assertions` gets the run to a failed Assert. `unknown_liveness` withholds a verdict that TLC cannot know, and
   `caveats` warns where a success says less than it seems to.

TLC's output does not say everything. `counterexample` finds the action of each step and the reason why a formula is
false, and `pluscal` warns of an algorithm that was not translated again. Both need TLC's own classes, so `asking` puts
their question to a process of the package `embedded`. `facts` has the questions and the answers.

Even with the repairs, TLC can report success wrongly in some of its modes, and much of this package guards against
that. With several workers or under SYMMETRY it misses violations of liveness, so such a run is started again without
them. Its distributed mode ignores temporal properties, so it is not used for them. That mode and random runs skip the
assumptions, so `tlc.check_start` comes before them. Success counts only if TLC's message and its exit code agree. The
tops of `tlc` and `jvm` list the settings that are needed for the same reason.
"""
