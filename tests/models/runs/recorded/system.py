"""The connections between the layers of a site: a run that needs one, and mistakes in them.

In each mistake, every layer takes only steps that it may take.

Spec: TraceSystem.
"""

from __future__ import annotations

from models.runs.recorded.draft import Draft, Line
from models.runs.recorded.groups import FIRST, GROUP, NAME, SECOND, WORD, killed, site_crashes_and_returns
from models.runs.recorded.recipes import BEGINNING, recorded, tampered
from models.runs.recorded.scripted import ScriptedRun
from vsync.sim.environment import moves


@recorded(
    "system/flush_ends_before_a_welcome",
    "vsync.sim.world: a site finishes the flush of a process that waits to be welcomed in a group",
    sites=2,
)
def flush_ends_before_a_welcome() -> list[Line]:
    """A client multicasts, calls flush and joins, without waiting. The end of the epoch makes its message stable."""
    run = ScriptedRun(2, {})
    run.start(FIRST, SECOND)
    run.make(moves.JoinGroup(process=FIRST, name=NAME, credentials=WORD))
    run.settle()
    run.multicast(SECOND, GROUP, payload="m1")
    run.make(moves.CallFlush(process=SECOND, ticket=1))
    run.make(moves.JoinGroup(process=SECOND, name=NAME, credentials=WORD))
    run.settle()
    return run.lines


@tampered(
    "system/flushes_before_it_is_told",
    killed,
    "a site begins the flush of a view that another site has installed, but its own has not",
    BEGINNING,
)
def flushes_before_it_is_told(trace: Draft) -> Line:
    """The second site forwards its messages one step too early."""
    install = trace.first("SiteViews!Install", by="2.1")
    step = trace.next_of(install, "Flush")
    trace.move(step, before=install)
    return step


@tampered(
    "system/forgets_before_the_flush",
    site_crashes_and_returns,
    "a site forgets a view before its multicast protocols have installed the one that allows it",
    BEGINNING,
)
def forgets_before_the_flush(trace: Draft) -> Line:
    """No site lacks the view, but this one cannot know that yet."""
    step = trace.first("SiteViews!Forget", by="2.1")
    installs = trace.all("Gbcast!InstallNext", by="2.1")
    trace.move(step, before=[each for each in installs if trace.place(each) < trace.place(step)][-1])
    return step


@tampered(
    "system/sends_by_another_primitive",
    killed,
    "a process asks for an ABCAST, and its site sends a CBCAST",
    BEGINNING,
)
def sends_by_another_primitive(trace: Draft) -> Line:
    """The call and the groups have the other primitive, and the step of the multicast protocols contradicts it."""
    trace.first("Boundary!CallMulticast")["arguments"]["kind"] = "abcast"
    asked = trace.first("Groups!Multicast")
    asked["arguments"]["kind"] = "abcast"
    return trace.next_of(asked, "Abcast")


@tampered(
    "system/hands_up_before_delivery",
    killed,
    "the groups get a request that the multicast protocols have received, but not delivered",
    BEGINNING,
)
def hands_up_before_delivery(trace: Draft) -> Line:
    """The two steps change places."""
    step = trace.first("Groups!ReceiveRequest")
    trace.move(step, before=trace.first("Abcast!DeliverAtOnce", by=step["site"]))
    return step


@tampered(
    "system/applies_a_view_before_the_flush_ends",
    killed,
    "the groups apply a site view before the multicast protocols have installed it",
    BEGINNING,
)
def applies_a_view_before_the_flush_ends(trace: Draft) -> Line:
    """The two steps change places."""
    step = trace.all("Groups!ApplySites", by="1.1")[1]
    trace.move(step, before=trace.all("Gbcast!InstallNext", by="1.1")[1])
    return step
