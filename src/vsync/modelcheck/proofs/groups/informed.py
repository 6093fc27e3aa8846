"""Proves that a joining site gets the directory in time, and that no new directory is begun while one exists.

The directory is sent to the whole site view. So either all sites that end the epoch have received it, or none has. In
the first case, the epoch has a *briefing*. The oldest site has been at every briefing that any other site of its view
has attended. So if the oldest site does not know the directory, nobody does.

If a welcome overtook the directory, the directory would overwrite it. But a site sends a welcome only when it knows
that the directory has been sent to all sites. So the directory of that epoch is in the causal past of the welcome.

A process is proposed as a member only if its site is sure to know the directory by the end of the epoch (`due`).

Spec: `spec/groups/Groups.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import link, replacing
from vsync.modelcheck.proofs.groups.process_actions import deliver, enrol
from vsync.modelcheck.proofs.groups.site_actions import (
    all_informed,
    apply,
    from_oldest,
    is_complete,
    is_present,
    tell_directory,
    to_all,
    welcome,
)
from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    M,
    P,
    S,
    author,
    by,
    earlier,
    entered,
    epoch,
    epoch_one,
    gets,
    informed,
    oldest,
    previous,
    sender,
    site,
)
from vsync.modelcheck.proofs.groups.system import OLDEST, SYSTEM, reaches_all
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given

USES = (
    "epoch_before previous epoch sender member ends sends to delivers first past is_directory is_welcome is_request "
    "is_message is_gbcast relies at ended sent got knows"
)


def _follows_directory(s: State, m: Term) -> Formula:
    return exists(M)(lambda x: And(s.sent(x), s.is_directory(x), epoch(x) == epoch(m), s.past(m, x)))


INVARIANTS = (
    Invariant(
        "Epochs",
        "a site goes through the epochs of its site views in order",
        lambda s: And(
            forall(S, E)(lambda t, e: given(entered(s, t, e))(s.member(e, t))),
            forall(S, E)(lambda t, e: given(s.ended(t, e))(s.ends(t, e))),
            forall(S, E, E)(lambda t, d, e: given(s.at(t, e), s.ended(t, d))(earlier(d, e))),
            forall(S, E, E)(lambda t, d, e: given(s.at(t, e), s.at(t, d))(d == e)),
            forall(S, E, E)(lambda t, d, e: given(entered(s, t, e), earlier(d, e), s.member(d, t))(s.ended(t, d))),
            forall(S)(lambda t: given(s.member(epoch_one, t))(entered(s, t, epoch_one))),
        ),
    ),
    Invariant(
        "Packets",
        "a site multicasts and gets packets in their epoch, and none after it has ended that",
        lambda s: And(
            forall(M)(lambda m: given(s.sent(m))(s.sends(m), entered(s, sender(m), epoch(m)))),
            forall(S, M)(lambda t, m: given(s.got(t, m))(s.sent(m), gets(s, t, m), entered(s, t, epoch(m)))),
            forall(S, M)(
                lambda t, m: given(s.ended(t, epoch(m)), gets(s, t, m), Not(s.is_gbcast(m)))(
                    s.sent(m), given(s.delivers(t, m))(s.got(t, m))
                )
            ),
        ),
        also=("Epochs",),
    ),
    Invariant(
        "ToAll",
        "a directory or a welcome goes to all other sites, from one that knows the directory",
        lambda s: forall(M)(
            lambda m: given(s.sent(m), Or(s.is_directory(m), s.is_welcome(m)))(
                s.got(sender(m), m), s.knows(sender(m), epoch(m)), to_all(s, m)
            )
        ),
    ),
    Invariant(
        "Knows",
        "a site that knows the directory does so in all its later epochs",
        lambda s: And(
            forall(S, E)(lambda t, e: given(s.knows(t, e))(entered(s, t, e))),
            forall(S, E, E)(lambda t, d, e: given(s.knows(t, d), earlier(d, e), entered(s, t, e))(s.knows(t, e))),
            forall(S)(lambda t: given(s.member(epoch_one, t))(s.knows(t, epoch_one))),
        ),
        because=("Epochs",),
    ),
    Invariant(
        "Briefed",
        "a site is briefed in the first epoch, and by each directory that it gets; it then knows the directory",
        lambda s: And(
            forall(S)(lambda t: given(s.member(epoch_one, t))(s.briefed(t, epoch_one))),
            forall(S, M)(lambda t, m: given(s.got(t, m), s.is_directory(m))(s.briefed(t, epoch(m)))),
            forall(S, E)(lambda t, e: given(s.briefed(t, e))(s.knows(t, e))),
        ),
    ),
    Invariant(
        "BriefedByPacket",
        "nothing else briefs it",
        lambda s: forall(S, E)(
            lambda t, e: given(s.briefed(t, e), e != epoch_one)(
                exists(M)(lambda m: And(s.is_directory(m), epoch(m) == e, s.got(t, m)))
            )
        ),
    ),
    Invariant(
        "KnowsByBriefing",
        "a site knows the directory only once it has been briefed",
        lambda s: forall(S, E)(lambda t, e: given(s.knows(t, e))(exists(E)(lambda d: And(by(d, e), s.briefed(t, d))))),
    ),
    Invariant(
        "OneDirectory",
        "only the oldest site sends the directory, once in an epoch",
        lambda s: And(
            forall(M)(lambda m: given(s.sent(m), s.is_directory(m))(from_oldest(s, m))),
            forall(M, M)(
                lambda m, x: given(s.sent(m), s.sent(x), s.is_directory(m), s.is_directory(x), epoch(m) == epoch(x))(
                    m == x
                )
            ),
        ),
        because=("ToAll", "Briefed"),
    ),
    Invariant(
        "Briefing",
        "the first epoch has a briefing, and so has one whose directory reaches all that end it",
        lambda s: And(s.briefing(epoch_one), forall(M)(lambda m: given(reaches_all(s, m))(s.briefing(epoch(m))))),
    ),
    Invariant(
        "NoOtherBriefing",
        "no other epoch has",
        lambda s: forall(E)(
            lambda e: given(s.briefing(e), e != epoch_one)(exists(M)(lambda m: And(epoch(m) == e, reaches_all(s, m))))
        ),
    ),
    Invariant(
        "Due",
        "a site is due from an epoch of its own that has a briefing, or that it never ends",
        lambda s: And(
            forall(S, E)(lambda t, e: given(s.member(e, t), Or(s.briefing(e), Not(s.ends(t, e))))(s.due(t, e))),
            forall(S, E, E)(lambda t, d, e: given(s.due(t, d), earlier(d, e))(s.due(t, e))),
        ),
    ),
    Invariant(
        "NotDueEarlier",
        "it is not due before",
        lambda s: forall(S, E)(
            lambda t, e: (
                s.due(t, e)
                == (exists(E)(lambda d: And(by(d, e), s.member(d, t), Or(s.briefing(d), Not(s.ends(t, d))))))
            )
        ),
    ),
    Invariant(
        "WelcomeIsLate",
        "a welcome follows the directory of its epoch, unless all sites were at earlier briefings",
        lambda s: forall(M, S)(
            lambda m, t: given(s.sent(m), s.is_welcome(m), s.member(epoch(m), t), epoch(m) != epoch_one)(
                Or(
                    _follows_directory(s, m),
                    exists(E)(lambda d: And(earlier(d, epoch(m)), s.briefing(d), s.member(d, t))),
                )
            )
        ),
        also=("Epochs", "Packets", "Knows", "Briefed", "BriefedByPacket", "OneForAll"),
    ),
    Invariant(
        "RequestsAreDue",
        "the site of a process that has asked to join is due",
        lambda s: And(
            forall(M)(lambda m: given(s.sent(m), s.is_request(m))(s.due(site(author(m)), epoch(m)))),
            forall(S, G, P, E)(
                lambda t, g, p, e: given(s.asked(t, g, p), s.member(e, t), Not(s.ended(t, e)))(s.due(site(p), e))
            ),
        ),
        because=("Epochs", "Due", "KnowerIsDue"),
    ),
    Invariant(
        "ProposalsAreDue",
        "so is that of a proposed member, unless that depends on the directory of the proposer's current epoch",
        lambda s: forall(S, G, P, E)(
            lambda t, g, p, e: given(s.proposing(t, g, p), s.member(e, t), Not(s.ended(t, e)))(
                Or(s.due(site(p), e), exists(E)(lambda d: And(s.at(t, d), s.briefed(t, d), s.member(d, site(p)))))
            )
        ),
        because=("Epochs", "Due", "KnowerIsDue", "RequestsAreDue", "OneForAll", "Briefed", "Knows"),
    ),
    Invariant(
        "JoinersAreDue",
        "if a site ends an epoch with a GBCAST, the sites of the processes that this brings into groups are due",
        lambda s: forall(M, G, P, S)(
            lambda m, g, p, t: given(
                s.sent(m), s.is_gbcast(m), s.brings(m, g, p), s.delivers(t, m), s.ends(t, epoch(m))
            )(s.due(site(p), epoch(m)))
        ),
        also=(
            "Epochs",
            "Packets",
            "ToAll",
            "Due",
            "ProposalsAreDue",
            "BriefedByPacket",
            "Briefing",
            "OneForAll",
            "Briefed",
            "Knows",
        ),
    ),
)

LEMMAS = (
    Invariant(
        "OneForAll",
        "if a site is briefed in an epoch that it ends, the epoch has a briefing",
        lambda s: forall(S, E)(lambda t, e: given(s.briefed(t, e), s.ends(t, e))(s.briefing(e))),
        because=("Packets", "ToAll", "BriefedByPacket", "Briefing"),
    ),
    Invariant(
        "AllAreBriefed",
        "a site that has ended such an epoch was briefed in it",
        lambda s: forall(S, E)(lambda t, e: given(s.briefing(e), s.ended(t, e))(s.briefed(t, e))),
        because=("Epochs", "Packets", "ToAll", "Briefed", "NoOtherBriefing"),
    ),
    Invariant(
        "KnowerIsDue",
        "a site that knows the directory is due",
        lambda s: forall(S, E)(lambda t, e: given(s.knows(t, e))(s.due(t, e))),
        because=("Epochs", "Knows", "Briefed", "KnowsByBriefing", "OneForAll", "Due"),
    ),
)

GUARANTEES = (
    Invariant(
        "KnowsInTime",
        "a site that is due in an epoch knows the directory before it enters a later one",
        lambda s: forall(S, E, E)(lambda t, e, f: given(s.due(t, e), earlier(e, f), entered(s, t, f))(s.knows(t, e))),
        because=("Epochs", "Knows", "Briefed", "NotDueEarlier", "AllAreBriefed"),
    ),
    Invariant(
        "OldestIsDue",
        "if a site takes the directory into a later epoch, the oldest site of that is due to do so too",
        lambda s: forall(S, E, E)(
            lambda t, e, f: given(s.knows(t, e), s.ends(t, e), earlier(e, f), s.member(f, t))(s.due(oldest(f), e))
        ),
        because=("Epochs", "Knows", "Briefed", "KnowsByBriefing", "OneForAll", "Due"),
    ),
    Invariant(
        "NoDirectoryAfterWelcome",
        "once a welcome is sent in an epoch, its oldest site has nobody left to inform",
        lambda s: forall(M, S)(
            lambda m, t: given(s.sent(m), s.is_welcome(m), s.at(oldest(epoch(m)), epoch(m)), s.member(epoch(m), t))(
                informed(s, oldest(epoch(m)), t)
            )
        ),
        because=("Epochs", "ToAll", "Briefed", "OneDirectory", "WelcomeIsLate", "AllAreBriefed"),
    ),
    Invariant(
        "NoWelcomeOvertakes",
        "while a site lacks the directory of an epoch, that is in the causal past of each welcome of the epoch",
        lambda s: forall(M, M, S)(
            lambda m, x, t: given(
                *(s.sent(m), s.is_welcome(m), s.sent(x), s.is_directory(x), epoch(x) == epoch(m)),
                *(s.at(t, epoch(m)), Not(s.knows(t, epoch(m)))),
            )(s.past(m, x))
        ),
        because=("Epochs", "Knows", "Briefed", "OneDirectory", "WelcomeIsLate", "AllAreBriefed"),
    ),
)


def _skips_directory(s: State, t: Term, f: Term) -> Formula:
    return forall(M)(
        lambda m: given(epoch(m) == previous(f), Not(s.is_gbcast(m)), gets(s, t, m))(
            s.sent(m), given(s.delivers(t, m), Not(s.is_directory(m)))(s.got(t, m))
        )
    )


PROOF = link(
    SYSTEM,
    f"{USES} oldest site author addressed brings fails briefed briefing due asked proposing",
    name="informed",
    title="a joining site gets the directory in time",
    module="Informed",
    proves=(
        "that the oldest site of an epoch has its directory of groups if any has, that no welcome overtakes that, "
        "and that a site knows it before one of its processes becomes a member"
    ),
    abstracts=(
        "credentials and refusals (any site may grant any request, repeatedly); who may enrol; the wait for "
        "a call to end; crashes and exclusions of sites (a site may stop, or stay behind, at any point)"
    ),
    conditions=(
        "the first site of a site view has been in it for the longest",
        "a site delivers a packet at most once, in the epoch in which it was multicast (as `flush` proves)",
        "the sites that end an epoch apply its GBCASTs as the same list of changes, and enter the same next epoch",
    ),
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 1, 1, 2, 1), (3, 1, 1, 3, 2)),
    planted={
        "YoungestInforms": OLDEST,
        "AnyoneInforms": replacing(
            tell_directory,
            "any site that knows the directory sends it",
            from_oldest,
            lambda s, m: s.knows(sender(m), epoch(m)),
        ),
        "TellsEarly": replacing(
            apply, "a site does not wait for the directory of its epoch", is_complete, _skips_directory
        ),
        "LaterDirectory": replacing(deliver, "a site delivers a message in another epoch than its own", is_present),
        "GoesOnEarly": replacing(apply, "a site ends an epoch before it has delivered all of it", is_complete),
        "WelcomesEarly": replacing(welcome, "a site welcomes before all know the directory", all_informed),
        "AtNewSite": replacing(
            enrol,
            "a process is enrolled whose site may lack the directory",
            lambda s, t, g, p, e: informed(s, t, site(p)),
        ),
        "DirectoryIsLost": "DirectoryKept",
    },
)
