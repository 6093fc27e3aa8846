"""A failure detector suspects, trusts and reports sites when its rules say so, and at no other time."""

import pytest

from support.detector_runs import SITES, DetectorRun
from vsync.errors import LocalProtocolError
from vsync.protocols.failure_detector import Estimator, FailureDetectorMachine, Record

RUNS = 10


@pytest.mark.parametrize("batch", range(20))
def test_random_runs(batch):
    """Sites fall silent alone and together, stop answering and report each other, while this one is paused at times."""
    for run in range(RUNS):
        DetectorRun(f"{batch} {run}").run()


@pytest.mark.parametrize("call", [("heard", SITES[1]), ("doubt", SITES[1:]), ("told", SITES[1], ()), ("watch", SITES)])
def test_each_input_refuses_a_time_that_is_past(call):
    detector, (name, *arguments) = FailureDetectorMachine(SITES[0]), call
    detector.watch(SITES, 10)
    with pytest.raises(LocalProtocolError, match="backwards"):
        getattr(detector, name)(*arguments, 9)


def test_an_irregular_site_gets_more_time_than_a_steady_one_with_the_same_longest_silence():
    detector = FailureDetectorMachine(SITES[0])
    steady, irregular = (
        Record(heard_ms=0, since_ms=0, back_ms=0, estimator=Estimator.beginning(100), longest=2000, timeout=400)
        for _ in range(2)
    )
    for interval_ms in (100, 2000) * 20:
        steady.estimator.learn(2000)
        irregular.estimator.learn(interval_ms)
    assert detector.timeout_for(irregular) > detector.timeout_for(steady) > 2000
