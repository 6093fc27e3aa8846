"""Runs in which processes join groups and leave them, and mistakes of Groups.

Spec: TraceSystem.
"""

from __future__ import annotations

from typing import Final

from models.runs.recorded.draft import Draft, Line
from models.runs.recorded.recipes import recorded, tampered
from models.runs.recorded.scripted import ScriptedRun
from vsync.sim.environment import moves
from vsync.types import Address, Kind

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
FIRST, SECOND, THIRD = (site.process(1) for site in (ONE, TWO, THREE))
GROUP: Final = Address(1, 1, 1, Kind.GROUP)
NAME, WORD = "group 1", "member"


def _join(run: ScriptedRun, process: Address, word: str = WORD) -> None:
    run.make(moves.JoinGroup(process=process, name=NAME, credentials=word))


def _with_a_group() -> ScriptedRun:
    """A run in which three processes ask for a group at once: the first creates it, and the others join."""
    run = ScriptedRun(3, {})
    run.start(FIRST, SECOND, THIRD)
    for process in (FIRST, SECOND, THIRD):
        _join(run, process)
    run.multicast(THIRD, FIRST, payload="m1")
    run.settle()
    return run


@recorded("groups/killed", "vsync.sim.world: a site crashes with a member, and another member kills the group", sites=3)
def killed() -> list[Line]:
    """The third site crashes, and the first member kills the group."""
    run = _with_a_group()
    run.crash(THREE)
    run.settle()
    run.make(moves.KillGroup(process=FIRST, group=GROUP))
    run.multicast(FIRST, FIRST, SECOND, payload="m2")
    run.settle()
    return run.lines


@recorded(
    "groups/leaves_and_fails",
    "vsync.sim.world: a member leaves and fails, another one configures the group, and a process is refused",
    sites=3,
)
def leaves_and_fails() -> list[Line]:
    """The third process multicasts as a member, and then as a client."""
    run = _with_a_group()
    run.make(moves.LeaveGroup(process=THIRD, group=GROUP))
    run.settle()
    run.multicast(THIRD, GROUP, payload="m2")
    run.make(moves.ConfigureGroup(process=SECOND, group=GROUP, key="key", value="c3"))
    run.settle()
    run.make(moves.CrashProcess(process=THIRD))
    again = TWO.process(2)
    run.start(again)
    _join(run, again, "none")
    run.settle()
    return run.lines


@recorded(
    "groups/site_crashes_and_returns",
    "vsync.sim.world: the site of the first member crashes, and returns with a process that joins again",
    sites=3,
)
def site_crashes_and_returns() -> list[Line]:
    """The new incarnation is told of the groups when a view admits it."""
    run = _with_a_group()
    run.crash(ONE)
    run.settle()
    again = Address.of_site(1, 2)
    run.make(moves.StartSite(site=again, contacts=(TWO, THREE)))
    run.settle()
    run.start(again.process(1))
    _join(run, again.process(1))
    run.multicast(SECOND, GROUP, payload="m2")
    run.settle()
    return run.lines


@recorded(
    "groups/batched",
    "vsync.sim.world: members multicast while an ABCAST is in flight, and their multicasts are batched",
    sites=3,
)
def batched() -> list[Line]:
    """Two processes of the second site multicast to the group; the third site crashes before all has arrived."""
    run = _with_a_group()
    client = TWO.process(2)
    run.start(client)
    for number, process in enumerate((SECOND, SECOND, client, SECOND, FIRST), 2):
        run.make(moves.Multicast(process=process, to=(GROUP,), payload=f"m{number}", kind="abcast"))
    run.crash(THREE)
    run.settle()
    return run.lines


@tampered(
    "groups/asks_with_other_credentials",
    killed,
    "a site asks for a process to be admitted with credentials that the process did not show",
)
def asks_with_other_credentials(trace: Draft) -> Line:
    """The first request has other credentials."""
    step = trace.first("Groups!AskToJoin")
    step["arguments"]["credentials"] = "stolen"
    return step


@tampered("groups/delivers_twice", leaves_and_fails, "a site delivers to its processes what it has delivered already")
def delivers_twice(trace: Draft) -> Line:
    """The first delivery is repeated at once."""
    step = trace.first("Groups!Deliver")
    trace.insert({**step}, before=step)
    return step


@tampered(
    "groups/delivers_some_of_it",
    batched,
    "a site delivers only the first multicast of a batch",
)
def delivers_some_of_it(trace: Draft) -> Line:
    """The site delivers as if the batch had one message."""
    step = trace.first("Groups!Deliver", by="1.1", where=lambda line: isinstance(line["arguments"]["m"], list))
    step["arguments"]["m"] = step["arguments"]["m"][0]
    return step


@tampered("groups/multicasts_out_of_turn", leaves_and_fails, "the second multicast of a process counts as its fourth")
def multicasts_out_of_turn(trace: Draft) -> Line:
    """Two numbers are left out."""
    step = trace.first("Groups!Multicast", where=lambda line: line["arguments"]["ids"][0].endswith(":2"))
    step["arguments"]["ids"][0] = step["arguments"]["ids"][0].removesuffix("2") + "4"
    return step
