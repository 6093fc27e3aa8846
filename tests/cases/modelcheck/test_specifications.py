"""Each protocol module has its own specification and theorem, and the service stays short and complete."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from support.effort import sample
from vsync.check.guarantees import GUARANTEES
from vsync.files.locate import module_folders, spec_directory, spec_file
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.tla.tla_source import modules_used, read_module
from vsync.modelcheck.tlc.tlc import find_jar, find_java
from vsync_dev.renewal import RENEW
from vsync_dev.renewal.ties import SERVICES, check_tie, checked_ties, models_to_tie

MODELS = {model.name: model for model in load_models(spec_directory())}
PROTOCOLS = sorted({model.checks for model in MODELS.values() if not model.checks.startswith("PR")} - SERVICES)
TIED = models_to_tie(MODELS)
COMMAND = re.compile(r"^tlc (\S+) (\w+)(?: +(\w+))?", re.MULTILINE)
RUNS_MIN = 1000
README = (spec_directory() / "README.md").read_text(encoding="utf-8")


@pytest.mark.parametrize("name", ["Service", "Store"])
def test_a_service_fits_on_one_page(name: str) -> None:
    """With its comments, and without any other module of ours."""
    path = spec_file(f"{name}.tla")
    assert len(path.read_text(encoding="utf-8").splitlines()) <= 120
    assert list(modules_used(path, module_folders())) == [name]


def test_each_guarantee_of_the_service_has_a_model_that_fails_without_it() -> None:
    clauses = re.findall(r"\w+", read_module(spec_file("Service.tla")).definitions["Guarantees"].body)
    bugs = [model for model in MODELS.values() if model.checks == "Service" and model.kind == "planted bug"]
    assert set(clauses) <= {name for bug in bugs for name in re.findall(r"(\w+) <- Anything", bug.config_text)}


def test_a_module_with_random_models_has_one_with_many_runs() -> None:
    """A few runs show only that the common steps are right."""
    most: dict[str, int] = {}
    for model in MODELS.values():
        if model.random and model.verdict == "holds":
            most[model.checks] = max(most.get(model.checks, 0), model.random.runs)
    assert {module: runs for module, runs in most.items() if runs < RUNS_MIN} == {}


def test_each_situation_of_the_lifecycle_is_reached_in_many_runs() -> None:
    """A situation is given by the constants that are not mere bounds, and by the faults that are allowed at all."""

    def situation(model: Model) -> tuple[object, ...]:
        settings = dict(re.findall(r"^ +(\w+) (?:=|<-) (.+)$", model.config_text, re.MULTILINE))
        nodes = [settings[name] for name in ("Node", "FirstVoters", "Forgetful", "First", "Running", "Guarded")]
        faults = [settings[name] != "0" for name in ("MaxLosses", "MaxForces", "MaxBinds")]
        return (*nodes, *faults, settings["Later"] != "Fixed")

    random = [model for model in MODELS.values() if model.checks == "Lifecycle" and model.random]
    with_rules = [model for model in random if model.module.stem == "MCLifecycleRandom"]
    restarts = {situation(model) for model in with_rules if "SometimesRestartedInv" in model.reaches}
    assert len(restarts) >= 8
    assert restarts <= {situation(model) for model in random if model.reaching_runs >= RUNS_MIN}


def test_the_model_of_the_service_has_each_guarantee_of_the_checker() -> None:
    used = set(re.findall(r"!(\w+)", read_module(spec_file("MCGroupService.tla")).plain))
    assert set(GUARANTEES) <= used


@pytest.mark.parametrize("name", PROTOCOLS)
def test_a_protocol_has_a_specification_and_a_theorem_about_it(name: str) -> None:
    module = read_module(spec_file(f"{name}.tla"))
    [spec] = {"Spec", f"{name}Spec"} & module.definitions.keys()
    assert re.search(r"Init\b.*\[\]\[\w*Next", module.definitions[spec].body, re.DOTALL)
    assert re.search(rf"^THEOREM\b.*\b{spec}\b.*=>", module.plain, re.DOTALL | re.MULTILINE)


@pytest.mark.java
@pytest.mark.parametrize("name", sample([*TIED], "Link"))
def test_a_model_takes_only_steps_of_its_module(name: str) -> None:
    """Otherwise what TLC finds out about the model would say nothing about the theorem."""
    check_tie(TIED[name])


@pytest.mark.record
def test_tlc_has_checked_the_steps_of_each_model_as_it_is_now() -> None:
    """And the record has no module that is gone."""
    assert [work.parts for work in checked_ties()] == [], RENEW


def test_the_commands_of_the_readme_name_written_models_that_hold() -> None:
    commands = COMMAND.findall(README)
    assert len(commands) >= 7
    for folder, module, config in commands:
        model = MODELS[config or module]
        assert (model.verdict, model.module.stem) == ("holds", module)
        assert model.config == spec_directory() / folder / "models" / f"{model.name}.cfg"


def test_the_service_and_the_multicasts_use_no_other_folder() -> None:
    folders = [spec_directory() / "service", spec_directory() / "multicast"]
    own = {path for folder in folders for path in folder.rglob("*.tla")}
    assert {each.path for path in own for each in modules_used(path, module_folders()).values()} == own


@pytest.mark.long
@pytest.mark.java
def test_plain_tlc_checks_a_copy_of_the_two_folders(tmp_path: Path) -> None:
    """With the shell function of the README, and nothing but the jar."""
    for folder in ("service", "multicast"):
        shutil.copytree(spec_directory() / folder, tmp_path / folder)
    shutil.copy(find_jar(), tmp_path / "tla2tools.jar")
    [function] = re.findall(r"^tlc\(\) .*?^\)$", README, re.DOTALL | re.MULTILINE)
    script = f'PATH="{find_java().parent}:$PATH"\n{function}\ntlc multicast MCCbcast MCCbcastService'
    done = subprocess.run(["sh", "-c", script], cwd=tmp_path, capture_output=True, text=True, check=True)
    assert f"{MODELS['MCCbcastService'].states} distinct states found" in done.stdout
