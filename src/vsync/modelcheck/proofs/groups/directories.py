"""Proves that all sites that know the directory of an epoch have the same directory.

The proof is by induction on the epochs. The next directory is a function of the last one, of the changes, and of the
welcomes that were heard in between. Sites that end an epoch have heard the same welcomes, so they compute the same
directory. Any other site copies the directory of the oldest site, which has computed it if anybody has (`informed`).

Spec: `OneDirectoryInv` in `spec/checks/proofs/Theorems.tla`.
"""

from collections.abc import Callable

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.groups import informed
from vsync.modelcheck.proofs.groups.next_directory import by_age, members, newcomers, numbers, ranks
from vsync.modelcheck.proofs.groups.site_actions import apply, inform, takes_directory
from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    M,
    P,
    S,
    agreed,
    carried,
    directory,
    epoch,
    epoch_one,
    number,
    oldest,
    previous,
    sender,
)
from vsync.modelcheck.proofs.groups.system import SYSTEM
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given

USES = (
    f"{informed.USES} oldest site briefed due welcomes heard carried directory agreed number number_before plus_one "
    "listed older newcomer creates adds leaves fails sooner chosen"
)


def _computed(s: State, t: Term, f: Term) -> Formula:
    """Site t has computed the directory of epoch f from the directory of the previous epoch."""
    return And(f != epoch_one, s.knows(t, f), s.knows(t, previous(f)))


def _follows(name: str, rule: Callable[[State, Term, Term], Formula]) -> Invariant:
    return Invariant(
        name,
        f"a site that has computed a directory has got its {name.lower()} from the one before",
        lambda s: forall(S, E)(lambda t, f: given(_computed(s, t, f))(rule(s, t, f))),
        because=("Epochs", "Knows"),
    )


INVARIANTS = (
    Invariant(
        "HeardByPacket",
        "a site has heard only the welcomes of packets that it has got",
        lambda s: forall(S, E, G, P)(
            lambda t, e, g, p: given(s.heard(t, e, g, p))(
                exists(M)(lambda m: And(s.got(t, m), s.is_welcome(m), epoch(m) == e, s.welcomes(m, g, p)))
            )
        ),
    ),
    Invariant(
        "NoWelcomeLost",
        "it has heard all of those",
        lambda s: forall(S, M, G, P)(
            lambda t, m, g, p: given(s.got(t, m), s.is_welcome(m), s.welcomes(m, g, p))(s.heard(t, epoch(m), g, p))
        ),
        because=("Packets", "ToAll", "NoWelcomeOvertakes"),
    ),
    _follows("Members", members),
    _follows("Ranks", ranks),
    _follows("Numbers", numbers),
    _follows("Newcomers", newcomers),
    Invariant(
        "Carried",
        "a packet has the directory with which its sender began the epoch",
        lambda s: forall(M)(
            lambda m: given(s.sent(m), s.is_directory(m))(carried(m) == directory(sender(m), epoch(m)))
        ),
    ),
    Invariant(
        "Source",
        "a site has computed its directory, or else the oldest site has one too",
        lambda s: forall(S, E)(
            lambda t, f: given(s.knows(t, f), f != epoch_one)(Or(s.knows(t, previous(f)), s.knows(oldest(f), f)))
        ),
        because=("ToAll", "OneDirectory"),
    ),
    Invariant(
        "Agreed",
        "a site that knows the directory of an epoch has that of the first such site",
        lambda s: forall(S, E)(lambda t, e: given(s.knows(t, e))(directory(t, e) == agreed(e))),
        because=("ToAll", "Carried"),
    ),
)

GUARANTEES = (
    Invariant(
        "DirectoryAgreement",
        "the sites that know the directory of an epoch have the same, even if they are excluded or crash later",
        lambda s: forall(S, S, E)(
            lambda t, u, e: given(s.knows(t, e), s.knows(u, e))(directory(t, e) == directory(u, e))
        ),
        because=("Agreed",),
    ),
)


def _when_applying(t: Term, f: Term) -> list[Invariant]:
    """Return the intermediate facts which show that all sites compute the same directory as site t for epoch f."""
    e, own = previous(f), directory(t, f)

    def same(what: str, claim: Callable[[State, Term], Formula], *because: str) -> Invariant:
        return Invariant(
            f"Same{what}",
            f"a site that has already computed this directory had the same {what.lower()}",
            lambda s: forall(S)(lambda u: given(s.knows(t, e), _computed(s, u, f))(claim(s, u))),
            because=because,
        )

    return [
        same("Start", lambda s, u: And(s.ended(u, e), directory(u, e) == directory(t, e)), "Epochs", "Knows", "Agreed"),
        same(
            "Packets",
            lambda s, u: forall(M)(lambda m: given(s.is_welcome(m), epoch(m) == e)(s.got(u, m) == s.got(t, m))),
            *("Epochs", "Packets", "ToAll"),
        ),
        same(
            "Welcomes",
            lambda s, u: forall(G, P)(lambda g, p: s.heard(u, e, g, p) == s.heard(t, e, g, p)),
            "HeardByPacket",
            "NoWelcomeLost",
        ),
        same(
            "Members",
            lambda s, u: forall(G, P)(lambda g, p: s.listed(directory(u, f), g, p) == s.listed(own, g, p)),
            "Members",
        ),
        same("Numbers", lambda s, u: forall(G)(lambda g: number(directory(u, f), g) == number(own, g)), "Numbers"),
        same("Result", lambda s, u: directory(u, f) == own, "Ranks", "Newcomers"),
        Invariant(
            "SomebodyComputed",
            "if a site has this directory already, then it has computed it, or the oldest site has",
            lambda s: forall(S)(
                lambda u: given(s.knows(t, e), s.knows(u, f))(Or(_computed(s, u, f), _computed(s, oldest(f), f)))
            ),
            because=("Source", "Knows", "OldestIsDue", "KnowsInTime"),
        ),
    ]


def _when_telling(m: Term) -> list[Invariant]:
    t, e = sender(m), epoch(m)
    return [
        Invariant(
            "NothingHeard",
            "the sender has heard no welcome in this epoch",
            lambda s: forall(G, P)(lambda g, p: Not(s.heard(t, e, g, p))),
            because=("Packets", "HeardByPacket", "NoDirectoryAfterWelcome"),
        ),
        Invariant(
            "NobodyElseKnows",
            "if it does not know the directory, nobody does",
            lambda s: forall(S)(lambda u: given(s.knows(u, e))(s.knows(t, e))),
            because=("Epochs", "Knows", "Source", "OldestIsDue", "KnowsInTime"),
        ),
    ]


def _own_order(s: State, t: Term, f: Term) -> Formula:
    def ahead(s: State, old: Term, f: Term, g: Term, p: Term, q: Term) -> Formula:
        reverses = And(t != oldest(f), Not(s.listed(old, g, p)), Not(s.listed(old, g, q)))
        return Or(And(reverses, s.sooner(f, g, q, p)), And(Not(reverses), by_age(s, old, f, g, p, q)))

    return ranks(s, t, f, ahead)


PROOF = link(
    SYSTEM,
    USES,
    name="directories",
    title="the sites agree on the directory of groups",
    module="Directories",
    proves=(
        "that the sites that know the directory of an epoch have the same (Theorems!OneDirectoryInv), through "
        "creations, joins, enrolments, leaves and failures, and while sites fail and join"
    ),
    abstracts="symbolic names (any function of the directory and the changes may say which creation succeeds)",
    assumes=[
        *assume(informed.PROOF, "Epochs", "Packets", "ToAll", "Knows", "OneDirectory", "KnowsInTime", "OldestIsDue"),
        *assume(informed.PROOF, "NoDirectoryAfterWelcome", "NoWelcomeOvertakes"),
    ],
    facts={"ReplaceDirectory": _when_applying, "TellDirectory": _when_telling},
    invariants=INVARIANTS,
    guarantees=GUARANTEES,
    small=((2, 1, 1, 2, 2, 2, 2), (2, 3, 1, 3, 1, 3, 3)),
    planted={
        "OwnOrder": replacing(apply, "some sites add joiners in the opposite order", ranks, _own_order),
        "TellsLate": replacing(
            inform,
            "a site takes the directory that the sender has by now",
            takes_directory,
            lambda s, t, m: Or(
                s.knows(t, epoch(m)),
                exists(E)(lambda e: And(s.at(sender(m), e), directory(t, epoch(m)) == directory(sender(m), e))),
            ),
        ),
        "WelcomeOvertakes": "DirectoryFirst",
    },
)
