"""The stored durations of the tests, and `pytest --store-durations`, which measures them.

`tests/durations.json` has the processor seconds that an average case of each test function takes, with its child
processes. Unlike the time on the clock, that hardly depends on what else the host is doing.

A new test needs no entry. The file is renewed once for each release, and `bash .ci/long durations` then checks it.
Measure as the gate runs: with a distribution's Python, and without PYTHONDONTWRITEBYTECODE, which makes each child
process compile vsync again.
"""

from __future__ import annotations

import contextlib
import json
from collections import defaultdict
from pathlib import Path
from statistics import mean

import psutil
import pytest


def record_name(item: pytest.Item) -> str:
    """Return the name under which a test is stored. Those cases of a function that are marked long count apart."""
    return item.nodeid.partition("[")[0] + (" long" if item.get_closest_marker("long") else "")


def stored_durations(config: pytest.Config) -> dict[str, float]:
    path = _path(config)
    return json.loads(path.read_bytes()) if path.exists() else {}


def _path(config: pytest.Config) -> Path:
    return config.rootpath / "tests" / "durations.json"


def _processor_seconds() -> float:
    """Return the time that this process and its descendants have used, also those that still run, such as a JVM."""
    seconds, process = 0.0, psutil.Process()
    for each in (process, *process.children(recursive=True)):
        with contextlib.suppress(psutil.NoSuchProcess):
            seconds += sum(each.cpu_times()[:4])
    return seconds


class Recorder:
    """Measures each test in its worker, and writes the file in the process that gets the workers' reports."""

    def __init__(self, config: pytest.Config) -> None:
        self.config = config
        self.began = 0.0
        self.measured: dict[str, list[float]] = defaultdict(list)
        self.incomplete: set[str] = set()

    def pytest_runtest_logstart(self) -> None:
        if not self.config.pluginmanager.has_plugin("dsession"):
            self.began = _processor_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item):
        report = yield
        # The budgets of the gate are for brief searches, so a long search says nothing about them.
        if report.when == "teardown" and (item.get_closest_marker("long") or not self.config.option.effort):
            report.measured = (record_name(item), _processor_seconds() - self.began)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.passed:
            self.incomplete.add(report.nodeid)
        if hasattr(report, "measured") and report.nodeid not in self.incomplete:
            name, seconds = report.measured
            self.measured[name].append(max(seconds, 0))

    def pytest_sessionfinish(self) -> None:
        if hasattr(self.config, "workerinput"):
            return
        records = stored_durations(self.config)
        for name, cases in self.measured.items():
            seconds, old = mean(cases), records.get(name)
            # Noise would change every line of the file, and move tests back and forth between the tiers.
            if old is None or abs(seconds - old) * len(cases) > 0.05 + old * len(cases) / 4:
                records[name] = round(seconds, 3)
        kept = {name: records[name] for name in sorted(records) if self._exists(name)}
        _path(self.config).write_text(json.dumps(kept, indent=0) + "\n", encoding="utf-8")

    def _exists(self, name: str) -> bool:
        file, function, *_ = name.removesuffix(" long").split("::")
        path = self.config.rootpath / file
        text = path.read_text(encoding="utf-8") if path.exists() else ""
        return function in text or " import *" in text  # such a file runs the tests of others again


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--store-durations", action="store_true", help="measure the tests, for tests/durations.json")


def pytest_configure(config: pytest.Config) -> None:
    if config.option.store_durations:
        config.pluginmanager.register(Recorder(config))
