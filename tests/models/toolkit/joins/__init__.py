"""The second model of the toolkit: processes join and leave several services each, while updates raise.

A member at which an update raises is *in doubt* until it has compared that outcome with the other members. The
comparison needs messages, and a state transfer can hold those up: a process reads its services in one order, and a
joiner that does not read makes the senders wait. This model looks for runs in which such waits form a cycle, and for
replicas that differ in the end.

It is separate from `Toolkit`, whose reference models assume that a program serves one service, and that no replica
ever diverges. Here, each service has only a list of numbers, so a run is cheap, and a wrong replica is plain to see.

- `test_joins` has the state machine. Begin there.
- `ledgers` is the replicated state, in each of the forms in which a joiner can get it.
- `deployment` runs the processes on simulated nodes, and writes what they do into a `history`.
- `promises` says what must hold of that history.
- `test_mistakes` shows that the model can fail.
"""
