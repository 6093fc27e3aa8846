"""The proofs about the flush, CBCAST to lists and ABCAST: one transition system, and a chain of proofs about it.

Begin with `state`, which has the relations. `order_actions` begins, numbers and delivers messages, and `flush_actions`
receives, flushes and forgets them. `system` puts these together with the axioms, and with what is assumed of the site
views.

Each proof keeps only the relations that it needs (see `vsync.modelcheck.proofs.chain`), and may assume what the proofs
before it have established:

1. `flush`: the members that complete a flush hold the same messages.
2. `causal_order`: a message is delivered after those of its causes that are delivered at all.
3. `virtual_synchrony`: members that continue have delivered the same messages, and no cause is skipped.
4. `numbering`: outside a flush, ABCASTs are delivered in the order of their numbers.
5. `same_numbers`: the members that complete a flush know the same numbers.
6. `total_order`: ABCASTs are delivered in one order, also across views.
7. `service`: the guarantees of the service hold. `service_clauses` has their formulas.

`exchange` has the argument that the first and the fifth share. The order of the chain matters: two proofs that assumed
each other's result could both succeed although neither result is true.

Spec: `spec/multicast/Flush.tla`, `spec/multicast/CbcastLists.tla`, `spec/multicast/Abcast.tla`,
`spec/checks/proofs/PRMulticasts.tla`.
"""
