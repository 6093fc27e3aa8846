"""A campaign over a Dask cluster gives the same result as a local one, and reports what fails there."""

from __future__ import annotations

import importlib
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from itertools import islice, repeat
from pathlib import Path
from typing import Any

import dask
import pytest
from distributed import Client, LocalCluster

from vsync.check.checker import check_file
from vsync.errors import EngineError, InputError
from vsync.jobs import cluster
from vsync.jobs.workers import BACKLOG
from vsync.sim.campaign import Report, run_campaign
from vsync.sim.world import World

pytestmark = pytest.mark.sockets

SEEDS = range(8)


@pytest.fixture(scope="module")
def scheduler() -> Iterator[str]:
    """A scheduler and two workers, as processes on this host."""
    settings = {"distributed.scheduler.allowed-failures": 0, "distributed.worker.daemon": True}
    with (
        dask.config.set(settings),
        LocalCluster(n_workers=2, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as local,
    ):
        yield local.scheduler_address


@pytest.mark.long
def test_a_campaign_is_the_same_over_a_cluster(scheduler: str, tmp_path: Path) -> None:
    """The report and the sampled traces are those of a local campaign."""
    reports: list[Report] = []
    for where in ("", scheduler):
        samples = tmp_path / f"samples{len(reports)}"
        samples.mkdir()
        keep = tmp_path / "kept"
        reports.append(
            run_campaign(SEEDS, cores=1, keep=keep, sample=(1, 2), samples=samples, twice=(3,), scheduler=where)
        )
    here, there = reports
    assert here.as_json() == there.as_json()
    assert here.twice == there.twice == 1
    assert [run.seed for run in there.samples] == [1, 2]
    for one, other in zip(here.samples, there.samples, strict=True):
        assert one.trace is not None
        assert other.trace is not None
        assert one.trace.read_bytes() == other.trace.read_bytes()


def _deliver_all_twice() -> None:
    """Plants a bug in the process that calls it."""
    original = World._event

    def event(self: World, event: str, process: Any, **fields: Any) -> None:
        for _ in range(2 if event == "deliver" else 1):
            original(self, event, process, **fields)

    event.original = original  # type: ignore[attr-defined]
    World._event = event  # type: ignore[method-assign]


def _remove_the_bug() -> None:
    World._event = World._event.original  # type: ignore[method-assign, attr-defined]


@pytest.mark.long
def test_the_trace_of_a_remote_failure_is_kept_locally(scheduler: str, tmp_path: Path) -> None:
    """The trace of a run that fails on a worker is written here."""
    with Client(scheduler) as client:
        client.run(_deliver_all_twice)
        try:
            report = run_campaign(SEEDS[:2], cores=1, keep=tmp_path / "kept", scheduler=scheduler)
        finally:
            client.run(_remove_the_bug)
    assert report.failures
    for run in report.failures:
        assert run.trace == tmp_path / "kept" / f"seed-{run.seed}.jsonl"
        assert "NoDuplication is violated" in run.failure
        assert not check_file(run.trace).accepted


def test_the_fingerprint_ignores_line_ends(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A checkout on Windows has the same code as one on Linux."""
    monkeypatch.setattr(cluster, "source_files", lambda: {"a.py": tmp_path / "a.py"})

    def of(source: bytes) -> str:
        (tmp_path / "a.py").write_bytes(source)
        return cluster.fingerprint()

    assert of(b"a = 1\r\n") == of(b"a = 1\n") != of(b"a = 2\n")


def _other_fingerprint() -> None:
    cluster.fingerprint = lambda: "another"


def _own_fingerprint() -> None:
    importlib.reload(cluster)


def test_a_worker_with_another_vsync_is_refused(scheduler: str) -> None:
    """A worker with another version of vsync is refused, because the same seed could give another run."""
    with Client(scheduler) as client:
        client.run(_other_fingerprint)
        try:
            with pytest.raises(EngineError, match=r"does not run the same vsync as this process \(another version"):
                list(cluster.results_of(abs, range(3), scheduler=scheduler))
        finally:
            client.run(_own_fingerprint)


def _die(number: int) -> int:
    os.kill(os.getpid(), signal.SIGKILL)
    return number


def test_workers_that_die_are_reported(scheduler: str) -> None:
    """If the work ends its worker, the error says so."""
    with pytest.raises(EngineError, match=r"every worker of .* that tried one of the tasks died"):
        list(cluster.results_of(_die, range(1), scheduler=scheduler))


def test_a_scheduler_that_is_not_there_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """If there is no scheduler, the error says what to start."""
    monkeypatch.setattr(cluster, "TIMEOUT_SECONDS", 0.5)
    with pytest.raises(InputError, match="no Dask scheduler answers at"):
        list(cluster.results_of(abs, range(1), scheduler="tcp://127.0.0.1:1"))


def test_workers_that_leave_after_the_version_check_are_missed(scheduler: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """If all workers leave, the campaign is not reported as a success."""
    monkeypatch.setattr(Client, "nthreads", lambda self: {})
    with pytest.raises(EngineError, match=r"has no workers. Start some with: dask worker tcp://.* --nthreads=1"):
        list(cluster.results_of(abs, range(3), scheduler=scheduler))


@pytest.mark.long
def test_a_scheduler_that_dies_is_reported(tmp_path: Path) -> None:
    """If the scheduler is lost, the error says so."""
    file = tmp_path / "scheduler.json"
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, "cwd": tmp_path}
    on_loopback = ["--host", "127.0.0.1", "--no-dashboard", "--scheduler-file", str(file)]
    on_loopback += ["--dashboard-address", "127.0.0.1:0"]  # even without a dashboard, Dask serves HTTP on all addresses
    words = [sys.executable, "-m", "distributed.cli.dask_scheduler", "--port", "0", *on_loopback]
    with subprocess.Popen(words, **quiet) as scheduler:
        words = [sys.executable, "-m", "distributed.cli.dask_worker", "--nthreads", "1", "--no-nanny", *on_loopback]
        with subprocess.Popen(words, **quiet) as worker:
            try:
                while not file.is_file():
                    time.sleep(0.1)
                address = json.loads(file.read_text())["address"]
                results = cluster.results_of(time.sleep, repeat(0.1, 1000), scheduler=address)
                next(results)
                scheduler.kill()
                with pytest.raises(EngineError, match=r"the connection to the scheduler at .* is lost"):
                    list(results)
            finally:
                scheduler.kill()
                worker.kill()


def test_a_worker_that_joins_late_gets_work_and_is_checked() -> None:
    """Each thread has its backlog of tasks, whenever it came."""
    with (
        LocalCluster(n_workers=1, threads_per_worker=1, host="127.0.0.1", dashboard_address=None) as local,
        Client(local) as client,
    ):
        submitted: list[int] = []
        arguments = (submitted.append(number) or number for number in range(100))
        first, second = (
            cluster.results_of(abs, each, scheduler=local.scheduler_address) for each in (arguments, range(100))
        )
        next(first), next(second)
        early = set(client.nthreads())
        local.new_spec["options"]["nthreads"] = 10
        local.scale(2)
        client.wait_for_workers(2)
        list(islice(first, BACKLOG))
        assert len(submitted) > 11 * BACKLOG
        first.close()
        client.run(_other_fingerprint, workers=list(client.nthreads().keys() - early))
        with pytest.raises(EngineError, match="does not run the same vsync"):
            list(second)
