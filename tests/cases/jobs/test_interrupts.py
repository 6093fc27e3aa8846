"""Ctrl-C is never lost: not in a block that defers signals, and not while z3 works."""

import os
import signal
import threading
import time

import pytest
import z3

from vsync.cli import main
from vsync.jobs import solver
from vsync.jobs.interrupts import deferred_signals, deliver_deferred

pytestmark = pytest.mark.skipif(os.name == "nt", reason="sends signals to its own process")


def press_ctrl_c() -> None:
    """Does what a terminal does at Ctrl-C."""
    os.kill(os.getpid(), signal.SIGINT)


def unsolvable() -> z3.Solver:
    """Returns a solver with a question that takes z3 longer than anybody waits."""
    hard = z3.Solver(ctx=z3.Context())
    x, y, z = z3.Ints("x y z", hard.ctx)
    hard.add(x * x * x + y * y * y + z * z * z == 33)
    return hard


def test_a_signal_takes_effect_after_the_block() -> None:
    """The block is finished first."""
    done = []

    @deferred_signals()
    def whole() -> None:
        press_ctrl_c()
        done.append("all of it")

    with pytest.raises(KeyboardInterrupt):
        whole()
    assert done
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler


def test_a_signal_takes_effect_where_it_is_delivered() -> None:
    """Also from within a second block, which changes nothing."""
    done = []

    @deferred_signals()
    @deferred_signals()
    def in_two_parts() -> None:
        press_ctrl_c()
        done.append("up to here")
        deliver_deferred()
        done.append("and no further")

    with pytest.raises(KeyboardInterrupt):
        in_two_parts()
    assert done == ["up to here"]
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler


def test_ctrl_c_ends_z3_at_once() -> None:
    """Left to itself, z3 would take the signal and answer "unknown"."""
    threading.Timer(0.2, press_ctrl_c).start()
    started = time.monotonic()
    with pytest.raises(KeyboardInterrupt):
        solver.check(unsolvable())
    assert time.monotonic() - started < 20


@pytest.mark.parametrize("words", [["dev", "prove", "flush"], ["dev", "prove", "--planted", "flush"]])
def test_a_stopped_proof_reports_its_progress(
    words: list[str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Exit code 2, and how far z3 got: also if the signal comes in the middle of a question."""

    def check_and_press(asked: z3.Solver) -> z3.CheckSatResult:
        threading.Timer(0.2, press_ctrl_c).start()
        return solver.check(unsolvable())

    monkeypatch.setattr("vsync.modelcheck.proofs.effort.check", check_and_press)
    assert main(words) == 2
    output = capsys.readouterr()
    assert "stopped by Ctrl-C: 0 of " in output.err
    assert "Traceback" not in output.err


def test_an_error_in_the_block_does_not_lose_the_signal() -> None:
    """The caller may handle that error and continue."""

    def fail() -> None:
        with deferred_signals():
            press_ctrl_c()
            raise OSError

    with pytest.raises(KeyboardInterrupt):
        fail()
