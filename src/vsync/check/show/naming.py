"""Gives the processes of a run the names that its trace has for them, such as alpha for 1.1.1."""

from typing import Any

import attrs

from vsync.check.narration import Names
from vsync.traces.format import NAMES, Header, Installed, Multicasted, ServiceEvent
from vsync.traces.record import Record


def names_in(header: Header, record: Record) -> Names:
    """Returns the names of the processes, and the texts of their messages; none if the header names no process.

    A site keeps its address. With the name of its process, the two would share a line in the picture of all groups.
    """
    given = header.configuration.get(NAMES)
    if not isinstance(given, dict):
        return Names()
    names = {address: name for address, name in given.items() if address.count(".") == 2}
    names |= {event.message: event.payload for event in record.events if isinstance(event, Multicasted)}
    names = {identifier: name for identifier, name in names.items() if isinstance(name, str) and name}
    is_unambiguous = len(set(names.values())) == len(names) and record.of_process.keys().isdisjoint(names.values())
    return Names(names if is_unambiguous else {})


def renamed(record: Record, names: Names) -> Record:
    """Returns the events with names in place of addresses. The lines of the trace, which a page quotes, stay."""
    return Record([_renamed(event, names) for event in record.events], record.fields) if names.known else record


def _renamed(event: ServiceEvent, names: Names) -> ServiceEvent:
    changes: dict[str, Any] = {}
    for field in ("process", "message", "sender"):
        if identifier := getattr(event, field, None):
            changes[field] = names.of(identifier)
    if isinstance(event, Installed):
        changes["view"] = attrs.evolve(event.view, members=tuple(names.of_all(event.view.members)))
    if isinstance(event, Multicasted) and event.to:
        changes["to"] = tuple(names.of_all(event.to))
    return attrs.evolve(event, **changes)
