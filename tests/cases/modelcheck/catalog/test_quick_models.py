"""The quick models are those that have killed the most mutants per second, and each core theorem has a model."""

import re
import shutil
from collections import Counter
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.cli.modelcheck.verify import CORE
from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory, spec_file
from vsync.modelcheck.catalog import ranking
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.catalog.running import run_models
from vsync.modelcheck.catalog.selection import QUICK_SECONDS, Selection
from vsync.modelcheck.catalog.theorems import refuse_other_theorem, theorems_in
from vsync.modelcheck.tla.tla_source import modules_used, read_module, reading_once
from vsync_dev.mutants.kills import recorded_kills
from vsync_dev.renewal import RENEW

MODELS = load_models(spec_directory())
PROTOCOLS = sorted(CORE - {"Service"})
THEOREMS = {model.name: model for model in MODELS if model.theorem}
EVENTS = {"a crash": r"(?<!no )(?<!nobody )(?<!without )\bcrash(?!es 0)", "a view change": r"\b[2-9] views"}
"""The words with which a description names each event."""
DESCRIBED = {
    model.name: model
    for model in MODELS
    if model.verdict == "holds" and model.checks in CORE and re.search("|".join(EVENTS.values()), model.note)
}
DONE = "x[2] # q}]\n    /\\ snapshots' = [snapshots EXCEPT ![p] = "
WITHOUT_A_MODEL = """
    CoordinatorCohort Creation Discovery FailureDetector GivingWay GracePeriod Heartbeats Lease Lifecycle Link
    LoggedCluster Migration NodeRemoval Ownership Prefetch Reads Recovery Replicas Rollout Semaphores SessionWrites
    Sickness SpaceAlarm StateStream Store System SystemDiscovery SystemLease SystemService SystemStream Transactions
    ViewChecks Watermarks GroupRpc ReplicasRecall ReplicatedData LoggedStop KeptLocks ReplicatedLocks AsyncUpdates
"""
"""The modules whose theorems TLC checks only on the next-state relations of their models.

That of System chooses from infinite sets, such as STRING, in the middle of an action, so TLC cannot explore it.
"""


def edited_copy(folder: Path, module: str, old: str, new: str) -> Path:
    copy = shutil.copytree(spec_directory(), folder / "spec")
    path = next(copy.rglob(f"{module}.tla"))
    assert path.read_text().count(old) == 1
    path.write_text(path.read_text().replace(old, new))
    return copy


def share_killed(module: str, models: list[Model]) -> float:
    """Of the killed mutants of a module, the share whose recorded killer is among the models."""
    kills: Counter[str] = Counter()
    recorded = recorded_kills()
    for model in recorded.keys() & {each.name for each in MODELS}:  # until a release, the records may name others
        kills[model] = sum(count for name, count in recorded[model].items() if name.startswith(f"{module}!"))
    return sum(kills[model.name] for model in models) / kills.total()


def claims(module: str, models: list[Model]) -> set[str]:
    own = [model for model in models if model.checks == module and model.verdict == "holds"]
    channels = {model.configuration.constants.get("Guarantee", "") for model in own}
    return {*channels, *(model.kind for model in own), *(model.spans for model in own)} - {""}


def test_the_ranking_has_the_recorded_kills() -> None:
    record = ranking.read_record(spec_directory() / ranking.FILE)
    assert record.kills == recorded_kills(), RENEW


def test_an_edit_of_any_core_module_gets_the_killers_of_its_mutants() -> None:
    """Within the budget, with its theorem, and with each kind of check and of channel that any of its models has.

    Each model that reads the module counts as affected.
    """
    with reading_once():
        folders = module_folders()
        reads = {path: modules_used(path, folders) for path in {model.module for model in MODELS}}
    selection = Selection(spec_directory(), MODELS)
    for module in PROTOCOLS:
        selection.affected = [model for model in MODELS if module in reads[model.module]]
        selection.edits = {module: ()}
        chosen = selection.to_verify(CORE)
        assert sum(map(selection.ranking.seconds, chosen)) <= QUICK_SECONDS
        assert share_killed(module, chosen) >= 0.8, module
        assert all(model in chosen for model in THEOREMS.values() if model.checks == module), module
        assert claims(module, chosen) == claims(module, MODELS), f"give a small model of {module} the key `spans`"


@pytest.mark.long
def test_without_an_edit_the_killers_run_too() -> None:
    """Most mutants of Flush are killed by models of Gbcast."""
    selection = Selection(spec_directory(), MODELS)
    selection.affected = []
    assert [module for module in PROTOCOLS if share_killed(module, selection.quick([module])) < 0.8] == []
    sampled = selection.to_verify(CORE)
    assert {(each.checks, each.verdict) for each in sampled} == {(m, v) for m in CORE for v in ("holds", "violated")}
    assert [module for module in PROTOCOLS if share_killed(module, sampled) < 0.15] == []


@pytest.mark.parametrize("edited", [(), ("Lease",), ("Flush", "Lease")])
def test_a_module_gets_the_same_models_whatever_else_is_named(edited: tuple[str, ...]) -> None:
    """And these include some of its own, whichever module is edited."""
    selection = Selection(spec_directory(), MODELS)
    selection.affected = [model for model in MODELS if model.checks in edited]
    selection.edits = dict.fromkeys(edited, ())
    together = selection.quick(["Flush", "Lease"])
    alone = [*selection.quick(["Flush"]), *selection.quick(["Lease"])]
    assert {model.name for model in together} == {model.name for model in alone}
    assert {model.checks for model in together} >= {"Flush", "Lease"}


def test_each_theorem_has_a_model_or_is_listed() -> None:
    stated = {
        (path.stem, number)
        for path in spec_directory().glob("*/*.tla")
        for number, _ in enumerate(theorems_in(read_module(path)), 1)
    }
    unchecked = stated - {(model.checks, model.theorem) for model in THEOREMS.values()}
    assert {module for module, _ in unchecked} == set(WITHOUT_A_MODEL.split())
    for model in THEOREMS.values():
        refuse_other_theorem(model, modules_used(model.module, module_folders()))


@pytest.mark.parametrize(
    ("module", "old", "new", "complaint"),
    [
        ("Flush", "!RefinesUnordered", "!Refines", "claims Service!Refines,"),
        ("Groups", "MembersInv)", "MembersInv /\\ GenuineInv)", r"claims \[\]GenuineInv,"),
        ("Groups", "THEOREM GroupsSpec", "THEOREM TRUE", "is about TRUE"),
    ],
)
def test_a_theorem_that_says_more_than_its_model_is_refused(
    module: str, old: str, new: str, complaint: str, tmp_path: Path
) -> None:
    (tmp_path / f"{module}.tla").write_text(spec_file(f"{module}.tla").read_text().replace(old, new))
    model = THEOREMS[f"MC{module}Theorem"]
    with pytest.raises(InputError, match=complaint):
        refuse_other_theorem(model, modules_used(model.module, (tmp_path, *module_folders())))


@pytest.mark.java
def test_a_wrong_step_of_the_specification_itself_is_refuted(vsync: CommandLine, tmp_path: Path) -> None:
    """Only the model of the theorem explores FlushNext. The check stops there, and says what is left."""
    copy = edited_copy(tmp_path, "Flush", " /\\ m.id \\notin Seen(p)} IN", "} IN")
    assert vsync("verify", "--spec-directory", copy, "--cores", "1", "--sample", "0", "--json") == 1
    assert [(each["model"], each["violated"]) for each in vsync.json["models"]] == [("MCFlushTheorem", "ServiceProp")]
    assert "MCFlushServiceRandom" in vsync.json["affected_not_run"]


@pytest.mark.java
@pytest.mark.long
@pytest.mark.parametrize(
    "edit",
    [
        ("Flush", "m.view < k}", r"m.view < k /\ p \in m.to \cup {m.id[1]}}"),
        ("Flush", "m.view < k}", r"m.view < k /\ m.id[1] \notin Continuing(k)}"),
        ("StateTransfer", DONE + "Needed(@, pending'[p])", DONE + r"@ \ SnapshotFor(p, net[q][p][1].view)"),
    ],
    ids=["lists of a higher module", "channels that reorder", "two joiners"],
)
def test_an_edit_that_is_wrong_in_a_special_case_is_refuted(vsync: CommandLine, tmp_path: Path, edit) -> None:
    copy = edited_copy(tmp_path, *edit)
    assert vsync("verify", "--spec-directory", copy) == 1
    assert " violates " in vsync.out.splitlines()[-1]


@pytest.mark.java
@pytest.mark.long
@pytest.mark.parametrize("name", [name for name, model in DESCRIBED.items() if model.brief])
def test_a_description_names_only_what_its_model_reaches(name: str) -> None:
    """Its bounds may allow a crash or a second view, and its constraint prevent them."""
    model = DESCRIBED[name]
    named = {event for event, words in EVENTS.items() if re.search(words, model.note)}
    (result,) = run_models([model], cores=1, library=module_folders(), watches=True)
    assert result.has_verdict
    assert not named.intersection(result.never_reached or ())
