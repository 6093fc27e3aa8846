"""Writes the steps of SiteViews for TraceSiteViews.

Spec: TraceSiteViews.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.numbering import SiteNames
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    counts,
    initial_sites,
    quoted,
    recipients,
    record,
    set_of,
    truth,
    what_is_wrong,
)
from vsync.protocols.site_views import EVICTED, WITNESSES
from vsync.types import Address


def _site_steps(trace: Sequence[Line]) -> Steps:
    """Translates the steps of SiteViews in `trace` into TLA+, together with the sites of the first view."""
    names = SiteNames()
    initial = initial_sites(trace)
    found = actions(trace, ("SiteViews",), "site")
    if found and initial is None:
        raise InputError("the steps of sites can be checked only if the trace has its move `found`")
    steps = []
    for number, line in found:
        try:
            steps.append((number, site_step(line, names)))
        except (KeyError, TypeError, ValueError) as error:
            raise InputError(f"line {number} is not a valid step of a site: {what_is_wrong(error)}") from error
    fields = prologue(trace, names)
    return Steps(prologue=fields, names=names.numbers | names.processes, steps=steps)


def prologue(trace: Sequence[Line], names: SiteNames) -> str:
    """Returns the TLA+ record fields that describe the sites of a whole trace, and that precede its steps.

    They give the first view, the sites for which witnesses answer, the evicted sites, and the node and incarnation of
    each site.
    """
    listed = next((line.get("nodes") for line in trace if line.get("move") == "found"), None)
    first = {"id": 1, "sites": initial_sites(trace) or (), "group": 0, "members": (), "nodes": listed}
    try:
        view = _site_view(first, names)
    except (KeyError, TypeError, ValueError) as error:
        raise InputError(f"the move `found` is not valid: {what_is_wrong(error)}") from error
    return (
        f"first |-> {view}, witnesses |-> {names.set(marked(trace, WITNESSES))}, "
        f"writtenOff |-> {names.set(marked(trace, EVICTED))}, "
        f"incarnations |-> {counts(Address.parse(name).incarnation for name in names.numbers)}, "
        f"nodeOf |-> {counts(Address.parse(name).site for name in names.numbers)}"
    )


def marked(trace: Sequence[Line], label: str) -> list[str]:
    """Returns the sorted sites that are listed in the trace's annotations (`mark` events) with this `label`."""
    return sorted({site for line in trace if line.get("label") == label for site in line.get("sites", ())})


def site_step(line: Line, names: SiteNames) -> str:
    """Returns a step of SiteViews as a TLA+ record, with its arguments and the site's variables after the step."""
    arguments, variables = line["arguments"], line["variables"]
    other = arguments.get("q")
    fields = {
        "action": quoted(line["action"]),
        "s": names(line["site"]),
        "q": names(other) if other is not None else 0,
        "sites": names.set(arguments.get("Q", ())),
        "change": _change(arguments["c"], names) if "c" in arguments else "<<>>",
        "view": _site_view(arguments.get("view"), names),
        "known": _site_view(variables.get("known"), names),
        "wanted": f"{{{', '.join(_change(c, names) for c in variables.get('wanted', ()))}}}",
        "promised": int(variables.get("promised", 0)),
        "accepted": _proposal(variables.get("accepted"), names),
        "found": _proposal(variables.get("found"), names),
        "replies": names.set(variables.get("replies", ())),
    }
    if "previous" in arguments:
        fields["previous"] = _site_view(arguments["previous"], names)
    if "proposal" in arguments:
        fields["proposal"] = _proposal(arguments["proposal"], names)
    if "ballot" in arguments:
        fields["ballot"] = int(arguments["ballot"])
    if "wanted" in arguments:
        fields["reported"] = set_of(_change(change, names) for change in arguments["wanted"])
    if line["action"] == "SiteViews!Testify":
        view, ballot = int(arguments["views"][-1]["id"]), int(arguments["ballot"])
        fields["asked"] = f"<<{view}, {ballot}, {_proposal(arguments['proposal'], names)}>>"
    return record(fields | recipients(line, names))


def _change(change: Sequence[Any], names: SiteNames) -> str:
    """Returns a requested change of the view, such as a join or a failure, as a TLA+ record.

    A request for a new list of nodes also names the requesting site, since two sites may ask for the same list.
    """
    if change[:1] == ["relist"]:
        _, site, nodes = change
        return record({"change": '"relist"', "who": _node_list(nodes), "by": names(site)})
    kind, who = change
    number = names(who) if kind in ("fail", "join") else names.process(who)
    return f"[change |-> {quoted(kind)}, who |-> {number}]"


def _site_view(view: Mapping[str, Any] | None, names: SiteNames) -> str:
    """Returns a view of the sites as a TLA+ record. None becomes the specification's value NoSiteView."""
    if view is None:
        return "[id |-> 0, sites |-> <<>>, group |-> 0, members |-> <<>>]"
    members = ", ".join(str(names.process(member)) for member in view["members"])
    fields = {
        "id": int(view["id"]),
        "sites": names.sequence(view["sites"]),
        "group": int(view["group"]),
        "members": f"<<{members}>>",
    }
    return record(fields | ({"nodes": _node_list(view["nodes"])} if view.get("nodes") else {}))


def _node_list(listed: Mapping[str, Any]) -> str:
    numbers = {key: set_of(str(int(number)) for number in listed[key]) for key in ("nodes", "voters")}
    return record({"version": int(listed["version"]), **numbers})


def _proposal(proposal: Mapping[str, Any] | None, names: SiteNames) -> str:
    """Returns the proposal of a new view as a TLA+ record. None becomes the specification's value NoProposal."""
    ballot = 0 if proposal is None else int(proposal["ballot"])
    view = None if proposal is None else proposal["view"]
    free = proposal is not None and proposal["free"]
    return record({"ballot": ballot, "view": _site_view(view, names), "free": truth(free)})


TRACE_SITE_VIEWS: Final = Writer(
    module="TraceSiteViews",
    steps=_site_steps,
    replaced={
        "SiteOf": "SiteOfRecorded",
        "Earlier": "EarlierHere",
        "Remembers": "RemembersHere",
        "WrittenOff": "WrittenOffHere",
        "NodeOf": "NodeOfHere",
        "Voters": "RecordedVoters",
        "MayRelist": "RecordedMayRelist",
        "WithNodes": "RecordedWithNodes",
        "Arriving": "ArrivingHere",
    },
    view="Position",
)
