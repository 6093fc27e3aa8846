"""Writes the steps of Groups for TraceGroups.

Before the steps come the agreed sequence of changes and site views, and the names and credentials of the groups. Each
element of the sequence is taken from the first site that applies it.

Spec: TraceGroups.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from vsync.engines.recorded.writing import (
    Line,
    Names,
    Steps,
    Writer,
    actions,
    initial_sites,
    record,
    set_of,
    what_is_wrong,
)
from vsync.errors import InputError

#: The actions that TraceGroups checks, with the family in which it looks for them, and the arguments that it needs.
_ACTIONS: Final[Mapping[str, tuple[str, tuple[str, ...]]]] = {
    "Groups!AskToJoin": ("request", ("p", "g", "credentials")),
    "Groups!AskAgain": ("request", ("p", "g")),
    "Groups!ReceiveRequest": ("request", ("request",)),
    "Groups!Verify": ("request", ("p", "g")),
    "Groups!Create": ("process", ("p", "g")),
    "Groups!Enrol": ("process", ("p", "q", "g")),
    "Groups!Leave": ("process", ("p", "g")),
    "Groups!Configure": ("process", ("p", "g")),
    "Groups!ProcessFails": ("process", ("p",)),
    "Groups!AskToKill": ("process", ("p", "g", "credentials")),
    "Groups!Kill": ("process", ("g",)),
    "Groups!Multicast": ("process", ("ids", "to")),
    "Groups!ReturnFlush": ("process", ("p", "n")),
    "Groups!Deliver": ("process", ("m",)),
    "Groups!ApplyChanges": ("directory", ("changes",)),
    "Groups!ApplySites": ("directory", ("view",)),
    "Groups!TellDirectory": ("directory", ()),
    "Groups!Inform": ("directory", ("groups",)),
    "Groups!Welcome": ("directory", ("newcomers",)),
    "Groups!ReceiveWelcome": ("directory", ("newcomers",)),
}
#: The initial values of the variables of a site.
_INITIAL: Final[Mapping[str, Any]] = {
    "sites": {"id": 0, "members": []},
    "directory": [],
    "informed": [],
    "joining": [],
    "asked": [],
    "unwelcomed": [],
}
_FIRST_GROUP: Final = 1_000_000
_AGREE: Final = record({"action": '"Agree"', "family": '"agree"'})
#: The place of an element in the agreed sequence: the last site view, and the number of elements since then.
Place = tuple[int, int]


class _Known:
    """Facts about the whole trace: numbers for names, the agreed sequence, and the groups."""

    def __init__(self, trace: Sequence[Line]) -> None:
        self.sites = Names()
        self.groups = Names()
        self.words = Names()
        self.initial = initial_sites(trace)
        self.taken = actions(trace, ("Groups",), "site")
        self.created = [line["arguments"] for _, line in self.taken if line.get("action") == "Groups!Create"]
        self.group_words: dict[int, tuple[str, str]] = {}  # the name and the credentials of each group
        self.elements: dict[Place, str] = {}
        self.places: dict[int, Place] = {}  # by line, the place of the element that it applies

    def process(self, name: str) -> int:
        """The number of a process, from which SiteOfProcess in the generated module computes its site."""
        site, _, number = name.rpartition(".")
        found = self.sites(site) * 1000 + int(number)
        self.sites.clients.add(found)
        return found

    def group(self, name: str) -> int:
        return _FIRST_GROUP + self.groups(name)

    def view(self, view: Mapping[str, Any]) -> str:
        return record({"id": int(view["id"]), "members": self.sites.sequence(view["members"])})

    def group_view(self, view: Mapping[str, Any]) -> str:
        members = ", ".join(str(self.process(p)) for p in view["members"])
        return record({"id": int(view["id"]), "members": f"<<{members}>>"})

    def listed(self, groups: Sequence[Mapping[str, Any]]) -> str:
        return set_of(f"<<{self.group(group['group'])}, {self.group_view(group['view'])}>>" for group in groups)

    def ids(self, ids: Sequence[str]) -> str:
        """The identifiers of the multicasts of a batch."""
        parts = [id.rpartition(":") for id in ids]
        return f"<<{', '.join(f'<<{self.process(sender)}, {int(number)}>>' for sender, _, number in parts)}>>"

    def newcomers(self, newcomers: Sequence[Sequence[str]]) -> str:
        return set_of(f"<<{self.group(group)}, {self.process(process)}>>" for group, process in newcomers)

    def request(self, process: str, group: str, credentials: str) -> str:
        fields = {
            "process": self.process(process),
            "group": self.group(group),
            "credentials": self.shown(credentials),
        }
        return record(fields)

    def shown(self, credentials: str) -> str:
        """A text that identifies the credentials without revealing them."""
        return f'"{self.words(credentials)}"'

    def changes(self, changes: Sequence[Mapping[str, Any]]) -> str:
        return f"<<{', '.join(self.change(change) for change in changes)}>>"

    def change(self, change: Mapping[str, Any]) -> str:
        """A change as a TLA+ record; if it concerns all groups, it names none."""
        kind = change["change"]
        if kind not in ("create", "add", "enrol", "refuse", "leave", "fail", "configure"):
            raise ValueError(kind)
        if kind == "create":
            words = str(self.words(change["name"])), self.shown(change["credentials"])
            self.group_words[self.groups(change["group"])] = words
        fields = {
            "change": f'"{kind}"',
            "group": 0 if kind == "fail" else self.group(change["group"]),
            "process": self.process(change["process"]),
            "by": self.process(change.get("by", change["process"])),
            "credentials": self.shown(change["credentials"]) if kind == "refuse" else '""',
        }
        return record(fields)

    def find_agreed_sequence(self) -> None:
        """Find the place of each element, which is the same at all sites, by counting from the last site view."""
        last: dict[str, Place] = {}
        for number, line in self.taken:
            site, arguments = line["site"], line["arguments"]
            if line["action"] == "Groups!ApplySites":
                place = int(arguments["view"]["id"]), 0
                element = record({"changes": "<<>>", "view": self.view(arguments["view"])})
            elif line["action"] == "Groups!ApplyChanges":
                view, after = last[site]
                place = view, after + 1
                no_view = record({"id": 0, "members": "<<>>"})
                element = record({"changes": self.changes(arguments["changes"]), "view": no_view})
            else:
                continue
            last[site] = self.places[number] = place
            self.elements.setdefault(place, element)


def _group_steps(trace: Sequence[Line]) -> Steps:
    """The steps of Groups, and the crashes of sites."""
    known = _Known(trace)
    if known.taken and known.initial is None:
        raise InputError("the steps of process groups can be checked only if the trace has its move `found`")
    steps: list[tuple[int, str]] = []
    agreed: set[Place] = {(1, 0)}
    before: dict[str, Mapping[str, Any]] = {}
    _read(known)
    crashes = actions(trace, ("SiteViews",), "site")
    stops = [
        (number, line)
        for number, line in crashes
        if known.taken and line["action"] in ("SiteViews!Crash", "SiteViews!Cease")
    ]
    for number, line in sorted((*known.taken, *stops), key=lambda step: step[0]):
        site = line["site"]
        place = known.places.get(number, (1, 0))
        for earlier in [earlier for earlier in sorted(known.elements) if earlier <= place and earlier not in agreed]:
            agreed.add(earlier)  # a joining site may apply a view before other sites have finished the previous one
            steps.append((number, _AGREE))
        try:
            if line["action"] in _ACTIONS:
                steps.append((number, _step(line, known, before.get(site, _INITIAL), place)))
                before[site] = line["variables"]
            elif line["action"].startswith("Groups!"):
                raise KeyError(line["action"])
            else:
                fields = {"action": '"Crash"', "family": '"directory"', "s": known.sites(site)}
                steps.append((number, record(fields)))
        except (AttributeError, KeyError, TypeError, ValueError, IndexError) as error:
            raise InputError(f"line {number} is not a valid step of a process group: {what_is_wrong(error)}") from error
    return Steps(
        prologue=_prologue(known),
        processes=len(known.sites.numbers),
        groups=len(known.groups.numbers),
        clients=frozenset(known.sites.clients),
        steps=steps,
    )


def _read(known: _Known) -> None:
    try:
        known.find_agreed_sequence()
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise InputError(f"a change of the groups cannot be read: {what_is_wrong(error)}") from error


def _prologue(known: _Known) -> str:
    elements = ", ".join(known.elements[place] for place in sorted(known.elements))
    words = [known.group_words.get(number, ("0", '""')) for number in range(1, len(known.groups.numbers) + 1)]
    fields = {
        "founders": known.sites.sequence(known.initial or ()),
        "agreed": f"<<{elements}>>",
        "names": f"<<{', '.join(name for name, _ in words)}>>",
        "credentials": f"<<{', '.join(credentials for _, credentials in words)}>>",
    }
    return record(fields)[1:-1]


def _step(line: Line, known: _Known, before: Mapping[str, Any], place: Place) -> str:
    """A step as a TLA+ record, with the variables that it changes."""
    action, variables = line["action"], line["variables"]
    family, names = _ACTIONS[action]
    is_bootstrap = action == "Groups!ApplySites" and place == (1, 0)
    fields: dict[str, Any] = {
        "action": '"Found"' if is_bootstrap else f'"{action}"',
        "family": f'"{family}"',
        "s": known.sites(line["site"]),
    }
    for name in names:
        fields |= _argument(name, line, known)
    now = {name: _variable(name, variables[name], known) for name in _INITIAL if variables[name] != before[name]}
    return record(fields | {"now": record(now) if now else "[x \\in {} |-> 0]"})


def _argument(name: str, line: Line, known: _Known) -> dict[str, Any]:
    """An argument of a step, under its name in the Trace module."""
    arguments = line["arguments"]
    match name:
        case "p" | "q":
            return {name: known.process(arguments[name])}
        case "g":
            return {"g": known.group(arguments["g"])}
        case "n":
            return {"n": int(arguments["n"])}
        case "credentials":
            return {"credentials": known.shown(arguments["credentials"])}
        case "request":
            request = arguments["request"]
            found = {"p": known.process(request["process"]), "g": known.group(request["group"])}
            return found | {"credentials": known.shown(request["credentials"])}
        case "m" | "ids":
            found = arguments[name]
            return {"ids": known.ids([found] if isinstance(found, str) else found)}
        case "to":
            return {
                "to": set_of(str(known.group(q) if q.startswith("g") else known.process(q)) for q in arguments["to"])
            }
        case "changes":
            return {"changes": known.changes(arguments["changes"])}
        case "view":
            return {"view": known.view(arguments["view"])}
        case "newcomers":
            return {"newcomers": known.newcomers(arguments["newcomers"])}
        case _:
            return {"groups": known.listed(arguments["groups"])}


def _variable(name: str, value: Any, known: _Known) -> str:
    match name:
        case "sites":
            return known.view(value)
        case "directory":
            return known.listed(value)
        case "informed":
            return known.sites.set(value)
        case "unwelcomed":
            return known.newcomers(value)
        case "joining":
            return set_of(
                record({"request": known.request(p, g, credentials), "sites": known.sites.set(sites)})
                for p, g, credentials, sites in value
            )
        case _:
            return set_of(known.request(p, g, credentials) for p, g, credentials in value)


TRACE_GROUPS: Final = Writer(
    module="TraceGroups",
    steps=_group_steps,
    constants={
        "Process": "ProcessHere",
        "Site": "RecordedProcesses",
        "FirstSites": "NoSites",
        "SiteOf": "SiteOfHere",
        "GroupList": "GroupListHere",
        "Admits": "NoCredentials",
    },
    replaced={
        "HasEnded": "HasEndedHere",
        "Local": "LocalHere",
        "Named": "NamedHere",
        "Accepts": "AcceptsHere",
        "Record": "Unwritten",
        "MayWelcome": "MayWelcomeHere",
        "Orders": "OneOrder",
    },
)
