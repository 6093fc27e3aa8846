"""Lets the checker report a violation of WeakTotalOrder at once, in a run in which nobody fails.

That guarantee binds only survivors, so the checker normally waits for the next view to learn who they are. If nobody
can fail, the guarantee binds all processes, just as the order of uniform ABCASTs always does. So this module shows the
ABCASTs to the checker as uniform ones, and translates its answer back. Nothing else sees them as uniform.
"""

from __future__ import annotations

from typing import Any, Final

import attrs

from vsync.check.explanations.explain import Explanation

TOTAL_ORDER: Final = "WeakTotalOrder"
UNIFORM_ORDERS: Final = ("StrongTotalOrder", "ReliableTotalOrder")
_RULE: Final = "All processes that do not fail deliver the ABCASTs in the same order."


def as_uniform(event: dict[str, Any]) -> dict[str, Any]:
    """Return an event as the checker is to see it."""
    return event | {"primitive": "uniform"} if event.get("primitive") == "abcast" else event


def plain_name(guarantee: str) -> str:
    """Return the name that a guarantee has for plain ABCASTs, which are the only ones in lessons."""
    return TOTAL_ORDER if guarantee in UNIFORM_ORDERS else guarantee


def plain_explanations(found: tuple[Explanation, ...]) -> tuple[Explanation, ...]:
    """Return the checker's explanations in terms of plain ABCASTs, one for each guarantee."""
    by_name: dict[str, Explanation] = {}
    for each in found:
        events = tuple(attrs.evolve(e, sentence=e.sentence.replace("uniform ABCAST", "ABCAST")) for e in each.events)
        name, rule = (TOTAL_ORDER, _RULE) if each.guarantee in UNIFORM_ORDERS else (each.guarantee, each.rule)
        by_name.setdefault(name, attrs.evolve(each, guarantee=name, rule=rule, events=events))
    return tuple(by_name.values())
