"""Evaluates a user's specification one step at a time, with TLC's own evaluator in a child process.

TLC's search cannot be asked "what follows this state under that action?", but the classes below it can. So a child
process loads a module into a JVM, through JPype, and answers such questions. Values go there as objects and states stay
there, so nothing is printed or parsed between two steps. `vsync.tla` and the validation of logs with a trace module
(`vsync.modelcheck.validation.own`) both work this way.

The caller's side has no Java:

- `client` starts the process, calls it through typed proxies, and ends it. Begin here.
- `messages` has what is sent and answered, and `packed_values` the form of a value in those.
- `wording` tells a false condition, two values that differ, and an error of TLC.

The child, `process`, loads a `model`, whose strings are in an `alphabet` that TLC can read, and which has its
`java_values`. It then serves one of two kinds of caller:

- `stepper` takes steps by the names of their actions. `outline` takes the next-state relation apart, `counting` says
  what its steps count as, `branches` finds an action and its arguments in it, and `ways` follows those in a state.
  `constraints` tells where the invariants are checked.
- `logs` takes the lines of a log through a trace module, and checks each step against the `relation`.

Both ask `explanations` why a step is not allowed. That has no part in a verdict.

Only classes and methods that TLC has had since version 2.15 are used, so any newer jar works too.
"""
