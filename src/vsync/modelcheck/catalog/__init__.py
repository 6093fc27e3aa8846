"""Loads the stored models of a specification, checks them with TLC, and records the results.

People write `models.toml`, with a table for each model, and a few `.cfg` files. The command `vsync models --pin` writes
`results.toml`. A model passes through the modules in this order:

1. `models` reads the tables into `Model` objects, and selects among them. Begin here: its docstring lists the keys.
   `table_keys` validates the keys. `deadlocks` decides whether a deadlock is an error, if a model does not say.
2. `bases` generates the configuration of a model that is stated as another model and some differences.
3. `twins` adds, for a planted bug, the same model without the bug. `selection` chooses the models of a quick check, by
   the `ranking` of how many mutants they kill per second.
4. `running` checks the models in parallel, and compares each result with the expected one. `remote` does so on a
   cluster, and `resuming` saves the results of a long check. `theorems` compares a model with its THEOREM. Meanwhile
   `basic_events` watches whether a model reaches a view change, a delivery and a crash at all.
5. `verdicts` describes a result in words. `reports` presents the results, and `findings` the counterexamples.
6. `pins` stores the state count and the depth, and `checked` a digest of the text that was checked. `results` has the
   format of the file for both, and `toml_files` reads and writes TOML. `digests` decides which text a digest covers.

Instead of running a model, `export` writes it into a folder for plain TLC. After a run, `unread` finds the author's
files that no model has read.

A verdict alone says too little, so there are four more checks:

- The state count is pinned. A guard that is too strong by mistake removes runs, and every invariant still holds in the
  rest. Only the count shows that something has changed.
- A planted bug has a twin that must hold. If the bounds of the bug's model violated the property even without the bug,
  the bug would count as found although the property never noticed it.
- A model must reach the `premises` of its guarantees, or say that it does not. With one message, any order is total. A
  model must also take its `claimed_steps`.
- The digest must be current. Most models take too long for CI, so a change of a shared definition could break a model
  that nobody runs. The tests fail until `.ci/renew` has checked or deferred each model that uses the definition, and a
  release has no deferred model.

Terms:

- A *list of models* is a `models.toml` file, and a model's *table* is its TOML table in that file.
- The *bundled* specification, models and jar are those that come with vsync. A *copy* is a user's directory with a copy
  of the bundled specification.
- A *library* is a sequence of folders in which to look for TLA+ modules.
- A model's *counts* are its number of distinct states and the depth of its state graph. To *pin* the counts is to store
  them as the expected values for later runs.
- A *digest* is a hash of all the text that can affect a model's result. The *record* is the file `results.toml`. A
  model is *affected* by an edit if its digest no longer matches the record. An affected model is *deferred* if its
  check has been postponed until the next release.
- A *base* is the model from whose configuration another model's configuration is generated.
- A *twin* is the model of a planted bug with the bug removed.
- A *premise* is a situation that a model must reach, because a guarantee would otherwise hold vacuously. A *case* is
  any other situation that a model must reach, listed under `reaches`. TLC *watches* such a formula by printing a line
  when a run reaches the situation.
- A result *refutes* the specification if it violates a formula that should hold.
- A *story* is a counterexample that is described in English sentences.
"""
