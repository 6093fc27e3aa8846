"""Modules and members that were renamed are still found by their old names."""

import importlib.util
import json
import re
import subprocess
import sys

import pytest

from vsync import compat
from vsync.cli.parser import load_command


@pytest.mark.parametrize("old", sorted(compat.MODULES))
def test_a_moved_module_is_the_same_by_either_name(old):
    """The old name gives the same module object, so its classes are the same too."""
    new = compat.new_name(old)
    assert importlib.import_module(old) is importlib.import_module(new)


@pytest.mark.parametrize("module", sorted(compat.NAMES))
def test_a_module_has_the_old_names_of_its_members(module):
    """The import hook adds them, without a call in the module."""
    imported = importlib.import_module(module)
    for old in compat.NAMES[module]:
        owner, _, name = old.rpartition(".")
        holder = getattr(imported, owner) if owner else imported
        assert hasattr(holder, name) or name in vars(holder), old  # one attribute shows itself to attrs only


def test_no_table_hides_the_old_names_of_another():
    """Several tables may have old names for one module."""
    for table in compat._TABLES:
        for module, names in table.NAMES.items():
            assert names.items() <= compat.NAMES[compat.full_name(module)].items(), module


def test_a_module_of_a_moved_package_is_loaded_once():
    """It is not loaded a second time under its old name."""
    assert importlib.import_module("vsync.examples.fab") is importlib.import_module("vsync.learn.examples.fab")


def test_a_module_that_has_not_moved_has_no_new_name():
    """Nor has one that never existed."""
    assert compat.new_name("vsync.site") is None
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("vsync.nowhere")


def test_a_command_runs_by_its_old_module():
    """`python -m vsync.runtime.fuzz` still works."""
    command = [sys.executable, "-m", "vsync.runtime.fuzz", "--inputs", "2000", "--json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["command"] == "fuzz"


def test_python_m_runs_a_module_by_its_old_name():
    """The moved module runs as the main program, with its arguments and its exit code."""
    old, new = (
        subprocess.run([sys.executable, "-m", name, "no_such_example"], capture_output=True, text=True, check=False)
        for name in ("vsync.examples.nodes", "vsync.learn.examples.nodes")
    )
    assert old.returncode == new.returncode != 0
    assert "One node of the larger examples" in old.stderr
    assert old.stderr.splitlines()[-1] == new.stderr.splitlines()[-1]


@pytest.mark.parametrize("old", ["durability_runs", "lifecycle_steps"])
def test_python_m_runs_a_search_on_whole_nodes_by_its_old_name(old):
    """The manual of 0.11.0 has these two programs."""
    output = subprocess.check_output([sys.executable, "-m", f"vsync_dev.machines.{old}", "--help"], text=True)
    assert "--runs" in output


def test_a_program_that_became_a_workload_names_its_successors():
    """It tests nothing, so it must not exit with 0. The commands that it prints can be typed as they are."""
    done = subprocess.run([sys.executable, "-m", "vsync_dev.exactly_once", "simulated"], capture_output=True, text=True)
    assert done.returncode == 2
    commands = re.findall(r"vsync dev (\w+) (.*?) +#", done.stderr)
    assert len(commands) == 2
    for name, arguments in commands:
        assert "exactly-once" in load_command(name).parser.parse(arguments.split()).workload


@pytest.mark.long
@pytest.mark.sockets
def test_the_cost_of_recording_is_measured():
    """The manuals of 0.3.0 and 0.4.0 have this program."""
    options = ["--kinds", "cbcast", "--sizes", "64", "--pairs", "2"]
    output = subprocess.check_output([sys.executable, "-m", "vsync_dev.live.recording_cost", *options], text=True)
    assert re.findall(r"cbcast, 64 B, (\d) sending: throughput \d", output) == ["1", "3"]


def test_a_moved_submodule_is_still_an_attribute_of_its_package():
    """`import vsync.testing` was enough to write `vsync.testing.cars.Cars`."""
    testing = importlib.import_module("vsync.testing")
    vars(testing).pop("cars", None)  # an import of the old name leaves it there
    assert testing.cars.Cars is importlib.import_module("vsync.testing.callbacks.cars").Cars
    assert not hasattr(testing, "nowhere")


def test_find_spec_tells_whether_a_moved_package_has_a_module():
    """Programs use it to probe for optional modules, and to find their files."""
    sys.modules.pop("vsync.examples.chat", None)
    assert importlib.util.find_spec("vsync.examples.chat").origin.endswith("chat.py")
    assert importlib.util.find_spec("vsync.examples.nowhere") is None


def test_vsync_can_be_imported_again_after_its_modules_were_forgotten() -> None:
    """coverage.py does that to find `--source=app.part`, if `app` imports vsync."""
    code = (
        "import sys, unittest.mock\n"
        "with unittest.mock.patch.dict(sys.modules): import vsync\n"
        "from vsync.types import Travels"
    )
    subprocess.run([sys.executable, "-c", code], check=True)
