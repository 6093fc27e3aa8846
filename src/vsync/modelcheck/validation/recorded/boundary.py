"""Translates the calls of processes, and the events that their sites pass to them, into TLA+ for TraceSystem.

The calls are already steps in the trace. `with_boundary` turns the service events into steps too.

It also adds a step wherever a site has finished handling an input, such as a packet or a call. By that point, the site
must have passed all due events to its processes. Without that step, a last delivery could be missing, and no later line
would be wrong. In the simulator, an input ends at the next move. On a node, it ends when the node's clock advances. The
last input of a trace gets no such step, so a prefix of a correct trace is correct.

Spec: Boundary.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any, Final

from vsync.modelcheck.validation.recorded.groups import GroupNames, checksum, ticket_of
from vsync.modelcheck.validation.recorded.writing import Line, quoted, record, word
from vsync.site.flush_calls import ASK_DELIVERY, CONFIRM_DELIVERY
from vsync.traces.calls import (
    BOUNDARY_CALLS,
    FLUSH,
    FLUSH_RETURNS,
    IS_CONFIGURED,
    LACKS_DESTINATIONS,
    MULTICAST,
    START,
    digest_of,
    records_contents,
)

Numbered = tuple[int, Line]

TELL: Final = "Boundary!Tell"
LACK: Final = "Boundary!LackDestinations"
GET_STATE: Final = "Boundary!GetState"
END_INPUT: Final = "Boundary!EndInput"
END: Final = "Boundary!EndProcess"

_OF_EVENTS: Final = {"multicast": TELL, "deliver": TELL, "install": TELL, "leave": TELL, "crash": END}
_OF_MARKS: Final = {FLUSH_RETURNS: TELL, LACKS_DESTINATIONS: LACK}
_GIVES_STATE: Final = ("StateTransfer!Complete", "StateTransfer!Found")


def with_boundary(lines: Iterable[Numbered]) -> Iterator[Numbered]:
    """Yields the lines of a run, and turns the calls and service events of processes into steps of Boundary.

    Boundary specifies the interface between a process and its site. A further step is inserted wherever a site has
    finished handling an input.
    """
    recorded: set[str] = set()  # the processes whose calls are recorded
    views: dict[str, dict[str, Any]] = {}  # if a process's settings are recorded too: its latest view of each group
    # For each site whose present input may have made events due: its clock, and the last line that may have done so.
    inputs: dict[str, tuple[Any, int]] = {}
    for number, line in _steps_before_their_events(lines):
        who = str(line.get("site") or line.get("process"))
        site = ".".join(who.split(".")[:2])
        for each, (clock, cause) in list(inputs.items()):
            if clock is None:
                has_ended = "move" in line
            else:
                has_ended = each == site and line.get("clock", clock) != clock and _is_in_log_of_site(line)
            if has_ended:
                del inputs[each]
                yield cause, {"action": END_INPUT, "site": each}
        action = _action_of(line, is_recorded=who in recorded) if who != site else None
        if who in views and line.get("event") == "install":
            views[who][str(line.get("group"))] = line.get("view")
        elif who in views and line.get("label") == IS_CONFIGURED:
            yield number, {**line, "action": TELL, "site": site, "view": views[who].get(str(line.get("of")), {"id": 0})}
            continue
        if records_contents(line):
            views[who] = {}
        if action == START:
            recorded.add(who)
        elif action == END:
            recorded.discard(who)
        if action == GET_STATE or str(line.get("action")).startswith("Groups!"):
            inputs[site] = line.get("clock"), number
        yield number, {**line, "action": action, "site": site} if action else line


def lacks_calls(lines: Iterable[Line]) -> bool:
    """Returns whether a site multicasts or ends a flush for a process whose calls the trace does not record.

    TLC then cannot compare those steps with what the process asked for.
    """
    recorded: set[str] = set()
    for line in lines:
        match line:
            case {"action": action, "process": str(process)} if action == START:
                recorded.add(process)
            case {"action": "Groups!Multicast", "arguments": {"ids": [*ids]}}:
                if any(str(id).rpartition(":")[0] not in recorded for id in ids):
                    return True
            case {"action": "Groups!ReturnFlush", "arguments": {"p": str(process)}} if process not in recorded:
                return True
    return False


def boundary_step(line: Line, known: GroupNames) -> str:
    """Returns a step of Boundary, such as a call of a process or an event for it, as a TLA+ record."""
    action = line["action"]
    fields: dict[str, Any] = {"action": f'"{action}"'}
    if action in (ASK_DELIVERY, CONFIRM_DELIVERY):
        fields |= {"p": known.process(line["arguments"]["p"]), "recipients": known.sites.set(line["recipients"])}
    elif action != END_INPUT:
        fields["p"] = known.process(line["process"])
    if action == MULTICAST:
        asked = line["arguments"]
        kind, to = f'"{word(asked["kind"])}"', known.destinations(asked["to"])
        fields["request"] = record({"kind": kind, "to": to, "body": checksum(asked["payload"])})
    elif action == FLUSH:
        fields["ticket"] = ticket_of(line["arguments"])
    elif action == LACK:
        fields["to"] = known.destinations(line["to"])
    elif action == GET_STATE:
        fields["g"] = known.group(line["group"])
    elif action == TELL:
        fields["told"] = _notice(line, known)
    return record(fields)


def _notice(line: Line, known: GroupNames) -> str:
    """Returns a service event as the TLA+ record Boundary!Notice, in which a site passes an event to a process."""
    event, group = line["event"], 0
    match event:
        case "multicast":
            kind = f'"{word(line.get("primitive") or "cbcast")}"'
            to = known.destinations(line.get("to") or [line["group"]])
            what = record({"message": known.id(line["message"]), "kind": kind, "to": to})
        case "deliver":
            sender = line.get("sender") or line["message"].rpartition(":")[0]
            what = record({"message": known.id(line["message"]), "sender": known.process(sender)})
        case "install":
            group, what = known.group(line["group"]), known.group_view(line["view"])
        case "leave":
            group = known.group(line["group"])
            what = record({"left": group})
        case _ if line["label"] == IS_CONFIGURED:
            event, digest = IS_CONFIGURED, quoted(digest_of([line["key"], line["value"]]))
            what = record({"of": known.group(line["of"]), "view": int(line["view"]["id"]), "digest": digest})
        case _:
            event, what = FLUSH_RETURNS, record({"ticket": ticket_of(line)})
    return record({"event": f'"{event}"', "group": group, "what": what})


def _action_of(line: Line, *, is_recorded: bool) -> str | None:
    """Returns the action of Boundary that corresponds to a line of a process, or None if there is none.

    `is_recorded` says whether the trace records the calls of that process.
    """
    if "action" in line:
        action = str(line["action"])
        if action in _GIVES_STATE:
            return GET_STATE
        return action if action in BOUNDARY_CALLS else None
    if line.get("event") == "mark":
        return _OF_MARKS.get(str(line.get("label"))) if is_recorded else None
    if "+" in str(line.get("message")):  # a further body in a batch of the outbox, which is one message to the site
        return None
    return _OF_EVENTS.get(str(line.get("event")))


def _is_in_log_of_site(line: Line) -> bool:
    """Returns whether `line` was written by the site that it names, which shows that the site was still running.

    The site's node, and the witness that answers on the site's behalf, can still write lines after the site has
    crashed.
    """
    return "node" not in line and line.get("action") != "SiteViews!Testify"


def _steps_before_their_events(lines: Iterable[Numbered]) -> Iterator[Numbered]:
    """Yields the lines, reordered so that each service event follows the protocol step that has caused it.

    That is their order already, except when the simulator crashes a process. The process's site still sends the
    multicasts that were waiting for a batch. But the trace has their events and the crash first, and the steps
    afterwards.
    """
    early: deque[Numbered] = deque()
    is_early = False  # whether a process is crashing, and no step has come yet
    sent: set[str] = set()  # the multicasts whose steps have come since then
    for number, line in lines:
        if is_early and "event" in line:
            early.append((number, line))
            continue
        is_early = line.get("move") == "crash_process"
        if early and line.get("action") == "Groups!Multicast":
            while early and (early[0][1]["event"] != "multicast" or early[0][1].get("message") in sent):
                yield early.popleft()
            sent.update(map(str, line.get("arguments", {}).get("ids", ())))
        elif "action" not in line or line["action"] == "Groups!ProcessFails":
            yield from early
            early.clear()
            sent.clear()
        elif line["action"] in ("Flush!Crash", "SiteViews!Crash"):
            early.clear()  # the site has crashed too, and has not recorded the rest of its steps
        yield number, line
