"""The import contracts of `.importlinter` hold, and each of them can fail."""

import configparser
import os
import shutil
import subprocess
import sys
from graphlib import TopologicalSorter
from pathlib import Path

import grimp
import pytest

from support.paths import ROOT

SETTINGS = configparser.ConfigParser()
SETTINGS.read(ROOT / ".importlinter", encoding="utf-8")
NAMES = [section["name"] for section in SETTINGS.values() if "name" in section]
PLANTED = [
    ("the layers of vsync", "vsync.traces.merge", "vsync.sim.world"),
    ("the layers of vsync.node", "vsync.node.storage.atomic", "vsync.node.site.flow"),
    ("the layers of vsync.tools", "vsync.tools.rpc.filters", "vsync.tools.data.maps"),
    ("the layers of vsync.protocols", "vsync.protocols.flush", "vsync.protocols.abcast"),
    ("the layers of vsync.check", "vsync.check.guarantees.order", "vsync.check.show.svg"),
    ("the layers of vsync.sim", "vsync.sim.environment.moves", "vsync.sim.seeded.faults"),
    ("the layers of vsync.testing", "vsync.testing.states", "vsync.testing.searching"),
    ("the layers of vsync.modelcheck", "vsync.modelcheck.tla.values", "vsync.modelcheck.tlc.tlc"),
    (
        "the layers of vsync.modelcheck.evaluator",
        "vsync.modelcheck.evaluator.packed_values",
        "vsync.modelcheck.evaluator.model",
    ),
    ("the layers of vsync.cli", "vsync.cli.traces.junit", "vsync.cli.start.demo"),
    ("the layers of vsync_dev", "vsync_dev.fuzz.samples", "vsync_dev.commands.fuzz"),
    ("only commands import the course and the examples", "vsync.learn.run", "vsync.learn.course.stages"),
    (
        "only commands, examples and the course's store import the runtime",
        "vsync.learn.pictures",
        "vsync.tools.data.maps",
    ),
    (
        "the trace format does not import the readers of other systems' logs",
        "vsync.traces.rows",
        "vsync.traces.adapters.notes",
    ),
    (
        "workloads do not import the campaign that runs them",
        "vsync.testing.campaign.workloads.map",
        "vsync.testing.campaign.seeds",
    ),
    (
        "translations of recorded steps do not import the validation that uses them",
        "vsync.modelcheck.validation.recorded.link",
        "vsync.modelcheck.validation.parts",
    ),
    ("vsync does not import the developers' tools", "vsync.cli.cluster.key", "vsync_dev.statements"),
    ("only locate leads to the stateful models", "vsync_dev.cost", "models"),
    ("state machines have no clock, randomness or I/O", "vsync.protocols.lease", "time"),
    ("state machines have no clock, randomness or I/O", "vsync.site.batching", "random"),
    ("state machines have no clock, randomness or I/O", "vsync.node.lifecycle.roster", "asyncio"),
    ("state machines have no clock, randomness or I/O", "vsync.wire.sizes", "logging"),  # through a module below them
]
"""A contract, and a module with an import that breaks it."""


def lint_imports(source: Path) -> subprocess.CompletedProcess[str]:
    program = "from importlinter.cli import lint_imports_command; lint_imports_command()"
    command = [sys.executable, "-c", program, "--no-cache", "--config", ROOT / ".importlinter"]
    environment = os.environ | {"PYTHONPATH": str(source), "COLUMNS": "300", "PYTHONUTF8": "1"}
    return subprocess.run(command, cwd=source, env=environment, capture_output=True, encoding="utf-8", check=False)


@pytest.fixture(scope="module")
def reports(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """What each contract reports of a copy of the source with all planted imports, and a module without a place."""
    source = tmp_path_factory.mktemp("planted") / "src"
    shutil.copytree(ROOT / "src", source, ignore=shutil.ignore_patterns("__pycache__"))
    (source / "vsync" / "node" / "attic.py").touch()
    for _, module, imported in PLANTED:
        with (source / f"{module.replace('.', '/')}.py").open("a", encoding="utf-8") as file:
            file.write(f"def late():\n    import {imported}\n")
    broken = lint_imports(source).stdout.partition("Broken contracts")[2]
    for name in NAMES:
        broken = broken.replace(f"\n{name}\n{'-' * len(name)}\n", f"\f{name}\n")
    return dict(section.split("\n", 1) for section in broken.split("\f")[1:])


@pytest.mark.main
def test_the_contracts_hold() -> None:
    done = lint_imports(ROOT / "src")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.main
def test_no_files_import_each_other() -> None:
    """Not through others either, and not inside a function. Only an import under `TYPE_CHECKING` may lead back."""
    graph = grimp.build_graph("vsync", "vsync_dev", exclude_type_checking_imports=True, cache_dir=None)
    imports = {module: graph.find_modules_directly_imported_by(module) for module in graph.modules}
    TopologicalSorter(imports).prepare()  # its error lists the files of a circle


@pytest.mark.parametrize(("contract", "module", "imported"), PLANTED)
def test_a_planted_import_breaks_its_contract(reports, contract, module, imported) -> None:
    """The import is inside a function, where it is easiest to overlook."""
    assert f"{module} -> {imported} " in reports[contract]


def test_a_module_without_a_place_in_the_layers_is_reported(reports) -> None:
    assert "vsync.node.attic" in reports["the layers of vsync.node"]


def test_each_contract_has_a_planted_import() -> None:
    assert set(NAMES) == {contract for contract, _, _ in PLANTED}


@pytest.mark.parametrize("folder", ["protocols", "site", "node/lifecycle"])
def test_the_linter_keeps_print_and_open_out_of_the_state_machines(folder: str) -> None:
    """They need no import, so no contract sees them."""
    command = [sys.executable, "-m", "ruff", "check", "--stdin-filename", f"src/vsync/{folder}/planted.py"]
    done = subprocess.run(command, cwd=ROOT, input='print(open("log"))\n', capture_output=True, text=True, check=False)
    assert "T201" in done.stdout
    assert "PTH123" in done.stdout
