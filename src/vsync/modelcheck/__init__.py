"""Checks the specification in `spec/`, and checks recorded runs against it. This package is internal.

There are three kinds of evidence, and each covers a gap of the others. Model checking explores every run of a protocol,
but only for a few processes. A proof holds for any number, but is about an abstraction of the protocol. Trace
validation shows that the Python code takes only steps that the specification allows, but only in the recorded runs.

Each subpackage imports only the subpackages above it in this list:

- `tla` reads and writes the text of TLA+: modules, configurations, values and counterexamples. It runs nothing.
- `tlc` runs the model checker TLC as a Java process, and turns its output into a verdict.
- `stories` describes the steps of a counterexample in English, and explains why they violate the formula.
- `catalog` has the stored models, their expected results, and the record of what has been checked (`vsync models`).
- `apalache` runs the symbolic model checker Apalache, if it is installed (`vsync models --engine apalache`).
- `evaluator` takes single steps of a user's specification in a JVM, for `vsync.tla` and for users' trace modules.
- `validation` checks recorded traces with TLC (`vsync check --spec`).
- `proofs` proves inductive invariants with z3 (`vsync verify --full`).

A check that cannot fail shows nothing. So models and proofs come with planted bugs that must be found, a model that
holds must reach the cases that it was written for, and a checker that crashes or contradicts itself is reported as an
error, never as a success.

Begin with `catalog`, and follow one model from `catalog.models.load_models` through `catalog.running.run_models` to
`tlc.tlc.run_tlc`. `docs/reference/models.md` describes the files that they read.
"""
