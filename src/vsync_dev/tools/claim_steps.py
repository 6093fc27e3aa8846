"""Describes each input of the semaphores' machine, with its answers, for `steps`.

This only looks up the claims that an input names, and numbers all names. What should become of them is left to TLC.

Spec: TraceClaims.
"""

from __future__ import annotations

import copy
from collections import defaultdict
from collections.abc import Hashable, Iterator
from itertools import count
from typing import TYPE_CHECKING, Any, Final

from attrs import frozen

from vsync.tools.locking.claims import Claim, Outcomes, Refusal, SemaphoresMachine

if TYPE_CHECKING:
    from vsync_dev.tools.steps import Step

ACTIONS: Final = {
    "p": "Semaphores!P",
    **dict.fromkeys(("v", "v_by_token", "free", "unclaim"), "Semaphores!V"),
    **dict.fromkeys(("fail", "abandon", "reap"), "Semaphores!Fail"),
    "block": "Semaphores!Await",
    "bequeath": "TraceClaims!Bequeaths",
    "claim": "GracePeriod!Claim",
    "begin": "TraceClaims!Begins",
    "open": "GracePeriod!Open",
    "save": "TraceTools!Transfer",
}
"""The action of each method. The step of ``save`` ends at a new machine that has loaded the result."""


@frozen(kw_only=True)
class Table:
    """A copy of a machine's state, without its indexes."""

    lines: dict[str, list[Claim]]
    tokens: int
    grace_mark: int

    @staticmethod
    def of(machine: SemaphoresMachine) -> Table:
        """Copy the present state."""
        lines = {name: [*map(copy.copy, line)] for name, line in machine.lines.items()}
        return Table(lines=lines, tokens=machine.tokens, grace_mark=machine.grace_mark)

    @property
    def claims(self) -> list[Claim]:
        """The claims of all semaphores."""
        return [claim for line in self.lines.values() for claim in line]


def describe(method: str, before: Table, machine: SemaphoresMachine, result: Any, *given: Any) -> Iterator[Step]:
    """Yield the step of one call."""
    if method == "save":
        machine = SemaphoresMachine()
        machine.load(result)
    after, action = Table.of(machine), ACTIONS[method]
    outcomes: Outcomes = result if isinstance(result, list) else []
    asked: dict[str, list[Claim]] = {given[0]: [given[1]]} if method in ("p", "claim") else {}
    lines = after.lines | asked | before.lines
    named = [x for name, line in before.lines.items() for x in line if _is_named(method, given, name, x)]
    claims = [*before.claims, *after.claims, *(x for x, _ in outcomes), *(line[0] for line in asked.values())]
    names = _Names(
        tokens={before.tokens, after.tokens, *(x.token for x in claims)},
        ending={x.token for x in named if action in ("Semaphores!V", "Semaphores!Fail")},
    )

    def state(table: Table, failing: list[Claim], told: list[Claim]) -> dict[str, Any]:
        return {
            "lines": [[*map(names.claim, table.lines.get(name, ()))] for name in lines],
            "failed": [names.owner(x) for x in before.claims if x.is_abandoned or x in failing],
            "told": [*map(names.owner, told)],
            "tokens": names.token(table.tokens),
            "grace": bool(table.grace_mark),
        }

    alive = {x.token for x in after.claims if not x.is_abandoned}
    failing = [x for x in named if action == "Semaphores!Fail" and x.token not in alive]
    told = [x for x, refusal in outcomes if refusal and refusal[0] == "deadlock"]
    first, last = state(before, [], []), state(after, failing, told)
    arguments = _arguments(method, given, names, named)
    if asked:
        arguments["s"] = list(lines).index(given[0]) + 1
    if method not in ("bequeath", "begin", "save"):
        arguments["permits"] = [line[0].permits for line in lines.values()]
        arguments["answers"] = [names.answer(*each) for each in outcomes]
    yield action, arguments, first, last


def _is_named(method: str, given: tuple[Any, ...], name: str, claim: Claim) -> bool:
    """Whether the arguments of an input name this claim of the semaphore ``name``."""
    match method:
        case "v":
            is_named = (claim.process, claim.number) == given[1:]
        case "v_by_token" | "abandon":
            is_named = (name, claim.token) == given and claim.holds
        case "free":
            is_named = (name,) == given and claim.is_abandoned
        case "block":
            is_named = (claim.process, claim.number) == given[:2]
        case "bequeath":
            is_named = claim.process == given[0] and claim.number in given[1]
        case "fail":
            is_named = claim.process not in given[0] and not claim.session
        case "unclaim":
            is_named = (claim.session, claim.ticket) == given
        case "reap":
            is_named = (claim.session,) == given
        case _:
            is_named = False
    return is_named


def _arguments(method: str, given: tuple[Any, ...], names: _Names, named: list[Claim]) -> dict[str, Any]:
    tokens = [names.token(x.token) for x in named]
    arguments: dict[str, Any] = {}
    match ACTIONS[method]:
        case "Semaphores!P" | "GracePeriod!Claim":
            arguments = {"c": names.claim(given[1]), "wants": given[1].permits}
        case "Semaphores!V":
            arguments = {"named": tokens, "revokes": method == "v_by_token"}
        case "Semaphores!Fail":
            heirs = [x.heir for x in named if method == "fail" and x.heir and x.heir in given[0]]
            arguments = {"named": tokens, "members": [names.numbers[each] for each in heirs]}
        case "Semaphores!Await":
            arguments = {"named": tokens, "Q": [names.numbers[given[0], task] for task in given[2]]}
        case "TraceClaims!Bequeaths":
            arguments = {"named": tokens, "heir": names.numbers[given[2]]}
        case "TraceClaims!Begins":
            arguments = {"grace": bool(given[0])}
    return arguments


class _Names:
    """The numbers of one step. Tokens are too large for TLC, and are replaced by their ranks."""

    def __init__(self, tokens: set[int], ending: set[int]) -> None:
        self.numbers = defaultdict[Hashable, int](count(1).__next__)
        self.token = sorted({0, *tokens}).index
        self._ending = ending

    def owner(self, claim: Claim) -> int:
        return self.numbers[claim.token if self._is_apart(claim) else claim.owner]

    def request(self, claim: Claim) -> int:
        return 0 if claim.is_abandoned or claim.is_inherited else self.numbers["request", claim.process, claim.number]

    def claim(self, claim: Claim) -> dict[str, Any]:
        return {
            "owner": self.owner(claim),
            "frees": claim.frees,
            "blocks": [self.numbers[claim.process, task] for task in claim.blocks if not self._is_apart(claim)],
            "process": self.numbers[claim.process],
            "request": self.request(claim),
            "token": self.token(claim.token),
            "holds": claim.holds,
            "abandoned": claim.is_abandoned,
            "heir": self.numbers[claim.heir] if claim.heir else 0,
            "ticket": self.numbers[claim.session, claim.ticket] if claim.session else 0,
        }

    def answer(self, claim: Claim, refusal: Refusal | None) -> list[object]:
        what = (refusal[0], 0) if refusal else ("granted", self.token(claim.token))
        return [self.numbers[claim.process], self.request(claim), *what]

    def _is_apart(self, claim: Claim) -> bool:
        """Whether it has nothing to do with the tasks of its process any more."""
        return claim.is_abandoned or claim.token in self._ending
