"""Proves that no site holds a lease once a view without that site is committed.

This holds for any number of sites and views, any choice of voters and any length of the lease. Sites may join and
crash. A crashed site may also vote as a *witness*, after its node has restarted.

No clock may run more than `1 + Drift` times as fast as another. `Drift` can be any whole number, but not a fraction. So
the proof does not cover a promise that allows only for a fractional drift, such as one percent.

The *asker* is the site that requests a lease. A *grantor* answers with a *grant*, and makes a *promise* not to vote for
the asker's exclusion for some time.

**Time.** Each tick chooses new rates for the clocks, so the deadlines of different sites have no fixed order. The proof
therefore has no deadlines, but *moments*. A moment is one of the next `LeaseTime` units of time on the clock of one
asker. A grant or a lease is the set of moments that it covers: a lease with two units left covers the next two. When a
moment passes, it is removed from all relations, and its name is reused for a new moment at the far end.

A promise runs on the grantor's clock. It *outlasts* a moment that is `left` units ahead if `promise >= (1 + Drift) *
left`. The actions use three facts about that inequality, which the solver proves for all integers (`ARITHMETIC`). A new
promise outlasts every moment. A tick preserves the inequality. And a promise that has ended outlasts no moment.

**The argument.** Suppose that a majority of view k has granted a moment to site A, which still runs.

1. If k is the latest view, every majority that could exclude A contains one of these grantors. The grantor had not
   voted when it granted, and its promise outlasts the moment, so it has not voted against A (`GrantorKeepsAsker`).
2. If later views exist, a majority of view k has voted, and grants nothing more in that view. So some grantor had
   granted the moment before the next view was committed. Each site that has installed the latest view did so later
   still, and the promise that it made on installing outlasts the moment. So nobody has proposed to exclude A
   (`OldLeaseIsRespected`). A witness may lack that promise, but it only accepts what a running site has proposed.

A slow site may still grant in view k after the next view was committed, and so complete a majority. For this reason,
`OldLeaseIsRespected` is about each majority that has granted the moment *or still could*.

Spec: `spec/node/Lease.tla`, `spec/checks/proofs/PRLease.tla`. Paper: Gray and Cheriton, *Leases*, 1989.
"""

from z3 import And, BoolVal, If, Ints, Not, Or

from vsync.modelcheck.proofs.language import (
    Arithmetic,
    Formula,
    Invariant,
    Proof,
    State,
    Term,
    exists,
    forall,
    given,
)
from vsync.modelcheck.proofs.lease_actions import (
    ACTIONS,
    ASKER,
    MISTAKES,
    RELATIONS,
    M,
    Q,
    among,
    asker,
    majority,
    member,
)
from vsync.modelcheck.proofs.sorts import FIRST, VIEW_AXIOMS, P, V, before, view_one

# --------------------------------------------------------------------------------------------------- arithmetic

LEASE_TIME, DRIFT = Ints("LeaseTime Drift")


def arithmetic(*, fastest_rate: Term, promise_time: Term) -> tuple[Arithmetic, ...]:
    """Return the three lemmas about integers which show that a grantor's promise lasts as long as the lease.

    `fastest_rate` is the highest rate of a clock (the greatest element of `Rates` in the specification). `promise_time`
    is the duration of a new promise (`PromiseTime`).
    """
    promise, left, grantor_rate, asker_rate = Ints("promise left grantor_rate asker_rate")

    def outlasts(promise: Term, left: Term) -> Formula:
        return promise >= (1 + DRIFT) * left

    def is_rate(rate: Term) -> Formula:
        return And(rate >= 1, rate <= fastest_rate)

    def less(time: Term, rate: Term) -> Term:
        return If(time > rate, time - rate, 0)

    return (
        Arithmetic(
            "NewPromiseOutlasts",
            "a new promise outlasts each moment that a lease can cover",
            given(DRIFT >= 0, left >= 1, left <= LEASE_TIME)(outlasts(promise_time, left)),
        ),
        Arithmetic(
            "TickKeepsOutlasts",
            "after a tick at any rates, a promise still outlasts each moment that it outlasted",
            given(DRIFT >= 0, is_rate(grantor_rate), is_rate(asker_rate), outlasts(promise, left))(
                outlasts(less(promise, grantor_rate), less(left, asker_rate))
            ),
        ),
        Arithmetic(
            "EndedPromiseOutlastsNothing",
            "a promise that has ended outlasts no moment",
            given(DRIFT >= 0, left >= 1, promise == 0)(Not(outlasts(promise, left))),
        ),
    )


ARITHMETIC = arithmetic(fastest_rate=1 + DRIFT, promise_time=LEASE_TIME * (1 + DRIFT))

# --------------------------------------------------------------------------------------------------- invariants


def grants_no_more(s: State, p: Term, k: Term) -> Formula:
    """Site p will never grant a lease in view k again, because p has voted in that view or is in a later one."""
    return Or(s.beyond(p, k), And(s.installed(p, k), s.voted(p)))


def may_give_lease(s: State, q: Term, k: Term, m: Term) -> Formula:
    """The sites q have given a lease for moment m in view k, or may still give one.

    This means that the site asking for m is in view k, and that q is a majority of k. In addition, each site of q has
    granted the moment or can still grant in view k.
    """
    return And(
        member(asker(m), k),
        majority(q, k),
        forall(P)(lambda p: given(among(p, q), grants_no_more(s, p, k))(s.granted(p, k, m))),
    )


def is_respected(s: State, m: Term, last: Term) -> Formula:
    """The site that asks for a lease for moment m cannot be excluded from the view `last` before m has passed.

    The asker is in that view, no site there has voted against the asker, and the promise of each running site outlasts
    m.
    """
    return And(
        member(asker(m), last),
        forall(P)(lambda p: given(s.installed(p, last))(Not(s.voted_out(p, asker(m))))),
        forall(P)(lambda p: given(s.installed(p, last), s.running(p))(s.outlasts(p, m))),
    )


INVARIANTS = (
    Invariant(
        "ViewsInOrder",
        "one view is the latest, and a site is in at most one view, which is committed and has it as a member",
        lambda s: And(
            forall(V, V)(lambda k, j: given(s.latest(k), s.latest(j))(k == j)),
            forall(P, V, V)(lambda p, k, j: given(s.installed(p, k), s.installed(p, j))(k == j)),
            forall(P, V, V)(lambda p, k, last: given(s.installed(p, k), s.latest(last))(Not(before(last, k)))),
            forall(P, V)(lambda p, k: given(s.installed(p, k))(member(p, k))),
        ),
    ),
    Invariant(
        "BeyondEarlierViews",
        "a site is beyond exactly the views before its own, and so never beyond the latest",
        lambda s: And(
            forall(P, V, V)(lambda p, k, j: given(s.installed(p, k))(s.beyond(p, j) == before(j, k))),
            forall(P, V, V)(lambda p, k, j: given(s.beyond(p, k), before(j, k))(s.beyond(p, j))),
            forall(P, V, V)(lambda p, j, last: given(s.beyond(p, j), s.latest(last))(before(j, last))),
        ),
        because=("ViewsInOrder",),
    ),
    Invariant(
        "VotedOutByVote",
        "a site that has voted against another has voted",
        lambda s: forall(P, P)(lambda p, a: given(s.voted_out(p, a))(s.voted(p))),
    ),
    Invariant(
        "GrantedInOwnView",
        "a site has granted only in its view, or in earlier ones",
        lambda s: forall(P, V, M)(lambda p, k, m: given(s.granted(p, k, m))(Or(s.installed(p, k), s.beyond(p, k)))),
        because=("ViewsInOrder", "BeyondEarlierViews"),
    ),
    Invariant(
        "ReceivedWasGranted",
        "each grant that a running site has received was sent in its view",
        lambda s: forall(P, V, M)(
            lambda p, k, m: given(s.received(p, m), s.running(asker(m)), s.installed(asker(m), k))(s.granted(p, k, m))
        ),
        because=("ViewsInOrder", "WitnessHasCrashed"),
    ),
    Invariant(
        "WitnessHasCrashed",
        "a witness is not running",
        lambda s: forall(P)(lambda p: given(s.witness(p))(Not(s.running(p)))),
    ),
    Invariant(
        "PromiseOutlastsGrant",
        "the promise of a site that can vote outlasts each moment that it has granted to a running site in its view",
        lambda s: forall(P, V, M)(
            lambda p, k, m: given(
                s.granted(p, k, m), s.installed(p, k), Or(s.running(p), s.witness(p)), s.running(asker(m))
            )(s.outlasts(p, m))
        ),
        because=("GrantedInOwnView", "BeyondEarlierViews"),
    ),
    Invariant(
        "GrantorKeepsAsker",
        "a site that has granted a moment to a running site in its view has not voted against that site",
        lambda s: forall(P, V, M)(
            lambda p, k, m: given(s.granted(p, k, m), s.installed(p, k), s.running(asker(m)))(
                Not(s.voted_out(p, asker(m)))
            )
        ),
        because=("PromiseOutlastsGrant", "VotedOutByVote", "GrantedInOwnView", "ViewsInOrder", "BeyondEarlierViews"),
    ),
    Invariant(
        "OldViewsAreClosed",
        "each majority of a view before the latest has a site that grants no more in that view",
        lambda s: forall(Q, V, V)(
            lambda q, k, last: given(s.latest(last), before(k, last), majority(q, k))(
                exists(P)(lambda p: And(among(p, q), grants_no_more(s, p, k)))
            )
        ),
        because=("ViewsInOrder", "BeyondEarlierViews"),
    ),
    Invariant(
        "OldLeaseIsRespected",
        "if an earlier view may give a running site a lease for a moment, then that site is in the latest view, "
        "in which nobody has voted against it, and the promises of the running sites outlast the moment",
        lambda s: forall(Q, V, M, V)(
            lambda q, k, m, last: given(
                s.latest(last), before(k, last), s.running(asker(m)), may_give_lease(s, q, k, m)
            )(is_respected(s, m, last))
        ),
        because=("ViewsInOrder", "BeyondEarlierViews", "WitnessHasCrashed"),
        also=("OldViewsAreClosed", "GrantorKeepsAsker"),
    ),
    Invariant(
        "LeasedByMajority",
        "each moment of a lease was granted by a majority of a committed view that has the asker as a member",
        lambda s: forall(M)(
            lambda m: given(s.leased(m))(
                exists(Q, V)(
                    lambda q, k: And(
                        member(asker(m), k),
                        majority(q, k),
                        forall(V)(lambda last: given(s.latest(last))(Not(before(last, k)))),
                        forall(P)(lambda p: given(among(p, q))(s.granted(p, k, m))),
                    )
                )
            )
        ),
        because=("ReceivedWasGranted", "ViewsInOrder"),
    ),
)

EXCLUSION = Invariant(
    "Exclusion",
    "a running site whose lease covers a moment is in the latest view",
    lambda s: forall(M, V)(
        lambda m, last: given(s.leased(m), s.running(asker(m)), s.latest(last))(member(asker(m), last))
    ),
    because=("LeasedByMajority", "OldLeaseIsRespected"),
)

MEET = "any two majorities of the same view meet"

PROOF = Proof(
    name="lease",
    title="no site holds a lease once it is excluded",
    module="Lease",
    proves=(
        "that no site holds a lease once a view without it is committed (Lease!ExclusionInv); for any number of sites "
        "and views, any voters, any length of the lease and any whole number as Drift, with joins, crashes and "
        "witnesses"
    ),
    abstracts=(
        "requests (a site may grant at any time); the numbers on the clocks (lemmas of arithmetic say which moments a "
        "promise outlasts); which sites a proposal adds; deferred proposals; the grants that a logged service needs "
        "beyond a majority (VotersMin), and so RestartInv; a forced quorum"
    ),
    conditions=(
        "no clock runs more than 1 + Drift times as fast as another, even while its host is suspended",
        "a refused connection, if it is trusted, means that the site has ended",
        "the sites agree on one sequence of views, each accepted by a majority of the voters of the view before it",
    ),
    sorts=(P, V, M, Q),
    relations=RELATIONS,
    functions=(ASKER,),
    constants=(FIRST,),
    axioms={
        **VIEW_AXIOMS,
        MEET: forall(V, Q, Q)(
            lambda k, q, r: given(majority(q, k), majority(r, k))(exists(P)(lambda p: And(among(p, q), among(p, r))))
        ),
    },
    initially={
        "latest": lambda k: k == view_one,
        "running": lambda p: BoolVal(True),
        "installed": lambda p, k: And(k == view_one, member(p, view_one)),
        "outlasts": lambda p, m: And(member(p, view_one), member(asker(m), view_one)),
    },
    actions=ACTIONS,
    invariants=INVARIANTS,
    arithmetic=ARITHMETIC,
    guarantees=(EXCLUSION,),
    small=((2, 2, 1, 2),),
    planted={**MISTAKES, "MinorityGrants": MEET},
    run=(
        *("Grant", "ReceiveGrant", "Crash", "Release", "Start", "Tick", "Propose", "Accept", "Testify", "Commit"),
        "Install",
    ),
    run_sizes=(3, 2, 2, 1),
    run_reaches=lambda s: exists(M)(lambda m: And(s.leased(m), s.running(asker(m)))),
)
