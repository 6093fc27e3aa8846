"""Describes the steps of a failing run (see ``journal_steps``), and selects those that a short report shows."""

from __future__ import annotations

import re
import traceback
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import groupby
from pathlib import Path
from typing import Final

import attrs

from vsync.check.narration import Sentence, listed
from vsync.check.narration.names import node_name
from vsync.check.narration.steps import ToldStep
from vsync.files.own_source import is_application
from vsync.node.client.journal_format import Entry, Opened
from vsync.node.values import calls
from vsync.testing.failures import summary_of
from vsync.testing.journal_steps import Detail, in_order, printable, recorded_steps
from vsync.testing.players.reader import Reader
from vsync.testing.timeline import Cut, Timeline
from vsync.tools.request_text import CHARACTERS_MAX
from vsync.traces.format import Divergence, Fault

STEPS_OF_A_KIND: Final = 10
"""A short timeline has the last so many faults, views and calls."""
STEPS_MIN: Final = 30
"""If those are fewer than this, it is filled up from the end."""
VALUE_CHARACTERS: Final = 40

_CALL_WITH_KEY: Final = re.compile(r"""calls [^ (]+\((?P<key>"[^"]+"|\d+)[,)]""")
_OPENED: Final = Entry(0, Opened("", "", {}, calls.About(0, (), (), {}), clock=0, date=None))
"""The first entry of a journal whose times are those of the simulation."""


def faults_of(timeline: Timeline, error: BaseException) -> list[Fault]:
    """Return the faults of a run, and its failure as the last."""
    faults: list[tuple[float, Sentence]] = []
    for at, what in timeline.faults:
        faults += [(at, each) for each in (_partitions(what.pairs) if isinstance(what, Cut) else [what])]
    failure = Sentence(("the run",), "fails", f"with {summary_of(error)}")
    if timeline.failed_node is not None:
        frames = [each for each in traceback.extract_tb(error.__traceback__) if is_application(each.filename)]
        line = f" ({Path(frames[-1].filename).name}:{frames[-1].lineno})" if frames else ""
        failure = Sentence((node_name(timeline.failed_node),), "raises", summary_of(error) + line)
    faults.append((timeline.seconds, failure))
    return [(at, each.subjects, each.verb, each.rest) for at, each in faults]


def steps_of(
    timeline: Timeline,
    journals: Iterable[Sequence[Entry]],
    error: BaseException,
    *,
    with_bodies: bool,
    is_brief: bool = True,
) -> list[ToldStep]:
    """Return the steps of a run. Its journals, if it has any, have more than its timeline."""
    journals = journals or [[_OPENED, *entries] for entries in timeline.journals()]
    detail = Detail(with_bodies=with_bodies, characters_max=VALUE_CHARACTERS if is_brief else CHARACTERS_MAX)
    told = [recorded_steps(Reader(entries, compares=False), detail) for entries in journals]
    return [*in_order(told, faults_of(timeline, error))]


def all_lines(steps: Iterable[ToldStep]) -> list[str]:
    """Return each step as text."""
    return [printable(margin + told.text + place) for step in steps for margin, told, place in step.rows()]


def short_lines(steps: Sequence[ToldStep], divergence: Divergence | None = None) -> list[str]:
    """Return the last faults, views and calls as text, and say which of those are left out between them.

    Simply taking the last steps would show only calls, of which a busy application makes thousands after a fault.
    If replicas have diverged, the timeline leads up to that, and has only the failure after it.
    """
    blamed = {number for number, _ in divergence.steps} if divergence else set()
    steps = [*_main_steps(steps, blamed)]
    places_blamed = [place for place, step in enumerate(steps) if step.number in blamed]
    kinds = [step.source.kind for step in steps[: max(places_blamed, default=len(steps)) + 1]]
    kept = {*places_blamed, len(steps) - 1}
    for kind in {*kinds}:
        kept.update([place for place, each in enumerate(kinds) if each == kind][-STEPS_OF_A_KIND:])
    # The call just before a fault is often the one that the fault has interrupted.
    kept.update([place - 1 for place in kept if 0 < place < len(kinds) and kinds[place] == "fault"])
    if not blamed:
        kept.update(_suspect_calls(steps))
        for place in reversed(range(len(steps))):
            if len(kept) >= STEPS_MIN:
                break
            kept.add(place)

    lines = []
    for is_kept, places in groupby(range(len(steps)), kept.__contains__):
        stretch = [steps[place] for place in places]
        if is_kept or len(stretch) == 1:
            lines += all_lines(stretch)
        else:
            counts = Counter(step.source.kind for step in stretch)
            parts = [f"{number:,} {kind}{'s' * (number > 1)}" for kind, number in counts.items()]
            lines.append(f"{'...':>4}  ({listed(parts)})")
    return lines


def _suspect_calls(steps: Sequence[ToldStep]) -> list[int]:
    """Return the places of the calls that may have collided. A race often lies long before the check that fails.

    Those are the first and the last calls with a key, or first argument, that several processes use. If the error
    names such a key, or else the last call of the failing node has one, only that counts.
    """
    keys: dict[int, str] = {}
    callers: defaultdict[str, set[str]] = defaultdict(set)
    failure = steps[-1].sentences[0].text if steps else ""
    last_key = ""
    for place, step in enumerate(steps):
        told = step.sentences[0]
        if step.source.kind == "call" and (call := _CALL_WITH_KEY.search(told.text)):
            keys[place] = call["key"].strip('"')
            callers[keys[place]].add(told.process)
            if failure.startswith(f"{told.process} "):
                last_key = keys[place]
    shared = {key for key in callers if len(callers[key]) > 1}
    named = {key for key in shared if re.search(rf"(?<![\w:]){re.escape(key)}(?!\w)", failure)}
    suspects = named or (shared & {last_key}) or shared
    places = [place for place, key in keys.items() if key in suspects]
    return places[: STEPS_OF_A_KIND // 2] + places[-STEPS_OF_A_KIND:]


def _main_steps(steps: Sequence[ToldStep], blamed: Collection[int]) -> Iterator[ToldStep]:
    """Yield the faults, each view at the first process that installs it, and each call with a note of its reply.

    Of the other steps, such as deliveries, there are only those whose numbers are ``blamed``.
    """
    replies = {step.source.request: step for step in steps if step.source.kind == "reply"}
    views: set[str] = set()
    for step in steps:
        if step.source.kind == "call" and (reply := replies.get(step.source.request)):
            yield attrs.evolve(step, place=f"{reply.sentences[0].drawn[0]['label']} in step {reply.number}")
        elif step.source.kind == "call":
            yield attrs.evolve(step, place="no reply" * step.source.needs_reply)
        elif step.source.kind in ("fault", "view") and step.words not in views:
            views.update([step.words] if step.words.startswith("installs") else ())
            yield step
        elif step.number in blamed:
            yield step


def _partitions(pairs: set[tuple[int, int]]) -> Iterator[Sentence]:
    """Yield few sentences that name all links that are cut, such as "n3 is partitioned from n1 and n2"."""
    both_ways = {(p, q) for p, q in pairs if (q, p) in pairs}
    for left, verb, words in ((both_ways, "is", "partitioned from"), (pairs - both_ways, "loses", "all packets to")):
        while left:
            peers = {p: sorted(q for source, q in left if source == p) for p, _ in sorted(left)}
            most = max(peers.values(), key=len)
            side = [p for p in peers if peers[p] == most]
            yield Sentence(tuple(map(node_name, side)), verb, f"{words} {listed([*map(node_name, most)])}")
            left = {(p, q) for p, q in left if p not in side and not (p in most and q in side)}
