"""The state of a node as JSON, for the recorded steps that TLC validates.

``attempt`` and ``disk`` are the variables of the specification. ``context`` has what its environment stands for: who
the node is, the time, its lease, and the views of its site. A list that is None is the first one.

Spec: LifecycleDefinitions, TraceLifecycle.
"""

from __future__ import annotations

from typing import Any

from vsync.node.lifecycle.roster import numbers_of
from vsync.node.lifecycle.state import LifecycleState
from vsync.node.values.watermark_names import has_logs
from vsync.types import NodeList, SiteView


def snapshot(state: LifecycleState) -> dict[str, Any]:
    """Return the lifecycle variables of a node as JSON, in the form that the TLA+ specification uses."""
    return {"attempt": _attempt(state), "disk": _disk(state), "context": _context(state)}


def _attempt(state: LifecycleState) -> dict[str, Any]:
    """Return the specification's variable ``attempt``: the node's phase, and the offer that it has accepted.

    The offer is an invitation to a bootstrap, or an incarnation with which to join.
    """
    attempt = state.discovery
    if state.view:
        phase = "running"
    elif attempt.site:
        phase = "joining"
    elif attempt.system:
        phase = "pledged"
    else:
        phase = "seeking"
    return {
        "name": attempt.attempt,
        "phase": phase,
        "system": attempt.system,
        # In the specification, an invitation is an offer of the incarnation 1.
        "incarnation": attempt.incarnation or int(phase == "pledged"),
        "list": _list(attempt.founding) if phase == "pledged" else None,
        "doubts": attempt.doubts,
    }


def _disk(state: LifecycleState) -> dict[str, Any]:
    """Return the variable ``disk``: what the node has stored."""
    stored = state.stored
    # Of the votes of the node's sites, the specification keeps those with the latest view.
    last = max((votes for votes in stored.votes.values() if votes.known), key=lambda v: v.known[-1].id, default=None)
    return {
        "list": _list(state.roster.listed),
        "system": stored.system,
        "sites": [[stored.number, incarnation] for incarnation in sorted(stored.votes)],
        "view": _view(last.known[-1]) if last else None,
        "accepted": [_view(last.accepted.view)] if last and last.accepted else [],
        "position": stored.position,
        "lastList": _list(stored.last_list),
        "counts": stored.counts,
        "sealed": stored.sealed,
        "guarded": stored.guarded,
        "promised": stored.promised,
        "proposed": [*map(_list, stored.proposed)],
        "marks": ["logged"] if state.is_strict and has_logs(stored.watermarks) else [],
    }


def _context(state: LifecycleState) -> dict[str, Any]:
    """Return the facts that the specification leaves to its environment, such as the node's identity and the time."""
    roster, votes = state.roster, state.stored.votes.get(state.discovery.incarnation)
    return {
        "cluster": roster.cluster,
        "founders": roster.founders,
        "number": roster.number,
        "added": roster.added,
        "durable": bool(state.settings.directory),
        "new": state.discovery.new,
        "resigned": state.has_resigned,
        "now_ms": state.seen.now_ms,
        "lease_ms": state.settings.lease_ms,
        "active": state.seen.site.is_active,
        "known": [*map(_view, votes.known)] if votes else [],
    }


def _view(view: SiteView) -> dict[str, Any]:
    """Return a site view as the specification has it."""
    return {"id": view.id, "sites": sorted([s.site, s.incarnation] for s in view.sites), "list": _list(view.nodes)}


def _list(listed: NodeList | None) -> dict[str, Any] | None:
    """Return a list of nodes as the specification has it, or None for the first list."""
    if not listed or not listed.version:
        return None
    voters, learners = numbers_of(listed, "voter"), numbers_of(listed, "learner")
    return {
        "era": listed.era,
        "version": listed.changes,
        "voters": sorted(voters),
        "learners": sorted(learners),
        "others": [node.number for node in listed.nodes if node.number not in voters | learners],
    }
