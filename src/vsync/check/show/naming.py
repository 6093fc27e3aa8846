"""Finds the names that a trace has for its processes, groups and messages, such as alpha for 1.1.1."""

from typing import Any, Final, TypeVar

import attrs

from vsync.check.narration import Names
from vsync.traces.format import NAMES, Header, Installed, Multicasted, ServiceEvent
from vsync.traces.record import Record

E = TypeVar("E", bound=ServiceEvent)

OF_NODES: Final = "vsync node"
"""The source of a trace of whole nodes, real or simulated."""
NAME_CHARACTERS_MAX: Final = 24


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
    """Returns the names in a header, by identifier. That of something internal is empty."""
    names = header.configuration.get(NAMES)
    return {identifier: str(name) for identifier, name in names.items()} if isinstance(names, dict) else {}


def names_in(header: Header, record: Record) -> Names:
    """Returns the names for a trace that is not replayed."""
    known = {identifier: name for identifier, name in given_names(header).items() if name}
    names = Names(known, by_node=header.source.startswith(OF_NODES))
    messages = MessageNames(names)
    for event in record.events if known else ():
        if isinstance(event, Multicasted):
            messages.learn(event.message, event.payload)
    return names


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
