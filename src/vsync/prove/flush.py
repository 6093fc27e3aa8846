"""Proves virtual synchrony: members that continue into a later view together have delivered the same messages.

The proof is about `spec/Flush.tla`, with any number of processes, messages and views. If two members of view j have
both installed a later view, they have delivered the same messages of view j (VirtualSynchrony). A message is delivered
only in the view in which it was multicast (SameViewDelivery). Working processes may be excluded at any time, view
changes may overlap, and packets may be lost, duplicated and reordered.

It leaves out the network: a packet that was sent may arrive at any time. It also leaves out the order of members, the
numbers of messages, and the histories except for `delivered` and `current`. `complete` and `settled` are not variables
of the specification, but follow from its state.

The argument: once all members that continue into view k have sent Ready for it, they hold the same messages of earlier
views (`Alike`). Later, they receive such messages only from each other (`FromEachOther`).

Spec: `spec/Flush.tla`, `spec/proofs/PRFlush.tla`. Paper: Birman and Joseph 1987, sections 2.4 and 3.1.
"""

from z3 import And, Implies, Not, Or

from vsync.prove.flush_actions import (
    BEFORE,
    FIRST,
    RELATIONS,
    M,
    P,
    V,
    advance,
    agree,
    before,
    confirm,
    confirms_early,
    crash,
    deliver,
    disseminate,
    first,
    forward,
    forwards_nothing,
    founder,
    has,
    installs_after_flush,
    installs_by_an_empty_view,
    listens_to_excluded,
    passed,
    receive,
    receive_flush,
    receive_ready,
)
from vsync.prove.language import (
    Formula,
    Invariant,
    Proof,
    State,
    Term,
    exists,
    forall,
    total_order,
)

# --------------------------------------------------------------------------------------------------- invariants


def stable_or_in_flight(s: State, k: Term, m: Term, j: Term) -> Formula:
    """Message m of view j is settled before view k, or a member that continues into k holds or forwards it."""
    return Or(
        s.settled(j, k),
        exists(P)(lambda y: And(s.continuing(k, y), Or(s.carried(y, k, m), And(Not(s.known(y, k)), has(s, y, m))))),
    )


INVARIANTS = (
    Invariant(
        "ViewsInOrder",
        "views are agreed on in order, and only agreed views have members",
        lambda s: And(
            forall(V, V)(lambda i, k: Implies(And(s.agreed(k), before(i, k)), s.agreed(i))),
            forall(V, P)(lambda k, p: Implies(s.member(k, p), s.agreed(k))),
            s.agreed(first),
            forall(V)(lambda k: Implies(And(s.agreed(k), k != first), exists(P)(lambda q: s.continuing(k, q)))),
        ),
    ),
    Invariant(
        "NobodyComesBack",
        "a member of two views is a member of all views between them",
        lambda s: forall(V, V, V, P)(
            lambda i, j, k, p: Implies(And(before(i, j), before(j, k), s.member(i, p), s.member(k, p)), s.member(j, p))
        ),
    ),
    Invariant(
        "Continuing",
        "continuing processes are the members of a view that were members of an earlier one",
        lambda s: And(
            forall(V, P)(lambda k, p: Implies(s.continuing(k, p), s.member(k, p))),
            forall(V, V, P)(
                lambda i, k, p: Implies(And(before(i, k), s.member(i, p), s.member(k, p)), s.continuing(k, p))
            ),
        ),
    ),
    Invariant(
        "ContinuingFromBefore",
        "each continuing process was a member of an earlier view",
        lambda s: forall(V, P)(
            lambda k, p: Implies(s.continuing(k, p), exists(V)(lambda i: And(before(i, k), s.member(i, p))))
        ),
    ),
    Invariant(
        "ToldInOrder",
        "a process is told of views in order, and installs only views that it was told of",
        lambda s: And(
            forall(P, V, V)(lambda p, i, k: Implies(And(s.known(p, k), before(i, k)), s.known(p, i))),
            forall(P, V, V)(lambda p, i, k: Implies(And(s.current(p, k), before(i, k)), s.current(p, i))),
            forall(P, V)(lambda p, k: Implies(s.current(p, k), s.known(p, k))),
            forall(P, V)(lambda p, k: Implies(s.known(p, k), s.agreed(k))),
        ),
    ),
    Invariant(
        "OneSender",
        "a message is multicast once, by a member of the view, which delivers it at once",
        lambda s: And(
            forall(P, P, M, V, V)(
                lambda p, q, m, j, k: Implies(And(s.sent(p, m, j), s.sent(q, m, k)), And(p == q, j == k))
            ),
            forall(P, M, V)(
                lambda p, m, k: Implies(s.sent(p, m, k), And(s.member(k, p), s.delivered(p, m), s.current(p, k)))
            ),
        ),
    ),
    Invariant(
        "HandedByMembers",
        "with its multicasts, a process piggybacks messages of its view that it holds",
        lambda s: forall(P, P, M, V)(
            lambda p, q, m, k: And(
                Implies(s.handed(p, m), has(s, p, m)),
                Implies(And(s.handed(p, m), s.sent(q, m, k)), And(s.member(k, p), s.current(p, k))),
            )
        ),
        because=("OneSender", "OnlyWhatWasSent", "HeldInTime"),
    ),
    Invariant(
        "OnlyWhatWasSent",
        "each message that is held, delivered or carried was multicast",
        lambda s: And(
            forall(P, M)(lambda p, m: Implies(has(s, p, m), exists(P, V)(lambda q, k: s.sent(q, m, k)))),
            forall(P, V, M)(
                lambda p, k, m: Implies(
                    s.carried(p, k, m), exists(P, V)(lambda q, j: And(s.sent(q, m, j), before(j, k)))
                )
            ),
        ),
    ),
    Invariant(
        "HeldInTime",
        "a process holds no messages of earlier views, delivers none of later ones, and keeps delivered ones",
        lambda s: And(
            forall(P, P, M, V)(
                lambda p, q, m, k: Implies(
                    And(s.delivered(p, m), s.sent(q, m, k)), Or(s.received(p, m), passed(s, p, k))
                )
            ),
            forall(P, P, M, V)(
                lambda p, q, m, k: Implies(And(s.received(p, m), s.sent(q, m, k)), Not(passed(s, p, k)))
            ),
            forall(P, P, M, V)(lambda p, q, m, k: Implies(And(s.delivered(p, m), s.sent(q, m, k)), s.current(p, k))),
        ),
    ),
    Invariant(
        "DeliveredByMembers",
        "only members of a message's view deliver it",
        lambda s: forall(P, P, M, V)(
            lambda p, q, m, k: Implies(And(s.delivered(p, m), s.sent(q, m, k)), s.member(k, p))
        ),
    ),
    Invariant(
        "CarriedByMembers",
        "a process sends Flush only for views that it was told of, and into which it continues",
        lambda s: And(
            forall(P, V, M)(lambda p, k, m: Implies(s.carried(p, k, m), And(s.known(p, k), s.continuing(k, p)))),
            forall(P, P, V)(lambda p, q, k: Implies(s.flushes(p, q, k), And(s.known(q, k), s.continuing(k, q)))),
        ),
    ),
    Invariant(
        "OnlyMembersHold",
        "only members of views have messages; a process keeps what its Flush carried until it leaves that view",
        lambda s: And(
            forall(P, M)(lambda p, m: Implies(has(s, p, m), exists(V)(lambda i: s.member(i, p)))),
            forall(P, V, M, P, V)(
                lambda p, k, m, r, j: Implies(
                    And(s.carried(p, k, m), s.sent(r, m, j)), Or(has(s, p, m), passed(s, p, j))
                )
            ),
        ),
        because=("OneSender", "HandedByMembers", "HeldInTime", "OnlyWhatWasSent", "CarriedByMembers"),
    ),
    Invariant(
        "FlushesHeard",
        "a process with another one's Flush has the messages that it carried, if it was a member of their view",
        lambda s: forall(P, P, V, P, M, V)(
            lambda p, q, k, r, m, j: Implies(
                And(s.flushes(p, q, k), s.carried(q, k, m), s.sent(r, m, j), s.member(j, p), s.continuing(k, p)),
                has(s, p, m),
            )
        ),
        also=(
            "OnlyWhatWasSent",
            "HeldInTime",
            "ReadiesSent",
        ),
        because=(
            "NobodyComesBack",
            "Continuing",
            "ToldInOrder",
            "OneSender",
            "HandedByMembers",
            "CarriedByMembers",
            "InstalledWhenComplete",
            "CarriedAlike",
            "Complete",
        ),
    ),
    Invariant(
        "ReadyMeansHeard",
        "a process that has sent Ready has the messages that each Flush carried, if it was a member of their view",
        lambda s: And(
            forall(P, V)(lambda p, k: Implies(s.confirmed(p, k), And(s.continuing(k, p), s.known(p, k)))),
            forall(P, P, V)(lambda p, q, k: Implies(And(s.confirmed(p, k), s.continuing(k, q)), s.known(q, k))),
            forall(P, P, V, P, M, V)(
                lambda p, q, k, r, m, j: Implies(
                    And(s.confirmed(p, k), s.carried(q, k, m), s.sent(r, m, j), s.member(j, p)),
                    has(s, p, m),
                )
            ),
        ),
    ),
    Invariant(
        "ReadiesSent",
        "each Ready that was received was sent",
        lambda s: forall(P, P, V)(lambda p, q, k: Implies(s.readies(p, q, k), s.confirmed(q, k))),
    ),
    Invariant(
        "Complete",
        "a view is complete if and only if all continuing members have sent Ready",
        lambda s: And(
            forall(V)(
                lambda k: Implies(
                    And(
                        s.agreed(k),
                        k != first,
                        forall(P)(lambda q: Implies(s.continuing(k, q), s.confirmed(q, k))),
                    ),
                    s.complete(k),
                )
            ),
            forall(V, P)(lambda k, q: Implies(And(s.complete(k), s.continuing(k, q)), s.confirmed(q, k))),
            forall(V)(lambda k: Implies(s.complete(k), And(s.agreed(k), k != first))),
        ),
        because=("ToldInOrder", "ContinuingFromBefore"),
        also=("ViewsInOrder", "ReadyMeansHeard"),
    ),
    Invariant(
        "Settled",
        "two views are in `settled` if and only if there is a complete view between them",
        lambda s: And(
            forall(V, V, V)(lambda j, i, k: Implies(And(s.complete(i), before(j, i), before(i, k)), s.settled(j, k))),
            forall(V, V)(
                lambda j, k: Implies(
                    s.settled(j, k), exists(V)(lambda i: And(before(j, i), before(i, k), s.complete(i)))
                )
            ),
        ),
    ),
    Invariant(
        "InstalledWhenComplete",
        "for each view before its current one, a process was told of a later, complete view",
        lambda s: forall(P, V, V)(
            lambda p, j, k: Implies(
                And(s.current(p, k), before(j, k)),
                exists(V)(lambda i: And(before(j, i), s.known(p, i), s.member(i, p), s.complete(i))),
            )
        ),
        because=(
            "NobodyComesBack",
            "Continuing",
            "ToldInOrder",
            "ReadiesSent",
            "Complete",
        ),
    ),
    Invariant(
        "FromEachOther",
        "once told of a view, a process has only earlier messages that are settled or that a continuing member has",
        lambda s: forall(P, V, P, M, V)(
            lambda p, k, r, m, j: Implies(
                And(
                    has(s, p, m),
                    s.sent(r, m, j),
                    before(j, k),
                    s.agreed(k),
                    Or(s.known(p, k), forall(V)(lambda i: Implies(before(i, k), Not(s.member(i, p))))),
                ),
                stable_or_in_flight(s, k, m, j),
            )
        ),
        because=(
            "OnlyWhatWasSent",
            "ViewsInOrder",
            "ReadiesSent",
            "Complete",
            "NobodyComesBack",
            "Continuing",
            "ToldInOrder",
            "OneSender",
            "HandedByMembers",
            "HeldInTime",
            "CarriedFromEachOther",
            "CarriedAgain",
            "InstalledWhenComplete",
            "Settled",
            "OnlyMembersHold",
            "DeliveredByMembers",
            "CarriedByMembers",
        ),
    ),
    Invariant(
        "CarriedFromEachOther",
        "the same holds for the messages that a Flush for this view or a later one carries",
        lambda s: forall(P, V, V, P, M, V)(
            lambda p, i, k, r, m, j: Implies(
                And(s.carried(p, i, m), s.sent(r, m, j), before(j, k), Or(k == i, before(k, i))),
                stable_or_in_flight(s, k, m, j),
            )
        ),
        because=("ToldInOrder", "ReadiesSent", "Complete", "Settled"),
    ),
    Invariant(
        "CarriedAgain",
        "a message that an earlier Flush of a continuing member carried is settled, or a continuing member has it",
        lambda s: forall(P, V, V, P, M, V)(
            lambda p, i, k, r, m, j: Implies(
                And(s.carried(p, i, m), s.sent(r, m, j), before(i, k), s.continuing(k, p)),
                stable_or_in_flight(s, k, m, j),
            )
        ),
        because=(
            "OnlyWhatWasSent",
            "ReadiesSent",
            "Complete",
            "NobodyComesBack",
            "Continuing",
            "ToldInOrder",
            "OneSender",
            "HandedByMembers",
            "CarriedByMembers",
            "OnlyMembersHold",
            "InstalledWhenComplete",
            "Settled",
            "HeldInTime",
            "DeliveredByMembers",
        ),
    ),
    Invariant(
        "CarriedAlike",
        "all continuing members of a complete view have the earlier messages that their Flushes or later ones carried",
        lambda s: forall(V, V, V, P, P, P, M)(
            lambda j, k, i, p, q, r, m: Implies(
                And(
                    s.complete(k),
                    before(j, k),
                    s.sent(r, m, j),
                    s.carried(p, i, m),
                    Or(k == i, before(k, i), s.continuing(k, p)),
                    s.continuing(k, q),
                    s.member(j, q),
                ),
                has(s, q, m),
            )
        ),
        because=(
            "FlushesHeard",
            "OnlyWhatWasSent",
            "NobodyComesBack",
            "Continuing",
            "ToldInOrder",
            "OneSender",
            "HandedByMembers",
            "HeldInTime",
            "ReadyMeansHeard",
            "Complete",
            "Settled",
            "CarriedFromEachOther",
            "CarriedAgain",
            "CarriedByMembers",
            "DeliveredByMembers",
            "Alike",
        ),
    ),
    Invariant(
        "Alike",
        "all continuing members of a complete view have the same messages of earlier views in which they were members",
        lambda s: forall(V, V, P, P, P, M)(
            lambda j, k, p, q, r, m: Implies(
                And(
                    s.complete(k),
                    before(j, k),
                    s.sent(r, m, j),
                    has(s, p, m),
                    Or(s.known(p, k), forall(V)(lambda i: Implies(before(i, k), Not(s.member(i, p))))),
                    s.continuing(k, q),
                    s.member(j, q),
                ),
                has(s, q, m),
            )
        ),
        because=(
            "FlushesHeard",
            "OnlyWhatWasSent",
            "NobodyComesBack",
            "Continuing",
            "ToldInOrder",
            "OneSender",
            "HandedByMembers",
            "HeldInTime",
            "ReadyMeansHeard",
            "Complete",
            "Settled",
            "FromEachOther",
            "CarriedAlike",
            "CarriedByMembers",
            "DeliveredByMembers",
        ),
    ),
)

GUARANTEES = (
    Invariant(
        "VirtualSynchrony",
        "members that go from one view to a later one together have delivered the same messages in the first",
        lambda s: forall(P, P, P, M, V, V)(
            lambda p, q, r, m, j, k: Implies(
                And(
                    before(j, k),
                    s.sent(r, m, j),
                    s.member(j, p),
                    s.member(j, q),
                    s.member(k, p),
                    s.member(k, q),
                    s.current(p, k),
                    s.current(q, k),
                    s.delivered(p, m),
                ),
                s.delivered(q, m),
            )
        ),
        because=("Alike", "InstalledWhenComplete", "NobodyComesBack", "Continuing", "ToldInOrder", "HeldInTime"),
    ),
)

PROOF = Proof(
    name="flush",
    title="virtual synchrony by flush",
    module="Flush",
    proves=(
        "virtual synchrony (VSProperties!VirtualSynchrony) of Flush: members that go from one view to the next "
        "together have delivered the same messages in it; for any number of processes, messages and overlapping view "
        "changes, and any wrong suspicions"
    ),
    abstracts=(
        "net (a packet that was sent may arrive at any time, and any number of times); the order of members; "
        "histories, except for what was delivered and installed. Site views are those of Agree, in which no process "
        "returns"
    ),
    sorts=(P, V, M),
    relations=RELATIONS,
    constants=(FIRST,),
    axioms={
        "views are in order": total_order(V, BEFORE),
        "one view is the first": forall(V)(lambda k: Or(k == first, before(first, k))),
    },
    initially={
        "agreed": lambda k: k == first,
        "member": lambda k, p: And(k == first, founder(p)),
        "known": lambda p, k: And(k == first, founder(p)),
        "current": lambda p, k: And(k == first, founder(p)),
    },
    actions=(
        agree,
        crash,
        disseminate,
        receive,
        forward,
        receive_flush,
        confirm,
        receive_ready,
        deliver,
        advance,
    ),
    invariants=INVARIANTS,
    guarantees=GUARANTEES,
    planted={
        "InstallsAfterFlush": installs_after_flush,
        "InstallsByAnEmptyView": installs_by_an_empty_view,
        "ForwardsNothing": forwards_nothing,
        "ConfirmsEarly": confirms_early,
        "ListensToExcluded": listens_to_excluded,
    },
)
