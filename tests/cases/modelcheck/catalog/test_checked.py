"""No change of the specification is released before TLC has checked all models that it can affect."""

import shutil
import zipfile
from pathlib import Path

import pytest

from support.releases import for_a_release
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.checked import CheckedModels
from vsync.modelcheck.catalog.digests import edited_since
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.results import FILE, create_results
from vsync.modelcheck.catalog.running import run_models
from vsync.modelcheck.catalog.twins import including_twins
from vsync.modelcheck.tlc.tlc import find_jar
from vsync_dev.renewal import RENEW, RENEW_FOR_RELEASE, model_results

FILES = {
    "Base.tla": "---- MODULE Base ----\nEXTENDS Naturals\nVARIABLE x\n(* a comment *)\nLimit == 3\nUnused == 4\n"
    "Other == 5\nvars == <<x>>\nfair == <<x, 6>>\nStep == x < Limit /\\ x' = x + 1\nASSUME 7 > 0\n"
    "Runs == x = 0 /\\ [][Step]_vars /\\ WF_fair(Step)\n====\n",
    "Model.tla": "---- MODULE Model ----\nEXTENDS Naturals\nVARIABLE x\nB == INSTANCE Base\n"
    "Spec == B!Runs\nInv == x # B!Other\nA == INSTANCE Abstract\nTHEOREM Spec => []A!Claim\n====\n",
    "Abstract.tla": "---- MODULE Abstract ----\nEXTENDS Naturals\nASSUME 8 > 0\nClaim == 9 > 0\n====\n",
    "Model_Reached.tla": "---- MODULE Model_Reached ----\nEXTENDS Model\nSometimesInv == x # 2\n====\n",
    "Model.cfg": "SPECIFICATION Spec\nINVARIANT Inv\n",
    "models.toml": '[Model]\nchecks = "Base"\nkind = "safety"\ntier = "full"\nverdict = "holds"\nnote = "a note"\n'
    'reaches = ["SometimesInv"]\nlength = "brief"\n',
    FILE: "",
}


def record_in(folder: Path, old: str = "", new: str = "") -> CheckedModels:
    assert any(old in text for text in FILES.values())
    for name, text in FILES.items():
        (folder / name).write_text(text.replace(old, new))
    return CheckedModels(folder, load_models(folder), ())


@pytest.mark.record
def test_each_model_is_checked_or_deferred_as_it_is_now() -> None:
    """And the record has no model that is gone."""
    assert [work.parts for work in model_results.for_the_gate()] == [], RENEW


@pytest.mark.record
@for_a_release
def test_a_release_has_a_result_for_the_present_text_of_each_model() -> None:
    models = including_twins(load_models(spec_directory()))
    changed = [model.name for model in CheckedModels(spec_directory(), models, module_folders()).changed()]
    assert not changed, RENEW_FOR_RELEASE


@pytest.mark.parametrize("used", ["== 3", "== 5", "<<x>>", "6>>", "7 > 0", "x # 2", "INVARIANT Inv"])
def test_a_change_of_anything_that_a_model_uses_counts(tmp_path: Path, used: str) -> None:
    """Also through an instance or a subscript, in an assumption, and in a case that it has to reach."""
    assert record_in(tmp_path).digests != record_in(tmp_path, used, f"{used} + 1").digests


@pytest.mark.parametrize("unused", ["== 4", "a comment", "a note", "[]A!Claim", "8 > 0", "9 > 0"])
def test_other_changes_do_not_count(tmp_path: Path, unused: str) -> None:
    """Otherwise each edit of a shared module would cost hours."""
    assert record_in(tmp_path).digests == record_in(tmp_path, unused, f"{unused} + 1").digests


@pytest.mark.java
def test_another_jar_makes_the_record_stale(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Its content counts, and not its path."""
    bundled = record_in(tmp_path).digests
    monkeypatch.setenv("VSYNC_TLA2TOOLS", str(jar := shutil.copy(find_jar(), tmp_path)))
    assert record_in(tmp_path).digests == bundled
    with zipfile.ZipFile(jar, "a") as archive:
        archive.writestr("tlc2/Patch.class", "")
    assert record_in(tmp_path).digests != bundled


@pytest.mark.java
@pytest.mark.parametrize("edit", [("== 5", "== 1"), ("== 3", "== 1")], ids=["violated", "a case is not reached"])
def test_an_unexpected_result_is_not_recorded(tmp_path: Path, edit: tuple[str, str]) -> None:
    """Neither its digest nor its counts. The model remains to be checked."""
    record = record_in(tmp_path, *edit)
    (result,) = run_models(record.changed())
    record.record(result)
    assert result.has_verdict
    assert record.changed() == (result.model,)
    assert (tmp_path / FILE).read_text() == ""


@pytest.mark.parametrize("before", ["Spare == LET a == 1 IN a", 'Spare == "DELETE"', "THEOREM TRUE"])
@pytest.mark.parametrize(
    "unit",
    ["\n  Other == @", "  Other == @", "\n  Other[n \\in {1}] == @", "\n  ASSUME @ > 0", "\nOther == LET\nb == 1 IN @"],
)
def test_a_change_counts_in_any_layout(tmp_path: Path, before: str, unit: str) -> None:
    """A unit is not taken for a part of the unused one before it, nor a part of a LET for a unit."""
    first, second = (record_in(tmp_path, "Other == 5", before + unit.replace("@", value)).digests for value in "12")
    assert first != second


def test_an_assumption_counts_if_its_name_is_on_the_next_line(tmp_path: Path) -> None:
    """It then looks like a definition that nothing uses."""
    true, false = (record_in(tmp_path, "ASSUME 7", f"ASSUME\n  Positive == {number}").digests for number in (7, 0))
    assert true != false


@pytest.mark.parametrize("checks", ["", "deadlock = false"])
def test_a_pin_from_before_the_repairs_is_checked_again_and_is_no_edit(tmp_path: Path, checks: str) -> None:
    """Release 0.12.0 has written this digest, when it did not check deadlocks by default."""
    (tmp_path / "Old.tla").write_text("---- MODULE Old ----\nVARIABLE x\nSpec == x = 0 /\\ [][x' = 1]_x\n====\n")
    (tmp_path / "Old.cfg").write_text("SPECIFICATION Spec\n")
    table = '[Old]\nchecks = "Old"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\n'
    (tmp_path / "models.toml").write_text(table + checks)
    create_results(tmp_path / "results.toml", record := {"Old": "3737015f65e213b4"})
    models = load_models(tmp_path)
    assert CheckedModels(tmp_path, models, ()).changed() == models
    assert edited_since(record, models, ()) == []
    (tmp_path / "Old.cfg").write_text("SPECIFICATION Spec\nINVARIANT Spec\n")
    assert edited_since(record, load_models(tmp_path), ()) != []
