"""Writes the steps of Groups for TraceSystem.

Spec: TraceSystem.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Mapping, Sequence
from typing import Any, Final

from vsync.modelcheck.validation.recorded.configurations import Setting
from vsync.modelcheck.validation.recorded.numbering import Kind, Names, SiteNames
from vsync.modelcheck.validation.recorded.writing import Line, counts, quoted, record, set_of, word
from vsync.traces.calls import digest_of
from vsync.types import Address

#: The actions that TraceSystem checks, with the arguments that it needs.
_ARGUMENTS: Final[Mapping[str, tuple[str, ...]]] = {
    "Groups!AskToJoin": ("p", "g", "credentials"),
    "Groups!AskAgain": ("p", "g"),
    "Groups!ReceiveRequest": ("p", "g", "request"),
    "Groups!Verify": ("p", "g"),
    "Groups!Create": ("p", "g"),
    "Groups!Enrol": ("p", "q", "g"),
    "Groups!Leave": ("p", "g"),
    "Groups!Configure": ("p", "g"),
    "Groups!ProcessFails": ("p",),
    "Groups!AskToKill": ("p", "g", "credentials"),
    "Groups!Kill": ("g",),
    "Groups!Multicast": ("ids", "to", "kind", "payloads"),
    "Groups!ReturnFlush": ("p", "n", "ticket"),
    "Groups!Deliver": ("m",),
    "Groups!ApplyChanges": ("changes",),
    "Groups!ApplySites": ("view",),
    "Groups!TellDirectory": (),
    "Groups!Inform": ("groups",),
    "Groups!Welcome": ("newcomers",),
    "Groups!ReceiveWelcome": ("newcomers",),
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
NO_VARIABLES: Final = "[x \\in {} |-> 0]"  # an empty record
_INTEGERS: Final = 1 << 31  # the integers of TLC are below this


class GroupNames:
    """Numbers the sites, processes, groups and strings of a trace, and writes values that contain them in TLA+."""

    def __init__(self) -> None:
        self.sites = SiteNames()
        self.groups = Names(Kind.GROUP.value)
        self.words = Names()
        self._creations: dict[str, Mapping[str, Any]] = {}

    def created(self, arguments: Mapping[str, Any]) -> None:
        """Note the name and the credentials of a group, from the arguments of its creation."""
        self._creations[str(Address.parse(arguments["g"]))] = {
            "name": str(arguments["name"]),
            "credentials": arguments["credentials"],
        }

    def number_groups(self) -> None:
        """Number the created groups in the order of their addresses.

        The order matters, because a process that gets views of several groups at once sees them in that order.
        """
        for g in sorted(self._creations, key=Address.parse):
            self.groups(g)

    def of_groups(self) -> str:
        """Return a TLA+ sequence that has, for each group so far, the number that stands for the group's name."""
        names = (self._creations.get(g, {"name": g})["name"] for g in self.groups.numbers)
        return self.words.sequence(names)

    def numbers(self) -> dict[str, int]:
        """Return the number of each site, process and group so far, by its address."""
        return self.sites.numbers | self.sites.processes | self.groups.numbers

    def process(self, name: str) -> int:
        return self.sites.process(name)

    def group(self, name: str) -> int:
        return self.groups(name)

    def view(self, view: Mapping[str, Any]) -> str:
        return record({"id": int(view["id"]), "members": self.sites.sequence(view["members"])})

    def group_view(self, view: Mapping[str, Any]) -> str:
        members = ", ".join(str(self.process(p)) for p in view["members"])
        return record({"id": int(view["id"]), "members": f"<<{members}>>"})

    def listed(self, groups: Sequence[Mapping[str, Any]]) -> str:
        return set_of(f"<<{self.group(group['group'])}, {self.group_view(group['view'])}>>" for group in groups)

    def destinations(self, to: Sequence[str]) -> str:
        return set_of(str(self.group(q) if q.startswith("g") else self.process(q)) for q in to)

    def id(self, id: str) -> str:
        """Return a message id such as `2.1.3:7` as a TLA+ pair of the sender's number and the sequence number."""
        sender, _, number = id.rpartition(":")
        return f"<<{self.process(sender)}, {int(number)}>>"

    def ids(self, ids: Sequence[str]) -> str:
        """Return the message ids of a batch of multicasts as a TLA+ sequence."""
        return f"<<{', '.join(map(self.id, ids))}>>"

    def newcomers(self, newcomers: Sequence[Sequence[str]]) -> str:
        return set_of(f"<<{self.group(group)}, {self.process(process)}>>" for group, process in newcomers)

    def request(self, process: str, group: str, credentials: str) -> str:
        fields = {
            "process": self.process(process),
            "group": self.group(group),
            "credentials": self.shown(credentials, group),
        }
        return record(fields)

    def shown(self, credentials: str, group: str) -> str:
        """Return a TLA+ string that identifies `credentials` without revealing them.

        The string is "right" if they are the credentials with which `group` was created, and otherwise a number.
        """
        is_right = group in self._creations and credentials == self._creations[group]["credentials"]
        return '"right"' if is_right else f'"{self.words(credentials)}"'

    def changes(self, changes: Sequence[Mapping[str, Any]]) -> str:
        return f"<<{', '.join(self.change(change) for change in changes)}>>"

    def change(self, change: Mapping[str, Any]) -> str:
        """Return a change of a group, such as a join or a leave, as a TLA+ record.

        The failure of a process concerns all groups, so its field `group` is 0.
        """
        kind = change["change"]
        if kind not in ("create", "add", "enrol", "refuse", "leave", "fail", "configure"):
            raise ValueError(kind)
        fields = {
            "change": f'"{kind}"',
            "group": 0 if kind == "fail" else self.group(change["group"]),
            "process": self.process(change["process"]),
            "by": self.process(change.get("by", change["process"])),
            "credentials": self.shown(change["credentials"], change["group"]) if kind == "refuse" else '""',
        }
        return record(fields)


def group_step(line: Line, known: GroupNames, before: Mapping[str, Any] | None, settings: Sequence[Setting]) -> str:
    """Returns a step of Groups as a TLA+ record, which has only the variables that the step changes.

    `before` has the variables after the site's previous step, and is None for its first step. `settings` are the
    configuration settings that the step applies. They are empty unless the trace records how members learn of settings.
    """
    variables, before = line["variables"], before or _INITIAL
    fields: dict[str, Any] = {"action": f'"{line["action"]}"'}
    for name in _ARGUMENTS[line["action"]]:
        fields |= _argument(name, line, known)
    if "changes" in fields:
        written = (record({"group": known.group(g), "digest": quoted(digest_of(pair))}) for g, *pair in settings)
        fields["settings"] = f"<<{', '.join(written)}>>"
    now = {name: _variable(name, variables[name], known) for name in _INITIAL if variables[name] != before[name]}
    return record(fields | {"now": record(now) if now else NO_VARIABLES})


def checksum(payload: Any) -> int:
    """Returns a checksum of a message's body that fits into TLC's integers, and that stands for the body in TLA+."""
    return zlib.crc32(json.dumps(payload, sort_keys=True).encode()) % _INTEGERS


def ticket_of(fields: Mapping[str, Any]) -> int:
    """Returns the number (the *ticket*) that identifies a call of `flush`, reduced to fit TLC's integers.

    `fields` are the recorded fields of the call, or of its return.
    """
    return int(fields["ticket"]) % _INTEGERS


def _argument(name: str, line: Line, known: GroupNames) -> dict[str, Any]:
    """Translates the recorded argument `name` of a step into the TLA+ fields that the Trace module expects."""
    arguments = line["arguments"]
    match name:
        case "p" | "q":
            return {name: known.process(arguments[name])}
        case "g":
            return {"g": known.group(arguments["g"])}
        case "n":
            return {"n": int(arguments["n"])}
        case "kind":
            return {"kind": f'"{word(arguments["kind"])}"'}
        case "credentials":
            return {"credentials": known.shown(arguments["credentials"], arguments["g"])}
        case "request":
            request = arguments["request"]
            return {"request": known.request(request["process"], request["group"], request["credentials"])}
        case "m" | "ids":
            found = arguments[name]
            return {"ids": known.ids([found] if isinstance(found, str) else found)}
        case "to":
            return {"to": known.destinations(arguments["to"])}
        case "payloads":
            return {"bodies": counts(map(checksum, arguments["payloads"]))}
        case "ticket":
            return {"ticket": ticket_of(arguments)}
        case "changes":
            joiners = [(each["group"], each["process"]) for each in arguments["changes"] if each.get("with_state")]
            return {"changes": known.changes(arguments["changes"]), "withState": known.newcomers(joiners)}
        case "view":
            return {"view": known.view(arguments["view"])}
        case "newcomers":
            return {"newcomers": known.newcomers(arguments["newcomers"])}
        case _:
            return {"groups": known.listed(arguments["groups"])}


def _variable(name: str, value: Any, known: GroupNames) -> str:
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
