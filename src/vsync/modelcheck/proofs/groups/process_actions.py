"""The calls of processes, their failures, and how they get their events.

An event first comes for a process, and enters its log in a later step, which may be delayed for ever. That covers the
wait for a welcome, and a kill. Most conditions of the calls are left out, because the guarantees do not need them.

Spec: `spec/groups/Groups.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.groups.site_actions import receiving, sending
from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    M,
    P,
    S,
    author,
    by,
    directory,
    earlier,
    epoch,
    informed,
    inside,
    message_is_held,
    sender,
    site,
    unwelcomed,
    view_is_held,
)
from vsync.modelcheck.proofs.language import Formula, State, Step, Term, action, exists, forall, given, grow, put

# --------------------------------------------------------------------------------------------------- membership


def author_runs(s: State, m: Term) -> Formula:
    """The process for which m is multicast has not failed."""
    return Not(s.failed(author(m)))


def _calling(s: State, m: Term) -> list[Formula]:
    return [*sending(s, m), sender(m) == site(author(m)), s.knows(sender(m), epoch(m)), author_runs(s, m)]


@action("Groups!Create", "p asks to create g, in epoch e", p=P, g=G, e=E)
def create(s: State, p: Term, g: Term, e: Term) -> Step:
    """Its own site proposes that."""
    return Step(
        guards=[Not(s.failed(p)), s.at(site(p), e), s.knows(site(p), e)], changes=[put("proposing", site(p), g, p)]
    )


@action("Groups!AskToJoin", "a site multicasts the request m of one of its processes", m=M)
def ask_to_join(s: State, m: Term) -> Step:
    """This is also AskAgain."""
    return Step(guards=[s.is_request(m), *_calling(s, m)], changes=[put("sent", m)])


@action("Groups!ReceiveRequest", "site t receives the request m", t=S, m=M)
def receive_request(s: State, t: Term, m: Term) -> Step:
    """Here it keeps the request until the process fails."""
    return Step(
        guards=[s.is_request(m), *receiving(s, t, m)],
        changes=[put("got", t, m), grow("asked", lambda u, g, p: And(u == t, p == author(m), s.addressed(m, g)))],
    )


@action("Groups!Verify", "site t proposes to add p to g, as p has asked", t=S, g=G, p=P)
def verify(s: State, t: Term, g: Term, p: Term) -> Step:
    """Here any site may, whatever the credentials."""
    return Step(guards=[s.asked(t, g, p)], changes=[put("proposing", t, g, p)])


@action("Groups!Enrol", "site t proposes to enrol p in g, in epoch e", t=S, g=G, p=P, e=E)
def enrol(s: State, t: Term, g: Term, p: Term, e: Term) -> Step:
    """p may have failed, as long as t does not know that."""
    return Step(
        guards=[s.at(t, e), s.knows(t, e), s.member(e, site(p)), informed(s, t, site(p)), Not(s.departed(t, p))],
        changes=[put("proposing", t, g, p)],
    )


@action("Groups!Leave", "the site of p proposes that p leaves g, in epoch e", p=P, g=G, e=E)
def leave(s: State, p: Term, g: Term, e: Term) -> Step:
    """Either p has asked for that, or it does not want the membership (Unwanted)."""
    return Step(guards=[Not(s.failed(p)), s.at(site(p), e)], changes=[put("leaving", p, g, e)])


def notes_pending_leaves(s: State, p: Term) -> Formula:
    """The crash event of p has the groups of its pending leaves: at least of those that are ever agreed on."""
    return forall(G, E, E)(
        lambda g, e, f: given(s.at(site(p), e), s.leaving(p, g, e), earlier(e, f), s.leaves(f, g, p))(s.excused(p, g))
    )


def notes_held_leaves(s: State, p: Term) -> Formula:
    """It also has the groups that p has left without being told."""
    return forall(G, E)(lambda g, e: given(view_is_held(s, p, g, e), Not(inside(s, p, g, e)))(s.excused(p, g)))


@action("Groups!ProcessFails", "p stops: it fails, is killed, or crashes with its site", p=P)
def fail(s: State, p: Term) -> Step:
    """Its site may announce that at any later time, repeatedly, or never.  Spec: AllCrashed, Leaving."""
    return Step(
        guards=[Not(s.failed(p)), notes_pending_leaves(s, p), notes_held_leaves(s, p)], changes=[put("failed", p)]
    )


# ----------------------------------------------------------------------------------------------------- messages


def reaches_members(s: State, m: Term) -> Formula:
    """m goes to the sites of the members of its groups, by the directory of its sender.  Spec: Resolved."""
    own = directory(sender(m), epoch(m))
    return forall(G, P)(
        lambda g, p: given(s.addressed(m, g), s.listed(own, g, p), s.member(epoch(m), site(p)))(s.to(m, site(p)))
    )


@action("Groups!Multicast", "a site multicasts the message m of a member or a client", m=M)
def multicast(s: State, m: Term) -> Step:
    """Each message of a batch is a step of its own."""
    p = author(m)
    return Step(
        guards=[
            *(s.is_message(m), *_calling(s, m), reaches_members(s, m)),
            forall(G, E)(lambda g, e: Not(view_is_held(s, p, g, e))),
        ],
        changes=[put("sent", m), grow("before_multicast", lambda q, g, e, x: And(q == p, x == m, s.told(p, g, e)))],
    )


def is_addressee(s: State, p: Term, m: Term) -> Formula:
    """m is for p, by name or by the directory of the site of p.  Spec: Recipients."""
    return Or(s.names(m, p), exists(G)(lambda g: And(s.addressed(m, g), inside(s, p, g, epoch(m)))))


@action("Groups!Deliver", "site t receives the message m", t=S, m=M)
def deliver(s: State, t: Term, m: Term) -> Step:
    """The message comes for its running processes that are addressed."""
    return Step(
        guards=[s.is_message(m), *receiving(s, t, m)],
        changes=[
            put("got", t, m),
            grow("arrived", lambda p, x: And(x == m, site(p) == t, Not(s.failed(p)), is_addressee(s, p, m))),
        ],
    )


# --------------------------------------------------------------------------------------------------------- logs


def is_welcome(s: State, p: Term, g: Term, e: Term) -> Formula:
    """This install is not of a membership whose welcome p still awaits.  Spec: ~ TooEarly."""
    return forall(E)(lambda f: given(s.at(site(p), f), s.spell(p, g, e))(Not(unwelcomed(s, site(p), f, g, p))))


@action("Groups!RecordView", "p installs the view that g has in epoch e, or is told that it has left", p=P, g=G, e=E)
def record_view(s: State, p: Term, g: Term, e: Term) -> Step:
    """Nothing of an earlier epoch waits before it."""
    return Step(
        guards=[
            *(Not(s.failed(p)), view_is_held(s, p, g, e), is_welcome(s, p, g, e)),
            forall(G, E)(lambda h, d: given(earlier(d, e))(Not(view_is_held(s, p, h, d)))),
            forall(M)(lambda m: given(earlier(epoch(m), e))(Not(message_is_held(s, p, m)))),
        ],
        changes=[put("told", p, g, e)],
    )


@action("Groups!RecordMessage", "p delivers the message m", p=P, m=M)
def record_message(s: State, p: Term, m: Term) -> Step:
    """No view waits before it."""
    return Step(
        guards=[
            *(Not(s.failed(p)), message_is_held(s, p, m)),
            forall(G, E)(lambda g, e: given(by(e, epoch(m)))(Not(view_is_held(s, p, g, e)))),
        ],
        changes=[
            put("delivered", p, m),
            grow("before_delivery", lambda q, g, e, x: And(q == p, x == m, s.told(p, g, e))),
        ],
    )
