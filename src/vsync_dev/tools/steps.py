"""Records the steps of the tools' machines as protocol events, in the shape of their specifications.

The state machines are wrapped only while a workload runs, so an application pays nothing for this. Each step numbers
its names by itself. So steps that differ only in names are equal, and TLC has to check only one of them.

Spec: TraceTools.
"""

from __future__ import annotations

import contextlib
import copy
import json
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator
from itertools import count
from typing import Any

from vsync.sim.mutants.planting import Planting
from vsync.tools.coordination.migration import Roster
from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.tools.locking.lock_table import Lock
from vsync.tools.locking.locks import LocksMachine
from vsync.tools.members.cohorts import CohortMachine
from vsync.tools.rpc.replies import CallMachine

Step = tuple[str, dict[str, Any], dict[str, Any], dict[str, Any]]
"""An action, its arguments, and the variables before and after it."""


@contextlib.contextmanager
def recorded() -> Iterator[set[str]]:
    """Gives the different steps that are taken while the block lasts, as lines of a trace."""
    lines, planting = set[str](), Planting()

    def wrap(owner: object, name: str, describe: Callable[..., Iterator[Step]]) -> None:
        method = getattr(owner, name)

        def taken(machine: object, *given: Any, **named: Any) -> Any:
            before = copy.copy(machine) if owner is CallMachine else copy.deepcopy(machine)
            result = method(machine, *given, **named)
            for step in describe(name, before, machine, result, *given, **named):
                fields = dict(zip(("action", "arguments", "before", "variables"), step, strict=True))
                lines.add(json.dumps({"process": "a member", **fields}))
            return result

        planting.setattr(owner, name, taken)

    for owner, names, describe in _WRAPPED:
        for name in names:
            wrap(owner, name, describe)
    try:
        yield lines
    finally:
        planting.undo()


def _numbers() -> defaultdict[Hashable, int]:
    return defaultdict(count(1).__next__)


def _semaphores(
    method: str, before: SemaphoresMachine, after: SemaphoresMachine, outcomes: Any, *given: Any
) -> Iterator[Step]:
    owners, lines = _numbers(), before.lines | after.lines
    names, claims = list(lines), [claim for line in before.lines.values() for claim in line]
    failed = [owners[claim.owner] for claim in claims if claim.is_abandoned]

    def record(claim: Claim) -> dict[str, Any]:
        return {"owner": owners[claim.owner], "frees": claim.frees, "blocks": [owners[o] for o in claim.blocked[1:]]}

    def state(machine: SemaphoresMachine, failing: list[int], told: list[int]) -> dict[str, Any]:
        own = [[record(c) for c in machine.lines.get(name, ())] for name in names]
        return {"lines": own, "failed": failed + failing, "told": told}

    first, arguments = state(before, [], []), dict[str, Any]()
    if method == "fail":
        arguments = {"Q": [owners[claim.owner] for claim in claims if claim.process not in given[0]]}
    else:
        for claim in (
            given[1:] if method == "p" else [each for each in claims if (each.process, each.number) == given[1:]]
        ):
            arguments = {"o": owners[claim.owner], "s": names.index(given[0]) + 1, "frees": claim.frees}
    if arguments:
        told = [owners[claim.owner] for claim, refusal in outcomes if refusal and refusal[0] == "deadlock"]
        arguments |= {"owners": [*owners.values()], "permits": [line[0].permits for line in lines.values()]}
        yield f"Semaphores!{method.title()}", arguments, first, state(after, arguments.get("Q", []), told)


def _locks(
    method: str,
    before: LocksMachine,
    after: LocksMachine,
    _: object,
    *given: Any,
    commits: bool = False,
    home: str = "",
) -> Iterator[Step]:
    numbers = _numbers()
    ages = sorted({0, *(x.age for x in (*before.held, *before.waiting, *given) if isinstance(x, Lock))})

    def lock(x: Lock) -> dict[str, Any]:
        key = [numbers[each] for each in (("store", x.store), *x.key)]
        of = [numbers[x.process, each] for each in x.path]
        return {"of": of, "key": key, "writes": x.writes, "scans": x.is_prefix, "age": ages.index(x.age)}

    first, last = ({"held": [*map(lock, of.held)], "waiting": [*map(lock, of.waiting)]} for of in (before, after))
    if method == "ask":
        yield "Transactions!Ask", {"x": lock(given[0])}, first, last
    elif method == "end":
        path = [numbers[given[0], each] for each in given[1]]
        yield "Transactions!Commit" if commits else "Transactions!Abort", {"t": path}, first, last
    elif method == "withdraw":
        for i, x in enumerate(before.waiting, start=1):
            if (x.process, x.path, x.number) == given:
                yield "Transactions!Withdraw", {"i": i}, first, last
    else:
        names = [lock(x)["of"][0] for x in (*before.held, *before.waiting) if x.process not in given[0]]
        yield "Transactions!Fail", {"names": names}, first, last


def _migration(method: str, before: Roster, after: Roster, _: object, *given: Any) -> Iterator[Step]:
    number = _numbers().__getitem__

    def state(of: Roster) -> dict[str, Any]:
        pairs = [[*map(number, pair)] for pair in of.successors.items()]
        return {"view": [*map(number, of.view)], "places": [*map(number, of.places)], "successors": pairs}

    first, last = state(before), state(after)
    if method == "ranked":
        yield "Migration!Install", {"v": [*map(number, given[0])]}, first, last
    elif method == "withdraw":
        yield "Migration!Withdraw", {"new": number(given[0])}, first, last
    else:
        arguments = dict(zip(("old", "new"), map(number, given), strict=False))
        yield f"Migration!{method.title().replace('_', '')}", arguments, first, last


def _cohort(_: str, before: CohortMachine, after: CohortMachine, due: Any, members: Any) -> Iterator[Step]:
    for key, others in before.before.items():
        line = [*range(1, len(others) + 2)]
        known = {"events": [["fail", place] for place, each in enumerate(others, start=1) if each not in members]}
        arguments = {"p": line[-1], "line": line, "members": line, "does": key in due}
        yield "CoordinatorCohort!Coordinates", arguments, known, known


def _call(_: str, before: CallMachine, after: CallMachine, *rest: object) -> Iterator[Step]:
    replies, members = after.replies, after.replies.members
    if after.wants == 1 and members and not replies.errors:
        heard = {"reply": [each.sender for each in replies], "null": replies.skipped, "fail": replies.failed}
        known = {"events": [[kind, members.index(each) + 1] for kind, of in heard.items() for each in of]}
        arguments = {
            "p": 0,
            "line": [],
            "members": [*range(1, len(members) + 1)],
            "does": after.is_over and not replies,
        }
        yield "CoordinatorCohort!Unanswered", arguments, known, known


_WRAPPED: list[tuple[object, tuple[str, ...], Callable[..., Iterator[Step]]]] = [
    (SemaphoresMachine, ("p", "v", "fail"), _semaphores),
    (LocksMachine, ("ask", "end", "withdraw", "fail"), _locks),
    (Roster, ("announce", "hand_over", "withdraw", "ranked"), _migration),
    (CohortMachine, ("take_over",), _cohort),
    (CallMachine, ("answered", "gone"), _call),
]
