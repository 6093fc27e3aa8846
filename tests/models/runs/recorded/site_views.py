"""Runs in which sites agree on views, and mistakes of SiteViews.

Spec: TraceSiteViews.
"""

from __future__ import annotations

from models.runs.recorded.draft import Draft, Line
from models.runs.recorded.one_group import OneGroup
from models.runs.recorded.recipes import BEGINNING, recorded, tampered
from models.runs.recorded.scripted import ScriptedRun
from vsync.sim.environment import moves
from vsync.types import Address

ONE, TWO, THREE, FOUR, FIVE = (Address.of_site(number) for number in range(1, 6))


@recorded(
    "site_views/coordinator_crashes",
    "vsync_dev.recorded.one_group: the coordinator crashes when its last multicast has reached one of two members",
    sites=3,
)
def coordinator_crashes() -> list[Line]:
    """Three processes join and multicast; the oldest site crashes, and the next one takes over."""
    run = OneGroup(3)
    run.start(ONE.process(1), TWO.process(1), THREE.process(1))
    run.settle()
    run.multicast(TWO.process(1), "m1")
    run.settle()
    run.multicast(ONE.process(1), "m2")
    run.arrive(ONE.process(1), TWO.process(1))
    run.crash(ONE)
    run.lose(ONE.process(1), THREE.process(1))
    run.suspect(THREE, ONE)
    run.suspect(TWO, ONE)
    run.settle()
    run.multicast(THREE.process(1), "m3")
    run.settle()
    return run.lines


@recorded(
    "site_views/wrongly_suspected_site_returns",
    "vsync_dev.recorded.one_group: a working site is suspected and excluded, and returns as a new incarnation",
    sites=3,
)
def wrongly_suspected_site_returns() -> list[Line]:
    """The second site is suspected twice: the first time, the suspicion is withdrawn before it has an effect."""
    run = OneGroup(3)
    run.start(ONE.process(1), TWO.process(1), THREE.process(1))
    run.settle()
    run.multicast(TWO.process(1), "m1")
    run.suspect(THREE, TWO)
    run.trust(THREE, TWO)
    run.settle()
    run.suspect(ONE, TWO)
    run.multicast(THREE.process(1), "m2")
    run.settle()
    again = Address.of_site(2, 2)
    run.start_site(again)
    run.settle()
    run.start(again.process(1))
    run.settle()
    run.multicast(again.process(1), "m3")
    run.settle()
    return run.lines


@recorded(
    "site_views/joiners_ask_the_past",
    "vsync.sim.world: two joiners ask an incarnation that has been replaced; the one with no other contact shuts down",
    links=True,
)
def joiners_ask_the_past() -> list[Line]:
    """The other one is dismissed, too, before its request comes to its second contact."""
    run = ScriptedRun(3, {"links": True})
    run.crash(THREE)
    run.make(moves.StartSite(site=Address.of_site(3, 2), contacts=(ONE,)))
    run.run_until(100)
    run.agenda.clogged[FIVE, ONE] = 20
    run.make(moves.StartSite(site=FOUR, contacts=(THREE,)))
    run.make(moves.StartSite(site=FIVE, contacts=(THREE, ONE)))
    run.run_until(200)
    return run.lines


@tampered("site_views/dismisses_a_member", joiners_ask_the_past, "a site dismisses one that is in its view", BEGINNING)
def dismisses_a_member(trace: Draft) -> Line:
    """The oldest site stands in place of the joiner."""
    step = trace.first("SiteViews!Dismiss")
    step["arguments"]["q"] = str(ONE)
    return step


@tampered("site_views/never_asked", coordinator_crashes, "a process is in the view that never asked")
def never_asked(trace: Draft) -> Line:
    """The process at the coordinator is proposed without its request."""
    ask = trace.first("SiteViews!Ask")
    proposal = trace.first("SiteViews!Propose", after=ask)
    trace.remove(ask)
    return proposal


@tampered(
    "site_views/commits_without_a_majority", coordinator_crashes, "a commit lacks an acknowledgement of its majority"
)
def commits_without_a_majority(trace: Draft) -> Line:
    """The acknowledgement that completes the first majority is missing."""
    commit = trace.first("SiteViews!Commit")
    trace.remove(trace.all("SiteViews!ReceiveAcknowledgement", before=commit)[-1])
    return commit
