"""Runs in which joiners get the state of their group, and mistakes of StateTransfer.

Spec: TraceStateTransfer.
"""

from __future__ import annotations

from typing import Any, Final

from models.runs.recorded.draft import Draft, Line, module
from models.runs.recorded.recipes import Part, recorded, tampered
from models.runs.recorded.scripted import ScriptedRun
from vsync.sim.environment import moves
from vsync.types import Address, Kind

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
FIRST, SECOND, THIRD = (site.process(1) for site in (ONE, TWO, THREE))
GROUP: Final = Address(1, 1, 1, Kind.GROUP)
BY_MESSAGES: Final[dict[str, Any]] = {"sites": 3, "bulk_bytes_min": 1048576}
BY_CHANNEL: Final[dict[str, Any]] = {"sites": 3, "bulk_bytes_min": 8}


def _of_transfers(line: Line) -> bool:
    return module(line) == "StateTransfer" or "event" in line


TRANSFERS: Final = Part(
    words="; of its lines those of StateTransfer and the service events", keeps=_of_transfers, ends_soon=False
)


# -- Runs -----------------------------------------------------------------------------------------


def _with_a_group(configuration: dict[str, Any]) -> ScriptedRun:
    """A run in which the first process has created a group."""
    run = ScriptedRun(3, configuration)
    run.start(FIRST, SECOND, THIRD)
    run.make(moves.CreateGroup(process=FIRST, name="g"))
    run.settle()
    return run


def _updated(run: ScriptedRun, times: int = 6) -> None:
    """Let the first process multicast: its state has three blocks after six times, and five after twelve."""
    for number in range(1, times + 1):
        run.multicast(FIRST, GROUP, payload=f"m{number}")
    run.settle()


def _join(run: ScriptedRun, process: Address) -> None:
    run.make(moves.JoinGroup(process=process, name="g", create=False, with_state=True))


@recorded(
    "state_transfer/join_by_messages",
    "vsync.sim.world: two processes join with their state, in blocks by messages",
    **BY_MESSAGES,
)
def join_by_messages() -> list[Line]:
    """The second process joins while the first one waits for its state."""
    run = _with_a_group(BY_MESSAGES)
    _updated(run)
    _join(run, SECOND)
    run.until("StateTransfer!Ask", SECOND)
    run.multicast(FIRST, GROUP, payload="m7")
    _join(run, THIRD)
    run.settle()
    run.multicast(THIRD, GROUP, payload="m8")
    run.settle()
    return run.lines


@recorded(
    "state_transfer/bulk_channel_breaks",
    "vsync.sim.world: a process joins with its state, through a bulk channel that breaks twice",
    **BY_CHANNEL,
)
def bulk_channel_breaks() -> list[Line]:
    """What has come is kept the first time, and lost the second time."""
    run = _with_a_group(BY_CHANNEL)
    _updated(run, 12)
    _join(run, SECOND)
    run.until("StateTransfer!ReceiveBlock", SECOND)
    run.multicast(FIRST, GROUP, payload="m13")
    run.make(moves.BreakBulk(process=SECOND, group=GROUP, kept=True))
    run.until("StateTransfer!ReceiveBlock", SECOND)
    run.make(moves.BreakBulk(process=SECOND, group=GROUP, kept=False))
    run.settle()
    run.multicast(SECOND, GROUP, payload="m14")
    run.settle()
    return run.lines


@recorded("state_transfer/donor_crashes", "vsync.sim.world: the donor crashes in mid-transfer", **BY_MESSAGES)
def donor_crashes() -> list[Line]:
    """The second block is lost with the donor."""
    run = _with_a_group(BY_MESSAGES)
    _join(run, SECOND)
    run.settle()
    _updated(run)
    _join(run, THIRD)
    run.until("StateTransfer!SendBlock", FIRST)
    run.multicast(SECOND, GROUP, payload="m7")
    run.crash(ONE, (THREE, 1))
    run.settle()
    run.multicast(THIRD, GROUP, payload="m8")
    run.settle()
    return run.lines


# -- Mistakes of joiners --------------------------------------------------------------------------


@tampered(
    "state_transfer/takes_a_block_out_of_order", join_by_messages, "the joiner takes the second block first", TRANSFERS
)
def takes_a_block_out_of_order(trace: Draft) -> Line:
    """The first block that comes has the number of the second."""
    step = trace.first("StateTransfer!ReceiveBlock")
    step["arguments"]["block"][1] += 1
    return step


@tampered("state_transfer/completes_with_a_block_missing", join_by_messages, "the last block never comes", TRANSFERS)
def completes_with_a_block_missing(trace: Draft) -> Line:
    """The first joiner continues without it."""
    step = trace.first("StateTransfer!Complete")
    trace.remove(trace.all("StateTransfer!ReceiveBlock", by=step["process"], before=step)[-1])
    return step


@tampered(
    "state_transfer/creates_a_state_that_others_have",
    join_by_messages,
    "a joiner creates a new state, though older members have one",
    TRANSFERS,
)
def creates_a_state_that_others_have(trace: Draft) -> Line:
    """The first joiner does so in place of taking the state that has come."""
    step = trace.first("StateTransfer!Complete")
    step["action"] = "StateTransfer!Found"
    step["variables"]["origin"] = 2
    return step


@tampered(
    "state_transfer/never_asks_the_second_donor",
    donor_crashes,
    "the joiner believes that it has asked the second donor, but has not",
    TRANSFERS,
)
def never_asks_the_second_donor(trace: Draft) -> Line:
    """The second donor takes a question that was never sent."""
    ask = trace.all("StateTransfer!Ask", by=str(THIRD))[-1]
    trace.remove(ask)
    return trace.first("StateTransfer!ReceiveAsk", by=str(SECOND))


@tampered(
    "state_transfer/keeps_what_broke",
    bulk_channel_breaks,
    "nothing that came by the channel is kept, but the joiner resumes from there",
    TRANSFERS,
)
def keeps_what_broke(trace: Draft) -> Line:
    """The first break leaves the blocks, though they cannot be used."""
    step = trace.first("StateTransfer!Break", kept=True)
    step["arguments"]["kept"] = False
    return step


@tampered(
    "state_transfer/breaks_when_nothing_is_in_flight",
    bulk_channel_breaks,
    "the channel breaks though all its blocks have come",
    TRANSFERS,
)
def breaks_when_nothing_is_in_flight(trace: Draft) -> Line:
    """It breaks when the joiner has its state."""
    step = trace.first("StateTransfer!Complete")
    last = trace.all("StateTransfer!ReceiveBlock", by=step["process"], before=step)[-1]
    step["action"] = "StateTransfer!Break"
    step["arguments"] = {"kept": True}
    step["variables"] = {**last["variables"], "donor": None}
    return step


# -- Mistakes of older members --------------------------------------------------------------------


@tampered(
    "state_transfer/sends_more_than_the_window",
    join_by_messages,
    "the second block is in flight though the window is one",
    TRANSFERS,
)
def sends_more_than_the_window(trace: Draft) -> Line:
    """No acknowledgement has come yet."""
    _, step, *_ = trace.all("StateTransfer!SendBlock")
    step["arguments"]["window"] = 1
    return step


@tampered(
    "state_transfer/asks_another_donor_for_the_rest",
    donor_crashes,
    "the joiner tells the second donor that it has the first block, which is of another cut",
    TRANSFERS,
)
def asks_another_donor_for_the_rest(trace: Draft) -> Line:
    """The second donor would leave out its first block."""
    step = trace.first("StateTransfer!ReceiveAsk", by=str(SECOND))
    step["arguments"]["next"] = 1
    asked = step["variables"]["asked"][step["arguments"]["q"]]
    asked[1:] = [1 for _ in asked[1:]]
    return step


@tampered(
    "state_transfer/misses_an_update",
    donor_crashes,
    "a member goes to the next view without one of the updates before it",
    TRANSFERS,
)
def misses_an_update(trace: Draft) -> Line:
    """The second member lacks the last update before the second join."""
    step = trace.first("StateTransfer!HearView", by=str(SECOND), newcomers=[str(THIRD)])
    trace.remove(trace.all("StateTransfer!HearUpdate", by=str(SECOND), before=step)[-1])
    return step
