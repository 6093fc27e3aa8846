"""The model makes each public call of each tool, or this file says why not."""

from __future__ import annotations

import functools
import inspect
import sys

from models.toolkit.test_toolkit import CHOSEN_TOOLS, Toolkit
from models.toolkit.tools import TOOLS
from support.paths import ROOT
from vsync import tools

REASONS = {
    "operators' procedures are for `ProcedureSearch`": "backup restore force_recovery Recovery.nodes",
    "the application implements it": "Data.update ReadableData.read",
    "it would replace the state of one member alone": "Service.load",
}


def public_calls():
    """Yield the name, the owner and the attribute of each."""
    for name in tools.__all__:
        value = getattr(tools, name)
        if inspect.isfunction(value):
            yield name, tools, name
        for attribute, member in vars(value).items() if inspect.isclass(value) else ():
            function = member.fget if isinstance(member, property) else member
            if inspect.isfunction(function) and attribute[0] != "_" and function.__module__.startswith("vsync.tools"):
                yield f"{name}.{attribute}", value, attribute


def test_each_public_call_is_made(monkeypatch):
    """One run has all rules of all tools. A call counts only if the model itself makes it."""
    missing, folder = set(), str(ROOT / "tests" / "models" / "toolkit")

    def noting(name, function):
        @functools.wraps(function)
        def note(*arguments, **options):
            if sys._getframe(1).f_code.co_filename.startswith(folder):
                missing.discard(name)
            return function(*arguments, **options)

        return note

    for name, owner, attribute in [*public_calls()]:
        member = vars(owner)[attribute]
        noted = member.getter(noting(name, member.fget)) if isinstance(member, property) else noting(name, member)
        monkeypatch.setattr(owner, attribute, noted)
        missing.add(name)

    state = Toolkit()
    state.start(tools=CHOSEN_TOOLS, services="ab")
    rules = [f"{name}.{rule}" for name, tool in TOOLS.items() for rule, method in tool.rules().items() if method.weight]
    state.call(
        before=[(0, "queue.take", {"then": "raise"}), *((0, rule, {}) for rule in rules if rule != "access.close")]
    )
    state.call(
        during=[
            (3, "rpc.ask", {"plan": "NRD", "listed": True}),
            (3, "rpc.ask", {"plan": "RER"}),
            (3, "item.read", {}),
            (0, "item.look", {"whole": True}),
            (0, "store.transact", {"script": "( put:z )"}),
            (0, "launcher.start", {"end": "is stopped"}),
        ],
        lag=2,
    )
    state.migrate()
    state.teardown()

    state = Toolkit()  # for the calls that need a session, or a failure
    state.start(tools=["lifetime", "locks", "queue"], sessions=True)
    failing = [(1, "queue.take", {"then": "raise"}), (1, "queue.put", {"attempts": 1, "priority": 1})] * 2
    state.crash(1, before=[*failing, (0, "lifetime.put", {}), (0, "locks.contend", {"name": "fragile"})])
    state.teardown()
    assert sorted(missing) == sorted(" ".join(REASONS.values()).split())
