"""A model counts for a guarantee only if it reaches the guarantee's premises."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.effort import one_in
from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.digests import model_digests, premise_digests
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.catalog.results import DEFERRED, FILE, read_results
from vsync_dev.mutants.by_rule.properties import Kind, Properties
from vsync_dev.renewal import RENEW

FILES = {
    "Clock.tla": "---- MODULE Clock ----\nEXTENDS Naturals\nCONSTANT Top\nVARIABLE x\nLate == x > 6\n"
    "Spec == x = 0 /\\ [][x < Top /\\ x' = x + 1]_x\nEveningInv == x > 6 => x < 24\n====\n",
    "Clock.cfg": "CHECK_DEADLOCK FALSE\nCONSTANT Top = 5\nSPECIFICATION Spec\nINVARIANT EveningInv\n",
    "models.toml": '[Clock]\nchecks = "Clock"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\n'
    'length = "brief"\n',
    "premises.toml": '[Clock]\nguarantees.EveningInv = ["Evening", "Noon", "Tick"]\n'
    'premises = { Evening = "Late", Noon = "x = 4", Tick = "x\' = 5" }\n',
    "results.toml": "",
}


def clock(folder: Path, old: str = "", new: str = "") -> Path:
    for name, text in FILES.items():
        (folder / name).write_text(text.replace(old, new))
    return folder


def unrecorded(models: tuple[Model, ...]) -> list[str]:
    digests = premise_digests(models, module_folders())
    return [model.name for model in models if model.claimed and model.witnessed != digests[model.name]]


@pytest.mark.java
@pytest.mark.parametrize("mode", one_in(2, ["", "runs = 2\n"]))
def test_a_vacuous_model_is_not_as_expected(vsync: CommandLine, tmp_path: Path, mode: str) -> None:
    """And nothing is recorded, until its table gives up the claim. The report then says so."""
    assert vsync("models", "--pin", "--spec-directory", clock(tmp_path, "note", f"{mode}note"), "--json") == 1
    assert vsync.json["models"][0]["unreached"] == {"Evening": ["EveningInv"]}
    assert "digest" not in (tmp_path / "results.toml").read_text()
    clock(tmp_path, "note", f'{mode}unreached = ["Evening"]\nnote')
    assert vsync("models", "--pin", "--spec-directory", tmp_path) == 0
    assert "Evening (for EveningInv)" in vsync.out
    assert unrecorded(load_models(tmp_path)) == []


@pytest.mark.long
@pytest.mark.java
def test_only_a_witness_is_recorded(tmp_path: Path) -> None:
    """One that the model's own random runs are too short for does not count."""
    table = FILES["models.toml"] + 'module = "Clock"\nbase = "Clock"\nCONSTANTS = ["Top = 9"]\n'
    more = table.replace("[Clock]", "[Long]") + table.replace("[Clock]", "[Short]") + "runs = 1\nsteps = 3\n"
    (clock(tmp_path) / "models.toml").write_text(FILES["models.toml"] + more)
    words = [sys.executable, "-m", "vsync", "dev", "premises", "--spec-directory", str(tmp_path)]
    done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=120)
    assert done.returncode == 1, done.stderr
    assert "Clock: no witness for Evening\n" in done.stdout
    assert unrecorded(load_models(tmp_path)) == ["Clock", "Short"]


@pytest.mark.parametrize(
    ("old", "new", "changes"),
    [
        ("x = 4", "x = 3", [False, True]),
        ("Late == x > 6", "Late == x > 7", [False, True]),
        ("x < 24", "x < 12", [True, False]),
        ("Top = 5", "Top = 6", [True, True]),
        ("x + 1", "x + 2", [True, True]),
    ],
)
def test_results_and_witnesses_expire_separately(tmp_path: Path, old: str, new: str, changes: list[bool]) -> None:
    """A new premise keeps the result, and a new invariant keeps the witnesses."""
    before = [digests(load_models(clock(tmp_path)), ()) for digests in (model_digests, premise_digests)]
    after = [digests(load_models(clock(tmp_path, old, new)), ()) for digests in (model_digests, premise_digests)]
    assert [first != second for first, second in zip(before, after, strict=True)] == changes


@pytest.mark.parametrize(("old", "words"), [("Noon =", "Noon has no formula"), ("guarantees", "unknown field")])
def test_a_mistake_in_the_premises_is_reported(tmp_path: Path, old: str, words: str) -> None:
    """A misspelt key does not switch the check off."""
    with pytest.raises(InputError, match=words):
        load_models(clock(tmp_path, old, f"x{old}"))


@pytest.fixture(scope="module")
def holding() -> tuple[Model, ...]:
    return tuple(model for model in load_models(spec_directory()) if model.verdict == "holds")


@pytest.mark.long
def test_each_guarantee_of_each_model_has_a_premise(holding: tuple[Model, ...]) -> None:
    """And `unreached` lists nothing else."""
    kinds = Properties(spec_directory())
    without = {
        f"{model.checks}!{name}"
        for model in holding
        for name in (*model.configuration.listed.invariants, *model.configuration.listed.properties)
        if kinds.kind(model, name) is Kind.GUARANTEE and not any(name in each.guarantees for each in model.premises)
    }
    assert not without, f"add {sorted(without)} to spec/checks/premises/premises.toml"
    assert [model.name for model in holding if set(model.unreached) != model.unclaimed.keys()] == []


@pytest.mark.record
def test_each_model_has_reached_the_premises_that_it_claims(holding: tuple[Model, ...]) -> None:
    """The record is of its present text. A deferred model gets it when it is checked."""
    deferred = read_results(spec_directory() / FILE)[DEFERRED]
    assert not unrecorded(tuple(model for model in holding if model.name not in deferred)), RENEW


def test_the_readme_lists_what_no_model_of_a_module_reaches(holding: tuple[Model, ...]) -> None:
    """`unreached` cannot give up the last claim unnoticed."""
    needed = {(m.checks, name, each.name) for m in holding for each in m.premises for name in each.guarantees}
    claimed = {(m.checks, name, each.name) for m in holding for each in m.claimed for name in each.guarantees}
    readme = (spec_directory() / "checks" / "README.md").read_text(encoding="utf-8")
    assert needed - claimed == set(re.findall(r"^\| `(\w+)` \| `(\w+)` \| `(\w+)` \|$", readme, re.MULTILINE))
