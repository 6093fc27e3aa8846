"""Writes the steps of Gbcast, Abcast, CbcastLists and Flush at sites for TraceGbcast.

Spec: TraceGbcast.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import Names, SiteNames
from vsync.modelcheck.validation.recorded.packed import Packed
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    by_name,
    function_of,
    initial_sites,
    marks,
    message,
    messages,
    recipients,
    record,
    set_of,
    variable,
    what_is_wrong,
    word,
)

MODULES: Final = ("Flush", "CbcastLists", "Abcast", "Gbcast")

#: The actions that TraceGbcast checks, with the arguments that it needs.
_ARGUMENTS: Final[Mapping[str, tuple[str, ...]]] = {
    "Flush!Receive": ("q", "carried"),
    "Flush!Forward": ("view", "continuing"),
    "Flush!ReceiveFlush": ("q", "k", "unstable"),
    "Flush!Confirm": ("k",),
    "Flush!ReceiveReady": ("q", "k"),
    "Flush!Discard": ("q",),
    "Flush!Crash": (),
    "CbcastLists!Acknowledge": (),
    "CbcastLists!ReceiveAcknowledgement": ("q", "k", "time"),
    "CbcastLists!TellStability": ("q", "stable"),
    "CbcastLists!ReceiveStability": ("q", "k", "number", "stable"),
    "CbcastLists!Forget": (),
    "Abcast!MulticastAtOnce": ("n", "to"),
    "Abcast!MulticastInOrder": ("n", "to", "kind"),
    "Abcast!Propose": ("m",),
    "Abcast!ReceiveProposal": ("q", "k", "id", "number"),
    "Abcast!Order": ("m",),
    "Abcast!ReceiveOrder": ("q", "id", "number"),
    "Abcast!Note": ("m",),
    "Abcast!ReceiveNoted": ("q", "k", "id"),
    "Abcast!Release": ("m",),
    "Abcast!ReceiveRelease": ("q", "k", "id"),
    "Abcast!DeliverAtOnce": ("m",),
    "Abcast!DeliverInOrder": ("m",),
    "Gbcast!MulticastAlone": ("n", "to"),
    "Gbcast!Close": (),
    "Gbcast!ReceiveClose": ("q", "k", "e", "messages"),
    "Gbcast!Settle": (),
    "Gbcast!ReceiveSettle": ("q", "k", "e"),
    "Gbcast!HandOver": ("Q",),
    "Gbcast!ReceiveHandover": ("q", "k", "e", "messages"),
    "Gbcast!ReceiveTaken": ("q", "k", "e"),
    "Gbcast!ReceiveAllSettled": ("q", "k", "e"),
    "Gbcast!DeliverRest": ("m",),
    "Gbcast!End": (),
    "Gbcast!InstallNext": (),
}

#: The initial values of the variables of a site.
_INITIAL: Final[Mapping[str, Any]] = (
    dict.fromkeys(("known", "current", "epoch", "clock"), 0)
    | {name: {} for name in ("received", "time", "heard")}
    | {name: [] for name in ("flushes", "readies", "context", "proposals", "noted", "released", "closes", "settles")}
    | {"closing": False, "lent": [], "awaited": []}
)

#: The variables that are left out of a line when they have this value, as they always do in small views.
_SMALL: Final[dict[str, Any]] = {"lent": [], "awaited": []}


def _member_steps(trace: Sequence[Line]) -> Steps:
    """Translates the steps of Gbcast and the protocols below it into TLA+.

    The result also has the agreed views of the sites.
    """
    names = SiteNames()
    taken = actions(trace, MODULES, "site")
    members = {line["site"] for _, line in taken}
    recorded_crashes = {line["site"] for _, line in taken if line["action"] == "Flush!Crash"}
    for number, line in actions(trace, ("SiteViews",), "site"):
        stops = line["action"] in ("SiteViews!Crash", "SiteViews!Cease")
        if stops and line["site"] in members - recorded_crashes:
            taken.append((number, {"action": "Flush!Crash", "site": line["site"], "arguments": {}}))
    before: dict[str, Mapping[str, Any]] = {}
    steps: Packed[tuple[int, str]] = Packed()
    for number, line in sorted(taken, key=lambda step: step[0]):
        try:
            steps.append((number, record(member_step(line, names, before.get(line["site"])))))
        except (AttributeError, KeyError, TypeError, ValueError) as error:
            raise InputError(f"line {number} is not a valid step of a site: {what_is_wrong(error)}") from error
        before[line["site"]] = line.get("variables", {})
    views = _views_of_sites(trace, taken) if steps else []
    prologue = ", ".join(record({"id": k, "members": names.sequence(sites)}) for k, sites in enumerate(views, 1))
    return Steps(prologue=f"views |-> <<{prologue}>>", names=names.numbers, steps=steps)


def _views_of_sites(trace: Sequence[Line], taken: list[tuple[int, Line]]) -> list[list[str]]:
    """Returns the list of member sites for each view of the cluster, beginning with view 1.

    The views are normally read from the steps of SiteViews in `trace`. If the trace lacks those steps, the views are
    reconstructed from the steps of Flush. `taken` has the recorded steps of Gbcast and the protocols below it,
    including Flush, each with its line number.
    """
    initial = initial_sites(trace)
    views: dict[int, list[str]] = {1: initial} if initial else {}
    for number, line in actions(trace, ("SiteViews",), "site"):
        if line["action"] == "SiteViews!Install":
            view = variable(number, line["variables"], "known")
            views.setdefault(view["id"], view["sites"])
    if not views:
        for _, line in taken:
            if line["action"] == "Flush!Forward":
                view = line["arguments"]["view"]
                views.setdefault(view["id"], view["members"])
        for _, line in taken:  # if no step has the previous view, use just its survivors
            if line["action"] == "Flush!Forward":
                views.setdefault(line["arguments"]["view"]["id"] - 1, line["arguments"]["continuing"])
        views.pop(0, None)
    if sorted(views) != list(range(1, len(views) + 1)):
        raise InputError(f"the sites have the views {sorted(views)}; some of their SiteViews!Install are missing")
    return [views[k] for k in sorted(views)]


def member_step(line: Line, names: Names, before: Mapping[str, Any] | None) -> dict[str, Any]:
    """Translates one step of a site's multicast protocols into the fields of a TLA+ record.

    Only the variables that the step changes are written. `before` has the variables after the site's previous step, and
    is None for its first step.
    """
    action, arguments = line["action"], line["arguments"]
    fields: dict[str, Any] = {
        "action": f'"{action}"',
        "module": f'"{action.partition("!")[0]}"',
        "p": names(line["site"]),
        "n": 0,
    }
    for name in _ARGUMENTS[action]:
        fields |= _argument(name, arguments, names)
    now = {}
    if action != "Flush!Crash":
        variables, before = _SMALL | line["variables"], _SMALL | dict(before or _INITIAL)
        now = {
            name: _variable(name, variables[name], before[name], names)
            for name in _INITIAL
            if variables[name] != before[name]
        }
    return fields | recipients(line, names) | {"now": record(now) if now else "[x \\in {} |-> 0]"}


def _argument(name: str, arguments: Mapping[str, Any], names: Names) -> dict[str, Any]:
    """Translates the recorded argument `name` of a step into the TLA+ fields that the Trace module expects."""
    match name:
        case "q":
            return {"q": names(arguments["q"])}
        case "k" | "n" | "e" | "number":
            return {name: int(arguments[name])}
        case "m" | "id":
            return {"m": message(arguments[name], names)}
        case "to" | "continuing" | "Q":
            return {name: names.set(arguments[name])}
        case "kind":
            return {"kind": f'"{word(arguments["kind"])}"'}
        case "view":
            view = arguments["view"]
            return {"k": int(view["id"]), "members": names.sequence(view["members"])}
        case "time":
            return {"time": by_name(dict(arguments["time"]), names)}
        case "carried":
            return {"ids": messages((arguments["message"], *arguments.get("carried", ())), names)}
        case _:
            return {"ids": messages(arguments[name], names)}


def _variable(name: str, value: Any, before: Any, names: Names) -> Any:
    """Translates the `value` of the variable `name` after a step into TLA+.

    For the variable `heard`, only the rows that differ from the previous value, `before`, are written.
    """
    match name:
        case "received":
            return set_of(f"<<{message(m, names)}, {int(number)}>>" for m, number in value.items())
        case "flushes" | "readies":
            return marks(value, names)
        case "time":
            return by_name(value, names)
        case "heard":
            changed = {q: value.get(q, {}) for q in {**value, **before} if value.get(q, {}) != before.get(q, {})}
            return function_of({names(q): by_name(row, names) for q, row in changed.items()})
        case "context":
            return set_of(
                record({"id": message(x["id"], names), "to": names.set(x["to"]), "number": int(x["number"])})
                for x in value
            )
        case "proposals":
            return set_of(
                record({"id": message(x["id"], names), "by": names(x["by"]), "number": int(x["number"])}) for x in value
            )
        case "noted" | "lent":
            return set_of(f"<<{message(m, names)}, {names(q)}>>" for m, q in value)
        case "awaited":
            return names.set(value)
        case "released":
            return messages(value, names)
        case "closes" | "settles":
            return set_of(f"<<{names(q)}, {int(k)}, {int(e)}>>" for q, k, e in value)
        case "closing":
            return "TRUE" if value else "FALSE"
        case _:
            return int(value)


TRACE_GBCAST: Final = Writer(
    module="TraceGbcast",
    steps=_member_steps,
    replaced={
        "CurrentView": "InView",
        "Crashed": "Unwritten",
        **dict.fromkeys(("AtOnce", "Delivered", "Installed", "Multicasted"), "UnwrittenOf"),
        **dict.fromkeys(("DeliveredAs", "MulticastedAs"), "UnwrittenAs"),
        "Number": "NumberFound",
        "NextByNumber": "FirstByNumber",
        "NextOfRest": "FirstOfRest",
        "InTurn": "InTurnByPlace",
    },
    view="Position",
    shortened={"history": "[p \\in Process |-> <<>>]"},
)
