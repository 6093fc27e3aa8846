"""Conflicts between a survivor and the views that others have installed after its last one.

Spec: Survivors (PrimaryComponentMembershipAtEnd, VirtualSynchronyAtEnd, AtomicityAtEnd).
"""

from bisect import bisect_right
from collections.abc import Iterator

from vsync.check.survivors.end import Conflict, End, LastView, Line, Words, enumerated, mention, one_has_failed
from vsync.traces.format import Installed, View


def conflicts(end: End) -> Iterator[Conflict]:
    """Yields the conflicts between the survivors of a view and the later views that other processes have installed."""
    for last in end.last_views:
        yield from _second_primary(end, last)
        yield from _left_behind(end, last)


def _second_primary(end: End, last: LastView) -> Iterator[Conflict]:
    """Yields a conflict if a later view omits survivors of the view `last`, so that both sides would continue as
    primary.

    No conflict is reported if the logs may have lost lines that explain the later view: the survivor's leave, or the
    views in between.
    """
    lacking_views = end.ending.lacking_views
    alive = [span for span in last.alive if span.log.name not in lacking_views]
    if not alive:
        return
    view = last.spans[0].view
    numbers = end.numbers[last.group]
    for place in range(bisect_right(numbers, view.id), len(numbers)):
        first_of_each_view = {span.view: span for span in reversed(end.views[last.group][numbers[place]])}
        for later in first_of_each_view.values():
            if not lacking_views.isdisjoint(later.view.members):
                return
            if lacking := [span for span in alive if span.log.name not in later.view.members]:
                who = enumerated((span.log for span in lacking), "and")
                are, have = ("are", "have") if len(lacking) > 1 else ("is", "has")
                sentence: Words = [f"{later.log.name} installs {later.view} (", Line(later.first), f"), but {who} "]
                sentence += [f"{are} still in {view} (", Line(lacking[0].first)]
                sentence += ["), and no view that continues that one leads there"]
                yield Conflict("PrimaryComponentMembership", last.group, sentence, f"{who} {have} failed or left")
                return


def _left_behind(end: End, last: LastView) -> Iterator[Conflict]:
    """Yields a conflict for each survivor that cannot follow the others into their next view.

    Suppose that the survivor p has delivered or multicast m, and that q has gone on to a view with p without delivering
    m. If p installed that view, the two would disagree about the messages of the old view.
    """
    compared = set[tuple[View, frozenset[int]]]()  # processes with the same next view and messages are compared once
    for ahead in last.ahead(last.alive):
        assert isinstance(ahead.end, Installed), "it has gone to another view"
        next_view, has = ahead.end.view, frozenset(ahead.delivered)
        if (next_view, has) in compared:
            continue
        compared.add((next_view, has))
        for span in last.alive:
            if span.log.name not in next_view.members:
                continue
            rules = [("VirtualSynchrony", "delivers", span.delivered, span.log.delivered)]
            if not end.ending.lossy:
                rules.append(("Atomicity", "multicasts", span.sent, span.log.sent))
            for guarantee, does, messages, column in rules:
                if not has.issuperset(messages):
                    m = next(m for m in messages if m not in has)
                    sentence: Words = [f"{span.log.name} {does} ", *mention(column, m), f" in view {span.view.id}, "]
                    sentence += [f"but {ahead.log.name} goes from that view to {next_view} (", Line(ahead.last)]
                    sentence += [") without having delivered it"]
                    yield Conflict(guarantee, last.group, sentence, one_has_failed([span.log]))
