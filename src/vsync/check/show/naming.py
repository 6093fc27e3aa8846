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
"""The beginning of the header field `source` in a trace that nodes have written, whether real or simulated."""
NAME_CHARACTERS_MAX: Final = 24
_ADDRESS: Final = re.compile(r"\bg?\d+\.\d+\.\d+(?::\d+(?:\+\d+)?)?")
_PROCESS: Final = re.compile(r"(?P<site>\d+)\.(?P<incarnation>\d+)(?P<number>\.\d+|)")


class MessageNames:
    """Names simulated messages after their bodies, such as "m1". Only a short text that is not yet taken becomes a
    name.
    """

    def __init__(self, names: Names) -> None:
        self._names, self._taken = names, set[str]()

    def learn(self, message: str, text: object) -> None:
        """Registers `text` as the name of the message with the identifier `message`, if it is short and not yet
        taken.
        """
        if isinstance(text, str) and 0 < len(text) <= NAME_CHARACTERS_MAX and text not in self._taken:
            self._taken.add(text)
            self._names.known[message] = text


def given_names(header: Header) -> dict[str, str]:
    """Returns the display names that a trace's header lists, as a dict from identifier to name."""
    names = header.configuration.get(NAMES)
    return {identifier: str(name) for identifier, name in names.items()} if isinstance(names, dict) else {}


def group_names(checked: FileCheck) -> Names:
    """Returns the display names of a trace's groups only, for a report that shows processes and messages by
    identifier.
    """
    return _groups_of_nodes(Outline.of_file(checked)) if checked.header.source.startswith(OF_NODES) else Names()


def _groups_of_nodes(outline: Outline) -> Names:
    """Returns the names of the groups, which nodes record in their install events.

    Releases up to 0.14.0 record none.
    """
    installs = sorted(line for line, event in outline.rare.items() if isinstance(event, Installed))
    given = {
        event.line: (str(fields["group"]), str(fields[GROUP_NAME]))
        for event, fields in outline.read(installs)
        if fields and "group" in fields and GROUP_NAME in fields
    }
    groups = dict(given.values())
    has_namesakes = len({*groups.values()}) < len(groups)  # only equal names need the slow causal order
    names = Names()
    for line in outline.causally_sorted(given) if has_namesakes else given:
        names.add_group(*given[line])
    return names


def names_in(header: Header, outline: Outline) -> Names:
    """Returns the display names of the processes, groups and messages in a trace file that is drawn without a replay.

    In a trace that nodes have written, the messages are named m1, m2 and so on.
    """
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
    """Maps each process of a restarted node to the corresponding process of the next incarnation, as 2.1.1 to 2.2.1.

    The two processes have the same display name. The result is empty unless processes are named after their nodes.
    """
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
    """Returns a copy of an explanation in which display names replace addresses.

    An address is left as it is if its name would be ambiguous, because another address in the explanation has the same
    name.
    """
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
