"""A failure detector suspects, trusts and reports sites when its rules say so, and at no other time."""

import pytest

from support.detector_runs import DetectorRun

RUNS = 10


@pytest.mark.parametrize("batch", range(20))
def test_random_runs(batch):
    """Sites fall silent alone and together, stop answering and report each other, while this one is paused at times."""
    for run in range(RUNS):
        DetectorRun(f"{batch} {run}").run()
