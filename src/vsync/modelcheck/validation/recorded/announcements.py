"""Translates the announcements of nodes into TLA+ for TraceAnnouncements, for each run of a node separately.

Each announcement is written together with what the node knew at that moment, according to its other steps.

Spec: TraceAnnouncements.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.lifecycle import hellos_in
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    counts,
    function_of,
    quoted,
    record,
    set_of,
    what_is_wrong,
)
from vsync.traces.calls import ANNOUNCE


def _steps(trace: Sequence[Line]) -> list[Steps]:
    starts: defaultdict[tuple[str, int], _Start] = defaultdict(_Start)
    if not any(line.get("action") == ANNOUNCE for line in trace):
        return []
    for number, line in actions(trace, ("Lifecycle", "Watermarks", "TraceAnnouncements"), "node"):
        try:
            starts[line["node"], line["start"]].take(number, line)
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            raise InputError(f"line {number} is not a valid step of a node: {what_is_wrong(error)}") from error
    return [Steps(prologue='of |-> "announcements"', steps=start.steps) for start in starts.values()]


class _Start:
    """Collects the announcements that a node has sent during one run, from its launch until it stopped.

    An announcement is checked only if the trace also has the lifecycle steps of that run.
    """

    def __init__(self) -> None:
        self.steps: list[tuple[int, str]] = []
        self._number, self._attempt = 0, ""
        self._listed: set[int] = set()
        self._known: set[int] = set()  # the other nodes in any list of nodes that this node has had
        self._view: set[int] = set()  # the nodes of the view in which its site announces the watermarks
        self._offered: dict[int, str] = {}  # by node, the attempt that this node has invited or admitted
        self._is_invited = False

    def take(self, number: int, line: Line) -> None:
        arguments = line["arguments"]
        if line["action"].startswith("Lifecycle!"):
            self._follow(line)
        elif line["action"] == "Watermarks!Enter":
            self._view = {int(site.partition(".")[0]) for site in arguments["view"]["sites"]}
        elif line["action"] == ANNOUNCE and self._attempt:
            self.steps.append((number, self._announcement(line)))

    def _follow(self, line: Line) -> None:
        variables = line["variables"]
        self._number, listed = int(variables["context"]["number"]), variables["disk"]["list"]
        if listed:
            self._listed = {*listed["voters"], *listed["learners"], *listed["others"]}
        else:
            self._listed = {*range(1, variables["context"]["founders"] + 1)}
        self._known |= self._listed - {self._number}
        if variables["attempt"]["name"] != self._attempt:
            self._attempt, self._offered, self._is_invited = variables["attempt"]["name"], {}, False
            self._view = set()
        self._is_invited |= line["action"] == "Lifecycle!Pledge"
        if line["action"] in ("Lifecycle!Invite", "Lifecycle!Grant"):
            self._offered |= {hello["node"]: hello["attempt"] for hello in hellos_in(line)}

    def _announcement(self, line: Line) -> str:
        offers = {
            int(node): attempt
            for node, (attempt, incarnation) in line["arguments"]["offers"].items()
            # An invitation has the incarnation 1. It names the inviter too, and those who take it repeat it.
            if incarnation > 1 or not (self._is_invited or int(node) == self._number)
        }
        return record(
            {
                "n": self._number,
                "listed": _nodes(self._listed),
                "known": _nodes(self._known),
                "view": _nodes(self._view),
                "offered": _attempts(self._offered),
                "offers": _attempts(offers),
                "unconnected": _nodes(line["arguments"]["unconnected"]),
                "recipients": counts(line["recipients"]),
            }
        )


def _nodes(numbers: Iterable[int]) -> str:
    return set_of(str(int(number)) for number in sorted(numbers))


def _attempts(by_node: Mapping[int, str]) -> str:
    return function_of({int(node): quoted(attempt) for node, attempt in sorted(by_node.items())})


TRACE_ANNOUNCEMENTS: Final = Writer(module="TraceAnnouncements", steps=_steps, constants={})
