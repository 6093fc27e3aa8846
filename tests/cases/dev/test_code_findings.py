"""A mutant of the code counts as an error only if vsync raises, and as a timeout only if one step does not end."""

import asyncio
import os
from itertools import repeat

import pytest

from vsync.messages import Message
from vsync.protocols.flush import FlushMachine
from vsync.types import Address, MessageId
from vsync_dev.mutants.by_rule.code_checks import _described, _raised
from vsync_dev.mutants.by_rule.code_search import ENDLESS, _forked, _limit_time
from vsync_dev.mutants.by_rule.results import Outcome

ONE = Address.of_site(1)
MESSAGE = Message(id=MessageId(ONE, 1), view=1, payload="m")


@pytest.mark.parametrize(
    ("call", "failure"),
    [
        (lambda: FlushMachine(ONE).disseminate(MESSAGE), (Outcome.KILLED, "assertion")),
        (lambda: FlushMachine(ONE).continuing(1), (Outcome.ERROR, "KeyError")),
        (lambda: FlushMachine(ONE).views[1], None),
    ],
    ids=["an assertion", "an exception of vsync", "an exception of the test"],
)
def test_an_exception_counts_only_if_vsync_raises_it(call, failure):
    with pytest.raises((AssertionError, KeyError)) as raised:
        call()
    assert _raised(raised.value) == failure


def test_a_failed_assertion_counts_in_a_group_and_behind_a_cancellation():
    cancelled = asyncio.CancelledError()
    cancelled.__context__ = AssertionError()
    for error in (cancelled, ExceptionGroup("", [KeyError(), AssertionError()])):
        assert _raised(error) == (Outcome.KILLED, "assertion")


def test_a_scenario_that_cannot_be_followed_shows_nothing():
    assert _described("no packet is in flight from 1.1 to 2.1") is None
    assert _described("KeyError (2) in vsync.protocols.flush.FlushMachine.advance, line 1") == (
        Outcome.ERROR,
        "KeyError",
    )


@pytest.mark.skipif(not hasattr(os, "fork"), reason="mutants of the code run in forks")
@pytest.mark.parametrize(("size", "status"), [(10**9, ENDLESS), (10, 0)], ids=["one long step", "many short ones"])
def test_only_a_step_that_does_not_end_is_a_timeout(size, status):
    def check():
        _limit_time(0.05)
        for _ in range(10**9 // size):
            FlushMachine(ONE).hold(repeat(MESSAGE, size))
        yield "ended"

    assert _forked(check) == ([], status)
