"""Writes the steps of the members of logged services for ``TraceDurability``, for each service separately.

The steps are recorded in the shape of the specification. What remains is to number the nodes in the order of their
addresses.

Spec: TraceDurability.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import Names, SiteNames
from vsync.modelcheck.validation.recorded.packed import Packed
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    record,
    set_of,
    truth,
    what_is_wrong,
)

_Numbered = tuple[int, Line]
_Convert = Callable[[Any], object]
_MISTAKES: Final = (KeyError, TypeError, ValueError, AttributeError)
_RENAMED: Final = {"listing": "list", "had_logs": "hadLogs"}
"""The arguments whose names in the specification differ."""


def _steps(trace: Sequence[Line]) -> list[Steps]:
    services: dict[str, list[_Numbered]] = defaultdict(list)
    number, parts = 0, []
    try:
        for number, line in actions(trace, ("Durability",), "node"):
            services[line["variables"]["service"]].append((number, line))
        for lines in services.values():
            # The first pass finds the nodes. Their numbers must preserve their order, which breaks ties between logs.
            first = _Service()
            for number, line in lines:  # noqa: B007  (the error names the line)
                first.step(line)
            service = _Service(sorted(first.nodes.numbers))
            steps = Packed((place, service.step(line)) for place, line in lines)
            parts.append(
                Steps(
                    prologue='of |-> "a service"',
                    names=service.nodes.numbers,
                    steps=steps,
                )
            )
    except _MISTAKES as error:
        raise InputError(f"line {number} is not a step of Durability: {what_is_wrong(error)}") from None
    return parts


class _Service:
    """Translates the recorded steps of the members of one logged service into TLA+."""

    def __init__(self, nodes: Iterable[str] = ()) -> None:
        self.nodes = SiteNames()
        self.nodes.set(nodes)
        self._starters = Names()
        counts: dict[str, _Convert] = {"starts": _number, "view": _number, "updates": _number}
        self._arguments: dict[str, dict[str, _Convert]] = {
            "Open": {"mark": self._mark},
            "Retry": {},
            "Restart": {"survey": self._survey, "starter": self._starter},
            "Claim": {"known": _known},
            "Join": {"mark": self._mark},
            "Compare": {"known": _known, "had_logs": truth},
            "Admit": {},
            "Install": {"view": _number, "nodes": self.nodes.sequence, "listing": self._listing},
            "Apply": {"count": _number},
            "BeginEra": {"era": _number, "starter": self._starter},
            "BeginLogging": {
                "starts": _number,
                "starter": self._starter,
                "view": _number,
                "nodes": self.nodes.sequence,
            },
            "Relist": {},
            "BeginWrite": {},
            "EndWrite": {},
            "Raise": {"listing": self._listing, "logged": self.nodes.set},
            "Cover": {"listing": self._listing},
            "Acknowledge": counts,
            "Remove": {"m": self.nodes, "copies": self._copies},
            "Promote": {"copies": self._copies, "waited": truth},
        }
        self._source = counts | {"starter": self._starter}

    def step(self, line: Line) -> str:
        """Return a step as a TLA+ record with its action, its node and its arguments.

        The field ``after`` has the variables after the step.
        """
        name = line["action"].partition("!")[2]
        if name not in self._arguments:
            raise ValueError(line["action"])
        fields = {"action": f'"Durability!{name}"', "n": self.nodes(line["node"])}
        arguments = line["arguments"]
        if name == "Raise" and not arguments.get("know_eras", True):
            # In a trace up to 0.12.0, a group with a member that knew no eras covered its view without beginning one.
            arguments = {**arguments, "listing": {**arguments["listing"], "era": 0}}
        for argument, convert in self._arguments[name].items():
            fields[_RENAMED.get(argument, argument)] = convert(arguments[argument])
        if name not in ("Remove", "Promote"):
            marks = dict.fromkeys(("log", "replica", "writing"), self._mark)
            positions = dict.fromkeys(("surveyed", "raising", "covered"), _position)
            others = {"phase": _text, "fate": _text, "knownHolders": self._known_holders, "replied": _number}
            fields["after"] = _record(line["variables"], marks | positions | others)
        return record(fields)

    def _starter(self, name: str) -> int:
        return self._starters(name) if name else 0

    def _mark(self, mark: Line) -> str:
        return _record(
            mark,
            self._source,
            nodes=self.nodes.sequence,
            holders=self.nodes.set,
            era=_number,
            restarts=self._sources,
            covered=_position,
            knownHolders=self._known_holders,
            damaged=truth,
            short=truth,
        )

    def _known_holders(self, known: Line) -> str:
        return _record(known, {}, era=_number, version=_number, nodes=self.nodes.set)

    def _sources(self, sources: Sequence[Line]) -> str:
        return f"<<{', '.join(_record(source, self._source, sufficed=truth) for source in sources)}>>"

    def _listing(self, listing: Line) -> str:
        roles = dict.fromkeys(("listed", "named", "learners", "nonVoters"), self.nodes.set)
        return _record(listing, roles, version=_number, era=_number, strict=truth)

    def _copies(self, copies: Line) -> str:
        nodes = dict.fromkeys(("states", "latest", "holders", "listed"), self.nodes.set)
        return _record(copies, nodes, logged=truth, strict=truth)

    def _survey(self, survey: Line) -> str:
        return _record(
            survey,
            {"marks": self._marks_by_node, "list": self._listing},
            known=_known,
            running=self.nodes.set,
            waited=truth,
            forced=truth,
            clock=_clock,
        )

    def _marks_by_node(self, marks: Line) -> str:
        return set_of(f"<<{self.nodes(node)}, {self._mark(mark)}>>" for node, mark in marks.items())


def _record(value: Line, fields: dict[str, Any], **more: _Convert) -> str:
    return record({name: convert(value[name]) for name, convert in (fields | more).items()})


def _known(known: Line) -> str:
    return _record(known, {}, view=_position, starts=_number, doubted=_position, era=_number)


def _position(pair: Sequence[int]) -> str:
    starts, view = pair
    return f"<<{_number(starts)}, {_number(view)}>>"


def _number(value: int) -> int:
    if type(value) is not int or not 0 <= value < 1 << 31:  # the range of TLC's integers
        raise ValueError(value)
    return value


def _clock(seconds: int) -> int:
    return -_number(-seconds) if seconds < 0 else _number(seconds)


def _text(value: str) -> str:
    if value and not value.replace(" ", "").isalpha():
        raise ValueError(value)
    return f'"{value}"'


TRACE_DURABILITY: Final = Writer(
    module="TraceDurability", steps=_steps, constants={"Node": "RecordedProcesses"}, view="Position"
)
