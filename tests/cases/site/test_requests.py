"""Calls of a process have the same result at a busy site as at an idle one, and each of them ends.

A process makes random calls in a row. At an idle site it waits for the end of each; at a busy one it makes them all at
once, while another process configures a group of its own, again and again.

Spec: Groups (``HasEnded``, CallsInOrderInv).
"""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from support.drivers import settle
from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.world import Line, World
from vsync.types import Address, Kind, View

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
CALLER, OTHER, BUSY = ONE.process(1), TWO.process(1), THREE.process(1)
G, H, BUSY_GROUP = (Address(site, 1, 1, Kind.GROUP) for site in (1, 2, 3))

#: What the process may ask for. It has created g, its first group; the other process has created h.
CALLS: dict[str, Move] = {
    "join h": moves.JoinGroup(process=CALLER, name="h", credentials="", create=False),
    "join h with its state": moves.JoinGroup(process=CALLER, name="h", create=False, with_state=True),
    "join k or found it": moves.JoinGroup(process=CALLER, name="k"),
    "create g": moves.CreateGroup(process=CALLER, name="g"),
    "create k": moves.CreateGroup(process=CALLER, name="k"),
    "add the other to g": moves.AddMember(process=CALLER, other=OTHER, group=G),
    "leave g": moves.LeaveGroup(process=CALLER, group=G),
    "leave h": moves.LeaveGroup(process=CALLER, group=H),
    "configure g": moves.ConfigureGroup(process=CALLER, group=G, key="colour", value="red"),
    "configure h": moves.ConfigureGroup(process=CALLER, group=H, key="colour", value="blue"),
    "multicast to g": moves.Multicast(process=CALLER, to=(G,), payload="m"),
    "multicast to h": moves.Multicast(process=CALLER, to=(H,), payload="m"),
    "kill h": moves.KillGroup(process=CALLER, group=H),
    "flush": moves.CallFlush(process=CALLER, ticket=1),
}


class Run:
    """Three sites with a process each; ``told`` is what the first two are told, without numbers that others share."""

    def __init__(self) -> None:
        self.told: list[tuple[Any, ...]] = []
        self.world = World(recording=False, on_line=self._see)
        self.world.make(moves.Bootstrap(sites=(ONE, TWO, THREE)))
        for process, name in ((CALLER, "g"), (OTHER, "h"), (BUSY, "busy")):
            self.world.make(moves.StartProcess(process=process))
            self.world.make(moves.CreateGroup(process=process, name=name))
            settle(self.world)

    def _see(self, line: Line) -> None:
        """Note what a process is told; but not that it asks, nor the end of a flush, for which nothing waits."""
        asks = line["event"] in ("multicast", "safe") or line.get("label") in ("would join", "flush returns")
        if line["process"] in (str(CALLER), str(OTHER)) and not asks:
            self.told.append(tuple(sorted((key, str(value)) for key, value in line.items())))

    def configure(self, value: int) -> None:
        """Begin a change of another group, which keeps all sites busy."""
        self.world.make(moves.ConfigureGroup(process=BUSY, group=BUSY_GROUP, key="key", value=str(value)))

    def result(self) -> dict[str, Any]:
        """What each process was told, and the groups in the end; nobody waits for anything."""
        for who, site in self.world.sites.items():
            assert not site.groups.waits_for(), who
            assert not site.flushes, who
        told = {p: [line for line in self.told if ("process", str(p)) in line] for p in (CALLER, OTHER)}
        groups = self.world.sites[THREE].groups.directory.values()
        return {
            "told": told,
            "groups": {group.name: (group.view, group.sharing) for group in groups if group.name != "busy"},
        }


def idle(calls: list[str]) -> dict[str, Any]:
    """The result if the process waits for the end of each call."""
    run = Run()
    for call in calls:
        if CALLER in run.world.processes():
            run.world.make(CALLS[call])
        settle(run.world)
    return run.result()


def busy(calls: list[str], rounds: int) -> dict[str, Any]:
    """The result if it makes all calls at once, after so many rounds of another change."""
    run = Run()
    run.configure(0)
    settle(run.world, rounds)
    for call in calls:
        if CALLER in run.world.processes():
            run.world.make(CALLS[call])
    for value in range(1, 9):
        run.configure(value)
        settle(run.world, 2)
    settle(run.world)
    return run.result()


@given(st.lists(st.sampled_from(sorted(CALLS)), max_size=6), st.integers(0, 4))
@example(["kill h", "add the other to g", "leave g"], 0)
def test_calls_have_one_result(calls: list[str], rounds: int) -> None:
    """What processes are told, and the groups in the end, do not depend on how busy the sites are."""
    assert busy(calls, rounds) == idle(calls)


@pytest.mark.parametrize("call", CALLS)
def test_a_dead_process_that_is_added_goes_again_whatever_call_follows(call: str) -> None:
    """It was in no group, so only its own site knows of the crash. The call ends, too, which `result` checks."""
    run = Run()
    run.world.make(moves.LeaveGroup(process=OTHER, group=H))
    settle(run.world)
    run.configure(0)
    for move in (moves.CrashProcess(process=OTHER), CALLS["add the other to g"], CALLS[call]):
        run.world.make(move)
    settle(run.world)
    groups = run.result()["groups"]
    assert [name for name, (view, _) in groups.items() if OTHER in view.members] == []


@pytest.mark.parametrize("rounds", range(5))
def test_a_successor_is_taken_in(rounds: int) -> None:
    """The only member of a group takes in another, and leaves: that one has the group."""
    groups = busy(["add the other to g", "leave g"], rounds)["groups"]
    assert groups["g"][0].members == (OTHER,)


def test_a_leave_that_cannot_be_done_is_refused() -> None:
    """Who is no member and leaves is told so; who joins and leaves is out again."""
    refused = busy(["leave h"], 0)["told"][CALLER][-1]
    assert ("reason", "it is no member") in refused
    assert busy(["join h", "leave h"], 0)["groups"]["h"][0].members == (OTHER,)


def test_who_takes_in_a_process_that_fails_is_told_so() -> None:
    """The process fails while it is added: the call of the member ends, and says why."""
    run = Run()
    run.world.make(CALLS["add the other to g"])
    run.world.make(moves.CrashProcess(process=OTHER))
    settle(run.world)
    assert run.result()["groups"]["g"][0].members == (CALLER,)
    assert any(("reason", "the process has failed") in line for line in run.told)


def test_a_process_does_not_fail_twice() -> None:
    """A member that has joined since the failure would see it later than the others, against FailureOrder."""
    run = Run()
    for move in (CALLS["add the other to g"], moves.CrashProcess(process=OTHER), CALLS["add the other to g"]):
        run.world.make(move)
        settle(run.world)
    assert run.result()["groups"]["g"][0] == View(id=3, members=(CALLER,))
    assert ("reason", "the process has failed") in run.told[-1]
