"""Keeps TLC's constants down to the sites, processes and groups that are alive in one piece of a trace.

Most actions build a function over all processes. If those were all that a run has ever had, each step would cost by the
length of the run. So each piece has its own *scope*. A name enters it with the first piece that mentions it. It leaves
when the Trace module says that it has ended, and no later line mentions it. A line that brings an ended process back
therefore keeps it in the scope, and the specification rejects that line as it would in a short trace.

Between two pieces, each function in the state is fitted to the new scope. That needs no knowledge of the variables:
while names are still to come, the scope has a *spare* one that no line mentions, and a new name gets its values.

Spec: RecordedTraces.
"""

from __future__ import annotations

import json
from bisect import bisect_left
from collections.abc import Collection, Mapping
from typing import Final

from vsync.modelcheck.tla.values import Function, Value, read_value
from vsync.modelcheck.validation.recorded.numbering import NUMBER, Kind, kind_of, of_kind, site_of
from vsync.modelcheck.validation.recorded.writing import Steps, function_of, record, set_of, truth

Scope = frozenset[int]

ENDS_MAX: Final = 70
"""A piece is cut when so many names have had their last line in it. More would cost more than starting TLC again."""
SITE_WEIGHT: Final = 6
"""A site counts as so many, because there are channels and counts for each pair of sites."""
PIECE_LINES_MIN: Final = 500
_DEPARTED: Final = "departed"
"""A variable of Groups, and a field of its packets. TLC asks for the site of each process in it."""


class Lifetimes:
    """The first and the last step that mention each name. To mention a process is to mention its site."""

    def __init__(self, steps: Steps) -> None:
        names = set(steps.names.values())
        self._first = dict.fromkeys(steps.initial, 0)
        self._last = dict(self._first)
        self._length = len(steps.steps)
        for index, (_, text) in enumerate(steps.steps):
            for name in _with_sites(names.intersection(map(int, NUMBER.findall(text)))):
                self._first.setdefault(name, index)
                self._last[name] = index
        self._ends = sorted(
            last for name, last in self._last.items() for _ in range(SITE_WEIGHT if kind_of(name) is Kind.SITE else 1)
        )

    def cut_after(self, start: int) -> int:
        """Returns where a piece that begins with this step has to end at the latest."""
        place = bisect_left(self._ends, start) + ENDS_MAX
        if place >= len(self._ends):
            return self._length
        end = max(self._ends[place], start + PIECE_LINES_MIN)
        return end if end + PIECE_LINES_MIN <= self._length else self._length

    def scope(self, start: int, end: int, unended: Collection[int]) -> Scope:
        """Returns the scope of the steps from `start` up to `end`. `unended` are the names that TLC still needs."""
        mentioned = {name for name, first in self._first.items() if first < end and self._last[name] >= start}
        spares = {kind_of(name).value for name, first in self._first.items() if first >= end}
        return _with_sites(mentioned | spares | (self._first.keys() & unended))


def fitted(state: str, before: Scope, after: Scope) -> str:
    """Returns a state of TLC for another scope. A variable that is a set of names loses those that leave."""
    if before == after:
        return state
    domains = {frozenset(of_kind(before, kind)): of_kind(after, kind) for kind in Kind}
    variables, gone = {}, before - after
    for name, value in read_value(state).items():
        if name == _DEPARTED:
            value = Function({site: processes - gone for site, processes in value.items()})
        variables[name] = _text(value - gone if isinstance(value, frozenset) else value, domains, gone)
    return record(variables)


def _text(value: Value, domains: Mapping[frozenset[Value], list[int]], gone: Scope) -> str:
    """A value in TLA+, in which each function over one of the old `domains` has the new one."""
    match value:
        case bool():
            return truth(value)
        case tuple():
            return f"<<{', '.join(_text(each, domains, gone) for each in value)}>>"
        case frozenset():
            return set_of(sorted(_text(each, domains, gone) for each in value))
        case Function():
            texts = {
                key: _text(each - gone if key == _DEPARTED else each, domains, gone) for key, each in value.items()
            }
            if all(isinstance(key, str) for key in texts):
                return record({str(key): text for key, text in texts.items()})
            domain = domains.get(frozenset(texts))
            if domain is None:
                return function_of({_text(key, domains, gone): text for key, text in texts.items()})
            return function_of({name: texts.get(name) or texts[kind_of(name).value] for name in domain})
    return json.dumps(value)


def _with_sites(names: set[int]) -> Scope:
    return frozenset(names.union(site_of(name) for name in names if kind_of(name) is Kind.PROCESS))
