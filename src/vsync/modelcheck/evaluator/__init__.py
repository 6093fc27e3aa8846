r"""Evaluates a user's specification one step at a time, with TLC's own evaluator in a child process.

TLC's search cannot be asked which states follow a given state under a given action, but TLC's internal classes can. So
a child process loads a module into a JVM, through JPype, and answers such queries. Values are sent as objects, and
states stay in the child, so nothing is printed or parsed between two steps. `vsync.tla` and the validation of logs with
a trace module (`vsync.modelcheck.validation.own`) both work this way.

The caller's side has no Java:

- `client` starts the process, calls it through typed proxies, and ends it. Begin here.
- `messages` has the types of requests and replies, and `packed_values` the form of a TLA+ value in them.
- `wording` formats the text for a false condition, for two values that differ, and for an error of TLC.

The child runs `process`, which loads a `model`. `alphabet` substitutes the characters that TLC cannot read, and
`java_values` converts values to TLC's objects. The child then serves one of two kinds of caller:

- `stepper` takes steps by the names of their actions. `outline` turns the next-state relation into a tree, and
  `counting` decides under which names its steps are counted. `branches` locates an action and its arguments in the
  tree, and `ways` evaluates that part of the tree in a state. `constraints` decides in which states the invariants are
  checked.
- `logs` replays the lines of a log through a trace module, and checks each step against the `relation`.

Both use `explanations` to say why a step is not allowed. An explanation never affects a verdict.

Terms:

- The *relation* is the next-state relation, usually `Next`. A formula *has primes* if it refers to the next state.
- A *node* is a node of TLC's syntax tree, and a *context* is TLC's object that binds names to values.
- A *part* is a subformula in our own tree of the relation. A *whole* part is a leaf, which only TLC can evaluate. To
  *open* a part is to evaluate its subformulas one by one, instead of giving all of it to TLC.
- A *branch* is the piece of that tree that leads to one use of an action.
- A *way* is one evaluation path: a choice among the disjuncts, and of a value for each `\E`.
- A *lineage* is the name under which a step is counted for coverage. It lists the definitions from the relation down to
  the action, such as `("Next", "Receive", "Vote")`. A *label* stands in for the name of an unnamed disjunct.
- An *unrecorded* action is one that may happen at any time without the test or the log reporting it.
- A *packed* value is a TLA+ value in the hashable Python form in which it is sent between the processes.
- A *fingerprint* is TLC's 64-bit hash of a state or a value.
- A *trace module* is a user's TLA+ module that defines, in `Step`, which step each line of a log stands for.
- A *position* is a state in which the specification may be after some lines of a log. A position has a *doubt* if a
  step on the path to it could not be confirmed as a step of the relation.

Only classes and methods that TLC has had since version 2.15 are used, so any newer jar works too.
"""
