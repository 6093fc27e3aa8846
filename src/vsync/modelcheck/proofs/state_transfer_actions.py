"""The relations, actions and planted bugs for the proof of state transfer.

`state_transfer` describes what is proved and what is left out, and defines *elder*, *dropped* and *founder*. The
history of the group is a sequence of *events*, which are views and updates. It is fixed in advance, and processes hear
of it at their own pace.

The proof does not model the contents of a state. It identifies a state by its founder, and by the event up to which the
state has each update once and in order. A corrupt state, for which there is no such event, does not appear in the
relation `state`.

Spec: `spec/groups/StateTransfer.tla`, `spec/checks/proofs/PRStateTransfer.tla`.
"""

from collections.abc import Callable, Sequence

from z3 import And, BoolVal, If, Not, Or

from vsync.modelcheck.proofs.chain import changing, replacing
from vsync.modelcheck.proofs.language import (
    Action,
    Change,
    Constant,
    Formula,
    Function,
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

P = Sort("Process", "p")
E = Sort("Event", "e")

OLDEST = Constant("oldest", P, "the oldest member of the first view, which counts as the founder of the first state")
JOINED = Function("joined", (P,), E, "the view that admits the process")
DROPPED = Function("dropped", (P,), E, "the view that drops it, which may come after the end of the run")
OLDER = Relation("older", (P, P), "the first process joins earlier, or in the same view with a lower rank", rigid=True)
BEFORE = Relation("before", (E, E), "the first event comes before the second", rigid=True)
oldest, joined, dropped, older, before = OLDEST.z3, JOINED.z3, DROPPED.z3, OLDER.z3, BEFORE.z3

RELATIONS = (
    OLDER,
    BEFORE,
    Relation("failed", (P,), "the site of the process has been declared failed"),
    Relation("heard", (P, E), "the process has been told of this event, or of a later one"),
    Relation("complete", (P,), "it has got a state, or started one"),
    Relation("founded", (P, E), "it has started a state in this view"),
    Relation("origin", (P, P), "the second process is the founder of its state"),
    Relation("state", (P, E), "its state has the updates up to this event"),
    Relation("buffered", (P, E), "this event waits for its state"),
    Relation("sources", (P, P), "it may still ask this elder"),
    Relation("donor", (P, P), "it has asked this one last"),
    Relation("blocks", (P, P), "it holds blocks that this one has sent"),
    Relation("pending", (P, P), "as far as it knows, this joiner still waits"),
    Relation("snapshot", (P, P, E), "for this joiner, it keeps its state up to this event"),
    Relation("sent", (P, P, E), "it has sent this joiner a block of its state up to this event"),
    Relation("declined", (P, P), "it has told this joiner that it has nothing for it"),
    Relation("done", (P, P), "it has told this elder that it has its state"),
)


def at_most(d: Term, e: Term) -> Formula:
    """The event d is e, or an earlier one."""
    return Not(before(e, d))


def elder(q: Term, p: Term) -> Formula:
    """q is older than p, and is in the view that admits p.  Spec: Elder."""
    return And(older(q, p), before(joined(p), dropped(q)))


def member(s: State, p: Term) -> Formula:
    """p is a member, as far as it knows.  Spec: Member."""
    return And(s.heard(p, joined(p)), Not(s.heard(p, dropped(p))))


def heard_last(s: State, p: Term, e: Term) -> Formula:
    """e is the last event that p has been told of."""
    return And(s.heard(p, e), forall(E)(lambda x: given(s.heard(p, x))(at_most(x, e))))


def assign(s: State, relation: str, p: Term, holds: Callable[..., Formula]) -> Change:
    """Return the change that replaces the tuples of process p in a relation, and leaves those of other processes.

    Afterwards, the relation has `(p, *rest)` exactly if `holds(*rest)` is true.
    """
    return become(relation, lambda x, *rest: If(x == p, holds(*rest), getattr(s, relation)(x, *rest)))


def remove(s: State, relation: str, p: Term, goes: Callable[[Term], Formula] | None = None) -> Change:
    """Return the change that removes from a relation the tuples whose first element is process p.

    If `goes` is given, a tuple is removed only if `goes` is true of its second element.
    """

    def holds(x: Term, y: Term, *rest: Term) -> Formula:
        return And(getattr(s, relation)(x, y, *rest), Not(And(x == p, goes(y)) if goes else x == p))

    return become(relation, holds)


def stops_waiting(s: State, p: Term) -> list[Change]:
    """Return the changes by which process p discards the data that it had as a joiner.

    These are its buffered events, its possible donors, its current donor, and the blocks of state that it has received.
    """
    return [remove(s, relation, p) for relation in ("buffered", "sources", "donor", "blocks")]


def stops_serving(s: State, p: Term, goes: Callable[[Term], Formula]) -> list[Change]:
    """Return the changes by which p forgets each joiner for which `goes` is true, and drops that joiner's snapshot."""
    return [remove(s, "pending", p, goes), remove(s, "snapshot", p, goes)]


# ---------------------------------------------------------------------------------------- views and failures


def hears(p: Term, e: Term) -> Change:
    """The change when p is told of the event e."""
    return grow("heard", lambda x, d: And(x == p, at_most(d, e)))


@action("StateTransfer!HearFirstView", "p is told of the view that admits it", p=P)
def hear_first_view(s: State, p: Term) -> Step:
    return Step(
        guards=[Not(s.heard(p, joined(p)))],
        changes=[
            hears(p, joined(p)),
            grow("sources", lambda x, q: And(x == p, elder(q, p))),
            grow("pending", lambda x, j: And(x == p, older(p, j), joined(j) == joined(p))),
        ],
    )


@action("StateTransfer!HearView", "the member p is told of e, the view or the update that follows d", p=P, d=E, e=E)
def hear_view(s: State, p: Term, d: Term, e: Term) -> Step:
    def kept(j: Term, i: Term) -> Formula:
        return Or(And(s.snapshot(p, j, i), dropped(j) != e), And(joined(j) == e, i == e, s.state(p, d)))

    return Step(
        guards=[
            heard_last(s, p, d),
            before(d, e),
            forall(E)(lambda x: given(before(x, e))(at_most(x, d))),
            before(e, dropped(p)),
        ],
        changes=[
            hears(p, e),
            assign(s, "state", p, lambda i: And(i == e, s.state(p, d))),
            grow("buffered", lambda x, i: And(x == p, i == e, Not(s.complete(p)))),
            assign(s, "pending", p, lambda j: Or(And(s.pending(p, j), dropped(j) != e), joined(j) == e)),
            assign(s, "snapshot", p, kept),
        ],
    )


def not_excluded(s: State, p: Term, e: Term) -> Formula:
    """The site of process p has not been declared failed.

    A site that has been declared failed never hears of a view without p.

    Spec: HearsInOrderStep.
    """
    return Not(s.failed(p))


@action("StateTransfer!HearEnd", "the site of p is told of e, a view without p", p=P, e=E)
def hear_end(s: State, p: Term, e: Term) -> Step:
    return Step(
        guards=[
            at_most(dropped(p), e),
            forall(E)(lambda x: given(before(x, dropped(p)))(s.heard(p, x))),
            not_excluded(s, p, e),
        ],
        changes=[
            hears(p, e),
            remove(s, "state", p),
            *stops_waiting(s, p),
            *stops_serving(s, p, lambda j: at_most(dropped(j), e)),
        ],
    )


@action("StateTransfer!Notice", "the sites of these processes are declared failed, rightly or not", down=(P,))
def notice(s: State, down: Callable[[Term], Formula]) -> Step:
    return Step(guards=[], changes=[grow("failed", down)])


# ------------------------------------------------------------------------------------------------- the elders


def has_turn(s: State, q: Term, j: Term, *others: Term) -> Formula:
    """Donor q may serve joiner j, because q knows of no older joiner that still waits.  Spec: Turn."""
    return forall(P)(lambda x: given(s.pending(q, x))(Not(older(x, j))))


def keeps(s: State, q: Term, j: Term, i: Term) -> Formula:
    """Donor q has a snapshot for joiner j, with the updates up to event i.  Spec: SnapshotFor."""
    return s.snapshot(q, j, i)


@action("StateTransfer!SendBlock", "q sends j a block of the snapshot that it keeps for j", q=P, j=P, i=E)
def send_block(s: State, q: Term, j: Term, i: Term) -> Step:
    return Step(guards=[keeps(s, q, j, i), has_turn(s, q, j)], changes=[put("sent", q, j, i)])


@action("StateTransfer!Forfeit", "q has left, and loses its snapshots from the view e on", q=P, e=E)
def forfeit(s: State, q: Term, e: Term) -> Step:
    return Step(guards=[s.heard(q, dropped(q))], changes=[remove(s, "snapshot", q, lambda j: at_most(e, joined(j)))])


@action("StateTransfer!Decline", "q has left, and tells j that it has nothing for it", q=P, j=P)
def decline(s: State, q: Term, j: Term) -> Step:
    return Step(
        guards=[s.heard(q, dropped(q)), s.pending(q, j), forall(E)(lambda i: Not(s.snapshot(q, j, i)))],
        changes=[put("declined", q, j), remove(s, "pending", q, lambda x: x == j)],
    )


@action("StateTransfer!ReceiveDone", "q hears that j has its state", q=P, j=P)
def receive_done(s: State, q: Term, j: Term) -> Step:
    return Step(guards=[s.done(j, q)], changes=stops_serving(s, q, lambda x: x == j))


# ------------------------------------------------------------------------------------------------- the joiner


@action("StateTransfer!Ask", "p discards its blocks, and asks q for all", p=P, q=P)
def ask(s: State, p: Term, q: Term) -> Step:
    return Step(guards=[], changes=[assign(s, "donor", p, lambda x: x == q), remove(s, "blocks", p)])


def is_donor(s: State, p: Term, q: Term) -> Formula:
    """p takes blocks from q.  Spec: Takes."""
    return s.donor(p, q)


@action("StateTransfer!ReceiveBlock", "p takes a block from its donor q", p=P, q=P)
def receive_block(s: State, p: Term, q: Term) -> Step:
    return Step(guards=[is_donor(s, p, q)], changes=[put("blocks", p, q)])


def gives_up(s: State, p: Term, q: Term, *reasons: Formula) -> Step:
    """Return the step in which joiner p stops counting on q as a possible donor, once q has left p's view.

    `reasons` are further guards of the step.
    """
    guards = [member(s, p), s.heard(p, dropped(q)), *reasons]
    return Step(guards=guards, changes=[remove(s, "sources", p, lambda x: x == q)])


def in_order(s: State, p: Term, q: Term) -> Formula:
    """Process q has not heard of the view that drops p.

    This holds when p hears that q has failed: p has by then heard of every view that q has, and is still a member.

    Spec: HearsInOrderStep.
    """
    return Not(s.heard(q, dropped(p)))


@action("StateTransfer!HearFailure", "p hears that the site of q has failed", p=P, q=P)
def hear_failure(s: State, p: Term, q: Term) -> Step:
    return gives_up(s, p, q, s.failed(q), in_order(s, p, q))


@action("StateTransfer!ReceiveDeclined", "p hears that q declines", p=P, q=P)
def receive_declined(s: State, p: Term, q: Term) -> Step:
    return gives_up(s, p, q, s.declined(q, p))


def begins(s: State, p: Term, fits: Formula) -> list[Change]:
    """Return the changes by which joiner p adopts a state, and then applies the events that it has buffered.

    `fits` is the condition that the adopted state is the right one, namely the state at p's join. If `fits` is false,
    the result counts as corrupt.
    """

    def reaches(e: Term) -> Formula:
        return And(fits, forall(E)(lambda x: given(before(joined(p), x), at_most(x, e))(s.buffered(p, x))))

    return [
        put("complete", p),
        assign(s, "state", p, lambda e: And(heard_last(s, p, e), reaches(e))),
        assign(s, "snapshot", p, lambda j, e: And(s.pending(p, j), e == joined(j), reaches(e))),
        grow("done", lambda x, q: And(x == p, s.sources(p, q))),
        *stops_waiting(s, p),
    ]


@action("StateTransfer!Complete", "p has all blocks of the state of q, whose founder is f", p=P, q=P, f=P, i=E)
def complete(s: State, p: Term, q: Term, f: Term, i: Term) -> Step:
    fits = And(i == joined(p), forall(P)(lambda x: given(s.blocks(p, x))(x == q)))
    return Step(
        guards=[member(s, p), Not(s.complete(p)), s.blocks(p, q), s.sent(q, p, i), s.origin(q, f)],
        changes=[*begins(s, p, fits), put("origin", p, f)],
    )


def alone(s: State, p: Term, v: Term) -> Formula:
    """Joiner p has no older member left that it could ask for the state.  Spec: Alone."""
    return forall(P)(lambda q: Not(s.sources(p, q)))


@action("StateTransfer!Found", "p has nobody left to ask, and starts a new state in its view v", p=P, v=E)
def found(s: State, p: Term, v: Term) -> Step:
    is_its_view = And(
        s.heard(p, v), at_most(joined(p), v), forall(P)(lambda q: given(s.heard(p, dropped(q)))(at_most(dropped(q), v)))
    )
    return Step(
        guards=[member(s, p), Not(s.complete(p)), alone(s, p, v), is_its_view],
        changes=[*begins(s, p, BoolVal(True)), put("origin", p, p), put("founded", p, v)],
    )


ACTIONS: Sequence[Action] = (
    *(hear_first_view, hear_view, hear_end, notice, send_block, forfeit, decline, receive_done),
    *(ask, receive_block, hear_failure, receive_declined, complete, found),
)

MISTAKES = {
    "SnapshotLate": replacing(
        send_block,
        "q sends the state that it has now",
        keeps,
        lambda s, q, j, i: And(s.snapshot(q, j, joined(j)), s.state(q, i)),
    ),
    "SnapshotAfterAll": changing(
        complete,
        "p takes the snapshots for later joiners after all its buffered events",
        lambda s, p, q, f, i: assign(s, "snapshot", p, lambda j, e: And(s.pending(p, j), heard_last(s, p, e))),
    ),
    "IncompleteDonates": replacing(
        send_block,
        "q sends what it has, although it has no state",
        keeps,
        lambda s, q, j, i: Or(keeps(s, q, j, i), And(s.pending(q, j), Not(s.complete(q)), i == joined(j))),
    ),
    "DeliversAtOnce": changing(
        hear_view, "p does not buffer what comes before its state", lambda s, p, d, e: become("buffered", s.buffered)
    ),
    "GoesOnElsewhere": changing(
        ask, "p keeps the blocks of its last donor", lambda s, p, q: become("blocks", s.blocks)
    ),
    "TakesFromAnyone": replacing(receive_block, "p takes a block from anybody", is_donor),
    "ServesAllAtOnce": replacing(send_block, "q serves a joiner while an older one waits", has_turn),
    "GivesUpEarly": replacing(
        found,
        "p starts a new state as soon as it has given up its donor",
        alone,
        lambda s, p, v: Or(alone(s, p, v), exists(P)(lambda q: And(s.donor(p, q), Not(s.sources(p, q))))),
    ),
    "HearsOutOfOrder": replacing(hear_end, "an excluded site is told of later views", not_excluded),
    "HearsCrashFirst": replacing(hear_failure, "p hears of a crash before the view that has dropped p", in_order),
}
