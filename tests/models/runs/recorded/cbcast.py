"""A run in which members of a group come and go, and mistakes of Cbcast and of Flush below it.

Spec: TraceCbcast.
"""

from __future__ import annotations

from models.runs.recorded.draft import Draft, Line
from models.runs.recorded.one_group import OneGroup
from models.runs.recorded.recipes import recorded, tampered
from models.runs.recorded.site_views import ONE, THREE, TWO, coordinator_crashes


@recorded(
    "cbcast/join_leave_crash",
    "vsync_dev.recorded.one_group: processes join a group, one leaves and one crashes, while others multicast",
    sites=3,
)
def join_leave_crash() -> list[Line]:
    """The first member multicasts alone at first, so that its message is stable at once."""
    run = OneGroup(3)
    first, second, third = ONE.process(1), TWO.process(1), THREE.process(1)
    run.start(first)
    run.settle()
    run.multicast(first, "m1")
    run.start(second, third)
    run.settle()
    run.multicast(second, "m2")
    run.multicast(third, "m3")
    run.crash(third)
    run.settle()
    run.start(THREE.process(2))
    run.multicast(first, "m4")
    run.settle()
    run.leave(second)
    run.multicast(first, "m5")
    run.settle()
    return run.lines


@tampered(
    "cbcast/delivers_before_it_receives", coordinator_crashes, "a delivery stands before the receipt of the message"
)
def delivers_before_it_receives(trace: Draft) -> Line:
    """The first delivery and the receipt before it are exchanged."""
    step = trace.first("Cbcast!Deliver")
    trace.move(step, before=trace.first("Flush!Receive", message=step["arguments"]["m"], by=step["process"]))
    return step


@tampered("flush/confirms_too_early", coordinator_crashes, "a Flush that was waited for never came")
def confirms_too_early(trace: Draft) -> Line:
    """A member confirms a view without a Flush, one that brought no message."""
    flush = trace.first("Flush!ReceiveFlush", unstable=[])
    trace.remove(flush)
    return trace.first("Flush!Confirm", by=flush["process"], k=flush["arguments"]["k"])


@tampered("flush/keeps_what_is_stable", join_leave_crash, "what is stable was not forgotten, and yet is gone")
def keeps_what_is_stable(trace: Draft) -> Line:
    """The next step of the member shows that it does not hold the message."""
    forget = trace.first("Cbcast!Forget")
    step = trace.next_of(forget, "Cbcast", "Flush")
    trace.remove(forget)
    return step
