"""Converts runs of a model to traces, which `vsync show` and `vsync explain` can read.

A run is a counterexample of TLC or Apalache. Its *service events* are the events that an application sees, such as
multicasts, deliveries and installed views. They come from one of two variables of the specification:

- `history` in modules that use VSProperties: the events of each process in its group (in `SiteViews`, also of each
  site);
- `log` in modules that use VSGroups: the events of each process in all its groups.

The events are written in the order of the run. In some counterexamples of Apalache, the first state already has the
whole history. The events are then written process by process, and the trace checkers put them in order.

A message may be addressed to a list of only some members of the view. Histories lack the destinations, so we take them
from the messages in other variables. In a trace, the rules about views apply only to messages that are sent to a group.
Suppose that a destination installs the next view without having delivered such a message. So that the checkers notice,
we write the list as a group, whose views are the model's views restricted to the list.

Spec: VSProperties (histories), VSGroups (logs).
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn

import attrs

from vsync.errors import InputError
from vsync.modelcheck.tla.values import Function
from vsync.traces.format import CBCAST, Header
from vsync.traces.writer import TraceWriter


@attrs.frozen(kw_only=True)
class Behaviour:
    """A run of a TLA+ module: the names of its variables, and their values in each state.

    If there is a `loop`, the states from the one with that index to the last one repeat forever.
    """

    variables: tuple[str, ...]
    states: tuple[Mapping[str, Any], ...]
    loop: int | None = None

    @property
    def has_histories(self) -> bool:
        """Whether the run records the events of each process in a variable `history` or `log`, as a trace needs."""
        return _histories(self.states[-1]) is not None


def write_trace(behaviour: Behaviour, path: Path, *, source: str) -> None:
    """Writes the run as a trace. Raises InputError if it has no variable `history` or `log`."""
    events = list(service_events(behaviour, name=f"the counterexample of {path.stem}"))
    with TraceWriter(path, trace_header(behaviour, source=source)) as writer:
        for lines in with_lists_as_groups(events):
            for line in lines:
                writer.write(line)


def write_drawing(behaviour: Behaviour, path: Path, *, source: str) -> None:
    """Writes any run as a trace that `vsync show` can draw.

    A run with a variable `history` or `log` is written as by `write_trace`. For any other run, each step becomes a
    label (a `mark` event) with the variables that the step changes. A variable that is a function of names, such as
    those of processes, is drawn in one column per name. All other variables share one column.
    """
    if behaviour.has_histories:
        return write_trace(behaviour, path, source=source)
    before: dict[str, list[str]] = {}
    with TraceWriter(path, Header(source=source)) as writer:
        for number, state in enumerate(behaviour.states):
            now: dict[str, list[str]] = {who: [] for who in before}
            for variable, value in state.items():
                is_own = isinstance(value, Function) and value and all("_OF_" in str(who) for who in value)
                for who, own in value.items() if is_own else [("all", value)]:
                    now.setdefault(named(who), []).append(f"{variable} = {_written(own)}")
            title = f"state {number}, where the loop begins" if number == behaviour.loop else f"state {number}"
            for who, lines in now.items():
                new = [line for line in lines if line not in before.get(who, ())] or ["unchanged"]
                writer.write({"event": "mark", "process": who, "label": [title, *new]})
            before = now


def _written(value: Any) -> str:
    if isinstance(value, Function):
        return f"[{', '.join(f'{_written(key)}: {_written(each)}' for key, each in value.items())}]"
    if isinstance(value, frozenset):
        return f"{{{', '.join(sorted(map(_written, value)))}}}"
    return f"<<{', '.join(map(_written, value))}>>" if isinstance(value, tuple) else named(value)


def trace_header(behaviour: Behaviour, *, source: str) -> Header:
    """Returns the header for the trace of a run. `source` says where the run comes from."""
    seen = _histories(behaviour.states[-1])
    processes = None if seen is None else tuple(sorted(map(named, seen)))
    # A counterexample is as short as possible, so it may end before any delivery, and yet lose a message.
    return Header(source=source, processes=processes, records=("deliver",))


def with_lists_as_groups(events: Sequence[dict[str, Any]]) -> list[list[dict[str, Any]]]:
    """Returns the trace lines for each event, so that the checkers notice a lost message to a list of processes.

    The rules about views apply only to groups. So if a listed destination has missed a message, we pretend that the
    list is a group. The multicast is readdressed to that group, and each view that a listed process installs gets an
    extra line for that group. Any other event is a single, unchanged line.
    """
    lost = _lost_in_lists(events)
    groups = {"+".join(to): to for to in lost.values()}
    lines = []
    for event in events:
        of_event = [event]
        if event["event"] == "multicast" and event["message"] in lost:
            of_event = [event | {"to": ["+".join(event["to"])]}]
        elif event["event"] == "install":
            for group, to in groups.items():
                if event["process"] in to:
                    members = [member for member in event["view"]["members"] if member in to]
                    of_event.append(event | {"group": group, "view": event["view"] | {"members": members}})
        lines.append(of_event)
    return lines


def _lost_in_lists(events: Sequence[dict[str, Any]]) -> dict[str, list[str]]:
    """Finds the messages to a list of processes that a destination has not delivered, although it is in a later view.

    The result maps each such message to its destinations.
    """
    if any("group" in event for event in events):
        return {}  # the model has groups of its own
    views: dict[str, int] = {}
    listed = []
    for event in events:
        if event["event"] == "install":
            views[event["process"]] = event["view"]["id"]
        elif event["event"] == "multicast" and "to" in event:
            listed.append((event["message"], event["to"], views.get(event["process"], 0)))
    delivered = {(event["process"], event["message"]) for event in events if event["event"] == "deliver"}
    return {
        message: to
        for message, to, view in listed
        if any(views.get(process, 0) > view and (process, message) not in delivered for process in to)
    }


def service_events(behaviour: Behaviour, *, name: str) -> Iterator[dict[str, Any]]:
    """Yields the run's multicasts, deliveries, views and other events, each as the fields of a line in a trace.

    Raises InputError if the run has no variable `history` or `log`. `name` identifies the run in error messages.
    """
    for events in events_by_state(behaviour, name=name):
        yield from events


def events_by_state(behaviour: Behaviour, *, name: str) -> Iterator[list[dict[str, Any]]]:
    """Yields, for each state of a run, a list of the events that are new in that state, as fields of trace lines.

    Raises InputError if the run has no variable `history` or `log`. `name` identifies the run in error messages.
    """
    if not behaviour.has_histories:
        raise InputError(
            f"{name}: cannot be converted to a trace, because it has no variable history or log "
            f"(it has {', '.join(behaviour.variables) or 'no variables'})"
        )
    written: Counter[Any] = Counter()
    to = _destinations(behaviour)
    for state in behaviour.states:
        seen = _histories(state) or {}
        new = []
        for process in sorted(seen, key=named):
            events = seen[process]
            if not isinstance(events, tuple):
                _refuse(f"{name}: history of {named(process)}", "a sequence", events)
            for place in range(written[process], len(events)):
                where = f"{name}: history of {named(process)}, event {place + 1}"
                new.append(_service_event(where, process, events[place], to))
            written[process] = len(events)
        yield new


def named(value: Any) -> str:
    """Returns the name of a process, without the type that Apalache's constants carry: p1 for p1_OF_PROCESS."""
    if isinstance(value, tuple):  # an incarnation of a site
        return f"<<{', '.join(map(named, value))}>>"
    return re.sub(r"_OF_[A-Z_0-9]+$", "", str(value))


def _histories(state: Mapping[str, Any]) -> Mapping[Any, Any] | None:
    """Returns each process's events so far from the state's variable `log` or `history`, or None if it has neither."""
    for variable in ("log", "history"):
        seen = state.get(variable)
        if isinstance(seen, Function) and all(own == () or _is_history(own) for own in seen.values()):
            return seen
        # If the processes are 1..n, TLC prints the function as a sequence.
        if isinstance(seen, tuple) and any(map(_is_history, seen)):
            return dict(enumerate(seen, 1))
    return None


def _is_history(value: Any) -> bool:
    first = value[0] if isinstance(value, tuple) and value else None
    if isinstance(first, Function):
        first = first.get("entry", first)  # VSGroups wraps each event
    return isinstance(first, Function) and {"event", "view", "message"} <= first.keys()


def _destinations(behaviour: Behaviour) -> dict[Any, frozenset[Any]]:
    """Returns the destinations of each message, by its id, collected from all message records in the run's states.

    We take the union over all records of a message, because a copy in a causal context may name only some destinations.
    """
    found: dict[Any, frozenset[Any]] = {}

    def look(value: Any) -> None:
        if isinstance(value, Function):
            if isinstance(value.get("id"), tuple) and isinstance(value.get("to"), frozenset):
                found[value["id"]] = value["to"] | found.get(value["id"], frozenset())
            for part in value.values():
                look(part)
        elif isinstance(value, tuple | frozenset):
            for part in value:
                look(part)

    for state in behaviour.states:
        for variable, value in state.items():
            if variable not in ("history", "log"):
                look(value)
    return found


# ---------------------------------------------------------------------------------------------------- events


def _service_event(where: str, process: Any, event: Any, to: Mapping[Any, frozenset[Any]]) -> dict[str, Any]:
    """Converts an element of the variable `history` or `log` into the fields of a trace line.

    `to` has the destinations of each message, and `where` identifies the element in error messages.
    """
    fields: dict[str, Any] = {"process": named(process)}
    if isinstance(event, Function) and {"entry", "group", "to"} <= event.keys():
        return _of_log(where, fields, event)
    _check(where, event)
    return fields | _event_fields(where, event) | _listed(event, to)


def _of_log(where: str, fields: dict[str, Any], entry: Function) -> dict[str, Any]:
    """Adds the event in an element of the variable `log` to `fields`, with its group or its destinations."""
    event = entry["entry"]
    _check(where, event)
    fields |= _event_fields(where, event)
    if entry["group"]:
        fields["group"] = named(entry["group"])
    elif event["event"] == "multicast":
        fields["to"] = sorted(map(named, entry["to"]))
    return fields


def _listed(event: Function, to: Mapping[Any, frozenset[Any]]) -> dict[str, Any]:
    """Returns the trace field `to` for a multicast that goes to only some members of the view.

    The result is empty for any other event.
    """
    destinations = to.get(event["message"])
    if event["event"] != "multicast" or destinations is None or destinations == frozenset(event["view"]["members"]):
        return {}
    return {"to": sorted(map(named, destinations))}


def _check(where: str, event: Any) -> None:
    missing = {"event", "view", "message", "primitive", "sender", "state"} - (
        event.keys() if isinstance(event, Function) else set()
    )
    if missing:
        _refuse(where, f"a record of VSProperties, with {', '.join(sorted(missing))}", event)


def _event_fields(where: str, event: Function) -> dict[str, Any]:
    """Converts an event record of VSProperties into the fields of a trace line, except its process and group."""
    fields = {"event": event["event"]}
    match event["event"]:
        case "install":
            return {**fields, "view": _view(where, event["view"])}
        case "multicast":
            extra = {} if event["primitive"] == CBCAST else {"primitive": event["primitive"]}
            return {**fields, "message": _message(where, event["message"]), **extra}
        case "deliver":
            senders = [named(sender) for sender in event["sender"]]
            return {
                **fields,
                "message": _message(where, event["message"]),
                **({"sender": senders[0]} if senders else {}),
            }
        case "safe":
            return {**fields, "message": _message(where, event["message"])}
        case "state":
            return {**fields, "view": event["state"][0], "state": str(event["state"][1])}
        case "leave" | "crash":
            return fields
        case other:
            _refuse(where, "an event of VSProperties", other)


def _message(where: str, message: Any) -> str:
    """Converts a message id `<<sender, number>>` into the name that it has in a trace, such as "p1-2"."""
    if not isinstance(message, tuple) or len(message) != 2 or not isinstance(message[1], int):
        _refuse(where, "a message <<sender, number>>", message)
    return f"{named(message[0])}-{message[1]}"


def _view(where: str, view: Any) -> dict[str, Any]:
    known = view.keys() if isinstance(view, Function) else set()
    if not {"id", "members"} <= known or not isinstance(view["members"], tuple):
        _refuse(where, "a view, with id and members", view)
    return {"id": view["id"], "members": [named(member) for member in view["members"]]}


def _refuse(where: str, expected: str, found: object) -> NoReturn:
    raise InputError(f"{where}: {repr(found)[:100]} is not {expected}: use a module that extends VSProperties")
