"""Translates the lifecycle steps of nodes into TLA+ for ``TraceLifecycle``, for each cluster separately.

Most lines become one step, but some become several. For example, a node that installs a view may be the first to show
that the view was committed. In the same line, the node may also take the steps Accept and Guard. In the specification,
a site ends when it resigns or is excluded, which is before the code begins the node's next attempt to join.

A cluster is checked only if all its nodes have data directories, since other nodes store nothing to compare. A node's
log counts as missing only if other steps refer to events in it. So a listed node that has never run needs no log.

Spec: TraceLifecycle.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import Names
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    MissingLog,
    Steps,
    Writer,
    actions,
    record,
    set_of,
    truth,
    what_is_wrong,
    word,
)

_Numbered = tuple[int, Line]
_MISTAKES: Final = (KeyError, TypeError, ValueError, AttributeError)
_SEEKING: Final[Line] = {"name": "", "phase": "seeking", "system": "", "incarnation": 0, "list": None, "doubts": False}
_ACTIONS: Final = (
    "Start Learn Confirm Forget Invite Pledge Found Grant Join Accept Install Bind Guard Force Cease Restart"
)


def _steps(trace: Sequence[Line]) -> list[Steps]:
    clusters: dict[str, list[_Numbered]] = defaultdict(list)
    attempts: dict[str, int] = {}  # the first line of each attempt
    number, parts = 0, []
    try:
        for number, line in actions(trace, ("Lifecycle",), "node"):
            if _context(line)["number"]:
                clusters[_context(line)["cluster"]].append((number, line))
            attempts.setdefault(line["variables"]["attempt"]["name"], number)
        for lines in clusters.values():
            if all(_context(line)["durable"] for _, line in lines):
                cluster = _Cluster(max(int(_context(line)["founders"]) for _, line in lines))
                for number, line in _without_lost_steps(lines):
                    for hello in hellos_in(line):
                        if attempts.get(hello["attempt"], number) >= number:
                            raise _missing_log(hello["node"], f"{line['node']} has heard from it")
                    cluster.add(number, line)
                parts.append(cluster.written())
    except _MISTAKES as error:
        raise InputError(f"line {number} is not a step of Lifecycle: {what_is_wrong(error)}") from None
    return parts


def lacks_directories(trace: Sequence[Line]) -> bool:
    """Return whether some lifecycle steps are not checked because a node has no data directory."""
    return any(not _context(line).get("durable") for _, line in actions(trace, ("Lifecycle",), "node"))


def _context(line: Line) -> Any:
    return line["variables"]["context"]


def hellos_in(line: Line) -> Iterable[Line]:
    """Return the announcements ("hellos") from other nodes that are arguments of the lifecycle step in ``line``."""
    match line["arguments"]:
        case {"others": others}:
            return [*others.values()]
        case {"seeking": seeking}:
            return [*seeking]
        case {"invitation": hello} | {"granter": hello}:
            return [hello]
    return []


def _missing_log(node: int, evidence: str) -> InputError:
    return MissingLog(f"a log of node {node} is missing, since {evidence}: add the .steps files of all its starts")


def _without_lost_steps(lines: list[_Numbered]) -> list[_Numbered]:
    """Return the lifecycle steps without those whose effects were lost in a crash.

    A node's last steps before a crash are left out if its next run finds a disk without their effects.
    """
    by_node: dict[str, list[_Numbered]] = defaultdict(list)
    lost: set[int] = set()
    for number, line in lines:
        earlier, disk = by_node[line["node"]], line["variables"]["disk"]
        if line["action"] == "Lifecycle!Start" and disk["system"]:  # an empty disk may as well be a new one
            lost.update(_steps_lost_in_crash(disk, earlier))
        earlier.append((number, line))
    return [(number, line) for number, line in lines if number not in lost]


def _steps_lost_in_crash(disk: Line, steps: list[_Numbered]) -> list[int]:
    """Return the line numbers of a node's last ``steps`` whose effects did not reach the disk before a crash.

    ``disk`` is what the node finds when it restarts. One input can cause several steps, such as Learn and Confirm,
    which are stored together afterwards. So only the steps with the same time as the last step can be lost.

    If the disk also lacks an earlier step, it has lost stored data. The result is then empty, so that TLC sees the
    loss.
    """
    unstored: list[int] = []
    for number, line in reversed(steps):
        if line["variables"]["disk"] == disk:
            return unstored
        if _context(line)["now_ms"] != _context(steps[-1][1])["now_ms"]:
            break
        unstored.append(number)
    return []


class _Cluster:
    """Translates the lifecycle steps of the nodes of one cluster into TLA+.

    The specification identifies a node by its number. If a number has been given to a new node, later steps of the old
    node with that number are ignored.
    """

    def __init__(self, founders: int) -> None:
        self._founders = self._nodes = founders
        self._steps: list[tuple[int, str]] = []
        self._systems, self._attempts, self._lists, self._views, self._disks = (Names() for _ in range(5))
        self._last: dict[int, Line] = {}  # the last line of each node
        self._ended: set[str] = set()  # the attempts whose sites have resigned or are excluded
        self._shown: dict[str, set[int]] = defaultdict(set)  # the disks of each attempt while it was seeking
        self._new: dict[int, bool] = {}  # whether each node has started with the setting new, and had no view since
        self._idle_since_ms: dict[int, int] = {}
        self._lease_ms: dict[int, int] = {}  # the setting of each node when it last had a site
        self._joined: set[tuple[int, str]] = set()  # each node with the systems that its disk has had
        self._committed: set[str] = set()
        self._number = 0

    def written(self) -> Steps:
        """Return the steps so far, ready for TLC.

        Each list of nodes, view and disk state is written once into a table, and the steps refer to it by its position.
        """
        tables = {"lists": self._lists, "views": self._views, "disks": self._disks}
        prologue = "".join(f",\n {name} |-> <<{', '.join(table.numbers)}>>" for name, table in tables.items())
        return Steps(prologue=f"founders |-> {self._founders}{prologue}", processes=self._nodes, steps=self._steps)

    def add(self, number: int, line: Line) -> None:
        """Translate one recorded lifecycle ``line``, whose line number is ``number``, into one or more TLA+ steps."""
        action, context = line["action"].partition("!")[2], _context(line)
        if action not in _ACTIONS.split():
            raise ValueError(action)
        self._number, node = number, int(context["number"])
        before, attempt = self._last.get(node), line["variables"]["attempt"]
        if before and context["added"] < _context(before)["added"]:
            return
        self._nodes, self._last[node] = max(self._nodes, node), line
        if not before or action == "Start" or (before["node"], before["start"]) != (line["node"], line["start"]):
            action = "Start"
        system = line["variables"]["disk"]["system"]
        if action == "Start" and system and (node, system) not in self._joined:
            raise _missing_log(node, "it starts with the data of an earlier run")
        self._joined.add((node, system))
        had_site = before and before["variables"]["attempt"]["phase"] in ("joining", "running")
        if action in ("Start", "Learn") or had_site:
            self._idle_since_ms[node] = context["now_ms"]
        self._new[node] = bool(context["new"]) if action == "Start" else self._new[node] and action != "Install"
        self._translate(action, line, before or line)
        if context["resigned"] and attempt["system"] and attempt["name"] not in self._ended:
            self._ended.add(attempt["name"])
            self._step("Lifecycle!Restart", line)

    def _translate(self, action: str, line: Line, before: Line) -> None:
        name, attempt, arguments = f"Lifecycle!{action}", line["variables"]["attempt"], line["arguments"]
        match action:
            case "Start":
                self._step(name, line, continues=truth(attempt["name"] == before["variables"]["attempt"]["name"]))
            case "Forget":  # one step with the Learn that follows
                self._step("wait", before)
            case "Learn" if before["action"] == "Lifecycle!Forget":
                self._step("Lifecycle!Forget", line)
            case "Invite":
                heard = set_of(map(self._heard, arguments["others"].values()))
                self._step(name, line, heard=heard, **self._pledge(line))
            case "Pledge":
                self._step(name, line, **self._pledge(line))
            case "Grant":
                for hello in arguments["seeking"]:
                    self._step(name, line, heard=self._heard(hello), active=truth(_context(line)["active"]))
            case "Install":
                self._install(line, before["variables"]["disk"]["guarded"])
            case "Cease" if attempt["name"] not in self._ended:
                self._ended.add(attempt["name"])
                self._step(name, line)
            case "Cease":
                self._step("Lifecycle!Restart", line)
            case _:
                self._step(name, line)

    def _install(self, line: Line, was_guarded: bool) -> None:
        disk, context = line["variables"]["disk"], _context(line)
        self._lease_ms[context["number"]] = context["lease_ms"]
        for view in context["known"]:
            if view["id"] > 1 and (place := self._view(view, disk["system"])) not in self._committed:
                self._committed.add(place)
                self._steps.append(
                    (self._number, record({"action": '"commit"', "n": context["number"], "view": place}))
                )
        self._step("Lifecycle!Install", line, {"accepted": [], "proposed": [], "guarded": was_guarded})
        if disk["accepted"] or disk["proposed"]:
            self._step("Lifecycle!Accept", line, {"guarded": was_guarded})
        if disk["guarded"] != was_guarded:
            self._step("Lifecycle!Guard", line)

    def _step(self, action: str, line: Line, changes: Line | None = None, **arguments: str) -> None:
        node, attempt = int(_context(line)["number"]), line["variables"]["attempt"]
        disk = self._disk({**line["variables"]["disk"], "new": self._new[node], **(changes or {})})
        attempt = _SEEKING if attempt["name"] in self._ended else attempt
        if attempt["phase"] == "seeking":
            self._shown[attempt["name"]].add(disk)
        fields = {
            "action": f'"{action}"',
            "n": node,
            "attempt": self._attempts(attempt["name"]),
            "phase": f'"{word(attempt["phase"])}"',
            "system": self._system(attempt["system"]),
            "incarnation": int(attempt["incarnation"]),
            "disk": disk,
        }
        self._steps.append((self._number, record(fields | arguments)))

    def _pledge(self, line: Line) -> dict[str, Any]:
        attempt, context = line["variables"]["attempt"], _context(line)
        idle_ms = context["now_ms"] - self._idle_since_ms[context["number"]]
        waited = idle_ms >= self._lease_ms.get(context["number"], context["lease_ms"])
        return {"list": self._list(attempt["list"]), "doubts": truth(attempt["doubts"]), "waited": truth(waited)}

    def _heard(self, hello: Line) -> str:
        attempt = hello["attempt"]
        return record(
            {"n": int(hello["node"]), "attempt": self._attempts(attempt), "disks": _set(self._shown[attempt])}
        )

    # -- Values ---------------------------------------------------------------------------------

    def _system(self, system: str) -> str:
        return f"<<{int(system.partition('-')[0])}, {self._systems(system)}>>" if system else "<<0, 0>>"

    def _list(self, listed: Line | None) -> str:
        first = {"era": 0, "version": 0, "voters": range(1, self._founders + 1), "learners": (), "others": ()}
        fields: Line = listed or first
        roles = {role: fields[role] for role in ("voters", "learners", "others")}
        self._nodes = max([self._nodes, *(node for nodes in roles.values() for node in nodes)])
        numbers = {name: int(fields[name]) for name in ("era", "version")}
        return str(self._lists(record(numbers | {role: _set(nodes) for role, nodes in roles.items()})))

    def _view(self, view: Line | None, system: str) -> str:
        if not view:
            return "0"
        fields = {"system": self._system(system), "id": int(view["id"]), "sites": _sites(view["sites"])}
        return str(self._views(record(fields | {"list": self._list(view["list"])})))

    def _disk(self, disk: Line) -> int:
        fields = {
            "system": self._system(disk["system"]),
            "sites": _sites(disk["sites"]),
            "view": self._view(disk["view"], disk["system"]),
            "accepted": set_of(self._view(view, disk["system"]) for view in disk["accepted"]),
            "proposed": set_of(map(self._list, disk["proposed"])),
            "marks": set_of(f'"{word(mark)}"' for mark in disk["marks"]),
            **{name: self._list(disk[name]) for name in ("list", "lastList")},
            **{name: int(disk[name]) for name in ("position", "promised")},
            **{name: truth(disk[name]) for name in ("counts", "sealed", "guarded", "new")},
        }
        return self._disks(record(fields))


def _set(numbers: Iterable[int]) -> str:
    return set_of(str(int(number)) for number in sorted(numbers))


def _sites(sites: Iterable[Sequence[int]]) -> str:
    return set_of(f"<<{int(node)}, {int(incarnation)}>>" for node, incarnation in sites)


TRACE_LIFECYCLE: Final = Writer(
    module="TraceLifecycle",
    steps=_steps,
    constants={"Node": "RecordedProcesses", "FirstVoters": "Nobody", "New": "Nobody", "Forgetful": "Nobody"},
    replaced={name: f"{name}Here" for name in ("FirstList", "HasWaited", "IsActive", "AreBound")},
    view="Position",
)
