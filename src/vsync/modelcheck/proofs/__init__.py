"""Proves guarantees with inductive invariants and z3, for any number of processes, messages and views.

A proof describes a transition system whose state is a set of relations, and lists invariants. It holds if they are true
initially, if every action preserves them, and if they imply the guarantees. Begin with `language`, in which proofs are
written, and then read `site_views`, whose actions are in `site_views_actions`.

- The proofs: `proofs` lists them, with what they take on trust and what they leave out. `site_views` is about agreement
  on views, the subpackages `multicasts` and `groups` about these, `state_transfer` about joiners, `durability`
  about logged services, and `lease` about leases. The actions of the last three are in `state_transfer_actions`,
  `durability_actions` and `lease_actions`. `sorts` has the sorts that proofs share. `chain` lets a proof work on a
  part of a system, and assume what earlier proofs have established.
- Checking a proof: `questions` lists what the solver must answer, and `induction` asks z3, within the bounds of
  `effort`. If a question fails, `small` helps to find a counterexample with few elements, and `picture` describes it.
- Second opinions: `second_solver` asks cvc5 the same questions. `tla` writes a transition system as a TLA+ module, and
  `wrappers` makes models for Apalache from that module.

A proof can be correct and still worthless, in two ways. Its transition system may not be the protocol: with a guard
that the protocol lacks, it proves something about fewer runs. So TLC checks on small instances that the specification
refines the generated module. Or its assumptions may contradict each other, and then everything follows from them. So
the solver must also show that each action can be taken, and each proof has planted mistakes that it must reject.

Spec: `spec/checks/proofs/PR*.tla`, which are generated from these modules.
"""
