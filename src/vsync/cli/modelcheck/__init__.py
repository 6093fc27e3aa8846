"""The commands that check the specification. `vsync.modelcheck` runs the model checkers for them.

`models` checks the stored models with TLC, and compares each result with the expected one; a model with a planted bug
passes only if it is violated. Begin there, and with `stored_models`. `model_runs` runs the selected models, and says
what is left. `model_report` prints the results, and `counterexamples` tells or writes the violating runs.
`unread_files` names the author's files that no model has read, and `tlc_cache` has the option for the cache of
another TLC. Four other uses of that command have a module each:

- `own_models`: a configuration file of the user's own. For a module without one, `bundled_checks` names its models;
- `changed_models`: a stored model with other constants or random runs. `model_changes` has the options for that;
- `apalache_models`: `--engine apalache`;
- `exported_models`: `--export`, which writes models into a folder for other tools.

`verify` checks a selection of everything: models, scenarios and simulated runs. `verify_steps` is its part for the
fixed runs that TLC compares, `verify_machines` that for the state machine of each protocol, and `verify_uses` that for
conformance tests, lessons and traces. `verify_proofs` is the part of `vsync verify --full` that needs z3.
`verify_report` has its text, and `edit_verdict` says what its problems mean for an edit.
"""
