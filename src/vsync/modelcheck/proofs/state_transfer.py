"""Proves State at Join: each member has the group's latest state, with exactly the updates that it has heard of.

This holds for any number of processes, views and updates. Donors and joiners may leave, crash or be excluded at any
time.

The proof uses these terms. A process is *dropped* by the first view that no longer contains it. The *elders* of a
joiner are the older members of the view that admits it, which are its possible donors. An elder that has left and has
no state for a joiner *declines*. A joiner that has no elder left to ask starts a new state, and is that state's
*founder*.

A snapshot is the state at the joiner's first view. The joiner buffers all later events, so it gets each update once.

The hard part is to show that no member has an old state after a new one was started. States pass from older processes
to younger ones. Suppose that F is a founder, and that J is younger than F. An old state could only reach J by skipping
F, which means that an elder Q of F sends it to a joiner younger than F. But Q serves such a joiner only after F is
done, dropped or declined (`InTurn`). And F has given up on Q for one of two reasons (`FounderGaveUp`). Either Q
declined, and then Q has nothing for younger joiners either. Or Q failed, and then Q never hears that F is dropped.

Spec: `spec/groups/StateTransfer.tla`, `spec/checks/proofs/PRStateTransfer.tla`.
Paper: Birman and Joseph 1987, section 3.2.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import Formula, Invariant, Proof, State, Term, exists, forall, given, total_order
from vsync.modelcheck.proofs.state_transfer_actions import (
    ACTIONS,
    BEFORE,
    DROPPED,
    JOINED,
    MISTAKES,
    OLDER,
    OLDEST,
    RELATIONS,
    E,
    P,
    at_most,
    before,
    dropped,
    elder,
    heard_last,
    joined,
    member,
    older,
    oldest,
)


def knows(s: State, q: Term, j: Term) -> Formula:
    """Process q is an older member of the view that admits j, and has heard of that view."""
    return And(elder(q, j), s.heard(q, joined(j)))


def is_lost(s: State, q: Term, p: Term) -> Formula:
    """The joiner p can no longer expect the state from the older member q.

    q is dropped from the group before p. In addition, q has told p that it has no state to send, or q has failed
    without hearing that p is dropped.
    """
    has_failed = And(s.failed(q), Not(s.heard(q, dropped(p))))
    return And(before(dropped(q), dropped(p)), Or(s.declined(q, p), has_failed))


def is_passed(s: State, f: Term) -> Formula:
    """A state transfer has skipped process f: a process older than f has sent a block to a process younger than f."""
    return exists(P, P, E)(lambda q, j, i: And(s.sent(q, j, i), older(q, f), older(f, j)))


INVARIANTS = (
    Invariant(
        "HeardInOrder",
        "a process hears the events in order, from its join on",
        lambda s: And(
            forall(P, E, E)(lambda p, d, e: given(s.heard(p, e), before(d, e))(s.heard(p, d))),
            forall(P, E)(lambda p, e: given(s.heard(p, e))(s.heard(p, joined(p)))),
            forall(P)(lambda p: given(s.complete(p))(s.heard(p, joined(p)))),
        ),
    ),
    Invariant(
        "Buffered",
        "a member without a state has buffered each event after its join",
        lambda s: forall(P, E)(
            lambda p, e: given(member(s, p), Not(s.complete(p)), s.heard(p, e), before(joined(p), e))(s.buffered(p, e))
        ),
        because=("HeardInOrder",),
    ),
    Invariant(
        "OneDonor",
        "a joiner has one donor, and holds only blocks of that one",
        lambda s: And(
            forall(P, P, P)(lambda p, q, r: given(s.donor(p, q), s.donor(p, r))(q == r)),
            forall(P, P)(lambda p, q: given(s.blocks(p, q))(s.donor(p, q))),
        ),
    ),
    Invariant(
        "StateAtView",
        "only an elder with a state keeps or sends one for a joiner, and that is the state at the join",
        lambda s: And(
            forall(P, E)(lambda p, e: given(s.state(p, e))(s.complete(p))),
            forall(P, P)(lambda q, j: given(s.pending(q, j))(knows(s, q, j))),
            forall(P, P, E)(lambda q, j, i: given(s.snapshot(q, j, i))(i == joined(j), s.complete(q), s.pending(q, j))),
            forall(P, P, E)(lambda q, j, i: given(s.sent(q, j, i))(i == joined(j), s.complete(q), knows(s, q, j))),
        ),
        because=("HeardInOrder",),
    ),
    Invariant(
        "UpToDate",
        "the state of a member has the updates that it has heard of",
        lambda s: forall(P, E)(lambda p, e: given(member(s, p), s.complete(p), heard_last(s, p, e))(s.state(p, e))),
        because=("HeardInOrder",),
        also=("Buffered", "OneDonor", "StateAtView"),
    ),
    Invariant(
        "KeptForOlder",
        "a member with a state keeps a snapshot for each pending joiner, and a former member for the oldest ones",
        lambda s: And(
            forall(P, P)(lambda q, j: given(s.pending(q, j), member(s, q), s.complete(q))(s.snapshot(q, j, joined(j)))),
            forall(P, P, P, E)(
                lambda q, f, j, i: given(s.pending(q, f), older(f, j), s.snapshot(q, j, i))(s.snapshot(q, f, joined(f)))
            ),
        ),
        because=("HeardInOrder", "StateAtView"),
        also=("UpToDate", "Buffered", "OneDonor"),
    ),
    Invariant(
        "InTurn",
        "a joiner is pending until it is done, dropped or declined, and until then no younger one is served",
        lambda s: And(
            forall(P, P)(
                lambda q, f: given(knows(s, q, f))(
                    Or(s.pending(q, f), s.done(f, q), s.heard(q, dropped(f)), s.declined(q, f))
                )
            ),
            forall(P, P, P, E)(lambda q, f, j, i: given(s.sent(q, j, i), older(f, j))(Not(s.pending(q, f)))),
        ),
        because=("HeardInOrder", "StateAtView"),
    ),
    Invariant(
        "DeclinesYounger",
        "an elder that has declined a joiner has left, and neither keeps nor has sent anything for a younger one",
        lambda s: And(
            forall(P, P)(lambda q, f: given(s.declined(q, f))(s.heard(q, dropped(q)))),
            forall(P, P, P, E)(
                lambda q, f, j, i: given(s.declined(q, f), older(f, j))(Not(s.snapshot(q, j, i)), Not(s.sent(q, j, i)))
            ),
        ),
        because=("HeardInOrder",),
        also=("KeptForOlder", "InTurn"),
    ),
    Invariant(
        "JoinerGaveUp",
        "a joiner has given up only elders that are lost to it, and that it knows to be dropped",
        lambda s: forall(P, P)(
            lambda p, q: given(member(s, p), Not(s.complete(p)), elder(q, p), Not(s.sources(p, q)))(
                s.heard(p, dropped(q)), is_lost(s, q, p)
            )
        ),
        because=("HeardInOrder",),
    ),
    Invariant(
        "FounderGaveUp",
        "a founder is the oldest member of its view, has lost all its elders, and has told none that it is done",
        lambda s: And(
            forall(P, E)(lambda f, v: given(s.founded(f, v))(s.complete(f), s.heard(f, v), before(v, dropped(f)))),
            forall(P, E, P)(lambda f, v, q: given(s.founded(f, v), older(q, f))(at_most(dropped(q), v))),
            forall(P, E, P)(lambda f, v, q: given(s.founded(f, v), elder(q, f))(is_lost(s, q, f))),
            forall(P, P)(lambda p, q: given(s.done(p, q))(s.complete(p))),
            forall(P, E, P)(lambda f, v, q: given(s.founded(f, v))(Not(s.done(f, q)))),
        ),
        because=("HeardInOrder", "JoinerGaveUp"),
    ),
    Invariant(
        "HasFounder",
        "each state has a founder, which is its owner or an older process",
        lambda s: And(
            forall(P)(lambda p: given(s.complete(p))(exists(P)(lambda f: s.origin(p, f)))),
            forall(P, P)(lambda p, f: given(s.origin(p, f))(Not(older(p, f)), exists(E)(lambda v: s.founded(f, v)))),
        ),
        because=("StateAtView",),
    ),
    Invariant(
        "HandedDown",
        "each process after the founder of a state, up to its owner, was given a state or was passed",
        lambda s: forall(P, P, P)(
            lambda p, o, f: given(s.origin(p, o), older(o, f), Not(older(p, f)))(
                Or(And(s.complete(f), forall(E)(lambda v: Not(s.founded(f, v)))), is_passed(s, f))
            )
        ),
        because=("StateAtView", "FounderGaveUp", "HasFounder"),
    ),
)

LEMMAS = (
    Invariant(
        "NoFounderPassed",
        "no process sends a block past a founder",
        lambda s: forall(P, E)(lambda f, v: given(s.founded(f, v))(Not(is_passed(s, f)))),
        because=("HeardInOrder", "StateAtView", "InTurn", "DeclinesYounger", "FounderGaveUp"),
    ),
)

GUARANTEES = (
    Invariant(
        "StateAtJoin",
        "a process that nobody knows to be dropped has no state but the latest, with the updates that it has heard of",
        lambda s: forall(P, E, P, E)(
            lambda p, e, f, v: given(
                *(s.complete(p), heard_last(s, p, e), forall(P)(lambda q: Not(s.heard(q, dropped(p))))),
                *(s.founded(f, v), forall(P, E)(lambda g, w: given(s.founded(g, w))(at_most(w, v)))),
            )(s.origin(p, f), s.state(p, e))
        ),
        because=("HeardInOrder", "UpToDate", "FounderGaveUp", "HasFounder", "HandedDown", "NoFounderPassed"),
    ),
)


def at_first(p: Term) -> Formula:
    """p is in the first view."""
    return joined(p) == joined(oldest)


PROOF = Proof(
    name="state_transfer",
    title="a joiner gets the state at its view",
    module="StateTransfer",
    proves=(
        "State at Join (StateTransfer!StateAtJoinInv): each member that has a state has the latest that was started, "
        "with just the updates that it has heard of; for any number of processes, views and updates, with donors and "
        "joiners that leave, crash or are excluded, and states that are lost"
    ),
    abstracts=(
        "the numbers and contents of blocks (all blocks of one donor make its snapshot); requests, acknowledgements, "
        "the window and bulk channels; the network (a packet that was sent may arrive at any time, or never); crashes "
        "(any process may take no more steps); which elder a joiner asks"
    ),
    conditions=(
        "all members are told of the same views and updates, in one order",
        "the blocks into which an application splits its state make that state",
        "a site hears of views and failures in one order, and of nothing after its exclusion (HearsInOrderStep)",
    ),
    sorts=(P, E),
    relations=RELATIONS,
    functions=(JOINED, DROPPED),
    constants=(OLDEST,),
    axioms={
        "events are in order": total_order(E, BEFORE),
        "processes are in order of age": And(total_order(P, OLDER), forall(P)(lambda p: Not(older(p, oldest)))),
        "a younger process joins no earlier": forall(P, P)(
            lambda p, q: given(older(p, q))(at_most(joined(p), joined(q)))
        ),
        "a process is dropped after it has joined": forall(P)(lambda p: before(joined(p), dropped(p))),
    },
    initially={
        "heard": lambda p, e: And(at_first(p), at_most(e, joined(p))),
        "complete": at_first,
        "founded": lambda p, e: And(p == oldest, e == joined(p)),
        "origin": lambda p, f: And(at_first(p), f == oldest),
        "state": lambda p, e: And(at_first(p), e == joined(p)),
        "done": lambda p, q: And(at_first(p), older(q, p)),
    },
    actions=ACTIONS,
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((3, 3), (3, 4)),
    planted=MISTAKES,
    run=(
        *("HearFirstView", "HearView", "Ask", "SendBlock", "ReceiveBlock", "Complete", "ReceiveDone", "HearEnd"),
        *("Forfeit", "Decline", "HearFirstView", "HearView", "ReceiveDeclined", "Notice", "HearFailure", "Found"),
    ),
    run_sizes=(3, 4),
)
