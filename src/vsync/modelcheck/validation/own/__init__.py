"""Validates steps against a user's own specification, through the trace module that the user has written for it.

docs/reference/trace-modules.md says what such a module has. `vsync.modelcheck.evaluator` takes the steps, one by one.

- `trace_module` finds the module in a folder, and refuses one that cannot work.
- `steps` turns the lines of a run into TLA+ values.
- `validator` has the evaluator follow each run, and returns a `verdict` for it. Begin there.
- `report` tells a rejected step, or why a run has no verdict.
"""
