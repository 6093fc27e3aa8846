"""Runs Apalache, a symbolic model checker, as a second opinion on inductive invariants. It is optional.

TLC enumerates the states that a model can reach. Apalache asks a solver, so it can start from every state that
satisfies an invariant, and show that one step preserves it. The invariant then holds in runs of any length.

Begin with `symbolic_models`. It reads `apalache.toml`, compares Apalache's answers with the expected verdict, and
records that verdict. `questions` turns each model into a few questions, and `apalache_input` collects copies of its
modules. `apalache` runs the program for each question, and `itf` reads its counterexamples. The models of the proofs
are made by `vsync.modelcheck.proofs.wrappers`, and run in the same way. `listing` stores their list.

Three rules keep a verdict honest. The states from which a user's induction starts must include all that a run can
reach, or the report says that this was assumed. If it was, or if the model is that of a proof, the step does not count
as holding if one of its transitions is never enabled: with too few processes an action cannot be taken, and so
preserves any invariant. And a recorded verdict counts only while the digest of its input is current. CI has no
Apalache, so a verdict would otherwise survive any change of the module.
"""
