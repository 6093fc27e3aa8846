"""A link sends, acknowledges and repeats fragments when its rules say so, and at no other time."""

import pytest

from support.link_runs import LinkRun
from vsync.protocols.link import RoundTrip

RUNS = 5


@pytest.mark.parametrize("batch", range(5))
@pytest.mark.parametrize("stream", [False, True], ids=["datagrams", "stream"])
@pytest.mark.parametrize("wide", [False, True], ids=["narrow", "wide"])
def test_random_runs(wide, stream, batch):
    """Bursts in both directions, with losses, duplicates, heartbeats and new connections."""
    for run in range(RUNS):
        LinkRun(f"{wide} {stream} {batch} {run}", wide=wide, stream=stream).run()


def test_the_length_of_an_outage_does_not_slow_the_recovery_from_it():
    """The timeout stops growing, and the first acknowledgement shortens it again."""
    round_trip, timeouts_ms = RoundTrip(), []
    for _ in range(30):
        round_trip.back_off()
        timeouts_ms.append(round_trip.timeout_ms)
    round_trip.undo_back_off()
    assert timeouts_ms[0] < timeouts_ms[15] == timeouts_ms[-1] > round_trip.timeout_ms
