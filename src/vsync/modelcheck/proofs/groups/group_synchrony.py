"""Proves that the members of a group install its views without a gap, and deliver the same messages in each.

A site queues an event for each of its running members whenever a view changes, and for each message to the group. It
may hold these events for a long time. It drops the events of a membership that *lapses*, which means that the process
is removed before it was welcomed. But a membership lapses as a whole, and only if the process has seen nothing of it.
The other events enter the process's log in the order of their epochs.

So a member that moves on from a view has delivered all that its site got for the group in the epochs of that view. Its
site has ended those epochs, and so has got the same messages as the site of any other member that moves on.

Spec: `spec/groups/Groups.tla`, `spec/service/VSProperties.tla`. Paper: Birman and Joseph 1987, sections 2.4 and 3.1.
"""

from collections.abc import Callable

from z3 import And, BoolVal, Not, Or

from vsync.modelcheck.proofs.chain import assume, changing, link, replacing
from vsync.modelcheck.proofs.groups import clauses, directories, group_views, informed
from vsync.modelcheck.proofs.groups.clauses import acts_in, installs, moves
from vsync.modelcheck.proofs.groups.process_actions import (
    deliver,
    is_addressee,
    is_welcome,
    multicast,
    reaches_members,
    record_view,
)
from vsync.modelcheck.proofs.groups.site_actions import apply, is_vain
from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    M,
    P,
    S,
    agreed,
    author,
    by,
    directory,
    earlier,
    entered,
    epoch,
    epoch_one,
    inside,
    less,
    message_is_held,
    number,
    previous,
    sender,
    site,
    view_is_held,
    view_number,
)
from vsync.modelcheck.proofs.groups.system import SYSTEM
from vsync.modelcheck.proofs.language import Action, Formula, Invariant, State, Term, exists, forall, given, grow

USES = (
    f"{informed.USES} site author carried directory agreed number number_before plus_one listed newcomer welcomes "
    "heard known addressed names failed lived spell lapsed shown told arrived delivered before_delivery "
    "before_multicast older birth"
)
SITES = ("Epochs", "Knows")
AGREED = ("Known", "Agreed")


def _same_view(p: Term, g: Term, d: Term, e: Term) -> Formula:
    return view_number(p, g, d) == view_number(p, g, e)


def _acts_in(s: State, p: Term, g: Term, c: Term, m: Term) -> Formula:
    return Or(acts_in(s, s.before_delivery, p, g, c, m), acts_in(s, s.before_multicast, p, g, c, m))


def _has_kept(s: State, t: Term, m: Term) -> Formula:
    """Site t has multicast or received the message m, and has ended the epoch of m."""
    return And(s.is_message(m), s.ended(t, epoch(m)), Or(s.got(t, m), And(s.sent(m), sender(m) == t)))


def _placed(name: str, act: str, relation: str, has_acted: Callable[[State, Term, Term], Formula]) -> Invariant:
    """Return the invariant that a process's log orders its messages and its view changes by epoch.

    The invariant is about either deliveries or multicasts. `act` is the verb for its sentence, "delivers" or
    "multicasts". `has_acted(s, p, m)` says that process p has delivered, or multicast, message m. `relation` names the
    relation that records which view changes came before that delivery or multicast.
    """
    return Invariant(
        name,
        f"a process {act} a message after all its installs and leaves up to that epoch, and before the others",
        lambda s: And(
            forall(P, M)(lambda p, m: given(has_acted(s, p, m))(s.lived(p, epoch(m)))),
            forall(P, G, E, M)(
                lambda p, g, e, m: given(has_acted(s, p, m), by(e, epoch(m)))(Not(view_is_held(s, p, g, e)))
            ),
            forall(P, G, E, M)(
                lambda p, g, e, m: (
                    getattr(s, relation)(p, g, e, m) == And(has_acted(s, p, m), s.told(p, g, e), by(e, epoch(m)))
                )
            ),
        ),
        because=(*SITES, "Packets", "Lived", "Shown", "Told", "Arrived", "MessagesFirst"),
    )


INVARIANTS = (
    Invariant(
        "Lived",
        "a process has lived into the epochs of its site, up to its failure",
        lambda s: And(
            forall(P, E)(lambda p, e: given(s.lived(p, e))(entered(s, site(p), e))),
            forall(P, E)(lambda p, e: given(entered(s, site(p), e), Not(s.failed(p)))(s.lived(p, e))),
            forall(P, E, E)(lambda p, d, e: given(s.lived(p, e), earlier(d, e), s.member(d, site(p)))(s.lived(p, d))),
        ),
        because=("Epochs",),
    ),
    Invariant(
        "NumbersGrow",
        "at a site, the number of a group's view never falls",
        lambda s: forall(S, G, E, E)(
            lambda t, g, d, e: given(s.knows(t, d), s.knows(t, e), earlier(d, e))(
                Not(less(number(directory(t, e), g), number(directory(t, d), g)))
            )
        ),
        because=SITES,
    ),
    Invariant(
        "Spells",
        "a spell lasts until now and has not lapsed, and each present membership is one",
        lambda s: And(
            forall(P, G, E)(lambda p, g, e: given(s.spell(p, g, e))(inside(s, p, g, e), Not(s.lapsed(p, g, e)))),
            forall(P, G, E, E)(
                lambda p, g, d, e: given(s.spell(p, g, d), earlier(d, e), entered(s, site(p), e))(s.spell(p, g, e))
            ),
            forall(P, G, E)(lambda p, g, e: given(s.at(site(p), e), inside(s, p, g, e))(s.spell(p, g, e))),
            forall(P, G, E)(lambda p, g, e: given(s.lapsed(p, g, e))(inside(s, p, g, e), s.ended(site(p), e))),
        ),
        because=SITES,
    ),
    Invariant(
        "WholeSpells",
        "a membership that continues into the next epoch lapses in both, or in neither",
        lambda s: forall(P, G, E)(
            lambda p, g, f: given(f != epoch_one, inside(s, p, g, previous(f)), inside(s, p, g, f))(
                s.spell(p, g, previous(f)) == s.spell(p, g, f), s.lapsed(p, g, previous(f)) == s.lapsed(p, g, f)
            )
        ),
        because=(*SITES, "Spells"),
    ),
    Invariant(
        "WholeViews",
        "the same holds for all epochs of a view",
        lambda s: forall(P, G, E, E)(
            lambda p, g, d, e: given(inside(s, p, g, d), earlier(d, e), s.knows(site(p), e), _same_view(p, g, d, e))(
                inside(s, p, g, e), s.spell(p, g, d) == s.spell(p, g, e), s.lapsed(p, g, d) == s.lapsed(p, g, e)
            )
        ),
        because=(*SITES, "Spells", "NumbersGrow"),
    ),
    Invariant(
        "Shown",
        "an install or a leave comes only for a running process, and only when the view changes",
        lambda s: forall(P, G, E)(
            lambda p, g, f: given(s.shown(p, g, f))(
                s.lived(p, f),
                s.knows(site(p), f),
                Or(f == epoch_one, And(s.knows(site(p), previous(f)), Not(_same_view(p, g, previous(f), f)))),
            )
        ),
    ),
    Invariant(
        "AllShown",
        "one comes for each running member whenever the view changes, unless the membership lapses",
        lambda s: forall(P, G, E)(
            lambda p, g, f: given(
                *(f != epoch_one, s.lived(p, f), inside(s, p, g, previous(f))),
                *(Not(s.lapsed(p, g, previous(f))), Not(_same_view(p, g, previous(f), f))),
            )(s.shown(p, g, f))
        ),
        because=(*SITES, "Lived", "Spells"),
    ),
    Invariant(
        "Told",
        "a process is told only of a membership that has been welcomed, which therefore never lapses",
        lambda s: forall(P, G, E)(
            lambda p, g, e: given(s.told(p, g, e))(s.shown(p, g, e), Not(s.lapsed(p, g, e)), is_welcome(s, p, g, e))
        ),
        because=(*SITES, "Spells", "Shown"),
    ),
    Invariant(
        "Resolved",
        "a message goes from the site of its process to those of the members of its groups",
        lambda s: forall(M)(
            lambda m: given(s.sent(m), s.is_message(m))(
                sender(m) == site(author(m)), s.knows(sender(m), epoch(m)), reaches_members(s, m)
            )
        ),
    ),
    Invariant(
        "Arrived",
        "a process delivers only a message that its site has got, and that is addressed to it",
        lambda s: And(
            forall(P, M)(lambda p, m: given(s.delivered(p, m))(s.arrived(p, m))),
            forall(P, M)(
                lambda p, m: given(s.arrived(p, m))(s.is_message(m), s.got(site(p), m), is_addressee(s, p, m))
            ),
        ),
    ),
    Invariant(
        "AllArrived",
        "a message that a site has got has come for each member there that is running, or has outlived the epoch",
        lambda s: forall(P, G, M, E)(
            lambda p, g, m, f: given(
                *(s.is_message(m), s.got(site(p), m), s.addressed(m, g), inside(s, p, g, epoch(m))),
                Or(Not(s.failed(p)), And(s.lived(p, f), earlier(epoch(m), f))),
            )(s.arrived(p, m))
        ),
        because=(*SITES, "Packets", "Lived"),
    ),
    Invariant(
        "ViewsInOrder",
        "once a process is told of a view, no install or leave of an earlier epoch waits for it",
        lambda s: forall(P, G, E, G, E)(
            lambda p, g, e, h, d: given(s.told(p, g, e), earlier(d, e))(Not(view_is_held(s, p, h, d)))
        ),
        because=(*SITES, "Shown", "Told"),
    ),
    Invariant(
        "MessagesFirst",
        "nor does a message",
        lambda s: forall(P, G, E, M)(
            lambda p, g, e, m: given(s.told(p, g, e), earlier(epoch(m), e))(Not(message_is_held(s, p, m)))
        ),
        because=(*SITES, "Shown", "Told"),
    ),
    _placed("Deliveries", "delivers", "before_delivery", lambda s, p, m: s.delivered(p, m)),
    _placed(
        "Multicasts", "multicasts", "before_multicast", lambda s, p, m: And(s.sent(m), s.is_message(m), author(m) == p)
    ),
)

LEMMAS = (
    Invariant(
        "NextNumber",
        "at a site, a view number stays from one epoch to the next, or grows by one",
        lambda s: forall(P, G, E)(
            lambda p, g, f: given(f != epoch_one, s.knows(site(p), previous(f)), s.knows(site(p), f))(
                Or(_same_view(p, g, previous(f), f), s.plus_one(view_number(p, g, previous(f)), view_number(p, g, f)))
            )
        ),
        because=("Numbers",),
    ),
    Invariant(
        "SiteSeesChange",
        "if a site has had a view with members and then another, it has seen the first change",
        lambda s: forall(P, G, E, E)(
            lambda p, g, c, f: given(
                inside(s, p, g, c), earlier(c, f), entered(s, site(p), f), Not(_same_view(p, g, c, f))
            )(
                exists(E)(
                    lambda e: And(
                        *(earlier(c, e), by(e, f), s.knows(site(p), previous(e)), s.knows(site(p), e)),
                        *(_same_view(p, g, c, previous(e)), Not(_same_view(p, g, c, e))),
                    )
                )
            )
        ),
        because=(*SITES, *AGREED, "MembersAtSites", "NumbersGrow", "FirstChange"),
    ),
    Invariant(
        "NextEvent",
        "if a process has lived to the end of a view that it has installed, an event has come for it that stays",
        lambda s: forall(P, G, E, E)(
            lambda p, g, c, f: given(installs(s, p, g, c), earlier(c, f), s.lived(p, f), Not(_same_view(p, g, c, f)))(
                exists(E)(lambda e: And(earlier(c, e), by(e, f), s.shown(p, g, e), Not(s.lapsed(p, g, e))))
            )
        ),
        because=(*SITES, "SiteSeesChange", "Lived", "Spells", "WholeSpells", "WholeViews", "AllShown", "Told"),
    ),
    Invariant(
        "MovesOn",
        "a member moves on from a view with the event of the epoch that ends it",
        lambda s: forall(P, G, E, E)(
            lambda p, g, c, f: given(moves(s, p, g, c, f))(
                *(f != epoch_one, s.knows(site(p), previous(f)), s.knows(site(p), f), s.lived(p, f)),
                *(_same_view(p, g, c, previous(f)), Not(_same_view(p, g, c, f))),
            )
        ),
        because=(*SITES, "NextEvent", "Lived", "Shown", "Told", "ViewsInOrder"),
    ),
    Invariant(
        "ActsInView",
        "a member multicasts or delivers a message in the view of the message's epoch",
        lambda s: forall(P, G, E, M)(
            lambda p, g, c, m: given(_acts_in(s, p, g, c, m))(s.knows(site(p), epoch(m)), _same_view(p, g, c, epoch(m)))
        ),
        because=("Knows", "Lived", "NextEvent", "Deliveries", "Multicasts"),
    ),
    Invariant(
        "BeginsView",
        "no epoch before that of an install has the view that is installed",
        lambda s: forall(P, G, E, E)(
            lambda p, g, c, e: given(installs(s, p, g, c), s.known(e), number(agreed(e), g) == view_number(p, g, c))(
                by(c, e)
            )
        ),
        because=(*AGREED, "Shown", "Told", "MembersAtSites", "Lineage"),
    ),
    Invariant(
        "SameEpochs",
        "a member that moves on from a view was in it for all epochs that have this view",
        lambda s: forall(P, G, E, E, E)(
            lambda p, g, c, f, e: given(moves(s, p, g, c, f), s.known(e), number(agreed(e), g) == view_number(p, g, c))(
                by(c, e), earlier(e, f)
            )
        ),
        because=(*AGREED, "MovesOn", "BeginsView", "MembersAtSites", "Lineage"),
    ),
    Invariant(
        "Stays",
        "its site has ended those epochs, and has listed it in each",
        lambda s: forall(P, G, E, E, E)(
            lambda p, g, c, f, e: given(moves(s, p, g, c, f), by(c, e), earlier(e, f))(
                s.ended(site(p), e), inside(s, p, g, e), Not(s.lapsed(p, g, e))
            )
        ),
        because=(*SITES, "MovesOn", "Told", "NumbersGrow", "WholeViews"),
    ),
    Invariant(
        "DeliversAll",
        "it has delivered each message to the group from those epochs that some site has kept",
        lambda s: forall(P, G, E, E, M, S)(
            lambda p, g, c, f, m, t: given(
                moves(s, p, g, c, f), by(c, epoch(m)), earlier(epoch(m), f), s.addressed(m, g), _has_kept(s, t, m)
            )(s.delivered(p, m))
        ),
        because=("Epochs", "Packets", "Agreed", "MovesOn", "Stays", "Resolved", "AllArrived", "MessagesFirst"),
    ),
    Invariant(
        "Keeps",
        "its own site has kept what it has multicast or delivered in the view",
        lambda s: forall(P, G, E, E, M)(
            lambda p, g, c, f, m: given(moves(s, p, g, c, f), _acts_in(s, p, g, c, m))(_has_kept(s, site(p), m))
        ),
        because=("Stays", "Arrived", "Resolved", "Deliveries", "Multicasts"),
    ),
)

GUARANTEES = (
    Invariant(
        "AgreementOnGroupViews",
        "views of a group that are installed under one number have the same members, in the same order",
        clauses.agreement_on_views,
        because=(*AGREED, "MembersAtSites", "OneViewANumber"),
    ),
    Invariant(
        "NoViewSkipped",
        "a member goes from a view of its group to that with the next number",
        clauses.no_view_skipped,
        because=("MovesOn", "NextNumber"),
    ),
    Invariant(
        "DeliveryInOneView",
        "the members that deliver a message do so in one view: that of its sender, if the sender is a member",
        clauses.same_view_delivery,
        because=("ActsInView", "Agreed"),
    ),
    Invariant(
        "GroupSynchrony",
        "members that move on from a view have delivered the same messages in it, including their own",
        clauses.virtual_synchrony,
        because=(*AGREED, "ActsInView", "SameEpochs", "Keeps", "DeliversAll", "Deliveries"),
    ),
)


def when_informed(t: Term, m: Term) -> list[Invariant]:
    """Returns the fact that receiving the directory makes no process of site t a member."""
    return [
        Invariant(
            "NoMemberYet",
            "a directory that a site takes lists none of its processes",
            lambda s: forall(G, P)(
                lambda g, p: given(site(p) == t, s.listed(directory(t, epoch(m)), g, p))(s.knows(t, epoch(m)))
            ),
            because=(*AGREED, "ToAll", "Carried", "MembersKnow"),
        )
    ]


def _delivering(sentence: str, hears: Callable[[State, Term, Term], Formula]) -> Action:
    """Return the action Deliver with a planted bug: the wrong processes of a site get the message.

    A running process p gets message m if `hears(s, p, m)` is true. `sentence` describes the bug.
    """
    return changing(
        deliver,
        sentence,
        lambda s, t, m: grow("arrived", lambda p, x: And(x == m, site(p) == t, Not(s.failed(p)), hears(s, p, m))),
    )


def _is_first_of_site(s: State, p: Term, m: Term) -> Formula:
    return forall(M)(lambda x: given(s.got(site(p), x), sender(x) == sender(m))(epoch(x) != epoch(m)))


PROOF = link(
    SYSTEM,
    USES,
    name="group_synchrony",
    title="the members of a group see the same views and messages",
    module="GroupSynchrony",
    proves=(
        "that the members of a group agree on its views and skip none, that they deliver a message in one view, and "
        "that those who move on from a view have delivered the same messages in it; for any number of sites, "
        "processes, groups and messages, from members or clients, to any lists of groups and processes"
    ),
    abstracts=(
        "the order of deliveries within an epoch; batches; flush; state transfer; kills "
        "(the events of a process may be held for any time, and it may fail at any point)"
    ),
    assumes=[
        *assume(informed.PROOF, *SITES, "Packets", "ToAll"),
        *assume(directories.PROOF, "Agreed", "Carried", "Numbers"),
        *assume(
            group_views.PROOF, "Known", "MembersAtSites", "MembersKnow", "Lineage", "OneViewANumber", "FirstChange"
        ),
    ],
    facts={"Inform": when_informed},
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 1, 2, 2, 2, 3), (1, 2, 1, 3, 1, 3, 3)),
    planted={
        "StaleCache": replacing(
            multicast,
            "a message goes to the sites of the group's first members",
            reaches_members,
            lambda s, m: forall(G, P)(
                lambda g, p: given(s.addressed(m, g), s.listed(agreed(epoch_one), g, p))(s.to(m, site(p)))
            ),
        ),
        "DeliversToAll": _delivering("a site delivers to all its processes", lambda s, p, m: BoolVal(True)),
        "SkipsTheSender": _delivering(
            "a site delivers to all but the sender", lambda s, p, m: And(is_addressee(s, p, m), p != author(m))
        ),
        "OnlyTheFirst": _delivering(
            "of the messages of a site in an epoch, only the first is delivered",
            lambda s, p, m: And(is_addressee(s, p, m), _is_first_of_site(s, p, m)),
        ),
        "Uninvited": replacing(record_view, "a newcomer installs its view before it is welcomed", is_welcome),
        "UndoesTooMuch": changing(
            apply,
            "a join that is undone takes the held events of an earlier membership with it",
            lambda s, t, f: grow(
                "lapsed", lambda p, g, e: And(Or(s.spell(p, g, e), view_is_held(s, p, g, e)), is_vain(s, t, f, p, g))
            ),
        ),
        "KeepsUp": "SamePackets",
    },
)
