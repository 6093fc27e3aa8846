"""Limits TLC's constants to the sites, processes and groups that are alive in one piece of a trace.

Most actions build a function over all processes. If that meant all processes that a run has ever had, the cost of each
step would grow with the length of the run. So each piece has its own *scope*, a set of names.

A name enters the scope with the first piece that mentions it. It leaves when the Trace module says that it has ended,
and no later line mentions it. So if a line wrongly brings an ended process back, that process is still in the scope,
and the specification rejects the line as it would in a short trace.

Between two pieces, each function in TLC's state is adapted to the new scope. That needs no knowledge of the variables.
As long as names are still to come, the scope has a *spare* name that no line mentions, and each new name starts with
the spare's values.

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
"""A piece ends when this many names have had their last mention in it. More would cost more than another run of TLC."""
SITE_WEIGHT: Final = 6
"""How many names a site counts as, for `ENDS_MAX`.

A site costs more than a process or a group, because TLC's state has channels and counts for each pair of sites.
"""
PIECE_LINES_MIN: Final = 500
_DEPARTED: Final = "departed"
"""The name of a variable of Groups, and of a field of its packets, that lists departed processes.

TLC looks up the site of each process in that list, so a process that leaves the scope must be removed from the list.
"""


class Lifetimes:
    """Knows the first and the last recorded step that mention each site, process and group.

    A mention of a process also counts as a mention of its site.
    """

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
        """Returns the index at which a piece that begins at the step `start` has to end at the latest.

        The limit prevents too many ended sites, processes and groups from piling up in one piece, where they slow TLC
        down.
        """
        place = bisect_left(self._ends, start) + ENDS_MAX
        if place >= len(self._ends):
            return self._length
        end = max(self._ends[place], start + PIECE_LINES_MIN)
        return end if end + PIECE_LINES_MIN <= self._length else self._length

    def scope(self, start: int, end: int, unended: Collection[int]) -> Scope:
        """Returns the sites, processes and groups that TLC needs to replay the steps from index `start` up to `end`.

        `unended` are the names that were still alive at the end of the previous piece. They stay even if no step
        mentions them.
        """
        mentioned = {name for name, first in self._first.items() if first < end and self._last[name] >= start}
        spares = {kind_of(name).value for name, first in self._first.items() if first >= end}
        return _with_sites(mentioned | spares | (self._first.keys() & unended))


def fitted(state: str, before: Scope, after: Scope) -> str:
    """Adapts the text of a TLC `state` to another set of sites, processes and groups, for the next piece of a trace.

    `before` is the old set and `after` the new one. Each function over the old names gets the new domain. A variable
    that is a set of names loses the names that are dropped.
    """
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
    """Writes `value` in TLA+, and gives each function in it a new domain if `domains` has one for its old domain.

    `gone` are the names that have been dropped. A new name gets the value of the spare name, which no step mentions.
    """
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
