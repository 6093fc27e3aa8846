"""Writes the steps of watermarks for TraceWatermarks, for each watermark separately.

Spec: TraceWatermarks.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import SiteNames
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    record,
    voters_of,
    what_is_wrong,
)


class _View(NamedTuple):
    system: str
    id: int
    sites: tuple[str, ...]
    voters: tuple[str, ...]


class _Step(NamedTuple):
    """One recorded step of Watermarks.

    ``v`` has its argument and ``value`` its result, each by the watermark's name.
    """

    number: int
    fields: dict[str, Any]
    v: Mapping[str, int]
    value: Mapping[str, int]


@contextlib.contextmanager
def _reading(number: int) -> Iterator[None]:
    try:
        yield
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        raise InputError(f"line {number} is not a valid step of watermarks: {what_is_wrong(error)}") from error


def _start_of(line: Line) -> str:
    return f"{line['node']} {line['start']}"


def _view_of(line: Line) -> _View:
    view = line["arguments"]["view"]
    return _View(line["arguments"]["system"], int(view["id"]), tuple(view["sites"]), tuple(voters_of(view)))


def _notation(name: str, values: Sequence[int]) -> str:
    """Returns a note on one watermark, for the report of a rejection.

    The note names the watermark, and explains TLC's numbers for its values. TLC gets the rank of each value among the
    sorted `values`, and not the value itself.
    """
    renumbered = [f"{rank} for {value}" for rank, value in enumerate(values) if rank != value]
    shown = f" TLC has the ranks of its values, such as {', '.join(renumbered[-3:])}." if renumbered else ""
    return f"The watermark is {name!r}.{shown}"


class _Run:
    """The steps of Watermarks that all nodes of one trace have taken."""

    def __init__(self, lines: Sequence[tuple[int, Line]]) -> None:
        self._names = SiteNames()
        self._views: dict[_View, int] = {}
        self._starts: dict[tuple[str, str], str] = {}  # by system and site
        self._current: dict[str, _View] = {}  # by start
        self.steps: list[_Step] = []
        for number, line in lines:
            with _reading(number):
                if line["action"] == "Watermarks!Enter":
                    self._views.setdefault(view := _view_of(line), len(self._views) + 1)
                    self._starts[view.system, line["site"]] = _start_of(line)
        for number, line in lines:
            with _reading(number):
                fields, v = self._arguments(line)
                fields |= {"action": f'"{line["action"]}"', "n": self._names(_start_of(line))}
                v, value = ({name: int(x) for name, x in each.items()} for each in (v, line["variables"]["value"]))
                self.steps.append(_Step(number, fields, v, value))

    def of_watermark(self, name: str) -> Steps:
        """Returns the steps in TLA+, reduced to the one watermark ``name``.

        The watermark's values are too large for TLC's integers, so each value is replaced by its rank.
        """
        own = [step for step in self.steps if name in step.v or "trusted" not in step.fields]
        values = sorted({0, *(each.get(name, 0) for step in own for each in (step.v, step.value))})
        rank = {value: place for place, value in enumerate(values)}
        steps = [
            (
                step.number,
                record(step.fields | {"v": rank[step.v.get(name, 0)], "value": rank[step.value.get(name, 0)]}),
            )
            for step in own
        ]
        views = ", ".join(self._nodes(view, view.sites) for view in self._views)
        return Steps(
            prologue=f"views |-> <<{views}>>",
            names=self._names.numbers,
            steps=steps,
            notation=_notation(name, values),
        )

    def _arguments(self, line: Line) -> tuple[dict[str, Any], Mapping[str, int]]:
        arguments = line["arguments"]
        match line["action"]:
            case "Watermarks!Restart":
                return {}, arguments["stored"]
            case "Watermarks!Adopt":
                return {}, arguments["v"]
            case "Watermarks!Enter":
                view = self._current[_start_of(line)] = _view_of(line)
                earlier = (k for each, k in self._views.items() if each.system == view.system and each.id < view.id)
                return {"k": self._views[view], "earlier": f"{{{', '.join(map(str, earlier))}}}"}, {}
            case "Watermarks!Complete":
                view = self._current[_start_of(line)]
                trusted = [s for s in view.sites if s in arguments["old"] or (view.system, s) not in self._starts]
                fields = {"trusted": self._nodes(view, trusted), "voters": self._nodes(view, view.voters)}
                return fields | {"votersMin": int(arguments["voters_min"])}, {arguments["name"]: arguments["v"]}
        raise ValueError(line["action"])

    def _nodes(self, view: _View, sites: Sequence[str]) -> str:
        return self._names.set(self._starts.get((view.system, site), site) for site in sites)


def _steps(trace: Sequence[Line]) -> list[Steps]:
    run = _Run(actions(trace, ("Watermarks",), "site"))
    names = {name for step in run.steps for name in (*step.v, *step.value)}
    return [run.of_watermark(name) for name in sorted(names) or [""]]


TRACE_WATERMARKS: Final = Writer(
    module="TraceWatermarks",
    steps=_steps,
    constants={"Node": "RecordedProcesses", "Durable": "RecordedProcesses"},
    replaced={"Voters": "RecordedVoters", "VotersMin": "RecordedVotersMin"},
    values={"Block": 1},
    view="Position",
    counter="place",
    counts_per_line=2,
)
