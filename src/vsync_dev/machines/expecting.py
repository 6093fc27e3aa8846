"""Compares what a step has done with what its rule demands."""

from __future__ import annotations

from collections.abc import Callable

from vsync_dev.machines.broken import Broken

RULES = "StepRules"
"""The name of the guarantee that each step follows the rules of its protocol."""

_SHOWN_MAX = 400  # characters of a value; a message may have a megabyte


def expect(who: object, what: str, found: object, due: object) -> None:
    """Raise ``Broken`` unless a value is the one that is due. ``what`` names it, and ``who`` has taken the step."""
    if found != due:
        raise Broken(RULES, f"at {who}, {what}: {repr(found)[:_SHOWN_MAX]} instead of {repr(due)[:_SHOWN_MAX]}")


def require(who: object, rule: str, holds: bool) -> None:
    """Raise ``Broken`` unless a rule holds, which is given as a sentence."""
    if not holds:
        raise Broken(RULES, f"{who} breaks the rule that {rule}")


def expect_refusal(who: object, what: str, error: type[Exception], call: Callable[[], object]) -> None:
    """Raise ``Broken`` unless the call raises this error."""
    try:
        call()
    except error:
        return
    raise Broken(RULES, f"{who} accepts {what}, instead of raising {error.__name__}")
