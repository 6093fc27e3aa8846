"""The model of the toolkit: all tools together, in services whose members stop, migrate and crash.

- `test_toolkit` has the state machine. Each of its rules is a fault, with calls around it. Begin there.
- `tools` has a file for each tool, with its calls and its reference model. Read `tools.counters` first.
- `reference` is what those files share: how to declare a call, which errors are allowed, and linearizability.
- `program` is the application, a member or a client. It writes all that it asks for and reads into a `history`.
  `deployment` runs it on simulated nodes.

`joins` is a second, smaller model, in which a process is a member of several services, and replicas may diverge.

`test_mistakes` shows that the model can fail, and `test_coverage` that it makes each public call.
`test_programs` keeps what searches have found. `test_oracles` shows that a fault excuses only what it has touched.
"""
