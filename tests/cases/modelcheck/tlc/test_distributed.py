"""TLC's distributed mode gives the same verdicts and numbers of states as its ordinary mode."""

from __future__ import annotations

from concurrent.futures import Future
from pathlib import Path

import attrs
import pytest

from vsync.errors import EngineError
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.models import load_models, select
from vsync.modelcheck.catalog.running import run_models
from vsync.modelcheck.tlc import distributed
from vsync.modelcheck.tlc.distributed import _Cluster
from vsync.modelcheck.tlc.tlc import run_tlc
from vsync.modelcheck.tlc.tlc_output import Done

COUNTER = r"""
---- MODULE Counter ----
EXTENDS Naturals
VARIABLE x
Spec == x = 0 /\ [][x < 3 /\ x' = x + 1]_x
Small == x < 4
Tiny == x < 3
Grows == [][x' > x]_x
====
""".lstrip()

MODELS = """\
[Counter]
checks = "Counter"
kind = "safety"
tier = "quick"
deadlock = false
verdict = "holds"
states = 4
depth = 4
note = "up to 3"

[Counter_Tiny]
module = "Counter"
checks = "Counter"
kind = "planted bug"
tier = "quick"
deadlock = false
verdict = "violated"
by = "Tiny"
note = "one too few"

[Counter_Grows]
module = "Counter"
checks = "Counter"
kind = "safety"
tier = "quick"
deadlock = false
verdict = "holds"
states = 4
note = "over time"
"""


@pytest.fixture
def models(tmp_path: Path) -> Path:
    """A model that holds, one that does not, and one with a temporal property."""
    (tmp_path / "Counter.tla").write_text(COUNTER)
    for name, what in (("Counter", "INVARIANT Small"), ("Counter_Tiny", "INVARIANTS Small Tiny")):
        (tmp_path / f"{name}.cfg").write_text(f"SPECIFICATION Spec\n{what}\n")
    (tmp_path / "Counter_Grows.cfg").write_text("SPECIFICATION Spec\nPROPERTY Grows\n")
    (tmp_path / "models.toml").write_text(MODELS)
    return tmp_path / "models.toml"


@pytest.mark.long
@pytest.mark.java
@pytest.mark.sockets
def test_verdicts_are_those_of_the_ordinary_mode(models: Path) -> None:
    """A violation is named, and models that the distributed mode cannot check are checked in the ordinary mode."""
    holds, violated, over_time = run_models(load_models(models), cores=2, distributed=True)
    assert holds.as_expected
    assert violated.as_expected
    assert over_time.as_expected
    assert (holds.distributed, violated.distributed, over_time.distributed) == (True, True, False)
    assert holds.tlc is not None
    assert (holds.tlc.distinct, holds.tlc.workers) == (4, 2)


@pytest.mark.long
@pytest.mark.java
@pytest.mark.sockets
def test_a_model_of_the_specification_has_the_states_that_are_pinned() -> None:
    """Each state is counted once, although several workers find it."""
    chosen = select(load_models(spec_directory()), ["MCCbcastLists"])
    (result,) = run_models(chosen, cores=2, library=module_folders(), distributed=True)
    assert result.reasons == ()
    assert result.distributed


@pytest.mark.java
@pytest.mark.sockets
def test_a_worker_that_fails_ends_the_run_and_is_reported(models: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """If all workers fail, the run ends with an error instead of waiting forever."""
    monkeypatch.setattr(distributed, "WORKER", "tlc2.NoWorker")
    (result,) = run_models(select(load_models(models), ["Counter"])[:1], cores=2, distributed=True)
    assert result.tlc is None
    assert "a worker of TLC" in result.reasons[0]
    assert "tlc2.NoWorker" in result.reasons[0]


@pytest.mark.java
@pytest.mark.sockets
@pytest.mark.long
def test_the_two_modes_have_to_agree(models: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """If only one mode finds a violation, there is no verdict."""
    holds, violated, _ = load_models(models)
    monkeypatch.setattr(distributed, "run_tlc", lambda module, config, **how: run_tlc(module, holds.config, **how))
    with pytest.raises(EngineError, match="the two modes of TLC disagree on Counter"):
        distributed.run_distributed(violated.module, violated.config, workers=2)


def test_a_worker_that_comes_after_the_verdict_has_not_failed() -> None:
    """A server that has a verdict turns workers away; before that, the end of a worker ends the run."""
    cluster = object.__new__(distributed._Cluster)
    late: Future[Done] = Future()
    late.set_result(Done(exit_code=1, stdout="", stderr="Connection refused"))
    cluster.working, cluster.lost, cluster.decided = [late], None, False
    cluster._check_workers()
    with pytest.raises(EngineError, match="Connection refused"):
        cluster._check_workers()
    cluster.decided = True
    cluster._check_workers()


@pytest.mark.long
@pytest.mark.java
@pytest.mark.sockets
def test_a_check_is_repeated_if_tlc_meets_its_null_pointer(models: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The verdict is that of the second run."""
    check, failures = _Cluster.check, ['Cannot read the array length because "this.states" is null']

    def failing_once(self, **named):
        done = check(self, **named)
        return attrs.evolve(done, stdout=failures.pop()) if failures else done

    monkeypatch.setattr(_Cluster, "check", failing_once)
    (result,) = run_models(load_models(models)[:1], cores=2, distributed=True)
    assert result.as_expected
