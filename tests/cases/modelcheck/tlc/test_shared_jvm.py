"""Small models share a JVM, which can confirm an expected result but decides nothing else."""

import contextlib
from pathlib import Path
from typing import Any

import pytest

from vsync.errors import EngineError, EngineTimeout
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.running import run_models
from vsync.modelcheck.tlc import engine_process
from vsync.modelcheck.tlc.shared_jvm import SharedJvm, can_share
from vsync.modelcheck.tlc.tlc import run_tlc

pytestmark = [pytest.mark.java, pytest.mark.skipif(not can_share(), reason="needs the bundled Java and TLC")]


def counter(folder: Path, name: str, *, top: int = 2, bound: int = 2, more: str = "") -> tuple[Path, Path]:
    module, config = folder / f"{name}.tla", folder / f"{name}.cfg"
    module.write_text(
        f"---- MODULE {name} ----\nEXTENDS Naturals\nVARIABLE x\nSpec == x = 0 /\\ [][x < {top} /\\ x' = x + 1]_x\n"
        f"SmallInv == x <= {bound}\nEndsProp == <>(x = 1)\n====\n"
    )
    config.write_text(f"SPECIFICATION Spec\nINVARIANT SmallInv\n{more}")
    return module, config


def test_only_an_unexpected_result_gets_its_own_jvm(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A false invariant is found, although earlier modules had a true one of the same name."""
    table = 'checks = "A"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\nlength = "brief"\n'
    (tmp_path / "models.toml").write_text(
        "".join(f"[{name}]\n{table}states = 3\ndepth = 3\ndeadlock = false\n" for name in "ABCD")
    )
    for name in "ABCD":
        counter(tmp_path, name, bound=1 if name == "C" else 2)
    started = []

    def execute(run: engine_process.EngineRun, *arguments: Any, **options: Any) -> tuple[int, str, str]:
        started.append(run.subject)
        return engine_process.execute(run, *arguments, **options)

    monkeypatch.setattr("vsync.modelcheck.tlc.tlc.execute", execute)
    results = run_models(load_models(tmp_path), cores=1)
    assert [result.model.name for result in results if not result.as_expected] == started == ["C"]
    assert results[3].files == (tmp_path / "D.cfg", tmp_path / "D.tla")


def test_a_shared_jvm_rereads_refuses_and_stops(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It sees an edit, gives no verdict on liveness, and ends at a time limit without leaving a file."""
    (scratch := tmp_path / "scratch").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(scratch))
    with contextlib.closing(SharedJvm()) as jvm:
        results = [run_tlc(*counter(tmp_path, "A", bound=bound), jvm=jvm, brief=True) for bound in (2, 1, 2)]
        assert [result.violated for result in results] == [None, "SmallInv", None]
        assert all(result.processor_seconds for result in results)
        with pytest.raises(EngineError, match="temporal properties"):
            run_tlc(*counter(tmp_path, "A", more="PROPERTY EndsProp"), jvm=jvm)
        with pytest.raises(EngineTimeout):
            run_tlc(*counter(tmp_path, "A", top=10**8, bound=10**8), jvm=jvm, timeout_seconds=0.2)
        assert list(scratch.iterdir()) == []


def test_a_definition_does_not_get_its_value_from_the_run_before(tmp_path: Path) -> None:
    """TLC takes a definition without variables for a constant, if it can evaluate it before the search."""
    module, config = counter(tmp_path, "A", top=5)
    text = module.read_text().replace("Naturals", "Naturals, TLC")
    module.write_text(text.replace("SmallInv == x <= 2", 'Depth == TLCGet("level")\nSmallInv == x < 9 /\\ Depth < 3'))
    with contextlib.closing(SharedJvm()) as jvm:
        assert [run_tlc(module, config, jvm=jvm, brief=True).violated for _ in range(2)] == ["SmallInv", "SmallInv"]
