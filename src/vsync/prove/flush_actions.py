"""The relations, actions and planted bugs for the proof of virtual synchrony.

`flush` describes what is proved, and what is left out.

Spec: `spec/Flush.tla`, `spec/proofs/PRFlush.tla`.
"""

from z3 import And, Implies, Not, Or

from vsync.prove.language import (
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
    grow,
    put,
)

P = Sort("Process", "p")
V = Sort("View", "v")
M = Sort("Message", "m")

FIRST = Constant("first", V, "the first view", written="1")
first = FIRST.z3
BEFORE = Relation(
    "before", (V, V), "the first of the two views comes before the second", rigid=True, written="{0} < {1}"
)
before = BEFORE.z3
FOUNDER = Relation(
    "founder", (P,), "the process is a member of the first view", rigid=True, written="{0} \\in Range(Founders)"
)
founder = FOUNDER.z3

RELATIONS = (
    BEFORE,
    FOUNDER,
    Relation("agreed", (V,), "the sites have agreed on this view"),
    Relation("member", (V, P), "the process is a member of this view"),
    Relation("continuing", (V, P), "the process is a member of this view and of the one before: Continuing"),
    Relation("crashed", (P,), "the process has crashed"),
    Relation("known", (P, V), "the process was told of this view, or of a later one"),
    Relation("current", (P, V), "it has installed this view, or a later one"),
    Relation("sent", (P, M, V), "it has multicast the message, in this view"),
    Relation("handed", (P, M), "it has multicast or piggybacked the message"),
    Relation("received", (P, M), "it holds the message, which is of its current view or a later one"),
    Relation("delivered", (P, M), "it has delivered the message"),
    Relation("carried", (P, V, M), "its Flush for this view carried the message"),
    Relation("flushes", (P, P, V), "it has Flush for this view from the second process, which may be itself"),
    Relation("confirmed", (P, V), "it has sent Ready for this view"),
    Relation("readies", (P, P, V), "it has Ready for this view from the second process, which may be itself"),
    Relation("complete", (V,), "all continuing members have sent Ready for this view"),
    Relation("settled", (V, V), "some view between the two is complete"),
)


def has(s: State, p: Term, m: Term) -> Formula:
    """p holds m, or has delivered it."""
    return Or(s.received(p, m), s.delivered(p, m))


def at(s: State, p: Term, k: Term) -> Formula:
    """k is the current view of p."""
    return And(s.current(p, k), forall(V)(lambda i: Implies(before(k, i), Not(s.current(p, i)))))


def listens(s: State, p: Term, q: Term, k: Term) -> Formula:
    """p accepts packets of view k from q, as it was told of no view from k on without q.  Spec: FromExcluded."""
    return forall(V)(lambda i: Implies(And(s.known(p, i), Not(before(i, k))), s.member(i, q)))


def passed(s: State, p: Term, k: Term) -> Formula:
    """p has installed a view after k."""
    return exists(V)(lambda i: And(before(k, i), s.current(p, i)))


def of(s: State, m: Term, k: Term) -> Formula:
    """m was multicast in view k."""
    return exists(P)(lambda r: s.sent(r, m, k))


# ------------------------------------------------------------------------------------------------------ actions


@action("Flush!Agree", "the sites agree on the next view, to which no excluded process returns", j=V, k=V, new=(P,))
def agree(s: State, j: Term, k: Term, new: Term) -> Step:
    return Step(
        guards=[
            s.agreed(j),
            Not(s.agreed(k)),
            before(j, k),
            forall(V)(lambda i: Implies(before(i, k), And(s.agreed(i), Not(before(j, i))))),
            forall(P, V)(lambda q, i: Implies(And(s.member(i, q), new(q)), s.member(j, q))),
            exists(P)(lambda q: And(s.member(j, q), new(q))),
        ],
        changes=[
            put("agreed", k),
            grow("member", lambda i, q: And(i == k, new(q))),
            grow("continuing", lambda i, q: And(i == k, new(q), s.member(j, q))),
        ],
    )


@action("Flush!Crash", "p stops, at any point", p=P)
def crash(s: State, p: Term) -> Step:
    return Step(guards=[Not(s.crashed(p))], changes=[put("crashed", p)])


@action(
    "Flush!Disseminate",
    "p multicasts m in its view, with others that it holds, and delivers it to itself at once",
    p=P,
    m=M,
    k=V,
    along=(M,),
)
def disseminate(s: State, p: Term, m: Term, k: Term, along: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            at(s, p, k),
            s.member(k, p),
            forall(V)(lambda i: Implies(before(k, i), Not(s.known(p, i)))),
            forall(P, V)(lambda q, i: Not(s.sent(q, m, i))),
            forall(M)(lambda x: Implies(along(x), And(s.received(p, x), of(s, x, k)))),
        ],
        changes=[
            put("sent", p, m, k),
            grow("handed", lambda q, x: And(q == p, Or(x == m, along(x)))),
            put("received", p, m),
            put("delivered", p, m),
        ],
    )


@action("Flush!Receive", "p gets m with a multicast of q, unless it was told that q is excluded", p=P, q=P, m=M, k=V)
def receive(s: State, p: Term, q: Term, m: Term, k: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            s.handed(q, m),
            of(s, m, k),
            s.member(k, p),
            listens(s, p, q, k),
        ],
        changes=[grow("received", lambda x, y: And(x == p, y == m, Not(passed(s, p, k))))],
    )


@action(
    "Flush!Forward",
    "p is told of the next view, and forwards the messages that it holds to the continuing members",
    p=P,
    k=V,
)
def forward(s: State, p: Term, k: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            s.agreed(k),
            s.member(k, p),
            Not(s.known(p, k)),
            forall(V)(lambda i: Implies(And(before(i, k), s.member(i, p)), s.known(p, i))),
        ],
        changes=[
            grow("known", lambda x, i: And(x == p, Not(before(k, i)))),
            grow("flushes", lambda x, y, i: And(x == p, y == p, i == k, s.continuing(k, p))),
            grow(
                "carried",
                lambda x, i, m: And(
                    x == p,
                    i == k,
                    s.continuing(k, p),
                    s.received(p, m),
                    exists(P, V)(lambda r, j: And(s.sent(r, m, j), before(j, k))),
                ),
            ),
        ],
    )


@action("Flush!ReceiveFlush", "p receives Flush for view k from q, with the messages that it carries", p=P, q=P, k=V)
def receive_flush(s: State, p: Term, q: Term, k: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            s.known(q, k),
            s.continuing(k, q),
            s.continuing(k, p),
            listens(s, p, q, k),
        ],
        changes=[
            grow(
                "received",
                lambda x, m: And(
                    x == p,
                    s.carried(q, k, m),
                    exists(P, V)(lambda r, j: And(s.sent(r, m, j), Not(passed(s, p, j)))),
                ),
            ),
            grow("flushes", lambda x, y, i: And(x == p, y == q, i == k, Not(s.current(p, k)))),
        ],
    )


def all_confirmed(s: State, k: Term, p: Term) -> Formula:
    """All members that continue into view k have sent Ready, p as the last one."""
    return forall(P)(lambda q: Implies(s.continuing(k, q), Or(q == p, s.confirmed(q, k))))


@action("Flush!Confirm", "p has Flush for view k from all continuing members, and sends Ready", p=P, k=V)
def confirm(s: State, p: Term, k: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            s.known(p, k),
            s.continuing(k, p),
            Not(s.readies(p, p, k)),
            forall(P)(lambda q: Implies(s.continuing(k, q), s.flushes(p, q, k))),
        ],
        changes=[
            put("confirmed", p, k),
            put("readies", p, p, k),
            grow("complete", lambda i: And(i == k, all_confirmed(s, k, p))),
            grow("settled", lambda j, i: And(before(j, k), before(k, i), all_confirmed(s, k, p))),
        ],
    )


@action("Flush!ReceiveReady", "p receives Ready for view k from q", p=P, q=P, k=V)
def receive_ready(s: State, p: Term, q: Term, k: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(p)), s.confirmed(q, k), s.member(k, p), listens(s, p, q, k)],
        changes=[grow("readies", lambda x, y, i: And(x == p, y == q, i == k, Not(s.current(p, k))))],
    )


@action(
    "Flush!DeliverHeld", "p delivers a message that it holds, in the view in which it was multicast", p=P, q=P, m=M, k=V
)
def deliver(s: State, p: Term, q: Term, m: Term, k: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(p)), s.received(p, m), s.sent(q, m, k), at(s, p, k), s.member(k, p)],
        changes=[put("delivered", p, m)],
    )


def installing(p: Term, j: Term, s: State) -> list[Formula]:
    """p works, has delivered all messages that it holds of its view, and knows j, its next view."""
    return [
        Not(s.crashed(p)),
        s.member(j, p),
        s.known(p, j),
        Not(s.current(p, j)),
        forall(V)(lambda i: Implies(And(before(i, j), s.member(i, p)), s.current(p, i))),
        forall(P, M, V)(
            lambda q, m, i: Implies(And(s.received(p, m), s.sent(q, m, i), at(s, p, i)), s.delivered(p, m))
        ),
    ]


def installed(p: Term, j: Term, s: State) -> Step:
    """The changes when p installs view j: it drops all messages and packets of earlier views."""
    return Step(
        guards=[],
        changes=[
            grow("current", lambda x, i: And(x == p, Not(before(j, i)))),
            become(
                "received",
                lambda x, m: And(
                    s.received(x, m),
                    Or(x != p, exists(P, V)(lambda q, i: And(s.sent(q, m, i), Not(before(i, j))))),
                ),
            ),
            become("flushes", lambda x, y, i: And(s.flushes(x, y, i), Or(x != p, before(j, i)))),
            become("readies", lambda x, y, i: And(s.readies(x, y, i), Or(x != p, before(j, i)))),
        ],
    )


@action(
    "Flush!Advance",
    "p has Ready for some view k from all continuing members, and installs its next view j",
    p=P,
    j=V,
    k=V,
)
def advance(s: State, p: Term, j: Term, k: Term) -> Step:
    return Step(
        guards=[
            *installing(p, j, s),
            s.known(p, k),
            s.member(k, p),
            Not(s.current(p, k)),
            forall(P)(lambda q: Implies(s.continuing(k, q), s.readies(p, q, k))),
        ],
        changes=installed(p, j, s).changes,
    )


# ------------------------------------------------------------------------------------------------- planted bugs


@action(
    "Flush!Advance", "p installs its next view once it has Flush from all, without waiting for Ready", p=P, j=V, k=V
)
def installs_after_flush(s: State, p: Term, j: Term, k: Term) -> Step:
    return Step(
        guards=[
            *installing(p, j, s),
            s.known(p, k),
            s.member(k, p),
            Not(s.current(p, k)),
            forall(P)(lambda q: Implies(s.continuing(k, q), s.flushes(p, q, k))),
        ],
        changes=installed(p, j, s).changes,
    )


@action("Flush!Advance", "a joiner takes an earlier view without continuing members for a complete one", p=P, j=V, k=V)
def installs_by_an_empty_view(s: State, p: Term, j: Term, k: Term) -> Step:
    return Step(
        guards=[
            *installing(p, j, s),
            s.known(p, k),
            Not(s.current(p, k)),
            forall(P)(lambda q: Implies(s.continuing(k, q), s.readies(p, q, k))),
        ],
        changes=installed(p, j, s).changes,
    )


@action("Flush!Forward", "p is told of the next view, but does not forward the messages that it holds", p=P, k=V)
def forwards_nothing(s: State, p: Term, k: Term) -> Step:
    step: Step = forward.step(s, p, k)
    return Step(guards=step.guards, changes=[c for c in step.changes if c.relation != "carried"])


@action("Flush!Confirm", "p sends Ready after its own Flush, before it has Flush from the others", p=P, k=V)
def confirms_early(s: State, p: Term, k: Term) -> Step:
    step: Step = confirm.step(s, p, k)
    return Step(guards=[*step.guards[:-1], s.flushes(p, p, k)], changes=step.changes)


@action("Flush!Receive", "p also accepts messages from excluded processes", p=P, q=P, m=M, k=V)
def listens_to_excluded(s: State, p: Term, q: Term, m: Term, k: Term) -> Step:
    step: Step = receive.step(s, p, q, m, k)
    return Step(guards=step.guards[:-1], changes=step.changes)
