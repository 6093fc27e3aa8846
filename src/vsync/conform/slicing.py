"""Cuts a failing run down to the steps that its failure depends on.

A step depends on the earlier steps of its node, and on the step that sent its input. The steps on which the failure
depends in this way are a consistent cut: each node takes a prefix of its steps, and no packet arrives that was not
sent. So they are a run themselves, in which everything else is still to happen.

The verdict is always that of the whole run. A cut is reported only if the checker finds the same in it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import attrs
from msgspec.structs import replace

from vsync.check.results import CheckResult
from vsync.conform.levels import LOG
from vsync.conform.moves import Restart
from vsync.conform.results import FIRST_EVENT_LINE, RunResult, checked, step_of
from vsync.conform.run import Step


def sliced(result: RunResult) -> RunResult:
    """Return a failing run with only the steps that its failure depends on.

    Some runs are returned unchanged. A lack of progress depends on all steps, and so may a rejection by a trace module,
    or any failure in real time. The rules of a log refer to what came first in time, even at nodes that have not heard
    from each other.
    """
    failure = result.failure
    if failure is None or failure.kind in ("progress", "validation") or failure.is_costly or result.settings.real_time:
        return result
    if result.settings.level == LOG:
        return result
    if failure.kind != "safety":
        cut, _ = _cut(result, [failure.step], ())
        return cut if _checked(cut).accepted else result
    violations = result.check_result.violations
    if not violations:  # OneOrder, which only the harness checks
        steps = result.steps[: failure.step + 1]
        left_out = len(result.steps) - len(steps)
        return attrs.evolve(result, steps=steps, events=result.events[: steps[-1].events.stop], steps_left_out=left_out)
    events = [line - FIRST_EVENT_LINE for line in violations[0].lines]
    events += _first_deliveries(result, events)
    needed = [n for n, step in enumerate(result.steps) if any(event in step.events for event in events)]
    up_to_there = [n for n, step in enumerate(result.steps) if step.first_event <= max(events)]
    for roots in (needed, up_to_there):
        cut, lines = _cut(result, roots, events)
        check_result = _checked(cut)
        found = [(each.guarantee, lines[each.line]) for each in check_result.violations]
        has_others = not {name for name, _ in found} <= {each.guarantee for each in violations}
        if found[:1] == [(violations[0].guarantee, violations[0].line)] and not has_others:
            first = check_result.violations[0]  # its sentence may name lines
            step = step_of(first.line - FIRST_EVENT_LINE, cut.steps)
            in_cut = attrs.evolve(failure, sentence=first.sentence, step=step)
            return attrs.evolve(cut, check_result=check_result, failure=in_cut)
    return result


def _first_deliveries(result: RunResult, events: list[int]) -> list[int]:
    """Return the indexes of additional delivery events that a shortened run must retain to show the violation.

    A sender that restarts may legally lose a message that no node delivers. So for each multicast among ``events``
    whose sender restarts, this returns the first delivery. Without that delivery, the shortened run would look legal.
    """
    restarted = {made.move.node for made in result.made if isinstance(made.move, Restart)}
    first: dict[str, int] = {}
    for number, event in enumerate(result.events):
        if event["event"] == "deliver":
            first.setdefault(event["message"], number)
    sent = (each for each in map(result.events.__getitem__, events) if each["event"] == "multicast")
    return [first[each["message"]] for each in sent if each["process"] in restarted and each["message"] in first]


def _checked(cut: RunResult) -> CheckResult:
    return checked(cut.settings, cut.scenario, cut.features, cut.events)


def _cut(result: RunResult, roots: Sequence[int], events: Iterable[int]) -> tuple[RunResult, dict[int, int]]:
    """Reduce a run to the steps whose indexes are in ``roots``, and the steps that causally precede them.

    Return the reduced run, and a map from the line numbers of its trace to those of the whole trace. The reduced run
    extends at least to the last of ``events``. It also retains the `init` of each initial node, and all crashes and
    joins up to its end.
    """
    steps = result.steps
    end = max([*(event + 1 for event in events), *(steps[n].events.stop for n in roots)])
    crashing = [n for n, step in enumerate(steps) if step.events and step.events.stop <= end]
    crashing = [n for n in crashing if result.events[steps[n].events[-1]]["event"] == "crash"]
    kept = _causal_past(steps, [*range(min(result.scenario.nodes, len(steps))), *roots, *crashing])
    dropped = {event for n, step in enumerate(steps) if n not in kept for event in step.events}
    remaining = [event for event in range(end) if event not in dropped]
    numbers = {old: new for new, old in enumerate(sorted(kept))}

    def renumbered(step: Step) -> Step:
        first_event = sum(event < step.first_event for event in remaining)
        return replace(step, sent_in=numbers.get(step.sent_in, -1), first_event=first_event)

    assert result.failure is not None
    cut = attrs.evolve(
        result,
        steps=[renumbered(steps[n]) for n in numbers],
        events=[result.events[event] for event in remaining],
        failure=attrs.evolve(result.failure, step=numbers.get(result.failure.step, -1)),
        steps_left_out=result.steps_left_out + len(steps) - len(kept),
    )
    return cut, {new + FIRST_EVENT_LINE: old + FIRST_EVENT_LINE for new, old in enumerate(remaining)}


def _causal_past(steps: Sequence[Step], roots: Iterable[int]) -> set[int]:
    past, nodes = set(roots), set[str]()
    for number in reversed(range(len(steps))):
        if number in past or steps[number].node in nodes:
            nodes.add(steps[number].node)
            past |= {number, steps[number].sent_in}
    return past - {-1}
