"""The commands that check the traces of any system.

They read traces with `vsync.traces`, and get their verdicts from `vsync.check`; this package only presents them.

- `check` checks files, and is the place to begin. `file_result` turns the verdicts on one file into an exit code and a
  JSON object, `check_report` prints them, and `junit` writes them as XML. `conflicts` shows why a trace is undecided.
- For `check --spec`, `node_logs` adds the files `*.steps` of a run, `partial_logs` handles logs that are missing or
  end early, and `spec_coverage` says what TLC has checked. `own_steps` does all that for a user's trace module.
- `unused` finds the input that a check could not use, which also leaves a trace undecided.
- `check_histories` is `vsync check --model`, for client histories (`vsync.check.histories`).
  With `--spec`, `histories_by_spec` adds TLC's verdict.
- `explain` says why a trace violates a guarantee, with as few events as possible.
- `show` draws a trace as a space-time diagram (`vsync.check.show`).
- `import_logs` is `vsync import`, which converts the logs of other systems (`vsync.traces.adapters`). The module has
  another name because `import` is a keyword.
"""
