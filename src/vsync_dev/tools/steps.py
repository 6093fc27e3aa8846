"""Records the steps of the tools' machines and their answers, in the shape of their specifications.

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
from types import SimpleNamespace
from typing import Any

from msgspec.structs import replace

from vsync.node import Refused
from vsync.sim.mutants.planting import Planting
from vsync.tools.coordination.migration import Roster
from vsync.tools.locking.claims import Claim, SemaphoresMachine
from vsync.tools.locking.lock_table import Lock, order_of
from vsync.tools.locking.locks import LocksMachine
from vsync.tools.members.cohorts import CohortMachine
from vsync.tools.rpc.replies import CallMachine
from vsync_dev.tools import claim_steps

Step = tuple[str, dict[str, Any], dict[str, Any], dict[str, Any]]
"""An action, its arguments, and the variables before and after it."""


@contextlib.contextmanager
def recorded(on_line: Callable[[str], None] = lambda line: None) -> Iterator[set[str]]:
    """Gives the different steps that are taken in the block, as lines of a trace. ``on_line`` gets all, in order."""
    lines, planting = set[str](), Planting()
    busy: set[int] = set()  # the ids of the machines that are handling an input

    def add(taken: Iterator[Step]) -> None:
        for line in map(line_of, taken):
            lines.add(line)
            on_line(line)

    def wrap(owner: object, name: str, describe: Callable[..., Iterator[Step]]) -> None:
        method = getattr(owner, name)

        def taken(machine: object, *given: Any, **named: Any) -> Any:
            if id(machine) in busy:  # its own call is a part of that input
                return method(machine, *given, **named)
            busy.add(id(machine))
            before = _snapshot(machine)
            arguments = [copy.copy(each) if isinstance(each, Claim) else each for each in given]  # an input edits it
            try:
                result = method(machine, *given, **named)
            except Refused as refusal:
                add(describe(name, before, machine, refusal, *arguments, **named))
                raise
            finally:
                busy.remove(id(machine))
            add(describe(name, before, machine, result, *arguments, **named))
            return result

        planting.setattr(owner, name, taken)

    for owner, names, describe in _WRAPPED:
        for name in names:
            wrap(owner, name, describe)
    try:
        yield lines
    finally:
        planting.undo()


def line_of(step: Step) -> str:
    """Return a step as a line of a trace."""
    fields = dict(zip(("action", "arguments", "before", "variables"), step, strict=True))
    fields["arguments"] = fields["arguments"] or []  # TLA+ has no empty record
    return json.dumps({"process": "a member", **fields})


def _snapshot(machine: object) -> object:
    if isinstance(machine, SemaphoresMachine):
        return claim_steps.Table.of(machine)
    if isinstance(machine, LocksMachine):
        return SimpleNamespace(held=machine.held, waiting=machine.waiting, requests=machine.requests)
    return copy.copy(machine) if isinstance(machine, CallMachine) else copy.deepcopy(machine)


def _numbers() -> defaultdict[Hashable, int]:
    return defaultdict(count(1).__next__)


def _locks(
    method: str,
    before: LocksMachine,
    after: LocksMachine,
    outcomes: Any,
    *given: Any,
    commits: bool = False,
    home: str = "",
) -> Iterator[Step]:
    numbers = _numbers()
    held, waiting = before.held, before.waiting
    if method == "load":  # the step begins with what the donor has
        held = [x for x in held if x.store != given[0]] + given[1]
        waiting = sorted([x for x in waiting if x.store != given[0]] + given[2], key=order_of)
    requests = [*waiting, replace(given[0], order=after.requests)] if method == "ask" else waiting
    ids = {x: position for position, x in enumerate(requests, start=1)}
    ages = _ages([*held, *requests, *after.held, *after.waiting])

    def lock(x: Lock) -> dict[str, Any]:
        key = [numbers[each] for each in (("store", x.store), *x.key)]
        of = [numbers[x.process, x.home, each] for each in x.path]
        mode = {"writes": x.writes, "scans": x.is_prefix}
        return {"of": of, "key": key, **mode, "age": ages[x.age, x.store], "id": ids.get(x, 0)}

    def state(held: list[Lock], waiting: list[Lock]) -> dict[str, Any]:
        return {"held": sorted(map(lock, held), key=str), "waiting": [*map(lock, waiting)]}

    first, last = state(held, waiting), state(after.held, after.waiting)
    answers = {"answers": [[ids.get(x, 0), is_granted] for x, is_granted in outcomes or ()]}
    if method == "load":
        counted = max(before.requests, given[3])
        yield "TraceTools!Transfer", {}, first | {"requests": counted}, last | {"requests": after.requests}
    elif method == "ask":
        yield "Transactions!Ask", {"x": lock(requests[-1]), **answers}, first, last
    elif method == "end":
        path = [numbers[given[0], home, each] for each in given[1]]
        yield "Transactions!Commit" if commits else "Transactions!Abort", {"t": path, **answers}, first, last
    elif method == "withdraw":
        named = (ids[x] for x in waiting if (x.process, x.path, x.number, x.home) == (*given, home))
        yield "Transactions!Withdraw", {"i": next(named, 0), **answers}, first, last
    else:
        names = [lock(x)["of"][0] for x in (*held, *waiting) if x.process not in given[0]]
        yield "Transactions!Fail", {"names": names, **answers}, first, last


def _ages(locks: list[Lock]) -> dict[tuple[int, str], int]:
    """The age in the specification for each age and store; see Transactions!Yields."""
    pairs = sorted({(x.age, x.store) for x in locks}, key=lambda pair: (pair[0] == 0, pair))
    ages = {pair: rank for rank, pair in enumerate(pairs, start=1)}
    if pairs and pairs[-1][0] == 0:
        ages[pairs[-1]] = 0
    return ages


def _migration(method: str, before: Roster, after: Roster, answer: Any, *given: Any) -> Iterator[Step]:
    number = _numbers().__getitem__

    def state(of: Roster) -> dict[str, Any]:
        pairs = [[*map(number, pair)] for pair in of.successors.items()]
        return {"view": [*map(number, of.view)], "places": [*map(number, of.places)], "successors": pairs}

    first, last = state(before), state(after)
    if method == "ranked":
        yield "Migration!Install", {"v": [*map(number, given[0])], "answer": [*map(number, answer)]}, first, last
    elif method == "withdraw":
        yield "Migration!Withdraw", {"new": number(given[0])}, first, last
    elif method == "hand_over":
        yield "Migration!HandOver", {"old": number(given[0])}, first, last
    else:
        old, new = map(number, given)
        yield "Migration!Announce", {"old": old, "new": new, "does": not isinstance(answer, Refused)}, first, last


def _cohort(method: str, before: CohortMachine, after: CohortMachine, answer: Any, *given: Any) -> Iterator[Step]:
    watched = before.before | ({given[0]: given[1]} if method == "stand_by" else {})
    for key, others in watched.items():
        places = {each: place for place, each in enumerate(others, start=1)}
        line = [*range(1, len(others) + 2)]
        events = [["fail", places[each]] for each in others if method == "take_over" and each not in given[0]]
        known = {"events": [["reply", 1]] if (method, key) == ("copied", given[0]) else events}
        arguments: dict[str, Any] = {"p": line[-1], "line": line, "members": line}
        is_due = method == "take_over" and key in answer
        if method == "take_over":
            yield "CoordinatorCohort!Coordinates", arguments | {"does": is_due}, known, known
        left = [places.get(each, 0) for each in after.before.get(key, ())]
        watching = {"acts": is_due, "does": key in after.before, "left": left}
        yield "TraceTools!StandBy", arguments | watching, known, known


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
    (SemaphoresMachine, tuple(claim_steps.ACTIONS), claim_steps.describe),
    (LocksMachine, ("ask", "end", "withdraw", "fail", "load"), _locks),
    (Roster, ("announce", "hand_over", "withdraw", "ranked"), _migration),
    (CohortMachine, ("stand_by", "copied", "take_over"), _cohort),
    (CallMachine, ("answered", "gone"), _call),
]
