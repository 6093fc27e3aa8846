"""Validates recorded steps against a user's own specification, through a trace module that the user has written.

A trace module is a TLA+ module that says which action of the specification each line of a trace stands for.
docs/reference/trace-modules.md says what it must define. `vsync.modelcheck.evaluator` replays the steps, one by one.

- `trace_module` finds the module in a folder, and refuses a module that cannot work.
- `steps` turns the lines of a run into TLA+ values.
- `validator` has the evaluator replay each run, and returns a `verdict` for it. Begin there.
- `report` explains a rejected step, or why a run has no verdict.
"""
