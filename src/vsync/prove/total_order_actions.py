"""The relations, actions and planted bugs for the proof of total order.

`total_order` describes what is proved, and what is left out.

Spec: `spec/Abcast.tla`, `spec/proofs/PRAbcast.tla`. Paper: Birman and Joseph 1987, section 3.1.
"""

from z3 import And, Implies, Not, Or

from vsync.prove.language import (
    Change,
    Constant,
    Formula,
    Invariant,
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
M = Sort("Message", "m")
N = Sort("Number", "n")
C = Sort("Cbcast", "c")

LESS = Relation("before", (N, N), "the first number is smaller", rigid=True, written="{0} < {1}")
TIE = Relation(
    "tie_before",
    (M, M),
    "with the same number, the first message comes first",
    rigid=True,
    written="Earlier({0}, {1})",
)
less, tie = LESS.z3, TIE.z3
ZERO = Constant("zero", N, "the number from which all clocks start", written="0")
zero = ZERO.z3

RELATIONS = (
    LESS,
    TIE,
    Relation("crashed", (P,), "the process has crashed"),
    Relation("sent", (P, M), "it has multicast the message"),
    Relation("uniform", (M,), "the message is a uniform one"),
    Relation("to", (M, P), "the process is a destination of the message"),
    Relation("stamped", (M, N), "the clock of the sender when it multicast the message"),
    Relation("seen", (P, M), "the message is in the causal past of the process"),
    Relation("past", (M, M), "the second message is in the causal past of the first"),
    Relation("carries", (M, M), "the second message is a cause of the first, and had its number when the first began"),
    Relation("told", (C, M), "the message is in the causal past of the CBCAST"),
    Relation("meant", (C, P), "the process is a destination of the CBCAST"),
    Relation("upto", (C, N), "the clock of the sender of the CBCAST showed this number or a greater one"),
    Relation("received", (P, M), "it has received the message"),
    Relation("clock", (P, N), "its clock shows this number or a greater one"),
    Relation("proposed", (P, M, N), "it has proposed this number for the message"),
    Relation("number", (M, N), "the sender has given this number to the message"),
    Relation("known", (P, M), "it knows the number of the message"),
    Relation(
        "noted",
        (P, M),
        "it has told the sender of a uniform message that it knows the number and has delivered the causes",
    ),
    Relation("released", (M,), "all destinations of a uniform message have noted its number"),
    Relation("delivered", (P, M), "it has delivered the message"),
    Relation("first", (P, M, M), "it has delivered the first of these messages, and then the second"),
    Relation("staying", (P,), "it is a continuing member, and the flush is complete"),
    Relation("kept", (M,), "the continuing members know the number of the message"),
    Relation("last", (M, M), "the second message is the last without a known number among the first and its causes"),
)


def place_before(n: Term, m: Term, k: Term, x: Term) -> Formula:
    """m with number n comes before x with number k.  Spec: Precedes, of two Places."""
    return Or(less(n, k), And(n == k, tie(m, x)))


def same(one: Formula, other: Formula) -> Formula:
    """Both formulas hold, or neither does."""
    return And(Implies(one, other), Implies(other, one))


def by_number(s: State, m: Term, x: Term) -> Formula:
    """m comes before x by their numbers."""
    return forall(N, N)(lambda n, k: Implies(And(s.number(m, n), s.number(x, k)), place_before(n, m, k, x)))


def by_clock(s: State, m: Term, x: Term) -> Formula:
    """m comes before x by the clocks of their senders."""
    return forall(N, N)(lambda n, k: Implies(And(s.stamped(m, n), s.stamped(x, k)), place_before(n, m, k, x)))


def in_flush(s: State, m: Term, x: Term) -> Formula:
    """m comes before x in the order of the continuing members."""
    return And(
        forall(M, M)(lambda u, v: Implies(And(s.last(m, u), s.last(x, v)), Or(u == v, by_clock(s, u, v)))),
        forall(M)(lambda u: Implies(s.last(m, u), exists(M)(lambda v: s.last(x, v)))),
        Or(
            exists(M)(lambda v: And(s.last(x, v), Not(s.last(m, v)))),
            And(Not(s.kept(m)), s.kept(x)),
            And(s.kept(m), s.kept(x), by_number(s, m, x)),
        ),
    )


def final_place(s: State, m: Term, x: Term) -> Formula:
    """m has an earlier place than x after a complete flush.  Spec: FinalPlace."""
    return Or(
        And(s.kept(m), Not(s.kept(x))),
        And(s.kept(m), s.kept(x), by_number(s, m, x)),
        And(Not(s.kept(m)), Not(s.kept(x)), by_clock(s, m, x)),
    )


def numbered(s: State, m: Term) -> Formula:
    """m has a number."""
    return exists(N)(lambda n: s.number(m, n))


def may_begin(s: State, p: Term, dest: Term) -> Formula:
    """Each ABCAST of p without a number is for all of `dest`, so p may multicast to them.  Spec: MayBegin."""
    return forall(M, P)(lambda x, q: Implies(And(s.sent(p, x), Not(numbered(s, x)), dest(q)), s.to(x, q)))


def waiting(s: State, p: Term, m: Term) -> Formula:
    """p has received m, but not delivered it.  Spec: Queue."""
    return And(s.received(p, m), s.to(m, p), Not(s.delivered(p, m)))


def deliverable(s: State, p: Term, m: Term) -> Formula:
    """p has delivered all messages for it that causally precede m."""
    return forall(M)(lambda x: Implies(And(s.past(m, x), s.to(x, p)), s.delivered(p, x)))


def lacks_nothing(s: State, p: Term, m: Term) -> Formula:
    """p has received all messages for it that causally precede m."""
    return forall(M)(lambda x: Implies(And(s.past(m, x), s.to(x, p)), Or(s.delivered(p, x), s.received(p, x))))


# ------------------------------------------------------------------------------------------------------ actions


@action(
    "Abcast!MulticastInOrder",
    "first phase: p multicasts m to these processes; if it is one of them, it proposes n itself",
    p=P,
    m=M,
    n=N,
    dest=(P,),
    kind=(M,),
)
def multicast(s: State, p: Term, m: Term, n: Term, dest: Term, kind: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            Not(s.staying(p)),
            forall(P)(lambda q: Not(s.sent(q, m))),
            forall(M)(lambda x: Implies(s.sent(p, x), tie(x, m))),
            Not(s.clock(p, n)),
            may_begin(s, p, dest),
        ],
        changes=[
            put("sent", p, m),
            grow("uniform", lambda x: And(x == m, kind(m))),
            grow("to", lambda x, q: And(x == m, dest(q))),
            put("stamped", m, n),
            grow("past", lambda x, y: And(x == m, s.seen(p, y))),
            grow("carries", lambda x, y: And(x == m, s.seen(p, y), numbered(s, y))),
            put("last", m, m),
            put("seen", p, m),
            put("received", p, m),
            grow("clock", lambda q, k: And(q == p, Not(less(n, k)))),
            grow("proposed", lambda q, x, k: And(q == p, x == m, k == n, dest(p))),
        ],
    )


@action("Abcast!MulticastAtOnce", "p multicasts a CBCAST to these processes, with its clock", p=P, c=C, dest=(P,))
def multicast_at_once(s: State, p: Term, c: Term, dest: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            Not(s.staying(p)),
            forall(N)(lambda n: Not(s.upto(c, n))),
            may_begin(s, p, dest),
        ],
        changes=[
            grow("told", lambda x, m: And(x == c, s.seen(p, m))),
            grow("meant", lambda x, q: And(x == c, dest(q))),
            grow("upto", lambda x, n: And(x == c, s.clock(p, n))),
        ],
    )


@action(
    "Abcast!Receive",
    "p receives messages, some with their numbers: from their senders, along with others, or in a flush",
    p=P,
    came=(M,),
    numbered=(M,),
)
def receive(s: State, p: Term, came: Term, numbered: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            Not(s.staying(p)),
            forall(M)(lambda m: Implies(came(m), exists(P)(lambda q: s.sent(q, m)))),
            forall(M)(lambda m: Implies(numbered(m), exists(N)(lambda n: s.number(m, n)))),
        ],
        changes=[
            grow("received", lambda q, m: And(q == p, came(m))),
            grow("known", lambda q, m: And(q == p, numbered(m))),
        ],
    )


@action(
    "Abcast!Propose",
    "p proposes n, greater than all that it has seen, for a message that it has received",
    p=P,
    m=M,
    n=N,
)
def propose(s: State, p: Term, m: Term, n: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            Not(s.staying(p)),
            Not(s.sent(p, m)),
            waiting(s, p, m),
            forall(N)(lambda k: Not(s.proposed(p, m, k))),
            Not(s.clock(p, n)),
        ],
        changes=[
            grow("clock", lambda x, k: And(x == p, Not(less(n, k)))),
            put("proposed", p, m, n),
        ],
    )


@action(
    "Abcast!Order",
    "second phase: the sender p gives m the number n, at least as great as each proposal",
    p=P,
    m=M,
    n=N,
)
def order(s: State, p: Term, m: Term, n: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            Not(s.staying(p)),
            s.sent(p, m),
            forall(N)(lambda k: Not(s.number(m, k))),
            forall(M)(lambda x: Implies(And(s.sent(p, x), tie(x, m)), exists(N)(lambda k: s.number(x, k)))),
            forall(N)(lambda k: Implies(s.clock(p, k), Not(less(n, k)))),
            forall(P)(lambda q: Implies(s.to(m, q), exists(N)(lambda k: And(s.proposed(q, m, k), Not(less(n, k)))))),
        ],
        changes=[
            put("number", m, n),
            put("known", p, m),
            grow("clock", lambda x, k: And(x == p, Not(less(n, k)))),
        ],
    )


@action("Abcast!ReceiveOrder", "p learns the number of a message", p=P, m=M, n=N)
def receive_order(s: State, p: Term, m: Term, n: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(p)), Not(s.staying(p)), s.number(m, n)],
        changes=[put("known", p, m), grow("clock", lambda x, k: And(x == p, Not(less(n, k))))],
    )


@action("Abcast!Note", "p notes the number of the uniform message m, after it has delivered the causes of m", p=P, m=M)
def note(s: State, p: Term, m: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            Not(s.staying(p)),
            s.uniform(m),
            waiting(s, p, m),
            s.known(p, m),
            deliverable(s, p, m),
        ],
        changes=[put("noted", p, m)],
    )


@action("Abcast!Release", "third phase: all destinations of the uniform message m have noted its number", p=P, m=M)
def release(s: State, p: Term, m: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            Not(s.staying(p)),
            s.sent(p, m),
            s.uniform(m),
            s.known(p, m),
            Implies(s.to(m, p), deliverable(s, p, m)),
            forall(P)(lambda q: Implies(And(s.to(m, q), q != p), s.noted(q, m))),
        ],
        changes=[put("noted", p, m), put("released", m)],
    )


def waits_for_nothing(s: State, p: Term, m: Term, n: Term) -> Formula:
    """m with number n comes before all other undelivered messages for which p has proposed a number."""
    return forall(M, N)(
        lambda x, k: Implies(
            And(s.proposed(p, x, k), x != m, Not(s.delivered(p, x))),
            Or(
                place_before(n, m, k, x),
                exists(N)(lambda j: And(s.number(x, j), place_before(n, m, j, x))),
            ),
        )
    )


def delivers(s: State, p: Term, m: Term) -> list[Change]:
    """The changes when p delivers m."""
    return [
        put("delivered", p, m),
        grow("first", lambda q, x, y: And(q == p, y == m, s.delivered(p, x))),
        grow("seen", lambda q, x: And(q == p, Or(x == m, s.past(m, x)))),
    ]


@action("Abcast!DeliverInOrder", "p delivers the message with the earliest place", p=P, m=M, n=N)
def deliver(s: State, p: Term, m: Term, n: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            Not(s.staying(p)),
            waiting(s, p, m),
            s.known(p, m),
            s.number(m, n),
            Implies(s.uniform(m), s.released(m)),
            deliverable(s, p, m),
            waits_for_nothing(s, p, m, n),
        ],
        changes=[*delivers(s, p, m), grow("clock", lambda q, k: And(q == p, Not(less(n, k))))],
    )


@action("Abcast!DeliverAtOnce", "p delivers a CBCAST, after all causes of it that are for p", p=P, c=C)
def deliver_at_once(s: State, p: Term, c: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            s.meant(c, p),
            forall(M)(lambda m: Implies(And(s.told(c, m), s.to(m, p)), s.delivered(p, m))),
        ],
        changes=[
            grow("clock", lambda q, n: And(q == p, s.upto(c, n))),
            grow("seen", lambda q, m: And(q == p, s.told(c, m))),
        ],
    )


@action("Abcast!Crash", "p stops, at any point", p=P)
def crash(s: State, p: Term) -> Step:
    return Step(guards=[Not(s.crashed(p))], changes=[put("crashed", p)])


def last_unnumbered(s: State, numbers: Term, m: Term, u: Term) -> Formula:
    """u is the last message without a known number among m and its causes."""

    def one(x: Term) -> Formula:
        return And(Not(numbers(x)), Or(x == m, s.past(m, x)))

    return And(one(u), forall(M)(lambda x: Implies(one(x), Or(x == u, by_clock(s, x, u)))))


@action(
    "Abcast!Confirm",
    "the flush is complete: the continuing members know the same numbers of the messages for them",
    going=(P,),
    numbers=(M,),
)
def confirm(s: State, going: Term, numbers: Term) -> Step:
    return Step(
        guards=[
            forall(P)(lambda p: Not(s.staying(p))),
            forall(M)(lambda m: Implies(numbers(m), numbered(s, m))),
            forall(P, M)(lambda p, m: Implies(And(going(p), s.to(m, p)), same(s.known(p, m), numbers(m)))),
            forall(P, M, M)(
                lambda p, m, x: Implies(
                    And(going(p), s.to(m, p), numbers(m), s.carries(m, x), Not(numbers(x))), s.to(x, p)
                )
            ),
            forall(M, M)(
                lambda m, x: Implies(
                    And(numbers(m), s.past(m, x), Not(numbers(x))),
                    exists(M)(lambda u: last_unnumbered(s, numbers, m, u)),
                )
            ),
        ],
        changes=[
            become("staying", lambda p: going(p)),
            become("kept", lambda m: numbers(m)),
            become(
                "last",
                lambda m, u: Or(
                    And(numbers(m), last_unnumbered(s, numbers, m, u)),
                    And(Not(numbers(m)), u == m, exists(P)(lambda q: s.sent(q, m))),
                ),
            ),
        ],
    )


def comes_next(s: State, p: Term, m: Term) -> Formula:
    """m is the first of the messages that p may deliver.  Spec: NextOfRest."""
    return And(
        waiting(s, p, m),
        deliverable(s, p, m),
        forall(M)(
            lambda x: Implies(And(x != m, waiting(s, p, x), deliverable(s, p, x)), final_place(s, m, x)),
        ),
    )


def comes_first(s: State, p: Term, m: Term) -> Formula:
    """m is the first of the waiting messages of p of which p has all causes."""
    return And(
        waiting(s, p, m),
        lacks_nothing(s, p, m),
        forall(M)(lambda x: Implies(And(x != m, waiting(s, p, x), lacks_nothing(s, p, x)), in_flush(s, m, x))),
    )


@action(
    "Abcast!NextOfRest",
    "the continuing member p delivers a remaining message, those with a known number first",
    p=P,
    m=M,
    n=N,
    x=M,
)
def deliver_rest(s: State, p: Term, m: Term, n: Term, x: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(p)), s.staying(p), comes_next(s, p, m), comes_first(s, p, x)],
        changes=[*delivers(s, p, m), grow("clock", lambda q, k: And(q == p, Not(less(n, k))))],
        therefore=[
            Invariant("FirstIsNext", "x may be delivered", lambda s: deliverable(s, p, x), because=("FirstIsNext",)),
            Invariant(
                "NextIsFirst",
                "m is x, so it is the first waiting message of which p has all causes",
                lambda s: m == x,
                because=("NothingBetween",),
            ),
        ],
    )


# ------------------------------------------------------------------------------------------------- planted bugs


@action("Abcast!DeliverInOrder", "a message without a number does not delay others", p=P, m=M, n=N)
def ignores_pending(s: State, p: Term, m: Term, n: Term) -> Step:
    step: Step = deliver.step(s, p, m, n)
    numbered = forall(M, N)(
        lambda x, k: Implies(And(s.number(x, k), x != m, s.to(x, p), Not(s.delivered(p, x))), place_before(n, m, k, x))
    )
    return Step(guards=[*step.guards[:-1], numbered], changes=step.changes)


@action("Abcast!Order", "the sender does not wait for all proposals", p=P, m=M, n=N)
def takes_first_proposal(s: State, p: Term, m: Term, n: Term) -> Step:
    step: Step = order.step(s, p, m, n)
    return Step(
        guards=[*step.guards[:-1], exists(P)(lambda q: And(s.to(m, q), s.proposed(q, m, n)))], changes=step.changes
    )


@action("Abcast!Propose", "p proposes any number, whatever it has seen", p=P, m=M, n=N)
def proposes_anything(s: State, p: Term, m: Term, n: Term) -> Step:
    step: Step = propose.step(s, p, m, n)
    return Step(guards=step.guards[:-1], changes=step.changes)


@action(
    "Abcast!MulticastInOrder",
    "p multicasts to other processes while an ABCAST of its own has no number",
    p=P,
    m=M,
    n=N,
    dest=(P,),
    kind=(M,),
)
def begins_ahead(s: State, p: Term, m: Term, n: Term, dest: Term, kind: Term) -> Step:
    step: Step = multicast.step(s, p, m, n, dest, kind)
    return Step(guards=step.guards[:-1], changes=step.changes)


@action(
    "Abcast!MulticastAtOnce",
    "p multicasts a CBCAST to other processes while an ABCAST of its own has no number",
    p=P,
    c=C,
    dest=(P,),
)
def begins_ahead_at_once(s: State, p: Term, c: Term, dest: Term) -> Step:
    step: Step = multicast_at_once.step(s, p, c, dest)
    return Step(guards=step.guards[:-1], changes=step.changes)


@action("Abcast!Note", "p notes the number of m before it has delivered the causes of m", p=P, m=M)
def notes_early(s: State, p: Term, m: Term) -> Step:
    step: Step = note.step(s, p, m)
    return Step(guards=step.guards[:-1], changes=step.changes)


@action(
    "Abcast!NextOfRest",
    "p delivers the remaining messages in the order of clocks, and ignores known numbers",
    p=P,
    m=M,
    n=N,
    x=M,
)
def loses_numbers(s: State, p: Term, m: Term, n: Term, x: Term) -> Step:
    step: Step = deliver_rest.step(s, p, m, n, x)
    first = forall(M)(lambda y: Implies(And(y != m, waiting(s, p, y), deliverable(s, p, y)), by_clock(s, m, y)))
    return Step(guards=[*step.guards[:2], waiting(s, p, m), deliverable(s, p, m), first], changes=step.changes)
