"""Conflicts between a survivor and the views that others have installed after its last one.

Spec: Survivors (PrimaryComponentMembershipAtEnd, VirtualSynchronyAtEnd, AtomicityAtEnd).
"""

from collections.abc import Iterator

from vsync.check.survivors.end import Conflict, End, LastView, Line, Words, enumerated, mention, one_has_failed
from vsync.traces.format import Installed, View


def conflicts(end: End) -> Iterator[Conflict]:
    """Yields the conflicts with later views."""
    for last in end.last_views:
        yield from _second_primary(end, last)
        yield from _left_behind(end, last)


def _second_primary(end: End, last: LastView) -> Iterator[Conflict]:
    view, names = last.spans[0].view, {span.log.name for span in last.alive}
    for number, spans in end.views[last.group].items() if names else ():
        for later in {span.view: span for span in reversed(spans)}.values() if number > view.id else ():
            if lacking := [span for span in last.alive if span.log.name not in later.view.members]:
                who, many = enumerated((span.log for span in lacking), "and"), len(lacking) > 1
                sentence: Words = [f"{later.log.name} installs {later.view} (", Line(later.first), f"), but {who} "]
                sentence += [f"{'are' if many else 'is'} still in {view} (", Line(lacking[0].first)]
                sentence += ["), and no view that continues that one leads there"]
                unless = f"{who} {'have' if many else 'has'} failed or left"
                yield Conflict("PrimaryComponentMembership", last.group, sentence, unless)
                return


def _left_behind(end: End, last: LastView) -> Iterator[Conflict]:
    """A survivor has delivered or multicast a message without which another has gone to a view with both of them."""
    compared = set[tuple[View, frozenset[int]]]()
    for ahead in last.ahead(last.alive):
        assert isinstance(ahead.end, Installed), "it has gone to another view"
        has = frozenset(ahead.delivered)
        if (ahead.end.view, has) in compared:
            continue
        compared.add((ahead.end.view, has))
        for span in (span for span in last.alive if span.log.name in ahead.end.view.members):
            rules = [("VirtualSynchrony", "delivers", span.delivered, span.log.delivered)]
            rules += [] if end.ending.lossy else [("Atomicity", "multicasts", span.sent, span.log.sent)]
            for guarantee, does, messages, column in rules:
                if not has.issuperset(messages):
                    m = next(m for m in messages if m not in has)
                    sentence: Words = [
                        f"{span.log.name} {does} ",
                        *mention(column, m),
                        f" in view {span.view.id}, but ",
                    ]
                    sentence += [f"{ahead.log.name} goes from that view to {ahead.end.view} (", Line(ahead.last)]
                    sentence += [") without having delivered it"]
                    yield Conflict(guarantee, last.group, sentence, one_has_failed([span.log]))
