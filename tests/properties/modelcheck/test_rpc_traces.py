"""TLC accepts the calls of simulated nodes as behaviors of GroupRpc, and rejects those of wrong code."""

from __future__ import annotations

import asyncio
import random
from itertools import product

import pytest
from attrs import frozen

from support.action_traces import Trace, rejected
from support.effort import seeds
from vsync import tools
from vsync.testing import simulate
from vsync.tools.rpc.pending_call import PendingCall
from vsync.tools.rpc.replies import ALL, QUORUM, CallMachine
from vsync.tools.rpc.request import Request

pytestmark = pytest.mark.java

JOINER, CLIENT = 4, 5
"""The nodes before these have the first members. They join in turn, so their numbers are those of GroupRpc."""
EARLY, LATE = 0, 4
"""After how many seconds an entry ends. In between, a member joins and others crash."""


@frozen
class Plan:
    """One call, and how and when its entry ends at each member."""

    wants: int | str
    quorum: int
    endings: list[tuple[str, int]]
    by: str = "cbcast"


def random_plans(chance: random.Random) -> list[Plan]:
    endings = [*product(["reply", "reply", "reply", "null", "error"], [EARLY, LATE])]
    cases = product([0, 1, 2, 3, 4, ALL, QUORUM], [0, 0, 1, 2, 4], ["cbcast", "abcast"])
    return [Plan(wants, quorum, chance.choices(endings, k=3), by) for wants, quorum, by in cases]


def sites(addresses) -> list[int]:
    return [each.site for each in addresses]


def add_entry(service: tools.Service, name: str, plan: Plan, trace: Trace) -> None:
    @service.entry(name=name, quorum=plan.quorum, seconds=None)
    async def serve(request: Request) -> int | None:
        me = service.me.site
        what, seconds = plan.endings[me - 1]
        await asyncio.sleep(seconds)
        trace.add("Serve", m=me, what=what)
        if what == "error":
            raise ValueError("as planned")
        return me if what == "reply" else None


async def ask(client: tools.Client, name: str, plan: Plan, trace: Trace) -> None:
    try:
        replies, outcome = await client.ask(name, wants=plan.wants, by=plan.by), "returns"
    except tools.CallFailed as error:
        replies, outcome = error.replies, type(error).__name__
    others = {field: set(sites(getattr(replies, field))) for field in ("skipped", "errors", "failed")}
    trace.add("Result", outcome=outcome, members=sites(replies.members), replies=replies.bodies, **others)


def record_inputs(patch: pytest.MonkeyPatch, traces: dict[str, Trace]) -> None:
    """Record what reaches each call, in the trace that bears the name of its entry."""

    def wrap(name: str, action: str, fields_of) -> None:
        method = getattr(PendingCall, name)

        def recording(call: PendingCall, *given: object) -> None:
            method(call, *given)
            if call.entry in traces:
                traces[call.entry].add(action, isOver=call.done.is_set(), **fields_of(*given))

        patch.setattr(PendingCall, name, recording)

    wrap("delivered", "Delivered", dict)
    wrap("answered", "Answered", lambda sender, _: {"m": sender.site})
    wrap("member_gone", "Gone", lambda _, member: {"m": member.site})


def run(plans: list[Plan], crashing: list[int], seed: int = 0) -> list[Trace]:
    """Make all calls at once, and return a trace of each."""
    calls = []
    for number, plan in enumerate(plans):
        wants = {ALL: -1, QUORUM: -2}.get(plan.wants, plan.wants)
        calls.append((f"call {number}", plan, Trace({"wants": wants, "quorum": plan.quorum, "size": 3})))
    traces = {name: trace for name, _, trace in calls}

    async def main(node) -> None:
        if node.number == CLIENT:
            await asyncio.sleep(1.5)
            client = tools.Client(node, "service")
            await asyncio.gather(*(ask(client, *call) for call in calls))
            return
        service = tools.Service(node, "service")
        for call in calls:
            add_entry(service, *call)
        await asyncio.sleep(2 if node.number == JOINER else 0.3 * node.number)
        async with service:
            await asyncio.sleep(3 + LATE)

    async def faults(cluster) -> None:
        await asyncio.sleep(2.5)
        for trace, number in product(traces.values(), crashing):
            trace.add("Fail", m=number)
        cluster.crash(*crashing, power=False)

    with pytest.MonkeyPatch.context() as patch:
        record_inputs(patch, traces)
        simulate(main, nodes=CLIENT, seed=seed, faults=faults, seconds=60)
    return [*traces.values()]


def forbidden(traces: list[Trace]) -> list[Trace]:
    return rejected("TraceGroupRpc", traces, "Member", JOINER)


def test_tlc_accepts_calls_with_any_number_of_replies() -> None:
    """Each call ends, and together they have each action and each outcome."""
    traces = []
    for seed in seeds(2, 20):
        chance = random.Random(seed)
        traces += run(random_plans(chance), chance.sample([1, 2, 3], 1 + seed % 2), seed)
    assert not forbidden(traces)
    lines = [line for trace in traces for line in trace.lines]
    outcomes = [line["outcome"] for line in lines if line["action"] == "Result"]
    assert len(outcomes) == len(traces)
    assert set(outcomes) == {"returns", "Unanswered", "EntryFailed"}
    assert {line["action"] for line in lines} == {"Serve", "Fail", "Delivered", "Answered", "Gone", "Result"}


def test_tlc_rejects_a_call_that_gives_up_and_a_reply_beyond_the_quorum(monkeypatch: pytest.MonkeyPatch) -> None:
    """The same calls of the right code are accepted."""
    gone = CallMachine.gone

    def gives_up(call: CallMachine, member) -> None:
        gone(call, member)
        if call.wants == 2 and len(call.awaited) < 2:
            call.awaited.clear()

    early, late = ("reply", EARLY), ("reply", LATE)
    plans = [Plan(2, 0, [early, late, late]), Plan(QUORUM, 1, [late, late, early])]
    right = run(plans, [2])
    monkeypatch.setattr(CallMachine, "gone", gives_up)
    monkeypatch.setattr(Request, "reply", lambda request, body: request._answer("reply", body))
    assert [trace.lines[-1] for trace in forbidden(right + run(plans, [2]))] == [
        {"action": "Gone", "m": 2, "isOver": True},
        {"action": "Answered", "m": 3, "isOver": True},
    ]
