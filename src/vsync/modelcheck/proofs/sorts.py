"""The sorts that the proof about site views and the proofs about multicasts share."""

from z3 import Or

from vsync.modelcheck.proofs.language import Constant, Relation, Sort, forall, total_order

P = Sort("Process", "p")
"""The sort of sites.

It is named Process because the sites are the participants of the flush and multicast protocols.
"""
V = Sort("View", "v")
"""The numbers of views."""

BEFORE = Relation("before", (V, V), "the first of the two view numbers is smaller", rigid=True)
FIRST = Constant("view_one", V, "the number of the first view")
before, view_one = BEFORE.z3, FIRST.z3

VIEW_AXIOMS = {
    "view numbers are in order": total_order(V, BEFORE),
    "one view number is the first": forall(V)(lambda k: Or(k == view_one, before(view_one, k))),
}
