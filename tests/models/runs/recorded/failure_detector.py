"""Runs in which sites fall silent, and mistakes of FailureDetector.

Spec: TraceFailureDetector.
"""

from __future__ import annotations

from typing import Any, Final

from models.runs.recorded.draft import Draft, Line, module
from models.runs.recorded.recipes import Part, recorded, tampered
from models.runs.recorded.scripted import ScriptedRun
from vsync.sim.environment import moves
from vsync.types import Address

ONE, TWO, THREE = (Address.of_site(number) for number in (1, 2, 3))
ALL_STEPS: Final[dict[str, Any]] = {"all_steps": True, "detector": True, "links": False}


def _of_detectors(line: Line) -> bool:
    return module(line) == "FailureDetector" or "move" in line


DETECTORS: Final = Part(words="; of its lines those of FailureDetector, and the moves before them", keeps=_of_detectors)


@recorded(
    "failure_detector/slow_site",
    "vsync.sim.world: a site that is not heard for some time is suspected, and trusted again; the next time it is not "
    "suspected for as long",
    **ALL_STEPS,
)
def slow_site() -> list[Line]:
    """What the second site sends is delayed twice, for equally long."""
    run = ScriptedRun(2, ALL_STEPS)
    for cut_ms in (250, 1550):
        run.run_until(cut_ms)
        run.cut(TWO, ONE)
        run.run_until(cut_ms + 1120)
        run.heal(TWO, ONE)
    run.run_until(2800)
    return run.lines


@recorded(
    "failure_detector/held_up_and_excluded",
    "vsync.sim.world: a site is paused and suspects nobody for that; another is not heard by one site only, is "
    "excluded, and comes back",
    **ALL_STEPS,
)
def held_up_and_excluded() -> list[Line]:
    """The second site is paused, and is told that the third has failed. The first one does not hear the third."""
    run = ScriptedRun(3, ALL_STEPS)
    run.run_until(250)
    run.pause(TWO)
    run.run_until(550)
    run.cut(THREE, ONE)
    run.run_until(690)
    run.resume(TWO)
    run.run_until(750)
    run.make(moves.Suspect(site=TWO, suspected=THREE))
    run.run_until(1650)
    run.make(moves.StartSite(site=Address.of_site(3, 2), contacts=(TWO,)))
    run.run_until(1950)
    return run.lines


@recorded(
    "failure_detector/two_do_not_hear_each_other",
    "vsync.sim.world: two sites do not hear each other, and the third hears both: it suspects the younger of them, "
    "and the other two continue",
    **ALL_STEPS,
)
def two_do_not_hear_each_other() -> list[Line]:
    """Nothing passes between the second and the third site for some seconds."""
    run = ScriptedRun(3, ALL_STEPS)
    run.run_until(250)
    run.cut(TWO, THREE)
    run.cut(THREE, TWO)
    run.run_until(2800)
    return run.lines


@tampered(
    "failure_detector/suspects_too_early",
    slow_site,
    "a site is suspected a heartbeat before its timeout is over",
    DETECTORS,
)
def suspects_too_early(trace: Draft) -> Line:
    """The first suspicion stands before the last heartbeat but one."""
    suspect = trace.first("FailureDetector!Suspect")
    beat = trace.all("FailureDetector!Beat", by=suspect["site"], before=suspect)[-1]
    variables = beat["variables"] | {"suspected": suspect["variables"]["suspected"]}
    return trace.insert({**suspect, "variables": variables}, before=beat)


@tampered("failure_detector/does_not_withdraw", slow_site, "a site is heard, and remains suspected", DETECTORS)
def does_not_withdraw(trace: Draft) -> Line:
    """The suspected site is heard as if it were not suspected."""
    step = trace.first("FailureDetector!Trust")
    who = step["arguments"]["t"]
    step["action"] = "FailureDetector!Hear"
    step["variables"]["suspected"] = [who]
    step["variables"]["withdrawn"][who] -= 1
    return step


@tampered("failure_detector/ignores_a_member", slow_site, "a heartbeat of a member counts for nothing", DETECTORS)
def ignores_a_member(trace: Draft) -> Line:
    """The heartbeat is taken as one of a site outside the view."""
    step = trace.first("FailureDetector!Hear")
    step["action"] = "FailureDetector!Discard"
    return step


@tampered(
    "failure_detector/misses_a_heartbeat", slow_site, "a site sends no heartbeat when it is time for it", DETECTORS
)
def misses_a_heartbeat(trace: Draft) -> Line:
    """The second heartbeat is missing, and so the third comes too late."""
    _, missing, late, *_ = trace.all("FailureDetector!Beat", by=str(ONE))
    trace.remove(missing)
    return late


@tampered("failure_detector/doubts_itself", held_up_and_excluded, "a site believes another that suspects it", DETECTORS)
def doubts_itself(trace: Draft) -> Line:
    """The site that believes another is the suspected one."""
    step = trace.first("FailureDetector!Doubt")
    step["arguments"]["Q"] = step["variables"]["suspected"] = [step["site"]]
    return step
