"""The runner makes each seed's run once, reports failures in the order of the seeds, and survives lost workers."""

import os
import signal
import threading

import pytest

from vsync.errors import EngineError
from vsync.jobs.runner import first_failure, run_seeds
from vsync.jobs.workers import WorkersLost


def fails_at_multiples_of_seven(seed: int) -> str:
    return "" if seed % 7 else f"{seed} fails"


def die(seed: int) -> None:
    os.kill(os.getpid(), signal.SIGKILL)


def die_at_thirty(seed: int) -> None:
    if seed == 30:
        die(seed)


def raise_an_error(seed: int) -> None:
    raise EngineError(f"no verdict on {seed}")


@pytest.mark.parametrize("cores", [1, 2])
def test_each_seed_runs_once(cores: int) -> None:
    """Any number of workers gives the same report."""
    results: list[str] = []
    report = run_seeds(fails_at_multiples_of_seven, range(99, 0, -1), on_result=results.append, cores=cores)
    assert (report.finished, len(results), report.error) == (99, 99, "")
    assert report.failures == [(seed, f"{seed} fails") for seed in range(98, 0, -7)]
    assert run_seeds(fails_at_multiples_of_seven, (), cores=cores).finished == 0


def test_it_stops_after_enough_failures() -> None:
    """No run is made after the last failure that was asked for."""
    report = run_seeds(fails_at_multiples_of_seven, range(1, 100), max_failures=2)
    assert (report.finished, [seed for seed, _ in report.failures]) == (14, [7, 14])
    assert first_failure(fails_at_multiples_of_seven, range(1, 100)) == (7, "7 fails")
    assert first_failure(fails_at_multiples_of_seven, range(1, 7)) is None
    assert first_failure(abs, range(-5, 0), lambda result: result < 3) == (-2, 2)


def test_it_stops_when_it_is_asked_to() -> None:
    """The run during which the event is set is the last one."""
    stop = threading.Event()
    assert run_seeds(abs, range(100), on_result=lambda result: result == 4 and stop.set(), stop=stop).finished == 5


@pytest.mark.parametrize("cores", [1, 2])
def test_an_exception_of_a_run_is_raised(cores: int) -> None:
    """It is not mistaken for a lost worker."""
    with pytest.raises(EngineError, match="no verdict on"):
        run_seeds(raise_an_error, range(3), cores=cores)


@pytest.mark.long
def test_a_killed_worker_ends_the_runs() -> None:
    """The report has the runs that were finished before; if there are none, the error is raised."""
    report = run_seeds(die_at_thirty, range(1000), cores=2)
    assert 10 <= report.finished < 1000
    assert "killed from outside" in report.error
    with pytest.raises(WorkersLost, match="killed from outside"):
        run_seeds(die, range(3), cores=2)
