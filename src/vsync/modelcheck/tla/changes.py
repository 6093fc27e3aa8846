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
"""The values that count as empty, and are therefore left out of descriptions."""
BOUNDS: Final = "spent"
"""The name of the variable in which some models count how much of their bounds they have used.

It is not part of the system, so descriptions leave it out.
"""
_OF_MESSAGES: Final = frozenset({"view", "to", "from", "by"})
"""The fields that identify a record with an `id` as a message. The record must have at least one of them."""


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
            phrases.append(f"{name} = {_describe_compactly(value)}")
    return phrases


def _histories(state: Mapping[str, Any]) -> list[str]:
    """Returns which of the variables `log` and `history` really contain the events of each process.

    `log` comes first, because it has more detail. We look at the values, since a user's variable may have the same
    name.
    """

    def has_events(own: Any) -> bool:
        return isinstance(own, tuple) and all(map(_is_event, own))

    functions = (name for name in ("log", "history") if isinstance(state.get(name), Function))
    return [name for name in functions if all(map(has_events, state[name].values()))]


def _is_event(value: Any) -> bool:
    """Returns whether a value is an event of VSProperties, either bare or wrapped in a log entry of VSGroups."""
    if isinstance(value, Function) and {"entry", "group"} <= value.keys():
        value = value["entry"]
    return isinstance(value, Function) and {"event", "view", "message", "state"} <= value.keys()


# ------------------------------------------------------------------------------------------------- one variable


def _changes(name: str, before: Any, after: Any) -> Iterator[str]:
    """Yields a phrase for each change in a variable, or in a part of a variable. The phrases call it `name`."""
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
        yield from _collection_changes(name, _sorted(after - before), _sorted(before - after))
    elif isinstance(before, tuple) and isinstance(after, tuple) and before and after[: len(before)] == before:
        yield from _collection_changes(name, after[len(before) :], ())
    else:
        yield f"{name} = {describe(after)}"


def _same_function(before: Any, after: Any) -> bool:
    """Returns whether two values are functions with the same domain, so that they can be compared element by element.

    Records do not count. We recognize a record by its fields having different types.
    """
    both = isinstance(before, Function) and isinstance(after, Function) and before.keys() == after.keys()
    return both and len({type(value) for value in (*before.values(), *after.values())}) == 1


def _collection_changes(name: str, more: Sequence[Any], less: Sequence[Any]) -> Iterator[str]:
    """Yields phrases such as "x gains a" for the elements that are added to a collection and removed from it.

    If an added and a removed element have the same description, the phrase says that the collection "updates" that
    element.
    """
    new, old = ([describe(each) for each in values] for values in (more, less))
    for verb, words in (
        ("gains", [word for word in new if word not in old]),
        ("loses", [word for word in old if word not in new]),
        ("updates", [word for word in new if word in old]),
    ):
        if words:
            yield f"{name} {verb} {', '.join(words)}"


def _new_events(process: Any, before: Any, after: Any) -> Iterator[str]:
    """Yields a phrase, such as "p crashes", for each event that a step has appended to the history of a process."""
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
    """Yields a phrase for each packet that a step has added to the channel between two sites, or removed from it."""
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
    """Parses a value in TLC's notation, and returns a short description of the value.

    Text that cannot be parsed, such as a set that TLC has not enumerated, is only put on one line.
    """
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
    """Returns the name that a message id has in a trace, such as "p1-2" for `<<p1, 2>>`."""
    return "-".join(map(describe, message)) if isinstance(message, tuple) else describe(message)


def _listed(values: Sequence[Any]) -> str:
    return ", ".join(map(describe, values))


def _sorted(values: frozenset[Any]) -> list[Any]:
    return sorted(values, key=describe)


def _describe_compactly(value: Any) -> str:
    """Returns a short description of a value. A function that maps everything to x becomes "x for each"."""
    if isinstance(value, Function) and len(set(value.values())) == 1 and len(value) > 1:
        return f"{_describe_compactly(next(iter(value.values()))).removesuffix(' for each')} for each"
    return describe(value)


def is_view(record: Function) -> bool:
    """Returns whether a record has the fields of a view, `id` and `members`, with the right types.

    We check the types, because a user's model may use the same field names for something else.
    """
    has_members = isinstance(record.get("members"), tuple) and isinstance(record.get("sites", ()), tuple | frozenset)
    return isinstance(record.get("id"), int) and has_members


def is_empty(value: Any) -> bool:
    """Returns whether a value is zero, false or empty, so that a description can leave it out.

    A record or function is empty if all its values are. So is the view with the id 0, which stands for no view.
    """
    if isinstance(value, Function):
        is_no_view = is_view(value) and value["id"] == 0
        return is_no_view or all(map(is_empty, value.values()))
    return value in EMPTY
