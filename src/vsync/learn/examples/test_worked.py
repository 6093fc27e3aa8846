"""Searches for failing runs of three applications. Each has a correct version, and one with a mistake.

`pytest test_worked.py` passes, because the mistakes are expected. Add `--runxfail` to read how each goes wrong.
"""

from collections.abc import Awaitable, Callable

import bank
import chat
import locks
import pytest

from vsync import Node
from vsync.testing import search

Main = Callable[[Node], Awaitable[None]]


@pytest.mark.parametrize("main", [chat.main, locks.main, bank.main], ids=["chat", "locks", "bank"])
def test_correct(main: Main) -> None:
    search(main, runs=5)


@pytest.mark.xfail(strict=True, raises=AssertionError)
@pytest.mark.parametrize("main", [chat.hasty, locks.forgetful, bank.leaky])
def test_mistake(main: Main) -> None:
    search(main, runs=100)
