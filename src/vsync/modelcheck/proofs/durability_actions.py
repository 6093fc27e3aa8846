"""The relations, actions and planted bugs for the proof of durability.

`durability` describes what is proved and what is left out, and defines *shown*, *holder*, *covered*, *sure* and
*vouch*. In the formulas, n is a node, v and w are views, u is an update, and q is a set of nodes.

The actions are coarser than those of `Recovery`, and allow more runs. `Moves` in
`spec/checks/proofs/MCProveRecovery.tla` maps each step of `Recovery` to these actions.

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
"""A set of nodes, updates or views. Called with an element, it returns the formula that the element is in the set."""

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
    """The set `one` is a subset of the set `other`."""
    return forall(sort)(lambda e: given(one(e))(other(e)))


def at_most(v: Term, w: Term) -> Formula:
    """View v is w, or an earlier one."""
    return Not(before(w, v))


# ----------------------------------------------------------------------------------------------- the running group


def is_newest(s: State, w: Term, *others: Term) -> Formula:
    """View w comes after all views so far."""
    return forall(V)(lambda v: given(s.formed(v))(before(v, w)))


def begin_view(s: State, w: Term, members: Set, updates: Set) -> list[Change]:
    """Return the changes that make w the group's current view, in which `members` start with the state `updates`."""
    return [
        put("formed", w),
        become("current", lambda v: v == w),
        grow("member", lambda v, n: And(v == w, members(n))),
        grow("inherited", lambda v, u: And(v == w, updates(u))),
        grow("applied", lambda n, v, u: And(v == w, members(n), updates(u))),
        put("live", w),
    ]


def still_in_view(s: State, v: Term, nodes: Set, *others: Term) -> Formula:
    """Each of `nodes` has a member in view v that has not moved on to the next view."""
    return subset(N, nodes, lambda n: And(s.member(v, n), Not(s.survived(n, v))))


@action(
    "Recovery!Apply", "some members of v apply updates; they may be excluded already", v=V, nodes=(N,), updates=(U,)
)
def apply(s: State, v: Term, nodes: Set, updates: Set) -> Step:
    """Let the members at `nodes` apply updates in view v.

    Nothing forces the other members to apply the same updates, because updates need not be uniform.
    """
    return Step(
        guards=[still_in_view(s, v, nodes)],
        changes=[grow("applied", lambda n, x, u: And(x == v, nodes(n), updates(u)))],
    )


def keeps_updates(s: State, v: Term, w: Term, n: Term, members: Set, updates: Set) -> Formula:
    """`updates`, the initial state of the next view, has every update that the survivor n has applied in view v.

    Virtual synchrony guarantees this.
    """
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
    """Move the group from view v to view w. The member at node n survives, and any others may leave or join."""
    return Step(
        guards=[s.current(v), before(v, w), s.member(v, n), members(n), keeps_updates(s, v, w, n, members, updates)],
        changes=[
            *begin_view(s, w, members, updates),
            grow("survived", lambda m, x: And(x == v, s.member(v, m), members(m))),
        ],
    )


@action("Recovery!EndGroup", "the group has no member left; excluded ones may still run", v=V)
def end_group(s: State, v: Term) -> Step:
    """End the running group, because all its members have failed.

    The crash of a single member needs no action: that member just takes no more steps.
    """
    return Step(guards=[s.current(v)], changes=[become("current", nothing), become("live", nothing)])


# ------------------------------------------------------------------------------------------------------------ logs


def is_open(s: State, n: Term, v: Term, *others: Term) -> Formula:
    """The member at node n may still write updates of view v to its log.

    It may not once the node has logged a later view, restarted the group, or lost its log.
    """
    return Not(s.closed(n, v))


def has_checkpoint(s: State, n: Term, v: Term, updates: Set) -> Formula:
    """`updates`, the new contents of a log, include the state with which view v began."""
    return subset(U, lambda u: s.inherited(v, u), updates)


def only_grows(s: State, n: Term, v: Term, updates: Set) -> Formula:
    """If the log of node n already ends in view v, its new contents `updates` include all that it has now."""
    return given(s.log(n, v))(subset(U, lambda u: s.logged(n, u), updates))


def replace_log(s: State, n: Term, v: Term, updates: Set) -> list[Change]:
    """Return the changes after which the log of node n ends in view v, and has exactly `updates`."""
    return [
        become("log", lambda m, x: Or(And(m == n, x == v), And(m != n, s.log(m, x)))),
        become("logged", lambda m, u: Or(And(m == n, updates(u)), And(m != n, s.logged(m, u)))),
    ]


@action("Recovery!Write", "n logs a state that its member has had in v, which may be long past", n=N, v=V, updates=(U,))
def write(s: State, n: Term, v: Term, updates: Set) -> Step:
    """Replace the log of node n with a state that its member has had in view v.

    So the first write of a joiner discards whatever else its log had.
    """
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
    """Return the change after which none of the members that node n has had so far may write to the log again."""
    return grow("closed", lambda m, v: And(m == n, s.member(v, n)))


@action("Recovery!Lose", "the log of n is lost, or found to be damaged", n=N)
def lose(s: State, n: Term) -> Step:
    """Empty the log of node n. Any number of logs may be lost, at any time."""
    return Step(guards=[], changes=[*replace_log(s, n, no_view, nothing), put("lost", n), close_all(s, n)])


# ------------------------------------------------------------------------------------------------ showing updates


def is_live(s: State, v: Term, *others: Term) -> Formula:
    """The group that had view v is still running, and has not restarted since.

    This is a guard of `raise_watermark`, the action that stores v in the cluster as the service's latest logged view. A
    group that has ended cannot store its view, because an excluded node cannot change a watermark.

    `others` is unused. It lets all guards of that action take the same arguments.
    """
    return s.live(v)


def has_half(s: State, v: Term, holders: Term, q: Term) -> Formula:
    """The nodes q include at least half of `holders`, the nodes with a copy of the log.

    Spec: DurabilityDecisions!HasHalf.
    """
    return half(q, holders)


def view_logged(s: State, v: Term, holders: Term, q: Term) -> Formula:
    """The nodes q have logged view v, or a later one."""
    return subset(N, lambda n: among(n, q), lambda n: s.reached(n, v))


def is_latest_covered(s: State, v: Term, *others: Term) -> Formula:
    """In this era, the watermark has not been raised to a view later than v.

    All members would have logged such a later view, so no member would still be in v to raise the watermark.
    """
    return forall(V, Q)(lambda w, holders: given(s.covered(w, holders))(at_most(w, v)))


def keeps_holders(s: State, v: Term, holders: Term, q: Term) -> Formula:
    """`holders`, the nodes that count in the log's quorums, include every node that is sure to count.

    A voter is sure to count if it is a founder, or was in a covered view, and the list of nodes has not changed since.
    If there is such a voter, `holders` contains only voters.

    Spec: DurabilityDecisions!HoldersInView, Counted.
    """
    only_voters = subset(N, lambda n: among(n, holders), s.voter)
    return forall(V, N)(lambda x, n: given(s.sure(x, n))(among(n, holders), only_voters))


@action("Recovery!Raise", "q, half of the holders, have logged v, and the watermark rises to it", v=V, holders=Q, q=Q)
def raise_watermark(s: State, v: Term, holders: Term, q: Term) -> Step:
    """Raise the watermark to view v, which the nodes q have logged. The view then counts as covered.

    q must include half of `holders`, the nodes with a copy of the log. These may be any nodes at first, and any others
    after each change of the cluster's list of nodes.
    """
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
    """Remove a node from the cluster.

    `holders` are the remaining nodes with a copy of the log. The nodes q must include half of `holders`, and must have
    logged view v, to which the watermark has been raised. The group need not be running.

    Spec: DurabilityDecisions!MayRemove.
    """
    return Step(
        guards=[is_covered(s, v), has_half(s, v, holders, q), view_logged(s, v, holders, q)],
        changes=[put("covered", v, holders), become("sure", nothing)],
    )


def nothing_covered(s: State, *others: Term) -> Formula:
    """The watermark has not been raised to any view in this era, so no client has seen an update yet."""
    return forall(V, Q)(lambda v, holders: Not(s.covered(v, holders)))


def are_first(s: State, voters: Set, founders: Set) -> Formula:
    """A list of nodes may name `founders` only if the watermark has never been raised in this era.

    Only the cluster's first list has founders. The first start of the group waits for them, so they have a copy of the
    log in every view.
    """
    return forall(N)(lambda n: given(founders(n))(nothing_covered(s)))


@action("Recovery!Relist", "the list changes, and has these voters", voters=(N,), founders=(N,))
def relist(s: State, voters: Set, founders: Set) -> Step:
    """Change the cluster's list of nodes, so that it has the given voters.

    The logs' records of which nodes are sure to count in a quorum become invalid.
    """
    return Step(
        guards=[are_first(s, voters, founders)],
        changes=[become("voter", lambda n: voters(n)), become("sure", lambda v, n: And(v == no_view, founders(n)))],
    )


def are_confirmed(s: State, v: Term, nodes: Set, updates: Set) -> Formula:
    """Each of `nodes` has logged each of `updates` in view v, except for updates that the view began with."""
    return forall(N, U)(lambda n, u: given(nodes(n), updates(u), Not(s.inherited(v, u)))(s.confirmed(n, v, u)))


def all_logged(s: State, v: Term, updates: Set) -> Formula:
    """All members of view v have logged these updates.  Spec: RecoveryGroup!Confirmed."""
    return are_confirmed(s, v, lambda n: s.member(v, n), updates)


@action("Recovery!Show", "a reply, a read or a watch shows updates of v, which may be long past", v=V, updates=(U,))
def show(s: State, v: Term, updates: Set) -> Step:
    """Let a client see `updates` of view v, which all members of that view have logged.

    Those logs may have been lost in the meantime.
    """
    return Step(
        guards=[is_covered(s, v), all_logged(s, v, updates)],
        changes=[grow("shown", lambda x, u: And(x == v, updates(u)))],
    )


# -------------------------------------------------------------------------------------------------------- restarts


def no_group(s: State, *others: Term) -> Formula:
    """The group is not running."""
    return forall(V)(lambda v: Not(s.live(v)))


def reload(s: State, w: Term, n: Term) -> list[Change]:
    """Return the changes by which node n restarts the group from its log, as the only member of view w."""
    return [*begin_view(s, w, lambda m: m == n, lambda u: s.logged(n, u)), close_all(s, n)]


def is_trusted(s: State, *others: Term) -> Formula:
    """The watermark can be used for a restart: it is neither lost nor possibly out of date."""
    return exists(V)(lambda v: s.watermark(v))


def reaches(s: State, w: Term, n: Term, v: Term) -> Formula:
    """A log that ends in view v reaches the watermark.  Spec: DurabilityDecisions!Reaches, MayClaim."""
    return forall(V)(lambda x: given(s.watermark(x))(at_most(x, v)))


@action("Recovery!Restart", "the log of n ends in v and reaches the watermark; n restarts in w", w=V, n=N, v=V)
def restart(s: State, w: Term, n: Term, v: Term) -> Step:
    """Restart the group in the new view w from the log of node n, which ends in view v and reaches the watermark.

    The node need not wait for any other node, nor have the longest log.
    """
    return Step(
        guards=[no_group(s), is_newest(s, w), s.log(n, v), is_trusted(s), reaches(s, w, n, v)],
        changes=reload(s, w, n),
    )


@action("Recovery!ForgetWatermarks", "the watermark, which had reached v, is lost or in doubt", v=V)
def forget_watermarks(s: State, v: Term) -> Step:
    """Lose the watermark, or stop trusting it. This can only happen when the whole cluster restarts."""
    return Step(guards=[no_group(s), s.watermark(v)], changes=[become("watermark", nothing)])


def between(least: Term, nodes: Term, most: Term) -> Formula:
    """`least` is a subset of `nodes`, and `nodes` is a subset of `most`."""
    return forall(N)(lambda n: And(given(among(n, least))(among(n, nodes)), given(among(n, nodes))(among(n, most))))


def are_intact(s: State, v: Term, q: Term, *others: Term) -> Formula:
    """None of the nodes q has an empty log."""
    return subset(N, lambda n: among(n, q), lambda n: Not(s.log(n, no_view)))


def is_farthest(s: State, v: Term, q: Term, *others: Term) -> Formula:
    """No log of the nodes q has a later view than v."""
    return forall(N, V)(lambda n, x: given(among(n, q), s.log(n, x))(at_most(x, v)))


def are_majority(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Formula:
    """The nodes q are a majority of the nodes with a copy of the log, even if more nodes have got a copy since.

    `holders` are the nodes known to have a copy, and any of the nodes in `listed` may have been added to them.

    Spec: DurabilityDecisions!IsWitnessed.
    """
    return forall(Q)(lambda later: given(between(holders, later, listed))(majority(q, later)))


def are_sure(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Formula:
    """Each node in `holders` is sure to count in the log's quorums.

    This is so if the node is a founder, or was in a covered view no later than v, under the present list of nodes.

    Spec: DurabilityDecisions!SureHolders.
    """
    return subset(N, lambda n: among(n, holders), lambda n: exists(V)(lambda x: And(s.sure(x, n), at_most(x, v))))


def are_listed(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Formula:
    """The set `holders` is not empty, and `listed` contains every voter."""
    return And(exists(N)(lambda n: among(n, holders)), subset(N, s.voter, lambda n: among(n, listed)))


@action(
    "Recovery!Vouch", "the logs of q vouch for one that ends in v, with these holders", v=V, q=Q, holders=Q, listed=Q
)
def vouch(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Step:
    """Record that a log which ends in view v is recent enough to restart the group.

    The evidence comes from the logs of the majority q, none of which has a later view. So this check does not need the
    watermark.
    """
    guards = (are_intact, is_farthest, are_majority, are_sure, are_listed)
    return Step(guards=[guard(s, v, q, holders, listed) for guard in guards], changes=[put("vouched", v)])


def is_vouched(s: State, w: Term, n: Term, v: Term, *others: Term) -> Formula:
    """The logs of a majority have shown that a log which ends in view v is recent enough for a restart.

    That evidence expires when the watermark is next raised.

    Spec: DurabilityDecisions!MayClaim.
    """
    return s.vouched(v)


@action("Recovery!RestartByLogs", "n restarts in w from a log that others have vouched for", w=V, n=N, v=V, marks=(V,))
def restart_by_logs(s: State, w: Term, n: Term, v: Term, marks: Set) -> Step:
    """Restart the group without a trusted watermark, from the log of node n, for which a majority's logs have vouched.

    The log ends in view v, and the new view is w. If the watermark was lost, `marks` contains v, and the watermark is
    set to v and trusted again. If the watermark is possibly out of date, `marks` is empty, and the watermark stays
    untrusted.
    """
    return Step(
        guards=[no_group(s), is_newest(s, w), s.log(n, v), is_vouched(s, w, n, v), subset(V, marks, lambda x: x == v)],
        changes=[*reload(s, w, n), grow("watermark", marks), grow("adopted", marks)],
    )


# ------------------------------------------------------------------------------------------------------------ eras


@action("Recovery!Force", "an operator forces a quorum or a recovery, or restores a backup, at n", n=N)
def force(s: State, n: Term) -> Step:
    """End the era, as an operator does by forcing a quorum or a recovery, or by restoring a backup.

    This is the only action that gives up updates which clients have seen. The old logs stay. The action assumes that
    the old members have stopped, or show nothing more to clients.
    """
    ended = ("current", "live", "watermark", "covered", "vouched", "adopted", "shown")
    return Step(guards=[], changes=[become(name, nothing) for name in ended])


@action(
    "Recovery!StartOver", "an era has promised nothing yet, and a group starts in w", w=V, members=(N,), updates=(U,)
)
def start_over(s: State, w: Term, members: Set, updates: Set) -> Step:
    """Start the group in view w with any members and any state, as at the very first start or a forced one."""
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
    """A majority of the nodes with a copy of the log has logged `updates` in view v.

    The watermark must also have been raised to v.
    """
    return exists(Q, Q)(
        lambda q, holders: And(
            s.covered(v, holders), majority(q, holders), are_confirmed(s, v, lambda n: among(n, q), updates)
        )
    )


def are_members(s: State, v: Term, holders: Term, q: Term) -> Formula:
    """The nodes q have members in view v."""
    return subset(N, lambda n: among(n, q), lambda n: s.member(v, n))


def are_half(s: State, v: Term, q: Term, holders: Term, listed: Term) -> Formula:
    """The nodes q are at least half of the nodes with a copy of the log. A planted bug uses this for `are_majority`."""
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
