"""Proves guarantees with inductive invariants and z3, for any number of processes, messages and views.

A proof describes a transition system whose state is a set of relations, and lists invariants. The proof holds if the
invariants are true initially, if every action preserves them, and if they imply the guarantees. Begin with `language`,
in which proofs are written, and then read `site_views`, whose actions are in `site_views_actions`.

- The proofs: the module `proofs` lists them, with what they take on trust and what they leave out. `site_views` is
  about agreement on views, and the subpackages `multicasts` and `groups` are about those two layers. `state_transfer`
  is about joiners, `durability` about logged services, and `lease` about leases. The actions of the last three are in
  `state_transfer_actions`, `durability_actions` and `lease_actions`. `sorts` has the sorts that proofs share. `chain`
  lets a proof work on a part of a system, and assume what earlier proofs have established.
- Checking a proof: `questions` lists what the solver must answer, and `induction` asks z3, within the bounds of
  `effort`. If a question fails, `small` helps to find a counterexample with few elements, and `picture` describes it.
- Second opinions: `second_solver` asks cvc5 the same questions. `tla` writes a transition system as a TLA+ module, and
  `wrappers` makes models for Apalache from that module.

A proof can be correct and still worthless, in two ways. First, its transition system may not be the protocol: with a
guard that the protocol lacks, it proves something about fewer runs. So TLC checks on small instances that the
specification refines the generated module. Second, the assumptions of the proof may contradict each other, and then
everything follows from them. So the solver must also show that each action can be taken, and each proof has planted
bugs that it must reject.

The package uses these terms:

- A *sort* is a type of elements, such as processes or view numbers. Its size is arbitrary.
- A *rigid* relation never changes. All other relations are the *variables* of the state.
- A *ghost* is a variable that only records history for the proof, and does not affect what the system can do.
- A *guard* is a precondition of an action. A *change* gives the new value of one relation.
- A *question* is one proof obligation for the solver, such as "does this action preserve this invariant?"
- A *projection* of a system keeps only some of its relations, which makes the questions easier.
- The proofs form a *chain*, in which each proof, or *link*, may assume what earlier links have proved.
- A *small state* has a fixed, small number of elements of each sort, so that z3 can always decide a formula about it.
- A *planted mistake* is a planted bug: a wrong action, or an axiom or assumption that is left out.

Spec: `spec/checks/proofs/PR*.tla`, which are generated from these modules.
"""
