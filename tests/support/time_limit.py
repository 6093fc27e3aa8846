"""A pytest plugin that ends a worker which one test has held for too long. The test fails, and another worker goes on.

An exception would not do: Hypothesis would take it for one more failing example, and go on shrinking. pytest's own
`faulthandler_timeout` works in the same way, but cannot grow with the effort.
"""

from __future__ import annotations

import faulthandler
import os

import pytest

_STDERR = pytest.StashKey[int]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("test_seconds_max", "how long a test may take at effort 0", type="float", default=360)


def pytest_configure(config: pytest.Config) -> None:
    config.stash[_STDERR] = os.dup(2)  # while a test runs, pytest captures the original


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item):
    config = item.config
    seconds = config.getini("test_seconds_max") * (1 + 4 * config.option.effort)
    faulthandler.dump_traceback_later(seconds, exit=True, file=config.stash[_STDERR])
    try:
        return (yield)
    finally:
        faulthandler.cancel_dump_traceback_later()
