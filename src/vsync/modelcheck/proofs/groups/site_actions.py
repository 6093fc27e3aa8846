"""The steps by which sites go from epoch to epoch, pass on the directory, and welcome newcomers.

Spec: `spec/groups/Groups.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.groups.next_directory import if_it_knows, members, new_addresses, newcomers, numbers, ranks
from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    M,
    P,
    S,
    agreed,
    by,
    carried,
    directory,
    earlier,
    entered,
    epoch,
    epoch_one,
    gets,
    informed,
    inside,
    number,
    oldest,
    previous,
    sender,
    site,
    unwelcomed,
    view_number,
    zero,
)
from vsync.modelcheck.proofs.language import (
    Change,
    Formula,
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

# ------------------------------------------------------------------------------------------ the multicast layer


def sending(s: State, m: Term) -> list[Formula]:
    """Return the guards that a site must satisfy to multicast the packet m, whatever its kind.

    One guard says that each directory packet which the sender has got is in the causal past of m.
    """
    return [
        *(Not(s.sent(m)), s.sends(m), s.at(sender(m), epoch(m))),
        forall(M)(lambda x: given(s.is_directory(x), s.got(sender(m), x))(s.past(m, x))),
    ]


def is_present(s: State, t: Term, m: Term) -> Formula:
    """Packet m belongs to the current epoch of site t.  Spec: Present."""
    return s.at(t, epoch(m))


def receiving(s: State, t: Term, m: Term) -> list[Formula]:
    """Returns the guards of any delivery to a site.  Spec: Handed."""
    return [s.sent(m), Not(s.got(t, m)), s.delivers(t, m), is_present(s, t, m)]


def to_all(s: State, m: Term) -> Formula:
    """m goes to all other sites of the view.  Spec: PacketToAll."""
    return forall(S)(lambda u: given(s.member(epoch(m), u), u != sender(m))(s.to(m, u)))


def is_complete(s: State, t: Term, f: Term) -> Formula:
    """Site t has finished the epoch before f: it has multicast and delivered all its packets there, except GBCASTs."""
    return forall(M)(
        lambda m: given(epoch(m) == previous(f), Not(s.is_gbcast(m)), gets(s, t, m))(
            s.sent(m), given(s.delivers(t, m))(s.got(t, m))
        )
    )


# ------------------------------------------------------------------------------------------------------- epochs


def _defines_agreed(s: State, t: Term, e: Term) -> Formula:
    """If site t is the first to have a directory in epoch e, then `agreed(e)` is the directory of t.

    This guard only defines the function `agreed`, and restricts no run.
    """
    return Or(exists(S)(lambda u: s.knows(u, e)), agreed(e) == directory(t, e))


def _entering(s: State, t: Term, f: Term) -> list[Change]:
    return [
        become("at", lambda u, e: Or(And(u == t, e == f), And(u != t, s.at(u, e)))),
        grow("lived", lambda p, e: And(e == f, site(p) == t, Not(s.failed(p)))),
    ]


@action("Groups!ApplySites", "site t joins: it installs its first site view, which begins epoch f", t=S, f=E)
def join(s: State, t: Term, f: Term) -> Step:
    """Let site t join the cluster in epoch f. It does not know the directory yet."""
    return Step(
        guards=[
            s.member(f, t),
            forall(E)(lambda e: And(Not(entered(s, t, e)), given(earlier(e, f))(Not(s.member(e, t))))),
        ],
        changes=_entering(s, t, f),
    )


@action("Groups!AgreeOnChanges", "a site begins the GBCAST m, with changes that it has proposed", m=M)
def announce(s: State, m: Term) -> Step:
    """Let a site multicast the GBCAST m, with membership changes that the site has proposed.

    The GBCASTs of any number of sites may end an epoch together, and a proposal may be announced many times.
    """

    def was_informed(u: Term) -> Formula:
        return exists(E)(lambda d: And(earlier(d, epoch(m)), s.briefed(sender(m), d), s.member(d, u)))

    return Step(
        guards=[
            *(s.is_gbcast(m), *sending(s, m)),
            forall(G, P)(lambda g, p: given(s.brings(m, g, p))(s.proposing(sender(m), g, p))),
            forall(G, P)(lambda g, p: given(s.brings(m, g, p))(Or(was_informed(site(p)), s.relies(m, site(p))))),
        ],
        changes=[put("sent", m)],
    )


def _were_proposed(s: State, t: Term, f: Term) -> list[Formula]:
    """Return the guards that each change with which epoch f begins has a cause in the previous epoch.

    A creation or an addition must be in a GBCAST that site t delivers. A leave must have been pending, and a process
    that is reported as failed must have failed.
    """
    e = previous(f)

    def announced(g: Term, p: Term) -> Formula:
        return exists(M)(lambda m: And(s.is_gbcast(m), s.sent(m), epoch(m) == e, s.delivers(t, m), s.brings(m, g, p)))

    return [
        forall(G, P)(lambda g, p: given(Or(s.creates(f, g, p), s.adds(f, g, p)))(announced(g, p))),
        forall(G, P)(lambda g, p: given(s.leaves(f, g, p))(s.leaving(p, g, e))),
        forall(P)(lambda p: given(s.fails(f, p))(s.failed(p), s.member(e, site(p)))),
    ]


def _is_listed_next(s: State, f: Term, p: Term, g: Term) -> Formula:
    return And(s.knows(site(p), previous(f)), s.listed(directory(site(p), f), g, p))


def is_vain(s: State, t: Term, f: Term, p: Term, g: Term) -> Formula:
    """As site t enters epoch f, its process p is removed from group g without ever having been welcomed.

    Spec: Vain.
    """
    e = previous(f)
    return And(site(p) == t, inside(s, p, g, e), unwelcomed(s, t, e, g, p), Not(_is_listed_next(s, f, p, g)))


def _showing(s: State, t: Term, f: Term) -> list[Change]:
    """Return the changes by which site t, on entering epoch f, queues the new views and leaves for its processes.

    The changes also record which memberships continue, and which have ended before their welcome.

    Spec: AllShown.
    """
    e = previous(f)

    def has_event(p: Term, g: Term) -> Formula:
        concerned = Or(_is_listed_next(s, f, p, g), And(inside(s, p, g, e), Not(is_vain(s, t, f, p, g))))
        return And(site(p) == t, Not(s.failed(p)), concerned, view_number(p, g, e) != view_number(p, g, f))

    def in_spell(p: Term, g: Term, d: Term) -> Formula:
        here = And(site(p) == t, Or(s.spell(p, g, d), d == f), _is_listed_next(s, f, p, g))
        return Or(here, And(site(p) != t, s.spell(p, g, d)))

    return [
        grow("shown", lambda p, g, d: And(d == f, has_event(p, g))),
        grow("lapsed", lambda p, g, d: And(s.spell(p, g, d), is_vain(s, t, f, p, g))),
        become("spell", in_spell),
    ]


@action("Groups!ReplaceDirectory", "site t applies the changes, or the site view, with which epoch f begins", t=S, f=E)
def apply(s: State, t: Term, f: Term) -> Step:
    """Let site t enter epoch f, and compute that epoch's directory.

    The site withdraws its proposals to add a process whose failure begins the epoch. A proposal to create a group for
    that process is not lost, because it was announced no later than the failure.
    """
    e = previous(f)

    def has_departed(u: Term, p: Term) -> Formula:
        return And(Or(s.departed(u, p), And(u == t, s.fails(f, p))), Or(u != t, s.member(f, site(p))))

    return Step(
        guards=[
            *(f != epoch_one, s.at(t, e), s.member(f, t), s.ends(t, e), is_complete(s, t, f)),
            *_were_proposed(s, t, f),
            *(each(s, t, f) for each in (members, ranks, numbers, newcomers, new_addresses)),
            if_it_knows(s, t, f, _defines_agreed(s, t, f)),
        ],
        changes=[
            put("ended", t, e),
            *_entering(s, t, f),
            grow("knows", lambda u, d: And(u == t, d == f, s.knows(t, e))),
            grow("known", lambda d: And(d == f, s.knows(t, e))),
            become("departed", has_departed),
            become("asked", lambda u, g, p: And(s.asked(u, g, p), Not(And(u == t, s.fails(f, p))))),
            become("proposing", lambda u, g, p: And(s.proposing(u, g, p), Not(And(u == t, s.fails(f, p))))),
            grow("leaving", lambda p, g, d: And(d == f, site(p) == t, s.leaving(p, g, e), s.still_leaving(p, g, f))),
            *_showing(s, t, f),
        ],
    )


# ------------------------------------------------------------------------------------------------ joining sites


def _briefing(t: Term, m: Term) -> list[Change]:
    return [put("got", t, m), put("briefed", t, epoch(m)), put("knows", t, epoch(m)), put("known", epoch(m))]


def from_oldest(s: State, m: Term) -> Formula:
    """The sender of packet m is the oldest site of the view.  Spec: Informs."""
    return sender(m) == oldest(epoch(m))


def reports_departed(s: State, m: Term) -> Formula:
    """The directory packet m lists exactly the processes that its sender remembers as failed.  Spec: ToldDeparted."""
    return forall(P)(lambda p: s.reports(m, p) == s.departed(sender(m), p))


@action("Groups!TellDirectory", "the oldest site sends the directory to all, in the packet m", m=M)
def tell_directory(s: State, m: Term) -> Step:
    """Let the oldest site send the directory to all sites, in the packet m.

    If the site does not know the directory, it begins an empty one. If the site has already heard a welcome in this
    epoch, the action lets it send any directory.
    """
    t, e = sender(m), epoch(m)
    own = directory(t, e)
    empty = And(forall(G)(lambda g: number(own, g) == zero), forall(G, P)(lambda g, p: Not(s.listed(own, g, p))))
    return Step(
        guards=[
            *(s.is_directory(m), *sending(s, m), to_all(s, m), from_oldest(s, m)),
            exists(S)(lambda u: And(s.member(e, u), Not(informed(s, t, u)))),
            Or(s.knows(t, e), empty),
            _defines_agreed(s, t, e),
            given(forall(G, P)(lambda g, p: Not(s.heard(t, e, g, p))))(carried(m) == own),
            reports_departed(s, m),
        ],
        changes=[put("sent", m), *_briefing(t, m)],
    )


def takes_directory(s: State, t: Term, m: Term) -> Formula:
    """Site t adopts the directory in packet m, unless t already knows the directory of that epoch.  Spec: Taken."""
    return Or(s.knows(t, epoch(m)), directory(t, epoch(m)) == carried(m))


@action("Groups!Inform", "site t receives the directory, in the packet m", t=S, m=M)
def inform(s: State, t: Term, m: Term) -> Step:
    """Let site t receive the directory, in the packet m.

    If t did not know the directory yet, this overwrites the welcomes that t has already heard in this epoch.
    """
    return Step(
        guards=[
            *(s.is_directory(m), *receiving(s, t, m), takes_directory(s, t, m)),
            forall(M)(lambda x: given(s.got(t, x), sender(x) != t)(s.first(t, x, m))),
        ],
        changes=[
            *_briefing(t, m),
            become("heard", lambda u, e, g, p: And(s.heard(u, e, g, p), Or(u != t, e != epoch(m), s.knows(t, e)))),
            grow("departed", lambda u, p: And(u == t, s.reports(m, p))),
        ],
    )


# ----------------------------------------------------------------------------------------------------- welcomes


def _hearing(s: State, t: Term, m: Term) -> list[Change]:
    return [put("got", t, m), grow("heard", lambda u, e, g, p: And(u == t, e == epoch(m), s.welcomes(m, g, p)))]


def all_informed(s: State, m: Term) -> Formula:
    """The sender of m knows that the directory has been sent to all sites of its view."""
    return forall(S)(lambda u: given(s.member(epoch(m), u))(informed(s, sender(m), u)))


def has_seen(s: State, m: Term) -> Formula:
    """The sender of the welcome m has a process that has already seen the newcomers in a view.

    For each welcomed process, that view must belong to the process's current membership, and not to an earlier one.

    Spec: HasSeen.
    """
    t = sender(m)

    def seen(g: Term, p: Term, q: Term, c: Term) -> Formula:
        ever_since = forall(E)(lambda d: given(by(c, d), by(d, epoch(m)))(s.listed(directory(t, d), g, p)))
        return And(site(q) == t, s.told(q, g, c), inside(s, q, g, c), ever_since)

    return forall(G, P)(lambda g, p: given(s.welcomes(m, g, p))(exists(P, E)(lambda q, c: seen(g, p, q, c))))


@action("Groups!Welcome", "a site welcomes newcomers, in the packet m", m=M)
def welcome(s: State, m: Term) -> Step:
    """Let a site multicast the welcome m. The sender hears its own welcome at once."""
    return Step(
        guards=[
            s.is_welcome(m),
            *sending(s, m),
            to_all(s, m),
            s.knows(sender(m), epoch(m)),
            all_informed(s, m),
            has_seen(s, m),
        ],
        changes=[put("sent", m), *_hearing(s, sender(m), m)],
    )


@action("Groups!ReceiveWelcome", "site t receives the welcome m", t=S, m=M)
def receive_welcome(s: State, t: Term, m: Term) -> Step:
    """Let site t receive the welcome m.

    No guard requires that the directory has arrived first, because that follows from causal order.
    """
    return Step(guards=[s.is_welcome(m), *receiving(s, t, m)], changes=_hearing(s, t, m))
