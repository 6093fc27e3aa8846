"""What the clients and the operator of a log see, as lines of a trace.

Each event has the type `mark`, which every tool for traces can read and draw. Its `label` says what the node `does`.
The field `log` says what kind of event it is:

- `propose`, `read`, `add_node`, `remove_node`: a node gets the request `id`.
- `ok`, `refused`: it answers. A read returns `entries`, and a proposal perhaps its `index`. A refusal may have
  a `reason`.
- `apply`: it appends `entry` at `index`. `snapshot`: its list becomes `entries`.
- `duplicate`: the network duplicates a packet from it or to it.
- `crash`, `restart`, `stop`, `start`.

`step` counts the inputs of all nodes, up to the one that caused the event.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

Event = dict[str, Any]

LISTED_MAX: Final = 8


def event(node: str, kind: str, does: str, step: int, at_ms: int, **fields: object) -> Event:
    """Return an event of a log's run, as a line of a trace.

    ``kind`` is its type, such as "apply". ``does`` describes it to the user, as in "applies e1 at index 1".
    """
    when = {"step": step, "at_ms": at_ms}
    return {"event": "mark", "process": node, "label": {"does": does}, "log": kind, **fields, **when}


def predicate(each: Event) -> str:
    """Return what the node of an event does, such as "applies e1 at index 1"."""
    return str(each["label"]["does"])


def refusals_in(events: Sequence[Event]) -> dict[str, str]:
    """Return, for each kind of request, the last reason that a node has given for a refusal."""
    kinds = {each["id"]: each["log"] for each in reversed(events) if "id" in each}  # a request precedes its answer
    return {kinds[each["id"]]: each["reason"] for each in events if "reason" in each}


def listed(entries: Sequence[str]) -> str:
    """Return a list of entries as text. Of a long one, only the end is shown."""
    if len(entries) <= LISTED_MAX:
        return f"[{', '.join(entries)}]"
    return f"[{len(entries) - LISTED_MAX + 1} entries, then {', '.join(entries[1 - LISTED_MAX :])}]"
