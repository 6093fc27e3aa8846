"""The stored models of a specification: what each asks of TLC, what TLC must answer, and what has been checked.

People write `models.toml`, with a table for each model, and a few `.cfg` files. The command `vsync models --pin` writes
`results.toml`. A model passes through the modules in this order:

1. `models` reads the tables into `Model` objects, and selects among them. Begin here: its top lists the keys.
   `table_keys` checks them. `deadlocks` decides whether a deadlock is an error, if a model does not say.
2. `bases` generates the configuration of a model that is stated as another model and some differences.
3. `twins` adds, for a planted bug, the same model without the bug.
   `selection` chooses the models of a quick check, by the `ranking` of what they find per second.
4. `running` checks the models in parallel, and compares each result with the expected one. `remote` does so on a
   cluster, and `resuming` keeps the results of a long check. `theorems` compares a model with its THEOREM.
   Meanwhile `basic_events` watches whether a model reaches a view change, a delivery and a crash at all.
5. `verdicts` says what holds, and on what. `reports` presents the results, and `findings` the counterexamples.
6. `pins` stores the state count and the depth, and `checked` a digest of the text that was checked. `results` has the
   format of the file for both, and `toml_files` reads and writes. `digests` decides which text counts.

Instead of running a model, `export` writes it into a folder for plain TLC. After a run, `unread` finds the author's
files that no model has read.

A verdict alone says too little, so there are four more checks:

- The state count is pinned. A guard that is too strong by mistake removes runs, and every invariant still holds in the
  rest. Only the count shows that something has changed.
- A planted bug has a twin that must hold. If the bounds of the bug's model violated the property even without the bug,
  the bug would count as found although the property never noticed it.
- A model must reach the `premises` of its guarantees, or say that it does not. With one message, any order is total.
  It must also take its `claimed_steps`.
- The digest must be current. Most models take too long for CI, so a change of a shared definition could break a model
  that nobody runs. The gate fails until `.ci/renew` has checked or deferred each model that uses the definition, and a
  release has no deferred model.
"""
