"""Modules and members that were renamed are still found by their old names."""

import importlib
import json
import subprocess
import sys

import pytest

from vsync import compat


@pytest.mark.slow
@pytest.mark.parametrize("old", sorted(compat.MODULES))
def test_a_moved_module_is_the_same_by_either_name(old):
    """The old name gives the same module object, so its classes are the same too."""
    new = compat.new_name(old)
    assert importlib.import_module(old) is importlib.import_module(new)


@pytest.mark.slow
@pytest.mark.parametrize("module", sorted(compat.NAMES))
def test_a_module_has_the_old_names_of_its_members(module):
    """The import hook adds them, without a call in the module."""
    imported = importlib.import_module(module)
    for old in compat.NAMES[module]:
        owner, _, name = old.rpartition(".")
        holder = getattr(imported, owner) if owner else imported
        assert hasattr(holder, name) or name in vars(holder), old  # one attribute shows itself to attrs only


@pytest.mark.slow
def test_a_module_of_a_moved_package_is_loaded_once():
    """It is not loaded a second time under its old name."""
    assert importlib.import_module("vsync.mutants.groups") is importlib.import_module("vsync.dev.mutants.groups")


def test_a_module_that_has_not_moved_has_no_new_name():
    """Nor has one that never existed."""
    assert compat.new_name("vsync.site") is None
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("vsync.nowhere")


@pytest.mark.slow
def test_a_command_runs_by_its_old_module():
    """`python -m vsync.runtime.fuzz` still works."""
    command = [sys.executable, "-m", "vsync.runtime.fuzz", "--inputs", "2000", "--json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["command"] == "fuzz"
