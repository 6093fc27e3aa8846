"""The wheel has the stateful models that commands need, and only `vsync dev` loads the developers' tools."""

import ast
import re
import subprocess
import sys
import tomllib
from types import ModuleType

import pytest

from support.paths import ROOT
from vsync.errors import EngineError
from vsync.files import locate

NAMES_OF_THE_TOOLS = {
    "vsync/cli/commands.py": ["vsync_dev.commands."],  # `vsync dev`
    "vsync/files/locate.py": ["vsync_dev"],  # a folder whose files are compared
    "vsync/sim/replaying/replay.py": ["vsync_dev.recorded.one_group"],  # the `source` of stored traces
}


def nodes_of(path):
    return ast.walk(ast.parse(path.read_text(encoding="utf-8")))


def test_the_wheel_ships_the_folders_that_are_compared_with_a_checkout():
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    included = settings["tool"]["hatch"]["build"]["targets"]["wheel"]["force-include"]
    shipped = {path.removeprefix("tests/models/") for path in included if path.startswith("tests/")}
    assert shipped == {"__init__.py", *locate.SHIPPED_MODELS}


def test_the_shipped_models_import_nothing_that_an_installation_lacks_and_no_developers_tool():
    imported = set()
    for name, path in locate.source_files().items():
        for node in nodes_of(path) if name.startswith("models/") else ():
            if isinstance(node, ast.ImportFrom):
                imported.update(f"{node.module}.{each.name}" for each in node.names)
            elif isinstance(node, ast.Import):
                imported.update(each.name for each in node.names)
    own = {".".join(name.split(".")[:2]) for name in imported if name.startswith("models.")}
    assert own == {f"models.{folder}" for folder in locate.SHIPPED_MODELS}
    assert {name.partition(".")[0] for name in imported} & {"vsync_dev", "support", "cases", "pytest"} == set()


def test_no_string_but_that_of_vsync_dev_leads_to_the_developers_tools():
    """An import contract sees only `import` statements."""
    found = {}
    for name, path in locate.source_files().items():
        if name.startswith("vsync/") and "vsync_dev" in path.read_text(encoding="utf-8"):
            texts = [node.value for node in nodes_of(path) if isinstance(node, ast.Constant)]
            if names := [text for text in texts if re.fullmatch(r"vsync_dev[\w.:]*", str(text))]:
                found[name] = names
    assert found == NAMES_OF_THE_TOOLS


def test_a_module_named_models_in_the_working_directory_is_not_taken_for_ours(tmp_path):
    (tmp_path / "models.py").write_text("raise SystemExit('the wrong one')")
    program = "from vsync.files.locate import model_module; model_module('models.runs.recorded')"
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)


def test_a_program_that_has_imported_its_own_models_is_told_what_to_do(monkeypatch):
    monkeypatch.setitem(sys.modules, "models", ModuleType("models"))
    with pytest.raises(EngineError, match="a process of its own"):
        locate.model_module("models.runs.recorded")
