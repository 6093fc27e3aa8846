"""A sentence for each service event.

An event is a line of a trace, or one of the classes in `vsync.traces.format`. Any system may have written a line, so
any of its fields may be missing, or have an unexpected type.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, Final

import attrs

from vsync.check.narration.names import Names, listed
from vsync.traces.format import ABCAST, CBCAST, GAP, GBCAST, UNIFORM, Delivered, ServiceEvent, View

Event = Mapping[str, Any]

SITES: Final = "sites"
"""The group in which the simulator records the views of the sites."""
CALLED: Final = {CBCAST: "", ABCAST: "the ABCAST ", UNIFORM: "the uniform ABCAST ", GBCAST: "the GBCAST "}
"""By primitive: the words before the name of a message. A CBCAST is the ordinary multicast, and needs none."""

_PLURALS: Final = {"is": "are", "has": "have", "crashes": "crash"}


@attrs.frozen
class Sentence:
    """What one or several processes do, without a full stop.

    Attributes:
        subjects: The names of the processes.
        verb: The verb in the singular, such as "delivers".
        rest: What follows the verb, such as "m1".
    """

    subjects: tuple[str, ...]
    verb: str
    rest: str = ""

    def __str__(self) -> str:
        verb = self.verb if len(self.subjects) == 1 else _PLURALS.get(self.verb, self.verb.removesuffix("s"))
        return f"{listed(self.subjects)} {verb} {self.rest}".rstrip()


def sentence_of(
    event: Event | ServiceEvent, names: Names | None = None, *, members: bool = True, within: str = ""
) -> Sentence:
    """Return the sentence for an event.

    Args:
        event: The event. A line of kind "crash" with the field ``is_orderly`` describes an orderly stop.
        names: What the processes, groups and messages are called.
        members: Whether to list the members of an installed view.
        within: The identifier of a group whose name the sentence leaves out.
    """
    if names is None and isinstance(event, Delivered):  # most events of a long run are, and nothing has to be looked up
        return Sentence((event.process,), "delivers", event.message)
    fields = event if isinstance(event, Mapping) else _fields_of(event)
    names = names or Names()
    verb, rest = _predicate(fields, names, members, within)
    return Sentence((names.of(fields.get("process")),), verb, rest.strip())


def merged(sentences: Iterable[Sentence]) -> list[Sentence]:
    """Return ``sentences`` with similar ones combined, so that "a and b deliver m1, m2" replaces four sentences.

    The events of each process stay in their order. So if a delivers m1 before m2, and b does the opposite, the result
    still shows that.
    """
    shared: list[tuple[Sentence, list[str]]] = []  # the first sentence of each kind, and the subjects of all
    for sentence in sentences:
        if (subjects := _subjects_to_join(shared, sentence)) is None:
            shared.append((sentence, [*sentence.subjects]))
        else:
            subjects += sentence.subjects

    result: list[Sentence] = []
    for sentence, subjects in shared:
        if len(subjects) > len(sentence.subjects):
            sentence = Sentence(tuple(sorted(subjects, key=_natural_order)), sentence.verb, sentence.rest)
        if result and sentence.verb == result[-1].verb == "delivers" and sentence.subjects == result[-1].subjects:
            result[-1] = attrs.evolve(sentence, rest=f"{result[-1].rest}, {sentence.rest}")
        else:
            result.append(sentence)
    return result


def view_text(view: object, names: Names, *, members: bool = True) -> str:
    """Return a description of a view, such as "view 2 (a, b)".

    A log need not number its views. A view without a number is described as "a view (a, b)".
    """
    if isinstance(view, View):
        view = {"id": view.id, "members": view.members}
    if not isinstance(view, Mapping):
        return "a view"
    text = f"view {view['id']}" if view.get("id") else "a view"
    if members and (listed_members := _list(view.get("members"))):
        text += f" ({', '.join(names.of_all(listed_members))})"
    return text


def _predicate(event: Event, names: Names, members: bool, within: str) -> tuple[str, str]:
    """Return the verb of an event's sentence, and what follows it."""
    group = _group_text(event.get("group") or event.get("of"), names, within)
    of_group = f" of {group}" if group else ""
    message = names.of(event.get("message", "a message"))
    match event.get("event"):
        case "join":
            return "asks", f"to join {group}"
        case "install" if event.get("group") == SITES and within != SITES:
            return "installs", f"site {view_text(event.get('view'), names, members=members)}"
        case "install":
            return "installs", view_text(event.get("view"), names, members=members) + of_group
        case "multicast":
            destinations = listed(names.of_all(_list(event.get("to")))) or group
            to = f" to {destinations}" if destinations else ""
            return "multicasts", f"{CALLED.get(str(event.get('primitive')), '')}{message}{to}"
        case "deliver":
            return "delivers", message
        case "safe":
            return "is", f"told that {message} is stable"
        case "state":
            return "has", f"the state {event.get('state')!r} in view {event.get('view')}{of_group}"
        case "leave":
            return "leaves", group or "the group"
        case "crash":
            return "stops" if event.get("is_orderly") else "crashes", ""
        case "mark":
            return _mark_predicate(event, names, group or "the group")
        case other:
            return "has", f"an event of the unknown kind {other!r}"


def _mark_predicate(mark: Event, names: Names, group: str) -> tuple[str, str]:
    """Return the verb and the rest of the sentence for a "mark" event, which is a free-form annotation in a trace.

    The labels that vsync itself writes have their own wording. Any other label is quoted.
    """
    match mark:
        case {"label": {"does": str(does)}}:
            verb, _, rest = does.partition(" ")
            return verb, rest
        case {"label": "starts"}:
            return "starts", ""
        case {"label": "would join", "name": name}:
            return "asks", f"to join {names.of_group(name)}"
        case {"label": "is refused", "name": name, "reason": reason}:
            return "is", f"refused by {names.of_group(name)}: {reason}"
        case {"label": "is corrected", "view": view}:
            return "learns", f"that {group} is now in {view_text(view, names, members=False)}"
        case {"label": "is configured", "key": key, "value": value}:
            return "sees", f"the setting {key}={value} of {group}"
        case {"label": "is killed"}:
            return "is", f"killed with {group}"
        case {"label": "is told of an error", "error": error}:
            return "gets", f"the error {error}"
        case {"label": "founds the state anew"}:
            return "resets", f"the state of {group}, because all members that had it have failed"
        case {"label": "lacks destinations"}:
            return "multicasts", "to nobody, because no destination is left"
        case {"label": "flush returns"}:
            return "returns", "from flush"
        case {"label": label} if label == GAP:
            return "has", "events here that the trace lacks"
        case {"label": label, "sites": sites}:
            return "notes", f"{label!r} about {listed(names.of_all(_list(sites)))}"
    return "notes", repr(mark.get("label"))


def _group_text(group: object, names: Names, within: str) -> str:
    if not group or group == within:
        return ""
    return names.of_group(group)


def _subjects_to_join(earlier: list[tuple[Sentence, list[str]]], sentence: Sentence) -> list[str] | None:
    """Find an earlier sentence with which ``sentence`` can be combined, and return its list of subjects.

    The earlier sentence must say the same about other processes. Return None if there is no such sentence, or if
    combining the two would reorder the events of a process.
    """
    for other, subjects in reversed(earlier):
        for name in sentence.subjects:
            if name in subjects:
                return None  # moving the sentence further up would swap two events of one process
        if other.rest == sentence.rest and other.verb == sentence.verb:
            return subjects
    return None


@lru_cache(maxsize=1024)
def _natural_order(name: str) -> list[str]:
    """Return a key by which n2 comes before n10."""
    return [part.zfill(20) if part.isdecimal() else part for part in re.split(r"(\d+)", name)]


def _fields_of(event: ServiceEvent) -> Event:
    return {"event": event.kind} | {field.name: getattr(event, field.name) for field in event.__attrs_attrs__}


def _list(value: object) -> list[object]:
    return list(value) if isinstance(value, list | tuple) else []
