"""The invariants that make the members of a complete flush hold the same things, for any kind of thing.

The flush carries two kinds: messages, and the numbers of ABCASTs. The argument is the same for both. A process that was
told of view k accepts things only from members of k. So whatever it has of earlier views, some member that continues
into k had before it was told of k (`FromEachOther`). That member's Flush carried it, unless it was stable, or everybody
had it from an earlier flush (`Carried`). And a member sends Ready only when it has all those Flushes (`Heard`).

Spec: `spec/multicast/Flush.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts.state import M, continuing, inside, sender, stable, view
from vsync.modelcheck.proofs.sorts import P, V, before

VIEWS = ("ToldInOrder", "Marks", "Complete")
"""The invariants of `flush` about views alone, on which these rest, together with InstalledWhenComplete."""


def exchange(
    things: str, *, held: str, got: str, had: str, packet: str, carried: str, because: tuple[str, ...]
) -> tuple[list[Invariant], Invariant]:
    """Returns the invariants for one kind of thing, and the lemma that follows. Their names begin with `things`.

    The other arguments name relations: what a process holds, has ever held, and had before it was told of a view; what
    the packet of a multicast brings, and what a Flush carries. `because` is why a process keeps what is unstable.
    """
    what = things.lower()

    def of(s: State, relation: str, *elements: Term) -> Formula:
        return getattr(s, relation)(*elements)

    def has_or_needs_not(s: State, q: Term, x: Term) -> Formula:
        return Or(of(s, got, q, x), stable(s, x))

    def named(*names: str) -> tuple[str, ...]:
        return tuple(f"{things}{name}" for name in names)

    invariants = [
        Invariant(
            f"{things}Traced",
            f"the {what} that a process holds, has sent or had before a view are among those that it has got",
            lambda s: And(
                forall(P, M)(lambda p, x: given(of(s, held, p, x))(of(s, got, p, x), Not(s.left(p, view(x))))),
                forall(P, V, M)(lambda p, k, x: given(of(s, had, p, k, x))(of(s, got, p, x))),
                forall(P, V, M)(lambda p, k, x: given(of(s, got, p, x), Not(s.known(p, k)))(of(s, had, p, k, x))),
                forall(M, M)(
                    lambda m, x: given(s.sent(m), of(s, packet, m, x))(of(s, got, sender(m), x), view(x) == view(m))
                ),
                forall(P, V, M)(
                    lambda p, k, x: given(of(s, carried, p, k, x))(
                        of(s, got, p, x), s.flushes(p, p, k), before(view(x), k)
                    )
                ),
            ),
            because=("ToldInOrder", *because),
        ),
        Invariant(
            f"{things}Retained",
            f"a process keeps the {what} that it has got until they are stable or it leaves their view",
            lambda s: forall(P, M)(
                lambda p, x: given(of(s, got, p, x))(Or(of(s, held, p, x), s.left(p, view(x)), stable(s, x)))
            ),
            because=because,
        ),
        Invariant(
            f"{things}FromEachOther",
            f"once told of a view, a process has only earlier {what} that a continuing member had before it was told",
            lambda s: forall(P, V, M)(
                lambda p, k, x: given(of(s, got, p, x), before(view(x), k), inside(s, p, k))(
                    exists(P)(lambda y: And(continuing(s, k, y), of(s, had, y, k, x)))
                )
            ),
            because=("ToldInOrder", "Marks", "SentInView", *named("Traced"), *because),
        ),
        Invariant(
            f"{things}Carried",
            f"a Flush carries the {what} that its sender had, unless they are stable or all have them already",
            lambda s: forall(P, P, V, M)(
                lambda y, q, k, x: given(
                    *(s.flushes(y, y, k), of(s, had, y, k, x), before(view(x), k)),
                    *(s.member(k, q), s.member(view(x), q)),
                )(Or(of(s, carried, y, k, x), has_or_needs_not(s, q, x)))
            ),
            because=(*VIEWS, "InstalledWhenComplete", *named("Traced", "Retained", "Alike")),
        ),
        Invariant(
            f"{things}Heard",
            f"a member with the Flush of another has the {what} that the other had, unless they are stable",
            lambda s: forall(P, P, V, M)(
                lambda q, y, k, x: given(
                    s.flushes(q, y, k), of(s, had, y, k, x), before(view(x), k), s.member(view(x), q)
                )(has_or_needs_not(s, q, x))
            ),
            because=(*VIEWS, "InstalledWhenComplete", *named("Traced", "Carried", "Alike")),
        ),
    ]
    lemma = Invariant(
        f"{things}Alike",
        f"the continuing members of a complete view have all unstable, earlier {what} of anyone who was told of it",
        lambda s: forall(P, P, V, M)(
            lambda p, q, k, x: given(
                *(s.complete(k), before(view(x), k), inside(s, p, k), of(s, got, p, x)),
                *(s.member(k, q), s.member(view(x), q)),
            )(has_or_needs_not(s, q, x))
        ),
        because=("Marks", "Complete", *named("FromEachOther", "Heard")),
    )
    return invariants, lemma
