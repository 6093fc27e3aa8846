"""The commands that check the specification: `vsync models` and `vsync verify`.

`vsync.modelcheck` runs the model checkers for them. A *stored* model is one that a `models.toml` lists. Its entry
there, a TOML *table*, says how the model is checked and which result is expected. A user's *own* model has no expected
result. An edit of the specification is *refuted* if it makes a model fail that should hold.

`models` checks the stored models with TLC, and compares each result with the expected one. A model with a planted bug
passes only if it is violated. Begin there, and with `stored_models`. `model_runs` runs the selected models, and lists
those that still need a run. `model_report` prints the results, and `counterexamples` prints or writes the violating
runs. `unread_files` names the author's files that no model has read, and `tlc_cache` implements `--tlc-cache`. Four
other uses of that command have a module each:

- `own_models`: a configuration file of the user's own. For a module without one, `bundled_checks` names its models;
- `changed_models`: a stored model with other constants or random runs. `model_changes` has the options for that;
- `apalache_models`: `--engine apalache`;
- `exported_models`: `--export`, which writes models into a folder for other tools.

`verify` checks a selection of everything: models, scenarios and simulated runs. Its parts are:

- `verify_steps`: TLC compares a fixed set of runs of the code with the specification;
- `verify_machines`: the Hypothesis state machine of each protocol;
- `verify_uses`: conformance tests, lessons and traces;
- `verify_proofs`: the proofs, which need z3 and `--full`.

`verify_report` formats the result, and `edit_verdict` says what the problems mean for an edit of the specification.
"""
