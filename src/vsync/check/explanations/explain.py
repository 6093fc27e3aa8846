"""Explains why a trace violates a guarantee, with the fewest events that show it.

An explanation states the rule, lists the events, and argues step by step what must follow from them. It ends with what
happened instead. Its events violate the guarantee by themselves, none can be left out, and they are *faithful* to the
whole trace (see `vsync.check.explanations.minimise`). If the violation is that no order exists, z3 finds the events. If
it is one of causal order, the chain from the cause to its effect is a shortest one.

The style is that of Elle (Kingsbury and Alvaro 2020): conclusions from the events, and then "however ...".

Spec: VSProperties. Paper: 2.4.
"""

import contextlib
from collections.abc import Iterable
from math import inf

import attrs

from vsync.check.explanations.minimise import (
    Progress,
    SearchLimitReached,
    ViolationTest,
    ignore_progress,
    reduced,
    smallest_start,
)
from vsync.check.explanations.order_constraints import cycle_of_deliveries, cycle_of_logs, shortest_chain
from vsync.check.explanations.reasoning import argument
from vsync.check.guarantees.properties import GUARANTEES, Violation
from vsync.check.origins import origin_of
from vsync.check.results import SKIPPED, CheckResult
from vsync.check.trace_checker import check_events
from vsync.check.wording import Evidence
from vsync.traces.format import Delivered, Multicasted, ServiceEvent
from vsync.traces.groups import key_of
from vsync.traces.record import Record, causally_sorted

EVENTS_MAX = 1_000_000
"""How many events the search for one explanation may check in total."""


@attrs.frozen(kw_only=True)
class ExplainedEvent:
    """An event of an explanation: its line, its process, and a sentence about it."""

    line: int
    process: str
    sentence: str


@attrs.frozen(kw_only=True)
class Explanation:
    """The explanation of why a trace violates a guarantee.

    Attributes:
        guarantee: The name of the guarantee.
        group: The group in which it is violated.
        rule: What the guarantee says.
        events: The events that contradict the rule, in causal order.
        because: The steps of the argument, which say what must follow from those events.
        however: What happened instead.
    """

    guarantee: str
    group: str
    rule: str
    events: tuple[ExplainedEvent, ...]
    because: tuple[str, ...]
    however: str

    @property
    def lines(self) -> tuple[int, ...]:
        """The lines of the events, in the order of the file."""
        return tuple(sorted(event.line for event in self.events))

    @property
    def short(self) -> str:
        """The argument in a few sentences."""
        return ". ".join((*self.because, f"However, {self.however}."))


def explanations(
    record: Record, check_result: CheckResult | None = None, on_step: Progress = ignore_progress
) -> tuple[Explanation, ...]:
    """Explains each violation of a trace, except those that follow from others.

    Args:
        record: The trace.
        check_result: Its result, if it is already known.
        on_step: Called during the search with the number of events left and the number of checks so far.

    Returns:
        The explanations, in the order of the file.
    """
    check_result = check_events(record.events) if check_result is None else check_result
    return tuple(explanation(record, violation, on_step) for violation in check_result.violations)


def explanation(
    record: Record, violation: Violation, on_step: Progress = ignore_progress, *, events_max: float = EVENTS_MAX
) -> Explanation:
    """Explains one violation.

    Args:
        record: The trace.
        violation: One of its violations.
        on_step: Called during the search with the number of events left and the number of checks so far.
        events_max: How many events the search may check in total. Beyond that, the checker's sentence is used.

    Returns:
        The explanation.
    """
    lines = None
    if GUARANTEES[violation.guarantee].own:
        record = record.original or record
    with contextlib.suppress(SearchLimitReached):
        if not GUARANTEES[violation.guarantee].own and not violation.unless:
            lines = contradicting(record, violation, on_step, events_max=events_max)
    evidence = Evidence(record, violation, _in_order(record.only(lines or violation.lines)))
    because, however = argument(evidence) if lines else ([], violation.sentence)
    if violation.unless.startswith(SKIPPED):
        because = ["A skipped message would be out of order later, and missing if its process left the view or crashed"]
    elif violation.unless:
        because = [f"The logs are complete, so it cannot be that {violation.unless}"]
    return Explanation(
        guarantee=violation.guarantee,
        group=violation.group,
        rule=" ".join((GUARANTEES[violation.guarantee].__doc__ or "").partition("\n\n")[0].split()),
        events=tuple(
            ExplainedEvent(line=e.line, process=e.process, sentence=evidence.told(e) + _origin(record, e))
            for e in evidence.events
        ),
        because=tuple(because),
        however=however,
    )


def _origin(record: Record, event: ServiceEvent) -> str:
    origin = origin_of(record.fields.get(event.line, {}))
    return f" [{origin}]" if origin else ""


def _in_order(events: list[ServiceEvent]) -> list[ServiceEvent]:
    """Returns the events in the order of the file; if a delivery would come before its multicast, in causal order."""
    multicast = {key_of(event): event.line for event in reversed(events) if isinstance(event, Multicasted)}
    late = any(isinstance(event, Delivered) and multicast.get(key_of(event), 0) > event.line for event in events)
    return causally_sorted(events) if late else events


def contradicting(
    record: Record, violation: Violation, on_step: Progress = ignore_progress, *, events_max: float = inf
) -> list[int]:
    """Returns the line numbers of a minimal set of events that show `violation`.

    The events violate the guarantee by themselves, for a reason that also holds in the whole trace. Raises
    SearchLimitReached if the search has to check more than `events_max` events in total.
    """
    breaks = ViolationTest(record, violation.guarantee, violation.group, events_max=events_max)
    seed = [event.line for event in _seed(record, violation)]
    start = record.around(seed) if seed else []
    if not start or not breaks(start):
        start = smallest_start(record, violation, breaks)
    return reduced(start, breaks, on_step)


# ----------------------------------------------------------------------- starting points for cycles and causal chains


def _seed(record: Record, violation: Violation) -> list[ServiceEvent]:
    """Returns a short cycle or causal chain that shows `violation`, as a starting point for shrinking the trace.

    The checker may have named a longer one. The result is empty for guarantees that are not about a cycle or a chain.
    """
    match violation.guarantee:
        case "DeliveryIntegrity":
            return cycle_of_logs(record, record.cone(violation.lines))
        case "StrongTotalOrder":
            cycle = cycle_of_deliveries(causally_sorted(record.only(record.cone(violation.lines))))
            return [*cycle, *_multicasts(record, cycle)]
        case "Causal" | "CausalAcrossPrimitives":
            return _overtaken(record, violation)
        case "ReliableCausal":
            return _skipped(record, violation)
        case _:
            return []


def _multicasts(record: Record, events: Iterable[ServiceEvent]) -> list[Multicasted]:
    keys = {key_of(event): None for event in events if isinstance(event, Delivered)}
    return [multicast for key in keys for multicast in record.multicasts.get(key, ())[:1]]


def _overtaken(record: Record, violation: Violation) -> list[ServiceEvent]:
    """Returns the fewest events that show a violation of causal order, or an empty list if none are found.

    Suppose that p delivers b before its cause a. The result is a shortest causal chain from a to b, followed by p's two
    deliveries.
    """
    late = record.at_line[violation.line]
    if not isinstance(late, Delivered) or not record.multicasts.get(key_of(late)):
        return []
    earlier = [e for e in record.of_process[late.process][: record.place(late)] if isinstance(e, Delivered)]
    chain = shortest_chain(record, record.multicasts[key_of(late)][0], _multicasts(record, earlier))
    effect = chain[-1] if chain else None
    had = next((e for e in earlier if effect is not None and key_of(e) == key_of(effect)), None)
    return [*chain, had, late] if had else []


def _skipped(record: Record, violation: Violation) -> list[ServiceEvent]:
    """Returns the fewest events that show a violation of ReliableCausal, or an empty list if none are found.

    Suppose that p leaves a view having delivered b, but not its cause a. The result is a shortest causal chain from a
    to b, then p's delivery of b, and the event by which p leaves the view.
    """
    end = record.at_line[violation.line]
    had = [e for e in record.of_process[end.process][: record.place(end)] if isinstance(e, Delivered)]
    keys = {key_of(event) for event in had}
    causes = [e for e in record.only(violation.lines) if isinstance(e, Multicasted) and key_of(e) not in keys]
    for cause in causes:
        turn = record.last_view_change(cause, violation.group)
        view = getattr(turn, "view", None)
        effects = [
            m
            for m in _multicasts(record, had)
            if getattr(record.last_view_change(m, violation.group), "view", None) == view
        ]
        chain = shortest_chain(record, cause, effects)
        if chain:
            effect = chain[-1]
            delivery = next(e for e in had if key_of(e) == key_of(effect))
            return [*chain, delivery, end]
    return []
