"""The `@type` comments of the specification pass Apalache's type checker, which is the only program that reads them.

Apalache's types are stricter than TLA+, so a few formulas have no type, whatever the comments say. Apalache gets copies
of the modules in which these definitions stand for an arbitrary value. Their uses are still checked. The copies also
lack the theorems and the instances, since those bring in modules without types.
"""

import os
import re
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.apalache.apalache import EngineMissing, find_apalache
from vsync.modelcheck.tla.tla_source import UNNAMED_THEOREM, Module, modules_used, read_module
from vsync.modelcheck.tlc.tlc import find_java

WITHOUT_TYPE = {
    # The empty tuple stands for a missing pair.
    "VSTypes!NoMessage",
    "VSProperties!NoState",
    # A sequence is built as a function. For Apalache, these are different types.
    "VSTypes!Orders",
    "Cbcast!Zero",
    "FailureDetector!Pass",
    "Link!Fragments",
    "StateTransfer!Begin",
    "StateTransfer!Updates",
    # Apalache cannot infer the type of a local definition, or of a tuple, inside the formula.
    "FailureDetector!Keep",
    "ListProperties!Concerning",
    "StateTransfer!Break",
    "VSProperties!Departures",
    "VSProperties!Successive",
}
USES_AN_INSTANCE = re.compile(r"\bINSTANCE\b|[\w)]![A-Za-z]")


def annotated_modules() -> dict[str, Path]:
    """Return the files of the modules that have a `@type` comment, by name."""
    files = sorted(spec_directory().rglob("*.tla"))
    return {path.stem: path for path in files if "@type" in path.read_text(encoding="utf-8")}


def outermost(modules: Mapping[str, Path]) -> list[str]:
    """Return those of the modules that no other one extends. A check of a module includes all that it extends."""
    extended = {name for path in modules.values() for name in read_module(path).extends}
    return [name for name in modules if name not in extended]


def typable_text(module: Module) -> str:
    """Return the text of a module without the formulas that have no type. All other lines keep their numbers."""
    text = module.text
    for definition in reversed(list(module.definitions.values())):
        if f"{definition.module}!{definition.name}" in WITHOUT_TYPE or USES_AN_INSTANCE.search(definition.body):
            body = definition.body.rstrip()
            anything = " CHOOSE anything : TRUE" + "\n" * body.count("\n")
            text = text[: definition.start] + anything + text[definition.start + len(body) :]
    return UNNAMED_THEOREM.sub(lambda theorem: "\n" * theorem[0].count("\n"), text)


def copy_modules(name: str, folder: Path) -> Path:
    """Copy a module and those that it uses into a folder, and return the copy of that module."""
    for each, module in modules_used(annotated_modules()[name], module_folders()).items():
        (folder / f"{each}.tla").write_text(typable_text(module), encoding="utf-8")
    return folder / f"{name}.tla"


def type_check(module: Path) -> subprocess.CompletedProcess[str]:
    """Run Apalache's type checker in the folder of a module. The test is skipped if Apalache is not installed."""
    try:
        apalache = find_apalache()
    except EngineMissing as missing:
        pytest.skip(str(missing))
    path = os.pathsep.join((str(find_java().parent), os.environ["PATH"]))  # its launcher uses the first Java
    environment = os.environ | {"PATH": path, "TMPDIR": str(module.parent)}
    command = [*apalache, "typecheck", module.name]
    return subprocess.run(command, cwd=module.parent, env=environment, capture_output=True, text=True, check=False)


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize("name", outermost(annotated_modules()))
def test_the_types_in_the_comments_are_right(name: str, tmp_path: Path) -> None:
    """If Apalache cannot tell whether an argument is a record, a tuple or a function, give its operator a type."""
    result = type_check(copy_modules(name, tmp_path))
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.long
@pytest.mark.java
def test_a_wrong_type_in_an_extended_module_is_found(tmp_path: Path) -> None:
    """`Channels` extends `Network`, whose constant `Guarantee` is a string."""
    channels = copy_modules("Channels", tmp_path)
    network = tmp_path / "Network.tla"
    network.write_text(network.read_text(encoding="utf-8").replace("@type: Str;", "@type: Int;"), encoding="utf-8")
    result = type_check(channels)
    assert result.returncode != 0
    assert "[Network.tla:" in result.stdout


def test_each_definition_that_is_left_out_exists() -> None:
    """A definition that has been renamed or removed does not stay in the list."""
    modules = annotated_modules()
    for entry in WITHOUT_TYPE:
        module, _, name = entry.partition("!")
        assert name in read_module(modules[module]).definitions, entry
