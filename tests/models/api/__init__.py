"""The model of the public API, `Node` and `Group`. It has the three parts of any model of a concurrent system.

- `test_api` has the state machine, whose rules say what may happen next. Begin there.
- `program` is the application. It makes the calls, and writes all that it asks for and reads into a `history`.
  Its messages and states are in `data`, and `deployment` runs it on simulated nodes.
- `oracle` has the promises of the manual, as functions of that history. A few need `experiments` instead,
  of which those with processes that stop reading are in `idleness`.

`searching` runs Hypothesis, and `test_mistakes` shows that the model can fail.
"""
