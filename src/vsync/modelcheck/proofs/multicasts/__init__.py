"""The proofs about the flush, CBCAST, ABCAST and GBCAST: one transition system, and a chain of proofs about it.

Begin with `state`, which has the relations. The actions in `order_actions` multicast, number and deliver messages.
Those in `flush_actions` receive, flush and forget messages, and those in `epoch_actions` close epochs and deliver
GBCASTs. `system` puts these together with the axioms, and with the assumptions about the site views.

The argument is about epochs. An epoch ends either when all members have settled it, or when a view change interrupts
it. In both cases, the members that end the epoch have delivered the same messages of it. The GBCASTs of an epoch come
last, so each GBCAST is a consistent cut.

Each proof keeps only the relations that it needs (see `vsync.modelcheck.proofs.chain`), and may assume what the proofs
before it have established:

1. `flush`: the members that may end an epoch hold the same messages.
2. `causal_order`: a message is delivered after those of its causes that are delivered at all.
3. `virtual_synchrony`: members that continue have delivered the same messages, and no cause is skipped.
4. `numbering`: until an epoch is closed, its ABCASTs are delivered in the order of their numbers.
5. `same_numbers`: the members that may end an epoch know the same numbers.
6. `total_order`: ABCASTs are delivered in one order, also across epochs and views.
7. `service`: the guarantees of the service hold. `service_clauses` has their formulas.

`exchange` has the argument that `flush` and `same_numbers` share. The order of the chain matters: two proofs that
assumed each other's result could both succeed although neither result is true.

The proofs use these terms, mostly as names of relations:

- A *process* is a site. It is *told* of a view when the view is announced to it, and installs the view after a flush.
- In a flush, each member that continues into the new view sends *Flush* with the messages that it holds. It sends
  *Ready* when it has all Flush packets. The view is *complete* when all these members have sent Ready.
- To deliver a GBCAST, each member *closes* the epoch: it stops multicasting, and sends the messages that it holds. The
  packet is called *Close* in a small view, and *handover* in a large view, where it need not go to everybody.
- A member *settles* an epoch by announcing that its part of that exchange is done.
- A member is *staying* in an epoch once it may end the epoch: all members have settled the epoch, or the member is in a
  later view that is complete.
- A process *holds* a message that is in its buffer, and has *got* a message that it holds or has ever held.
- A process has *seen* the messages in its causal past. Its *context* lists, for each destination, the messages that its
  next multicast must wait for.
- A *cause* of a message is a message in its causal past. The formula `cause` also requires the same epoch.
- A message is *for* each of its destinations.
- The *number* of an ABCAST is its sequence number, and its *stamp* is the sender's logical clock at the multicast. Its
  *place* is its position in the order of delivery. An ABCAST is delivered *early* if that happens by its number, before
  the epoch is closed.
- A number is *kept* if it survives the end of the epoch, and so counts for the final order of the epoch's ABCASTs.

Spec: `spec/multicast/Flush.tla`, `spec/multicast/CbcastLists.tla`, `spec/multicast/Abcast.tla`,
`spec/multicast/Gbcast.tla`, `spec/checks/proofs/PRMulticasts.tla`.
"""
