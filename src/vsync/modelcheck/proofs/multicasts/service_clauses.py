"""The formulas of `Service.tla`, written with the relations of the multicast system.

Each formula has the name and the shape of its original, and uses no ghost variable. There are two differences:

- The system has no step that agrees on a view. So a process counts as excluded only once somebody has been told of a
  view without it. This is later than in `Service.tla`, so more processes count as survivors, and the formulas are
  stronger.
- First-order logic has no recursion, so it cannot define a cycle directly. But a relation is acyclic if each nonempty
  set has an element without an incoming edge from that set. The formulas state this for the set `subset`. Nothing is
  assumed about that set, so the result holds for every set.

Spec: `spec/service/Service.tla`. A test has TLC compare the guarantees with their originals.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import Acyclic, Formula, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts.state import M, sender, view
from vsync.modelcheck.proofs.sorts import P, V, before


def excluded(s: State, p: Term) -> Formula:
    """Some process has been told of a view that has dropped p."""
    return exists(P, V)(lambda r, k: And(s.known(r, k), s.senior(k, p), Not(s.member(k, p))))


def survives(s: State, p: Term, m: Term) -> Formula:
    """p counts as a survivor of the view of message m: p is not excluded, or has installed a later view.

    Spec: Survives.
    """
    return Or(Not(excluded(s, p)), s.left(p, view(m)))


def is_kept(s: State, m: Term) -> Formula:
    """Message m has not been lost: no destination has installed a later view without delivering m.  Spec: Kept."""
    return forall(P)(lambda q: given(s.to(m, q), s.left(q, view(m)))(s.delivered(q, m)))


def is_first(s: State, p: Term, a: Term, b: Term) -> Formula:
    """p has delivered message a without having delivered b before it, although b is addressed to p.  Spec: First."""
    return And(s.to(b, p), s.delivered(p, a), a != b, Not(s.first(p, b, a)))


def in_past(s: State, p: Term, x: Term) -> Formula:
    """p has multicast or delivered x, or a message of which x is a cause.  Spec: Past."""
    return exists(M)(lambda m: And(s.sent(m), Or(sender(m) == p, s.delivered(p, m)), Or(x == m, s.past(m, x))))


def is_ordered(s: State, m: Term) -> Formula:
    """m has been multicast as an ABCAST."""
    return And(s.sent(m), s.ordered(m))


def is_uniform(s: State, m: Term) -> Formula:
    """m has been multicast as a uniform ABCAST or a GBCAST.  Spec: Uniform."""
    return And(s.sent(m), Or(s.gbcast(m), And(s.ordered(m), s.uniform(m))))


# --------------------------------------------------------------------------------------------------- guarantees


def atomicity(s: State) -> Formula:
    """If the sender of a message survives the view, no destination leaves that view without delivering the message.

    Spec: Atomicity.
    """
    return forall(M)(lambda m: given(s.sent(m), survives(s, sender(m), m))(is_kept(s, m)))


def agreement(s: State) -> Formula:
    """If a survivor has delivered a message, no destination leaves the message's view without delivering it.

    Spec: Agreement.
    """
    return forall(M, P)(lambda m, p: given(s.sent(m), s.to(m, p), s.delivered(p, m), survives(s, p, m))(is_kept(s, m)))


def uniform_agreement(s: State) -> Formula:
    """If any process has delivered a uniform message, no destination leaves the message's view without delivering it.

    Spec: UniformAgreement.
    """
    return forall(M, P)(lambda m, p: given(is_uniform(s, m), s.to(m, p), s.delivered(p, m))(is_kept(s, m)))


def causal_order(s: State) -> Formula:
    """A process delivers a message only after all causes of that message that are addressed to the process.

    Spec: CausalOrder.
    """
    return forall(M, M, P)(
        lambda a, b, p: given(s.sent(a), s.sent(b), s.past(b, a), s.to(b, p))(Not(is_first(s, p, b, a)))
    )


def causes_kept(s: State) -> Formula:
    """The causes of a message that a survivor has multicast or delivered are not lost.

    Suppose that process p has multicast or delivered b, that a is a cause of b, and that p survives the view of a. Then
    no destination of a installs a later view without having delivered a.

    Spec: CausesKept.
    """
    return forall(M, M, P)(
        lambda a, b, p: given(
            s.sent(a), s.sent(b), s.past(b, a), Or(p == sender(b), s.delivered(p, b)), survives(s, p, a)
        )(is_kept(s, a))
    )


def _is_chosen(s: State, m: Term) -> Formula:
    return And(s.subset(m), s.sent(m))


def _total_order_edge(s: State, a: Term, b: Term) -> Formula:
    comparable = Or(s.gbcast(a), s.gbcast(b), And(s.ordered(a), s.ordered(b)))
    first_at_survivor = exists(P)(lambda p: And(s.to(a, p), is_first(s, p, a, b), survives(s, p, a)))
    return Or(s.past(b, a), And(comparable, first_at_survivor))


def _gbcast_order_edge(s: State, a: Term, b: Term) -> Formula:
    def binds(p: Term) -> Formula:
        return Or(s.gbcast(a), And(s.gbcast(b), Or(s.delivered(p, b), survives(s, p, a))))

    return Or(s.past(b, a), exists(P)(lambda p: And(s.to(a, p), is_first(s, p, a, b), binds(p))))


total_order = Acyclic(M, _is_chosen, _total_order_edge)
"""Causal order and the order in which survivors deliver ABCASTs and GBCASTs together have no cycle.

Spec: TotalOrder.
"""

gbcast_order = Acyclic(M, _is_chosen, _gbcast_order_edge)
"""Causal order and the order of deliveries relative to GBCASTs together have no cycle.  Spec: GbcastOrder."""

uniform_order = Acyclic(
    M,
    lambda s, m: And(s.subset(m), is_uniform(s, m)),
    lambda s, a, b: exists(P)(lambda p: And(s.to(a, p), is_first(s, p, a, b))),
)
"""The orders in which all processes, even failed ones, deliver uniform messages together have no cycle.

Spec: UniformOrder.
"""


# ---------------------------------------------------------------------------------------- conditions of actions


def is_next_view(s: State, p: Term, k: Term) -> Formula:
    """k is the next view for p to install: the first view after p's current one that contains p.  Spec: IsNextView."""
    return forall(V)(lambda j: And(Not(s.at(p, j)), Not(s.left(p, j)), Not(before(k, j)), s.member(j, p)) == (j == k))


def may_multicast(s: State, m: Term) -> Formula:
    """m is new, is for members of its sender's view, and has the sender's past as its causes.  Spec: Multicast."""
    return And(
        Not(s.sent(m)),
        s.at(sender(m), view(m)),
        forall(P)(lambda q: given(s.to(m, q))(s.member(view(m), q))),
        forall(M)(lambda x: s.past(m, x) == in_past(s, sender(m), x)),
    )


def is_pending(s: State, p: Term, m: Term) -> Formula:
    """m has been multicast to p in the view that p has now, and p has not delivered it.  Spec: Pending."""
    return And(s.sent(m), s.to(m, p), s.at(p, view(m)), Not(s.delivered(p, m)))
