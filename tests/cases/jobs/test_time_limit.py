"""A time limit ends code that runs too long, by a timer of the system or by a thread."""

import contextlib
import signal
import threading

import pytest

from vsync.jobs.time_limit import TimedOut, time_limit


@pytest.fixture(params=["timer", "thread"])
def implementation(request, monkeypatch):
    """The implementations for Unix and for Windows."""
    if request.param == "thread":
        monkeypatch.delattr(signal, "setitimer")
    return request.param


@pytest.mark.parametrize("of_processor", [False, True])
def test_an_endless_loop_is_interrupted(implementation, of_processor):
    """An endless loop is ended, even if it catches every exception."""

    def never_end():
        while True:
            with contextlib.suppress(Exception):
                sum(range(1000))

    with pytest.raises(TimedOut), time_limit(0.05, of_processor=of_processor):
        never_end()


def test_a_limit_that_is_repeated_ends_a_block_that_has_survived_it(implementation):
    """As an event loop does, which catches whatever a callback raises."""

    def survive_once():
        with contextlib.suppress(TimedOut):
            while True:
                pass
        while True:
            pass

    with pytest.raises(TimedOut), time_limit(0.05, of_processor=True, again_seconds=0.05):
        survive_once()


def test_code_that_ends_in_time_is_not_interrupted(implementation):
    """Code that ends in time is not interrupted, and signal handlers are restored."""
    before = [signal.getsignal(number) for number in (signal.SIGALRM, signal.SIGVTALRM, signal.SIGABRT)]
    for _ in range(200):
        with time_limit(5):
            pass
    assert sum(range(200_000)) > 0
    assert before == [signal.getsignal(number) for number in (signal.SIGALRM, signal.SIGVTALRM, signal.SIGABRT)]


def test_other_threads_have_no_limit(implementation):
    """Only the main thread can have a time limit."""
    done = []

    def work():
        with time_limit(0.001):
            done.append(sum(range(300_000)))

    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
    assert done
