"""The state of the multicast system, and formulas about it that actions and invariants share.

A value that never changes once it is chosen is modelled as rigid, that is, as fixed in advance. Examples are the
members of a view, the attributes of a message, its number, and the proposals for that number. The step that would
choose such a value has a guard that says which value it must be, and no step reads the value earlier. So each run of
the protocol is a run of this system, in which the rigid values are those that the run eventually chooses.

A view is a sequence of epochs, and the epochs of all views have one order. A member may end an epoch for two reasons:
all members have settled the epoch, or the flush of a later view is complete. In both cases the member is called
`staying`, and most invariants do not depend on the reason. A process that installs a view also ends the epochs that it
has never entered.

There is no network. A packet that was sent may arrive at any time, any number of times, or never.

In the formulas, p and q are processes, m and x are messages, k is a view, and e is an epoch. The docstring of the
package defines the other terms.

Spec: `spec/checks/proofs/MulticastTie.tla` defines each relation that is no ghost in terms of
`spec/multicast/Gbcast.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import Constant, Formula, Function, Relation, Sort, State, Term, forall, given
from vsync.modelcheck.proofs.sorts import BEFORE, P, V, before

E = Sort("Epoch", "e")
M = Sort("Message", "m")
N = Sort("Number", "n")

FIRST_EPOCH = Constant("epoch_one", E, "the first epoch of the first view")
EARLIER = Relation("earlier", (E, E), "the first epoch is of an earlier view, or earlier in the same one", rigid=True)
epoch_one, earlier = FIRST_EPOCH.z3, EARLIER.z3

ZERO = Constant("zero", N, "the number from which all clocks start")
LESS = Relation("number_before", (N, N), "the first number is smaller", rigid=True)
TIE = Relation("tie_before", (M, M), "with equal numbers or clocks, the first message comes first", rigid=True)
zero, less, tie = ZERO.z3, LESS.z3, TIE.z3

FUNCTIONS = (
    Function("view_of", (E,), V, "the view of which the epoch is a part"),
    Function("epoch", (M,), E, "the epoch in which the message is multicast"),
    Function("sender", (M,), P, "the process that multicasts it"),
    Function("stamp", (M,), N, "the clock of its sender then"),
    Function("number", (M,), N, "the number that its sender gives it"),
    Function("proposal", (P, M), N, "the number that the process proposes for it"),
)
view_of, epoch, sender, stamp, number, proposal = (function.z3 for function in FUNCTIONS)

RELATIONS = (
    BEFORE,
    EARLIER,
    LESS,
    TIE,
    Relation("member", (V, P), "the process is a member of the view", rigid=True),
    Relation("senior", (V, P), "the process is a member of some earlier view", rigid=True),
    Relation("listed", (P, V, P), "the view, as the first process is told of it, has the second", rigid=True),
    Relation("large", (V,), "the members of the view close their epochs by handovers", rigid=True),
    Relation("to", (M, P), "the process is a destination of the message", rigid=True),
    Relation("ordered", (M,), "the message is an ABCAST", rigid=True),
    Relation("uniform", (M,), "the message is a uniform ABCAST", rigid=True),
    Relation("gbcast", (M,), "the message is a GBCAST", rigid=True),
    Relation("past", (M, M), "the second message is in the causal past of the first", rigid=True),
    Relation("after", (M, M, P), "the first message has to wait for the second at the process", rigid=True),
    Relation("along", (M, M), "the packet of the first message has the second: itself, or piggybacked", rigid=True),
    Relation("along_numbered", (M, M), "that packet has a copy of the second message with its number", rigid=True),
    Relation("tells", (M, M), "that packet has the number of the second message, in a copy or in `after`", rigid=True),
    # The flush
    Relation("crashed", (P,), "the process has crashed"),
    Relation("known", (P, V), "it has been told of this view, or of a later one"),
    Relation("at", (P, V), "this is its current view"),
    Relation("left", (P, V), "it has installed a later view"),
    Relation("sent", (M,), "the message has been multicast"),
    Relation("received", (P, M), "the process holds the message"),
    Relation("carried", (P, V, M), "its Flush for this view carried the message"),
    Relation("flushes", (P, P, V), "it has had Flush for this view from the second process, which may be itself"),
    Relation("confirmed", (P, V), "it has sent Ready for this view"),
    Relation("readies", (P, P, V), "it has had Ready for this view from the second process, which may be itself"),
    Relation("delivered", (P, M), "it has delivered the message"),
    Relation("got", (P, M), "it holds the message, or has held it", ghost=True),
    Relation("had", (P, V, M), "it got the message before it was told of this view", ghost=True),
    Relation("complete", (V,), "all members that continue into this view have sent Ready", ghost=True),
    # Epochs
    Relation("during", (P, E), "this is the current epoch of the process"),
    Relation("ended", (P, E), "it is in a later epoch"),
    Relation("closing", (P, E), "it has sent its Close for this epoch, or in a large view its handover"),
    Relation("addressed", (P, E, P), "that packet went to the second process"),
    Relation("handed", (P, E, M), "that packet had the message"),
    Relation("closes", (P, P, E), "it has had that packet from the second process, which may be itself"),
    Relation("settled", (P, E), "it has settled this epoch"),
    Relation("settles", (P, P, E), "it has heard that the second process, which may be itself, has settled it"),
    Relation("all_settled", (E,), "all members have settled this epoch", ghost=True),
    Relation("staying", (P, E), "all have settled this epoch of it, or it is in a complete later view", ghost=True),
    Relation("secured", (P, M), "it had got the message when it became staying in the message's epoch", ghost=True),
    # Causal order
    Relation("first", (P, M, M), "it has delivered the first message, and later the second"),
    Relation("seen", (P, M), "the message is in the causal past of the process"),
    Relation("context", (P, M, P), "the next multicast of the first process has to wait for the message at the second"),
    Relation("able", (P, M), "the message and its causes for the process are secured there", ghost=True),
    Relation("sealed", (P, M), "it had seen the message when it ended the epoch of the message", ghost=True),
    # Total order
    Relation("clock", (P, N), "its clock shows this number, or a greater one"),
    Relation("proposed", (P, M), "it has proposed a number for the message"),
    Relation("numbered", (M,), "the sender has given the message its number"),
    Relation("copy", (P, M), "the process holds a copy of the message with its number"),
    Relation("knows", (P, M), "it knows the number of the message, from a copy or from the `after` of another"),
    Relation("learned", (P, M), "it knows the number, or has known it"),
    Relation("carried_copy", (P, V, M), "its Flush for this view carried a copy of the message with its number"),
    Relation("carried_number", (P, V, M), "its Flush for this view carried the number of the message"),
    Relation("handed_copy", (P, E, M), "its Close for this epoch had a copy of the message with its number"),
    Relation("handed_number", (P, E, M), "its Close for this epoch had the number of the message"),
    Relation("in_time", (P, M), "it delivered the ABCAST before it was told of a later view"),
    Relation("noted", (P, M), "it has noted the number of the uniform message"),
    Relation("released", (M,), "the sender has released the uniform message"),
    Relation("early", (P, M), "the process has delivered the ABCAST by its number, outside a flush", ghost=True),
    Relation("had_number", (P, V, M), "it learned the number before it was told of this view", ghost=True),
    Relation("closer", (E, V), "the flush of the view made the first members of the epoch staying", ghost=True),
    Relation("kept", (M,), "the number of the message counts for the final order of its epoch", ghost=True),
    Relation("prior", (M, M), "the first ABCAST comes before the second in the final order of their epoch", ghost=True),
    # The service
    Relation("subset", (M,), "the message is in a set about which nothing is assumed", rigid=True, ghost=True),
)


# -------------------------------------------------------------------------------------------------------- views


def view(m: Term) -> Term:
    """The view in which m is multicast."""
    return view_of(epoch(m))


def continuing(s: State, k: Term, p: Term) -> Formula:
    """p takes part in the flush that leads to view k.  Spec: Continuing."""
    return And(s.member(k, p), s.senior(k, p))


def unblocked(s: State, p: Term, k: Term) -> Formula:
    """p is in view k, and has been told of no later one.  Spec: ~ Blocked."""
    return And(s.at(p, k), forall(V)(lambda i: given(before(k, i))(Not(s.known(p, i)))))


def active(s: State, p: Term, e: Term) -> Formula:
    """p is working normally in epoch e: p has not closed the epoch, and has not been told of a later view.

    Spec: ~ Frozen.
    """
    return And(s.during(p, e), Not(s.closing(p, e)), unblocked(s, p, view_of(e)))


def listens(s: State, p: Term, q: Term, k: Term) -> Formula:
    """p accepts packets of view k from q, because q is in every view from k on that p has been told of.

    Spec: ~ FromExcluded.
    """
    return forall(V)(lambda i: given(s.known(p, i), Not(before(i, k)))(s.listed(p, i, q)))


def inside(s: State, p: Term, k: Term) -> Formula:
    """p accepts nothing from the processes that view k excludes, because p was told of k or is in no earlier view."""
    return Or(s.known(p, k), Not(s.senior(k, p)))


# ----------------------------------------------------------------------------------------------------- messages


def stable(s: State, m: Term) -> Formula:
    """All destinations have delivered m.

    The specification's `Stable` is true at a process that knows this.
    """
    return forall(P)(lambda d: given(s.to(m, d))(s.delivered(d, m)))


def within(s: State, m: Term, x: Term) -> Formula:
    """Every destination of message m is also a destination of message x."""
    return forall(P)(lambda d: given(s.to(m, d))(s.to(x, d)))


def cause(s: State, m: Term, x: Term) -> Formula:
    """x is in the causal past of m, and of the same epoch."""
    return And(s.past(m, x), epoch(x) == epoch(m))


def waiting(s: State, p: Term, m: Term) -> Formula:
    """m is a CBCAST or ABCAST of p's current epoch that is addressed to p, and p holds m but has not delivered it."""
    return And(s.received(p, m), Not(s.gbcast(m)), s.during(p, epoch(m)), s.to(m, p), Not(s.delivered(p, m)))


def deliverable(s: State, p: Term, m: Term) -> Formula:
    """p has delivered every message that m names as a predecessor at p.  Spec: Deliverable."""
    return forall(M)(lambda x: given(s.after(m, x, p))(s.delivered(p, x)))


def causes_delivered(s: State, p: Term, m: Term) -> Formula:
    """p has delivered every cause of m that is addressed to p and is of the same epoch as m."""
    return forall(M)(lambda x: given(cause(s, m, x), s.to(x, p))(s.delivered(p, x)))


# ------------------------------------------------------------------------------------------------------ numbers


def at_most(n: Term, k: Term) -> Formula:
    """n is not greater than k."""
    return Not(less(k, n))


def precedes(n: Term, m: Term, k: Term, x: Term) -> Formula:
    """Message m with number n comes before message x with number k. A fixed order of the messages breaks ties.

    Spec: Precedes, of two Places.
    """
    return Or(less(n, k), And(n == k, tie(m, x)))


def by_number(m: Term, x: Term) -> Formula:
    """The ABCAST m comes before the ABCAST x in the order of their sequence numbers."""
    return precedes(number(m), m, number(x), x)


def by_clock(m: Term, x: Term) -> Formula:
    """Message m comes before message x in the order of their senders' logical clocks at the time of the multicast."""
    return precedes(stamp(m), m, stamp(x), x)


def plainly_before(s: State, m: Term, x: Term) -> Formula:
    """At the end of an epoch, a process that knows all sequence numbers delivers the ABCAST m before x.

    ABCASTs with a number come first, in the order of their numbers. The others follow in the order of their senders'
    clocks.

    Spec: FinalPlace.
    """
    return Or(
        And(s.numbered(m), given(s.numbered(x))(by_number(m, x))),
        And(Not(s.numbered(m)), Not(s.numbered(x)), by_clock(m, x)),
    )


def rivals(s: State, m: Term, x: Term) -> Formula:
    """m and x are ABCASTs of one epoch."""
    return And(s.ordered(m), s.ordered(x), epoch(m) == epoch(x))
