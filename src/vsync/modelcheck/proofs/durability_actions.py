"""The relations, actions and planted mistakes for the proof of durability.

`durability` describes what is proved, and what is left out. The actions are coarser than those of `Recovery`, and allow
more. `Moves` in `spec/checks/proofs/MCProveRecovery.tla` says which of them each step of `Recovery` is.

Spec: `spec/tools/Recovery.tla`, `spec/checks/proofs/PRRecovery.tla`.
"""

from collections.abc import Callable

from z3 import And, BoolVal, Not, Or

from vsync.modelcheck.proofs.chain import replacing
from vsync.modelcheck.proofs.language import (
    Change,
    Constant,
    Formula,
    Relation,
    Sort,
    State,
    Step,
    Term,
    action,
    become,
    exists,
    forall,
    given,
    grow,
    put,
)
from vsync.modelcheck.proofs.sorts import BEFORE, V, before

N = Sort("Node", "n")
U = Sort("Update", "u")
Q = Sort("NodeSet", "q")

Set = Callable[[Term], Formula]
"""A set of nodes, updates or views, as the formula that an element is in it."""

NO_VIEW = Constant("no_view", V, "the view of an empty log, before all others")
no_view = NO_VIEW.z3

RIGID = (
    Relation("among", (N, Q), "the node is in the set", rigid=True),
    Relation("half", (Q, Q), "the first set has at least half of the nodes of the second", rigid=True),
    Relation("majority", (Q, Q), "the first set has more than half of the nodes of the second", rigid=True),
)
among, half, majority = (relation.z3 for relation in RIGID)

RELATIONS = (
    BEFORE,
    *RIGID,
    Relation("formed", (V,), "the group has had this view"),
    Relation("member", (V, N), "the node has a member in the view"),
    Relation("inherited", (V, U), "the state with which the view began has the update"),
    Relation("current", (V,), "the group is running, and this is its view"),
    Relation("live", (V,), "the group is running, and has had this view since its start"),
    Relation("applied", (N, V, U), "in this view, the state of the node's member has had the update"),
    Relation("survived", (N, V), "the member has continued from this view into the next"),
    Relation("closed", (N, V), "the member will log nothing more of this view"),
    Relation("log", (N, V), "the log of the node ends in this view"),
    Relation("logged", (N, U), "the log of the node has the update"),
    Relation("lost", (N,), "the node has lost its log, and has not written another"),
    Relation("reached", (N, V), "the node has had a log that ends in this view, or in a later one"),
    Relation("confirmed", (N, V, U), "the member has had the update in this view, and has logged it"),
    Relation("watermark", (V,), "the watermark is trusted, and has been raised to this view"),
    Relation("covered", (V, Q), "in this era, the view has been covered with these holders"),
    Relation("voter", (N,), "the node is a voter in the present list"),
    Relation("sure", (V, N), "under the present list, the voter was in this covered view; or it is a founder"),
    Relation("vouched", (V,), "logs have vouched for one that ends in this view, and no view has been covered since"),
    Relation("adopted", (V,), "the watermark was lost, and has been set to this view of a log"),
    Relation("shown", (V, U), "in this era, a client has been shown the update in this view"),
)


def nothing(*elements: Term) -> Formula:
    """The empty set."""
    return BoolVal(False)


def subset(sort: Sort, one: Set, other: Set) -> Formula:
    """Each element of one set is in the other."""
    return forall(sort)(lambda e: given(one(e))(other(e)))


def at_most(v: Term, w: Term) -> Formula:
    """View v is w, or an earlier one."""
    return Not(before(w, v))


# ----------------------------------------------------------------------------------------------- the running group


def is_newest(s: State, w: Term, *others: Term) -> Formula:
    """View w comes after all views so far."""
    return forall(V)(lambda v: given(s.formed(v))(before(v, w)))


def begin_view(s: State, w: Term, members: Set, updates: Set) -> list[Change]:
    """The group has the view w, in which these members begin with these updates."""
    return [
        put("formed", w),
        become("current", lambda v: v == w),
        grow("member", lambda v, n: And(v == w, members(n))),
        grow("inherited", lambda v, u: And(v == w, updates(u))),
        grow("applied", lambda n, v, u: And(v == w, members(n), updates(u))),
        put("live", w),
    ]


def still_in_view(s: State, v: Term, nodes: Set, *others: Term) -> Formula:
    """These nodes have members in view v that have not continued into the next."""
    return subset(N, nodes, lambda n: And(s.member(v, n), Not(s.survived(n, v))))


@action(
    "Recovery!Apply", "some members of v apply updates; they may be excluded already", v=V, nodes=(N,), updates=(U,)
)
def apply(s: State, v: Term, nodes: Set, updates: Set) -> Step:
    """Nothing makes the other members apply them: the updates need not be uniform."""
    return Step(
        guards=[still_in_view(s, v, nodes)],
        changes=[grow("applied", lambda n, x, u: And(x == v, nodes(n), updates(u)))],
    )


def keeps_updates(s: State, v: Term, w: Term, n: Term, members: Set, updates: Set) -> Formula:
    """The next view begins with all that the survivor n has applied. That is virtual synchrony."""
    return subset(U, lambda u: s.applied(n, v, u), updates)


@action(
    "Recovery!ChangeView",
    "n survives from v into w, whose members, the joiners too, begin with these updates",
    v=V,
    w=V,
    n=N,
    members=(N,),
    updates=(U,),
)
def change_view(s: State, v: Term, w: Term, n: Term, members: Set, updates: Set) -> Step:
    """Any members may leave and join."""
    return Step(
        guards=[s.current(v), before(v, w), s.member(v, n), members(n), keeps_updates(s, v, w, n, members, updates)],
        changes=[
            *begin_view(s, w, members, updates),
            grow("survived", lambda m, x: And(x == v, s.member(v, m), members(m))),
        ],
    )


@action("Recovery!EndGroup", "the group has no member left; excluded ones may still run", v=V)
def end_group(s: State, v: Term) -> Step:
    """A total failure. A member that crashes needs no action: it just takes no more steps."""
    return Step(guards=[s.current(v)], changes=[become("current", nothing), become("live", nothing)])


# ------------------------------------------------------------------------------------------------------------ logs


def is_open(s: State, n: Term, v: Term, *others: Term) -> Formula:
    """Since view v, the node n has not logged a later view, restarted the group, or lost its log."""
    return Not(s.closed(n, v))


def has_checkpoint(s: State, n: Term, v: Term, updates: Set) -> Formula:
    """The log has the state with which its view began."""
    return subset(U, lambda u: s.inherited(v, u), updates)


def only_grows(s: State, n: Term, v: Term, updates: Set) -> Formula:
    """Within a view, a log keeps what it has."""
    return given(s.log(n, v))(subset(U, lambda u: s.logged(n, u), updates))


def replace_log(s: State, n: Term, v: Term, updates: Set) -> list[Change]:
    """The log of n ends in view v, and has exactly these updates."""
    return [
        become("log", lambda m, x: Or(And(m == n, x == v), And(m != n, s.log(m, x)))),
        become("logged", lambda m, u: Or(And(m == n, updates(u)), And(m != n, s.logged(m, u)))),
    ]


@action("Recovery!Write", "n logs a state that its member has had in v, which may be long past", n=N, v=V, updates=(U,))
def write(s: State, n: Term, v: Term, updates: Set) -> Step:
    """The first write of a joiner discards whatever else its log had."""
    return Step(
        guards=[
            s.member(v, n),
            is_open(s, n, v),
            has_checkpoint(s, n, v, updates),
            subset(U, updates, lambda u: s.applied(n, v, u)),
            only_grows(s, n, v, updates),
        ],
        changes=[
            *replace_log(s, n, v, updates),
            become("lost", lambda m: And(m != n, s.lost(m))),
            grow("closed", lambda m, x: And(m == n, s.member(x, n), before(x, v))),
            grow("reached", lambda m, x: And(m == n, s.formed(x), at_most(x, v))),
            grow(
                "confirmed",
                lambda m, x, u: And(m == n, at_most(x, v), is_open(s, n, x), s.applied(n, x, u), updates(u)),
            ),
        ],
    )


def close_all(s: State, n: Term) -> Change:
    """No member that the node n has had so far writes again."""
    return grow("closed", lambda m, v: And(m == n, s.member(v, n)))


@action("Recovery!Lose", "the log of n is lost, or found to be damaged", n=N)
def lose(s: State, n: Term) -> Step:
    """Any number of logs may be lost, at any time."""
    return Step(guards=[], changes=[*replace_log(s, n, no_view, nothing), put("lost", n), close_all(s, n)])


# ------------------------------------------------------------------------------------------------ showing updates


def is_live(s: State, v: Term, *others: Term) -> Formula:
    """The group that had view v still runs. The watermarks complete no raise by an excluded node."""
    return s.live(v)


def has_half(s: State, v: Term, holders: Term, q: Term) -> Formula:
    """The nodes q are at least half of the holders.  Spec: DurabilityDecisions!HasHalf."""
    return half(q, holders)


def view_logged(s: State, v: Term, holders: Term, q: Term) -> Formula:
    """The nodes q have logged view v, or a later one."""
    return subset(N, lambda n: among(n, q), lambda n: s.reached(n, v))


def is_latest_covered(s: State, v: Term, *others: Term) -> Formula:
    """No later view is covered: all members would have logged it, so none would be in v any more."""
    return forall(V, Q)(lambda w, holders: given(s.covered(w, holders))(at_most(w, v)))


def keeps_holders(s: State, v: Term, holders: Term, q: Term) -> Formula:
    """A sure holder stays one, and beside it only voters count.  Spec: DurabilityDecisions!HoldersInView, Counted."""
    only_voters = subset(N, lambda n: among(n, holders), s.voter)
    return forall(V, N)(lambda x, n: given(s.sure(x, n))(among(n, holders), only_voters))


@action("Recovery!Raise", "q, half of the holders, have logged v, and the watermark rises to it", v=V, holders=Q, q=Q)
def raise_watermark(s: State, v: Term, holders: Term, q: Term) -> Step:
    """The holders may be any nodes, and any others after each change of the list."""
    guards = (is_live, is_latest_covered, has_half, view_logged, keeps_holders)
    return Step(
        guards=[guard(s, v, holders, q) for guard in guards],
        changes=[
            put("watermark", v),
            put("covered", v, holders),
            become("vouched", nothing),
            grow("sure", lambda x, n: And(x == v, s.member(v, n), s.voter(n))),
        ],
    )


def is_covered(s: State, v: Term, *others: Term) -> Formula:
    """The watermark has been raised to view v."""
    return exists(Q)(lambda holders: s.covered(v, holders))


@action("Recovery!Remove", "a node is removed, as q, half of the holders that stay, have logged v", v=V, holders=Q, q=Q)
def remove(s: State, v: Term, holders: Term, q: Term) -> Step:
    """The group need not be running.  Spec: DurabilityDecisions!MayRemove."""
    return Step(
        guards=[is_covered(s, v), has_half(s, v, holders, q), view_logged(s, v, holders, q)],
        changes=[put("covered", v, holders), become("sure", nothing)],
    )


def nothing_covered(s: State, *others: Term) -> Formula:
    """No view has been covered in this era."""
    return forall(V, Q)(lambda v, holders: Not(s.covered(v, holders)))


def are_first(s: State, voters: Set, founders: Set) -> Formula:
    """Only the first list has founders. The first start waits for them, so each view has them as holders."""
    return forall(N)(lambda n: given(founders(n))(nothing_covered(s)))


@action("Recovery!Relist", "the list changes, and has these voters", voters=(N,), founders=(N,))
def relist(s: State, voters: Set, founders: Set) -> Step:
    """What the logs have recorded of the holders counts no more."""
    return Step(
        guards=[are_first(s, voters, founders)],
        changes=[become("voter", lambda n: voters(n)), become("sure", lambda v, n: And(v == no_view, founders(n)))],
    )


def are_confirmed(s: State, v: Term, nodes: Set, updates: Set) -> Formula:
    """These nodes have logged in view v those of the updates with which it did not begin."""
    return forall(N, U)(lambda n, u: given(nodes(n), updates(u), Not(s.inherited(v, u)))(s.confirmed(n, v, u)))


def all_logged(s: State, v: Term, updates: Set) -> Formula:
    """All members of view v have logged these updates.  Spec: RecoveryGroup!Confirmed."""
    return are_confirmed(s, v, lambda n: s.member(v, n), updates)


@action("Recovery!Show", "a reply, a read or a watch shows updates of v, which may be long past", v=V, updates=(U,))
def show(s: State, v: Term, updates: Set) -> Step:
    """The logs may have been lost since their members confirmed the updates."""
    return Step(
        guards=[is_covered(s, v), all_logged(s, v, updates)],
        changes=[grow("shown", lambda x, u: And(x == v, updates(u)))],
    )


# -------------------------------------------------------------------------------------------------------- restarts


def no_group(s: State, *others: Term) -> Formula:
    """The group is not running."""
    return forall(V)(lambda v: Not(s.live(v)))


def reload(s: State, w: Term, n: Term) -> list[Change]:
    """The node n starts the group from its log, alone in view w."""
    return [*begin_view(s, w, lambda m: m == n, lambda u: s.logged(n, u)), close_all(s, n)]


def is_trusted(s: State, *others: Term) -> Formula:
    """The watermark is neither lost nor in doubt."""
    return exists(V)(lambda v: s.watermark(v))


def reaches(s: State, w: Term, n: Term, v: Term) -> Formula:
    """A log that ends in view v reaches the watermark.  Spec: DurabilityDecisions!Reaches, MayClaim."""
    return forall(V)(lambda x: given(s.watermark(x))(at_most(x, v)))


@action("Recovery!Restart", "the log of n ends in v and reaches the watermark; n restarts in w", w=V, n=N, v=V)
def restart(s: State, w: Term, n: Term, v: Term) -> Step:
    """It need not wait for anybody, nor have the longest log."""
    return Step(
        guards=[no_group(s), is_newest(s, w), s.log(n, v), is_trusted(s), reaches(s, w, n, v)],
        changes=reload(s, w, n),
    )


@action("Recovery!ForgetWatermarks", "the watermark, which had reached v, is lost or in doubt", v=V)
def forget_watermarks(s: State, v: Term) -> Step:
    """That takes a restart of the whole cluster."""
    return Step(guards=[no_group(s), s.watermark(v)], changes=[become("watermark", nothing)])


def between(least: Term, nodes: Term, most: Term) -> Formula:
    """Each of three sets of nodes is a subset of the next."""
    return forall(N)(lambda n: And(given(among(n, least))(among(n, nodes)), given(among(n, nodes))(among(n, most))))


def are_intact(s: State, v: Term, q: Term, *others: Term) -> Formula:
    """The nodes q have logs."""
    return subset(N, lambda n: among(n, q), lambda n: Not(s.log(n, no_view)))


def is_farthest(s: State, v: Term, q: Term, *others: Term) -> Formula:
    """No log of the nodes q has a later view than v."""
    return forall(N, V)(lambda n, x: given(among(n, q), s.log(n, x))(at_most(x, v)))


def are_majority(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Formula:
    """The nodes q are a majority of the holders, whichever listed nodes have become holders since.

    Spec: DurabilityDecisions!IsWitnessed.
    """
    return forall(Q)(lambda later: given(between(holders, later, listed))(majority(q, later)))


def are_sure(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Formula:
    """Each of the holders was in a covered view up to v.  Spec: DurabilityDecisions!SureHolders."""
    return subset(N, lambda n: among(n, holders), lambda n: exists(V)(lambda x: And(s.sure(x, n), at_most(x, v))))


def are_listed(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Formula:
    """There are holders, and each voter is listed."""
    return And(exists(N)(lambda n: among(n, holders)), subset(N, s.voter, lambda n: among(n, listed)))


@action(
    "Recovery!Vouch", "the logs of q vouch for one that ends in v, with these holders", v=V, q=Q, holders=Q, listed=Q
)
def vouch(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Step:
    """That needs no watermark."""
    guards = (are_intact, is_farthest, are_majority, are_sure, are_listed)
    return Step(guards=[guard(s, v, q, holders, listed) for guard in guards], changes=[put("vouched", v)])


def is_vouched(s: State, w: Term, n: Term, v: Term, *others: Term) -> Formula:
    """Logs have vouched for view v, and no view has been covered since.  Spec: DurabilityDecisions!MayClaim."""
    return s.vouched(v)


@action("Recovery!RestartByLogs", "n restarts in w from a log that others have vouched for", w=V, n=N, v=V, marks=(V,))
def restart_by_logs(s: State, w: Term, n: Term, v: Term, marks: Set) -> Step:
    """A watermark that was lost is trusted again, at v. One that is in doubt stays so: then `marks` is empty."""
    return Step(
        guards=[no_group(s), is_newest(s, w), s.log(n, v), is_vouched(s, w, n, v), subset(V, marks, lambda x: x == v)],
        changes=[*reload(s, w, n), grow("watermark", marks), grow("adopted", marks)],
    )


# ------------------------------------------------------------------------------------------------------------ eras


@action("Recovery!Force", "an operator forces a quorum or a recovery, or restores a backup, at n", n=N)
def force(s: State, n: Term) -> Step:
    """This ends the era, and is the only action that takes anything out of `shown`. The old logs stay.

    It assumes that the old members have stopped, or show nothing more.
    """
    ended = ("current", "live", "watermark", "covered", "vouched", "adopted", "shown")
    return Step(guards=[], changes=[become(name, nothing) for name in ended])


@action(
    "Recovery!StartOver", "an era has promised nothing yet, and a group starts in w", w=V, members=(N,), updates=(U,)
)
def start_over(s: State, w: Term, members: Set, updates: Set) -> Step:
    """That is the first start, or a forced one: with any members, and any state."""
    return Step(guards=[no_group(s), is_newest(s, w), nothing_covered(s)], changes=begin_view(s, w, members, updates))


ACTIONS = (
    *(apply, change_view, end_group, write, lose, raise_watermark, remove, relist, show),
    *(restart, forget_watermarks, vouch, restart_by_logs, force, start_over),
)

# ------------------------------------------------------------------------------------------------ planted mistakes


def one_logged(s: State, v: Term, updates: Set) -> Formula:
    """One member of view v has logged these updates."""
    return exists(N)(lambda m: are_confirmed(s, v, lambda n: n == m, updates))


def majority_logged(s: State, v: Term, updates: Set) -> Formula:
    """A majority of the holders has logged these updates."""
    return exists(Q, Q)(
        lambda q, holders: And(
            s.covered(v, holders), majority(q, holders), are_confirmed(s, v, lambda n: among(n, q), updates)
        )
    )


def are_members(s: State, v: Term, holders: Term, q: Term) -> Formula:
    """The nodes q have members in view v."""
    return subset(N, lambda n: among(n, q), lambda n: s.member(v, n))


def are_half(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Formula:
    """The nodes q are at least half of the holders."""
    return forall(Q)(lambda later: given(between(holders, later, listed))(half(q, later)))


MISTAKES = {
    "ShowsOwnLog": replacing(show, "a read waits only for the log of its own member", all_logged, one_logged),
    "ShowsAtMajority": replacing(show, "a reply waits only for a majority of the logs", all_logged, majority_logged),
    "ShowsUncovered": replacing(show, "a reply does not wait for the watermark", is_covered),
    "RaisesEarly": replacing(raise_watermark, "the watermark does not wait for the logs", view_logged, are_members),
    "RaisesWithFew": replacing(raise_watermark, "fewer than half of the holders cover a view", has_half),
    "RaisesWhenExcluded": replacing(raise_watermark, "a group that has ended raises the watermark", is_live),
    "DropsUpdates": replacing(change_view, "the next view lacks what a survivor has applied", keeps_updates),
    "LogShrinks": replacing(write, "a log is put back to an earlier point of its view", only_grows),
    "RestartsBehind": replacing(restart, "a log restarts the group that is behind the watermark", reaches),
    "TrustsLostWatermark": replacing(restart, "a lost watermark is taken for one at zero", is_trusted),
    "ReusesNumber": replacing(restart, "a restart has the number of an earlier one", is_newest),
    "HalfVouches": replacing(vouch, "half of the holders vouch for a log", are_majority, are_half),
    "VouchesForOtherHolders": replacing(vouch, "logs count holders that no covered view has had", are_sure),
    "DropsHolders": replacing(raise_watermark, "a holder counts no more, though it is listed", keeps_holders),
    "StartsEmpty": replacing(start_over, "a service that has run is taken for a new one", nothing_covered),
}
