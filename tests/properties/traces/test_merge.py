"""Merging the logs of processes into one causal order."""

from hypothesis import given, settings

from support import effort
from support.random_histories import ANY, ANY_ORDER, by_process
from vsync.traces.format import Delivered, Multicasted, ServiceEvent, ToldSafe
from vsync.traces.merge import merge


@given(ANY_ORDER)
@settings(max_examples=effort.runs(100, 400))
def test_merging_keeps_each_process_in_order_and_loses_nothing(events: list[ServiceEvent]) -> None:
    """Merging keeps all events, and the order of each process."""
    merged = list(merge(events))
    assert sorted(event.line for event in merged) == [event.line for event in events]
    for name in {event.process for event in events}:
        lines = [event.line for event in merged if event.process == name]
        assert lines == sorted(lines)


@given(ANY)
@settings(max_examples=effort.runs(100, 400))
def test_a_delivery_precedes_its_multicast_only_if_it_must(events: list[ServiceEvent]) -> None:
    """Merging puts multicasts before their deliveries whenever causality allows it."""
    if not _causal(events):
        return
    assert _causal(list(merge(by_process(events))))


def _causal(events: list[ServiceEvent]) -> bool:
    multicast: set[tuple[str, str]] = set()
    for event in events:
        if isinstance(event, Multicasted):
            multicast.add((event.group, event.message))
        elif isinstance(event, Delivered | ToldSafe) and (event.group, event.message) not in multicast:
            return False
    return True


@given(ANY)
@settings(max_examples=effort.runs(100, 400))
def test_a_trace_in_causal_order_is_merged_as_a_stream(events: list[ServiceEvent]) -> None:
    """Each event comes out before the next one is read."""
    if _causal(events):
        read: list[ServiceEvent] = []
        assert [read[-1] is event for event in merge(read.append(e) or e for e in events)] == [True] * len(events)
