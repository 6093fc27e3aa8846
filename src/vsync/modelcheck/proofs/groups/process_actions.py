"""The actions of processes in the system of groups: their calls, their failures, and how they get their events.

A site first queues an event for a process. The event enters the process's log in a later step, which may be delayed for
ever. This delay covers the wait for a welcome, and a process that is killed. Most conditions of the calls are left out,
because the guarantees do not need them.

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
    """Let process p ask to create group g. The site of p then proposes that change."""
    return Step(
        guards=[Not(s.failed(p)), s.at(site(p), e), s.knows(site(p), e)], changes=[put("proposing", site(p), g, p)]
    )


@action("Groups!AskToJoin", "a site multicasts the request m of one of its processes", m=M)
def ask_to_join(s: State, m: Term) -> Step:
    """Let a site multicast m, the request of one of its processes to join a group.

    This action also stands for the specification's AskAgain.
    """
    return Step(guards=[s.is_request(m), *_calling(s, m)], changes=[put("sent", m)])


@action("Groups!ReceiveRequest", "site t receives the request m", t=S, m=M)
def receive_request(s: State, t: Term, m: Term) -> Step:
    """Let site t receive the join request m. In this proof, the site keeps the request until its process fails."""
    return Step(
        guards=[s.is_request(m), *receiving(s, t, m)],
        changes=[put("got", t, m), grow("asked", lambda u, g, p: And(u == t, p == author(m), s.addressed(m, g)))],
    )


@action("Groups!Verify", "site t proposes to add p to g, as p has asked", t=S, g=G, p=P)
def verify(s: State, t: Term, g: Term, p: Term) -> Step:
    """Let site t grant the request of p to join g. In this proof, any site may do so, whatever the credentials."""
    return Step(guards=[s.asked(t, g, p)], changes=[put("proposing", t, g, p)])


@action("Groups!Enrol", "site t proposes to enrol p in g, in epoch e", t=S, g=G, p=P, e=E)
def enrol(s: State, t: Term, g: Term, p: Term, e: Term) -> Step:
    """Let site t propose to add process p to group g, although p has not asked to join.

    p may have failed, as long as t does not know that.
    """
    return Step(
        guards=[s.at(t, e), s.knows(t, e), s.member(e, site(p)), informed(s, t, site(p)), Not(s.departed(t, p))],
        changes=[put("proposing", t, g, p)],
    )


@action("Groups!Leave", "the site of p proposes that p leaves g, in epoch e", p=P, g=G, e=E)
def leave(s: State, p: Term, g: Term, e: Term) -> Step:
    """Let the site of process p propose that p leaves group g.

    Either p has asked to leave, or p has been added to a group that it does not want to be in (Unwanted in the
    specification).
    """
    return Step(guards=[Not(s.failed(p)), s.at(site(p), e)], changes=[put("leaving", p, g, e)])


def notes_pending_leaves(s: State, p: Term) -> Formula:
    """The crash event of process p names the groups that p has a pending request to leave.

    The formula requires this only of the leaves on which the sites eventually agree.
    """
    return forall(G, E, E)(
        lambda g, e, f: given(s.at(site(p), e), s.leaving(p, g, e), earlier(e, f), s.leaves(f, g, p))(s.excused(p, g))
    )


def notes_held_leaves(s: State, p: Term) -> Formula:
    """The crash event of process p names each group that p has left without having been notified yet."""
    return forall(G, E)(lambda g, e: given(view_is_held(s, p, g, e), Not(inside(s, p, g, e)))(s.excused(p, g)))


@action("Groups!ProcessFails", "p stops: it fails, is killed, or crashes with its site", p=P)
def fail(s: State, p: Term) -> Step:
    """Let process p stop. Its site may announce the failure at any later time, repeatedly, or never.

    Spec: AllCrashed, Leaving.
    """
    return Step(
        guards=[Not(s.failed(p)), notes_pending_leaves(s, p), notes_held_leaves(s, p)], changes=[put("failed", p)]
    )


# ----------------------------------------------------------------------------------------------------- messages


def reaches_members(s: State, m: Term) -> Formula:
    """Message m is sent to the site of each member of the addressed groups, according to the sender's directory.

    Spec: Resolved.
    """
    own = directory(sender(m), epoch(m))
    return forall(G, P)(
        lambda g, p: given(s.addressed(m, g), s.listed(own, g, p), s.member(epoch(m), site(p)))(s.to(m, site(p)))
    )


@action("Groups!Multicast", "a site multicasts the message m of a member or a client", m=M)
def multicast(s: State, m: Term) -> Step:
    """Let a site multicast the message m for one of its processes. Each message of a batch is a step of its own."""
    p = author(m)
    return Step(
        guards=[
            *(s.is_message(m), *_calling(s, m), reaches_members(s, m)),
            forall(G, E)(lambda g, e: Not(view_is_held(s, p, g, e))),
        ],
        changes=[put("sent", m), grow("before_multicast", lambda q, g, e, x: And(q == p, x == m, s.told(p, g, e)))],
    )


def is_addressee(s: State, p: Term, m: Term) -> Formula:
    """Message m is addressed to process p: by name, or to a group in which the site of p lists p as a member.

    Spec: Recipients.
    """
    return Or(s.names(m, p), exists(G)(lambda g: And(s.addressed(m, g), inside(s, p, g, epoch(m)))))


@action("Groups!Deliver", "site t receives the message m", t=S, m=M)
def deliver(s: State, t: Term, m: Term) -> Step:
    """Let site t receive message m, and queue it for each of its running processes to which m is addressed."""
    return Step(
        guards=[s.is_message(m), *receiving(s, t, m)],
        changes=[
            put("got", t, m),
            grow("arrived", lambda p, x: And(x == m, site(p) == t, Not(s.failed(p)), is_addressee(s, p, m))),
        ],
    )


# --------------------------------------------------------------------------------------------------------- logs


def is_welcome(s: State, p: Term, g: Term, e: Term) -> Formula:
    """Process p does not have to wait for a welcome before it installs the view that group g has in epoch e.

    Spec: ~ TooEarly.
    """
    return forall(E)(lambda f: given(s.at(site(p), f), s.spell(p, g, e))(Not(unwelcomed(s, site(p), f, g, p))))


@action("Groups!RecordView", "p installs the view that g has in epoch e, or is told that it has left", p=P, g=G, e=E)
def record_view(s: State, p: Term, g: Term, e: Term) -> Step:
    """Let process p install the view that group g has in epoch e, or learn that it has left g.

    No event of an earlier epoch may still be queued for p.
    """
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
    """Let process p deliver message m. No view change up to the epoch of m may still be queued for p."""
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
