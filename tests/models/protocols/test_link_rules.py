"""A link sends, acknowledges and repeats fragments when its rules say so, and at no other time."""

import pytest

from support.link_runs import LinkRun

RUNS = 5


@pytest.mark.parametrize("batch", range(5))
@pytest.mark.parametrize("stream", [False, True], ids=["datagrams", "stream"])
@pytest.mark.parametrize("wide", [False, True], ids=["narrow", "wide"])
def test_random_runs(wide, stream, batch):
    """Bursts in both directions, with losses, duplicates, heartbeats and new connections."""
    for run in range(RUNS):
        LinkRun(f"{wide} {stream} {batch} {run}", wide=wide, stream=stream).run()
