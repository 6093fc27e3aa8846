"""The evaluator's process is bounded in memory and in number, serves several threads, and leaves nothing behind."""

import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import psutil
import pytest

from vsync.errors import EngineError
from vsync.tla import Specification, session

pytestmark = pytest.mark.java

MODULE = r"""---- MODULE Store ----
EXTENDS Naturals, TLC
VARIABLES n, table
ASSUME PrintT("assumed")
Init == n = 0 /\ table = <<>>
Set(to) == n' = to /\ UNCHANGED table
Fill(to) == table' = TLCEval([i \in 1..50000 |-> to]) /\ n' = to
Say == PrintT(<<"né", n>>) /\ UNCHANGED <<n, table>>
Think == (\A a, b \in 0..1000000 : a + b + n >= 0) /\ UNCHANGED <<n, table>>
Next == Say \/ Think \/ \E to \in Nat : Set(to) \/ Fill(to)
====
"""


@pytest.fixture(scope="module")
def module(tmp_path_factory):
    path = tmp_path_factory.mktemp("store") / "Store.tla"
    path.write_text(MODULE, encoding="utf-8")
    return path


@pytest.fixture(scope="module")
def store(module):
    store = Specification(module)
    yield store
    store._close()


def questions_to(evaluator, monkeypatch):
    """Returns a list that gets the name of each further question."""
    asked, ask = [], evaluator.ask
    monkeypatch.setattr(evaluator, "ask", lambda *question: asked.append(question[0]) or ask(*question))
    return asked


def test_all_that_the_specification_prints_is_shown_and_nothing_else(store, capsys):
    store._close()
    store.start().step("Say")
    assert capsys.readouterr().err == '"assumed"\n<<"né", 0>>\n'


def test_each_thread_gets_the_answer_to_its_own_question(store):
    def count_from(first):
        run = store.start()
        for number in range(first, first + 100):
            run.step("Set", {"to": number}, {"n": number})

    store.start()
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(count_from, range(1_000, 5_000, 1_000)))


@pytest.mark.long
def test_a_full_cache_keeps_the_answers_in_use_and_their_states(store, monkeypatch):
    """The first step recurs in each run, and the second never."""
    monkeypatch.setattr(session, "GROWTH_BYTES_MAX", 20_000)
    monkeypatch.setattr(session.Session, "_used_bytes", property(lambda self: self._answer_bytes))  # without the heap
    store._close()
    asked = questions_to(store._running().evaluator, monkeypatch)
    for number in range(2, 202):
        run = store.start()
        run.step("Set", {"to": 1})
        run.step("Set", {"to": number})
    assert "keep_only" in asked
    assert asked.count("step") == 1 + 200
    assert len(store._running()._answers) < 100


@pytest.mark.long
def test_large_states_are_forgotten_although_their_answers_are_small(store, monkeypatch):
    """Each state takes 200 kB or more."""
    monkeypatch.setattr(session, "GROWTH_BYTES_MAX", 20_000_000)
    store._close()
    asked = questions_to(store._running().evaluator, monkeypatch)
    for number in range(120):
        store.start().step("Fill", {"to": number})
    assert "keep_only" in asked
    monkeypatch.setattr(session, "GROWTH_BYTES_MAX", 0)
    for _ in range(8):  # each time, half of the answers go
        store.start()
    assert store._running().evaluator.heap_bytes < 15_000_000


@pytest.mark.long
def test_a_new_jvm_ends_the_oldest_one_without_a_run(store, module, monkeypatch):
    monkeypatch.setattr(session, "SESSIONS_MAX", 2)
    run = store.start()
    idle, newest = Specification(module), Specification(module)
    evaluator = idle._running().evaluator
    newest.start()
    assert not evaluator.is_running
    run.step("Set", {"to": 77_777})


def test_the_temporary_files_of_the_process_go_into_its_own_folder(store):
    evaluator = store._running().evaluator
    assert psutil.Process(evaluator._process.pid).environ()["TMPDIR"] == str(evaluator._scratch)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_a_signal_ends_the_process_without_a_crash(store, module, number):
    run = store.start()
    threading.Timer(0.1, store._running().evaluator._process.send_signal, [number]).start()
    with pytest.raises(EngineError, match="it was killed"):
        run.step("Think")
    assert list(module.parent.iterdir()) == [module]


def test_a_signalled_process_removes_its_folder_itself(store):
    """A service manager ends the caller at the same time."""
    evaluator = store._running().evaluator
    evaluator._process.terminate()
    evaluator._process.wait()
    assert not evaluator._scratch.exists()
    store._close()
