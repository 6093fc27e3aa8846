"""TLC compares the states and the answers of the tools with their specifications, for every input of their machines."""

import inspect
import json
import re
from functools import cache
from random import Random

import pytest
from msgspec.structs import replace

from support.effort import seeds
from support.tool_inputs import machines, nodes, sessions
from vsync.files.locate import spec_file
from vsync.node import Refused
from vsync.node.lifecycle import giving_way
from vsync.node.operations import kept_directories
from vsync.tools.coordination.migration import Roster
from vsync.tools.locking import fencing, grace_period
from vsync.tools.locking.claims import SemaphoresMachine
from vsync.tools.locking.lock_table import Lock
from vsync.tools.locking.locks import LocksMachine
from vsync.tools.locking.lowering import Lowering
from vsync.tools.members import session_calls
from vsync.tools.members.cohorts import CohortMachine
from vsync.tools.members.results import Outcome, ResultMemory, ResultsData
from vsync_dev.tools import steps
from vsync_dev.tools.campaign import forbidden

RUNS_IN_GATE = 2
MACHINES = {
    SemaphoresMachine: machines.semaphores,
    LocksMachine: machines.locks,
    Roster: machines.migrations,
    CohortMachine: machines.cohorts,
}
DRIVERS = [
    *MACHINES.values(),
    sessions.holders_of_sessions,
    sessions.members_of_sessions,
    sessions.grace_periods,
    sessions.tokens,
    nodes.giving_way,
    nodes.replacement,
]
NO_STEP = {
    "SemaphoresMachine.holder": "it changes nothing",
    "SemaphoresMachine.restore": "it makes the first state, which the model of the toolkit checks",
    "SemaphoresMachine.holders": "it changes nothing",
    "SemaphoresMachine.load": "it is a part of the step of save",
}


def steps_of(driver, seed: int = 0) -> list[str]:
    """The steps in the order in which they were taken."""
    if driver not in MACHINES.values():
        return [*map(steps.line_of, driver(Random(seed)))]
    lines = []
    with steps.recorded(lines.append):
        driver(Random(seed))
    return lines


right_steps = cache(steps_of)


def public_methods(owner: type) -> set[str]:
    return {name for name, each in vars(owner).items() if inspect.isfunction(each) and not name.startswith("_")}


@pytest.mark.parametrize("machine", MACHINES)
def test_each_input_of_a_machine_is_compared(machine, monkeypatch):
    """A new method fails this test until `steps` describes it, and its driver calls it."""
    ((names, describe),) = [(names, describe) for owner, names, describe in steps._WRAPPED if owner is machine]
    described = set()

    def noting(name, *given, **named):
        for step in describe(name, *given, **named):
            described.add(name)
            yield step

    monkeypatch.setattr(steps, "_WRAPPED", [(machine, names, noting)])
    steps_of(MACHINES[machine])
    assert described == {name for name in public_methods(machine) if f"{machine.__name__}.{name}" not in NO_STEP}


def test_each_method_of_the_memory_of_results_is_reached(monkeypatch):
    called = set()
    for name in public_methods(ResultsData):
        plant(monkeypatch, ResultsData, name, lambda right, *given: called.add(right.__name__) or right(*given))
    steps_of(sessions.members_of_sessions)
    assert called == public_methods(ResultsData)


def test_the_inputs_reach_each_action_and_each_answer():
    """The workloads take the steps of calls."""
    taken = [json.loads(step) for driver in DRIVERS for step in right_steps(driver)]
    actions = set(re.findall(r'"(\w+!\w+)"', spec_file("TraceTools.tla").read_text(encoding="utf-8")))
    assert actions - {step["action"] for step in taken} == {"CoordinatorCohort!Unanswered"}
    answers = [each for step in taken for each in dict(step["arguments"]).get("answers", ())]
    kinds = {each[1] if len(each) == 2 else each[2] for each in answers}
    assert kinds == {True, False, "granted", "invalid", "deadlock", "abandoned", "released"}


@pytest.mark.java
@pytest.mark.parametrize("seed", seeds(RUNS_IN_GATE, 12))
def test_tlc_allows_each_step(seed):
    """A failure shows the shortest step that is rejected."""
    with steps.recorded() as taken:
        machines.deadlock_across_stores()
    rejected = forbidden(taken.union(*(steps_of(driver, seed) for driver in DRIVERS)))
    assert not rejected, min(rejected, key=len)


# -- Planted mistakes. Each gets the right function first, and then its arguments. ---------------


def plant(patch, owner, name, wrong) -> None:
    right = getattr(owner, name)
    if isinstance(right, property):
        patch.setattr(owner, name, property(lambda self: wrong(right.fget, self)))
    else:
        patch.setattr(owner, name, lambda *given, **named: wrong(right, *given, **named))


def counts_from_claims(right, machine, data):
    right(machine, data)
    machine.tokens = max((claim.token for line in machine.lines.values() for claim in line), default=machine.tokens)


def refuses_a_second_successor(right, roster, old, new):
    if old in roster.successors:
        raise Refused("it has one")
    right(roster, old, new)


MISTAKES = {
    machines.semaphores: {
        "each waiter is told that it holds": (SemaphoresMachine, "p", lambda f, m, s, c: f(m, s, c) or [(c, None)]),
        "the next holder is not told": (SemaphoresMachine, "v", lambda f, *given: f(*given)[1:]),
        "a revoked holder is not told": (SemaphoresMachine, "v_by_token", lambda f, *given: f(*given)[1:]),
        "no heir inherits": (SemaphoresMachine, "_fail", lambda f, m, failed, members: f(m, failed, ())),
        "nothing can be reclaimed": (SemaphoresMachine, "_may_reclaim", lambda *given: False),
        "too many reclaim": (SemaphoresMachine, "_may_reclaim", lambda f, m, name, claim: f(m, "unused", claim)),
        "there is no grace period": (SemaphoresMachine, "begin", lambda f, m, mark: f(m, 0)),
        "a joiner has another count of tokens": (SemaphoresMachine, "load", counts_from_claims),
    },
    machines.locks: {
        "each request is told that it holds": (
            LocksMachine, "ask", lambda f, m, x: f(m, x) or [(m.waiting[-1], True)],
        ),
        "a victim is told that it holds": (
            LocksMachine, "_settle", lambda f, *given: [(x, True) for x, _ in f(*given)],
        ),
        "the outermost transaction inherits": (Lock, "inherited", lambda f, x: replace(f(x), path=x.path[:1])),
    },
    machines.migrations: {
        "the ranks are those of the view": (Roster, "ranked", lambda f, roster, view: f(roster, view) and view),
        "a failed successor blocks the next": (Roster, "announce", refuses_a_second_successor),
    },
    machines.cohorts: {
        "a cohort stands by after the reply": (CohortMachine, "copied", lambda f, m, key: key in m.before),
        "all cohorts take over": (CohortMachine, "take_over", lambda f, m, members: f(m, ())),
    },
    sessions.holders_of_sessions: {
        "the floor is the last write": (session_calls._Window, "floor", lambda f, window: window.next - 1),
    },
    sessions.members_of_sessions: {
        "a repetition is applied": (ResultsData, "remembered", lambda *given: None),
        "a repetition gets another result": (
            ResultMemory, "_answer_again", lambda f, m, request, old: f(m, request, Outcome(b"\x63", old.error)),
        ),
        "a write overtakes": (ResultsData, "is_in_order", lambda *given: True),
    },
    sessions.grace_periods: {
        "a holder trusts a later generation": (grace_period, "is_current", lambda f, covered, mark: covered <= mark),
        "a claim is confirmed during a lowering": (Lowering, "hold_back", lambda *given: None),
    },
    sessions.tokens: {
        "a joiner repeats a token": (SemaphoresMachine, "load", counts_from_claims),
        "a token is not covered": (fencing.Fencing, "_cover", lambda f, own, process, n: f(own, process, n - 1)),
    },
    nodes.giving_way: {
        "fit nodes do not count": (giving_way, "rank", lambda f, *given: f(*given)[1:]),
        "nobody is in the way": (giving_way, "in_the_way", lambda *given: ()),
    },
    nodes.replacement: {"no new voter counts": (kept_directories, "successors", lambda *given: 0)},
}  # fmt: skip


def first_wrong_step(driver, name: str) -> str:
    for seed in range(RUNS_IN_GATE):
        with pytest.MonkeyPatch.context() as patch:
            plant(patch, *MISTAKES[driver][name])
            wrong = steps_of(driver, seed)
        for step, right in zip(wrong, right_steps(driver, seed), strict=True):
            if step != right:
                return step
    pytest.fail(f"the gate would not notice that {name}: let {driver.__name__} reach that case more often")


@pytest.mark.java
def test_tlc_rejects_each_planted_mistake():
    """It does so at the first step that differs from the right run."""
    assert MISTAKES.keys() == {*DRIVERS}
    taken = {name: first_wrong_step(driver, name) for driver, mistakes in MISTAKES.items() for name in mistakes}
    rejected = forbidden(taken.values())
    assert [name for name, step in taken.items() if step not in rejected] == []
