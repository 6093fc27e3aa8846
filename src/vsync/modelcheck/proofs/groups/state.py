"""The state of the system of groups, and formulas about it that actions and invariants share.

Epoch e lasts from the e-th element of `Groups!agreed` to the next. A site that crashes just takes no more steps, and an
excluded site may stay in its last epoch for ever.

As in the multicast system, a value that never changes once it is chosen is modelled as rigid, that is, as fixed in
advance. Examples are the changes that begin an epoch, the contents of a packet, and the directory that a site has in an
epoch. The step that would choose a value has a guard that says which value it must be. Everything that the multicast
layer does in the whole run, such as `delivers`, is rigid too. This lets `system` state that layer's guarantees as
assumptions.

An install or a leave is identified by its group and its epoch. Its view is the one in the directory of the process's
site.

In the formulas, t and u are sites, p and q are processes, g is a group, m is a packet, and c, d, e and f are epochs.
The docstring of the package defines the other terms.

Spec: `spec/checks/proofs/GroupsTie.tla` repeats runs of `spec/groups/Groups.tla` on the relations that are no ghosts.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import Constant, Formula, Function, Relation, Sort, State, Term, exists, forall

S = Sort("Site", "s")
P = Sort("Process", "p")
G = Sort("Group", "g")
E = Sort("Epoch", "e")
M = Sort("Message", "m")
D = Sort("Directory", "d")
N = Sort("Number", "n")

FIRST_EPOCH = Constant("epoch_one", E, "the first epoch")
ZERO = Constant("zero", N, "the view number of a group that has not been created")
EARLIER = Relation("epoch_before", (E, E), "the first epoch is earlier", rigid=True)
LESS = Relation("number_before", (N, N), "the first view number is smaller", rigid=True)
epoch_one, zero, earlier, less = FIRST_EPOCH.z3, ZERO.z3, EARLIER.z3, LESS.z3

FUNCTIONS = (
    Function("previous", (E,), E, "the epoch before it, unless it is the first"),
    Function("oldest", (E,), S, "the first site of its site view"),
    Function("site", (P,), S, "the site of the process"),
    Function("epoch", (M,), E, "the epoch in which the packet is multicast"),
    Function("sender", (M,), S, "the site that multicasts it"),
    Function("author", (M,), P, "the process whose message or request it is"),
    Function("carried", (M,), D, "the directory in it"),
    Function("directory", (S, E), D, "the directory that the site computes for the epoch, or is told in it"),
    Function("agreed", (E,), D, "that of the first site that has one"),
    Function("number", (D, G), N, "the number of the group's view in the directory"),
    Function("birth", (G,), E, "the epoch of the group's first view"),
)
previous, oldest, site, epoch, sender, author, carried, directory, agreed, number, birth = (f.z3 for f in FUNCTIONS)

RELATIONS = (
    EARLIER,
    LESS,
    Relation("plus_one", (N, N), "the second view number is the next after the first", rigid=True),
    # What the multicast layer does in the whole run
    Relation("member", (E, S), "the site is in the site view of the epoch", rigid=True),
    Relation("ends", (S, E), "the site ends the epoch at some time", rigid=True),
    Relation("sends", (M,), "the packet is multicast at some time", rigid=True),
    Relation("to", (M, S), "the site is one of its destinations", rigid=True),
    Relation("delivers", (S, M), "the site delivers it at some time", rigid=True),
    Relation("first", (S, M, M), "it delivers the first packet, and later the second", rigid=True),
    Relation("past", (M, M), "the second packet is in the causal past of the first", rigid=True),
    # The contents of packets
    Relation("is_directory", (M,), "the packet has the directory", rigid=True),
    Relation("is_welcome", (M,), "it welcomes newcomers", rigid=True),
    Relation("is_request", (M,), "it is a request to join", rigid=True),
    Relation("is_message", (M,), "it is a message of a process", rigid=True),
    Relation("is_gbcast", (M,), "it has changes", rigid=True),
    Relation("addressed", (M, G), "the message or request is for the group", rigid=True),
    Relation("names", (M, P), "the message is for the process, whatever its groups", rigid=True),
    Relation("welcomes", (M, G, P), "the packet welcomes the process to the group", rigid=True),
    Relation("reports", (M, P), "it says with the directory that the process has departed", rigid=True),
    Relation("brings", (M, G, P), "one of its changes adds the process to the group, or creates that", rigid=True),
    Relation("relies", (M, S), "it brings a process of the site, which has been at no earlier briefing", rigid=True),
    # The changes that begin an epoch
    Relation("creates", (E, G, P), "by a change that begins the epoch, the process creates the group", rigid=True),
    Relation("adds", (E, G, P), "such a change adds or enrols it", rigid=True),
    Relation("leaves", (E, G, P), "by such a change, it leaves", rigid=True),
    Relation("fails", (E, P), "such a change says that it has failed", rigid=True),
    Relation("sooner", (E, G, P, P), "the first process is added by an earlier change than the second", rigid=True),
    Relation("chosen", (D, E, G, P), "it is the first creator, and the name is free in the directory", rigid=True),
    # Directories
    Relation("listed", (D, G, P), "in the directory, the process is a member of the group", rigid=True),
    Relation("older", (D, G, P, P), "both are members, and the first has the lower rank", rigid=True),
    Relation("newcomer", (D, G, P), "it is a member, and has not been welcomed", rigid=True),
    # Sites
    Relation("at", (S, E), "this is the current epoch of the site"),
    Relation("ended", (S, E), "it has been in this epoch, and is in a later one"),
    Relation("sent", (M,), "the packet has been multicast"),
    Relation("got", (S, M), "the site has delivered it, or it is a directory or a welcome of its own"),
    Relation("briefed", (S, E), "it has sent or received the directory in this epoch, or this is the first"),
    Relation("knows", (S, E), "it has, or had, the directory of this epoch"),
    Relation("heard", (S, E, G, P), "in this epoch, it has heard that the process is welcome in the group"),
    Relation("departed", (S, P), "it remembers that the failure of the process has been applied"),
    Relation("asked", (S, G, P), "it has had the request of the process to join the group"),
    Relation("proposing", (S, G, P), "it has proposed to bring the process into the group"),
    Relation("known", (E,), "some site has had the directory of this epoch", ghost=True),
    Relation("briefing", (E,), "all sites that ever end this epoch are briefed in it", ghost=True),
    Relation("due", (S, E), "by this epoch, the site is in one with a briefing, or in its last", ghost=True),
    # Processes
    Relation("failed", (P,), "the process has stopped, alone or with its site"),
    Relation("excused", (P, G), "its crash event says that it was leaving the group", rigid=True),
    Relation("leaving", (P, G, E), "in this epoch, its site has a leave of the group pending for it"),
    Relation("still_leaving", (P, G, E), "such a leave of the epoch before stays pending in this one", rigid=True),
    Relation("spell", (P, G, E), "its site has listed it in the group from this epoch until now"),
    Relation("lapsed", (P, G, E), "it was listed in this epoch, but was removed before it was welcomed"),
    Relation("shown", (P, G, E), "this install or leave has come for it"),
    Relation("told", (P, G, E), "this install or leave is in its log"),
    Relation("arrived", (P, M), "the message has come for it"),
    Relation("delivered", (P, M), "the delivery of the message is in its log"),
    Relation("before_delivery", (P, G, E, M), "this install or leave is before that delivery in its log"),
    Relation("before_multicast", (P, G, E, M), "it is before its own multicast of the message"),
    Relation("lived", (P, E), "it was running when its site entered this epoch", ghost=True),
    Relation("subset", (P,), "it is in a set about which nothing is assumed", rigid=True, ghost=True),
)


def by(d: Term, e: Term) -> Formula:
    """Epoch d is not later than e."""
    return Not(earlier(e, d))


def entered(s: State, t: Term, e: Term) -> Formula:
    """Site t is in epoch e, or has been."""
    return Or(s.at(t, e), s.ended(t, e))


def gets(s: State, t: Term, m: Term) -> Formula:
    """Site t multicasts or delivers m at some time."""
    return Or(And(s.sends(m), sender(m) == t), s.delivers(t, m))


def informed(s: State, t: Term, u: Term) -> Formula:
    """Site t knows that the directory has been sent to site u.  Spec: informed."""
    return exists(E)(lambda d: And(s.briefed(t, d), s.member(d, u)))


def unwelcomed(s: State, t: Term, e: Term, g: Term, p: Term) -> Formula:
    """Process p is still waiting for its welcome to group g, as far as site t has heard in epoch e.

    Spec: unwelcomed.
    """
    return And(s.newcomer(directory(t, e), g, p), Not(s.heard(t, e, g, p)))


def inside(s: State, p: Term, g: Term, e: Term) -> Formula:
    """The site of p lists it as a member of g in epoch e."""
    return And(s.knows(site(p), e), s.listed(directory(site(p), e), g, p))


def view_number(p: Term, g: Term, e: Term) -> Term:
    """The number of the view that g has in epoch e, according to the site of p."""
    return number(directory(site(p), e), g)


def same_members(s: State, one: Term, other: Term, g: Term) -> Formula:
    """g has the same members in the two directories, in the same order."""
    return And(
        forall(P)(lambda p: s.listed(one, g, p) == s.listed(other, g, p)),
        forall(P, P)(lambda p, q: s.older(one, g, p, q) == s.older(other, g, p, q)),
    )


def view_is_held(s: State, p: Term, g: Term, e: Term) -> Formula:
    """The install or leave of group g in epoch e is queued for process p, and has been neither handed over nor dropped.

    Spec: waiting.
    """
    return And(s.shown(p, g, e), Not(s.lapsed(p, g, e)), Not(s.told(p, g, e)))


def concerns(s: State, p: Term, m: Term) -> Formula:
    """Message m is addressed to process p by name, or through a group from which p was not removed before its welcome.

    Spec: Recipients, Spared.
    """
    e = epoch(m)
    return Or(s.names(m, p), exists(G)(lambda g: And(s.addressed(m, g), inside(s, p, g, e), Not(s.lapsed(p, g, e)))))


def message_is_held(s: State, p: Term, m: Term) -> Formula:
    """Message m is queued for process p, and has been neither delivered nor dropped.  Spec: waiting."""
    return And(s.arrived(p, m), Not(s.delivered(p, m)), concerns(s, p, m))
