"""Finds the names that a trace has for its processes, groups and messages, such as alpha for 1.1.1."""

import re
from collections import Counter
from collections.abc import Iterable
from itertools import count, pairwise
from typing import Any, Final, TypeVar

import attrs

from vsync.check.explanations.explain import Explanation
from vsync.check.file_check import FileCheck
from vsync.check.narration import Names
from vsync.check.show.parts.outline import SENT, Outline
from vsync.traces.format import GROUP_NAME, NAMES, Header, Installed, Multicasted, ServiceEvent

E = TypeVar("E", bound=ServiceEvent)

OF_NODES: Final = "vsync node"
"""The source of a trace of whole nodes, real or simulated."""
NAME_CHARACTERS_MAX: Final = 24
_ADDRESS: Final = re.compile(r"\bg?\d+\.\d+\.\d+(?::\d+(?:\+\d+)?)?")
_PROCESS: Final = re.compile(r"(?P<site>\d+)\.(?P<incarnation>\d+)(?P<number>\.\d+|)")


class MessageNames:
    """Calls a simulated message by its text, such as m1, if that is short and no other message has it."""

    def __init__(self, names: Names) -> None:
        self._names, self._taken = names, set[str]()

    def learn(self, message: str, text: object) -> None:
        """Takes a multicast."""
        if isinstance(text, str) and 0 < len(text) <= NAME_CHARACTERS_MAX and text not in self._taken:
            self._taken.add(text)
            self._names.known[message] = text


def given_names(header: Header) -> dict[str, str]:
    """Returns the names in a header, by identifier."""
    names = header.configuration.get(NAMES)
    return {identifier: str(name) for identifier, name in names.items()} if isinstance(names, dict) else {}


def group_names(checked: FileCheck) -> Names:
    """Returns the names of the groups alone, for a report that calls all else by its identifier."""
    return _groups_of_nodes(Outline.of_file(checked)) if checked.header.source.startswith(OF_NODES) else Names()


def _groups_of_nodes(outline: Outline) -> Names:
    """Returns the names that nodes have written into their installs. Those of 0.14.0 and earlier have written none."""
    installs = sorted(line for line, event in outline.rare.items() if isinstance(event, Installed))
    given = {
        event.line: (str(fields["group"]), str(fields[GROUP_NAME]))
        for event, fields in outline.read(installs)
        if fields and "group" in fields and GROUP_NAME in fields
    }
    groups = dict(given.values())
    has_namesakes = len({*groups.values()}) < len(groups)  # only they need the causal order, which is slow to find
    names = Names()
    for line in outline.causally_sorted(given) if has_namesakes else given:
        names.add_group(*given[line])
    return names


def names_in(header: Header, outline: Outline) -> Names:
    """Returns the names for a trace that is not replayed. The messages of nodes are m1, m2 and so on."""
    names = Names(given_names(header), by_node=header.source.startswith(OF_NODES))
    if names.by_node:
        names.known |= _groups_of_nodes(outline).known
    messages, numbers = MessageNames(names), count(1)
    if not (names.known or names.by_node):
        return names
    events = outline.rare | {event.line: event for event in outline.events(outline.of_kind(SENT, outline.lines))}
    for event in map(events.__getitem__, outline.causally_sorted(events) if names.by_node else sorted(events)):
        if isinstance(event, Multicasted):
            messages.learn(event.message, f"m{next(numbers)}" if names.by_node else event.payload)
    return names


def successors_among(processes: Iterable[str], names: Names) -> dict[str, str]:
    """Returns for each process the one that takes over its name after a restart, such as 2.2.1 for 2.1.1."""
    if not names.by_node:
        return {}
    addresses = [found for found in map(_PROCESS.fullmatch, processes) if found]
    addresses.sort(key=lambda address: (address["site"], address["number"], int(address["incarnation"])))
    return {
        earlier.string: later.string
        for earlier, later in pairwise(addresses)
        if earlier.group("site", "number") == later.group("site", "number")
    }


def named(explanation: Explanation, names: Names) -> Explanation:
    """Returns an explanation with names in place of addresses. An address stays if it tells two things apart."""
    addresses = {*_ADDRESS.findall(repr(explanation))}
    uses = Counter(names.of_all(addresses))

    def substituted(text: str) -> str:
        return _ADDRESS.sub(lambda found: name if uses[name := names.of(found[0])] == 1 else found[0], text)

    return attrs.evolve(
        explanation,
        group=names.of(explanation.group),
        events=tuple(attrs.evolve(event, sentence=substituted(event.sentence)) for event in explanation.events),
        because=tuple(map(substituted, explanation.because)),
        however=substituted(explanation.however),
    )


def renamed(event: E, names: Names) -> E:
    """Returns an event with names in place of identifiers."""
    if not (names.known or names.by_node):
        return event
    changes: dict[str, Any] = {}
    for field in ("process", "message", "sender", "group"):
        if identifier := getattr(event, field, None):
            changes[field] = names.of(identifier)
    if isinstance(event, Installed):
        changes["view"] = attrs.evolve(event.view, members=tuple(names.of_all(event.view.members)))
    if isinstance(event, Multicasted) and event.to:
        changes["to"] = tuple(names.of_all(event.to))
    return attrs.evolve(event, **changes)
