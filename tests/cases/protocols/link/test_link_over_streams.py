"""A link over connections that lose nothing until they break."""

from __future__ import annotations

from vsync_dev.machines.link.linked_sites import Work
from vsync_dev.machines.link.streams import StreamSearch


def test_an_acknowledgement_that_is_lost_with_its_connection_is_repeated() -> None:
    """The sender's own connection lasts, so it would never ask again."""
    state = StreamSearch()
    state.begin(limits=(4, 6), wide=False, latency_ms=5, timers_late_ms=0, second_starts_ms=0)
    message = Work(channel=(1, 2), messages=1, size="small", wait_ms=3000)
    state.work(message)
    state.broken.add((2, 1))
    state.work(message)
    link = state.sites[state.site_of(1)].linked[state.site_of(2)]
    assert link.queue
    state.teardown()
    assert not link.queue
