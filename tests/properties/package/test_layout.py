"""Rooms of the package import only earlier rooms, and moved modules are found by their old names."""

import ast
import importlib
import json
import subprocess
import sys
from pathlib import Path

import pytest

import vsync
from vsync import compat

SOURCE = Path(vsync.__file__).parent

PLAN = (
    "compat errors locate types actions symbol_table messages effects requests jobs traces check show wire protocols "
    "site engines node tools sim testing examples prove dev learn cli __main__"
)
"""What stands in src/vsync/, from the ground up."""
ROOMS = PLAN.split()


def room_of(module: str) -> str:
    """Returns the room of a module: the first part of its name below vsync. What vsync itself offers is of nodes."""
    return module.split(".")[1] if "." in module else "node"


def modules_imported(tree: ast.AST):
    """Yields each module of vsync that is imported anywhere in a file, in functions too."""
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module and node.module.split(".")[0] == "vsync":
            yield from (f"{node.module}.{name.name}" for name in node.names)
        elif isinstance(node, ast.Import):
            yield from (name.name for name in node.names if name.name.split(".")[0] == "vsync")


def upward_imports(source: Path):
    """Yields each import of a room from a later one, or from one that is not in the list."""
    for file in sorted(source.rglob("*.py")):
        if "_data" in file.parts or file == source / "__init__.py":
            continue
        here = file.relative_to(source).parts[0].removesuffix(".py")
        if here not in ROOMS:
            yield f"{file.relative_to(source)}: {here} is no room of the plan"
            continue
        for module in modules_imported(ast.parse(file.read_text(encoding="utf-8"))):
            room = room_of(module)
            if room != here and (room not in ROOMS or ROOMS.index(room) > ROOMS.index(here)):
                yield f"{file.relative_to(source)} imports {module}"


def test_a_room_imports_only_rooms_listed_before_it():
    """Each room imports only rooms that are listed before it."""
    assert list(upward_imports(SOURCE)) == []


def test_an_import_upward_is_seen(tmp_path):
    """The check above finds an import at the top of a file, one in a function, and an unlisted room."""
    (tmp_path / "traces").mkdir()
    (tmp_path / "traces" / "format.py").write_text(
        "from vsync.errors import InputError\nfrom vsync.check import checker\n"
    )
    (tmp_path / "types.py").write_text("def late():\n    import vsync.sim.world\n")
    (tmp_path / "attic.py").write_text("")
    assert list(upward_imports(tmp_path)) == [
        "attic.py: attic is no room of the plan",
        "traces/format.py imports vsync.check.checker",
        "types.py imports vsync.sim.world",
    ]


@pytest.mark.parametrize("old", sorted(compat.MODULES))
def test_a_moved_module_is_the_same_by_either_name(old):
    """The old name gives the same module object, so its classes are the same, too."""
    new = compat.new_name(old)
    assert importlib.import_module(old) is importlib.import_module(new)


def test_a_module_of_a_moved_package_is_loaded_once():
    """A module in a moved package is not loaded a second time under its old name."""
    assert importlib.import_module("vsync.mutants.groups") is importlib.import_module("vsync.dev.mutants.groups")


def test_what_has_not_moved_has_no_new_name():
    """A module that has not moved has no new name, nor has one that never existed."""
    assert compat.new_name("vsync.site") is None
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("vsync.nowhere")


def test_a_command_runs_by_its_old_module():
    """`python -m vsync.runtime.fuzz` still works."""
    words = [sys.executable, "-m", "vsync.runtime.fuzz", "--inputs", "2000", "--json"]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["command"] == "fuzz"
