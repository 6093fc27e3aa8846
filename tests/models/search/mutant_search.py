"""Searches for the run that kills a mutant."""

from __future__ import annotations

from attrs import frozen

from models.search.broken import Broken
from models.search.numbered_runs import NumberedRuns, run_numbered
from models.search.state_machine import Search


@frozen(kw_only=True)
class Kill:
    """The run that found a mutant, and the rule that it broke."""

    run: int
    broken: Broken


def first_kill(search: type[Search], killer: str, *, first: int, runs: int, steps: int) -> Kill | None:
    """The first of these runs that breaks the rule ``killer``; None if there is none. Other rules are ignored."""
    try:
        run_numbered(type("Restricted", (search,), {"only": killer}), first=first, runs=runs, steps=steps)
    except Broken as broken:
        # Hypothesis begins with the simplest run, which takes no number.
        return Kill(run=max(first, NumberedRuns.number - 1), broken=broken)
    return None
