"""Describes in words what changes from one state of a run to the next.

A state of a model has thousands of characters, but a step changes only a few. `history` and `log` are described as
events of processes, and `net` as packets between them. For other variables, the description has the name and the new
value.

A view is described by its number and members, a message by its sender and number, and a packet by its type. Empty
fields are left out.

Spec: any; the names are those of Network, VSProperties and VSGroups.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.tla.behaviours import named
from vsync.modelcheck.tla.values import Function, escaped, read_value

EMPTY: Final[tuple[Any, ...]] = (0, "", (), frozenset(), False)
"""The values that count as empty."""
BOUNDS: Final = "spent"
"""The record with which some models limit their environment. It is not part of the system, and is left out."""
_OF_MESSAGES: Final = frozenset({"view", "to", "from", "by"})
"""A record with an identifier is a message, or about one, only if it also has one of these fields."""


def describe_changes(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    """Returns a phrase for each change from `before` to `after`, events of processes first."""
    differing = [name for name in after if before.get(name) != after[name]]
    if BOUNDS in differing and isinstance(after[BOUNDS], Function):
        differing.remove(BOUNDS)
    seen = [
        name
        for name in _histories(after)
        if name in differing and name in _histories(before) and before[name].keys() == after[name].keys()
    ]
    phrases = [
        each for name in seen[:1] for p in after[name] for each in _new_events(p, before[name][p], after[name][p])
    ]
    described = {*seen, "net", *(["crashed"] if any(each.endswith(" crashes") for each in phrases) else [])}
    for name in (*(name for name in differing if name not in described), *({"net"} & set(differing))):
        phrases += _changes(name, before[name], after[name])
    return phrases


def describe_initial(state: Mapping[str, Any]) -> list[str]:
    """Returns a phrase for each variable of an initial state that is not empty."""
    phrases, histories = [], _histories(state)
    for name, value in state.items():
        if name in histories[1:]:
            continue
        if name in histories:
            phrases += [phrase for process in value for phrase in _new_events(process, (), value[process])]
        elif not is_empty(value):
            phrases.append(f"{name} = {_of_all(value)}")
    return phrases


def _histories(state: Mapping[str, Any]) -> list[str]:
    """Returns the variables that have the events of each process, the fuller one first. A name alone does not tell."""

    def has_events(own: Any) -> bool:
        return isinstance(own, tuple) and all(map(_is_event, own))

    functions = (name for name in ("log", "history") if isinstance(state.get(name), Function))
    return [name for name in functions if all(map(has_events, state[name].values()))]


def _is_event(value: Any) -> bool:
    """Whether a value is an event of VSProperties, or an entry of VSGroups around one."""
    if isinstance(value, Function) and {"entry", "group"} <= value.keys():
        value = value["entry"]
    return isinstance(value, Function) and {"event", "view", "message", "state"} <= value.keys()


# ------------------------------------------------------------------------------------------------- one variable


def _changes(name: str, before: Any, after: Any) -> Iterator[str]:
    """Yields the changes of one variable, or of one part of it."""
    if _same_function(before, after):
        for key in after:
            if before[key] == after[key]:
                continue
            if name == "net" and isinstance(after[key], Function) and before[key].keys() == after[key].keys():
                for to in after[key]:
                    yield from _packet_changes(key, to, before[key][to], after[key][to])
            else:
                yield from _changes(f"{name}[{describe(key)}]", before[key], after[key])
    elif isinstance(before, frozenset) and isinstance(after, frozenset) and before and after:
        yield from _more_and_less(name, _sorted(after - before), _sorted(before - after))
    elif isinstance(before, tuple) and isinstance(after, tuple) and before and after[: len(before)] == before:
        yield from _more_and_less(name, after[len(before) :], ())
    else:
        yield f"{name} = {describe(after)}"


def _same_function(before: Any, after: Any) -> bool:
    """Whether both are functions with the same domain. Records do not count: their fields have different types."""
    both = isinstance(before, Function) and isinstance(after, Function) and before.keys() == after.keys()
    return both and len({type(value) for value in (*before.values(), *after.values())}) == 1


def _more_and_less(name: str, more: Sequence[Any], less: Sequence[Any]) -> Iterator[str]:
    """Yields the elements that a collection gains, loses and updates. Updated ones keep their description."""
    new, old = ([describe(each) for each in values] for values in (more, less))
    for verb, words in (
        ("gains", [word for word in new if word not in old]),
        ("loses", [word for word in old if word not in new]),
        ("updates", [word for word in new if word in old]),
    ):
        if words:
            yield f"{name} {verb} {', '.join(words)}"


def _new_events(process: Any, before: Any, after: Any) -> Iterator[str]:
    """Yields the new events in the history of a process."""
    for event in after[len(before) :]:
        entry = event["entry"] if isinstance(event, Function) and "entry" in event else event
        group = f" of {describe(event['group'])}" if entry is not event and event["group"] else ""
        match entry["event"]:
            case "install":
                what = f"installs {describe(entry['view'])}{group}"
            case "multicast" | "deliver" | "safe" as kind:
                verb = {"multicast": "multicasts", "deliver": "delivers", "safe": "is told that this is stable:"}[kind]
                what = f"{verb} {_message(entry['message'])}"
            case "crash":
                what = "crashes"
            case "leave":
                what = f"leaves{group}"
            case other:
                what = f"sees {other}: {describe(entry['state'])}"
        yield f"{describe(process)} {what}"


def _packet_changes(sender: Any, to: Any, before: Any, after: Any) -> Iterator[str]:
    """Yields the packets that are new in a channel, and those that are gone."""
    if not isinstance(before, tuple | frozenset) or not isinstance(after, tuple | frozenset):
        yield from _changes(f"net[{describe(sender)}][{describe(to)}]", before, after)
        return
    more, less = Counter(after), Counter(before)
    for packets, gone in ((more - less, ""), (less - more, " gone")):
        for packet in packets.elements():
            yield f"{describe(sender)} -> {describe(to)}: {describe(packet)}{gone}"


# ------------------------------------------------------------------------------------------------------- values


def describe(value: Any) -> str:
    """Returns a short description of a value."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, Function):
        return _record(value)
    if isinstance(value, tuple):
        return f"<<{_listed(value)}>>"
    if isinstance(value, frozenset):
        return f"{{{_listed(_sorted(value))}}}"
    return escaped(named(value))


def describe_text(text: str) -> str:
    """Returns a short description of a value in TLC's notation. A set that TLC has not enumerated stays as it is."""
    try:
        return describe(read_value(text))
    except InputError:
        return " ".join(text.split())


def _record(value: Function) -> str:
    """Returns a description of a record or function: as a view, message or packet if it is one, else by its fields."""
    if is_view(value):
        people = value.get("sites") or value["members"]
        return f"view {value['id']} ({' '.join(map(describe, people))})" if value["id"] else "no view"
    if isinstance(value.get("id"), tuple) and len(value["id"]) == 2 and value.keys() & _OF_MESSAGES:
        return _message(value["id"])
    fields = {key: describe(part) for key, part in value.items() if not is_empty(part)}
    kind = fields.pop("type", "")
    inside = ", ".join(
        part if part.startswith(f"{key} ") else f"{describe(key)} {part}" for key, part in fields.items()
    )
    return " ".join(filter(None, (kind, f"[{inside}]" if inside or not kind else "")))


def _message(message: Any) -> str:
    """Returns the name of a message as in a trace."""
    return "-".join(map(describe, message)) if isinstance(message, tuple) else describe(message)


def _listed(values: Sequence[Any]) -> str:
    return ", ".join(map(describe, values))


def _sorted(values: frozenset[Any]) -> list[Any]:
    return sorted(values, key=describe)


def _of_all(value: Any) -> str:
    """Returns a description of a value; if a function has the same value everywhere, that is written once."""
    if isinstance(value, Function) and len(set(value.values())) == 1 and len(value) > 1:
        return f"{_of_all(next(iter(value.values()))).removesuffix(' for each')} for each"
    return describe(value)


def is_view(record: Function) -> bool:
    """Whether a record has the shape of a view. A user's model may give these fields other types."""
    has_members = isinstance(record.get("members"), tuple) and isinstance(record.get("sites", ()), tuple | frozenset)
    return isinstance(record.get("id"), int) and has_members


def is_empty(value: Any) -> bool:
    """Whether a value is empty, or has only empty parts."""
    if isinstance(value, Function):
        is_no_view = is_view(value) and value["id"] == 0
        return is_no_view or all(map(is_empty, value.values()))
    return value in EMPTY
